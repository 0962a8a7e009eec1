//! Tests of whole imports.

mod compose;
mod compose_conditions;
mod compose_host_network;
mod compose_images;
mod compose_model;
mod compose_projects;
mod compose_settings;
mod fuzzer;
#[path = "../../../../tests/golden/compare.rs"]
mod golden_file;
mod passwords;

#[test]
fn every_code_of_the_importers_is_shown_by_some_broken_file() {
    let mut answers: String = compose::broken().iter().map(|path| compose::answer(path)).collect();
    answers.extend(fuzzer::broken().iter().map(|path| fuzzer::answer(path)));
    for code in rcsim_scenario::CODES.iter().filter(|code| code.id.starts_with("RC06")) {
        assert!(answers.contains(&format!("[{}]", code.id)), "no broken file shows {}", code.id);
    }
}
