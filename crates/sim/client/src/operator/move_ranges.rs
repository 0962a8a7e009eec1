//! Moves the slots of a plan as valkey-cli 9.1 does: one after the other, or whole ranges with CLUSTER MIGRATESLOTS.
//!
//! Rules: DV-58, DV-62. The source moves whole ranges by itself; the tool only asks it how far it is.

use rcsim_protocol::{Command, Reply, SlotSet};

use super::manager::{Manager, RequestError, text_of};
use super::move_slot::{MoveFailed, MoveOptions};
use super::render::ranges;
use super::slot_moves::{SlotMove, by_source};

/// The time between two questions about a migration.
const POLL_NS: u64 = 100_000_000;

impl Manager {
    /// Moves these slots, up to the first failure, which is printed. Returns whether all were moved.
    pub(crate) async fn move_ranges(
        &mut self,
        moves: &[SlotMove],
        target: usize,
        manner: MoveOptions,
    ) -> bool {
        let moved = if self.options.moves_atomically {
            self.migrate_ranges(moves, target, manner).await
        } else {
            self.move_one_by_one(moves, target, manner).await
        };
        moved.map_err(|text| self.terminal.line(&text)).is_ok()
    }

    async fn move_one_by_one(
        &mut self,
        moves: &[SlotMove],
        target: usize,
        manner: MoveOptions,
    ) -> Result<(), String> {
        for step in moves {
            let moved = self.move_slot(step.source, target, step.slot, manner).await;
            moved.map_err(|MoveFailed(why)| {
                format!("clusterManagerMoveSlot failed: {}", why.as_deref().unwrap_or("(null)"))
            })?;
            self.terminal.print("#");
        }
        Ok(())
    }

    /// Tells each source to move its slots, and waits until it has done so.
    async fn migrate_ranges(
        &mut self,
        moves: &[SlotMove],
        target: usize,
        manner: MoveOptions,
    ) -> Result<(), String> {
        for (source, slots) in by_source(moves) {
            if !manner.quiet {
                let ranges = ranges(&slots);
                let [from, to] = [source, target].map(|place| self.address(place));
                self.terminal.print(&format!(
                    "Moving slot range {ranges} from {from} to {to} via atomic slot migration"
                ));
            }
            let moved = self.migrate_slots(source, target, &slots, manner).await;
            moved.map_err(|why| format!("Atomic slot migration failed: {why}"))?;
            self.terminal.print(&"#".repeat(slots.len().into()));
            if manner.updates_list {
                for slot in slots.iter() {
                    self.nodes[source].holdings.slots.remove(slot);
                    self.nodes[target].holdings.slots.insert(slot);
                }
            }
        }
        Ok(())
    }

    async fn migrate_slots(
        &mut self,
        source: usize,
        target: usize,
        slots: &SlotSet,
        manner: MoveOptions,
    ) -> Result<(), String> {
        let bounds = slots.runs().into_iter().flat_map(|(first, last)| [first.to_string(), last.to_string()]);
        let words = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"].map(str::to_owned).into_iter().chain(bounds);
        let words = words.chain(["NODE".to_owned(), self.nodes[target].id.clone()]);
        let answer = self.send_command(source, Command::new(words)).await;
        answer.map_err(|refusal| reason(refusal, "MIGRATESLOTS"))?;
        loop {
            let answer = self.ask(source, "CLUSTER GETSLOTMIGRATIONS").await;
            let migrations = answer.map_err(|refusal| reason(refusal, "GETSLOTMIGRATIONS"))?;
            let migration = newest_of(&migrations, &ranges(slots));
            let (state, message) = migration.ok_or("Slot migration not found in GETSLOTMIGRATIONS")?;
            match state.as_str() {
                "success" => return Ok(()),
                "failed" => return Err(message),
                "cancelled" => return Err("Slot migration was cancelled".to_owned()),
                _ if !manner.quiet => self.terminal.print("."),
                _ => {}
            }
            self.terminal.shell().sleep(POLL_NS).await;
        }
    }
}

fn reason(refusal: RequestError, command: &str) -> String {
    match refusal {
        RequestError::Error(text) => text,
        RequestError::NoConnection => format!("CLUSTER {command} failed to run"),
    }
}

/// State and message of the newest migration of these slots. The list begins with the newest one.
fn newest_of(migrations: &Reply, slots: &str) -> Option<(String, String)> {
    let Reply::Array(migrations) = migrations else { return None };
    let field = |migration: &Reply, name: &str| match migration {
        Reply::Array(fields) => {
            let value = fields.chunks(2).find(|field| text_of(&field[0]) == name)?.get(1)?;
            Some(text_of(value))
        }
        _ => None,
    };
    let newest =
        migrations.iter().find(|migration| field(migration, "slot_ranges").as_deref() == Some(slots))?;
    Some((field(newest, "state")?, field(newest, "message").unwrap_or_default()))
}
