//! Moves a slot: sets it to migrating and importing, migrates its keys, and announces the new owner.
//!
//! Rules: CL-25, CL-27 … CL-30. A move can be interrupted between any two commands; `fix` then repairs the rest.

use std::net::SocketAddr;

use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{Command, Reply, Slot};

use super::help;
use super::manager::{Manager, Reported, RequestError, integer};
use crate::program::SkippedBatches;

/// Options of a move.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MoveOptions {
    /// Print nothing.
    pub(crate) quiet: bool,
    /// Move only the keys.
    pub(crate) keys_only: bool,
    /// Update the manager's own list of nodes.
    pub(crate) updates_list: bool,
    /// Print errors at once; otherwise the caller gets them.
    pub(crate) prints_errors: bool,
}

/// Why a slot could not be moved, if there is an error text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MoveFailed(pub(crate) Option<String>);

impl Manager {
    /// Moves a slot (CL-28), or only its keys (CL-29).
    pub(crate) async fn move_slot(
        &mut self,
        source: usize,
        target: usize,
        slot: Slot,
        manner: MoveOptions,
    ) -> Result<(), MoveFailed> {
        if !manner.quiet {
            let from = self.address(source);
            let to = self.address(target);
            let before_dots = self.tool.before_dots;
            self.terminal.print(&format!("Moving slot {slot} from {from} to {to}{before_dots}"));
        }
        if !manner.keys_only {
            self.open(target, source, slot, "importing", manner).await?;
            self.open(source, target, slot, "migrating", manner).await?;
        }
        let moved = self.migrate_keys(source, target, slot, manner).await;
        if !manner.quiet {
            self.terminal.line("");
        }
        moved?;
        if !manner.keys_only {
            self.announce_owner(source, target, slot, manner).await?;
        }
        if manner.updates_list {
            self.nodes[source].holdings.slots.remove(slot);
            self.nodes[target].holdings.slots.insert(slot);
        }
        Ok(())
    }

    /// Sets a slot to migrating or importing for a move.
    async fn open(
        &mut self,
        place: usize,
        other: usize,
        slot: Slot,
        state: &str,
        manner: MoveOptions,
    ) -> Result<(), MoveFailed> {
        self.set_slot(place, other, slot, state).await.map_err(|refusal| match refusal {
            refusal if manner.prints_errors => {
                self.tell(place, &refusal);
                MoveFailed(None)
            }
            RequestError::NoConnection => MoveFailed(Some("CLUSTER SETSLOT failed to run".to_owned())),
            RequestError::Error(text) => MoveFailed(Some(text)),
        })
    }

    /// Sends SETSLOT NODE to the target first, because it then informs the others by itself. If another node were
    /// told first and the target died, the slot would have no owner.
    async fn announce_owner(
        &mut self,
        source: usize,
        target: usize,
        slot: Slot,
        manner: MoveOptions,
    ) -> Result<(), MoveFailed> {
        self.open(target, target, slot, "node", manner).await?;
        match self.open(source, target, slot, "node", manner).await {
            Err(MoveFailed(Some(text)))
                if !self.tool.tolerated_errors.iter().any(|known| text.starts_with(known)) =>
            {
                return Err(MoveFailed(Some(text)));
            }
            // After any other error, the node has been informed already, or does not matter.
            _ => {}
        }
        for place in self.masters() {
            if place != source && place != target {
                self.open(place, target, slot, "node", manner).await?;
            }
        }
        Ok(())
    }

    /// Sends CLUSTER SETSLOT with the id of another node.
    pub(crate) async fn set_slot(
        &mut self,
        place: usize,
        other: usize,
        slot: Slot,
        state: &str,
    ) -> Result<(), RequestError> {
        let id = self.nodes[other].id.clone();
        self.ask(place, &format!("CLUSTER SETSLOT {slot} {state} {id}")).await.map(|_| ())
    }

    /// Sends CLUSTER SETSLOT with the id of another node, and prints an error reply.
    pub(crate) async fn set_slot_or_print(
        &mut self,
        place: usize,
        other: usize,
        slot: Slot,
        state: &str,
    ) -> Result<(), Reported> {
        let answer = self.set_slot(place, other, slot, state).await;
        answer.map_err(|refusal| self.tell(place, &refusal))
    }

