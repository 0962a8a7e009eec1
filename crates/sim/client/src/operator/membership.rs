//! The subcommands `add-node`, `del-node`, `call` and `set-timeout`.
//!
//! Rules: CL-38 … CL-42.

use rcsim_protocol::{Command, Reply};

use super::listing::{Endpoint, number_in};
use super::manager::{Manager, Reported, RequestError};
use super::reply_text::raw;

/// The minimum node timeout in ms (CL-42).
const MIN_TIMEOUT: i64 = 100;

impl Manager {
    /// `--cluster add-node`.
    pub(crate) async fn add_node(&mut self, words: &[String]) -> Result<(), Reported> {
        let reference = self.entry(&words[1..])?;
        let new = self.entry(&words[..1])?;
        let cluster = format!("{}:{}", reference.host, reference.port);
        self.terminal.line(&format!(">>> Adding node {}:{} to cluster {cluster}", new.host, new.port));
        self.load(reference).await?;
        self.check_cluster(true).await?;
        let master = if self.options.as_replica { Some(self.wanted_master()?) } else { None };
        let new = self.introduce(new).await?;
        if master.is_none() {
            self.copy_functions(new).await?;
        }
        let address = self.address(new);
        self.terminal.line(&format!(">>> Send CLUSTER MEET to node {address} to make it join the cluster."));
        let command = self.meeting_with_first("CLUSTER MEET");
        self.request_or_print(new, &command).await?;
        if let Some(master) = master {
            self.wait_for_join().await;
            self.terminal.line(&format!(">>> Configure node as replica of {}.", self.address(master)));
            let id = self.nodes[master].id.clone();
            self.request_or_print(new, &format!("CLUSTER REPLICATE {id}")).await?;
        }
        self.terminal.line("[OK] New node added correctly.");
        Ok(())
    }

    /// The master from `--cluster-master-id`, or the one with the fewest replicas.
    fn wanted_master(&self) -> Result<usize, Reported> {
        if let Some(id) = &self.options.master_id {
            return self.node_named(id).ok_or_else(|| {
                self.terminal.line(&format!("[ERR] No such {} ID {id}", self.tool.words.master));
                Reported
            });
        }
        let master = self.master_with_fewest_replicas().ok_or(Reported)?;
        self.terminal.line(&format!(
            "Automatically selected {} {}",
            self.tool.words.master,
            self.address(master)
        ));
        Ok(master)
    }

    fn master_with_fewest_replicas(&self) -> Option<usize> {
        let masters = self.masters().into_iter().filter(|place| self.was_reached(*place));
        masters.min_by_key(|place| self.nodes[*place].replicas)
    }

    /// Adds the new node to the list, if it is empty.
    async fn introduce(&mut self, endpoint: Endpoint) -> Result<usize, Reported> {
        let place = self.add(endpoint);
        if self.connect(place).await.is_err() {
            self.terminal.line(&format!("[ERR] Sorry, can't connect to node {}", self.address(place)));
            return Err(Reported);
        }
        self.require_empty(place).await.map(|()| place)
    }

    /// Copies the functions of the cluster to a new master.
    async fn copy_functions(&mut self, new: usize) -> Result<(), Reported> {
        let address = self.address(new);
        self.terminal.line(">>> Getting functions from cluster");
        let dump = match self.ask(0, "FUNCTION DUMP").await {
            Ok(Reply::Bulk(dump)) => dump,
            other => {
                let error = other.err().map_or_else(|| "NULL reply".to_owned(), words_of);
                self.terminal.line(&format!(
                    ">>> Failed retrieving Functions from the cluster, skip this step as {} version do not support \
                     function command (error = '{error}')",
                    self.tool.words.server
                ));
                return Ok(());
            }
        };
        let what = "to verify there is no functions in it";
        self.terminal.line(&format!(">>> Send FUNCTION LIST to {address} {what}"));
        match self.ask(new, "FUNCTION LIST").await {
            Ok(Reply::Array(functions)) if functions.is_empty() => {}
            Ok(_) => {
                self.terminal.line(
                    ">>> New node already contains functions and can not be added to the cluster. Use FUNCTION FLUSH \
                     and try again.",
                );
                return Err(Reported);
            }
            Err(refusal) => {
                let error = words_of(refusal);
                self.terminal.line(&format!(">>> Failed on CLUSTER LIST (error = '{error}')"));
                return Err(Reported);
            }
        }
        self.terminal.line(&format!(">>> Send FUNCTION RESTORE to {address}"));
        let command = Command::new([&b"FUNCTION"[..], b"RESTORE", &dump]);
        self.send_command(new, command).await.map(|_| ()).map_err(|refusal| {
            let error = words_of(refusal);
            self.terminal.line(&format!(">>> Failed loading functions to the new node (error = '{error}')"));
            Reported
        })
    }

