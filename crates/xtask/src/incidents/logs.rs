//! Compares the faults that `import logs` infers from the logs of an incident with the real faults.

use std::collections::{BTreeMap, BTreeSet};

use rcsim::Simulation;
use rcsim::binaries::Servers;
use rcsim_logs::{Certainty, Fault, IncidentExplanation, Window};
use rcsim_scenario::Span;

use super::generated::{GeneratedIncident, RealFault};
use super::{folder_of, keep_file, parse_scenario};

/// The share of the faults with a trace that must be found, and the share of incidents that may have a confident wrong fault, in
/// percent.
const LEAST_FOUND: usize = 90;
const MOST_WRONG: usize = 1;

/// The result for one incident.
pub(super) struct Score {
    /// Each real cause by its kind.
    causes: Vec<(&'static str, Finding)>,
    /// Whether a fault that did not happen was inferred, and not marked as unsure.
    is_wrong: bool,
    /// Whether a recovery was reported that did not happen, or not yet; marked as unsure or not.
    has_false_end: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Finding {
    Found,
    Missed,
    /// The collected logs have no line at all from the time of the fault, or none about it, so no reader can find it.
    NoTrace,
}

/// An inferred fault, with the real names of its nodes.
struct Inferred<'a> {
    fault: &'a Fault,
    nodes: BTreeSet<&'a str>,
    text: String,
}

pub(super) fn judge(servers: &Servers, seed: u64, reuses_logs: bool) -> Result<Score, String> {
    let incident = GeneratedIncident::generate(seed);
    let folder = format!("logs-{seed}");
    if !(reuses_logs && folder_of(&folder).join("scenario.json").exists()) {
        write_logs(&incident, servers, seed, &folder)?;
    }
    let read = |node: &String| {
        let path = folder_of(&folder).join(format!("{node}.log"));
        std::fs::read_to_string(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))
    };
    let texts: BTreeMap<&str, String> =
        incident.nodes.iter().map(|node| Ok((&**node, read(node)?))).collect::<Result<_, String>>()?;
    let mut logs = Vec::new();
    for node in &incident.logged {
        let parsed = rcsim_logs::read(&format!("{node}.log"), texts[&**node].as_bytes(), Window::default());
        logs.extend(parsed.map_err(|error| format!("seed {seed}: {error}"))?);
    }
    let answer = rcsim_logs::LoggedIncident::of(logs);
    let explanation = IncidentExplanation::of(&answer, None);
    let name = |index: &usize| real_name(&answer.members[*index], &texts, &incident.logged);
    let inferred: Vec<Inferred<'_>> = explanation
        .faults
        .iter()
        .map(|fault| Inferred {
            fault,
            nodes: fault.nodes.iter().map(name).collect(),
            text: fault.text(&answer),
        })
        .collect();
    let causes = incident.faults.iter().filter(|real| real.is_cause);
    let has_trace = |number: usize| folder_of(&folder).join(format!("trace-{number}")).exists();
    let is_found = |real: &RealFault| {
        // Only one of the two logs shows the cause of a loop.
        let needs_cause = real.nodes.iter().all(|node| incident.logged.contains(node));
        inferred
            .iter()
            .any(|it| is_same(it, real, &incident) && (!needs_cause || it.text.contains(real.cause)))
            || explanation.events.iter().any(|event| event.word == real.kind)
    };
    let find = |(number, real): (usize, &RealFault)| match is_found(real) {
        true => (real.row, Finding::Found),
        false => (
            real.row,
            if has_trace(number) && !is_unlogged(real, &incident) {
                Finding::Missed
            } else {
                Finding::NoTrace
            },
        ),
    };
    let causes = causes.enumerate().map(find).collect();
    let is_wrong = |it: &Inferred<'_>| {
        it.fault.certainty != Certainty::Unsure
            && !incident.faults.iter().any(|real| is_same(it, real, &incident))
    };
    let has_false_end = inferred.iter().any(|it| incident.faults.iter().any(|real| ends_too_soon(it, real)));
    let score = Score { causes, is_wrong: inferred.iter().any(is_wrong), has_false_end };
    if score.is_wrong || has_false_end || score.causes.iter().any(|(_, finding)| *finding == Finding::Missed)
    {
        print_mistake(&folder, &incident, &inferred, &score);
    }
    Ok(score)
}

