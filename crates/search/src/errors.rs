//! Whether a program has died of the very error that it got. Only this question is decided from its output.

use rcsim_observe::{LoggedRequest, RequestEnd, RequestSubject};
use rcsim_protocol::Reply;
use rcsim_protocol::conversation::Rejection;

/// How operating systems and client libraries word a connection that is lost, refused or silent, in lower case.
const CONNECTION_WORDS: [&str; 39] = [
    "econnreset",
    "econnrefused",
    "econnaborted",
    "epipe",
    "error processing response",
    "etimedout",
    "connection refused",
    "connection reset",
    "connection close",
    "connection is aborted",
    "node is disconnected",
    "enableofflinequeue",
    "connection is closed",
    "connection lost",
    "connection dropped",
    "connectionerror",
    "connectionexception",
    "connectionreset",
    "connectionrefused",
    "error connecting",
    "be connected",
    "socket closed",
    "socketclosed",
    "client is closed",
    "client is offline",
    "broken pipe",
    "brokenpipe",
    ": eof",
    "unexpected eof",
    "unexpectedeof",
    "end of stream",
    "end of file",
    // Windows translates its texts, but Python and Rust add the number.
    "actively refused",
    "connection was aborted",
    "connectionaborted",
    "forcibly closed",
    "error 10053",
    "error 10054",
    "error 10061",
];
pub(crate) const TIMEOUT_WORDS: [&str; 8] = [
    "timed out",
    "timeouterror",
    "i/o timeout",
    "timeout of",
    "exceeded timeout",
    "deadline exceeded",
    "deadline has elapsed",
    "elapsed(())",
];
/// The same for the end of a library's retries.
const RETRY_WORDS: [&str; 12] = [
    "redirections",
    "ttl exhausted",
    "max retries",
    "max attempts",
    "attempts left",
    "slots cache",
    "startup node",
    "reachable node",
    "slotnotcovered",
    "all the root nodes",
    "connectionnotfound",
    "initial connections",
];

/// What an application got instead of a result.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Trouble {
    /// An error reply that its own command has caused, with its text.
    Error(String),
    /// A redirection or a refusal, with its text.
    Rejection(String),
    ConnectionLost,
    /// It is last, because a program that dies of another error leaves requests without a reply.
    NodeDown,
}

impl Trouble {
    pub(crate) fn of(request: &LoggedRequest) -> Option<Trouble> {
        match (request.end, request.received()) {
            (_, Some(reply @ Reply::Error(text))) if Rejection::of(reply).is_some() => {
                Some(Trouble::Rejection(text.to_string()))
            }
            // Libraries try optional subcommands of CLIENT.
            (_, Some(Reply::Error(text))) if !request.command()?.is(0, "CLIENT") => {
                Some(Trouble::Error(text.to_string()))
            }
            (RequestEnd::Answered | RequestEnd::NoReplyDue, _) => None,
            (RequestEnd::Closed | RequestEnd::Reset, _) if request.subject != RequestSubject::Connect => {
                Some(Trouble::ConnectionLost)
            }
            _ => Some(Trouble::NodeDown),
        }
    }

    /// Whether a text in lower case names it. `may_time_out` if it can have left the application waiting.
    pub(crate) fn is_named_in(&self, text: &str, may_time_out: bool) -> bool {
        let has_any = |words: &[&str]| words.iter().any(|word| text.contains(word));
        let (Trouble::Error(error) | Trouble::Rejection(error)) = self else {
            return has_any(&CONNECTION_WORDS)
                || may_time_out && has_any(&TIMEOUT_WORDS)
                || has_any(&RETRY_WORDS);
        };
        let error = error.to_lowercase();
        let (code, message) = error.split_once(' ').unwrap_or((&error, &error));
        let beginning: String = message.chars().take(30).collect();
        text.contains(&beginning)
            || text.contains(&format!("{code}error"))
            || text.contains(&format!("({code})"))
            || matches!(self, Trouble::Rejection(_)) && has_any(&RETRY_WORDS)
    }

    /// The words after "gave up". Failures with the same words are one finding.
    pub(crate) fn occasion(&self, is_node_down: bool) -> String {
        match self {
            Trouble::Rejection(text) if text.starts_with("CLUSTERDOWN") || is_node_down => {
                Trouble::NodeDown.occasion(true)
            }
            Trouble::Error(text) | Trouble::Rejection(text) => {
                format!("on {}", text.split(' ').next().unwrap_or_default())
            }
            _ if is_node_down => "while a node was down".to_owned(),
            Trouble::NodeDown => "on a late reply".to_owned(),
            Trouble::ConnectionLost => "on a lost connection".to_owned(),
        }
    }
}
