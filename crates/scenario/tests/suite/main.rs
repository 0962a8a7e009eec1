//! Tests of the scenario format.

mod broken;
mod files;
mod generated;
#[path = "../../../../tests/golden/compare.rs"]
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
    const WEAKNESSES: &[&str] = &[
        "AO-15", "BT-7", "EL-03", "EL-04", "EL-05", "EL-06", "EL-07", "EL-11", "EL-15", "EP-09", "FD-01",
        "FD-02", "FD-07", "HS-02", "HS-04", "HS-07", "MI-01", "MI-02", "MI-06", "MI-09", "NC-02", "NC-12",
        "RM-04", "RM-06", "RM-07", "SL-01", "SL-04", "SL-08", "SL-10", "X-1", "X-5", "X-6", "X-7", "X-8",
        "X-9", "X-12", "X-13", "X-14", "X-15", "X-16", "X-17", "X-18", "X-20", "X-21", "X-22", "X-23",
        "X-24", "X-25", "X-26", "X-27", "X-28", "X-29", "X-30", "X-31", "X-32", "X-33", "X-34", "X-35",
        "X-36", "X-37", "X-38", "X-39", "X-40", "X-41", "X-42", "X-61", "HS-06",
    ];
    Vocabulary {
        events: rcsim_observe::event_names(),
        findings: &FINDINGS,
        weaknesses: WEAKNESSES,
        real_servers: false,
    }
}
