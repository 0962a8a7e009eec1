//! Tests of comparisons: with figures that are known, as earlier releases stored them, and of real runs.

use std::collections::BTreeSet;

use rcsim_observe::impact::KeyCount;
use rcsim_observe::summary::Availability;
use rcsim_runner::{KnownWeaknesses, Servers};
use rcsim_scenario::{Expectation, Scenario};

use super::choice::Choice;
use super::column::Percentiles;
use super::cost::RunCost;
use super::{Compared, Comparison, FailoverTimes, PageCommands, RunFigures, Variant};
use crate::seeds::Seeds;

const TIMEOUT: &str = "cluster.settings.cluster-node-timeout";

/// Two timeouts with two seeds: the second one recovers later, and the first one has all the trouble.
fn compared(name: &str) -> (Comparison, Compared) {
    let mut scenario = Scenario::named(name);
    scenario.clients = ["app", name].map(rcsim_scenario::ClientSpec::named).to_vec();
    let variant = |value: &str| Variant {
        values: vec![(TIMEOUT.to_owned(), value.to_owned())],
        scenario: scenario.clone(),
        binaries: Vec::new(),
    };
    let comparison = Comparison {
        until: None,
        variants: vec![variant("1s"), variant("5s")],
        seeds: Seeds::new(7, 2).expect("two seeds"),
        known_weaknesses: KnownWeaknesses::Allow,
    };
    let run = |index: usize, seed: u64| {
        let ms = |ms: u64| Some((ms * (index as u64 * 3 + 1) + seed) * 1000);
        let has_trouble = (index, seed) == (0, 8);
        let never = FailoverTimes { fail: ms(1500), ..FailoverTimes::default() };
        let whole = FailoverTimes { fail: ms(1500), promoted: ms(2400), served: ms(2500) };
        let client =
            |client: &str, answered| Availability { client: client.to_owned(), answered, operations: 1000 };
        let names = |names: &[&str]| -> BTreeSet<String> {
            names.iter().filter(|_| has_trouble).map(|name| (*name).to_owned()).collect()
        };
        let figures = RunFigures {
            failovers: if has_trouble { vec![whole, never] } else { vec![whole] },
            needless: u64::from(has_trouble) * 3,
            lost: u64::from(has_trouble) * 12,
            unreachable: 0,
            clients: vec![client("app", 990 - seed), client(name, 1000)],
            findings: names(&["S1"]),
            known_weaknesses: names(&["L4 as EL-05"]),
            unjudged: BTreeSet::new(),
            cost: None,
        };
        ((index, seed), figures)
    };
    (comparison, [run(0, 7), run(0, 8), run(1, 7), run(1, 8)].into_iter().collect())
}

fn page(name: &str) -> String {
    let (comparison, runs) = compared(name);
    let of_run = |variant: &Variant, seed| format!("rcsim run '{name}' {} {seed}", variant.values[0].1);
    comparison.page(&runs, &PageCommands { again: format!("rcsim compare '{name}'"), of_run: &of_run })
}

#[test]
fn the_page_shows_what_an_earlier_release_has_stored() {
    let page = page("x");
    for part in [
        "<dt>best</dt><dd>cluster-node-timeout=5s</dd>",
        "<h2>lost master 2</h2>",
        "median 10.01 s, 5th to 95th percentile 10.01 to 10.01 s\"",
        "no value; still down",
        "median 98.20 %, 5th to 95th percentile 98.20 to 98.30 %",
        "an earlier release",
        "<code>rcsim run &#39;x&#39; 1s 8</code>",
        "L4 as EL-05 (known weakness)",
        "<code>rcsim compare &#39;x&#39;</code>",
        "2 seeds, from seed 7",
    ] {
        assert!(page.contains(part), "{part} is missing in {page}");
    }
}

#[test]
fn names_stay_text_and_the_page_loads_nothing() {
    let page = page("</title><script>alert(1)</script>\"'><img src=x onerror=alert(2)>&\u{202e}");
    for part in ["<script", "<img", "src=\"", "href=", "url(", "@import", "http", "\u{202e}"] {
        let page = page.replace("http-equiv", "");
        assert!(!page.contains(part), "{part} is in {page}");
    }
    assert!(page.contains("&lt;/title&gt;&lt;script&gt;alert(1)&lt;/script&gt;&quot;&#39;&gt;&lt;img"));
}

