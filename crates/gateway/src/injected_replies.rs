//! Replies that real clients get instead of the execution of their commands: `inject-reply n1 2 -TRYAGAIN …`.
//!
//! The node gets a command that every server rejects in place of the real one, and the rejection is replaced by the
//! injected reply. So that reply keeps its place in a pipeline, and the node itself aborts a transaction and uses up ASKING.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::str::FromStr;

use rcsim::Received;
use rcsim_observe::Place;
use rcsim_protocol::resp::ReplyDecoder;
use rcsim_protocol::{Command, Reply};
use serde_json::{Value, json};

use crate::Gateway;
use crate::command_filter::{CommandFilter, without_nulls};
use crate::control::Started;
use crate::order::Selector;

/// A command that does not exist; the error quotes it.
const STAND_IN: &str = "RCSIM-INJECTED";
/// The error for EXEC with an argument, which stands in for EXEC because it ends the transaction.
const EXEC_REJECTION: &str = "wrong number of arguments for 'exec'";
/// The keys of an order that injects a reply.
const KEYS: [&str; 5] = ["when", "reply", "node", "count", "only-open"];

/// The replies that wait for a command, and those whose stand-in is in flight.
#[derive(Debug, Default)]
pub(crate) struct Injections {
    waiting: Vec<Injection>,
    /// By simulated connection, in order.
    in_flight: BTreeMap<u32, VecDeque<InjectedReply>>,
}

#[derive(Debug)]
struct Injection {
    /// `None` for any node.
    node: Option<Place>,
    /// `None` for any connection, also a later one.
    connections: Option<Vec<u32>>,
    filter: CommandFilter,
    /// The number of matching commands that are still let through, and of those that get the reply afterwards.
    skipped: u64,
    count: u64,
    reply: InjectedReply,
}

/// A reply, and the bytes in which the user gave it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct InjectedReply {
    pub(crate) reply: Reply,
    pub(crate) bytes: Vec<u8>,
    /// As the order spells them.
    text: String,
}

/// An order to inject a reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReplyOrder {
    filter: CommandFilter,
    /// The first matching command that gets the reply, from 1 on.
    nth: u64,
    /// `None` for any node.
    node: Option<Selector>,
    /// How many commands get it; 0 withdraws the replies that wait.
    count: u64,
    reply: InjectedReply,
    only_open: bool,
}

impl ReplyOrder {
    pub(crate) fn new(node: &str, filter: CommandFilter, reply: InjectedReply) -> ReplyOrder {
        ReplyOrder { filter, nth: 1, node: Some(node.to_owned()), count: 1, reply, only_open: false }
    }

    pub(crate) fn times(self, count: u64) -> ReplyOrder {
        ReplyOrder { count, ..self }
    }

    /// Spares the connections that are opened later.
    pub(crate) fn only_open(self) -> ReplyOrder {
        ReplyOrder { only_open: true, ..self }
    }

    /// Reads an order that has the key `reply`.
    pub(crate) fn of(order: &Value) -> Result<ReplyOrder, String> {
        let (filter, nth) =
            CommandFilter::of(order)?.ok_or("\"reply\" needs a \"when\" with a \"command\"")?;
        let mut keys = order.as_object().into_iter().flat_map(|keys| keys.keys());
        if let Some(other) = keys.find(|key| !KEYS.contains(&key.as_str())) {
            return Err(format!(
                "\"{other}\" cannot be combined with \"reply\"; only \"node\", \"count\" and \"only-open\" can"
            ));
        }
        let reply = InjectedReply::from_str(order["reply"].as_str().ok_or("\"reply\" must be text")?)?;
        let count =
            order.get("count").map_or(Some(1), Value::as_u64).ok_or("the count must be a whole number")?;
        let only_open = order.get("only-open").map_or(Some(false), Value::as_bool);
        let only_open = only_open.ok_or("\"only-open\" must be true or false")?;
        let node = order.get("node").map(|it| it.as_str().ok_or("\"node\" must be text")).transpose()?;
        Ok(ReplyOrder { filter, nth, node: node.map(str::to_owned), count, reply, only_open })
    }
}

impl fmt::Display for ReplyOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let when = self.filter.to_json(self.nth);
        let only_open = self.only_open.then_some(true);
        let node = &self.node;
        let count = self.count;
        let reply = &self.reply.text;
        let json =
            json!({ "when": when, "node": node, "count": count, "reply": reply, "only-open": only_open });
        without_nulls(json).fmt(f)
    }
}

