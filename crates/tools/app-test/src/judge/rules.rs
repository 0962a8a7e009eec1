//! The rules that turn the facts of a run into its outcome. The first rule that fits decides.
//!
//! Harm that the record shows comes first, because it counts even if the command passes, and the gravest harm before the
//! others. A command that has failed is a wrong result only if no rule before the last one finds anything that it had to
//! cope with.

use super::facts::Fact::{self, *};
use crate::Outcome::{self, *};

/// A row of the table.
#[derive(Debug)]
pub(super) struct Rule {
    /// Its name in JSON. docs/reference/programs/test-outcomes.md lists them.
    pub(super) name: &'static str,
    /// All of these must hold. They are asked in this order, so one that needs a control run comes last.
    pub(super) facts: &'static [Fact],
    /// None of these may hold. Each is a cause that has a rule of its own.
    exceptions: &'static [Fact],
    pub(super) outcome: Outcome,
    pub(super) subject: Subject,
}

impl Rule {
    const fn unless(self, exceptions: &'static [Fact]) -> Rule {
        Rule { exceptions, ..self }
    }
}

/// What the findings of a rule are about, and so what their IDs consist of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    /// The harm that its first fact describes.
    Harm,
    /// The test and its message.
    Failure,
    /// The same, after these words.
    FailureOn(&'static str),
    /// The kind of error that has ended the command.
    Error,
    /// The timeout of a test runner, whichever test it has ended.
    Timeout,
}

pub(super) const ON_WRITE: &str = "on a write that Redis may lose";
pub(super) const ON_MESSAGE: &str = "on a message that Redis may lose";
pub(super) const ON_EXPIRY: &str = "on a key that may expire";
pub(super) const ON_TIMING: &str = "on timing";
pub(super) const ON_REPLICA: &str = "on a replica that may be behind";

/// The name of the rule for a second write that has failed no test.
pub(crate) const RAN_TWICE: &str = "ran-twice";
/// The names of the rules for a hang: one that nothing explains, and one after all tests have ended.
pub(crate) const NEVER_ENDS: &str = "never-ends";
pub(crate) const LEFT_OPEN: &str = "left-open";
/// The name of the last rule.
pub(crate) const NOTHING_TO_COPE: &str = "nothing-to-cope";

const fn rule(name: &'static str, facts: &'static [Fact], outcome: Outcome, subject: Subject) -> Rule {
    Rule { name, facts, exceptions: &[], outcome, subject }
}

/// Nearly every program has these two through its client's defaults. They explain why its work does not continue.
const CLIENT_DEFAULTS: &[Fact] = &[WaitsForSilentHost, KeepsOldAddresses];
const CAUSES_OF_HANGS: &[Fact] =
    &[IsLeftOpen, WaitsForSilentHost, KeepsOldAddresses, ClusterStaysDown, WaitsForTtl];

#[rustfmt::skip]
pub(super) const RULES: &[Rule] = &[
    rule(NEVER_ENDS,           &[Hangs],                                    NeverRecovers, Subject::Harm).unless(CAUSES_OF_HANGS),
    rule("errors-go-on",       &[ErrorsGoOn],                               NeverRecovers, Subject::Harm).unless(CLIENT_DEFAULTS),
    rule("not-resumed",        &[WorkDoesNotResume],                        NeverRecovers, Subject::Harm).unless(CLIENT_DEFAULTS),
    rule("not-followed",       &[RedirectIsIgnored],                        WrongResult,   Subject::Harm),
    rule("ttl-lost",           &[KeyIsLeftWithoutTtl],                      WrongResult,   Subject::Harm),
    rule("ran-twice-failed",   &[Failed, RanTwice, PassesIfItRunsOnce],     WrongResult,   Subject::Failure),
    rule("cluster-down",       &[Hangs, ClusterStaysDown],                  Review,        Subject::Harm).unless(CLIENT_DEFAULTS),
    rule("waits-for-ttl",      &[Hangs, WaitsForTtl],                       Review,        Subject::Harm).unless(CLIENT_DEFAULTS),
    rule(RAN_TWICE,            &[RanTwice, LeftOtherData],                  Review,        Subject::Harm),
    rule("open-redirect",      &[RedirectIsOpenAtTheEnd],                   Review,        Subject::Harm),
    rule("silent-host",        &[WaitsForSilentHost],                       Advice,        Subject::Harm).unless(&[KeyLacksTtlUntilDeleted]),
    rule("old-addresses",      &[KeepsOldAddresses],                        Advice,        Subject::Harm).unless(&[KeyLacksTtlUntilDeleted]),

    rule("cut-short",          &[Failed, WasCutShort],                      CutShort,      Subject::Timeout).unless(&[KeyLacksTtlUntilDeleted]),
    rule("went-on",            &[Failed, RequestFailed, WentOn],            Review,        Subject::Failure),
    rule("failed-check",       &[Failed, RequestFailed, OutputIsNoError],   Review,        Subject::Failure),
    rule("ttl-until-deleted",  &[KeyLacksTtlUntilDeleted],                  Review,        Subject::Harm),
    rule("hidden-error",       &[Failed, RequestFailed, OutputIsTimeout],   Review,        Subject::Failure),
    rule("gave-up",            &[Failed, RequestFailed],                    GaveUp,        Subject::Error),

    rule("subscription-lost",  &[Failed, SubscriptionIsLost],               Review,        Subject::Failure),
    rule("crash-after-loss",   &[Failed, MissedLostWrite, OutputIsCrash],   Review,        Subject::Failure),
    rule("lost-write",         &[Failed, MissedLostWrite],                  Depends,       Subject::FailureOn(ON_WRITE)),
    rule("missed-message",     &[Failed, MissedMessage],                    Depends,       Subject::FailureOn(ON_MESSAGE)),
    rule("expired-key",        &[Failed, MetExpiry],                        Depends,       Subject::FailureOn(ON_EXPIRY)),
    rule("replica-behind",     &[Failed, ReplicaWasBehind],                 Depends,       Subject::FailureOn(ON_REPLICA)),
    rule("record-incomplete",  &[Failed, RecordIsIncomplete],               Review,        Subject::Failure),
    rule("stopped-waiting",    &[Failed, StoppedWaiting],                   GaveUp,        Subject::Error),
    rule("timing",             &[Failed, DelayMayBeEnough],                 Depends,       Subject::FailureOn(ON_TIMING)),
    rule("after-retry",        &[Failed, WasDisturbed],                     Review,        Subject::Failure),
    rule(NOTHING_TO_COPE,      &[Failed],                                   WrongResult,   Subject::Failure),
];

