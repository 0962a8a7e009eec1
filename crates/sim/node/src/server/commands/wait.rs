//! WAIT and WAITAOF: a client blocks until enough replicas, or their AOFs, have its writes. Also commands that must
//! reach the replicas before they run here.
//!
//! Rules: RP-24, RD-19, LP-2, DV-23, DV-28. Replicas are asked for their offset at the end of the turn, once for all
//! clients that sent WAIT in it. WAIT does not guarantee durability: a replica that has not acknowledged may be
//! elected.

use rcsim_protocol::{Command, Reply};

use crate::context::Context;
use crate::data::Data;
use crate::input::ConnectionId;
use crate::server::clients::{AckPurpose, AckWait, Blocked};
use crate::server::{LowerParts, Server};
use crate::text::arguments::{integer, parse_deadline, required_integer};

/// The two conditions that end a wait for acknowledgements. Each has its own point at the end of a turn (LP-2).
#[derive(Clone, Copy, Debug)]
pub(crate) enum AckWaitCheck {
    Timeout,
    EnoughAcks,
}

/// The acknowledgements so far for one waiting client.
pub(super) struct Acknowledged {
    replicas: i64,
    /// Whether the master's own AOF has the writes; `None` unless the command is WAITAOF.
    master: Option<bool>,
}

impl Acknowledged {
    fn is_enough(&self, wait: &AckWait) -> bool {
        let with_master = matches!(wait.purpose, AckPurpose::Durability { with_master: true });
        self.replicas >= wait.replicas && (!with_master || self.master == Some(true))
    }

    /// The reply to WAIT or WAITAOF.
    pub(super) fn reply(&self) -> Reply {
        let replicas = Reply::Integer(self.replicas);
        match self.master {
            Some(is_synced) => Reply::Array(vec![Reply::Integer(i64::from(is_synced)), replicas]),
            None => replicas,
        }
    }
}

impl Server {
    pub(crate) fn wait_command(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        if data.is_replicating() {
            return Some(Reply::err(
                "WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a replica is \
                 configured to be writable (which is not the default) writes to replicas are just local and are not \
                 propagated.",
            ));
        }
        let limits = || Ok((required_integer(command, 1)?, parse_deadline(command, 2, cx.now_ms)?));
        match limits() {
            Ok((replicas, until_ms)) => {
                self.wait_for_acks(connection, AckPurpose::Count, replicas, until_ms, data)
            }
            Err(error) => Some(error),
        }
    }

    /// WAITAOF: like WAIT, but counts the nodes that have fsynced the writes to their AOF (DV-28).
    pub(crate) fn waitaof_command(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        let limits = || {
            let with_master = match required_integer(command, 1)? {
                masters @ 0..=1 => masters == 1,
                _ => return Err(Reply::err("value is out of range, value must between 0 and 1")),
            };
            let replicas = integer(command, 2).filter(|count| *count >= 0);
            let replicas = replicas.ok_or_else(|| Reply::err("value is out of range, must be positive"))?;
            Ok((with_master, replicas, parse_deadline(command, 3, cx.now_ms)?))
        };
        let (with_master, replicas, until_ms) = match limits() {
            Ok(limits) => limits,
            Err(error) => return Some(error),
        };
        if data.is_replicating() {
            return Some(Reply::err(
                "WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and \
                 are not propagated.",
            ));
        }
        if with_master && !self.settings.appendonly {
            return Some(Reply::err(
                "WAITAOF cannot be used when numlocal is set but appendonly is disabled.",
            ));
        }
        self.wait_for_acks(connection, AckPurpose::Durability { with_master }, replicas, until_ms, data)
    }

