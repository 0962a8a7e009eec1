//! The steps of a counterexample.

use std::collections::BTreeMap;

use rcsim_node::stepwise::Timer;
use rcsim_observe::Event;
use rcsim_protocol::NodeIx;
use rcsim_protocol::bus::MessageKind;

use crate::member::{MemberId, MemberStep, Members};
use crate::property::Violation;
use crate::protocol::{Input, Output};
use crate::search::Space;

/// A sequence of steps whose last step breaks a property.
#[derive(Clone, Debug)]
pub struct Counterexample {
    /// The violation in the last step.
    pub violation: Violation,
    /// The steps since the master failed.
    pub steps: Vec<Step>,
}

/// One step of one node.
#[derive(Clone, Debug)]
pub struct Step {
    /// The node.
    pub node: NodeIx,
    /// The input of its turn; `None` for a crash between two turns.
    pub input: Option<StepInput>,
    /// The events of the turn, as far as it ran.
    pub events: Vec<Event>,
    /// The crash that interrupts the turn before a write of nodes.conf. The node restarts at once.
    pub crash: Option<Crash>,
}

/// The input of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepInput {
    /// A timer runs out.
    Expire(Timer),
    /// The cluster cron runs.
    Cron,
    /// The node flags the failed master as FAIL.
    Fail,
    /// The node sends a heartbeat to this node.
    Heartbeat(NodeIx),
    /// A message arrives. Earlier messages from its sender that have not arrived are lost.
    Receive {
        /// The sender.
        from: NodeIx,
        /// The kind of the message.
        kind: MessageKind,
        /// The index of the step that sent it.
        sent_in: usize,
        /// Whether output already waits on the node's links (LP-10).
        has_queued_output: bool,
    },
}

/// The kind of a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Crash {
    /// The process is killed. nodes.conf has the last content that was written.
    Kill,
    /// The host loses power. nodes.conf has the last content that was synced.
    PowerLoss,
}

/// The steps of a path from the first state. Each choice is the number of a transition among those of its state.
pub(crate) fn steps(space: &mut Space, choices: &[usize]) -> Vec<Step> {
    let mut state = space.first;
    let mut transitions = Vec::new();
    let mut steps = Vec::new();
    // For each receiver's and sender's place: the steps that sent the messages in flight.
    let mut in_flight: BTreeMap<(usize, usize), Vec<usize>> = BTreeMap::new();
    for choice in choices {
        space.list_transitions(&state, &mut transitions);
        let transition = transitions[*choice];
        let place = transition.place;
        let taken = space.moves.get(transition.move_index).clone();
        let sent_in = transition.delivery.and_then(|(sender, position)| {
            in_flight.entry((place, sender)).or_default().drain(..=position).next_back()
        });
        let mut member = state.members[place];
        for step in taken.silent.iter().chain([&taken.step]) {
            steps.push(describe(&mut space.moves.members, member, step, sent_in));
            member = step.after;
        }
        for (to, _) in &taken.step.visible.sent {
            in_flight.entry((to.index() - 1, place)).or_default().push(steps.len() - 1);
        }
        in_flight.retain(|(to, _), _| !(taken.step.visible.is_crash && *to == place));
        state = space.apply(&state, &transition);
    }
    in_causal_order(&steps)
}

/// The same steps, each right before the first step that needs it. A breadth-first search interleaves independent steps of
/// different nodes, which is hard to read, and hard to replay with real timers.
fn in_causal_order(steps: &[Step]) -> Vec<Step> {
    let needs: Vec<Vec<usize>> = (0..steps.len()).map(|index| causes(steps, index)).collect();
    let mut order = Vec::new();
    for last in (0..steps.len()).filter(|index| !needs.iter().flatten().any(|needed| needed == index)) {
        append_with_causes(last, &needs, &mut order);
    }
    let moved = |index: &usize| {
        let mut step = steps[*index].clone();
        if let Some(StepInput::Receive { sent_in, .. }) = &mut step.input {
            *sent_in = order.iter().position(|old| old == sent_in).expect("every step has a place");
        }
        step
    };
    order.iter().map(moved).collect()
}

/// The steps that must come before a step: the sending of its message; the earlier crashes of the nodes that receive its
/// messages, which would drop them; and its node's previous step.
fn causes(steps: &[Step], index: usize) -> Vec<usize> {
    let sent_in = |step: &Step| match step.input {
        Some(StepInput::Receive { sent_in, .. }) => Some(sent_in),
        _ => None,
    };
    let is_receiver = |node| steps.iter().any(|step| step.node == node && sent_in(step) == Some(index));
    let crashes = (0..index).filter(|other| steps[*other].crash.is_some() && is_receiver(steps[*other].node));
    let previous = (0..index).rfind(|other| steps[*other].node == steps[index].node);
    sent_in(&steps[index]).into_iter().chain(crashes).chain(previous).collect()
}

fn append_with_causes(index: usize, needs: &[Vec<usize>], order: &mut Vec<usize>) {
    if !order.contains(&index) {
        needs[index].iter().for_each(|cause| append_with_causes(*cause, needs, order));
        order.push(index);
    }
}

fn describe(members: &mut Members, before: MemberId, step: &MemberStep, sent_in: Option<usize>) -> Step {
    let protocol = members.get(before).protocol;
    let protocols = &mut members.protocols;
    let turn = step.input.map(|input| protocols.turn(protocol, input));
    let events =
        turn.iter().flat_map(|turn| &turn.outputs[..step.outputs_done]).filter_map(|output| match output {
            Output::Event(event) => Some(event.clone()),
            _ => None,
        });
    let input = step.input.map(|input| match input {
        Input::Expire(timer) => StepInput::Expire(timer),
        Input::Cron => StepInput::Cron,
        Input::Fail => StepInput::Fail,
        Input::Heartbeat(to) => StepInput::Heartbeat(to),
        Input::Receive { message, has_queued_output } => StepInput::Receive {
            from: protocols.message(message).header.sender,
            kind: protocols.message(message).kind(),
            sent_in: sent_in.expect("a message that arrives was sent"),
            has_queued_output,
        },
    });
    Step { node: protocols.state(protocol).node.me(), input, events: events.collect(), crash: step.crash }
}
