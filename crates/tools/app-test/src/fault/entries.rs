//! Writes a fault as timeline entries, and recognises it in those of a saved finding.

use rcsim_scenario::{
    Action, ActionKind, Address, DiskContents, Entry, FailoverOption, Plan, Readiness, ReadyState,
    RequestFilter, RequestMoment, Rollout, RolloutAddress, RolloutOrder, Scenario, Session, Span, Target,
    When,
};

use super::Fault;

const SECOND: Span = Span::from_secs(1);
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

/// The request at which a fault acts.
#[derive(Clone, Debug)]
pub(crate) struct RequestTrigger {
    pub(crate) filter: RequestFilter,
    /// Its number among the requests that match the filter, from 1.
    pub(crate) nth: u32,
}

impl RequestTrigger {
    /// The time of an entry that acts at this request.
    pub(crate) fn when(&self) -> When {
        self.filter.clone().trigger(self.nth)
    }
}

/// One thing that a fault does at its request. A step may become several entries.
enum Step {
    Once(Action),
    /// An action that is undone after this time.
    For(Action, Span),
    /// An action that ends the fault, this long after the request.
    End(Action, Span),
    Rollout(Box<Rollout>),
}

impl Fault {
    /// Appends its entries to a timeline. With `must_fire`, a run in which they have no effect is inconclusive.
    pub(crate) fn add_to(
        self,
        scenario: &mut Scenario,
        trigger: &RequestTrigger,
        dose: &Dose,
        must_fire: bool,
    ) {
        for step in self.steps(dose) {
            let id = next_id(scenario, self.word());
            let entry = |when, action| Entry { must_fire, ..Entry::new(id, when, action) };
            let entries = match step {
                Step::Once(action) => vec![entry(trigger.when(), action)],
                Step::For(action, length) => entry(trigger.when(), action).lasting(length),
                Step::End(action, delay) => {
                    let when =
                        When::OnRequest { request: trigger.filter.clone(), nth: trigger.nth, after: delay };
                    // The program may pass before the fault ends.
                    vec![Entry { must_fire: false, ..entry(when, action) }]
                }
                Step::Rollout(rollout) => {
                    let members = scenario.cluster.members();
                    let nodes = members.iter().map(|member| member.name.clone()).collect();
                    rollout.steps(&entry(trigger.when(), Action::Check(Vec::new())), nodes, &members)
                }
            };
            scenario.timeline.extend(entries);
        }
    }

    fn steps(self, dose: &Dose) -> Vec<Step> {
        let failover = |option| Step::Once(Action::Failover { who: Target::It, option });
        let move_slot = |is_half, stop| Step::Once(Action::MoveSlot { is_set: true, is_half, stop });
        let crash = Action::Crash(Target::It);
        match self {
            Fault::ReplyLost => vec![Step::Once(Action::LoseReply(true))],
            Fault::WriteLost => vec![Step::Once(Action::LoseWrite { is_set: true, away: Some(SECOND) })],
            Fault::Reset | Fault::SubscriberReset => vec![Step::Once(Action::ResetConnection(true))],
            // Unlike TAKEOVER, FORCE leaves the replica the time to receive the earlier writes.
            Fault::BriefCrash => vec![Step::For(crash, SECOND), failover(FailoverOption::Force)],
            Fault::Restart => {
                vec![Step::For(Action::Stop { who: Target::It, grace: Span::from_secs(10) }, SECOND)]
            }
            Fault::Crash => vec![Step::For(crash, dose.length)],
            Fault::CrashForGood => vec![Step::Once(crash)],
            Fault::Freeze => vec![pause(Target::It, dose.length)],
            Fault::Silence => vec![Step::Once(Action::PowerOff(Target::It))],
            Fault::Failover => vec![failover(FailoverOption::Manual)],
            Fault::SlotHalfMoved => vec![move_slot(true, Some(Span::from_millis(200)))],
            Fault::SlotMoved => vec![move_slot(false, None)],
            Fault::ReplicaLags => {
                let length = Some(Span::from_secs(2));
                vec![Step::Once(Action::LagReplicas { who: Target::It, by: SECOND, length })]
            }
            Fault::Killed => vec![Step::For(Action::Crash(Target::Sender), SECOND)],
            Fault::PausedAfter | Fault::PausedBefore => vec![pause(Target::Sender, dose.length)],
            Fault::MessageMissed => vec![Step::Once(session(Target::All, &[DROP_SUBSCRIBERS]))],
            Fault::MemoryFull => full_memory(dose),
            Fault::ReplicaLoading => loading_replica(dose),
            Fault::NewAddresses => vec![pause(Target::Sender, dose.length), move_all_nodes()],
        }
    }

    /// The faults that a timeline consists of, each with the entry that starts it.
    pub(crate) fn all_in(plan: &Plan) -> Vec<(Fault, &Entry)> {
        let triggered = plan.iter().filter(|entry| entry.when.request().is_some());
        triggered.filter_map(|entry| Some((Fault::started_by(entry, plan)?, entry))).collect()
    }

