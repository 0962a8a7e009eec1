//! Derives the events about PFAIL, FAIL and failure reports.
//!
//! The flags come from the node table; the log adds their order within a run. The reports behind a FAIL are counted from
//! the gossip that the server has read, and not taken from the server, so a FAIL without a quorum shows as such.

use litemap::LiteMap;
use rcsim_observe::Event;
use rcsim_observe::reason::FailCleared;
use rcsim_protocol::bus::Body;
use rcsim_protocol::{Change, NodeFlags, NodeIx};

use super::evidence::{EventSink, Evidence, Observation, Packet};
use super::links::Links;
use super::statement::Statement;
use super::table::{Entry, NodeTable, SILENT};

/// A master's latest gossip said that a node does not answer.
#[derive(Clone, Copy, Debug)]
struct Report {
    /// The Unix ms at which the gossip was read.
    read_ms: i64,
    has_event: bool,
}

/// The suspicions of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct Failures {
    /// The PFAIL and FAIL flags according to the events so far.
    flags: LiteMap<NodeIx, NodeFlags>,
    /// The reports, by subject and reporter.
    reports: LiteMap<(NodeIx, NodeIx), Report>,
    /// The Unix ms at which the server read nodes.conf.
    started_ms: i64,
    /// The other nodes in that file.
    loaded_peers: Vec<NodeIx>,
}

impl Failures {
    /// Takes over the flags that the server has loaded from nodes.conf.
    pub(super) fn start(&mut self, table: &NodeTable, now_ms: i64) {
        self.started_ms = now_ms;
        self.loaded_peers = table.peers().map(|entry| entry.node).collect();
        table.peers().for_each(|entry| self.set_flags(entry.node, entry.flags & SILENT));
    }

    pub(super) fn observe(
        &mut self,
        observation: &Observation,
        evidence: &Evidence<'_>,
        links: &Links,
        sink: &mut EventSink,
    ) {
        match *observation {
            Observation::Read(ref packet) => self.read_gossip(packet, evidence, sink),
            Observation::Logged(Statement::Pfail(subject)) => self.set_pfail(subject, sink),
            Observation::Logged(Statement::QuorumReached(subject)) => {
                self.set_fail(subject, evidence, links, sink)
            }
            Observation::Logged(Statement::Report { reporter, subject }) => {
                self.reports
                    .insert((subject, reporter), Report { read_ms: evidence.now_ms, has_event: true });
                sink.emit(Event::FailureReport { subject, reporter });
            }
            Observation::Logged(Statement::FailReceived { from, subject }) => {
                self.set_flags(subject, NodeFlags::FAIL);
                sink.emit(Event::FailReceived { subject, from });
            }
            Observation::Logged(Statement::FailCleared(subject, why)) => {
                self.set_flags(subject, NodeFlags::NONE);
                sink.emit(Event::FailCleared { subject, why });
            }
            _ => (),
        }
    }

    /// Emits the events for the changes of flags that the log has not stated.
    pub(super) fn compare_tables(&mut self, evidence: &Evidence<'_>, links: &Links, sink: &mut EventSink) {
        self.flags.retain(|node, _| evidence.after.knows(*node));
        self.reports.retain(|(subject, reporter), _| {
            evidence.after.knows(*subject) && evidence.after.knows(*reporter)
        });
        for entry in evidence.after.peers() {
            // A node that is added by gossip takes the flags of the gossip entry (GS-12).
            if let Some(before) = evidence.before.get(entry.node) {
                self.emit_flag_change(before, entry, evidence, links, sink);
            }
            self.set_flags(entry.node, entry.flags & SILENT);
        }
    }

