//! Converts records to the lines of a story: which are shown, in which order, and which are combined.
//!
//! The same sentence from several nodes within a quarter of a second is one line, at the time of the first; the line
//! shows the period. The direct effects of a fault on its target are not repeated. If a node repeats a sentence more
//! than three times, the repetitions are counted. Slots that are migrated one after the other are combined
//! (`slot_batches`). With [`Interest::Trace`] every record has its own line.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{Event, FaultLedger, Finding, Names, Place, Record, Summary};
use rcsim_protocol::phrases::enumerated;
use rcsim_protocol::{Gather, SharedSort};

use crate::client_failures;
use crate::ending::{Remarks, remarks};
use crate::escape::in_line;
use crate::outline::{Forgotten, outline};
use crate::paint::{Paint, Style};
use crate::sentence::{Interest, Sentence, Symbol, WhyKind, say, sentence};
use crate::slot_batches::SlotBatches;
use crate::table::{Align, display_width, pad};
use crate::time::{length, rounded, stamp};
use crate::verdict::finding_in_words;

/// Lines with the same text within this time are combined, in ns.
const TOGETHER_NS: u64 = 250_000_000;
/// If a node repeats a sentence more often than this, with at most a second in between, the repetitions are counted.
const TOLD_EACH_TIME: usize = 3;
const AGAIN_NS: u64 = 1_000_000_000;
/// Maximum number of names in a line; the others are counted.
const NAMES_IN_LINE: usize = 6;
/// A common beginning of names is shortened if it has at least this length.
const SHORTEST_STEM: usize = 4;
/// Maximum width of the name column, in characters. Longer names push the rest to the right.
const WIDEST_WHO: usize = 22;
const WIDEST_WHAT: usize = 46;

/// The subject of lines about no particular host. Text leaves it out; JSON and the lab have it.
const WORLD: &str = "world";

/// A line of the story.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoryLine {
    /// The virtual time of its first record, in ns.
    pub at_ns: u64,
    /// The virtual time of its last record, in ns.
    pub last_ns: u64,
    /// The subjects of the sentence; `world` if there is no particular one.
    pub who: Vec<String>,
    /// What it says.
    pub sentence: Sentence,
    /// The number of repetitions without a line of their own.
    pub again: u64,
}

impl StoryLine {
    /// The names: all of them, or the first ones and the number of the others.
    pub fn subjects(&self) -> String {
        match self.who.len() {
            1 if self.sentence.why_kind == WhyKind::Program => format!("terminal {}", self.who[0]),
            0..=NAMES_IN_LINE => listed(&self.who),
            more => {
                format!("{} and {} more", listed(&self.who[..NAMES_IN_LINE - 1]), more - NAMES_IN_LINE + 1)
            }
        }
    }

    /// The subjects and the predicate as one clause: `n2 n3 vote for n4`.
    pub fn clause(&self) -> String {
        match (self.is_about_world(), self.sentence.verb) {
            (true, _) => self.what(),
            (false, "") => format!("{}: {}", self.subjects(), self.what()),
            (false, _) => format!("{} {}", self.subjects(), self.what()),
        }
    }

    fn is_about_world(&self) -> bool {
        self.sentence.verb.is_empty() && self.who == [WORLD]
    }

    /// The predicate, singular or plural.
    pub fn what(&self) -> String {
        self.sentence.predicate(self.who.len() > 1)
    }

    /// The reason, the number of repetitions, and the period covered by the line if it is a millisecond or more.
    pub fn why(&self) -> String {
        let apart = self.last_ns - self.at_ns;
        let within = if apart < 1_000_000 {
            String::new()
        } else {
            format!("these events span {}", whole_millis(apart))
        };
        let again = match self.again {
            0 => String::new(),
            1 => "repeated once".to_owned(),
            again => format!("repeated {again} more times"),
        };
        let parts = [self.sentence.why.as_str(), &again, &within];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("; ")
    }
}

