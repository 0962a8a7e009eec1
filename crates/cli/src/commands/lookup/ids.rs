//! The IDs that rcsim makes up for expectations and timeline entries, and the words that its JSON has for reasons and faults.

use rcsim_gateway::Situation;
use rcsim_observe::EventKind;

use super::Meaning;
use crate::commands::faults;

/// The endings of the ID of a missed expectation, with the way in which it was missed.
const MISSES: [(&str, &str); 4] = [
    ("-late", "Its state was not reached within its time limit, which gives exit code 3."),
    ("-unseen", "Something that it refers to never happened, so the run is inconclusive (exit code 5)."),
    ("-undecided", "The budget was too small to decide it, which gives exit code 6."),
    ("", "As the ID of a finding, it means that the expectation was not met, which gives exit code 1."),
];

/// The meaning of an ID such as `expect-1-late`, `crash-2` or `nemesis-3-pause`.
pub(super) fn find(code: &str) -> Option<Meaning> {
    let id = code.to_ascii_lowercase();
    expectation(&id).or_else(|| random_entry(&id)).or_else(|| entry(&id))
}

/// The reasons of events, the faults of `rcsim test`, and the situations of `rcsim test-client`.
pub(super) fn words() -> Vec<Meaning> {
    let mut words = Vec::new();
    for kind in EventKind::ALL {
        let event = kind.name();
        let text = format!("`rcsim lookup {event}` describes the event, and lists its other reasons.\n");
        let reasons = kind.reasons().iter();
        words.extend(
            reasons.map(|reason| Meaning::new(reason, &format!("a reason of the event {event}"), &text)),
        );
    }
    for (word, clause) in rcsim_app_test::fault_clauses() {
        let text = format!("In such a run, {clause} request.\n\nMore: docs/guides/test.md\n");
        words.push(Meaning::new(word, "a fault of `rcsim test`", &text));
    }
    words.extend(situations());
    words
}

pub(super) fn situations() -> impl Iterator<Item = Meaning> {
    Situation::all().iter().map(|situation| {
        let text = format!("{}\n\nMore: docs/reference/test-client.md\n", situation.description);
        Meaning::new(situation.name, "a situation of `rcsim test-client`", &text)
    })
}

fn expectation(id: &str) -> Option<Meaning> {
    let (stem, miss) = MISSES.iter().find_map(|(ending, miss)| Some((id.strip_suffix(ending)?, miss)))?;
    let (owner, number) = stem.rsplit_once('-')?;
    let subject = match (owner, number) {
        ("expect", "reply") => {
            "The reply that a command of the timeline must get, or the result of a program.".to_owned()
        }
        ("expect", _) if is_number(number) => {
            format!("Entry {number} of the scenario's \"expect\", counted from 1.")
        }
        _ if is_number(number) && owner.strip_prefix("check-").is_some_and(is_number) => {
            format!("Expectation {number} of the timeline entry {owner}, counted from 1.")
        }
        _ => return None,
    };
    Some(Meaning::new(id, "an expectation of a scenario", &format!("{subject} {miss}\n")))
}

fn random_entry(id: &str) -> Option<Meaning> {
    let (number, label) = id.strip_prefix("nemesis-")?.split_once('-')?;
    if !is_number(number) {
        return None;
    }
    let text = format!(
        "The nemesis has picked this timeline entry at random. `rcsim plan SCENARIO --seed N` prints all entries of a \
         seed.\n{}",
        action_line(label).unwrap_or_default()
    );
    Some(Meaning::new(id, "a random timeline entry", &text))
}

fn entry(id: &str) -> Option<Meaning> {
    let (word, number) = id.rsplit_once('-')?;
    if !is_number(number) {
        return None;
    }
    let text = format!(
        "An entry without an \"id\" is named after its action, and those with the same action are numbered from 1.\n{}",
        action_line(word)?
    );
    Some(Meaning::new(id, "a timeline entry", &text))
}

fn action_line(word: &str) -> Option<String> {
    let (_, help) = faults::all().find(|(known, _)| *known == word)?;
    Some(format!("\nAction: {word}. {}\n", help.about))
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
