//! Parses the special texts of the format: names, targets, anchors, slots. References are checked elsewhere.

use std::net::IpAddr;

use rcsim_protocol::SLOT_COUNT;

use crate::limits::DEEPEST_TARGET;
use crate::model::{ActionKind, Anchor, Edge, FaultRef, QuantityError, SlotRange, SlotRef, Target};

/// Before the name of a zone in a target.
pub(crate) const ZONE: &str = "zone:";

/// The target words that stand alone.
pub(crate) const TARGET_WORDS: [(&str, Target); 8] = [
    ("one", Target::One),
    ("minority", Target::Minority),
    ("majority", Target::Majority),
    ("masters", Target::Masters),
    ("replicas", Target::Replicas),
    ("all", Target::All),
    ("*", Target::Rest),
    ("it", Target::It),
];

/// Whether a text is a valid name: letters, digits, `-` and `_`, starting with a letter, and not a target word.
pub fn is_name(text: &str) -> bool {
    let allowed = |letter: char| letter.is_ascii_alphanumeric() || letter == '-' || letter == '_';
    text.starts_with(|letter: char| letter.is_ascii_alphabetic())
        && text.chars().all(allowed)
        && !TARGET_WORDS.iter().any(|(word, _)| *word == text)
}

/// Whether a text can be the name of a host.
pub fn is_host_name(text: &str) -> bool {
    let allowed = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_' | '.');
    !text.is_empty() && text.chars().all(allowed) && text.parse::<IpAddr>().is_err()
}

/// Parses a target. Names become [`Target::Node`]; clients and zones are recognised later.
pub(crate) fn target(text: &str) -> Result<Target, QuantityError> {
    if let Some((_, target)) = TARGET_WORDS.iter().find(|(word, _)| *word == text) {
        return Ok(target.clone());
    }
    if text == "host-of:it" {
        return Ok(Target::Sender);
    }
    let is_prefix = |word: &&str| word.ends_with("-of") || *word == "expendable";
    if text.split(':').take_while(is_prefix).nth(DEEPEST_TARGET).is_some() {
        return Err(QuantityError {
            message: format!("this target has more than the limit of {DEEPEST_TARGET} prefixes"),
            help: "name the node more directly, as in \"replica-of:n1\"".to_owned(),
        });
    }
    if let Some(rest) = text.strip_prefix("master-of:") {
        return master_of(text, rest);
    }
    if let Some(rest) = text.strip_prefix("replica-of:") {
        return Ok(Target::ReplicaOf(Box::new(single(text, rest)?)));
    }
    if let Some(rest) = text.strip_prefix("replicas-of:") {
        return Ok(Target::ReplicasOf(Box::new(single(text, rest)?)));
    }
    if let Some(rest) = text.strip_prefix("one-of:") {
        return Ok(Target::OneOf(Box::new(several(text, rest)?)));
    }
    if let Some(rest) = text.strip_prefix("expendable:") {
        return Ok(Target::Expendable(Box::new(several(text, rest)?)));
    }
    if let Some(id) = text.strip_prefix("targets-of:").filter(|id| is_name(id)) {
        return Ok(Target::TargetsOf(id.to_owned()));
    }
    match is_name(text.strip_prefix(ZONE).unwrap_or(text)) {
        true => Ok(Target::Node(text.to_owned())),
        false => Err(refusal(text)),
    }
}

fn master_of(text: &str, rest: &str) -> Result<Target, QuantityError> {
    if rest.contains('{') {
        return Ok(Target::MasterOf(SlotRef::Key(rest.to_owned())));
    }
    if rest.starts_with(|letter: char| letter.is_ascii_digit()) {
        let slot = rest.parse::<u16>().ok().filter(|slot| *slot < SLOT_COUNT);
        return slot.map(|slot| Target::MasterOf(SlotRef::Slot(slot))).ok_or_else(|| refusal(text));
    }
    Ok(Target::MasterOfNode(Box::new(single(text, rest)?)))
}

/// Parses a target within another one, which must be a single node.
fn single(whole: &str, text: &str) -> Result<Target, QuantityError> {
    let inner = target(text).map_err(|_| refusal(whole))?;
    match inner {
        Target::Node(name) if name.starts_with(ZONE) => Err(refusal(whole)),
        Target::Node(_)
        | Target::MasterOf(_)
        | Target::MasterOfNode(_)
        | Target::ReplicaOf(_)
        | Target::OneOf(_)
        | Target::TargetsOf(_)
        | Target::It => Ok(inner),
        _ => Err(refusal(whole)),
    }
}

