//! These tests need the binaries in `RCSIM_BINARIES`, separated by colons.

use rcsim_protocol::{Rule, RuleSet};

use super::*;

fn binaries() -> Vec<Arc<dyn Binary>> {
    let paths = std::env::var_os("RCSIM_BINARIES").expect("RCSIM_BINARIES names the server binaries");
    std::env::split_paths(&paths).map(|path| rcsim_processes::open(&path).expect("it is a server")).collect()
}

fn parse(text: &str) -> Scenario {
    rcsim_scenario::parse(text, "test", &rcsim_runner::vocabulary()).expect("the scenario is valid")
}

fn failover() -> Scenario {
    parse(
        r#"{ "name": "a failover", "cluster": { "masters": 3, "replicas": 1, "settings": { "cluster-node-timeout": "1s" } },
             "timeline": [{ "at": "1s", "crash": "n1" }, { "at": "5s", "restart": "n1" }], "until": "8s" }"#,
    )
}

fn subjects(outcomes: &[ProcessComparison]) -> Vec<&'static str> {
    let subject = |outcome: &ProcessComparison| match outcome.stop {
        Some(Stop::Differs { subject, .. }) => Some(subject),
        _ => None,
    };
    outcomes.iter().filter_map(subject).collect()
}

#[test]
fn generated_scenarios_are_valid() {
    for seed in 1..=50 {
        parse(&generator::generate_scenario(seed).to_string());
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_and_model_agree_in_generated_scenarios() {
    for binary in binaries() {
        // In the last seed a replica of Valkey 9.1 starts with a failed master (DV-18).
        for seed in [2, 18, 261] {
            let scenario = parse(&generator::generate_scenario(seed).to_string());
            let transcripts = record_run(&binary, &scenario, seed).expect("the run ends").0;
            let outcomes = compare_all(&*binary, &transcripts, RuleSet::default());
            assert!(subjects(&outcomes).is_empty(), "seed {seed}: {outcomes:#?}");
            assert!(outcomes.iter().map(|outcome| outcome.counts.packets).sum::<u64>() > 100);
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_differs_from_a_model_without_a_safeguard() {
    for binary in binaries() {
        let (transcripts, _) = record_run(&binary, &failover(), 1).expect("the run ends");
        assert!(subjects(&compare_all(&*binary, &transcripts, RuleSet::default())).is_empty());
        for (rule, subject) in [
            (Rule::VoteIsDurable, "nodes.conf"),
            (Rule::ElectionTakesNewEpoch, "packet"),
            (Rule::RandomPing, "node table"),
            (Rule::FailIsTold, "packet"),
        ] {
            let subjects = subjects(&compare_all(&*binary, &transcripts, [rule].into_iter().collect()));
            assert!(
                subjects.iter().any(|found| found.starts_with(subject)),
                "without {rule:?}: {subjects:?}"
            );
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_runs_the_same_while_it_is_recorded() {
    for binary in binaries() {
        let (_, recorded) = record_run(&binary, &failover(), 1).expect("the run ends");
        let servers = Servers::default().on_all_nodes(binary);
        let options = Options::seeded(1);
        let plain = rcsim_runner::run_with_servers(&failover(), &options, &servers, &|| true, &mut ());
        assert_eq!(recorded.fingerprint, plain.expect("the run ends").0.fingerprint);
    }
}
