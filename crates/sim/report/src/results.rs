//! What came of a run, as JSON for a page: the findings, the lost writes, and what programs printed.

use rcsim_observe::summary::{Millis, ProgramRun};
use rcsim_observe::{BinaryReport, Summary};
use rcsim_protocol::passwords::without_passwords;
use serde_json::{Value, json};

use crate::attributions::{cause_line, exemption_lines};
use crate::binaries;
use crate::losses;
use crate::programs::{LINES_AT_EACH_END, printed};
use crate::similar_findings::{SimilarFindings, similar_findings};
use crate::time::{millis_json, second_digits};
use crate::unjudged::UnjudgedGroup;

/// What came of a run up to a time. Similar findings are one, and of a long output only both ends are there.
pub fn results(run: &Summary, binaries: &BinaryReport, until_ns: u64) -> Value {
    let findings = similar_findings(run);
    let findings = findings.iter().filter(|finding| finding.first.at_ns <= until_ns);
    let mut results = json!({
        "findings": findings.map(|finding| finding_json(finding, run, binaries)).collect::<Vec<_>>(),
        "losses": losses::lines(&[&run.losses[..], &run.late_writes].concat(), run, second_digits(run), usize::MAX),
        "unjudged": UnjudgedGroup::all_of(run).iter().map(UnjudgedGroup::clause).collect::<Vec<_>>(),
        "exemptions": exemption_lines(run),
        "programs": run.programs.iter().filter_map(|program| program_json(program, until_ns)).collect::<Vec<_>>(),
    });
    if !binaries.is_empty() {
        results["servers"] = json!(binaries::lines(binaries, &run.names));
    }
    results
}

fn finding_json(similar: &SimilarFindings<'_>, run: &Summary, binaries: &BinaryReport) -> Value {
    let finding = similar.first;
    let text = match similar.others.len() {
        0 => finding.text.clone(),
        others => format!("{} (and {others} more like this)", finding.text),
    };
    let mut object = json!({
        "t": millis_json(Millis::from_ns(finding.at_ns)),
        "id": finding.id,
        "text": text,
        "known": finding.known_as,
        "cause": cause_line(run, finding),
        "number": similar.first_index,
    });
    let crash = binaries::crash_lines(binaries, finding, true);
    if !crash.is_empty() {
        object["crash"] = json!(crash);
    }
    object
}

/// A program with its output, if it has ended.
fn program_json(program: &ProgramRun, until_ns: u64) -> Option<Value> {
    let ended = program.ended.filter(|end| end.at_ns <= until_ns)?;
    let typed = format!("{} $ {}", program.terminal, without_passwords(&program.line));
    let printed = printed(program, false, LINES_AT_EACH_END).join("\n");
    Some(json!({ "t": millis_json(Millis::from_ns(ended.at_ns)), "typed": typed, "printed": printed }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::example;

    #[test]
    fn a_page_gets_the_causes_and_what_was_not_judged() {
        let of = |run: &Summary| results(run, &BinaryReport::default(), u64::MAX);
        let page = of(&example::summary());
        assert!(page["findings"][0]["cause"].is_string() && page["exemptions"][2].is_string(), "{page}");
        let page = of(&example::with_unjudged("L1:a L2:a"));
        assert_eq!(page["unjudged"], json!(["recovery (L1, L2) was not judged, because a"]));
    }

    #[test]
    fn similar_findings_are_one_that_leads_to_the_first() {
        let mut run = example::summary();
        let first = run.findings[0].clone();
        let mut other = first.clone();
        other.facts.case = "another".to_owned();
        run.findings = vec![other, first.clone(), first];
        let results = results(&run, &BinaryReport::default(), u64::MAX);
        let last = results["findings"].as_array().and_then(|findings| findings.last()).expect("findings");
        assert_eq!(last["number"], 1);
        assert!(last["text"].as_str().is_some_and(|text| text.ends_with("(and 1 more like this)")), "{last}");
        assert_eq!(super::results(&run, &BinaryReport::default(), 0)["findings"], json!([]));
    }
}
