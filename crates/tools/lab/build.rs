//! Lists the files of `scenarios/` for `src/library.rs`, so that a new scenario needs no entry in a list.

use std::path::Path;
use std::{env, fs};

const SCENARIOS: &str = "../../../scenarios";

fn main() {
    println!("cargo::rerun-if-changed={SCENARIOS}");
    let mut names = Vec::new();
    collect("", &mut names);
    names.sort();
    let list = Path::new(&env::var_os("OUT_DIR").expect("Cargo sets it")).join("scenarios.rs");
    fs::write(list, format!("embedded!{names:?}")).expect("the list can be written");
}

/// `folder` is empty, or ends with a slash.
fn collect(folder: &str, names: &mut Vec<String>) {
    for file in fs::read_dir(Path::new(SCENARIOS).join(folder)).expect("the folder exists") {
        let file = file.expect("it is readable");
        let name = format!("{folder}{}", file.file_name().to_string_lossy());
        if file.path().is_dir() {
            collect(&format!("{name}/"), names);
        } else if !name.ends_with(".schema.json") {
            names.extend(name.strip_suffix(".json").map(str::to_owned));
        }
    }
}
