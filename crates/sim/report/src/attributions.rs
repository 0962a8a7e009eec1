//! The events that caused the violations which do not count: known weaknesses and exemptions.

use std::collections::BTreeSet;

use rcsim_observe::summary::Millis;
use rcsim_observe::{Attribution, Explanation, Finding, Record, Summary};
use rcsim_protocol::Gather;
use rcsim_protocol::phrases::counted_with_commas;
use serde_json::{Value, json};

use crate::narration::{named, narrate};
use crate::ndjson::record_to_json;
use crate::sentence::Interest;
use crate::time::{millis_json, second_digits, stamp};

/// The line under a finding that a known weakness explains: `cause: at T+20.000s, n1 crashes`.
pub fn cause_line(run: &Summary, finding: &Finding) -> Option<String> {
    cause(run, finding).map(|cause| format!("cause: {cause}"))
}

/// The same without its label.
pub(crate) fn cause(run: &Summary, finding: &Finding) -> Option<String> {
    finding.attribution.as_ref().map(|it| in_words(run, &it.cause))
}

/// One line that counts the exempt violations, and each exemption with its first cause.
pub(crate) fn exemption_lines(run: &Summary) -> Vec<String> {
    let exemptions = || run.judgement().exemptions();
    let count: u64 = exemptions().map(|(_, it)| it.count).sum();
    if count == 0 {
        return Vec::new();
    }
    let names: BTreeSet<&str> = exemptions().map(|(name, _)| name).gather();
    let names = names.into_iter().collect::<Vec<_>>().join(", ");
    let cases = counted_with_commas(count, "case");
    let mut lines = vec![format!(
        "exempt: {cases} in which Redis gives no guarantee ({names}); `rcsim lookup NAME` explains each"
    )];
    for (name, it) in exemptions() {
        let effect = run.effect(it.invariant);
        let times = if it.count > 1 { format!(" {} times, first", it.count) } else { String::new() };
        let on = if it.places.is_empty() {
            String::new()
        } else {
            format!(", on {}", named(&it.places, &run.names))
        };
        lines.push(format!("  {name}: {effect} ({}){times} at {}{on}", it.invariant, time(run, it.at_ns)));
        lines.extend(it.has_cause.then(|| format!("    cause: {}", in_words(run, &it.cause))));
    }
    lines
}

/// The value of the key `attributions`.
pub fn attributions_json(run: &Summary) -> Value {
    let entry = |it: &Attribution| {
        let (weakness, exemption) = match it.explanation {
            Explanation::Weakness(id) => (Some(id), None),
            Explanation::Exemption(name) => (None, Some(name)),
            _ => (None, None),
        };
        json!({
            "invariant": it.invariant,
            "weakness": weakness,
            "exemption": exemption,
            "finding": run.findings.iter().position(|finding| finding.attribution.as_ref() == Some(it)),
            "count": it.count,
            "at_ms": millis_json(Millis::from_ns(it.at_ns)),
            "nodes": it.places.iter().map(|place| run.names.place(*place)).collect::<Vec<_>>(),
            "cause": it.has_cause.then(|| record_to_json(&it.cause, run)),
            "cause_text": it.has_cause.then(|| in_words(run, &it.cause)),
        })
    };
    run.judgement().attributions.iter().map(entry).collect()
}

/// An event as a sentence with its time and its node.
pub fn in_words(run: &Summary, event: &Record) -> String {
    let lines = narrate(std::slice::from_ref(event), &run.names, &run.faults, Interest::Trace);
    let line = lines.first().expect("every event has its line");
    let why = if line.sentence.why.is_empty() { String::new() } else { format!(": {}", line.sentence.why) };
    format!("at {}, {}{why}", time(run, event.at_ns), line.clause())
}

fn time(run: &Summary, at_ns: u64) -> String {
    stamp(at_ns, second_digits(run)).trim().to_owned()
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Finding;

    use super::*;
    use crate::{Plain, RunInfo, example, human};

    #[test]
    fn only_the_finding_of_an_attribution_gets_its_cause() {
        let run = example::summary();
        let cause = cause_line(&run, &run.findings[0]).expect("a cause");
        assert!(cause.starts_with("cause: at T+25.102s, n2 suspects that n1"), "{cause}");
        let unexplained = Finding { attribution: None, ..run.findings[0].clone() };
        assert_eq!(cause_line(&run, &unexplained), None);
    }

    #[test]
    fn exemptions_are_listed_only_with_details() {
        let report = |level| human(&example::summary(), &RunInfo::default(), level, &Plain);
        let short = report(Some(Interest::Story));
        let long = report(Some(Interest::Detail));
        assert!(!short.contains("exempt") && long.contains("\nexempt: 3 cases in which"), "{short}");
        let listed = "  silent-owner: no replica took over in time (L4) 3 times, first at T+40.000s, on n1\n    cause: at";
        assert!(long.contains(listed) && !short.contains(listed), "{long}");
    }
}
