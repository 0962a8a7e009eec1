//! The answer: a summary, the nodes, what is wrong, what happens without intervention, and the repairs.

use rcsim_protocol::phrases::counted;
use rcsim_report::escape::in_line;
use rcsim_report::table::{Align, display_width, pad};
use rcsim_scenario::Scenario;

use crate::advice::{Adviser, Instruction, started};
use crate::cluster_state::{ClusterState, Status};
use crate::commands::Commands;
use crate::diagnosis::diagnosis;
use crate::health;
use crate::keys::samples;
use crate::layout::{Layout, ShownRepairs};
use crate::lost_data::rescue;
use crate::plan::{Means, Strategy, plan};
use crate::prognosis::prognosis;
use crate::repair::{Bench, Repair};
use crate::repair_scenario::repair_scenario;
use crate::risks::risks;
use crate::section::{Section, Topic};
use crate::summary::{Summary, first_remedy, first_step, line, summary};
use crate::view::Source;
use crate::words::{about, joined, ranges};

/// Larger clusters get a diagnosis only: the time for their trials grows with the square of the nodes.
const MOST_SIMULATED: usize = 200;
/// The same for more marks of open slots: each step of `--cluster fix` rewrites a nodes.conf that lists all of them.
const MOST_OPEN_SLOTS: usize = 2_000;
const COLLECT: &str =
    "`rcsim doctor --collect` prints a read-only script that gathers the missing facts from all nodes";
const COLLECT_FIRST: &str = "run the script of `rcsim doctor --collect`, and give doctor its output";
const BY_HAND: &str = "repair it by hand: the cluster is too large to simulate";
const CHOICE: &str = " Use the first repair whose conditions apply to your cluster.";
const OPTIONS: &str = " Add your own password and TLS options to each call of redis-cli.";
const UNTESTED: &str = "what helps (not simulated)";
const COLLECT_NEEDS: &str = "the collect script gathers these facts from nodes of version 7.0 or later that answer, if its \
                             user may run EVAL, EVAL_RO, CONFIG GET and ACL LIST";
const STALE_IMPORTER: &str = "no prognosis and no repair: a node that imports a slot does not learn of its new owner, so \
                              another master may have the slot and its keys. Do not assign it or run `--cluster fix` yet";

/// The whole answer for all clusters of the input, with a line feed after every line.
pub fn report(clusters: &[ClusterState]) -> String {
    report_with(clusters, Layout::default()).0
}

/// The answer in this layout, and the most repairs that one cluster has.
pub fn report_with(clusters: &[ClusterState], layout: Layout) -> (String, usize) {
    let mut text = String::new();
    let most = print_report(clusters, layout, &mut |part| text.push_str(part));
    (text, most)
}

/// Like [`report_with`], but passes on each part as soon as it is known. The trials of a large cluster take many seconds,
/// and its diagnosis does not wait for them.
pub fn print_report(clusters: &[ClusterState], layout: Layout, print: &mut dyn FnMut(&str)) -> usize {
    if let Some(warning) = several_clusters(clusters) {
        print(&layout.wrapped("", "", &warning));
    }
    let mut most = 0;
    for cluster in clusters {
        if clusters.len() > 1 {
            print("\n");
        }
        let answer = Answer::of(cluster, layout.repairs, &mut |summary| print(&summary.text(layout)));
        print(&answer.text_after_summary(cluster, layout));
        most = most.max(answer.repairs.len());
    }
    most
}

/// The warning for an input with more than one cluster.
pub(crate) fn several_clusters(clusters: &[ClusterState]) -> Option<String> {
    (clusters.len() > 1).then(|| {
        format!(
            "The input shows {} clusters that have no node in common, or one cluster before and after it \
             was recreated. Do not join them with CLUSTER MEET: where their slots overlap, one side \
             deletes its keys.",
            clusters.len()
        )
    })
}

impl ClusterState {
    /// The answer for this cluster, and a scenario that carries out each of its repairs.
    pub fn report_with_repairs(&self) -> (String, Vec<Scenario>) {
        let answer = Answer::of(self, ShownRepairs::All, &mut |_| {});
        let repairs = answer.repairs.iter().zip(1..);
        let scenarios = repairs.map(|(repair, number)| repair_scenario(self, repair, number)).collect();
        let layout = Layout::default();
        (answer.summary.text(layout) + &answer.text_after_summary(self, layout), scenarios)
    }
}

