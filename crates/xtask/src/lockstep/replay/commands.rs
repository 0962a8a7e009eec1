//! Gives the model the commands of clients, and compares the replies.

use rcsim_node::standalone::Step;
use rcsim_protocol::{Change, Command, Reply};

use super::Replay;
use crate::lockstep::transcript::ClientCommand;
use crate::lockstep::{Stop, text};

/// The beginnings of errors with which a server refuses a command before the cluster protocol sees it.
const EARLY_REFUSALS: [&str; 11] = [
    "ERR wrong number of arguments",
    "ERR unknown subcommand",
    "ERR unknown command",
    "NOAUTH",
    "NOPERM",
    "LOADING",
    "BUSY",
    "MASTERDOWN",
    "NOREPLICAS",
    "READONLY",
    // A SETSLOT that waited for the replicas while its master was demoted.
    "UNBLOCKED",
];
/// The subcommands of atomic slot migration, which is no part of the protocol that runs alone.
const SLOT_MIGRATION: [&str; 6] =
    ["syncslots", "migrateslots", "cancelslotmigrations", "getslotmigrations", "migration", "flushslot"];

impl Replay<'_> {
    /// A command that may be replicated can wait for replicas or for the end of a pause. It then runs when it is answered.
    pub(super) fn read_command(&mut self, command: usize, index: usize, now_ms: i64) -> Result<(), Stop> {
        let recorded @ ClientCommand { command, reply } = &self.server.transcript.commands[command];
        let may_wait = command.is(0, "publish")
            || command.is(0, "spublish")
            || (command.is(1, "setslot") && self.server.behaviour.has(Change::SetslotReplicatesFirst));
        match reply {
            Some((answered, _)) if may_wait && *answered > index => self.waiting.push((*answered, recorded)),
            None if may_wait && self.server.transcript.turns[index].saves.is_empty() => {}
            _ => self.run_command(recorded, now_ms)?,
        }
        Ok(())
    }

    pub(super) fn run_command(
        &mut self,
        ClientCommand { command, reply }: &ClientCommand,
        now_ms: i64,
    ) -> Result<(), Stop> {
        let reply = reply.as_ref().map(|(_, reply)| reply);
        match reply {
            Some(Reply::Error(text))
                if !command.is(0, "cluster") || EARLY_REFUSALS.iter().any(|it| text.starts_with(it)) =>
            {
                return Ok(());
            }
            Some(Reply::Simple(text)) if text == "QUEUED" => {
                return Err(Stop::NotCompared("a transaction with a command for the cluster"));
            }
            None if command.len() < 2 => return Ok(()),
            _ => refuse_slot_migration(command)?,
        }
        if command.is(0, "config") && command.is(1, "set") {
            let words: Vec<_> = command.words().skip(2).map(String::from_utf8_lossy).collect();
            words.as_chunks::<2>().0.iter().for_each(|[name, value]| _ = self.settings.set(name, value));
            let settings = self.settings.clone();
            return self.step(now_ms, Step::Settings(&settings));
        }
        let own_reply = self.act(now_ms, |model, cx| model.run_command(command, cx))?;
        // The disk decides the reply to SAVECONFIG, and a write that fails is not followed by its fsync.
        if command.is(1, "saveconfig") && reply.is_some_and(Reply::is_error) {
            self.saves.last_mut().into_iter().for_each(|save| save.is_synced = false);
        }
        let reply = if command.is(1, "saveconfig") { None } else { reply };
        let lines = |reply: Option<&Reply>| text::reply_lines(command, reply?);
        let (Some(model), Some(server)) = (lines(own_reply.as_ref()), lines(reply)) else { return Ok(()) };
        self.counts.replies += 1;
        self.compare_lines("reply", || format!("to {command}"), model, server)
    }
}

pub(super) fn refuse_slot_migration(command: &Command) -> Result<(), Stop> {
    let is_migration = command.is(0, "cluster") && SLOT_MIGRATION.iter().any(|name| command.is(1, name));
    if is_migration { Err(Stop::NotCompared("an atomic slot migration")) } else { Ok(()) }
}
