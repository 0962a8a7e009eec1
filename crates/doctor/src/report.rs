//! The answer as text: the nodes, what is wrong, what happens without intervention, and the repairs.

use rcsim_protocol::phrases::counted;
use rcsim_report::escape::in_line;
use rcsim_scenario::Scenario;

use crate::advice::{Adviser, Instruction};
use crate::cluster_state::{ClusterState, Status};
use crate::commands::Commands;
use crate::diagnosis::diagnosis;
use crate::health::{self, Fault};
use crate::keys::samples;
use crate::plan::{Means, Strategy, plan};
use crate::prognosis::prognosis;
use crate::repair::{Bench, Repair};
use crate::repair_scenario::repair_scenario;
use crate::risks::risks;
use crate::view::Source;
use crate::words::{about, joined, ranges};

/// Sentences are broken at this width; commands never are.
const WIDTH: usize = 110;
/// Larger clusters get a diagnosis only: the time for their trials grows with the square of the nodes.
const MOST_SIMULATED: usize = 200;
/// The same for more marks of open slots: each step of `--cluster fix` rewrites a nodes.conf that lists all of them.
const MOST_OPEN_SLOTS: usize = 2_000;
const COLLECT: &str =
    "`rcsim doctor --collect` prints a read-only script that gathers the missing facts from all nodes";
const COLLECT_NEEDS: &str = "the collect script gathers these facts from nodes of version 7.0 or later that answer, if its \
                             user may run EVAL, EVAL_RO, CONFIG GET and ACL LIST";

/// The answer for all clusters of the input, with a line feed after every line.
pub fn report(clusters: &[ClusterState]) -> String {
    let mut parts: Vec<String> = clusters.iter().map(|cluster| answer(cluster).0).collect();
    if clusters.len() > 1 {
        let heading = format!(
            "The input shows {} clusters that have no node in common, or one cluster before and after it \
             was recreated. Do not join them with CLUSTER MEET: where their slots overlap, one side \
             deletes its keys.",
            clusters.len()
        );
        parts.insert(0, wrapped("", "", &heading));
    }
    parts.join("\n")
}

impl ClusterState {
    /// The answer for this cluster, and a scenario that carries out each of its repairs.
    pub fn report_with_repairs(&self) -> (String, Vec<Scenario>) {
        let (text, repairs) = answer(self);
        (
            text,
            repairs.iter().zip(1..).map(|(repair, number)| repair_scenario(self, repair, number)).collect(),
        )
    }
}

fn answer(state: &ClusterState) -> (String, Vec<Repair>) {
    let mut repairs = Vec::new();
    let (wrong, faults) = (diagnosis(state), health::faults(state));
    let mut sections = vec![nodes(state), section("about the input", state.notes())];
    let is_well = wrong.is_empty() && faults.is_empty();
    sections.push(match is_well {
        true => all_clear(state),
        false => section(
            "what is wrong",
            &[wrong.clone(), faults.iter().map(|it| it.text.clone()).collect()].concat(),
        ),
    });
    sections.push(section("warnings", &[risks(state), health::warnings(state)].concat()));
    let has_work = !wrong.is_empty() || !plan(state, Strategy::Restart, Means::ALL[0]).is_empty();
    sections.push(remedies(faults, has_work));
    let stray_slots: usize = state.stray_keys.iter().map(|stray| usize::from(stray.slots().len())).sum();
    let is_too_large =
        state.nodes.len() > MOST_SIMULATED || state.open_slots.len() + stray_slots > MOST_OPEN_SLOTS;
    if state.is_partial() || (has_work && is_too_large) {
        sections.push(no_advice(state));
    } else if has_work && state.nodes.len() == 1 {
        sections.push(instructions("what helps (not simulated)", &Adviser(state).for_a_lone_node()));
    } else if has_work {
        let (simulated, found) = simulated(state, !wrong.is_empty());
        sections.extend(simulated);
        repairs = found;
    }
    sections.push(section("not in the input", &gaps(state, has_work, is_well)));
    sections.retain(|section| !section.is_empty());
    (sections.join("\n"), repairs)
}

/// The answer if no fault was found. It names what was looked at, and what was not.
fn all_clear(state: &ClusterState) -> String {
    if state.is_partial() {
        return "the lines that were read show no fault, but other lines seem to be missing\n".to_owned();
    }
    if let Some(error) = &state.tool_error {
        return wrapped(
            "",
            "",
            &format!("the node tables show no fault, and do not explain this error: {error}"),
        );
    }
    let checked =
        [vec!["roles, slots and failure flags in the node tables".to_owned()], health::checked(state)]
            .concat();
    let always = ["your clients' network, passwords and commands", "keys that were lost earlier"];
    let unchecked = [health::unchecked(state), always.map(str::to_owned).to_vec()].concat();
    let title = match health::unchecked(state).is_empty() {
        true => "nothing is wrong in what was checked",
        false => {
            "nothing is wrong in what was checked, but the input allows only some checks: writes may still fail"
        }
    };
    section(
        title,
        &[format!("checked: {}", checked.join("; ")), format!("not checked: {}", unchecked.join("; "))],
    )
}