#[test]
fn the_table_has_the_clients_and_the_json_has_all() {
    let (mut comparison, runs) = compared("batch");
    let text = comparison.human(&runs, 200);
    assert!(text.contains("served      app     batch\n5s      98.25 %  100.00 %"), "{text}");
    let object = comparison.to_json(&runs);
    let first = &object["variants"][0];
    assert_eq!(first["clients"][0]["answered"], 1965);
    assert_eq!(
        (&first["lost"], &first["findings"]["S1"], &first["never_replaced"]),
        (&12.into(), &1.into(), &1.into())
    );
    assert_eq!(first["known_weaknesses"]["L4 as EL-05"], 1);
    assert_eq!(first["findings"].get("L4 as EL-05"), None);
    comparison.known_weaknesses = KnownWeaknesses::Fail;
    assert_eq!(comparison.to_json(&runs)["variants"][0]["findings"]["L4 as EL-05"], 1);
}

#[test]
fn the_text_shows_known_weaknesses_once_whether_or_not_they_count() {
    let (mut comparison, runs) = compared("batch");
    let text = comparison.human(&runs, 200);
    assert!(text.contains("1s has known weaknesses, which do not fail a run: L4 as EL-05 × 1."), "{text}");
    comparison.known_weaknesses = KnownWeaknesses::Fail;
    let text = comparison.human(&runs, 200);
    assert!(
        text.contains("1s has the finding L4 as EL-05 in 1 of 2") && !text.contains("known weak"),
        "{text}"
    );
}

/// Combinations named `a`, `b` …, whose runs have the figures that `run` makes for each combination and seed.
fn invented(
    count: usize,
    seeds: u64,
    mut run: impl FnMut(usize, u64) -> (u64, RunCost),
) -> (Comparison, Compared) {
    let variant = |name: char| Variant {
        values: vec![("x".to_owned(), name.to_string())],
        scenario: Scenario::named("x"),
        binaries: Vec::new(),
    };
    let comparison = Comparison {
        until: None,
        variants: ('a'..).take(count).map(variant).collect(),
        seeds: Seeds::new(0, seeds).expect("some seeds"),
        known_weaknesses: KnownWeaknesses::Allow,
    };
    let figures = |(lost, cost)| RunFigures { lost, cost: Some(cost), ..RunFigures::default() };
    let all = (0..count).flat_map(|index| (0..seeds).map(move |seed| (index, seed)));
    (comparison, all.map(|(index, seed)| ((index, seed), figures(run(index, seed)))).collect())
}

fn down_for(millis: u64) -> RunCost {
    RunCost { down_us: Some(millis * 1_000), served: 100, due: 100, knows_losses: true, ..RunCost::default() }
}

fn conclusion((comparison, runs): (Comparison, Compared)) -> String {
    comparison.conclusion(&runs, usize::MAX)
}

#[test]
fn a_small_difference_counts_if_every_pair_has_it_and_there_are_enough_seeds() {
    let shifted = |seeds| {
        conclusion(invented(2, seeds, |index, seed| (0, down_for(seed * 1_000 + 100 - index as u64 * 100))))
    };
    assert!(shifted(8).contains("best   x=b\n") && shifted(8).contains("a is down longer"), "{}", shifted(8));
    assert!(shifted(7).contains("undecided") && shifted(7).contains("--seeds 8"), "{}", shifted(7));
    let mixed =
        conclusion(invented(2, 100, |index, seed| (0, down_for(1_000 + (seed + index as u64) % 2 * 500))));
    assert!(mixed.contains("a tie of a and b") && mixed.contains("within the noise of 100 seeds"), "{mixed}");
}

#[test]
fn a_large_difference_that_may_be_chance_is_no_tie() {
    let text = conclusion(invented(2, 8, |index, seed| {
        (0, RunCost { served: if index == 1 && seed < 4 { 65 } else { 79 }, ..down_for(1_000) })
    }));
    assert!(text.contains("undecided; so far x=a leads") && text.contains("use more"), "{text}");
}

#[test]
fn rows_that_end_at_different_times_have_no_best() {
    let (mut comparison, runs) = invented(2, 8, |index, _| (0, down_for(1_000 << index)));
    let early = rcsim_scenario::Span::from_nanos(1_000_000_000);
    comparison.variants[0].scenario.until = early;
    assert!(comparison.conclusion(&runs, 200).contains("unknown: the rows end at different times"));
    assert_eq!(comparison.to_json(&runs)["best"], serde_json::json!([]));
    comparison.until = Some(early);
    assert_eq!(comparison.to_json(&runs)["best"], serde_json::json!([0]));
}

