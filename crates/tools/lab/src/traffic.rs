//! The traffic of one period of a run: requests of clients, and the keys of the slot that matters then.
//!
//! It comes from an equal run, for the period that the page shows, so that no judged run pays for it.

use std::collections::BTreeMap;

use rcsim_observe::{DetailKinds, WorldView};
use rcsim_protocol::{Slot, key_slot};
use rcsim_runner::RunReplay;
use rcsim_scenario::{Action, CommandLine, Entry, Span, When};
use serde_json::{Value, json};

use crate::client_requests::{ClientRequest, RequestReader, Sender};
use crate::frames::millis;
use crate::request::RunInput;
use crate::slot_keys::{holders, open_slots};

/// The replay stops at each multiple of this, in ns. So its answers do not depend on the periods that were asked for before.
const STEP_NS: u64 = 10_000_000;
/// The sampling interval for requests, in ns: an answer has one request of each sender and interval.
const SAMPLE_NS: u64 = 50_000_000;
/// The most open slots that are listed.
const MOST_OPEN: usize = 64;
/// The time that the request for a key is followed.
const KEY_PATIENCE: Span = Span::from_secs(2);
/// The terminal that asks for a key.
const KEY_TERMINAL: &str = "key-search";

/// An equal run that only goes forward.
#[derive(Debug)]
pub(crate) struct TrafficReplay {
    run: RunReplay,
    reader: RequestReader,
    /// The last request of a terminal, the last key that a node handed over, and the last request of each client. They
    /// stay on the stage for a while.
    last_typed: Option<ClientRequest>,
    last_moved: Option<ClientRequest>,
    last_of_clients: BTreeMap<String, ClientRequest>,
    /// The slot of the key that a terminal used last.
    typed_slot: Option<Slot>,
}

impl TrafficReplay {
    pub(crate) fn new(of: &RunInput) -> TrafficReplay {
        let mut run = RunReplay::new(&of.scenario, of.seed);
        let is_program = |entry: &Entry| matches!(entry.action, Action::Cli { .. } | Action::Script { .. });
        let wire = !of.scenario.clients.is_empty() || of.scenario.timeline.iter().any(is_program);
        run.record_details(DetailKinds { wire, ..DetailKinds::default() });
        let reader =
            RequestReader::new(of.scenario.clients.iter().map(|client| client.name.clone()).collect());
        TrafficReplay {
            run,
            reader,
            last_typed: None,
            last_moved: None,
            last_of_clients: BTreeMap::new(),
            typed_slot: None,
        }
    }

    pub(crate) fn now_ns(&self) -> u64 {
        self.run.now_ns()
    }

    /// The traffic after one time and up to another.
    pub(crate) fn period(&mut self, from_ns: u64, until_ns: u64) -> Value {
        self.skip_to(from_ns);
        let mut requests: Vec<ClientRequest> = self
            .last_typed
            .iter()
            .chain(&self.last_moved)
            .chain(self.last_of_clients.values())
            .cloned()
            .collect();
        let mut slots = vec![(from_ns, self.slots())];
        while self.now_ns() < until_ns {
            self.step(until_ns).into_iter().for_each(|request| join(&mut requests, request));
            let now = self.slots();
            if slots.last().is_none_or(|(_, last)| *last != now) {
                slots.push((self.now_ns(), now));
            }
        }
        let mut requests = sampled(requests);
        self.reader.waiting().for_each(|request| join(&mut requests, request));
        json!({
            "from": millis(from_ns as i64),
            "to": millis(until_ns as i64),
            "requests": requests.iter().map(ClientRequest::to_json).collect::<Value>(),
            "slots": slots.into_iter().map(|(at_ns, slots)| json!([millis(at_ns as i64), slots])).collect::<Value>(),
        })
    }

    fn skip_to(&mut self, at_ns: u64) {
        while self.now_ns() < at_ns {
            self.step(at_ns);
        }
    }