/// Lists names. If they differ only in their number, the common part is written once: `redis-node-1,2`.
pub(crate) fn listed(names: &[String]) -> String {
    let stem = |name: &str| name.trim_end_matches(|letter: char| letter.is_ascii_digit()).len();
    let mut list = String::new();
    let mut last = "";
    for name in names {
        let (stem, last_stem) = (stem(name), stem(last));
        let is_next = stem >= SHORTEST_STEM && stem < name.len() && last[..last_stem] == name[..stem];
        let (sign, part) = if is_next { (",", &name[stem..]) } else { (" ", name.as_str()) };
        list.push_str(if list.is_empty() { "" } else { sign });
        list.push_str(part);
        last = name;
    }
    list
}

/// The names of nodes in a sentence: `n1, n2 and n3`.
pub fn named(places: &[Place], names: &Names) -> String {
    shortened_list(places.iter().map(|place| names.place(*place)).collect())
}

/// Like [`enumerated`]; of many words the first ones are listed and the others counted.
pub fn shortened_list(mut words: Vec<String>) -> String {
    if words.len() > NAMES_IN_LINE {
        let others = words.split_off(NAMES_IN_LINE - 1);
        words.push(format!("{} more", others.len()));
    }
    enumerated(&words, "and")
}

fn whole_millis(ns: u64) -> String {
    length(ns.div_ceil(1_000_000) * 1_000_000)
}

/// The lines for these records, up to `level`, in order of time.
pub fn narrate(records: &[Record], names: &Names, faults: &[FaultLedger], level: Interest) -> Vec<StoryLine> {
    let mut lines = Vec::<StoryLine>::new();
    let mut batches = SlotBatches::default();
    let mut recent = RecentLines::default();
    let mut forgotten = Forgotten::default();
    let recorded_ends = recorded_ends(records);
    let mut starts_ns = BTreeMap::new();
    let names = &mut names.clone();
    for record in records {
        match record.event {
            Event::FaultStarted { fault } => _ = starts_ns.insert(fault, record.at_ns),
            Event::Judged { .. } => continue,
            _ => {}
        }
        names.now_ns = Some(record.at_ns);
        let mut said = sentence(&record.event, names, faults);
        if let Some(node) = forgotten.returns_with(record) {
            let rest = format!("the forgotten node {} again", names.node(node));
            said = Sentence { symbol: Symbol::Down, interest: Interest::Story, verb: "adds", rest, ..said };
        }
        let told = told_by_fault(record, names, &lines) || is_over_at_once(record, &starts_ns);
        if said.interest > level || (level < Interest::Trace && told) {
            continue;
        }
        if level == Interest::Story && batches.take(record, names, &mut lines) {
            continue;
        }
        if let Event::FaultStarted { fault } = record.event
            && let Some(ledger) = faults.get(fault as usize)
            && crate::fault::lasts_until_its_end(ledger)
        {
            // A story that stops before the end of a fault does not give its length away.
            let end_ns = ledger.execution_at(record.at_ns).and_then(|execution| execution.end_ns);
            let told_end_ns = end_ns.filter(|end_ns| recorded_ends.contains(&(fault, *end_ns)));
            said.why.push_str(&how_long(record.at_ns, told_end_ns));
        }
        let who = subjects(record, &said, names);
        let line = StoryLine { at_ns: record.at_ns, last_ns: record.at_ns, who, sentence: said, again: 0 };
        if level == Interest::Trace || !(joined(&mut lines, &line) || recent.count(&mut lines, &line)) {
            batches.begin(record, lines.len());
            lines.push(line);
        }
    }
    lines
}

/// The events of a run and the failed operations of its clients, in order of time.
pub(crate) fn told(summary: &Summary, level: Interest) -> Vec<StoryLine> {
    told_from(&summary.records, summary, level)
}

pub(crate) fn told_from(records: &[Record], summary: &Summary, level: Interest) -> Vec<StoryLine> {
    let is_told = |record: &&Record| !crate::applications::replaces(record, summary);
    let has_applications = level < Interest::Trace && !summary.applications.is_empty();
    let fewer = has_applications.then(|| Vec::from_iter(records.iter().filter(is_told).cloned()));
    let mut lines = narrate(fewer.as_deref().unwrap_or(records), &summary.names, &summary.faults, level);
    lines.extend(client_failures::story(summary));
    lines.extend(crate::applications::story(summary, level));
    if level == Interest::Trace {
        lines.extend(crate::applications::request_lines(summary));
    }
    lines.shared_sort_by_key(|line| line.at_ns);
    lines
}

