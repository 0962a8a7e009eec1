//! The paths of the manual that rcsim prints, or that a release has printed, lead to a page.

use crate::repository::{files, read, root};

/// The pages that have moved since a release printed their path. Each has left a pointer and a redirect.
const MOVED: [&str; 9] = [
    "ablation",
    "bugs-found",
    "clients",
    "compose",
    "exit-codes",
    "histories",
    "invariants",
    "known-weaknesses",
    "scenario-reference",
];

const POINTER: &str = "# This page has moved\n";

#[test]
fn a_path_that_a_release_printed_points_to_the_same_page_in_the_repository_and_on_the_site() {
    let book = read("docs/book.toml");
    for name in MOVED {
        let pointer = read(&format!("docs/{name}.md"));
        assert!(pointer.starts_with(POINTER), "docs/{name}.md must only point to the new page");
        let (_, link) = pointer.split_once("](").expect("a pointer has a link");
        let (page, _) = link.split_once(".md").expect("the link leads to a page");
        assert!(!read(&format!("docs/{page}.md")).starts_with(POINTER), "{name} points to a pointer");
        let redirect = format!("\"/{name}.html\" = \"{page}.html");
        assert!(book.contains(&redirect), "docs/book.toml lacks {redirect}");
    }
}

#[test]
fn the_anchors_that_releases_printed_still_exist() {
    let pointer = read("docs/invariants.md");
    let safety = (1..=31).map(|number| format!("S{number}"));
    for id in safety.chain((1..=13).map(|number| format!("L{number}"))) {
        let entry = format!("<a id=\"{id}\"></a>[{id}](catalogue/invariants.md#{id})");
        assert!(pointer.contains(&entry), "docs/invariants.md lacks {entry}");
    }
    // Releases print the chapter and the anchor of each rule, so the rule book stays in its folder.
    assert!(read("docs/rules/README.md").contains("(10-election.md#EL-1)"));
    assert!(read("docs/rules/10-election.md").contains("<a id=\"EL-14\">"));
}

#[test]
fn the_code_and_the_scenarios_name_pages_by_their_current_path() {
    let is_in_path = |letter: char| letter.is_ascii_alphanumeric() || "/-_.".contains(letter);
    let mut wrong = Vec::new();
    for source in [files("crates", ".rs"), files("crates", ".js"), files("scenarios", ".json")].concat() {
        for rest in read(&source).split("docs/").skip(1) {
            let word = rest.split(|letter| !is_in_path(letter)).next().unwrap_or_default();
            let page = format!("docs/{}", word.trim_end_matches('.'));
            if page.ends_with(".md") && (!root().join(&page).exists() || read(&page).starts_with(POINTER)) {
                wrong.push(format!("{source}: {page}"));
            }
        }
    }
    assert!(wrong.is_empty(), "these pages are missing or have moved: {wrong:#?}");
}
