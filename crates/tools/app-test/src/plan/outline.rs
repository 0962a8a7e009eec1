//! What a report needs to know of a search, and its form in a file.

use serde_json::{Value, json};

use crate::fault::Fault;
use crate::result::texts;

/// The files of rcsim 0.5 have no key for early ends, but only an item of `not_tried` that ends like this.
const EARLY_ENDS_OF_0_5: &str = "(--whole-runs tries it)";

/// What a report needs to know of a search.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outline {
    pub(crate) requests: u64,
    /// The lines that name the cluster and the timeouts. Earlier versions have not stored them.
    pub(crate) conditions: Vec<String>,
    /// The label of each.
    pub(crate) kinds: Vec<String>,
    /// The faults of each, with the indexes of their kinds.
    pub(crate) injections: Vec<Vec<(Fault, usize)>>,
    pub(crate) not_tried: Vec<String>,
    /// The harm that the record of this search cannot show.
    pub(crate) not_judged: Vec<String>,
    /// The servers that the program uses, and that get no fault. Results up to rcsim 0.7 name none.
    pub(crate) untested_servers: Vec<String>,
    pub(crate) is_repeat: bool,
    pub(crate) has_early_ends: bool,
}

impl Outline {
    /// The number of injections.
    pub fn injection_count(&self) -> usize {
        self.injections.len()
    }

    /// The servers that the program uses, and that get no fault.
    pub fn untested_servers(&self) -> &[String] {
        &self.untested_servers
    }

    /// Whether the search only repeats a saved finding.
    pub fn is_repeat(&self) -> bool {
        self.is_repeat
    }

    /// Whether some of its runs end before their command does.
    pub fn has_early_ends(&self) -> bool {
        self.has_early_ends
    }

    /// The faults of an injection as a sentence.
    pub fn describe(&self, index: usize) -> String {
        let clauses = self.injections[index]
            .iter()
            .map(|(fault, kind)| format!("{} {}", fault.clause(), self.kinds[*kind]));
        Vec::from_iter(clauses).join(", and ")
    }

    /// The same for a finding of rcsim 0.5 that comes from a control run, in which no write is lost.
    pub(crate) fn describe_keeping_writes(&self, index: usize) -> String {
        format!("a failover at {} loses no write", self.kinds[self.injections[index][0].1])
    }

    /// As a results file has it.
    pub fn to_json(&self) -> Value {
        let faults = |all: &Vec<(Fault, usize)>| {
            Value::from_iter(all.iter().map(|(fault, kind)| json!([fault.word(), kind])))
        };
        json!({
            "requests": self.requests,
            "conditions": self.conditions,
            "kinds": self.kinds,
            "injections": Value::from_iter(self.injections.iter().map(faults)),
            "not_tried": self.not_tried,
            "not_judged": self.not_judged,
            "untested_servers": self.untested_servers,
            "is_repeat": self.is_repeat,
            "has_early_ends": self.has_early_ends,
        })
    }

    /// `None` if it is invalid.
    pub fn from_json(json: &Value) -> Option<Outline> {
        let kinds = texts(&json["kinds"])?;
        let aimed = |pair: &Value| {
            let kind = usize::try_from(pair[1].as_u64()?).ok().filter(|kind| *kind < kinds.len())?;
            Some((Fault::ALL.into_iter().find(|fault| pair[0] == fault.word())?, kind))
        };
        let injection =
            |all: &Value| all.as_array().filter(|all| !all.is_empty())?.iter().map(aimed).collect();
        let injections = json["injections"].as_array()?.iter().map(injection).collect::<Option<_>>()?;
        let not_tried = texts(&json["not_tried"])?;
        let had_early_ends = || not_tried.iter().any(|item| item.ends_with(EARLY_ENDS_OF_0_5));
        Some(Outline {
            has_early_ends: json["has_early_ends"].as_bool().unwrap_or_else(had_early_ends),
            requests: json["requests"].as_u64()?,
            conditions: texts(&json["conditions"]).unwrap_or_default(),
            kinds,
            injections,
            not_tried,
            not_judged: texts(&json["not_judged"]).unwrap_or_default(),
            untested_servers: texts(&json["untested_servers"]).unwrap_or_default(),
            is_repeat: json["is_repeat"] == true,
        })
    }
}
