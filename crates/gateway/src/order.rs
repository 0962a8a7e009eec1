//! `RCSIM …`: the commands for the gateway itself, with which a test in any language can inject faults.

use rcsim_observe::event_names;
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{END_OF, Span, State, nearest};

use crate::Announcement;

/// The reply to `RCSIM HELP`.
const HELP: &[&str] = &[
    "RCSIM <order>. Orders are:",
    "crash|stop|power-off|pause|resume|restart <node> …: acts on these nodes; restart starts a node that is down.",
    "partition <node> …: blocks all traffic between these nodes and the other hosts; heal ends the partition.",
    "cut from <node> to <node>: drops the packets in this direction only; heal ends the cut.",
    "reboot <node> …: stops the nodes that are running, then starts all given nodes.",
    "failover <node> [force|takeover]: promotes this replica, or a replica of this master.",
    "send <node>[,<node>…] <command>: sends a command to these nodes, with their password.",
    "reshard <from> <to> <number of slots>, move-slot <slot> <to>: move slots with their keys.",
    "move-slot <slot> <to> half: stops when half of the keys have moved; without half it finishes the move.",
    "add-node [replica-of <node>], add-shard: add an empty master, a replica, or both, and return the new name.",
    "remove-node <node>: all nodes forget a node without slots, and it is stopped.",
    "remove-shard <node>: moves the slots of its shard to the other masters, and removes the shard's nodes.",
    "seed <node>|any: returns a further, stable address whose new connections lead to this node, or to any.",
    "kill-connections <node> … [rst]: closes the connections of real clients to these nodes; rst resets them.",
    "truncate-replies <node> …: the open connections to these nodes break in the middle of their next reply.",
    "split-replies <node> …: real clients get the replies of these nodes in pieces, until heal.",
    "drop-connections <node> … <count>: these nodes close each new connection after so many commands, until heal.",
    "inject-reply <node> <count> <reply>: the next commands with keys get this reply, and are not executed.",
    "announce-ipv6: real clients see the nodes at ::ffff:127.0.0.1, until heal.",
    "rollout [ordinal|replicas-first|failover-first]: starts a rolling restart of all nodes.",
    "lose-reply <command> [<key>]: the next such command is executed, but its client gets no reply.",
    "lose-reply * [<key prefix>]: the same for the next write.",
    "{ … }: any timeline entry of a scenario; it acts now, unless it has a \"when\".",
    "A <node> may also be masters, replicas, master-of:{key}, replica-of:n1 …",
    "UNTIL <event or state> [WITHIN <duration>]: advances virtual time until, for example, promoted or \
     slots-covered.",
    "UNTIL end-of:<id>: advances virtual time until this timeline entry has ended, and returns its \
     program's output.",
    "ADVANCE <duration>: advances virtual time, for example by 10s, and then replies.",
    "TIME: the virtual time in milliseconds.",
    "NODES [<node> …]: names, ports, roles and slots, as JSON.",
    "ACTIVITY: the connections, commands and errors of real clients at each node, as JSON.",
    "STORY: what has happened since the start or the last reset.",
    "EVENTS: the events since the start or the last reset, as JSON.",
    "LOST-WRITES: the acknowledged writes that were lost, as JSON.",
    "SITUATIONS, SITUATION <name> [<key>]: the situations of the client suite, and the orders of one, as JSON.",
    "RESET: replaces the cluster by a new, empty one.",
    "ANNOUNCE <host>[:<port>,…]: a reset after which the nodes send clients to this address.",
];

/// How much virtual time `RCSIM UNTIL` lets pass at most, unless the order says otherwise.
const UNTIL_LIMIT: Span = Span::from_secs(60);

/// An order to the gateway.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    /// Advance virtual time, then reply.
    Advance(Span),
    /// Advance virtual time until the goal is reached, for at most this long.
    Until(Goal, Span),
    /// Reply with the virtual time.
    Time,
    /// Reply with a description of the nodes.
    Nodes,
    /// The same for the nodes that these targets select.
    NodesOf(Vec<String>),
    /// Reply with what real clients have done, as JSON.
    Activity,
    /// Reply with the list of situations.
    Situations,
    /// Reply with the steps of the named situation, for the shard of a key.
    Situation(String, Option<String>),
    /// Reply with what has happened, as sentences.
    Story,
    /// Reply with what has happened, as JSON.
    Events,
    /// Reply with the lost writes of real clients, as JSON.
    LostWrites,
    /// Replace the cluster by one as at the start.
    Reset,
    /// The same, with nodes that send clients to this address.
    Announce(Announcement),
    /// Apply an action to the cluster; the text is parsed later.
    Do(String),
}

/// What a client can wait for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Goal {
    /// An event with this name happens, or has happened since the last fault.
    Event(&'static str),
    /// The cluster is in this state.
    State(State),
    /// The timeline entry with this id has ended.
    End {
        id: String,
        /// The exit status that its program must have, if it has one.
        status: i32,
        /// Whether the reply is the program's output instead of OK.
        wants_output: bool,
    },
}

