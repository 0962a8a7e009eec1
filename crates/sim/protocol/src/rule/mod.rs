//! The rules of the protocol that can be switched off.
//!
//! The table (`table`) contains each [`Rule`] once, with its name, its purpose, the behaviour without it, the rules
//! of `docs/rules` that define it, and the invariants that it protects. A node without a rule differs from Redis
//! 7.0.15. This shows what the rule is for, and whether the checkers detect its absence. The node checks
//! `self.keeps(Rule::OneVotePerEpoch)` where it decides.

mod table;

use std::fmt;

pub use table::Rule;

/// The description of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RuleInfo {
    /// The rule.
    pub rule: Rule,
    /// The rule's name, such as `one-vote-per-epoch`.
    pub name: &'static str,
    /// The rule's topic, such as `vote`: the part of the node that enforces it.
    pub room: &'static str,
    /// What the rule ensures.
    pub keeps: &'static str,
    /// The behaviour of a node without it.
    pub without: &'static str,
    /// The rules of `docs/rules` that it is a part of.
    pub implements: &'static [&'static str],
    /// The invariants that it protects.
    pub protects: &'static [&'static str],
}

impl Rule {
    /// The description of the rule.
    pub const fn describe(self) -> &'static RuleInfo {
        &Rule::ALL[self as usize]
    }

    /// The rule's name.
    pub const fn name(self) -> &'static str {
        self.describe().name
    }

    /// The rule with this name.
    pub fn named(name: &str) -> Option<Rule> {
        Rule::ALL.iter().find(|description| description.name == name).map(|description| description.rule)
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A set of rules.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct RuleSet(u128);

// Each rule needs one bit.
const _: () = assert!(Rule::ALL.len() <= 128);

impl RuleSet {
    /// No rule.
    pub const NONE: RuleSet = RuleSet(0);

    /// Whether the rule is one of them.
    #[inline]
    pub const fn contains(self, rule: Rule) -> bool {
        self.0 & (1 << rule as u32) != 0
    }

    /// Adds a rule.
    pub const fn insert(&mut self, rule: Rule) {
        self.0 |= 1 << rule as u32;
    }

    /// Whether the set is empty.
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// The rules in at least one of the two sets.
    pub const fn union(self, other: RuleSet) -> RuleSet {
        RuleSet(self.0 | other.0)
    }

    /// The rules, in the order of the table.
    pub fn iter(self) -> impl Iterator<Item = Rule> {
        Rule::ALL.iter().map(|description| description.rule).filter(move |rule| self.contains(*rule))
    }
}

impl FromIterator<Rule> for RuleSet {
    fn from_iter<T: IntoIterator<Item = Rule>>(rules: T) -> RuleSet {
        let mut set = RuleSet::NONE;
        rules.into_iter().for_each(|rule| set.insert(rule));
        set
    }
}

impl fmt::Debug for RuleSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_is_found_by_its_name_and_says_what_it_is() {
        for (index, description) in Rule::ALL.iter().enumerate() {
            let RuleInfo { rule, name, keeps, without, implements, .. } = *description;
            assert_eq!(rule as usize, index);
            assert_eq!(Rule::named(name), Some(rule), "{name}");
            assert!(name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-'), "{name}");
            assert!(keeps.ends_with('.') && without.ends_with('.') && !implements.is_empty(), "{name}");
        }
        assert_eq!(Rule::named("One-Vote-Per-Epoch"), None);
    }

    #[test]
    fn a_set_holds_what_was_put_into_it() {
        let first = Rule::ALL[0].rule;
        let last = Rule::ALL[Rule::ALL.len() - 1].rule;
        let set: RuleSet = [last, first, last].into_iter().collect();
        assert_eq!(set.iter().collect::<Vec<_>>(), [first, last]);
        assert!(!set.contains(Rule::ALL[1].rule) && RuleSet::NONE.is_empty() && !set.is_empty());
        assert_eq!(RuleSet::from_iter([first]).union(RuleSet::from_iter([last])), set);
    }
}