/// The remedies for the faults that no simulation has. They come before a repair, whose steps may need the same nodes.
fn remedies(faults: Vec<Fault>, has_work: bool) -> String {
    let title = if has_work { "what helps first (not simulated)" } else { "what helps (not simulated)" };
    match faults.is_empty() {
        true => String::new(),
        false => instructions(title, &faults.into_iter().flat_map(|fault| fault.remedy).collect::<Vec<_>>()),
    }
}

fn simulated(state: &ClusterState, is_broken: bool) -> (Vec<String>, Vec<Repair>) {
    let samples = samples(state);
    let bench = Bench::new(state, &samples);
    let cases = counted(bench.untreated.len(), "case");
    let mut sections = Vec::new();
    let is_explained = state.views.iter().all(|view| view.info.is_state_ok != Some(false))
        || bench
            .untreated
            .iter()
            .any(|(_, outcome)| outcome.end.unserved > 0 || !outcome.promotions.is_empty())
        || !state.links.is_whole()
        || state.nodes.iter().any(|node| node.is_outside);
    let has_handshakes = state.views.iter().any(|view| !view.handshakes.is_empty());
    if is_broken && is_explained {
        sections.push(section(
            "what happens without intervention (simulated)",
            &prognosis(state, &bench.untreated),
        ));
    }
    let mut repairs = bench.repairs();
    // The simulated cluster lacks a defect whose cause is unknown, so its recovery proves nothing.
    let is_waiting = |repair: &Repair| matches!(repair.steps[..], [crate::step::Step::Wait(_)]);
    repairs.retain(|repair| {
        !is_waiting(repair) || (is_explained && !has_handshakes && !state.reports_disagreement)
    });
    if repairs.is_empty() && has_handshakes {
        sections.push(instructions("what helps (not simulated)", &Adviser(state).for_handshakes()));
        return (sections, repairs);
    }
    if repairs.is_empty() {
        let none = match state.is_uncreated() {
            true => {
                "To create a cluster, start at least three nodes, and give doctor the output of all of them.\n"
            }
            false => "rcsim has found no repair that works in the simulation\n",
        };
        sections.extend(is_broken.then(|| none.to_owned()));
        return (sections, repairs);
    }
    let choice =
        if repairs.len() > 1 { " Use the first repair whose conditions apply to your cluster." } else { "" };
    let method = format!(
        "The input does not show everything, so each repair was simulated with test keys in {cases}. The \
         worst result is reported.{choice} Add your own password and TLS options to each call of redis-cli."
    );
    sections.push(format!("what helps\n{}", wrapped("  ", "  ", &method)));
    if repairs.len() > 1 && state.missing_masters().len() > 1 {
        let hint = "If the checks give different results for different shards, do only the steps for one shard, and \
         then run doctor again.";
        sections.push(wrapped("  ", "  ", hint));
    }
    for (index, repair) in repairs.iter().enumerate() {
        let title = format!("repair {}: {}", index + 1, Adviser(state).title(repair));
        sections.push(instructions(&title, &Adviser(state).instructions(repair)));
    }
    sections.push(instructions("afterwards", &follow_up(state, &repairs)));
    (sections, repairs)
}

/// Advice that needs addresses that the input lacks.
fn follow_up(state: &ClusterState, repairs: &[Repair]) -> Vec<Instruction> {
    let (commands, Some(entry)) = (Commands(state), state.entry_node()) else { return Vec::new() };
    let member = commands.host_and_port(entry);
    let mut advice = vec![Instruction::with_command(
        "Check the whole cluster, and run doctor again if any problem remains:",
        commands.manager(&format!("check {member}")),
    )];
    let is_unseen =
        |node: usize| state.nodes[node].status == Status::Replaced && state.nodes[node].successor.is_none();
    let text = match (0..state.nodes.len()).any(is_unseen) {
        true => {
            "The process that now has the lost node's address may still be outside the cluster. Add it, \
             or any other empty node, as a replica. If it is refused because it has keys, do not delete \
             them until you have checked that the cluster has them too:"
        }
        false => {
            "To give a master a replica, add an empty node; it replicates the master with the fewest replicas:"
        }
    };
    if repairs.iter().any(|repair| repair.most_without_replica > 0) || (0..state.nodes.len()).any(is_unseen) {
        advice.push(Instruction::with_command(
            text,
            commands.manager(&format!("add-node NEW-IP:NEW-PORT {member} --cluster-slave")),
        ));
    }
    advice
}

fn no_advice(state: &ClusterState) -> String {
    let why = if !state.is_partial() {
        format!("doctor simulates at most {MOST_SIMULATED} nodes and {MOST_OPEN_SLOTS} open slots")
    } else if state.views.iter().any(|view| view.source == Source::Check) {
        "`--cluster check` leaves out the nodes that it cannot reach, and these may have the keys. Do not run `--cluster \
         fix` yet; give doctor the output of CLUSTER NODES"
            .to_owned()
    } else if state.views.iter().any(|view| view.source == Source::Shards) {
        "this CLUSTER SHARDS is incomplete: some releases leave out the slots of a shard with a failed master. Give \
         doctor the output of CLUSTER NODES"
            .to_owned()
    } else {
        "the table seems to be incomplete. Give doctor the whole output of CLUSTER NODES together with CLUSTER INFO"
            .to_owned()
    };
    wrapped("", "", &format!("no prognosis and no repair: {why}"))
}

