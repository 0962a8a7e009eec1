//! The real servers on which each bug was seen. `seen.txt` is generated from runs of their binaries.

use rcsim_runner::{Bug, Demonstration};

use super::of_binary::has_several_versions;
use crate::library;

/// The servers that have shown a bug without a scenario, which `rcsim bugs --server` cannot try. `docs/bugs-found.md` has
/// the steps; X-58 was seen only in virtual time, and are the failed assertion, which only Valkey has.
const SEEN_WITHOUT_SCENARIO: [(&str, &str); 23] = [
    ("X-50", "Redis 8.0.2, Valkey 8.1.1"),
    ("X-51", "Redis 7.0.15, Redis 7.2.11, Redis 7.4.7, Redis 8.0.2, Redis 8.6.2, Redis 8.8.0, Valkey 8.0.1"),
    ("X-52", VALKEY_SINCE_8),
    ("X-53", "Valkey 8.0.1"),
    ("X-54", "Valkey 8.0.1, Valkey 8.1.1"),
    ("X-55", VALKEY_SINCE_8),
    ("X-56", "Redis 8.6.2"),
    ("X-57", "Valkey 8.0.1, Valkey 8.1.1"),
    ("X-58", "Valkey 8.0.1, Valkey 8.1.1"),
    ("X-59", VALKEY_SINCE_8),
    ("X-60", "Valkey 9.0.3, Valkey 9.1.0"),
    ("X-62", "Valkey 8.0.1"),
    (
        "X-63",
        "Redis 7.2.11, Redis 7.4.7, Redis 8.6.2, Redis 8.8.0, Valkey 8.0.1, Valkey 8.1.1, Valkey 9.0.3, Valkey 9.1.0",
    ),
    ("X-64", "Valkey 8.0.1"),
    ("X-65", "Valkey 8.0.1"),
    (
        "X-66",
        "Redis 7.0.15, Redis 7.2.11, Redis 7.4.7, Redis 8.6.2, Redis 8.8.0, Valkey 8.0.1, Valkey 8.1.1, Valkey 9.0.3, \
         Valkey 9.1.0",
    ),
    ("X-68", "Redis 7.4.7, Redis 8.6.2, Valkey 8.0.1, Valkey 8.1.1"),
    ("X-69", "Valkey 8.0.1, Valkey 8.1.1, Valkey 9.0.3, Valkey 9.1.0"),
    ("X-70", "Redis 8.6.2, Redis 8.8.0"),
    ("X-71", "Redis 7.2.11, Redis 7.4.7, Redis 8.6.2, Redis 8.8.0"),
    ("X-72", "Valkey 9.0.3, Valkey 9.1.0"),
    ("X-73", "Redis 8.6.2, Redis 8.8.0"),
    ("X-74", "Redis 8.6.2, Redis 8.8.0"),
];
const VALKEY_SINCE_8: &str = "Valkey 8.0.1, Valkey 8.1.1, Valkey 9.0.3, Valkey 9.1.0, Valkey 9.1.2";

/// Each server that was run, such as `Redis 7.0.15`, with the IDs of the bugs that it has shown.
fn servers() -> impl Iterator<Item = (&'static str, &'static str)> {
    include_str!("seen.txt")
        .lines()
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split_once(": "))
}

/// The servers that have shown a bug.
pub(super) fn seen_on(bug: &Bug) -> Vec<&'static str> {
    let with_scenario =
        servers().filter(|(_, ids)| ids.split(' ').any(|id| id == bug.id)).map(|(server, _)| server);
    let without = SEEN_WITHOUT_SCENARIO.into_iter().filter(|(id, _)| *id == bug.id);
    with_scenario.chain(without.flat_map(|(_, servers)| servers.split(", "))).collect()
}

/// The same as words: the servers, or the reason why there is none.
pub(super) fn describe(bug: &Bug) -> String {
    match (seen_on(bug), bug.shown) {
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

/// The servers that were run.
pub(super) fn tried() -> String {
    servers().map(|(server, _)| server).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::{Series, Version};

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

    #[test]
    fn a_bug_without_a_scenario_is_known_in_every_release_that_has_shown_it() {
        for (id, servers) in SEEN_WITHOUT_SCENARIO {
            let bug = rcsim_runner::bug(id).expect("the bug exists");
            for server in servers.split(", ") {
                let (product, release) = server.split_once(' ').expect("a product and its release");
                assert!(bug.is_in(Series::of_server(product, release)), "{server} has shown {id}");
            }
        }
    }

    #[test]
    fn a_bug_with_a_script_was_seen_on_releases_that_its_section_calls_affected() {
        let page = include_str!("../../../../docs/bugs-found.md");
        for bug in rcsim_runner::bugs().filter(|bug| matches!(bug.shown, Demonstration::Not(_))) {
            let Some((_, section)) = page.split_once(&format!("## <a id=\"{}\">", bug.id)) else { continue };
            let (affected, _) = section.split_once("**Needs:**").expect("a section says what the bug needs");
            let affected = affected.split_once("Not seen").map_or(affected, |(seen, _)| seen);
            assert!(!seen_on(bug).is_empty(), "{} was seen", bug.id);
            for server in seen_on(bug) {
                assert!(server.split(' ').all(|word| affected.contains(word)), "{}: {server}", bug.id);
            }
        }
        assert_eq!(describe(rcsim_runner::bug("X-50").expect("the bug exists")), "Redis 8.0.2, Valkey 8.1.1");
    }
}