/// Parses a target within another one, which may be several nodes: also names that are joined by commas.
fn several(whole: &str, text: &str) -> Result<Target, QuantityError> {
    if text.contains(',') && text.split(',').all(is_name) {
        return Ok(Target::List(text.split(',').map(|name| Target::Node(name.to_owned())).collect()));
    }
    match target(text) {
        Ok(Target::Rest) | Err(_) => Err(refusal(whole)),
        inner => inner,
    }
}

fn refusal(text: &str) -> QuantityError {
    QuantityError {
        message: format!("cannot read \"{text}\" as a target"),
        help: "a target is a name (\"n1\"), one, minority, majority, masters, replicas, all, *, it, \
               \"master-of:{user42}\", \"master-of:5460\", \"master-of:n4\", \"replica-of:n1\", \
               \"replicas-of:n1\", \"one-of:masters\", \"expendable:one\", \"zone:a\", or a list of these"
            .to_owned(),
    }
}

/// Parses the reference point of a time limit. Anything that is not an action word is an id.
pub(crate) fn anchor(text: &str) -> Result<Anchor, QuantityError> {
    let (edge, word) = Edge::split(text);
    let fault = match ActionKind::from_word(word) {
        Some(kind) => FaultRef::Kind(kind),
        None if is_name(word) => FaultRef::Id(word.to_owned()),
        None => {
            let message = format!("cannot read \"{text}\" as a fault");
            let help =
                "write the name of an action or the id of an entry, optionally after \"end-of:\"".to_owned();
            return Err(QuantityError { message, help });
        }
    };
    Ok(Anchor { fault, edge })
}

/// Reads slots and ranges of slots joined by commas; they must ascend.
pub(crate) fn slots(text: &str) -> Result<Vec<SlotRange>, QuantityError> {
    let ranges = text.split(',').map(|part| part.trim().parse()).collect::<Result<Vec<SlotRange>, _>>()?;
    if ranges.windows(2).any(|pair| pair[1].first <= pair[0].last) {
        let message = format!("the ranges in \"{text}\" do not ascend");
        let help = "write them in ascending order, without overlap: \"0-5460,7000\"".to_owned();
        return Err(QuantityError { message, help });
    }
    Ok(ranges)
}

/// Reads the slots of a master: `none`, or as [`slots`].
pub(crate) fn own_slots(text: &str) -> Result<Vec<SlotRange>, QuantityError> {
    match text {
        "none" => Ok(Vec::new()),
        "" => Err(QuantityError {
            message: "an empty text names no slots".to_owned(),
            help: "a master without slots has \"slots\": \"none\"".to_owned(),
        }),
        _ => slots(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Edge;

    #[test]
    fn targets_nest_where_they_mean_one_node() {
        let master = Target::MasterOf(SlotRef::Key("{user42}".to_owned()));
        assert_eq!(target("master-of:{user42}"), Ok(master.clone()));
        assert_eq!(target("replica-of:master-of:{user42}"), Ok(Target::ReplicaOf(Box::new(master))));
        assert_eq!(target("master-of:5460"), Ok(Target::MasterOf(SlotRef::Slot(5_460))));
        for text in [
            "replica-of:all",
            "replicas-of:all",
            "one-of:*",
            "one-of:",
            "one-of:n1,all",
            "master-of:16384",
            "n 1",
            "",
            "replica-of:",
            "-1",
        ] {
            assert!(target(text).is_err(), "{text}");
        }
    }

    #[test]
    fn every_target_is_read_back_as_it_is_written() {
        let texts =
            ["n1", "one", "*", "it", "master-of:{a}b", "master-of:0", "master-of:n4", "replica-of:it"];
        let drawn =
            ["one-of:replicas-of:master-of:0", "one-of:n1,n4", "expendable:one-of:masters", "expendable:one"];
        for text in texts.into_iter().chain(drawn) {
            assert_eq!(target(text).map(|target| target.to_string()), Ok(text.to_owned()));
        }
    }

    #[test]
    fn an_anchor_is_a_word_or_an_id() {
        let end = Anchor { fault: FaultRef::Kind(ActionKind::Partition), edge: Edge::End };
        assert_eq!(anchor("end-of:partition"), Ok(end));
        assert_eq!(
            anchor("cut-2"),
            Ok(Anchor { fault: FaultRef::Id("cut-2".to_owned()), edge: Edge::Begin })
        );
        assert!(anchor("end-of:").is_err());
    }
}
