//! Access control lists (ACL): the users and their permissions.
//!
//! | file | what is in it |
//! |---|---|
//! | `user` | passwords, and the rules about a user |
//! | `selector` | which commands, keys and channels are allowed |
//! | `databases` | the databases that a selector allows |
//! | `command_rules` | allowed commands as the rules that ACL LIST shows |
//! | `denial`, `rule_error` | why a command, or a rule, is refused |
//! | `file` | the file of users |
//! | `log` | what was refused |
//!
//! Users are not replicated: each node has its own. Rules: CM-36.

mod command_rules;
mod databases;
pub(crate) mod denial;
pub(crate) mod file;
pub(crate) mod log;
mod rule_error;
mod selector;
mod user;

use litemap::LiteMap;
use rcsim_protocol::settings::PubsubDefault;
use rcsim_protocol::{Change, Command, Reply, Settings, Version};

use crate::command_table::flags::Flags;
use crate::command_table::{CommandTable, Declaration};
use crate::data::keyspace::Bytes;
use crate::text::arguments::shown;
pub(crate) use databases::Selection;
use denial::Denial;
use log::AclLog;
use selector::{Selector, is_in_category};
use user::User;

/// The user that new connections start as.
pub(crate) const DEFAULT: &[u8] = b"default";

/// All users.
#[derive(Clone, Debug)]
pub(crate) struct Acl {
    users: LiteMap<Bytes, User>,
    /// Whether `default` is the only user and may do everything, so that permission checks can be skipped.
    is_open: bool,
    /// The server version, which decides the command names that rules may use.
    version: Version,
    pub(crate) log: AclLog,
}

impl Acl {
    /// Creates the users from `requirepass` and the `user` lines of the settings.
    ///
    /// # Errors
    /// The invalid `user` line, and the reason.
    pub(crate) fn new(settings: &Settings, version: Version) -> Result<Acl, String> {
        let mut acl = Acl { users: LiteMap::new(), is_open: true, version, log: AclLog::default() };
        acl.users.insert(DEFAULT.into(), User::default_user(&settings.requirepass, version));
        for line in &settings.user.0 {
            let mut words = line.split_ascii_whitespace();
            let name = words.next().unwrap_or_default();
            let rules: Vec<Vec<u8>> = words.map(|word| word.as_bytes().to_vec()).collect();
            let error = |why: String| format!("user {name}: {why}");
            if name.as_bytes() == DEFAULT {
                acl.set_user(DEFAULT, &[b"reset".to_vec()], settings).map_err(error)?;
            } else if acl.users.contains_key(name.as_bytes()) {
                return Err(error("a user can only be defined once".to_owned()));
            }
            acl.set_user(name.as_bytes(), &rules, settings).map_err(error)?;
        }
        Ok(acl)
    }

    /// Replaces all users by those of an ACL file.
    ///
    /// # Errors
    /// All errors in the file; the users then stay unchanged.
    pub(crate) fn load_file(&mut self, text: &[u8], settings: &Settings) -> Result<(), String> {
        self.users = file::read(text, &settings.aclfile, settings, self.version)?;
        self.refresh_is_open();
        Ok(())
    }

    fn refresh_is_open(&mut self) {
        self.is_open = self.users.len() == 1 && self.users.values().all(User::may_do_all);
    }

    /// ACL SETUSER: applies all rules, or none of them. Returns the text of the error.
    pub(crate) fn set_user(
        &mut self,
        name: &[u8],
        rules: &[Vec<u8>],
        settings: &Settings,
    ) -> Result<(), String> {
        let allows_all_channels_by_default = allows_all_channels_by_default(settings);
        let rules = join_selectors(rules)?;
        let mut user = self.users.get(name).cloned().unwrap_or_else(|| {
            let mut user = User::new(self.version);
            if allows_all_channels_by_default {
                user.apply(b"allchannels", true, self.version).expect("a rule that there is");
            }
            user
        });
        for rule in &rules {
            user.apply(rule, allows_all_channels_by_default, self.version).map_err(|error| {
                format!("Error in ACL SETUSER modifier '{}': {error}", shown(rule, usize::MAX))
            })?;
        }
        self.users.insert(name.into(), user);
        self.refresh_is_open();
        Ok(())
    }

    /// Applies `requirepass`: sets the only password of the user `default`.
    pub(crate) fn set_default_password(&mut self, password: &str) {
        if let Some(user) = self.users.get_mut(DEFAULT) {
            user.set_only_password(password);
        }
    }

    /// Deletes a user; returns whether it existed.
    pub(crate) fn remove(&mut self, name: &[u8]) -> bool {
        let is_gone = self.users.remove(name).is_some();
        self.refresh_is_open();
        is_gone
    }

    /// Whether a client may run commands without authentication.
    pub(crate) fn needs_no_authentication(&self) -> bool {
        self.users.get(DEFAULT).is_some_and(|user| user.is_on && user.needs_no_password)
    }

    /// Whether the user `default` has `nopass`, even if it is disabled.
    pub(crate) fn has_no_password(&self) -> bool {
        self.users.get(DEFAULT).is_some_and(|user| user.needs_no_password)
    }

    /// Whether a user can log in with this password.
    pub(crate) fn authenticates(&self, name: &[u8], password: &[u8]) -> bool {
        self.users.get(name).is_some_and(|user| user.accepts_password(password))
    }

