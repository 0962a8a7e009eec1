//! The spelling of marks in the files of a gate, by which users also select them: a kind and a name. Never reword one.

use rcsim_observe::Verdict;
use serde_json::{Value, json};

use super::{Mark, without_numbers};
use crate::signature::{Cause, Signature};
use crate::stored::INVALID;

/// Two marks as earlier releases stored them, each with the word that selects it and its present name.
const RENAMED: [(&str, &str, &str); 2] = [
    ("transaction: EXEC ran other commands than the client sent", "transaction", "S30: violated"),
    ("reply-type: a blocking command returned the wrong type", "reply-type", "S31: violated"),
];

/// The kinds of marks, the gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::gate) enum Kind {
    Crash,
    Finding,
    Expectation,
    Repeat,
    Weakness,
    Loss,
    Damage,
    Outage,
    Setback,
    Exemption,
    Unjudged,
    Inconclusive,
    Difference,
}

impl Kind {
    const WORDS: [(Kind, &str); 13] = [
        (Kind::Crash, "crash"),
        (Kind::Finding, "finding"),
        (Kind::Expectation, "expectation"),
        (Kind::Repeat, "repeat"),
        (Kind::Weakness, "weakness"),
        (Kind::Loss, "loss"),
        (Kind::Damage, "damage"),
        (Kind::Outage, "outage"),
        (Kind::Setback, "setback"),
        (Kind::Exemption, "exemption"),
        (Kind::Unjudged, "unjudged"),
        (Kind::Inconclusive, "inconclusive"),
        (Kind::Difference, "difference"),
    ];
}

impl Mark {
    /// The kind in a word, such as `crash` or `loss`.
    pub fn kind(&self) -> &'static str {
        let (own, _) = self.spelling();
        Kind::WORDS.iter().find(|(kind, _)| *kind == own).map_or("", |(_, word)| word)
    }

    pub(in crate::gate) fn name(&self) -> String {
        self.spelling().1
    }

    /// The first word of its name: `S12`, or `S12/2` for a repeat.
    pub(in crate::gate) fn short_name(&self) -> String {
        self.name().split([':', ' ']).next().unwrap_or_default().to_owned()
    }

    /// Whether a user means this mark by `S11`, `L4 as EL-05` or the name of a loss's cause.
    pub(in crate::gate) fn is_named(&self, name: &str) -> bool {
        self.name() == name
            || self.to_string() == name
            || RENAMED.iter().any(|(old, word, new)| self.name() == *new && [*old, *word].contains(&name))
            || self.short_name().split('/').any(|part| part == name || part == without_numbers(name))
    }

    pub(in crate::gate) fn spelling(&self) -> (Kind, String) {
        match self {
            Mark::Crash(signature) => (Kind::Crash, signature.to_string()),
            Mark::Finding { signature, .. } => (Kind::Finding, signature.to_string()),
            Mark::Expectation(signature) => (Kind::Expectation, signature.to_string()),
            Mark::Repeat { invariant, nth } => {
                (Kind::Repeat, format!("{invariant}/{nth}: violated {nth} times or more in one run"))
            }
            Mark::Weakness(signature) => (Kind::Weakness, signature.to_string()),
            Mark::Loss(cause) => (Kind::Loss, cause.clone()),
            Mark::Damage(damage) => (Kind::Damage, damage.clone()),
            Mark::Outage => (Kind::Outage, String::new()),
            Mark::Setback(setback) => (Kind::Setback, setback.key().to_owned()),
            Mark::Exemption(name) => (Kind::Exemption, name.clone()),
            Mark::Unjudged(id) => (Kind::Unjudged, id.clone()),
            Mark::Inconclusive(verdict) => (Kind::Inconclusive, verdict.name().to_owned()),
            Mark::Difference(kind) => (Kind::Difference, kind.clone()),
        }
    }

    pub(in crate::gate) fn to_json(&self) -> Value {
        json!([self.kind(), self.name()])
    }

    #[cfg(test)]
    pub(in crate::gate) fn new(kind: Kind, name: &str) -> Mark {
        Mark::parse(kind, name).expect("a gate stores such a name")
    }

    fn parse(kind: Kind, name: &str) -> Option<Mark> {
        Some(match kind {
            Kind::Crash => Mark::Crash(signature(name)?),
            Kind::Finding => Mark::of_violation(signature(name)?),
            Kind::Expectation => Mark::Expectation(signature(name)?),
            Kind::Repeat => {
                let (invariant, nth) = name.split_once(": ")?.0.rsplit_once('/')?;
                Mark::Repeat { invariant: invariant.to_owned(), nth: nth.parse().ok()? }
            }
            Kind::Weakness => Mark::Weakness(signature(name)?),
            Kind::Loss => Mark::Loss(name.to_owned()),
            Kind::Damage => Mark::Damage(name.to_owned()),
            Kind::Outage => Mark::Outage,
            Kind::Setback => Mark::Setback(name.into()),
            Kind::Exemption => Mark::Exemption(name.to_owned()),
            Kind::Unjudged => Mark::Unjudged(name.to_owned()),
            Kind::Inconclusive => Mark::Inconclusive(
                [Verdict::Vacuous, Verdict::Unknown].into_iter().find(|it| it.name() == name)?,
            ),
            Kind::Difference => Mark::Difference(name.to_owned()),
        })
    }
}

