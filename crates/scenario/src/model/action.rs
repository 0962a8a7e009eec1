//! The actions of a timeline: faults and their ends, commands and checks.
//!
//! A new action begins as a variant of [`Action`]; the compiler then names the other places (`CONTRIBUTING.md`).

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
use crate::table::{ENDS, KeyRule, NAME, PROCESSES, TEXTS, ValueKind};

const STALL: ValueKind = ValueKind::Word(&[("stall", "does not return before the fault ends")]);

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
            /// Whose process dies, as by `kill -9`: connections are reset, the page cache survives.
            Target
        ),
        /// A host dies.
        PowerOff by PoweringOff(
            /// Whose host dies: black hole, and what was not synced is lost.
            Target
        ),
        /// A process ends by SIGTERM.
        Stop by Stopping {
            /// Whose process gets SIGTERM: it waits for its replicas, writes what it has to, and ends.
            who: Target,
            /// A process that is still there after this is killed.
            grace: Span,
        },
        /// A process starts again.
        Restart by Restarting {
            /// Which nodes; those that run already are left alone.
            who: Target,
            /// What the new process finds on its disk.
            disk: DiskContents,
            /// The address of the new process.
            address: Address,
        },
        /// A snapshot is copied aside.
        Backup(
            /// The snapshot on the disk (`dump.rdb`) is copied aside, as it is: `SAVE` makes a new one. A `restart`
            /// with `"disk": "backup"` puts the last copy back.
            Target = required("backup", r#""all""#)
        ),
        /// A process is stopped.
        Pause {
            /// SIGSTOP.
            who: Target = required("pause", r#""n1""#).of(PROCESSES),
            /// How long; without it, until a `resume` or the end of the run.
            length: Option<Span> = lasts(),
        },
        /// A stopped process goes on.
        Resume(
            /// SIGCONT.
            Target = required("resume", r#""n1""#).of(PROCESSES)
        ),
        /// A black hole between groups.
        Partition {
            /// Groups between which nothing passes, both ways; `*` is all others. A host in no group keeps all links.
            groups: Vec<Vec<Target>> = required("partition", r#"[["n1", "c1"], ["*"]]"#).of(ValueKind::List(2, &ENDS)),
            /// How long; without it, until a `heal` or the end of the run.
            length: Option<Span> = lasts(),
        },
        /// A one-way black hole.
        Cut {
            /// Which way is cut.
            "cut" {
                //! Nothing passes from the one to the other; the way back is open.

                /// The senders.
                from: Target = required("from", r#""n1""#).of(ENDS),
                /// The receivers.
                to: Target = required("to", r#""n2""#).of(ENDS),
            } = required("cut", r#"{ "from": "n1", "to": "n2" }"#),
            /// How long; without it, until a `heal` or the end of the run.
            length: Option<Span> = lasts(),
        },
        /// The network is whole again.
        Heal by Healing,
        /// A worse link.
        Network by WorseLink {
            /// The two ends.
            between: (Target, Target),
            /// One-way time of a segment.
            latency: Option<Distribution>,
            /// Share of segments that are lost and sent again.
            loss: Option<Ratio>,
            /// Bus messages of these kinds are dropped.
            drop: Vec<MessageKind>,
            /// New connections are refused.
            refuse: bool,
            /// Standing connections are reset once, when the fault begins.
            reset: bool,
            /// What each direction carries.
            bandwidth: Option<Bandwidth>,
            /// Only the way from the first end to the second is meant.
            one_way: bool,
            /// Until the link is as before.
            length: Option<Span>,
        },
        /// A wall clock goes wrong.
        Clock {
            /// Which clock, and what is wrong with it.
            "clock fault" where [KeyRule::AtLeastOne(&["jump", "drift"])] {
                //! A faulty wall clock.

                /// Whose clock.
                node: Target = required("node", r#""n1""#),
                /// One step, forward or back.
                jump: Option<Shift> = optional("jump", r#""-10s""#),
                /// A wrong speed.
                drift: Option<Ppm> = optional("drift", r#""200ppm""#),
            } = required("clock", r#"{ "node": "n1", "jump": "-10s" }"#),
            /// How long; then a step is taken back and the speed is right again. Without it, for good.
            length: Option<Span> = lasts(),
        },
        /// A disk goes wrong.
        Disk {
            /// Which disk, and what is wrong with it.
            "disk fault" where [KeyRule::AtLeastOne(&["fsync", "write", "full"])] {
                //! What is wrong with a disk.

                /// Whose disk.
                node: Target = required("node", r#""n2""#),
                /// What happens to fsync.
                fsync: Option<FsyncFault> = optional("fsync", r#""stall""#),
                /// What happens to writes and to changes of file names.
                writes_stall: bool = optional("write", r#""stall""#).of(STALL),
                /// No space is left.
                full: bool = with_default("full", "false", "true"),
            } = required("disk", r#"{ "node": "n2", "fsync": "stall" }"#),
            /// How long; without it, until the end of the run.
            length: Option<Span> = lasts(),
        },
        /// A slow event loop.
        Slow {
            /// Node and delay.
            "slow" {
                //! A slow event loop.

                /// Whose event loop.
                node: Target = required("node", r#""n1""#),
                /// The extra time of one turn.
                each_loop: Span = required("loop", r#""80ms""#),
            } = required("slow", r#"{ "node": "n1", "loop": "80ms" }"#),
            /// How long; without it, until the end of the run.
            length: Option<Span> = lasts(),
        },
        /// A raw command of the operator.
        Command {
            /// The node, and the words of the command.
            "command" {
                //! A command and its recipients.

                /// To which nodes it is sent.
                node: Target = required("node", r#""n4""#),
                /// Command and arguments. An argument `id-of:n1` stands for the node id of n1, `ip-of:n1`,
                /// `port-of:n1` for its address.
                argv: Vec<Argument> = required("argv", r#"["CLUSTER", "FAILOVER"]"#).of(TEXTS),
            } = required("command", r#"{ "node": "n4", "argv": ["CLUSTER", "FAILOVER"] }"#),
            /// What the reply must be: exactly this text, or an object. An integer is compared in decimal, nil as
            /// `(nil)`, an array as its members one per line, an error with its code and without `-`.
            reply: Option<ReplyPattern> = optional("reply", r#""OK""#),
        },
        /// A call of redis-cli.
        Cli {
            /// `redis-cli` runs with these arguments, as a program inside the simulation. They may begin with its name, or
            /// with `valkey-cli`; the tool is that of the node they name. Words are split as by a shell; `n1` is a host
            /// name; `{id-of:n1}`, `{ip-of:n1}` and `{port-of:n1}` are its id, IP and port.
            line: CommandLine = required("cli", r#""--cluster check n1:6379""#),
            /// The terminal: a host of its own, which other entries may crash, pause or cut off. It runs one program after
            /// the other.
            terminal: String = with_default("as", r#""cli""#, r#""op1""#).of(NAME),
            /// The lines that are typed when it asks for one, a second each. Without them its standard input is empty.
            typed: Vec<String> = optional("types", r#"["yes"]"#).of(TEXTS),
            /// What the exit status must be.
            exit: Option<u8> = optional("exit", "0"),
            /// What its standard output must contain, in this order.
            prints: Vec<String> = optional("prints", r#"["[OK] All 16384 slots covered."]"#).of(TEXTS),
        },
        /// A script runs.
        Script {
            /// A script of `sh`, or of `bash` if its first line says so, that is interpreted inside the simulation: with
            /// variables, conditions, loops, pipes, redis-cli and small programs such as `grep`.
            script: Script = required("sh", r#""sleep 10 && (redis-cli --cluster check n1:6379 || true) && echo done""#),
            /// The terminal: a host of its own, as for `cli`.
            terminal: String = with_default("as", r#""sh""#, r#""creator""#).of(NAME),
            /// What the exit status must be.
            exit: Option<u8> = optional("exit", "0"),
            /// What its standard output must contain, in this order.
            prints: Vec<String> = optional("prints", r#"["[OK] All 16384 slots covered."]"#).of(TEXTS),
        },
        /// Expectations at that moment.
        Check(
            /// What must hold at this moment; an `eventually` counts from here. An empty list is a mark that other entries can
            /// follow (`since`).
            Vec<Expectation> = required("check", r#"[ { "state": "cluster-ok" } ]"#)
        ),
    } also {
        /// Starts the process again as another version of the server: an upgrade, or the way back.
        Upgrade as Restart by Restarting {
            /// Which nodes; those that run already are left alone.
            who: Target,
            /// What the new process finds on its disk.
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
            /// Only the way from the first end to the second is meant.
            one_way: bool,
            /// Until the link is as before.
            length: Option<Span>,
        },
    }
}

words! {
    /// What a restarted process finds on its disk.
    DiskContents {
        /// what the last process left there
        Kept = "kept",
        /// nothing, not even nodes.conf: it is a new node
        Empty = "empty",
        /// as `kept`, but nothing on an `ephemeral` disk
        Volumes = "volumes",
        /// as `kept`, but the snapshot of the last `backup`
        Backup = "backup",
    }
}

words! {
    /// The address of a restarted process.
    Address {
        /// where the last process listened
        Same = "same",
        /// at an address that is new in this run
        New = "new",
    }
}

/// What happens to fsync.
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
    /// An fsync that takes long.
    struct SlowFsync = "slow fsync" {
        /// How long.
        slow: Distribution = required("slow", r#""2s""#),
    }
}

impl KeyValue for FsyncFault {
    const KIND: ValueKind = ValueKind::Or(
        &ValueKind::Word(&[
            ("stall", "does not return before the fault ends"),
            ("fail", "returns an error"),
            ("lie", "returns at once and has written nothing"),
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
    /// What its standard output must contain, in this order.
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
    /// The program that it starts, if it starts one.
    pub fn program(&self) -> Option<ProgramSpec<'_>> {
        let (terminal, title, exit, prints) = match self {
            Action::Cli { terminal, line, exit, prints, .. } => (terminal, line.title(), *exit, prints),
            Action::Script { terminal, script, exit, prints } => (terminal, script.title(), *exit, prints),
            _ => return None,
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
        match length_of!(self) {
            Some(length) => *length,
            None => None,
        }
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
}

#[cfg(test)]
mod tests {
    use crate::{Vocabulary, parse};

    #[test]
    fn every_key_of_every_action_is_read_and_written() {
        let tags: Vec<&str> = super::Action::VARIANTS.iter().map(|variant| variant.tag()).collect();
        assert_eq!(tags, super::ActionKind::ALL.map(super::ActionKind::word));
        for variant in super::Action::VARIANTS {
            let keys: Vec<String> =
                variant.keys.iter().map(|key| format!("\"{}\": {}", key.name, key.example)).collect();
            let text = format!(
                r#"{{ "name": "x", "clients": [{{ "name": "c1" }}], "timeline": [{{ "at": "1s", {} }}] }}"#,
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
            for key in variant.keys.iter().filter(|key| !has_restart || key.name != "for") {
                assert!(written.contains(&format!("\"{}\": ", key.name)), "{} is lost: {written}", key.name);
            }
        }
    }
}
