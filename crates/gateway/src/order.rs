//! `RCSIM …`: the commands for the gateway itself, with which a test in any language can inject faults.
//!
//! The table in this file declares each order once. `syntax` derives its parser, its text, its usage and its help.
//! Timeline actions have no rows: `entry` passes them to the scenario reader.

mod entry;
mod goal;
mod syntax;

use std::fmt;

use rcsim_protocol::{Command, Reply, Slot};
use rcsim_scenario::{RolloutOrder, TypedAction, typed_entry};
use serde_json::Value;

use crate::Announcement;
use crate::command_faults::CommandFault;
use crate::injected_replies::{InjectedReply, ReplyOrder};
pub(crate) use entry::{Defaults, OrderedEntry};
pub(crate) use goal::Goal;
pub(crate) use syntax::Length;
use syntax::{
    After, CommandWords, Flag, NODES, NodeList, NodeOrAny, NodesBefore, Number, OneOf, Optional, Rest, Row,
    SlotNumber, Syntax, Word, Words, orders,
};

/// A node's name, or a target such as `replica-of:n1`. It is resolved when its order is executed.
pub(crate) type Selector = String;

orders! {
    /// An order that changes the cluster, or what real clients see of it.
    enum Change {
        "reboot" Reboot { nodes: Vec<Selector> = NODES }
            "stops the nodes that are running, then starts all given nodes";
        "failover" Failover { node: Selector = Word("node"), mode: Option<FailoverMode> = Optional(FAILOVER_MODES) }
            "promotes this replica, or a replica of this master";
        "rollout" Rollout { order: Option<RolloutOrder> = Optional(OneOf(RolloutOrder::ALL)) }
            "starts a rolling restart of all nodes";
        "send" Send { nodes: Vec<Selector> = NodeList, command: Vec<String> = CommandWords }
            "sends a command to these nodes, with their password";
        "reshard" Reshard {
            from: Selector = Word("source"), to: Selector = Word("target"), slots: u16 = Number("number of slots")
        } "moves slots with their keys";
        "move-slot" MoveSlot { slot: Slot = SlotNumber, to: Selector = Word("target"), half: bool = Flag("half") }
            "moves a slot with its keys; half stops after half of them, and a later move-slot finishes the move";
        "add-node" AddNode { replica_of: Option<Selector> = Optional(REPLICA_OF) }
            "adds an empty master or a replica, and returns its name";
        "add-shard" AddShard "adds an empty master with a replica, and returns the master's name";
        "remove-node" RemoveNode { node: Selector = Word("node") }
            "all nodes forget a node without slots, and it is stopped";
        "remove-shard" RemoveShard { node: Selector = Word("node") }
            "moves the slots of its shard to the other masters, and removes the shard's nodes";
        "seed" Seed { node: Option<Selector> = NodeOrAny }
            "returns a further, stable address whose new connections lead to this node, or to any";
        "kill-connections" KillConnections {
            nodes: Vec<Selector> = NodesBefore(|last| last.eq_ignore_ascii_case("rst")), resets: bool = Flag("rst")
        } "closes the connections of real clients to these nodes; rst resets them";
        "truncate-replies" TruncateReplies { nodes: Vec<Selector> = NODES }
            "the open connections to these nodes break in the middle of their next reply";
        "split-replies" SplitReplies { nodes: Vec<Selector> = NODES }
            "real clients get the replies of these nodes in pieces, until heal";
        "drop-connections" DropConnections {
            nodes: Vec<Selector> = NodesBefore(|last| !last.starts_with(char::is_alphabetic)),
            after: u64 = Number("number of commands")
        } "these nodes close each new connection after so many commands, until heal";
        "inject-reply" InjectReply {
            node: Selector = Word("node"), count: u64 = Number("count"), reply: InjectedReply = Rest("reply")
        } "the next commands with keys get this reply, and are not executed";
        "lose-reply" LoseReply { command: String = Word("command"), key: Option<String> = Optional(Word("key")) }
            "the next such command is executed, but its client gets no reply; * is any write, and its key is a prefix";
        "announce-ipv6" AnnounceIpv6 "real clients see the nodes at ::ffff:127.0.0.1, until heal";
    } or {
        Entry(OrderedEntry),
        /// JSON with a `reply` for the commands of real clients.
        Injection(ReplyOrder),
        /// Other JSON that waits for such a command.
        OnCommand(CommandFault),
    }

    /// An order to the gateway.
    enum Order {
        "UNTIL" Until { goal: Goal = Word("event or state"), limit: Option<Length> = Optional(WITHIN) }
            "advances virtual time until, for example, promoted or slots-covered; end-of:<id> waits for the end of a \
            timeline entry, and returns its program's output";
        "ADVANCE" Advance { length: Length = Rest("duration") }
            "advances virtual time, for example by 10s, and then replies";
        "TIME" Time "the virtual time in milliseconds";
        "NODES" Nodes { nodes: Option<Vec<Selector>> = Optional(NODES) } "names, ports, roles and slots, as JSON";
        "ACTIVITY" Activity "the connections, commands and errors of real clients at each node, as JSON";
        "STORY" Story "what has happened since the start or the last reset";
        "EVENTS" Events "the events since the start or the last reset, as JSON";
        "LOST-WRITES" LostWrites "the acknowledged writes that were lost, as JSON";
        "WARNINGS" Warnings "the reasons not to trust a test, such as faults that no client has met, as JSON";
        "SITUATIONS" Situations "the situations of the client suite, as JSON";
        "SITUATION" Situation { name: String = Word("name"), key: Option<String> = Optional(Word("key")) }
            "the orders that play a situation on the shard of a key, as JSON";
        "RESET" Reset "replaces the cluster by a new, empty one";
        "ANNOUNCE" Announce { address: Announcement = Word("address") }
            "a reset after which the nodes send clients to <host>[:<port>,…]";
    } or {
        Change(Box<Change>),
    }
}

