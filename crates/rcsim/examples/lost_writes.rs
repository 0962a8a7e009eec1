//! Property test: the cluster behaves like a map that may lose some acknowledged writes.
//!
//! Redis Cluster acknowledges a write before its replicas have it. A model in which GET always returns the last SET
//! is wrong after a crash, and a model without expectations finds nothing. This model keeps, for each key, the values
//! that the master may have and those that its replica may have. After a failover the key must have one of the
//! replica's values.
//!
//! Data that a process has written to its sockets still arrives when the process dies, so a crash alone hardly ever
//! loses a write. The link to the replica must have failed before.
//!
//! ```text
//! cargo run --release --features proptest --example lost_writes
//! ```

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, TestRunner};
use proptest_state_machine::{ReferenceStateMachine, StateMachineTest};
use rcsim::prelude::*;

/// The first slot of each of the three masters, as redis-cli assigns them.
const FIRST_SLOTS: [u16; 3] = [0, 5_461, 10_923];
const KEYS: [&str; 6] = ["a", "b", "c", "d", "e", "f"];

/// One step of the test.
#[derive(Clone, Debug)]
enum TestStep {
    Set {
        key: &'static str,
        value: u32,
    },
    Get {
        key: &'static str,
    },
    /// Give the replicas time to receive all writes.
    Rest,
    /// Cut the link from a master to its replica, without either of them noticing. At most once for each shard.
    Cut {
        shard: usize,
    },
    /// Kill the master of a shard, so that its replica takes over. At most once for each shard.
    Crash {
        shard: usize,
    },
}

/// The values that a key may have; `None` means that the key does not exist.
type Values = BTreeSet<Option<u32>>;

#[derive(Clone, Debug)]
struct Model {
    /// The values that the master may have.
    master: BTreeMap<&'static str, Values>,
    /// The values that the replica may have.
    replica: BTreeMap<&'static str, Values>,
    /// Shards whose replication link is cut.
    cut: BTreeSet<usize>,
    crashed: BTreeSet<usize>,
    next_value: u32,
}

fn shard_of(key: &str) -> usize {
    let slot = key_slot(key.as_bytes()).number();
    FIRST_SLOTS.iter().rposition(|first| *first <= slot).expect("the first shard begins with slot 0")
}

impl Model {
    fn empty() -> Model {
        let nothing: BTreeMap<&str, Values> = KEYS.iter().map(|key| (*key, Values::from([None]))).collect();
        Model {
            master: nothing.clone(),
            replica: nothing,
            cut: BTreeSet::new(),
            crashed: BTreeSet::new(),
            next_value: 1,
        }
    }
}

impl ReferenceStateMachine for Model {
    type State = Model;
    type Transition = TestStep;

    fn init_state() -> BoxedStrategy<Model> {
        Just(Model::empty()).boxed()
    }

    fn transitions(model: &Model) -> BoxedStrategy<TestStep> {
        let key = || select(&KEYS[..]);
        let value = model.next_value;
        prop_oneof![
            4 => key().prop_map(move |key| TestStep::Set { key, value }),
            3 => key().prop_map(|key| TestStep::Get { key }),
            1 => Just(TestStep::Rest),
            1 => (0..3_usize).prop_map(|shard| TestStep::Cut { shard }),
            2 => (0..3_usize).prop_map(|shard| TestStep::Crash { shard }),
        ]
        .boxed()
    }

    fn preconditions(model: &Model, step: &TestStep) -> bool {
        match step {
            TestStep::Cut { shard } => !model.cut.contains(shard) && !model.crashed.contains(shard),
            TestStep::Crash { shard } => !model.crashed.contains(shard),
            _ => true,
        }
    }

    fn apply(mut model: Model, step: &TestStep) -> Model {
        match step {
            TestStep::Set { key, value } => {
                model.next_value = value + 1;
                model.master.insert(key, Values::from([Some(*value)]));
                if !model.cut.contains(&shard_of(key)) {
                    // The replica may have the old or the new value.
                    model.replica.entry(key).or_default().insert(Some(*value));
                }
            }
            TestStep::Get { .. } => {}
            TestStep::Cut { shard } => drop(model.cut.insert(*shard)),
            TestStep::Rest => {
                let cut = &model.cut;
                let master = &model.master;
                let in_sync = KEYS.iter().filter(|key| !cut.contains(&shard_of(key)));
                model.replica.extend(in_sync.map(|key| (*key, master[key].clone())));
            }
            TestStep::Crash { shard } => {
                model.crashed.insert(*shard);
                for key in KEYS.iter().filter(|key| shard_of(key) == *shard) {
                    model.master.insert(key, model.replica[key].clone());
                }
            }
        }
        model
    }
}

struct ClusterUnderTest;

impl StateMachineTest for ClusterUnderTest {
    type SystemUnderTest = Simulation;
    type Reference = Model;

    fn init_test(_: &Model) -> Simulation {
        let builder = Simulation::builder().setting("cluster-node-timeout", "1000").seed(1);
        builder.build().expect("legal settings")
    }