/// Prints the real and the inferred faults of an incident that was read wrongly or not completely.
fn print_mistake(folder: &str, incident: &GeneratedIncident, inferred: &[Inferred<'_>], score: &Score) {
    let real: Vec<String> =
        incident.faults.iter().map(|real| format!("{} {}", real.row, real.nodes.join(" "))).collect();
    let describe = |it: &Inferred<'_>| {
        format!("{} {:?} ({})", it.fault.kind.word(), it.nodes, it.fault.certainty.word())
    };
    let verdict = match (score.is_wrong, score.has_false_end) {
        (true, _) => "WRONG",
        (false, true) => "FALSE RECOVERY",
        (false, false) => "missed",
    };
    let inferred = inferred.iter().map(describe);
    let logged = if incident.logged == incident.nodes { "all".to_owned() } else { incident.logged.join(" ") };
    println!(
        "{verdict} {folder}: real {}; logs of {logged}; inferred {}",
        real.join(", "),
        inferred.collect::<Vec<_>>().join(", ")
    );
}

/// Runs the incident, and writes the log of each node at the chosen level, and an empty file for each fault that has
/// left a trace in the collected logs.
fn write_logs(
    incident: &GeneratedIncident,
    servers: &Servers,
    seed: u64,
    folder: &str,
) -> Result<(), String> {
    let scenario = parse_scenario(&incident.scenario);
    let failed = |error: rcsim::binaries::Error| format!("seed {seed}: {error}");
    let mut cluster = Simulation::from_scenario_with(&scenario, seed, servers).map_err(failed)?;
    _ = std::fs::remove_dir_all(folder_of(folder));
    let log = |cluster: &Simulation, node: &String| -> String {
        let is_kept = |line: &&str| incident.is_verbose || line.split(' ').nth(5) != Some("-");
        cluster
            .server_log(node)
            .expect("the node is in the scenario")
            .split_inclusive('\n')
            .filter(is_kept)
            .collect()
    };
    for (number, window_ms) in incident.windows_ms.iter().enumerate() {
        let [before, after] = [window_ms.0 - 1, window_ms.1].map(|at_ms| {
            cluster.run_for(Span::from_millis(at_ms) - cluster.now());
            incident.logged.iter().map(|node| log(&cluster, node).len()).sum::<usize>()
        });
        if after > before {
            keep_file(folder, &format!("trace-{number}"), "")?;
        }
    }
    cluster.check_servers().map_err(failed)?;
    for node in &incident.nodes {
        keep_file(folder, &format!("{node}.log"), &log(&cluster, node))?;
    }
    keep_file(folder, "scenario.json", &format!("{:#}\n", incident.scenario)).map(drop)
}

/// The node of the scenario that a member of the answer is; `?` for a second member beside the one with the node's log.
fn real_name<'a>(
    member: &rcsim_logs::incident::IncidentMember,
    texts: &'a BTreeMap<&str, String>,
    logged: &[String],
) -> &'a str {
    let has_id = |text: &str| member.ids.all.iter().any(|id| text.contains(&format!("I'm {id}")));
    let is_it = |(name, text): &(&&str, &String)| match &member.log {
        Some(_) => member.name.split(['-', ' ', '#']).next() == Some(**name),
        // The hosts of a scenario have the addresses 10.0.0.1 and so on.
        None => {
            has_id(text)
                || (member.name == format!("node-10-0-0-{}-6379", &name[1..])
                    && !logged.iter().any(|it| it == **name))
        }
    };
    texts.iter().find(is_it).map_or("?", |(name, _)| name)
}

/// Whether the collected logs cannot show a fault, whatever other lines they have: only a replica logs that it is refused.
fn is_unlogged(real: &RealFault, incident: &GeneratedIncident) -> bool {
    real.row == "min-replicas"
        || ["authentication", "maxclients"].contains(&real.cause) && !incident.logged.contains(&real.nodes[0])
}