impl Gateway {
    pub(crate) fn inject_reply(&mut self, order: ReplyOrder) -> Result<Started, String> {
        let ReplyOrder { filter, nth, node, count, reply, only_open } = order;
        let nodes = match node {
            Some(target) => self.places_of(&[target])?.into_iter().map(Some).collect(),
            None => vec![None],
        };
        if nodes.is_empty() {
            return Ok(Started::without_target());
        }
        if count == 0 {
            self.injections.waiting.retain(|it| !nodes.contains(&it.node));
            return Ok(Started::default());
        }
        let connections: Option<Vec<u32>> =
            only_open.then(|| self.clients.of_nodes().map(|(connection, _)| connection).collect());
        let injection = |node| Injection {
            node,
            connections: connections.clone(),
            filter: filter.clone(),
            skipped: nth - 1,
            count,
            reply: reply.clone(),
        };
        self.injections.waiting.extend(nodes.into_iter().map(injection));
        Ok(Started::default())
    }
}

impl InjectedReply {
    /// An error whose line begins with its code.
    pub(crate) fn error(line: &str) -> InjectedReply {
        format!("-{line}").parse().expect("any line is an error reply")
    }
}

impl fmt::Display for InjectedReply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl FromStr for InjectedReply {
    type Err = String;

    /// Reads one reply in RESP. Its last line may lack its end, and a terminal can write the ends as `\r\n`.
    fn from_str(text: &str) -> Result<InjectedReply, String> {
        let lines = if text.contains("\r\n") { text.to_owned() } else { text.replace("\\r\\n", "\r\n") };
        let bytes = if lines.ends_with("\r\n") { lines } else { lines + "\r\n" }.into_bytes();
        let mut decoder = ReplyDecoder::default();
        decoder.feed(&bytes);
        match decoder.decode() {
            Ok(Some(reply)) if decoder.is_empty() => {
                Ok(InjectedReply { reply, bytes, text: text.to_owned() })
            }
            _ => Err(format!(
                "{text:?} is not one reply in RESP; write for example -TRYAGAIN later, +OK, :1 or $2\\r\\nhi"
            )),
        }
    }
}

impl Injections {
    /// Puts stand-ins in the place of the commands that get an injected reply.
    pub(crate) fn replace(&mut self, connection: u32, node: Place, commands: &mut [Command]) {
        for command in commands {
            if self.waiting.is_empty() {
                break;
            }
            let Some(reply) = self.take_reply_to(command, connection, node) else { continue };
            self.in_flight.entry(connection).or_default().push_back(reply);
            *command = if command.is(0, "EXEC") {
                Command::new(["EXEC", STAND_IN])
            } else {
                Command::new([STAND_IN])
            };
        }
    }

    /// Counts a command towards the waiting injections, of which the oldest that is due gets it.
    fn take_reply_to(&mut self, command: &Command, connection: u32, node: Place) -> Option<InjectedReply> {
        let mut reply = None;
        for it in &mut self.waiting {
            let is_later = it.connections.as_ref().is_some_and(|open| !open.contains(&connection));
            if is_later || it.node.is_some_and(|other| other != node) || !it.filter.selects(command) {
                continue;
            }
            if it.skipped > 0 {
                it.skipped -= 1;
            } else if reply.is_none() {
                it.count -= 1;
                reply = Some(it.reply.clone());
            }
        }
        self.waiting.retain(|it| it.count > 0);
        reply
    }

    /// Whether the replies on a connection have to be looked at.
    pub(crate) fn expects_replies(&self, connection: u32) -> bool {
        self.in_flight.get(&connection).is_some_and(|replies| !replies.is_empty())
    }

    /// The injected reply, if this is the rejection of a stand-in.
    pub(crate) fn take_reply_instead_of(&mut self, received: &Received) -> Option<InjectedReply> {
        let Received::Reply(connection, Reply::Error(text)) = received else { return None };
        let is_rejection = text.contains(STAND_IN) || text.contains(EXEC_REJECTION);
        if !is_rejection {
            return None;
        }
        self.in_flight.get_mut(connection)?.pop_front()
    }

    pub(crate) fn forget_connection(&mut self, connection: u32) {
        self.in_flight.remove(&connection);
    }
}
