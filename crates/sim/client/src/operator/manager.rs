//! The cluster manager (`redis-cli --cluster`): its list of nodes, its connections and its requests.
//!
//! Rules: CL-2 … CL-4, CL-17. It only uses ordinary commands, and knows only what nodes replied.

use rcsim_protocol::{Command, Reply, RespVersion, Slot};

use super::arguments::{ClusterOptions as Options, ConnectionOptions};
use super::help;
use super::listing::{Endpoint, Holdings, NodesLine, lines, number_in};
use super::node::ClusterNode;
use super::terminal::CliTerminal;
use super::tool::Tool;
use crate::program::Connection;

/// The cluster manager.
pub(crate) struct Manager {
    pub(crate) terminal: CliTerminal,
    pub(crate) tool: Tool,
    pub(crate) options: Options,
    /// Whether to repair problems (`fix`).
    pub(crate) mends: bool,
    pub(crate) nodes: Vec<ClusterNode>,
    /// The number of masters that could not be reached.
    pub(crate) unreachable_masters: usize,
    /// Whether a check found a problem.
    pub(crate) has_errors: bool,
    plain: ConnectionOptions,
    /// The connection to each node, if there is one.
    connections: Vec<Option<Connection>>,
}

/// Why there is no usable reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RequestError {
    /// The connection was lost.
    NoConnection,
    /// The error reply of the node.
    Error(String),
}

/// The result of a request.
pub(crate) type RequestResult = Result<Reply, RequestError>;

/// An error that was already printed; the only thing left is to abort.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Reported;

impl Manager {
    pub(crate) fn new(
        terminal: CliTerminal,
        tool: Tool,
        plain: ConnectionOptions,
        options: Options,
    ) -> Manager {
        Manager {
            terminal,
            tool,
            options,
            mends: false,
            nodes: Vec::new(),
            unreachable_masters: 0,
            has_errors: false,
            plain,
            connections: Vec::new(),
        }
    }

    /// The index of the node with this id, ignoring case.
    pub(crate) fn node_named(&self, id: &str) -> Option<usize> {
        self.nodes.iter().position(|node| node.id.eq_ignore_ascii_case(id))
    }

    /// The indexes of all nodes.
    pub(crate) fn places(&self) -> std::ops::Range<usize> {
        0..self.nodes.len()
    }

    /// The indexes of all nodes that are not known as replicas.
    pub(crate) fn masters(&self) -> Vec<usize> {
        self.places().filter(|place| !self.nodes[*place].is_replica).collect()
    }

    pub(crate) fn address(&self, place: usize) -> String {
        self.nodes[place].address()
    }

    /// The AUTH arguments of MIGRATE.
    pub(crate) fn credentials(&self) -> Vec<&[u8]> {
        match (&self.plain.user, &self.plain.password) {
            (Some(user), Some(password)) => vec![b"AUTH2", user.as_bytes(), password.as_bytes()],
            (None, Some(password)) => vec![b"AUTH", password.as_bytes()],
            (_, None) => Vec::new(),
        }
    }

    /// Adds a node to the list, without connecting to it.
    pub(crate) fn add(&mut self, endpoint: Endpoint) -> usize {
        self.nodes.push(ClusterNode::new(endpoint));
        self.connections.push(None);
        self.nodes.len() - 1
    }

    /// Removes the last node from the list.
    pub(crate) fn drop_last(&mut self) {
        self.nodes.pop();
        self.connections.pop();
    }

    /// Removes all nodes.
    pub(crate) fn forget_all(&mut self) {
        self.nodes.clear();
        self.connections.clear();
    }