#[test]
fn a_shorter_outage_does_not_win_by_losing_keys_or_by_hiding_losses() {
    let keys = |keys| Some(KeyCount::new(keys, 0));
    let against_safe_one = |change: &dyn Fn(&mut RunCost)| {
        conclusion(invented(2, 12, |index, seed| {
            let mut cost = RunCost { lost_data: keys(0), evicted: keys(0), ..down_for(1_000 << index) };
            if (index, seed) == (0, 0) {
                change(&mut cost);
            }
            (0, cost)
        }))
    };
    for (text, best) in [
        (against_safe_one(&|_| {}), "x=a\n"),
        (against_safe_one(&|cost| cost.lost_data = keys(9)), "x=b\n"),
        (against_safe_one(&|cost| cost.evicted = keys(9)), "x=b\n"),
        (against_safe_one(&|cost| cost.knows_losses = false), "unknown: a leads, but unlike b"),
    ] {
        assert!(text.contains(&format!("best   {best}")), "{text}");
    }
}

#[test]
fn the_conclusion_has_the_warnings_of_stored_runs() {
    let stuck = RunCost { warnings: [rcsim_report::verdict::WarningKind::Stuck].into(), ..down_for(1_000) };
    let text =
        conclusion(invented(2, 2, |_, _| (0, crate::stored::decode::<RunCost>(&stuck.to_json()).unwrap())));
    assert!(text.contains("with a, an application was stuck at the end in 2 of 2 runs"), "{text}");
}

#[test]
fn a_cache_does_not_win_by_serving_and_therefore_evicting_less() {
    for evicted in [[50, 100], [0, 100]] {
        let text = conclusion(invented(2, 12, |index, _| {
            (
                0,
                RunCost {
                    served: 50 << index,
                    evicted: Some(KeyCount::new(evicted[index], 0)),
                    ..down_for(1_000)
                },
            )
        }));
        assert!(text.contains("best   x=b\n"), "{text}");
    }
}

#[test]
fn an_outage_does_not_win_because_its_loss_is_yet_to_come() {
    let text = conclusion(invented(2, 12, |index, _| {
        (
            0,
            RunCost {
                stays_down: index == 0,
                lost_data: Some(KeyCount::new(index as u64, 0)),
                ..down_for(1_000)
            },
        )
    }));
    assert!(text.contains("best   unknown: a has lost less data than b so far"), "{text}");
}

#[test]
fn a_shorter_outage_does_not_win_while_more_lost_writes_are_in_doubt() {
    let losing_in = |runs: u64| {
        conclusion(invented(2, 12, |index, seed| match index {
            0 => (u64::from(seed < runs), down_for(1_000)),
            _ => (0, down_for(2_000)),
        }))
    };
    assert!(losing_in(12).contains("best   x=b\n"), "{}", losing_in(12));
    assert!(losing_in(5).contains("undecided; so far x=b leads"), "{}", losing_in(5));
    let rare = losing_in(1);
    assert!(
        rare.contains("best   x=a\n") && rare.contains("b loses fewer writes, but that is within"),
        "{rare}"
    );
}

#[test]
fn equal_combinations_rarely_get_a_winner() {
    let mut state = 1_u64;
    let mut draw = |below: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % below
    };
    let has_winner = |_: &u32| {
        let run = |_, _| {
            (draw(4) / 3 * draw(500), RunCost { served: 90 + draw(10), ..down_for(draw(100) * draw(100)) })
        };
        let (comparison, runs) = invented(3, 30, run);
        Choice::among(comparison.columns(&runs)).best < 3
    };
    let alarms = (0..400).filter(has_winner).count();
    assert!(alarms <= 20, "{alarms} of 400 is more than 5 %");
}

