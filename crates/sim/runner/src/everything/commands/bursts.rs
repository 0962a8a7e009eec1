//! The commands that one connection gets at once.

use super::arguments::{LIBRARY, SCRIPT, Writer, line_of};
use super::keys::{Key, Kind};

/// Commands that change how a connection is served.
const MODES: [&str; 8] = [
    "HELLO 3",
    "HELLO 3",
    "READONLY",
    "READONLY",
    "CLIENT TRACKING ON",
    "CLIENT TRACKING ON BCAST",
    "CLIENT TRACKING ON OPTIN NOLOOP",
    "RESET",
];

/// Copies a key with DUMP and RESTORE, whose payload no grammar can supply. The arguments follow the payload.
const COPY_SCRIPT: &str =
    r#"return redis.call("RESTORE",KEYS[2],ARGV[1],redis.call("DUMP",KEYS[1]),unpack(ARGV,2))"#;

impl Writer<'_, '_> {
    /// Lets the next commands prefer another key, mostly of the first busy slot.
    pub(super) fn refocus(&mut self) {
        let slot = self.dice.pick(&[0, 0, 0, 1]);
        let kind = self.dice.pick(&self.menu.kinds);
        self.focus = Key { slot, kind, number: self.dice.pick(&[1, 1, 2]) };
    }

    /// Loads the script and the functions that other commands call.
    pub(super) fn code() -> Vec<String> {
        vec![line_of(&["SCRIPT", "LOAD", SCRIPT]), line_of(&["FUNCTION", "LOAD", "REPLACE", LIBRARY])]
    }

    /// Commands that leave the connection free, alone or in a transaction.
    pub(super) fn work(&mut self) -> Vec<String> {
        let mut lines = self.mode();
        let is_asking = self.dice.one_in(4);
        let is_transaction = self.dice.one_in(5);
        if is_transaction {
            lines.extend(self.dice.one_in(3).then(|| format!("WATCH {}", self.focus.name(self.busy))));
            lines.extend(is_asking.then(|| "ASKING".to_owned()));
            lines.push("MULTI".to_owned());
        }
        for _ in 0..self.dice.on_log_scale(1, 12) {
            lines.extend((is_asking && !is_transaction).then(|| "ASKING".to_owned()));
            lines.push(self.any_line(is_transaction));
        }
        // Otherwise the transaction stays open until a later burst ends it, while the node may change.
        if self.dice.one_in(5) != is_transaction {
            lines.push("EXEC".to_owned());
        }
        lines
    }

    /// A command that may occupy the connection for ever, often on an empty key, and some that wait behind it.
    pub(super) fn wait(&mut self) -> Vec<String> {
        let mut lines = self.mode();
        let Some(command) = self.menu.occupying(self.dice) else { return self.work() };
        self.focus.kind = Kind::of_group(&command.group).unwrap_or(self.focus.kind);
        let key = self.focus.name(self.busy);
        match self.dice.between(0, 3) {
            // Without a write of its own, it has nothing to wait for.
            0..=2 if command.is_in("wait waitaof") => {
                lines.extend(self.focus.fill(self.busy, false, self.dice))
            }
            0 | 1 if command.group == "stream" => lines.push(format!("XGROUP SETID {key} g1 $")),
            0 | 1 if command.has("write") => lines.push(format!("DEL {key}")),
            0 | 1 => lines.push(self.key_line()),
            2 => lines.push(self.dice.pick(&["ASKING", "READONLY"]).to_owned()),
            _ => {}
        }
        self.may_block = true;
        lines.push(self.line(command));
        self.may_block = false;
        lines.extend((0..self.dice.pick(&[0, 0, 1, 2])).map(|_| self.key_line()));
        lines
    }

    /// A command that disturbs the node or deletes its keys, sometimes between two writes of a transaction.
    pub(super) fn disturbance(&mut self) -> Vec<String> {
        let Some(command) = self.menu.drastic(self.dice) else { return self.work() };
        let line = self.line(command);
        match self.dice.one_in(4) {
            true => vec!["MULTI".to_owned(), self.key_line(), line, self.key_line(), "EXEC".to_owned()],
            false => vec![line],
        }
    }

    /// SHUTDOWN, if the server has it.
    pub(super) fn shutdown(&mut self) -> Vec<String> {
        Vec::from_iter(self.menu.shutdown.map(|command| self.line(command)))
    }

    /// A command for the preferred key.
    pub(super) fn key_line(&mut self) -> String {
        let command = self.menu.for_kind(self.focus.kind, self.dice);
        self.line(command)
    }

    fn any_line(&mut self, is_in_transaction: bool) -> String {
        let command = match self.dice.between(0, 39) {
            0 => return self.copy(),
            // Nothing blocks in a transaction. But after CLIENT REPLY, its reply is rightly too short.
            1 | 2 if is_in_transaction => {
                self.menu.occupying(self.dice).filter(|it| it.name != "client|reply")
            }
            1..=15 => Some(self.menu.any(self.dice)),
            _ => None,
        };
        match command {
            Some(command) => self.line(command),
            None => self.key_line(),
        }
    }

    fn copy(&mut self) -> String {
        let [from, to] =
            [self.focus, Key { number: self.dice.between(1, 2), ..self.focus }].map(|it| it.name(self.busy));
        let options =
            self.dice.pick(&["0 REPLACE", "0", "20 REPLACE", "5000 REPLACE IDLETIME 9", "1 REPLACE ABSTTL"]);
        format!("EVAL '{COPY_SCRIPT}' 2 {from} {to} {options}")
    }

    fn mode(&mut self) -> Vec<String> {
        let mut lines = Vec::from_iter(self.dice.one_in(3).then(|| self.dice.pick(&MODES).to_owned()));
        lines.extend(
            (self.has_databases && self.dice.one_in(3)).then(|| format!("SELECT {}", self.one_of("0 1"))),
        );
        lines
    }
}