/// It replaces an outcome that would hide that the command does not end.
static LEFT_OPEN_RULE: Rule = rule(LEFT_OPEN, &[IsLeftOpen], Review, Subject::Harm);

/// The first rule that fits; `None` if the run has passed without harm.
pub(super) fn deciding_rule(holds: &mut dyn FnMut(Fact) -> bool) -> Option<&'static Rule> {
    let first = RULES.iter().find(|rule| {
        rule.facts.iter().all(|fact| holds(*fact)) && !rule.exceptions.iter().any(|fact| holds(*fact))
    })?;
    let is_milder = matches!(first.outcome, CutShort | GaveUp | Depends);
    Some(if is_milder && holds(IsLeftOpen) { &LEFT_OPEN_RULE } else { first })
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    /// The facts that come from the program's text, or need the time at which it printed its failure.
    const FROM_TEXT: [Fact; 4] = [OutputIsNoError, OutputIsCrash, OutputIsTimeout, WentOn];

    type Known = BTreeMap<Fact, bool>;

    /// The rule for each combination of the facts from the text, or else a fact that one of the walks has to know.
    fn rules_for_all_texts(known: &Known) -> Result<Vec<Option<&'static Rule>>, Fact> {
        let mut rules = Vec::new();
        for text in 0..1 << FROM_TEXT.len() {
            let mut open = None;
            let rule = deciding_rule(&mut |fact| match FROM_TEXT.iter().position(|it| *it == fact) {
                Some(bit) => text >> bit & 1 == 1,
                None => known.get(&fact).copied().unwrap_or_else(|| {
                    open.get_or_insert(fact);
                    false
                }),
            });
            match open {
                Some(fact) => return Err(fact),
                None => rules.push(rule),
            }
        }
        Ok(rules)
    }

    /// Visits all combinations of facts. Those that differ only in facts which no rule asks for are one visit.
    fn visit(known: &mut Known, check: &mut dyn FnMut(&Known, &[Option<&'static Rule>])) {
        match rules_for_all_texts(known) {
            Ok(rules) => check(known, &rules),
            Err(fact) => {
                for holds in [false, true] {
                    known.insert(fact, holds);
                    visit(known, check);
                }
                known.remove(&fact);
            }
        }
    }

    #[test]
    fn every_rule_decides_some_combination_of_facts_and_the_text_makes_no_bug() {
        let mut reached = BTreeSet::new();
        visit(&mut Known::new(), &mut |known, rules| {
            reached.extend(rules.iter().flatten().map(|rule| rule.name));
            let exits = BTreeSet::from_iter(rules.iter().map(|rule| rule.map(|it| it.outcome.is_bug())));
            assert_eq!(exits.len(), 1, "{known:?}");
            let holds = |fact| known.get(&fact) == Some(&true);
            // A command that is only left open counts as failed.
            let has_not_passed = holds(Failed) || holds(Hangs) && !holds(IsLeftOpen);
            assert!(!has_not_passed || rules[0].is_some(), "{known:?}");
            // The first combination is that of a text which says nothing suspicious.
            let outcome = |rule: &Option<&Rule>| rule.map(|it| it.outcome);
            assert!(rules.iter().all(|it| outcome(it) == outcome(&rules[0]) || outcome(it) == Some(Review)));
        });
        assert_eq!(reached, BTreeSet::from_iter(RULES.iter().map(|rule| rule.name).chain([LEFT_OPEN])));
        assert_eq!(reached.len(), RULES.len() + 1, "two rules have the same name");
    }

    #[test]
    fn the_manual_lists_the_rules_in_their_order_with_their_outcomes() {
        let page = include_str!("../../../../../docs/reference/programs/test-outcomes.md");
        let (rules, _) = page.split_once("## What the output decides").unwrap();
        let listed = rules.lines().filter_map(|line| {
            let (name, rest) = line.strip_prefix("| `")?.split_once("` | ")?;
            Some((name, rest.rsplit(" | ").next()?.trim_end_matches(" |").to_owned()))
        });
        let rules = RULES.iter().chain([&LEFT_OPEN_RULE]).map(|rule| (rule.name, rule.outcome.title("")));
        assert_eq!(Vec::from_iter(listed), Vec::from_iter(rules));
    }
}
