//! A fault in several steps, such as the move of a slot. It sends an operator's commands, so it works on binaries too.

use std::collections::VecDeque;

use rcsim_devices::RuleId;
use rcsim_engine::{Nanos, Span};
use rcsim_observe::Place;
use rcsim_protocol::{Command, Reply, Slot};
use rcsim_scenario::{Address, DiskContents, RestartChange};

use crate::event::WorldEvent;
use crate::io::host_of;
use crate::timeline::{ClusterContext, ExecutionId};

/// Between two looks at a step that takes time.
const POLL_INTERVAL: Span = Span::from_millis(1);
/// The longest wait for a reply or a promotion. A replica gives up a manual failover after 5 s.
const STEP_LIMIT: Span = Span::from_secs(6);
/// The longest wait for the other nodes to learn a slot's owner. Only one that is cut off takes longer.
const NEWS_LIMIT: Span = Span::from_millis(200);
const KEYS_PER_MIGRATE: &str = "1000";
const MIGRATE_TIMEOUT_MS: &str = "5000";

#[derive(Clone, Debug)]
pub(super) enum Step {
    /// A command that must succeed.
    Send(Place, Command),
    /// A command that a node may refuse.
    Offer(Place, Command),
    /// Moves all keys of a slot from the first node to the second.
    MoveKeys(Slot, Place, Place),
    /// Waits until the node owns the slot.
    AwaitOwner(Slot, Place),
    /// Waits until the other nodes know that.
    AwaitNews(Slot, Place),
    /// The fault is in place: counts it under this name, and lets the requests continue.
    Release(&'static str),
    /// Waits until this time, or until all faults are healed.
    Rest(Option<Nanos>),
    Restart(Place),
}

#[derive(Clone, Debug)]
pub(super) struct Procedure {
    execution: ExecutionId,
    steps: VecDeque<Step>,
    /// When the first step began.
    since: Option<Nanos>,
    /// A rule of the network that is needed until the fault is in place.
    rule: Option<RuleId>,
    /// The keys of the last MIGRATE.
    last_batch: Vec<Vec<u8>>,
}

impl Procedure {
    pub(super) fn new(execution: ExecutionId, steps: Vec<Step>, rule: Option<RuleId>) -> Procedure {
        Procedure { execution, steps: steps.into(), since: None, rule, last_batch: Vec::new() }
    }

    pub(super) fn entry(&self) -> usize {
        self.execution.entry
    }

    pub(super) fn execution(&self) -> ExecutionId {
        self.execution
    }

    /// Lets it finish as soon as it can.
    pub(super) fn hurry(&mut self, cx: &mut ClusterContext<'_>) {
        for step in self.steps.iter_mut().filter(|step| matches!(step, Step::Rest(_))) {
            *step = Step::Rest(Some(Nanos::ZERO));
            cx.schedule.after(Span::ZERO, WorldEvent::Procedure { entry: self.execution.entry as u32 });
        }
    }

    /// Takes the steps that are possible now, and returns whether that were all. `serial` counts console commands.
    pub(super) fn advance(&mut self, serial: &mut u32, cx: &mut ClusterContext<'_>) -> bool {
        while let Some(step) = self.steps.pop_front() {
            match self.take_step(&step, serial, cx) {
                Ok(true) => {}
                Ok(false) => {
                    let next = if let Step::Rest(end) = step {
                        end
                    } else {
                        Some(cx.schedule.now() + POLL_INTERVAL)
                    };
                    if let Some(next) = next {
                        cx.schedule.at(next, WorldEvent::Procedure { entry: self.execution.entry as u32 });
                    }
                    self.steps.push_front(step);
                    return false;
                }
                Err(obstacle) => {
                    cx.ledger.note_obstacle(self.execution, obstacle, cx.schedule.now());
                    self.steps.retain(|step| matches!(step, Step::Restart(_)));
                    self.release(cx);
                }
            }
            self.since = None;
            cx.io.journal.awaited_results.retain(|(entry, _)| *entry != self.execution.entry as u32);
        }
        true
    }

