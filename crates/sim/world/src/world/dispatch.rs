//! The body of the event loop: passes each event of the queue to the part that handles it.
//!
//! The engine pops the events in the order of their virtual time, and calls `handle` for each. A part reacts by changing
//! its state and scheduling later events, and nothing else happens in a run. The frequent events have functions that are
//! never inlined, which keeps the loop itself small.

use rcsim_devices::{Delivery, NetworkEvent, What};
use rcsim_engine::{EventHandler, Nanos};
use rcsim_observe::Place;

use super::World;
use crate::event::{Schedule, Wakeup, WorldEvent};
use crate::faults::{FaultContext, Faults};
use crate::host::{HostHandle, Socket};
use crate::io::{HostRole, SocketUse};
use crate::payload::Payload;
use crate::timeline::ClusterContext;
use crate::view::{At, EntryRun};

impl EventHandler for World {
    type Event = WorldEvent;

    #[inline(always)]
    fn handle(&mut self, now: Nanos, event: WorldEvent, schedule: &mut Schedule) {
        // Debug builds compare the caches of the parts with a recount from time to time.
        if cfg!(debug_assertions) {
            self.recount_if_due();
        }
        // Prefetching only warms the processor's cache; it has no effect on the simulation.
        if self.hosts.needs_prefetching() {
            self.hosts.prefetch_next_messages(&self.io, schedule);
        }
        match event {
            WorldEvent::Network(event) => self.handle_network_event(event, schedule),
            // An `incarnation` counts restarts, so that an event which was scheduled for an earlier process is ignored.
            WorldEvent::Process { place, incarnation, wakeup: Wakeup::Cron } => {
                self.run_cron_tick(place, incarnation, schedule)
            }
            WorldEvent::Process { place, incarnation, wakeup } => {
                self.wake_process(place, incarnation, wakeup, schedule)
            }
            WorldEvent::Boot { place, incarnation } => handle_boot(self, place, incarnation, schedule),
            WorldEvent::Orders => handle_orders(self, schedule),
            WorldEvent::Client(client) => self.clients.wake_client(client, &mut self.io, schedule),
            WorldEvent::Program { terminal, incarnation } => {
                let (_, mut cx) = self.split_into_parts(schedule);
                cx.terminals[terminal].wake_program(incarnation, &mut cx.cluster);
            }
            WorldEvent::Application { terminal, timer } => {
                let (_, mut cx) = self.split_into_parts(schedule);
                cx.terminals[terminal].with_application(&mut cx.cluster, |it, cx| it.handle_timer(timer, cx));
            }
            WorldEvent::ExecuteEntry { entry, trigger_host, round } => {
                let (faults, mut cx) = self.split_into_parts(schedule);
                faults.execute_entry(EntryRun { entry: entry as usize, round, trigger_host }, &mut cx);
            }
            WorldEvent::PassCommands(conn) => self.io.pass_commands(conn, true, schedule),
            WorldEvent::Procedure { entry } => {
                let (faults, mut cx) = self.split_into_parts(schedule);
                faults.continue_procedure(entry as usize, &mut cx);
            }
            WorldEvent::PollEntry { entry } if self.io.plan[entry as usize].when.request().is_some() => {
                self.io.await_request(entry as usize)
            }
            WorldEvent::PollEntry { entry } => {
                let when = &self.io.plan[entry as usize].when;
                let view = At::new(&self.hosts, &self.clients, &self.io, now);
                self.triggers.poll_entry(entry, when, view, schedule);
            }
            WorldEvent::EndFault { fault } => {
                let (faults, mut cx) = self.split_into_parts(schedule);
                faults.end_fault(fault as usize, &mut cx);
            }
            WorldEvent::ReleaseRequests { entry } => self.io.release_requests(entry as usize, schedule),
            WorldEvent::Probe { place, step } => {
                let World { hosts, io, triggers, ledger, probes, .. } = self;
                probes.take_step(place, step, &mut ClusterContext { hosts, io, triggers, ledger, schedule });
            }
            WorldEvent::Restart { place, step } => {
                let World { hosts, io, triggers, ledger, restarts, .. } = self;
                restarts.take_step(
                    place,
                    step,
                    &mut ClusterContext { hosts, io, triggers, ledger, schedule },
                );
            }
            WorldEvent::CheckZones => {
                let World { hosts, io, triggers, ledger, zones, .. } = self;
                zones.check(&mut ClusterContext { hosts, io, triggers, ledger, schedule });
            }
        }
    }
}

#[inline(never)]
fn handle_boot(world: &mut World, place: Place, incarnation: u32, schedule: &mut Schedule) {
    let (faults, mut cx) = world.split_into_parts(schedule);
    faults.boot(place, incarnation, &mut cx);
}

