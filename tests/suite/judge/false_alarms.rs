//! Shrunk scenarios in which the checkers once blamed faithful nodes. A golden file says why each of them passes, so that
//! none starts to pass for another reason, or because it is no longer judged.

use std::collections::BTreeSet;

use rcsim_observe::{Summary, Verdict};
use rcsim_runner::{Keep, Options};

use super::findings;
use crate::committed::{on_threads, parse};
use crate::repository;

const HEADER: &str =
    "# Why each scenario in tests/data/false-alarms passes; RCSIM_BLESS=1 scripts/test.sh rewrites this\n";

#[test]
#[ignore = "slow"]
fn what_real_servers_do_is_no_failure() {
    let files = repository::files("tests/data/false-alarms", ".json");
    assert!(files.len() >= 12, "{files:?}");
    let lines = on_threads(2, &files, |path| {
        let text = repository::read(path);
        let mut scenario = parse(&text, "a false alarm");
        // They come from the search, and were shrunk to the time that their finding needs.
        scenario.generated = true;
        if text.contains(r#""until""#) && !text.contains(r#""end""#) {
            scenario.set_end(rcsim_scenario::RunEnd::Until);
        }
        let seed = scenario.seed.expect("the file has its seed");
        let summary = rcsim_runner::run(&scenario, &Options { keep: Keep::Nothing, ..Options::seeded(seed) });
        assert_eq!(summary.verdict, Verdict::Passed, "{path}: {:?}", summary.findings);
        let name = path.trim_start_matches("tests/data/false-alarms/").trim_end_matches(".json");
        format!("{name}: {}\n", reasons(&summary))
    });
    repository::hold_golden("tests/golden/false-alarms.txt", &format!("{HEADER}{}", lines.concat()));
}

/// For example `known L1 SL-04, L11 SL-04; exempt S10 migration; not judged L4`.
fn reasons(summary: &Summary) -> String {
    let judgement = summary.judgement();
    let exempt: BTreeSet<_> =
        judgement.exemptions().map(|(name, it)| format!("{} {name}", it.invariant)).collect();
    let unjudged: BTreeSet<_> = judgement.unjudged.iter().map(|it| it.id.to_string()).collect();
    let parts = [
        ("known", findings(summary)),
        ("exempt", Vec::from_iter(exempt)),
        ("not judged", Vec::from_iter(unjudged)),
    ];
    let filled = parts.iter().filter(|(_, names)| !names.is_empty());
    let parts: Vec<String> = filled.map(|(title, names)| format!("{title} {}", names.join(", "))).collect();
    if parts.is_empty() { "all held".to_owned() } else { parts.join("; ") }
}
