//! The events that the logs state outright. Each sentence says no more than its lines do.

use std::collections::BTreeMap;

use rcsim_protocol::SharedSort;

use crate::fault::{FailoverOutcome, Fault, FaultKind, list};
use crate::incident::{IncidentMember, LoggedIncident};
use crate::losses::keys_of_sync;
use crate::reading::id::LoggedId;
use crate::reading::log::TimedStatement;
use crate::reading::notice::{Effect, Notice};
use crate::reading::said::{IdOrigin, LogStatement};
use crate::reading::time::clock;
use crate::requests::RESULT_MS;

/// Nodes see the same thing within this time.
const TOGETHER_MS: i64 = 3_000;
/// The same message within this time is a repetition.
const REPEATED_MS: i64 = 600_000;
/// A new node is set up, and a suspicion leads to FAIL, within this time.
const SETTLING_MS: i64 = 60_000;
/// Lines that one decision causes are this close.
const AT_ONCE_MS: i64 = 200;
/// Loading that takes longer is worth a line.
const SLOW_LOADING_MS: i64 = 1_000;

const NO_MASTER_IP: &str =
    "it has no IP address for its master: CLUSTER NODES there shows the entry, and CLUSTER MEET can renew it";

/// Something that one or several logs state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatedEvent {
    /// Its name in JSON.
    pub word: &'static str,
    /// When it first happened, by the common clock.
    pub at_ms: i64,
    /// When it last happened.
    pub last_ms: i64,
    /// The number of occurrences.
    pub count: u64,
    /// The nodes whose logs state it, as indexes of [`LoggedIncident::members`].
    pub nodes: Vec<usize>,
    /// Whether it shows that something went wrong.
    pub is_trouble: bool,
    /// The meaning, or the next step; may be empty.
    pub help: &'static str,
    /// The sentence after the names of the nodes.
    predicate: String,
    joins: Joining,
}

/// The events with the same sentence that an event is joined with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Joining {
    /// Those of other nodes at the same time.
    Nodes,
    /// Later ones of the same node.
    Repetitions,
    /// None.
    Nothing,
}

impl StatedEvent {
    /// The sentence, without its time.
    pub fn text(&self, incident: &LoggedIncident) -> String {
        match self.nodes.len() {
            ..=3 => format!("{} {}", list(incident, &self.nodes), self.predicate),
            count => {
                format!(
                    "{} and {} other nodes {}",
                    list(incident, &self.nodes[..1]),
                    count - 1,
                    self.predicate
                )
            }
        }
    }

    fn trouble(self) -> StatedEvent {
        StatedEvent { is_trouble: true, ..self }
    }

    fn joining(self, joins: Joining) -> StatedEvent {
        StatedEvent { joins, ..self }
    }
}

/// All stated events, in order, without those that these faults already tell.
pub(crate) fn events(incident: &LoggedIncident, faults: &[Fault]) -> Vec<StatedEvent> {
    let mut all = Vec::new();
    for (node, member) in incident.members.iter().enumerate() {
        for index in 0..member.moments().len() {
            let line = Line { incident, faults, node, member, index, moment: &member.moments()[index] };
            all.extend(
                line.of_process()
                    .or_else(|| line.of_cluster())
                    .or_else(|| line.of_failover())
                    .or_else(|| line.of_replication()),
            );
        }
    }
    all.shared_sort_by_key(|event| event.at_ms);
    let mut events: Vec<StatedEvent> = Vec::new();
    let mut latest: BTreeMap<(String, Option<usize>), usize> = BTreeMap::new();
    // The index of each node's last event. Joining must not move a later event of the node in front of it.
    let mut last_of_node = vec![0; incident.members.len()];
    for event in all {
        let node = event.nodes[0];
        let key = (event.predicate.clone(), (event.joins != Joining::Nodes).then_some(node));
        match (latest.get(&key).map(|index| (*index, &mut events[*index])), event.joins) {
            (Some((index, same)), Joining::Nodes)
                if event.at_ms - same.at_ms < TOGETHER_MS && last_of_node[node] <= index =>
            {
                last_of_node[node] = index;
                same.last_ms = same.last_ms.max(event.at_ms);
                if let Err(position) = same.nodes.binary_search(&node) {
                    same.nodes.insert(position, node);
                }
            }
            (Some((_, same)), Joining::Repetitions) if event.at_ms - same.last_ms < REPEATED_MS => {
                (same.last_ms, same.count) = (same.last_ms.max(event.last_ms), same.count + event.count);
            }
            _ => {
                last_of_node[node] = events.len();
                latest.insert(key, events.len());
                events.push(event);
            }
        }
    }
    events
}

