//! Tests of the model check: its findings, and their replays on complete nodes.

use std::sync::atomic::AtomicBool;

use rcsim_explore::Control;
use rcsim_explore::model_check::{ModelCheck, ModelChecked, ReplayOutcome, Setup};
use rcsim_observe::Verdict;
use rcsim_protocol::{Behaviour, Rule, Version};
use rcsim_report::Plain;
use rcsim_runner::KnownWeaknesses;

/// Two voters keep the searches short.
fn small(version: Version, without: &[Rule]) -> ModelCheck {
    let behaviour = Behaviour { version, without: without.iter().copied().collect() };
    let setup = Setup { behaviour, voters: 2, elections: 2, ..Setup::default() };
    ModelCheck { setup, max_states: u64::MAX, known_weaknesses: KnownWeaknesses::Allow }
}

fn run(check: &ModelCheck) -> ModelChecked {
    check.run(&Control { jobs: 1, budget: None, interrupted: &AtomicBool::new(false) }, &mut |_| {})
}

/// The names of the findings whose replay shows them, in alphabetical order.
fn confirmed(checked: &ModelChecked) -> Vec<String> {
    let shown =
        checked.named_replays().filter(|(_, replay)| matches!(replay.outcome, ReplayOutcome::Shown(_)));
    let mut names: Vec<String> = shown.map(|(name, _)| name).collect();
    names.sort();
    names
}

#[test]
#[ignore = "slow"]
fn the_search_finds_the_late_vote_and_the_unsaved_vote_and_complete_nodes_show_them() {
    let [oldest, newest] = Version::EXTREMES;
    for (version, crashes, expected) in [
        (oldest, 1, &["S1-as-X-20", "S2-as-X-20", "S4-as-X-13", "S5-as-X-20"][..]),
        (Version::Valkey91, 0, &["S2-as-X-20", "S4-as-X-13"]),
        // A late vote no longer counts (DV-137).
        (newest, 0, &["S2-as-X-20"]),
    ] {
        let mut check = small(version, &[]);
        check.setup.crashes = crashes;
        let checked = run(&check);
        let report = checked.human(&|_| None, &Plain);
        assert_eq!(confirmed(&checked), expected, "{report}");
        assert_eq!((checked.replays.len(), checked.verdict()), (expected.len(), Verdict::Passed), "{report}");
    }
}

#[test]
fn one_election_without_queued_output_keeps_every_property() {
    for (version, ..) in Version::ALL {
        let mut check = small(*version, &[]);
        (check.setup.elections, check.setup.queued_output) = (1, false);
        let checked = run(&check);
        let report = checked.human(&|_| None, &Plain);
        assert!(checked.replays.is_empty() && report.contains("every property holds for all"), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn a_missing_safeguard_is_a_violation_that_complete_nodes_show() {
    for (rule, id) in
        [(Rule::OneVotePerEpoch, "S1"), (Rule::VoteIsRemembered, "S2"), (Rule::MasterHasFailed, "S6")]
    {
        let mut check = small(Version::Redis70, &[rule]);
        check.setup.queued_output = false;
        let checked = run(&check);
        let report = checked.human(&|_| None, &Plain);
        assert_eq!(checked.verdict(), Verdict::Violated, "{report}");
        assert!(confirmed(&checked).contains(&id.to_owned()), "{report}");
        assert!(!report.contains("holds"), "a search that has stopped proves nothing: {report}");
    }
}

#[test]
fn a_search_that_stops_at_its_limit_says_that_nothing_holds() {
    let mut check = ModelCheck { max_states: 1, ..small(Version::Redis70, &[]) };
    (check.setup.voters, check.setup.queued_output) = (4, false);
    let checked = run(&check);
    assert_eq!(checked.verdict(), Verdict::Unknown);
    assert!(!checked.human(&|_| None, &Plain).contains("holds"));
    assert_eq!(checked.to_json()["properties"][0]["result"], "unknown");
}
