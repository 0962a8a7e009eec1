//! What the short report shows of an explanation. The crate `rcsim_explain` finds the causes.

use rcsim_observe::Record;

/// The main points of an explanation.
pub struct Explained {
    /// The harm, if the explanation is about one.
    pub topic: Option<Topic>,
    /// The causes as sentences, the most important first.
    pub causes: Vec<String>,
    /// The events that led to the harm, in order of time.
    pub steps: Vec<Record>,
}

/// The harm that an explanation is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Topic {
    /// Acknowledged writes were lost.
    LostWrites,
    /// Slots were down.
    Outage,
    /// Any other harm, in a few words.
    Other(String),
}

impl Topic {
    /// The harm as a noun phrase.
    pub fn words(&self) -> &str {
        match self {
            Topic::LostWrites => "the lost writes",
            Topic::Outage => "the outage",
            Topic::Other(words) => words,
        }
    }
}
