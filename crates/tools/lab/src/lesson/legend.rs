//! Explains the marks of a lesson's events, and the columns of its tables.

use rcsim_observe::{Aspect, Names, Place, Process, WorldSnapshot};
use rcsim_report::narration::named;

/// The time and the marks at the start of an event's line.
pub const MARKS: &str = "Each event begins with its time: T+10.000s is ten simulated seconds after the start. The mark ! \
     stands for a fault or a command, v for a change for the worse, ^ for a change for the better, and · for any other \
     event.";

/// How to read a table.
pub const fn of_table(table: Aspect) -> &'static str {
    match table {
        Aspect::Beliefs => {
            "In the table, each row shows what one running node thinks of the node in each column, and · is the node \
             itself."
        }
        Aspect::Slots => {
            "In the table, each column shows which master some nodes take for the owner of the slots."
        }
        Aspect::Epochs => {
            "In the table, the current epoch is the highest epoch that a node has seen. The config epoch is the version \
             number of a master's claim to its slots, which its replicas repeat. The last vote is the epoch in which a \
             node last voted, or 0."
        }
        Aspect::Nodes => {
            "In the table, \"cluster\" says whether a node considers the cluster up. The offset counts the bytes of \
             writes that a master has produced or a replica has received, so a higher offset means newer data."
        }
    }
}

/// Names the masters of a table that does not show roles, because only their reports and votes count.
pub fn masters_in(table: Aspect, state: &WorldSnapshot, names: &Names) -> Option<String> {
    if !matches!(table, Aspect::Beliefs | Aspect::Epochs) {
        return None;
    }
    let masters = (0..).map(Place).zip(&state.processes).filter_map(|(place, (process, node))| {
        let node = node.as_ref()?;
        let has_slots = !node.table.get(&node.me)?.slots.is_empty();
        (*process == Process::Running && has_slots).then_some(place)
    });
    let masters: Vec<Place> = masters.collect();
    (!masters.is_empty()).then(|| format!("running masters: {}", named(&masters, names)))
}
