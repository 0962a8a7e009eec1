//! The answer as text: the nodes, what the logs state, what is inferred from them, and what they leave open.

use rcsim_protocol::SharedSort;
use rcsim_report::table::{Align, table};

use crate::fault::{Certainty, Fault, FaultKind};
use crate::incident::LoggedIncident;
use crate::inference::IncidentExplanation;
use crate::losses::LoggedLoss;
use crate::reading::time::{clock, day, written, zone_name};
use crate::stated::StatedEvent;

/// Clocks that differ by less are the same.
const SAME_CLOCK_MS: i64 = 300;
/// A part of the answer shows this many entries at its beginning, and as many at its end.
const SHOWN: usize = 60;
/// More nodes without a log are counted, not listed.
const MOST_STRANGERS: usize = 6;
/// The indent of the lines below an entry.
const BELOW: &str = "                ";

/// The time of an entry, and its lines without that time.
type Entry = (i64, String);

/// The answer, with a line feed after every line. `assumed` is what the scenario had to assume.
pub fn report(incident: &LoggedIncident, explanation: &IncidentExplanation, assumed: &[String]) -> String {
    let mut text = head(incident, explanation);
    // That a node did not answer is stated by its FAIL, and the cause is an open question.
    let faults = explanation.faults.iter().filter(|fault| fault.kind != FaultKind::Unreachable);
    let (said, inferred): (Vec<&Fault>, Vec<&Fault>) =
        faults.partition(|fault| fault.certainty == Certainty::Said);
    let of_faults =
        |faults: &[&Fault]| -> Vec<Entry> { faults.iter().map(|fault| of_fault(incident, fault)).collect() };
    let mut stated = of_faults(&said);
    stated.extend(explanation.events.iter().map(|event| of_event(incident, event)));
    stated.shared_sort_by_key(|(at_ms, _)| *at_ms);
    text += &part(incident, "what the logs state", &stated);
    text += &part(incident, "what rcsim infers from them", &of_faults(&inferred));
    let losses: Vec<Entry> = explanation.losses.iter().map(of_loss).collect();
    text += &part(incident, "data that may be lost", &losses);
    let has_unknown = incident
        .members
        .iter()
        .flat_map(|member| &member.log)
        .any(|log| log.unknown_warnings.count + log.timeless.count > 0);
    if explanation.first_trouble_ms().is_none() && losses.is_empty() && !has_unknown {
        text += "\nrcsim recognises no fault in these lines; that does not prove that there was none\n";
    }
    for (title, items) in
        [("what rcsim cannot tell", &explanation.open_questions[..]), ("assumed for the scenario", assumed)]
    {
        if !items.is_empty() {
            text += &format!("\n{title}\n");
            text.extend(items.iter().map(|item| format!("  * {item}\n")));
        }
    }
    text
}

fn head(incident: &LoggedIncident, explanation: &IncidentExplanation) -> String {
    let (first_ms, last_ms) = incident.span_ms();
    let timeout = match explanation.is_timeout_known {
        true if explanation.is_timeout_given => format!(", node timeout {}ms", explanation.timeout_ms),
        true => format!(", node timeout perhaps {}ms", explanation.timeout_ms),
        false => String::new(),
    };
    let logs = incident.members.iter().filter(|member| member.log.is_some()).count();
    let may_be_fewer =
        incident.members.iter().flat_map(|member| &member.log).any(|log| !log.may_be.is_empty());
    let count = if may_be_fewer { format!("at most {logs}") } else { logs.to_string() };
    let mut text = format!(
        "{}, {}{timeout}, from {} to {}\n",
        if logs == 1 { "the log of 1 node".to_owned() } else { format!("the logs of {count} nodes") },
        incident.version().unwrap_or("version unknown"),
        written(first_ms),
        written(last_ms)
    );
    let strangers = incident.members.len() - logs;
    let listed = if strangers > MOST_STRANGERS { logs } else { incident.members.len() };
    let at_ms = explanation.first_trouble_ms().map_or(i64::MAX, |at_ms| at_ms - 1);
    let rows: Vec<Vec<String>> = (0..listed).map(|index| node(incident, index, at_ms)).collect();
    text.extend(table(&rows, &[Align::Left; 4]).iter().map(|line| format!("  {line}\n")));
    if strangers > MOST_STRANGERS {
        text += &format!("  and {strangers} more nodes that these logs mention\n");
    }
    text
}

