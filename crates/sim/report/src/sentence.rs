//! The sentence for every event, with the terms of Redis, and its level of detail.
//!
//! A sentence is a predicate; the names of the nodes are put in front of it. `is` and `its` are adapted to the number
//! of nodes, so `its` may only refer to the subject. The submodules correspond to the topics of the events. A new
//! topic without sentences does not compile, and a new event without one fails a test.

mod election;
mod failure;
mod later;
mod membership;
mod memory;
mod migration;
mod operations;
mod persistence;
mod process;
mod replication;
mod slots;

use rcsim_observe::event::Topic;
use rcsim_observe::{Event, FaultLedger, Names};

use crate::paint::Style;
pub(crate) use operations::zone_risk;

/// The level of detail. Each level includes the previous ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Interest {
    /// For all users: faults, and changes in the behaviour of the cluster.
    Story,
    /// With details: the steps towards a decision.
    Detail,
    /// For debugging the protocol: links, ignored packets, files.
    Trace,
}

/// The symbol at the start of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symbol {
    /// `!`: a fault.
    Fault,
    /// `^`: an improvement.
    Up,
    /// `v`: a deterioration.
    Down,
    /// `✗`: a violated invariant.
    Violation,
    /// `·`: anything else.
    Rest,
}

impl Symbol {
    /// The character.
    pub const fn text(self) -> &'static str {
        match self {
            Symbol::Fault => "!",
            Symbol::Up => "^",
            Symbol::Down => "v",
            Symbol::Violation => "✗",
            Symbol::Rest => "·",
        }
    }

    /// Its meaning, for a legend.
    pub const fn meaning(self) -> &'static str {
        match self {
            Symbol::Fault => "fault or action",
            Symbol::Up => "gets better",
            Symbol::Down => "gets worse",
            Symbol::Violation => "violation",
            Symbol::Rest => "other",
        }
    }

    /// Its style.
    pub const fn style(self) -> Style {
        match self {
            Symbol::Fault => Style::Fault,
            Symbol::Up => Style::Up,
            Symbol::Down => Style::Down,
            Symbol::Violation => Style::Bad,
            Symbol::Rest => Style::Dim,
        }
    }
}

/// The sentence for an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sentence {
    /// The symbol at the start of the line.
    pub symbol: Symbol,
    /// The level of detail.
    pub interest: Interest,
    /// The subjects, if they differ from the place of the record.
    pub subjects: Vec<String>,
    /// The verb in the singular: `hears`. Empty if `rest` is a complete sentence.
    pub verb: &'static str,
    /// The rest of the predicate.
    pub rest: String,
    /// The reason; may be empty.
    pub why: String,
    /// What `why` begins with.
    pub why_kind: WhyKind,
}

/// What follows the predicate of a [`Sentence`]. It decides the punctuation between the two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WhyKind {
    /// A clause: `its master has failed`.
    Reason,
    /// The timeline entry of a fault.
    Fault,
    /// The timeline entry of a program.
    Program,
    /// The end of the predicate: `from a snapshot`.
    Source,
    /// A phrase: `at offset 14`.
    Circumstance,
}

impl Sentence {
    /// The predicate in the singular or plural: `hears that …`, `hear that …`.
    pub fn predicate(&self, several: bool) -> String {
        // Only the first word of `fails to migrate` agrees with the subject.
        let (first, others) = self.verb.split_at(self.verb.find(' ').unwrap_or(self.verb.len()));
        let first = match (several, first) {
            (false, verb) => verb,
            (true, "is") => "are",
            (true, "has") => "have",
            (true, verb) => verb.strip_suffix('s').unwrap_or(verb),
        };
        let rest = if several { self.rest.replace("its ", "their ") } else { self.rest.clone() };
        format!("{first}{others} {rest}").trim().to_owned()
    }

    pub(crate) fn giving(self, why_kind: WhyKind) -> Sentence {
        Sentence { why_kind, ..self }
    }

    pub(crate) fn of(mut self, subjects: Vec<String>) -> Sentence {
        self.subjects = subjects;
        self
    }
}

/// A sentence about the place of the record.
pub fn say(
    symbol: Symbol,
    interest: Interest,
    verb: &'static str,
    rest: impl Into<String>,
    why: impl Into<String>,
) -> Sentence {
    Sentence {
        symbol,
        interest,
        subjects: Vec::new(),
        verb,
        rest: rest.into(),
        why: why.into(),
        why_kind: WhyKind::Reason,
    }
}

/// The sentence for `event`. `faults` is the ledger to which fault events refer.
pub fn sentence(event: &Event, names: &Names, faults: &[FaultLedger]) -> Sentence {
    match event.kind().topic() {
        Topic::Membership => membership::membership(event, names),
        Topic::Failure => failure::failure(event, names),
        Topic::Slots => slots::slots(event, names),
        Topic::Election => election::election(event, names),
        Topic::Replication => replication::replication(event, names),
        Topic::Persistence => persistence::persistence(event),
        Topic::Process | Topic::Replies => process::process(event, names, faults),
        Topic::Migration => migration::migration(event, names),
        Topic::Memory => memory::memory(event),
        Topic::Later => later::later(event, names),
        Topic::Operations => operations::operations(event, names),
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::event_names;
    use rcsim_observe::reason::CannotFailover;
    use rcsim_protocol::NodeIx;

    use super::*;
    use crate::example;

    #[test]
    fn every_event_has_its_sentence() {
        let events = example::every_event();
        let names = example::names();
        let faults = example::faults();
        let kinds: Vec<&str> = events.iter().map(Event::name).collect();
        assert_eq!(kinds, event_names());
        let lines: Vec<String> = events
            .iter()
            .map(|event| {
                let said = sentence(event, &names, &faults);
                let why = if said.why.is_empty() { String::new() } else { format!(" | {}", said.why) };
                format!("{:?} {} {}{why}", said.interest, said.symbol.text(), said.predicate(false))
            })
            .collect();
        example::check("sentences.txt", &lines.join("\n"));
    }

    #[test]
    fn several_nodes_have_the_plural() {
        let names = example::names();
        let several = |event: Event| sentence(&event, &names, &[]).predicate(true);
        assert_eq!(
            several(Event::FailReceived { subject: NodeIx(0), from: NodeIx(1) }),
            "learn that n1 has failed (FAIL)"
        );
        assert_eq!(several(Event::Started { node: NodeIx(0), fresh: false }), "are up");
        let why = CannotFailover::Expired;
        assert_eq!(several(Event::CannotFailover { why }), "abandon their election");
        assert_eq!(several(Event::HandedOver { replica: NodeIx(1) }), "hand over their master role to n2");
    }
}
