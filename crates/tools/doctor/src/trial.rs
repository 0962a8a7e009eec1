//! Runs the steps of a repair in one case, on a simulated cluster with keys.

use std::collections::BTreeSet;

use rcsim_client::Program;
use rcsim_observe::{Event, Place, Record, WorldView};
use rcsim_protocol::{Command, Reply, Slot, SlotSet};
use rcsim_report::shell::posix;
use rcsim_scenario::{Span, State};

use crate::case::Case;
use crate::cluster_state::ClusterState;
use crate::end_state::{EndState, Fate, fates};
use crate::keys::{Data, Sample};
use crate::recorded_scenario::{endpoints, scenario, settling_time};
use crate::simulated_cluster::SimulatedCluster;
use crate::step::{Call, Step};

/// Time for the faults of the scenario to begin, and for its restarts to end.
const START: Span = Span::from_millis(100);
/// Time for a call of `redis-cli --cluster`, which may ask every node about every slot.
const MANAGER_LIMIT: Span = Span::from_secs(300);
/// The simulated `--cluster fix` assigns up to this many slots without help.
const FIXED_ONE_BY_ONE: u16 = 32;
/// The interval between two looks at the cluster.
const INTERVAL: Span = Span::from_secs(1);
/// Time for what does not depend on the node timeout, such as the delay before a full sync.
const SPARE_TIME: Span = Span::from_secs(6);
/// A cluster has settled when it was whole in this many looks in a row.
const CALM_LOOKS: u32 = 3;
const WHOLE: [State; 4] = [State::SlotsCovered, State::ClusterOk, State::ReplicasAttached, State::Converged];

/// The result of a trial.
#[derive(Clone, Debug)]
pub(crate) struct RepairOutcome {
    pub(crate) end: EndState,
    /// One for each sample.
    pub(crate) fates: Vec<Fate>,
    /// The replicas that became masters, and when.
    pub(crate) promotions: Vec<(usize, Span)>,
    /// The time until the cluster was whole; `None` if it never was.
    pub(crate) settled_after: Option<Span>,
}

/// A simulated cluster in one case. A clone continues on its own.
#[derive(Clone)]
pub(crate) struct RepairTrial<'a> {
    state: &'a ClusterState,
    samples: &'a [Sample],
    pub(crate) case: Case,
    cluster: SimulatedCluster,
}