    /// Connects to a node and authenticates.
    pub(crate) async fn connect(&mut self, place: usize) -> Result<(), Reported> {
        let node = &self.nodes[place];
        match self.terminal.shell().connect(&node.host, node.port).await {
            Ok(connection) => self.connections[place] = Some(connection),
            Err(why) => {
                let server = self.tool.words.server;
                self.terminal
                    .print_error(&format!("Could not connect to {server} at {}: {why}", node.address()));
                return Err(Reported);
            }
        }
        let Some(password) = &self.plain.password else { return Ok(()) };
        let user = self.plain.user.as_deref();
        let words = ["AUTH"].into_iter().chain(user).chain([password.as_str()]);
        let answer = self.send_command(place, Command::new(words)).await;
        self.or_print(place, answer).map(|_| ())
    }

    /// Whether there was a connection to this node.
    pub(crate) fn was_reached(&self, place: usize) -> bool {
        self.connections[place].is_some()
    }

    /// The address of a node for other nodes, which do not resolve names.
    pub(crate) fn resolved(&self, place: usize) -> String {
        let connection = self.connections[place].as_ref();
        connection.map_or_else(|| self.nodes[place].host.clone(), |connection| connection.peer().to_string())
    }

    /// Sends a command, given as text with spaces.
    pub(crate) async fn ask(&mut self, place: usize, command: &str) -> RequestResult {
        self.send_command(place, Command::new(command.split(' '))).await
    }

    pub(crate) async fn send_command(&mut self, place: usize, command: Command) -> RequestResult {
        let connection = self.connections[place].as_mut().ok_or(RequestError::NoConnection)?;
        let reply = connection.ask(command).await.map_err(|_| RequestError::NoConnection)?;
        match reply.as_received(RespVersion::Resp2) {
            Reply::Error(text) => Err(RequestError::Error(text.into_owned())),
            reply => Ok(reply),
        }
    }

    /// The reply, or the error after printing it as that of the node.
    pub(crate) fn or_print(&self, place: usize, answer: RequestResult) -> Result<Reply, Reported> {
        answer.map_err(|refusal| self.tell(place, &refusal))
    }

    /// Prints an error reply. A lost connection is not printed.
    pub(crate) fn tell(&self, place: usize, refusal: &RequestError) -> Reported {
        if let RequestError::Error(text) = refusal {
            self.terminal.line(&format!("Node {} replied with error:\n{text}", self.address(place)));
        }
        Reported
    }

    /// Sends a command and prints an error reply.
    pub(crate) async fn request_or_print(&mut self, place: usize, command: &str) -> Result<Reply, Reported> {
        let answer = self.ask(place, command).await;
        self.or_print(place, answer)
    }

    /// The number of keys that the node has in a slot, whether it owns the slot or not. Prints an error reply.
    pub(crate) async fn count_keys(&mut self, place: usize, slot: Slot) -> Result<i64, Reported> {
        let reply = self.request_or_print(place, &format!("CLUSTER COUNTKEYSINSLOT {slot}")).await?;
        Ok(integer(&reply))
    }

    /// Prints a problem and remembers that there was one.
    pub(crate) fn report_problem(&mut self, text: &str) {
        self.has_errors = true;
        self.terminal.line(text);
    }

    /// Prints an error unless the node runs in cluster mode (CL-3).
    pub(crate) async fn require_cluster_mode(&mut self, place: usize) -> Result<(), Reported> {
        let why = match self.ask(place, "INFO").await {
            Ok(info) if field(&info, "cluster_enabled") != 0 => return Ok(()),
            Err(RequestError::Error(text)) => text,
            _ => "is not configured as a cluster node.".to_owned(),
        };
        self.terminal.line(&format!("[ERR] Node {} {why}", self.address(place)));
        Err(Reported)
    }

    /// Reads what a node says about itself, and returns the other nodes that it lists.
    pub(crate) async fn learn(&mut self, place: usize) -> Result<Vec<ClusterNode>, RequestError> {
        let listing = text_of(&self.ask(place, "CLUSTER NODES").await?);
        let mut friends = Vec::new();
        for line in lines(&listing) {
            if line.flags.contains(&"myself") {
                self.learn_own(place, &line);
            } else {
                let mut friend = ClusterNode::new(line.address.clone());
                friend.learn(&line);
                friend.holdings = Holdings::read(&line.slots);
                friends.push(friend);
            }
        }
        Ok(friends)
    }

