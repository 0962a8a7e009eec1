//! How a generated fault begins and ends.

use rcsim_scenario::{Action, RequestFilter, RequestMoment, Scenario, Span, Target, When};

use super::elections::Moment;
use super::{Family, Fault, Kind, SHORTEST_MS};

/// How a fault begins and ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Course {
    /// At its times.
    Plain,
    /// The same, and the case also waits for TCP's retransmissions.
    Timed,
    /// It begins at the n-th write.
    AtWrite(u32, RequestMoment),
    /// The node never returns. The fault's length is the time for its failover.
    ForGood,
    /// It begins during an election in its shard, and hits the node that has just asked, voted or won.
    AtElection(Moment),
    /// It begins when a reshard has moved its first keys.
    AtMigration,
}

impl Fault {
    pub(in crate::strategies) fn has_trigger(&self) -> bool {
        matches!(self.course, Course::AtWrite(..) | Course::AtElection(_) | Course::AtMigration)
    }

    /// Whether it waits for an event that another fault causes, and so may begin as late as that one ends.
    pub(in crate::strategies) fn follows_another_fault(&self) -> bool {
        matches!(self.course, Course::AtElection(_) | Course::AtMigration)
    }

    pub(in crate::strategies) fn interrupts_a_migration(&self) -> bool {
        self.course == Course::AtMigration
    }

    pub(in crate::strategies) fn waits_for_election(&self) -> bool {
        matches!(self.course, Course::AtElection(_))
    }

    /// The request or the event that it waits for.
    pub(in crate::strategies) fn trigger(&self, scenario: &Scenario) -> Option<When> {
        if let Course::AtElection(moment) = self.course {
            return Some(moment.in_shard(self.nodes[0].0, scenario));
        }
        if self.course == Course::AtMigration {
            return Some(super::procedures::at_first_migration());
        }
        let Course::AtWrite(nth, moment) = self.course else { return None };
        let mut filter = RequestFilter::default();
        (filter.command, filter.host) = (RequestFilter::ANY_WRITE.to_owned(), self.host.clone());
        filter.moment = (self.host.is_some() && self.kind != Kind::Reset).then_some(moment);
        Some(filter.trigger(nth))
    }

    pub(in crate::strategies) fn delays_retransmissions(&self) -> bool {
        self.course == Course::Timed
            && self.is_any(&[Family::Isolate, Family::Partition, Family::Cut, Family::PowerOff])
    }

    /// The action that replaces the usual ones of its kind.
    pub(super) fn action_of_course(&self, node: &str) -> Option<Action> {
        let node = Target::Node(node.to_owned());
        let is_harsh = self.parameters[0] > u16::MAX / 2;
        Some(match (self.course, self.kind) {
            (Course::ForGood, Kind::Of(Family::Crash)) if !is_harsh => Action::Crash(node),
            // Unlike a partition, this also applies to hosts that start later.
            (Course::ForGood, _) => Action::PowerOff(node),
            (Course::AtWrite(..), Kind::Reset) => Action::LoseReply(true),
            (Course::AtWrite(..), Kind::Of(Family::Move)) => {
                // It is brief, because another fault could interrupt it and leave the slot open.
                let stop = is_harsh.then_some(Span::from_millis(self.length_ms / 10));
                Action::MoveSlot { is_set: true, is_half: is_harsh, stop }
            }
            _ => return None,
        })
    }

    /// The variants that fit its course, and those with a simpler course.
    pub(super) fn with_simpler_courses(&self, mut variants: Vec<Fault>) -> Vec<Fault> {
        let with = |course| Fault { course, ..self.clone() };
        match self.course {
            Course::Timed => {}
            // A fault that must outlast a timeout cannot be halved, but it may still be much too long.
            Course::Plain | Course::AtElection(_) | Course::AtMigration => {
                let length_ms = (self.length_ms * 7 / 8 / 100 * 100).max(SHORTEST_MS);
                variants.push(Fault { length_ms, ..self.clone() });
            }
            Course::AtWrite(nth, moment) => {
                variants.retain(|it| it.kind == self.kind || self.host.is_some());
                variants.extend([1, nth.div_ceil(2)].map(|nth| with(Course::AtWrite(nth, moment))));
            }
            Course::ForGood => variants.retain(|it| (it.kind, it.length_ms) == (self.kind, self.length_ms)),
        }
        variants
    }

    pub(super) fn is_any(&self, families: &[Family]) -> bool {
        matches!(self.kind, Kind::Of(family) if families.contains(&family))
    }
}