    /// Ends the migrating or importing state.
    pub(crate) async fn close_slot(&mut self, place: usize, slot: Slot) -> Result<(), Reported> {
        self.request_or_print(place, &format!("CLUSTER SETSLOT {slot} STABLE")).await.map(|_| ())
    }

    /// Removes the slot's owner in the view of this node. A slot without an owner is no error.
    pub(crate) async fn delete_slot(&mut self, place: usize, slot: Slot) -> Result<(), Reported> {
        let Err(refusal) = self.ask(place, &format!("CLUSTER DELSLOTS {slot}")).await else { return Ok(()) };
        if refusal == RequestError::NoConnection {
            return Err(Reported);
        }
        match self.owner_of(place, slot).await {
            Ok(None) => return Ok(()),
            Ok(Some(_)) => {}
            Err(refusal) => {
                self.tell(place, &refusal);
            }
        }
        Err(self.tell(place, &refusal))
    }

    /// Makes a node the owner, with a new epoch (CL-25). Only an error of ADDSLOTS counts.
    pub(crate) async fn set_owner(&mut self, place: usize, slot: Slot, closes: bool) -> Result<(), Reported> {
        self.request_or_print(place, "MULTI").await?;
        // The commands are queued in MULTI; EXEC returns their results.
        let _ = self.delete_slot(place, slot).await;
        let _ = self.request_or_print(place, &format!("CLUSTER ADDSLOTS {slot}")).await;
        if closes {
            let _ = self.close_slot(place, slot).await;
        }
        let _ = self.request_or_print(place, "CLUSTER BUMPEPOCH").await;
        match self.request_or_print(place, "EXEC").await? {
            Reply::Array(replies) => match replies.get(1) {
                Some(Reply::Error(text)) => {
                    Err(self.tell(place, &RequestError::Error(text.clone().into_owned())))
                }
                _ => Ok(()),
            },
            _ => Err(Reported),
        }
    }

    /// The owner of the slot in the view of a node, if it is in the manager's list.
    async fn owner_of(&mut self, place: usize, slot: Slot) -> Result<Option<usize>, RequestError> {
        let Reply::Array(ranges) = self.ask(place, "CLUSTER SLOTS").await? else { return Ok(None) };
        let owner = |range: &Reply| {
            let Reply::Array(range) = range else { return None };
            let [first, last, Reply::Array(master), ..] = &range[..] else { return None };
            let holds = (integer(first)..=integer(last)).contains(&i64::from(slot.number()));
            let id = master.get(2)?;
            if !holds {
                return None;
            }
            self.node_named(&super::manager::text_of(id))
        };
        Ok(ranges.iter().find_map(owner))
    }

    /// Migrates the keys of a slot, one database after the other (DV-57).
    async fn migrate_keys(
        &mut self,
        source: usize,
        target: usize,
        slot: Slot,
        manner: MoveOptions,
    ) -> Result<(), MoveFailed> {
        let count = self.count_databases(source).await;
        let mut result = self.migrate_keys_of_database(source, target, slot, 0, manner).await;
        for database in 1..count {
            if result.is_ok() {
                result = match self.ask(source, &format!("SELECT {database}")).await {
                    Ok(_) => self.migrate_keys_of_database(source, target, slot, database, manner).await,
                    Err(refusal) => Err(move_failed(refusal)),
                };
            }
        }
        if count > 1 {
            // If this fails, the connection is lost, and the next request says so.
            let _ = self.ask(source, "SELECT 0").await;
        }
        result
    }

    /// The number of databases of a node; 1 if the tool or the node knows no more.
    async fn count_databases(&mut self, node: usize) -> u32 {
        if !self.tool.knows_databases {
            return 1;
        }
        let value = match self.ask(node, "CONFIG GET cluster-databases").await {
            Ok(Reply::Map(mut pairs)) => pairs.pop().map(|(_, value)| value),
            Ok(Reply::Array(mut words)) => words.pop(),
            _ => None,
        };
        let Some(Reply::Bulk(digits)) = value else { return 1 };
        String::from_utf8_lossy(&digits).parse().unwrap_or(1)
    }

