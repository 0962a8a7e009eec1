//! Whether real clients have met a fault. The simulation decides that as for any application, and this adds what it
//! cannot see: faults of the real sockets, and the consequences of failed connects, which the operating system hides.

use rcsim::internal::{ConnectOutcome, Internals};
use rcsim_observe::{ActionKind, Place, Process, WorldView};

use crate::{Gateway, Warning};

/// The evidence since the last reset. Times are virtual, in ns.
#[derive(Debug, Default)]
pub(crate) struct Exposure {
    /// The first order that is a fault, but no timeline entry.
    first_order_ns: Option<u64>,
    last_command_ns: Option<u64>,
    /// Whether any further command counts as a disturbance.
    awaits_command: bool,
    last_disturbance_ns: Option<u64>,
}

impl Exposure {
    pub(crate) fn note_fault_order(&mut self, now_ns: u64) {
        self.first_order_ns.get_or_insert(now_ns);
    }

    /// Notes something that a client notices only if it goes on, such as the end of an idle connection.
    pub(crate) fn await_command(&mut self) {
        self.awaits_command = true;
    }

    pub(crate) fn note_command(&mut self, now_ns: u64) {
        self.last_command_ns = Some(now_ns);
        if std::mem::take(&mut self.awaits_command) {
            self.note_disturbance(now_ns);
        }
    }

    pub(crate) fn note_disturbance(&mut self, now_ns: u64) {
        self.last_disturbance_ns = Some(now_ns);
    }

    /// Whether any client has sent a command.
    pub(crate) fn has_clients(&self) -> bool {
        self.last_command_ns.is_some()
    }
}

impl Gateway {
    /// The reasons not to trust a test that has used this cluster since its last reset.
    pub fn warnings(&mut self) -> Vec<Warning> {
        let unmet = self.has_only_unmet_faults().then_some(Warning::NoFaultMet);
        unmet.into_iter().chain(self.lasting_warnings()).collect()
    }

    /// The warnings that need not wait for the end of a test.
    pub(crate) fn lasting_warnings(&self) -> impl Iterator<Item = Warning> + use<> {
        self.time_gap.warnings().chain(self.descriptors.has_run_out().then_some(Warning::OutOfDescriptors))
    }

    /// Notes that a node or a fault ends a connection, unless its client has closed it before.
    pub(crate) fn note_lost_connection(&mut self, connection: u32) {
        match self.clients.of_connection(connection).filter(|client| client.is_held()) {
            Some(client) if client.listens_to_node() => {
                self.exposure.note_disturbance(self.simulation.now().as_nanos())
            }
            Some(_) => self.exposure.await_command(),
            None => {}
        }
    }

    /// Whether a node neither answers real clients nor refuses them.
    pub(crate) fn is_silent(&self, place: Place) -> bool {
        self.simulation.look().process(place) == Process::Paused
            || self.connect_outcome(place) == ConnectOutcome::Unanswered
    }

    pub(crate) fn answers_clients(&self, place: Place) -> bool {
        self.simulation.look().process(place) == Process::Running
            && self.connect_outcome(place) == ConnectOutcome::Accepted
    }

    fn has_only_unmet_faults(&mut self) -> bool {
        let Exposure { first_order_ns, last_command_ns, last_disturbance_ns, .. } = self.exposure;
        let faults =
            self.simulation.faults().into_iter().filter(|it| it.kind.is_some_and(ActionKind::is_fault));
        let first_ns = faults.filter_map(|it| it.first_start_ns()).chain(first_order_ns).min();
        last_command_ns.is_some()
            && first_ns.is_some()
            && last_disturbance_ns <= first_ns
            && self.simulation.with_client(self.external_client, |clients| clients.troubled_ns()) < first_ns
            && self.lost_writes().is_ok_and(|lost| lost.is_empty())
    }
}
