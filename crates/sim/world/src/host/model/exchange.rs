//! An *exchange*: a process sends commands to another node and blocks until all are answered, as MIGRATE does.
//!
//! Rules: MG-1, MG-8, DV-116. All other input waits in the inbox meanwhile. The timeout restarts with each reply.

use std::collections::VecDeque;
use std::net::SocketAddr;

use rcsim_devices::{ConnId, End, What};
use rcsim_engine::Span;
use rcsim_node::exchange::{Exchange, ExchangeFailure, ExchangeStage, Exchanged, TargetId};
use rcsim_node::{Effect, Input};
use rcsim_observe::Place;
use rcsim_observe::circumstances::BlockCause;
use rcsim_protocol::{Command, Reply};

use super::{Hold, ModelProcess};
use crate::host::{HostContext, Socket};
use crate::io::SocketUse;
use crate::payload::Payload;

/// The state of a MIGRATE that blocks the process until the target node has replied.
#[derive(Clone, Debug)]
pub(super) struct ExchangeWait {
    target: TargetId,
    /// The connection to the target node; `None` if no host has its address, so that MIGRATE times out.
    conn: Option<ConnId>,
    commands: Vec<Command>,
    /// The step that fails if the timeout passes now.
    stage: ExchangeStage,
    replies: Vec<Reply>,
    timeout: Span,
    /// The effects to apply when the process is unblocked.
    pub(super) deferred: VecDeque<Effect>,
}

impl ModelProcess {
    /// Connects to the target node of a MIGRATE and blocks the process; the `deferred` effects are applied afterwards.
    pub(super) fn start_blocking_migrate(
        &mut self,
        exchange: Exchange,
        deferred: VecDeque<Effect>,
        cx: &mut HostContext<'_>,
    ) {
        let Exchange { target, open, commands, timeout_ms, ends_at_connect_timeout } = exchange;
        let reuses_connection = open.is_none();
        let address =
            open.and_then(|(host, port)| Some(SocketAddr::new(cx.io.registry.ip_of_name(&host)?, port?)));
        let conn = match address {
            Some(address) => cx.connect(address, SocketUse::Target(target)),
            None => {
                if reuses_connection {
                    self.sockets.targets.get(&target).copied()
                } else {
                    None
                }
            }
        };
        if let Some(conn) = conn {
            self.sockets.targets.insert(target, conn);
        }
        let timeout = Span::from_millis(timeout_ms);
        let (stage, connect_timeout) = match ends_at_connect_timeout {
            true => (ExchangeStage::Connect, timeout),
            false => (ExchangeStage::Write, Span::from_millis(timeout_ms.saturating_mul(2))),
        };
        let wait = ExchangeWait { target, conn, commands, stage, replies: Vec::new(), timeout, deferred };
        let host = conn.and_then(|conn| cx.io.network.host_of(conn, End::Acceptor));
        cx.machine.long_blocks.begin(BlockCause::Migrate(host.map(|host| Place(host.0))));
        self.block_process(Hold::Exchange(Box::new(wait)), cx.now());
        match (address, conn) {
            (Some(_), _) => self.schedule_unblock(connect_timeout, cx),
            (None, Some(_)) => self.send_migrate_commands(cx),
            (None, None) if reuses_connection => {
                return self.end_blocking_migrate(Some(ExchangeStage::Read), cx);
            }
            (None, None) => return self.end_blocking_migrate(Some(ExchangeStage::Connect), cx),
        }
        self.read_queued_migrate_replies(cx);
    }

    /// Whether the process is blocked in MIGRATE, waiting for input on this socket.
    pub(super) fn is_blocked_on_socket(&self, socket: Socket, cx: &HostContext<'_>) -> bool {
        matches!(&self.hold, Hold::Exchange(wait) if wait.conn == Some(socket.conn))
            && socket.end == End::Opener
            && !cx.machine.is_paused()
    }

    /// Passes input from MIGRATE's target node to the blocked process, which continues if MIGRATE has now ended.
    pub(super) fn continue_blocking_migrate(&mut self, what: What<Payload>, cx: &mut HostContext<'_>) {
        self.handle_input_from_migrate_target(what, cx);
        if self.can_take_input(cx) {
            self.resume_interrupted_iteration(cx.now());
            self.run_event_loop(cx);
        }
    }

