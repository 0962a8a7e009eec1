//! Golden files: committed text that a test generates. The tests of every crate include this file, so that
//! With `RCSIM_BLESS=1`, `cargo test` and `scripts/test.sh` renew them.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// The number of lines that a failure shows of each side.
const SHOWN_LINES: usize = 30;

/// Compares a golden file with the generated text. With `RCSIM_BLESS=1`, writes the file instead.
#[track_caller]
pub(crate) fn assert_golden(path: impl AsRef<Path>, actual: &str) {
    let path = path.as_ref();
    let golden = fs::read_to_string(path).ok();
    if golden.as_deref() == Some(actual) {
        return;
    }
    if std::env::var_os("RCSIM_BLESS").is_some_and(|value| value == "1") {
        fs::write(path, actual).unwrap_or_else(|error| panic!("cannot write {}: {error}", path.display()));
        return;
    }
    let difference = match &golden {
        None => "it is missing\n".to_owned(),
        Some(golden) => match surplus_lines('-', golden, actual) + &surplus_lines('+', actual, golden) {
            lines if lines.is_empty() => "only the order or the endings of its lines differ\n".to_owned(),
            lines => lines,
        },
    };
    panic!(
        "{} is out of date:\n{difference}If that is intended, run this test with RCSIM_BLESS=1 and review the diff.",
        path.display()
    );
}

/// Lists the lines of `text` that `other` lacks, each with the sign and its line number.
fn surplus_lines(sign: char, text: &str, other: &str) -> String {
    let mut unmatched = BTreeMap::<&str, usize>::new();
    for line in other.lines() {
        *unmatched.entry(line).or_default() += 1;
    }
    let mut surplus = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        match unmatched.get_mut(line) {
            Some(count @ 1..) => *count -= 1,
            _ => surplus.push(format!("{sign} {number}: {line}\n")),
        }
    }
    if surplus.len() > SHOWN_LINES {
        let more = surplus.split_off(SHOWN_LINES).len();
        surplus.push(format!("{sign} … and {more} more lines\n"));
    }
    surplus.concat()
}
