//! One running node with its disk and its history, and the steps that it can take.
//!
//! A step is one input, or a crash with an immediate restart. A crash can also interrupt a turn that has already sent a
//! message, before each write of nodes.conf. A crash at any other point of a turn has the same result as a crash before or
//! after the turn, with the loss of some messages.

use std::collections::BTreeMap;

use rcsim_observe::Event;
use rcsim_protocol::{NodeFlags, NodeIx};

use crate::property::{History, StepCheck, Violation};
use crate::protocol::{Input, MessageId, Output, ProtocolId, Protocols};
use crate::setup::{FAILED_MASTER, Setup};
use crate::symmetry::hash_of;
use crate::trace::Crash;

/// The index of a distinct state of a member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MemberId(pub(crate) u32);

/// The state of one running node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Member {
    pub(crate) protocol: ProtocolId,
    /// `None` after the last crash that the bounds allow, when nothing reads the disk any more.
    disk: Option<Disk>,
    pub(crate) history: History,
}

/// The versions of nodes.conf, each as the state after a restart from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Disk {
    synced: ProtocolId,
    written: ProtocolId,
    /// The number of crashes that may still happen in the whole cluster; at least 1.
    crashes_left: u8,
}

/// One step of a member.
#[derive(Clone, Debug)]
pub(crate) struct MemberStep {
    /// `None` for a crash between two turns.
    pub(crate) input: Option<Input>,
    pub(crate) crash: Option<Crash>,
    /// The number of the turn's outputs that happen; a crash cuts off the rest.
    pub(crate) outputs_done: usize,
    pub(crate) after: MemberId,
    pub(crate) visible: Visible,
}

/// The effects of a step on the other nodes, on the bounds and on the result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Visible {
    /// The messages, each with its receiver.
    pub(crate) sent: Vec<(NodeIx, MessageId)>,
    /// The number of elections that the step schedules.
    pub(crate) elections: u8,
    pub(crate) is_heartbeat: bool,
    pub(crate) is_crash: bool,
    pub(crate) is_win: bool,
    pub(crate) violations: Vec<Violation>,
}

/// All member states that the search has met.
pub(crate) struct Members {
    pub(crate) setup: Setup,
    pub(crate) protocols: Protocols,
    table: MemberTable,
}

#[derive(Default)]
struct MemberTable {
    members: Vec<Member>,
    ids: BTreeMap<Member, MemberId>,
    /// For each member in turn, its hash under each renaming.
    hashes: Vec<u128>,
}

impl Members {
    /// Also returns the first state of each running node.
    pub(crate) fn new(setup: &Setup, uses_symmetry: bool) -> (Members, Vec<MemberId>) {
        let (protocols, first_states) = Protocols::new(setup, uses_symmetry);
        let mut table = MemberTable::default();
        let first = |(protocol, file)| {
            let disk = (setup.crashes > 0).then_some(Disk {
                synced: file,
                written: file,
                crashes_left: setup.crashes,
            });
            table.intern(Member { protocol, disk, history: History::default() }, &protocols)
        };
        let first_members = first_states.into_iter().map(first).collect();
        (Members { setup: *setup, protocols, table }, first_members)
    }

    pub(crate) fn get(&self, id: MemberId) -> &Member {
        &self.table.members[id.0 as usize]
    }

    /// The hashes of a member under all renamings.
    pub(crate) fn hashes(&self, id: MemberId) -> &[u128] {
        let count = self.protocols.symmetry.len();
        &self.table.hashes[id.0 as usize * count..][..count]
    }

    /// The same member after another node has crashed.
    pub(crate) fn after_other_crash(&mut self, id: MemberId) -> MemberId {
        let member = *self.get(id);
        self.table.intern(Member { disk: member.disk.and_then(Disk::count_crash), ..member }, &self.protocols)
    }

    /// The steps that need no message.
    pub(crate) fn own_steps(&mut self, id: MemberId) -> Vec<MemberStep> {
        let member = *self.get(id);
        let state = self.protocols.state(member.protocol);
        let me = state.node.me();
        let mut inputs = vec![Input::Cron];
        inputs
            .extend((!state.table[FAILED_MASTER.index()].flags.any(NodeFlags::FAIL)).then_some(Input::Fail));
        inputs.extend(state.node.running_timers().into_iter().map(Input::Expire));
        if self.setup.heartbeats > 0 {
            inputs.extend(self.setup.running_nodes().filter(|to| *to != me).map(Input::Heartbeat));
        }
        let mut steps: Vec<MemberStep> =
            inputs.into_iter().flat_map(|input| self.steps_for(id, input)).collect();
        let so_far =
            MemberStep { input: None, crash: None, outputs_done: 0, after: id, visible: Visible::default() };
        let check = StepCheck::new(&self.setup, me, member.history);
        steps.extend(self.table.crashes(&so_far, member.disk, &check, &self.protocols));
        steps
    }

