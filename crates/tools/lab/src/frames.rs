//! What each node was and believed, change by change.
//!
//! A frame has only what changed since the frame before it of the same node; of an object in it, only the keys that changed,
//! and `null` for one that is gone. The page puts them together up to the moment that it shows (`page/states.js`). Times are
//! virtual milliseconds.

use rcsim_observe::{NodeView, PeerView, Place, Process, Record, WorldView};
use rcsim_protocol::{NodeFlags, NodeIx, SLOT_COUNT, SharedSort, SlotSet};
use serde_json::{Map, Value, json};

use crate::lag::{Lag, Lags};

/// A PING that waits for a shorter time than this is no suspicion yet.
const SHORTEST_WAIT_NS: i64 = 100_000_000;

/// The frames of a run.
#[derive(Debug, Default)]
pub(crate) struct StateFrames {
    frames: Vec<(u64, Place, Map<String, Value>)>,
    /// By place: all that was noted of it so far.
    last: Vec<Map<String, Value>>,
    /// By place: the owner of each slot, as the node there sees it.
    claims: Vec<Vec<(Place, SlotSet)>>,
    /// By place: the delays at the last look.
    delays: Vec<Option<Delays>>,
    /// The node timeout of the first node, in ms.
    timeout_ms: u64,
    lags: Lags,
}

/// The values of a node that change without an event, and so must be sampled.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Delays {
    /// The receiver and the time in ns of each PING that waits for its PONG; `None` unless the process runs.
    waits: Option<Vec<(Place, i64)>>,
    lag: Lag,
}

impl StateFrames {
    /// Looks at the world after a record, or at some moment without one.
    pub(crate) fn look(&mut self, record: Option<&Record>, world: &dyn WorldView) {
        let is_first = self.last.is_empty();
        self.last.resize(world.place_count() as usize, Map::new());
        self.claims.resize(world.place_count() as usize, Vec::new());
        self.delays.resize(world.place_count() as usize, None);
        if is_first {
            let first = world.node(Place(0));
            self.timeout_ms = first.map_or(0, |node| node.settings().cluster_node_timeout.max(0) as u64);
        }
        // Nothing has changed before the first look, or it would have come earlier.
        let now_ns = if is_first { 0 } else { world.now_ns() };
        for place in (0..world.place_count()).map(Place) {
            match record {
                None if !is_first => {
                    let state = self.changed_delays(place, world);
                    self.note(place, state, now_ns);
                }
                // Only the node that a record speaks of can have changed its mind.
                Some(record) if !is_first && record.place.is_some_and(|it| it != place) => {}
                _ => {
                    let mut state = state(place, world);
                    state.extend(self.owners(place, world).map(|owners| ("owners".to_owned(), owners)));
                    state.extend(self.changed_delays(place, world));
                    self.note(place, state, now_ns);
                }
            }
        }
        if record.is_none() {
            self.lags.sample(world);
        }
    }

    /// The frame keys of a node's delays. Most samples find no change, and build no JSON.
    fn changed_delays(&mut self, place: Place, world: &dyn WorldView) -> Map<String, Value> {
        let delays = Delays { waits: waits(place, world), lag: self.lags.of(place, world) };
        let last = &mut self.delays[place.index()];
        if last.as_ref() == Some(&delays) {
            return Map::new();
        }
        let Delays { waits, lag } = last.insert(delays);
        let mut keys = object(json!({ "lag": lag.bytes, "has": lag.percent_received }));
        if let Some(waits) = waits {
            let waits = waits.iter().map(|(place, sent_ns)| (place.0.to_string(), millis(*sent_ns)));
            keys.insert("waits".to_owned(), Value::Object(waits.collect()));
        }
        keys
    }

    /// The owners of the slots as a node sees them, if they have changed: that is seldom, and they are many.
    fn owners(&mut self, place: Place, world: &dyn WorldView) -> Option<Value> {
        let node = world.node(place)?;
        if world.process(place) != Process::Running {
            return None;
        }
        let claims = peers(node, world).filter(|(_, _, peer)| !peer.slots.is_empty());
        let claims: Vec<(Place, SlotSet)> = claims.map(|(place, _, peer)| (place, peer.slots)).collect();
        let last = &mut self.claims[place.index()];
        (*last != claims).then(|| {
            *last = claims;
            owners(last)
        })
    }

    /// Notes what is new in these values.
    fn note(&mut self, place: Place, state: Map<String, Value>, now_ns: u64) {
        let news = update(&mut self.last[place.index()], state);
        if news.is_empty() {
            return;
        }
        match self.frames.last_mut() {
            Some((at_ns, other, frame)) if *at_ns == now_ns && *other == place => merge(frame, news),
            _ => self.frames.push((now_ns, place, news)),
        }
    }

    /// The node timeout of the first node, in ms.
    pub(crate) fn timeout_ms(&self) -> u64 {
        self.timeout_ms
    }

