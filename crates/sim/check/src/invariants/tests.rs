//! Checks the list of invariants, and writes their parts of the manual.

#[path = "../../../../../tests/golden/compare.rs"]
mod golden_file;

use super::*;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/catalogue/invariants.md");
const BEGIN: &str = "<!-- Generated from the checkers: RCSIM_BLESS=1 cargo test -p rcsim-check manual -->\n";
const END: &str = "<!-- End of the generated part -->\n";

fn of_kind(kind: FindingKind) -> impl Iterator<Item = &'static InvariantInfo> {
    invariants().iter().filter(move |it| it.kind == kind)
}

#[test]
fn ids_count_up_and_every_invariant_cites_a_rule() {
    for (kind, letter) in [(FindingKind::Safety, 'S'), (FindingKind::Liveness, 'L')] {
        for (number, invariant) in (1..).zip(of_kind(kind)) {
            assert_eq!(
                invariant.id,
                format!("{letter}{number}"),
                "{} needs the next free ID",
                invariant.name
            );
            assert!(!invariant.rules.is_empty(), "{} cites no rule", invariant.id);
        }
    }
    assert_eq!(describe("s19").map(|found| found.name), Some("founded FAIL"));
}

#[test]
fn the_manual_describes_each_invariant() {
    let page = include_str!("../../../../../docs/catalogue/invariants.md");
    let mut renewed = String::new();
    let mut rest = page;
    for part in [sections(FindingKind::Safety), sections(FindingKind::Liveness), single_nodes()] {
        let (before, old) = rest.split_once(BEGIN).expect("the page has three generated parts");
        (_, rest) = old.split_once(END).expect("a generated part has an end");
        renewed += &format!("{before}{BEGIN}\n{part}{END}");
    }
    golden_file::assert_golden(PAGE, &(renewed + rest));
}

/// The sections come in the order of their first invariants.
fn sections(kind: FindingKind) -> String {
    let mut text = String::new();
    let mut written = Vec::new();
    for section in of_kind(kind).map(|it| it.section) {
        if written.contains(&section) {
            continue;
        }
        written.push(section);
        text += &format!("### {section}\n\n");
        for InvariantInfo { id, name, manual, .. } in of_kind(kind).filter(|it| it.section == section) {
            let (first, rest) = name.split_at(1);
            text += &format!("<a id=\"{id}\"></a>**{id} {}{rest}.**\n{manual}\n\n", first.to_uppercase());
        }
    }
    text
}

fn single_nodes() -> String {
    let ids = Vec::from_iter(invariants().iter().filter(|it| !it.is_about_all_members()).map(|it| it.id));
    format!("<a id=\"single-nodes\"></a>The invariants about single nodes are:\n{}.\n\n", ids.join(", "))
}