/// The answer for one cluster.
pub(crate) struct Answer {
    pub(crate) summary: Summary,
    /// The first thing to do.
    pub(crate) first: String,
    /// None of them is empty.
    pub(crate) sections: Vec<Section>,
    pub(crate) repairs: Vec<Repair>,
}

impl Answer {
    /// `announce` gets the summary before any repair is tried.
    pub(crate) fn of(
        state: &ClusterState,
        shown: ShownRepairs,
        announce: &mut dyn FnMut(&Summary),
    ) -> Answer {
        let defects = diagnosis(state);
        let faults = health::faults(state);
        let wrong = [defects.clone(), faults.iter().map(|it| it.text.clone()).collect()].concat();
        let summary = summary(state, &wrong);
        announce(&summary);

        let warnings = [risks(state), health::warnings(state)].concat();
        let has_work = !defects.is_empty() || !plan(state, Strategy::Restart, Means::ALL[0]).is_empty();
        let work = Work::of(state, has_work, !defects.is_empty(), shown);
        let started: Vec<usize> = work.repairs.first().into_iter().flat_map(started).collect();
        let mut remedies = vec![rescue(state, &started)];
        remedies.extend(faults.into_iter().map(|fault| fault.remedy));
        remedies.retain(|remedy| !remedy.is_empty());
        let first = remedies.first().map(|remedy| first_remedy(remedy)).or(work.first);
        let mut warning_list = Section::list(Topic::Warnings, "warnings", &warnings);
        if first.is_some() {
            warning_list = warning_list.into_detail(&counted(warnings.len(), "warning"));
        }
        // Remedies come before a repair, whose steps may need the same nodes.
        let title = if has_work { "what helps first (not simulated)" } else { UNTESTED };
        let lost = state.lost_data();
        let mut sections = vec![
            Section::list(Topic::Input, "about the input", state.notes()),
            what_is_wrong(state, &wrong),
            Section::list(Topic::LostData, "more signs of lost data", &lost.further_findings(state, true)),
            Section::list(
                Topic::LostData,
                "other checks for lost data",
                &lost.further_findings(state, false),
            )
            .into_detail("other checks for lost data"),
            warning_list,
            Section::instructions(Topic::Remedies, title, remedies.into_iter().flatten().collect()),
        ];
        sections.extend(work.sections);
        let gaps = gaps(state, has_work, wrong.is_empty());
        sections.push(
            Section::list(Topic::Missing, "not in the input", &gaps).into_detail("what the input lacks"),
        );
        sections.retain(|section| !section.items.is_empty());
        for command in sections.iter_mut().flat_map(|it| &mut it.items).flat_map(|it| &mut it.commands) {
            *command = Commands(state).without_made_up_ids(command);
        }
        let first = first.unwrap_or_else(|| without_work(state, !warnings.is_empty()).to_owned());
        Answer { summary, first, sections, repairs: work.repairs }
    }

    fn text_after_summary(&self, state: &ClusterState, layout: Layout) -> String {
        let mut parts = vec![line("first  ", &self.first, layout)];
        if !layout.is_short {
            parts.push(nodes(state, layout));
        }
        let shown = self.sections.iter().filter(|section| !layout.is_short || section.detail.is_none());
        parts.extend(shown.map(|section| section.text(layout)));
        if layout.is_short {
            parts.push(layout.wrapped("", "", &self.footer(state)));
        }
        parts.join("\n")
    }

    /// The end of the short answer, which names what it has left out.
    fn footer(&self, state: &ClusterState) -> String {
        let mut details = vec![format!("the {}", counted(state.nodes.len(), "node"))];
        details.extend(self.sections.iter().filter_map(|section| section.detail.clone()));
        let mut items = self.sections.iter().flat_map(|section| &section.items);
        let choice = if self.repairs.len() > 1 { CHOICE } else { "" };
        let options = if items.any(|item| !item.commands.is_empty()) { OPTIONS } else { "" };
        format!("{choice}{options} `-v` also prints {}.", joined(&details, "and")).trim_start().to_owned()
    }
}

