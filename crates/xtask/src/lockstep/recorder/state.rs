//! Reads the state of a server between two turns.

use std::collections::BTreeMap;

use rcsim_process_api::{BinaryProcess, Query};
use rcsim_protocol::{Offset, Slot};

use crate::lockstep::transcript::{Event, State, Turn};

const REPLICATION_FIELDS: [&str; 7] = [
    "master_host",
    "master_port",
    "master_link_status",
    "master_last_io_seconds_ago",
    "master_link_down_since_seconds",
    "slave_repl_offset",
    "master_repl_offset",
];

/// The state after `turn`, unless the turn cannot have changed the state `before`. Most turns only serve clients.
pub(super) fn read_if_needed(
    process: &dyn BinaryProcess,
    turn: &Turn,
    before: Option<&State>,
    now_ms: i64,
) -> Option<State> {
    let has = |is_meant: fn(&Event) -> bool| turn.events.iter().any(|(_, event)| is_meant(event));
    let was_loading = before.is_none_or(|before| before.is_loading);
    let is_quiet = turn.saves.is_empty() && turn.connects.is_empty() && turn.log.is_empty();
    if is_quiet && !was_loading && !has(|event| !matches!(event, Event::OtherCommand)) {
        return None;
    }
    let table = String::from_utf8_lossy(&process.query(Query::NodeTable)?).into_owned();
    let replication = read_info(process, "replication", &REPLICATION_FIELDS);
    let number = |name: &str| replication.get(name).and_then(|value| value.parse::<i64>().ok());
    let master = replication.get("master_host").cloned().zip(number("master_port").map(|port| port as u16));
    let is_up = replication.get("master_link_status").is_some_and(|status| status == "up");
    let offset = match number("slave_repl_offset") {
        // INFO shows 1 for a replica without any data.
        Some(1) if !is_up => 0,
        Some(offset) => offset,
        None if table.contains("myself,slave") => 0,
        None => number("master_repl_offset").unwrap_or(0),
    };
    let silence_s =
        number(if is_up { "master_last_io_seconds_ago" } else { "master_link_down_since_seconds" });
    let needs_keys = was_loading
        || !turn.saves.is_empty()
        || has(|event| matches!(event, Event::Command(_) | Event::MasterCommand(_)));
    Some(State {
        table,
        is_loading: is_loading(process, was_loading || !turn.log.is_empty()),
        master,
        offset: Offset(offset),
        // A link that was never up has been down since 1970.
        master_silence_s: silence_s.filter(|seconds| *seconds != -1 || is_up).unwrap_or(now_ms / 1000),
        key_counts: needs_keys.then(|| read_key_counts(process, &turn.log)),
    })
}

/// A server logs the start of loading, so it is asked only if it `may_be` loading.
fn is_loading(process: &dyn BinaryProcess, may_be: bool) -> bool {
    may_be
        && read_info(process, "persistence", &["loading", "async_loading"]).values().any(|value| value == "1")
}

fn read_info(process: &dyn BinaryProcess, section: &str, fields: &[&str]) -> BTreeMap<String, String> {
    let answer = process.query(Query::Info { section, fields }).unwrap_or_default();
    let text = String::from_utf8_lossy(&answer);
    let pairs = text.lines().filter_map(|line| line.split_once(':'));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// A slot whose keys the server has found and deleted in this turn counts as a slot with one key (DV-15).
fn read_key_counts(process: &dyn BinaryProcess, log: &str) -> BTreeMap<Slot, usize> {
    let query = Query::KeyCounts { first: Slot::FIRST.number(), last: Slot::LAST.number() };
    let answer = process.query(query).unwrap_or_default();
    let parse = |line: &str| {
        let (slot, count) = line.split_once(' ')?;
        Some((Slot::new(slot.parse().ok()?)?, count.parse().ok()?))
    };
    let deleted = log
        .split("I have keys for slot ")
        .skip(1)
        .filter_map(|rest| parse(&format!("{} 1", rest.split_once(',')?.0)));
    deleted.chain(String::from_utf8_lossy(&answer).lines().filter_map(parse)).collect()
}
