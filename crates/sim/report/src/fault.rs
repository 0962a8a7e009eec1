//! The sentences for faults, with the words of the timeline.

use rcsim_observe::summary::Names;
use rcsim_observe::{ActionKind, ActionSubject, FaultExecution, FaultLedger, Intervention, Summary};
use rcsim_protocol::passwords::without_passwords;
use rcsim_protocol::phrases::enumerated;

use crate::sentence::{Interest, Sentence, Symbol, WhyKind, say};

/// Maximum length of a command line in a story, in characters.
const LONGEST_COMMAND: usize = 60;

/// The start of a fault: its targets, and its id in the ledger.
pub(crate) fn started(ledger: Option<&FaultLedger>, number: u32, names: &Names) -> Sentence {
    let Some((ledger, kind)) = ledger.and_then(|ledger| Some((ledger, ledger.kind?))) else {
        return say(Symbol::Fault, Interest::Story, "", format!("fault number {number} begins"), "");
    };
    let current = names.now_ns.and_then(|now_ns| ledger.execution_at(now_ns));
    let execution = current.map_or_else(|| ledger.overall(), FaultExecution::clone);
    let targets = &execution.targets[..];
    if let Some(rest) = of_request_fault(ledger, kind, &execution) {
        return say(Symbol::Fault, Interest::Story, "", rest, named(ledger)).giving(WhyKind::Fault);
    }
    let list = execution.labels().join(" ");
    let (verb, rest) = kind.story();
    let (verb, rest) = match (kind, &ledger.says) {
        _ if ledger.hits_child => ("loses", "its forked child (kill -9)".to_owned()),
        (ActionKind::Command, None) => (verb, "a command from the operator".to_owned()),
        (ActionKind::LoseWrite, _) => {
            (verb, "killed after it has replied, and before it has replicated".to_owned())
        }
        (ActionKind::Partition, _) => (verb, format!("{rest} between {}", sides(&execution.sides))),
        (_, Some(line)) if is_program(ledger) => (verb, beginning(line)),
        (_, Some(messages)) if verb.is_empty() => (verb, format!("{rest} for {messages}: {list}")),
        (_, None) if verb.is_empty() => (verb, format!("{rest}: {list}")),
        (_, Some(details)) => (verb, format!("{rest} {}", without_passwords(details))),
        (_, None) => (verb, rest.to_owned()),
    };
    let interest = if kind == ActionKind::Check { Interest::Detail } else { Interest::Story };
    if !verb.is_empty() && targets.is_empty() && !is_program(ledger) {
        let rest =
            format!("nothing happens, because no node matches the target of the {} entry", ledger.word());
        return say(Symbol::Fault, interest, "", rest, named(ledger)).giving(why_kind(Some(ledger)));
    }
    let said = say(Symbol::Fault, interest, verb, rest.trim_end_matches(": "), reason(ledger, kind))
        .giving(why_kind(Some(ledger)));
    if verb.is_empty() { said } else { said.of(targets.to_vec()) }
}

/// The faults that are made for requests, if their targets are not the subject of the sentence.
fn of_request_fault(ledger: &FaultLedger, kind: ActionKind, execution: &FaultExecution) -> Option<String> {
    // A failover that times out has begun like any other, and the nodes record when they give it up.
    let has_begun = kind == ActionKind::Failover && !execution.targets.is_empty();
    if !has_begun && let Some(obstacle) = &execution.obstacle {
        return Some(format!("{} is tried, and given up because {obstacle}", ledger.word()));
    }
    let says = ledger.says.as_deref().unwrap_or_default();
    Some(match (kind, &execution.targets[..]) {
        (ActionKind::LoseReply, [node, host]) => {
            format!("the reply of {node} to {host} is lost, and the connection is reset")
        }
        (ActionKind::ResetConnection, [node, host]) => {
            format!("the connection of {host} to {node} is reset")
        }
        (ActionKind::MoveSlot, [from, to]) => format!("{says} moves from {from} to {to}"),
        (ActionKind::LagReplicas, _) => {
            let sides = execution.sides.iter().filter(|it| !it.is_empty()).map(|it| enumerated(it, "and"));
            format!("replication lags {says} from {}", Vec::from_iter(sides).join(" to "))
        }
        _ => return None,
    })
}

/// Whether the end of an entry is that of its effect. A process that gets SIGTERM usually ends before its grace period,
/// and a promotion stays.
pub(crate) fn lasts_until_its_end(ledger: &FaultLedger) -> bool {
    !matches!(ledger.kind, Some(ActionKind::Stop | ActionKind::LoseWrite | ActionKind::Failover))
}

/// `  [jump 5s, for 6s]`, or nothing.
pub(crate) fn parameters(run: &Summary, number: u32) -> String {
    let is_stop = run.faults[number as usize].kind == Some(ActionKind::Stop);
    let keys = run.circumstances.values.iter().filter_map(|it| it.faults.get(number as usize)).flatten();
    let parts = Vec::from_iter(keys.map(|(key, value)| format!("{key} {value}")));
    if parts.is_empty() || is_stop { String::new() } else { format!("  [{}]", parts.join(", ")) }
}

/// The sides of a partition: `[n1, c1] and [n2, n3]`.
fn sides(sides: &[Vec<String>]) -> String {
    let sides = sides.iter().map(|side| format!("[{}]", side.join(", ")));
    enumerated(&sides.collect::<Vec<_>>(), "and")
}

