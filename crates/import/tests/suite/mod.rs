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
