//! The lists as a terminal shows them: first what most users look for, and then the way to the rest.

use super::{ListEntry, singular};
use crate::input::arguments::Catalogue;
use crate::output::layout::{paragraph, two_columns};

const SCENARIOS: &[&str] = &[
    "lessons/hello",
    "lessons/kill-a-master",
    "lessons/first-cluster",
    "library/which-node-timeout",
    "library/rolling-restart",
    "library/zone-loss",
    "library/upgrade-replicas-first",
    "library/reshard-under-load",
    "library/isolated-master-with-clients",
    "library/nemesis",
];
/// The steps of a failover, in their order.
const EVENTS: &[&str] = &[
    "crashed",
    "pfail",
    "fail",
    "state-fail",
    "election-started",
    "promoted",
    "state-ok",
    "reconfigured",
    "full-resync",
];
const SETTINGS: &[&str] = &[
    "cluster-node-timeout",
    "cluster-require-full-coverage",
    "cluster-replica-validity-factor",
    "min-replicas-to-write",
    "appendonly",
    "appendfsync",
    "maxmemory",
];

/// The names of the lists.
pub(super) fn catalogues(width: usize) -> String {
    let lists = super::catalogues().into_iter();
    let mut rows = Vec::from_iter(lists.map(|list| (format!("rcsim list {}", list.id), list.sentence)));
    rows.push(("rcsim bugs".to_owned(), "The known bugs of real servers".to_owned()));
    rows.push(("rcsim rules".to_owned(), "The safeguards that can be switched off".to_owned()));
    two_columns(&rows, "", width)
}

/// The most useful entries, and with `is_whole` all others after them.
pub(super) fn list(catalogue: Catalogue, entries: &[ListEntry], is_whole: bool, width: usize) -> String {
    let first = most_useful(catalogue);
    let useful = first.iter().filter_map(|id| entries.iter().find(|entry| entry.id == *id));
    let others =
        entries.iter().filter(|entry| (is_whole || first.is_empty()) && !first.contains(&entry.id.as_str()));
    let rows: Vec<(String, String)> =
        useful.chain(others).map(|it| (it.id.clone(), it.sentence.clone())).collect();
    let rest = match entries.len() - rows.len() {
        0 => String::new(),
        more => format!("There are {more} more: add --all, or a word to search for. "),
    };
    let next = format!("{rest}`rcsim lookup NAME` explains one {}.", singular(catalogue));
    format!("{}\n{}", two_columns(&rows, "", width), paragraph(&next, width))
}

/// Empty if the list is short, and its order is the useful one.
const fn most_useful(catalogue: Catalogue) -> &'static [&'static str] {
    match catalogue {
        Catalogue::Scenarios => SCENARIOS,
        Catalogue::Events => EVENTS,
        Catalogue::Settings => SETTINGS,
        Catalogue::Faults | Catalogue::Invariants | Catalogue::Versions | Catalogue::Errors => &[],
    }
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum;

    use super::*;
    use crate::commands::list::entries;

    #[test]
    fn a_long_list_fits_on_a_screen_and_the_whole_one_into_its_width() {
        for catalogue in Catalogue::value_variants().iter().copied() {
            let entries = entries(catalogue);
            let useful = most_useful(catalogue);
            let short = list(catalogue, &entries, false, 80);
            let whole = list(catalogue, &entries, true, 80);
            let has = |text: &str, id: &str| text.lines().any(|line| line.split(' ').next() == Some(id));
            assert!(useful.iter().all(|id| has(&short, id)), "{short}");
            assert!(useful.is_empty() || (short.lines().count() < 24 && short.contains("--all")), "{short}");
            assert!(entries.iter().all(|entry| has(&whole, &entry.id)), "{whole}");
            assert!(whole.lines().all(|line| line.chars().count() <= 80 || !line.contains(' ')), "{whole}");
        }
    }
}