    fn wait_for_acks(
        &mut self,
        connection: ConnectionId,
        purpose: AckPurpose,
        replicas: i64,
        until_ms: Option<i64>,
        data: &mut Data,
    ) -> Option<Reply> {
        let session = self.clients.session(connection);
        let offset = session.map(|session| session.wrote_until).unwrap_or_default();
        // Redis orders deadlines as unsigned numbers, so a deadline that overflowed to a negative one never fires.
        let until_ms = until_ms.filter(|until_ms| *until_ms >= 0);
        let wait = AckWait { purpose, offset, replicas, until_ms };
        let acknowledged = self.count_acks(&wait, data);
        if acknowledged.is_enough(&wait) || self.is_in_exec_or_script() {
            return Some(acknowledged.reply());
        }
        self.clients.block(connection, Blocked::ForAcks(wait));
        data.schedule_getack();
        None
    }

    /// Counts the acknowledgements that a waiting client has so far.
    pub(super) fn count_acks(&self, wait: &AckWait, data: &Data) -> Acknowledged {
        match wait.purpose {
            AckPurpose::Durability { .. } => Acknowledged {
                replicas: data.replication().count_replicas_fsynced(wait.offset),
                master: Some(data.durable_offset().is_some_and(|durable| durable >= wait.offset)),
            },
            AckPurpose::Count | AckPurpose::Command => {
                Acknowledged { replicas: data.acknowledged(wait.offset), master: None }
            }
        }
    }

    /// Sends a command to the replicas first, and blocks the client; it runs here once enough of them have it (DV-23).
    pub(crate) fn run_when_replicated(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        replicas: usize,
        until_ms: Option<i64>,
        data: &mut Data,
    ) {
        data.replicate_command(command.clone());
        let offset = data.replication().offset();
        let replicas = replicas as i64;
        let wait = AckWait { purpose: AckPurpose::Command, offset, replicas, until_ms };
        if let Some(session) = self.clients.session_mut(connection) {
            session.waiting.push_front(command.clone());
        }
        self.clients.block(connection, Blocked::ForAcks(wait));
        data.schedule_getack();
    }

    /// Returns whether the replicas already have the client's current command, and clears that flag (DV-23).
    pub(crate) fn take_replicated_flag(&mut self, connection: ConnectionId) -> bool {
        let session = self.clients.session_mut(connection);
        session.is_some_and(|session| std::mem::take(&mut session.is_replicated))
    }

    /// Lets a command run that the replicas have acknowledged. Otherwise replies NOREPLICAS, although some replicas may
    /// have run it.
    fn finish_replicated_command_wait(
        &mut self,
        connection: ConnectionId,
        is_replicated: bool,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let Some(session) = self.clients.session_mut(connection) else { return };
        session.is_replicated = is_replicated;
        if !is_replicated {
            session.waiting.pop_front();
            self.answer(connection, Reply::error("NOREPLICAS Not enough good replicas to write."), parts, cx);
        }
    }

    /// The clients that wait for replica acknowledgements, newest first.
    #[inline]
    pub(crate) fn ack_waits(&self) -> Vec<(ConnectionId, AckWait)> {
        if self.clients.any_waits_for_acks() { self.clients.waiting_for_acks() } else { Vec::new() }
    }

    /// Answers a client that waits for acknowledgements, if `check` finds that its wait is over. Returns whether it is:
    /// then the caller must resume the client.
    pub(crate) fn end_ack_wait(
        &mut self,
        connection: ConnectionId,
        wait: &AckWait,
        check: AckWaitCheck,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> bool {
        let acks = self.count_acks(wait, parts.data);
        let is_over = match check {
            AckWaitCheck::Timeout => wait.until_ms.is_some_and(|until_ms| until_ms < cx.now_ms),
            AckWaitCheck::EnoughAcks => acks.is_enough(wait),
        };
        if is_over {
            match wait.purpose {
                AckPurpose::Command => {
                    self.finish_replicated_command_wait(connection, acks.is_enough(wait), parts, cx)
                }
                _ => self.answer(connection, acks.reply(), parts, cx),
            }
        }
        is_over
    }
}
