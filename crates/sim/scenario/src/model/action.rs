//! The actions of a timeline: faults and their ends, commands and checks.
//!
//! [`Action`] is released and cannot grow. A new action is a variant of [`Extension`](super::Extension).

pub use rcsim_observe::ActionKind;
use rcsim_protocol::Version;
use rcsim_protocol::bus::MessageKind;

use super::action_keys::{Crashing, Healing, PoweringOff, Restarting, Stopping, WorseLink};
use super::{
    Argument, Bandwidth, CommandLine, Distribution, Expectation, Ppm, Ratio, ReplyPattern, Script, Shift,
    Span, Target, Traffic,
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
    /// undone (`resume`, `heal`, `restart`) or until the final heal.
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
            | Action::Slow { length, .. } => Some(length),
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
            | Action::Check(_) => None,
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
            | Action::Command { node: target, .. } => vec![target],
            Action::Cut { from, to, .. }
            | Action::Network { between: (from, to), .. }
            | Action::Messages { between: (from, to), .. } => vec![from, to],
            Action::Partition { groups, .. } => groups.into_iter().flatten().collect(),
            Action::Heal | Action::Cli { .. } | Action::Script { .. } | Action::Check(_) => Vec::new(),
        }
    };
}

impl Action {
    /// The kind of this action. Actions that are newer than this enum have the form of a `Command`, but their own kind.
    pub const fn kind(&self) -> ActionKind {
        match self.extension() {
            Some(extension) => extension.variant_kind(),
            None => self.variant_kind(),
        }
    }

    /// The program that it starts, if it starts one.
    pub fn program(&self) -> Option<ProgramSpec<'_>> {
        let (terminal, title, exit, prints) = match self {
            Action::Cli { terminal, line, exit, prints, .. } => (terminal, line.title(), *exit, prints),
            Action::Script { terminal, script, exit, prints } => (terminal, script.title(), *exit, prints),
            _ => return self.extension()?.program(),
        };
        Some(ProgramSpec { terminal, title, exit, prints })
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
        let key = match self.extension() {
            Some(extension) => extension.length(),
            None => length_of!(self),
        };
        match key {
            Some(length) => *length,
            None => None,
        }
    }

    /// The key `for` of the actions that have one.
    pub const fn length_mut(&mut self) -> Option<&mut Option<Span>> {
        match self.extension_mut() {
            Ok(extension) => extension.length_mut(),
            Err(action) => length_of!(action),
        }
    }

    /// The targets that the action names, in the order of its keys. The terminal of a program is no target.
    pub fn targets(&self) -> Vec<&Target> {
        match self.extension() {
            Some(extension) => extension.targets(),
            None => Vec::into_iter(targets_of!(self)).map(|it: &Target| it.parents().unwrap_or(it)).collect(),
        }
    }

    /// As [`Action::targets`], to change them.
    pub fn targets_mut(&mut self) -> Vec<&mut Target> {
        match self.extension_mut() {
            Ok(extension) => extension.targets_mut(),
            Err(action) => Vec::into_iter(targets_of!(action)).map(Target::nodes_mut).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Vocabulary, parse};

    #[test]
    fn every_key_of_every_action_is_read_and_written() {
        let variants = || super::Action::VARIANTS.iter().chain(crate::Extension::VARIANTS);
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
            // `child` excludes `for`, so its example is the default, which is not written.
            for key in variant.keys.iter().filter(|key| !has_restart || !["for", "child"].contains(&key.name))
            {
                assert!(written.contains(&format!("\"{}\": ", key.name)), "{} is lost: {written}", key.name);
            }
        }
    }
}