/// The option of CLUSTER FAILOVER.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailoverMode {
    Force,
    Takeover,
}

const REPLICA_OF: After<Word> = After { keyword: "replica-of", needs_keyword: false, value: Word("node") };
const WITHIN: After<Rest> = After { keyword: "WITHIN", needs_keyword: true, value: Rest("duration") };
const FAILOVER_MODES: OneOf<FailoverMode> =
    OneOf(&[(FailoverMode::Force, "force"), (FailoverMode::Takeover, "takeover")]);

impl FailoverMode {
    pub(crate) fn word(self) -> String {
        FAILOVER_MODES.write(&self)
    }
}

impl Order {
    /// Parses an `RCSIM` command; `None` for any other command.
    pub(crate) fn of(command: &Command) -> Option<Result<Order, Reply>> {
        // An order may also be a single argument: 'crash n1'.
        let line = || command.words().skip(1).map(String::from_utf8_lossy).collect::<Vec<_>>().join(" ");
        command.is(0, "RCSIM").then(|| Order::parse(&line()))
    }

    /// The error is the reply to send: the help, or what is wrong.
    pub(crate) fn parse(line: &str) -> Result<Order, Reply> {
        if ["", "help"].iter().any(|word| line.trim_ascii().eq_ignore_ascii_case(word)) {
            return Err(Reply::Array(help().map(Reply::simple).collect()));
        }
        match Row::parse(Order::ROWS, line) {
            Some(order) => order.map_err(Reply::err),
            None => Change::parse(line).map(|change| Order::Change(Box::new(change))).map_err(refusal),
        }
    }
}

impl Change {
    /// Whether clients are meant to notice it, although the ledger of faults will not show that.
    pub(crate) fn is_fault_outside_timeline(&self) -> bool {
        self.awaits_command()
            || self.changes_replies()
            || self.moves_slots()
            || matches!(
                self,
                Change::Failover { .. } | Change::KillConnections { .. } | Change::DropConnections { .. }
            )
    }

    pub(crate) fn awaits_command(&self) -> bool {
        matches!(
            self,
            Change::InjectReply { .. }
                | Change::Injection(_)
                | Change::LoseReply { .. }
                | Change::OnCommand(_)
        )
    }

    pub(crate) fn changes_replies(&self) -> bool {
        matches!(self, Change::TruncateReplies { .. } | Change::SplitReplies { .. } | Change::AnnounceIpv6)
    }

    pub(crate) fn moves_slots(&self) -> bool {
        matches!(self, Change::Reshard { .. } | Change::MoveSlot { .. } | Change::RemoveShard { .. })
    }

    /// The syntax of its row, if it has one.
    pub(crate) fn usage(&self) -> Option<String> {
        Change::ROWS.iter().find(|row| (row.is_of)(self)).map(|row| (row.usage)())
    }

    pub(crate) fn parse(line: &str) -> Result<Change, String> {
        if let Some(change) = Row::parse(Change::ROWS, line) {
            return change;
        }
        let unknown = || format!("unknown order \"{}\"", line.trim());
        if !line.trim_start().starts_with('{') {
            return Ok(Change::Entry(OrderedEntry::Words(TypedAction::parse(line)?.ok_or_else(unknown)?)));
        }
        // Orders may wait for something, which other typed entries may not.
        let json = match serde_json::from_str::<Value>(line) {
            Ok(json) if json.get("when").is_some() => json,
            _ => typed_entry(line)?.ok_or_else(unknown)?,
        };
        if json.get("reply").is_some() && json.get("command").is_none() {
            return ReplyOrder::of(&json).map(Change::Injection);
        }
        Ok(CommandFault::of(&json).map_or_else(|| Change::Entry(OrderedEntry::of(json)), Change::OnCommand))
    }
}

/// The reply to a change that is not possible.
pub(crate) fn refusal(why: String) -> Reply {
    Reply::err(format_args!("{why}. Try RCSIM HELP."))
}

fn help() -> impl Iterator<Item = String> {
    let further = [
        "{ … }: any timeline entry of a scenario; it acts now, unless it has a \"when\".",
        "A <node> may also be masters, replicas, master-of:{key}, replica-of:n1 …",
    ];
    std::iter::once("RCSIM <order>. Orders are:".to_owned())
        .chain(TypedAction::help())
        .chain(Change::ROWS.iter().map(Row::help))
        .chain(further.map(str::to_owned))
        .chain(Order::ROWS.iter().map(Row::help))
}

#[cfg(test)]
mod tests;
