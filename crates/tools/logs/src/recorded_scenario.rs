//! A scenario with the cluster as it was, the faults that explain the logs, and what the logs say came of them.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_protocol::{Gather, ServerFamily, SharedSort, Version};
use rcsim_scenario::{
    Action, Address, Argument, DiskContents, Entry, FsyncFault, LogMoment, NodeOverride, Scenario, Span,
    Target, When,
};

use crate::fault::{Certainty, Fault, FaultKind, list};
use crate::incident::LoggedIncident;
use crate::inference::IncidentExplanation;
use crate::reading::said::{LogStatement, Takeover, Trouble};
use crate::reading::time::{clock, written};
use crate::role_hints::{masters_with_slots, replaced_masters};

/// The quiet time before the first fault.
const LEAD_MS: i64 = 10_000;
/// Nodes see the same thing within this time.
pub(crate) const SAME_MS: i64 = 3_000;
/// What the comparison can use: more would be no help.
const MOST_MOMENTS: usize = 400;

/// A longer time in which nothing happens is shortened to this, or the run of a year's logs would never end.
const LONGEST_QUIET_MS: i64 = 1_800_000;
/// A node in a crash loop has any number of faults.
const MOST_FAULTS: usize = 300;
/// More masters, or more replicas for each, are not simulated.
const MOST_MASTERS: usize = 333;
const MOST_REPLICAS: usize = 5;

/// The scenario of an incident, with what it had to assume.
pub fn scenario(incident: &LoggedIncident, explanation: &IncidentExplanation) -> (Scenario, Vec<String>) {
    let mut assumed = Vec::new();
    let (_, last_ms) = incident.span_ms();
    let quiet_ms = explanation.faults.first().map_or(last_ms, |fault| fault.at_ms - 1);
    let moments = moments(incident, if explanation.faults.is_empty() { i64::MAX } else { quiet_ms });
    let start_ms = quiet_ms - LEAD_MS;
    let times = explanation
        .faults
        .iter()
        .take(MOST_FAULTS)
        .flat_map(|fault| [Some(fault.at_ms), fault.until_ms, fault.assumed_until_ms])
        .flatten();
    let times: BTreeSet<i64> =
        times.chain(moments.iter().map(|moment| moment.0)).chain([start_ms, last_ms]).gather();
    let virtual_ms = shortened(&times, start_ms, &mut assumed);
    let virtual_time = |at_ms: i64| Span::from_millis(virtual_ms[&at_ms]);

    let mut scenario = Scenario::named("the night that the logs tell of");
    let mut paragraphs = vec![format!("Time 0 is {}, by the clocks of the logs.", written(start_ms))];
    paragraphs.extend(explanation.faults.iter().take(MOST_FAULTS).map(|fault| paragraph(incident, fault)));
    scenario.description = Some(paragraphs.join("\n"));
    members(incident, quiet_ms, &mut scenario, &mut assumed);
    match incident.version() {
        Some(told) => scenario.cluster.set_version(closest_version(told)),
        None => assumed
            .push(format!("the servers are {}, because no log shows the version", scenario.cluster.version)),
    }
    let timeout = Span::from_millis(u64::try_from(explanation.timeout_ms).unwrap_or(15_000));
    scenario.cluster.settings.push(("cluster-node-timeout".to_owned(), timeout.as_millis().to_string()));
    if !explanation.is_timeout_known {
        assumed.push(format!("the node timeout is {timeout}; set --node-timeout if you know the real value"));
    }

    let names = scenario.node_names();
    add_faults(incident, explanation, &virtual_ms, &mut scenario, &mut assumed);
    scenario.log = moments
        .into_iter()
        .map(|(at_ms, event, node, about)| {
            let name = |member: Option<usize>| member.map(|member| incident.members[member].name.clone());
            LogMoment {
                at: virtual_time(at_ms),
                event: event.to_owned(),
                node: name(node),
                about: name(about),
            }
        })
        .filter(|moment| [&moment.node, &moment.about].into_iter().flatten().all(|name| names.contains(name)))
        .collect();
    let end_ms = virtual_ms.values().max().copied().unwrap_or(0);
    scenario.until = Span::from_millis(end_ms + 2 * timeout.as_millis().max(5_000));
    scenario.set_end(rcsim_scenario::RunEnd::Until);
    let mut seen = BTreeSet::new();
    assumed.retain(|what| seen.insert(what.clone()));
    (scenario, assumed)
}

