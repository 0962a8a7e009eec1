//! The timeline under construction: when the next entry acts, how long faults last, and which nodes they hit.

use rcsim_scenario::{
    Action, Aim, Awaited, Entry, Expectation, MessageAim, Origin, Predecessor, ReplyPattern, RestartChange,
    Rollout, RunEnd, Scenario, Span, Target, When, shell_quoted,
};

use super::actions::{cli, command, event, failover_recipients, host, list, pause, restart};
use super::dice::{Dice, ms};
use super::setup::Setup;
use super::themes::Sequence;
use crate::nemesis::ID_PREFIX;

/// The roles that the operator believes the nodes have. Faults and refused commands make them wrong.
pub(super) struct Roles {
    /// The shard of each busy slot.
    pub(super) busy_shards: [u64; 2],
    /// The position of the master in each shard.
    pub(super) master_positions: Vec<u64>,
    /// The nodes that a planned failover has promoted.
    pub(super) promoted: Vec<String>,
}

/// A point of the timeline from which entries can branch off.
pub(super) struct Fork {
    id: String,
    now_ms: u64,
    /// The index of the next entry.
    pub(super) first_entry: usize,
}

/// The timeline under construction.
pub(super) struct Script<'a, 'd> {
    pub(super) setup: &'a Setup,
    pub(super) dice: &'a mut Dice<'d>,
    pub(super) roles: Roles,
    scenario: Scenario,
    /// The number of added entries, and the id of the last. Neither includes the steps that an entry is expanded to.
    count: usize,
    last_id: Option<String>,
    next: When,
    /// An estimate of the time of the next entry, in ms; the time of an event is not known before the run.
    now_ms: u64,
    /// The earliest possible time of the last entry, in ms.
    earliest_ms: u64,
    /// An estimate of the end of all entries so far, in ms.
    end_ms: u64,
    /// The actions that take back what single commands have changed.
    repairs: Vec<Action>,
    /// The last entry of each branch.
    branch_ends: Vec<Predecessor>,
    /// The origin of the next entries.
    pub(super) origin: Origin,
}

impl<'a, 'd> Script<'a, 'd> {
    pub(super) fn new(setup: &'a Setup, dice: &'a mut Dice<'d>, scenario: Scenario) -> Script<'a, 'd> {
        let roles = Roles {
            busy_shards: [0, 0],
            master_positions: vec![0; setup.masters as usize],
            promoted: Vec::new(),
        };
        Script {
            setup,
            dice,
            roles,
            scenario,
            count: 0,
            last_id: None,
            next: When::At(Span::ZERO),
            now_ms: 0,
            earliest_ms: 0,
            end_ms: 0,
            repairs: Vec::new(),
            branch_ends: Vec::new(),
            origin: Origin::Nemesis,
        }
    }

    /// Adds an entry. Unless the start is changed, the next entry follows it at once.
    pub(super) fn add(&mut self, action: Action) {
        let entry = self.next_entry(action.kind().word(), action);
        self.scenario.timeline.push(entry);
    }

    /// Adds a fault that ends by itself; a process that it ends is restarted.
    pub(super) fn add_for(&mut self, action: Action, length_ms: u64) {
        self.add_lasting(action, None, length_ms);
    }

    fn add_lasting(&mut self, action: Action, aim: Option<Aim>, length_ms: u64) {
        let fault = Entry { aim, ..self.next_entry(action.kind().word(), action) };
        self.scenario.timeline.extend(fault.lasting(ms(length_ms)));
        self.end_ms = self.end_ms.max(self.now_ms + length_ms);
    }

    /// Adds a network fault that ends with its last message, or after this time.
    pub(super) fn add_aimed(&mut self, action: Action, aim: MessageAim, patience_ms: u64) {
        self.add_lasting(action, Some(Aim::Messages(aim)), patience_ms);
    }

    pub(super) fn kill_child(&mut self, node: &str) {
        let crash = self.next_entry("crash", Action::Crash(host(node)));
        self.scenario.timeline.push(Entry { aim: Some(Aim::Child), ..crash });
    }

    /// Adds a fault that begins when the last one ends. The next entry does not wait for it.
    pub(super) fn add_at_end_of_last(&mut self, action: Action, length_ms: u64) {
        let last = self.last_id.as_ref().expect("a fault has been added");
        let id = format!("{last}-sequel");
        let when = after_all(vec![Predecessor::end_of(last)]);
        let fault = self.drawn_entry(id, when, action);
        self.scenario.timeline.extend(fault.lasting(ms(length_ms)));
        self.end_ms += length_ms;
    }

