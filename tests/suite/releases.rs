//! Small scenarios whose output differs between releases: the model prints what the real servers printed.
//!
//! Each `NAME.json` in `tests/data/releases` has a `NAME.txt` with the output of its scripts, without empty lines. A line
//! `== A, B` begins the output of the releases A and B. A section that names a simulated version, such as `valkey-8.1`,
//! is for a version that no recorded release represents; `tests/data/releases/README.md` has the reasons.

use rcsim::binaries::{self, Servers};
use rcsim_observe::Summary;
use rcsim_protocol::Version;
use rcsim_protocol::settings::Release;
use rcsim_runner::Options;
use rcsim_scenario::Scenario;

use crate::repository::{files, read};

const FOLDER: &str = "tests/data/releases";

fn load(path: &str, version: Version) -> Scenario {
    let set = [("cluster.version", version.name())];
    let (scenario, errors) = rcsim_scenario::check(&read(path), path, &rcsim_runner::vocabulary(), &set);
    scenario.unwrap_or_else(|| panic!("{errors}"))
}

/// The output of the section that names this release or version, for the scenario at `path`.
fn recorded_output(path: &str, name: &str) -> Option<String> {
    let text = format!("\n{}", read(&path.replace(".json", ".txt")));
    let mut sections = text.split("\n== ").map(|section| section.split_once('\n').unwrap_or((section, "")));
    let (_, output) = sections.find(|(names, _)| names.split(", ").any(|known| known == name))?;
    Some(output.trim_end().to_owned())
}

fn output_of(summary: &Summary) -> String {
    let text: String = summary.programs.iter().map(|program| program.shown()).collect();
    let lines: Vec<&str> = text.lines().filter(|line| !line.is_empty()).collect();
    lines.join("\n").trim_end().to_owned()
}

/// The recorded release that a version must equal. Valkey 8.1 was not recorded, so 8.0 stands in.
fn reference_release(version: Version) -> Release {
    Some(Release::of(version)).filter(|release| *release != Release::Valkey81).unwrap_or(Release::Valkey80)
}

/// DV-32, DV-45, DV-48, DV-59, DV-60, DV-83, DV-100, DV-103 … DV-116, DV-118 … DV-122.
#[test]
#[ignore = "slow"]
fn each_version_prints_what_its_release_printed() {
    let paths = files(FOLDER, ".json");
    let mut differences = Vec::new();
    assert!(paths.len() > 20, "{paths:?}");
    for (path, (version, name, _)) in
        paths.iter().flat_map(|path| Version::ALL.iter().map(move |it| (path, it)))
    {
        let release = reference_release(*version).to_string();
        let expected = recorded_output(path, name).or_else(|| recorded_output(path, &release));
        let printed = output_of(&rcsim_runner::run(&load(path, *version), &Options::seeded(1)));
        if expected.as_ref() != Some(&printed) {
            differences
                .push(format!("{path}, {name}:\n{printed}\nexpected:\n{}", expected.unwrap_or_default()));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
}

#[test]
#[ignore = "needs server binaries"]
fn binary_releases_print_what_was_recorded() {
    for binary in crate::binaries::binaries() {
        let servers = Servers::all(&binary).expect("the binary can be simulated");
        for path in files(FOLDER, ".json") {
            let scenario = load(&path, Version::Redis70);
            let run = binaries::run(&scenario, &Options::seeded(1), &servers).expect("the scenario runs");
            let used = &run.binaries.binaries[0];
            let release = format!("{} {}", used.product, used.release);
            // A release that was never recorded has no section.
            if let Some(expected) = recorded_output(&path, &release) {
                assert_eq!(output_of(&run.summary), expected, "{path}, {release}");
            }
        }
    }
}