/// Adds a timeline entry for each fault of a simulated node. `virtual_ms` maps the times of the logs to those of the run.
fn add_faults(
    incident: &LoggedIncident,
    explanation: &IncidentExplanation,
    virtual_ms: &BTreeMap<i64, u64>,
    scenario: &mut Scenario,
    assumed: &mut Vec<String>,
) {
    let names = scenario.node_names();
    // After a fault that is guessed or missing, the simulated node may be in no state for the next one.
    let is_sure = explanation.faults.iter().all(|fault| fault.certainty != Certainty::Unsure)
        && incident.members.iter().all(|member| !member.is_poorly_known());
    let is_simulated = |node: &usize| names.contains(&incident.members[*node].name);
    if explanation.faults.len() > MOST_FAULTS {
        assumed.push(format!(
            "only the first {MOST_FAULTS} faults matter; use --from and --to to choose others"
        ));
    }
    for fault in explanation.faults.iter().take(MOST_FAULTS) {
        let master = if fault.kind == FaultKind::ReplicationCut {
            incident.master_of(fault.nodes[0], fault.at_ms)
        } else {
            None
        };
        if !fault.nodes.iter().chain(&master).all(is_simulated) {
            continue;
        }
        let nodes: Vec<String> =
            fault.nodes.iter().map(|node| incident.members[*node].name.clone()).collect();
        let length = |until_ms: i64| virtual_ms[&until_ms].saturating_sub(virtual_ms[&fault.at_ms]).max(1);
        let length =
            fault.until_ms.or(fault.assumed_until_ms).map(|until_ms| Span::from_millis(length(until_ms)));
        assumed.extend(assumed_end(fault, &list(incident, &fault.nodes)));
        if fault.kind == FaultKind::Unreachable {
            assumed.push(format!("{} was frozen while it did not answer", nodes[0]));
        }
        if let Some(action) = action(incident, fault, &nodes, length) {
            let kind = action.kind();
            let number = 1 + scenario.timeline.iter().filter(|entry| entry.action.kind() == kind).count();
            let id = format!("{}-{number}", kind.word());
            let when = When::At(Span::from_millis(virtual_ms[&fault.at_ms]));
            // Without the load of the real cluster a disk may have nothing to write.
            let must_fire = is_sure && !matches!(fault.kind, FaultKind::Disk(_));
            scenario.timeline.push(Entry { must_fire, ..Entry::new(id, when, action) });
        }
    }
}

/// What the scenario does with a fault whose end no line shows, or that it cannot simulate.
fn assumed_end(fault: &Fault, nodes: &str) -> Option<String> {
    let what = format!("the fault of {nodes} at {}", clock(fault.at_ms));
    match (fault.kind, fault.assumed_until_ms) {
        (FaultKind::SyncLoop(_), _) => {
            Some(format!("the loop of syncs at {nodes} can be left out: it is not simulated"))
        }
        _ if fault.until_ms.is_some() || !fault.kind.is_lasting() => None,
        (_, Some(until_ms)) => {
            Some(format!("{what} ends at {}, although no line shows its end", clock(until_ms)))
        }
        (_, None) => Some(format!("{what} lasts to the end of the run, because no line shows its end")),
    }
}