#[test]
fn losses_weigh_more_than_time_and_a_run_that_did_not_pass_more_than_both() {
    let text = conclusion(invented(3, 20, |index, seed| match index {
        0 => (0, RunCost { inconclusive: (seed == 3).then(|| "it stopped".to_owned()), ..down_for(0) }),
        1 => (5, down_for(1_000)),
        _ => (0, down_for(9_000)),
    }));
    for part in [
        "Passed in every run: c and b.",
        "best   x=c\n",
        "b loses more writes; a is inconclusive (it stopped) in 1 of 20 runs",
        "but    b is down less: 1s instead of 9s",
    ] {
        assert!(text.contains(part), "{part} is missing in {text}");
    }
    let failing = RunCost { problems: ["violates S1".to_owned()].into(), ..down_for(0) };
    let (comparison, runs) = invented(2, 20, |_, _| (0, failing.clone()));
    assert!(comparison.conclusion(&runs, 80).contains("best   none"));
    assert_eq!(comparison.to_json(&runs)["best"], serde_json::json!([]));
}

fn missing(cost: RunCost) -> RunCost {
    RunCost { problems: ["misses \"something\"".to_owned()].into(), ..cost }
}

#[test]
fn a_combination_does_not_win_by_staying_down_as_expected() {
    let against = |lost: u64| {
        invented(2, 9, |index, _| match index {
            0 => (0, RunCost { stays_down: true, ..down_for(9_000) }),
            _ => (lost, missing(down_for(1_000))),
        })
    };
    let (comparison, runs) = against(0);
    assert_eq!(comparison.to_json(&runs)["best"], serde_json::json!([]));
    let text = conclusion((comparison, runs));
    assert!(text.contains("best   unknown: the scenario may expect a failure, because b misses"), "{text}");
    // Expectations may well put lost writes before an outage.
    assert!(conclusion(against(5)).contains("best   x=a\n"));
}

#[test]
fn an_expected_failure_decides_nothing_unless_all_combinations_have_it() {
    let expecting = |other: RunCost| {
        let (mut comparison, runs) =
            invented(2, 9, |index, _| (0, if index == 0 { down_for(1_000) } else { other.clone() }));
        for variant in &mut comparison.variants {
            variant.scenario.expect = vec![Expectation::Finding("S11".to_owned())];
        }
        conclusion((comparison, runs))
    };
    let text = expecting(missing(down_for(2_000)));
    assert!(text.contains("best   unknown: the scenario expects a failure"), "{text}");
    assert!(expecting(down_for(2_000)).contains("best   x=a\n"));
}

#[test]
#[ignore = "slow"]
fn a_stall_and_a_crash_have_their_own_figures_and_riding_out_the_stall_wins() {
    let text = r#"{ "name": "x", "clients": [{ "name": "app", "rate": "5/s", "concurrency": 50 }], "until": "16s",
        "timeline": [{ "at": "1s", "pause": "n1", "for": "3s" }, { "at": "7s", "crash": "n2" }] }"#;
    let variant = |value: &str| {
        let scenario =
            rcsim_scenario::parse_with(text, "x", &rcsim_runner::vocabulary(), &[(TIMEOUT, value)]);
        Variant {
            values: vec![(TIMEOUT.to_owned(), value.to_owned())],
            scenario: scenario.expect("valid"),
            binaries: Vec::new(),
        }
    };
    let seeds = Seeds::new(1, 8).expect("some seeds");
    let variants = vec![variant("700ms"), variant("4s")];
    let comparison = Comparison { variants, seeds, until: None, known_weaknesses: KnownWeaknesses::Allow };
    let mut runs = Compared::new();
    let servers = [Servers::default(), Servers::default()];
    let ran = comparison.run(&servers, 1, 1, &false.into(), &Compared::new(), &mut |run, figures| {
        drop(runs.insert(run, figures))
    });
    assert!(
        ran.is_ok()
            && runs
                .values()
                .all(|run| crate::stored::decode::<RunFigures>(&run.to_json()).as_ref() == Some(run))
    );
    let object = comparison.to_json(&runs);
    let fault = |variant: usize, fault: usize| &object["variants"][variant]["faults"][fault];
    assert_eq!(
        (&fault(0, 0)["outcomes"]["needless-failover"], &fault(1, 0)["outcomes"]["ridden-out"]),
        (&8.into(), &8.into())
    );
    assert_eq!(fault(1, 0)["down_ms"]["max"], 3_000.0);
    assert!(fault(1, 1)["down_ms"]["p5"].as_f64() > Some(4_000.0), "{object}");
    let text = comparison.human(&runs, 80);
    assert!(
        text.contains("best   cluster-node-timeout=4s\n") && text.contains("but    700ms is down less"),
        "{text}"
    );
    assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
}

