//! The writes that Redis may lose, and whether a loss has reached the application.

use std::collections::BTreeSet;

use rcsim_observe::request::CUT_MARK;
use rcsim_observe::summary::Millis;
use rcsim_observe::{LoggedRequest, Summary};
use rcsim_protocol::conversation::{Rejection, may_block};
use rcsim_protocol::{Command, Reply, Slot, key_slot};
use rcsim_scenario::ActionKind;

use super::attempts::{is_cut, is_unanswered, slot_of};
use super::facts::Evidence;
use super::record::Record;
use crate::fault::Fault;
use crate::kinds::Call;

/// The keys that a lost write or an expiry has changed.
#[derive(Default)]
pub(super) struct Reach {
    /// Whether a script or a pattern can use keys of any slot, as on a standalone server.
    crosses_slots: bool,
    /// As text, which is all that a summary has of them.
    keys: BTreeSet<String>,
    slots: BTreeSet<Slot>,
    /// The slots in which keys of unknown names may have changed; `None` stands for all.
    open_slots: BTreeSet<Option<Slot>>,
    /// A time in ns during each lost write.
    written_ns: BTreeSet<u64>,
    /// Whether a loss follows only from the time of a failover, as on a server binary.
    is_inferred: bool,
}

impl Reach {
    pub(super) fn new(record: &Record<'_>) -> Reach {
        Reach { crosses_slots: record.run.scenario.cluster.is_absent(), ..Reach::default() }
    }

    /// The slot of all keys that a call can use; `None` if that may be any.
    fn slot_of(&self, call: &Call<'_>) -> Option<Slot> {
        if self.crosses_slots { None } else { slot_of(call) }
    }

    pub(super) fn add(&mut self, key: &[u8]) {
        self.keys.insert(String::from_utf8_lossy(key).into_owned());
        self.slots.insert(key_slot(key));
    }

    /// The first request after `lost_ns` that may have read these keys, once the replies about them differ from those
    /// without faults.
    pub(super) fn first_witness<'r, 'a>(&self, record: &'r Record<'a>, lost_ns: u64) -> Option<&'r Call<'a>> {
        let calls = Vec::from_iter(record.attempts.calls.iter().filter(|call| self.affects(call)));
        let calm = Vec::from_iter(record.calm().iter().filter(|call| self.affects(call)));
        calls[common_length(&calls, &calm)..].iter().copied().find(|call| {
            call.request.ended_ns.is_none_or(|ns| ns > lost_ns)
                && !self.is_cause(call)
                && !only_overwrites(call.command)
        })
    }

    fn has_key_of(&self, call: &Call<'_>) -> bool {
        call.keys().any(|key| self.keys.contains(&*String::from_utf8_lossy(key)))
    }

    /// Whether the call has got a reply that may depend on these keys.
    fn affects(&self, call: &Call<'_>) -> bool {
        let may_use_them = call.reads_all_keys()
            || self.has_key_of(call)
            || [None, self.slot_of(call)].iter().any(|slot| self.open_slots.contains(slot))
            || has_unnamed_keys(call) && self.slot_of(call).is_none_or(|slot| self.slots.contains(&slot));
        may_use_them && has_reached_data(call)
    }

    fn add_write(&mut self, call: &Call<'_>) {
        call.keys().for_each(|key| self.add(key));
        // Of a write that is marked as lost, the summary has all keys.
        if has_unnamed_keys(call) && !call.request.is_lost {
            self.open_slots.insert(self.slot_of(call));
        }
        self.written_ns.extend(call.request.ended_ns);
    }

    fn is_cause(&self, call: &Call<'_>) -> bool {
        let LoggedRequest { sent_ns, ended_ns, .. } = *call.request;
        let next_lost_ns = self.written_ns.range(sent_ns + 1..).next().copied();
        call.is_write() && next_lost_ns.is_some() && next_lost_ns <= ended_ns
    }
}

pub(super) fn missed_write<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let reach = lost_keys(record);
    let lost_ns = record.attempts.start_ns.max(*reach.written_ns.first()?);
    if let Some(call) = reach.first_witness(record, lost_ns) {
        let words = match !reach.is_inferred && reach.has_key_of(call) {
            true if reach.crosses_slots => "came to a server that lacks an acknowledged write",
            true => "came to a master that lacks an acknowledged write",
            false => "may have missed an acknowledged write",
        };
        return Some(Evidence::at(call, format!("{} {words}", record.name(call))));
    }
    has_unrecorded_reader(&record.run.summary, record.attempts.start_ns).then(|| {
        Evidence::saying(
            "a write was lost, and the scenario's own commands or checks may have missed it".to_owned(),
        )
    })
}

