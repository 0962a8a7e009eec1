//! The errors of the library.

use std::fmt;

use rcsim_protocol::settings::SettingError;
use rcsim_scenario::{Colour, Diagnostics, Severity, Target, parse_target};
use thiserror::Error;

use crate::builder::check_size;

/// An invalid argument.
#[derive(Clone, Error)]
pub enum Error {
    /// There is no node with this name, or a target does not select the nodes that the method needs.
    #[error("{}; the nodes are {}", unknown_node(.name), .known.join(", "))]
    UnknownNode {
        /// The name.
        name: String,
        /// The existing names.
        known: Vec<String>,
    },
    /// There is no such setting, or the value is not allowed.
    #[error("{0}")]
    Setting(SettingError),
    /// The cluster size is out of range: 1 to 1000 masters, at most 20 replicas of each, at most 2000 nodes.
    #[error(
        "a cluster cannot have {masters} masters with {replicas} replicas each{}",
        size_errors(*.masters, *.replicas)
    )]
    Size {
        /// The requested number of masters.
        masters: u16,
        /// The requested number of replicas of each master.
        replicas: u16,
    },
    /// A quote in a command line is not closed.
    #[error("a quote is not closed in: {line}")]
    OpenQuote {
        /// The command line.
        line: String,
    },
    /// The command depends on other commands of its connection, but [`Simulation::command`](crate::Simulation::command)
    /// opens a new one each time.
    #[error(
        "{command} depends on its connection, but each `command` has a new one; use `run_async` or `add_external_client`"
    )]
    NeedsConnection {
        /// The name of the command.
        command: String,
    },
    /// The scenario is invalid.
    #[error("{}", .0.render(Colour::Plain).trim_end())]
    Scenario(Diagnostics),
}

/// The same text as [`Display`](fmt::Display), because a test that returns an error shows it with `Debug`.
impl fmt::Debug for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

/// A simulation cannot be forked.
#[derive(Clone, Error)]
#[error("a cluster with real servers cannot be forked, because their processes cannot be copied: {}", .real_servers.join(", "))]
#[non_exhaustive]
pub struct ForkError {
    /// The names of the real servers.
    pub real_servers: Vec<String>,
}

impl fmt::Debug for ForkError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

fn unknown_node(text: &str) -> String {
    match parse_target(text) {
        None | Some(Target::Node(_)) => format!("there is no node {text:?}"),
        Some(_) => format!("{text:?} selects no node now, or several where one is needed"),
    }
}

/// The errors of a scenario with this cluster size, each after a semicolon.
fn size_errors(masters: u16, replicas: u16) -> String {
    let wrong = check_size(masters, replicas).err();
    let errors = wrong.iter().flat_map(Diagnostics::iter).filter(|it| it.severity == Severity::Error);
    errors.map(|it| format!("; {}", it.message)).collect()
}