    /// Why a user may not run a command.
    #[inline]
    pub(crate) fn denial(
        &self,
        name: &[u8],
        selection: Selection,
        declaration: &Declaration,
        command: &Command,
    ) -> Option<Denial> {
        if self.is_open { None } else { self.find_denial(name, selection, declaration, command) }
    }

    fn find_denial(
        &self,
        name: &[u8],
        selection: Selection,
        declaration: &Declaration,
        command: &Command,
    ) -> Option<Denial> {
        let denial = self.users.get(name)?.denial(selection, declaration, command)?;
        Some(Denial { user: self.version.has(Change::AclKeepsRules).then(|| name.into()), ..denial })
    }

    /// Whether a user may run a command that reads keys which it does not name.
    pub(crate) fn may_read_all_keys(
        &self,
        name: &[u8],
        selection: Selection,
        declaration: &Declaration,
        command: &Command,
    ) -> bool {
        self.users.get(name).is_none_or(|user| user.may_read_all_keys(selection, declaration, command))
    }

    /// Whether a user may subscribe to a channel or a channel pattern.
    pub(crate) fn may_subscribe(&self, name: &[u8], channel: &[u8], is_pattern: bool) -> bool {
        self.users.get(name).is_none_or(|user| user.may_subscribe(channel, is_pattern))
    }

    /// The names of all users, in order.
    pub(crate) fn names(&self) -> impl Iterator<Item = &Bytes> {
        self.users.keys()
    }

    /// Whether there is a user with this name.
    pub(crate) fn has(&self, name: &[u8]) -> bool {
        self.users.contains_key(name)
    }

    /// One line per user, with its name and rules, as in ACL LIST.
    pub(crate) fn lines(&self) -> Vec<String> {
        let line =
            |(name, user): (&Bytes, &User)| format!("{} {}", String::from_utf8_lossy(name), user.rules());
        self.users.iter().map(line).collect()
    }

    /// The `user` lines for CONFIG REWRITE; none if `requirepass` or the ACL file already describes all users.
    pub(crate) fn config_lines(&self, settings: &Settings) -> Vec<String> {
        let default = User::default_user(&settings.requirepass, self.version).rules();
        let is_plain = !settings.aclfile.is_empty()
            || self.users.len() == 1 && self.users.values().all(|user| user.rules() == default);
        if is_plain { Vec::new() } else { self.lines() }
    }

    /// The reply of ACL GETUSER.
    pub(crate) fn show(&self, name: &[u8]) -> Option<Reply> {
        let user = self.users.get(name)?;
        let map = |fields: Vec<(&str, Reply)>| {
            Reply::Map(fields.into_iter().map(|(name, value)| (Reply::bulk(name), value)).collect())
        };
        let rules = |selector: &Selector| {
            let mut fields = vec![
                ("commands", Reply::bulk(selector.command_rules())),
                ("keys", Reply::bulk(selector.key_rules().join(" "))),
                ("channels", Reply::bulk(selector.channel_rules().join(" "))),
            ];
            if self.version.has(Change::AclHasDatabases) {
                fields
                    .push(("databases", Reply::bulk(selector.databases.to_string().replace("resetdbs", ""))));
            }
            fields
        };
        let mut fields = vec![
            ("flags", Reply::Set(user.flags().into_iter().map(Reply::bulk).collect())),
            ("passwords", Reply::Array(user.passwords.iter().map(Reply::bulk).collect())),
        ];
        fields.extend(rules(&user.selectors[0]));
        let others = user.selectors[1..].iter().map(|selector| map(rules(selector)));
        fields.push(("selectors", Reply::Array(others.collect())));
        Some(map(fields))
    }

    pub(super) fn assert_bookkeeping(&self) {
        let is_open = self.users.len() == 1 && self.users.values().all(User::may_do_all);
        assert_eq!(self.is_open, is_open, "whether permission checks can be skipped");
    }
}

/// The categories of commands, without their `@`.
pub(crate) fn categories() -> impl Iterator<Item = &'static str> {
    Flags::all_groups().map(|group| &group[1..])
}

/// The names of the commands in a category.
pub(crate) fn commands_in(category: &str, version: Version) -> impl Iterator<Item = &'static str> {
    CommandTable::of(version)
        .rows()
        .filter(move |command| is_in_category(command, category))
        .map(|command| command.name)
}

/// Whether a new user may use all channels.
fn allows_all_channels_by_default(settings: &Settings) -> bool {
    settings.acl_pubsub_default == PubsubDefault::AllChannels
}

/// Joins the arguments of each parenthesised selector into one rule.
fn join_selectors(rules: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, String> {
    let mut merged: Vec<Vec<u8>> = Vec::new();
    let mut open: Option<Vec<u8>> = None;
    for rule in rules {
        let whole = match open.take() {
            Some(begun) => [&begun[..], b" ", rule].concat(),
            None => rule.clone(),
        };
        if whole.starts_with(b"(") && !whole.ends_with(b")") {
            open = Some(whole);
        } else {
            merged.push(whole);
        }
    }
    match open {
        None => Ok(merged),
        Some(begun) => {
            let first = begun.split(|byte| *byte == b' ').next().unwrap_or_default();
            let first = String::from_utf8_lossy(first);
            Err(format!("Unmatched parenthesis in acl selector starting at '{first}'."))
        }
    }
}
