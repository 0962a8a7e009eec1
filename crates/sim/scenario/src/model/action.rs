//! The actions of a timeline: faults and their ends, commands and checks.
//!
//! This file has all that the scenario format needs to know of an action. `docs/internals/extending.md` has the steps for
//! a new one.

pub use rcsim_observe::ActionKind;
use rcsim_protocol::Version;
use rcsim_protocol::bus::MessageKind;

use super::action_keys::{Crashing, Healing, PoweringOff, Restarting, Stopping, WorseLink};
use super::{
    Aim, Argument, AuditDemand, AuditShutdown, Bandwidth, CommandLine, Distribution, Expectation,
    FailoverOption, Ppm, Ratio, ReplyPattern, Script, Session, Shift, Span, Target, Traffic, Variable,
};
use crate::json::Json;
use crate::keys::{DeclaredKey, KeyValue, object, optional, required, variants, with_default, words};
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{ENDS, KeyRule, NAME, NODES_AND_APPLICATIONS, PROCESSES, TEXTS, ValueKind};

const STALL: ValueKind = ValueKind::Word(&[("stall", "does not return until the fault ends")]);

const fn lasts() -> DeclaredKey {
    optional("for", r#""6s""#)
}

variants! {
    /// The action of a timeline entry. `length` is the duration of a fault. Without it, the fault lasts until it is
    /// undone (`resume`, `heal`, `restart`) or until the final heal. Later releases may add variants and fields.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Action [ActionKind] {
        /// A process dies.
        Crash by Crashing(
            /// The nodes whose process is killed, as by `kill -9`: connections end, the page cache survives.
            Target
        ),
        /// A host dies.
        PowerOff by PoweringOff(
            /// The nodes whose host loses power: it drops all packets, and data that was not synced may be lost.
            Target
        ),
        /// A process ends by SIGTERM.
        Stop by Stopping {
            /// The nodes whose process gets SIGTERM: it waits for its replicas, saves as configured, and exits.
            who: Target,
            /// How long it may take before it is killed.
            grace: Span,
        },
        /// A process starts again.
        Restart by Restarting {
            /// The nodes to start; nodes that are already running are left alone.
            who: Target,
            /// The files that the new process finds.
            disk: DiskContents,
            /// The address of the new process.
            address: Address,
        },
        /// A snapshot is copied aside.
        Backup(
            /// Saves a copy of the node's `dump.rdb` as it is on the disk; send `SAVE` first for a fresh one. A
            /// `restart` with `"disk": "backup"` restores the last copy.
            Target = required("backup", r#""all""#)
        ),
        /// A process is paused.
        Pause {
            /// Pauses the process with SIGSTOP.
            who: Target = required("pause", r#""n1""#).of(PROCESSES),
            /// How long it lasts. By default, a `resume` or `until` ends it.
            length: Option<Span> = lasts(),
        },
        /// A paused process continues.
        Resume(
            /// Resumes a paused process with SIGCONT.
            Target = required("resume", r#""n1""#).of(PROCESSES)
        ),
        /// A network partition.
        Partition {
            /// Blocks all traffic between these groups, in both directions; `*` means all other hosts. A host that is
            /// in no group keeps all its links, except that a client follows the node that it is `near`.
            groups: Vec<Vec<Target>> = required("partition", r#"[["n1", "c1"], ["*"]]"#).of(ValueKind::List(2, &ENDS)),
            /// How long it lasts. By default, a `heal` or `until` ends it.
            length: Option<Span> = lasts(),
        },
        /// Blocks the traffic in one direction.
        Cut {
            /// The blocked direction.
            "cut" {
                //! Traffic from the senders to the receivers is blocked; the opposite direction stays open.

                /// The senders.
                from: Target = required("from", r#""n1""#).of(ENDS),
                /// The receivers.
                to: Target = required("to", r#""n2""#).of(ENDS),
            } = required("cut", r#"{ "from": "n1", "to": "n2" }"#),
            /// How long it lasts. By default, a `heal` or `until` ends it.
            length: Option<Span> = lasts(),
        },
        /// All network faults end.
        Heal by Healing,
        /// A degraded link.
        Network by WorseLink {
            /// The two ends.
            between: (Target, Target),
            /// The one-way latency of a TCP segment.
            latency: Option<Distribution>,
            /// The share of TCP segments that are lost and retransmitted.
            loss: Option<Ratio>,
            /// Bus messages of these kinds are dropped.
            drop: Vec<MessageKind>,
            /// New connections are refused.
            refuse: bool,
            /// Established connections are reset once, when the fault begins.
            reset: bool,
            /// The bandwidth in each direction.
            bandwidth: Option<Bandwidth>,
            /// The fault affects only the direction from the first end to the second.
            one_way: bool,
            /// The duration of the fault.
            length: Option<Span>,
        },
        /// Makes a wall clock jump or drift.
        Clock {
            /// The fault.
            "clock fault" where [KeyRule::AtLeastOne(&["jump", "drift"])] {
                //! A faulty wall clock.

                /// The node or the program with the faulty clock.
                node: Target = required("node", r#""n1""#).of(NODES_AND_APPLICATIONS),
                /// A single jump, forward or back.
                jump: Option<Shift> = optional("jump", r#""-10s""#),
                /// How much too fast or too slow it runs.
                drift: Option<Ppm> = optional("drift", r#""200ppm""#),
            } = required("clock", r#"{ "node": "n1", "jump": "-10s" }"#),
            /// How long until the jump is undone and the drift stops. By default a jump is permanent, and a drift ends
            /// at `until`.
            length: Option<Span> = lasts(),
        },
        /// Makes a disk stall, fail or fill up.
        Disk {
            /// The fault.
            "disk fault" where [KeyRule::AtLeastOne(&["fsync", "write", "full"])] {
                //! A faulty disk.

                /// The node with the faulty disk.
                node: Target = required("node", r#""n2""#),
                /// What an fsync does during the fault.
                fsync: Option<FsyncFault> = optional("fsync", r#""stall""#),
                /// What a write or a rename does during the fault.
                writes_stall: bool = optional("write", r#""stall""#).of(STALL),
                /// The disk has no space left.
                full: bool = with_default("full", "false", "true"),
            } = required("disk", r#"{ "node": "n2", "fsync": "stall" }"#),
            /// How long it lasts. By default it ends at `until`.
            length: Option<Span> = lasts(),
        },
        /// Slows down a node's event loop.
        Slow {
            /// Node and delay.
            "slow" {
                //! A slow event loop.

                /// The node or application whose event loop is slow.
                node: Target = required("node", r#""n1""#).of(NODES_AND_APPLICATIONS),
                /// The extra time that each iteration of the event loop takes.
                each_loop: Span = required("loop", r#""80ms""#),
            } = required("slow", r#"{ "node": "n1", "loop": "80ms" }"#),
            /// How long it lasts. By default it ends at `until`.
            length: Option<Span> = lasts(),
        },
        /// Sends a Redis command to a node.
        Command {
            /// The node and command.
            "command" {
                //! A command and its recipients.

                /// The nodes that receive the command.
                node: Target = required("node", r#""n4""#),
                /// The command and its arguments, of which `id-of:n1`, `ip-of:n1` and `port-of:n1` are replaced by the
                /// node ID, IP address and port of n1. If the first is `session:NAME`, the entry is a `session`,
                /// and each further one is a whole command.
                argv: Vec<Argument> = required("argv", r#"["CLUSTER", "FAILOVER"]"#).of(TEXTS),
            } = required("command", r#"{ "node": "n4", "argv": ["CLUSTER", "FAILOVER"] }"#),
            /// The expected reply: its exact text, or an object with a condition. An integer is compared in decimal,
            /// nil as `(nil)`, an array as one element per line, and an error with its code but without `-`.
            reply: Option<ReplyPattern> = optional("reply", r#""OK""#),
        },
        /// A call of redis-cli.
        Cli {
            /// Runs `redis-cli` with these arguments, which are split as in a shell and may begin with `redis-cli` or
            /// `valkey-cli`. The tool's version follows the first node that they name. `n1` works as a host name, and
            /// `{id-of:n1}`, `{ip-of:n1}` and `{port-of:n1}` are replaced by its node ID, IP address and port.
            line: CommandLine = required("cli", r#""--cluster check n1:6379""#),
            /// The terminal that runs it: a separate host, which runs one program at a time and which other entries can
            /// crash, pause or cut off.
            terminal: String = with_default("as", r#""cli""#, r#""op1""#).of(NAME),
            /// Lines to type when it asks for input; each takes one second. By default its standard input is empty.
/// `{id-of:n1}` and the like are replaced as in `cli`.
            typed: Vec<String> = optional("types", r#"["yes"]"#).of(TEXTS),
            /// The expected exit status.
            exit: Option<u8> = optional("exit", "0"),
            /// Texts that the standard output must contain, in this order.
            prints: Vec<String> = optional("prints", r#"["[OK] All 16384 slots covered."]"#).of(TEXTS),
        },
        /// A script runs.
        Script {
            /// Runs a shell script, which can call redis-cli and small programs such as `grep`. The shell is bash
            /// without brace expansion, unless a `#!` line names bash, dash or ash.
            script: Script = required("sh", r#""sleep 10 && (redis-cli --cluster check n1:6379 || true) && echo done""#),
            /// The terminal that runs it, as for `cli`.
            terminal: String = with_default("as", r#""sh""#, r#""creator""#).of(NAME),
            /// The expected exit status.
            exit: Option<u8> = optional("exit", "0"),
            /// Texts that the standard output must contain, in this order.
            prints: Vec<String> = optional("prints", r#"["[OK] All 16384 slots covered."]"#).of(TEXTS),
        },
        /// Expectations at that moment.
        Check(
            /// Checks these expectations at this moment, which also starts the time limit of an `eventually`. An empty
            /// list only marks the moment, so that other entries can wait for it with `since`.
            Vec<Expectation> = required("check", r#"[ { "state": "cluster-ok" } ]"#)
        ),
        /// Commands on a connection that stays open.
        Session(
            /// Writes several commands at once to a named connection, which stays open. The replies are not kept.
            Session = required("session", r#"{ "node": "n1", "name": "a", "commands": ["MULTI", "PING"] }"#)
        ),
        /// A comparison of all nodes, before and after a restart.
        Audit {
            /// Compares the tables, slots and data of all nodes, before and after a restart. It needs DEBUG.
            demand: AuditDemand = required("audit", r#""health""#),
            /// How often it looks, 2 s apart, before it reports a difference.
            rounds: u32 = with_default("rounds", "10", "3").of(ValueKind::Whole(1, 10_000)),
            /// How it ends the nodes. Another entry has to start them again.
            shutdown: AuditShutdown = with_default("shutdown", r#""none""#, r#""save""#),
            /// The terminal that runs it, as for `cli`.
            terminal: String = with_default("as", r#""auditor""#, r#""op1""#).of(NAME),
        },
        /// A user's program on the simulated kernel.
        Exec {
            /// Runs a program of this machine with these arguments, in virtual time. It needs `--allow-exec`. `n1` works
            /// as a host name, and `{ip-of:n1}` and the like are replaced as in `cli`.
            words: Vec<String> = required("exec", r#"["python3", "worker.py", "n1:6379"]"#).of(TEXTS),
            /// The host that runs it, which runs one program at a time and which faults can hit.
            terminal: String = with_default("as", r#""app""#, r#""worker""#).of(NAME),
            /// Its environment variables. `null` passes on the value that rcsim has, which thus stays out of all files.
            variables: Vec<Variable> = with_default("env", "{}", r#"{ "MODE": "test", "TOKEN": null }"#),
            /// The expected exit status.
            exit: u8 = with_default("exit", "0", "1"),
            /// Texts that the standard output must contain, in this order.
            prints: Vec<String> = optional("prints", r#"["done"]"#).of(TEXTS),
            /// Whether it may still run at the end, as a worker does.
            is_background: bool = with_default("background", "false", "true"),
            /// Whether the files that it writes stay on its host, for its restart and for later programs there.
            is_persistent: bool = with_default("persistent", "false", "true"),
        },
        /// A lost reply.
        LoseReply(
            /// The node executes the request of `when`, but the connection is reset before the reply arrives.
            bool = required("lose-reply", "true").of(ValueKind::Yes)
        ),
        /// A write that is acknowledged, and lost in a failover.
        LoseWrite {
            /// The master acknowledges the request of `when` and dies, and a replica that lacks the write takes over at
            /// once. Only requests that change a key count.
            is_set: bool = required("lose-write", "true").of(ValueKind::Yes),
            /// How long the old master stays down; by default for good.
            away: Option<Span> = optional("for", r#""5s""#),
        },
        /// A reset of one connection.
        ResetConnection(
            /// Resets the connection of the request of `when`.
            bool = required("reset-connection", "true").of(ValueKind::Yes)
        ),
        /// The migration of one slot.
        MoveSlot {
            /// Moves the slot of the request of `when` to the next master. Only requests with a key count.
            is_set: bool = required("move-slot", "true").of(ValueKind::Yes),
            /// Whether the move stops after the request's first key, so that it gets ASK or TRYAGAIN.
            is_half: bool = with_default("half", "false", "true"),
            /// With `half`: how long the move stops; by default up to `until`.
            stop: Option<Span> = optional("for", r#""1s""#),
        },
        /// A manual failover.
        Failover {
            /// Promotes this replica, or the first replica of this master, with CLUSTER FAILOVER.
            who: Target = required("failover", r#""n1""#),
            /// The option of that command.
            option: FailoverOption = with_default("mode", r#""manual""#, r#""takeover""#),
        },
        /// Replicas that fall behind.
        LagReplicas {
            /// Delays the replication in the shards of these nodes, as a long link does. What a master has sent still arrives if
            /// it dies meanwhile, so use `cut` to keep writes from a replica.
            who: Target = required("lag-replicas", r#""n1""#),
            /// The delay.
            by: Span = with_default("by", r#""1s""#, r#""200ms""#),
            /// How long it lasts. By default, a `heal` or `until` ends it.
            length: Option<Span> = optional("for", r#""5s""#),
        },
    } also {
        /// Starts the process again as another version of the server: an upgrade, or the way back.
        Upgrade as Restart by Restarting {
            /// The nodes to start; nodes that are already running are left alone.
            who: Target,
            /// The files that the new process finds.
            disk: DiskContents,
            /// The address of the new process.
            address: Address,
            /// The version from now on.
            version: Version,
        },
        /// Delays or drops single messages of a link: `network` with `messages` or `count`. Messages behind a delayed one
        /// on the same connection wait for it, as with TCP.
        Messages as Network by WorseLink {
            /// The two ends.
            between: (Target, Target),
            /// The messages that are affected by latency and loss; empty: all.
            only: Vec<Traffic>,
            /// The maximum number of affected messages; `None`: unlimited.
            count: Option<u64>,
            /// One-way time of these messages.
            latency: Option<Distribution>,
            /// Share of their segments that are lost and sent again.
            loss: Option<Ratio>,
            /// Bus messages of these kinds are dropped.
            drop: Vec<MessageKind>,
            /// The fault affects only the direction from the first end to the second.
            one_way: bool,
            /// The duration of the fault.
            length: Option<Span>,
        },
    }
}

words! {
    /// What a restarted process finds on its disk.
    DiskContents {
        /// those that the previous process left
        Kept = "kept",
        /// none, not even nodes.conf, so it starts as a new node
        Empty = "empty",
        /// like `kept`, but empty if the node is `ephemeral`
        Volumes = "volumes",
        /// like `kept`, but with the snapshot of the last `backup`
        Backup = "backup",
    }
}

words! {
    /// The address of a restarted process.
    Address {
        /// at its previous address
        Same = "same",
        /// at an address that has not been used in this run
        New = "new",
    }
}

/// The behaviour of fsync during the fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FsyncFault {
    /// It does not return before the fault ends.
    Stall,
    /// It returns an error.
    Fail,
    /// It reports success without writing anything.
    Lie,
    /// It takes this long.
    Slow(Distribution),
}

object! {
    /// A slow fsync.
    struct SlowFsync = "slow fsync" {
        /// The time that each fsync takes.
        slow: Distribution = required("slow", r#""2s""#),
    }
}

impl KeyValue for FsyncFault {
    const KIND: ValueKind = ValueKind::Or(
        &ValueKind::Word(&[
            ("stall", "does not return until the fault ends"),
            ("fail", "returns an error"),
            ("lie", "reports success immediately, without writing anything"),
        ]),
        &SlowFsync::KIND,
    );

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<FsyncFault> {
        match node.text() {
            Some("stall") => Some(FsyncFault::Stall),
            Some("fail") => Some(FsyncFault::Fail),
            Some(_) => Some(FsyncFault::Lie),
            None => SlowFsync::read(node, kind, reading).map(|SlowFsync { slow }| FsyncFault::Slow(slow)),
        }
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        Some(match self {
            FsyncFault::Stall => Json::text("stall"),
            FsyncFault::Fail => Json::text("fail"),
            FsyncFault::Lie => Json::text("lie"),
            FsyncFault::Slow(time) => return SlowFsync { slow: time.clone() }.write(kind),
        })
    }
}

/// The program that a timeline entry starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramSpec<'a> {
    /// The name of the terminal that it runs on.
    pub terminal: &'a str,
    /// How it is called.
    pub title: String,
    /// What its exit status must be.
    pub exit: Option<u8>,
    /// Texts that the standard output must contain, in this order.
    pub prints: &'a [String],
}

/// Borrows the key `for` of an action, shared or mutably as the action is borrowed.
macro_rules! length_of {
    ($action:expr) => {
        match $action {
            Action::Pause { length, .. }
            | Action::Partition { length, .. }
            | Action::Cut { length, .. }
            | Action::Network { length, .. }
            | Action::Messages { length, .. }
            | Action::Clock { length, .. }
            | Action::Disk { length, .. }
            | Action::Slow { length, .. }
            | Action::LagReplicas { length, .. }
            | Action::LoseWrite { away: length, .. }
            | Action::MoveSlot { stop: length, .. } => Some(length),
            Action::Crash(_)
            | Action::PowerOff(_)
            | Action::Stop { .. }
            | Action::Restart { .. }
            | Action::Upgrade { .. }
            | Action::Backup(_)
            | Action::Resume(_)
            | Action::Heal
            | Action::Command { .. }
            | Action::Cli { .. }
            | Action::Script { .. }
            | Action::Check(_)
            | Action::Session(_)
            | Action::Audit { .. }
            | Action::Exec { .. }
            | Action::LoseReply(_)
            | Action::ResetConnection(_)
            | Action::Failover { .. } => None,
        }
    };
}

/// Borrows the targets of an action, shared or mutably as the action is borrowed.
macro_rules! targets_of {
    ($action:expr) => {
        match $action {
            Action::Crash(target)
            | Action::PowerOff(target)
            | Action::Backup(target)
            | Action::Resume(target)
            | Action::Stop { who: target, .. }
            | Action::Restart { who: target, .. }
            | Action::Upgrade { who: target, .. }
            | Action::Pause { who: target, .. }
            | Action::Clock { node: target, .. }
            | Action::Disk { node: target, .. }
            | Action::Slow { node: target, .. }
            | Action::Command { node: target, .. }
            | Action::Session(Session { node: target, .. })
            | Action::Failover { who: target, .. }
            | Action::LagReplicas { who: target, .. } => vec![target],
            Action::Cut { from, to, .. }
            | Action::Network { between: (from, to), .. }
            | Action::Messages { between: (from, to), .. } => vec![from, to],
            Action::Partition { groups, .. } => groups.into_iter().flatten().collect(),
            Action::Heal
            | Action::Cli { .. }
            | Action::Script { .. }
            | Action::Check(_)
            | Action::Audit { .. }
            | Action::Exec { .. }
            | Action::LoseReply(_)
            | Action::LoseWrite { .. }
            | Action::ResetConnection(_)
            | Action::MoveSlot { .. } => Vec::new(),
        }
    };
}

impl Action {
    /// The kind of this action, as the scenario spells it.
    pub const fn kind(&self) -> ActionKind {
        match self {
            Action::Session(Session { is_spelled_as_command: true, .. }) => ActionKind::Command,
            _ => self.variant_kind(),
        }
    }

    /// The program that it starts, if it starts one.
    pub fn program(&self) -> Option<ProgramSpec<'_>> {
        let (terminal, title, exit, prints) = match self {
            Action::Cli { terminal, line, exit, prints, .. } => (terminal, line.title(), *exit, prints),
            Action::Script { terminal, script, exit, prints } => (terminal, script.title(), *exit, prints),
            Action::Audit { terminal, .. } => {
                return Some(ProgramSpec {
                    terminal,
                    title: "the audit".to_owned(),
                    exit: None,
                    prints: &[],
                });
            }
            Action::Exec { words, terminal, exit, prints, .. } => {
                (terminal, shell_words::join(words), Some(*exit), prints)
            }
            _ => return None,
        };
        Some(ProgramSpec { terminal, title, exit, prints })
    }

    /// The words that end its line in a story, such as its Redis command, its program's command line, or the
    /// messages that it affects.
    pub fn details(&self, aim: Option<Aim>) -> Option<String> {
        match self {
            Action::Command { argv, .. } => {
                // The quotes also let a report hide the whole of a password with spaces.
                let quoted = |word: String| if word.contains(' ') { format!("\"{word}\"") } else { word };
                Some(argv.iter().map(ToString::to_string).map(quoted).collect::<Vec<_>>().join(" "))
            }
            Action::Messages { only, count, drop, .. } => {
                let names =
                    only.iter().map(|traffic| traffic.word()).chain(drop.iter().map(|kind| kind.name()));
                let names = names.map(|name| format!("{name} ")).collect::<String>();
                let messages = match count {
                    None => format!("{names}messages"),
                    Some(1) => format!("the first {names}message"),
                    Some(count) => format!("the first {count} {names}messages"),
                };
                Some(if let Some(Aim::Messages(aim)) = aim { messages + &aim.in_words() } else { messages })
            }
            Action::Crash(_) if aim == Some(Aim::Child) => Some("its forked child".to_owned()),
            Action::Session(session) => Some(session.to_string()),
            Action::MoveSlot { is_half, .. } => {
                Some(if *is_half { "half of a slot" } else { "a slot" }.to_owned())
            }
            Action::Failover { option, .. } => Some(option.command().to_string()),
            Action::LagReplicas { by, .. } => Some(format!("by {by}")),
            _ => self.program().map(|program| program.title),
        }
    }

    /// The grace period of `stop`.
    pub const fn grace(&self) -> Option<Span> {
        match self {
            Action::Stop { grace, .. } => Some(*grace),
            _ => None,
        }
    }

    /// How long it lasts, where that is given.
    pub const fn length(&self) -> Option<Span> {
        match length_of!(self) {
            Some(length) => *length,
            None => None,
        }
    }

    /// Whether it has the key `for`, given or not.
    pub(crate) const fn can_have_length(&self) -> bool {
        length_of!(self).is_some()
    }

    /// The key `for` of the actions that have one.
    pub const fn length_mut(&mut self) -> Option<&mut Option<Span>> {
        length_of!(self)
    }

    /// The targets that the action names, in the order of its keys. The terminal of a program is no target.
    pub fn targets(&self) -> Vec<&Target> {
        targets_of!(self)
    }

    /// As [`Action::targets`], to change them.
    pub fn targets_mut(&mut self) -> Vec<&mut Target> {
        targets_of!(self)
    }

    /// The session that it writes to, if it does.
    pub const fn session(&self) -> Option<&Session> {
        if let Action::Session(session) = self { Some(session) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Vocabulary, parse};

    #[test]
    fn every_key_of_every_action_is_read_and_written() {
        let variants = || super::Action::VARIANTS.iter();
        let tags: Vec<&str> = variants().map(|variant| variant.tag()).collect();
        assert_eq!(tags, super::ActionKind::ALL.map(super::ActionKind::word));
        for variant in variants() {
            let keys: Vec<String> =
                variant.keys.iter().map(|key| format!("\"{}\": {}", key.name, key.example)).collect();
            let needs_request = super::ActionKind::from_word(variant.tag()).unwrap().needs_request();
            let when = if needs_request { r#""when": { "command": "SET" }"# } else { r#""at": "1s""# };
            let text = format!(
                r#"{{ "name": "x", "clients": [{{ "name": "c1" }}], "timeline": [{{ {when}, {} }}] }}"#,
                keys.join(", ")
            );
            let read = |text: &str| parse(text, "x.json", &Vocabulary::default());
            let scenario = read(&text).unwrap_or_else(|wrong| panic!("{wrong}"));
            let written = scenario.to_json();
            assert_eq!(read(&written).as_ref(), Ok(&scenario), "{written}");

            let mut action = scenario.timeline[0].action.clone();
            assert_eq!(action.kind().word(), variant.tag());
            // The `for` of a fault that ends a process is read as a restart.
            let has_restart = scenario.timeline.len() > 1;
            let has_length = variant.key("for").is_some() && !has_restart;
            assert_eq!((action.length().is_some(), action.length_mut().is_some()), (has_length, has_length));
            // `child` and `container` exclude `for`, so their example is the default, which is not written.
            for key in variant
                .keys
                .iter()
                .filter(|key| !has_restart || !["for", "child", "container"].contains(&key.name))
            {
                assert!(written.contains(&format!("\"{}\": ", key.name)), "{} is lost: {written}", key.name);
            }
        }
    }
}
