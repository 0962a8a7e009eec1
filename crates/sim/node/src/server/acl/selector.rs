//! ACL selectors: sets of allowed commands, keys and channels. A user has a root selector, and may have more in
//! parentheses.
//!
//! Rules: CM-36. The syntax and the effects are those of ACL SETUSER.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_protocol::settings::Releases;
use rcsim_protocol::{Change, Command, Version};

use super::databases::{Databases, Selection};
use super::denial::{Denial, DenialReason, needed_access};
use super::rule_error::RuleError;
use crate::command_table::flags::Flags;
use crate::command_table::key_places::resolve_variable_flags;
use crate::command_table::{CommandTable, Declaration};
use crate::data::keyspace::Bytes;
use crate::text::pattern::matches;

/// The read and write permissions of a key pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Access {
    pub(super) reads: bool,
    pub(super) writes: bool,
}

impl Access {
    const ALL: Access = Access { reads: true, writes: true };

    fn covers(self, needed: Access) -> bool {
        (self.reads || !needed.reads) && (self.writes || !needed.writes)
    }
}

/// One set of permissions. A command is allowed if a single selector allows the command and all its keys and channels.
#[derive(Clone, Debug, Default)]
pub(super) struct Selector {
    /// The server version, which decides the commands that rules may name.
    pub(super) version: Version,
    /// The names of the allowed commands and subcommands; empty while `has_all_commands` is set.
    commands: BTreeSet<&'static str>,
    /// Commands that are allowed only with one of these first arguments.
    pub(super) first_words: LiteMap<&'static str, Vec<Vec<u8>>>,
    /// The command rules since the last `+@all` or `-@all`, in lower case, without those that a later one overrides.
    pub(super) given_rules: Vec<String>,
    /// All commands are allowed.
    has_all_commands: bool,
    /// Whether the command rules start from `+@all` rather than `-@all`.
    pub(super) allows_future: bool,
    has_all_keys: bool,
    keys: Vec<(Bytes, Access)>,
    has_all_channels: bool,
    channels: Vec<Bytes>,
    pub(super) databases: Databases,
}

/// Whether a command is in a category, which is named without `@`.
pub(super) fn is_in_category(declaration: &Declaration, category: &str) -> bool {
    declaration.flags.groups().any(|group| group[1..] == *category)
}

impl Selector {
    /// A selector that allows nothing.
    pub(super) fn new(version: Version) -> Selector {
        Selector { version, ..Selector::default() }
    }