#[test]
fn percentiles_are_taken_by_nearest_rank() {
    let of = |count| Percentiles::of(1..=count).map(|it| [it.low, it.median, it.high]);
    assert_eq!([0, 1, 10, 100].map(of), [None, Some([1, 1, 1]), Some([1, 5, 10]), Some([5, 50, 95])]);
}

#[test]
fn without_figures_there_is_no_tie() {
    let (comparison, mut runs) = invented(2, 9, |_, _| (0, RunCost::default()));
    assert!(comparison.conclusion(&runs, usize::MAX).contains("best   unknown: neither"));
    for run in runs.values_mut() {
        run.cost = None;
    }
    let text = comparison.conclusion(&runs, usize::MAX);
    assert!(text.contains("with a new --out") && !text.contains("same figures"), "{text}");
    assert_eq!(comparison.to_json(&runs)["best"], serde_json::json!([]));
}

#[test]
fn the_cost_says_what_the_time_down_leaves_out() {
    let cost = RunCost { stays_down: true, has_degraded_links: true, ..down_for(7_000) };
    let text = conclusion(invented(2, 9, |_, _| (0, cost.clone())));
    assert!(text.contains("per run ≥ 7s down") && text.contains("note   slow or lossy links"), "{text}");
}

fn cost_of(cluster: &str, timeline: &str) -> RunCost {
    let text =
        format!(r#"{{ "name": "x", "cluster": {cluster}, "timeline": [{timeline}], "until": "10s" }}"#);
    let plan = rcsim_scenario::parse(&text, "x", &rcsim_runner::vocabulary())
        .unwrap_or_else(|errors| panic!("{errors}"));
    let options = rcsim_runner::Options::seeded(1);
    RunCost::of(&rcsim_runner::run(&plan, &options), &plan, &options)
}

#[test]
fn a_needless_failover_counts_once_however_the_stall_is_written() {
    let needless = |timeline: &str| {
        let cost = cost_of(r#"{ "settings": { "cluster-node-timeout": "1s" } }"#, timeline);
        cost.faults.iter().filter(|fault| fault.outcome == super::cost::FaultGrade::Needless).count()
    };
    let stall = r#"{ "at": "1s", "pause": "n1", "for": "5s" }"#;
    assert_eq!(needless(stall), 1);
    assert_eq!(needless(r#"{ "at": "1s", "pause": "n1" }, { "at": "6s", "resume": "n1" }"#), 1);
    assert_eq!(needless(&format!(r#"{stall}, {{ "at": "2s", "pause": "n6", "for": "10ms" }}"#)), 1);
    assert_eq!(needless(&format!(r#"{stall}, {{ "at": "2s", "crash": "n6" }}"#)), 0);
    assert_eq!(needless(r#"{ "at": "1s", "pause": "n1" }"#), 0);
}

#[test]
fn slots_that_are_never_served_are_not_up() {
    let cluster = r#"{ "masters": 1, "replicas": 0, "formed": false, "settings": { "cluster-require-full-coverage": "no" } }"#;
    let some =
        r#"{ "at": "1s", "command": { "node": "n1", "argv": ["CLUSTER", "ADDSLOTSRANGE", "0", "100"] } }"#;
    let cost = cost_of(cluster, some);
    assert_eq!((cost.down_us, cost.stays_down), (None, true));
    assert_eq!(cost_of(cluster, "").down_us, None);
}

#[test]
fn drawn_scenarios_last_as_long_as_the_longest_of_their_seed() {
    let variant = |timeout: &str| {
        let text = r#"{ "name": "x", "nemesis": { "faults": "everything" } }"#;
        let set = [("cluster.settings.cluster-node-timeout", timeout)];
        let scenario = rcsim_scenario::parse_with(text, "x", &rcsim_runner::vocabulary(), &set).unwrap();
        Variant { values: Vec::new(), scenario, binaries: Vec::new() }
    };
    let variants = vec![variant("1s"), variant("9s")];
    let seeds = Seeds::new(1, 1).unwrap();
    let comparison = Comparison { variants, seeds, until: None, known_weaknesses: KnownWeaknesses::Allow };
    let [short, long] = [0, 1].map(|index| rcsim_runner::plan(&comparison.variants[index].scenario, 1).until);
    assert!(short < long);
    let extension = comparison.extension(&comparison.variants[0], 1, &Servers::default()).unwrap();
    assert_eq!(extension, Some((long, rcsim_scenario::RunEnd::Judged)));
}