/// The facts that would make the answer surer.
fn gaps(state: &ClusterState, has_work: bool, is_well: bool) -> Vec<String> {
    let mut gaps = Vec::new();
    let viewless = state.select(|node| node.runs() && node.view.is_none());
    let is_check = state.views.iter().any(|view| view.source == Source::Check);
    if !viewless.is_empty() && !is_check {
        gaps.push(format!(
            "the CLUSTER NODES output of {}: each node's view may differ, and only its own output shows \
             its open slots",
            state.names(&viewless)
        ));
    }
    // A check begins with the number of keys of each master.
    let uncounted = state.select(|node| node.runs() && (node.is_replica || !is_check));
    if uncounted.iter().any(|node| state.keys(*node).is_none()) {
        let nodes = if is_check { "replica" } else { "node" };
        gaps.push(format!("the number of keys and the state of replication on each {nodes}"));
    }
    if has_work && state.known_timeout().is_none() {
        gaps.push(format!(
            "the node timeout: the times shown assume the default of {}",
            about(state.timeout())
        ));
    }
    let unchecked = health::unchecked(state);
    if !unchecked.is_empty() && !is_well {
        gaps.push(format!("the facts for these checks: {}", joined(&unchecked, "and")));
    }
    let is_tested = state.views.iter().any(|view| view.info.field("rcsim_write_test").is_some());
    let spared: Vec<usize> = (0..state.nodes.len())
        .filter(|node| state.info(*node).is_some_and(|info| info.field("rcsim_spared").is_some()))
        .collect();
    if !spared.is_empty() {
        gaps.push(format!(
            "the tests of {}, which would have evicted some keys to run them; EVEN_IF_FULL=yes makes the collect script \
             run them all the same",
            state.names(&spared)
        ));
    } else if !gaps.is_empty() || !unchecked.is_empty() {
        gaps.push(if is_tested { COLLECT_NEEDS } else { COLLECT }.to_owned());
    }
    gaps
}

fn nodes(state: &ClusterState) -> String {
    let viewers = state.select(|node| node.view.is_some());
    let source = match state.views.first().map(|view| view.source) {
        _ if !viewers.is_empty() => format!("as seen by {}", state.names(&viewers)),
        Some(Source::Check) => "from redis-cli --cluster check".to_owned(),
        Some(Source::Shards) => "from CLUSTER SHARDS".to_owned(),
        _ => "from a node table that has no line with the flag myself".to_owned(),
    };
    let address = |index: usize| match &state.nodes[index] {
        node if node.port == 0 => "no address".to_owned(),
        node => format!("{}:{}", in_line(&node.host), node.port),
    };
    let widest = (0..state.nodes.len()).map(|index| address(index).chars().count()).max().unwrap_or(0);
    let is_partial = state.is_partial();
    let line = |index: usize| {
        let node = &state.nodes[index];
        let role = match node.master {
            Some(master) => format!("replica of {}", state.name_of(master)),
            None if node.is_replica => "replica".to_owned(),
            None if node.slots.is_empty() && is_partial => "master".to_owned(),
            None if node.slots.is_empty() => "master without slots".to_owned(),
            None => format!("master of {}", ranges(&node.slots)),
        };
        let keys =
            state.keys(index).map(|keys| format!(", {}", counted(keys as usize, "key"))).unwrap_or_default();
        let status = match node.status {
            Status::Running if node.is_outside => ", outside the cluster",
            Status::Running => "",
            Status::Silent => ", does not answer",
            Status::Down => ", failed",
            Status::Replaced => ", address lost",
        };
        let (id, status) =
            if node.is_listed { (node.id.short(), status) } else { ("unknown".to_owned(), ", forgotten") };
        format!("  {:<4} {id:<8}  {:<widest$}  {role}{keys}{status}\n", node.name, address(index))
    };
    let lines: String = (0..state.nodes.len()).map(line).collect();
    format!("{}, {source}\n{lines}", counted(state.nodes.len(), "node"))
}

/// Empty without sentences.
fn section(title: &str, sentences: &[String]) -> String {
    let items: String = sentences.iter().map(|sentence| wrapped("  * ", "    ", sentence)).collect();
    if items.is_empty() { items } else { format!("{title}\n{items}") }
}

fn instructions(title: &str, instructions: &[Instruction]) -> String {
    let mut text = format!("{title}\n");
    for instruction in instructions {
        text += &wrapped("  ", "     ", &instruction.text);
        text.extend(instruction.commands.iter().map(|command| format!("        {command}\n")));
    }
    text
}

fn wrapped(first: &str, further: &str, text: &str) -> String {
    let options = textwrap::Options::new(WIDTH).initial_indent(first).subsequent_indent(further);
    textwrap::fill(text, options.break_words(false).word_splitter(textwrap::WordSplitter::NoHyphenation))
        + "\n"
}