    /// Notes an action for [`Script::send_repairs`].
    pub(super) fn repair_with(&mut self, action: Action) {
        if !self.repairs.contains(&action) {
            self.repairs.push(action);
        }
    }

    pub(super) fn repair_count(&self) -> usize {
        self.repairs.len()
    }

    /// Adds the newer repairs now. They are sent at the end too, because a node may miss them.
    pub(super) fn send_repairs_since(&mut self, count: usize) {
        for index in count..self.repairs.len() {
            self.add(self.repairs[index].clone());
        }
    }

    /// Adds the repairs, once all entries so far have ended and a shutdown has had time to save.
    pub(super) fn send_repairs(&mut self) {
        let is_lasting = |entry: &&Entry| {
            entry.action.length().is_some() || matches!(entry.action, Action::Restart { .. })
        };
        let ends =
            self.scenario.timeline.iter().filter(is_lasting).map(|entry| Predecessor::end_of(&entry.id));
        self.next =
            after_all(ends.chain(self.branch_ends.iter().cloned()).chain(self.last_start()).collect());
        self.now_ms = self.now_ms.max(self.end_ms);
        self.wait(1000);
        self.mark();
        std::mem::take(&mut self.repairs).into_iter().for_each(|action| self.add(action));
    }

    /// The number of entries, including the steps that some are expanded to.
    pub(super) fn timeline_length(&self) -> usize {
        self.scenario.timeline.len()
    }

    /// The indexes of the commands from this index on, without those that go to the node of an event.
    pub(super) fn commands_since(&self, first: usize) -> Vec<usize> {
        let is_command = |index: &usize| matches!(&self.scenario.timeline[*index].action, Action::Command { node, reply: None, .. } if *node != Target::It);
        (first..self.timeline_length()).filter(is_command).collect()
    }

    /// Whether a command so far asks for a manual failover.
    pub(super) fn has_manual_failover(&self) -> bool {
        self.scenario.timeline.iter().any(|entry| failover_recipients(&entry.action).is_some())
    }

    pub(super) fn action_mut(&mut self, index: usize) -> &mut Action {
        &mut self.scenario.timeline[index].action
    }

    /// Adds a restart with further changes.
    pub(super) fn restart_with(&mut self, node: &str, change: RestartChange) {
        let entry = self.next_entry("restart", restart(host(node)));
        self.scenario.timeline.push(Entry { restart_change: change, ..entry });
    }

    /// Adds the steps of a rollout of these nodes.
    pub(super) fn add_rollout(&mut self, rollout: &Rollout, nodes: Vec<String>) {
        let mark = self.next_entry("rollout", Action::Check(Vec::new()));
        let steps = rollout.steps(&mark, nodes, &self.scenario.cluster.members());
        self.scenario.timeline.extend(steps);
    }

    /// Gives an action its id and its start.
    fn next_entry(&mut self, word: &str, action: Action) -> Entry {
        self.count += 1;
        let label = match &self.origin {
            Origin::Drill(name) => name,
            Origin::Audit => "audit",
            _ => word,
        };
        let id = format!("{ID_PREFIX}{}-{label}", self.count);
        let when = self.next.clone();
        self.last_id = Some(id.clone());
        match when {
            When::Following { after, .. } => {
                self.earliest_ms += after.as_millis();
                self.follow_last(Awaited::Nothing, None, Span::ZERO);
            }
            When::At(time) => self.earliest_ms = time.as_millis(),
            _ => unreachable!("an entry has a time, or follows another"),
        }
        self.end_ms = self.end_ms.max(self.now_ms);
        self.drawn_entry(id, when, action)
    }

    fn drawn_entry(&self, id: String, when: When, action: Action) -> Entry {
        // A random entry may have no effect, so the scenario does not demand one.
        Entry { origin: self.origin.clone(), must_fire: false, ..Entry::new(id, when, action) }
    }

    fn last_start(&self) -> Option<Predecessor> {
        self.last_id.as_ref().map(Predecessor::start_of)
    }

    fn follow_last(&mut self, awaits: Awaited, within: Option<Span>, after: Span) {
        self.next = When::Following { since: Vec::from_iter(self.last_start()), awaits, within, after };
    }

    /// Sends a command, given as words with spaces between them.
    pub(super) fn command(&mut self, node: &str, line: &str) {
        self.add(command(host(node), &Vec::from_iter(line.split(' '))));
    }