/// The virtual time of each time of the logs, in ms.
fn shortened(times: &BTreeSet<i64>, start_ms: i64, assumed: &mut Vec<String>) -> BTreeMap<i64, u64> {
    let mut last_ms = start_ms;
    let mut virtual_ms = 0;
    let mut next = |at_ms: i64| {
        let gap_ms = (at_ms - last_ms).max(0);
        last_ms += gap_ms;
        virtual_ms += gap_ms.min(LONGEST_QUIET_MS).unsigned_abs();
        if gap_ms > LONGEST_QUIET_MS {
            assumed.push("quiet times of more than 30 minutes can be shortened to 30 minutes".to_owned());
        }
        virtual_ms
    };
    times.iter().map(|at_ms| (*at_ms, next(*at_ms))).gather()
}

fn paragraph(incident: &LoggedIncident, fault: &Fault) -> String {
    let doubt = match fault.certainty {
        Certainty::Unsure => " (unsure)",
        Certainty::Likely => " (likely)",
        Certainty::Said => "",
    };
    let or = if fault.or.is_empty() { String::new() } else { format!(" Or: {}.", fault.or.join("; ")) };
    format!("{} {}{doubt}: {}.{or}", clock(fault.at_ms), fault.text(incident), fault.because.join("; "))
}

/// Masters first, then the replicas in the order in which the format deals them.
fn members(incident: &LoggedIncident, at_ms: i64, scenario: &mut Scenario, assumed: &mut Vec<String>) {
    let mut masters = likely_masters(incident, at_ms);
    let replicas: Vec<usize> =
        (0..incident.members.len()).filter(|member| !masters.contains(member)).collect();
    masters.truncate(MOST_MASTERS);
    let name = |member: &usize| incident.members[*member].name.clone();
    masters.shared_sort_by_key(|member| natural(&incident.members[*member].name));
    let mut names: Vec<String> = masters.iter().map(name).collect();
    let mut unseen = 0;
    let mut stranger = |assumed: &mut Vec<String>, what: String| {
        assumed.push(what);
        loop {
            unseen += 1;
            let name = format!("unseen-{unseen}");
            if incident.members.iter().all(|member| member.name != name) {
                return name;
            }
        }
    };
    while names.len() < 3 {
        let what =
            "the cluster has masters that the logs do not name, because a cluster needs at least three"
                .to_owned();
        names.push(stranger(assumed, what));
    }
    let count = names.len();
    let mut groups = replica_groups(incident, at_ms, &masters, &replicas, &names, assumed);
    let most = groups.iter().map(Vec::len).max().unwrap_or(0).min(MOST_REPLICAS);
    let mut settings = Vec::new();
    let mut order = Vec::new();
    for rank in 0..most {
        for (master, group) in groups.iter_mut().enumerate() {
            if group.len() <= rank {
                // The format wants as many replicas for each master. This one never takes over.
                let what = format!("{} has one more replica, which never takes over", names[master]);
                let replica = stranger(assumed, what);
                settings.push(NodeOverride {
                    name: replica.clone(),
                    settings: vec![("cluster-replica-no-failover".to_owned(), "yes".to_owned())],
                    ..NodeOverride::default()
                });
                group.push(replica);
            }
            order.push(group[rank].clone());
        }
    }
    names.extend(order);
    let left_out = incident.members.iter().filter(|member| !names.contains(&member.name)).count();
    if left_out > 0 {
        assumed.push(format!(
            "{left_out} nodes and their faults can be left out: the cluster would be too large"
        ));
    }
    scenario.cluster.masters = u16::try_from(count).unwrap_or(u16::MAX);
    scenario.cluster.replicas = u16::try_from(most).unwrap_or(u16::MAX);
    let is_usual = names.iter().enumerate().all(|(index, name)| *name == format!("n{}", index + 1));
    scenario.cluster.names = if is_usual { Vec::new() } else { names };
    scenario.cluster.nodes = settings;
}

