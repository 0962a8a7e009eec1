//! Reports each change of a key by a client that has no history, so that its loss can be noticed.

use rcsim_observe::{KeyState, KeyWrite};

use crate::context::Context;
use crate::data::Data;
use crate::effect::{Effect, WrittenKey};
use crate::server::{SentCommand, Server};

/// The keys of a write command before it runs, in the order of its arguments; empty if the command is not reported.
#[derive(Default)]
pub(super) struct KeysBefore(Vec<Option<KeyState>>);

impl Server {
    /// Reads the keys of a command that is about to run.
    #[inline]
    pub(super) fn read_keys_before(&self, sent: SentCommand<'_>, data: &Data) -> KeysBefore {
        let SentCommand { connection, declaration, command } = sent;
        if !self.clients.are_writes_recorded(connection) || !declaration.is_data_write() {
            return KeysBefore::default();
        }
        KeysBefore(declaration.keys.of(command).map(|key| data.keyspace().state_of(key)).collect())
    }

    /// Reports the keys that the command has changed.
    #[inline]
    pub(super) fn report_key_writes(
        &self,
        sent: SentCommand<'_>,
        KeysBefore(states): KeysBefore,
        data: &Data,
        cx: &mut Context<'_>,
    ) {
        let SentCommand { connection, declaration, command } = sent;
        if states.is_empty() {
            return;
        }
        let earlier_replies = self.clients.session(connection).map_or(0, |session| session.sent_replies);
        let keyspace = data.keyspace();
        let clock_ms = cx.clock.key_ms();
        let keys = declaration
            .keys
            .of(command)
            .zip(states)
            .map(|(key, before)| (key, before, keyspace.state_of(key)));
        let mut changed: Vec<_> = keys.filter(|(_, before, after)| before != after).collect();
        // A command may name a key twice.
        changed.sort_by_key(|(key, ..)| *key);
        changed.dedup_by_key(|(key, ..)| *key);
        for (key, before, after) in changed {
            let value_digest = keyspace.value_digest(key).unwrap_or(0);
            let database = keyspace.id().0;
            let key = key.into();
            let command = declaration.name;
            let write = KeyWrite { database, key, command, before, after, clock_ms, earlier_replies };
            cx.effects.push(Effect::KeyWritten(connection, Box::new(WrittenKey { write, value_digest })));
        }
    }
}
