//! Explains why a rule exists: a small scenario in which something breaks without it, compared with the same seed
//! with the rule.

use rcsim_observe::Summary;
use rcsim_protocol::RuleSet;
use rcsim_report::escape::in_line;
use rcsim_report::{Interest, Plain, narrate, narration};
use rcsim_runner::{KnownWeaknesses, Servers};

use super::{BrokenSeed, RuleTrial, with, without};
use crate::difference::part;
use crate::{ScenarioSize, Shrink, Shrunk};

/// Maximum number of runs for shrinking the scenario.
const RUNS: u64 = 300;
/// Number of lines that are shown for each run, from the first difference on.
const LINES: usize = 12;

/// Shrinks the scenario in which something broke. `None` if it was aborted.
pub fn shrink(
    rules: RuleSet,
    trial: &RuleTrial,
    broken: &BrokenSeed,
    go_on: &dyn Fn() -> bool,
    progress: &mut dyn FnMut(ScenarioSize, u64),
) -> Option<Shrunk> {
    let mut scenario = without(&trial.scenario, rules);
    scenario.seed = Some(broken.seed);
    let signature = broken.findings[0].signature.clone();
    let shrink = Shrink {
        signature,
        known_weaknesses: KnownWeaknesses::Allow,
        runs: RUNS,
        due_to: rules,
        servers: Servers::default(),
        keeps_mechanism: false,
    };
    shrink.run(&scenario, go_on, progress)
}

/// Describes what happens in a small scenario without the rules, and with them.
pub fn tell(rules: RuleSet, shrunk: &Shrunk) -> String {
    let faithful = with(&shrunk.scenario, rules);
    let seed = faithful.seed.unwrap_or(1);
    let model = Servers::default();
    let parted = part([(&without(&faithful, rules), seed, &model), (&faithful, seed, &model)])
        .expect("the model runs every scenario");
    let [unsafe_run, faithful_run] = &parted.runs;
    let them = if rules.iter().count() == 1 { "the safeguard" } else { "the safeguards" };
    let found = &shrunk.found;
    let mut text =
        format!("Without {them}, {} is violated: {}\n", found.signature.id, in_line(&found.example));
    let finding = unsafe_run.findings.iter().find(|finding| finding.id == found.signature.id);
    if let Some(finding) = finding.filter(|finding| !finding.led_by.is_empty()) {
        let led = narrate(&finding.led_by, &unsafe_run.names, &unsafe_run.faults, Interest::Trace);
        text.push_str(&format!("\nThe last events before the violation:\n{}", indented(&led)));
    }
    for (word, run) in [("without", unsafe_run), ("with", faithful_run)] {
        text.push_str(&format!(
            "\nThe run {word} {them}, from the point where the two runs diverge:\n{}",
            from_there(run, parted.common)
        ));
    }
    text.push_str(&format!(
        "\nWith {them}, the verdict of the same run is: {}.\n",
        rcsim_report::verdict_word(faithful_run.verdict)
    ));
    text
}

/// The story of a run from this record on.
fn from_there(run: &Summary, from: usize) -> String {
    let from = from.min(run.records.len());
    let mut lines = narrate(&run.records[from..], &run.names, &run.faults, Interest::Detail);
    lines.truncate(LINES);
    indented(&lines)
}

fn indented(lines: &[narration::StoryLine]) -> String {
    narration::aligned(lines, 3, &Plain).iter().map(|line| format!("  {line}\n")).collect()
}
