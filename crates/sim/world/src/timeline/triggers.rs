//! Decides when timeline entries run: at a time, periodically, after an event, or when a cluster state is reached.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_devices::HostIx;
use rcsim_engine::{Nanos, Span};
use rcsim_observe::{Event, Place};
use rcsim_protocol::NodeIx;
use rcsim_scenario::{Awaited, Edge, Entry, EventFilter, Plan, Target, When};

use super::{Replay, ReplayChange};
use crate::event::{Schedule, WorldEvent};
use crate::host::{EventListener, HostList};
use crate::io::{Io, host_of};
use crate::view::{At, EntryRun, Members};

/// The interval at which a waiting timeline entry checks whether the cluster has reached its state.
const POLL_INTERVAL: Span = Span::from_millis(100);

/// The timeline entries that wait for an event, a cluster state or other entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct Triggers {
    replay: Replay,
    /// The entries that wait for an event, by the event's name.
    event_waiters: LiteMap<String, Vec<EventWaiter>>,
    /// The entries that must come after other entries and have not been scheduled yet, by timeline index.
    followers: BTreeMap<u32, Follower>,
    /// For each entry that has not run yet, the entries that must come after it, in ascending order.
    followers_by_predecessor: LiteMap<usize, Vec<u32>>,
    /// For each entry, the entries that must come after its end.
    followers_by_ending: LiteMap<usize, Vec<u32>>,
    /// The `stop` entries that have not ended, each with the nodes whose process has not exited yet.
    stopping: Vec<(usize, Vec<Place>)>,
}

/// A timeline entry that starts to wait for its condition once certain other entries have run.
#[derive(Clone, Debug)]
struct Follower {
    /// The number of earlier entries that still have to run.
    pending_predecessors: usize,
    /// The time at which the last predecessor ran; `None` while any is pending.
    waiting_since: Option<Nanos>,
}

/// A timeline entry that waits for an event.
#[derive(Clone, Debug)]
struct EventWaiter {
    entry: u32,
    filter: EventFilter,
    /// The number of matching events that must still happen before the entry runs.
    remaining: u32,
}

/// The properties of an event by which a timeline entry can select it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TriggerEvent<'a> {
    pub(crate) name: &'a str,
    /// The host on which the event happened.
    pub(crate) host: Option<HostIx>,
    /// The other node that the event concerns, such as the node that was flagged FAIL.
    pub(crate) about: Option<NodeIx>,
    pub(crate) reason: Option<&'a str>,
}

impl Triggers {
    pub(crate) fn new(plan: &Plan) -> Triggers {
        let mut triggers = Triggers::default();
        triggers.add_entries(0, plan);
        triggers
    }

    /// Adds the entries from index `first` on. They can only follow each other.
    pub(crate) fn add_entries(&mut self, first: usize, plan: &Plan) {
        for (entry, predecessors) in (first as u32..).zip(plan.predecessors_from(first)) {
            let when = &plan[entry as usize].when;
            if let Some((filter, remaining)) = when.event() {
                let waiters = self.event_waiters.entry(filter.name.clone()).or_default();
                waiters.push(EventWaiter { entry, filter, remaining });
            }
            let When::Following { .. } = when else { continue };
            for (edge, predecessor) in &predecessors {
                let followers = match edge {
                    Edge::End => &mut self.followers_by_ending,
                    Edge::Begin => &mut self.followers_by_predecessor,
                };
                followers.entry(*predecessor).or_default().push(entry);
            }
            self.followers
                .insert(entry, Follower { pending_predecessors: predecessors.len(), waiting_since: None });
        }
    }

    /// From index `first` on: schedules the entries that have a fixed time, and starts the wait of entries that have no
    /// predecessor.
    pub(crate) fn schedule_entries(&mut self, first: usize, io: &mut Io, schedule: &mut Schedule) {
        let plan = io.plan.clone();
        for (entry, Entry { when, .. }) in (first as u32..).zip(&plan[first..]) {
            let at = match when {
                When::At(at) | When::Every { from: at, .. } => Nanos(at.as_nanos()),
                When::OnRequest { .. } => {
                    io.await_request(entry as usize);
                    continue;
                }
                When::On { .. } | When::OnEvent { .. } | When::Following { .. } => continue,
            };
            schedule.at(at, WorldEvent::ExecuteEntry { entry, trigger_host: None, round: 0 });
        }
        for (entry, follower) in self.followers.range_mut(first as u32..) {
            follower.start_waiting_if_ready(&plan[*entry as usize], *entry, schedule);
        }
    }