    /// What a node last noted under a key, up to a time.
    pub(crate) fn last(&self, place: Place, key: &str, until_ns: u64) -> Option<&Value> {
        let before = self.frames.iter().rev().skip_while(|(at_ns, ..)| *at_ns > until_ns);
        before.filter(|(_, other, _)| *other == place).find_map(|(.., news)| news.get(key))
    }

    /// The frames up to a time: `[time, place, what changed]`.
    pub(crate) fn to_json(&self, until_ns: u64) -> Value {
        let shown = self.frames.iter().take_while(|(at_ns, ..)| *at_ns <= until_ns);
        shown.map(|(at_ns, place, news)| json!([millis(*at_ns as i64), place.0, news])).collect()
    }
}

/// Brings `last` to these values, and gives what changed.
fn update(last: &mut Map<String, Value>, state: Map<String, Value>) -> Map<String, Value> {
    let mut news = Map::new();
    for (key, value) in state {
        let new = match (last.get(&key), &value) {
            (Some(old), value) if old == value => continue,
            (Some(Value::Object(old)), Value::Object(now)) => Value::Object(difference(old, now)),
            _ => value.clone(),
        };
        news.insert(key.clone(), new);
        last.insert(key, value);
    }
    news
}

/// The keys that changed between two objects, with `null` for those that are gone.
fn difference(old: &Map<String, Value>, now: &Map<String, Value>) -> Map<String, Value> {
    let gone = old.keys().filter(|key| !now.contains_key(*key)).map(|key| (key.clone(), Value::Null));
    let new = now.iter().filter(|(key, value)| old.get(*key) != Some(value));
    gone.chain(new.map(|(key, value)| (key.clone(), value.clone()))).collect()
}

/// Adds later news to a frame of the same instant.
fn merge(frame: &mut Map<String, Value>, news: Map<String, Value>) {
    for (key, value) in news {
        if let (Some(Value::Object(earlier)), Value::Object(later)) = (frame.get_mut(&key), &value) {
            earlier.extend(later.clone());
        } else {
            frame.insert(key, value);
        }
    }
}

/// The first slot of each range, and the place of its owner; -1: it has none.
fn owners(claims: &[(Place, SlotSet)]) -> Value {
    let ranges = claims.iter().flat_map(|(place, slots)| {
        slots.runs().into_iter().map(move |(first, last)| (first.number(), last.number(), place.0))
    });
    let mut ranges: Vec<(u16, u16, u32)> = ranges.collect();
    ranges.shared_sort();
    let mut owners = Map::new();
    let mut next = 0;
    for (first, last, place) in ranges {
        if first > next {
            owners.insert(next.to_string(), (-1).into());
        }
        owners.insert(first.to_string(), place.into());
        next = last + 1;
    }
    if next < SLOT_COUNT {
        owners.insert(next.to_string(), (-1).into());
    }
    Value::Object(owners)
}

/// Virtual time in ms, cut to µs.
pub(crate) fn millis(ns: i64) -> Value {
    match (ns / 1_000) % 1_000 {
        0 => Value::from(ns / 1_000_000),
        _ => Value::from((ns / 1_000) as f64 / 1_000.0),
    }
}

/// All that the page shows of a node.
fn state(place: Place, world: &dyn WorldView) -> Map<String, Value> {
    let process = world.process(place);
    let mut state = object(json!({ "process": process_word(process) }));
    let Some(node) = world.node(place) else { return state };
    if process != Process::Running {
        return state;
    }
    let me = node.peer(node.me());
    let is_master = me.as_ref().is_some_and(|me| me.flags.any(NodeFlags::MASTER));
    let master = me.as_ref().and_then(|me| me.master).and_then(|master| world.place_of(master));
    // The headers of a replica tell the epoch of its master (WR-16).
    let claimant = me.as_ref().and_then(|me| node.peer(me.master?));
    state.extend(object(json!({
        "ok": node.state_ok(),
        "port": node.settings().port,
        "epoch": claimant.map_or(node.config_epoch(), |master| master.config_epoch).0,
        "newest": node.current_epoch().0,
        "voted": node.last_vote_epoch().0,
        "master": is_master,
        "of": master.map(|master| master.0),
        "slots": me.as_ref().map_or(0, |me| me.slots.len()),
        "majority": node.cluster_size() / 2 + 1,
        "thinks": beliefs(place, node, world),
        "told": reports(node, world),
        "stands": candidacy(place, node, world, is_master),
    })));
    state
}

fn object(value: Value) -> Map<String, Value> {
    match value {
        Value::Object(object) => object,
        other => unreachable!("{other} was made as an object"),
    }
}

const fn process_word(process: Process) -> &'static str {
    match process {
        Process::Running => "runs",
        Process::Paused => "paused",
        Process::Down => "down",
        Process::Off => "off",
    }
}

