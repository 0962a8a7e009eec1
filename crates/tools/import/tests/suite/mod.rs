//! Tests of whole imports.

mod compose;
mod compose_conditions;
mod compose_host_network;
mod compose_images;
mod compose_model;
mod compose_projects;
mod compose_settings;
mod fuzzer;
#[path = "../../../../../tests/golden/compare.rs"]
mod golden_file;
mod passwords;

use std::path::PathBuf;

#[test]
fn every_code_of_the_importers_is_shown_by_some_broken_file() {
    let mut answers: String = broken("compose", "yml").iter().map(|path| compose::answer(path)).collect();
    answers.extend(broken("fuzzer", "yaml").iter().map(|path| fuzzer::answer(path)));
    for code in rcsim_scenario::CODES.iter().filter(|code| code.id.starts_with("RC06")) {
        assert!(answers.contains(&format!("[{}]", code.id)), "no broken file shows {}", code.id);
    }
}

/// The files with mistakes in this folder of the tests, in order.
fn broken(folder: &str, extension: &str) -> Vec<PathBuf> {
    let folder = format!("{}/tests/{folder}", env!("CARGO_MANIFEST_DIR"));
    let entries = std::fs::read_dir(folder).expect("the folder of broken files is there");
    let paths = entries.map(|entry| entry.expect("a folder can be listed").path());
    let mut files: Vec<PathBuf> =
        paths.filter(|path| path.extension().is_some_and(|end| end == extension)).collect();
    files.sort();
    files
}