/// Whether a fault at a node of a real fault is said to be over while the real one lasted.
fn ends_too_soon(inferred: &Inferred<'_>, real: &RealFault) -> bool {
    let Fault { at_ms, until_ms, .. } = *inferred.fault;
    real.nodes.iter().any(|node| inferred.nodes.contains(node.as_str()))
        && until_ms.is_some_and(|until_ms| until_ms.abs_diff(at_ms) < real.least_ms)
}

/// Whether the sentence of an inferred fault is true of a real fault.
fn is_same(inferred: &Inferred<'_>, real: &RealFault, incident: &GeneratedIncident) -> bool {
    let nodes: BTreeSet<&str> = real.nodes.iter().map(String::as_str).collect();
    let has_log = |node: &&str| incident.logged.iter().any(|logged| logged == node);
    let with_logs =
        |nodes: &BTreeSet<&str>| nodes.iter().copied().filter(has_log).map(str::to_owned).collect::<Vec<_>>();
    match (inferred.fault.kind.word(), real.kind) {
        // "It did not answer the other nodes", of a node without a log.
        ("unreachable", "crash" | "power-off" | "stop" | "pause" | "partition") => {
            inferred.nodes.is_subset(&nodes)
        }
        // "It was down", of a node without a log.
        ("crash", "power-off" | "stop") => inferred.nodes == nodes && !nodes.iter().any(has_log),
        // Either side describes a partition, and only logs show which nodes are on it.
        ("partition", "partition") => {
            let others =
                incident.nodes.iter().map(String::as_str).filter(|node| !nodes.contains(node)).collect();
            [nodes, others]
                .iter()
                .any(|side| inferred.nodes.is_subset(side) && with_logs(&inferred.nodes) == with_logs(side))
        }
        ("replication-cut", "replication-cut" | "link-cut") => {
            inferred.nodes.is_subset(&nodes) || nodes.is_subset(&inferred.nodes)
        }
        // A process that stays frozen leaves the same lines as a host that stays down, and the answer names both.
        ("power-off" | "crash", "pause") => {
            real.least_ms == u64::MAX
                && inferred.nodes == nodes
                && inferred.fault.or.contains(&"its process is frozen")
        }
        ("sync-loop", "sync-loop") => {
            let is_true = !inferred.text.contains("caused by") || inferred.text.contains(real.cause);
            inferred.nodes.is_subset(&nodes) && is_true
        }
        (kind, real_kind) => kind == real_kind && inferred.nodes == nodes,
    }
}

pub(super) fn summarise(scores: &[Score]) -> Result<(), String> {
    let mut by_kind = BTreeMap::<&str, [usize; 3]>::new();
    for (kind, finding) in scores.iter().flat_map(|score| &score.causes) {
        for row in [kind, "total"] {
            by_kind.entry(row).or_default()[*finding as usize] += 1;
        }
    }
    println!("{:<18} {:>6} {:>6} {:>8}", "real fault", "found", "missed", "no trace");
    for (kind, [found, missed, no_trace]) in &by_kind {
        println!("{kind:<18} {found:>6} {missed:>6} {no_trace:>8}");
    }
    let [found, missed, _] = by_kind.get("total").copied().unwrap_or_default();
    let wrong = scores.iter().filter(|score| score.is_wrong).count();
    println!("{wrong} of {} nights have a wrong fault that is not marked unsure", scores.len());
    let false_ends = scores.iter().filter(|score| score.has_false_end).count();
    println!("{false_ends} of {} nights have a recovery that did not happen", scores.len());
    if found * 100 < (found + missed) * LEAST_FOUND
        || wrong * 100 >= scores.len() * MOST_WRONG
        || false_ends > 0
    {
        return Err(format!(
            "the marks are {LEAST_FOUND} % of the faults with a trace found, under {MOST_WRONG} % wrong, and no false recovery"
        ));
    }
    Ok(())
}
