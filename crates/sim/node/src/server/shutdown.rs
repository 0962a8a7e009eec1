//! The state of a shutdown: its options, its wait for replicas, and the clients that sent SHUTDOWN.
//!
//! The steps that save the data and end the process are in the node's own `shutdown.rs`. Rules: RB-7, DV-50, DV-51.

use rcsim_observe::Event;
use rcsim_protocol::settings::ShutdownOptions;
use rcsim_protocol::{Change, Command, Reply};

use crate::cluster::Cluster;
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::input::ConnectionId;
use crate::server::Server;
use crate::server::clients::{Blocked, PausePurpose, Paused};
use crate::text::arguments::{syntax_error, text};

/// A shutdown in progress.
#[derive(Clone, Debug)]
pub(crate) struct Shutdown {
    options: ShutdownOptions,
    /// The deadline for replicas to catch up, in ms; `None` once the shutdown no longer waits for them.
    waits_until_ms: Option<i64>,
    /// The clients that sent SHUTDOWN. They get a reply only if the shutdown is aborted.
    clients: Vec<ConnectionId>,
}

/// A parsed SHUTDOWN command.
pub(crate) enum ShutdownRequest {
    Start(ShutdownOptions),
    Abort,
}

impl Server {
    /// The time until which a shutdown waits for the replicas, while one does.
    pub(super) fn shutdown_deadline_ms(&self) -> Option<i64> {
        self.shutdown.as_ref()?.waits_until_ms
    }

    /// Parses the arguments of SHUTDOWN. While a script is busy, only NOSAVE and ABORT are allowed.
    pub(crate) fn parse_shutdown(&self, command: &Command) -> Result<ShutdownRequest, Reply> {
        let mut options = ShutdownOptions::default();
        let mut abort = false;
        for index in 1..command.len() {
            let word = text(command, index);
            let is_known = !(command.is(index, "safe") || command.is(index, "failover"))
                || self.has(Change::MasterHandsOver);
            let option = if command.is(index, "abort") { Some(&mut abort) } else { options.option(&word) };
            let Some(option) = option else { return Err(syntax_error()) };
            if !is_known {
                return Err(syntax_error());
            }
            *option = true;
        }
        if (abort && options != ShutdownOptions::default()) || options.are_contrary() {
            return Err(syntax_error());
        }
        if abort {
            return Ok(ShutdownRequest::Abort);
        }
        if let Some(busy) = self.busy_error() {
            if !options.no_save {
                return Err(busy);
            }
            // The cron timer, which would end a wait for replicas, does not run while a script is busy (CM-39).
            options.now = true;
        }
        Ok(ShutdownRequest::Start(options))
    }

    /// Records a SIGTERM for the next cron tick.
    pub(crate) fn record_sigterm(&mut self) {
        self.has_pending_sigterm = true;
    }

    /// Clears a recorded SIGTERM. Returns whether there was one, and no shutdown is in progress yet.
    #[inline]
    pub(crate) fn take_sigterm(&mut self) -> bool {
        std::mem::take(&mut self.has_pending_sigterm) && self.shutdown.is_none()
    }

    /// Begins a shutdown, or adds the client to the one in progress; `client` is `None` for SIGTERM. Returns whether the
    /// data are to be saved now. Otherwise writes are paused until the replicas have caught up.
    pub(crate) fn begin_shutdown(
        &mut self,
        client: Option<ConnectionId>,
        mut options: ShutdownOptions,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) -> bool {
        if let Some(session) = client.and_then(|client| self.clients.session_mut(client)) {
            session.blocked = Some(Blocked::Shutdown);
        }
        if let Some(shutdown) = &mut self.shutdown {
            shutdown.clients.extend(client);
            return false;
        }
        if data.is_loading() {
            (options.save, options.no_save) = (false, true);
        }
        let waits = !options.now
            && self.settings.shutdown_timeout != 0
            && !data.replication().are_replicas_caught_up();
        let waits_until_ms = waits.then_some(cx.clock.cached_ms + 1000 * self.settings.shutdown_timeout);
        self.shutdown = Some(Shutdown { options, waits_until_ms, clients: client.into_iter().collect() });
        if waits {
            self.pause_clients(PausePurpose::Shutdown, Paused::Writes, i64::MAX, data, cx.clock);
            cx.emit(Event::ShutdownWaits);
        }
        !waits
    }

    /// The options of the shutdown in progress; none is set if there is no shutdown.
    pub(crate) fn shutdown_options(&self) -> ShutdownOptions {
        self.shutdown.as_ref().map(|shutdown| shutdown.options).unwrap_or_default()
    }

    /// Whether a shutdown is waiting for replicas to catch up.
    pub(crate) fn is_shutdown_waiting(&self) -> bool {
        self.shutdown.as_ref().is_some_and(|shutdown| shutdown.waits_until_ms.is_some())
    }

    /// Ends a shutdown's wait if the replicas have caught up or `shutdown-timeout` has passed. Returns whether it did.
    #[inline]
    pub(crate) fn end_shutdown_wait(&mut self, data: &Data, clock: Clock) -> bool {
        let Some(shutdown) = &mut self.shutdown else { return false };
        let is_over =
            |until_ms: &mut i64| clock.cached_ms >= *until_ms || data.replication().are_replicas_caught_up();
        shutdown.waits_until_ms.take_if(is_over).is_some()
    }

    /// Cancels the shutdown in progress, if any, and returns the clients that sent SHUTDOWN.
    pub(crate) fn cancel_shutdown(
        &mut self,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) -> Option<Vec<ConnectionId>> {
        let shutdown = self.shutdown.take()?;
        self.unpause_clients(PausePurpose::Shutdown, data, cx.clock);
        cx.emit(Event::ShutdownCancelled);
        Some(shutdown.clients)
    }

    /// SHUTDOWN FAILOVER: asks a replica that has caught up to take over from this master (DV-50, DV-143).
    pub(crate) fn request_failover_on_shutdown(
        &self,
        cluster: &Cluster,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) {
        if !self.shutdown_options().failover || data.is_replicating() || !self.has(Change::MasterHandsOver) {
            return;
        }
        let may_take_over = |id| {
            let allows_failover =
                cx.registry.find(&id).is_some_and(|node| cluster.view().allows_failover(node));
            allows_failover || !self.has(Change::HandOverObeysNoFailover)
        };
        if let Some((id, replica)) = data
            .replication()
            .pick_replica_to_take_over(&may_take_over)
            .and_then(|id| Some((id, cx.registry.find(&id)?)))
        {
            data.replicate_command(Command::new([
                "CLUSTER",
                "FAILOVER",
                "FORCE",
                "REPLICAID",
                &id.to_string(),
            ]));
            cx.emit(Event::HandedOver { replica });
        }
    }
}
