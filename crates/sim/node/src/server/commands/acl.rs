//! The subcommands of ACL.
//!
//! Users come from redis.conf, where CONFIG REWRITE keeps them, or from the ACL file (`aclfile`), which only ACL SAVE
//! writes. Rules: CM-36. Texts were compared with a running 7.0.15.

use rcsim_protocol::{Change, Command, Reply, Version};

use crate::command_table::{CommandTable, find};
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::disk::DiskJob;
use crate::data::keyspace::Bytes;
use crate::input::ConnectionId;
use crate::server::acl::file::atomic_replace_steps;
use crate::server::acl::{DEFAULT, categories, commands_in};
use crate::server::clients::{Session, SubscriptionKind};
use crate::server::{LowerParts, Server};
use crate::text::arguments::{
    ReplyResult, argument_for_error, required_integer, subcommand_syntax_error, text, word, wrong_arity,
};

pub(crate) const HELP: &[&str] = &[
    "ACL <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CAT [<category>]",
    "    The names of the categories or, given one, the commands in it.",
    "DELUSER <username> [<username> ...]",
    "    Removes these users and closes their connections.",
    "DRYRUN <username> <command> [<arg> ...]",
    "    Checks a command line against this user's permissions. Nothing is run.",
    "GETUSER <username>",
    "    Flags, password hashes, commands, keys, channels and selectors of one user.",
    "GENPASS [<bits>]",
    "    Random hexadecimal digits for use as a password: <bits> bits, by default 256.",
    "LIST",
    "    Every user as one line of rules, as an ACL file has it.",
    "LOAD",
    "    Replaces all users with those in `aclfile`.",
    "LOG [<count> | RESET]",
    "    Recent denials and failed logins, newest first. RESET forgets them.",
    "SAVE",
    "    Writes all users to `aclfile`.",
    "SETUSER <username> <attribute> [<attribute> ...]",
    "    Applies these rules in order to a user, who is added first if unknown.",
    "USERS",
    "    Just the names of the users.",
    "WHOAMI",
    "    The user as whom this connection is logged in.",
];

fn no_acl_file_error(version: Version) -> Reply {
    let text = "This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER \
         command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store \
         users in the Redis configuration.";
    Reply::err(if version.has(Change::TextsSayValkey) { text.replace("Redis ", "") } else { text.to_owned() })
}

impl Server {
    pub(crate) fn acl_cat(&self, command: &Command) -> ReplyResult {
        let names: Vec<&str> = match command.len() {
            2 => categories().collect(),
            3 => {
                let category = text(command, 2).to_ascii_lowercase();
                if !categories().any(|known| known == category) {
                    let unknown = argument_for_error(command, 2);
                    return Err(Reply::err(format_args!("Unknown category '{unknown}'")));
                }
                commands_in(&category, self.version()).collect()
            }
            _ => return Err(subcommand_syntax_error(command, "ACL")),
        };
        Ok(Reply::Array(names.into_iter().map(Reply::bulk).collect()))
    }

    /// ACL SAVE: blocks the process until the file is written; [`Server::finish_acl_save`] sends the reply.
    pub(crate) fn acl_save(
        &mut self,
        connection: ConnectionId,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        if self.settings.aclfile.is_empty() {
            return Some(no_acl_file_error(self.version()));
        }
        let steps = atomic_replace_steps(&self.settings.aclfile, &self.acl.file_text());
        self.wait_for_file(connection);
        data.send_blocking_disk_request(DiskJob::Users, steps, cx);
        None
    }

    pub(crate) fn acl_dryrun(&self, command: &Command, data: &Data) -> ReplyResult {
        let user = word(command, 2);
        if !self.acl.has(user) {
            return Err(Reply::err(format_args!("User '{}' not found", argument_for_error(command, 2))));
        }
        let inner = Command::new(command.words().skip(3));
        let unknown = || Reply::err(format_args!("Command '{}' not found", argument_for_error(command, 3)));
        let declaration = CommandTable::of(self.version()).look_up_name(&inner).map_err(|_| unknown())?;
        if !find::satisfies_arity(declaration.arity, inner.len()) {
            return Err(wrong_arity(declaration.name));
        }
        let denial = self.acl.denial(user, self.selection(data.keyspace().id()), declaration, &inner);
        Ok(denial.map_or_else(Reply::ok, |denial| Reply::bulk(denial.dry_run_text())))
    }

    /// ACL GENPASS: hexadecimal digits from the node's deterministic random numbers.
    pub(crate) fn acl_genpass(&self, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
        let bits = match command.len() {
            2 => 256,
            3 => required_integer(command, 2)?,
            _ => return Err(subcommand_syntax_error(command, "ACL")),
        };
        if !(1..=4096).contains(&bits) {
            return Err(Reply::err(
                "ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096",
            ));
        }
        let digits = (bits as usize).div_ceil(4);
        let mut password: String =
            (0..digits.div_ceil(16)).map(|_| format!("{:016x}", cx.chance.bits())).collect();
        password.truncate(digits);
        Ok(Reply::bulk(password))
    }

