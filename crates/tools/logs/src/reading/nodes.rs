//! Decides which segments of a file are of the same node: several nodes, or one node that was restarted?
//!
//! Segments are joined only for a reason: the same node ID, the same large pid, or the same place in the text and nothing
//! against it. In doubt they stay apart, and each log names the others that it may be.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::Gather;

use super::id::LoggedId;
use super::line::LoggedRole;
use super::log::{Log, TimedStatement};
use super::notice::Effect;
use super::said::{IdOrigin, LogStatement};
use super::segments::{DISORDER_MS, Segment};
use super::steps::StepBack;
use super::time::{HOUR_MS, has_year, shift_into_year};
use super::unique_names::UniqueNames;

/// Servers in different containers often have the same pid below this.
const SHARED_PIDS: u32 = 200;
/// Servers that are set up together start within this time.
const TOGETHER_MS: i64 = 10_000;
/// Beyond this many nodes in one file, the oldest ones are not compared with further segments.
const MOST_COMPARED: usize = 1_000;

/// One or more segments of the same node.
struct Node {
    segment: Segment,
    /// The times of the first and the last line of the segment that was joined last.
    latest_ms: (i64, i64),
    pids: BTreeSet<u32>,
    ids: BTreeSet<LoggedId>,
    /// The ID that its first segment found in nodes.conf.
    loaded: Option<LoggedId>,
    port: Option<u16>,
    /// Whether it loaded no ID, and said nothing of a cluster or of its end.
    is_unused: bool,
    /// Whether it is a process that could not start beside a running one.
    is_second_process: bool,
}

/// The log of each node in a file.
pub(crate) fn logs(file: &str, mut segments: Vec<Segment>) -> Vec<Log> {
    if let Some(dated_ms) = segments.iter().map(|segment| segment.span_ms.0).find(|at_ms| has_year(*at_ms)) {
        for segment in segments.iter_mut().filter(|segment| !has_year(segment.span_ms.0)) {
            let by_ms = shift_into_year(segment.span_ms.0, dated_ms);
            segment.log.shift(by_ms);
            segment.span_ms = (segment.span_ms.0 + by_ms, segment.span_ms.1 + by_ms);
        }
    }
    let mut nodes: Vec<Node> = Vec::new();
    let mut speakers = BTreeSet::new();
    let mut ids = BTreeSet::new();
    for mut next in segments.into_iter().map(Node::of) {
        // Only a known speaker or a known ID can belong to an earlier node.
        let is_new = speakers.insert(next.segment.speaker.clone()) && next.ids.is_disjoint(&ids);
        ids.extend(next.ids.iter().copied());
        let oldest = nodes.len().saturating_sub(MOST_COMPARED);
        match if is_new { None } else { owner(&nodes[oldest..], &next) } {
            Some(index) => nodes[oldest + index].join(next),
            None => {
                // With a pid that many nodes have, this may be the same node after a change of its clock.
                let step =
                    nodes.last().filter(|last| last.segment.pid == next.segment.pid).and_then(|last| {
                        last.step_back_to(&next).filter(|step| step.repeats_an_hour() && last.may_be(&next))
                    });
                next.segment.log.steps_back.extend(step);
                nodes.push(next);
            }
        }
    }
    // Outside the window a node says nothing, and cannot be told from others.
    if nodes.iter().any(|node| node.segment.log.lines > 0) {
        nodes.retain(|node| node.segment.log.lines > 0 || !node.ids.is_empty());
    }
    let names = names(file, &nodes);
    let mut by_speaker: BTreeMap<&str, Vec<(&Node, &String)>> = BTreeMap::new();
    for (node, name) in nodes.iter().zip(&names).take(MOST_COMPARED) {
        by_speaker.entry(&node.segment.speaker).or_default().push((node, name));
    }
    let twins = |node: &Node| -> BTreeSet<String> {
        let others = by_speaker.get(&*node.segment.speaker).into_iter().flatten().copied();
        others.filter(|(other, _)| node.may_be(other)).map(|(_, name)| name.clone()).gather()
    };
    let twins: Vec<BTreeSet<String>> = nodes.iter().map(twins).collect();
    let named = nodes.into_iter().zip(names).zip(twins).map(|((node, name), may_be)| {
        let mut log = Log { name, may_be, ..node.segment.log };
        log.sort();
        log
    });
    named.collect()
}

