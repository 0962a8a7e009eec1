//! Tests of whole gates without binaries: with invented results, and with the model that lacks a safeguard.

mod blind_spots;
mod small_pairs;
mod wording;

use std::borrow::Cow;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use rcsim_engine::Streams;
use rcsim_observe::{FindingKind, Verdict};
use rcsim_protocol::{Rule, RuleSet};
use rcsim_report::checks::annotations;
use rcsim_report::{Interest, Plain};
use rcsim_runner::{Servers, Transcript};

use rcsim_scenario::Scenario;

use super::builds::{Bench, Run};
use super::mark::Kind;
use super::shown::Shown;
use super::*;
use crate::ablation::without;
use crate::outcome::{GroupedFinding, Weight};
use crate::signature::{Cause, Signature};
use crate::{RunConclusion, SeedResult, Seeds, SweepDefinition, SweepStop, testing};

/// What a side shows with the plan of one seed, run with another.
type Shows = dyn Fn(Side, u64, u64) -> Shown + Sync;

/// Invented results.
struct Invented<'a> {
    shows: &'a Shows,
    runs: AtomicU64,
    model: Servers,
}

impl Bench for Invented<'_> {
    fn setup<'a>(&'a self, _: Side, _: &'a Scenario) -> (Cow<'a, Scenario>, &'a Servers) {
        (Cow::Owned(parse(r#"{ "name": "short", "until": "1ms" }"#)), &self.model)
    }

    fn run(
        &self,
        side: Side,
        plan: &Scenario,
        seed: u64,
        _: Option<&Transcript>,
        _: &dyn Fn() -> bool,
    ) -> Option<Run> {
        self.runs.fetch_add(1, Ordering::Relaxed);
        let mut result = SeedResult::empty(seed, RunConclusion::Judged(Verdict::Passed));
        result.judgement = Some(Default::default());
        Some(((self.shows)(side, plan.seed?, seed), result, None))
    }
}

fn parse(text: &str) -> Scenario {
    rcsim_scenario::parse(text, "test", &rcsim_runner::vocabulary()).expect("a valid scenario")
}

fn definition(seeds: u64) -> SweepDefinition {
    let binaries = vec![testing::binary_record('a')];
    let baseline = vec![testing::binary_record('b')];
    let seeds = Seeds::new(1, seeds).expect("some seeds");
    SweepDefinition { seeds, binaries, baseline, ..testing::swept(&[1]).0 }
}

fn gate_of(definition: &SweepDefinition) -> Gate {
    Gate { sweep: definition.sweep().expect("enough seeds"), stops_at_first: false, shrink_runs: 0 }
}

static NEVER: AtomicBool = AtomicBool::new(false);
static ONE_JOB: Control<'static> = Control { jobs: 1, budget: None, interrupted: &NEVER };

/// The results, and the number of runs.
fn try_run(
    gate: &Gate,
    control: &Control<'_>,
    folder: Option<&mut Folder>,
    shows: &Shows,
) -> Result<(Gated, u64), GateError> {
    let bench = Invented { shows, runs: AtomicU64::new(0), model: Servers::default() };
    let gated = schedule::run(gate, &bench, control, folder, &mut |_, _| ())?;
    Ok((gated, bench.runs.into_inner()))
}

fn run(seeds: u64, shows: &Shows) -> (Conclusion, u64) {
    let (gated, runs) = try_run(&gate_of(&definition(seeds)), &ONE_JOB, None, shows).expect("it runs");
    (gated.conclusion, runs)
}

#[test]
fn a_gate_with_any_number_of_seeds_ends_with_its_budget() {
    let control = Control { budget: Some(std::time::Duration::ZERO), ..ONE_JOB };
    let gate = gate_of(&definition(u64::MAX));
    let (gated, runs) = try_run(&gate, &control, None, &|_, _, _| Shown::default()).expect("it runs");
    assert_eq!((gated.swept.stop, runs), (SweepStop::Budget, 0));
}

/// The verdict and the changes.
fn told(conclusion: &Conclusion) -> String {
    let changes =
        conclusion.changes.iter().map(|it| format!("; {} {} in {}", it.kind.word(), it.mark, it.seed));
    conclusion.ended.name().to_owned() + &changes.collect::<String>()
}

fn report_of<'a>(definition: &'a SweepDefinition, gated: &'a Gated) -> GateReport<'a> {
    GateReport {
        definition,
        gated,
        of_change: &|_, _| String::new(),
        of_seed: &|_, _| String::new(),
        has_files: false,
        again: String::new(),
    }
}

const CRASH: (Kind, &str) = (Kind::Crash, "S21: crash");
const WEAKNESS: (Kind, &str) = (Kind::Weakness, "L4 as EL-05");
const LOSS: (Kind, &str) = (Kind::Loss, "forced-failover");

fn showing(marks: &[((Kind, &str), bool)]) -> Shown {
    let shown = marks.iter().filter(|(_, is_shown)| *is_shown);
    let marks = shown.map(|((kind, name), _)| (Mark::new(*kind, name), String::new())).collect();
    Shown { marks, ..Shown::default() }
}

/// True in about `percent` of the runs, independently on each side.
fn by_chance(percent: u32, side: Side, plan: u64, seed: u64) -> bool {
    Streams::new(seed).stream(side.word(), &[&plan.to_string()]).chance(percent, 100)
}

/// A patch that only reshuffles timing, with marks in a third of the plans.
fn reshuffled(side: Side, plan: u64, seed: u64) -> Shown {
    let is_hit = by_chance([10, 50, 90][plan as usize / 6 % 3], side, plan, seed);
    showing(&[(WEAKNESS, plan.is_multiple_of(6) && is_hit), (LOSS, plan % 6 == 1 && is_hit)])
}

/// The same, but the patch also crashes in every fiftieth plan, and cures a finding in plan 9.
fn mixed(side: Side, plan: u64, seed: u64) -> Shown {
    let mut shown = reshuffled(side, plan, seed);
    let crashes = side == Side::Patched && plan % 50 == 20;
    let is_cured = side == Side::Base && plan == 9;
    shown.marks.extend(showing(&[(CRASH, crashes), ((Kind::Finding, "S8: epoch"), is_cured)]).marks);
    shown
}

const MIXED: &str = "violated; regression S21: crash in 20; cure S8: epoch in 9";

#[test]
fn a_patch_that_changes_nothing_is_not_blamed_however_red_the_base_is() {
    let (conclusion, runs) = run(20, &|_, plan, _| showing(&[(CRASH, plan % 2 == 0), (LOSS, true)]));
    assert_eq!((told(&conclusion).as_str(), conclusion.failing_on_both, runs), ("vacuous", 10, 40));
}

#[test]
fn a_gate_does_not_pass_on_runs_without_a_verdict() {
    const UNFINISHED: (Kind, &str) = (Kind::Inconclusive, "unknown");
    assert_eq!(told(&run(9, &|_, plan, _| showing(&[(UNFINISHED, plan > 4)])).0), "unknown");
    assert_eq!(told(&run(9, &|_, plan, _| showing(&[(UNFINISHED, plan > 5)])).0), "vacuous");
    for rare in [UNFINISHED, (Kind::Weakness, "S21 as X-50")] {
        let once = move |side, plan, seed| showing(&[(rare, (side, plan, seed) == (Side::Patched, 3, 3))]);
        assert!(told(&run(9, &once).0).starts_with("unknown; unconfirmed"), "{rare:?}");
    }
}

#[test]
fn a_wrong_reply_that_the_base_shares_hides_no_other() {
    let shown = |second: &str| {
        let echo = |word| {
            format!(
                r#"{{ "at": "1ms", "command": {{ "node": "n1", "argv": ["ECHO", "{word}"] }}, "reply": "a" }}"#
            )
        };
        let plan = parse(&format!(
            r#"{{ "name": "x", "until": "9ms", "timeline": [{}, {}] }}"#,
            echo("b"),
            echo(second)
        ));
        let model = Builds { patched: Servers::default(), base: Servers::default() };
        model.shown(Side::Base, &plan, 1, &|| true).expect("it runs")
    };
    let suspects = Pair::new(shown("b"), shown("a")).suspects(Side::Patched);
    assert_eq!(Vec::from_iter(suspects.iter().map(Mark::short_name)), ["expect-reply/command-2"]);
}

/// A run that violates S12 this often, always in the same words.
fn violating(times: u64) -> Shown {
    let signature = Signature { id: "S12".to_owned(), cause: Cause::Case("stray keys".to_owned()) };
    let weight = Weight::Counts;
    let kind = FindingKind::Safety;
    let found =
        GroupedFinding { signature, weight, kind, times, at_ns: 0, example: String::new(), shortfall: None };
    let empty = SeedResult::empty(1, RunConclusion::Judged(Verdict::Violated));
    let result = SeedResult { findings: Vec::from_iter((times > 0).then_some(found)), ..empty };
    Shown::default().with_result(&result, &Scenario::named("x"))
}

#[test]
fn a_violation_that_the_base_shares_hides_no_second_one() {
    for (patched, base, expected) in [
        (2, 1, "violated; regression S12/2: violated 2 times or more in one run in 1"),
        (3, 2, "violated; regression S12/3: violated 3 times or more in one run in 1"),
        (3, 0, "violated; regression S12: stray keys in 1"),
        (2, 2, "vacuous"),
    ] {
        let shows = move |side, _, _| violating(if side == Side::Patched { patched } else { base });
        assert_eq!(told(&run(1, &shows).0), expected);
    }
    let rare_on_both = |side, plan, seed| match (side, plan, seed) {
        (Side::Patched, 1, 1) => violating(3),
        (Side::Base, 2, 2) => violating(1),
        _ => violating(0),
    };
    assert_eq!(told(&run(2, &rare_on_both).0), "passed");
}

#[test]
fn an_annotation_names_the_invariant_and_a_junit_test_keeps_its_signature() {
    let shows = |side, _, _| showing(&[((Kind::Finding, "S14: N has #"), side == Side::Patched)]);
    let definition = definition(1);
    let (gated, _) = try_run(&gate_of(&definition), &ONE_JOB, None, &shows).expect("it runs");
    let checks = report_of(&definition, &gated).checks(None);
    assert!(
        annotations(&checks)
            .starts_with("::error title=regression%3A S14 (\"replication prefix\" was violated)::")
    );
    assert!(checks.iter().any(|check| check.name == "S14: N has #"));
}

/// Invented results, but the pair of this seed is aborted, as one that hangs until the time is up.
struct Aborting<'a>(u64, Invented<'a>);

