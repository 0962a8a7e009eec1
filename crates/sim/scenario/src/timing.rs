//! Validates times: events after the end of the run, faults that do not end, time limits that cannot be evaluated.

use std::collections::BTreeMap;

use crate::code;
use crate::diagnostic::Diagnostics;
use crate::limits::MOST_ROUNDS;
use crate::model::{
    Action, ActionKind, Anchor, Edge, Entry, FaultRef, Nemesis, NemesisFault, RunEnd, Scenario, Span,
    StepKind, When,
};
use crate::read::{Bound, Placed};
use crate::source::TreeNode;

/// Checks the entries and the time limits of all `eventually` against the end of the run.
pub(crate) fn check(
    entries: &[Placed],
    bounds: &[Bound],
    scenario: &Scenario,
    until: Option<Span>,
    diagnostics: &mut Diagnostics,
) {
    let mut timing = Timing::new(entries, scenario, until.unwrap_or(Span::ZERO), diagnostics);
    // An entry with an error may be the one that a reference point means.
    if entries.iter().all(|placed| placed.entry.is_some()) {
        bounds.iter().for_each(|bound| timing.check_anchor(bound));
    }
    let Some(until) = until else { return };
    for placed in entries {
        timing.check_entry(placed, until);
    }
    for bound in bounds {
        timing.check_bound(bound, until);
    }
}

/// When something happens or ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum EntryTime {
    /// At this time, at the latest.
    At(Span),
    /// Unknown before the run.
    Open,
    /// Not before the end of the run.
    Never,
}

struct Timing<'t> {
    entries: &'t [Placed],
    nemesis: Option<&'t Nemesis>,
    diagnostics: &'t mut Diagnostics,
    /// Whether the run continues after `until` for as long as its faults and its time limits need.
    is_extended: bool,
    /// Whether some entry waits for something instead of a time.
    has_trigger: bool,
    /// For each entry, whether it was already reported as endless.
    blamed: Vec<bool>,
    /// The indexes of the entries by their id, and by their action word.
    by_name: BTreeMap<&'t str, Vec<usize>>,
    /// The times of the entries that can end a fault without a length, by the number of the fault's kind.
    endings: Vec<Endings>,
    /// The results of [`Timing::latest`] by name (empty for all faults) and by whether the end is meant.
    latest_by_name: BTreeMap<(String, bool), Option<Span>>,
}

/// The times at which entries end one kind of fault.
#[derive(Default)]
struct Endings {
    has_open_time: bool,
    /// From the last entry backwards, each time that is later than all before it.
    times: Vec<Span>,
}

