//! Converts a scenario that shows a finding to a regression test: it expects the finding, and fails without it.

use rcsim_scenario::{Expectation, Scenario};

use crate::outcome::GroupedFinding;

/// The scenario with a new name and an expectation for the finding. Unless it has a story, the finding becomes its
/// description.
pub fn pinned(scenario: &Scenario, name: &str, found: &GroupedFinding) -> Scenario {
    let mut pinned = Scenario { name: title(name), ..scenario.clone() };
    let expected = Expectation::Finding(found.signature.id.clone());
    if !pinned.expect.contains(&expected) {
        pinned.expect.push(expected);
    }
    if pinned.description.is_none() {
        let weakness = found.signature.weakness().map(|name| format!(" (W-{name})")).unwrap_or_default();
        pinned.description = Some(format!("Shows {}{weakness}: {}", found.signature.id, found.example));
    }
    pinned
}

/// Converts a file name to a title: `EL-05-nobody-stands` becomes `EL-05 nobody stands`.
fn title(name: &str) -> String {
    let mut words = name.split('-').peekable();
    let mut title = String::new();
    while let Some(word) = words.next() {
        let is_prefix = word.bytes().all(|byte| byte.is_ascii_uppercase());
        let is_id = is_prefix
            && !word.is_empty()
            && words.peek().is_some_and(|next| next.bytes().all(|byte| byte.is_ascii_digit()));
        title.push_str(word);
        if words.peek().is_some() {
            title.push(if is_id { '-' } else { ' ' });
        }
    }
    title
}

#[cfg(test)]
mod tests {
    use rcsim_observe::FindingKind;

    use super::*;
    use crate::outcome::Weight;
    use crate::signature::{Cause, Signature};

    #[test]
    fn it_expects_the_finding_once_and_keeps_its_story() {
        let found = GroupedFinding {
            signature: Signature { id: "L4".to_owned(), cause: Cause::Weakness("EL-05".to_owned()) },
            weight: Weight::KnownWeakness,
            kind: FindingKind::Liveness,
            times: 1,
            at_ns: 0,
            example: "n1 failed and nobody has taken its slots in time.".to_owned(),
            shortfall: None,
        };
        let once = pinned(&Scenario::named("x"), "EL-05-nobody-stands", &found);
        assert_eq!(once.name, "EL-05 nobody stands");
        let story = "Shows L4 (W-EL-05): n1 failed and nobody has taken its slots in time.";
        assert_eq!(once.description.as_deref(), Some(story));
        assert_eq!(once.expect, [Expectation::Finding("L4".to_owned())]);
        let twice = pinned(&Scenario { description: Some("A story.".to_owned()), ..once }, "b", &found);
        assert_eq!((twice.description.as_deref(), twice.expect.len()), (Some("A story."), 1));
    }
}