    pub(super) fn pause_clients(&mut self, length_ms: u64) {
        if let Some(clients) = self.clients() {
            self.add_for(pause(clients), length_ms);
        }
    }

    /// All clients; `None` if there are none.
    pub(super) fn clients(&self) -> Option<Target> {
        let clients = &self.setup.clients;
        (!clients.is_empty()).then(|| list(clients.iter().cloned().map(Target::Client).collect()))
    }

    /// The last action, to add an expectation; `None` if settings or versions of the user might rightly change its result.
    fn checked_action(&mut self) -> Option<&mut Action> {
        if !self.setup.is_standard {
            return None;
        }
        self.scenario.timeline.last_mut().map(|entry| &mut entry.action)
    }

    /// Expects this reply to the last entry, which is a command.
    pub(super) fn expect_reply(&mut self, pattern: ReplyPattern) {
        if let Some(Action::Command { reply, .. }) = self.checked_action() {
            *reply = Some(pattern);
        }
    }

    /// Expects an exit status, texts in the output, or both from the last entry, which is a program.
    pub(super) fn expect_result(&mut self, status: Option<u8>, texts: Vec<String>) {
        if let Some(Action::Cli { exit, prints, .. } | Action::Script { exit, prints, .. }) =
            self.checked_action()
        {
            (*exit, *prints) = (status, texts);
        }
    }

    /// Checks expectations now, under the same condition as [`Script::checked_action`].
    pub(super) fn check(&mut self, expectations: Vec<Expectation>) {
        self.add(Action::Check(if self.setup.is_standard { expectations } else { Vec::new() }));
    }

    /// Checks expectations now, whatever the user has set.
    pub(super) fn demand(&mut self, expectations: Vec<Expectation>) {
        self.add(Action::Check(expectations));
    }

    /// Adds an entry that does nothing, from which a wait can begin.
    pub(super) fn mark(&mut self) {
        self.check(Vec::new());
    }

    /// The earliest and the latest time of the last entry, in ms, if every wait has a limit.
    pub(super) fn time_bounds_ms(&self) -> (u64, u64) {
        (self.earliest_ms, self.now_ms)
    }

    pub(super) fn entry_count(&self) -> usize {
        self.count
    }

    /// Runs redis-cli at a terminal of its own, so that it does not wait for earlier programs.
    pub(super) fn redis_cli(&mut self, arguments: &str) {
        let login =
            self.setup.password.as_ref().map(|it| format!("--no-auth-warning -a {} ", shell_quoted(it)));
        self.add(cli(format!("op{}", self.count + 1), &(login.unwrap_or_default() + arguments), Vec::new()));
    }

    /// Runs a shell script at a terminal of its own, and returns the id of the entry.
    pub(super) fn shell(&mut self, source: &str) -> String {
        let login =
            self.setup.password.as_ref().map(|it| format!("export REDISCLI_AUTH={}; ", shell_quoted(it)));
        let script = rcsim_scenario::Script::new(&(login.unwrap_or_default() + source));
        let script = script.expect("episodes write valid scripts");
        self.add_program(|terminal| Action::Script { script, terminal, exit: None, prints: Vec::new() })
    }

    /// Adds the action for a new terminal's name, and returns the id of the entry.
    pub(super) fn add_program(&mut self, action: impl FnOnce(String) -> Action) -> String {
        self.add(action(format!("op{}", self.count + 1)));
        self.last_id.clone().expect("it has just been added")
    }

    /// Starts the next entry after the last one, and after the end of another, which takes this long at most.
    pub(super) fn start_after_end_of(&mut self, id: &str, longest_ms: u64) {
        self.next = after_all(self.last_start().into_iter().chain([Predecessor::end_of(id)]).collect());
        self.now_ms += longest_ms;
    }

    /// Delays the next entry.
    pub(super) fn wait(&mut self, length_ms: u64) {
        self.now_ms += length_ms;
        if let When::At(time) | When::Following { after: time, .. } = &mut self.next {
            *time = time.saturating_add(ms(length_ms));
        }
    }

    /// Starts the next entry at a fixed time, this long after the last entry.
    pub(super) fn start_after(&mut self, gap_ms: u64) {
        self.now_ms += gap_ms;
        self.next = When::At(ms(self.now_ms));
    }

    /// Starts the next entry this long after all faults so far have ended.
    pub(super) fn start_after_all(&mut self, gap_ms: u64) {
        self.start_after(self.end_ms.saturating_sub(self.now_ms) + gap_ms);
    }