    /// Migrates keys in batches until none are left (CL-27).
    async fn migrate_keys_of_database(
        &mut self,
        source: usize,
        target: usize,
        slot: Slot,
        database: u32,
        manner: MoveOptions,
    ) -> Result<(), MoveFailed> {
        let pipeline = self.options.pipeline;
        loop {
            let mut keys = match self.ask(source, &format!("CLUSTER GETKEYSINSLOT {slot} {pipeline}")).await {
                Ok(reply) => keys_in(reply),
                Err(RequestError::NoConnection) => return Err(MoveFailed(None)),
                Err(RequestError::Error(text)) if manner.prints_errors => return Err(MoveFailed(Some(text))),
                Err(refusal @ RequestError::Error(_)) => {
                    self.tell(source, &refusal);
                    return Err(move_failed(refusal));
                }
            };
            if keys.is_empty() {
                return Ok(());
            }
            self.limit_bulk_of_batch(source, target, &mut keys).await;
            match self.migrate(source, target, database, &keys, false).await {
                Ok(_) => {}
                // The next request fails on the lost connection and ends the loop.
                Err(RequestError::NoConnection) => continue,
                Err(RequestError::Error(text)) => {
                    self.migrate_again(source, target, slot, database, &keys, text).await?
                }
            }
            if !manner.quiet {
                self.terminal.print(&".".repeat(keys.len()));
            }
        }
    }

    /// Ends a batch at the bulk key that fills it, and waits for the further batches that this key stands for.
    async fn limit_bulk_of_batch(&mut self, source: usize, target: usize, keys: &mut Vec<Vec<u8>>) {
        let pipeline = u64::try_from(self.options.pipeline).unwrap_or(1).max(1);
        let mut counted = 0;
        keys.retain(|key| {
            let has_room = counted < pipeline;
            if has_room {
                counted += Weight::of_key(key).map_or(1, |bulk| bulk.keys);
            }
            has_room
        });
        let address =
            |place: usize| Some(SocketAddr::new(self.resolved(place).parse().ok()?, self.nodes[place].port));
        if counted > pipeline
            && let Some((source, target)) = address(source).zip(address(target))
        {
            let count = counted.div_ceil(pipeline) - 1;
            self.terminal.shell().wait_for_batches(SkippedBatches { source, target, count }).await;
        }
    }

    /// Handles an error of MIGRATE: removes the cause, if it is one of two known ones, and retries the batch.
    async fn migrate_again(
        &mut self,
        source: usize,
        target: usize,
        slot: Slot,
        database: u32,
        keys: &[Vec<u8>],
        error: String,
    ) -> Result<(), MoveFailed> {
        let is_busy = error.contains("BUSYKEY");
        let is_unserved = !is_busy && self.is_unserved(source, slot).await;
        let mut refusal = RequestError::Error(error);
        if is_busy || is_unserved {
            if self.mends && is_unserved {
                let address = self.address(target);
                self.terminal.line(&format!("*** Slot was not served, setting owner to node {address}."));
                let _ = self.set_slot_or_print(source, target, slot, "node").await;
            }
            if is_busy {
                self.require_equal_values(source, target, keys).await?;
            }
            match self.migrate(source, target, database, keys, is_busy).await {
                Ok(_) => return Ok(()),
                Err(second) => refusal = second,
            }
        }
        if let RequestError::Error(_) = refusal {
            self.terminal.line("");
            self.tell(source, &refusal);
        }
        Err(move_failed(refusal))
    }

    async fn is_unserved(&mut self, place: usize, slot: Slot) -> bool {
        match self.owner_of(place, slot).await {
            Ok(owner) => owner.is_none(),
            Err(refusal) => {
                self.tell(place, &refusal);
                false
            }
        }
    }