    /// Schedules the consequences of running an entry: its next repetition, and the entries that come after it.
    pub(crate) fn on_entry_run(&mut self, run: EntryRun, plan: &Plan, schedule: &mut Schedule) {
        schedule_next_repetition(run, plan, schedule);
        let followers = self.followers_by_predecessor.remove(&run.entry);
        self.release_followers(followers.unwrap_or_default(), plan, schedule);
    }

    /// What an experiment has changed about the timeline.
    pub(crate) fn replay(&self) -> &Replay {
        &self.replay
    }

    pub(crate) fn change_replay(&mut self, change: ReplayChange<'_>, plan: &Plan, schedule: &mut Schedule) {
        match change {
            ReplayChange::FixTargets(targets) => self.replay.fix_targets(targets),
            ReplayChange::Omit(executions) => {
                for &(entry, round) in executions {
                    self.replay.omit(entry, round);
                    let followers = self.followers_by_predecessor.remove(&entry);
                    self.release_followers(followers.unwrap_or_default(), plan, schedule);
                    self.on_entry_end(entry, plan, schedule);
                }
            }
        }
    }

    /// Schedules the entries that come after the end of an entry.
    pub(crate) fn on_entry_end(&mut self, entry: usize, plan: &Plan, schedule: &mut Schedule) {
        let followers = self.followers_by_ending.remove(&entry);
        self.release_followers(followers.unwrap_or_default(), plan, schedule);
    }

    /// For its followers and the requests that it holds back, a `stop` entry ends as soon as these processes have exited,
    /// not with its grace period.
    pub(crate) fn end_entry_with_processes(&mut self, entry: usize, places: &[Place]) {
        if !places.is_empty() {
            self.stopping.push((entry, places.to_vec()));
        }
    }

    /// Notes that a node's process is gone.
    pub(crate) fn note_process_end(&mut self, place: Place, plan: &Plan, schedule: &mut Schedule) {
        self.stopping.iter_mut().for_each(|(_, places)| places.retain(|other| *other != place));
        for (entry, _) in self.stopping.extract_if(.., |(_, places)| places.is_empty()).collect::<Vec<_>>() {
            self.on_entry_end(entry, plan, schedule);
            if plan[entry].when.request().is_some() {
                schedule.after(Span::ZERO, WorldEvent::ReleaseRequests { entry: entry as u32 });
            }
        }
    }

    fn release_followers(&mut self, entries: Vec<u32>, plan: &Plan, schedule: &mut Schedule) {
        for entry in entries {
            let Some(follower) = self.followers.get_mut(&entry) else { continue };
            follower.pending_predecessors -= 1;
            follower.start_waiting_if_ready(&plan[entry as usize], entry, schedule);
        }
    }

    /// Schedules a waiting entry if its cluster state is reached or its timeout has passed; otherwise polls again later.
    pub(crate) fn poll_entry(&mut self, entry: u32, when: &When, view: At<'_>, schedule: &mut Schedule) {
        let Some(since) = self.waiting_since(entry) else { return };
        let When::Following { awaits, within, .. } = when else { return };
        let deadline = within.map(|within| Nanos(since.0.saturating_add(within.as_nanos())));
        let is_reached = match awaits {
            Awaited::Nothing => true,
            Awaited::Event { .. } | Awaited::Request { .. } => false,
            Awaited::States { states, node } => {
                let observers = node.as_ref().map(|node| view.members().resolve_to_nodes(node));
                states.iter().all(|state| view.check_state(*state, observers.as_deref()).is_ok())
            }
        };
        if is_reached || deadline.is_some_and(|deadline| deadline <= schedule.now()) {
            return self.schedule_triggered_entry(entry, when, None, schedule);
        }
        let next = Nanos(schedule.now().0.saturating_add(POLL_INTERVAL.0));
        schedule.at(deadline.map_or(next, |deadline| deadline.min(next)), WorldEvent::PollEntry { entry });
    }

    /// Counts an event for each entry that waits for it, and schedules the entries whose count is complete.
    pub(crate) fn count_event(
        &mut self,
        event: TriggerEvent<'_>,
        hosts: HostList<'_>,
        io: &Io,
        schedule: &mut Schedule,
    ) {
        let Some(mut waiters) = self.event_waiters.remove(event.name) else { return };
        for waiter in &mut waiters {
            let when = &io.plan[waiter.entry as usize].when;
            let is_waiting =
                !matches!(when, When::Following { .. }) || self.waiting_since(waiter.entry).is_some();
            if waiter.remaining > 0 && is_waiting && waiter.matches_event(event, Members::new(hosts, io)) {
                waiter.remaining -= 1;
                if waiter.remaining == 0 {
                    self.schedule_triggered_entry(waiter.entry, when, event.host, schedule);
                }
            }
        }
        waiters.retain(|waiter| waiter.remaining > 0);
        self.event_waiters.insert(event.name.to_owned(), waiters);
    }