/// The id of the timeline entry, and whether it changed nothing, for example because the process was already dead.
fn reason(ledger: &FaultLedger, kind: ActionKind) -> String {
    // Other faults may have their effect later, and a host without a process still loses its power.
    let is_about_processes = kind.subject() == ActionSubject::Process && kind != ActionKind::PowerOff;
    let without_effect =
        if is_about_processes && !ledger.fired() { ", but this changed nothing" } else { "" };
    let limit = match ledger.effect.contains_key("ended_at_limit") {
        true => "; rcsim ended it at one of its limits, where a real server would stay busy",
        false => "",
    };
    format!("{}{without_effect}{limit}", named(ledger))
}

/// The beginning of a command line. The report shows all of it above the program's output.
pub fn beginning(says: &str) -> String {
    let says = without_passwords(says);
    match says.char_indices().nth(LONGEST_COMMAND) {
        Some((end, _)) => format!("{}…", says[..end].trim_end()),
        None => says,
    }
}

/// How a line refers to the timeline entry. A program is not called a fault.
fn named(ledger: &FaultLedger) -> String {
    if is_program(ledger) { format!("timeline entry {}", ledger.id) } else { format!("fault {}", ledger.id) }
}

fn why_kind(ledger: Option<&FaultLedger>) -> WhyKind {
    if ledger.is_some_and(is_program) { WhyKind::Program } else { WhyKind::Fault }
}

fn is_program(ledger: &FaultLedger) -> bool {
    ledger.subject() == Some(ActionSubject::Program)
}

/// A program sends a command.
pub(crate) fn asked(ledger: Option<&FaultLedger>, number: u32, names: &Names) -> Sentence {
    let is_meant = |it: &&Intervention| Some(it.at_ns) == names.now_ns && it.node.is_some();
    if let Some((ledger, sent)) = ledger.and_then(|it| Some((it, it.interventions.iter().find(is_meant)?))) {
        let rest = format!("the command {}", beginning(&sent.text));
        return say(
            Symbol::Fault,
            Interest::Story,
            "gets",
            rest,
            format!("sent by {}", ledger.targets().join(" ")),
        );
    }
    by_program(ledger, number, Interest::Trace, "sends", "a command".to_owned())
}

/// A program ended.
pub(crate) fn exited(ledger: Option<&FaultLedger>, number: u32, status: i32) -> Sentence {
    by_program(ledger, number, Interest::Story, "finished", format!("the command with exit status {status}"))
}

fn by_program(
    ledger: Option<&FaultLedger>,
    number: u32,
    interest: Interest,
    verb: &'static str,
    rest: String,
) -> Sentence {
    let why = ledger.map_or_else(|| format!("fault number {number}"), named);
    let said = say(Symbol::Rest, interest, verb, rest, why).giving(why_kind(ledger));
    match ledger {
        Some(ledger) => said.of(ledger.targets()),
        None => said,
    }
}

/// The end of a fault.
pub(crate) fn ended(ledger: Option<&FaultLedger>, number: u32, names: &Names) -> Sentence {
    let ends_now = |execution: &&FaultExecution| names.now_ns.is_none() || execution.end_ns == names.now_ns;
    let has_given_up =
        |ledger: &FaultLedger| ledger.executions.iter().filter(ends_now).any(|it| it.obstacle.is_some());
    let rest = match ledger {
        Some(ledger) if is_program(ledger) => "the program ends".to_owned(),
        Some(ledger) if ledger.kind == Some(ActionKind::Partition) => "the partition ends".to_owned(),
        Some(ledger) if ledger.kind == Some(ActionKind::MoveSlot) && !has_given_up(ledger) => {
            "the whole slot has moved".to_owned()
        }
        Some(ledger) if ledger.kind.is_some_and(ActionKind::is_fault) => {
            format!("the {} fault ends", ledger.word())
        }
        Some(ledger) => format!("the {} step ends", ledger.word()),
        None => format!("fault number {number} ends"),
    };
    let why = ledger.map(named).unwrap_or_default();
    // The end of a program has its own record with the exit status, and so has each process that was told to stop.
    let is_told = ledger.is_some_and(|ledger| is_program(ledger) || !lasts_until_its_end(ledger));
    let interest = if is_told { Interest::Trace } else { Interest::Story };
    say(Symbol::Fault, interest, "", rest, why).giving(why_kind(ledger))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::example;

    #[test]
    fn each_side_of_a_partition_is_a_list() {
        let side = |names: &str| Vec::from_iter(names.split(' ').map(str::to_owned));
        assert_eq!(sides(&["n1 c1", "n2", "n3"].map(side)), "[n1, c1], [n2] and [n3]");
    }

    #[test]
    fn a_fault_without_a_target_strikes_nobody() {
        let mut crash = example::faults().remove(0);
        crash.executions[0].targets = Default::default();
        let said = started(Some(&crash), 0, &Names::default());
        assert!(said.verb.is_empty() && said.rest.starts_with("nothing happens"), "{}", said.rest);
    }

    #[test]
    fn killing_a_dead_process_has_no_effect() {
        let mut crash = example::faults().remove(0);
        assert_eq!(started(Some(&crash), 0, &Names::default()).why, "fault crash-1");
        crash.effect.clear();
        assert_eq!(
            started(Some(&crash), 0, &Names::default()).why,
            "fault crash-1, but this changed nothing"
        );
    }
}