impl<'t> Timing<'t> {
    fn new(
        entries: &'t [Placed],
        scenario: &'t Scenario,
        until: Span,
        diagnostics: &'t mut Diagnostics,
    ) -> Timing<'t> {
        let valid =
            || entries.iter().enumerate().filter_map(|(index, placed)| Some((index, placed.entry.as_ref()?)));
        let mut by_name: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (index, entry) in valid() {
            by_name.entry(&entry.id).or_default().push(index);
            by_name.entry(entry.action.kind().word()).or_default().push(index);
        }
        let mut endings: Vec<Endings> = ActionKind::ALL.iter().map(|_| Endings::default()).collect();
        for (_, entry) in valid().rev() {
            let is_ended = |fault: &ActionKind| actions_that_end(*fault).contains(&entry.action.kind());
            for fault in ActionKind::ALL.into_iter().filter(is_ended) {
                let Endings { has_open_time, times } = &mut endings[fault as usize];
                match last_time(&entry.when, until) {
                    EntryTime::At(time) if times.last() < Some(&time) => times.push(time),
                    EntryTime::At(_) | EntryTime::Never => {}
                    EntryTime::Open => *has_open_time = true,
                }
            }
        }
        let blamed = vec![false; entries.len()];
        let latest_by_name = BTreeMap::new();
        let has_trigger = valid().any(|(_, entry)| last_time(&entry.when, until) == EntryTime::Open);
        let nemesis = scenario.nemesis.as_ref();
        let is_extended = scenario.end() == RunEnd::Judged;
        Timing {
            entries,
            nemesis,
            diagnostics,
            is_extended,
            has_trigger,
            blamed,
            by_name,
            endings,
            latest_by_name,
        }
    }

    // ---- entries ------------------------------------------------------------------------------------------

    fn check_entry(&mut self, placed: &Placed, until: Span) {
        let Some(entry) = &placed.entry else { return };
        if self.is_extended && entry.parent_for(StepKind::Restart).is_some() {
            return;
        }
        match &entry.when {
            When::At(at) => self.check_before_end(&placed.node, "at", *at, until),
            When::On { after, .. }
            | When::OnEvent { after, .. }
            | When::OnRequest { after, .. }
            | When::Following { after, .. } => self.check_before_end(&placed.node, "after", *after, until),
            When::Every { every, from, to, times } => {
                let key = if placed.node.get("from").is_some() { "from" } else { "every" };
                self.check_before_end(&placed.node, key, *from, until);
                if *every == Span::ZERO {
                    let node = place(&placed.node, "every");
                    let message = "the interval must be more than zero".to_owned();
                    self.diagnostics.error(code::OUT_OF_RANGE, node.place, message).at(&node.pointer);
                } else if times.is_none() {
                    let window_ns = to.unwrap_or(until).min(until).as_nanos().saturating_sub(from.as_nanos());
                    self.check_rounds(&placed.node, window_ns / every.as_nanos());
                }
                if let Some(to) = to.filter(|to| to < from) {
                    let node = place(&placed.node, "to");
                    let message = format!("it would end at {to}, before the first time at {from}");
                    self.diagnostics.error(code::ENDS_FIRST, node.place, message).at(&node.pointer);
                }
            }
        }
    }

    fn check_rounds(&mut self, entry: &TreeNode, rounds: u64) {
        if rounds > MOST_ROUNDS {
            let node = place(entry, "every");
            let message = format!("this entry would act {rounds} times; the limit is {MOST_ROUNDS}");
            let error = self.diagnostics.error(code::TOO_LARGE, node.place, message).at(&node.pointer);
            error.help(
                "choose a longer interval, or end it with \"to\" or \"times\"; \"clients\" send steady load",
            );
        }
    }

    fn check_before_end(&mut self, entry: &TreeNode, key: &str, at: Span, until: Span) {
        if at < until {
            return;
        }
        let node = place(entry, key);
        let message = "this would happen after the end of the run".to_owned();
        let error = self.diagnostics.error(code::AFTER_END, node.place, message).at(&node.pointer);
        error
            .label(format!("the run ends at {until}"))
            .help("choose an earlier time, or set a later \"until\"");
    }

    // ---- anchors ------------------------------------------------------------------------------------------

    fn check_anchor(&mut self, bound: &Bound) {
        let Some(anchor) = &bound.of else { return };
        let drawn = match &anchor.fault {
            FaultRef::Kind(kind) => self.nemesis.is_some_and(|nemesis| draws(nemesis, *kind)),
            FaultRef::Id(_) => self.nemesis.is_some(),
        };
        if drawn || self.by_name.contains_key(name_of(anchor)) || self.diagnostics.is_full() {
            return;
        }
        let node = place(&bound.node, "of");
        let (message, help) = match &anchor.fault {
            FaultRef::Kind(kind) => (format!("nothing in the timeline is a {}", kind.word()), None),
            FaultRef::Id(id) => {
                let ids =
                    || self.entries.iter().filter_map(|placed| Some(placed.entry.as_ref()?.id.as_str()));
                let words = ActionKind::ALL.iter().map(|kind| kind.word());
                let near = crate::suggest::nearest(id, ids().chain(words));
                (
                    format!("no entry of the timeline has the id \"{id}\""),
                    near.map(|id| format!("did you mean \"{id}\"?")),
                )
            }
        };
        let error = self.diagnostics.error(code::UNKNOWN_FAULT, node.place, message).at(&node.pointer);
        if let Some(help) = help {
            error.help(help);
        }
    }

    // ---- bounds -------------------------------------------------------------------------------------------

    fn check_bound(&mut self, bound: &Bound, until: Span) {
        let latest = match (&bound.of, bound.entry) {
            (Some(anchor), _) => self.latest_of_name(name_of(anchor), anchor.edge, bound, until),
            (None, Some(index)) => self.latest(&[index], Edge::Begin, bound, until),
            (None, None) => {
                let drawn = self.nemesis.map_or(Span::ZERO, |nemesis| nemesis.to);
                let latest = self.latest_of_name("", Edge::End, bound, until);
                // What a timeline with a trigger does is known only in the run, which then judges the time limit.
                if self.has_trigger { None } else { latest.map(|latest| latest.max(drawn)) }
            }
        };
        if let Some(latest) = latest.filter(|latest| latest.saturating_add(bound.within) > until)
            && !self.is_extended
        {
            self.too_late(bound, latest, until);
        }
    }

    /// [`Timing::latest`] for the entries with this id or action word. The empty name stands for all faults, because
    /// in a run only they move a time limit.
    fn latest_of_name(&mut self, name: &str, edge: Edge, bound: &Bound, until: Span) -> Option<Span> {
        let key = (name.to_owned(), edge == Edge::End);
        if let Some(latest) = self.latest_by_name.get(&key) {
            return *latest;
        }
        let is_fault =
            |index: &usize| self.entries[*index].entry.as_ref().is_none_or(|it| it.kind().is_fault());
        let indexes = match name {
            "" => (0..self.entries.len()).filter(is_fault).collect(),
            name => self.by_name.get(name).cloned().unwrap_or_default(),
        };
        let latest = self.latest(&indexes, edge, bound, until);
        *self.latest_by_name.entry(key).or_insert(latest)
    }

    /// The last beginning or end of these entries, if it is known before the run. Reports entries that do not end.
    fn latest(&mut self, indexes: &[usize], edge: Edge, bound: &Bound, until: Span) -> Option<Span> {
        let mut latest = Some(Span::ZERO);
        for &index in indexes {
            latest = match self.moment(index, edge, until) {
                EntryTime::At(time) if time <= until || self.is_extended => {
                    latest.map(|latest| latest.max(time))
                }
                EntryTime::At(_) | EntryTime::Never => {
                    self.blame(index, bound, until);
                    None
                }
                EntryTime::Open => None,
            };
        }
        latest
    }

    fn too_late(&mut self, bound: &Bound, latest: Span, until: Span) {
        let node = place(&bound.node, "within");
        let end = latest.saturating_add(bound.within);
        let message = "the run ends before this time limit".to_owned();
        let error = self.diagnostics.error(code::BOUND_AFTER_END, node.place, message).at(&node.pointer);
        error
            .label(format!("counted from {latest}, it ends at {end}; the run ends at {until}"))
            .help(format!("set \"until\": \"{end}\" or later"));
    }

    /// Reports that an entry does not end although an expectation refers to its end.
    fn blame(&mut self, index: usize, bound: &Bound, until: Span) {
        if std::mem::replace(&mut self.blamed[index], true) {
            return;
        }
        let placed = &self.entries[index];
        let Some(entry) = &placed.entry else { return };
        // A length that was refused was reported.
        if placed.node.get("for").is_some() && entry.action.length().is_none() {
            return;
        }
        let tag = entry.action.kind().word();
        let node = placed.node.get("for").unwrap_or_else(|| place(&placed.node, tag));
        let message = format!("this {tag} does not end before the run does");
        let error = self.diagnostics.error(code::NEVER_HEALS, node.place, message).at(&node.pointer);
        match (&entry.when, entry.action.length()) {
            (When::At(at), Some(length)) => {
                let end = at.saturating_add(length);
                error.label(format!("it begins at {at}, so it ends at {end}; the run ends at {until}"));
                error.help(format!("make it shorter, or set \"until\" to more than \"{end}\""));
            }
            (_, Some(_)) => {
                error
                    .label(format!("the run ends at {until}"))
                    .help("make it shorter, or set a later \"until\"");
            }
            (_, None) => {
                error.help("give it a duration, such as \"for\": \"6s\"");
            }
        }
        error.also(bound.node.place, "this time limit starts when that fault ends");
    }

    // ---- moments ------------------------------------------------------------------------------------------

    /// When an entry acts for the last time, or when its last effect is over.
    fn moment(&self, index: usize, edge: Edge, until: Span) -> EntryTime {
        let Some(entry) = &self.entries[index].entry else { return EntryTime::Open };
        let begin = last_time(&entry.when, until);
        if matches!(begin, EntryTime::At(begin) if begin >= until) {
            return EntryTime::Open; // it never acts, which was already reported
        }
        if edge == Edge::Begin || !lasts(&entry.action) {
            return begin;
        }
        match (begin, entry.action.length()) {
            (EntryTime::At(begin), Some(length)) => EntryTime::At(begin.saturating_add(length)),
            (_, Some(_)) => EntryTime::Open,
            (begin, None) => self.taken_back(entry, begin),
        }
    }

    /// When another entry ends a fault without a length.
    fn taken_back(&self, fault: &Entry, begin: EntryTime) -> EntryTime {
        let Endings { has_open_time, times } = &self.endings[fault.action.kind() as usize];
        if *has_open_time {
            return EntryTime::Open;
        }
        let too_early = times.partition_point(|end| matches!(begin, EntryTime::At(begin) if *end < begin));
        times.get(too_early).map_or(EntryTime::Never, |end| EntryTime::At(*end))
    }
}

