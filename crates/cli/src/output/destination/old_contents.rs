//! Recognises a scenario in a file that is about to be replaced. One with errors counts too, so it is not parsed.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use rcsim_import::fuzzer::is_fuzzer_file;
use serde_json::Value;

use crate::input::source;

/// An old trace may have gigabytes.
const INSPECTED_BYTES: u64 = 256 * 1024;
/// Keys of a scenario that no other output has.
const MAIN_KEYS: [&str; 5] = ["\"cluster\"", "\"timeline\"", "\"nemesis\"", "\"expect\"", "\"until\""];

/// Whether the file begins like one that `rcsim run` takes.
pub(super) fn is_scenario(path: &Path) -> bool {
    let mut bytes = Vec::new();
    if File::open(path).and_then(|file| file.take(INSPECTED_BYTES).read_to_end(&mut bytes)).is_err() {
        return false;
    }
    let text = source::lossy_text(&bytes);
    match without_comments(&text).strip_prefix('{') {
        Some(fields) => begins_with_scenario_key(fields) || has_main_key(&text),
        // A page contains its scenario.
        None if text.starts_with("<!doctype html>") => false,
        None => source::has_services(&text) || is_fuzzer_file(&text) || has_main_key(&text),
    }
}

/// Finds a scenario with a misspelt first key, or with other text before it, such as a Markdown fence.
fn has_main_key(text: &str) -> bool {
    MAIN_KEYS.iter().any(|key| text.split(key).skip(1).any(|rest| rest.trim_start().starts_with(':')))
}

fn begins_with_scenario_key(fields: &str) -> bool {
    let (mut key, rest) = next_key(fields);
    // Results in JSON begin with this key too.
    if key == "format" {
        (key, _) = next_key(rest.split_once(',').unwrap_or_default().1);
    }
    let schema: Value = serde_json::from_str(&rcsim_scenario::schema_text()).expect("the schema is JSON");
    let known = schema["$defs"]["scenario"]["properties"].as_object().expect("it has the keys of a scenario");
    rcsim_scenario::is_free(key) || known.contains_key(key)
}

/// The key, and the text after its colon.
fn next_key(fields: &str) -> (&str, &str) {
    let (key, rest) = without_comments(fields).split_once(':').unwrap_or_default();
    (key.trim().trim_matches(['"', '\'']), rest)
}

fn without_comments(mut text: &str) -> &str {
    loop {
        text = text.trim_start();
        let end = match text.get(..2) {
            Some("//") => "\n",
            Some("/*") => "*/",
            _ => return text,
        };
        text = text.split_once(end).map_or("", |(_, rest)| rest);
    }
}