impl Bench for Aborting<'_> {
    fn setup<'a>(&'a self, side: Side, plan: &'a Scenario) -> (Cow<'a, Scenario>, &'a Servers) {
        self.1.setup(side, plan)
    }

    fn run(
        &self,
        side: Side,
        plan: &Scenario,
        seed: u64,
        _: Option<&Transcript>,
        go_on: &dyn Fn() -> bool,
    ) -> Option<Run> {
        self.1.run(side, plan, seed, None, go_on).filter(|_| plan.seed != Some(self.0))
    }
}

#[test]
fn a_gate_with_a_missing_pair_does_not_pass() {
    // Seed 7 would need a trial, which no pair after a missing one gets.
    let loses: &Shows = &|side, plan, _| showing(&[(LOSS, side == Side::Patched && plan == 7)]);
    let nothing: &Shows = &|_, _, _| Shown::default();
    for (missing, shows, expected) in
        [(5, loses, "unknown"), (9, nothing, "unknown"), (10, nothing, "vacuous")]
    {
        let bench = Aborting(missing, Invented { shows, runs: AtomicU64::new(0), model: Servers::default() });
        let gated = schedule::run(&gate_of(&definition(9)), &bench, &ONE_JOB, None, &mut |_, _| ());
        assert_eq!(told(&gated.expect("it runs").conclusion), expected, "{missing}");
    }
}

