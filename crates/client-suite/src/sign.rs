//! What a finding shows of its cause. Findings with the same sign are reported together.

use std::fmt;

use crate::Workload;

/// How a client has shown a flaw.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sign {
    /// The usual flaw of the finding's check.
    Usual,
    /// A rare flaw, which only the finding's text describes.
    Unusual,
    /// An error of the library, as its [`signature`].
    Error(String),
    NoAnswer,
    NoMessages,
    SlowRecovery,
    OpenAfterClose,
}

/// Why a client does not work.
#[derive(Clone, Debug)]
pub(crate) struct Trouble {
    pub(crate) text: String,
    pub(crate) sign: Sign,
    pub(crate) request: Option<RequestRef>,
}

/// The request of a lane that has shown a flaw.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RequestRef {
    pub(crate) id: u64,
    /// The workload that consists of such requests, if `varied` has them too.
    pub(crate) kind: Option<Workload>,
}

impl Sign {
    pub(crate) fn of_error(error: &str) -> Sign {
        Sign::Error(signature(error))
    }
}

impl Trouble {
    pub(crate) fn new(text: String, sign: Sign) -> Trouble {
        Trouble { text, sign, request: None }
    }

    pub(crate) fn error(request: &str, error: &str) -> Trouble {
        Trouble::new(format!("{request} fails: {error}"), Sign::of_error(error))
    }

    pub(crate) fn no_answer(request: &str, time: &str) -> Trouble {
        Trouble::new(format!("{request} has had no answer for {time}"), Sign::NoAnswer)
    }
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// A message without the words that differ from one request to the next: numbers, addresses, keys and commands.
pub(crate) fn signature(message: &str) -> String {
    /// A long message is cut off at a place that depends on those words.
    const MOST_WORDS: usize = 20;
    let words = message.split([' ', '(', ')', ',', '\'', '"']);
    let varies = |word: &str| {
        word.contains(|it: char| it.is_ascii_digit() || "{…".contains(it))
            || ["", "GET", "INCRBY"].contains(&word)
    };
    words.filter(|word| !varies(word)).take(MOST_WORDS).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_and_addresses_do_not_tell_errors_apart_but_their_words_do() {
        let ask =
            signature("AskError: Command # 1 (INCRBY {b}:new:4 1004) caused error: 3300 localhost:43565");
        assert_eq!(ask, signature("AskError: Command # 2 (GET {f}:stored:0) caused error: 3168 :7001"));
        assert_ne!(
            signature("AttributeError: no attribute 'host'"),
            signature("AttributeError: no attribute 'name'")
        );
        assert_ne!(signature("KeyError('127.0.0.1:7000')"), signature("IndexError('127.0.0.1:7000')"));
    }
}
