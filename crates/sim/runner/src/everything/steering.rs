//! The known bugs that the plans of a search steer around, as their records say.

use rcsim_check::bugs::Avoidance;
use rcsim_check::{Bug, bug, bugs};
use rcsim_protocol::settings::Release;
use rcsim_scenario::{Scenario, nearest};

/// The name that includes every bug.
const ALL: &str = "all";

/// The bugs that the search avoids, and those that the user lets it run into. Plans for the model have neither.
#[derive(Clone, Debug, Default)]
pub struct Steering {
    avoided: Vec<&'static Bug>,
    included: Vec<&'static Bug>,
}

impl Steering {
    /// That of a scenario whose nodes all run binaries of this release.
    pub fn new(scenario: &Scenario, release: Release) -> Steering {
        let applies =
            |rule: &Avoidance| scenario.draws_everything() && rule.releases.contains(release.into());
        let (included, avoided) = bugs()
            .filter(|bug| bug.avoidance.as_ref().is_some_and(applies))
            .partition(|bug| scenario.included_bugs.iter().any(|name| means(name, bug)));
        Steering { avoided, included }
    }

    /// Checks the bugs that a scenario includes.
    ///
    /// # Errors
    /// A message, if no plan of the scenario would avoid one of them.
    pub fn check(scenario: &Scenario) -> Result<(), String> {
        let avoidable = || bugs().filter(|bug| bug.avoidance.is_some());
        for name in &scenario.included_bugs {
            if !scenario.draws_everything() {
                return Err(format!(
                    "cannot include the bug \"{name}\": only the nemesis \"everything\" avoids bugs"
                ));
            }
            if !avoidable().any(|bug| means(name, bug)) {
                let ids = Vec::from_iter(avoidable().map(|bug| bug.id));
                let advice = match nearest(name, ids.iter().copied()) {
                    Some(near) => format!("did you mean {near}?"),
                    None => format!("allowed are {ALL}, {}", ids.join(", ")),
                };
                return Err(format!("the search avoids no bug \"{name}\"; {advice}"));
            }
        }
        Ok(())
    }

    /// The IDs of the bugs that plans steer around.
    pub fn avoided(&self) -> Vec<&'static str> {
        self.avoided.iter().map(|bug| bug.id).collect()
    }

    /// The IDs of those that plans would avoid by default.
    pub fn included(&self) -> Vec<&'static str> {
        self.included.iter().map(|bug| bug.id).collect()
    }

    pub(super) fn avoids(&self, id: &str) -> bool {
        let is_avoided = self.avoided.iter().any(|bug| bug.id == id);
        debug_assert!(
            is_avoided || bugs().any(|bug| bug.id == id && bug.avoidance.is_some()),
            "no record says that {id} is avoided"
        );
        is_avoided
    }

    pub(super) fn rules(&self) -> impl Iterator<Item = &'static Avoidance> {
        self.avoided.iter().filter_map(|bug| bug.avoidance.as_ref())
    }

    /// Whether the record of an included bug names this command. Plans then favour it, because a fix is being tested.
    pub(super) fn seeks(&self, command: &str) -> bool {
        let rules = self.included.iter().filter_map(|bug| bug.avoidance.as_ref());
        let mut names = rules.flat_map(|rule| &rule.commands).filter_map(|words| words.split(' ').next());
        names.any(|name| name.eq_ignore_ascii_case(command))
    }

    /// That of the search without a scenario.
    #[cfg(test)]
    pub(super) fn usual(release: Release) -> Steering {
        let scenario = super::tests::parse(r#"{ "name": "x", "nemesis": { "faults": "everything" } }"#);
        Steering::new(&scenario.expect("it is valid"), release)
    }
}

fn means(name: &str, meant: &Bug) -> bool {
    name == ALL || bug(name).is_some_and(|bug| bug.id == meant.id)
}
