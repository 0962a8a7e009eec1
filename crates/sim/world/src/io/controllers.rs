//! What controllers do to the cluster, and what an experiment keeps them from doing.

use std::collections::BTreeMap;
use std::ops::Range;

use rcsim_devices::HostIx;
use rcsim_observe::{Intervention, Place};
use rcsim_protocol::passwords::without_passwords;
use rcsim_protocol::{Command, NodeId};
use rcsim_scenario::Entry;

use super::{Io, host_of, is_administration};

/// The commands whose second word says what they do.
const CONTAINERS: [&str; 5] = ["ACL", "CLIENT", "CLUSTER", "CONFIG", "DEBUG"];

/// The interventions that an experiment leaves out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Withholding {
    /// The ID of the controller's timeline entry.
    pub entry: String,
    /// See [`Intervention::verb`].
    pub verb: String,
    /// The time in which they have no effect, in ns.
    pub period: Range<u64>,
}

/// The controllers of a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Controllers {
    /// The timeline index of the controller that runs on each host.
    entries: BTreeMap<HostIx, usize>,
    /// By timeline index.
    interventions: BTreeMap<usize, Vec<Intervention>>,
    /// The entries of each order that has not been carried out yet.
    pub(crate) orders: Vec<Vec<Entry>>,
    pub(crate) withholding: Option<Withholding>,
}

impl Controllers {
    /// Notes the program that has started on a host; `entry` is `None` unless it is a controller.
    pub(crate) fn note_start(&mut self, host: HostIx, entry: Option<usize>) {
        match entry {
            Some(entry) => self.entries.insert(host, entry),
            None => self.entries.remove(&host),
        };
    }

    /// The timeline index of the controller on a host.
    pub(crate) fn entry_on(&self, host: HostIx) -> Option<usize> {
        self.entries.get(&host).copied()
    }

    pub(crate) fn interventions_of(&self, entry: usize) -> &[Intervention] {
        self.interventions.get(&entry).map_or(&[], Vec::as_slice)
    }
}

impl Io {
    /// Notes an intervention of the controller with this timeline index. Returns `false` if it is to have no effect.
    pub(crate) fn admit_intervention(&mut self, entry: usize, intervention: Intervention) -> bool {
        let is_withheld = self.controllers.withholding.as_ref().is_some_and(|it| {
            it.entry == self.plan[entry].id
                && it.verb == intervention.verb
                && it.period.contains(&intervention.at_ns)
        });
        if !is_withheld {
            self.controllers.interventions.entry(entry).or_default().push(intervention);
        }
        !is_withheld
    }

    /// The intervention that a command to a node is; `None` if it only reads, or uses keys.
    pub(crate) fn as_intervention(&self, command: &Command, node: Place, at_ns: u64) -> Option<Intervention> {
        if !is_administration(command.word(0)?, command.word(1).unwrap_or_default()) {
            return None;
        }
        let mut words =
            Vec::from_iter(command.words().map(|word| String::from_utf8_lossy(word).into_owned()));
        let verb_length = words.len().min(1 + usize::from(command.is_any(&CONTAINERS)));
        words[..verb_length].iter_mut().for_each(|word| word.make_ascii_uppercase());
        for word in &mut words[verb_length..] {
            if let Some(name) = self.name_of_id(word) {
                *word = name;
            }
        }
        let node = self.directory.name(host_of(node)).to_owned();
        Some(Intervention::new(
            at_ns,
            Some(node),
            words[..verb_length].join(" "),
            without_passwords(&words.join(" ")),
        ))
    }

    /// `<n1>`, or `<old n1>` if that node has another ID by now.
    fn name_of_id(&self, word: &str) -> Option<String> {
        let node = self.registry.find(&word.parse::<NodeId>().ok()?)?;
        let place = self.node_ids.place_of(node)?;
        let age = if self.node_ids.latest_node_id_on(place) == Some(node) { "" } else { "old " };
        Some(format!("<{age}{}>", self.directory.name(host_of(place))))
    }
}