/// The story of a run: events and findings in order of time, and problems at the end, if any.
pub fn story(summary: &Summary, level: Interest) -> Vec<StoryLine> {
    with_results(told(summary, level), summary)
}

/// The story with only the events that changed the outcome.
pub(crate) fn short_story(summary: &Summary) -> Vec<StoryLine> {
    with_results(told_from(&outline(&summary.records), summary, Interest::Story), summary)
}

fn with_results(mut lines: Vec<StoryLine>, summary: &Summary) -> Vec<StoryLine> {
    lines.extend(summary.findings.iter().map(|finding| finding_line(summary, finding)));
    lines.shared_sort_by_key(|line| line.at_ns);
    lines.extend(last_line(summary));
    lines
}

fn last_line(summary: &Summary) -> Option<StoryLine> {
    let end_ns = summary.sim_ns;
    let Remarks { clause, .. } = remarks(summary);
    let unreachable = summary.ending.unreachable_writes();
    let rest = match unreachable {
        0 => clause?,
        1 => "1 acknowledged write cannot be read at the end".to_owned(),
        _ => format!("{unreachable} acknowledged writes cannot be read at the end"),
    };
    let sentence = say(Symbol::Down, Interest::Story, "", rest, "");
    Some(StoryLine { at_ns: end_ns, last_ns: end_ns, who: vec![WORLD.to_owned()], sentence, again: 0 })
}

pub(crate) fn finding_line(run: &Summary, finding: &Finding) -> StoryLine {
    let mut who: Vec<String> = match finding.places.is_empty() {
        true => vec![WORLD.to_owned()],
        false => finding.places.iter().map(|place| run.names.place(*place)).collect(),
    };
    // One node may have both parts in a finding, as when it has acknowledged a write and then lacks it.
    who.dedup();
    let rest = finding_in_words(run, finding);
    let sentence = say(Symbol::Violation, Interest::Story, "", rest, &finding.text);
    StoryLine { at_ns: finding.at_ns, last_ns: finding.at_ns, who, sentence, again: 0 }
}

fn subjects(record: &Record, said: &Sentence, names: &Names) -> Vec<String> {
    match record.place {
        _ if !said.subjects.is_empty() => said.subjects.clone(),
        Some(place) => vec![names.place(place)],
        None => vec![WORLD.to_owned()],
    }
}

/// Whether the line of a fault at the same instant already says this.
fn told_by_fault(record: &Record, names: &Names, lines: &[StoryLine]) -> bool {
    let by_fault =
        matches!(record.event, Event::Crashed | Event::PoweredOff | Event::Paused | Event::Resumed);
    let Some(place) = record.place else { return false };
    if !by_fault {
        return false;
    }
    let name = names.place(place);
    let mut same_time = lines.iter().rev().take_while(|line| line.at_ns == record.at_ns);
    same_time.any(|line| line.sentence.symbol == Symbol::Fault && line.who.contains(&name))
}

/// Whether this is the end of a fault that started at the same instant, which needs no second line.
fn is_over_at_once(record: &Record, starts_ns: &BTreeMap<u32, u64>) -> bool {
    matches!(record.event, Event::FaultEnded { fault } if starts_ns.get(&fault) == Some(&record.at_ns))
}

/// The number and the time of each fault that ends in these records.
fn recorded_ends(records: &[Record]) -> BTreeSet<(u32, u64)> {
    let ends = records.iter().filter_map(|record| match record.event {
        Event::FaultEnded { fault } => Some((fault, record.at_ns)),
        _ => None,
    });
    ends.gather()
}

/// The duration of a fault, if its end is recorded: `, for 6s`.
fn how_long(from_ns: u64, end_ns: Option<u64>) -> String {
    let lasts = end_ns.map(|end_ns| end_ns - from_ns).filter(|lasts| *lasts > 0);
    lasts.map(|lasts| format!(", for {}", rounded(lasts))).unwrap_or_default()
}

