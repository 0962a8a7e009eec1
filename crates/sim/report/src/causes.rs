//! The causes of a run's harms, in words and as JSON. Every clause is a record of the run or the result of an experiment.

mod commands;

use rcsim_observe::impact::{Executed, Factor, HarmKind, NeededCommand, Odds, SearchOutcome, TestedHarm};
use rcsim_observe::summary::Millis;
use rcsim_observe::{ActionKind, Event, FindingKind, Record, Summary};
use rcsim_protocol::phrases::{agreeing, counted, counted_with_commas, enumerated, with_commas};
use serde_json::{Value, json};

use crate::answer::AnswerRow;
use crate::ending::slots_or_all;
use crate::narration::{named, narrate};
use crate::paint::Style;
use crate::sentence::Interest;
use crate::time::{millis_json, rounded, second_digits, stamp};

/// The most factors of a cause that are named without details.
const FACTORS_SHOWN: usize = 5;
/// Fewer other seeds with the harm confirm no cause.
const CONFIRMING_HITS: u64 = 3;

/// For each harm that was tested, its cause, how it came about, and how the cause was tested.
pub fn rows(run: &Summary, harms: &[TestedHarm], has_details: bool) -> Vec<AnswerRow> {
    let mut rows = Vec::new();
    let mut untested = 0;
    for (index, harm) in harms.iter().enumerate() {
        let is_open = harm.factors.is_empty()
            && harm.commands.is_empty()
            && matches!(harm.outcome, SearchOutcome::NotTried | SearchOutcome::OutOfBudget);
        if index > 0 && is_open {
            untested += 1;
            continue;
        }
        let topic =
            if harms.len() > 1 { format!("of {}: ", harm_in_words(run, harm)) } else { String::new() };
        let is_repeated = index > 0
            && harm.has_cause()
            && harms[index - 1].has_cause()
            && harms[index - 1].factors == harm.factors
            && is_same(&harms[index - 1].commands, &harm.commands);
        if is_repeated {
            // Two expectations may have missed their aims by the same harm.
            if harm_in_words(run, &harms[index - 1]) != harm_in_words(run, harm) {
                rows.push(AnswerRow::new("cause", Style::Heading, format!("{topic}the same as above")));
            }
            continue;
        }
        let mut own = rows_of_harm(run, harm, has_details);
        if let Some(first) = own.first_mut() {
            first.lines[0].insert_str(0, &topic);
        }
        rows.extend(own);
    }
    if untested > 0 && !rows.is_empty() {
        rows.push(AnswerRow::new(
            "not tested",
            Style::Doubt,
            format!("{}; there may be further causes", counted(untested, "more harm")),
        ));
    }
    rows
}

fn is_same(one: &[NeededCommand], other: &[NeededCommand]) -> bool {
    let key = |it: &NeededCommand| (it.fault, it.interventions[0]);
    one.iter().map(key).eq(other.iter().map(key))
}

/// Adds the commands of controllers to the rows `cause` and `tested`, or puts such rows first if the faults are not known.
fn add_commands(rows: &mut Vec<AnswerRow>, run: &Summary, harm: &TestedHarm) {
    let joined = |words: fn(&Summary, &NeededCommand) -> String| {
        Vec::from_iter(harm.commands.iter().map(|it| words(run, it))).join("; ")
    };
    let clauses = [("tested", joined(commands::test_in_words)), ("cause", joined(commands::in_words))];
    for (label, clause) in clauses.into_iter().filter(|(_, clause)| !clause.is_empty()) {
        match rows.iter_mut().find(|row| row.label == label && harm.has_cause()) {
            Some(row) => row.lines[0] += &format!("; {clause}"),
            None => rows.insert(0, AnswerRow::new(label, Style::Heading, clause)),
        }
    }
}