/// The part of the answer that deals with the defects in the node tables.
struct Work {
    sections: Vec<Section>,
    repairs: Vec<Repair>,
    /// The first thing to do, if there is any.
    first: Option<String>,
}

impl Work {
    fn of(state: &ClusterState, has_work: bool, is_broken: bool, shown: ShownRepairs) -> Work {
        let without_repairs = |section: Section, first: &str| Work {
            sections: vec![section],
            repairs: Vec::new(),
            first: Some(first.to_owned()),
        };
        let stray_slots: usize = state.stray_keys.iter().map(|stray| usize::from(stray.slots().len())).sum();
        let is_too_large =
            state.nodes.len() > MOST_SIMULATED || state.open_slots.len() + stray_slots > MOST_OPEN_SLOTS;
        if !is_current(state) {
            let first = "change nothing yet: give doctor the CLUSTER NODES output of all masters";
            without_repairs(Section::paragraph(Topic::NoRepair, STALE_IMPORTER), first)
        } else if state.is_partial() || (has_work && is_too_large) {
            without_repairs(no_advice(state), if state.is_partial() { COLLECT_FIRST } else { BY_HAND })
        } else if has_work && state.nodes.len() == 1 {
            let advice = Section::instructions(Topic::Remedies, UNTESTED, Adviser(state).for_a_lone_node());
            without_repairs(
                advice,
                "count its keys, and give doctor the output of the other nodes, if there are any",
            )
        } else if has_work {
            let (sections, repairs) = simulated(state, is_broken, shown);
            let first = repairs
                .first()
                .map_or_else(|| without_repair(state).to_owned(), |repair| first_step(state, repair));
            Work { sections, repairs, first: Some(first) }
        } else {
            Work { sections: Vec::new(), repairs: Vec::new(), first: None }
        }
    }
}

/// Whether the input shows the present owners of the slots, as far as it goes.
fn is_current(state: &ClusterState) -> bool {
    state.is_partial() || state.slots_of_unseen_owner().is_empty()
}

fn what_is_wrong(state: &ClusterState, wrong: &[String]) -> Section {
    if !wrong.is_empty() {
        let title =
            if is_current(state) { "what is wrong" } else { "what is wrong, if this table is up to date" };
        return Section::list(Topic::Faults, title, wrong);
    }
    match state.lost_data().cause() {
        Some(cause) => Section::list(Topic::Faults, "what is wrong", &[cause.to_owned()]),
        None => all_clear(state),
    }
}

/// The first step if the simulation has found none.
fn without_repair(state: &ClusterState) -> &'static str {
    match state.views.iter().any(|view| !view.handshakes.is_empty()) {
        true => "find out what is at the address of the handshake: see \"what helps\"",
        false => "change nothing yet: no simulated steps work. Give doctor the output of all nodes",
    }
}

/// The first step if no fault was found.
fn without_work(state: &ClusterState, has_warnings: bool) -> &'static str {
    if state.lost_data().cause().is_some() {
        return "copy every node's data files; then find out which keys are missing, and restore them from a backup";
    }
    match (has_warnings, health::unchecked(state).is_empty() && state.tool_error.is_none()) {
        (true, _) => "read the warnings below",
        (false, true) => "nothing",
        (false, false) => "if clients get errors, run the script of `rcsim doctor --collect`",
    }
}

/// The answer if no fault was found. It names what was looked at, and what was not.
fn all_clear(state: &ClusterState) -> Section {
    if state.is_partial() {
        return Section::line(
            Topic::AllClear,
            "the lines that were read show no fault, but other lines seem to be missing",
        );
    }
    if let Some(error) = &state.tool_error {
        return Section::paragraph(
            Topic::AllClear,
            &format!("the node tables show no fault, and do not explain this error: {error}"),
        );
    }
    let checked =
        [vec!["roles, slots and failure flags in the node tables".to_owned()], health::checked(state)]
            .concat();
    let always = "your clients' network, passwords and commands".to_owned();
    let unchecked = [health::unchecked(state), vec![always]].concat();
    let title = match health::unchecked(state).is_empty() {
        true => "nothing is wrong in what was checked",
        false => {
            "nothing is wrong in what was checked, but the input allows only some checks: writes may still fail"
        }
    };
    Section::list(
        Topic::AllClear,
        title,
        &[format!("checked: {}", checked.join("; ")), format!("not checked: {}", unchecked.join("; "))],
    )
}

