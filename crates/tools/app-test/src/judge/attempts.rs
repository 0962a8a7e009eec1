//! Follows the attempts at each request: what has gone wrong with them, and which have failed for good.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::request::CUT_MARK;
use rcsim_observe::{Application, LoggedRequest, RequestEnd, RequestSubject};
use rcsim_protocol::conversation::may_block;
use rcsim_protocol::{Reply, SharedSort, Slot, key_slot};

use crate::kinds::{Call, calls};

/// A healthy node answers within this time, in ns.
pub(super) const PROMPT_NS: u64 = 50_000_000;
/// The errors that tell a client what to do next. A cluster client handles them without the application.
const REDIRECTS: [&str; 4] = ["MOVED", "ASK", "NOSCRIPT", "READONLY"];

/// What an attempt has got instead of a result.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Setback {
    /// An error reply, by its first word.
    Error(String),
    ConnectionLost,
    /// An attempt to connect has failed.
    Unreachable,
    /// The sender has stopped waiting, or still waits.
    Unanswered,
}

/// What a client sends again if it repeats an operation, even with other arguments: the command's name, and its slot.
pub(super) type Purpose = (String, Option<Slot>);

/// The work of all applications of a run.
pub(super) struct Attempts<'a> {
    pub(super) applications: &'a [Application],
    /// In the order in which they were sent.
    pub(super) calls: Vec<Call<'a>>,
    /// When the request with the first fault was sent, in ns. What had ended by then is of no interest.
    pub(super) start_ns: u64,
    /// The requests that a later one repeats, by the sender's client number and their own.
    resent: BTreeSet<(u32, u64)>,
}

impl Setback {
    pub(super) fn of(request: &LoggedRequest) -> Option<Setback> {
        match (request.end, request.received()) {
            (_, Some(Reply::Error(text))) => Some(Setback::of_error(text)),
            (RequestEnd::Answered | RequestEnd::NoReplyDue, _) => None,
            _ if request.subject == RequestSubject::Connect => Some(Setback::Unreachable),
            (RequestEnd::Abandoned | RequestEnd::Waiting, _) => Some(Setback::Unanswered),
            _ => Some(Setback::ConnectionLost),
        }
    }

    pub(super) fn of_call(call: &Call<'_>) -> Option<Setback> {
        call.error().map(Setback::of_error).or_else(|| Setback::of(call.request))
    }

    pub(super) fn is_redirect(&self) -> bool {
        matches!(self, Setback::Error(code) if REDIRECTS.contains(&code.as_str()))
    }

    /// The words after "got".
    pub(super) fn in_words(&self) -> String {
        match self {
            Setback::Error(code) => code.clone(),
            Setback::ConnectionLost => "a broken connection".to_owned(),
            Setback::Unreachable => "no connection".to_owned(),
            Setback::Unanswered => "no reply".to_owned(),
        }
    }

    fn of_error(text: &str) -> Setback {
        Setback::Error(text.split(' ').next().unwrap_or_default().to_owned())
    }
}

impl<'a> Attempts<'a> {
    /// All of them count, until the caller sets a later `start_ns`.
    pub(super) fn of(applications: &'a [Application]) -> Attempts<'a> {
        let all = applications.iter().flat_map(calls);
        let mut calls = Vec::from_iter(all.filter(|call| call.has_kind() || call.reads_all_keys()));
        if applications.len() > 1 {
            calls.shared_sort_by_key(|call| call.request.sent_ns);
        }
        let mut resent = BTreeSet::new();
        for application in applications {
            let links = application.requests.all().iter().filter_map(LoggedRequest::resend);
            resent.extend(links.map(|(earlier, _)| (application.client, earlier)));
        }
        Attempts { applications, calls, start_ns: 0, resent }
    }

    /// The calls that had not ended before the fault.
    pub(super) fn recent(&self) -> impl DoubleEndedIterator<Item = &Call<'a>> + Clone {
        self.calls.iter().filter(|call| self.is_recent(call.request))
    }