    /// Emits an event for each node that stays PFAIL although this run brought a report about it.
    pub(super) fn emit_missing_quorums(&self, evidence: &Evidence<'_>, sink: &mut EventSink) {
        let is_reported = |subject: NodeIx| {
            let mut packets =
                evidence.heartbeats().filter(|packet| evidence.was_or_is(packet.sender(), Entry::is_master));
            packets.any(|packet| {
                packet.gossip(evidence.registry).any(|it| it.node == subject && it.flags.any(SILENT))
            })
        };
        for (&subject, _) in
            self.flags.iter().filter(|(node, flags)| **flags == NodeFlags::PFAIL && is_reported(**node))
        {
            let have =
                self.live_reporters(subject, evidence).count() as u32 + u32::from(has_own_vote(evidence));
            let needed = evidence.after.majority();
            if have < needed {
                sink.emit(Event::FailQuorumMissing { subject, have, needed });
            }
        }
    }

    /// The masters that have reported a node, and not withdrawn the report.
    pub(super) fn reporters(&self, subject: NodeIx) -> Vec<NodeIx> {
        let reports =
            self.reports.iter().filter(|((about, _), report)| *about == subject && report.has_event);
        reports.map(|((_, reporter), _)| *reporter).collect()
    }

    fn read_gossip(&mut self, packet: &Packet, evidence: &Evidence<'_>, sink: &mut EventSink) {
        let reporter = packet.sender();
        let is_master =
            evidence.was_or_is(reporter, Entry::is_master) && packet.message.header.master.is_none();
        for card in packet.gossip(evidence.registry) {
            let subject = card.node;
            let key = (card.node, reporter);
            if !card.flags.any(SILENT) {
                // Some versions also accept the withdrawal from a node that has become a replica (DV-5).
                let is_heard = is_master || evidence.has(Change::ReportsComeFromVoters);
                if is_heard && self.reports.remove(&key).is_some_and(|report| report.has_event) {
                    sink.emit(Event::FailureReportWithdrawn { subject, reporter });
                }
            } else if is_master && subject != evidence.after.me() && evidence.knows(subject) {
                let report = Report { read_ms: evidence.now_ms, has_event: false };
                self.reports.entry(key).or_insert(report).read_ms = evidence.now_ms;
            }
        }
    }

    fn emit_flag_change(
        &mut self,
        before: &Entry,
        after: &Entry,
        evidence: &Evidence<'_>,
        links: &Links,
        sink: &mut EventSink,
    ) {
        let subject = after.node;
        let old = self.flags_of(after.node);
        let new = after.flags & SILENT;
        if new.any(NodeFlags::FAIL) {
            // Some versions set FAIL together with NOADDR, without a quorum (DV-34).
            let lost_address = after.flags.any(NodeFlags::NOADDR) && !before.flags.any(NodeFlags::NOADDR);
            if old.any(NodeFlags::FAIL) || lost_address {
                return;
            }
            let announcement = evidence.packets().find(|packet| packet.message.body == Body::Fail(subject));
            // Gossip can restore the address in the same run, so that no table shows NOADDR.
            let is_of_stranger = |packet: &&Packet| {
                packet.is_answer() && packet.peer == Some(subject) && packet.sender() != subject
            };
            let answer = if evidence.has(Change::ResetNodeHasFailed) {
                evidence.packets().find(is_of_stranger)
            } else {
                None
            };
            match (announcement, answer) {
                (Some(packet), _) => sink.emit(Event::FailReceived { subject, from: packet.sender() }),
                (None, Some(answer)) => {
                    sink.emit(Event::IdMismatch { expected: subject, got: answer.sender() })
                }
                (None, None) => self.set_fail(subject, evidence, links, sink),
            }
            return;
        }
        if old.any(NodeFlags::FAIL) {
            let why = match before.is_master() {
                false => FailCleared::ReplicaReachable,
                true if before.slots.is_empty() => FailCleared::MasterWithoutSlots,
                true => FailCleared::NobodyServesItsSlots,
            };
            sink.emit(Event::FailCleared { subject, why });
        }
        match (old.any(NodeFlags::PFAIL), new.any(NodeFlags::PFAIL)) {
            (false, true) => sink.emit(Event::Pfail { subject }),
            (true, false) => sink.emit(Event::PfailCleared { subject }),
            _ => (),
        }
    }

