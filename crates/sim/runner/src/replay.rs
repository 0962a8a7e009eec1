//! A run once more, up to some moment: for the messages around it, and for what every node is and believes.
//!
//! Runs are deterministic, so the messages need not be kept while a run is judged: they are noted in an equal run, for the
//! time that is shown. Nothing is judged here.

use rcsim_engine::{Engine, Nanos};
use rcsim_observe::{DetailKinds, Details, Packet, WorldSnapshot, WorldView};
use rcsim_scenario::Scenario;
use rcsim_world::World;

use crate::run::with_model;

/// A run that goes on as far as it is asked to, and never back.
#[derive(Clone, Debug)]
pub struct RunReplay {
    engine: Engine<World>,
}

impl RunReplay {
    /// The run of a scenario with a seed, at its start.
    pub fn new(scenario: &Scenario, seed: u64) -> RunReplay {
        let scenario = crate::plan(scenario, seed);
        RunReplay {
            engine: with_model(|servers| rcsim_world::start_with_servers(&scenario, seed, None, servers)),
        }
    }

    /// The virtual time, in ns.
    pub fn now_ns(&self) -> u64 {
        self.engine.now().0
    }

    /// Goes on to a time, and gives the messages of the cluster bus that were sent from `from_ns` to then, in order. Those
    /// that were sent before the time at which it stands are gone.
    pub fn packets(&mut self, from_ns: u64, until_ns: u64) -> Vec<Packet> {
        self.go_to(from_ns);
        let world = self.engine.parts().0;
        world.record_details(rcsim_observe::DetailKinds { packets: true, ..Default::default() });
        // Those of the way here were noted if they had been asked for before.
        _ = world.take_packets();
        self.go_to(until_ns);
        self.engine.parts().0.take_packets()
    }

    /// Records these details from now on, for [`RunReplay::advance`].
    pub fn record_details(&mut self, kinds: DetailKinds) {
        self.engine.parts().0.record_details(kinds);
    }

    /// Goes on to a time, and gives the details that were recorded on the way.
    pub fn advance(&mut self, until_ns: u64) -> Details {
        self.go_to(until_ns);
        self.engine.parts().0.take_details()
    }

    /// The world at the present time.
    pub fn view(&self) -> impl WorldView + '_ {
        self.engine.world().at(self.now_ns())
    }

    /// Goes on to a time, and gives the state of every node there.
    pub fn snapshot(&mut self, at_ns: u64) -> WorldSnapshot {
        self.go_to(at_ns);
        WorldSnapshot::of(&self.view())
    }

    /// Goes on to a time. What the world has to tell is taken out, or it would pile up.
    fn go_to(&mut self, until_ns: u64) {
        while self.engine.next_at().is_some_and(|at| at.0 <= until_ns) {
            self.engine.step();
            let world = self.engine.parts().0;
            if world.has_entry_results() {
                (_, _) = (world.take_records(), world.take_operations());
                (_, _) = (world.take_entry_starts_and_ends(), world.take_command_results());
                _ = world.take_due_checks();
            }
        }
        self.engine.run_until(Nanos(until_ns.max(self.now_ns())));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_messages_of_a_time_are_those_that_were_sent_in_it() {
        let scenario = Scenario::named("x");
        let from = 2_000_000_000;
        let to = 3_000_000_000;
        let packets = RunReplay::new(&scenario, 1).packets(from, to);
        assert!(packets.len() > 10, "six nodes talk all the time");
        assert!(packets.iter().all(|packet| (from..=to).contains(&packet.sent_ns)));
        assert!(packets.iter().all(|packet| packet.arrives_ns.is_some_and(|at| at > packet.sent_ns)));
        assert!(packets.iter().all(|packet| packet.from != packet.to));
    }
}
