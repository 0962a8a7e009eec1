//! Derives the events of a candidate.
//!
//! Votes are counted from the packets that the server has read, and not taken from the server, so a win without a majority
//! shows as such.

use std::mem::discriminant;

use rcsim_observe::reason::CannotFailover;
use rcsim_observe::{CandidacyView, Event};
use rcsim_process_api::{BinaryProcess, Query};
use rcsim_protocol::bus::Body;
use rcsim_protocol::{Change, Epoch, NodeFlags};

use super::evidence::{EventSink, Evidence, Observation, Packet};
use super::statement::Statement;
use super::table::Entry;

/// The period of the cron job that advances an election, in ms.
const CRON_MS: i64 = 100;
/// A candidate waits at least this long for votes, in ms (EL-1).
const MIN_VOTE_TIMEOUT_MS: i64 = 2000;

/// The elections of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct Elections {
    candidacy: Option<CandidacyView>,
    /// Whether the server has scheduled or started an election since its master failed.
    is_campaigning: bool,
    /// The Unix ms at which the reason for the replica's inaction is examined next; `None` while it has no reason to act.
    next_check_ms: Option<i64>,
    last_obstacle: Option<CannotFailover>,
    has_unlogged_election: bool,
}

impl Elections {
    pub(super) fn candidacy(&self) -> Option<CandidacyView> {
        self.candidacy
    }

    /// Whether the server has asked for votes without a known log line.
    pub(super) fn has_unlogged_election(&self) -> bool {
        self.has_unlogged_election
    }

    /// Follows one observation. `is_manual` says whether an election would be that of a manual failover.
    pub(super) fn observe(
        &mut self,
        observation: &Observation,
        is_manual: bool,
        evidence: &Evidence<'_>,
        sink: &mut EventSink,
    ) {
        match observation {
            Observation::Read(packet) if packet.message.body == Body::AuthAck => {
                self.count_vote(packet, evidence, sink)
            }
            Observation::Sent(packet) if packet.message.body == Body::AuthRequest => {
                let header = &packet.message.header;
                if self.candidacy.is_none_or(|candidacy| candidacy.epoch < header.current_epoch) {
                    self.has_unlogged_election = true;
                    self.schedule(evidence.now_ms, 0);
                    self.start(header.current_epoch, is_manual, evidence.now_ms, sink);
                }
            }
            Observation::Logged(statement) => self.read_statement(statement, is_manual, evidence, sink),
            _ => (),
        }
    }

    /// Emits the event of a won election, with the votes that have arrived.
    pub(super) fn emit_win(&mut self, evidence: &Evidence<'_>, sink: &mut EventSink) {
        let own_epoch = evidence.after.myself().config_epoch;
        let (epoch, votes) =
            self.candidacy.map_or((own_epoch, 0), |candidacy| (candidacy.epoch, candidacy.votes));
        // The server does not show its quorum, but it cannot have needed more than it had.
        sink.emit(Event::ElectionWon { epoch, votes, needed: evidence.after.majority().min(votes) });
    }

    /// Emits the reason why the replica of a failed master has not replaced it, whenever that reason changes (EL-13).
    /// A server logs its reason late or never, so this looks at the server once its cron job has had time to act.
    pub(super) fn explain_inaction(
        &mut self,
        is_manual: bool,
        evidence: &Evidence<'_>,
        process: &dyn BinaryProcess,
        sink: &mut EventSink,
    ) {
        let master =
            evidence.after.my_master().filter(|master| is_manual || master.flags.any(NodeFlags::FAIL));
        let Some(master) = master else {
            (self.is_campaigning, self.next_check_ms, self.last_obstacle) = (false, None, None);
            return;
        };
        let next_check_ms = *self.next_check_ms.get_or_insert(evidence.now_ms + CRON_MS);
        // A clock that was set back also makes the check due.
        if (next_check_ms - CRON_MS..next_check_ms).contains(&evidence.now_ms) {
            return;
        }
        self.next_check_ms = Some(evidence.now_ms + CRON_MS);
        let is_logged = evidence.statements().any(|statement| *statement == Statement::DataTooOld);
        if is_logged {
            self.emit_obstacle(data_age(evidence, process), sink);
        } else if !self.has_old_data()
            && let Some(why) = self.find_obstacle(master, is_manual, evidence, process)
        {
            self.emit_obstacle(why, sink);
        }
    }

    fn emit_obstacle(&mut self, why: CannotFailover, sink: &mut EventSink) {
        if self.last_obstacle.replace(why).is_none_or(|last| discriminant(&last) != discriminant(&why)) {
            sink.emit(Event::CannotFailover { why });
        }
    }

    fn has_old_data(&self) -> bool {
        matches!(self.last_obstacle, Some(CannotFailover::DataAge { .. }))
    }

    fn find_obstacle(
        &self,
        master: &Entry,
        is_manual: bool,
        evidence: &Evidence<'_>,
        process: &dyn BinaryProcess,
    ) -> Option<CannotFailover> {
        let timeout_ms = (2 * evidence.settings.cluster_node_timeout).max(MIN_VOTE_TIMEOUT_MS);
        let waited_ms = self.candidacy.map(|candidacy| evidence.now_ms - candidacy.due_ms);
        if let Some(candidacy) = self.candidacy
            && self.is_campaigning
            && waited_ms <= Some(timeout_ms)
        {
            return Some(if candidacy.asked {
                CannotFailover::WaitingVotes
            } else {
                CannotFailover::WaitingDelay
            });
        }
        if !is_manual && evidence.after.myself().flags.any(NodeFlags::NOFAILOVER) {
            return Some(CannotFailover::NoFailover);
        }
        if master.slots.is_empty() && !evidence.has(Change::SlotlessMasterReplaced) {
            return Some(CannotFailover::MasterWithoutSlots);
        }
        let has_limit = !is_manual && evidence.settings.cluster_replica_validity_factor != 0;
        let too_old = has_limit.then(|| data_age(evidence, process));
        let too_old = too_old
            .filter(|it| matches!(it, CannotFailover::DataAge { age_ms, limit_ms } if age_ms > limit_ms));
        too_old.or((self.is_campaigning && waited_ms > Some(timeout_ms)).then_some(CannotFailover::Expired))
    }

