//! Why a case has failed.

use std::error::Error;
use std::fmt;

use rcsim_app_test::Ending;

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Problem {
    /// A smaller case must fail with the same cause, or shrinking would drift to another bug.
    pub(crate) cause: Cause,
    text: String,
    /// What a program would print, if the user's code has failed.
    output: Option<String>,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Cause {
    /// A panic at this place in the source.
    Panic(String),
    /// An error of the user's code, by its text up to the first colon, without numbers.
    Error(String),
    /// A host has not ended.
    Hang,
    /// A host has not ended, and the cluster is down.
    Outage,
    /// The cluster has violated an invariant.
    Cluster,
    /// A search has not passed.
    Findings,
    /// The test cannot be judged as it is written.
    Usage,
}

impl Problem {
    pub(crate) fn new(cause: Cause, text: impl fmt::Display) -> Problem {
        Problem { cause, text: text.to_string(), output: None }
    }

    pub(crate) fn of_panic(who: &str, place: &str, message: &str) -> Problem {
        Problem {
            cause: Cause::Panic(place.to_owned()),
            text: format!("{who} panicked at {place}: {message}"),
            output: Some(format!("thread '{who}' panicked at {place}:\n{message}")),
        }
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
        let output = Some(text.replace('\n', " "));
        Problem { cause: Cause::Error(kind), text: format!("{who} returned an error: {text}"), output }
    }

    /// `None` if the user's code is not to blame.
    pub(crate) fn ending(&self) -> Option<Ending> {
        match self.cause {
            Cause::Hang => Some(Ending::Hangs(String::new())),
            Cause::Error(_) => self.output.clone().map(Ending::ReturnedError),
            _ => self.output.clone().map(Ending::Failed),
        }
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
