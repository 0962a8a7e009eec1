//! The changes that might prevent the harm of a run, the likeliest first. Only a trial shows whether they do.
//!
//! | Module | Changes |
//! |---|---|
//! | `losses` | against lost writes and keys |
//! | `outages` | of settings, against outages and refused writes |
//! | `layout` | of replicas, masters and zones |
//! | `clients` | of the clients' options |

mod clients;
mod layout;
mod losses;
mod outages;

use rcsim_observe::Summary;
use rcsim_observe::impact::AdviceAim;
use rcsim_protocol::Settings;
use rcsim_scenario::{Scenario, Span, StepKind};

/// The time of an election, on top of the failure detection, in ms.
const ELECTION_MS: u64 = 3_000;

/// Paths and values for `--set`.
type Overrides = Vec<(String, String)>;

/// A change to try.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    /// The paths and values for `--set`.
    pub overrides: Vec<(String, String)>,
    /// See [`rcsim_observe::impact::TriedChange::awaited_replicas`].
    pub awaited_replicas: Option<u32>,
    /// What it costs beyond the figures of a run, as a clause.
    pub price: String,
}

/// The changes that fit what this run has recorded.
pub fn candidates(run: &Summary, scenario: &Scenario, aim: AdviceAim) -> Vec<Candidate> {
    let mut list = CandidateList { run, scenario, settings: common_settings(scenario), all: Vec::new() };
    list.add_for_rollouts();
    if aim == AdviceAim::Loss {
        list.add_for_losses();
        return list.all;
    }
    list.add_for_layout();
    list.add_for_outages();
    if aim != AdviceAim::Outage {
        list.add_for_requests();
    }
    list.all
}

struct CandidateList<'a> {
    run: &'a Summary,
    scenario: &'a Scenario,
    /// The settings that the scenario gives to all nodes.
    settings: Settings,
    all: Vec<Candidate>,
}

impl CandidateList<'_> {
    fn add(&mut self, overrides: Overrides, price: impl Into<String>) {
        if !overrides.is_empty() {
            self.all.push(Candidate { overrides, awaited_replicas: None, price: price.into() });
        }
    }

    fn add_setting(&mut self, name: &str, value: &str, price: impl Into<String>) {
        self.add(self.setting(name, value), price);
    }

    /// Sets it for the cluster and for each node that has a value of its own, unless it is in force there.
    fn setting(&self, name: &str, value: &str) -> Overrides {
        let with = |value: &str| {
            let mut settings = self.settings.clone();
            settings.set(name, value).ok().and_then(|()| settings.get(name))
        };
        let wanted = with(value);
        let mut overrides = Overrides::new();
        if wanted.is_none() || wanted != self.settings.get(name) {
            overrides.push((name.to_owned(), value.to_owned()));
        }
        for node in &self.scenario.cluster.nodes {
            if node.settings.iter().any(|(own, value)| own == name && with(value) != wanted) {
                overrides.push((format!("nodes.{}.settings.{name}", node.name), value.to_owned()));
            }
        }
        overrides
    }

    fn add_for_rollouts(&mut self) {
        let until_synced = self.in_expanded_entries(StepKind::Rollout, "ready", "synced");
        let replicas_first = self.in_expanded_entries(StepKind::Rollout, "order", "failover-first");
        self.add(until_synced.clone(), "the rollout takes longer, because it waits for each sync");
        self.add(
            [until_synced, replicas_first].concat(),
            "the rollout takes longer, and needs a step that hands each master's slots over",
        );
    }

    /// Sets a key in each entry that the reader has expanded into such steps.
    fn in_expanded_entries(&self, step: StepKind, key: &str, value: &str) -> Overrides {
        let mut ids =
            Vec::from_iter(self.scenario.timeline.iter().filter_map(|entry| entry.parent_for(step)));
        ids.dedup();
        let ids = ids.into_iter().filter(|id| self.scenario.entry(id).is_some());
        ids.map(|id| (format!("timeline.{id}.{key}"), value.to_owned())).collect()
    }

    fn timeout_ms(&self) -> u64 {
        self.settings.cluster_node_timeout.unsigned_abs()
    }

    fn add_shorter_timeout(&mut self, timeout_ms: u64) {
        let timeout = time(timeout_ms);
        let price = format!("a master that only stalls for more than {timeout} is replaced");
        self.add_setting("cluster-node-timeout", &timeout, price);
    }

    fn has_event(&self, kind: rcsim_observe::EventKind) -> bool {
        self.run.coverage.contains_key(kind.name())
    }
}

fn time(ms: u64) -> String {
    Span::from_millis(ms).to_string()
}

fn common_settings(scenario: &Scenario) -> Settings {
    let mut settings = Settings::default();
    for (name, value) in &scenario.cluster.settings {
        // A setting that the default version lacks decides no advice.
        _ = settings.set(name, value);
    }
    settings
}