/// The members that were masters at this time, and as many of unknown role as the cluster probably had.
fn likely_masters(incident: &LoggedIncident, at_ms: i64) -> Vec<usize> {
    let all = || 0..incident.members.len();
    let mut masters: Vec<usize> =
        all().filter(|member| incident.is_master(*member, at_ms) == Some(true)).collect();
    // A cluster has three masters at least. Of a large one half the nodes are masters, but not those that get votes.
    let said = || incident.members.iter().flat_map(|member| member.moments()).map(|moment| &moment.said);
    let candidates = said().filter_map(|said| match said {
        LogStatement::VoteGranted(id, _) | LogStatement::Reconfigured(id) => incident.member(*id),
        _ => None,
    });
    let candidates: BTreeSet<usize> = candidates.gather();
    let replaced = replaced_masters(incident);
    let mut needed = masters_with_slots(incident);
    needed.extend(replaced.values());
    let (needed, unknown): (Vec<usize>, Vec<usize>) = all()
        .filter(|member| incident.is_master(*member, at_ms).is_none())
        .partition(|member| needed.contains(member) && !candidates.contains(member));
    masters.extend(needed);
    let wanted = (incident.members.len() / 2).max(3).saturating_sub(masters.len());
    masters.extend(unknown.into_iter().filter(|member| !candidates.contains(member)).take(wanted));
    masters
}

/// The names of the replicas of each master. `names` has the names of `masters`, and then those of assumed masters.
fn replica_groups(
    incident: &LoggedIncident,
    at_ms: i64,
    masters: &[usize],
    replicas: &[usize],
    names: &[String],
    assumed: &mut Vec<String>,
) -> Vec<Vec<String>> {
    let name = |member: &usize| incident.members[*member].name.clone();
    let replaced = replaced_masters(incident);
    let mut groups: Vec<Vec<String>> = vec![Vec::new(); names.len()];
    let mut left = Vec::new();
    for replica in replicas {
        let master = incident.master_of(*replica, at_ms).or_else(|| replaced.get(replica).copied());
        if let Some(master) = master
            && incident.master_of(*replica, at_ms).is_none()
        {
            assumed.push(format!(
                "{} is a replica of {}, because it started an election after that node's FAIL",
                name(replica),
                name(&master)
            ));
        }
        match masters.iter().position(|known| Some(*known) == master) {
            Some(position) => groups[position].push(name(replica)),
            None => left.push(name(replica)),
        }
    }
    for replica in left {
        let (fewest, _) =
            groups.iter().enumerate().min_by_key(|(_, group)| group.len()).expect("there are masters");
        assumed.push(format!("{replica} is a replica of {}", names[fewest]));
        groups[fewest].push(replica);
    }
    groups
}

/// A key by which `n10` comes after `n9`.
fn natural(name: &str) -> (String, usize, String) {
    let digits = name.bytes().rev().take_while(u8::is_ascii_digit).count();
    let (word, number) = name.split_at(name.len() - digits);
    (word.to_owned(), number.trim_start_matches('0').len(), number.to_owned())
}

/// The simulated server that is closest.
fn closest_version(told: &str) -> Version {
    let (server, numbers) = told.split_once(' ').unwrap_or(("redis", told));
    Version::of_numbers(if server == "valkey" { ServerFamily::Valkey } else { ServerFamily::Redis }, numbers)
}