    pub(crate) fn acl_log(&mut self, command: &Command, clock: Clock) -> ReplyResult {
        const SHOWN: i64 = 10;
        let count = match command.len() {
            2 => SHOWN,
            3 if command.is(2, "reset") => {
                self.acl.log.clear();
                return Ok(Reply::ok());
            }
            3 => required_integer(command, 2)?,
            _ => return Err(subcommand_syntax_error(command, "ACL")),
        };
        Ok(self.acl.log.show(usize::try_from(count).unwrap_or(0), clock.cached_ms, self.version()))
    }

    pub(crate) fn acl_getuser(&self, command: &Command) -> Reply {
        self.acl.show(word(command, 2)).unwrap_or(Reply::Null)
    }

    pub(crate) fn acl_list(&self) -> Reply {
        Reply::Array(self.acl.lines().into_iter().map(|line| Reply::bulk(format!("user {line}"))).collect())
    }

    pub(crate) fn acl_users(&self) -> Reply {
        Reply::Array(self.acl.names().map(Reply::bulk).collect())
    }

    pub(crate) fn acl_whoami(&self, connection: ConnectionId) -> Option<Reply> {
        self.clients.session(connection).map(|session| Reply::bulk(session.user()))
    }

    pub(crate) fn acl_setuser(
        &mut self,
        command: &Command,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        let name = word(command, 2);
        if name.iter().any(|byte| byte.is_ascii_whitespace() || *byte == 0) {
            return Err(Reply::err("Usernames can't contain spaces or null characters"));
        }
        let rules: Vec<Vec<u8>> = command.words().skip(3).map(<[u8]>::to_vec).collect();
        self.acl.set_user(name, &rules, &self.settings).map_err(Reply::err)?;
        self.drop_forbidden_subscribers(name, parts, cx);
        Ok(Reply::ok())
    }

    /// Disconnects a user's clients that are subscribed to a channel which the user may no longer access.
    fn drop_forbidden_subscribers(&mut self, user: &[u8], parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        let kinds = [
            (SubscriptionKind::Channel, false),
            (SubscriptionKind::Pattern, true),
            (SubscriptionKind::Shard, false),
        ];
        let is_forbidden = |session: &Session| {
            kinds.iter().any(|(kind, is_pattern)| {
                let mut names = session.subscribed.to(*kind).iter();
                names.any(|name| !self.acl.may_subscribe(user, name, *is_pattern))
            })
        };
        let sessions = self.clients.sessions();
        let dropped = sessions.filter(|(_, session)| session.user() == user && is_forbidden(session));
        for connection in dropped.map(|(connection, _)| connection).collect::<Vec<_>>() {
            self.drop_client(connection, parts, cx);
        }
    }

    /// ACL DELUSER: also disconnects the users' clients; the calling client gets its reply first.
    pub(crate) fn acl_deluser(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        let names: Vec<Bytes> = command.words().skip(2).map(Bytes::from).collect();
        if names.iter().any(|name| **name == *DEFAULT) {
            return Some(Reply::err("The 'default' user cannot be removed"));
        }
        let mut removed = 0;
        for name in names {
            if !self.acl.remove(&name) {
                continue;
            }
            removed += 1;
            self.drop_clients_of_users(|user| user == &*name, connection, parts, cx);
        }
        Some(Reply::Integer(removed))
    }

    /// Disconnects the clients whose user name matches. The calling client is closed only after its reply.
    fn drop_clients_of_users(
        &mut self,
        is_meant: impl Fn(&[u8]) -> bool,
        connection: ConnectionId,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let sessions = self.clients.sessions().filter(|(_, session)| is_meant(session.user()));
        for other in sessions.map(|(other, _)| other).collect::<Vec<_>>() {
            match self.clients.session_mut(other) {
                Some(session) if other == connection => session.is_closing = true,
                _ => self.drop_client(other, parts, cx),
            }
        }
    }

    /// ACL LOAD: replaces all users by those in the ACL file, and disconnects all clients except those of `default`.
    pub(crate) fn acl_load(
        &mut self,
        connection: ConnectionId,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        if self.settings.aclfile.is_empty() {
            return Some(no_acl_file_error(self.version()));
        }
        if let Err(errors) = self.acl.load_file(&self.acl_file, &self.settings) {
            return Some(Reply::err(errors));
        }
        self.drop_clients_of_users(|user| user != DEFAULT, connection, parts, cx);
        Some(Reply::ok())
    }

    /// Replies to the client of ACL SAVE once the disk write has succeeded or failed.
    pub(crate) fn finish_acl_save(
        &mut self,
        is_saved: bool,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if is_saved {
            self.acl_file = self.acl.file_text().into_bytes();
        }
        let failed =
            "There was an error trying to save the ACLs. Please check the server logs for more information";
        self.answer_file_saver(if is_saved { Reply::ok() } else { Reply::err(failed) }, parts, cx);
    }
}
