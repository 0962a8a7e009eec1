//! Writes a fault as timeline entries, and recognises it in those of a saved finding.

use rcsim_scenario::{
    Action, ActionKind, Address, Extension, FailoverOption, Plan, PlannedAction, PlannedEntry, RequestMoment,
    Scenario, Span, Target, Vocabulary,
};
use serde_json::{Value, json};

use super::Fault;

const FILL_MEMORY: &str = "CONFIG SET maxmemory 1";
const DROP_SUBSCRIBERS: &str = "CLIENT KILL TYPE pubsub";
const DROP_REPLICAS: &str = "CLIENT KILL TYPE replica";
/// A backlog this small is overrun by [`OVERRUN_BACKLOG`], and a sync from disk starts without a delay.
const PREPARE_FULL_SYNC: &str = "CONFIG SET repl-backlog-size 16384 repl-diskless-sync no";
const OVERRUN_BACKLOG: &str =
    "for _ = 1, 8 do redis.call('SET', KEYS[1], string.rep('x', 20000)) end redis.call('DEL', KEYS[1])";

/// The figures that a fault needs. Each fault uses only its own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Dose {
    /// The length of an outage or a pause, or of the work that a restarted application does again.
    pub(crate) length: Span,
    /// The `maxmemory` that the node gets back.
    pub(crate) maxmemory: u64,
    /// The time for which the replica loads each key, in µs.
    pub(crate) key_load_us: u64,
    /// A key in the replica's shard that the application does not use.
    pub(crate) spare_key: String,
}

impl Fault {
    /// Its entries, without their `when`.
    pub(crate) fn entries(self, dose: &Dose) -> Vec<Value> {
        let length = dose.length.to_string();
        match self {
            Fault::ReplyLost => vec![json!({ "lose-reply": true })],
            Fault::WriteLost => vec![json!({ "lose-write": true, "for": "1s" })],
            Fault::Reset | Fault::SubscriberReset => vec![json!({ "reset-connection": true })],
            // Unlike TAKEOVER, FORCE leaves the replica the time to receive the earlier writes.
            Fault::BriefCrash => {
                vec![json!({ "crash": "it", "for": "1s" }), json!({ "failover": "it", "mode": "force" })]
            }
            Fault::Restart => vec![json!({ "stop": "it", "for": "1s" })],
            Fault::Crash => vec![json!({ "crash": "it", "for": length })],
            Fault::CrashForGood => vec![json!({ "crash": "it" })],
            Fault::Freeze => vec![json!({ "pause": "it", "for": length })],
            Fault::Silence => vec![json!({ "power-off": "it" })],
            Fault::Failover => vec![json!({ "failover": "it" })],
            Fault::SlotHalfMoved => vec![json!({ "move-slot": true, "half": true, "for": "200ms" })],
            Fault::SlotMoved => vec![json!({ "move-slot": true })],
            Fault::ReplicaLags => vec![json!({ "lag-replicas": "it", "by": "1s", "for": "2s" })],
            Fault::Killed => vec![json!({ "crash": "host-of:it", "for": "1s" })],
            Fault::PausedAfter | Fault::PausedBefore => vec![json!({ "pause": "host-of:it", "for": length })],
            Fault::MessageMissed => vec![session("all", &[DROP_SUBSCRIBERS])],
            Fault::MemoryFull => full_memory(dose),
            Fault::ReplicaLoading => loading_replica(dose),
            Fault::NewAddresses => vec![
                json!({ "pause": "host-of:it", "for": length }),
                json!({
                    "rollout": "all", "order": "failover-first", "away": "0s", "address": "new", "ready": "synced",
                }),
            ],
        }
    }

    /// The faults that a timeline consists of, each with the entry that starts it.
    pub(crate) fn all_in(plan: &Plan) -> Vec<(Fault, &PlannedEntry)> {
        let triggered = plan.iter().filter(|entry| entry.request.is_some());
        triggered.filter_map(|entry| Some((Fault::started_by(entry, plan)?, entry))).collect()
    }

    /// `None` for an entry that only supports another one, or that no search writes.
    fn started_by(entry: &PlannedEntry, plan: &Plan) -> Option<Fault> {
        let (filter, _) = entry.request.as_ref()?;
        let is_after = filter.moment_for(entry.kind) == RequestMoment::After;
        let action = match &entry.action {
            PlannedAction::Extension(extension) => return Fault::of_extension(extension, is_after),
            PlannedAction::Basic(action) => action,
        };
        match action {
            Action::Crash(Target::It) if plan.iter().any(is_forced_failover) => Some(Fault::BriefCrash),
            Action::Crash(Target::It) if plan.iter().any(|it| it.kind == ActionKind::Restart) => {
                Some(Fault::Crash)
            }
            Action::Crash(Target::It) => Some(Fault::CrashForGood),
            Action::Crash(Target::Terminal(_)) => Some(Fault::Killed),
            Action::Stop { who: Target::It, .. } => Some(Fault::Restart),
            Action::PowerOff(Target::It) => Some(Fault::Silence),
            Action::Pause { who: Target::It, .. } => Some(Fault::Freeze),
            Action::Pause { who: Target::Terminal(_), .. } => Some(Fault::of_pause(plan, is_after)),
            _ => None,
        }
    }