    /// The same of all requests, with handshakes and failed connects.
    pub(super) fn recent_requests(&self) -> impl Iterator<Item = (&'a Application, &'a LoggedRequest)> {
        let all = self
            .applications
            .iter()
            .flat_map(|sender| sender.requests.all().iter().map(move |it| (sender, it)));
        all.filter(|(_, request)| self.is_recent(request))
    }

    /// When the applications have finished with the cluster, in ns. For one that is still connected, that is not known.
    pub(super) fn end_ns(&self) -> u64 {
        let closes =
            self.applications.iter().map(|it| it.requests.connected_until_ns()).filter(|ns| *ns != u64::MAX);
        closes.chain(self.calls.last().map(|call| call.request.sent_ns)).max().unwrap_or(0)
    }

    pub(super) fn is_resent(&self, call: &Call<'_>) -> bool {
        self.resent.contains(&(call.sender.client, call.request.number))
    }

    /// The last attempts of the requests that have got no result, in order.
    pub(super) fn failed_for_good(&self) -> Vec<(&Call<'a>, Setback)> {
        let last_attempts = self.recent().filter(|call| !self.is_resent(call));
        let mut failed =
            Vec::from_iter(last_attempts.filter_map(|call| Some((call, Setback::of_call(call)?))));
        if failed.iter().any(|(_, setback)| setback.is_redirect()) {
            // After a redirect a client may begin anew, as with EVAL after NOSCRIPT or a whole transaction after MOVED.
            let last_sent = BTreeMap::from_iter(self.recent().map(|it| (purpose_of(it), it.request.sent_ns)));
            failed.retain(|(call, setback)| {
                !setback.is_redirect() || Some(last_sent[&purpose_of(call)]) < call.request.ended_ns
            });
        }
        failed.retain(|(call, setback)| *setback != Setback::Unanswered || self.has_timed_out(call));
        failed
    }

    /// A request that is cut off by the end of its process, or that waits for data, has not failed.
    fn has_timed_out(&self, call: &Call<'_>) -> bool {
        let request = call.request;
        let Some(ended_ns) = request.ended_ns else { return false };
        let has_outlived_it = call.sender.requests.was_given_up(request)
            || self.calls.last().is_some_and(|last| last.request.sent_ns >= ended_ns);
        has_outlived_it && ended_ns - request.sent_ns >= PROMPT_NS && !may_block(call.command)
    }

    fn is_recent(&self, request: &LoggedRequest) -> bool {
        request.sent_ns >= self.start_ns || request.ended_ns.is_none_or(|ns| ns > self.start_ns)
    }
}

/// The attempts that a call repeats, the latest first.
pub(super) fn earlier_attempts<'a>(call: &Call<'a>) -> impl Iterator<Item = &'a LoggedRequest> + use<'a> {
    let log = &call.sender.requests;
    let previous = move |request: &&'a LoggedRequest| log.get(request.resend()?.0);
    std::iter::successors(Some(call.request), previous).skip(1)
}

pub(super) fn purpose_of(call: &Call<'_>) -> Purpose {
    let name = match call.is_any(&["EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO"]) {
        true => "EVAL".to_owned(),
        false => String::from_utf8_lossy(call.command.name()).to_ascii_uppercase(),
    };
    (name, slot_of(call))
}

pub(super) fn slot_of(call: &Call<'_>) -> Option<Slot> {
    call.keys().find(|key| !is_cut(key)).map(key_slot)
}

/// Whether the record has only the beginning of a word.
pub(super) fn is_cut(word: &[u8]) -> bool {
    word.ends_with(CUT_MARK.as_bytes())
}

pub(super) fn is_unanswered(request: &LoggedRequest) -> bool {
    matches!(request.end, RequestEnd::Abandoned | RequestEnd::Waiting)
}
