//! Whether the cluster has already lost data, and which node may still have them.
//!
//! The running masters' keys are not taken as correct: each module asks how a master got them.
//!
//! | Module | Contents |
//! |---|---|
//! | `history` | how a master's process came by its data, and the comparison of offsets |
//! | `stopped_nodes` | nodes that do not run, and may have writes that their shard lacks |
//! | `restarts` | masters that started from their files, and had their replicas copy them |
//! | `spread` | masters and slots with too few keys |
//! | `running_nodes` | deleted keys, and keys that a running node has where no client finds them |
//! | `rescue` | the instructions that save a copy |

mod history;
mod rescue;
mod restarts;
mod running_nodes;
mod spread;
mod stopped_nodes;

use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{agreeing, counted};

use crate::cluster_state::ClusterState;
use crate::input::{ServerInfo, Silence};

use history::{Origin, Statistics};
pub(crate) use history::{lacks_writes, may_have_loaded_files};
pub(crate) use rescue::{copy_step, rescue};

/// The answer to "were data lost?", the most harmless first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verdict {
    /// Every check was possible, and none found anything.
    NoSign,
    CannotTell,
    /// There is a sign of a loss, but it may have a harmless cause.
    Possibly,
    Yes,
}

/// The place where a node may have keys that the cluster lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Place {
    /// The files of a node that does not run. It replaces them when it returns as a replica.
    Files,
    /// The files of a running node, which its next save replaces.
    OldFiles,
    /// The memory of a running node. The remedy or repair for its fault saves them.
    Memory,
}

/// What the input shows about one possible loss.
#[derive(Clone, Debug)]
pub(crate) struct Finding {
    verdict: Verdict,
    /// A few words on what has happened, if that is a fault.
    cause: Option<String>,
    /// One or several sentences, without the last full stop.
    evidence: String,
    /// The master that serves the slots now.
    master: Option<usize>,
    /// The master has replaced its shard's data with those of its files, so too few keys prove the loss.
    is_rollback: bool,
    copies: Vec<(Place, usize)>,
}

impl Finding {
    fn new(verdict: Verdict, evidence: String) -> Finding {
        Finding { verdict, cause: None, evidence, master: None, is_rollback: false, copies: Vec::new() }
    }

    /// The evidence, and where the data may still be.
    fn text(&self, state: &ClusterState) -> String {
        let what = if self.verdict >= Verdict::Possibly { "the data" } else { "more" };
        let mut text = self.evidence.clone();
        for group in self.copies.chunk_by(|one, other| one.0 == other.0) {
            let nodes: Vec<usize> = group.iter().map(|(_, node)| *node).collect();
            let names = state.names(&nodes);
            let is_frozen = nodes.iter().any(|node| state.nodes[*node].silence == Some(Silence::NoReply));
            text += &match group[0].0 {
                Place::Files if is_frozen => {
                    format!(". The memory or the files of {names} may still have {what}")
                }
                Place::Files => format!(". The files of {names} may still have {what}"),
                Place::OldFiles => format!(". The files of {names} may have {what} until the next save"),
                Place::Memory => format!(". The memory of {names} has {what}"),
            };
        }
        if self.copies.is_empty() && self.is_rollback && self.verdict >= Verdict::Possibly {
            text += ". No node's files are likely to have the data: look for a backup";
        }
        text
    }
}

/// All findings about one cluster, the gravest first. There is at least one.
#[derive(Clone, Debug)]
pub(crate) struct LostData {
    findings: Vec<Finding>,
}

impl LostData {
    pub(crate) fn of(state: &ClusterState) -> LostData {
        let stopped = stopped_nodes::StoppedNodes::of(state);
        let mut findings = restarts::findings(state, &stopped);
        findings.extend(stopped.findings());
        findings.extend(running_nodes::findings(state));
        spread::add_findings(state, &stopped, &mut findings);
        // Once a shard shows a loss, none of its stopped nodes is above suspicion.
        for finding in findings.iter_mut().filter(|it| it.verdict >= Verdict::Possibly) {
            let members = finding.master.map(|master| stopped.of_shard(master)).unwrap_or_default();
            finding.copies.extend(members.into_iter().map(|node| (Place::Files, node)));
            finding.copies.shared_sort();
            finding.copies.dedup();
        }
        findings.shared_sort_by_key(|finding| std::cmp::Reverse(finding.verdict));
        let worst = findings.first().map_or(Verdict::NoSign, |finding| finding.verdict);
        match missing_evidence(state) {
            Some(why) if worst == Verdict::NoSign => findings = vec![Finding::new(Verdict::CannotTell, why)],
            _ if findings.is_empty() => {
                let checked =
                    "no master shows a restart with older data, or lacks keys that the others suggest";
                findings.push(Finding::new(Verdict::NoSign, checked.to_owned()));
            }
            _ if worst > Verdict::NoSign => findings.retain(|finding| finding.verdict > Verdict::NoSign),
            _ => {}
        }
        LostData { findings }
    }

