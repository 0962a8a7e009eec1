//! Adapts random faults to the test of an application, which few short faults at random times would reach.

use rcsim_protocol::key_hash::mix;
use rcsim_scenario::{Action, Extension, RequestFilter, RequestMoment, Scenario, Span, Target, When};

use super::{Family, Fault, Kind, RandomAction, shards_and_ranks};
use crate::strategies::fault_list::BEGIN_MS;
use crate::strategies::recovery::{failover_ms, replacement_ms};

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
}

/// Only a healthy cluster loses a node for good, and further faults wait for the failover, so that it can recover.
pub(in crate::strategies) fn adapt_to_applications(
    faults: &mut [Fault],
    drawn: &[RandomAction],
    scenario: &Scenario,
) {
    use Family::{Crash, Isolate, Move, Partition, Pause, PowerOff};
    let ((shards, ranks), failover_ms) = (shards_and_ranks(scenario), failover_ms(scenario));
    let mut targets = scenario.timeline.iter().flat_map(|entry| entry.action.targets());
    let can_lose_node =
        shards > 2 && ranks > 1 && targets.all(|it| matches!(it, Target::Terminal(_) | Target::Rest));
    let mut delay_ms = replacement_ms(scenario).map_or(0, |ms| ms.saturating_sub(BEGIN_MS));
    for (index, (fault, drawn)) in faults.iter_mut().zip(drawn).enumerate() {
        // A further number from proptest would change the cases of all other timelines.
        let mut state = drawn.companions;
        let mut below = |count: u64| {
            state = mix(state);
            state % count
        };
        (fault.at_ms, fault.course) = (fault.at_ms + delay_ms, Course::Timed);
        let is_of_node = fault.host.is_none();
        if index == 0
            && can_lose_node
            && is_of_node
            && fault.is_any(&[Crash, PowerOff, Isolate])
            && below(4) == 0
        {
            (fault.course, fault.length_ms, fault.nodes[0].1) = (Course::ForGood, failover_ms, 0);
            delay_ms = failover_ms;
            continue;
        }
        if (fault.is_any(&[Partition]) || is_of_node && fault.is_any(&[Crash, PowerOff, Isolate, Pause]))
            && below(3) == 0
        {
            fault.length_ms += failover_ms;
        }
        if delay_ms == 0 && if is_of_node { fault.is_any(&[Move]) && below(4) > 0 } else { below(3) == 0 } {
            let (scale, moments) = (2 << below(5), [RequestMoment::BeforeReply, RequestMoment::After]);
            fault.course = Course::AtWrite(1 + below(scale) as u32, moments[below(2) as usize]);
        }
    }
}

impl Fault {
    /// The request that it waits for.
    pub(in crate::strategies) fn trigger(&self) -> Option<When> {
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
        let (node, is_harsh) = (Target::Node(node.to_owned()), self.parameters[0] > u16::MAX / 2);
        Some(match (self.course, self.kind) {
            (Course::ForGood, Kind::Of(Family::Crash)) if !is_harsh => Action::Crash(node),
            // Unlike a partition, this also applies to hosts that start later.
            (Course::ForGood, _) => Action::PowerOff(node),
            (Course::AtWrite(..), Kind::Reset) => Extension::LoseReply(true).into(),
            (Course::AtWrite(..), Kind::Of(Family::Move)) => {
                // It is brief, because another fault could interrupt it and leave the slot open.
                let stop = is_harsh.then_some(Span::from_millis(self.length_ms / 10));
                Extension::MoveSlot { is_set: true, is_half: is_harsh, stop }.into()
            }
            _ => return None,
        })
    }

    /// The variants that fit its course, and those with a simpler course.
    pub(super) fn with_simpler_courses(&self, mut variants: Vec<Fault>) -> Vec<Fault> {
        let with = |course| Fault { course, ..self.clone() };
        match self.course {
            Course::Plain | Course::Timed => {}
            Course::AtWrite(nth, moment) => {
                variants.retain(|it| it.kind == self.kind || self.host.is_some());
                variants.extend([1, nth.div_ceil(2)].map(|nth| with(Course::AtWrite(nth, moment))));
            }
            Course::ForGood => variants.retain(|it| (it.kind, it.length_ms) == (self.kind, self.length_ms)),
        }
        variants
    }

    fn is_any(&self, families: &[Family]) -> bool {
        matches!(self.kind, Kind::Of(family) if families.contains(&family))
    }
}