#[inline(never)]
fn handle_orders(world: &mut World, schedule: &mut Schedule) {
    let (faults, mut cx) = world.split_into_parts(schedule);
    faults.carry_out_orders(&mut cx);
}

impl World {
    /// Borrows the list of faults separately from the parts that faults and programs act on, so that both can change.
    pub(super) fn split_into_parts<'a>(
        &'a mut self,
        schedule: &'a mut Schedule,
    ) -> (&'a mut Faults, FaultContext<'a>) {
        let World { hosts, io, triggers, ledger, clients, terminals, faults, .. } = self;
        (
            faults,
            FaultContext {
                cluster: ClusterContext { hosts, io, triggers, ledger, schedule },
                clients,
                terminals,
            },
        )
    }

    #[inline(always)]
    fn borrow_host<'a>(&'a mut self, place: Place, schedule: &'a mut Schedule) -> HostHandle<'a> {
        self.hosts.borrow_host(place, &mut self.io, &mut self.triggers, schedule)
    }

    /// Wakes a process for serverCron. This most frequent wakeup has its own function, which skips the match on its kind.
    #[inline(never)]
    fn run_cron_tick(&mut self, place: Place, incarnation: u32, schedule: &mut Schedule) {
        self.borrow_host(place, schedule).wake_process(incarnation, Wakeup::Cron);
    }

    #[inline(never)]
    fn wake_process(&mut self, place: Place, incarnation: u32, wakeup: Wakeup, schedule: &mut Schedule) {
        self.borrow_host(place, schedule).wake_process(incarnation, wakeup);
    }

    /// Handles a network event. A message whose path has no obstacle takes a fast path to its node or client.
    #[inline(never)]
    fn handle_network_event(&mut self, event: NetworkEvent<Payload>, schedule: &mut Schedule) {
        let (conn, end) = match event.message() {
            Some((conn, end, _)) if self.io.allows_fast_paths() && !self.terminals.are_on_nodes() => {
                (conn, end)
            }
            _ => return self.pass_through_network(event, schedule),
        };
        let Some((host, label)) = self.io.network.open_way(conn, end) else {
            return self.pass_through_network(event, schedule);
        };
        let Some(payload) = event.into_message() else { return };
        if let Some(place) = self.io.directory.place_of(host) {
            return self.borrow_host(place, schedule).receive_message(Socket { conn, end, label }, payload);
        }
        match (self.io.directory.role(host), SocketUse::from_label(label), payload) {
            (HostRole::Client(client), Some(SocketUse::ClientSide(number)), Payload::Reply(reply)) => {
                self.clients.receive_reply(client, number, reply, &mut self.io, schedule);
            }
            (_, _, payload) => self
                .deliver_to_host(Delivery { host, conn, end, label, what: What::Message(payload) }, schedule),
        }
    }

    /// Lets the network handle any of its events, and delivers the result if there is one.
    #[inline(never)]
    fn pass_through_network(&mut self, event: NetworkEvent<Payload>, schedule: &mut Schedule) {
        if let Some(rule) = event.spent_rule() {
            let (faults, mut cx) = self.split_into_parts(schedule);
            return faults.end_fault_of_rule(rule, &mut cx);
        }
        if let Some(burst) = event.refusals() {
            let refusals = self.io.network.pass_refusals(burst, schedule);
            if let Some(place) = refusals.first().and_then(|it| self.io.directory.place_of(it.host)) {
                self.borrow_host(place, schedule).receive_refusals(refusals);
            }
        } else if let Some(delivery) = self.io.network.pass(event, schedule) {
            self.deliver_to_host(delivery, schedule);
        }
    }

    /// Hands what the network has delivered to the node, client, terminal or real server that runs on the host.
    #[inline(never)]
    fn deliver_to_host(&mut self, delivery: Delivery<Payload>, schedule: &mut Schedule) {
        match self.io.directory.role(delivery.host) {
            HostRole::Node(place) => match self.terminals.on_node(place) {
                // While no process runs there, only the script before its start has connections.
                Some(terminal) if !self.hosts[place].machine().has_process() => {
                    let (_, mut cx) = self.split_into_parts(schedule);
                    cx.terminals[terminal].receive(delivery, &mut cx.cluster);
                }
                _ => self.borrow_host(place, schedule).receive(delivery),
            },
            HostRole::Client(client) => {
                self.clients.receive(client, delivery.label, delivery.what, &mut self.io, schedule)
            }
            HostRole::Terminal(terminal) => {
                let (faults, mut cx) = self.split_into_parts(schedule);
                faults.execute_entries_after_replies(&delivery, &mut cx);
                cx.terminals[terminal].receive(delivery, &mut cx.cluster);
            }
            HostRole::RealServer(server) => {
                self.real_server_connections(schedule).receive_from_node(server as usize, delivery);
            }
        }
    }
}