    fn apply(mut cluster: Simulation, model: &Model, step: TestStep) -> Simulation {
        match step {
            TestStep::Set { key, value } => {
                assert_eq!(ask(&mut cluster, &format!("SET {key} {value}")), "OK");
            }
            TestStep::Get { key } => {
                let text = ask(&mut cluster, &format!("GET {key}"));
                let value = text.parse().ok();
                assert!(
                    model.master[key].contains(&value),
                    "{key} is {text:?}, and not {:?}",
                    model.master[key]
                );
            }
            TestStep::Rest => cluster.run_for(Span::from_secs(1)),
            TestStep::Cut { shard } => drop(cluster.act(cut(shard))),
            TestStep::Crash { shard } => {
                cluster.crash(&format!("n{}", shard + 1)).expect("it is one of the masters");
                let replica = cluster.place(&format!("n{}", shard + 4)).expect("it is one of the replicas");
                let slot = Slot::new(FIRST_SLOTS[shard]).expect("a shard begins with a slot");
                let has_taken_over = |world: &dyn WorldView| {
                    let owner = world.node(replica).map(|node| node.me());
                    running(world).all(|node| node.state_ok() && node.owner(slot) == owner)
                };
                assert!(cluster.run_until(Span::from_secs(15), has_taken_over), "nobody took over");
            }
        }
        cluster
    }

    fn check_invariants(cluster: &Simulation, _: &Model) {
        assert_eq!(cluster.findings(), []);
    }
}

fn running(world: &dyn WorldView) -> impl Iterator<Item = &dyn NodeView> {
    (0..world.place_count()).map(Place).filter_map(|place| world.node(place))
}

/// Drops all packets from the master of a shard to its replica.
fn cut(shard: usize) -> Action {
    let node = |index: usize| Target::Node(format!("n{index}"));
    Action::Cut { from: node(shard + 1), to: node(shard + 4), length: None }
}

/// Sends a command to a replica with redis-cli, which follows the redirection to the master of the key.
fn ask(cluster: &mut Simulation, command: &str) -> String {
    let mut hosts = (0..6).map(Place).zip(["n1", "n2", "n3", "n4", "n5", "n6"]);
    let host = hosts.rfind(|(place, _)| cluster.look().process(*place) == Process::Running);
    let (_, host) = host.expect("the replicas run");
    let run = cluster.cli(&format!("-c -h {host} {command}"), Span::from_secs(10)).expect("no quotes");
    run.shown().trim_end().to_owned()
}

fn hold(cases_usually: u32) -> Result<(), String> {
    let set = std::env::var("PROPTEST_CASES").ok().and_then(|text| text.parse().ok());
    let config = Config {
        cases: set.unwrap_or(cases_usually),
        failure_persistence: None,
        max_shrink_iters: 5_000,
        ..Config::default()
    };
    let cases = config.cases;
    let steps = Model::sequential_strategy(1..25);
    let outcome = TestRunner::new(config.clone()).run(&steps, |(model, steps, seen)| {
        ClusterUnderTest::test_sequential(config.clone(), model, steps, seen);
        Ok(())
    });
    outcome.map_err(|error| error.to_string())?;
    println!("{cases} sequences of commands and crashes, and no value that the model does not allow");
    Ok(())
}

/// Shows that the model is not too strict: acknowledged writes really are lost.
fn lose_one() {
    let model = Model::empty();
    let mut cluster = ClusterUnderTest::init_test(&model);
    assert_eq!(ask(&mut cluster, "SET a 1"), "OK");
    cluster.run_for(Span::from_secs(1));
    let shard = shard_of("a");
    cluster = ClusterUnderTest::apply(cluster, &model, TestStep::Cut { shard });
    assert_eq!(ask(&mut cluster, "SET a 2"), "OK");
    cluster = ClusterUnderTest::apply(cluster, &model, TestStep::Crash { shard });
    assert_eq!(ask(&mut cluster, "GET a"), "1");
    println!("SET a 2 was acknowledged, its master died, and GET a says 1");
}

fn main() -> Result<(), String> {
    lose_one();
    hold(50)
}

#[test]
fn a_cluster_is_a_map_that_may_lose_what_its_replicas_do_not_have() {
    hold(8).unwrap_or_else(|failure| panic!("{failure}"));
}

#[test]
fn an_acknowledged_write_can_be_lost() {
    lose_one();
}

#[test]
#[should_panic(expected = "and not {Some(1)}")]
fn the_property_fails_if_replication_is_broken() {
    let mut model = Model::empty();
    let shard = shard_of("a");
    let mut cluster = ClusterUnderTest::init_test(&model).reporting_panics(false);
    cluster.act(cut(shard));
    for step in [
        TestStep::Set { key: "a", value: 1 },
        TestStep::Rest,
        TestStep::Crash { shard },
        TestStep::Get { key: "a" },
    ] {
        model = Model::apply(model, &step);
        cluster = ClusterUnderTest::apply(cluster, &model, step);
    }
}
