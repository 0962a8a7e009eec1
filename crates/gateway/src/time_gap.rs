//! How far virtual time runs ahead of real clients, whose timeouts, retries and locks live in real time.
//!
//! A test that fast-forwards while its application rests has asked for that, and gets no warning.

use std::time::Duration;

use rcsim::internal::Internals;
use rcsim_observe::WorldView;
use rcsim_protocol::Command;

use crate::pace::RealDeadline;
use crate::{Gateway, Warning};

/// A smaller lead is within what a busy machine does to any test.
const TOLERATED_LEAD: Duration = Duration::from_secs(2);
/// A client that has sent no command for this long is taken to rest.
const REST: Duration = Duration::from_millis(250);
/// While virtual time cannot jump, a look at every turn would only slow busy clients down.
const SAMPLE_INTERVAL_NS: u64 = 10_000_000;
/// These set a TTL, or may do so in a script.
#[rustfmt::skip]
const TTL_COMMANDS: [&str; 13] = [
    "EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT", "SETEX", "PSETEX", "GETEX", "HEXPIRE", "HPEXPIRE", "HSETEX",
    "EVAL", "EVALSHA", "FCALL",
];

/// The leads of virtual time since the last reset.
#[derive(Debug, Default)]
pub(crate) struct TimeGap {
    last: Option<(RealDeadline, Sample)>,
    busy_until: Option<RealDeadline>,
    has_ttls: bool,
    /// Whether a client has been at work while an order fast-forwarded.
    has_background_work: bool,
    /// The lead since the first TTL. It shrinks when real time catches up.
    key_lead: Duration,
    have_keys_run_ahead: bool,
    /// The outages: their real length, and the time that the speed and that orders have skipped in them.
    held: Duration,
    skipped_by_speed: Duration,
    skipped_by_orders: Duration,
    node_timeout: Duration,
}

/// The state that is taken to last until the next sample.
#[derive(Clone, Copy, Debug)]
struct Sample {
    now_ns: u64,
    driver: Driver,
    is_outage: bool,
}

/// What lets virtual time pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Driver {
    /// Speed 1, which runs faster only to make up for a stall.
    RealTime,
    OtherSpeed,
    Order,
}

impl TimeGap {
    /// Whether a client has just sent a command.
    pub(crate) fn are_clients_busy(&self) -> bool {
        self.busy_until.is_some_and(|end| !end.has_passed())
    }

    pub(crate) fn warnings(&self) -> impl Iterator<Item = Warning> + use<> {
        // The shortest hold of a situation's fault is half the node timeout.
        let was_held = self.held >= self.node_timeout / 3;
        let is_shortened = self.skipped_by_speed >= TOLERATED_LEAD
            || (self.has_background_work && self.skipped_by_orders >= TOLERATED_LEAD && !was_held);
        let keys = self.have_keys_run_ahead.then_some(Warning::KeysExpireEarly);
        is_shortened.then_some(Warning::OutageShortened).into_iter().chain(keys)
    }

    fn add_sample(&mut self, sample: Sample) {
        let Some((at, last)) = self.last.replace((RealDeadline::after(Duration::ZERO), sample)) else {
            return;
        };
        let real = at.overdue();
        let passed = Duration::from_nanos(sample.now_ns.saturating_sub(last.now_ns));
        if last.is_outage {
            self.held += real;
            match last.driver {
                Driver::RealTime => {}
                Driver::OtherSpeed => self.skipped_by_speed += passed.saturating_sub(real),
                Driver::Order => self.skipped_by_orders += passed.saturating_sub(real),
            }
        }
        let is_unasked =
            last.driver == Driver::OtherSpeed || (last.driver == Driver::Order && self.has_background_work);
        if self.has_ttls && is_unasked {
            self.key_lead = (self.key_lead + passed).saturating_sub(real);
            self.have_keys_run_ahead |= self.key_lead >= TOLERATED_LEAD;
        }
    }
}

impl Gateway {
    /// Notes the commands that a client has sent to a node.
    pub(crate) fn watch_commands(&mut self, commands: &[Command]) {
        let gap = &mut self.time_gap;
        let now_ns = self.simulation.now().as_nanos();
        gap.busy_until = Some(RealDeadline::after(REST));
        gap.has_ttls = gap.has_ttls || (!self.pace.has_machine_date() && commands.iter().any(may_set_ttl));
        // Commands without keys are a library's own: handshakes, pings and requests for the slot map.
        let has_keys = |command| rcsim::internal::keys_of(command).is_some_and(|keys| !keys.is_empty());
        gap.has_background_work |= !self.timed_orders.is_empty() && commands.iter().any(has_keys);
        self.exposure.note_command(now_ns);
        // That is what follows a failed connect.
        let asks_for_map = commands.iter().any(|command| command.is(0, "CLUSTER"));
        if asks_for_map && !self.places().all(|place| self.answers_clients(place)) {
            self.exposure.note_disturbance(now_ns);
        }
    }

