//! Tests of the experiments themselves. Those of the causes that they find are with the command.

use rcsim_observe::impact::{HarmKind, SearchOutcome};

use super::experiments::Experiments;
use super::*;

const TIMELINE: &str = r#"{ "name": "x", "cluster": { "settings": { "cluster-node-timeout": "1s" } }, "until": "12s",
    "clients": [{ "name": "app", "rate": "200/s" }],
    "timeline": [
        { "id": "random", "every": "3s", "times": 3, "pause": "one", "for": "200ms" },
        { "id": "roll", "at": "4s", "rollout": ["n5", "n6"], "away": "1s", "ready": "started" } ] }"#;

fn with_experiments(text: &str, test: impl FnOnce(&Summary, &dyn Fn(u64) -> Experiments<'static>)) {
    let scenario = rcsim_scenario::parse(text, "x.json", &crate::vocabulary()).expect("it is valid");
    let summary = crate::run(&scenario, &Options::seeded(1));
    let run = FinishedRun {
        scenario: Box::leak(Box::new(scenario)),
        options: &const { Options::seeded(1) },
        servers: Box::leak(Box::default()),
        summary: Box::leak(Box::new(summary)),
    };
    test(run.summary, &|runs| Experiments::new(run, runs, u64::MAX, &|| true).expect("it needs no binary"));
}

fn executions(run: &Summary, id: &str) -> Vec<(u64, Vec<String>)> {
    let ledger = run.faults.iter().find(|it| it.id == id).expect("the entry exists");
    ledger.executions.iter().map(|it| (it.start_ns, it.targets.to_vec())).collect()
}

/// The suspects are the first pause, the two nodes of the rollout, and the two later pauses.
#[test]
fn what_is_kept_has_its_time_and_its_targets_with_any_seed() {
    with_experiments(TIMELINE, |original, start| {
        let mut experiments = start(10);
        for seed in 2..6 {
            let run = experiments.run(&[2, 4], seed, None).ok().flatten().expect("it ends");
            assert_eq!(executions(&run, "random"), executions(original, "random")[2..]);
            assert_eq!(executions(&run, "roll-n5-stop"), executions(original, "roll-n5-stop"));
            assert_eq!(executions(&run, "roll-n6-stop"), []);
        }
    });
}

#[test]
fn a_checkpoint_changes_no_result() {
    with_experiments(TIMELINE, |_, start| {
        let mut shared = start(10);
        for kept in [&[0, 1, 2, 3, 4][..], &[0, 1, 2, 3], &[0, 1, 4], &[0, 1, 2, 4]] {
            let fresh = start(1).run(kept, 1, None).ok().flatten().expect("it ends");
            assert_eq!(shared.run(kept, 1, None).ok().flatten().expect("it ends"), fresh);
        }
    });
}

#[test]
fn the_budget_ends_the_experiments() {
    with_experiments(TIMELINE, |_, start| {
        let mut experiments = start(1);
        assert!(experiments.run(&[], 1, None).is_ok());
        assert!(experiments.run(&[], 2, None).is_err());
    });
}

#[test]
#[ignore = "slow"]
fn a_harm_that_needs_the_full_rate_is_searched_at_the_full_rate() {
    with_experiments(&TIMELINE.replace("200/s", "1000/s"), |original, start| {
        let paused = |run: &Summary| executions(run, "random").len();
        let due = original.impact.requests.due();
        let fewest = std::rc::Rc::new(std::cell::Cell::new(due));
        let seen = fewest.clone();
        let is_in = move |run: &Summary| {
            seen.update(|fewest| fewest.min(run.impact.requests.due()));
            2 * run.impact.requests.due() > due && paused(run) > 0
        };
        let harm =
            Harm::new(HarmKind::Other("a pause under load".to_owned()), original.sim_ns, is_in).of_nodes();

        let tested = search::cause_of(&harm, &mut start(100));
        assert!(5 * fewest.get() < due, "no experiment was thinned: {} of {due} requests", fewest.get());
        assert!(matches!(tested.outcome, SearchOutcome::Cause { .. }), "{:?}", tested.outcome);
        assert_eq!(tested.factors.len(), 1);
    });
}