impl TryFrom<(String, String)> for Mark {
    type Error = &'static str;

    /// Reads the kind and the name that `Mark::to_json` has written.
    fn try_from(stored: (String, String)) -> Result<Mark, &'static str> {
        let (word, name) = stored;
        let (kind, _) = Kind::WORDS.into_iter().find(|(_, known)| *known == word).ok_or(INVALID)?;
        let name = RENAMED.iter().find(|(old, ..)| *old == name).map_or(name.as_str(), |(.., new)| new);
        Mark::parse(kind, name).ok_or(INVALID)
    }
}

fn signature(name: &str) -> Option<Signature> {
    let with_case = name.split_once(": ").map(|(id, case)| (id, Cause::Case(case.to_owned())));
    let known = || name.rsplit_once(" as ").map(|(id, weakness)| (id, Cause::Weakness(weakness.to_owned())));
    with_case.or_else(known).map(|(id, cause)| Signature { id: id.to_owned(), cause })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_impossible_reply_is_the_mark_of_its_invariant() {
        let stored = json!(["finding", "transaction: EXEC ran other commands than the client sent"]);
        let mark = crate::stored::decode::<Mark>(&stored).expect("it is a mark");
        assert_eq!(mark, Mark::new(Kind::Finding, "S30: violated"));
        assert_eq!(["transaction", "S30", "reply-type"].map(|name| mark.is_named(name)), [true, true, false]);
    }

    #[test]
    fn every_kind_keeps_its_spelling() {
        let signatures =
            include_str!("../tests/stored_signatures.txt").lines().filter(|line| line.contains(": "));
        let findings = signatures
            .flat_map(|name| ["crash", "finding", "expectation", "weakness"].map(|kind| [kind, name]));
        let setbacks = include_str!("../tests/stored_setbacks.txt").lines().map(|name| ["setback", name]);
        for stored in findings.chain(setbacks).chain([
            ["repeat", "S12/10: violated 10 times or more in one run"],
            ["weakness", "L4 as EL-05"],
            ["loss", "forced-failover"],
            ["damage", "down"],
            ["outage", ""],
            ["setback", "a key of another release"],
            ["exemption", "silent-owner"],
            ["unjudged", "S10"],
            ["inconclusive", "vacuous"],
            ["inconclusive", "unknown"],
            ["difference", "fingerprint"],
        ]) {
            assert_eq!(
                crate::stored::decode::<Mark>(&json!(stored)).map(|mark| mark.to_json()),
                Some(json!(stored))
            );
        }
    }
}
