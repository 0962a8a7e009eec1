//! Tests of the scenario format.

mod broken;
mod files;
mod generated;
#[path = "../../../../../tests/golden/compare.rs"]
mod golden_file;
mod limits;
mod options;
mod round_trip;

use std::sync::LazyLock;

use rcsim_scenario::Vocabulary;

/// All events there are, and some findings and weaknesses.
fn vocabulary() -> Vocabulary<'static> {
    // This crate does not know the invariants, so it takes any ID of their form.
    static FINDINGS: LazyLock<Vec<&str>> = LazyLock::new(|| {
        let ids =
            ['S', 'L'].into_iter().flat_map(|kind| (1..99).map(move |number| format!("{kind}{number}")));
        ids.map(|id| &*id.leak()).collect()
    });
    static WEAKNESSES: LazyLock<Vec<&str>> = LazyLock::new(|| {
        let records = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../check/bugs"));
        let files = records.expect("the folder exists").flatten().flat_map(|it| it.file_name().into_string());
        let mut ids = Vec::from_iter(files.filter_map(|name| name.leak().strip_suffix(".md")));
        ids.sort_unstable();
        ids
    });
    Vocabulary {
        events: rcsim_observe::event_names(),
        findings: &FINDINGS,
        weaknesses: || &WEAKNESSES,
        real_servers: false,
        has_binaries: false,
        has_hooks: true,
    }
}