/// Redis may lose an acknowledged write only if its master is replaced.
fn lost_keys(record: &Record<'_>) -> Reach {
    let summary = &record.run.summary;
    let mut reach = Reach::new(record);
    if record.is_node_down() || record.has(Fault::Failover) || record.has(Fault::NewAddresses) {
        for (key, ns) in &record.run.lost_writes {
            reach.add(key);
            reach.written_ns.insert(*ns);
        }
    }
    // A server binary reports no losses, and a slot that ends down is not checked, so the fault itself has to tell.
    for hit in record.attempts.recent().map(|call| call.request) {
        let Some(entry) = hit.fault.and_then(|it| summary.faults.get(it as usize)) else { continue };
        let loses_writes = entry.kind == Some(ActionKind::LoseWrite);
        let replaced = replacement_during_freeze(hit, record);
        let is_lost =
            |ns| loses_writes && ns > hit.sent_ns || replaced.is_some_and(|at| at < Millis::from_ns(ns));
        for call in record.attempts.recent().filter(|it| it.request.node == hit.node && it.is_write()) {
            if call.is_answered() && call.request.ended_ns.is_some_and(is_lost) {
                reach.add_write(call);
                reach.is_inferred |= !loses_writes;
            }
        }
    }
    reach
}

/// A master that wakes up acknowledges writes until it learns that it was replaced. Simulated nodes report those.
fn replacement_during_freeze(hit: &LoggedRequest, record: &Record<'_>) -> Option<Millis> {
    let summary = &record.run.summary;
    if !record.has(Fault::Freeze) || summary.why_losses_are_unknown().is_none() {
        return None;
    }
    let master = summary.names.place(hit.node?);
    summary.failovers.iter().filter(|it| it.master == master).filter_map(|it| it.promoted_ms).min()
}

/// The number of first calls that are the same in both runs, with the same replies.
fn common_length(calls: &[&Call<'_>], calm: &[&Call<'_>]) -> usize {
    let sent = BTreeSet::from_iter(calls.iter().map(|call| call.words()));
    let usually_sent = BTreeSet::from_iter(calm.iter().map(|call| call.words()));
    let is_as_before = |call: &Call<'_>, usual: &Call<'_>| {
        // A fault can leave requests out, such as the renewals of a lock, so that two different ones are at the same
        // place. Arguments that hold a time or a token differ too, but then neither run has those of the other.
        let is_same_request = call.words() == usual.words()
            || !usually_sent.contains(&call.words()) && !sent.contains(&usual.words());
        is_same_request
            && call.kind() == usual.kind()
            && call.subject() == usual.subject()
            && call.request.received() == usual.request.received()
            && !call.request.received().is_some_and(is_cut_reply)
    };
    calls.iter().zip(calm).take_while(|(call, usual)| is_as_before(call, usual)).count()
}

/// Whether commands of the scenario or of a Rust test have run since the fault, or only an expectation has failed.
fn has_unrecorded_reader(run: &Summary, start_ns: u64) -> bool {
    let readers = [ActionKind::Command, ActionKind::Cli, ActionKind::Script, ActionKind::Session].map(Some);
    let have_programs_passed = run.programs.iter().all(|it| it.ended.is_some_and(|end| end.status == 0));
    run.faults.iter().any(|it| readers.contains(&it.kind) && it.last_start_ns() > Some(start_ns))
        || have_programs_passed && run.expectations.iter().any(|it| it.held() == Some(false))
}

/// Whether its sender has got a reply that the data has caused, or waits for data.
pub(super) fn has_reached_data(call: &Call<'_>) -> bool {
    match call.request.received() {
        Some(Reply::Error(text)) if text.starts_with("NOSCRIPT") || text.starts_with("EXECABORT") => false,
        Some(reply) => Rejection::of(reply).is_none(),
        None => is_unanswered(call.request) && may_block(call.command),
    }
}

pub(super) fn only_overwrites(command: &Command) -> bool {
    let has_only_ttl = command.len() == 5 && ["EX", "PX", "EXAT", "PXAT"].iter().any(|it| command.is(3, it));
    command.is_any(&["SETEX", "PSETEX", "MSET"])
        || command.is(0, "SET") && (command.len() == 3 || has_only_ttl)
}

/// Whether it may use keys that the record does not have in full.
fn has_unnamed_keys(call: &Call<'_>) -> bool {
    call.keys().any(is_cut)
        || call.is_script()
        || call.commands().any(|it| it.is_any(&["SORT", "SORT_RO"]) || it.is(it.len() - 1, CUT_MARK))
}

pub(super) fn is_cut_reply(reply: &Reply) -> bool {
    match reply {
        Reply::Bulk(bytes) => is_cut(bytes),
        Reply::Simple(text) | Reply::Error(text) | Reply::Verbatim(text) => text.ends_with(CUT_MARK),
        Reply::Array(items) | Reply::Set(items) => items.iter().any(is_cut_reply),
        _ => false,
    }
}
