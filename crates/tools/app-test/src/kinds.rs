//! Groups the requests of a run into kinds: a command with the pattern of its first key, or a script.

mod effects;

use std::collections::{BTreeMap, BTreeSet};

use rcsim_node::matches_glob;
use rcsim_observe::{Application, LoggedRequest};
use rcsim_protocol::conversation::is_queued;
use rcsim_protocol::key_hash::digest;
use rcsim_protocol::{Command, Reply};
use rcsim_report::requests::HANDSHAKES;
use rcsim_report::secrets::{MASK, Secrets};
use rcsim_scenario::{RequestFilter, RequestMoment};

use crate::fault::RequestTrigger;
use crate::pattern;
pub(crate) use effects::{Variant, group_by_effect};

const SCRIPTS: [&str; 6] = ["EVAL", "EVALSHA", "FCALL", "EVAL_RO", "EVALSHA_RO", "FCALL_RO"];
/// The commands whose first argument is a channel or a pattern.
const WITH_CHANNEL: [&str; 3] = ["PUBLISH", "SUBSCRIBE", "PSUBSCRIBE"];
/// The further commands without keys that an application depends on. All others are a library's own, or a test's clean-up.
const WITHOUT_KEYS: [&str; 6] = ["SCAN", "KEYS", "WAIT", "EVAL", "EVALSHA", "FCALL"];
/// The commands that only end what another has begun.
const ENDINGS: [&str; 5] = ["DISCARD", "UNWATCH", "UNSUBSCRIBE", "PUNSUBSCRIBE", "RESET"];

/// A request, with the commands of its transaction if it is EXEC.
#[derive(Clone, Debug)]
pub(crate) struct Call<'a> {
    pub(crate) sender: &'a Application,
    pub(crate) request: &'a LoggedRequest,
    pub(crate) command: &'a Command,
    queued: Vec<&'a LoggedRequest>,
}

/// What the requests of a kind have in common.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Kind {
    name: String,
    key_pattern: Option<String>,
    /// The hash or the beginning of a script, or the commands of a transaction.
    body: String,
}

/// The requests of a host that a trigger can match. Those that were only queued belong to their EXEC.
pub(crate) fn calls(sender: &Application) -> impl Iterator<Item = Call<'_>> {
    let mut transactions = BTreeMap::<u32, Vec<&LoggedRequest>>::new();
    sender.requests.all().iter().filter_map(move |request| {
        let command = request.command()?;
        if command.is(0, "MULTI") {
            transactions.entry(request.connection).or_default();
            return None;
        }
        let mut queued = Vec::new();
        if command.is_any(&["EXEC", "DISCARD", "RESET"]) {
            let ended = transactions.remove(&request.connection);
            if command.is(0, "EXEC") {
                queued = ended.unwrap_or_default();
            }
        } else if let Some(open) = transactions.get_mut(&request.connection) {
            open.push(request);
            return None;
        }
        Some(Call { sender, request, command, queued })
    })
}

/// The kinds of a host in the order of their first request, each with the calls that have run.
pub(crate) fn group(application: &Application) -> Vec<(Kind, Vec<Call<'_>>)> {
    let mut kinds = Vec::new();
    let mut indexes = BTreeMap::new();
    for call in calls(application).filter(Call::has_result) {
        let Some(kind) = call.kind() else { continue };
        let index = *indexes.entry(kind).or_insert_with_key(|kind: &Kind| {
            kinds.push((kind.clone(), Vec::new()));
            kinds.len() - 1
        });
        kinds[index].1.push(call);
    }
    kinds
}

/// The names of the commands that belong to no kind, and yet are no handshakes.
pub(crate) fn left_out(applications: &[Application]) -> BTreeSet<String> {
    let is_left_out = |call: &Call<'_>| {
        call.has_result() && !call.is_any(&HANDSHAKES) && !call.is_any(&ENDINGS) && !call.has_kind()
    };
    let all = applications.iter().flat_map(calls).filter(is_left_out);
    all.map(|call| String::from_utf8_lossy(call.command.name()).to_ascii_uppercase()).collect()
}

