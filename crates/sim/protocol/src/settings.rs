//! The configuration directives of a cluster node, with Redis' names, units, defaults and ranges
//! (rules CF-1 … CF-32, CF-39, CF-43).
//!
//! Each directive is declared once. [`Settings`] has a typed field for each that a node may read, named like the
//! directive with underscores. Reading and printing follow redis.conf, CONFIG SET and CONFIG GET of each [`Release`],
//! error texts included; they are compared with running servers.
//!
//! Differences to Redis: directives that only matter outside of a simulation (`bind`, `logfile`, ...) are accepted
//! and ignored, see [`Directive::effect`].
//!
//! This module defines the settings; the node implements their effects.

mod choice;
mod differences;
mod directive;
mod event_classes;
pub mod file;
mod output_limits;
mod percentiles;
mod renamed_commands;
mod shutdown;
mod stored;
mod table;
mod user_lines;
mod value;

use std::fmt;
use std::sync::LazyLock;

pub use crate::version::release::{Release, Releases};
pub use choice::{
    Allowance, AppendFsync, ConfigSaveBehavior, DisklessLoad, EndpointType, LogLevel, MaxmemoryPolicy,
    NoFailover, PubsubDefault,
};
pub use directive::{Changeable, Directive, DirectiveEffect, Unit};
pub use event_classes::EventClasses;
pub use output_limits::{OutputLimit, OutputLimits};
pub use percentiles::Percentile;
pub use renamed_commands::RenamedCommands;
pub use shutdown::ShutdownOptions;
pub use stored::StoredValues;
pub use table::Settings;
use thiserror::Error;
pub use user_lines::UserLines;

use crate::version::Version;

/// Why a directive was not set.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub struct SettingError {
    /// The directive: as the caller wrote it if it is unknown or named twice, else in lower case.
    pub name: String,
    /// The error.
    pub reason: Reason,
}