/// The node that a segment belongs to.
fn owner(nodes: &[Node], next: &Node) -> Option<usize> {
    let all = || nodes.iter().enumerate().rev();
    let same_speaker = || all().filter(|(_, node)| node.segment.speaker == next.segment.speaker);
    let by_id = all().find(|(_, node)| !node.ids.is_disjoint(&next.ids) && !node.has_other_port(next));
    let is_same_process = |node: &Node| {
        let is_unique = next.segment.pid >= SHARED_PIDS || !next.segment.speaker.is_empty();
        is_unique && !next.segment.has_start && node.pids.contains(&next.segment.pid)
    };
    let by_pid = || same_speaker().find(|(_, node)| is_same_process(node));
    let by_place = || {
        let mut fitting =
            same_speaker().filter(|(_, node)| node.is_in_place_of(next) && node.is_followed_by(next));
        let same_port = fitting.clone().find(|(_, node)| node.port.is_some() && node.port == next.port);
        same_port.or_else(|| fitting.next().filter(|_| fitting.next().is_none()))
    };
    let by_lines = || same_speaker().find(|(_, node)| node.is_quoted_by(next));
    by_id.or_else(by_pid).or_else(by_lines).or_else(by_place).map(|(index, _)| index)
}

impl Node {
    fn of(mut segment: Segment) -> Node {
        let said = || segment.log.moments.iter().map(|moment| &moment.said);
        let identities = said().filter_map(|said| match said {
            LogStatement::Identity(id, origin) if *id != LoggedId::UNKNOWN => Some((*id, *origin)),
            _ => None,
        });
        let ids = identities.clone().map(|(id, _)| id).gather();
        let loaded = identities.clone().find(|(_, origin)| *origin == IdOrigin::Loaded).map(|(id, _)| id);
        let port =
            said().find_map(|said| if let LogStatement::Port(port) = said { Some(*port) } else { None });
        let is_unused = loaded.is_none() && said().all(LogStatement::is_of_start);
        let is_second_process = said().any(|said| said.has_effect(Effect::SecondProcess));
        segment.log.is_mixed = contradicts_itself(&segment.log) && segment.pid < SHARED_PIDS;
        let pids = std::iter::once(segment.pid).gather();
        let latest_ms = segment.span_ms;
        Node { segment, latest_ms, pids, ids, loaded, port, is_unused, is_second_process }
    }

    fn join(&mut self, mut next: Node) {
        if next.is_second_process {
            // The running process continues: this one is no restart.
            next.segment.log.moments.retain(|moment| moment.said.has_effect(Effect::SecondProcess));
            next.segment.log.roles.clear();
            next.segment.log.activity.clear();
            return self.segment.log.append(next.segment.log);
        }
        if next.is_failed_start() && !next.segment.has_start && !self.pids.contains(&next.segment.pid) {
            // Without a start in between, the failure would count as the end of the previous process.
            let start = TimedStatement::new(next.segment.span_ms.0, LogStatement::Starting);
            next.segment.log.moments.insert(0, start);
        }
        if let Some(step) = self.step_back_to(&next) {
            self.take_step_back(step, &next);
        }
        self.latest_ms = next.segment.span_ms;
        let own = self.segment.span_ms;
        let other = next.segment.span_ms;
        self.segment.span_ms = (own.0.min(other.0), own.1.max(other.1));
        (self.segment.pid, self.segment.section) = (next.segment.pid, next.segment.section);
        self.segment.log.append(next.segment.log);
        self.pids.extend(next.pids);
        self.ids.extend(next.ids);
        self.port = self.port.or(next.port);
        (self.is_unused, self.is_second_process) = (next.is_unused, false);
    }

