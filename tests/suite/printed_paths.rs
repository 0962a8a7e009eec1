//! The paths of the manual that rcsim prints lead to a page.

use crate::repository::{files, read, root};

#[test]
fn the_code_and_the_scenarios_name_pages_by_their_current_path() {
    let is_in_path = |letter: char| letter.is_ascii_alphanumeric() || "/-_.".contains(letter);
    let mut wrong = Vec::new();
    for source in [files("crates", ".rs"), files("crates", ".js"), files("scenarios", ".json")].concat() {
        for rest in read(&source).split("docs/").skip(1) {
            let word = rest.split(|letter| !is_in_path(letter)).next().unwrap_or_default();
            let page = format!("docs/{}", word.trim_end_matches('.'));
            if page.ends_with(".md") && !root().join(&page).exists() {
                wrong.push(format!("{source}: {page}"));
            }
        }
    }
    assert!(wrong.is_empty(), "these pages are missing: {wrong:#?}");
}