#[test]
fn reshuffled_timing_passes_and_spends_most_runs_on_new_seeds() {
    let (conclusion, runs) = run(600, &reshuffled);
    assert_eq!(told(&conclusion), "passed");
    assert!(conclusion.trials > 10 && runs < 1_200 * 5 / 4, "{} trials, {runs} runs", conclusion.trials);
}

#[test]
fn each_kind_of_mark_is_a_regression_with_the_patch_and_a_cure_without_and_is_confirmed_once() {
    for mark in [CRASH, WEAKNESS, LOSS, (Kind::Unjudged, "S10"), (Kind::Exemption, "silent-owner")] {
        let name = Mark::new(mark.0, mark.1);
        for (owner, expected) in [(Side::Patched, "violated; regression"), (Side::Base, "passed; cure")] {
            let (conclusion, runs) =
                run(30, &move |side, plan, _| showing(&[(mark, side == owner && plan % 7 == 0)]));
            assert_eq!(told(&conclusion), format!("{expected} {name} in 7"));
            assert_eq!(runs, 60 + if name.is_grave() { 22 } else { 36 });
        }
    }
}

#[test]
fn a_weakness_that_other_plans_show_on_both_builds_is_still_new_in_its_own_plan() {
    let shows =
        |side, plan, _| showing(&[(WEAKNESS, plan % 3 == 0 || (side == Side::Patched && plan == 20))]);
    assert_eq!(told(&run(30, &shows).0), "violated; regression L4 as EL-05 in 20");
}

