//! The few events that a report on one screen has room for.

use std::collections::BTreeSet;
use std::mem::discriminant;

use rcsim_observe::impact::{HarmKind, TestedHarm};
use rcsim_observe::{Event, Record, Summary, Verdict};
use rcsim_protocol::phrases::agreeing;

use super::SCREEN_WIDTH;
use crate::causes::harm_in_words;
use crate::fitted::{fitted, wrap_all};
use crate::human::left_out;
use crate::narration::{StoryLine, narrate, told_from};
use crate::outline::outline;
use crate::paint::{Paint, Plain, Style};
use crate::sentence::{Interest, sentence};
use crate::time::second_digits;

const LEGEND: &str = "(T+ virtual time, ! fault or action, v worse, ^ better)";
/// The nodes report the cluster as up within this time after its slots are served again, in ns.
const AFTERMATH_NS: u64 = 500_000_000;

/// How much an event adds to a story. If there is too little room, the later kinds go first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    /// Faults, actions and promotions, without which a story makes no sense.
    Frame,
    /// Other changes of processes, roles and data.
    Turn,
    /// The steps of a failover, and anything unusual.
    Step,
    /// What follows from the others in any run.
    Echo,
}

/// Some events of a run under a title.
pub(super) struct Excerpt {
    title: String,
    lines: Vec<StoryLine>,
    /// Where lines are left out, and how many.
    gap: Option<(usize, usize)>,
    /// The number of faults that it does not show.
    other_faults: usize,
}

impl Excerpt {
    /// The story of the first harm, or else the whole story, its main failover, or the events before its failure. At the
    /// standard width it takes at most `room` lines.
    pub(super) fn of(run: &Summary, room: usize) -> Excerpt {
        if let Some(harm) =
            run.impact.causes.first().filter(|it| !it.factors.is_empty() && !it.story.is_empty())
        {
            let is_alike = |other: &TestedHarm| discriminant(&other.kind) == discriminant(&harm.kind);
            let topic = match harm.kind {
                _ if run.impact.causes[1..].iter().any(is_alike) => harm_in_words(run, harm),
                HarmKind::LostWrites { .. } => "the lost writes".to_owned(),
                HarmKind::Outage { .. } => "the outage".to_owned(),
                _ if run.impact.causes.len() == 1 => "the failure".to_owned(),
                _ => harm_in_words(run, harm),
            };
            let steps = without_repetitions(harm.story.clone(), run);
            return Excerpt::within(run, format!("what led to {topic}"), &steps, Interest::Detail, room);
        }
        let mut records = outline(&run.records);
        let whole = Excerpt::new("story".to_owned(), told_from(&records, run, Interest::Story), 0);
        if whole.height(run) <= room {
            return whole;
        }
        let failure_ns = run.findings.iter().find(|finding| finding.known_as.is_none()).map(|it| it.at_ns);
        match failure_ns {
            Some(at_ns) if run.verdict >= Verdict::Liveness => {
                records.retain(|record| record.at_ns <= at_ns);
                let title = "before the failure, related or not".to_owned();
                Excerpt::within(run, title, &records, Interest::Story, room)
            }
            _ => Excerpt::of_main_failover(run, room)
                .unwrap_or_else(|| Excerpt::within(run, "story".to_owned(), &records, Interest::Story, room)),
        }
    }

    /// The longest outage that a promotion has ended; `None` if there is none.
    pub(super) fn of_main_failover(run: &Summary, room: usize) -> Option<Excerpt> {
        let replaced = run.impact.downtimes.iter().filter(|outage| {
            outage.shards.iter().any(|shard| shard.successor.is_some() && shard.successor != shard.master)
        });
        let outage = replaced.max_by_key(|outage| outage.length_ns())?;
        let mut records = outline(&run.records);
        // A shutdown or a slow disk takes its slots down some time after it has begun.
        let is_cause = |record: &&Record| {
            matches!(record.event, Event::FaultStarted { .. }) && record.at_ns <= outage.from_ns
        };
        let from_ns = records.iter().rfind(is_cause).map_or(outage.from_ns, |record| record.at_ns);
        records.retain(|record| (from_ns..=outage.until_ns + AFTERMATH_NS).contains(&record.at_ns));
        Some(Excerpt::within(run, "the main failover".to_owned(), &records, Interest::Story, room))
    }

    /// Its lines under their legend; none if it has no events.
    pub(super) fn text(&self, run: &Summary, width: usize, paint: &dyn Paint) -> Vec<String> {
        if self.lines.is_empty() {
            return Vec::new();
        }
        let mut lines = fitted(&self.lines, second_digits(run), paint, width);
        if let Some((at, count)) = self.gap {
            lines.insert(at, Vec::from_iter(left_out(count).map(|line| format!(" {line}"))));
        }
        let others = (self.other_faults > 0).then(|| {
            let faults = agreeing(self.other_faults, "fault is", "faults are");
            format!(" {} other {faults} not shown", self.other_faults)
        });
        let mut text = wrap_all([format!("{} {LEGEND}", paint.paint(Style::Heading, &self.title))], width);
        text.extend(lines.concat().into_iter().chain(others));
        text
    }

