//! Reads a checked tree as a scenario, and resolves references.
//!
//! The types of the model read themselves ([`keys`](crate::keys)). Here are the names that they refer to, and the checks of
//! what several keys say together. Values that [`shape`](crate::shape) refused are skipped silently, so that one pass reports
//! all errors.

mod clients;
mod cluster;
mod data;
mod event;
mod expect;
mod fault;
mod lesson;
mod nemesis;
mod request;
mod restart;
mod rollout;
mod root;
mod session;
mod standalone;
mod target;
mod timeline;
mod zones;

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::Version;

use crate::diagnostic::Diagnostics;
use crate::model::{Anchor, Entry, Member, Span};
use crate::source::TreeNode;
use crate::suggest::nearest;

pub use restart::restart_after;
pub(crate) use root::scenario;
pub use target::parse_target;
pub(crate) use timeline::{action_of, entry_ids};

/// Names that are defined outside of the scenario.
#[derive(Clone, Copy, Debug)]
pub struct Vocabulary<'a> {
    /// Names of all events.
    pub events: &'a [&'a str],
    /// Names of all findings (invariants): `S1`..
    pub findings: &'a [&'a str],
    /// Names of the known weaknesses of real servers, such as `EL-05`. Most scenarios name none, and
    /// listing them means reading the records of all bugs.
    pub weaknesses: fn() -> &'static [&'static str],
    /// Whether real servers can join, so that targets may name them: `real-8000`.
    pub real_servers: bool,
    /// Whether server binaries run, which may have settings that the model lacks.
    pub has_binaries: bool,
    /// Whether the reader is a Rust test that has hooks for the election.
    pub has_hooks: bool,
}

impl Default for Vocabulary<'_> {
    fn default() -> Self {
        Vocabulary {
            events: &[],
            findings: &[],
            weaknesses: || &[],
            real_servers: false,
            has_binaries: false,
            has_hooks: false,
        }
    }
}

/// The state while a tree is read.
pub(crate) struct Reading<'a> {
    pub(crate) vocabulary: &'a Vocabulary<'a>,
    pub(crate) diagnostics: &'a mut Diagnostics,
    /// The names of all nodes; `None` if the cluster is invalid, so that names cannot be checked.
    pub(crate) nodes: Option<Vec<String>>,
    /// The same names, for lookups.
    node_names: BTreeSet<String>,
    /// The nodes with their roles at time 0.
    members: Vec<Member>,
    /// The nodes of each zone.
    zones: BTreeMap<String, Vec<String>>,
    /// The server version of the cluster.
    version: Version,
    /// The ids of the timeline's entries.
    pub(crate) entry_ids: BTreeSet<String>,
    /// For each entry that is read as several: the id of the last of them, whose start is the end of the entry.
    pub(crate) last_steps: BTreeMap<String, String>,
    /// The names of all clients.
    pub(crate) clients: BTreeSet<String>,
    /// The names of all terminals.
    pub(crate) terminals: BTreeSet<String>,
    /// Those of them that run applications.
    pub(crate) application_hosts: BTreeSet<String>,
    /// Whether the cluster has replicas at all.
    pub(crate) has_replicas: bool,
    /// The timeline, for checking times.
    pub(crate) entries: Vec<Placed>,
    /// Every `eventually`, for checking times.
    pub(crate) bounds: Vec<Bound>,
    /// The timeline entry that is read; `None` outside of the timeline.
    pub(crate) entry: Option<CurrentEntry>,
    /// Whether a value was refused, so that there is no scenario.
    pub(crate) has_refused: bool,
}

impl<'a> Reading<'a> {
    /// Nothing is read yet.
    pub(crate) fn new(vocabulary: &'a Vocabulary<'a>, diagnostics: &'a mut Diagnostics) -> Reading<'a> {
        Reading {
            vocabulary,
            diagnostics,
            nodes: None,
            node_names: BTreeSet::new(),
            members: Vec::new(),
            zones: BTreeMap::new(),
            version: Version::default(),
            entry_ids: BTreeSet::new(),
            last_steps: BTreeMap::new(),
            clients: BTreeSet::new(),
            terminals: BTreeSet::new(),
            application_hosts: BTreeSet::new(),
            has_replicas: true,
            entries: Vec::new(),
            bounds: Vec::new(),
            entry: None,
            has_refused: false,
        }
    }
}

/// What the values of a timeline entry depend on.
#[derive(Clone, Copy)]
pub(crate) struct CurrentEntry {
    pub(crate) index: usize,
    /// Whether an event or a request triggers it, so that `it` means a node.
    pub(crate) is_triggered: bool,
    pub(crate) has_request: bool,
}

/// An entry with the place where it stands; without the entry, if something in it was refused.
pub(crate) struct Placed {
    pub(crate) node: TreeNode,
    pub(crate) entry: Option<Entry>,
}

/// An `eventually` with its reference point and its place.
pub(crate) struct Bound {
    /// The whole expectation.
    pub(crate) node: TreeNode,
    pub(crate) within: Span,
    pub(crate) of: Option<Anchor>,
    /// Index of the `check` entry that it stands in.
    pub(crate) entry: Option<usize>,
}

/// The help for an unknown name.
fn did_you_mean<'a>(name: &str, known: impl Iterator<Item = &'a str> + Clone, all: &str) -> String {
    nearest(name, known).map_or_else(|| all.to_owned(), |near| format!("did you mean \"{near}\"?"))
}