/// Merges the line into a recent one with the same text, unless that already has its nodes.
fn joined(lines: &mut [StoryLine], line: &StoryLine) -> bool {
    if line.sentence.verb.is_empty() || !line.sentence.subjects.is_empty() {
        return false;
    }
    // The node's line must not move in front of another kind of event at that node, which may be its cause.
    let is_barrier = |other: &StoryLine| {
        let is_other_kind =
            other.sentence.verb != line.sentence.verb || other.sentence.symbol == Symbol::Fault;
        is_other_kind && other.who.iter().any(|name| line.who.contains(name))
    };
    let is_open = |other: &&mut StoryLine| other.at_ns + TOGETHER_NS >= line.at_ns && !is_barrier(other);
    let mut recent = lines.iter_mut().rev().take_while(is_open);
    let same = |other: &&mut StoryLine| {
        other.sentence == line.sentence && !other.who.iter().any(|name| line.who.contains(name))
    };
    let Some(other) = recent.find(same) else { return false };
    other.who.extend(line.who.iter().cloned());
    other.last_ns = line.at_ns;
    true
}

/// The lines that can still be repeated.
#[derive(Default)]
struct RecentLines {
    /// By the `rest` and the `why` of their sentences.
    indexes: BTreeMap<(String, String), Vec<usize>>,
    /// The number of lines that were seen.
    seen: usize,
}

impl RecentLines {
    /// Counts the line as a repetition, if it is one.
    fn count(&mut self, lines: &mut [StoryLine], line: &StoryLine) -> bool {
        let words = |line: &StoryLine| (line.sentence.rest.clone(), line.sentence.why.clone());
        for (index, new) in lines.iter().enumerate().skip(std::mem::replace(&mut self.seen, lines.len())) {
            self.indexes.entry(words(new)).or_default().push(index);
        }
        let Some(indexes) = self.indexes.get_mut(&words(line)) else { return false };
        indexes.retain(|index| lines[*index].last_ns + AGAIN_NS >= line.at_ns);
        let is_same =
            |index: &&usize| lines[**index].sentence == line.sentence && lines[**index].who == line.who;
        let mut same = indexes.iter().rev().filter(is_same);
        let Some(&last) = same.next() else { return false };
        if lines[last].again == 0 && same.count() + 1 < TOLD_EACH_TIME {
            return false;
        }
        lines[last].again += 1;
        lines[last].last_ns = line.at_ns;
        true
    }
}