impl<'a> Call<'a> {
    pub(crate) fn is_any(&self, names: &[&str]) -> bool {
        names.iter().any(|name| self.command.is(0, name))
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &'a [u8]> {
        self.parts().flat_map(LoggedRequest::keys)
    }

    /// Its command, and those of its transaction.
    pub(crate) fn commands(&self) -> impl Iterator<Item = &'a Command> {
        self.parts().filter_map(LoggedRequest::command)
    }

    /// Whether it has changed a key, or may have on a server binary.
    pub(crate) fn is_write(&self) -> bool {
        self.request.has_changed_data != Some(false)
    }

    pub(crate) fn is_subscription(&self) -> bool {
        self.is_any(&["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"])
    }

    /// Whether its reply may depend on any key of its node.
    pub(crate) fn reads_all_keys(&self) -> bool {
        self.lists_keys() || self.is_any(&["WAIT", "WAITAOF"])
    }

    /// Whether its reply names or counts keys that it does not name itself.
    pub(crate) fn lists_keys(&self) -> bool {
        self.is_any(&["SCAN", "KEYS", "DBSIZE", "RANDOMKEY"])
            || self.is_any(&["CLUSTER"])
                && ["COUNTKEYSINSLOT", "GETKEYSINSLOT"].iter().any(|it| self.command.is(1, it))
            || self.is_any(&["INFO"]) && self.command.is(1, "KEYSPACE")
    }

    /// The last TTL that it has given each key, in ms.
    pub(crate) fn ttls_ms(&self) -> BTreeMap<&'a [u8], u64> {
        self.request.ttls().iter().map(|(key, ms)| (&**key, u64::from(*ms))).collect()
    }

    /// The keys for which it names a time of expiry. The record has no TTL for a time in the past.
    pub(crate) fn keys_with_expiry_time(&self) -> impl Iterator<Item = &'a [u8]> {
        let names_time = |it: &Command| {
            let is_option = |at| it.is(at, "EXAT") || it.is(at, "PXAT");
            it.is_any(&["EXPIREAT", "PEXPIREAT"])
                || it.is_any(&["SET", "GETEX"]) && (2..it.len()).any(is_option)
        };
        let is_refused =
            matches!(self.request.reply, Some(Reply::Null | Reply::Integer(0) | Reply::Error(_)));
        let parts = self.parts().filter(move |part| !is_refused && part.command().is_some_and(names_time));
        parts.filter_map(|part| part.keys().next())
    }

    pub(crate) fn is_script(&self) -> bool {
        self.commands().any(|it| it.is_any(&SCRIPTS))
    }

    pub(crate) fn is_publication(&self) -> bool {
        self.is_any(&["PUBLISH", "SPUBLISH"])
    }

    /// Its first key, or its channel.
    pub(crate) fn subject(&self) -> Option<&'a [u8]> {
        if self.is_any(&WITH_CHANNEL) { self.command.word(1) } else { self.keys().next() }
    }

    /// Whether it is work of the application, and not a library's own command or a test's clean-up.
    pub(crate) fn has_kind(&self) -> bool {
        self.subject().is_some() || self.is_any(&WITHOUT_KEYS)
    }

    /// The error that its sender has got. For an aborted transaction it is that of the command which was refused.
    pub(crate) fn error(&self) -> Option<&'a str> {
        let error_of = |request: &'a LoggedRequest| match request.received() {
            Some(Reply::Error(text)) => Some(&**text),
            _ => None,
        };
        let own = error_of(self.request)?;
        self.queued.iter().copied().find_map(error_of).or(Some(own))
    }

    /// All words of its command and its transaction.
    pub(crate) fn words(&self) -> Vec<&'a [u8]> {
        self.commands().flat_map(Command::words).collect()
    }

    /// `None` if it is no work of the application.
    pub(crate) fn kind(&self) -> Option<Kind> {
        self.masked_kind(&Secrets::default())
    }

    /// Its kind for a report or a saved scenario. Several kinds may become the same one, so the search uses
    /// [`Call::kind`].
    pub(crate) fn masked_kind(&self, secrets: &Secrets) -> Option<Kind> {
        let text = |word: &[u8]| String::from_utf8_lossy(word).into_owned();
        if !self.has_kind() {
            return None;
        }
        let key = self.subject();
        let name = text(self.command.name()).to_ascii_uppercase();
        let body = match name.starts_with("EVAL") || name.starts_with("FCALL") {
            // A script is known by its hash, whereas the name of a function is the program's own text.
            true if name.starts_with("FCALL") => secrets.masked(&text(self.command.word(1)?)),
            true => text(self.command.word(1)?),
            false => {
                let mut names =
                    Vec::from_iter(self.queued.iter().filter_map(|it| Some(text(it.command()?.name()))));
                let mut seen = BTreeSet::new();
                names.retain(|name| seen.insert(name.clone()));
                names.join(", ").to_ascii_uppercase()
            }
        };
        Some(Kind { name, key_pattern: key.map(|key| pattern::of_key(key, secrets)), body })
    }

    /// The trigger that selects it in a further run.
    pub(crate) fn trigger(&self, moment: RequestMoment) -> Option<RequestTrigger> {
        let kind = self.kind()?;
        Some(kind.trigger(self.sender, self.request.number, moment, false))
    }

    pub(crate) fn has_result(&self) -> bool {
        self.request.reply.as_ref().is_some_and(|reply| !reply.is_error() && !is_queued(reply))
    }

    /// Whether its sender has got that result.
    pub(crate) fn is_answered(&self) -> bool {
        self.has_result() && self.request.received().is_some()
    }

    fn parts(&self) -> impl Iterator<Item = &'a LoggedRequest> {
        std::iter::once(self.request).chain(self.queued.iter().copied())
    }
}

