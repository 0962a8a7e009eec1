//! Shows the requests of applications. Every output takes its text from here, so none has a credential.
//!
//! | Module | Contents |
//! |---|---|
//! | `words` | commands and replies as text |
//! | `trouble` | what went wrong with a request |
//! | `excerpt` | the few requests around a fault, between the printed lines |

mod excerpt;
mod trouble;
mod words;

use std::collections::BTreeMap;

use rcsim_observe::request::Resend;
use rcsim_observe::summary::Millis;
use rcsim_observe::{Application, LoggedRequest, RequestEnd, RequestSubject, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::conversation::is_subscription;
use rcsim_protocol::phrases::counted_with_commas;
use serde_json::{Value, json};

use crate::escape::in_line;
use crate::secrets::Secrets;
use crate::time::{millis_json, rounded, stamp};
pub use excerpt::around_fault;
pub(crate) use excerpt::excerpt;
pub use trouble::{HANDSHAKES, Trouble};

/// A wait of this length is noted, in ns.
const LONG_WAIT_NS: u64 = 500_000_000;

/// The requests of all applications of a run.
pub struct RunRequests<'a> {
    run: &'a Summary,
    secrets: Secrets,
    /// By client and number in the record: the connection's position from 1, and whether it has subscribed.
    connections: BTreeMap<(u32, u32), (u64, bool)>,
}

/// One of them.
#[derive(Clone, Copy)]
pub struct ShownRequest<'a> {
    of: &'a RunRequests<'a>,
    /// Its sender.
    pub application: &'a Application,
    /// Its record, which is not masked.
    pub logged: &'a LoggedRequest,
}

impl<'a> RunRequests<'a> {
    /// Those of a run.
    pub fn of(run: &'a Summary) -> RunRequests<'a> {
        let mut connections = BTreeMap::new();
        for application in &run.applications {
            for request in application.requests.all() {
                let next = (connections.len() as u64 + 1, false);
                connections.entry((application.client, request.connection)).or_insert(next).1 |=
                    request.command().is_some_and(is_subscription);
            }
        }
        RunRequests { run, secrets: Secrets::of(run), connections }
    }

    /// In the order in which they were sent.
    pub fn all(&self) -> Vec<ShownRequest<'_>> {
        let mut all = Vec::from_iter(self.run.applications.iter().flat_map(|application| {
            application.requests.all().iter().map(move |logged| ShownRequest {
                of: self,
                application,
                logged,
            })
        }));
        all.shared_sort_by_key(|it| it.logged.sent_ns);
        all
    }

    /// The request that a reader should see first, among those before an application's failure.
    pub fn worst(&self) -> Option<ShownRequest<'_>> {
        let end_ns = crate::failed_application::time_ns(self.run);
        let before = self.all().into_iter().filter(|it| it.logged.sent_ns <= end_ns);
        let troubled = Vec::from_iter(before.filter_map(|it| Some((it.trouble()?, it))));
        let worst = troubled.iter().map(|(trouble, _)| *trouble).max()?;
        let mut equals = troubled.iter().filter(|(trouble, _)| *trouble == worst).map(|(_, it)| *it);
        // The application has outlived the earlier faults.
        let last_ns = equals.clone().next_back()?.end_ns();
        let since_ns =
            excerpt::fault_starts(self.run).map(|(at_ns, _)| at_ns).filter(|it| *it <= last_ns).max();
        let first = equals.find(|it| Some(it.end_ns()) >= since_ns)?;
        // The request that has triggered a fault may itself be fine.
        let mut later =
            troubled.iter().map(|(_, it)| *it).filter(|it| it.logged.sent_ns >= first.logged.sent_ns);
        later.find(|it| worst == Trouble::Triggered && it.has_failed() && !it.is_handshake()).or(Some(first))
    }

    /// A sentence for each application whose record has dropped requests.
    pub fn omissions(&self) -> Vec<String> {
        let cut = self.run.applications.iter().filter(|it| it.requests.forgotten() > 0);
        Vec::from_iter(cut.map(|it| {
            format!(
                "the record lacks the first {} of {}",
                counted_with_commas(it.requests.forgotten(), "request"),
                it.name
            )
        }))
    }

    /// The line of one of the run's requests, as an excerpt has it.
    pub fn line_of(&self, application: &Application, logged: &LoggedRequest) -> String {
        let line = ShownRequest { of: self, application, logged }.line(words::SHORT, None);
        let is_alone = self.run.applications.len() == 1;
        in_line(&if is_alone { line } else { format!("{} {line}", application.name) }).into_owned()
    }

    /// The lines of `--requests`.
    pub fn lines(&self) -> Vec<String> {
        let digits = crate::time::second_digits(self.run);
        let line = |it: ShownRequest<'_>| {
            let sent_ns = it.logged.sent_ns;
            let connection = it.connection();
            let text = format!("{} #{connection} {}", it.application.name, it.line(usize::MAX, None));
            format!(" {} {}", stamp(sent_ns, digits), in_line(&text))
        };
        let heading = "all requests (time, host, connection, node, command -> reply)".to_owned();
        [heading].into_iter().chain(self.omissions()).chain(self.all().into_iter().map(line)).collect()
    }
}