    /// Starts the next entry shortly after the first event of this name that follows the last entry.
    pub(super) fn start_at_event(&mut self, name: &str) {
        if self.last_id.is_some() {
            let delay_us = if self.dice.one_in(2) { self.dice.on_log_scale(50, 200_000) } else { 0 };
            // The rest of a crossed plan follows this entry, so it cannot wait for ever.
            let limit = (self.setup.theme.sequence == Sequence::Crossed).then(|| ms(self.pace_ms()));
            self.follow_last(event(name, None, None), limit, Span::from_micros(delay_us));
            self.now_ms += self.pace_ms();
        }
    }

    /// Starts the next entry when a trigger fires after the last entry, or at the latest `limit_ms` after that entry.
    pub(super) fn start_when(&mut self, trigger: Awaited, limit_ms: u64) {
        if self.last_id.is_some() {
            self.follow_last(trigger, Some(ms(limit_ms)), Span::ZERO);
            self.now_ms += limit_ms;
        }
    }

    /// Starts the next entry only when a trigger fires after the last entry. The plan leaves this much time for that.
    pub(super) fn start_only_when(&mut self, trigger: Awaited, expected_ms: u64) {
        self.follow_last(trigger, None, Span::ZERO);
        self.now_ms += expected_ms;
    }

    /// Leaves this much more time in the plan, for waits without a limit.
    pub(super) fn allow_for(&mut self, length_ms: u64) {
        self.now_ms += length_ms;
    }

    /// Adds an entry that does nothing, and that the next one follows. Entries can [branch off](Script::beside) there.
    pub(super) fn fork(&mut self) -> Fork {
        self.mark();
        self.follow_last(Awaited::Nothing, None, Span::ZERO);
        let id = self.last_id.clone().expect("it has just been added");
        Fork { id, now_ms: self.now_ms, first_entry: self.timeline_length() }
    }

    /// Adds entries that follow a fork, and that the later ones do not wait for.
    pub(super) fn beside(&mut self, fork: &Fork, add: &dyn Fn(&mut Script<'_, '_>)) {
        let main = (self.next.clone(), self.last_id.replace(fork.id.clone()), self.now_ms);
        self.follow_last(Awaited::Nothing, None, Span::ZERO);
        self.now_ms = fork.now_ms;
        add(self);
        let last = self.last_start();
        self.branch_ends.extend(last);
        (self.next, self.last_id, self.now_ms) = main;
    }

    /// Delays one of the later commands since a fork, and all that follow it. Returns the point at which the delay begins.
    pub(super) fn hold_open(&mut self, fork: &Fork, length_ms: u64) -> Option<Fork> {
        let later = self.commands_since(fork.first_entry + 1);
        if later.is_empty() {
            return None;
        }
        let index = self.dice.pick(&later);
        let (earlier, [held, ..]) = self.scenario.timeline.split_at_mut(index) else { return None };
        let When::Following { since, after, .. } = &mut held.when else { return None };
        *after = after.saturating_add(ms(length_ms));
        let now_ms = self.now_ms;
        self.now_ms += length_ms;
        self.end_ms += length_ms;
        let previous = earlier.iter().rfind(|entry| since.contains(&Predecessor::start_of(&entry.id)))?;
        Some(Fork { id: previous.id.clone(), now_ms, first_entry: index })
    }

    /// An estimate of the time from a fork to the end of all entries so far, in ms.
    pub(super) fn length_since_ms(&self, fork: &Fork) -> u64 {
        self.end_ms.max(self.now_ms) - fork.now_ms
    }

    /// The nodes that the entries since a fork have named.
    pub(super) fn nodes_named_since(&self, fork: &Fork) -> Vec<String> {
        let entries = &self.scenario.timeline[fork.first_entry..];
        let mut nodes = self.setup.node_names();
        nodes.retain(|node| entries.iter().any(|entry| names(&entry.action, node)));
        nodes
    }

    /// The scenario so far.
    pub(super) fn scenario(&self) -> &Scenario {
        &self.scenario
    }

    /// The time in which the part of the server that is tested reacts, in ms.
    fn pace_ms(&self) -> u64 {
        match self.setup.theme.sequence {
            Sequence::Overlapping | Sequence::Crossed => self.setup.timeout_ms,
            Sequence::Quick | Sequence::Orderly => 1000,
        }
    }