fn rows_of_harm(run: &Summary, harm: &TestedHarm, has_details: bool) -> Vec<AnswerRow> {
    let row = |label, line: String| Some(AnswerRow::new(label, Style::Heading, line));
    let doubt = |label, line: String| Some(AnswerRow::new(label, Style::Doubt, line));
    let factors = || factors_in_words(run, &harm.factors, has_details);
    let narrowed = |why: String| match harm.factors.iter().filter(|it| it.is_needed()).count() {
        0 if !harm.commands.is_empty() => {
            doubt("not tested", format!("which faults it also needs, because {why}"))
        }
        0 => doubt("not tested", format!("the cause is not known, because {why}")),
        _ => doubt(
            "narrowed",
            format!(
                "{}. That is enough for it, but it is not known which parts are needed, because {why}",
                factors()
            ),
        ),
    };
    let how = if harm.how.is_empty() { None } else { row("how", harm.how.join("; ")) };

    let mut rows = match harm.outcome {
        SearchOutcome::Cause { odds, hits_without } => {
            let line = test_in_words(run, harm, odds, hits_without);
            let tested = if odds.hits < CONFIRMING_HITS { doubt("rare", line) } else { row("tested", line) };
            vec![row("cause", factors()), how, tested]
        }
        SearchOutcome::NoFactor(odds) if !harm.commands.is_empty() => {
            vec![
                how,
                row("faults", format!("it needs none: without them, it happens {}", odds_in_words(odds))),
            ]
        }
        SearchOutcome::NoFactor(odds) if harm.factors.is_empty() => {
            let odds = odds_in_words(odds);
            vec![
                how,
                row(
                    "tested",
                    format!("it needs no fault and no other action: without them, it happens {odds}"),
                ),
            ]
        }
        SearchOutcome::NoFactor(odds) => {
            let odds = odds_in_words(odds);
            vec![how, row("tested", format!("with nothing but what is given below, it happens {odds}"))]
        }
        SearchOutcome::NeverMet => {
            let line = "no fault or action was found to be in the way: the expectation is also missed without them, and with \
                        each choice among them that was tried";
            vec![how, doubt("no cause", line.to_owned())]
        }
        SearchOutcome::Rare(odds) => vec![narrowed(format!("it happens only {}", odds_in_words(odds))), how],
        SearchOutcome::OutOfBudget => vec![narrowed("the budget for experiments ended".to_owned()), how],
        SearchOutcome::NotRepeated => {
            vec![narrowed("it did not happen again in an experiment".to_owned()), how]
        }
        SearchOutcome::NotTried => vec![how],
    };
    rows.extend(given_in_words(run, harm).map(|line| row("given", line)));
    rows.extend(second_way_in_words(run, harm).map(|line| row("second way", line)));
    let mut rows = Vec::from_iter(rows.into_iter().flatten());
    add_commands(&mut rows, run, harm);
    rows
}

/// The entries that every experiment has kept, with the reason.
fn given_in_words(run: &Summary, harm: &TestedHarm) -> Option<String> {
    let clause = |factor: &Factor| match factor {
        Factor::Premise(executions) => {
            Some(format!("{}, which the expected result needs", entry_in_words(run, executions)))
        }
        Factor::RoleChange(executions) => {
            Some(format!("{}, which decides the role of a node", entry_in_words(run, executions)))
        }
        _ => None,
    };
    let clauses = Vec::from_iter(harm.factors.iter().filter_map(clause));
    (!clauses.is_empty()).then(|| format!("each experiment had this too: {}", clauses.join("; ")))
}

/// The parts that it shares with the cause have only their ids.
fn second_way_in_words(run: &Summary, harm: &TestedHarm) -> Option<String> {
    let is_in_cause = |factor: &Factor| match factor.executions() {
        [] => harm.factors.contains(factor),
        executions => harm.factors.iter().any(|it| it.executions() == executions),
    };
    let (shared, own): (Vec<Factor>, Vec<Factor>) = harm.second_way.iter().cloned().partition(is_in_cause);
    let name = |factor: &Factor| match factor {
        Factor::Safeguard(rule) => format!("the missing safeguard {}", rule.name()),
        entry => format!("[{}]", run.faults[entry.executions()[0].fault].id),
    };
    let together = match Vec::from_iter(shared.iter().map(name)) {
        names if names.is_empty() => "even without the cause above".to_owned(),
        names => format!("together with {}", enumerated(&names, "and")),
    };
    (!own.is_empty()).then(|| {
        format!("{together}, this does the same harm in this run: {}", factors_in_words(run, &own, true))
    })
}