    fn set_pfail(&mut self, subject: NodeIx, sink: &mut EventSink) {
        if self.flags_of(subject) == NodeFlags::NONE {
            self.set_flags(subject, NodeFlags::PFAIL);
            sink.emit(Event::Pfail { subject });
        }
    }

    /// Emits the event for a FAIL that the server decided itself.
    fn set_fail(&mut self, subject: NodeIx, evidence: &Evidence<'_>, links: &Links, sink: &mut EventSink) {
        // A PFAIL that lasted less than one run appears in no table. It is only assumed if the node really was silent.
        let timeout_ms = evidence.settings.cluster_node_timeout;
        let silence_ms = links.unanswered_since_ms(subject).map_or(0, |since_ms| evidence.now_ms - since_ms);
        if silence_ms > timeout_ms {
            self.set_pfail(subject, sink);
        }
        // The server counts from when it queued its PING, which a slow event loop sends later.
        let is_nearly_overdue = silence_ms > timeout_ms / 2;
        // A PING that nodes.conf shows as pending counts from the start, so a long load can use up the node timeout.
        let is_unheard = self.loaded_peers.contains(&subject)
            && links.last_heartbeat_ms(subject).is_none()
            && evidence.now_ms - self.started_ms > timeout_ms;
        // A PING that is stuck behind a full send buffer counts too, but no packet shows it.
        let is_congested = links
            .congested()
            .any(|(node, since_ms)| node == subject && evidence.now_ms - since_ms > timeout_ms);
        let may_lack_pfail_event =
            self.flags_of(subject) == NodeFlags::NONE && (is_nearly_overdue || is_unheard || is_congested);
        let reporters: Vec<NodeIx> = self.live_reporters(subject, evidence).collect();
        for &reporter in &reporters {
            let report = self.reports.get_mut(&(subject, reporter));
            if report.is_some_and(|report| !std::mem::replace(&mut report.has_event, true)) {
                sink.emit(Event::FailureReport { subject, reporter });
            }
        }
        let reports = reporters.len() as u32;
        let own_vote = has_own_vote(evidence);
        // The server does not show its quorum, but it cannot have needed more than it had.
        let needed = evidence.after.majority().min(reports + u32::from(own_vote));
        self.set_flags(subject, NodeFlags::FAIL);
        sink.emit_or_guess(Event::Fail { subject, reports, own_vote, needed }, !may_lack_pfail_event);
    }

    /// The masters whose reports about a node are not older than twice the node timeout (FD-4).
    fn live_reporters(&self, subject: NodeIx, evidence: &Evidence<'_>) -> impl Iterator<Item = NodeIx> {
        let rounding_ms = if evidence.has(Change::ReportsEndOnSeconds) { 999 } else { 0 };
        let oldest_ms = evidence.now_ms - 2 * evidence.settings.cluster_node_timeout - rounding_ms;
        let counts = move |reporter: NodeIx, report: &Report| {
            report.read_ms >= oldest_ms
                && (report.has_event
                    || !evidence.has(Change::ReportsComeFromVoters)
                    || evidence.was_or_is(reporter, Entry::is_voter))
        };
        let reports =
            self.reports.iter().filter(move |((about, by), report)| *about == subject && counts(*by, report));
        reports.map(|((_, reporter), _)| *reporter)
    }

    fn flags_of(&self, node: NodeIx) -> NodeFlags {
        self.flags.get(&node).copied().unwrap_or(NodeFlags::NONE)
    }

    fn set_flags(&mut self, node: NodeIx, flags: NodeFlags) {
        if flags == NodeFlags::NONE {
            self.flags.remove(&node);
        } else {
            self.flags.insert(node, flags);
        }
    }
}

/// Whether the server counts itself as a reporter (FD-6, DV-5).
fn has_own_vote(evidence: &Evidence<'_>) -> bool {
    let counts = if evidence.has(Change::ReportsComeFromVoters) { Entry::is_voter } else { Entry::is_master };
    evidence.was_or_is(evidence.after.me(), counts)
}
