//! What the requests of applications have done to a binary's keys, which a simulated node reports itself.
//!
//! The server's count of writes shows that requests have changed nothing. A TTL that the arguments do not show, such as
//! that of a script, comes from two snapshots, and so only with [`Servers::recording_ttls`](crate::Servers::recording_ttls).

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_devices::ConnId;
use rcsim_inspect::{Expiries, InspectedServer, WriteCount};
use rcsim_node::{keys_of, may_change_keys};
use rcsim_process_api::BinaryError;
use rcsim_protocol::{Command, key_slot};

use crate::host::HostContext;
use crate::io::NewTtl;

/// The commands whose TTLs depend on the data or the clock, apart from scripts and SET.
const WITH_HIDDEN_TTL: [&str; 17] = [
    "EXPIRE",
    "PEXPIRE",
    "EXPIREAT",
    "PEXPIREAT",
    "GETEX",
    "MSETEX",
    "RENAME",
    "RENAMENX",
    "COPY",
    "MOVE",
    "RESTORE",
    "HEXPIRE",
    "HPEXPIRE",
    "HEXPIREAT",
    "HPEXPIREAT",
    "HGETEX",
    "HSETEX",
];

/// The connections on which writes have arrived, until all their requests are answered.
#[derive(Clone, Debug, Default)]
pub(super) struct RequestEffects(LiteMap<ConnId, Open>);

#[derive(Clone, Debug)]
struct Open {
    /// Before the first of these writes.
    writes: Option<WriteCount>,
    /// The requests from this number on have not been looked at.
    first_new: u64,
    setters: VecDeque<Setter>,
    /// The last look at the keys, if a setter has needed one.
    expiries: Option<Arc<Expiries>>,
}

/// An unanswered request that may set TTLs.
#[derive(Clone, Debug)]
struct Setter {
    number: u64,
    shown: Vec<NewTtl>,
    /// The keys of its commands with hidden TTLs.
    keys: Vec<Arc<[u8]>>,
    /// Whether the request may also use the other keys of their slots.
    is_script: bool,
}

impl RequestEffects {
    /// Call this before the server can read a message.
    pub(super) fn note_arrival(
        &mut self,
        conn: ConnId,
        server: &InspectedServer,
        cx: &HostContext<'_>,
    ) -> Result<(), BinaryError> {
        let first_new = self.0.get(&conn).map_or(0, |open| open.first_new);
        for (number, commands) in cx.io.requests.unanswered(conn, first_new) {
            if !commands.iter().any(may_change_keys) {
                continue;
            }
            let open = self.0.entry(conn).or_insert_with(|| Open {
                writes: server.write_count(),
                first_new: 0,
                setters: VecDeque::new(),
                expiries: None,
            });
            open.first_new = number + 1;
            if cx.io.binaries.records_ttls()
                && let Some(setter) = Setter::of(number, commands)
            {
                if setter.hides_ttls() && open.expiries.is_none() {
                    open.expiries = Some(expiries(server)?);
                }
                open.setters.push_back(setter);
            }
        }
        Ok(())
    }

    /// Call this before replies are passed on, because a fault may wait for a write that has changed something.
    pub(super) fn note_replies(&self, conn: ConnId, server: &InspectedServer, cx: &mut HostContext<'_>) {
        let before = self.0.get(&conn).and_then(|open| open.writes);
        cx.io.requests.set_unchanged(conn, before.is_some() && before == server.write_count());
    }

    /// Records the TTLs of the requests that the server has answered.
    pub(super) fn end_run(
        &mut self,
        server: &InspectedServer,
        cx: &mut HostContext<'_>,
    ) -> Result<(), BinaryError> {
        for (conn, open) in self.0.iter_mut() {
            let first_open = cx.io.requests.first_unanswered(*conn).unwrap_or(u64::MAX);
            let count = open.setters.partition_point(|it| it.number < first_open);
            let mut answered = Vec::from_iter(open.setters.drain(..count));
            for setter in &mut answered {
                setter.shown.drain(..).for_each(|ttl| cx.io.requests.note_ttl(*conn, setter.number, ttl));
            }
            if let Some(before) = open.expiries.as_mut()
                && answered.iter().any(Setter::hides_ttls)
            {
                let after = expiries(server)?;
                let now_ms = cx.machine.clock.wall_ns(cx.now()) / 1_000_000;
                let ttls = after.changed_since(before).filter_map(|(key, expiry)| {
                    NewTtl::until(key, expiry.first_ms(), now_ms, expiry.is_of_field())
                });
                // A full send buffer can delay the reply to a request that has run.
                for (number, ttl) in attribute(ttls, answered.iter().rev().chain(&open.setters)) {
                    cx.io.requests.note_ttl(*conn, number, ttl);
                }
                *before = after;
            }
        }
        self.0.retain(|conn, open| {
            cx.io.requests.first_unanswered(*conn).is_some_and(|it| it < open.first_new)
        });
        Ok(())
    }

