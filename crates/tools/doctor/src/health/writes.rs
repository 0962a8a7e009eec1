//! Why a master refuses writes although it serves its slots.

use rcsim_protocol::phrases::{agreeing, counted};

use super::{Fault, infos};
use crate::advice::Instruction;
use crate::cluster_state::ClusterState;
use crate::commands::Commands;
use crate::input::ServerInfo;
use crate::words::bytes;

/// A node that refuses writes hovers around its limit, because the buffers of clients come and go.
const FULL_PERCENT: u64 = 98;

/// A reason to refuse writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    FailedSave,
    FailedAppend,
    Memory,
    TooFewReplicas,
    Paused,
    Loading,
}

/// The memory of a node that has a `maxmemory`, in bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Memory {
    /// Without the buffers that do not count towards the limit.
    pub(crate) used: u64,
    pub(crate) limit: u64,
    /// Its policy allows it to delete keys.
    pub(crate) may_evict: bool,
}

impl Memory {
    pub(crate) fn of(info: &ServerInfo) -> Option<Memory> {
        let uncounted = info.number("mem_not_counted_for_evict").unwrap_or(0);
        Some(Memory {
            used: info.number("used_memory")?.saturating_sub(uncounted),
            limit: info.number("maxmemory").filter(|limit| *limit > 0)?,
            may_evict: info.field("maxmemory_policy").is_some_and(|policy| policy != "noeviction"),
        })
    }

    pub(crate) fn reaches(self, percent: u64) -> bool {
        self.used >= self.limit / 100 * percent
    }

    /// `7.8 MB of its maxmemory of 6.3 MB`.
    pub(crate) fn text(self) -> String {
        format!("{} of its maxmemory of {}", bytes(self.used), bytes(self.limit))
    }
}

/// The reasons for which a node refuses writes, or would as a master.
pub(crate) fn refusals(info: &ServerInfo) -> Vec<Refusal> {
    let test = info.field("rcsim_write_test").unwrap_or_default();
    let has_failed = |field: &str| info.field(field) == Some("err");
    let stops_on_error = info.setting("stop-writes-on-bgsave-error") != Some("no")
        && info.setting("save").is_none_or(|points| points.starts_with(|it: char| it.is_ascii_digit()));
    let good_replicas = info.number("min_slaves_good_slaves");
    let lacks_replicas =
        good_replicas.is_some_and(|good| good < info.number("min-replicas-to-write").unwrap_or(1));
    let is_paused = info.field("paused_actions").is_some_and(|actions| actions != "none");
    // The exit codes of `timeout`: of GNU's, and of BusyBox's.
    let is_unanswered = test.contains("exit 124") || test.contains("exit 143");
    let is_refused =
        |code: &str, is_shown: bool| test.contains(code) || (is_shown && !test.contains("accepted"));
    let append_fails = has_failed("aof_last_write_status");
    let reasons = [
        (Refusal::FailedSave, is_refused("MISCONF", stops_on_error) && has_failed("rdb_last_bgsave_status")),
        (
            Refusal::FailedAppend,
            append_fails || (test.contains("MISCONF") && !has_failed("rdb_last_bgsave_status")),
        ),
        (Refusal::Memory, test.contains("OOM") || is_full(info)),
        (Refusal::TooFewReplicas, is_refused("NOREPLICAS", lacks_replicas)),
        (Refusal::Paused, is_unanswered || (is_paused && !test.contains("accepted"))),
        (Refusal::Loading, info.number("loading") == Some(1)),
    ];
    reasons.into_iter().filter_map(|(reason, holds)| holds.then_some(reason)).collect()
}

/// Whether the node has `min-replicas-to-write`. INFO has the count of good replicas only then.
pub(crate) fn needs_replicas(info: &ServerInfo) -> bool {
    info.field("min_slaves_good_slaves").is_some()
}

/// Whether the node is at its limit, and has no key that it may evict.
fn is_full(info: &ServerInfo) -> bool {
    let is_volatile = info.field("maxmemory_policy").is_some_and(|policy| policy.starts_with("volatile"));
    let has_no_ttl = info.keys.is_some() && info.databases().all(|(_, counts)| counts.contains("expires=0"));
    Memory::of(info)
        .is_some_and(|it| it.reaches(FULL_PERCENT) && (!it.may_evict || (is_volatile && has_no_ttl)))
}