    /// Sends MIGRATE for some keys.
    async fn migrate(
        &mut self,
        source: usize,
        target: usize,
        database: u32,
        keys: &[Vec<u8>],
        replaces: bool,
    ) -> Result<Reply, RequestError> {
        let host = self.resolved(target);
        let port = self.nodes[target].port.to_string();
        let database = database.to_string();
        let timeout = self.options.timeout.to_string();
        let mut words = vec![
            &b"MIGRATE"[..],
            host.as_bytes(),
            port.as_bytes(),
            b"",
            database.as_bytes(),
            timeout.as_bytes(),
        ];
        words.extend(replaces.then_some(&b"REPLACE"[..]));
        words.extend(self.credentials());
        words.push(b"KEYS");
        words.extend(keys.iter().map(Vec::as_slice));
        let command = Command::new(words);
        self.send_command(source, command).await
    }

    /// Keys that exist on both nodes may be replaced if their values are equal, or if the options allow it (CL-27).
    async fn require_equal_values(
        &mut self,
        source: usize,
        target: usize,
        keys: &[Vec<u8>],
    ) -> Result<(), MoveFailed> {
        self.terminal.line("\n*** Target key exists");
        if !self.options.replace {
            self.terminal.line("*** Checking key values on both nodes...");
            let digests = [self.digests(source, keys).await, self.digests(target, keys).await];
            let [Ok(ours), Ok(theirs)] = &digests else {
                self.terminal.line("*** Value check failed!");
                if self.tool.explains_debug && digests.iter().any(is_debug_refused) {
                    self.terminal.print(help::NO_DEBUG);
                }
                return Err(MoveFailed(None));
            };
            let digests = ours.iter().zip(theirs);
            // Keys before the first conflict were already migrated, and are now only at the target.
            let differing =
                keys.iter().zip(digests).filter(|(_, (mine, other))| mine != other && !is_absent(mine));
            let differing: Vec<&Vec<u8>> = differing.map(|(key, _)| key).collect();
            if !differing.is_empty() {
                self.print_differing_keys(source, target, &differing);
                return Err(MoveFailed(None));
            }
        }
        self.terminal.line("*** Replacing target keys...");
        Ok(())
    }

    async fn digests(&mut self, place: usize, keys: &[Vec<u8>]) -> Result<Vec<Reply>, RequestError> {
        let words = [&b"DEBUG"[..], b"DIGEST-VALUE"].into_iter().chain(keys.iter().map(Vec::as_slice));
        let command = Command::new(words);
        match self.send_command(place, command).await {
            Ok(Reply::Array(digests)) if digests.len() == keys.len() => Ok(digests),
            Ok(_) => Err(RequestError::NoConnection),
            Err(refusal) => {
                self.tell(place, &refusal);
                Err(refusal)
            }
        }
    }

    fn print_differing_keys(&self, source: usize, target: usize, keys: &[&Vec<u8>]) {
        self.terminal.print(&format!(
            "*** Found {} key(s) in both source node and target node having different values.\n    Source node: {}\n    \
             Target node: {}\n    Keys(s):\n",
            keys.len(),
            self.address(source),
            self.address(target),
        ));
        keys.iter().for_each(|key| self.terminal.line(&format!("    - {}", String::from_utf8_lossy(key))));
        self.terminal.print(
            "Please fix the above key(s) manually and try again or relaunch the command \nwith --cluster-replace option \
             to force key overriding.\n",
        );
    }
}

fn is_debug_refused(digests: &Result<Vec<Reply>, RequestError>) -> bool {
    matches!(digests, Err(RequestError::Error(text)) if text.starts_with("ERR DEBUG command not allowed"))
}

/// Whether this is the digest of a missing key.
fn is_absent(digest: &Reply) -> bool {
    matches!(digest, Reply::Simple(text) if text.bytes().all(|byte| byte == b'0'))
}

fn move_failed(refusal: RequestError) -> MoveFailed {
    match refusal {
        RequestError::NoConnection => MoveFailed(None),
        RequestError::Error(text) => MoveFailed(Some(text)),
    }
}

fn keys_in(reply: Reply) -> Vec<Vec<u8>> {
    let Reply::Array(keys) = reply else { return Vec::new() };
    let key = |key| if let Reply::Bulk(key) = key { Some(key) } else { None };
    keys.into_iter().filter_map(key).collect()
}
