//! Life without a rule: every safeguard of the protocol is named, documented, and missed when it is away.

use rcsim_explore::ablation::mutations::MUTATIONS;
use rcsim_explore::ablation::proofs::{EXPECTATION, HARMLESS, PROOFS, Proof, proofs_of, why_harmless};
use rcsim_explore::ablation::{self, RuleTrial, story};
use rcsim_explore::{Control, ScenarioSize, Seeds};
use rcsim_observe::{Finding, FindingKind};
use rcsim_protocol::{Rule, RuleSet};
use rcsim_runner::Options;

use crate::{committed, repository};

const PAGE: &str = "docs/reference/sweeps/ablation.md";

#[test]
fn what_a_rule_refers_to_is_there() {
    let book: String =
        repository::files("docs/rules", ".md").iter().map(|path| repository::read(path)).collect();
    let invariants: Vec<&str> = rcsim_runner::invariants().iter().map(|invariant| invariant.id).collect();
    for rule in Rule::ALL {
        for id in rule.implements {
            assert!(book.contains(&format!("id=\"{id}\"")), "{}: {id} is not in the rule book", rule.name);
        }
        for id in rule.protects {
            assert!(invariants.contains(id), "{}: there is no invariant {id}", rule.name);
        }
    }
    assert!(Rule::ALL.len() >= 60, "{}", Rule::ALL.len());
}

/// The scenario of a proof, with faithful nodes.
fn trial(place: &str) -> RuleTrial {
    let committed = committed::SCENARIOS.iter().find(|committed| committed.name == place);
    let committed = committed.map(|committed| RuleTrial::new(place, committed.scenario.clone()));
    committed
        .or_else(|| ablation::trials().into_iter().find(|trial| trial.name == place))
        .unwrap_or_else(|| panic!("there is no trial and no scenario {place}"))
}

fn shows(proof: &Proof, findings: &[Finding]) -> bool {
    findings.iter().any(|finding| match proof.by {
        EXPECTATION => finding.kind == FindingKind::Expectation,
        id => finding.id == id,
    })
}

#[test]
#[ignore = "slow"]
fn what_is_taken_away_is_missed() {
    let missed = committed::on_threads(2, PROOFS, |proof| {
        let scenario = trial(proof.place).scenario;
        let without = ablation::without(&scenario, proof.rules.iter().copied().collect());
        let findings = |scenario| rcsim_runner::run(scenario, &Options::seeded(proof.seed)).findings;
        let without = findings(&without);
        let with = findings(&scenario);
        let ids =
            |findings: &[Finding]| findings.iter().map(|finding| finding.id.clone()).collect::<Vec<_>>();
        (!shows(proof, &without) || shows(proof, &with))
            .then(|| format!("{proof:?}: without {:?}, with {:?}", ids(&without), ids(&with)))
    });
    let wrong: Vec<String> = missed.into_iter().flatten().collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_rule_is_missed_somewhere_or_nothing_can_break_without_it() {
    for about in Rule::ALL {
        let is_missed = PROOFS.iter().any(|proof| proof.rules.contains(&about.rule));
        let why = why_harmless(about.rule);
        assert!(is_missed != why.is_some(), "{}: it is missed, or there is a reason", about.name);
        assert!(why.is_none_or(|why| why.ends_with('.') && why.len() > 30), "{}: a reason", about.name);
    }
    for mutation in MUTATIONS {
        let rules = mutation.rules.iter().copied().collect();
        assert!(proofs_of(rules).next().is_some(), "{} lives", mutation.id);
    }
}

#[test]
fn a_scenario_of_a_rule_is_named_after_it() {
    for committed in &*committed::SCENARIOS {
        let Some(name) = committed.name.strip_prefix("rules/") else { continue };
        let rule = Rule::named(name).unwrap_or_else(|| panic!("{name} is no rule"));
        let is_proof = |proof: &Proof| proof.place == committed.name && proof.rules.contains(&rule);
        assert!(PROOFS.iter().any(is_proof), "{} is no proof of its rule", committed.name);
    }
}

const BEGIN: &str = "<!-- generated from the code: begin -->\n";
const END: &str = "<!-- generated from the code: end -->\n";

#[test]
fn the_page_names_the_rules_without_which_nothing_breaks() {
    let page = repository::read(PAGE);
    let (head, rest) = page.split_once(BEGIN).expect("the page says where the names begin");
    let (_, tail) = rest.split_once(END).expect("the page says where the names end");
    let names: Vec<String> = HARMLESS.iter().map(|(rule, _)| format!("`{rule}`")).collect();
    repository::hold_golden(PAGE, &format!("{head}{BEGIN}{}\n{END}{tail}", names.join(", ")));
}

#[test]
#[ignore = "long"]
fn what_breaks_in_a_trial_is_told_with_ten_entries_at_most() {
    let trials = ablation::trials();
    let interrupted = std::sync::atomic::AtomicBool::new(false);
    let control = Control { jobs: 2, budget: None, interrupted: &interrupted };
    let rules = [
        Rule::OneVotePerEpoch,
        Rule::DataAge,
        Rule::WinnerTakesElectedEpoch,
        Rule::MinorityStops,
        Rule::CutAfterSync,
        Rule::StreamsAreToldApart,
        Rule::AlwaysIsSynced,
    ];
    for rule in rules {
        let rules = RuleSet::from_iter([rule]);
        let found = ablation::search(rules, &trials, Seeds::new(1, 10).expect("some seeds"), &control);
        let broken = found.broken.first().unwrap_or_else(|| panic!("nothing breaks without {rule}"));
        let trial = &trials[broken.trial];
        let shrunk =
            story::shrink(rules, trial, broken, &|| true, &mut |_: ScenarioSize, _| ()).expect("it shows it");
        let before = shrunk.before.entries;
        let after = shrunk.after.entries;
        println!("{rule} in {}: from {before} entries to {after}, {} runs", trial.name, shrunk.runs);
        assert!(after <= 10, "{rule}: {before} entries became {after}\n{}", shrunk.scenario.to_json());
    }
}
