//! The writes that Redis may lose, and whether a loss has reached the application.

use std::collections::BTreeSet;

use rcsim_observe::request::CUT_MARK;
use rcsim_observe::summary::Millis;
use rcsim_observe::{LoggedRequest, Summary};
use rcsim_protocol::conversation::{Rejection, may_block};
use rcsim_protocol::{Command, Reply, Slot, key_slot};
use rcsim_report::secrets::Secrets;
use rcsim_scenario::ActionKind;

use super::Observed;
use super::evidence::{Evidence, is_unanswered, words};
use super::expiries::Expired;
use crate::fault::Fault;
use crate::kinds::Call;

/// With the keys that it has changed.
pub(super) enum Loss<'a> {
    Writes(Reach),
    Expiry(Reach, Vec<Expired<'a>>),
}

/// The keys that a loss has changed.
#[derive(Default)]
pub(super) struct Reach {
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
    /// Whether two runs have got different replies about these keys, as far as both go.
    pub(super) fn have_other_replies<'a>(&self, one: &[Call<'a>], other: &[Call<'a>]) -> bool {
        let [one, other] = [one, other].map(|calls| calls.iter().filter(|call| self.affects(call)));
        one.zip(other).any(|(one, other)| one.request.received() != other.request.received())
    }

    /// Whether a request that can read the TTL of these keys has got a reply that none got in the `other` runs.
    pub(super) fn may_have_shown_new_ttl<'a>(&self, calls: &[Call<'a>], others: [&[Call<'a>]; 2]) -> bool {
        let reply = |call: &Call<'a>| {
            let reads_ttl = self.affects(call) && (call.asks_for_ttl() || call.is_script());
            call.request.received().filter(|_| reads_ttl).map(Reply::to_string)
        };
        let known = BTreeSet::from_iter(others.into_iter().flatten().filter_map(reply));
        calls.iter().filter_map(reply).any(|it| !known.contains(&it))
    }

    pub(super) fn first_written_ns(&self) -> u64 {
        self.written_ns.first().copied().unwrap_or(0)
    }

    /// Whether the call is known to use a key that is known to have changed.
    pub(super) fn is_certain_for(&self, call: &Call<'_>) -> bool {
        !self.is_inferred && self.has_key_of(call)
    }

    fn has_key_of(&self, call: &Call<'_>) -> bool {
        call.keys().any(|key| self.keys.contains(&*String::from_utf8_lossy(key)))
    }

    /// Whether the call has got a reply that may depend on these keys.
    fn affects(&self, call: &Call<'_>) -> bool {
        has_reached_data(call) && self.covers(call)
    }

    pub(super) fn add(&mut self, key: &[u8]) {
        self.keys.insert(String::from_utf8_lossy(key).into_owned());
        self.slots.insert(key_slot(key));
    }

    fn add_write(&mut self, call: &Call<'_>) {
        call.keys().for_each(|key| self.add(key));
        // Of a write that is marked as lost, the summary has all keys.
        let is_open = has_unnamed_keys(call) && !call.request.is_lost;
        self.open_slots.extend(is_open.then(|| slot_of(call)));
        self.written_ns.extend(call.request.ended_ns);
    }

    fn covers(&self, call: &Call<'_>) -> bool {
        call.reads_all_keys()
            || self.has_key_of(call)
            || [None, slot_of(call)].iter().any(|slot| self.open_slots.contains(slot))
            || has_unnamed_keys(call) && slot_of(call).is_none_or(|slot| self.slots.contains(&slot))
    }

    fn is_cause(&self, call: &Call<'_>) -> bool {
        let LoggedRequest { sent_ns, ended_ns, .. } = *call.request;
        call.is_write()
            && ended_ns
                .is_some_and(|ns| self.written_ns.range(sent_ns + 1..).next().is_some_and(|it| *it <= ns))
    }
}