#[test]
fn a_loss_that_no_single_plan_confirms_is_found_by_its_frequency() {
    let shows = |side, plan, seed| {
        showing(&[(LOSS, by_chance(if side == Side::Patched { 12 } else { 3 }, side, plan, seed))])
    };
    let (conclusion, _) = run(500, &shows);
    assert!(matches!(
        conclusion.changes[..],
        [Change { kind: ChangeKind::Regression, basis: Basis::Sweep(_), .. }]
    ));
}

#[test]
fn only_a_much_longer_outage_is_a_regression() {
    // Invented runs have no transcripts that could differ, so without a regression the patch is not exercised.
    for (patched_ms, verdict) in
        [(5_400, Verdict::Vacuous), (5_600, Verdict::Violated), (u64::MAX, Verdict::Violated)]
    {
        let outage_us =
            move |side| if side == Side::Patched { patched_ms } else { 3_000 }.saturating_mul(1_000);
        let (conclusion, _) =
            run(1, &move |side, _, _| Shown { outage_us: outage_us(side), ..Shown::default() });
        assert_eq!(conclusion.ended, RunConclusion::Judged(verdict), "{patched_ms}");
    }
}

fn with_setbacks(counts: &[(&str, u64)]) -> Shown {
    Shown {
        setbacks: counts.iter().map(|(name, count)| ((*name).into(), *count)).collect(),
        ..Shown::default()
    }
}

#[test]
fn one_more_full_sync_is_a_regression_but_lost_writes_need_a_margin() {
    for (name, patched, base, expected) in [
        ("full syncs", 3, 2, "violated; regression more full syncs in 1"),
        ("full syncs", 2, 3, "passed; cure more full syncs in 1"),
        ("lost writes", 40, 20, "passed"),
        ("lost writes", 41, 20, "violated; regression more lost writes in 1"),
    ] {
        let count = move |side| if side == Side::Patched { patched } else { base };
        assert_eq!(told(&run(1, &move |side, _, _| with_setbacks(&[(name, count(side))])).0), expected);
    }
}

#[test]
fn a_setback_that_may_be_the_price_of_a_shorter_outage_or_a_saved_write_is_no_regression() {
    let cut_short = showing(&[((Kind::Inconclusive, "unknown"), true)]);
    for base in [Shown { outage_us: u64::MAX, ..Shown::default() }, showing(&[(LOSS, true)]), cut_short] {
        // The excuse reaches neither a crash in the same run, nor the same setback in another plan.
        for (crashes, plans, regressions) in [(false, 1, 0), (true, 1, 1), (false, 2, 1)] {
            let marks = showing(&[(CRASH, crashes)]).marks;
            let base = base.clone();
            let shows = move |side, plan: u64, _| match side {
                Side::Patched => Shown { marks: marks.clone(), ..with_setbacks(&[("full syncs", 1)]) },
                Side::Base if plan == 1 => base.clone(),
                Side::Base => Shown::default(),
            };
            assert_eq!(run(plans, &shows).0.of_kind(ChangeKind::Regression).count(), regressions);
        }
    }
}

