//! Decides which fault is tried at which request, and in which order.
//!
//! | Module | Contents |
//! |---|---|
//! | `aim` | whether a fault fits a request |
//! | `limits` | the faults that this cluster or this way of running rules out, and the list of what is not tried |
//! | `conditions` | the cluster and the timeouts, as the report names them |
//! | `order` | the order in which the injections are made |
//! | `outline` | what a report needs to know of the plan |
//! | `early_ends` | the test after which each run can end |
//! | `saved` | the search that consists of one saved finding |

mod aim;
mod conditions;
mod early_ends;
mod limits;
mod order;
mod outline;
mod saved;

use std::collections::BTreeSet;
use std::sync::OnceLock;

use rcsim_observe::summary::NodeSummary;
use rcsim_observe::{Application, Summary};
use rcsim_protocol::key_hash::mix;
use rcsim_protocol::{Settings, SharedSort};
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{RunEnd, Scenario, Span};

use crate::fault::{Dose, Fault, RequestTrigger};
use crate::flaky::Flakiness;
use crate::judge::Baseline;
use crate::kinds::{self, Call, Kind, Variant};
use aim::Surroundings;
use conditions::conditions;
use early_ends::EarlyEnds;
use limits::Limits;
pub use limits::servers_beside;
pub use outline::Outline;
pub use saved::SavedFinding;

/// What a run gets beyond its faults and its length without them, before `until` heals all.
const MARGIN: Span = Span::from_secs(30);
/// A standalone server has no node timeout to go by, so it is away for as long as a crashed container might be.
const STANDALONE_OUTAGE: Span = Span::from_secs(8);
const MOST_PAIRS: usize = 20;

/// What the caller can do to the applications.
#[derive(Clone, Debug, Default)]
pub struct Abilities {
    /// The hosts that may be killed and restarted.
    pub killable: Vec<String>,
    /// What they run against.
    pub backend: Backend,
    /// What the caller leaves out, and why.
    pub not_tried: Vec<String>,
}

/// What the applications run against. That decides which faults are possible, and which facts are recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Backend {
    /// Simulated nodes in virtual time.
    #[default]
    Model,
    /// At least one server binary in virtual time.
    Binaries,
    /// Simulated nodes behind real ports.
    RealTime,
}

/// The runs of a search, each of which is an *injection*: one or two faults, each at a request.
#[derive(Clone, Debug)]
pub struct Search {
    base: Scenario,
    backend: Backend,
    secrets: Secrets,
    /// As they were in the run without faults.
    applications: Vec<Application>,
    /// It is made by the first run that needs it.
    baseline: OnceLock<Baseline>,
    pub(crate) flakiness: Flakiness,
    kinds: Vec<SentKind>,
    injections: Vec<Vec<AimedFault>>,
    /// The scenario of a saved finding, which stands for the only injection.
    saved: Option<Scenario>,
    outline: Outline,
    suite: Option<EarlyEnds>,
}