/// Nodes that need the same remedy get it once, with the fault of the first of them.
pub(super) fn faults(state: &ClusterState) -> Vec<Fault> {
    let mut faults = Vec::new();
    let mut groups: Vec<Alike<'_>> = Vec::new();
    for (node, info) in infos(state) {
        let subject = Subject { name: state.name(node), info };
        for (reason, refuses) in subject.reasons(state.nodes[node].is_replica) {
            match groups.iter_mut().find(|group| group.reason == reason && group.subject.is_like(subject)) {
                Some(group) => group.nodes.push(node),
                None => groups.push(Alike { reason, subject, fault: faults.len(), nodes: vec![node] }),
            }
            faults.push(Fault { text: subject.text(reason, refuses), remedy: Vec::new() });
        }
    }
    for Alike { reason, subject, fault, nodes } in groups {
        let name = agreeing(nodes.len(), "", "each of ").to_owned() + &state.names(&nodes);
        let at_each = |command: &str| nodes.iter().map(|node| Commands(state).at(*node, command)).collect();
        faults[fault].remedy = Subject { name: &name, ..subject }.remedy(reason, &at_each);
    }
    for info in &state.loose_infos {
        let subject = Subject { name: "a node whose INFO is in the input", info };
        for (reason, refuses) in subject.reasons(info.is_master == Some(false)) {
            faults.push(Fault {
                text: subject.text(reason, refuses),
                remedy: subject.remedy(reason, &|_| Vec::new()),
            });
        }
    }
    faults
}

/// The nodes that need one remedy.
struct Alike<'a> {
    reason: Refusal,
    /// The first of them, and the index of its fault.
    subject: Subject<'a>,
    fault: usize,
    nodes: Vec<usize>,
}

/// The first reason for which a master refuses writes.
pub(super) fn refusal_text(state: &ClusterState, master: usize) -> Option<String> {
    let info = state.info(master)?;
    Some(Subject { name: state.name(master), info }.text(*refusals(info).first()?, true))
}

/// A node, or an INFO reply whose node is unknown.
#[derive(Clone, Copy)]
struct Subject<'a> {
    name: &'a str,
    info: &'a ServerInfo,
}