    /// Returns whether the step is done.
    fn take_step(
        &mut self,
        step: &Step,
        serial: &mut u32,
        cx: &mut ClusterContext<'_>,
    ) -> Result<bool, String> {
        let now = cx.schedule.now();
        let waited = now - *self.since.get_or_insert(now);
        let (node, is_done) = match *step {
            Step::Send(node, ref command) => (node, self.ask(node, command, serial, cx)?.is_some()),
            Step::Offer(node, ref command) => (node, self.ask(node, command, serial, cx) != Ok(None)),
            Step::MoveKeys(slot, from, to) => (from, self.move_keys(slot, from, to, serial, cx)?),
            Step::AwaitOwner(slot, node) => (node, cx.members().master_of_slot(slot) == Some(host_of(node))),
            Step::AwaitNews(slot, node) => {
                let owner = cx.io.node_ids.latest_node_id_on(node);
                let hosts = cx.hosts.as_read_only_list();
                let mut seen = hosts.running_nodes().filter_map(|(_, node)| node.owner(slot));
                return Ok(waited >= NEWS_LIMIT || seen.all(|seen| Some(seen) == owner));
            }
            Step::Release(effect) => {
                cx.ledger.count_effect(self.execution.entry, effect, 1);
                self.release(cx);
                return Ok(true);
            }
            Step::Rest(end) => return Ok(end.is_some_and(|end| end <= now)),
            Step::Restart(node) => {
                if cx.hosts[node].machine().is_down() && !cx.io.directory.is_removed(node) {
                    cx.host(node).restart(DiskContents::Kept, Address::Same, None, &RestartChange::default());
                }
                return Ok(true);
            }
        };
        let name = cx.io.directory.name(host_of(node));
        match step {
            _ if is_done || waited < STEP_LIMIT => Ok(is_done),
            Step::AwaitOwner(..) => Err(format!("{name} was not promoted within {STEP_LIMIT}")),
            _ => Err(format!("{name} did not reply within {STEP_LIMIT}")),
        }
    }

    fn move_keys(
        &mut self,
        slot: Slot,
        from: Place,
        to: Place,
        serial: &mut u32,
        cx: &mut ClusterContext<'_>,
    ) -> Result<bool, String> {
        let list = Command::new(["CLUSTER", "GETKEYSINSLOT", &slot.to_string(), KEYS_PER_MIGRATE]);
        let Some(Reply::Array(keys)) = self.ask(from, &list, serial, cx)? else { return Ok(false) };
        let keys = Vec::from_iter(
            keys.into_iter().filter_map(|it| if let Reply::Bulk(key) = it { Some(key) } else { None }),
        );
        if !keys.is_empty() {
            // No time passes between two batches that need no target, so this would never end (DV-131).
            if keys == self.last_batch {
                return Err(format!("slot {slot} has expired keys that its master does not delete"));
            }
            self.steps.push_front(Step::MoveKeys(slot, from, to));
            self.steps.push_front(Step::Send(from, migrate(&keys, to, cx)));
            self.last_batch = keys;
        } else if cx.hosts[from].node().is_some_and(|node| !node.is_binary() && node.key_count(slot) > 0) {
            return Err(format!("slot {slot} has keys outside of database 0"));
        }
        Ok(true)
    }

    /// Sends a command at the first call, and returns its reply once that has come.
    fn ask(
        &self,
        node: Place,
        command: &Command,
        serial: &mut u32,
        cx: &mut ClusterContext<'_>,
    ) -> Result<Option<Reply>, String> {
        let entry = self.execution.entry as u32;
        if !cx.io.journal.awaited_results.iter().any(|(other, _)| *other == entry) {
            cx.io.journal.awaited_results.push((entry, None));
            *serial += 1;
            let login = password(node, cx).map(|password| Command::new(["AUTH", &password]));
            cx.host(node).run_console_command(entry, *serial, login, command.clone());
        }
        let awaited = cx.io.journal.awaited_results.iter_mut().find(|(other, _)| *other == entry);
        let Some(result) = awaited.and_then(|(_, result)| result.take()) else { return Ok(None) };
        match result.reply {
            None => Err(format!("{} is down", result.node)),
            // The error for an unknown command quotes its arguments, which may be a password.
            Some(Reply::Error(text)) => {
                Err(format!("{} replied {}", result.node, text.split(',').next().unwrap_or_default()))
            }
            reply => Ok(reply),
        }
    }

    fn release(&mut self, cx: &mut ClusterContext<'_>) {
        self.rule.take().into_iter().for_each(|rule| _ = cx.io.network.lift(rule));
        cx.io.release_requests(self.execution.entry, cx.schedule);
    }
}

/// The command that moves these keys to a node.
pub(super) fn migrate(keys: &[Vec<u8>], to: Place, cx: &ClusterContext<'_>) -> Command {
    let address = cx.io.addresses.client_address(to);
    let password = password(to, cx);
    let ip = address.ip().to_string();
    let port = address.port().to_string();
    let login = password.iter().flat_map(|password| ["AUTH", password]);
    let head = ["MIGRATE", &ip, &port, "", "0", MIGRATE_TIMEOUT_MS].into_iter().chain(login).chain(["KEYS"]);
    Command::new(head.map(str::as_bytes).chain(keys.iter().map(Vec::as_slice)))
}

fn password(node: Place, cx: &ClusterContext<'_>) -> Option<String> {
    Some(cx.hosts[node].node()?.settings().requirepass.clone()).filter(|password| !password.is_empty())
}