/// A kind of request of one application.
#[derive(Clone, Debug)]
struct SentKind {
    application: usize,
    kind: Kind,
    /// As in its [`Variant`].
    first_call: Option<usize>,
    requests: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct AimedFault {
    fault: Fault,
    kind: usize,
    /// Its number in the run without faults.
    request: u64,
    is_first: bool,
    dose: Dose,
}

impl Search {
    /// `calm` is the run of `base`, which has no faults. `None` if no application has sent a request in it.
    pub fn plan(base: &Scenario, calm: &Summary, abilities: &Abilities) -> Option<Search> {
        let applications = &calm.applications;
        let groups = Vec::from_iter(applications.iter().map(kinds::group_by_effect));
        let calls = Vec::from_iter(groups.iter().flatten().flat_map(|it| &it.calls));
        let mut search = Search::without_injections(base, calm, abilities.backend);
        search.base.until = time_limit(calm, &calls)?.max(base.until);
        let limits = Limits::of(base, calm, abilities, &calls);
        let mut singles = Vec::new();
        for (index, (application, group)) in applications.iter().zip(&groups).enumerate() {
            let surroundings = Surroundings::new(&limits, application, group);
            for variant @ Variant { kind, first_call, calls } in group {
                for fault in Fault::ALL {
                    singles.extend(surroundings.aim(fault, search.kinds.len(), calls));
                }
                let label = search.label(variant, calm);
                search.outline.kinds.push(label);
                search.kinds.push(SentKind {
                    application: index,
                    kind: kind.clone(),
                    first_call: *first_call,
                    requests: calls.len(),
                });
            }
        }
        singles.shared_sort_by_key(|it| (it.fault > Fault::Crash, !it.is_first, it.fault, it.kind));
        let pairs = pairs(&singles, search.kinds.len().min(MOST_PAIRS), calm.seed);
        search.injections = singles.into_iter().map(|it| vec![it]).chain(pairs).collect();
        let faults = |all: &Vec<AimedFault>| Vec::from_iter(all.iter().map(|it| (it.fault, it.kind)));
        search.outline.injections = search.injections.iter().map(faults).collect();
        search.outline.requests = calls.len() as u64;
        search.outline.not_tried = limits.not_tried();
        search.outline.untested_servers = limits.untested_servers();
        search.outline.conditions = conditions(base, calm, abilities.backend);
        Some(search)
    }

    /// What a report needs to know of it.
    pub fn outline(&self) -> &Outline {
        &self.outline
    }

    /// The scenario of an injection, with the seed of the run without faults.
    pub(crate) fn scenario(&self, index: usize) -> Scenario {
        if let Some(saved) = &self.saved {
            return saved.clone();
        }
        let mut scenario = Scenario { name: self.outline.describe(index), ..self.base.clone() };
        for (position, aimed) in self.injections[index].iter().enumerate() {
            aimed.fault.add_to(&mut scenario, &self.trigger(aimed), &aimed.dose, position == 0);
            scenario.until = scenario.until.saturating_add(aimed.dose.length);
        }
        if scenario.expect.is_empty() {
            scenario.set_end(RunEnd::Timeline);
        }
        scenario
    }

    pub(crate) fn scenario_without_faults(&self) -> &Scenario {
        &self.base
    }

    pub(crate) fn calm_applications(&self) -> &[Application] {
        &self.applications
    }

    pub(crate) fn baseline(&self) -> &Baseline {
        self.baseline.get_or_init(|| Baseline::of(&self.applications))
    }

    pub(crate) const fn backend(&self) -> Backend {
        self.backend
    }

    fn without_injections(base: &Scenario, calm: &Summary, backend: Backend) -> Search {
        Search {
            base: Scenario { seed: Some(calm.seed), ..base.clone() },
            backend,
            secrets: Secrets::of(calm),
            applications: calm.applications.clone(),
            baseline: OnceLock::new(),
            flakiness: Flakiness::default(),
            kinds: Vec::new(),
            injections: Vec::new(),
            saved: None,
            outline: Outline { not_judged: limits::not_judged(base, calm, backend), ..Outline::default() },
            suite: None,
        }
    }

    /// The name of a kind in the report.
    fn label(&self, variant: &Variant<'_>, calm: &Summary) -> String {
        let first = &variant.calls[0];
        let masked = first.masked_kind(&self.secrets).expect("the call has a kind");
        let mut label = masked.label();
        if masked != variant.kind {
            // Without their variables, the rows of several masked keys would look the same.
            let variables = variables_in(first.subject().unwrap_or_default(), calm);
            label.extend(variables.iter().map(|name| format!(" (${name})")));
        }
        label.extend(variant.first_call.map(|position| format!(" (call {position})")));
        match self.applications.len() {
            1 => label,
            _ => format!("{}: {label}", first.sender.name),
        }
    }