    fn new(title: String, mut lines: Vec<StoryLine>, other_faults: usize) -> Excerpt {
        // That several nodes did something a few milliseconds apart is a detail.
        for line in lines.iter_mut().filter(|line| line.again == 0) {
            line.last_ns = line.at_ns;
        }
        Excerpt { title, lines, gap: None, other_faults }
    }

    /// Drops the lighter events, and then the middle, until these records fit.
    fn within(run: &Summary, title: String, records: &[Record], level: Interest, room: usize) -> Excerpt {
        let other_faults = count_faults(&run.records, run).saturating_sub(count_faults(records, run));
        let with = |is_kept: &dyn Fn(&Record) -> bool| {
            let kept = Vec::from_iter(records.iter().filter(|record| is_kept(record)).cloned());
            Excerpt::new(title.clone(), narrate(&kept, &run.names, &run.faults, level), other_faults)
        };
        let with_weight = |lightest: Weight| with(&|record| weight(&record.event) <= lightest);
        for lightest in [Weight::Echo, Weight::Step, Weight::Turn] {
            let excerpt = with_weight(lightest);
            if !excerpt.lines.is_empty() && excerpt.height(run) <= room {
                return excerpt;
            }
        }
        // The story of a cause has few faults, and must show them all. The last turns are closest to the result.
        let turns = Vec::from_iter(records.iter().filter(|it| weight(&it.event) == Weight::Turn));
        for count in (0..turns.len().min(room)).rev() {
            let last_turns = &turns[turns.len() - count..];
            let excerpt =
                with(&|record| weight(&record.event) == Weight::Frame || last_turns.contains(&record));
            if level == Interest::Detail && !excerpt.lines.is_empty() && excerpt.height(run) <= room {
                return excerpt;
            }
        }
        let mut excerpt = with_weight(if level == Interest::Detail { Weight::Frame } else { Weight::Turn });
        if excerpt.lines.is_empty() {
            excerpt = with_weight(Weight::Echo);
        }
        excerpt.drop_middle(run, room);
        excerpt
    }

    fn drop_middle(&mut self, run: &Summary, room: usize) {
        let total = self.lines.len();
        if total > room {
            self.lines.drain(room / 2..total - room.div_ceil(2));
            self.gap = Some((room / 2, total - room));
        }
        while self.height(run) > room && self.lines.len() > 2 {
            // The end of a story is closer to its result, so the beginning gives way first.
            let (at, count) = self.gap.unwrap_or((self.lines.len() / 2, 0));
            let removed = if at > 1 && 2 * at >= self.lines.len() { at - 1 } else { at };
            self.lines.remove(removed);
            self.gap = Some((removed, count + 1));
        }
    }

    fn height(&self, run: &Summary) -> usize {
        // A long story is not worth formatting.
        if self.lines.len() > super::SCREEN_LINES {
            usize::MAX
        } else {
            self.text(run, SCREEN_WIDTH, &Plain).len()
        }
    }
}

fn count_faults(records: &[Record], run: &Summary) -> usize {
    let is_fault = |record: &&Record| match record.event {
        Event::FaultStarted { fault } => {
            run.faults.get(fault as usize).and_then(|ledger| ledger.kind).is_some_and(|kind| kind.is_fault())
        }
        _ => false,
    };
    records.iter().filter(is_fault).count()
}

/// Keeps only the first suspicion and FAIL flag of each node and its first refusal of each kind, and of the details only what deletes keys or nodes.
fn without_repetitions(mut steps: Vec<Record>, run: &Summary) -> Vec<Record> {
    let mut suspected = BTreeSet::new();
    let mut failed = BTreeSet::new();
    let mut refusals = BTreeSet::new();
    steps.retain(|record| match record.event {
        Event::Pfail { subject } => suspected.insert(subject),
        Event::Fail { subject, .. } => failed.insert(subject),
        Event::FailReceived { .. } => false,
        Event::KeysChanged { .. } | Event::NodeRemoved { .. } | Event::ProgramAsked { .. } => true,
        _ if sentence(&record.event, &run.names, &run.faults).interest > Interest::Story => false,
        Event::VoteDenied { .. } | Event::CannotFailover { .. } => {
            refusals.insert((record.place, record.event.reason()))
        }
        _ => true,
    });
    steps
}

fn weight(event: &Event) -> Weight {
    match event {
        Event::FaultStarted { .. } | Event::ProgramAsked { .. } | Event::Promoted { .. } => Weight::Frame,
        Event::Started { .. }
        | Event::Exited { .. }
        | Event::Fail { .. }
        | Event::Reconfigured { .. }
        | Event::CannotFailover { .. }
        | Event::VoteDenied { .. }
        | Event::KeysChanged { .. }
        | Event::SlotsMoved { .. }
        | Event::ReplicationUp { full: true, .. } => Weight::Turn,
        Event::FaultEnded { .. }
        | Event::ElectionScheduled { .. }
        | Event::ElectionWon { .. }
        | Event::ReplicationDown { .. }
        | Event::FailCleared { .. }
        | Event::StateFail { .. }
        | Event::StateOk => Weight::Echo,
        _ => Weight::Step,
    }
}