/// The id or the action word that an anchor names. No id is an action word.
fn name_of(anchor: &Anchor) -> &str {
    match &anchor.fault {
        FaultRef::Kind(kind) => kind.word(),
        FaultRef::Id(id) => id,
    }
}

/// The value of a key, or the whole object if the key is missing, as the position of a diagnostic.
fn place<'a>(node: &'a TreeNode, key: &str) -> &'a TreeNode {
    node.get(key).unwrap_or(node)
}

/// The last time at which an entry acts.
fn last_time(when: &When, until: Span) -> EntryTime {
    match when {
        When::At(at) => EntryTime::At(*at),
        When::On { .. } | When::OnEvent { .. } | When::OnRequest { .. } | When::Following { .. } => {
            EntryTime::Open
        }
        When::Every { every, from, to, times } => {
            let end = to.unwrap_or(until).min(until);
            let most = end.as_nanos().saturating_sub(from.as_nanos()) / every.as_nanos().max(1);
            let repeats = times.map_or(most, |times| most.min(u64::from(times) - 1));
            EntryTime::At(from.saturating_add(Span::from_nanos(every.as_nanos().saturating_mul(repeats))))
        }
    }
}

/// Whether an action has a lasting effect from which the cluster does not recover by itself. A dead process is
/// replaced by its replica, and a clock step without a length is permanent.
fn lasts(action: &Action) -> bool {
    match action {
        Action::Clock { length, .. } => length.is_some(),
        Action::Network { latency, loss, drop, refuse, bandwidth, .. } => {
            latency.is_some() || loss.is_some() || !drop.is_empty() || *refuse || bandwidth.is_some()
        }
        // Whatever has the key `for`.
        _ => action.can_have_length(),
    }
}

/// The actions that end a fault of this kind if it has no length.
fn actions_that_end(fault: ActionKind) -> &'static [ActionKind] {
    use ActionKind as Kind;
    match fault {
        Kind::Pause => &[Kind::Resume, Kind::Restart],
        _ if fault.is_network_fault() => &[Kind::Heal],
        Kind::Slow => &[Kind::Restart],
        _ => &[],
    }
}

/// Whether a nemesis can draw entries of this kind.
fn draws(nemesis: &Nemesis, kind: ActionKind) -> bool {
    let mut faults = nemesis.faults.iter().filter(|(_, weight)| *weight > 0).map(|(fault, _)| *fault);
    match kind {
        ActionKind::Restart => faults.any(NemesisFault::needs_restart),
        kind => faults.any(|fault| fault.action_kind() == kind),
    }
}