    /// `--cluster del-node`.
    pub(crate) async fn del_node(&mut self, words: &[String]) -> Result<(), Reported> {
        let entry = self.entry(&words[..1])?;
        let id = &words[1];
        self.terminal.line(&format!(">>> Removing node {id} from cluster {}:{}", entry.host, entry.port));
        self.load_nodes(entry, self.tool.removes_unreachable).await?;
        let Some(victim) = self.node_named(id) else {
            self.terminal.line(&format!("[ERR] No such node ID {id}"));
            return Err(Reported);
        };
        if !self.nodes[victim].slots().is_empty() {
            let address = self.address(victim);
            self.terminal
                .line(&format!("[ERR] Node {address} is not empty! Reshard data away and try again."));
            return Err(Reported);
        }
        self.terminal.line(">>> Sending CLUSTER FORGET messages to the cluster...");
        for place in self.places().filter(|place| *place != victim) {
            if !self.was_reached(place) {
                self.terminal.line(&format!(
                    ">>> Skipping unreachable node {}. It may need manual reconfiguration when it comes back online.",
                    self.address(place)
                ));
                continue;
            }
            let is_its_replica =
                self.nodes[place].replicates.as_ref().is_some_and(|master| master.eq_ignore_ascii_case(id));
            if is_its_replica {
                self.find_new_master(place).await?;
            }
            self.request_or_print(place, &format!("CLUSTER FORGET {id}")).await?;
        }
        if self.was_reached(victim) {
            self.terminal.line(">>> Sending CLUSTER RESET SOFT to the deleted node.");
            self.request_or_print(victim, "CLUSTER RESET SOFT").await?;
        } else {
            let address = self.address(victim);
            self.terminal.line(&format!(
                ">>> WARNING: Could not connect to node {address}, unable to send CLUSTER RESET."
            ));
        }
        if self.tool.removes_unreachable {
            self.terminal.line(&format!("[OK] Node {id} removed from the cluster."));
        }
        Ok(())
    }

    /// Assigns a new master to a replica of the removed node. It may choose the removed node itself, which accepts (a
    /// bug of redis-cli).
    async fn find_new_master(&mut self, place: usize) -> Result<(), Reported> {
        let master = self.master_with_fewest_replicas().ok_or(Reported)?;
        let [replica, address] = [place, master].map(|place| self.address(place));
        self.terminal.line(&format!(">>> {replica} as replica of {address}"));
        let id = self.nodes[master].id.clone();
        self.request_or_print(place, &format!("CLUSTER REPLICATE {id}")).await.map(|_| ())
    }

    /// `--cluster call`.
    pub(crate) async fn call(&mut self, words: &[String]) -> Result<(), Reported> {
        let entry = self.entry(&words[..1])?;
        self.load(entry).await?;
        self.terminal.line(&format!(">>> Calling {}", words[1..].join(" ")));
        for place in self.places() {
            let is_replica = self.nodes[place].replicates.is_some();
            if self.options.only_masters && is_replica || self.options.only_replicas && !is_replica {
                continue;
            }
            let answer = self.send_command(place, Command::new(&words[1..])).await;
            let text = match answer {
                Ok(reply) => raw(&reply, "\n"),
                Err(RequestError::Error(text)) => raw(&Reply::error(text), "\n"),
                Err(RequestError::NoConnection) => "Failed!".to_owned(),
            };
            self.terminal.line(&format!("{}: {text}", self.address(place)));
        }
        Ok(())
    }

    /// `--cluster set-timeout`. Errors of single nodes are printed and otherwise ignored (CL-42).
    pub(crate) async fn set_timeout(&mut self, words: &[String]) -> Result<(), Reported> {
        let entry = self.entry(&words[..1])?;
        let timeout = number_in(&words[1]);
        if timeout < MIN_TIMEOUT {
            self.terminal.print_error("Setting a node timeout of less than 100 milliseconds is a bad idea.");
            return Err(Reported);
        }
        self.load(entry).await?;
        self.terminal.line(">>> Reconfiguring node timeout in every cluster node...");
        let mut done = 0;
        let mut failed = 0;
        for place in self.places() {
            let address = self.address(place);
            match self.set_timeout_of(place, timeout).await {
                Ok(()) => {
                    self.terminal.line(&format!("*** New timeout set for {address}"));
                    done += 1;
                }
                Err(refusal) => {
                    let error = if let RequestError::Error(text) = refusal { text } else { String::new() };
                    self.terminal.line(&format!("ERR setting node-timeout for {address}: {error}"));
                    failed += 1;
                }
            }
        }
        self.terminal.line(&format!(">>> New node timeout set. {done} OK, {failed} ERR."));
        Ok(())
    }

    async fn set_timeout_of(&mut self, place: usize, timeout: i64) -> Result<(), RequestError> {
        self.ask(place, &format!("CONFIG SET cluster-node-timeout {timeout}")).await?;
        self.ask(place, "CONFIG REWRITE").await.map(|_| ())
    }
}

fn words_of(refusal: RequestError) -> String {
    match refusal {
        RequestError::Error(text) => text,
        RequestError::NoConnection => "NULL reply".to_owned(),
    }
}