/// The harm as a noun phrase.
pub fn harm_in_words(run: &Summary, harm: &TestedHarm) -> String {
    let at = time(run, harm.at_ns);
    match &harm.kind {
        HarmKind::LostWrites { count, owner, .. } => {
            format!(
                "the {} missing on {} at {at}",
                counted_with_commas(*count, "write"),
                run.names.place(*owner)
            )
        }
        HarmKind::LostKeys { count, owner } => {
            format!(
                "the {} missing on {} at {at}",
                counted_with_commas(*count, "key"),
                run.names.place(*owner)
            )
        }
        HarmKind::Outage { slots, from_ns, .. } => {
            format!("the outage of {} from {}", slots_or_all(slots), time(run, *from_ns))
        }
        HarmKind::Event(record) => {
            let node = record.place.map(|it| format!(" on {}", run.names.place(it))).unwrap_or_default();
            format!("the event `{}`{node} at {at}", record.event.name())
        }
        HarmKind::Finding(id)
            if run.findings.iter().any(|it| it.id == *id && it.kind == FindingKind::Expectation) =>
        {
            format!("the missed expectation {id}")
        }
        HarmKind::Finding(id) => format!("the violation of {id}"),
        HarmKind::Other(words) => words.clone(),
    }
}

fn test_in_words(run: &Summary, harm: &TestedHarm, odds: Odds, hits_without: u64) -> String {
    let roles = match harm.masters.len() {
        0 => String::new(),
        count => {
            let master = agreeing(
                count,
                "master (as after an earlier failover",
                "masters (as after earlier failovers",
            );
            format!(", and with {} as {master} of this run)", named(&harm.masters, &run.names))
        }
    };
    let needed = harm.factors.iter().filter(|it| it.is_needed()).count();
    let (only, one) = match needed {
        1 => ("this", "it"),
        _ => ("these", "any one of them"),
    };
    let without = match hits_without {
        _ if odds.hits < CONFIRMING_HITS => {
            "so it also needs a race, and other seeds do not confirm the cause".to_owned()
        }
        0 => format!("without {one}, in none"),
        hits if needed == 1 => format!("without {one}, in {hits}"),
        hits => format!("without {one}, in at most {hits}"),
    };
    format!("with only {only}{roles}, it happens {}; {without}", odds_in_words(odds))
}

fn odds_in_words(Odds { seeds, hits }: Odds) -> String {
    match hits {
        0 => format!("with this seed, and in none of {seeds} others"),
        _ => format!("in {hits} of {seeds} other seeds"),
    }
}

fn factors_in_words(run: &Summary, factors: &[Factor], has_details: bool) -> String {
    let needed = Vec::from_iter(factors.iter().filter(|it| it.is_needed()));
    let defeated = Vec::from_iter(factors.iter().filter(|it| matches!(it, Factor::Defeated(_))));
    let shown = if has_details { needed.len() } else { needed.len().min(FACTORS_SHOWN) };
    let clause = |factor: &&Factor| match factor {
        Factor::Safeguard(rule) => format!("the safeguard {} is switched off", rule.name()),
        Factor::Defeated(executions) => {
            format!("this did not prevent it: {}", entry_in_words(run, executions))
        }
        entry => entry_in_words(run, entry.executions()),
    };
    let mut clauses = Vec::from_iter(needed[..shown].iter().map(clause));
    clauses
        .extend((shown < needed.len()).then(|| format!("and {} more (-v shows them)", needed.len() - shown)));
    clauses.extend(defeated.iter().map(clause));
    clauses.join("; ")
}

/// `n1 is killed (kill -9) at T+36.377s [crash-1], and restarted 3.62s later`.
fn entry_in_words(run: &Summary, executions: &[Executed]) -> String {
    let start_ns = |it: &Executed| run.faults[it.fault].executions[it.round].start_ns;
    let first = executions[0];
    // A restart without an effect, such as that of a server which is still shutting down, has restarted nothing.
    let counts = |it: &&Executed| it.fault == first.fault || run.faults[it.fault].fired();
    let executions = Vec::from_iter(executions.iter().filter(counts).copied());
    let last = executions[executions.len() - 1];
    let record = Record {
        at_ns: start_ns(&first),
        place: None,
        event: Event::FaultStarted { fault: first.fault as u32 },
    };
    let lines = narrate(std::slice::from_ref(&record), &run.names, &run.faults, Interest::Trace);
    let deed = format!("{} at {} {}", lines[0].clause(), time(run, record.at_ns), tag(run, first.fault));

    if last.fault != first.fault {
        // The reader needs the tag only to find a restart that they have written themselves.
        let restart = &run.faults[last.fault];
        let is_implied =
            values(run, last.fault).is_empty() && (restart.part_of.is_some() || restart.is_drawn);
        let tag = if is_implied { String::new() } else { format!(" {}", tag(run, last.fault)) };
        format!("{deed}, and restarted {} later{tag}", rounded(start_ns(&last) - record.at_ns))
    } else if last != first {
        format!("{deed}, {} times in all", with_commas(executions.len() as u64))
    } else {
        deed
    }
}