impl ShownRequest<'_> {
    /// The name of its node, or `?` if no node has the address.
    pub fn node(self) -> String {
        self.logged.node.map_or("?".to_owned(), |node| self.of.run.names.place(node))
    }

    /// The number of its connection, from 1.
    pub fn connection(self) -> u64 {
        self.of.connections[&(self.application.client, self.logged.connection)].0
    }

    /// When it stopped waiting, or else the end of the run, in ns.
    pub fn end_ns(self) -> u64 {
        self.logged.ended_ns.unwrap_or(self.of.run.sim_ns)
    }

    /// The command, or what else has happened in brackets.
    pub fn asked(self) -> String {
        match self.logged.command() {
            Some(command) => words::command_line(command, &self.of.secrets),
            None => format!("({})", self.kind()),
        }
    }

    /// The reply that the sender got, or why it got none.
    pub fn outcome(self) -> String {
        let why = match self.logged.end {
            RequestEnd::Answered => return self.reply().unwrap_or_default(),
            RequestEnd::Waiting => "still waiting at the end",
            RequestEnd::NoReplyDue => "no reply is due",
            RequestEnd::Abandoned => "connection closed by the sender",
            RequestEnd::Closed if self.logged.command().is_none() => "connection closed",
            RequestEnd::Closed => "connection closed by the node",
            RequestEnd::Reset => "connection reset",
            RequestEnd::Refused => "connection refused",
            RequestEnd::TimedOut => "connection timed out",
            RequestEnd::UnknownHost => "unknown host",
            _ => "no reply",
        };
        why.to_owned()
    }

    /// What the sender cannot see of it, and whether it is a retry.
    pub fn notes(self) -> Vec<String> {
        let mut notes = Vec::new();
        let resend = match (self.has_run_twice(), self.logged.resend()) {
            (Some(true), _) => Some("RAN TWICE: sent again after it had run"),
            (None, _) => Some("MAY HAVE RUN TWICE: an equal command was unanswered, and ran too"),
            (_, Some((_, Resend::Direct))) => Some("sent again"),
            (_, Some((_, Resend::AfterOtherWork))) => Some("perhaps sent again"),
            _ => None,
        };
        notes.extend(resend.map(str::to_owned));
        if self.has_unseen_result() {
            let reply =
                self.reply().map(|it| format!(" {}", words::cut(it, words::SHORT))).unwrap_or_default();
            notes.push(format!("it RAN, but {} did not get the reply{reply}", self.application.name));
        }
        notes.extend(self.logged.is_lost.then(|| "acknowledged, and LOST later".to_owned()));
        notes
    }

    /// An element of `requests` in the JSON of a run, and a line of `--history`.
    pub fn to_json(self) -> Value {
        let logged = self.logged;
        let run = self.of.run;
        let millis = |ns| millis_json(Millis::from_ns(ns));
        let words = logged.command().map(|command| words::command_words(command, &self.of.secrets));
        let keys = (0..u32::BITS)
            .zip(words.iter().flatten())
            .filter(|(index, _)| logged.key_words >> index & 1 == 1);
        let is_loss_known = logged.is_lost || run.why_losses_are_unknown().is_none();
        json!({
            "host": self.application.name,
            "number": logged.number,
            "connection": self.connection(),
            "node": logged.node.map(|_| self.node()),
            "kind": self.kind(),
            "command": words,
            "keys": Vec::from_iter(keys.map(|(_, key)| key)),
            "sent_ms": millis(logged.sent_ns),
            "ended_ms": logged.ended_ns.map(millis),
            "end": end_word(logged.end),
            "reply": self.reply(),
            "changed_data": logged.has_changed_data,
            "previous_attempt": logged.previous_attempt(),
            "ran_twice": self.has_run_twice(),
            "lost": is_loss_known.then_some(logged.is_lost),
            "fault": logged.fault.and_then(|it| run.faults.get(it as usize)).map(|it| &it.id),
        })
    }

    /// `n1  INCR a -> 2  [sent again]`, with at most `longest` characters of the command and of the reply.
    pub fn line(self, longest: usize, last_note: Option<String>) -> String {
        let wait = (self.wait_ns() >= LONG_WAIT_NS).then(|| format!("after {}", rounded(self.wait_ns())));
        let notes = Vec::from_iter(wait.into_iter().chain(self.notes()).chain(last_note)).join("; ");
        let notes = if notes.is_empty() { notes } else { format!("  [{notes}]") };
        let [asked, outcome] = [self.asked(), self.outcome()].map(|it| words::cut(it, longest));
        format!("{}  {asked} -> {outcome}{notes}", self.node())
    }

    /// The name of its command in upper case, and its first key.
    pub(crate) fn name_and_key(self) -> Option<(String, Option<String>)> {
        let words = words::command_words(self.logged.command()?, &self.of.secrets);
        let key_words = self.logged.key_words;
        let key = if key_words == 0 { None } else { words.get(key_words.trailing_zeros() as usize) };
        Some((words.first()?.to_ascii_uppercase(), key.cloned()))
    }

    fn wait_ns(self) -> u64 {
        self.end_ns().saturating_sub(self.logged.sent_ns)
    }

    fn reply(self) -> Option<String> {
        Some(words::reply(self.logged.reply.as_ref()?, self.logged.command(), &self.of.secrets))
    }

    fn kind(self) -> &'static str {
        match self.logged.subject {
            RequestSubject::Command(_) => "command",
            RequestSubject::Connect => "connect",
            RequestSubject::Push => "message",
            _ => "disconnect",
        }
    }
}

fn end_word(end: RequestEnd) -> &'static str {
    match end {
        RequestEnd::Waiting => "waiting",
        RequestEnd::Answered => "answered",
        RequestEnd::NoReplyDue => "no-reply-due",
        RequestEnd::Abandoned => "abandoned",
        RequestEnd::Reset => "reset",
        RequestEnd::Refused => "refused",
        RequestEnd::TimedOut => "timed-out",
        RequestEnd::UnknownHost => "unknown-host",
        _ => "closed",
    }
}