#[test]
fn a_confirmed_setback_does_not_hide_a_loss() {
    let (conclusion, _) = run(2, &|side, plan, _| match side {
        Side::Patched => {
            Shown { marks: showing(&[(LOSS, plan == 2)]).marks, ..with_setbacks(&[("full syncs", 1)]) }
        }
        Side::Base => Shown::default(),
    });
    let expected = "violated; regression more full syncs in 1; regression lost writes (forced-failover) in 2";
    assert_eq!(told(&conclusion), expected);
}

#[test]
fn setbacks_that_vary_by_chance_pass_and_cost_few_trials() {
    let (conclusion, runs) = run(300, &|side, plan, seed| {
        with_setbacks(&[("full syncs", u64::from(by_chance(50, side, plan, seed)))])
    });
    assert_eq!(told(&conclusion), "passed");
    assert!(runs < 700, "{runs} runs for 300 pairs");
}

#[test]
fn a_patch_that_changes_no_run_is_not_exercised_unless_that_is_required() {
    for (requires_judged, requires_same, verdict) in [
        (false, false, "verdict: not exercised (exit code 5)"),
        (false, true, "verdict: passed (exit code 0): no difference"),
        (true, false, "verdict: not exercised (exit code 5)"),
        (true, true, "verdict: passed (exit code 0): no difference"),
    ] {
        let definition = SweepDefinition { requires_judged, requires_same, ..definition(2) };
        let gated = try_run(&gate_of(&definition), &ONE_JOB, None, &|_, _, _| Shown::default());
        let line = report_of(&definition, &gated.expect("it runs").0).verdict_line(&Plain);
        assert!(line.starts_with(verdict), "{line}");
    }
}

#[test]
fn a_rare_crash_is_pursued_and_never_passes_unless_the_base_has_it_too() {
    let crashing = |is_hit: fn(Side, u64, u64) -> bool| {
        told(&run(9, &move |side, plan, seed| showing(&[(CRASH, is_hit(side, plan, seed))])).0)
    };
    let in_one_of_ten = crashing(|side, plan, seed| (side, plan, seed % 10) == (Side::Patched, 5, 5));
    assert_eq!(in_one_of_ten, "violated; regression S21: crash in 5");
    assert_eq!(
        crashing(|side, plan, seed| (side, plan, seed) == (Side::Patched, 5, 5)),
        "unknown; unconfirmed S21: crash in 5"
    );
    assert_eq!(
        crashing(|side, plan, seed| plan == 5 && seed == if side == Side::Patched { 5 } else { 25 }),
        "passed"
    );
    assert_eq!(
        crashing(|side, plan, seed| plan == seed && seed == if side == Side::Patched { 5 } else { 8 }),
        "passed"
    );
}

#[test]
fn a_crash_that_only_a_trial_comes_across_is_reported_with_its_seed() {
    let shows = |side, plan, seed| {
        let is_it = side == Side::Patched && plan == 2;
        showing(&[(LOSS, is_it && seed == 2), (CRASH, is_it && seed == 4)])
    };
    let (conclusion, _) = run(3, &shows);
    assert_eq!(
        (told(&conclusion).as_str(), conclusion.changes[0].run_seed),
        ("unknown; unconfirmed S21: crash in 2", 4)
    );
}

#[test]
fn what_a_crash_prevents_is_neither_cured_nor_added() {
    for (crashing, expected) in [(Side::Patched, "violated; regression"), (Side::Base, "passed; cure")] {
        let shows = move |side, _, _| showing(&[(CRASH, side == crashing), (LOSS, side != crashing)]);
        assert_eq!(told(&run(30, &shows).0), format!("{expected} S21: crash in 1"));
    }
    let behind_a_shared_crash = |side, _, _| showing(&[(CRASH, true), (LOSS, side == Side::Patched)]);
    assert_eq!(
        told(&run(1, &behind_a_shared_crash).0),
        "violated; regression lost writes (forced-failover) in 1"
    );
}

