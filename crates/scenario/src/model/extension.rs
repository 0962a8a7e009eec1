//! The actions that are newer than the released enum [`Action`](super::Action), which cannot get variants.
//!
//! This file has all that the scenario format needs to know of them. `crates/README.md` has the steps for a new one.

use super::{
    ActionKind, AuditDemand, AuditShutdown, CommandLine, ProgramSpec, Session, Span, Target, Variable,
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
        },
    }
}

/// Borrows the field of the key `for`, shared or mutably as the action is borrowed; `None` if the action ends at once.
macro_rules! length_of {
    ($action:expr) => {
        match $action {
            Extension::Session(_) | Extension::Audit { .. } | Extension::Exec { .. } => None,
        }
    };
}

/// Borrows the targets, shared or mutably as the action is borrowed.
macro_rules! targets_of {
    ($action:expr) => {
        match $action {
            Extension::Session(Session { node, .. }) => vec![node],
            Extension::Audit { .. } | Extension::Exec { .. } => Vec::new(),
        }
    };
}

impl Extension {
    /// The words that end its line in a story, such as a command or a size.
    pub fn details(&self) -> Option<String> {
        match self {
            Extension::Session(session) => Some(session.to_string()),
            Extension::Audit { .. } | Extension::Exec { .. } => self.program().map(|program| program.title),
        }
    }

    /// Checks what the types of its keys cannot. `value` is that of its first key.
    pub(crate) fn check(&self, value: &TreeNode, reading: &mut Reading<'_>) {
        match self {
            Extension::Session(session) => reading.check_session(session, value),
            Extension::Audit { .. } => (),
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