impl Kind {
    pub(crate) fn label(&self) -> String {
        Vec::from_iter([self.command_label()].into_iter().chain(self.key_pattern.clone())).join(" ")
    }

    /// Its command, script or transaction without the key.
    pub(crate) fn command_label(&self) -> String {
        let body = match self.name.as_str() {
            "EXEC" => Some(format!("({})", self.body)),
            name if name.starts_with("EVALSHA") => Some(self.body.chars().take(7).collect()),
            "EVAL" | "EVAL_RO" => Some(format!("#{:04x}", digest(self.body.as_bytes()) as u16)),
            _ => self.script().map(str::to_owned),
        };
        Vec::from_iter([self.name.clone()].into_iter().chain(body)).join(" ")
    }

    /// The trigger that selects the request with this number. It counts the earlier ones as a run will.
    pub(crate) fn trigger(
        &self,
        sender: &Application,
        number: u64,
        moment: RequestMoment,
        counts_only_writes: bool,
    ) -> RequestTrigger {
        let counts = |call: &Call<'_>| {
            call.request.number <= number
                && (moment == RequestMoment::Before || call.has_result())
                && (!counts_only_writes || call.is_write())
                && self.is_matched_by(call)
        };
        let nth = calls(sender).filter(counts).count().max(1);
        let mut filter = RequestFilter::default();
        filter.command.clone_from(&self.name);
        filter.key = self.script().map(str::to_owned);
        filter.key_pattern.clone_from(&self.key_pattern);
        filter.moment = Some(moment);
        RequestTrigger { filter, nth: nth as u32 }
    }

    /// The hash of its script or the name of its function.
    fn script(&self) -> Option<&str> {
        let is_named = self.name.starts_with("EVALSHA") || self.name.starts_with("FCALL");
        (is_named && !self.body.contains(MASK)).then_some(&self.body)
    }

    fn is_matched_by(&self, call: &Call<'_>) -> bool {
        let fits = |pattern: &String| {
            let matches = |word| matches_glob(pattern.as_bytes(), word);
            if call.keys().next().is_some() {
                call.keys().any(matches)
            } else {
                call.command.words().skip(1).any(matches)
            }
        };
        call.command.is(0, &self.name)
            && self.script().is_none_or(|script| call.command.word(1) == Some(script.as_bytes()))
            && self.key_pattern.as_ref().is_none_or(fits)
    }
}