    pub(super) fn forget(&mut self, conn: ConnId) {
        self.0.remove(&conn);
    }
}

impl Setter {
    fn of(number: u64, commands: &[Command]) -> Option<Setter> {
        let mut setter = Setter { number, shown: Vec::new(), keys: Vec::new(), is_script: false };
        for command in commands {
            let is_script = command.is_any(&["EVAL", "EVALSHA", "FCALL"]);
            let has_ttl_option = || {
                (3..command.len()).any(|at| ["EX", "PX", "EXAT", "PXAT"].iter().any(|it| command.is(at, it)))
            };
            if let Some(ttl) = shown_ttl(command) {
                setter.shown.push(ttl);
            } else if is_script
                || command.is_any(&WITH_HIDDEN_TTL)
                || command.is(0, "SET") && has_ttl_option()
            {
                setter.keys.extend(keys_of(command).into_iter().flatten().map(Arc::from));
                setter.is_script |= is_script;
            } else if keys_of(command).is_none() {
                // The command of a module or of a newer release.
                setter.keys.extend(command.word(1).map(Arc::from));
            }
        }
        (setter.hides_ttls() || !setter.shown.is_empty()).then_some(setter)
    }

    fn hides_ttls(&self) -> bool {
        self.is_script || !self.keys.is_empty()
    }
}

/// The TTL of a command that has no condition.
fn shown_ttl(command: &Command) -> Option<NewTtl> {
    let (at, unit_ms) = match command.len() {
        3 if command.is(0, "EXPIRE") => (2, 1_000),
        3 if command.is(0, "PEXPIRE") => (2, 1),
        4 if command.is(0, "SETEX") => (2, 1_000),
        4 if command.is(0, "PSETEX") => (2, 1),
        5 if command.is(0, "SET") && command.is(3, "EX") => (4, 1_000),
        5 if command.is(0, "SET") && command.is(3, "PX") => (4, 1),
        _ => return None,
    };
    let count = str::from_utf8(command.word(at)?).ok()?.parse::<u64>().ok().filter(|count| *count > 0)?;
    Some(NewTtl { key: command.word(1)?.into(), ms: count.saturating_mul(unit_ms), is_of_field: false })
}

/// Gives each TTL to the first of the setters that names its key, or else to the first script that can use it.
fn attribute<'a>(
    ttls: impl Iterator<Item = NewTtl>,
    setters: impl Iterator<Item = &'a Setter>,
) -> impl Iterator<Item = (u64, NewTtl)> {
    let mut by_key = BTreeMap::new();
    let mut by_slot = BTreeMap::new();
    for Setter { number, keys, is_script, .. } in setters {
        keys.iter().for_each(|key| _ = by_key.entry(key.clone()).or_insert(*number));
        if *is_script {
            by_slot.entry(keys.first().map(|key| key_slot(key))).or_insert(*number);
        }
    }
    ttls.filter_map(move |ttl| {
        let of_slot = || by_slot.get(&Some(key_slot(&ttl.key))).or(by_slot.get(&None));
        Some((*by_key.get(&ttl.key).or_else(of_slot)?, ttl))
    })
}

fn expiries(server: &InspectedServer) -> Result<Arc<Expiries>, BinaryError> {
    server.expiries().map_err(|obstacle| {
        BinaryError::Unsupported(format!(
            "a search needs the TTLs that requests set, but {obstacle}; search with simulated nodes, and repeat \
             the findings with this server"
        ))
    })
}