/// `[disk-1: fsync stall, for 6s]`.
fn tag(run: &Summary, fault: usize) -> String {
    let id = &run.faults[fault].id;
    match values(run, fault) {
        values if values.is_empty() => format!("[{id}]"),
        values => format!("[{id}: {}]", values.join(", ")),
    }
}

fn values(run: &Summary, fault: usize) -> Vec<String> {
    // The length of a `stop` is only its grace period.
    if run.faults[fault].kind == Some(ActionKind::Stop) {
        return Vec::new();
    }
    let keys = run.circumstances.values.iter().filter_map(|it| it.faults.get(fault)).flatten();
    keys.map(|(key, value)| format!("{key} {value}")).collect()
}

fn time(run: &Summary, at_ns: u64) -> String {
    stamp(at_ns, second_digits(run))
}

/// The value of the key `causes`.
pub fn json(run: &Summary, harms: &[TestedHarm]) -> Value {
    harms.iter().map(|harm| harm_json(run, harm)).collect()
}

fn harm_json(run: &Summary, harm: &TestedHarm) -> Value {
    let millis = |ns: u64| millis_json(Millis::from_ns(ns));
    let (result, odds, hits_without) = match harm.outcome {
        SearchOutcome::Cause { odds, hits_without } => ("cause", Some(odds), Some(hits_without)),
        SearchOutcome::NoFactor(odds) => ("no-fault", Some(odds), None),
        SearchOutcome::NeverMet => ("never-met", None, None),
        SearchOutcome::Rare(odds) => ("rare", Some(odds), None),
        SearchOutcome::OutOfBudget => ("out-of-budget", None, None),
        SearchOutcome::NotRepeated => ("not-repeated", None, None),
        SearchOutcome::NotTried => ("not-tried", None, None),
    };
    let kind = match harm.kind {
        HarmKind::LostWrites { .. } => "lost-writes",
        HarmKind::LostKeys { .. } => "lost-keys",
        HarmKind::Outage { .. } => "outage",
        HarmKind::Event(_) => "event",
        HarmKind::Finding(_) => "finding",
        HarmKind::Other(_) => "other",
    };
    let execution = |it: &Executed| {
        let ledger = &run.faults[it.fault];
        json!({ "id": ledger.id, "at_ms": millis(ledger.executions[it.round].start_ns) })
    };
    let entries = |factors: &[Factor], is_meant: fn(&Factor) -> bool| {
        factors
            .iter()
            .filter(|it| is_meant(it))
            .flat_map(Factor::executions)
            .map(execution)
            .collect::<Value>()
    };
    let safeguard = |it: &Factor| if let Factor::Safeguard(rule) = it { Some(rule.name()) } else { None };
    json!({
        "harm": harm_in_words(run, harm),
        "kind": kind,
        "at_ms": millis(harm.at_ns),
        "result": result,
        "entries": entries(&harm.factors, Factor::is_needed),
        "safeguards": harm.factors.iter().filter_map(safeguard).collect::<Value>(),
        "commands": harm.commands.iter().map(|it| commands::json(run, it)).collect::<Value>(),
        "in_spite_of": entries(&harm.factors, |it| matches!(it, Factor::Defeated(_))),
        "given": entries(&harm.factors, |it| matches!(it, Factor::Premise(_) | Factor::RoleChange(_))),
        "masters": harm.masters.iter().map(|it| run.names.place(*it)).collect::<Value>(),
        "seeds": odds.map(|it| it.seeds),
        "hits": odds.map(|it| it.hits),
        "hits_without": hits_without,
        "second_way": !harm.second_way.is_empty(),
        "second_way_entries": entries(&harm.second_way, Factor::is_needed),
        "how": harm.how,
    })
}