    fn waiting_since(&self, entry: u32) -> Option<Nanos> {
        self.followers.get(&entry)?.waiting_since
    }

    /// Schedules an entry whose condition is met, after the entry's `after` delay.
    fn schedule_triggered_entry(
        &mut self,
        entry: u32,
        when: &When,
        trigger_host: Option<HostIx>,
        schedule: &mut Schedule,
    ) {
        let (When::On { after, .. } | When::OnEvent { after, .. } | When::Following { after, .. }) = when
        else {
            return;
        };
        self.followers.remove(&entry);
        schedule.after(*after, WorldEvent::ExecuteEntry { entry, trigger_host, round: 0 });
    }

    pub(crate) fn assert_bookkeeping(&self) {
        let mut pending = BTreeMap::new();
        for entry in self.followers_by_predecessor.values().chain(self.followers_by_ending.values()).flatten()
        {
            *pending.entry(*entry).or_insert(0) += 1;
        }
        for (entry, follower) in &self.followers {
            assert_eq!(
                follower.pending_predecessors,
                pending.get(entry).copied().unwrap_or(0),
                "the pending predecessors of entry {entry}"
            );
        }
    }
}

impl EventListener for Triggers {
    fn on_event(
        &mut self,
        place: Option<Place>,
        event: &Event,
        hosts: HostList<'_>,
        io: &Io,
        schedule: &mut Schedule,
    ) {
        if let (Event::Exited { .. } | Event::Crashed | Event::PoweredOff, Some(place)) = (event, place) {
            self.note_process_end(place, &io.plan, schedule);
            let node = io.scenario.cluster.node(io.directory.name(host_of(place)));
            if node.is_some_and(|node| node.restart_policy != rcsim_scenario::RestartPolicy::No) {
                let has_failed = *event != Event::Exited { why: rcsim_observe::reason::ExitCause::Shutdown };
                let step = crate::event::RestartStep::Decide { has_failed };
                schedule.after(Span::ZERO, WorldEvent::Restart { place, step });
            }
        }
        let name = event.name();
        let host = place.map(host_of);
        if self.event_waiters.contains_key(name) {
            let event = TriggerEvent { name, host, about: event.about(), reason: event.reason() };
            self.count_event(event, hosts, io, schedule);
        }
    }
}

impl Follower {
    /// Starts to wait for the entry's condition if all its predecessors have run.
    fn start_waiting_if_ready(&mut self, planned: &Entry, entry: u32, schedule: &mut Schedule) {
        if self.waiting_since.is_some() || self.pending_predecessors > 0 {
            return;
        }
        self.waiting_since = Some(schedule.now());
        let first_poll = match &planned.when {
            // An entry that waits for an event needs polling only for its timeout.
            When::Following { awaits: Awaited::Event { .. }, within, .. } => *within,
            _ => Some(Span::ZERO),
        };
        if let Some(delay) = first_poll {
            schedule.after(delay, WorldEvent::PollEntry { entry });
        }
    }
}

impl EventWaiter {
    fn matches_event(&self, event: TriggerEvent<'_>, members: Members<'_>) -> bool {
        let run = EntryRun::first(self.entry as usize);
        let is_selected = |target: &Option<Target>, host: Option<HostIx>| {
            let Some(target) = target else { return true };
            host.is_some_and(|host| members.resolve_target(target, run).contains(&host))
        };
        let EventFilter { reason, node, about, .. } = &self.filter;
        (reason.is_none() || reason.as_deref() == event.reason)
            && is_selected(node, event.host)
            && is_selected(about, event.about.and_then(|node| members.host_of_node(node)))
    }
}

/// Schedules the next execution of a repeating (`every`) entry, unless that would exceed its limits.
fn schedule_next_repetition(run: EntryRun, plan: &Plan, schedule: &mut Schedule) {
    let When::Every { every, from, to, times } = &plan[run.entry].when else { return };
    let entry = run.entry as u32;
    let round = run.round + 1;
    let at = from.as_nanos().saturating_add(every.as_nanos().saturating_mul(u64::from(round)));
    // The last crash gets its restart, even after `until`.
    let delay_ns = plan[run.entry].delay_after_repeating_parent(plan).map_or(0, |delay| delay.as_nanos());
    let is_in_time =
        to.is_none_or(|to| at <= to.as_nanos()) && at.saturating_sub(delay_ns) <= plan.until().as_nanos();
    if is_in_time && times.is_none_or(|times| round < times) {
        schedule.at(Nanos(at), WorldEvent::ExecuteEntry { entry, trigger_host: None, round });
    }
}