    fn trigger(&self, aimed: &AimedFault) -> RequestTrigger {
        let application = &self.applications[self.kinds[aimed.kind].application];
        // A finding's scenario is shared, so its trigger has the masked pattern. It counts all requests that match this
        // wider pattern, and so selects the same one.
        let call = kinds::calls(application).find(|call| call.request.number == aimed.request);
        let kind = call.and_then(|call| call.masked_kind(&self.secrets)).expect("a fault is aimed at a call");
        let counts_only_writes = aimed.fault == Fault::WriteLost;
        let mut trigger = kind.trigger(application, aimed.request, aimed.fault.moment(), counts_only_writes);
        if self.applications.len() > 1 {
            trigger.filter.host = Some(application.name.clone());
        }
        trigger
    }
}

/// The names of the inherited variables whose values are in a key.
fn variables_in(key: &[u8], calm: &Summary) -> Vec<String> {
    let mut names = calm.circumstances.inherited_variables.clone();
    names.retain(|name| {
        let value = std::env::var_os(name).unwrap_or_default().into_encoded_bytes();
        Secrets::new(vec![value]).masked_word(key) != key
    });
    names
}

/// The `until` of the runs before their faults add to it; `None` if there is no request.
fn time_limit(calm: &Summary, calls: &[&Call<'_>]) -> Option<Span> {
    let last_ns = calls.iter().map(|call| call.request.sent_ns).max()?;
    let end_ns = calm.programs.iter().filter_map(|it| Some(it.ended?.at_ns)).fold(last_ns, u64::max);
    Some(Span::from_secs(end_ns.div_ceil(1_000_000_000)).saturating_add(MARGIN))
}

/// Random pairs of a lost reply or a reset with another brief fault, so that no shard loses two nodes.
fn pairs(singles: &[AimedFault], count: usize, seed: u64) -> Vec<Vec<AimedFault>> {
    let among = |faults: &[Fault]| Vec::from_iter(singles.iter().filter(|it| faults.contains(&it.fault)));
    let of_connections = among(&[Fault::ReplyLost, Fault::Reset]);
    let of_cluster = among(&[
        Fault::BriefCrash,
        Fault::Restart,
        Fault::Failover,
        Fault::SlotHalfMoved,
        Fault::ReplicaLags,
    ]);
    let draw = |round: u64, length: usize| {
        Some(mix(mix(seed).wrapping_add(round)).checked_rem(length as u64)? as usize)
    };
    let drawn = (0..count as u64)
        .filter_map(|round| draw(2 * round, of_cluster.len()).zip(draw(2 * round + 1, of_connections.len())));
    let mut pairs = Vec::new();
    for (one, other) in BTreeSet::from_iter(drawn) {
        let mut pair = vec![of_cluster[one].clone(), of_connections[other].clone()];
        pair.shared_sort_by_key(|it| it.request);
        pairs.push(pair);
    }
    pairs
}

fn masters(calm: &Summary) -> impl Iterator<Item = &NodeSummary> {
    calm.nodes.iter().filter(|it| it.master.is_none() && !it.slots.is_empty())
}

fn has_replica(node: &NodeSummary, calm: &Summary) -> bool {
    calm.nodes.iter().any(|it| it.master.as_ref() == Some(&node.name))
}

/// Long enough for a failover, so that no master comes back empty.
pub(crate) fn outage(scenario: &Scenario) -> Span {
    if scenario.cluster.is_absent() {
        return STANDALONE_OUTAGE;
    }
    Span::from_millis(2 * node_timeout_ms(scenario) + 4_000)
}

/// The longest `cluster-node-timeout` of any node.
pub fn node_timeout_ms(scenario: &Scenario) -> u64 {
    let of_node = |name: &String| {
        let timeout = settings_of(scenario, name, &["cluster-node-timeout"]).cluster_node_timeout;
        u32::try_from(timeout).unwrap_or(u32::MAX)
    };
    scenario.node_names().iter().map(of_node).max().unwrap_or(0).into()
}

/// The default settings, with the values that a node has for these names.
fn settings_of(scenario: &Scenario, node: &str, names: &[&str]) -> Settings {
    let own = scenario.cluster.node(node).into_iter().flat_map(|node| &node.settings);
    let mut settings = Settings::default();
    for (name, value) in scenario.cluster.settings.iter().chain(own) {
        if names.contains(&name.as_str()) {
            settings.set(name, value).expect("the scenario was checked");
        }
    }
    settings
}
