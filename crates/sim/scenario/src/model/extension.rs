//! The actions that are newer than the released enum [`Action`](super::Action), which cannot get variants.
//!
//! This file has all that the scenario format needs to know of them. `docs/internals/extending.md` has the steps for a new one.

use super::{
    ActionKind, AuditDemand, AuditShutdown, CommandLine, FailoverOption, ProgramSpec, Session, Span, Target,
    Variable,
};
use crate::keys::{optional, required, variants, with_default};
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{NAME, TEXTS, ValueKind};

variants! {
    /// An action that has no variant of [`Action`](super::Action). `Action::from` wraps it.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Extension [ActionKind] {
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
            /// Delays the replication in the shards of these nodes.
            who: Target = required("lag-replicas", r#""n1""#),
            /// The delay.
            by: Span = with_default("by", r#""1s""#, r#""200ms""#),
            /// How long it lasts. By default, a `heal` or `until` ends it.
            length: Option<Span> = optional("for", r#""5s""#),
        },
    }
}

/// Borrows the field of the key `for`, shared or mutably as the action is borrowed; `None` if the action ends at once.
macro_rules! length_of {
    ($action:expr) => {
        match $action {
            Extension::LagReplicas { length, .. }
            | Extension::LoseWrite { away: length, .. }
            | Extension::MoveSlot { stop: length, .. } => Some(length),
            Extension::Session(_)
            | Extension::Audit { .. }
            | Extension::Exec { .. }
            | Extension::LoseReply(_)
            | Extension::ResetConnection(_)
            | Extension::Failover { .. } => None,
        }
    };
}

/// Borrows the targets, shared or mutably as the action is borrowed.
macro_rules! targets_of {
    ($action:expr) => {
        match $action {
            Extension::Session(Session { node, .. }) => vec![node],
            Extension::Failover { who, .. } | Extension::LagReplicas { who, .. } => vec![who],
            Extension::Audit { .. }
            | Extension::Exec { .. }
            | Extension::LoseReply(_)
            | Extension::LoseWrite { .. }
            | Extension::ResetConnection(_)
            | Extension::MoveSlot { .. } => Vec::new(),
        }
    };
}

impl Extension {
    /// The words that end its line in a story, such as a command or a size.
    pub fn details(&self) -> Option<String> {
        match self {
            Extension::Session(session) => Some(session.to_string()),
            Extension::Audit { .. } | Extension::Exec { .. } => self.program().map(|program| program.title),
            Extension::LoseReply(_) | Extension::LoseWrite { .. } | Extension::ResetConnection(_) => None,
            Extension::MoveSlot { is_half, .. } => {
                Some(if *is_half { "half of a slot" } else { "a slot" }.to_owned())
            }
            Extension::Failover { option, .. } => Some(option.command().to_string()),
            Extension::LagReplicas { by, .. } => Some(format!("by {by}")),
        }
    }

    /// Checks what the types of its keys cannot. `value` is that of its first key.
    pub(crate) fn check(&self, value: &TreeNode, reading: &mut Reading<'_>) {
        match self {
            Extension::Session(session) => reading.check_session(session, value),
            Extension::Audit { .. }
            | Extension::LoseReply(_)
            | Extension::LoseWrite { .. }
            | Extension::ResetConnection(_)
            | Extension::MoveSlot { .. }
            | Extension::Failover { .. }
            | Extension::LagReplicas { .. } => (),
            Extension::Exec { words, .. } => {
                CommandLine::from_words(words)
                    .nodes()
                    .for_each(|name| reading.check_node(value, name, false));
            }
        }
    }

    pub(crate) fn program(&self) -> Option<ProgramSpec<'_>> {
        match self {
            Extension::Audit { terminal, .. } => {
                Some(ProgramSpec { terminal, title: "the audit".to_owned(), exit: None, prints: &[] })
            }
            Extension::Exec { words, terminal, exit, prints, .. } => {
                Some(ProgramSpec { terminal, title: shell_words::join(words), exit: Some(*exit), prints })
            }
            _ => None,
        }
    }

    pub(crate) const fn length(&self) -> Option<&Option<Span>> {
        length_of!(self)
    }

    pub(super) const fn length_mut(&mut self) -> Option<&mut Option<Span>> {
        length_of!(self)
    }

    pub(crate) fn targets(&self) -> Vec<&Target> {
        targets_of!(self)
    }

    pub(super) fn targets_mut(&mut self) -> Vec<&mut Target> {
        targets_of!(self)
    }
}
