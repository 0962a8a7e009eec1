//! Single requests of clients and terminals, read from the bytes on the wire, each with its redirections.
//!
//! Replies are matched with commands by their order, so the wire has to be followed from the start of the run.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

use rcsim_observe::{Place, WireAction, WireConnection, WireEvent, WorldView};
use rcsim_protocol::conversation::{Asked, Conversation, Paired};
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};
use rcsim_protocol::{Command, Reply};
use serde_json::{Value, json};

use crate::frames::millis;

/// The first bytes of every message of the cluster bus.
const BUS_SIGNATURE: &[u8] = b"RCmb";
/// Commands that only prepare a connection. Some carry passwords.
const SET_UP: [&str; 6] = ["AUTH", "HELLO", "ASKING", "READONLY", "COMMAND", "SELECT"];
/// Commands that a client library sends by itself.
const HOUSEKEEPING: [&str; 4] = ["CLUSTER", "CLIENT", "PING", "INFO"];
/// Words and replies are cut to this many characters, and commands to this many words.
const LONGEST_WORD: usize = 24;
const LONGEST_REPLY: usize = 60;
const MOST_WORDS: usize = 5;

/// The sender of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sender {
    Client,
    Terminal,
    /// A node that hands a key to another node, for MIGRATE.
    Node,
}

/// A command on its way through the cluster.
#[derive(Clone, Debug)]
pub(crate) struct ClientRequest {
    pub(crate) who: String,
    pub(crate) sender: Sender,
    pub(crate) command: Command,
    pub(crate) sent_ns: u64,
    /// When the last reply arrived or the connection closed; `None` while it waits.
    pub(crate) ended_ns: Option<u64>,
    /// The nodes that were asked, in order, with their replies.
    pub(crate) hops: Vec<(Place, Option<Reply>)>,
}

/// Follows all connections.
#[derive(Debug, Default)]
pub(crate) struct RequestReader {
    /// `None` for connections that carry no requests.
    connections: BTreeMap<(u32, u32), Option<Connection>>,
    /// The names of the clients; other hosts that are no nodes are terminals.
    clients: Vec<String>,
}

#[derive(Debug)]
struct Connection {
    who: String,
    sender: Sender,
    node: Place,
    commands: CommandDecoder,
    replies: ReplyDecoder,
    /// Each command has the time at which it was sent, in ns.
    conversation: Conversation<u64>,
    /// The messages of the node that have not arrived yet.
    in_flight: VecDeque<Vec<u8>>,
}

impl RequestReader {
    pub(crate) fn new(clients: Vec<String>) -> RequestReader {
        RequestReader { clients, ..RequestReader::default() }
    }

    /// Takes in the events of the wire, and returns the requests that ended, one hop each.
    pub(crate) fn read(&mut self, events: Vec<WireEvent>, world: &dyn WorldView) -> Vec<ClientRequest> {
        let mut ended = Vec::new();
        for WireEvent { at_ns, connection, by_opener, action } in events {
            let id = (connection.slot, connection.generation);
            if let (WireAction::Send(bytes), true) = (&action, by_opener) {
                let open = || Connection::open(connection, bytes, &self.clients, world);
                let known = self.connections.entry(id).or_insert_with(open);
                if known.as_mut().is_some_and(|it| !it.send(at_ns, bytes)) {
                    *known = None;
                }
                continue;
            }
            let is_end = action == WireAction::Reset || (action == WireAction::Fin && by_opener);
            if is_end {
                ended.extend(
                    self.connections.remove(&id).flatten().iter().flat_map(|it| it.unanswered(Some(at_ns))),
                );
            } else if let Some(Some(known)) = self.connections.get_mut(&id) {
                match action {
                    WireAction::Send(bytes) => known.in_flight.push_back(bytes),
                    WireAction::Receive if by_opener => known.receive(at_ns, &mut ended),
                    _ => {}
                }
            }
        }
        ended
    }

    /// The oldest request of each connection that waits for its reply.
    pub(crate) fn waiting(&self) -> impl Iterator<Item = ClientRequest> + '_ {
        self.connections.values().flatten().filter_map(|connection| connection.unanswered(None).next())
    }
}

impl Connection {
    /// A connection by its first bytes; `None` unless a client, a terminal or MIGRATE has opened it.
    fn open(
        ends: WireConnection,
        first: &[u8],
        clients: &[String],
        world: &dyn WorldView,
    ) -> Option<Connection> {
        if first.starts_with(BUS_SIGNATURE) {
            return None;
        }
        let hosts = &world.host_addresses();
        let nodes = world.place_count() as usize;
        let at = |address: SocketAddr| (0..hosts.len()).filter(move |host| hosts[*host].0 == address.ip());
        let listens = |host: &usize| {
            world.node(Place(*host as u32)).is_some_and(|node| node.settings().port == ends.acceptor.port())
        };
        let node = at(ends.acceptor).filter(|host| *host < nodes).min_by_key(|host| !listens(host))?;
        // Hosts on one machine share an address, and then the sender is known only if all but one are nodes.
        let openers: Vec<usize> = at(ends.opener).collect();
        let others: Vec<usize> = openers.iter().copied().filter(|host| *host >= nodes).collect();
        let (opener, sender) = match (&others[..], &openers[..]) {
            ([host], _) if clients.contains(&hosts[*host].1) => (*host, Sender::Client),
            ([host], _) => (*host, Sender::Terminal),
            ([], [host]) => (*host, Sender::Node),
            _ => return None,
        };
        Some(Connection {
            who: hosts[opener].1.clone(),
            sender,
            node: Place(node as u32),
            commands: CommandDecoder::default(),
            replies: ReplyDecoder::default(),
            conversation: Conversation::default(),
            in_flight: VecDeque::new(),
        })
    }