    /// The step back in time to a segment of this node, unless it may be a part that was given twice or in another order.
    fn step_back_to(&self, next: &Node) -> Option<StepBack> {
        let (first_ms, from_ms) = self.latest_ms;
        let (to_ms, last_ms) = next.segment.span_ms;
        let is_back = to_ms < from_ms - DISORDER_MS && self.segment.section == next.segment.section;
        if !is_back {
            return None;
        }
        // A newer part followed by an older one, as `cat redis.log*` gives, fits together when it is sorted.
        let is_overlapping = last_ms > first_ms + DISORDER_MS;
        let is_before_own_start = self.start_of(next).is_some_and(|start| to_ms < start.at_ms);
        let is_repeated =
            self.segment.log.activity.iter().any(|(first, last)| (*first..=*last).contains(&to_ms))
                && last_ms >= from_ms
                && next.segment.log.activity.iter().any(|(first, last)| (*first..=*last).contains(&from_ms));
        let step = StepBack { line: next.segment.first_line, from_ms, to_ms, is_undone: false };
        ((is_overlapping || is_before_own_start || step.repeats_an_hour()) && !is_repeated).then_some(step)
    }

    /// The start of the process that wrote a segment, if that is among the lines so far.
    fn start_of(&self, next: &Node) -> Option<&TimedStatement> {
        if next.segment.has_start || next.segment.pid != self.segment.pid {
            return None;
        }
        self.segment.log.moments.iter().rfind(|moment| moment.said == LogStatement::Starting)
    }

    /// Notes a step back in time, and keeps it from looking like a crash and a restart when the lines are sorted.
    fn take_step_back(&mut self, mut step: StepBack, next: &Node) {
        let start_ms = self.start_of(next).map(|start| start.at_ms);
        let log = &mut self.segment.log;
        step.is_undone = log.zone.is_none() && step.repeats_an_hour() && step.mixes(log, &next.segment.log);
        if step.is_undone {
            log.shift(-HOUR_MS);
            let (first_ms, last_ms) = self.segment.span_ms;
            self.segment.span_ms = (first_ms - HOUR_MS, last_ms - HOUR_MS);
        } else if start_ms.is_some_and(|start_ms| step.to_ms < start_ms) {
            // No line of a process comes before its start.
            let start = log.moments.iter_mut().rfind(|moment| moment.said == LogStatement::Starting);
            start.into_iter().for_each(|start| start.at_ms = step.to_ms);
        }
        log.steps_back.push(step);
    }

    /// Whether its first statement is a failure to start. That shows a new process, even if its first lines are missing.
    fn is_failed_start(&self) -> bool {
        let first = self.segment.log.moments.first();
        first.is_some_and(|it| {
            it.said.has_effect(Effect::SecondProcess) || it.said.has_effect(Effect::StartFails)
        })
    }

    /// Whether a segment only repeats lines of this node, as a reply in a thread does.
    fn is_quoted_by(&self, next: &Node) -> bool {
        let own = &self.segment.log.moments;
        let quoted = &next.segment.log.moments;
        let is_own = |quoted: &TimedStatement| {
            own.iter().any(|own| (own.at_ms, &own.said) == (quoted.at_ms, &quoted.said))
        };
        let has_two_times = quoted.iter().any(|moment| moment.at_ms != quoted[0].at_ms);
        next.segment.label.is_empty()
            && self.pids.contains(&next.segment.pid)
            && has_two_times
            && quoted.iter().all(is_own)
    }

    fn has_other_port(&self, other: &Node) -> bool {
        self.port.zip(other.port).is_some_and(|(own, other)| own != other)
    }

    /// Whether a segment has the same prefix, or stands under the same heading or one with the same name.
    fn is_in_place_of(&self, next: &Node) -> bool {
        let own = &self.segment;
        let next = &next.segment;
        !own.speaker.is_empty()
            || own.section == next.section
            || !own.label.is_empty() && own.label == next.label
    }