impl Subject<'_> {
    /// Its troubles, each with whether it makes the node refuse writes.
    fn reasons(&self, is_replica: bool) -> Vec<(Refusal, bool)> {
        let refusals = refusals(self.info);
        let is_of_disk = |it: &Refusal| matches!(it, Refusal::FailedAppend | Refusal::Loading);
        let present = refusals.into_iter().filter(|it| !is_replica || is_of_disk(it));
        let mut reasons: Vec<(Refusal, bool)> = present.map(|reason| (reason, !is_replica)).collect();
        // A failed save endangers the data even where writes go on.
        if self.info.field("rdb_last_bgsave_status") == Some("err")
            && !reasons.contains(&(Refusal::FailedSave, true))
        {
            reasons.insert(0, (Refusal::FailedSave, false));
        }
        reasons
    }

    /// Whether the same trouble has the same remedy on both.
    fn is_like(&self, other: Subject<'_>) -> bool {
        self.has_large_buffers() == other.has_large_buffers()
            && self.is_shutting_down() == other.is_shutting_down()
    }

    fn has_large_buffers(&self) -> bool {
        let buffers = self.info.number("mem_clients_normal").unwrap_or(0);
        Memory::of(self.info).is_some_and(|memory| buffers > memory.used / 4)
    }

    fn is_shutting_down(&self) -> bool {
        self.info.field("shutdown_in_milliseconds").is_some()
    }

    fn text(&self, reason: Refusal, refuses: bool) -> String {
        let name = self.name;
        let info = self.info;
        let is_tested = |code: &str| info.field("rcsim_write_test").is_some_and(|test| test.contains(code));
        match reason {
            Refusal::FailedSave if !refuses => {
                format!("the last save of {name} has failed: its snapshot is out of date")
            }
            Refusal::FailedSave => {
                let is_sure = is_tested("MISCONF") || info.setting("stop-writes-on-bgsave-error").is_some();
                let unless =
                    if is_sure { "" } else { ", unless stop-writes-on-bgsave-error is no or save is empty" };
                format!("the last save of {name} has failed, so it refuses writes (MISCONF){unless}")
            }
            Refusal::FailedAppend if !refuses => format!("{name} cannot write its append-only file"),
            Refusal::FailedAppend => {
                format!("{name} cannot write its append-only file, so it refuses writes (MISCONF)")
            }
            Refusal::Memory => match Memory::of(info) {
                Some(memory)
                    if is_tested("accepted") || (memory.used < memory.limit && !is_tested("OOM")) =>
                {
                    format!(
                        "{name} uses {} and can evict no key: it is about to refuse writes, or does so at times (OOM)",
                        memory.text()
                    )
                }
                Some(memory) => {
                    format!("{name} uses {} and can evict no key, so it refuses writes (OOM)", memory.text())
                }
                None => format!("{name} has reached its maxmemory, so it refuses writes (OOM)"),
            },
            Refusal::TooFewReplicas => format!(
                "{name} has {} in sync, fewer than min-replicas-to-write, so it refuses writes (NOREPLICAS)",
                counted(info.number("min_slaves_good_slaves").unwrap_or(0) as usize, "replica")
            ),
            Refusal::Paused if self.is_shutting_down() => {
                format!(
                    "{name} holds back all writes: it is shutting down, and waits for its replicas to catch up"
                )
            }
            Refusal::Paused => {
                format!(
                    "{name} holds back all writes: CLIENT PAUSE, a failover or a shutdown has paused them, or it has stalled"
                )
            }
            Refusal::Loading => {
                format!("{name} is loading its data, and refuses commands until then (LOADING)")
            }
        }
    }

    /// `at_each` gives the lines that send a command to the nodes.
    fn remedy(&self, reason: Refusal, at_each: &dyn Fn(&str) -> Vec<String>) -> Vec<Instruction> {
        let mut instructions = Vec::new();
        if matches!(reason, Refusal::FailedSave | Refusal::FailedAppend) {
            instructions.push(Instruction::danger(&format!(
                "a restart of {} before its data is on disk loses all writes since the last good save, \
                 and a master's replicas then drop them too. On a full disk, a node may also exit by itself when it \
                 must save its nodes.conf.",
                self.name
            )));
        }
        let (text, commands) = self.step_against(reason);
        let commands = commands.iter().flat_map(|command| at_each(command)).collect();
        instructions.push(Instruction::with_commands(text, commands));
        instructions
    }

    /// What the user can do about a refusal, and the commands for that.
    fn step_against(&self, reason: Refusal) -> (String, &'static [&'static str]) {
        let name = self.name;
        match reason {
            Refusal::FailedSave => (
                format!(
                    "The log of {name} has the cause: usually a full disk, a folder that it may not write to, or \
                     no memory for a fork. Remove that, and save again. The status must then be ok. If that takes too long, \
                     `CONFIG SET stop-writes-on-bgsave-error no` lets writes go on unsaved."
                ),
                &["BGSAVE", "INFO persistence | grep -e rdb_bgsave_in_progress -e rdb_last_bgsave_status"],
            ),
            Refusal::FailedAppend => (
                format!(
                    "Make room on the disk of {name}, or remove the other cause that its log names. It retries by \
                     itself, and the status must then be ok."
                ),
                &["INFO persistence | grep aof_last_write_status"],
            ),
            Refusal::Memory if self.has_large_buffers() => (
                format!(
                    "The buffers of clients take over a quarter of the memory of {name}. Find those with a large tot-mem, \
                     and end them with CLIENT KILL ID, which drops their unread replies. Or raise maxmemory."
                ),
                &["CLIENT LIST"],
            ),
            Refusal::Memory => (
                format!(
                    "Raise the maxmemory of {name} and its replicas, if their hosts have the memory. Otherwise delete \
                     keys that you do not need, or add a shard. An eviction policy would also end the errors, but by \
                     deleting keys."
                ),
                &["CONFIG SET maxmemory NEW-LIMIT"],
            ),
            Refusal::TooFewReplicas => (
                format!(
                    "Give {name} enough replicas with a working link and little lag; this command lists them. Lowering \
                     min-replicas-to-write would also end the errors, but a failure of {name} could then lose more writes."
                ),
                &["INFO replication"],
            ),
            Refusal::Paused if self.is_shutting_down() => (
                format!(
                    "{name} exits as soon as its replicas have caught up, or at its shutdown-timeout without them. To \
                     keep it running, cancel the shutdown."
                ),
                &["SHUTDOWN ABORT"],
            ),
            Refusal::Paused => (
                format!(
                    "Unless a failover, a shutdown or a backup of {name} is still running, end the pause."
                ),
                &["CLIENT UNPAUSE"],
            ),
            Refusal::Loading => (
                format!(
                    "Wait until {name} has loaded its data, and collect again. A restart would begin the load anew."
                ),
                &["INFO persistence | grep loading"],
            ),
        }
    }
}
