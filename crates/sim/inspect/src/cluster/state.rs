//! Derives the events about `cluster_state`.

use rcsim_observe::Event;
use rcsim_observe::reason::StateCause;
use rcsim_protocol::{NodeFlags, Slot, SlotSet};

use super::evidence::{EventSink, Evidence, Observation};
use super::statement::Statement;
use super::table::{NodeTable, SILENT};

/// The cluster state of one process; `fail` at its start.
#[derive(Clone, Debug, Default)]
pub(super) struct ClusterState {
    is_ok: bool,
    /// Whether the log has stated a change. Until then the state is read from the headers of sent packets, which show
    /// it later.
    is_logged: bool,
    is_seen_late: bool,
}

impl ClusterState {
    pub(super) fn is_ok(&self) -> bool {
        self.is_ok
    }

    /// Whether a change of the state was only seen in a packet.
    pub(super) fn is_seen_late(&self) -> bool {
        self.is_seen_late
    }

    /// Reads the state from headers again, because the log may leave out changes.
    pub(super) fn distrust_log(&mut self) {
        self.is_logged = false;
    }

    pub(super) fn observe(
        &mut self,
        observation: &Observation,
        evidence: &Evidence<'_>,
        sink: &mut EventSink,
    ) {
        let is_ok = match observation {
            Observation::Logged(Statement::State { is_ok }) => {
                self.is_logged = true;
                *is_ok
            }
            Observation::Sent(packet) if !self.is_logged && !packet.message.header.is_short => {
                !packet.message.header.cluster_failed
            }
            _ => return,
        };
        if std::mem::replace(&mut self.is_ok, is_ok) == is_ok {
            return;
        }
        self.is_seen_late |= !self.is_logged;
        if is_ok {
            return sink.emit(Event::StateOk);
        }
        let needs_coverage = evidence.settings.cluster_require_full_coverage;
        let cause =
            [evidence.after, evidence.before].into_iter().find_map(|table| find_cause(table, needs_coverage));
        let event = Event::StateFail { cause: cause.unwrap_or_else(|| minority(evidence.after)) };
        sink.emit_or_guess(event, cause.is_some());
    }
}

/// The fact in a table that explains the state `fail` (ST-3, ST-5).
fn find_cause(table: &NodeTable, needs_coverage: bool) -> Option<StateCause> {
    if count_reachable(table) < table.majority() {
        return Some(minority(table));
    }
    if !needs_coverage {
        return None;
    }
    let unassigned = SlotSet::range(Slot::FIRST, Slot::LAST).without(&table.assigned_slots()).iter().next();
    let failed = table.entries().filter(|entry| entry.flags.any(NodeFlags::FAIL));
    let first_failed = failed.filter_map(|entry| entry.slots.iter().next()).min();
    unassigned.map(StateCause::SlotUnassigned).or(first_failed.map(StateCause::SlotOwnerFailed))
}

fn minority(table: &NodeTable) -> StateCause {
    StateCause::Minority { reachable: count_reachable(table), needed: table.majority() }
}

fn count_reachable(table: &NodeTable) -> u32 {
    table.entries().filter(|entry| entry.is_voter() && !entry.flags.any(SILENT)).count() as u32
}