    /// The steps in which a member handles a message.
    pub(crate) fn receiving_steps(&mut self, id: MemberId, message: MessageId) -> Vec<MemberStep> {
        let choices = if self.setup.queued_output { &[false, true][..] } else { &[false] };
        let input =
            |has_queued_output: &bool| Input::Receive { message, has_queued_output: *has_queued_output };
        choices.iter().map(input).flat_map(|input| self.steps_for(id, input)).collect()
    }

    /// The whole turn for an input, and then the turn with each crash that can interrupt it.
    fn steps_for(&mut self, id: MemberId, input: Input) -> Vec<MemberStep> {
        let Member { protocol, mut disk, history } = *self.get(id);
        let turn = self.protocols.turn(protocol, input);
        let Members { setup, protocols, table } = self;
        let before = protocols.state(protocol);
        let after = protocols.state(turn.after);
        let (cause, mut is_early) = match input {
            Input::Receive { message, has_queued_output } => {
                (Some(&protocols.message(message).header), has_queued_output)
            }
            _ => (None, false),
        };
        let mut check = StepCheck::new(setup, before.node.me(), history);
        let visible = Visible { is_heartbeat: matches!(input, Input::Heartbeat(_)), ..Visible::default() };
        let mut step = MemberStep { input: Some(input), crash: None, outputs_done: 0, after: id, visible };
        let mut steps = Vec::new();
        for output in &turn.outputs {
            match *output {
                Output::Send(to, message) => {
                    check.send(protocols.message(message), is_early);
                    step.visible.sent.push((to, message));
                }
                Output::Save { restarted, is_synced } => {
                    if !step.visible.sent.is_empty() {
                        steps.extend(table.crashes(&step, disk, &check, protocols));
                    }
                    if is_synced {
                        check.sync(protocols.state(restarted));
                    }
                    disk = disk.map(|disk| disk.write(restarted, is_synced));
                    is_early = false;
                }
                Output::Event(ref event) => {
                    check.event(event, cause, after);
                    step.visible.elections += u8::from(matches!(event, Event::ElectionScheduled { .. }));
                    step.visible.is_win |= matches!(event, Event::ElectionWon { .. });
                }
                Output::Exit(why) => check.exit(why),
            }
            step.outputs_done += 1;
        }
        check.end_turn(before, after);
        step.after = table.intern(Member { protocol: turn.after, disk, history: check.history }, protocols);
        step.visible.violations = check.violations;
        steps.insert(0, step);
        steps
    }
}

impl MemberTable {
    /// The ways in which a crash can end the step `so_far`.
    fn crashes(
        &mut self,
        so_far: &MemberStep,
        disk: Option<Disk>,
        check: &StepCheck<'_>,
        protocols: &Protocols,
    ) -> Vec<MemberStep> {
        let Some(disk) = disk else { return Vec::new() };
        let power_loss = (disk.synced != disk.written).then_some((Crash::PowerLoss, disk.synced));
        let crash = |(crash, file): (Crash, ProtocolId)| {
            let mut check = check.clone();
            check.restart(protocols.state(file));
            let disk = Disk { written: file, ..disk }.count_crash();
            let after = self.intern(Member { protocol: file, disk, history: check.history }, protocols);
            let visible = Visible { is_crash: true, violations: check.violations, ..so_far.visible.clone() };
            MemberStep { crash: Some(crash), after, visible, ..*so_far }
        };
        [(Crash::Kill, disk.written)].into_iter().chain(power_loss).map(crash).collect()
    }

    fn intern(&mut self, member: Member, protocols: &Protocols) -> MemberId {
        *self.ids.entry(member).or_insert_with(|| {
            for renaming in 0..protocols.symmetry.len() {
                let hash = |id| protocols.state(id).hashes[renaming];
                let disk =
                    member.disk.map(|disk| [hash(disk.synced), hash(disk.written), disk.crashes_left.into()]);
                let history = member.history.key(|node| protocols.symmetry.rename(renaming, node));
                let parts =
                    [hash(member.protocol)].into_iter().chain(history).chain(disk.into_iter().flatten());
                self.hashes.push(hash_of(parts));
            }
            self.members.push(member);
            MemberId(self.members.len() as u32 - 1)
        })
    }
}

impl Disk {
    fn write(self, file: ProtocolId, is_synced: bool) -> Disk {
        Disk { written: file, synced: if is_synced { file } else { self.synced }, ..self }
    }

    fn count_crash(self) -> Option<Disk> {
        (self.crashes_left > 1).then(|| Disk { crashes_left: self.crashes_left - 1, ..self })
    }
}