/// One letter for each place: what the node thinks of the node there.
fn beliefs(own: Place, node: &dyn NodeView, world: &dyn WorldView) -> String {
    let mut letters = vec!['-'; world.place_count() as usize];
    for (place, _, belief) in peers(node, world) {
        letters[place.index()] = match belief.flags {
            flags if flags.any(NodeFlags::FAIL) => 'F',
            flags if flags.any(NodeFlags::PFAIL) => 'P',
            flags if flags.any(NodeFlags::HANDSHAKE) => 'm',
            _ => 'o',
        };
    }
    letters[own.index()] = '.';
    letters.into_iter().collect()
}

fn peers<'g>(
    node: &'g dyn NodeView,
    world: &'g dyn WorldView,
) -> impl Iterator<Item = (Place, NodeIx, PeerView)> + 'g {
    let table = node.table().into_iter();
    table.filter_map(move |peer| Some((world.place_of(peer)?, peer, node.peer(peer)?)))
}

/// By place of a silent node: the masters that reported to this node that it does not answer.
fn reports(node: &dyn NodeView, world: &dyn WorldView) -> Value {
    let reported = node.table().into_iter().filter_map(|subject| {
        let reporters: Vec<u32> =
            node.reporters(subject).into_iter().filter_map(|it| Some(world.place_of(it)?.0)).collect();
        let place = world.place_of(subject)?;
        if reporters.is_empty() {
            return None;
        }
        Some((place.0.to_string(), Value::from(reporters)))
    });
    Value::Object(reported.collect())
}

/// The candidacy of a replica that waits for its election, or for votes, while its master counts as failed. A manual failover has
/// its votes within milliseconds; `elections` tells of it.
fn candidacy(place: Place, node: &dyn NodeView, world: &dyn WorldView, is_master: bool) -> Value {
    let Some(candidacy) = node.candidacy() else { return Value::Null };
    if is_master {
        return Value::Null;
    }
    let master = node.peer(node.me()).and_then(|me| node.peer(me.master?));
    let has_failed = master.is_some_and(|master| master.flags.any(NodeFlags::FAIL));
    let due_ns = world.virtual_ns(place, candidacy.due_ms);
    // After twice the node timeout an election is given up. Redis keeps what it knew of it (EL-1, EL-21).
    let patience_ns = (2 * node.settings().cluster_node_timeout).max(2_000) * 1_000_000;
    if !has_failed || due_ns.saturating_add(patience_ns) < world.now_ns() as i64 {
        return Value::Null;
    }
    json!({
        "due": millis(due_ns),
        "rank": candidacy.rank,
        "asked": candidacy.asked,
        "votes": candidacy.votes,
        "epoch": candidacy.epoch.0,
    })
}

/// Since when a PING waits for an answer, by the place that it went to.
fn waits(place: Place, world: &dyn WorldView) -> Option<Vec<(Place, i64)>> {
    let node = world.node(place)?;
    if world.process(place) != Process::Running {
        return None;
    }
    let waits = node.table().into_iter().filter_map(|peer| {
        let sent_ns = world.virtual_ns(place, node.ping_sent_ms(peer)?);
        let is_long = world.now_ns() as i64 - sent_ns >= SHORTEST_WAIT_NS;
        if !is_long {
            return None;
        }
        Some((world.place_of(peer)?, sent_ns))
    });
    Some(waits.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(value: Value) -> Map<String, Value> {
        object(value)
    }

    #[test]
    fn of_an_object_only_the_keys_that_changed_are_noted() {
        let mut last = map(json!({ "told": { "1": [2], "3": [4] }, "ok": true }));
        let news = update(&mut last, map(json!({ "told": { "1": [2, 5] }, "ok": true })));
        assert_eq!(Value::Object(news), json!({ "told": { "3": null, "1": [2, 5] } }));
        assert_eq!(Value::Object(last), json!({ "told": { "1": [2, 5] }, "ok": true }));
    }

    #[test]
    fn later_news_of_an_instant_join_the_earlier_ones() {
        let mut frame = map(json!({ "told": { "1": [2] }, "stands": { "votes": 1 } }));
        merge(&mut frame, map(json!({ "told": { "1": null, "3": [4] }, "stands": null })));
        assert_eq!(Value::Object(frame), json!({ "told": { "1": null, "3": [4] }, "stands": null }));
    }

    #[test]
    fn slots_are_told_by_ranges_and_those_without_an_owner_too() {
        let slot = |number| rcsim_protocol::Slot::new(number).expect("a slot");
        let claims =
            [(Place(1), SlotSet::range(slot(5), slot(9))), (Place(0), SlotSet::range(slot(10), slot(20)))];
        assert_eq!(owners(&claims), json!({ "0": -1, "5": 1, "10": 0, "21": -1 }));
        assert_eq!(owners(&[]), json!({ "0": -1 }));
    }
}