    /// All commands of the selector's version, each followed by its subcommands.
    pub(super) fn all_commands(&self) -> impl Iterator<Item = &'static Declaration> + use<> {
        CommandTable::of(self.version).rows()
    }

    /// Whether the selector allows everything.
    pub(super) fn allows_all(&self) -> bool {
        self.has_all_commands
            && self.has_all_keys
            && self.has_all_channels
            && matches!(self.databases, Databases::All)
    }

    /// Whether the selector allows reading every key.
    pub(super) fn reads_all_keys(&self) -> bool {
        self.has_all_keys || self.keys.iter().any(|(pattern, access)| access.reads && **pattern == *b"*")
    }

    /// Applies one rule, such as `+get` or `~key:*`.
    pub(super) fn apply(&mut self, rule: &[u8]) -> Result<(), RuleError> {
        let is = |words: &[&str]| words.iter().any(|word| rule.eq_ignore_ascii_case(word.as_bytes()));
        match rule {
            _ if is(&["allkeys", "~*"]) => (self.has_all_keys, self.keys) = (true, Vec::new()),
            _ if is(&["resetkeys"]) => (self.has_all_keys, self.keys) = (false, Vec::new()),
            _ if is(&["allchannels", "&*"]) => (self.has_all_channels, self.channels) = (true, Vec::new()),
            _ if is(&["resetchannels"]) => (self.has_all_channels, self.channels) = (false, Vec::new()),
            _ if is(&["allcommands", "+@all"]) => self.set_all_commands(true),
            _ if is(&["nocommands", "-@all"]) => self.set_all_commands(false),
            [b'~', pattern @ ..] => self.add_keys(pattern, Access::ALL)?,
            [b'%', rest @ ..] => {
                let (access, pattern) = parse_access_and_pattern(rest)?;
                self.add_keys(pattern, access)?;
            }
            [b'&', _, ..] if self.has_all_channels => return Err(RuleError::ChannelsBehindAll),
            [b'&', pattern @ ..] => {
                if !self.channels.iter().any(|known| **known == *pattern) {
                    self.channels.push(pattern.into());
                }
            }
            [sign @ (b'+' | b'-'), name @ ..] => {
                match name.strip_prefix(b"@") {
                    Some(category) => self.set_category(category, *sign == b'+')?,
                    None => self.set_command_by_name(name, *sign == b'+')?,
                }
                self.remember_rule(rule);
            }
            _ if self.version.has(Change::AclHasDatabases) => self.databases = Databases::parse(rule)?,
            _ => return Err(RuleError::Syntax),
        }
        Ok(())
    }

    /// Appends a command rule to `given_rules`, and drops earlier rules for the same name or its subcommands.
    fn remember_rule(&mut self, rule: &[u8]) {
        let rule = String::from_utf8_lossy(rule).to_ascii_lowercase();
        let is_overridden = |earlier: &str| {
            earlier[1..].strip_prefix(&rule[1..]).is_some_and(|rest| rest.is_empty() || rest.starts_with('|'))
        };
        self.given_rules.retain(|earlier| !is_overridden(earlier));
        self.given_rules.push(rule);
    }

    fn add_keys(&mut self, pattern: &[u8], access: Access) -> Result<(), RuleError> {
        if self.has_all_keys {
            return Err(RuleError::KeysBehindAll);
        }
        match self.keys.iter_mut().find(|(known, _)| **known == *pattern) {
            Some((_, known)) => {
                *known = Access { reads: known.reads | access.reads, writes: known.writes | access.writes };
            }
            None => self.keys.push((pattern.into(), access)),
        }
        Ok(())
    }

    fn set_all_commands(&mut self, is_allowed: bool) {
        (self.has_all_commands, self.allows_future) = (is_allowed, is_allowed);
        self.first_words.clear();
        self.given_rules.clear();
        self.commands.clear();
    }

    fn set_category(&mut self, category: &[u8], is_allowed: bool) -> Result<(), RuleError> {
        let category = std::str::from_utf8(category).map_err(|_| RuleError::Unknown)?.to_ascii_lowercase();
        if !Flags::all_groups().any(|group| group[1..] == *category) {
            return Err(RuleError::Unknown);
        }
        for command in self.all_commands().filter(|command| is_in_category(command, &category)) {
            self.set_command(command, is_allowed);
        }
        Ok(())
    }

    /// Allows or denies a command together with all its subcommands.
    pub(super) fn set_command(&mut self, command: &'static Declaration, is_allowed: bool) {
        for command in command.with_subcommands() {
            self.first_words.remove(command.name);
            match (is_allowed, self.has_all_commands) {
                (true, true) => {}
                (true, false) => _ = self.commands.insert(command.name),
                (false, is_all) => {
                    if is_all {
                        self.commands.extend(self.all_commands().map(|command| command.name));
                        self.has_all_commands = false;
                    }
                    self.commands.remove(command.name);
                }
            }
        }
    }

    /// Allows or denies a command by name: `get`, a subcommand such as `config|get`, or a first argument such as
    /// `select|0`.
    fn set_command_by_name(&mut self, name: &[u8], is_allowed: bool) -> Result<(), RuleError> {
        let mut parts = name.split(|byte| *byte == b'|');
        let Some(command) = parts.next().and_then(|name| CommandTable::of(self.version).find(name)) else {
            // Another release of this version has the command. The node cannot run it, so its rule changes nothing.
            let exists = Releases::of(self.version).iter().any(|release| release.has_command(name));
            return if exists { Ok(()) } else { Err(RuleError::Unknown) };
        };
        let second = parts.next();
        let more = parts.next();
        let command = match second {
            None => command,
            Some(_) if more.is_some() && is_allowed => return Err(RuleError::FirstWordOfSubcommand),
            Some(second) if !command.subcommands.is_empty() && more.is_none() => {
                command.find_subcommand(second).ok_or(RuleError::Unknown)?
            }
            Some(b"") if is_allowed => return Err(RuleError::Syntax),
            Some(word) if is_allowed => {
                let known = self.first_words.entry(command.name).or_default();
                if !known.iter().any(|known| known.eq_ignore_ascii_case(word)) {
                    known.push(word.to_vec());
                }
                return Ok(());
            }
            Some(_) => return Err(RuleError::Unknown),
        };
        self.set_command(command, is_allowed);
        Ok(())
    }

    /// Whether the selector allows this command with any arguments.
    pub(super) fn allows_name(&self, name: &str) -> bool {
        self.has_all_commands || self.commands.contains(name)
    }

    /// Checks a command with its keys and channels; returns the reason if it is denied.
    pub(super) fn denial(
        &self,
        selection: Selection,
        declaration: &Declaration,
        command: &Command,
    ) -> Option<Denial> {
        if let Some(object) = self.databases.find_denied(selection, declaration, command) {
            return Some(Denial::new(DenialReason::Database, object, 0));
        }
        if !self.allows_command(declaration, command) {
            return Some(Denial::new(DenialReason::Command, declaration.name.as_bytes(), 0));
        }
        self.denied_key(declaration, command).or_else(|| self.denied_channel(declaration, command))
    }

    fn allows_command(&self, declaration: &Declaration, command: &Command) -> bool {
        let has_first_word = || {
            let allowed = self.first_words.get(declaration.name).into_iter().flatten();
            command.word(1).is_some_and(|word| allowed.clone().any(|known| known.eq_ignore_ascii_case(word)))
        };
        self.allows_name(declaration.name) || declaration.flags.any(Flags::NO_AUTH) || has_first_word()
    }

    fn denied_key(&self, declaration: &Declaration, command: &Command) -> Option<Denial> {
        if self.has_all_keys {
            return None;
        }
        let keys = declaration.keys.with_key_flags(command).into_iter().enumerate();
        let mut denied =
            keys.filter(|(_, (_, uses))| !uses.contains("not_key")).filter(|(_, (key, uses))| {
                let needed = needed_access(resolve_variable_flags(uses, command, self.version));
                !self.keys.iter().any(|(pattern, access)| access.covers(needed) && matches(pattern, key))
            });
        let (place, (key, _)) = denied.next()?;
        Some(Denial::new(DenialReason::Key, key, place))
    }

    fn denied_channel(&self, declaration: &Declaration, command: &Command) -> Option<Denial> {
        if self.has_all_channels {
            return None;
        }
        let (count, is_pattern) = match declaration.name {
            "publish" | "spublish" => (1, false),
            "subscribe" | "ssubscribe" => (usize::MAX, false),
            "psubscribe" => (usize::MAX, true),
            _ => return None,
        };
        let mut channels = command.words().skip(1).take(count).enumerate();
        let (place, channel) = channels.find(|(_, channel)| !self.allows_channel(channel, is_pattern))?;
        Some(Denial::new(DenialReason::Channel, channel, place))
    }

    /// Whether a channel is allowed. A PSUBSCRIBE pattern must equal an allowed pattern literally.
    pub(super) fn allows_channel(&self, channel: &[u8], is_pattern: bool) -> bool {
        let allows =
            |pattern: &Bytes| if is_pattern { **pattern == *channel } else { matches(pattern, channel) };
        self.has_all_channels || self.channels.iter().any(allows)
    }

    /// The allowed key patterns, formatted as ACL rules.
    pub(super) fn key_rules(&self) -> Vec<String> {
        let rule = |(pattern, access): &(Bytes, Access)| {
            let sign = match access {
                Access { reads: true, writes: false } => "%R~",
                Access { reads: false, writes: true } => "%W~",
                _ => "~",
            };
            format!("{sign}{}", String::from_utf8_lossy(pattern))
        };
        if self.has_all_keys { vec!["~*".to_owned()] } else { self.keys.iter().map(rule).collect() }
    }

    /// The allowed channel patterns, formatted as ACL rules.
    pub(super) fn channel_rules(&self) -> Vec<String> {
        let rule = |pattern: &Bytes| format!("&{}", String::from_utf8_lossy(pattern));
        if self.has_all_channels { vec!["&*".to_owned()] } else { self.channels.iter().map(rule).collect() }
    }
}

/// Parses the rest of a rule such as `%RW~pattern`. As in Redis, a missing pattern counts as empty.
fn parse_access_and_pattern(rest: &[u8]) -> Result<(Access, &[u8]), RuleError> {
    let mut access = Access { reads: false, writes: false };
    for (index, letter) in rest.iter().enumerate() {
        match letter.to_ascii_uppercase() {
            b'R' if !access.reads => access.reads = true,
            b'W' if !access.writes => access.writes = true,
            b'~' if access.reads || access.writes => return Ok((access, &rest[index + 1..])),
            _ => return Err(RuleError::Syntax),
        }
    }
    Ok((access, &[]))
}
