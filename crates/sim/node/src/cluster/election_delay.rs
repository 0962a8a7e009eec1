//! The delay before a replica starts an election, and the ranks that determine it.
//!
//! Rules: EL-6, EL-7, EL-10, DV-16 … DV-18, DV-36, DV-37. The election itself is in `election`.

use rcsim_observe::Event;
use rcsim_protocol::{Change, NodeFlags, NodeIx, Offset, Registry, Rule};

use crate::cluster::{Cluster, DataView, hooks};
use crate::context::{Clock, Context};

/// The fixed part of the election delay, and the upper bound of its random part, in ms (EL-6).
const DELAY_MS: i64 = 500;
/// Versions that scale the election delay use the node timeout divided by this number (DV-36).
const DELAYS_PER_TIMEOUT: i64 = 30;
/// The extra election delay of a replica with offset 0, in ms (DV-37).
const NO_DATA_MS: i64 = 500;

/// The number of candidates that go first: siblings with a greater offset (EL-10), and other failed masters (DV-17).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Ranks {
    own: u32,
    failed_masters: u32,
}

impl Cluster {
    /// Sets the start time of the election, and sends my offset to the other replicas of my master (EL-6). Returns
    /// whether I am the best replica, which starts at once (DV-18).
    pub(super) fn schedule_election(
        &mut self,
        master: NodeIx,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) -> bool {
        let unit = self.base_election_delay_ms();
        let fixed = if self.keeps(Rule::FixedDelay) { unit } else { 0 };
        let offset = data.replica_offset();
        let no_data = self.has(Change::NoDataWaits) && offset == Offset::ZERO;
        let mut ranks = self.compute_ranks(master, data, cx.registry, cx.clock);
        let mut delay_ms = fixed + self.rank_delay_ms(ranks) + if no_data { NO_DATA_MS } else { 0 };
        if self.keeps(Rule::RandomDelay) {
            delay_ms += i64::from(cx.chance.pick_election_jitter_ms(delay_ms, unit.max(1) as u32));
        }
        let at_once = self.may_start_election_at_once(master, ranks, data);
        if self.manual_failover.in_progress() {
            (ranks, delay_ms) = (Ranks { own: 0, failed_masters: 0 }, 0);
            self.deferred.handle_failover = true;
        }
        if at_once {
            delay_ms = 0;
        }
        let stock_ms = delay_ms;
        if !self.manual_failover.in_progress() {
            delay_ms = hooks::delay_ms(stock_ms, ranks.own, offset, self.node_timeout(), cx);
        }
        self.candidacy.has_own_delay = delay_ms != stock_ms;
        self.candidacy.time = cx.now_ms + delay_ms;
        if self.keeps(Rule::VotesStartAtZero) {
            self.candidacy.votes = 0;
        }
        self.candidacy.sent = false;
        (self.candidacy.rank, self.candidacy.failed_rank) = (ranks.own, ranks.failed_masters);
        cx.emit(Event::ElectionScheduled { delay_ms, rank: ranks.own, offset });
        self.broadcast_pong_to_shard(data, cx);
        at_once && delay_ms == 0
    }

    /// Whether my recorded ranks allow an election without delay (DV-18).
    pub(super) fn is_best_candidate(&self, master: NodeIx, data: &impl DataView) -> bool {
        let ranks = Ranks { own: self.candidacy.rank, failed_masters: self.candidacy.failed_rank };
        self.may_start_election_at_once(master, ranks, data)
    }

    /// Adjusts the election's start time to my current rank. A worse rank postpones it (EL-7). In some versions a
    /// better rank brings it forward (DV-16), and the best replica starts at once (DV-18).
    pub(super) fn adjust_election_time(
        &mut self,
        master: NodeIx,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        let known = Ranks { own: self.candidacy.rank, failed_masters: self.candidacy.failed_rank };
        let ranks = self.compute_ranks(master, data, cx.registry, cx.clock);
        let added_ms = self.rank_delay_ms(ranks) - self.rank_delay_ms(known);
        if added_ms > 0 || (added_ms < 0 && self.has(Change::BetterRankShortens)) {
            self.candidacy.time += added_ms;
            (self.candidacy.rank, self.candidacy.failed_rank) = (ranks.own, ranks.failed_masters);
            let rank = ranks.own;
            cx.emit(match added_ms > 0 {
                true => Event::RankWorsened { rank, added_ms },
                false => Event::ElectionHastened { rank, saved_ms: -added_ms },
            });
        }
        let saved_ms = self.candidacy.time - cx.now_ms;
        if saved_ms > 0
            && !self.candidacy.has_own_delay
            && self.may_start_election_at_once(master, ranks, data)
        {
            self.candidacy.time = cx.now_ms;
            cx.emit(Event::ElectionHastened { rank: ranks.own, saved_ms });
        }
    }

