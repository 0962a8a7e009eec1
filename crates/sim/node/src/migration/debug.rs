//! DEBUG SLOTMIGRATION, with which the tests of Valkey hold a migration at one of its steps.
//!
//! Rules: DV-127.

use rcsim_protocol::{Change, Command};

use super::{JobStage, SlotMigrations, TakeoverParts};
use crate::context::Context;
use crate::text::arguments::parse_switch;

/// Both switches are off when a process starts.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct DebugSwitches {
    /// A source does not pause its writes.
    pub(super) prevents_pause: bool,
    /// A target does not take the slots that it was granted.
    pub(super) prevents_takeover: bool,
}

impl SlotMigrations {
    /// Runs `DEBUG SLOTMIGRATION switch value`; returns false for any other command.
    pub(crate) fn set_debug_switch(
        &mut self,
        command: &Command,
        parts: &mut TakeoverParts<'_>,
        cx: &mut Context<'_>,
    ) -> bool {
        if command.len() != 4
            || !command.is(1, "slotmigration")
            || !self.behaviour.has(Change::SlotsMoveWhole)
        {
            return false;
        }
        match () {
            () if command.is(2, "prevent-pause") => self.debug.prevents_pause = parse_switch(command, 3),
            () if command.is(2, "prevent-failover") => {
                self.debug.prevents_takeover = parse_switch(command, 3)
            }
            () => return false,
        }
        for job in self.running_jobs(|job| job.stage == JobStage::HasGrant) {
            self.take_granted_slots(&job, parts, cx);
        }
        true
    }
}
