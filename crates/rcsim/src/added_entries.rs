//! Timeline entries that are added during a run, and that may wait for events or for each other.

use rcsim_scenario::{Entry, Plan, Target};

use crate::Simulation;

#[doc(hidden)]
impl Simulation {
    /// Appends entries to the timeline. The first one acts now, unless it waits for something.
    ///
    /// # Errors
    /// One of their ids is taken.
    pub fn add_entries(&mut self, entries: Vec<Entry>) -> Result<(), String> {
        self.run.act(|world, schedule| world.add_entries(entries, schedule))
    }

    /// The id that the next action with this word gets, such as `crash-2` for `crash`.
    pub fn next_entry_id(&mut self, word: &str) -> String {
        self.run.world_mut().next_entry_id(word)
    }

    /// Whether the timeline entry with this id has ended; `None` if there is no such entry.
    pub fn has_entry_ended(&self, id: &str) -> Option<bool> {
        self.run.world().has_entry_ended(id)
    }

    /// For the gateway: the timeline with the added entries.
    #[doc(hidden)]
    pub fn plan(&self) -> &Plan {
        self.run.world().plan()
    }

    /// The names of the simulated nodes that a target selects now.
    pub fn nodes_of(&self, target: &Target) -> Vec<String> {
        self.run
            .world()
            .nodes_of_target(target)
            .into_iter()
            .map(|place| self.names[place.index()].clone())
            .collect()
    }
}
