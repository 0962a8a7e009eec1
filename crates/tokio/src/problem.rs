//! Why a case has failed.

use std::error::Error;
use std::fmt;

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Problem {
    /// A smaller case must fail with the same cause, or shrinking would drift to another bug.
    pub(crate) cause: Cause,
    text: String,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Cause {
    /// A panic at this place in the source.
    Panic(String),
    /// An error of the user's code, by its text up to the first colon, without numbers.
    Error(String),
    /// A host has not ended.
    Hang,
    /// The cluster has violated an invariant.
    Cluster,
    /// The test cannot be judged as it is written.
    Usage,
}

impl Problem {
    pub(crate) fn new(cause: Cause, text: impl fmt::Display) -> Problem {
        Problem { cause, text: text.to_string() }
    }

    /// The error that a host or the test has returned.
    pub(crate) fn of_error(who: &str, error: &(dyn Error + 'static)) -> Problem {
        let mut text = error.to_string();
        if error.is::<rcsim::Failure>() {
            // The rest is the report, which will follow anyway.
            text.truncate(text.find("\n\n").unwrap_or(text.len()));
        }
        let kind = text.chars().take_while(|it| *it != ':').filter(|it| !it.is_ascii_digit()).collect();
        for source in std::iter::successors(error.source(), |it| (*it).source()).map(ToString::to_string) {
            if !text.contains(&source) {
                text = format!("{text}: {source}");
            }
        }
        Problem::new(Cause::Error(kind), format_args!("{who} returned an error: {text}"))
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}

/// The same text as [`Display`](fmt::Display), because a test that returns an error shows it with `Debug`.
impl fmt::Debug for Problem {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl Error for Problem {}
