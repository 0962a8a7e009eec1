//! Turns the state in which a search has ended into the tested harm.

use rcsim_observe::impact::{Factor, SearchOutcome, TestedHarm};
use rcsim_protocol::SharedSort;

use super::commands::show_in_story;
use super::{MOST_NARROWED, Search};
use crate::causes::harm::slack_ns;
use crate::causes::story::{add_promotions, common_records};

impl Search<'_, '_> {
    pub(super) fn result(&self, outcome: SearchOutcome) -> TestedHarm {
        let original = self.experiments.original;
        let commands = Vec::from_iter(self.commands.iter().map(|(command, _)| command.clone()));
        let tested = TestedHarm { outcome, commands, ..self.harm.untested(self.seed) };
        let is_named = match outcome {
            SearchOutcome::Cause { .. } | SearchOutcome::NoFactor(_) => true,
            _ => self.kept.len() <= MOST_NARROWED && self.kept != self.all,
        };
        if !is_named {
            return tested;
        }

        let kept = self.with_given(&self.kept);
        let executions =
            Vec::from_iter(kept.iter().flat_map(|it| &self.experiments.suspects[*it].executions).copied());
        let masters = self.experiments.masters(&kept);
        let mut story =
            common_records(original.summary, &executions, &self.witness, self.harm.at_ns, slack_ns(original));
        add_promotions(&mut story, original.summary, &executions, &masters);
        show_in_story(&mut story, &tested.commands, original.summary);
        let mut named = [&self.kept[..], &self.premises].concat();
        named.shared_sort();

        TestedHarm {
            factors: named.into_iter().map(|it| self.factor(it)).collect(),
            second_way: self.second_way.iter().map(|it| self.needed_factor(*it)).collect(),
            masters,
            story,
            ..tested
        }
    }

    fn factor(&self, index: usize) -> Factor {
        match self.needed_factor(index) {
            Factor::Entry(executions) if self.premises.contains(&index) => Factor::Premise(executions),
            Factor::Entry(executions) if self.defeated.contains(&index) => Factor::Defeated(executions),
            Factor::Entry(executions) if self.role_changes.contains(&index) => Factor::RoleChange(executions),
            needed => needed,
        }
    }

    fn needed_factor(&self, index: usize) -> Factor {
        let suspect = &self.experiments.suspects[index];
        suspect.safeguard.map_or_else(|| Factor::Entry(suspect.executions.clone()), Factor::Safeguard)
    }
}
