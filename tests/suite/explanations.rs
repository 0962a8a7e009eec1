//! An explanation reaches what began it: an entry of the timeline.

use std::collections::BTreeSet;
use std::fmt::Write;

use rcsim_explain::{Explanation, ExplanationRequest};
use rcsim_observe::{Event, Finding, Place, Summary};
use rcsim_report::Plain;
use rcsim_runner::{Keep, Options};

use crate::committed::{Committed, RUNS, SCENARIOS, on_threads, parse};

/// The folders whose findings are explained.
const FOLDERS: [&str; 3] = ["regressions/", "rules/", "library/"];

/// Findings whose explanation begins with something else than an entry of the timeline: scenario, invariant, and why.
const BEGIN_ELSEWHERE: &[(&str, &str, &str)] = &[
    (
        "regressions/RM-06-a-replica-keeps-following-an-id-that-is-gone",
        "L6",
        "beside the restart that began it stands how e1 came to know the cluster",
    ),
    (
        "regressions/X-82-replicas-refuse-a-repeated-expiry",
        "S28",
        "no event ties the error of a replica to the command of its master",
    ),
    (
        "rules/strangers-are-not-met",
        "S19",
        "no event tells that the old identity of n6 fell silent when its process took a new one",
    ),
];

/// One finding of each invariant and known weakness.
fn of_each_kind(run: &Summary) -> Vec<&Finding> {
    let mut told = BTreeSet::new();
    run.findings.iter().filter(|finding| told.insert((&finding.id, finding.known_as))).collect()
}

/// What a chain begins with that the timeline did not do; `None` if the timeline did all of it.
fn begins_elsewhere(run: &Summary, finding: &Finding) -> Option<String> {
    let explanation = Explanation::of(run, ExplanationRequest::Finding(finding));
    let is_of_timeline = |event: &Event| matches!(event, Event::FaultStarted { .. });
    let beginnings = explanation.beginnings();
    let strange: Vec<&str> = beginnings
        .iter()
        .filter(|record| !is_of_timeline(&record.event))
        .map(|record| record.event.name())
        .collect();
    (beginnings.is_empty() || !strange.is_empty()).then(|| strange.join(" "))
}

#[test]
#[ignore = "slow"]
fn every_finding_goes_back_to_the_timeline() {
    let is_meant = |committed: &Committed| FOLDERS.iter().any(|folder| committed.name.starts_with(folder));
    let with_findings: Vec<&Committed> = SCENARIOS
        .iter()
        .zip(&*RUNS)
        .filter(|(committed, run)| is_meant(committed) && !run.findings.is_empty())
        .map(|(committed, _)| committed)
        .collect();
    let explained = on_threads(2, &with_findings, |committed| {
        let run = committed.run(Keep::All);
        let findings = of_each_kind(&run);
        findings
            .iter()
            .map(|finding| (finding.id.clone(), begins_elsewhere(&run, finding)))
            .collect::<Vec<_>>()
    });
    let mut wrong = String::new();
    let mut count = 0;
    let mut elsewhere = BTreeSet::new();
    for (committed, findings) in with_findings.iter().zip(explained) {
        count += findings.len();
        for (id, strange) in findings {
            let Some(strange) = strange else { continue };
            let known =
                BEGIN_ELSEWHERE.iter().find(|(name, known, _)| *name == committed.name && *known == id);
            match known {
                Some(known) => _ = elsewhere.insert(known),
                None => writeln!(wrong, "{} {id} begins with {strange:?}", committed.name).expect("text"),
            }
        }
    }
    for known in BEGIN_ELSEWHERE.iter().filter(|known| !elsewhere.contains(known)) {
        writeln!(wrong, "{} {} goes back to the timeline by now: take it off the list", known.0, known.1)
            .expect("text");
    }
    assert!(wrong.is_empty(), "`rcsim explain NAME --finding ID` shows each\n{wrong}");
    assert!(BEGIN_ELSEWHERE.len() * 20 <= count, "more than 5 % of {count} findings begin elsewhere");
}

/// Explains the first finding of an invariant in a committed scenario, as text without the names of columns.
fn explained(name: &str, id: &str) -> String {
    let committed =
        SCENARIOS.iter().find(|committed| committed.name.contains(name)).expect("it is committed");
    let run = committed.run(Keep::All);
    let finding = run.findings.iter().find(|finding| finding.id == id);
    let finding = finding.unwrap_or_else(|| panic!("{name} has no finding {id}"));
    Explanation::of(&run, ExplanationRequest::Finding(finding)).human(true, &Plain)
}

#[test]
#[ignore = "slow"]
fn findings_go_back_to_what_matters_and_not_to_what_was_last() {
    let cases = [
        ("EP-03", "L1", "CLUSTER FAILOVER TAKEOVER"),
        ("RM-07", "L6", "n1   is killed"),
        ("AO-02", "S17", "loses power"),
        ("HS-07", "L2", "are restarted"),
        ("EL-05", "L4", "the network is degraded"),
        ("FD-07", "L4", "sees its clock jump"),
        ("EL-11", "L4", "how: n4 cannot start an election: it has not synced with a master"),
        ("EL-07", "L4", "the voter has already voted in epoch"),
    ];
    let squeeze = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    for (name, id, expected) in cases {
        let told = explained(name, id);
        assert!(
            squeeze(&told).contains(&squeeze(expected)),
            "{name} {id} says nothing of {expected:?}\n{told}"
        );
    }
}

#[test]
fn el_14_no_voter_is_left() {
    let text = r#"{
        "name": "the only master with slots dies",
        "cluster": {
            "masters": 1, "replicas": 1, "extra": 2,
            "settings": { "cluster-node-timeout": "2s", "cluster-allow-replica-migration": "no" }
        },
        "timeline": [
            { "at": "5s", "command": { "node": "n1", "argv": ["CLUSTER", "MEET", "ip-of:e1", "port-of:e1"] } },
            { "at": "6s", "command": { "node": "n1", "argv": ["CLUSTER", "MEET", "ip-of:e2", "port-of:e2"] } },
            { "at": "20s", "crash": "n1" }
        ],
        "until": "40s"
    }"#;
    let scenario = parse(text, "the only master with slots dies");
    let run = rcsim_runner::run(&scenario, &Options { keep: Keep::All, ..Options::seeded(1) });
    let question = ExplanationRequest::Event { name: "promoted", place: Some(Place(1)), until_ns: u64::MAX };
    let told = Explanation::of(&run, question).human(false, &Plain);
    let decisive = "e1 e2 refuse to vote for n2: only masters with slots vote, and no such master is left";
    assert!(told.contains(decisive), "{told}");
    // It is a step, too, and the story begins with the crash.
    assert!(told.contains("refuses to vote for n2") && told.contains("is killed (kill -9)"), "{told}");
}