    /// Looks at the clients and the cluster before virtual time passes, and before a fault.
    pub(crate) fn watch_clients(&mut self, is_before_fault: bool) {
        if !self.exposure.has_clients() {
            return;
        }
        let now_ns = self.simulation.now().as_nanos();
        let is_ordered = is_before_fault || !self.timed_orders.is_empty();
        let driver = match () {
            () if is_ordered || !self.order_queue.is_empty() => Driver::Order,
            () if self.pace.is_real_time() => Driver::RealTime,
            () => Driver::OtherSpeed,
        };
        let is_steady = driver != Driver::Order && !self.pace.is_on_demand();
        let is_recent = |last: Sample| last.driver == driver && now_ns < last.now_ns + SAMPLE_INTERVAL_NS;
        if is_steady && self.time_gap.last.is_some_and(|(_, last)| is_recent(last)) {
            return;
        }
        let is_impaired = !self.members().all(|place| self.answers_clients(place));
        if is_ordered {
            for (connection, client) in self.clients.of_nodes().filter(|(_, it)| it.listens_to_node()) {
                let is_stuck = self.is_silent(self.client_log.place_of(connection));
                let is_blocked =
                    self.simulation.world().connection_status(self.external_client, connection).is_blocked;
                self.time_gap.has_background_work |= client.is_held() && (is_stuck || is_blocked);
            }
        }
        if self.time_gap.node_timeout.is_zero() {
            self.time_gap.node_timeout = self.node_timeout();
        }
        self.time_gap.add_sample(Sample { now_ns, driver, is_outage: is_impaired && self.is_outage() });
    }

    /// That of the first node that runs; zero if none does.
    pub(crate) fn node_timeout(&self) -> Duration {
        let world = self.simulation.look();
        let node = self.members().find_map(|place| world.node(place));
        Duration::from_millis(node.map_or(0, |node| node.settings().cluster_node_timeout.unsigned_abs()))
    }

    /// Whether a client's slot map would name a master that does not answer it.
    fn is_outage(&self) -> bool {
        let world = self.simulation.look();
        let mut answering = self.members().filter(|place| self.answers_clients(*place));
        let Some(node) = answering.find_map(|place| world.node(place)) else { return true };
        let gone: Vec<_> = self.members().filter(|place| !self.answers_clients(*place)).collect();
        node.table().into_iter().any(|peer| {
            world.place_of(peer).is_some_and(|place| gone.contains(&place))
                && node.peer(peer).is_some_and(|peer| !peer.slots.is_empty())
        })
    }
}

/// Of the options of SET, nearly only those for a TTL take two words.
fn may_set_ttl(command: &Command) -> bool {
    (command.len() > 4 && command.is(0, "SET")) || TTL_COMMANDS.iter().any(|name| command.is(0, name))
}

#[cfg(test)]
mod tests {
    use rcsim_scenario::{Distribution, Span};

    use super::*;
    use crate::order::Order;
    use crate::{Pace, default_cluster};

    #[test]
    fn a_slot_move_takes_its_real_time_only_while_a_client_is_busy() {
        let mut scenario = default_cluster();
        scenario.network.latency = Distribution::Constant(Span::from_millis(20));
        let mut gateway = Gateway::open(&scenario, 7, 0, Pace::times(1)).expect("there are free ports");
        let start = RealDeadline::after(Duration::ZERO);
        let virtual_start = gateway.simulation.now().as_nanos();
        gateway.pace = Pace::times(1);
        gateway.pace.jump_to(virtual_start);
        let client = 1000;
        assert!(gateway.obey(client, Order::parse("move-slot 3300 n2").expect("an order")).is_none());
        assert!(gateway.is_fast_forwarding());

        gateway.watch_commands(&[Command::new(["GET", "b"])]);
        // Otherwise a stall of this machine would count as the client's rest.
        *gateway.time_gap.busy_until.as_mut().expect("it is busy") =
            RealDeadline::after(Duration::from_secs(3600));
        while !gateway.timed_orders.is_empty() {
            assert!(!gateway.is_fast_forwarding());
            gateway.turn().expect("sockets work");
        }
        // A busy machine can only add real time.
        let length = Duration::from_nanos(gateway.simulation.now().as_nanos() - virtual_start);
        assert!(length >= Duration::from_millis(200) && start.overdue() >= length * 9 / 10, "{length:?}");
    }
}
