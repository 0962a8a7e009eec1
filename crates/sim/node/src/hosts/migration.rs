//! `Server` is the host of slot migration.

use crate::context::Clock;
use crate::data::Data;
use crate::input::ConnectionId;
use crate::migration::MigrationHost;
use crate::server::Server;
use crate::server::clients::{PausePurpose, Paused};

impl MigrationHost for Server {
    fn forget_client(&mut self, client: ConnectionId, data: &mut Data, clock: Clock) {
        Server::forget_client(self, client, data, clock);
    }

    fn pause_writes(&mut self, until_ms: i64, data: &mut Data, clock: Clock) {
        self.pause_clients(PausePurpose::SlotMigration, Paused::Writes, until_ms, data, clock);
    }

    fn count_other_pauses(&self) -> u32 {
        self.count_interrupting_pauses()
    }

    fn unpause_writes(&mut self, data: &mut Data, clock: Clock) {
        self.unpause_clients(PausePurpose::SlotMigration, data, clock);
    }
}