fn simulated(state: &ClusterState, is_broken: bool, shown: ShownRepairs) -> (Vec<Section>, Vec<Repair>) {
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
        let title = "what happens without intervention (simulated)";
        let forecast = Section::list(Topic::Prognosis, title, &prognosis(state, &bench.untreated));
        sections.push(forecast.into_detail("the forecast"));
    }
    let mut repairs = bench.repairs();
    // The simulated cluster lacks a defect whose cause is unknown, so its recovery proves nothing.
    repairs.retain(|repair| {
        !repair.is_waiting() || (is_explained && !has_handshakes && !state.reports_disagreement)
    });
    if repairs.is_empty() && has_handshakes {
        sections.push(Section::instructions(Topic::Remedies, UNTESTED, Adviser(state).for_handshakes()));
        return (sections, repairs);
    }
    if repairs.is_empty() {
        let none = match state.is_uncreated() {
            true => {
                "To create a cluster, start at least three nodes, and give doctor the output of all of them."
            }
            false => "rcsim has found no repair that works in the simulation",
        };
        sections.extend(is_broken.then(|| Section::line(Topic::NoRepair, none)));
        return (sections, repairs);
    }
    let choice = if repairs.len() > 1 { CHOICE } else { "" };
    let method = format!(
        "The input does not show everything, so each repair was simulated with test keys in {cases}. The \
         worst result is reported.{choice}{OPTIONS}"
    );
    sections.push(
        Section::indented(Topic::Method, "what helps", &method).into_detail("how the repairs were tested"),
    );
    if repairs.len() > 1 && state.missing_masters().len() > 1 {
        let hint = "If the checks give different results for different shards, do only the steps for one shard, and \
         then run doctor again.";
        sections.push(Section::indented(Topic::Method, "", hint));
    }
    sections.extend(shown_repairs(state, &repairs, shown));
    let afterwards = Section::instructions(Topic::Afterwards, "afterwards", follow_up(state, &repairs));
    sections.push(afterwards.into_detail("what to do afterwards"));
    (sections, repairs)
}

/// The repairs that were asked for, and then the titles of the others.
fn shown_repairs(state: &ClusterState, repairs: &[Repair], shown: ShownRepairs) -> Vec<Section> {
    let mut sections = Vec::new();
    let mut others = Vec::new();
    for (repair, number) in repairs.iter().zip(1..) {
        let title = format!("repair {number}: {}", Adviser(state).title(repair));
        match shown {
            ShownRepairs::Only(shown) if shown != number => others.push(title),
            _ => sections.push(Section::instructions(
                Topic::Repair,
                &title,
                Adviser(state).instructions(repair),
            )),
        }
    }
    let title = "other repairs; `--repair N` prints the checks, dangers and steps of one";
    sections.push(Section::lines(Topic::OtherRepairs, title, &others));
    sections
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

fn no_advice(state: &ClusterState) -> Section {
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
    Section::paragraph(Topic::NoRepair, &format!("no prognosis and no repair: {why}"))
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

fn nodes(state: &ClusterState, layout: Layout) -> String {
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
    let widest = (0..state.nodes.len()).map(|index| display_width(&address(index))).max().unwrap_or(0);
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
        let (id, status) = if node.is_listed {
            (state.id_start(index), status)
        } else {
            ("unknown".to_owned(), ", forgotten")
        };
        layout.line(
            "      ",
            &format!(
                "  {:<4} {id:<8}  {}  {role}{keys}{status}",
                node.name,
                pad(&address(index), widest, Align::Left)
            ),
        )
    };
    let lines: String = (0..state.nodes.len()).map(line).collect();
    layout.line("    ", &format!("{}, {source}", counted(state.nodes.len(), "node"))) + &lines
}
