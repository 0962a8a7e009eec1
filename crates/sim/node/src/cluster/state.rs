//! Cluster state: ok or fail, in this node's view.
//!
//! Rules: ST-1 … ST-13. The cluster size is computed only here (CS-4). Headers carry the state, but receivers ignore it
//! (ST-10).

use rcsim_observe::Event;
use rcsim_observe::reason::{StateCause, StateHold};
use rcsim_protocol::{Change, NodeFlags, Rule};

use crate::cluster::Cluster;
use crate::context::Context;

/// A restarted master keeps `cluster_state:fail` for this long after its first state update, in ms (ST-2).
const WRITABLE_DELAY_MS: i64 = 2000;
/// The rejoin delay is the node timeout within these bounds, in ms (ST-7).
const REJOIN_DELAY_MS: (i64, i64) = (500, 5000);

/// What the node table says about the cluster state. A cluster that is down asks for it in every cron run.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Coverage {
    /// The topology version.
    counted_at: u64,
    /// The number of masters with slots, and of the reachable ones among them (ST-4).
    masters: u32,
    reachable: u32,
    /// The first slot that is unassigned, or else the first whose owner has failed (ST-3).
    uncovered: Option<StateCause>,
}

impl Cluster {
    /// Evaluates the cluster state.
    pub(super) fn update_state(&mut self, cx: &mut Context<'_>) {
        self.deferred.update_state = false;
        let now = cx.now_ms;
        self.first_state_update.get_or_insert(now);
        let is_held = self.am_master() && self.is_starting(now);
        self.is_silent_after_start = is_held && self.has(Change::StartingMasterIsSilent);
        if is_held {
            return self.emit_cluster_up_delayed(StateHold::Boot, cx);
        }
        if self.coverage.counted_at != self.view.topology_version() {
            self.coverage = self.count_coverage();
        }
        let Coverage { masters, reachable, uncovered, .. } = self.coverage;
        self.size = if self.keeps(Rule::SilentMastersCount) { masters } else { reachable };
        self.abandon_lost_election(cx);
        let uncovered = if self.settings.cluster_require_full_coverage { uncovered } else { None };
        let needed = self.quorum(Rule::MajorityServes);
        let is_minority = reachable < needed && self.keeps(Rule::MinorityStops);
        let minority = is_minority.then_some(StateCause::Minority { reachable, needed });
        if minority.is_some() {
            self.last_minority = now;
        }
        match minority.or(uncovered) {
            Some(cause) if self.state_ok => {
                self.state_ok = false;
                cx.emit(Event::StateFail { cause });
            }
            Some(_) => {}
            None if self.state_ok => {}
            None if self.am_master() && now - self.last_minority < self.rejoin_delay() => {
                self.emit_cluster_up_delayed(StateHold::Rejoin, cx);
            }
            None => {
                self.state_ok = true;
                self.told_hold = None;
                cx.emit(Event::StateOk);
            }
        }
    }

    /// Whether the cluster state is still fail because this node has only just started (ST-2).
    fn is_starting(&self, now: i64) -> bool {
        let since = self.first_state_update.unwrap_or(now);
        !self.state_ok && now - since < WRITABLE_DELAY_MS && self.keeps(Rule::BootDelay)
    }

    fn count_coverage(&self) -> Coverage {
        let mut masters = 0;
        let mut reachable = 0;
        for (_, flags) in self.view.slot_owners().filter(|(_, flags)| flags.any(NodeFlags::MASTER)) {
            masters += 1;
            reachable += u32::from(!flags.any(NodeFlags::PFAIL | NodeFlags::FAIL));
        }
        let failed =
            || self.slots.first_owned_by(|owner| self.has_failed(owner)).map(StateCause::SlotOwnerFailed);
        let uncovered = self.slots.first_unassigned().map(StateCause::SlotUnassigned).or_else(failed);
        Coverage { counted_at: self.view.topology_version(), masters, reachable, uncovered }
    }

    pub(super) fn assert_cached_coverage(&self) {
        if self.coverage.counted_at == self.view.topology_version() {
            assert_eq!(self.coverage, self.count_coverage(), "the cached counts for the cluster state");
        }
    }

    /// How long a master that was in a minority waits before it serves again, in ms (ST-7).
    fn rejoin_delay(&self) -> i64 {
        let delay = self.node_timeout().clamp(REJOIN_DELAY_MS.0, REJOIN_DELAY_MS.1);
        if self.keeps(Rule::RejoinDelay) { delay } else { 0 }
    }

    fn emit_cluster_up_delayed(&mut self, why: StateHold, cx: &mut Context<'_>) {
        if self.told_hold.replace(why) != Some(why) {
            cx.emit(Event::StateHeld { why });
        }
    }
}