impl<'a> RepairTrial<'a> {
    pub(crate) fn start(
        state: &'a ClusterState,
        samples: &'a [Sample],
        case: Case,
        seed: u64,
    ) -> RepairTrial<'a> {
        let mut scenario = scenario(state, &case);
        scenario.cluster.settings.push(("enable-debug-command".to_owned(), "yes".to_owned()));
        if case.has_databases(state) {
            scenario.cluster.settings.push(("cluster-databases".to_owned(), "2".to_owned()));
        }
        let cluster = SimulatedCluster::start(&scenario, seed);
        let mut trial = RepairTrial { state, samples, case, cluster };
        trial.cluster.run_for(START);
        for node in 0..state.nodes.len() {
            if trial.case.runs(state, node) {
                trial.load_keys(node);
            }
        }
        trial
    }

    /// Does nothing to the cluster, and watches it.
    pub(crate) fn wait(&mut self) -> RepairOutcome {
        let settled_after = self.settle();
        self.outcome(settled_after)
    }

    /// Carries out the steps. A master that they leave out may still return later, and the keys must survive that too.
    pub(crate) fn repair(mut self, steps: &[Step]) -> RepairOutcome {
        for (index, step) in steps.iter().enumerate() {
            self.perform(step);
            if index + 1 < steps.len() || matches!(step, Step::Wait(_)) {
                self.cluster.run_for(step.pause(self.state));
            }
        }
        let mut outcome = self.wait();
        let is_started =
            |node: &usize| steps.iter().any(|step| matches!(step, Step::Start(all) if all.contains(node)));
        let left_out: Vec<usize> =
            self.state.missing_masters().into_iter().filter(|it| !is_started(it)).collect();
        if !left_out.is_empty() {
            self.perform(&Step::Start(left_out));
            self.cluster.run_for(Step::Reconnect.pause(self.state) + Span::from_secs(10));
            let later = self.outcome(None).fates;
            outcome.fates.iter_mut().zip(later).for_each(|(fate, later)| fate.add(later));
        }
        outcome
    }

    fn perform(&mut self, step: &Step) {
        match step {
            Step::Reconnect => self.cluster.heal(),
            Step::Start(nodes) => {
                if self.case.silent_nodes_run {
                    self.cluster.heal();
                }
                nodes.iter().for_each(|node| self.start_node(*node));
            }
            _ => {
                let endpoints = endpoints(self.state);
                let address = |node: usize| {
                    (endpoints[node].ip.to_string(), endpoints[node].port, endpoints[node].cport)
                };
                step.calls(self.state, &address).into_iter().for_each(|call| self.call(call));
            }
        }
    }

    /// Errors are ignored, as by a shell into which the commands are pasted.
    fn call(&mut self, call: Call) {
        match call {
            Call::Command(node, words) => self.command(node, words),
            Call::AddSlots(node, slots) => self.add_slots(node, &slots),
            Call::SetSlots(node, slots, words) => {
                let command = |slot: Slot| {
                    Command::new(format!("CLUSTER SETSLOT {} {words}", slot.number()).split(' '))
                };
                self.send_all(node, slots.iter().map(command).collect());
            }
            Call::Migrate(node, slots, host, port) => {
                for sample in self.samples.iter().filter(|sample| slots.contains(sample.slot())) {
                    let database = u8::from(sample.is_in_other_database).to_string();
                    self.in_database_of(
                        sample,
                        node,
                        ["MIGRATE", &host, &port.to_string(), &sample.key(), &database, "60000"],
                    );
                }
            }
            Call::Manager(words, confirms) => {
                if confirms {
                    self.cover_slots_without_keys();
                }
                let line = format!("--cluster {}", posix::command(&words));
                let typed = ["yes"; 3];
                let typed = if confirms { &typed[..] } else { &[] };
                self.cluster.run_redis_cli(&line, typed, MANAGER_LIMIT);
            }
        }
    }

    fn add_slots(&mut self, node: usize, slots: &SlotSet) {
        let numbers = slots.iter().map(|slot| slot.number().to_string());
        self.command(node, ["CLUSTER".to_owned(), "ADDSLOTS".to_owned()].into_iter().chain(numbers));
    }

    /// `--cluster fix` takes many round trips for each slot, and gives one without keys to any master. Doing that at once
    /// leaves it the slots that decide the result.
    fn cover_slots_without_keys(&mut self) {
        let Some(entry) = self.state.entry_node().filter(|node| !self.state.nodes[*node].is_replica) else {
            return;
        };
        let sampled: SlotSet = self.samples.iter().map(Sample::slot).collect();
        let free: SlotSet = {
            let world = self.cluster.look();
            let nodes: Vec<_> =
                (0..world.place_count()).filter_map(|place| world.node(Place(place))).collect();
            Slot::all().filter(|slot| nodes.iter().all(|node| node.owner(*slot).is_none())).collect()
        };
        if free.len() > FIXED_ONE_BY_ONE {
            self.add_slots(entry, &free.without(&sampled));
            self.cluster.run_for(self.state.timeout());
        }
    }

    /// Sends commands over one connection.
    fn send_all(&mut self, node: usize, commands: Vec<Command>) {
        let name = self.state.name(node).to_owned();
        let port = endpoints(self.state)[node].port;
        let program = Program::new(move |shell| {
            let name = name.clone();
            let commands = commands.clone();
            Box::pin(async move {
                let Ok(mut node) = shell.connect(&name, port).await else { return 1 };
                for command in commands {
                    if node.ask(command).await.is_err() {
                        return 1;
                    }
                }
                0
            })
        });
        self.cluster.run_program(program, MANAGER_LIMIT);
    }

    fn command(&mut self, node: usize, words: impl IntoIterator<Item = impl AsRef<str>>) {
        self.cluster.command(self.state.name(node), words);
    }

    fn in_database_of<const N: usize>(&mut self, sample: &Sample, node: usize, words: [&str; N]) {
        match sample.is_in_other_database {
            false => self.command(node, words),
            true if self.case.has_databases(self.state) => {
                self.send_all(node, vec![Command::new(["SELECT", "1"]), Command::new(words)]);
            }
            true => {}
        }
    }

    /// The keys in database 1, each with its node. The world's view shows only database 0.
    fn other_keys(&mut self) -> BTreeSet<(usize, String)> {
        let used = self.samples.iter().filter(|sample| sample.is_in_other_database);
        let mut keys = BTreeSet::new();
        if used.count() == 0 || !self.case.has_databases(self.state) {
            return keys;
        }
        let list = ["EVAL_RO", "redis.call('SELECT', 1) return redis.call('KEYS', '*')", "0"];
        for node in 0..self.state.nodes.len() {
            let reply = self.cluster.command(self.state.name(node), list);
            let Some(Reply::Array(items)) = reply else { continue };
            for item in items.iter() {
                if let Reply::Bulk(key) = item {
                    keys.insert((node, String::from_utf8_lossy(key).into_owned()));
                }
            }
        }
        keys
    }

    fn start_node(&mut self, node: usize) {
        let has_process = |world: &dyn WorldView| world.node(Place(node as u32)).is_some();
        if !has_process(&self.cluster.look()) {
            self.cluster.restart(self.state.name(node));
            self.cluster.run_until(INTERVAL, &has_process);
            self.load_keys(node);
        }
    }

    /// DEBUG POPULATE works on every node, whatever its role and slots, and is not replicated.
    fn load_keys(&mut self, node: usize) {
        for sample in self.samples {
            if sample.holders(self.state, &self.case).contains(&node) {
                // `--cluster fix` gives an open slot to the node with most keys, which is the riskier way (CL-23).
                let count = if matches!(sample.data, Data::Moved(_)) { "5" } else { "1" };
                self.in_database_of(sample, node, ["DEBUG", "POPULATE", count, &sample.prefix]);
            }
        }
    }

    /// Lets time pass until the cluster is whole, or nothing more is to be expected. Returns the time until it was whole.
    fn settle(&mut self) -> Option<Span> {
        let start = self.cluster.now();
        let mut calm_looks = 0;
        let mut whole_after = None;
        while self.cluster.now() - start < settling_time(self.state)
            && calm_looks < CALM_LOOKS
            && self.may_still_change(start)
        {
            self.cluster.run_for(INTERVAL);
            let is_whole = WHOLE.iter().all(|state| self.cluster.holds(*state))
                && EndState::of(self.state, &self.cluster.look()).is_repaired();
            calm_looks = if is_whole { calm_looks + 1 } else { 0 };
            whole_after = if is_whole { whole_after.or(Some(self.cluster.now() - start)) } else { None };
        }
        whole_after
    }

    /// Whether a timer may still be running that the last event has started, or the last step at `start`. A FAIL flag and a
    /// failure report last for two node timeouts (FD-14), and an election without a winner is repeated after four (EL-6).
    fn may_still_change(&self, start: Span) -> bool {
        let records = self.cluster.records();
        let is_undecided = |(index, election): (usize, &Record)| {
            let has_won =
                |it: &Record| it.place == election.place && matches!(it.event, Event::Promoted { .. });
            matches!(election.event, Event::ElectionStarted { .. }) && !records[index..].iter().any(has_won)
        };
        let timeouts = if records.iter().enumerate().any(is_undecided) { 4 } else { 2 };
        let last_change = records.last().map_or(start, |it| Span::from_nanos(it.at_ns).max(start));
        let patience = Span::from_millis(self.state.timeout().as_millis().saturating_mul(timeouts));
        self.cluster.now() - last_change < patience + SPARE_TIME
    }

    fn outcome(&mut self, settled_after: Option<Span>) -> RepairOutcome {
        let other_keys = self.other_keys();
        let world = self.cluster.look();
        let promoted =
            self.cluster.records().iter().filter(|record| matches!(record.event, Event::Promoted { .. }));
        RepairOutcome {
            end: EndState::of(self.state, &world),
            fates: fates(self.state, &self.case, self.samples, &world, &other_keys),
            promotions: promoted
                .filter_map(|it| Some((it.place?.index(), Span::from_nanos(it.at_ns))))
                .collect(),
            settled_after,
        }
    }
}
