//! Failovers of later versions, each against measurements of that version.

use rcsim_protocol::Version;
use rcsim_scenario::Span;

use super::case::{FaultCase, MeasuredFault};
use super::comparison::{FigureComparison, Mark};
use super::reference::Reference;
use super::{CaseRunner, compare};

type FigureMarks = &'static [(&'static str, Mark)];

/// What was measured: the fault as the reference calls it, and the figures that count.
const FAULTS: [(&str, MeasuredFault, FigureMarks); 3] = [
    ("kill9", MeasuredFault::Kill9, STAGES),
    ("kill9-with-data", MeasuredFault::Kill9, STAGES),
    (
        "kill9-twice",
        MeasuredFault::Kill9Twice,
        &[
            ("fail_first_ms", Mark::MedianAndShape),
            ("promoted_ms", Mark::MedianAndShape),
            ("promoted_all_ms", Mark::MedianAndShape),
        ],
    ),
];

const STAGES: FigureMarks = &[
    ("pfail_first_ms", Mark::MedianAndShape),
    ("fail_first_ms", Mark::MedianAndShape),
    ("promoted_ms", Mark::MedianAndShape),
];

/// Compares each wanted version with each fault and node timeout that was measured.
pub(super) fn compare_versions(
    runner: &CaseRunner<'_>,
    is_wanted: impl Fn(Version) -> bool,
) -> Result<Vec<FigureComparison>, String> {
    let reference = Reference::read("versions")?;
    // Until the first PFAIL the death of a replica is that of a master, and no version has changed that part.
    let of_replicas = reference.only("fault", "kill9-replica");
    let mut lines = Vec::new();
    for (version, name, meaning) in Version::ALL.iter().filter(|(version, ..)| is_wanted(*version)) {
        for (word, fault, figures) in FAULTS {
            // A cluster of 9.0 without a write waits longer (DV-37). The simulated one has had some.
            if *version == Version::Valkey90 && word == "kill9" {
                continue;
            }
            let of_version = reference.only("version", name).only("fault", word);
            for node_timeout_ms in [1000, 2000, 5000] {
                let measured = of_version.only("node_timeout_ms", &node_timeout_ms.to_string());
                if measured.len() == 0 {
                    continue;
                }
                let one_way = if fault == MeasuredFault::Kill9Twice {
                    measured.sample("vote_after_ms").mean()
                } else {
                    None
                };
                let measured = match fault {
                    MeasuredFault::Kill9 => {
                        measured.and(of_replicas.only("node_timeout_ms", &node_timeout_ms.to_string()))
                    }
                    _ => measured,
                };
                let case = FaultCase {
                    version: *version,
                    // Fifteen servers shared two processors, so messages took as long as a request for a vote.
                    one_way: one_way.map(|ms| Span::from_micros((ms * 1000.0) as u64)),
                    ..FaultCase::new(fault, node_timeout_ms)
                };
                let title = format!("{meaning}: {word}, NT {node_timeout_ms}");
                lines.extend(compare(&title, figures, &runner.run_all_seeds(case)?, &measured));
            }
        }
    }
    Ok(lines)
}
