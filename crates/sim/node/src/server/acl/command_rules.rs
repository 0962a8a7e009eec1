//! Describes a selector's allowed commands as ACL rules: a few categories, then the exceptions.
//!
//! Redis 7.0 stores only the resulting set of commands, and derives categories that fit it. This code picks the same
//! categories. Single commands are listed alphabetically; Redis lists them in hash-table order. Later versions show
//! the rules as they were given (DV-94).

use std::collections::BTreeSet;

use rcsim_protocol::{Change, Gather};

use super::selector::Selector;
use crate::command_table::flags::Flags;

impl Selector {
    /// The selector as a list of ACL rules.
    pub(super) fn rules(&self) -> String {
        let mut words = self.key_rules();
        let channels = self.channel_rules();
        if channels != ["&*"] {
            words.push("resetchannels".to_owned());
        }
        words.extend(channels);
        words.extend(self.version.has(Change::AclHasDatabases).then(|| self.databases.to_string()));
        words.push(self.command_rules());
        words.join(" ")
    }

    /// The command rules of the selector, such as `-@all +@read +set`.
    pub(super) fn command_rules(&self) -> String {
        let adds = !self.allows_future;
        let sign = if adds { '+' } else { '-' };
        let first = if adds { "-@all" } else { "+@all" };
        if self.version.has(Change::AclKeepsRules) {
            return self.given_rules.iter().fold(first.to_owned(), |all, rule| all + " " + rule);
        }
        let mut described = Selector::new(self.version);
        described.apply(first.as_bytes()).expect("a rule that there is");
        let mut words = vec![first.to_owned()];
        for category in self.fitting_categories(adds) {
            let rule = format!("{sign}{category}");
            described.apply(rule.as_bytes()).expect("a category that there is");
            words.push(rule);
        }
        for command in self.all_commands() {
            let is_allowed = self.allows_name(command.name);
            if is_allowed != described.allows_name(command.name) {
                words.push(format!("{}{}", if is_allowed { '+' } else { '-' }, command.name));
                described.set_command(command, is_allowed);
            }
            if !is_allowed {
                for word in self.first_words.get(command.name).into_iter().flatten() {
                    words.push(format!("+{}|{}", command.name, String::from_utf8_lossy(word)));
                }
            }
        }
        words.join(" ")
    }

    /// Picks the categories (with `@`) that best cover the allowed commands, or without `adds` the denied ones. The best
    /// fit comes first.
    fn fitting_categories(&self, adds: bool) -> Vec<&'static str> {
        let mut rest = self.clone();
        let commands: Vec<(&str, Vec<&str>)> =
            self.all_commands().map(|command| (command.name, command.flags.groups().collect())).collect();
        let categories: Vec<&'static str> = Flags::all_groups().collect();
        let mut left: BTreeSet<usize> = (0..categories.len()).gather();
        let mut found = Vec::new();
        loop {
            let fit = |place: &usize| {
                let members = commands.iter().filter(|(_, groups)| groups.contains(&categories[*place]));
                let (same, other): (Vec<_>, Vec<_>) =
                    members.partition(|(name, _)| rest.allows_name(name) == adds);
                (same.len(), other.len())
            };
            let fits =
                left.iter().map(|place| (*place, fit(place))).filter(|(_, (same, other))| same > other);
            // Prefer the fewest mismatches, then the most matches, then the earlier category.
            let best = fits.min_by_key(|(place, (same, other))| (*other, usize::MAX - same, *place));
            let Some((place, _)) = best else { return found };
            let rule = format!("{}{}", if adds { '-' } else { '+' }, categories[place]);
            rest.apply(rule.as_bytes()).expect("a category that there is");
            left.remove(&place);
            found.push(categories[place]);
        }
    }
}
