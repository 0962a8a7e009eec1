//! Lists the records in `bugs/`, so that a new bug needs no entry in a list.

use std::path::Path;
use std::{env, fs};

fn main() {
    println!("cargo::rerun-if-changed=bugs");
    let files = fs::read_dir("bugs").expect("the folder exists");
    let names = files.filter_map(|file| file.expect("it is readable").file_name().into_string().ok());
    let mut ids: Vec<String> = names.filter_map(|name| name.strip_suffix(".md").map(str::to_owned)).collect();
    // X-2 comes before X-10.
    ids.sort_by_key(|id| {
        let letters = id.trim_end_matches(|it: char| it.is_ascii_digit());
        (letters.to_owned(), id[letters.len()..].parse::<u32>().ok(), id.clone())
    });
    let list = Path::new(&env::var_os("OUT_DIR").expect("Cargo sets it")).join("records.rs");
    fs::write(list, format!("records!{ids:?}")).expect("the list can be written");
}