    /// Handles input from MIGRATE's target node that arrived while the process was busy or paused.
    pub(super) fn read_queued_migrate_replies(&mut self, cx: &mut HostContext<'_>) {
        while cx.machine.has_process()
            && let Hold::Exchange(wait) = &self.hold
            && let Some(index) = self
                .inbox
                .iter()
                .position(|it| Some(it.socket.conn) == wait.conn && it.socket.end == End::Opener)
            && let Some(item) = self.inbox.remove(index)
        {
            self.event_loop.on_inbox_item_removed(index);
            self.handle_input_from_migrate_target(item.what, cx);
        }
    }

    /// Handles a reply from MIGRATE's target node, or the opening or closing of the connection to it.
    fn handle_input_from_migrate_target(&mut self, what: What<Payload>, cx: &mut HostContext<'_>) {
        let Hold::Exchange(wait) = &mut self.hold else { return };
        match what {
            What::Connected => self.send_migrate_commands(cx),
            What::Message(Payload::Reply(reply)) => {
                wait.replies.push(reply);
                if wait.replies.len() == wait.commands.len() {
                    return self.end_blocking_migrate(None, cx);
                }
                let timeout = wait.timeout;
                self.restart_migrate_timeout(timeout, cx);
            }
            What::ConnectFailed(_) => self.end_blocking_migrate(Some(ExchangeStage::Write), cx),
            What::Closed(_) => self.end_blocking_migrate(Some(ExchangeStage::Read), cx),
            What::Message(_) | What::Accepted { .. } => {}
        }
    }

    fn send_migrate_commands(&mut self, cx: &mut HostContext<'_>) {
        let Hold::Exchange(wait) = &mut self.hold else { return };
        wait.stage = ExchangeStage::Read;
        if let Some(conn) = wait.conn {
            wait.commands
                .iter()
                .for_each(|command| cx.send(conn, End::Opener, Payload::Command(command.clone())));
        }
        let timeout = wait.timeout;
        self.restart_migrate_timeout(timeout, cx);
    }

    fn restart_migrate_timeout(&mut self, timeout: Span, cx: &mut HostContext<'_>) {
        // The new number cancels the wakeup that was scheduled for the previous timeout.
        self.block_number += 1;
        // Bulk is written in many small steps, each with its own timeout.
        let conn = if let Hold::Exchange(wait) = &self.hold {
            cx.io.scenario.data.as_ref().and(wait.conn)
        } else {
            None
        };
        let sending = conn.map_or(Span::ZERO, |conn| cx.io.network.sending_time(cx.now(), conn, End::Opener));
        self.schedule_unblock(sending + timeout, cx);
    }

    /// Tells the node that the target node of its MIGRATE did not connect or reply in time.
    pub(super) fn fail_migrate_with_timeout(&mut self, wait: ExchangeWait, cx: &mut HostContext<'_>) {
        let stage = wait.stage;
        self.pass_migrate_result_to_node(wait, Some(ExchangeFailure { stage, timed_out: true }), cx);
    }

    /// Unblocks the process after MIGRATE has all its replies, or after its connection failed at `failed_stage`.
    fn end_blocking_migrate(&mut self, failed_stage: Option<ExchangeStage>, cx: &mut HostContext<'_>) {
        let Hold::Exchange(wait) = self.unblock_process(cx) else {
            panic!("{} is in no exchange", cx.place())
        };
        if failed_stage.is_some() {
            self.sockets.targets.remove(&wait.target);
        }
        self.pass_migrate_result_to_node(
            *wait,
            failed_stage.map(|stage| ExchangeFailure { stage, timed_out: false }),
            cx,
        );
    }

    fn pass_migrate_result_to_node(
        &mut self,
        wait: ExchangeWait,
        failure: Option<ExchangeFailure>,
        cx: &mut HostContext<'_>,
    ) {
        self.pass_to_node(Input::Exchanged(Exchanged { replies: wait.replies, failure }), cx);
        self.apply_or_defer_effects(wait.deferred, cx);
    }
}
