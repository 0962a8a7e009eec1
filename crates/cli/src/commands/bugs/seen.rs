//! The real servers on which each bug was seen, in words.

use std::collections::BTreeSet;

use rcsim_protocol::Gather;
use rcsim_runner::{Bug, Demonstration};

use super::of_binary::has_several_versions;
use crate::library;

/// The servers that have shown a bug, or the reason why there is none.
pub(super) fn describe(bug: &Bug) -> String {
    match (bug.trials.seen(), bug.shown) {
        (servers, _) if !servers.is_empty() => servers.join(", "),
        (_, Demonstration::By(name)) if needs_two_releases(name) => "needs two releases".to_owned(),
        (_, Demonstration::By(_)) => "model only".to_owned(),
        (_, Demonstration::Not(_)) => "none is recorded".to_owned(),
    }
}

/// `rcsim bugs --server` has one binary, and so cannot try such a scenario.
fn needs_two_releases(name: &str) -> bool {
    let vocabulary = rcsim_runner::vocabulary();
    let scenario =
        library::find(name).and_then(|it| rcsim_scenario::check(it.text, it.name, &vocabulary, &[]).0);
    scenario.is_some_and(|scenario| has_several_versions(&scenario))
}

/// The servers that have run the scenarios of bugs.
pub(super) fn tried() -> String {
    let bugs = rcsim_runner::bugs().filter(|bug| matches!(bug.shown, Demonstration::By(_)));
    let servers: BTreeSet<&str> = bugs.flat_map(|bug| &bug.trials.in_virtual_time).copied().gather();
    Vec::from_iter(servers).join(", ")
}