    /// Runs to the next stop, and returns the requests that ended.
    fn step(&mut self, limit_ns: u64) -> Vec<ClientRequest> {
        let details = self.run.advance(((self.now_ns() / STEP_NS + 1) * STEP_NS).min(limit_ns));
        let world = self.run.view();
        let ended = self.reader.read(details.wire, &world);
        for request in &ended {
            match request.sender {
                Sender::Client => _ = self.last_of_clients.insert(request.who.clone(), request.clone()),
                Sender::Node => self.last_moved = Some(request.clone()),
                Sender::Terminal => {
                    self.typed_slot = slot_of(request, &world).or(self.typed_slot);
                    let mut requests = Vec::from_iter(self.last_typed.take());
                    join(&mut requests, request.clone());
                    self.last_typed = requests.pop();
                }
            }
        }
        ended
    }

    /// The open slots, and the keys of one slot: of an open one, or else of the one that a terminal used last.
    fn slots(&self) -> Value {
        let world = self.run.view();
        let open = open_slots(&world);
        let typed = self.typed_slot.filter(|slot| open.is_empty() || open.contains(slot));
        let slot = typed.or(open.first().copied());
        json!({
            "open": open.iter().take(MOST_OPEN).map(|slot| slot.number()).collect::<Value>(),
            "slot": slot.map(Slot::number),
            "holders": slot.map_or(json!([]), |slot| holders(slot, &world)),
        })
    }
}

/// The slot of a key and the way to it at a time, as `redis-cli -c EXISTS key` finds it from a node and its port. The command
/// runs in a copy of the run.
pub(crate) fn way_of_key(of: &RunInput, key: &str, node: &str, port: u16, at_ns: u64) -> Value {
    let words = ["-c", "-h", node, "-p", &port.to_string(), "EXISTS", key].map(str::to_owned);
    let line = CommandLine::from_words(&words);
    let terminal = KEY_TERMINAL.to_owned();
    let action = Action::Cli { line, terminal, typed: Vec::new(), exit: None, prints: Vec::new() };
    let mut copy = of.clone();
    let at = Span::from_nanos(at_ns + 1);
    copy.scenario.timeline.push(Entry::new(KEY_TERMINAL.to_owned(), When::At(at), action).optional());
    copy.scenario.until = copy.scenario.until.max(at + KEY_PATIENCE);
    let mut replay = TrafficReplay::new(&copy);
    replay.skip_to(at_ns);
    let slot = key_slot(key.as_bytes());
    let holders = holders(slot, &replay.run.view());
    let mut requests = Vec::new();
    let end_ns = (at + KEY_PATIENCE).as_nanos();
    let is_search = |request: &ClientRequest| request.who == KEY_TERMINAL;
    while replay.now_ns() < end_ns && requests.last().is_none_or(ClientRequest::is_redirected) {
        replay.step(end_ns).into_iter().filter(is_search).for_each(|request| join(&mut requests, request));
    }
    replay.reader.waiting().filter(is_search).for_each(|request| join(&mut requests, request));
    json!({ "slot": slot.number(), "holders": holders, "request": requests.first().map(ClientRequest::to_json) })
}

/// The slot of a request's first argument, if that is seen to be a key: the node has it, or redirects the request.
fn slot_of(request: &ClientRequest, world: &dyn WorldView) -> Option<Slot> {
    let key = request.command.word(1)?;
    let (node, _) = request.hops.last()?;
    (request.is_redirected() || world.stored_value(*node, key).is_some()).then(|| key_slot(key))
}

/// Adds a request to a list, or its hop to the request that was redirected.
fn join(requests: &mut Vec<ClientRequest>, request: ClientRequest) {
    /// The number of requests that are searched. More than these are not in flight in a run that the lab can show.
    const SEARCHED: usize = 500;
    match requests.iter_mut().rev().take(SEARCHED).find(|earlier| earlier.is_continued_by(&request)) {
        Some(earlier) => {
            earlier.hops.extend(request.hops);
            earlier.ended_ns = request.ended_ns;
        }
        None => requests.push(request),
    }
}

/// One request of each sender and interval: a client's most interesting one, a terminal's last one.
fn sampled(requests: Vec<ClientRequest>) -> Vec<ClientRequest> {
    let mut kept: BTreeMap<(u64, String), ClientRequest> = BTreeMap::new();
    for request in requests {
        let key = (request.sent_ns / SAMPLE_NS, request.who.clone());
        let is_better =
            |known: &ClientRequest| request.sender != Sender::Client || request.interest() > known.interest();
        if kept.get(&key).is_none_or(is_better) {
            kept.insert(key, request);
        }
    }
    kept.into_values().collect()
}