    /// `None` for an entry that only supports another one, or that no search writes.
    fn started_by(entry: &Entry, plan: &Plan) -> Option<Fault> {
        let (filter, _) = entry.when.request()?;
        let is_after = filter.moment_for(entry.kind()) == RequestMoment::After;
        match &entry.action {
            Action::Crash(Target::It) if plan.iter().any(is_forced_failover) => Some(Fault::BriefCrash),
            Action::Crash(Target::It) if plan.iter().any(|it| it.kind() == ActionKind::Restart) => {
                Some(Fault::Crash)
            }
            Action::Crash(Target::It) => Some(Fault::CrashForGood),
            Action::Crash(Target::Terminal(_) | Target::Sender) => Some(Fault::Killed),
            Action::Stop { who: Target::It, .. } => Some(Fault::Restart),
            Action::PowerOff(Target::It) => Some(Fault::Silence),
            Action::Pause { who: Target::It, .. } => Some(Fault::Freeze),
            Action::Pause { who: Target::Terminal(_) | Target::Sender, .. } => {
                Some(Fault::of_pause(plan, is_after))
            }
            Action::LoseReply(_) => Some(Fault::ReplyLost),
            Action::LoseWrite { .. } => Some(Fault::WriteLost),
            Action::ResetConnection(_) if is_after => Some(Fault::SubscriberReset),
            Action::ResetConnection(_) => Some(Fault::Reset),
            Action::MoveSlot { is_half: true, .. } => Some(Fault::SlotHalfMoved),
            Action::MoveSlot { .. } => Some(Fault::SlotMoved),
            Action::Failover { option: FailoverOption::Manual, .. } => Some(Fault::Failover),
            Action::LagReplicas { .. } => Some(Fault::ReplicaLags),
            Action::Session(session) if session.lines == [FILL_MEMORY] => Some(Fault::MemoryFull),
            Action::Session(session) if session.lines == [DROP_SUBSCRIBERS] => Some(Fault::MessageMissed),
            _ => None,
        }
    }

    /// Two faults pause the application only so that they are in place before its request leaves.
    fn of_pause(plan: &Plan, is_after: bool) -> Fault {
        let moves_node = |it: &Entry| matches!(it.action, Action::Restart { address: Address::New, .. });
        let drops_replicas = |it: &Entry| match &it.action {
            Action::Session(session) => session.lines.iter().any(|line| line == DROP_REPLICAS),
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

/// The ID for the next entry of a timeline. Only people read its first word.
pub(crate) fn next_id(scenario: &Scenario, word: &str) -> String {
    format!("{word}-{}", scenario.timeline.len())
}

fn is_forced_failover(entry: &Entry) -> bool {
    let Action::Failover { option, .. } = &entry.action else { return false };
    *option != FailoverOption::Manual
}

fn pause(who: Target, length: Span) -> Step {
    Step::Once(Action::Pause { who, length: Some(length) })
}

fn session(node: Target, commands: &[&str]) -> Action {
    let lines = commands.iter().map(ToString::to_string).collect();
    Action::Session(Session::new(node, "rcsim", lines))
}

fn full_memory(dose: &Dose) -> Vec<Step> {
    let restore = format!("CONFIG SET maxmemory {}", dose.maxmemory);
    vec![
        Step::Once(session(Target::It, &[FILL_MEMORY])),
        Step::End(session(Target::It, &[&restore]), Span::from_secs(2)),
    ]
}

/// Restarts one node after the other at a new address.
fn move_all_nodes() -> Step {
    Step::Rollout(Box::new(Rollout {
        nodes: Target::All,
        order: RolloutOrder::FailoverFirst,
        pre_stop: None,
        grace: Span::from_secs(30),
        away: Span::ZERO,
        disk: DiskContents::Kept,
        address: RolloutAddress::New,
        version: None,
        settings: Vec::new(),
        ready: Readiness::State(ReadyState::Synced),
        min_ready: Span::ZERO,
    }))
}

/// A full sync leaves the replica's client connections open, which a restart would not.
fn loading_replica(dose: &Dose) -> Vec<Step> {
    let slow_load = format!("CONFIG SET key-load-delay {}", dose.key_load_us);
    let overrun = format!("EVAL \"{OVERRUN_BACKLOG}\" 1 {}", dose.spare_key);
    let master = Target::MasterOfNode(Box::new(Target::It));
    vec![
        pause(Target::Sender, Span::from_millis(300)),
        Step::Once(session(Target::It, &[&slow_load])),
        Step::Once(session(master, &[PREPARE_FULL_SYNC, DROP_REPLICAS, &overrun])),
    ]
}

#[cfg(test)]
impl RequestTrigger {
    /// The first GET, at the moment that this fault needs.
    pub(crate) fn first_get(fault: Fault) -> RequestTrigger {
        let mut filter = RequestFilter::default();
        "GET".clone_into(&mut filter.command);
        filter.moment = Some(fault.moment());
        RequestTrigger { filter, nth: 1 }
    }
}

#[cfg(test)]
mod tests {
    use rcsim_scenario::Vocabulary;

    use super::*;

    fn scenario_with(fault: Fault) -> Scenario {
        let dose = Dose { length: Span::from_secs(8), spare_key: "spare".to_owned(), ..Dose::default() };
        let mut scenario = Scenario::named("x");
        fault.add_to(&mut scenario, &RequestTrigger::first_get(fault), &dose, true);
        scenario
    }

    #[test]
    fn each_fault_is_recognised_in_its_entries() {
        for fault in Fault::ALL {
            let plan = Plan::of(&scenario_with(fault));
            let found = Vec::from_iter(Fault::all_in(&plan).into_iter().map(|(fault, _)| fault));
            assert_eq!(found, [fault]);
        }
    }

    #[test]
    fn the_saved_entries_of_each_fault_are_valid_and_are_read_back_unchanged() {
        for fault in Fault::ALL {
            let scenario = scenario_with(fault);
            let read = rcsim_scenario::parse(&scenario.to_json(), "x", &Vocabulary::default());
            assert_eq!(read.unwrap_or_else(|errors| panic!("{errors}")).timeline, scenario.timeline);
        }
    }
}