/// The row of a node, with its role at a time and at the end.
fn node(incident: &LoggedIncident, index: usize, at_ms: i64) -> Vec<String> {
    let member = &incident.members[index];
    let at_ms = member.once_set_up(at_ms);
    let first = incident.is_master(index, at_ms);
    let last = incident.is_master(index, i64::MAX);
    let is_guessed = incident.is_role_guessed(index);
    let mut role = match (first, incident.master_of(index, at_ms)) {
        (Some(false), Some(master)) if !is_guessed && incident.is_master_guessed(index, at_ms) => {
            format!("replica, perhaps of {}", incident.members[master].name)
        }
        (Some(false), Some(master)) => format!("replica of {}", incident.members[master].name),
        (Some(false), None) => "replica".to_owned(),
        (Some(true), _) => "master".to_owned(),
        (None, _) => "role unknown".to_owned(),
    };
    if first.is_none() && last.is_some() {
        role = if last == Some(true) { "master at the end" } else { "replica at the end" }.to_owned();
    } else if first != last {
        role += if last == Some(true) { ", later master" } else { ", later replica" };
    }
    if is_guessed {
        role.insert_str(0, "role unknown; perhaps ");
    }
    let log = member.log.as_ref().map_or("no log; mentioned by other nodes", |log| log.name.as_str());
    let ahead_ms = member.clock.ahead_ms;
    let direction = if ahead_ms > 0 { "ahead" } else { "behind" };
    let ahead = ahead_ms.abs();
    let clock = match ahead {
        ..=SAME_CLOCK_MS => match member.log.as_ref().and_then(|log| log.zone) {
            Some(zone) if zone.is_converted => {
                format!("its times are converted to {}", zone_name(zone.offset_ms))
            }
            _ => String::new(),
        },
        _ => format!(
            "its clock seems {}.{:03}s {direction}; the times below are corrected",
            ahead / 1000,
            ahead % 1000
        ),
    };
    vec![member.name.clone(), role, log.to_owned(), clock]
}

/// Entries under a title, with a line for each day if the logs have several.
fn part(incident: &LoggedIncident, title: &str, entries: &[Entry]) -> String {
    if entries.is_empty() {
        return String::new();
    }
    let (first_ms, last_ms) = incident.span_ms();
    let mut today = if day(first_ms) == day(last_ms) { day(first_ms) } else { String::new() };
    let mut text = format!("\n{title}\n");
    let hidden = SHOWN..entries.len().saturating_sub(SHOWN);
    for (index, (at_ms, lines)) in entries.iter().enumerate() {
        if !hidden.contains(&index) {
            if today != day(*at_ms) {
                today = day(*at_ms);
                text += &format!("  {today}\n");
            }
            text += &format!("  {}  {lines}", clock(*at_ms));
        } else if index == SHOWN {
            text += &format!(
                "  … {} more (narrow the time with --from and --to; --format json lists all)\n",
                hidden.len()
            );
        }
    }
    text
}

/// A later time, with its day if that is another one.
fn later(at_ms: i64, later_ms: i64) -> String {
    if day(at_ms) == day(later_ms) { clock(later_ms) } else { written(later_ms) }
}

fn of_event(incident: &LoggedIncident, event: &StatedEvent) -> Entry {
    let mut text = event.text(incident);
    if event.count > 1 {
        text += &format!(" ({} times, last at {})", event.count, later(event.at_ms, event.last_ms));
    } else if event.nodes.len() > 1 && event.last_ms > event.at_ms {
        text += &format!(" (the last of them at {})", later(event.at_ms, event.last_ms));
    }
    if !event.help.is_empty() {
        text += &format!("\n{BELOW}{}", event.help);
    }
    (event.at_ms, text + "\n")
}

fn of_loss(loss: &LoggedLoss) -> Entry {
    let mut text = format!("{} ({})\n", loss.text, loss.certainty.word());
    text.extend(loss.because.iter().map(|because| format!("{BELOW}evidence: {because}\n")));
    text += &format!("{BELOW}{}\n", loss.help);
    (loss.at_ms, text)
}

fn of_fault(incident: &LoggedIncident, fault: &Fault) -> Entry {
    let until = match fault.until_ms {
        Some(until_ms) if until_ms > fault.at_ms => format!(", until {}", later(fault.at_ms, until_ms)),
        None if fault.kind.is_lasting() => "; no recovery is logged".to_owned(),
        _ => String::new(),
    };
    let doubt = match (fault.certainty, fault.within_ms) {
        (Certainty::Said, _) => String::new(),
        (certainty, ..=100) => format!(" ({})", certainty.word()),
        (certainty, ms) => {
            format!(" ({}; the time may be off by {}.{}s)", certainty.word(), ms / 1000, ms % 1000 / 100)
        }
    };
    let mut text = format!("{}{until}{doubt}\n", fault.text(incident));
    text.extend(fault.because.iter().map(|because| format!("{BELOW}evidence: {because}\n")));
    if !fault.or.is_empty() {
        text += &format!("{BELOW}also possible: {}\n", fault.or.join("; or "));
    }
    (fault.at_ms, text)
}