impl<'a> Evidence<'a> {
    /// `None` if no write was lost in a way that Redis allows, which needs a change of master.
    pub(super) fn lost_keys(&self, run: &Observed) -> Option<Reach> {
        let mut reach = Reach::default();
        if self.is_node_down() || self.faults.contains(&Fault::Failover) {
            run.lost_writes.iter().for_each(|(key, _)| reach.add(key));
            reach.written_ns.extend(run.lost_writes.iter().map(|(_, ns)| ns));
        }
        let are_losses_unknown = run.summary.judgement().why_losses_are_unknown().is_some();
        for hit in self.calls.iter().map(|call| call.request) {
            let Some(entry) = hit.fault.and_then(|it| run.summary.faults.get(it as usize)) else { continue };
            let loses_writes = entry.action_kind() == Some(ActionKind::LoseWrite);
            // A master that wakes up acknowledges writes until it learns that it was replaced.
            let may_wake = are_losses_unknown && self.faults.contains(&Fault::Freeze);
            let promotions = run.summary.failovers.iter().filter(|it| {
                may_wake && hit.node.is_some_and(|node| run.summary.names.place(node) == it.master)
            });
            let replaced = promotions.filter_map(|it| it.promoted_ms).min();
            let is_lost =
                |ns| loses_writes && ns > hit.sent_ns || replaced.is_some_and(|at| at < Millis::from_ns(ns));
            for call in self.calls.iter().filter(|it| it.request.node == hit.node && it.is_write()) {
                if call.request.has_run()
                    && call.request.received().and(call.request.ended_ns).is_some_and(is_lost)
                {
                    reach.add_write(call);
                    reach.is_inferred |= !loses_writes;
                }
            }
        }
        (!reach.written_ns.is_empty()).then_some(reach)
    }

    /// The first request that may have read these keys, once the replies about them differ from those without faults.
    /// `lost_ns` is the earliest time at which they can have been lost.
    pub(super) fn first_witness(&self, reach: &Reach, lost_ns: u64) -> Option<&Call<'a>> {
        let counts = |call: &&Call<'a>| reach.affects(call);
        let result =
            |call: &Call<'a>| (call.kind(&Secrets::default()), call.keys().next(), call.request.received());
        let [sent, usually_sent] =
            [&self.calls, &self.calm].map(|all| BTreeSet::from_iter(all.iter().filter(counts).map(words)));
        // A fault can leave requests out, such as the renewals of a lock, so that two different ones are at the same place.
        // Arguments that hold a time or a token differ too, but then neither run has those of the other.
        let is_same_request = |call: &Call<'a>, usual: &Call<'a>| {
            let (call, usual) = (words(call), words(usual));
            call == usual || !usually_sent.contains(&call) && !sent.contains(&usual)
        };
        let mut calm = self.calm.iter().filter(counts);
        let is_as_before = |call: &&Call<'a>| {
            calm.next().is_some_and(|usual| result(usual) == result(call) && is_same_request(call, usual))
                && !call.request.received().is_some_and(is_cut)
        };
        self.calls.iter().filter(counts).skip_while(is_as_before).find(|call| {
            call.request.ended_ns.is_none_or(|ns| ns > lost_ns)
                && !reach.is_cause(call)
                && !only_overwrites(call.command)
        })
    }

    /// Whether commands of the scenario or of a Rust test have run since the fault, or only an expectation has failed.
    pub(super) fn has_unrecorded_reader(&self, run: &Summary) -> bool {
        let readers =
            [ActionKind::Command, ActionKind::Cli, ActionKind::Script, ActionKind::Session].map(Some);
        let have_programs_passed = run.programs.iter().all(|it| it.ended.is_some_and(|end| end.status == 0));
        run.faults
            .iter()
            .any(|it| readers.contains(&it.action_kind()) && it.started_ns.last() > Some(&self.start_ns))
            || have_programs_passed && run.expectations.iter().any(|it| it.held == Some(false))
    }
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
    call.keys().any(is_cut_word)
        || call.is_script()
        || call.commands().any(|it| it.is_any(&["SORT", "SORT_RO"]) || it.is(it.len() - 1, CUT_MARK))
}

pub(super) fn slot_of(call: &Call<'_>) -> Option<Slot> {
    call.keys().find(|key| !is_cut_word(key)).map(key_slot)
}

pub(super) fn is_cut_word(word: &[u8]) -> bool {
    word.ends_with(CUT_MARK.as_bytes())
}

fn is_cut(reply: &Reply) -> bool {
    match reply {
        Reply::Bulk(bytes) => is_cut_word(bytes),
        Reply::Simple(text) | Reply::Error(text) | Reply::Verbatim(text) => text.ends_with(CUT_MARK),
        Reply::Array(items) | Reply::Set(items) => items.iter().any(is_cut),
        _ => false,
    }
}