#[test]
fn a_finding_that_is_no_longer_judged_is_not_cured() {
    let shows = |side, _, _| {
        showing(&[(WEAKNESS, side == Side::Base), ((Kind::Unjudged, "L4"), side == Side::Patched)])
    };
    assert_eq!(told(&run(30, &shows).0), "violated; regression L4 not judged in 1");
}

#[test]
fn a_build_that_cannot_run_never_passes_for_the_patch() {
    let failing = |owner, seeds: fn(u64) -> bool| {
        let shows = move |side, plan, _| Shown {
            error: (side == owner && seeds(plan)).then(|| "no".to_owned()),
            ..Shown::default()
        };
        try_run(&gate_of(&definition(50)), &ONE_JOB, None, &shows).map(|(gated, _)| told(&gated.conclusion))
    };
    assert_eq!(failing(Side::Patched, |seed| seed == 7).as_deref(), Ok("unknown"));
    assert_eq!(failing(Side::Base, |seed| seed == 7).as_deref(), Ok("vacuous"));
    for side in Side::BOTH {
        assert_eq!(
            failing(side, |seed| seed < 4),
            Err(GateError::CannotRun { seed: 1, side, error: "no".to_owned() })
        );
    }
}

#[test]
fn a_gate_without_a_pair_does_not_pass_and_one_can_stop_at_its_first_regression() {
    let gate = gate_of(&definition(100));
    let no_time = Control { budget: Some(Duration::ZERO), ..ONE_JOB };
    assert_eq!(told(&try_run(&gate, &no_time, None, &mixed).expect("it runs").0.conclusion), "unknown");
    let (gated, _) =
        try_run(&Gate { stops_at_first: true, ..gate }, &ONE_JOB, None, &mixed).expect("it runs");
    assert_eq!(
        (told(&gated.conclusion).as_str(), gated.conclusion.compared),
        ("violated; regression S21: crash in 20", 20)
    );
}

#[test]
fn the_number_of_jobs_changes_nothing() {
    let with = |jobs| {
        let ran = try_run(&gate_of(&definition(200)), &Control { jobs, ..ONE_JOB }, None, &mixed);
        ran.expect("it runs").0.conclusion
    };
    assert_eq!(told(&with(1)), MIXED);
    assert_eq!(with(1), with(7));
}

/// A scenario's file leaves out what has its default value.
fn as_stored(mut conclusion: Conclusion) -> Conclusion {
    for reproducer in conclusion.changes.iter_mut().filter_map(|change| change.reproducer.as_mut()) {
        reproducer.scenario = parse(&reproducer.scenario.to_json());
    }
    conclusion
}

/// A folder that is removed at the end of the test.
struct Scratch(PathBuf);

impl Scratch {
    fn new(name: &str) -> Scratch {
        Scratch(std::env::temp_dir().join(format!("rcsim-gate-{name}-{}", std::process::id())))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        drop(std::fs::remove_dir_all(&self.0));
    }
}

#[test]
fn an_interrupted_gate_is_undecided_and_resumes_to_the_same_conclusion() {
    static STOP: AtomicBool = AtomicBool::new(false);
    let scratch = Scratch::new("resume");
    let definition = definition(80);
    let stopping = |side, plan, seed| {
        STOP.fetch_or((plan, seed) == (20, 25), Ordering::Relaxed);
        mixed(side, plan, seed)
    };
    let gate = gate_of(&definition);
    let control = Control { interrupted: &STOP, ..ONE_JOB };
    let mut folder = Folder::create(&scratch.0, &definition).expect("a new folder");
    let (gated, _) = try_run(&gate, &control, Some(&mut folder), &stopping).expect("it runs");
    assert_eq!((gated.swept.stop, gated.conclusion.ended.name()), (SweepStop::Interrupted, "unknown"));
    drop(folder);
    for is_complete in [false, true] {
        let (mut folder, _) = Folder::open(&scratch.0, None).expect("the folder opens");
        let (gated, runs) = try_run(&gate, &ONE_JOB, Some(&mut folder), &mixed).expect("it runs");
        assert_eq!((as_stored(gated.conclusion), runs == 0), (as_stored(run(80, &mixed).0), is_complete));
    }
}

