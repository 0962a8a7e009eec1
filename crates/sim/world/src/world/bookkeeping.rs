//! Decides when the parts compare their caches, counters and indexes with a recount, in builds with debug assertions.
//!
//! The hosts and the world's own tables take turns. The pause after a recount is proportional to its cost, so recounts
//! take the same small share of a run of any size. They only read, and so change no run.

use rcsim_observe::Place;

use super::World;

/// The pause for each recounted item, in events. With 0, every event is preceded by a recount.
const EVENTS_PER_ITEM: usize = 16;
/// The cost of a recount that finds nothing to count, in items.
const FIXED_ITEMS: usize = 16;

/// The next recount.
#[derive(Clone, Debug, Default)]
pub(super) struct Recounts {
    events_to_skip: usize,
    /// The number of a node's host, or the number of nodes for the world's own tables.
    turn: u32,
}

impl World {
    /// Recounts everything now, in builds with debug assertions. Call this when the run ends.
    ///
    /// # Panics
    /// If a cache, a counter or an index is wrong.
    pub fn assert_bookkeeping(&self) {
        if cfg!(debug_assertions) {
            (0..=self.io.directory.node_count()).for_each(|turn| _ = recount(self, turn));
        }
    }

    #[inline]
    pub(super) fn recount_if_due(&mut self) {
        match self.recounts {
            Recounts { events_to_skip: 0, turn } => {
                let events_to_skip = (FIXED_ITEMS + recount(self, turn)).saturating_mul(EVENTS_PER_ITEM);
                self.recounts =
                    Recounts { events_to_skip, turn: (turn + 1) % (self.io.directory.node_count() + 1) };
            }
            _ => self.recounts.events_to_skip -= 1,
        }
    }
}

/// Returns the number of items recounted.
#[cold]
fn recount(world: &World, turn: u32) -> usize {
    let World { io, hosts, clients, triggers, ledger, faults, .. } = world;
    if turn < io.directory.node_count() {
        return hosts[Place(turn)].assert_bookkeeping(io);
    }
    triggers.assert_bookkeeping();
    io.assert_bookkeeping()
        + clients.assert_bookkeeping()
        + ledger.assert_bookkeeping(io)
        + faults.assert_bookkeeping(io)
}

#[cfg(all(test, debug_assertions))]
mod tests {
    use rcsim_engine::{Engine, Nanos};
    use rcsim_protocol::{AddressIx, Card};
    use rcsim_scenario::Vocabulary;

    use super::*;
    use crate::timeline::Ledger;

    fn start() -> Engine<World> {
        let text = r#"{"name": "recount", "cluster": {"masters": 3, "replicas": 0},
            "timeline": [{"at": "500s", "crash": "n1"}], "until": "600s"}"#;
        let scenario = rcsim_scenario::parse(text, "test", &Vocabulary::default()).expect("it is valid");
        let mut engine = crate::start(&scenario, 1);
        engine.run_until(Nanos(10_000_000_000));
        engine
    }

    #[test]
    #[should_panic(expected = "the number of entries in the ledger")]
    fn a_corrupted_table_is_caught_during_the_run() {
        let mut engine = start();
        engine.parts().0.ledger = Ledger::new(&[]);
        engine.run_until(Nanos(100_000_000_000));
    }

    #[test]
    #[should_panic(expected = "the cached gossip card")]
    fn the_last_recount_reaches_the_caches_of_the_nodes() {
        let mut world = start().into_world();
        let old = std::mem::take(&mut world.io.registry);
        for card in old.cards() {
            world.io.registry.card(Card { address: AddressIx::BLANK, ..old.card_of(card) });
        }
        world.assert_bookkeeping();
    }
}
