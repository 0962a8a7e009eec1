//! Tests of lost writes and of clusters that are down at the end, in complete runs.

use std::collections::BTreeMap;

use rcsim_observe::{NoService, Place, Summary, Verdict};

use crate::options::Options;

fn run(cluster: &str, timeline: &str, until: &str) -> Summary {
    let clients = r#"[{ "name": "c1", "prefix": "basket", "group": 100000, "keys": 100000, "rate": "50/s", "reads": "0/1" }]"#;
    let text = format!(
        r#"{{ "name": "x", "cluster": {cluster}, "clients": {clients}, "timeline": [{timeline}], "until": "{until}", "end": "until" }}"#
    );
    let scenario = rcsim_scenario::parse(&text, "x.json", &crate::vocabulary());
    let scenario = scenario.unwrap_or_else(|diagnostics| panic!("{diagnostics}"));
    crate::run(&scenario, &Options::seeded(1))
}

/// The number of lost writes for each cause.
fn causes(run: &Summary) -> BTreeMap<&'static str, usize> {
    let mut causes = BTreeMap::new();
    run.losses.iter().for_each(|loss| *causes.entry(loss.cause.word()).or_default() += 1);
    causes
}

const PAIRS: &str = r#"{ "masters": 3, "replicas": 1, "settings": { "cluster-node-timeout": "2s" } }"#;

/// The master of the only written slot dies, and an empty process starts at its address before the failure is
/// detected. Its replica then copies the empty data set.
#[test]
fn lw_8_when_every_copy_is_gone_all_writes_are_lost() {
    let timeline = r#"{ "at": "10s", "crash": "n1" }, { "at": "10100ms", "restart": "n1", "disk": "empty" }"#;
    let run = run(PAIRS, timeline, "60s");
    assert!(run.clients.ok > 450, "{:?}", run.clients);
    assert_eq!(run.clients.lost_acknowledged, run.clients.ok);
    assert_eq!(causes(&run), BTreeMap::from([("full-resync", run.losses.len())]));
    assert_eq!(run.findings.iter().filter(|finding| finding.id == "S10").count(), 0);
}

/// The slot never changes its owner: an operator sets it to migrating, clients write new keys at the target after
/// ASKING, and the operator ends the migration.
#[test]
fn mig_4_a_move_that_is_ended_with_stable_strands_the_new_keys() {
    let order = |at: &str, node: &str, mark: &str| {
        format!(
            r#"{{ "at": "{at}", "command": {{ "node": "{node}", "argv": ["CLUSTER", "SETSLOT", "2664", {mark}] }} }}"#
        )
    };
    let timeline = [
        order("5s", "n2", r#""IMPORTING", "id-of:n1""#),
        order("5s", "n1", r#""MIGRATING", "id-of:n2""#),
        order("10s", "n1", r#""STABLE""#),
        order("10s", "n2", r#""STABLE""#),
    ];
    let run = run(PAIRS, &timeline.join(", "), "20s");
    assert!(run.losses.len() > 200, "{:?}", run.clients);
    assert_eq!(causes(&run), BTreeMap::from([("abandoned-move", run.losses.len())]));
}

#[test]
fn what_a_dead_master_has_in_its_log_is_unreachable_and_not_lost() {
    let alone = |log: &str| {
        let settings = format!(
            r#""cluster-node-timeout": "2s", "cluster-require-full-coverage": "no", "appendonly": "{log}", "appendfsync": "always""#
        );
        let cluster = format!(r#"{{ "masters": 3, "replicas": 0, "settings": {{ {settings} }} }}"#);
        run(&cluster, r#"{ "at": "10s", "crash": "n1" }"#, "60s")
    };
    let kept = alone("yes");
    let writes = kept.clients.ok;
    assert_eq!((kept.clients.lost_acknowledged, kept.clients.unreachable_acknowledged), (0, writes));
    let [group] = kept.ending.unreachable.as_slice() else { panic!("one group: {:?}", kept.ending) };
    assert_eq!(
        (group.why, group.owner, group.copies.as_slice()),
        (NoService::OwnerDown, Some(Place(0)), &[Place(0)][..])
    );
    let [outage] = kept.ending.outages.as_slice() else { panic!("one outage: {:?}", kept.ending) };
    assert_eq!((outage.slots.len(), outage.since_ns), (5461, Some(10_000_000_000)));
    assert_eq!((kept.verdict, kept.findings.len()), (Verdict::Vacuous, 0));
    let gone = alone("no");
    assert_eq!((gone.clients.lost_acknowledged, gone.clients.unreachable_acknowledged), (gone.clients.ok, 0));
    assert_eq!(causes(&gone), BTreeMap::from([("no-copy-left", gone.losses.len())]));
}

#[test]
fn a_run_that_ends_before_the_failover_says_that_the_cluster_is_not_up() {
    let crash = r#"{ "at": "10s", "crash": "n1" }"#;
    let early = run(PAIRS, crash, "11s");
    assert_eq!((early.verdict, early.ending.is_up()), (Verdict::Vacuous, false));
    assert_eq!(early.ending.outages[0].owners, [Place(0)]);
    assert!(early.clients.unreachable_acknowledged > 400, "its replica has them: {:?}", early.clients);
    let late = run(PAIRS, crash, "30s");
    assert_eq!((late.ending.is_up(), late.clients.unreachable_acknowledged), (true, 0));
}

#[test]
fn a_run_without_a_cluster_is_void() {
    let bare = r#"{ "masters": 3, "replicas": 0, "formed": false }"#;
    let run = run(bare, "", "5s");
    assert_eq!((run.verdict, run.ending.has_served), (Verdict::Vacuous, false));
}

#[test]
fn a_run_whose_cluster_is_still_being_created_is_void() {
    // The other nodes connect to a bus port at which no process listens.
    let bare = r#"{ "masters": 3, "replicas": 0, "formed": false, "settings": { "cluster-announce-bus-port": "17000" } }"#;
    let create = r#"{ "at": "2s", "cli": "--cluster create n1:6379 n2:6379 n3:6379 --cluster-yes" }"#;
    let run = run(bare, create, "30s");
    assert!(run.programs[0].is_hanging_creator(), "{}", run.programs[0].shown());
    assert_eq!(run.verdict, Verdict::Vacuous);
}