impl Goal {
    fn of(word: &str) -> Result<Goal, String> {
        if let Some(id) = word.strip_prefix(END_OF) {
            return Ok(Goal::End { id: id.to_owned(), status: 0, wants_output: true });
        }
        let word = word.to_ascii_lowercase();
        let event = || event_names().iter().find(|name| **name == word).map(|name| Goal::Event(name));
        State::from_word(&word).map(Goal::State).or_else(event).ok_or_else(|| {
            let states = State::ALL.iter().map(|(_, word)| *word);
            let known: Vec<&str> = states.chain(event_names().iter().copied()).collect();
            match nearest(&word, known) {
                Some(similar) => {
                    format!("there is no event or state \"{word}\"; did you mean \"{similar}\"?")
                }
                None => {
                    format!("there is no event or state \"{word}\"; `rcsim list events` shows the events")
                }
            }
        })
    }

    /// Its name in orders.
    pub(crate) fn word(&self) -> String {
        match self {
            Goal::Event(name) => (*name).to_owned(),
            Goal::State(state) => state.word().to_owned(),
            Goal::End { id, .. } => format!("the end of {id}"),
        }
    }
}

impl Order {
    /// Parses an `RCSIM` command; `None` for any other command. The inner error is the reply to send: the help, or
    /// what is wrong.
    pub(crate) fn of(command: &Command) -> Option<Result<Order, Reply>> {
        if !command.is(0, "RCSIM") {
            return None;
        }
        let words = command.words().skip(1).map(|word| String::from_utf8_lossy(word).into_owned());
        // An order may also be a single argument: 'crash n1'.
        let line = words.collect::<Vec<_>>().join(" ");
        let words: Vec<&str> = line.split_ascii_whitespace().collect();
        let first = words.first().map(|word| word.to_ascii_lowercase());
        let span = |word: &str| word.parse::<Span>().map_err(|error| Reply::err(format_args!("{error}")));
        Some(match (first.as_deref(), &words[..]) {
            (None, _) | (Some("help"), [_]) => {
                Err(Reply::Array(HELP.iter().copied().map(Reply::simple).collect()))
            }
            (Some("time"), [_]) => Ok(Order::Time),
            (Some("nodes"), [_]) => Ok(Order::Nodes),
            (Some("nodes"), [_, targets @ ..]) => {
                Ok(Order::NodesOf(targets.iter().map(|it| (*it).to_owned()).collect()))
            }
            (Some("situations"), [_]) => Ok(Order::Situations),
            (Some("situation"), [_, name, key @ ..]) if key.len() <= 1 => {
                Ok(Order::Situation((*name).to_owned(), key.first().map(|key| (*key).to_owned())))
            }
            (Some("situation"), _) => Err(Reply::err("usage: RCSIM SITUATION <name> [<key>]")),
            (Some("activity"), [_]) => Ok(Order::Activity),
            (Some("announce"), [_, address]) => address.parse().map(Order::Announce).map_err(Reply::err),
            (Some("announce"), _) => Err(Reply::err("usage: RCSIM ANNOUNCE <host>[:<port>,…]")),
            (Some("story"), [_]) => Ok(Order::Story),
            (Some("events"), [_]) => Ok(Order::Events),
            (Some("lost-writes"), [_]) => Ok(Order::LostWrites),
            (Some("reset"), [_]) => Ok(Order::Reset),
            (Some("advance"), [_, length @ ..]) if !length.is_empty() => {
                span(&length.join(" ")).map(Order::Advance)
            }
            (Some("until"), [_, goal, rest @ ..]) => {
                let limit = match rest {
                    [] => Ok(UNTIL_LIMIT),
                    [within, limit @ ..] if within.eq_ignore_ascii_case("within") && !limit.is_empty() => {
                        span(&limit.join(" "))
                    }
                    _ => Err(Reply::err("usage: RCSIM UNTIL <event or state> [WITHIN <duration>]")),
                };
                Goal::of(goal).map_err(Reply::err).and_then(|goal| Ok(Order::Until(goal, limit?)))
            }
            _ => Ok(Order::Do(line)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(words: &[&str]) -> Option<Result<Order, Reply>> {
        Order::of(&Command::new(words))
    }

    #[test]
    fn orders_are_told_from_commands() {
        assert_eq!(order(&["GET", "a"]), None);
        assert_eq!(order(&["rcsim", "advance", "10s"]), Some(Ok(Order::Advance(Span::from_secs(10)))));
        assert_eq!(order(&["RCSIM", "crash", "n1"]), Some(Ok(Order::Do("crash n1".to_owned()))));
        assert!(matches!(order(&["RCSIM"]), Some(Err(Reply::Array(_)))));
        assert!(matches!(order(&["RCSIM", "ADVANCE", "10"]), Some(Err(Reply::Error(_)))));
    }

    #[test]
    fn a_client_waits_for_events_and_states_by_name() {
        let until = |goal, limit| Some(Ok(Order::Until(goal, Span::from_secs(limit))));
        assert_eq!(order(&["RCSIM", "UNTIL", "promoted"]), until(Goal::Event("promoted"), 60));
        let state = Goal::State(State::SlotsCovered);
        assert_eq!(order(&["RCSIM", "until", "slots-covered", "within", "5s"]), until(state, 5));
        let wrong = order(&["RCSIM", "until", "promotd"]).and_then(Result::err).expect("an error");
        assert!(wrong.to_string().contains("did you mean \"promoted\""), "{wrong}");
        for words in
            [&["RCSIM", "until", "promoted", "5s"][..], &["RCSIM", "until", "promoted", "within", "5"]]
        {
            assert!(matches!(order(words), Some(Err(Reply::Error(_)))), "{words:?}");
        }
    }
}