    /// Takes in commands. Returns `false` if the connection cannot be followed any further.
    fn send(&mut self, at_ns: u64, bytes: &[u8]) -> bool {
        self.commands.feed(bytes);
        loop {
            let Ok(command) = self.commands.decode(&CommandLimits::default()) else { return false };
            let Some(command) = command else { return true };
            self.conversation.ask(&command, at_ns);
            if self.conversation.is_irregular() {
                return false;
            }
        }
    }

    fn receive(&mut self, at_ns: u64, ended: &mut Vec<ClientRequest>) {
        self.replies.feed(&self.in_flight.pop_front().unwrap_or_default());
        while let Ok(Some(reply)) = self.replies.decode() {
            let Paired::Complete(sent) = self.conversation.answer(&reply) else { continue };
            ended.extend(self.request(&sent, Some(at_ns), Some(reply)));
        }
    }

    fn unanswered(&self, ended_ns: Option<u64>) -> impl Iterator<Item = ClientRequest> + '_ {
        self.conversation.waiting().iter().filter_map(move |sent| self.request(sent, ended_ns, None))
    }

    /// `None` for a command that is not shown.
    fn request(
        &self,
        sent: &Asked<u64>,
        ended_ns: Option<u64>,
        reply: Option<Reply>,
    ) -> Option<ClientRequest> {
        let Asked { command, note: sent_ns, .. } = sent;
        let is_shown = match self.sender {
            Sender::Client => !is_one_of(command, &SET_UP) && !is_one_of(command, &HOUSEKEEPING),
            Sender::Terminal => !is_one_of(command, &SET_UP),
            Sender::Node => is_one_of(command, &["RESTORE", "RESTORE-ASKING"]),
        };
        is_shown.then(|| ClientRequest {
            who: self.who.clone(),
            sender: self.sender,
            command: command.clone(),
            sent_ns: *sent_ns,
            ended_ns,
            hops: vec![(self.node, reply)],
        })
    }
}

fn is_one_of(command: &Command, names: &[&str]) -> bool {
    names.iter().any(|name| command.is(0, name))
}

impl ClientRequest {
    /// Whether the last reply is MOVED or ASK.
    pub(crate) fn is_redirected(&self) -> bool {
        matches!(self.hops.last(), Some((_, Some(Reply::Error(text)))) if text.starts_with("MOVED ") || text.starts_with("ASK "))
    }

    /// Whether a later request is this one, sent again to follow its redirection.
    pub(crate) fn is_continued_by(&self, later: &ClientRequest) -> bool {
        /// A person who types a command again is slower than this, in ns.
        const SOON_NS: u64 = 500_000_000;
        self.is_redirected()
            && (&self.who, &self.command) == (&later.who, &later.command)
            && self.ended_ns.is_some_and(|ended_ns| (ended_ns..ended_ns + SOON_NS).contains(&later.sent_ns))
    }

    /// The priority for the stage: redirections before errors, and errors before successes.
    pub(crate) fn interest(&self) -> usize {
        let has_failed =
            self.hops.last().is_some_and(|(_, reply)| reply.as_ref().is_none_or(Reply::is_error));
        2 * self.hops.len() + usize::from(has_failed)
    }

    pub(crate) fn to_json(&self) -> Value {
        let hop = |(node, reply): &(Place, Option<Reply>)| {
            let text = reply.as_ref().map(|reply| match reply {
                Reply::Error(text) => shortened(text, LONGEST_REPLY),
                other => shortened(&other.to_string(), LONGEST_REPLY),
            });
            json!({ "node": node.0, "reply": text, "isError": reply.as_ref().is_some_and(Reply::is_error) })
        };
        // The other words of RESTORE are the value, in the binary format of DUMP.
        let count = if self.sender == Sender::Node { 2 } else { MOST_WORDS };
        let words = self
            .command
            .words()
            .take(count)
            .map(|word| shortened(&String::from_utf8_lossy(word), LONGEST_WORD));
        let rest = (self.sender != Sender::Node && self.command.len() > count).then(|| "…".to_owned());
        json!({
            "who": self.who,
            "sender": match self.sender { Sender::Client => "client", Sender::Terminal => "terminal", Sender::Node => "node" },
            "words": words.chain(rest).collect::<Value>(),
            "from": millis(self.sent_ns as i64),
            "to": self.ended_ns.map(|at_ns| millis(at_ns as i64)),
            "hops": self.hops.iter().map(hop).collect::<Value>(),
            "interest": self.interest(),
        })
    }
}

/// The first line of a text, cut to a number of characters.
pub(crate) fn shortened(text: &str, most: usize) -> String {
    let start: String = text.chars().take_while(|letter| !letter.is_control()).take(most).collect();
    if start.len() < text.trim_end().len() { format!("{start}…") } else { start }
}