    fn read_statement(
        &mut self,
        statement: &Statement,
        is_manual: bool,
        evidence: &Evidence<'_>,
        sink: &mut EventSink,
    ) {
        match *statement {
            Statement::ElectionScheduled { delay_ms, rank, offset } => {
                self.schedule(evidence.now_ms + delay_ms, rank);
                self.next_check_ms = Some(evidence.now_ms + CRON_MS);
                if self.has_old_data() {
                    self.last_obstacle = None;
                }
                sink.emit(Event::ElectionScheduled { delay_ms, rank, offset });
            }
            Statement::ElectionMoved { rank, added_ms } => self.postpone(rank, added_ms, sink),
            Statement::ElectionDueNow => {
                let remaining_ms = self.candidacy.map_or(0, |candidacy| candidacy.due_ms - evidence.now_ms);
                self.postpone(None, -remaining_ms.max(0), sink);
            }
            Statement::CannotFailover(why) => self.emit_obstacle(why, sink),
            Statement::ElectionReset => self.is_campaigning = false,
            Statement::ElectionRefused => {
                self.is_campaigning = false;
                self.emit_obstacle(CannotFailover::Refused, sink);
            }
            Statement::DataTooOld => self.next_check_ms = Some(evidence.now_ms),
            Statement::ElectionStarted(epoch) => self.start(epoch, is_manual, evidence.now_ms, sink),
            Statement::ElectionWon => self.emit_win(evidence, sink),
            _ => (),
        }
    }

    fn schedule(&mut self, due_ms: i64, rank: u32) -> &mut CandidacyView {
        let epoch = self.candidacy.map_or(Epoch::ZERO, |candidacy| candidacy.epoch);
        self.is_campaigning = true;
        self.candidacy.insert(CandidacyView { due_ms, rank, asked: false, votes: 0, epoch })
    }

    fn postpone(&mut self, rank: Option<u32>, added_ms: i64, sink: &mut EventSink) {
        let Some(candidacy) = self.candidacy.as_mut() else { return };
        if added_ms == 0 {
            return;
        }
        let rank = rank.unwrap_or(candidacy.rank);
        (candidacy.due_ms, candidacy.rank) = (candidacy.due_ms + added_ms, rank);
        sink.emit(match added_ms > 0 {
            true => Event::RankWorsened { rank, added_ms },
            false => Event::ElectionHastened { rank, saved_ms: -added_ms },
        });
    }

    fn start(&mut self, epoch: Epoch, manual: bool, now_ms: i64, sink: &mut EventSink) {
        let candidacy = match &mut self.candidacy {
            Some(candidacy) => candidacy,
            None => self.schedule(now_ms, 0),
        };
        (candidacy.asked, candidacy.epoch) = (true, epoch);
        (self.is_campaigning, self.next_check_ms) = (true, Some(now_ms + CRON_MS));
        sink.emit(Event::ElectionStarted { epoch, manual });
    }

    /// Counts a vote of a master with slots that is not older than the election (PK-22).
    fn count_vote(&mut self, vote: &Packet, evidence: &Evidence<'_>, sink: &mut EventSink) {
        let from = vote.sender();
        let voter_epoch = vote.message.header.current_epoch;
        let Some(candidacy) = &mut self.candidacy else { return };
        let is_early = evidence.has(Change::VotesCountOnce) && !candidacy.asked;
        if !is_early && voter_epoch >= candidacy.epoch && evidence.was_or_is(from, Entry::is_voter) {
            candidacy.votes += 1;
            sink.emit(Event::VoteReceived { from, votes: candidacy.votes, epoch: candidacy.epoch });
        }
    }
}

/// The age of the replica's data according to INFO, with its limit (EL-3, EL-5). The age is 0 if INFO cannot be read.
fn data_age(evidence: &Evidence<'_>, process: &dyn BinaryProcess) -> CannotFailover {
    const DOWN: &str = "master_link_down_since_seconds";
    const IDLE: &str = "master_last_io_seconds_ago";
    let answer =
        process.query(Query::Info { section: "replication", fields: &[DOWN, IDLE] }).unwrap_or_default();
    let answer = String::from_utf8_lossy(&answer);
    let field = |name| {
        answer.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')?.parse::<i64>().ok())
    };
    let silence_ms = match field(DOWN).or_else(|| field(IDLE)) {
        // The link has never been up, so the server counts from 1970.
        Some(-1) => evidence.now_ms,
        seconds => seconds.unwrap_or(0) * 1000,
    };
    let settings = evidence.settings;
    let timeout_ms = evidence.settings.cluster_node_timeout;
    CannotFailover::DataAge {
        age_ms: if silence_ms > timeout_ms { silence_ms - timeout_ms } else { silence_ms },
        limit_ms: settings.repl_ping_replica_period * 1000
            + timeout_ms * i64::from(settings.cluster_replica_validity_factor),
    }
}