/// Formats the lines with aligned columns: time, symbol, subject, predicate, reason. `digits` is the width of the
/// seconds. Control characters in names and arguments are [escaped](crate::escape).
pub fn aligned(lines: &[StoryLine], digits: usize, paint: &dyn Paint) -> Vec<String> {
    let who = |line: &StoryLine| {
        if line.is_about_world() { String::new() } else { in_line(&line.subjects()).into_owned() }
    };
    let what = |line: &StoryLine| in_line(&line.what()).into_owned();
    let widest = |texts: &mut dyn Iterator<Item = String>, most: usize| {
        texts.map(|text| display_width(&text)).filter(|width| *width <= most).max().unwrap_or(0)
    };
    let who_width = widest(&mut lines.iter().map(who), WIDEST_WHO);
    let what_width = widest(&mut lines.iter().map(what), WIDEST_WHAT);
    let line = |line: &StoryLine| {
        let style = line.sentence.symbol.style();
        let head = paint.paint(Style::Dim, &stamp(line.at_ns, digits));
        let symbol = paint.paint(style, line.sentence.symbol.text());
        let who = pad(&who(line), who_width, Align::Left);
        let what = what(line);
        let why = line.why();
        let gap = if why.is_empty() { 0 } else { what_width };
        let what = paint.paint(style, &pad(&what, gap, Align::Left));
        let why = if why.is_empty() { why } else { format!("  {}", paint.paint(Style::Dim, &in_line(&why))) };
        format!(" {head} {symbol}  {who}  {what}{why}")
    };
    lines.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::NodeIx;

    use super::*;
    use crate::example;
    use crate::paint::Plain;

    fn told(records: &[Record], level: Interest) -> String {
        let lines = narrate(records, &example::names(), &example::faults(), level);
        aligned(&lines, 2, &Plain).join("\n")
    }

    #[test]
    fn the_story_of_a_failover_reads_like_one() {
        example::check("story.txt", &told(&example::records(), Interest::Story));
    }

    #[test]
    fn at_trace_nothing_is_told_together_and_nothing_is_left_out() {
        let records = example::records();
        assert_eq!(told(&records, Interest::Trace).lines().count(), records.len());
    }

    #[test]
    fn what_names_have_in_common_is_told_once() {
        let told = |names: &str| listed(&names.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(
            told("redis-node-1 redis-node-10 redis-node-3 cache redis-node-4"),
            "redis-node-1,10,3 cache redis-node-4"
        );
        assert_eq!(told("n1 n2"), "n1 n2");
        assert_eq!(told("cache cache-1"), "cache cache-1");
    }

    #[test]
    fn the_same_words_are_told_together_only_while_they_are_near_and_of_different_nodes() {
        let seen = |at_ms: u64, place| Record {
            at_ns: at_ms * 1_000_000,
            place: Some(Place(place)),
            event: Event::Pfail { subject: NodeIx(0) },
        };
        let lines = |records: &[Record]| told(records, Interest::Story).lines().count();
        assert_eq!(lines(&[seen(0, 1), seen(250, 2)]), 1);
        assert_eq!(lines(&[seen(0, 1), seen(251, 2)]), 2);
        assert_eq!(lines(&[seen(0, 1), seen(10, 1)]), 2);
    }

    #[test]
    fn a_combined_line_never_stands_before_its_cause() {
        let at =
            |at_ms: u64, place, event| Record { at_ns: at_ms * 1_000_000, place: Some(Place(place)), event };
        let cause = rcsim_observe::reason::StateCause::Minority { reachable: 1, needed: 2 };
        let down = Event::StateFail { cause };
        let heard = Event::FailReceived { subject: NodeIx(0), from: NodeIx(1) };
        let records = [
            at(0, 1, down.clone()),
            at(1, 2, heard.clone()),
            at(1, 2, down.clone()),
            at(2, 3, heard),
            at(2, 3, down),
        ];
        let lines = narrate(&records, &example::names(), &[], Interest::Story);
        let told: Vec<String> =
            lines.iter().map(|line| format!("{} {}", line.subjects(), line.sentence.verb)).collect();
        assert_eq!(told, ["n2 reports", "n3 n4 learns", "n3 n4 reports"]);
    }

    #[test]
    fn what_goes_on_and_on_is_counted() {
        let seen = |at_ms: u64| Record {
            at_ns: at_ms * 1_000_000,
            place: Some(Place(1)),
            event: Event::Pfail { subject: NodeIx(0) },
        };
        let often: Vec<Record> = (0..50).map(|turn| seen(turn * 100)).collect();
        let lines = narrate(&often, &example::names(), &[], Interest::Story);
        assert_eq!(lines.iter().map(|line| line.again).collect::<Vec<_>>(), [0, 0, 47]);
        assert!(
            lines[2].why().ends_with("repeated 47 more times; these events span 4.7s"),
            "{}",
            lines[2].why()
        );
        let seldom: Vec<Record> = (0..50).map(|turn| seen(turn * 1001)).collect();
        assert_eq!(narrate(&seldom, &example::names(), &[], Interest::Story).len(), 50);
    }

    #[test]
    fn many_names_are_counted() {
        let who = (1..=9).map(|number| format!("n{number}")).collect();
        let sentence = sentence(&Event::StateOk, &example::names(), &[]);
        let line = StoryLine { at_ns: 0, last_ns: 37_400_000, who, sentence, again: 0 };
        assert_eq!(line.subjects(), "n1 n2 n3 n4 n5 and 4 more");
        assert_eq!(line.what(), "report the cluster as up");
        assert_eq!(line.why(), "these events span 38ms");
    }

    #[test]
    fn a_line_is_compared_only_with_lines_of_the_same_words() {
        let mut recent = RecentLines::default();
        let mut lines = Vec::new();
        for fault in 100..1_100 {
            let sentence = sentence(&Event::FaultStarted { fault }, &example::names(), &[]);
            let line = StoryLine { at_ns: 0, last_ns: 0, who: Vec::new(), sentence, again: 0 };
            assert!(!recent.count(&mut lines, &line));
            lines.push(line);
        }
        assert_eq!(recent.indexes.values().map(Vec::len).max(), Some(1));
    }
}