    fn of_extension(extension: &Extension, is_after: bool) -> Option<Fault> {
        match extension {
            Extension::LoseReply(_) => Some(Fault::ReplyLost),
            Extension::LoseWrite { .. } => Some(Fault::WriteLost),
            Extension::ResetConnection(_) if is_after => Some(Fault::SubscriberReset),
            Extension::ResetConnection(_) => Some(Fault::Reset),
            Extension::MoveSlot { is_half: true, .. } => Some(Fault::SlotHalfMoved),
            Extension::MoveSlot { .. } => Some(Fault::SlotMoved),
            Extension::Failover { option: FailoverOption::Manual, .. } => Some(Fault::Failover),
            Extension::LagReplicas { .. } => Some(Fault::ReplicaLags),
            Extension::Session(session) if session.lines == [FILL_MEMORY] => Some(Fault::MemoryFull),
            Extension::Session(session) if session.lines == [DROP_SUBSCRIBERS] => Some(Fault::MessageMissed),
            _ => None,
        }
    }

    /// Two faults pause the application only so that they are in place before its request leaves.
    fn of_pause(plan: &Plan, is_after: bool) -> Fault {
        let moves_node =
            |it: &PlannedEntry| matches!(it.basic(), Some(Action::Restart { address: Address::New, .. }));
        let drops_replicas = |it: &PlannedEntry| match &it.action {
            PlannedAction::Extension(Extension::Session(session)) => {
                session.lines.iter().any(|line| line == DROP_REPLICAS)
            }
            _ => false,
        };
        if plan.iter().any(moves_node) {
            Fault::NewAddresses
        } else if plan.iter().any(drops_replicas) {
            Fault::ReplicaLoading
        } else if is_after {
            Fault::PausedAfter
        } else {
            Fault::PausedBefore
        }
    }
}

/// Adds an entry whose ID begins with `word`; `None` if it is invalid.
pub(crate) fn append_entry(scenario: &mut Scenario, word: &str, mut entry: Value) -> Option<()> {
    entry["id"] = format!("{word}-{}", scenario.timeline.len()).into();
    // The user's own timeline cannot be read without the vocabulary of the runner, so it stays out.
    let mut reader = Scenario::named("any");
    if entry.get("rollout").is_some() {
        reader.cluster = scenario.cluster.clone();
    }
    scenario.hosts().iter().for_each(|host| reader.add_host(host));
    let added = reader.addition_at(Span::ZERO, entry, &Vocabulary::default()).ok()?;
    scenario.timeline.extend(added.entries);
    Some(())
}

fn is_forced_failover(entry: &PlannedEntry) -> bool {
    let PlannedAction::Extension(Extension::Failover { option, .. }) = &entry.action else { return false };
    *option != FailoverOption::Manual
}

fn session(node: &str, commands: &[&str]) -> Value {
    json!({ "session": { "node": node, "name": "rcsim", "commands": commands } })
}

fn full_memory(dose: &Dose) -> Vec<Value> {
    let mut end = session("it", &[&format!("CONFIG SET maxmemory {}", dose.maxmemory)]);
    end["after"] = "2s".into();
    vec![session("it", &[FILL_MEMORY]), end]
}

/// A full sync leaves the replica's client connections open, which a restart would not.
fn loading_replica(dose: &Dose) -> Vec<Value> {
    let slow_load = format!("CONFIG SET key-load-delay {}", dose.key_load_us);
    let overrun = format!("EVAL \"{OVERRUN_BACKLOG}\" 1 {}", dose.spare_key);
    vec![
        json!({ "pause": "host-of:it", "for": "300ms" }),
        session("it", &[&slow_load]),
        session("master-of:it", &[PREPARE_FULL_SYNC, DROP_REPLICAS, &overrun]),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_fault_is_recognised_in_its_entries() {
        let dose = Dose { length: Span::from_secs(8), spare_key: "spare".to_owned(), ..Dose::default() };
        for fault in Fault::ALL {
            let mut scenario = Scenario::named("x");
            for mut entry in fault.entries(&dose) {
                entry["when"] = json!({ "command": "GET", "moment": fault.moment().word() });
                append_entry(&mut scenario, "any", entry).unwrap();
            }
            let plan = Plan::of(&scenario);
            let found = Vec::from_iter(Fault::all_in(&plan).into_iter().map(|(fault, _)| fault));
            assert_eq!(found, [fault]);
        }
    }
}