/// What the timeline does for a fault; `None` if the logs do not tell enough.
fn action(
    incident: &LoggedIncident,
    fault: &Fault,
    nodes: &[String],
    length: Option<Span>,
) -> Option<Action> {
    let who = match nodes {
        [one] => Target::Node(one.clone()),
        more => Target::List(more.iter().cloned().map(Target::Node).collect()),
    };
    let node = who.clone();
    let command = |words: &[&str]| {
        let argv = words.iter().map(|word| Argument::from_text(word)).collect();
        Action::Command { node: node.clone(), argv, reply: None }
    };
    Some(match fault.kind {
        FaultKind::Crash => Action::Crash(who),
        FaultKind::PowerOff => Action::PowerOff(who),
        FaultKind::Stop => Action::Stop { who, grace: Span::from_secs(10) },
        FaultKind::Restart => {
            Action::Restart { who, disk: DiskContents::default(), address: Address::default() }
        }
        FaultKind::RestartAsNew => {
            Action::Restart { who, disk: DiskContents::Empty, address: Address::default() }
        }
        FaultKind::Pause | FaultKind::Unreachable => Action::Pause { who, length },
        FaultKind::Partition => {
            let name = |node: &usize| Target::Node(incident.members[*node].name.clone());
            let (_, cut_off) = fault.sides.split_last()?;
            let mut groups: Vec<Vec<Target>> =
                cut_off.iter().map(|side| side.iter().map(name).collect()).collect();
            groups.push(vec![Target::Rest]);
            Action::Partition { groups, length }
        }
        FaultKind::LinkCut => {
            let groups = nodes.iter().map(|node| vec![Target::Node(node.clone())]).collect();
            Action::Partition { groups, length }
        }
        FaultKind::ReplicationCut => {
            let master = fault.nodes.first().and_then(|replica| incident.master_of(*replica, fault.at_ms));
            let master = master.map(|master| incident.members[master].name.clone())?;
            match length.is_none_or(|length| length > Span::from_secs(2)) {
                true => Action::Partition { groups: vec![vec![who], vec![Target::Node(master)]], length },
                false => {
                    let argv = ["CLIENT", "KILL", "TYPE", "replica"].map(Argument::from_text).to_vec();
                    Action::Command { node: Target::Node(master), argv, reply: None }
                }
            }
        }
        FaultKind::Failover(how, _) => command(how.command()),
        FaultKind::Disk(trouble) => {
            let fsync = match trouble {
                Trouble::SlowDisk => Some(FsyncFault::Stall),
                Trouble::FsyncFailed => Some(FsyncFault::Fail),
                Trouble::SaveFailed | Trouble::AofFailed => None,
            };
            Action::Disk { node: who, full: fsync.is_none(), fsync, writes_stall: false, length }
        }
        FaultKind::SyncLoop(_) => return None,
    })
}

type LogEvent = (i64, &'static str, Option<usize>, Option<usize>);

/// What nodes decided, in order. Of a FAIL only the first one counts, because any node may be the first to see it.
fn moments(incident: &LoggedIncident, from_ms: i64) -> Vec<LogEvent> {
    let mut events: Vec<LogEvent> = Vec::new();
    for (index, member) in incident.members.iter().enumerate() {
        let node = Some(index);
        for moment in member.moments().iter().filter(|moment| moment.at_ms >= from_ms) {
            let (event, node, about) = match moment.said {
                LogStatement::Fail(subject) | LogStatement::FailReceived(_, subject) => {
                    ("fail", None, incident.member(subject))
                }
                LogStatement::ElectionStarted(_) => ("election-started", node, None),
                LogStatement::ElectionWon => ("promoted", node, None),
                LogStatement::FailoverRequested(Takeover::Taken) => ("promoted", node, None),
                LogStatement::Reconfigured(master) => ("reconfigured", node, incident.member(master)),
                LogStatement::StateFail => ("state-fail", None, None),
                LogStatement::StateOk => ("state-ok", None, None),
                _ => continue,
            };
            if event != "fail" || about.is_some() {
                events.push((moment.at_ms, event, node, about));
            }
        }
    }
    events.shared_sort();
    // All nodes see the same FAIL and the same state, one after the other.
    let mut seen: LiteMap<(&str, Option<usize>), i64> = LiteMap::new();
    events.retain(|(at_ms, event, node, about)| {
        node.is_some() || seen.insert((event, *about), *at_ms).is_none_or(|last_ms| at_ms - last_ms > SAME_MS)
    });
    events.truncate(MOST_MOMENTS);
    events
}