#[test]
fn merged_shards_have_the_changes_of_the_whole_and_a_missing_shard_does_not_pass() {
    let scratch = Scratch::new("merge");
    let merged = |name: &str, shards: &[&str], shows: &Shows| {
        let part = |shard: &&str| {
            let definition = SweepDefinition { shard: shard.parse().ok(), ..definition(100) };
            let path = scratch.0.join(format!("{name}-{}", &shard[..1]));
            let mut folder = Folder::create(&path, &definition).expect("a new folder");
            try_run(&gate_of(&definition), &ONE_JOB, Some(&mut folder), shows).expect("it runs");
            path
        };
        let parts: Vec<PathBuf> = shards.iter().map(part).collect();
        let (mut whole, _, swept) =
            crate::merge(&parts, &scratch.0.join(name)).expect("they belong together");
        merge(&parts, &mut whole, swept).expect("they are gates")
    };
    assert_eq!(told(&merged("mixed", &["2/2", "1/2"], &mixed).conclusion), MIXED);
    assert_eq!(told(&merged("all", &["1/2", "2/2"], &reshuffled).conclusion), "passed");
    let half = merged("half", &["1/2"], &reshuffled);
    assert_eq!(told(&half.conclusion), "unknown");
    let verdict = report_of(&definition(100), &half).verdict_line(&Plain);
    assert!(verdict.contains("a shard is missing or unfinished, so the merge lacks 50 seeds"), "{verdict}");
}

/// The model, whose patch switches a safeguard off.
struct WithoutRule(Rule, Servers);

impl Bench for WithoutRule {
    fn setup<'a>(&'a self, side: Side, plan: &'a Scenario) -> (Cow<'a, Scenario>, &'a Servers) {
        let rules = if side == Side::Patched { RuleSet::from_iter([self.0]) } else { RuleSet::NONE };
        (Cow::Owned(without(plan, rules)), &self.1)
    }
}

/// The master n1 is down and one voter is cut off, so only a replica that needs no majority takes over. The replies
/// depend on each other, so that a shrunk scenario with a stale one would fail on the base.
#[test]
#[ignore = "slow"]
fn a_missing_safeguard_is_confirmed_and_shrunk_to_a_scenario_that_the_base_passes() {
    let scenario = parse(
        r#"{ "name": "one vote", "cluster": { "settings": { "cluster-node-timeout": "500ms" } }, "until": "4s", "timeline": [
            { "at": "100ms", "command": { "node": "n1", "argv": ["INCR", "b"] }, "reply": "1" },
            { "at": "200ms", "command": { "node": "n1", "argv": ["INCR", "b"] }, "reply": "2" },
            { "at": "500ms", "crash": "n1" },
            { "at": "500ms", "partition": [["n4"], ["n3"]] }
        ] }"#,
    );
    let definition = SweepDefinition { scenario, ..definition(1) };
    let gate = Gate { shrink_runs: 25, ..gate_of(&definition) };
    let bench = WithoutRule(Rule::MajorityElects, Servers::default());
    let gated = schedule::run(&gate, &bench, &ONE_JOB, None, &mut |_, _| ()).expect("the model runs");
    let of_change = &|_: &Change, side: Side| format!("run {}", side.word());
    let of_seed = &|_, _| String::new();
    let report = GateReport {
        definition: &definition,
        gated: &gated,
        of_change,
        of_seed,
        has_files: true,
        again: String::new(),
    };
    let text = report.human(Some(Interest::Story), &Plain);
    for told in [
        "regression 1: S4: ",
        "11 of 11 runs with the patch, 0 with the base",
        "the runs diverge at",
        "\n  run base\n",
    ] {
        assert!(text.contains(told), "{told:?} is in\n{text}");
    }
    assert_eq!((&report.to_json()["exit"], report.checks(None)[0].failure.is_some()), (&1.into(), true));
    let small = gated.conclusion.changes[0].scenario().expect("it was shrunk").clone();
    assert!(small.timeline.len() <= 2, "{text}");
    let pair = bench.pair(&small, small.seed.expect("it has a seed"), &|| true).expect("it is not aborted");
    assert_eq!(Side::BOTH.map(|side| pair.of(side).grave_marks().next().is_some()), [true, false]);
}