/// The error in a directive or its value; formatted with the text of Redis.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Reason {
    /// No directive has this name.
    #[error("no such directive")]
    Unknown,
    /// The directive cannot be changed at run time.
    #[error("can't set immutable config")]
    Immutable,
    /// The directive can be changed at run time only where `enable-protected-configs` allows it.
    #[error("can't set protected config")]
    Protected,
    /// One CONFIG SET names it twice.
    #[error("duplicate parameter")]
    Duplicate,
    /// The value is neither yes nor no.
    #[error("argument must be 'yes' or 'no'")]
    NotYesOrNo,
    /// The value is not a decimal integer of 64 bits.
    #[error("argument couldn't be parsed into an integer")]
    NotAnInteger,
    /// The value is not an amount of memory.
    #[error("argument must be a memory value")]
    NotAMemoryValue,
    /// Below the first or above the second number.
    #[error("argument must be between {0} and {1} inclusive")]
    OutOfRange(i128, i128),
    /// None of these words.
    #[error("argument(s) must be one of the following: {}", .0.join(", "))]
    NotAChoice(&'static [&'static str]),
    /// Options of a shutdown that contradict each other.
    #[error("shutdown options SAVE and NOSAVE can't be used simultaneously")]
    ContraryOptions,
    /// The value is not pairs of seconds and changes.
    #[error("Invalid save parameters")]
    NotSavePoints,
    /// The value is not groups of a class and three numbers.
    #[error("Wrong number of arguments in buffer limit configuration.")]
    NotOutputLimits,
    /// A class of clients that has no limits.
    #[error("Invalid client class specified in buffer limit configuration.")]
    NotAClass,
    /// A letter that is no class of events about keys.
    #[error("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")]
    NotAnEventClass,
    /// A limit that is no amount of memory, or no number of seconds.
    #[error("Error in hard, soft or soft_seconds setting in buffer limit configuration.")]
    NotALimit,
    /// A hostname of 256 characters or more (rule CF-14).
    #[error("Hostnames must be less than 256 characters")]
    HostnameTooLong,
    /// A hostname with a character outside `[A-Za-z0-9.-]` (rule CF-14).
    #[error("Hostnames may only contain alphanumeric characters, hyphens or dots")]
    HostnameCharacter,
    /// A path where a plain name is wanted; the directive is named (rule CF-28).
    #[error("{} can't be a path, just a {}", .0, if .0.ends_with("dirname") { "dirname" } else { "filename" })]
    NotAFileName(&'static str),
    /// Nothing where a name is wanted; the directive is named (rule CF-28).
    #[error("{0} can't be empty")]
    Empty(&'static str),
    /// A value that only this directive refuses, with its own text.
    #[error("{0}")]
    Invalid(&'static str),
    /// A value that a real server takes and a simulated one does not.
    #[error("{0}")]
    NotSimulated(&'static str),
}

/// The reply of CONFIG SET without its error code `ERR`.
impl fmt::Display for SettingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SettingError { name, reason } = self;
        match reason {
            Reason::Unknown => {
                write!(f, "Unknown option or number of arguments for CONFIG SET - '{name}'")
            }
            _ => write!(f, "CONFIG SET failed (possibly related to argument '{name}') - {reason}"),
        }
    }
}

/// The minimum backlog in bytes: CONFIG SET makes `repl-backlog-size` at least this, while redis.conf and CONFIG GET
/// keep the original value (CF-19).
pub const SMALLEST_BACKLOG: u64 = 16 * 1024;

/// The setting that keeps a server from opening a cluster bus without TLS (DV-55).
pub const BUS_PROTECTION: &str = "cluster-bus-port-protected-mode";

/// The distance from the client port to the bus port (CF-4).
pub const BUS_PORT_DISTANCE: u16 = 10_000;

impl Settings {
    /// The port of the cluster bus: `cluster-port`, or `port` + 10000 (CF-4).
    pub fn bus_port(&self) -> u16 {
        match self.cluster_port {
            0 => self.port.wrapping_add(BUS_PORT_DISTANCE),
            port => port,
        }
    }

    /// The reason why a server with these ports exits at startup, if it does (BT-1).
    pub fn port_conflict(&self) -> Option<&'static str> {
        if self.port == 0 {
            return (self.tls_port == 0).then_some("with \"port\" 0 it would listen nowhere");
        }
        if self.cluster_port == 0 && !self.tls_cluster && self.port.checked_add(BUS_PORT_DISTANCE).is_none() {
            return Some("\"port\" is above 55535, and \"cluster-port\" is not set");
        }
        (self.port == self.cluster_port).then_some("\"port\" and \"cluster-port\" are equal")
    }

    /// Whether a server with these settings refuses to start, because its cluster bus has no TLS (DV-55).
    pub fn refuses_plain_bus(&self) -> bool {
        !self.tls_cluster && self.get(BUS_PROTECTION).is_some_and(|value| value == "yes")
    }

    /// How long a node may be silent before it is pinged, in ms: `cluster-ping-interval`, or half of the node timeout
    /// (CR-6.3, DV-26).
    pub fn ping_interval(&self) -> i64 {
        match self.cluster_ping_interval {
            0 => self.cluster_node_timeout / 2,
            ms => ms,
        }
    }

    /// The defaults of a version.
    pub fn of(version: Version) -> Settings {
        // Sweeps start millions of nodes, and a clone is cheaper than parsing all defaults.
        static DEFAULTS: LazyLock<Vec<Settings>> =
            LazyLock::new(|| Releases::ALL.iter().map(Settings::of_release).collect());
        DEFAULTS[Release::of(version) as usize].clone()
    }

    /// The defaults of a release (DV-76).
    pub fn of_release(release: Release) -> Settings {
        let mut settings = Settings::default();
        for (name, _, value) in differences::new_defaults().filter(|row| row.1.contains(release)) {
            settings.set(name, value).unwrap_or_else(|error| panic!("a later default: {error}"));
        }
        settings
    }

    /// The same configuration file is read by another version: what has the old default gets the new one.
    pub fn change_version(&mut self, old: Version, new: Version) {
        let [before, after] = [old, new].map(Settings::of);
        for (name, ..) in differences::new_defaults() {
            if self.get(name) == before.get(name) {
                let value = after.get(name).expect("it stands in the table");
                self.set(name, &value).unwrap_or_else(|error| panic!("a default: {error}"));
            }
        }
    }

    /// The directive that has this name or alias, in any case, in any release.
    pub fn directive(name: &str) -> Option<&'static Directive> {
        Settings::names().find(|directive| directive.spelling(name).is_some())
    }

    /// The directive that has this name or alias in one release, with the values of that release.
    pub fn directive_in(release: Release, name: &str) -> Option<Directive> {
        Settings::directive(name)?.in_release(release).filter(|own| own.spelling(name).is_some())
    }

    /// The directives of all releases, in the order of the tables.
    pub fn names() -> impl Iterator<Item = &'static Directive> {
        table::DIRECTIVES.iter().chain(stored::STORED).chain(stored::LATER)
    }

    /// Gives a directive of any release the value that this text means in redis.conf, even if CONFIG SET may not change
    /// it. [`Settings::set_in`] also checks that a server has the directive and takes the value.
    ///
    /// `save` replaces all the save points there are, as CONFIG SET does. On an error nothing is changed.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), SettingError> {
        let directive = Settings::directive(name).ok_or_else(|| error(name, Reason::Unknown))?;
        self.assign(directive, name, value)
    }

    /// As [`Settings::set`], if at least one of the releases takes the name and the value. An obsolete directive is
    /// ignored, as in redis.conf (CF-43).
    pub fn set_in(&mut self, releases: Releases, name: &str, value: &str) -> Result<(), SettingError> {
        let set = |release| match Settings::directive_in(release, name) {
            Some(directive) => self.assign(&directive, name, value),
            None if Settings::directive(name).is_some_and(|row| row.is_obsolete_in(release)) => Ok(()),
            None => Err(error(name, Reason::Unknown)),
        };
        releases.try_each(set, |error| error.reason == Reason::Unknown)
    }

    /// CONFIG SET of a server of this version: gives several directives their values, all or none; `is_local`: the client
    /// is connected through the loopback interface (CF-39).
    pub fn change(
        &mut self,
        pairs: &[(&str, &str)],
        version: Version,
        is_local: bool,
    ) -> Result<(), SettingError> {
        let mut changed = self.clone();
        changed.change_in(pairs, Release::of(version), is_local)?;
        *self = changed;
        Ok(())
    }

    /// As [`Settings::change`], for a release.
    pub fn change_in(
        &mut self,
        pairs: &[(&str, &str)],
        release: Release,
        is_local: bool,
    ) -> Result<(), SettingError> {
        let may_change_protected = self.enable_protected_configs.allows(is_local);
        let mut directives = Vec::new();
        for (index, (name, _)) in pairs.iter().enumerate() {
            let known = Settings::directive_in(release, name).filter(|it| !it.is_only_in_files());
            let directive = known.ok_or_else(|| error(name, Reason::Unknown))?;
            match directive.change {
                Changeable::AtStart => return Err(error(&name.to_ascii_lowercase(), Reason::Immutable)),
                Changeable::Protected if !may_change_protected => {
                    return Err(error(&name.to_ascii_lowercase(), Reason::Protected));
                }
                Changeable::Protected | Changeable::AtRunTime => (),
            }
            if pairs[..index].iter().any(|(earlier, _)| earlier.eq_ignore_ascii_case(name)) {
                return Err(error(name, Reason::Duplicate));
            }
            directives.push(directive);
        }
        let mut changed = self.clone();
        for ((name, value), directive) in pairs.iter().zip(&directives) {
            if directive.unit == Unit::OutputLimits && !value.is_empty() {
                // The classes of clients that it does not name keep their limits.
                let all = format!("{} {value}", (directive.print)(&changed));
                changed.assign(directive, name, &all)?;
            } else {
                changed.assign(directive, name, value)?;
            }
        }
        if changed.repl_backlog_size != self.repl_backlog_size {
            changed.repl_backlog_size = changed.repl_backlog_size.max(SMALLEST_BACKLOG);
        }
        *self = changed;
        Ok(())
    }

    /// `name` is the caller's spelling of the directive, for the error.
    fn assign(&mut self, directive: &Directive, name: &str, value: &str) -> Result<(), SettingError> {
        let checked = directive.check.map_or(Ok(()), |check| check(value));
        checked
            .and_then(|()| (directive.parse)(self, directive, value))
            .map_err(|reason| error(&name.to_ascii_lowercase(), reason))?;
        // Any value is accepted and then limited to the valid range (CF-16).
        self.hz = self.hz.clamp(1, 500);
        Ok(())
    }

    /// The value as CONFIG GET prints it; `None` if no directive has this name.
    pub fn get(&self, name: &str) -> Option<String> {
        Settings::directive(name).map(|directive| (directive.print)(self))
    }

    /// The simulated directives of a version that have other values in `base`, with their values here.
    pub fn changes_from(&self, base: &Settings, version: Version) -> Vec<(String, String)> {
        let live = Settings::names().filter(|it| it.effect == DirectiveEffect::Live);
        let changed = live.filter(|it| (it.print)(self) != (it.print)(base) && it.is_in(version));
        changed.map(|it| (it.name.to_owned(), (it.print)(self))).collect()
    }
}

fn error(name: &str, reason: Reason) -> SettingError {
    SettingError { name: name.to_owned(), reason }
}

#[cfg(test)]
mod tests;