/// One statement with its surroundings.
struct Line<'a> {
    incident: &'a LoggedIncident,
    faults: &'a [Fault],
    node: usize,
    member: &'a IncidentMember,
    index: usize,
    moment: &'a TimedStatement,
}

impl Line<'_> {
    fn event(&self, word: &'static str, predicate: impl Into<String>) -> StatedEvent {
        let TimedStatement { at_ms, last_ms, count, .. } = *self.moment;
        let nodes = vec![self.node];
        let predicate = predicate.into();
        let joins = Joining::Nothing;
        StatedEvent { word, at_ms, last_ms, count, nodes, is_trouble: false, help: "", predicate, joins }
    }

    fn is_near(&self, within_ms: i64, is_meant: impl Fn(&LogStatement) -> bool) -> bool {
        self.member.said_near(self.moment.at_ms, within_ms, is_meant)
    }

    /// The later statements of the same process.
    fn later(&self) -> impl Iterator<Item = &TimedStatement> + Clone {
        self.member.moments()[self.index + 1..]
            .iter()
            .take_while(|later| later.said != LogStatement::Starting)
    }

    /// Whether one of the faults tells of this line already.
    fn is_told(&self, before_ms: i64, is_meant: impl Fn(&Fault) -> bool) -> bool {
        let from = self.faults.partition_point(|fault| fault.at_ms < self.moment.at_ms - before_ms);
        self.faults[from..].iter().take_while(|fault| fault.at_ms <= self.moment.at_ms).any(is_meant)
    }

    /// Whether the node was made a moment ago: its first synchronisations are routine.
    fn is_being_set_up(&self) -> bool {
        let recent = self.member.between(self.moment.at_ms - SETTLING_MS, self.moment.at_ms).iter().rev();
        let mut recent = recent.take_while(|earlier| {
            !matches!(
                earlier.said,
                LogStatement::MasterLost | LogStatement::ReplicaLost(_) | LogStatement::Reconfigured(_)
            )
        });
        recent.any(|earlier| matches!(earlier.said, LogStatement::Identity(_, IdOrigin::New)))
    }

    /// Whether the node's cluster is only created after this line.
    fn is_before_creation(&self) -> bool {
        let mut soon = self.later().take_while(|later| {
            later.at_ms - self.moment.at_ms < SETTLING_MS && later.said != LogStatement::StateOk
        });
        soon.any(|later| matches!(&later.said, LogStatement::Notice(notice) if notice.kind.word == "cluster-created"))
    }

    fn of_process(&self) -> Option<StatedEvent> {
        let is_restart = |fault: &Fault| {
            matches!(fault.kind, FaultKind::Restart | FaultKind::RestartAsNew) && fault.nodes == [self.node]
        };
        Some(match &self.moment.said {
            LogStatement::Identity(id, IdOrigin::Reset) => self
                .event("reset", format!("was reset by CLUSTER RESET HARD, and got the new ID {}", id.short()))
                .trouble(),
            LogStatement::Identity(..) if self.is_told(SETTLING_MS, is_restart) => return None,
            LogStatement::Identity(_, IdOrigin::Loaded)
                if self.member.last_line_before(self.moment.at_ms + 1).is_some() =>
            {
                self.event("started", "started with an existing nodes.conf").joining(Joining::Nodes)
            }
            LogStatement::Identity(_, IdOrigin::New) => {
                match self.later().any(|later| matches!(later.said, LogStatement::DataLoaded(..))) {
                    true => self
                        .event(
                            "new-identity",
                            "started as a new node: it found a data file, but no nodes.conf",
                        )
                        .trouble(),
                    false => self
                        .event("new-node", "started without nodes.conf, and so with a new ID")
                        .joining(Joining::Nodes),
                }
            }
            LogStatement::DataLoaded(ms, _) if *ms >= SLOW_LOADING_MS => self
                .event("loaded", format!("had loaded its data, after {}.{} s", ms / 1000, ms % 1000 / 100)),
            LogStatement::SlowScript(ms) => self
                .event("slow-script", format!("had been running a script for {} s", ms / 1000))
                .trouble()
                .joining(Joining::Repetitions),
            LogStatement::SlowFork(ms) => StatedEvent {
                help: "a fork takes longer with more memory in use, and INFO has its time as latest_fork_usec; keep cluster-node-timeout above it",
                ..self
                    .event("slow-fork", format!("had been blocked for {} s by a fork", ms / 1000))
                    .joining(Joining::Repetitions)
            },
            LogStatement::Notice(notice) => return self.of_notice(notice),
            _ => return None,
        })
    }

    fn of_notice(&self, notice: &Notice) -> Option<StatedEvent> {
        let kind = notice.kind;
        if kind.effect == Effect::Routine
            && ["other-history", "replica-synced"].contains(&kind.word)
            && self.is_being_set_up()
        {
            return None;
        }
        if kind.word == "no-majority-yet"
            && self.is_near(TOGETHER_MS, |said| *said == LogStatement::ElectionWon)
        {
            return None;
        }
        let about = self.incident.name_of(notice.about.unwrap_or(LoggedId::UNKNOWN));
        let predicate = notice.sentence.replace("{node}", &about).replace("{master}", &self.at_master());
        let event = StatedEvent {
            is_trouble: !matches!(kind.effect, Effect::Routine | Effect::ChangesRole | Effect::Standalone),
            help: if self.lacks_master_ip(notice) { NO_MASTER_IP } else { kind.help },
            ..self.event(kind.word, predicate)
        };
        Some(event.joining(if kind.word == "cluster-created" {
            Joining::Nodes
        } else {
            Joining::Repetitions
        }))
    }

    fn lacks_master_ip(&self, notice: &Notice) -> bool {
        let address = self.member.master_address(self.moment.at_ms);
        notice.kind.effect == Effect::MasterUnreachable
            && address.is_some_and(|address| {
                address.starts_with("?:") || address.starts_with(':') && !address.starts_with("::")
            })
    }

    /// ` at 192.0.2.1:6379`, or nothing.
    fn at_master(&self) -> String {
        self.member
            .master_address(self.moment.at_ms)
            .map_or(String::new(), |address| format!(" at {address}"))
    }

    fn of_cluster(&self) -> Option<StatedEvent> {
        let name = |id: &LoggedId| self.incident.name_of(*id);
        let is_failed_soon = |id: &LoggedId| self.is_near(SETTLING_MS, |said| said.failed() == Some(*id));
        let event = match &self.moment.said {
            LogStatement::Fail(id) | LogStatement::FailReceived(_, id) => {
                self.event("fail", format!("marked {} as FAIL", name(id))).trouble()
            }
            LogStatement::FailCleared(id) | LogStatement::FailExpired(id) => self
                .event("fail-cleared", format!("reached {} again, and cleared the FAIL flag", name(id)))
                .trouble(),
            LogStatement::Pfail(id) if !is_failed_soon(id) => {
                self.event("pfail", format!("suspected {} (PFAIL)", name(id))).trouble()
            }
            LogStatement::Reported(by, id) if !is_failed_soon(id) => {
                self.event("pfail", format!("heard that {} could not reach {}", name(by), name(id))).trouble()
            }
            LogStatement::Moved(id, address) => {
                let is_loopback = address.starts_with("127.") || address.starts_with("::1:");
                StatedEvent {
                    help: if is_loopback {
                        "a loopback address leads to that node only from its own host"
                    } else {
                        ""
                    },
                    ..self.event(
                        "address-changed",
                        format!("learned the new address of {}: {address}", name(id)),
                    )
                }
            }
            LogStatement::StateOk => self.event("state-ok", "reported the cluster as up"),
            LogStatement::StateFail | LogStatement::InMinority | LogStatement::SlotsUncovered => {
                return self.of_state_fail();
            }
            _ => return None,
        };
        Some(event.joining(Joining::Nodes))
    }

    fn of_state_fail(&self) -> Option<StatedEvent> {
        let is_reason =
            |said: &LogStatement| matches!(said, LogStatement::InMinority | LogStatement::SlotsUncovered);
        let reason = match self.moment.said {
            _ if self.member.is_new_at(self.moment.at_ms) || self.is_before_creation() => return None,
            LogStatement::InMinority => ": no majority of the masters was reachable",
            LogStatement::SlotsUncovered => ": some slot had no working master",
            _ if self.is_near(AT_ONCE_MS, is_reason) => return None,
            _ => "",
        };
        Some(
            self.event("state-fail", format!("reported the cluster as down{reason}"))
                .trouble()
                .joining(Joining::Nodes),
        )
    }

    fn of_failover(&self) -> Option<StatedEvent> {
        let name = |id: &LoggedId| self.incident.name_of(*id);
        let is_manual = |outcome: FailoverOutcome| {
            self.is_told(
                RESULT_MS,
                |fault| matches!(fault.kind, FaultKind::Failover(_, other) if other == outcome),
            )
        };
        Some(match &self.moment.said {
            LogStatement::ElectionStarted(epoch) => return self.of_election(*epoch),
            LogStatement::ElectionWon => {
                let earlier = self.member.moments()[..self.index].iter().rev();
                let mut earlier =
                    earlier.take_while(|earlier| self.moment.at_ms - earlier.at_ms < SETTLING_MS);
                let epoch = earlier.find_map(|earlier| match earlier.said {
                    LogStatement::ElectionStarted(epoch) => Some(format!(" for epoch {epoch}")),
                    _ => None,
                });
                self.event(
                    "election-won",
                    format!("won the election{}, and became a master", epoch.unwrap_or_default()),
                )
                .trouble()
            }
            LogStatement::ElectionExpired
                if !self.member.moments()[..self.index]
                    .iter()
                    .any(|earlier| matches!(earlier.said, LogStatement::ElectionStarted(_))) =>
            {
                self.event("election-lost", "did not win an election").trouble().joining(Joining::Repetitions)
            }
            LogStatement::VoteGranted(id, epoch) => self
                .event("vote", format!("voted for {} in epoch {epoch}", name(id)))
                .trouble()
                .joining(Joining::Nodes),
            LogStatement::Reconfigured(id) => {
                self.event("reconfigured", format!("became a replica of {}", name(id))).trouble()
            }
            LogStatement::Migrating(id) => StatedEvent {
                help: "cluster-allow-replica-migration no turns this off",
                ..self
                    .event(
                        "replica-migrated",
                        format!("migrated to {}, a master without a working replica", name(id)),
                    )
                    .trouble()
            },
            LogStatement::FailoverTimedOut if !is_manual(FailoverOutcome::TimedOut) => self
                .event("manual-failover-timed-out", "gave up a manual failover, which had timed out")
                .trouble(),
            _ => return None,
        })
    }

    /// An election that was not won.
    fn of_election(&self, epoch: i64) -> Option<StatedEvent> {
        let end = self.later().position(|later| {
            later.said.changes_role()
                || matches!(
                    later.said,
                    LogStatement::ElectionStarted(_)
                        | LogStatement::ElectionExpired
                        | LogStatement::FailoverTimedOut
                )
        });
        let Some(end) = end else {
            return Some(
                self.event(
                    "election-started",
                    format!("started an election for epoch {epoch}; rcsim found no result"),
                )
                .trouble(),
            );
        };
        let last = self.later().nth(end).filter(|last| last.said != LogStatement::ElectionWon)?;
        let votes = self.later().take(end).filter_map(|later| match later.said {
            LogStatement::Votes(got, needed) => Some(format!(", with {got} of the {needed} votes needed")),
            _ => None,
        });
        let votes = votes.last().unwrap_or_default();
        let until = clock(last.at_ms);
        Some(
            self.event(
                "election-lost",
                format!("started an election for epoch {epoch}, and had not won it by {until}{votes}"),
            )
            .trouble(),
        )
    }

    fn of_replication(&self) -> Option<StatedEvent> {
        let is_own_decision = || {
            self.is_near(AT_ONCE_MS, |said| {
                said.changes_role()
                    || matches!(said, LogStatement::Migrating(_) | LogStatement::HandoverRequested(_))
            })
        };
        let event = match &self.moment.said {
            LogStatement::MasterLost if is_own_decision() || self.member.gave_up_at(self.moment.at_ms) => {
                return None;
            }
            LogStatement::MasterLost => {
                self.event("master-lost", "lost the connection to its master").trouble()
            }
            LogStatement::MasterSilent => self
                .event("master-silent", "heard nothing from its master for repl-timeout, and closed the link")
                .trouble(),
            LogStatement::ReplicaLost(address) if !is_own_decision() => {
                self.event("replica-lost", format!("lost the connection to its replica {address}")).trouble()
            }
            LogStatement::Refused => self
                .event(
                    "master-unreachable",
                    format!("could not connect to its master{}: Connection refused", self.at_master()),
                )
                .trouble(),
            LogStatement::Synced(_) if self.is_being_set_up() => return None,
            LogStatement::Synced(false) => {
                self.event("partial-sync", "continued replication with a partial resync")
            }
            LogStatement::Synced(true) => {
                let is_empty = keys_of_sync(&self.member.moments()[..self.index]) == Some(0);
                let empty = if is_empty { ", which had no keys" } else { "" };
                self.event("full-sync", format!("replaced its data with a full copy from its master{empty}"))
            }
            _ => return None,
        };
        Some(event.joining(Joining::Repetitions))
    }
}