    /// The base election delay, in ms; the fixed, random and rank parts are multiples of it (EL-6, DV-36).
    fn base_election_delay_ms(&self) -> i64 {
        match self.has(Change::DelaysFollowTimeout) {
            true => (self.node_timeout() / DELAYS_PER_TIMEOUT).min(DELAY_MS),
            false => DELAY_MS,
        }
    }

    /// The part of the election delay that comes from the ranks, in ms.
    fn rank_delay_ms(&self, ranks: Ranks) -> i64 {
        self.base_election_delay_ms() * (2 * i64::from(ranks.own) + i64::from(ranks.failed_masters))
    }

    fn compute_ranks(
        &self,
        master: NodeIx,
        data: &impl DataView,
        registry: &Registry,
        clock: Clock,
    ) -> Ranks {
        Ranks {
            own: self.failover_rank(master, data, registry),
            failed_masters: self.failed_masters_rank(clock),
        }
    }

    /// Counts my master's other replicas that have a greater offset, even failed ones (EL-10). Some versions break ties
    /// by the lower priority (DV-138), and then by the smaller node ID (DV-16).
    fn failover_rank(&self, master: NodeIx, data: &impl DataView, registry: &Registry) -> u32 {
        if !self.keeps(Rule::RankDelays) {
            return 0;
        }
        let best_first = self.keeps(Rule::GreaterOffsetFirst);
        let ids_decide = self.has(Change::SmallerIdBreaksTies);
        let order = |replica| (self.replica_priority(replica), registry.id(replica));
        let ahead = |replica: &&NodeIx| {
            let theirs = self.view.peer(**replica).repl_offset;
            let mine = data.replica_offset();
            let ties = theirs == mine && ids_decide && order(**replica) < order(self.me());
            **replica != self.me()
                && !self.view.flags(**replica).any(NodeFlags::NOFAILOVER)
                && (ties || if best_first { theirs > mine } else { theirs < mine })
        };
        self.view.peer(master).details().replicas.iter().filter(ahead).count() as u32
    }

    /// Counts the other failed masters whose replicas may start their election first, because their shard ID is smaller
    /// (DV-17).
    fn failed_masters_rank(&self, clock: Clock) -> u32 {
        let Some(mine) = self.shards.of(self.me()) else {
            return 0;
        };
        if !self.has(Change::FailedMastersRank) {
            return 0;
        }
        let factor = i64::from(self.settings.cluster_replica_validity_factor);
        let oldest = clock.now_ms - self.node_timeout() * factor;
        let goes_first = |(node, flags): &(NodeIx, NodeFlags)| {
            let rest = || self.view.peer(*node).details();
            flags.any(NodeFlags::MASTER)
                && flags.any(NodeFlags::FAIL)
                && self.shards.of(*node).is_some_and(|shard| shard < mine)
                && !rest().replicas.is_empty()
                && (factor == 0 || rest().fail_time >= oldest)
        };
        self.view.slot_owners().filter(goes_first).count() as u32
    }

    /// Whether the election may start without delay: I have data and the best rank, and all replicas report the master
    /// as failed (DV-18).
    fn may_start_election_at_once(&self, master: NodeIx, ranks: Ranks, data: &impl DataView) -> bool {
        // My own flag is missing if the master was already FAIL when I started, or when I began to follow it.
        let knows = |node: &NodeIx| self.view.flags(*node).any(NodeFlags::MASTER_FAILED);
        self.has(Change::BestReplicaStandsNow)
            && !self.manual_failover.in_progress()
            && self.has_failed(master)
            && data.replica_offset() != Offset::ZERO
            && ranks == Ranks { own: 0, failed_masters: 0 }
            && self.view.peer(master).details().replicas.iter().all(knows)
    }
}