    /// Whether a segment can be the continuation of this node's log.
    fn is_followed_by(&self, next: &Node) -> bool {
        let gap_ms = next.segment.span_ms.0 - self.segment.span_ms.1;
        let has_other_id = next.loaded.is_some_and(|id| !self.ids.is_empty() && !self.ids.contains(&id));
        let is_sibling =
            self.is_unused && gap_ms < TOGETHER_MS && self.segment.speaker.is_empty() && !next.ids.is_empty();
        let is_later = gap_ms >= -DISORDER_MS || next.is_second_process;
        let is_known =
            next.segment.has_start || next.is_failed_start() || next.segment.pid == self.segment.pid;
        is_later && is_known && !is_sibling && !has_other_id && !self.has_other_port(next)
    }

    /// Whether nothing shows that two nodes of the result are different ones.
    fn may_be(&self, other: &Node) -> bool {
        let (first, second) =
            if self.segment.span_ms < other.segment.span_ms { (self, other) } else { (other, self) };
        let one = &first.segment;
        let next = &second.segment;
        let are_named = !one.label.is_empty() && !next.label.is_empty() && one.label != next.label;
        let role = |segment: &Segment| segment.log.roles.first().map(|(_, role)| *role);
        let is_same_process = one.pid == next.pid && role(one) == role(next) && !next.has_start;
        // A new pid needs a start in between.
        let least_gap_ms = if next.has_start || one.pid == next.pid { 0 } else { DISORDER_MS };
        let can_follow =
            next.span_ms.0 - one.span_ms.1 > least_gap_ms || is_same_process && !std::ptr::eq(one, next);
        let has_other_id = second.loaded.is_some() && !first.ids.is_empty();
        can_follow
            && one.speaker == next.speaker
            && !are_named
            && !has_other_id
            && !self.has_other_port(other)
    }
}

/// Whether no single process can have written these lines: the same change of state twice in a row, or roles that change
/// back and forth for no reason.
fn contradicts_itself(log: &Log) -> bool {
    let states = log
        .moments
        .iter()
        .filter(|moment| matches!(moment.said, LogStatement::StateOk | LogStatement::StateFail));
    let states: Vec<_> = states.collect();
    let is_repeated = states.windows(2).any(|pair| {
        pair[0].said == pair[1].said && (1..TOGETHER_MS).contains(&(pair[1].at_ms - pair[0].at_ms))
    });
    let has_reason = |at_ms: i64| {
        let from = log.moments.partition_point(|moment| moment.at_ms < at_ms - DISORDER_MS);
        let mut near = log.moments[from..].iter().take_while(|moment| moment.at_ms <= at_ms + DISORDER_MS);
        near.any(|moment| moment.said.changes_role())
    };
    let promotions = log.roles.iter().skip(1).filter(|(_, role)| *role == LoggedRole::Master);
    is_repeated || promotions.filter(|(at_ms, _)| !has_reason(*at_ms)).count() >= 2
}

/// `file` for a single node; otherwise `file/name`, with the name from prefix, heading, port or pid.
fn names(file: &str, nodes: &[Node]) -> Vec<String> {
    if nodes.len() == 1 {
        return vec![file.to_owned()];
    }
    let mut taken = UniqueNames::default();
    let mut ports = BTreeMap::<_, usize>::new();
    let mut speakers = BTreeMap::<_, usize>::new();
    for node in nodes {
        *ports.entry(node.port).or_default() += 1;
        *speakers.entry(&node.segment.speaker).or_default() += 1;
    }
    let name = |node: &Node| {
        let Segment { speaker, label, pid, .. } = &node.segment;
        let is_own_port = ports[&node.port] == 1;
        let own = match node.port.filter(|_| is_own_port) {
            Some(port) => format!("port-{port}"),
            None => format!("pid-{pid}"),
        };
        let is_shared = speakers[speaker] > 1;
        let name = match (speaker.is_empty(), label.is_empty()) {
            (true, true) => own,
            (true, false) => label.clone(),
            (false, _) if is_shared => format!("{speaker}-{own}"),
            (false, _) => speaker.clone(),
        };
        format!("{file}/{}", taken.take(name))
    };
    nodes.iter().map(name).collect()
}