    fn learn_own(&mut self, place: usize, line: &NodesLine<'_>) {
        let node = &mut self.nodes[place];
        node.bus_port = line.address.bus_port;
        node.holdings = Holdings::read(&line.slots);
        node.is_dirty = false;
        node.learn(line);
    }

    /// Reads the whole cluster: the nodes that one node lists, and what each of them says about itself (CL-4).
    pub(crate) async fn load(&mut self, entry: Endpoint) -> Result<(), Reported> {
        self.load_nodes(entry, false).await
    }

    /// Reads the whole cluster from one node. With `unreachable`, nodes that cannot be reached stay in the list as that
    /// node lists them.
    pub(crate) async fn load_nodes(&mut self, entry: Endpoint, unreachable: bool) -> Result<(), Reported> {
        self.forget_all();
        self.unreachable_masters = 0;
        let entry = self.add(entry);
        self.connect(entry).await?;
        self.require_cluster_mode(entry).await?;
        let friends = self.learn(entry).await.map_err(|refusal| self.tell(entry, &refusal))?;
        for friend in friends {
            self.load_listed_node(friend, unreachable).await;
        }
        self.count_replicas();
        Ok(())
    }

    /// Adds a node that another node lists, if it can be reached.
    async fn load_listed_node(&mut self, friend: ClusterNode, unreachable: bool) {
        let has_address = !friend.host.is_empty() && friend.port != 0;
        let is_replica = friend.is_replica;
        self.nodes.push(friend);
        self.connections.push(None);
        let place = self.nodes.len() - 1;
        let is_known = has_address && self.connect(place).await.is_ok() && {
            let is_loaded = self.learn(place).await.is_ok();
            if !is_loaded {
                let address = self.address(place);
                self.terminal.line(&format!("[ERR] Unable to load info for node {address}"));
            }
            is_loaded && !self.nodes[place].is_unreachable
        };
        if !is_known {
            self.unreachable_masters += usize::from(!is_replica && !self.nodes[place].is_replica);
            if !unreachable {
                self.drop_last();
            }
        }
    }

    fn count_replicas(&mut self) {
        for place in self.places() {
            let Some(master) = self.nodes[place].replicates.clone() else { continue };
            match self.node_named(&master) {
                Some(master) => self.nodes[master].replicas += 1,
                None => self.terminal.line(&format!(
                    "*** WARNING: {} claims to be {} of unknown node ID {master}.",
                    self.address(place),
                    self.tool.words.replica
                )),
            }
        }
    }

    /// The address in the arguments of a subcommand; otherwise prints the usage (CL-3).
    pub(crate) fn entry(&self, words: &[String]) -> Result<Endpoint, Reported> {
        let endpoint = match words {
            [address] => Endpoint::read(address),
            [host, port, ..] => {
                let port = u16::try_from(number_in(port)).unwrap_or(0);
                Some(Endpoint { host: host.clone(), port, bus_port: 0 })
            }
            [] => None,
        };
        let entry = endpoint.filter(|entry| entry.port != 0).map(|entry| Endpoint { bus_port: 0, ..entry });
        entry.ok_or_else(|| {
            self.terminal.shell().print_error(help::BAD_HOST);
            Reported
        })
    }
}

/// The text of a reply; empty for other types.
pub(crate) fn text_of(reply: &Reply) -> String {
    match reply {
        Reply::Bulk(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Reply::Simple(text) => text.clone().into_owned(),
        _ => String::new(),
    }
}

/// The integer of a reply; 0 for other types.
pub(crate) fn integer(reply: &Reply) -> i64 {
    if let Reply::Integer(number) = reply { *number } else { 0 }
}

/// The number in a `name:value` line; 0 if it is missing.
pub(crate) fn field(reply: &Reply, name: &str) -> i64 {
    let text = text_of(reply);
    let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    value.map_or(0, number_in)
}
