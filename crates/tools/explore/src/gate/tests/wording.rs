//! Nothing depends on the text of a finding, and the keys in stored folders keep their spelling.

use rcsim_explain::{Explanation, ExplanationRequest};
use rcsim_observe::{BinaryReport, Summary};
use rcsim_report::verdict::VerdictText;
use rcsim_report::{Plain, case_of};
use rcsim_runner::{Keep, Options};
use rcsim_scenario::Scenario;

use crate::compare::RunFigures;
use crate::coverage::Coverage;
use crate::gate::setbacks;
use crate::gate::shown::Shown;
use crate::{SeedResult, signatures};

/// Paragraphs of a safeguard and the signatures of its scenario without it, as release 0.3 stored them. Never renew them.
const STORED: &str = include_str!("stored_signatures.txt");

fn run(name: &str, set: &[(&str, &str)]) -> (Scenario, Summary) {
    let path = format!("{}/../../../scenarios/{name}.json", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(path).expect("the scenario exists");
    let (scenario, errors) = rcsim_scenario::check(&text, name, &rcsim_runner::vocabulary(), set);
    let scenario = scenario.unwrap_or_else(|| panic!("{errors}"));
    let options = Options { keep: Keep::All, ..Options::seeded(scenario.seed.unwrap_or(1)) };
    let summary = rcsim_runner::run(&scenario, &options);
    (scenario, summary)
}

/// The groups, marks, verdict and explanations of a run, without the texts that they quote.
fn conclusions(scenario: &Scenario, run: &Summary) -> Vec<String> {
    let result = SeedResult::of(scenario, &Options::seeded(run.seed), run, Coverage::default());
    let shown = Shown::of_summary(run, &BinaryReport::default(), scenario).with_result(&result, scenario);
    let mut all = vec![format!("{:?}", VerdictText::of(run)), format!("{:?}", shown.marks.keys())];
    all.extend(result.findings.iter().map(|it| format!("{} {:?} {}", it.signature, it.weight, it.times)));
    for finding in &run.findings {
        let explanation = Explanation::of(run, ExplanationRequest::Finding(finding)).human(true, &Plain);
        all.extend([case_of(run, finding), explanation.replace(&finding.text, "")]);
    }
    all
}

fn assert_wording_is_irrelevant(scenario: &Scenario, run: &Summary) {
    // One wording would join all groups, and the other would split them.
    for step in [0, 1] {
        let mut reworded = run.clone();
        for (index, finding) in reworded.findings.iter_mut().enumerate() {
            finding.text = format!("Oh no{}!", "o".repeat(index * step));
        }
        assert_eq!(conclusions(scenario, &reworded), conclusions(scenario, run), "{}", run.scenario);
    }
}

#[test]
#[ignore = "slow"]
fn failing_runs_have_their_stored_signatures_in_any_wording() {
    for paragraph in STORED.split("\n\n") {
        let (rule, stored) = paragraph.split_once('\n').expect("a safeguard has signatures");
        let (scenario, run) = run(&format!("rules/{rule}"), &[("cluster.without", &format!("[{rule:?}]"))]);
        let unexplained = signatures(&run).into_iter().filter(|it| it.weakness().is_none());
        assert_eq!(Vec::from_iter(unexplained.map(|it| it.to_string())), Vec::from_iter(stored.lines()));
        assert_wording_is_irrelevant(&scenario, &run);
    }
}

#[test]
#[ignore = "slow"]
fn the_place_of_a_crash_and_the_slot_of_a_difference_do_not_come_from_the_wording() {
    for (name, id) in
        [("X-30-setslot-in-a-transaction", "S21"), ("X-12-keys-deleted-behind-the-stream", "S14")]
    {
        let (scenario, mut run) = run(&format!("regressions/{name}"), &[]);
        let finding = run.findings.iter().find(|it| it.id == id).expect("the scenario shows it");
        assert!(finding.facts.crash.is_some() || finding.facts.slot.is_some());
        assert!(signatures(&run).iter().any(|it| it.to_string() == format!("{id} as {}", &name[..4])));
        assert_wording_is_irrelevant(&scenario, &run);
        // Only findings without a known cause need these facts.
        run.findings.iter_mut().for_each(|it| (it.known_as, it.attribution) = (None, None));
        assert_wording_is_irrelevant(&scenario, &run);
    }
}

#[test]
fn setbacks_keep_their_stored_keys() {
    let scenario = super::parse(r#"{ "name": "short", "until": "1ms" }"#);
    let run = rcsim_runner::run(&scenario, &Options::seeded(1));
    let report = BinaryReport::default();
    let counts = setbacks::counts(&run, &RunFigures::of(&run, &report), &report);
    for key in include_str!("stored_setbacks.txt").lines() {
        assert!(counts.iter().any(|(own, _)| own.key() == key), "stored gates count {key:?}");
    }
}
