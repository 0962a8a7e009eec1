//! The known bugs of real servers. Each has one record in this crate's folder `bugs`, which is the source for `rcsim bugs`,
//! `rcsim lookup`, the manual's lists, and the releases in which a weakness may explain a finding.
//!
//! `docs/internals/extending.md` describes the keys of a record. Records are part of every package, so the steps that reproduce a
//! bug are not in them, but in the repository's folder `upstream`.

mod observed;
mod record;
mod releases;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use rcsim_observe::reason::ExitCause;

pub use observed::Observed;
pub use releases::{Presence, ReleaseRanges, Trials};

/// A bug, or a property that users take for a bug.
#[derive(Debug, PartialEq, Eq)]
pub struct Bug {
    /// The bug's ID, such as `EL-05` or `silent-bitfield`.
    pub id: &'static str,
    /// The bug's other names.
    pub aliases: Vec<&'static str>,
    /// A short description.
    pub title: &'static str,
    /// The bug's heading in `docs/catalogue/known-weaknesses.md`, if it is a known weakness.
    pub topic: Option<&'static str>,
    /// The bug's description in Markdown, with links relative to `docs/catalogue`; may be empty.
    pub text: &'static str,
    /// The bug's effect in a few words, for the tables of `upstream/README.md`.
    pub effect: Option<&'static str>,
    /// The fix and the evidence for it, in words.
    pub fix: &'static str,
    /// The releases that are known to have the fix.
    pub fixed: ReleaseRanges,
    /// Issues, pull requests and commits of redis/redis and valkey-io/valkey; empty if unknown.
    pub upstream: &'static str,
    /// What real servers have shown.
    pub trials: Trials,
    /// The invariants that it can break, or that make an exception for it.
    pub breaks: Vec<&'static str>,
    /// The findings of its scenario: invariants, or its own ID. If empty, the scenario demonstrates it by its
    /// expectations.
    pub finds: Vec<&'static str>,
    /// The scenario that demonstrates it.
    pub shown: Demonstration,
    /// How the search steers around it.
    pub avoidance: Option<Avoidance>,
    /// The facts of its report for the server's maintainers.
    pub report: Option<BugReport>,
    pub(crate) crash: Option<Crash>,
    affects: ReleaseRanges,
    partly: ReleaseRanges,
    is_suspected: bool,
}

/// How a bug is demonstrated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Demonstration {
    /// The scenario with this name shows the bug.
    By(&'static str),
    /// No scenario shows the bug, for this reason.
    Not(&'static str),
}

/// What plans for server binaries leave out, because no event tells the damage of a bug from that of a new one.
#[derive(Debug, PartialEq, Eq)]
pub struct Avoidance {
    /// What is left out, in Markdown.
    pub left_out: &'static str,
    /// What would happen if it were not left out, as a sentence.
    pub reason: &'static str,
    /// The releases for which it is left out.
    pub releases: ReleaseRanges,
    /// Whether only plans that give many hash fields a TTL leave out the `commands`.
    pub needs_field_ttls: bool,
    /// A random command becomes a PING if it has all the words of one of these. If empty, the generator has the rule.
    pub commands: Vec<&'static str>,
}

/// The facts of a report. Its file is in the repository's folder `upstream` until the bug is
/// [settled](UpstreamState::is_settled); its script stays.
#[derive(Debug, PartialEq, Eq)]
pub struct BugReport {
    /// The name of its file, and of its case in `scripts/reproduce-bug.sh`.
    pub name: &'static str,
    /// Whether the maintainers know of the bug.
    pub state: UpstreamState,
    /// The worst that it does to a server.
    pub harm: Harm,
    /// The projects that should get the report, in words.
    pub project: &'static str,
    /// What triggers it, in a few words; empty if it needs no report.
    pub needs: &'static str,
}

/// What the affected projects know of a bug. If they differ, the one that knows less counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpstreamState {
    /// No report is known.
    Untold,
    /// The bug has been reported.
    Known,
    /// A pull request is open.
    FixProposed,
    /// A fix is merged.
    Fixed,
    /// Later releases do not show it, but no fix was found.
    Gone,
}

/// What a bug does to a server, gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// The server leaks memory contents.
    Leak,
    /// The server stops answering.
    Hang,
    /// The server crashes or exits.
    Crash,
    /// The server keeps running, but loses data or disturbs the service.
    Other,
}

/// A crash that its report alone identifies.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Crash {
    pub(crate) cause: ExitCause,
    /// A part of the report's signature.
    pub(crate) text: &'static str,
    /// Functions that must all be on the stack.
    pub(crate) frames: Vec<&'static str>,
    pub(crate) evidence: &'static str,
}

/// All bugs, in the order of their IDs.
///
/// # Panics
/// A record is invalid.
pub fn bugs() -> impl Iterator<Item = &'static Bug> {
    macro_rules! records {
        ($($id:literal),*) => {
            &[$(($id, include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/bugs/", $id, ".md")))),*]
        };
    }
    const RECORDS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/records.rs"));
    static BUGS: LazyLock<Vec<Bug>> = LazyLock::new(|| {
        let read = |&(id, text)| record::read(id, text).unwrap_or_else(|why| panic!("bugs/{id}.md: {why}"));
        RECORDS.iter().map(read).collect()
    });
    BUGS.iter()
}

/// The bug with this ID or alias, ignoring case and the prefix `W-`.
pub fn bug(name: &str) -> Option<&'static Bug> {
    let name = name.strip_prefix("W-").or(name.strip_prefix("w-")).unwrap_or(name);
    bugs().find(|bug| bug.names().any(|it| it.eq_ignore_ascii_case(name)))
}

impl Bug {
    /// The bug's ID, and then its aliases.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        [self.id].into_iter().chain(self.aliases.iter().copied())
    }

    /// The bug's ID for readers: a weakness has the prefix `W-`, which tells it from the rule with the same ID.
    pub fn code(&self) -> String {
        format!("{}{}", if self.is_weakness() { "W-" } else { "" }, self.id)
    }

    /// Whether the bug's report is [confidential](BugReport::is_confidential), so that its record leaves out the details.
    pub fn is_confidential(&self) -> bool {
        self.report.as_ref().is_some_and(BugReport::is_confidential)
    }

    /// Whether the bug is a known weakness, whose ID may have the prefix `W-`.
    pub const fn is_weakness(&self) -> bool {
        self.topic.is_some()
    }
}

impl BugReport {
    /// Whether the report shows how to crash or hang a server, or read its memory, and upstream has not been told.
    pub fn is_confidential(&self) -> bool {
        self.state == UpstreamState::Untold && self.harm != Harm::Other
    }
}

impl UpstreamState {
    /// The word in records, tables and JSON.
    pub const fn word(self) -> &'static str {
        match self {
            UpstreamState::Untold => "untold",
            UpstreamState::Known => "known",
            UpstreamState::FixProposed => "fix proposed",
            UpstreamState::Fixed => "fixed",
            UpstreamState::Gone => "gone",
        }
    }

    /// Whether the bug calls for a backport at most.
    pub const fn is_settled(self) -> bool {
        !matches!(self, UpstreamState::Untold | UpstreamState::Known)
    }
}
