//! A minimal world for testing the network: it records all deliveries.

use rcsim_devices::{ConnId, Delivery, End, HostIx, MessageClass, Network, NetworkEvent, Path, Sent, What};
use rcsim_engine::{DurationSampler, Engine, EventHandler, Nanos, Schedule, Span, Streams};

/// The only events are those of the network.
#[derive(Clone, Debug)]
pub(crate) struct NetworkOnly(NetworkEvent<u64>);

impl From<NetworkEvent<u64>> for NetworkOnly {
    fn from(wire: NetworkEvent<u64>) -> Self {
        Self(wire)
    }
}

#[derive(Clone)]
pub(crate) struct NetworkBench {
    pub(crate) network: Network<u64>,
    pub(crate) log: Vec<(Nanos, Delivery<u64>)>,
}

impl EventHandler for NetworkBench {
    type Event = NetworkOnly;

    fn handle(&mut self, now: Nanos, event: NetworkOnly, schedule: &mut Schedule<NetworkOnly>) {
        if let Some(burst) = event.0.refusals() {
            self.log.extend(self.network.pass_refusals(burst, schedule).into_iter().map(|it| (now, it)));
        } else if let Some(delivery) = self.network.pass(event.0, schedule) {
            self.log.push((now, delivery));
        }
    }
}

/// Shortcuts for tests, at the engine's present time.
pub(crate) trait NetworkActions {
    fn act<R>(&mut self, act: impl FnOnce(&mut Network<u64>, &mut Schedule<NetworkOnly>) -> R) -> R;
    fn wait(&mut self, span: Span);
    fn log(&mut self) -> Vec<(u64, u32, What<u64>)>;

    fn say(&mut self, conn: ConnId, from: End, payload: u64) -> Sent {
        self.act(|network, schedule| network.send(conn, from, 100, MessageClass(0), payload, schedule))
    }
}

impl NetworkActions for Engine<NetworkBench> {
    fn act<R>(&mut self, act: impl FnOnce(&mut Network<u64>, &mut Schedule<NetworkOnly>) -> R) -> R {
        let (lab, schedule) = self.parts();
        act(&mut lab.network, schedule)
    }

    fn wait(&mut self, span: Span) {
        self.run_until(self.now() + span);
    }

    /// The deliveries since the last call: (millisecond, host, event).
    fn log(&mut self) -> Vec<(u64, u32, What<u64>)> {
        let log = std::mem::take(&mut self.parts().0.log);
        log.into_iter().map(|(at, it)| (at.as_millis(), it.host.0, it.what)).collect()
    }
}

pub(crate) const PORT: u16 = 7000;

/// Creates hosts that listen on [`PORT`], with a latency of one millisecond.
pub(crate) fn lab(hosts: u32) -> Engine<NetworkBench> {
    let path = Path::new(DurationSampler::constant(Span::from_millis(1)));
    let mut network = Network::new(&Streams::new(1), hosts, path);
    (0..hosts).for_each(|host| network.set_listening(HostIx(host), PORT, true));
    Engine::new(NetworkBench { network, log: Vec::new() })
}
