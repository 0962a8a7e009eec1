//! The real servers on which each bug was seen. `seen.txt` is generated from runs of their binaries.

use rcsim_runner::{Bug, Demonstration};

use super::of_binary::has_several_versions;
use crate::library;

/// Each server that was run, such as `Redis 7.0.15`, with the IDs of the bugs that it has shown.
fn servers() -> impl Iterator<Item = (&'static str, &'static str)> {
    include_str!("seen.txt")
        .lines()
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split_once(": "))
}

/// The servers that have shown a bug.
pub(super) fn seen_on(bug: &Bug) -> Vec<&'static str> {
    servers().filter(|(_, ids)| ids.split(' ').any(|id| id == bug.id)).map(|(server, _)| server).collect()
}

/// The same as words: the servers, or the reason why there is none.
pub(super) fn describe(bug: &Bug) -> String {
    match (seen_on(bug), bug.shown) {
        (servers, _) if !servers.is_empty() => servers.join(", "),
        (_, Demonstration::By(name)) if needs_two_releases(name) => "needs two releases".to_owned(),
        (_, Demonstration::By(_)) => "model only".to_owned(),
        (_, Demonstration::Not(_)) => "no scenario".to_owned(),
    }
}

/// `rcsim bugs --server` has one binary, and so cannot try such a scenario.
fn needs_two_releases(name: &str) -> bool {
    let vocabulary = rcsim_runner::vocabulary();
    let scenario =
        library::find(name).and_then(|it| rcsim_scenario::check(it.text, it.name, &vocabulary, &[]).0);
    scenario.is_some_and(|scenario| has_several_versions(&scenario))
}

/// The servers that were run.
pub(super) fn tried() -> String {
    servers().map(|(server, _)| server).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Version;

    use super::*;

    #[test]
    fn a_bug_that_a_server_has_shown_is_not_called_cured_in_its_version() {
        for (server, ids) in servers() {
            let (product, release) = server.split_once(' ').expect("a product and its release");
            for id in ids.split(' ') {
                let bug = rcsim_runner::bug(id).expect("the bug exists");
                assert!(bug.is_in(Version::of_server(product, release)), "{server} has shown {id}");
            }
        }
    }
}