    pub(crate) fn verdict(&self) -> Verdict {
        self.findings[0].verdict
    }

    /// The line of the summary.
    pub(crate) fn headline(&self, state: &ClusterState) -> String {
        let more = match self.findings[1..].iter().filter(|it| it.verdict >= Verdict::Possibly).count() {
            0 => String::new(),
            count => format!(". {} {} below", counted(count, "more sign"), agreeing(count, "is", "are")),
        };
        sentence(state, &self.findings[0]) + &more
    }

    /// The findings that the summary has no room for: the signs of a loss, or else all others.
    pub(crate) fn further_findings(&self, state: &ClusterState, are_signs: bool) -> Vec<String> {
        let further = self.findings[1..].iter().filter(|it| (it.verdict >= Verdict::Possibly) == are_signs);
        further.map(|finding| sentence(state, finding)).collect()
    }

    /// The fault that has lost data, or may have.
    pub(crate) fn cause(&self) -> Option<&str> {
        self.findings.iter().filter(|it| it.verdict >= Verdict::Possibly).find_map(|it| it.cause.as_deref())
    }

    /// The nodes that may have the only copy of some data.
    pub(crate) fn copies(&self) -> Vec<usize> {
        self.select(&|_, _| true)
    }

    /// The nodes that do not run, and whose files may be the only copy of some data.
    pub(crate) fn stopped_copies(&self) -> Vec<usize> {
        self.select(&|_, place| place == Place::Files)
    }

    fn select(&self, test: &dyn Fn(Verdict, Place) -> bool) -> Vec<usize> {
        let mut nodes = Vec::new();
        for finding in &self.findings {
            let fitting = finding.copies.iter().filter(|(place, _)| test(finding.verdict, *place));
            nodes.extend(fitting.map(|(_, node)| *node));
        }
        nodes.shared_sort();
        nodes.dedup();
        nodes
    }
}

fn sentence(state: &ClusterState, finding: &Finding) -> String {
    let verdict = match finding.verdict {
        Verdict::NoSign => "no sign of it",
        Verdict::CannotTell => "cannot tell",
        Verdict::Possibly => "possibly",
        Verdict::Yes => "yes",
    };
    format!("{verdict}: {}", finding.text(state))
}

/// The reason why some check was not possible.
fn missing_evidence(state: &ClusterState) -> Option<String> {
    if state.is_partial() {
        return Some("the input leaves out nodes".to_owned());
    }
    if !state.unowned_slots().is_empty() {
        return Some("some slots have no owner, and the input does not show which keys they had".to_owned());
    }
    let lacking = |nodes: Vec<usize>, has_facts: &dyn Fn(&ServerInfo) -> bool| {
        Vec::from_iter(nodes.into_iter().filter(|node| !state.info(*node).is_some_and(has_facts)))
    };
    let running = state.select(|node| node.runs() && !node.is_outside);
    let without_info =
        lacking(running, &|info| info.started_ms().is_some() && info.field("master_replid").is_some());
    let serving = state.select(|node| node.runs() && !node.is_outside && !node.slots.is_empty());
    let uncounted = lacking(serving.clone(), &|info| info.number("rcsim_filled_slots").is_some());
    let facts = if !without_info.is_empty() {
        format!("the uptime and replication ID of {}", state.names(&without_info))
    } else if !uncounted.is_empty() {
        format!("the empty slots of {}", state.names(&uncounted))
    } else {
        return unknown_history(state, &serving);
    };
    Some(format!("the input lacks {facts}, which the script of `rcsim doctor --collect` gathers"))
}

/// The reason why the counters of these masters do not show all that has happened to them.
fn unknown_history(state: &ClusterState, masters: &[usize]) -> Option<String> {
    let with = |test: &dyn Fn(&ServerInfo) -> bool| {
        Vec::from_iter(masters.iter().copied().filter(|master| state.info(*master).is_some_and(test)))
    };
    let reset = with(&|info| history::statistics(info) == Statistics::SinceReset);
    if !reset.is_empty() {
        let names = state.names(&reset);
        return Some(format!(
            "CONFIG RESETSTAT has cleared the counters of {names}, so some checks were not possible"
        ));
    }
    let unknown = with(&|info| history::origin(info) == Origin::Unknown);
    (!unknown.is_empty()).then(|| {
        let names = state.names(&unknown);
        format!(
            "the input does not show whether {names} got the keys from clients, from a master or from files"
        )
    })
}
