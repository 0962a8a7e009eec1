//! Nodes that do not run, and whose files may have writes that their shard lacks.
//!
//! A stopped node's last offset is held against the offset at which the shard's present master left their common
//! replication stream. The last offset is as old as the node's last heartbeat, so later writes leave no sign.

use std::collections::BTreeMap;

use super::history::{Gap, Origin, branch_offset, follows_the_stream, gap, origin, replica_offset};
use super::{Finding, Place, Verdict};
use crate::cluster_state::ClusterState;

/// Uptimes are whole seconds, and a node is heard for the last time a little before it stops.
const SAME_TIME_MS: i64 = 2_000;
const NO_OFFSET: &str = "the script of `rcsim doctor --collect` gathers it";

/// The nodes that do not run.
pub(super) struct StoppedNodes<'a> {
    state: &'a ClusterState,
    /// For each that owns no slots, the running masters that may serve its shard now.
    heirs: BTreeMap<usize, Vec<usize>>,
}

impl<'a> StoppedNodes<'a> {
    pub(super) fn of(state: &'a ClusterState) -> StoppedNodes<'a> {
        let serving = state.select(|node| node.runs() && !node.is_outside && !node.slots.is_empty());
        let mut heirs = BTreeMap::new();
        for node in state.select(|node| !node.runs() && node.slots.is_empty()) {
            let master = master_of(state, node);
            let grandmaster = master.and_then(|master| master_of(state, master));
            // The stopped replicas of a master that is down are left to the repairs, which try their files.
            if master.is_some_and(|it| !state.nodes[it].runs() && !state.nodes[it].slots.is_empty()) {
                continue;
            }
            let known = [master, grandmaster, state.last_report(node).shard_master];
            let found = match known.into_iter().flatten().find(|it| serving.binary_search(it).is_ok()) {
                Some(heir) => vec![heir],
                None => possible_successors(state, master.unwrap_or(node), &serving),
            };
            heirs.insert(node, found);
        }
        StoppedNodes { state, heirs }
    }

    /// Those that may have been in this master's shard.
    pub(super) fn of_shard(&self, master: usize) -> Vec<usize> {
        self.heirs.iter().filter(|(_, heirs)| heirs.contains(&master)).map(|(node, _)| *node).collect()
    }

    /// Those that no replica has replaced. Their slots, if they had any, were given to other masters.
    pub(super) fn without_heir(&self) -> Vec<usize> {
        self.heirs.iter().filter(|(_, heirs)| heirs.is_empty()).map(|(node, _)| *node).collect()
    }

    pub(super) fn findings(&self) -> Vec<Finding> {
        let state = self.state;
        let mut findings: Vec<Finding> =
            state.missing_masters().into_iter().map(|master| missing_master(state, master)).collect();
        for (&node, heirs) in &self.heirs {
            let found = match heirs[..] {
                [master] if master_of(state, node) == Some(master) => stopped_replica(state, node, master),
                _ => Some(replaced(state, node, heirs)),
            };
            let Some(mut finding) = found else { continue };
            if finding.verdict > Verdict::NoSign {
                finding.copies.push((Place::Files, node));
            }
            findings.push(finding);
        }
        findings
    }
}

fn master_of(state: &ClusterState, node: usize) -> Option<usize> {
    state.index_of(state.nodes[node].master?)
}

/// A successor has a greater epoch, and was a replica or has restarted since.
fn possible_successors(state: &ClusterState, old: usize, serving: &[usize]) -> Vec<usize> {
    let heard_ms = state.last_report(old).heard_ms;
    let may_be_promoted = |master: usize| {
        let Some(info) = state.info(master).filter(|info| info.field("master_replid").is_some()) else {
            return true;
        };
        let has_run_since = info.started_ms().zip(heard_ms).is_some_and(|(started, heard)| started < heard);
        match origin(info) {
            Origin::Promoted => true,
            Origin::Unknown if branch_offset(info).is_some() => true,
            Origin::Founder | Origin::Restarted | Origin::Unknown => !has_run_since,
        }
    };
    let is_newer = |master: usize| state.nodes[master].epoch > state.nodes[old].epoch;
    serving.iter().copied().filter(|master| is_newer(*master) && may_be_promoted(*master)).collect()
}

/// Nothing is lost yet, but a failover may lose it.
fn missing_master(state: &ClusterState, master: usize) -> Finding {
    let name = state.name(master);
    let replicas = state.running_replicas(master);
    let unknown = |evidence: String| Finding::new(Verdict::CannotTell, evidence);
    if replicas.iter().all(|replica| state.keys(*replica) == Some(0)) {
        return unknown(format!(
            "{name} does not answer, and no running replica has its keys. That depends on its files"
        ));
    }
    let best = replicas.iter().filter_map(|replica| Some((replica_offset(state, *replica)?, *replica))).max();
    let Some((reported, (reached, replica))) = state.last_report(master).offset.zip(best) else {
        return unknown(format!(
            "{name} does not answer, and the input does not show whether a replica has all its writes"
        ));
    };
    let offsets = format!(
        "{name} last reported offset {reported}, and its replica {} is at {reached}",
        state.name(replica)
    );
    match gap(reported, reached) {
        Gap::None => {
            Finding::new(Verdict::NoSign, format!("{offsets}; writes of its last moments would not show"))
        }
        Gap::Unclear | Gap::Writes => Finding {
            copies: vec![(Place::Files, master)],
            ..unknown(format!("{offsets}: a failover would lose any writes in between"))
        },
    }
}

/// A replica is never ahead of its master, unless the master has gone back to its files since the replica stopped.
fn stopped_replica(state: &ClusterState, replica: usize, master: usize) -> Option<Finding> {
    let info = state.info(master).filter(|info| origin(info) != Origin::Promoted)?;
    let has_restarted = origin(info) == Origin::Restarted;
    let report = state.last_report(replica);
    // The times and the offsets need no counter. Without the times, only a known restart is a reason to go on.
    let times = info.started_ms().zip(report.heard_ms);
    let has_stopped_before = times
        .map_or(has_restarted, |(started_ms, heard_ms)| heard_ms <= started_ms.saturating_add(SAME_TIME_MS));
    let offsets = report.offset.zip(info.number("master_repl_offset"));
    let is_ahead = offsets.is_some_and(|(reported, reached)| reported > reached);
    if !has_stopped_before && !is_ahead {
        return None;
    }
    let name = state.name(replica);
    let of_master = state.name(master);
    let has = if has_restarted { "has" } else { "may have" };
    let event = format!(
        "{of_master} {has} restarted from its files, and its stopped replica {name} has not copied them"
    );
    let Some((reported, saved)) = report.offset.zip(branch_offset(info)) else {
        let lack = match report.offset {
            Some(_) => "their offsets do not compare, because it has kept no replication ID".to_owned(),
            None => format!("the input lacks the replica's last offset; {NO_OFFSET}"),
        };
        return Some(Finding::new(Verdict::CannotTell, format!("{event}; {lack}")));
    };
    let evidence = format!(
        "{event}. The master's former replication ID ends at offset {saved}, and {name} last reported {reported}"
    );
    // The report is only a lower bound, and the replica's files are the one place where later writes may still be.
    if gap(reported, saved) == Gap::None {
        return Some(Finding::new(
            Verdict::CannotTell,
            format!("{evidence}, but it may have got more since"),
        ));
    }
    Some(Finding {
        cause: Some(format!("{of_master} {has} restarted from an old snapshot")),
        master: Some(master),
        ..Finding::new(verdict_of(gap(reported, saved)), evidence)
    })
}

fn verdict_of(gap: Gap) -> Verdict {
    match gap {
        Gap::None => Verdict::NoSign,
        Gap::Unclear => Verdict::CannotTell,
        Gap::Writes => Verdict::Yes,
    }
}

/// The offset at which a master was promoted, if its process still has the replication ID of that time.
fn takeover_offset(state: &ClusterState, master: usize) -> Option<u64> {
    let info =
        state.info(master).filter(|info| origin(info) == Origin::Promoted && follows_the_stream(info))?;
    branch_offset(info)
}

/// A former master, or a replica that stopped before its master was replaced.
fn replaced(state: &ClusterState, node: usize, heirs: &[usize]) -> Finding {
    let name = state.name(node);
    let unknown = |evidence: String| Finding::new(Verdict::CannotTell, evidence);
    if heirs.is_empty() {
        return unknown(format!(
            "{name} has stopped, and no master shows that it has taken over its keys, if it had any"
        ));
    }
    let Some(reported) = state.last_report(node).offset else {
        return unknown(format!(
            "the input does not show whether the successor of {name} had all its writes. That takes its last offset; \
             {NO_OFFSET}"
        ));
    };
    let takeovers: Vec<(usize, u64)> =
        heirs.iter().filter_map(|heir| Some((*heir, takeover_offset(state, *heir)?))).collect();
    // Among several masters that may have replaced it, one that took over at just its offset has done so.
    let exact = takeovers.iter().find(|(_, offset)| *offset == reported);
    let nearest = takeovers.iter().min_by_key(|(_, offset)| offset.abs_diff(reported));
    let is_unanimous = takeovers.len() == heirs.len()
        && takeovers.windows(2).all(|pair| gap(reported, pair[0].1) == gap(reported, pair[1].1));
    let Some(&(heir, taken)) = exact.or(if is_unanimous { nearest } else { None }) else {
        let why = match heirs {
            [heir] => {
                format!("the input shows no offset of {} under the same replication ID", state.name(*heir))
            }
            _ => format!("the input does not show which of {} has replaced it", state.names(heirs)),
        };
        return unknown(format!("{name} last reported offset {reported}, but {why}"));
    };
    let is_sure = heirs.len() == 1 || exact.is_some();
    let successor = if is_sure {
        state.name(heir).to_owned()
    } else {
        format!("its successor, probably {},", state.name(heir))
    };
    let verdict = verdict_of(gap(reported, taken));
    let meaning = match verdict {
        Verdict::NoSign => "; writes of its last moments would not show",
        Verdict::Yes => ", without the writes in between",
        Verdict::CannotTell | Verdict::Possibly => "; the difference may be writes, or only PINGs",
    };
    let evidence =
        format!("{name} last reported offset {reported}, and {successor} took over at {taken}{meaning}");
    Finding {
        cause: Some(format!("a replica that lacked writes has replaced {name}")),
        master: is_sure.then_some(heir),
        ..Finding::new(verdict, evidence)
    }
}