    /// The length of a fault, in ms: too short to be noticed, about the node timeout, or long enough for a failover.
    pub(super) fn length_ms(&mut self) -> u64 {
        let timeout_ms = self.pace_ms();
        match self.dice.between(0, 7) {
            0..=3 => self.dice.between(2 * timeout_ms, 4 * timeout_ms + 2000),
            4 => self.dice.between(timeout_ms / 2 + 1, 2 * timeout_ms + 1),
            5 | 6 => self.dice.on_log_scale(5, timeout_ms),
            _ => self.dice.between(4 * timeout_ms, 10 * timeout_ms + 8000),
        }
    }

    /// The target of a fault: mostly the node of the triggering event, or a node of the busy shard.
    pub(super) fn victim(&mut self) -> String {
        if matches!(self.next, When::Following { awaits: Awaited::Event { .. }, within: None, .. })
            && !self.dice.one_in(3)
        {
            return "it".to_owned();
        }
        match self.dice.between(0, 5) {
            0 | 1 => self.setup.busy.master(),
            2 => self.master(),
            3 if self.setup.replicas == 0 => self.setup.name(0, 0),
            3 => self.replica(),
            _ => self.member(),
        }
    }

    /// A shard, mostly the busy one.
    pub(super) fn shard(&mut self) -> u64 {
        if self.dice.one_in(2) { self.shard_other_than(0) } else { 0 }
    }

    /// Any other shard.
    pub(super) fn shard_other_than(&mut self, shard: u64) -> u64 {
        (shard + self.dice.between(1, self.setup.masters - 1)) % self.setup.masters
    }

    /// A node that the operator believes to be a master.
    pub(super) fn master(&mut self) -> String {
        let shard = self.shard();
        self.master_of(shard)
    }

    /// The node that the operator believes to be the master of this shard.
    pub(super) fn master_of(&self, shard: u64) -> String {
        self.setup.name(shard, self.roles.master_positions[shard as usize])
    }

    /// A node that is a replica at first; a master if there are no replicas.
    pub(super) fn replica(&mut self) -> String {
        let shard = self.shard();
        self.setup.name(shard, self.dice.between(1, self.setup.replicas).min(self.setup.replicas))
    }

    /// A node that is a replica of the busy shard at first; any node if that shard has no replica.
    pub(super) fn busy_replica(&mut self) -> String {
        if self.setup.busy_replicas.is_empty() {
            self.member()
        } else {
            self.dice.pick(&self.setup.busy_replicas)
        }
    }

    /// Any node of the cluster.
    pub(super) fn member(&mut self) -> String {
        self.dice.pick(&self.setup.member_names)
    }

    /// Any node, also one that was empty at first. Often it is one that the last two entries have named, because
    /// trouble comes from several things that happen to one node.
    pub(super) fn any_node(&mut self) -> String {
        let nodes = self.setup.node_names();
        let is_named = |node: &&String| {
            self.scenario.timeline.iter().rev().take(2).any(|entry| names(&entry.action, node))
        };
        let recent = Vec::from_iter(nodes.iter().filter(is_named).cloned());
        let is_recent = !recent.is_empty() && self.dice.one_in(2);
        self.dice.pick(if is_recent { &recent } else { &nodes })
    }

    /// A node of the cluster with another name than `node`.
    pub(super) fn peer_of(&mut self, node: &str) -> String {
        self.dice.pick(&Vec::from_iter(self.setup.member_names.iter().filter(|name| *name != node))).clone()
    }

    /// Ends the timeline here. Its `until` lets every wait reach its limit, which a correct cluster never needs.
    pub(super) fn end_with_timeline(&mut self) {
        self.mark();
        self.scenario.set_end(RunEnd::Timeline);
    }

    /// Returns the scenario. Its clients stop soon after the last fault: they cost more than the nodes do, and show
    /// nothing new while the cluster settles.
    pub(super) fn finish(mut self) -> Scenario {
        self.start_after_all(self.pace_ms() + 2500);
        Scenario { until: ms(self.now_ms), ..self.scenario }
    }
}

fn after_all(since: Vec<Predecessor>) -> When {
    When::Following { since, awaits: Awaited::Nothing, within: None, after: Span::ZERO }
}

/// Whether an action has this node as a target or as an argument.
fn names(action: &Action, node: &str) -> bool {
    let is_argument =
        matches!(action, Action::Command { argv, .. } if argv.iter().any(|it| it.node() == Some(node)));
    is_argument || action.targets().iter().any(|target| matches!(target, Target::Node(name) if name == node))
}
