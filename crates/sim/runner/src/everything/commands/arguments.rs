//! Draws one command from its grammar. The name and the type of a parameter choose its values from a few, so that
//! commands meet each other's keys, fields and IDs.

use rcsim_world::WallClock;

use super::keys::{Key, Kind};
use super::menu::Menu;
use super::table::{Parameter, Syntax};
use crate::everything::busy_slots::BusySlots;
use crate::everything::dice::Dice;

/// The numbers at which a representation changes.
const BOUNDARIES: &str = "127 128 -129 32768 2147483647 2147483648 -2147483649 4294967296 9007199254740993 \
    9223372036854775807 -9223372036854775808";
const SMALL: &str = "0 1 1 1 2 2 3 5 -1 -1 -2 10 100";
const FRACTIONS: &str = "0 1 2 3 -1 1.5 0.1 -0 1e17 1e308 inf -inf";
/// Elements, fields and values. Those of [`Key::fill`] are among them.
const ELEMENTS: &str = "1 1 2 2 3 m1 m1 m2 m2 m3 a 0 -1 1.5 ";
const STREAM_IDS: &str = "0 1 1 2 2 3 4 5 7 2-1 100";

/// The script that executes its arguments as a command.
pub(super) const SCRIPT: &str = "return redis.pcall(unpack(ARGV))";
/// Its SHA-1.
const SCRIPT_SHA: &str = "b72d50ecdcafd5e07f3fca2060a111de46c547f9";
/// Further scripts that do so.
const SCRIPTS: [&str; 7] = [
    SCRIPT,
    "redis.pcall(unpack(ARGV)) return redis.call(unpack(ARGV))",
    "redis.setresp(3) return redis.pcall(unpack(ARGV))",
    "redis.call(unpack(ARGV)) error(1)",
    "#!lua\nreturn redis.call(unpack(ARGV))",
    "#!lua flags=no-writes,allow-stale\nreturn redis.call(unpack(ARGV))",
    "#!lua flags=allow-oom,allow-cross-slot-keys\nreturn redis.call(unpack(ARGV))",
];
/// A library whose functions do the same.
pub(super) const LIBRARY: &str = "#!lua name=library\nlocal function f(k,a) return redis.pcall(unpack(a)) end \
    redis.register_function(\"write\",f) \
    redis.register_function{function_name=\"read\",callback=f,flags={\"no-writes\"}}";

/// Writes the commands of one scenario.
pub(super) struct Writer<'a, 'd> {
    pub(super) dice: &'a mut Dice<'d>,
    pub(super) menu: Menu<'a>,
    pub(super) busy: BusySlots,
    pub(super) has_databases: bool,
    /// The key that the next commands prefer. All their keys are in its slot, with rare exceptions.
    pub(super) focus: Key,
    /// An estimate of the time at which they are sent, in ms.
    pub(super) now_ms: u64,
    /// Whether they may block without a timeout.
    pub(super) may_block: bool,
}

/// A command under construction.
struct Draft<'a> {
    command: &'a Syntax,
    words: Vec<String>,
    keys: Vec<String>,
    /// The length of each of its lists, so that they agree with each other and with a count such as `numkeys`.
    repeats: u64,
}

impl<'a, 'd> Writer<'a, 'd> {
    pub(super) fn new(menu: Menu<'a>, busy: BusySlots, has_databases: bool, dice: &'a mut Dice<'d>) -> Self {
        let focus = Key { slot: 0, kind: menu.kinds[0], number: 1 };
        Writer { dice, menu, busy, has_databases, focus, now_ms: 0, may_block: false }
    }

    /// The command as a line of a session.
    pub(super) fn line(&mut self, command: &Syntax) -> String {
        line_of(&self.draft(command).words)
    }

    /// One of these values, which have spaces between them.
    pub(super) fn one_of(&mut self, values: &str) -> String {
        self.dice.pick(&Vec::from_iter(values.split(' '))).to_owned()
    }

    fn draft<'c>(&mut self, command: &'c Syntax) -> Draft<'c> {
        let words = command.name.split('|').map(str::to_ascii_uppercase).collect();
        let mut draft =
            Draft { command, words, keys: Vec::new(), repeats: self.dice.pick(&[1, 1, 1, 2, 2, 3]) };
        if self.menu.needs_single_field(command) {
            draft.repeats = 1;
        }
        match &command.parameters[..] {
            [code, count, ..] if command.group == "scripting" && count.name == "numkeys" => {
                self.add(code, &mut draft);
                let inner = self.menu.for_kind(self.focus.kind, self.dice);
                let inner = if self.dice.one_in(6) { self.menu.any(self.dice) } else { inner };
                let Draft { words, keys, .. } = self.draft(inner);
                draft.words.extend([keys.len().to_string()].into_iter().chain(keys).chain(words));
            }
            parameters => parameters.iter().for_each(|parameter| self.add(parameter, &mut draft)),
        }
        if command.is_in("flushall flushdb") && self.menu.steering.avoids("uncounted-flush") {
            draft.words.truncate(1);
            draft.words.push("ASYNC".to_owned());
        }
        if self.menu.avoids_flushall && command.is_in("flushall") {
            "FLUSHDB".clone_into(&mut draft.words[0]);
        }
        if self.menu.leaves_out(&draft.words) {
            draft.words = vec!["PING".to_owned()];
        }
        draft
    }

    fn add(&mut self, parameter: &Parameter, draft: &mut Draft<'_>) {
        let is_wanted = self.may_block && parameter.token.as_deref() == Some("BLOCK");
        if parameter.has("optional") && !is_wanted && !self.dice.one_in(3) {
            return;
        }
        let start = draft.words.len();
        let keys = draft.keys.len();
        self.add_values(parameter, draft);
        // Many commands accept an option twice, and must then still be propagated correctly.
        let is_option = parameter.has("optional") && parameter.kind == "oneof" && draft.keys.len() == keys;
        if is_option && self.dice.one_in(8) {
            draft.words.extend_from_within(start..);
        }
    }

    fn add_values(&mut self, parameter: &Parameter, draft: &mut Draft<'_>) {
        for round in 0..if parameter.has("multiple") { draft.repeats } else { 1 } {
            if round == 0 || parameter.has("multiple_token") {
                draft.words.extend(parameter.token.clone());
            }
            match parameter.kind.as_str() {
                "pure-token" => {}
                "block" => parameter.parts.iter().for_each(|part| self.add(part, draft)),
                "oneof" if !parameter.parts.is_empty() => {
                    let index = self.dice.between(0, parameter.parts.len() as u64 - 1);
                    self.add(&parameter.parts[index as usize], draft);
                }
                "key" => {
                    let key = self.key(draft).name(self.busy);
                    draft.keys.push(key.clone());
                    draft.words.push(key);
                }
                _ => {
                    let value = self.value(parameter, draft);
                    draft.words.push(value);
                }
            }
        }
    }

    fn key(&mut self, draft: &Draft<'_>) -> Key {
        let mut key =
            Key { kind: Kind::of_group(&draft.command.group).unwrap_or(self.focus.kind), ..self.focus };
        if !draft.keys.is_empty() {
            key.number = self.dice.between(1, 2);
        }
        match self.dice.between(0, 39) {
            0 => key.slot = 1 - key.slot,
            1 => key.kind = self.dice.pick(&self.menu.kinds),
            // Sorted sets take plain sets as inputs.
            2..=5 if key.kind == Kind::SortedSet && !draft.keys.is_empty() => key.kind = Kind::Set,
            _ => {}
        }
        key
    }

    fn value(&mut self, parameter: &Parameter, draft: &Draft<'_>) -> String {
        let name = parameter.name.as_str();
        match parameter.kind.as_str() {
            _ if name.starts_with("unix-time") => self.moment(name.ends_with("milliseconds")),
            _ if name == "timeout" || parameter.token.as_deref() == Some("BLOCK") => {
                self.timeout(parameter, draft)
            }
            "integer" => self.integer(name, draft),
            "double" if ["longitude", "latitude"].contains(&name) => self.one_of("1 2 3 2.5 85"),
            "double" if draft.command.group == "geo" => self.one_of("0 1 200 100000"),
            "double" => self.one_of(FRACTIONS),
            "pattern" if draft.command.name.starts_with("sort") => {
                let pattern = self.one_of("string* hash*->1");
                self.dice.pick(&[
                    "nosort".to_owned(),
                    "#".to_owned(),
                    self.busy.key(self.focus.slot, pattern),
                ])
            }
            "pattern" => self.one_of("* * *1 m* [a-z]?"),
            _ if draft.command.group == "stream" => self.stream_text(name, draft),
            _ => self.text(name, draft),
        }
    }

    /// A Unix time: mostly soon, sometimes in the past.
    fn moment(&mut self, is_in_ms: bool) -> String {
        let soon_ms = WallClock::START_MS.unsigned_abs() + self.now_ms + self.dice.on_log_scale(1, 60_000);
        let at_ms = self.dice.pick(&[soon_ms, soon_ms, soon_ms, soon_ms - 60_000, 1000]);
        if is_in_ms { at_ms } else { at_ms / 1000 }.to_string()
    }

    /// Only a client that waits for a key waits for ever. Other waits end within two seconds.
    fn timeout(&mut self, parameter: &Parameter, draft: &Draft<'_>) -> String {
        let is_for_key = Kind::of_group(&draft.command.group).is_some();
        let timeout_ms = match (self.may_block, is_for_key) {
            (true, true) if !self.dice.one_in(4) => return "0".to_owned(),
            // This outlasts the next fsync of `appendfsync everysec`.
            (true, false) if parameter.kind != "double" && self.dice.one_in(2) => 1500,
            (false, true) => self.dice.between(1, 5),
            _ => self.dice.on_log_scale(1, 999),
        };
        if parameter.kind == "double" { format!("0.{timeout_ms:03}") } else { timeout_ms.to_string() }
    }

    fn integer(&mut self, name: &str, draft: &Draft<'_>) -> String {
        match name {
            "numlocal" | "numreplicas" | "bit" => self.one_of("0 1 1 2"),
            _ if name.starts_with("num") => draft.repeats.to_string(),
            "value" if draft.command.name == "setbit" => self.one_of("0 1"),
            _ if name.ends_with("db") || draft.command.name == "select" => {
                self.one_of(if self.has_databases { "0 1" } else { "0 0 1" })
            }
            "protover" => self.one_of("2 3 3"),
            "cursor" => self.one_of("0 0 0 1"),
            "client-id" => self.dice.between(3, 40).to_string(),
            _ if name.ends_with("slot") => self.busy.number(self.focus.slot).to_string(),
            // A large offset makes a huge value, and a large negative count a huge reply.
            "offset" => self.one_of("0 0 1 2 7 8 100 -1 20000"),
            "count" => self.one_of("0 1 1 2 2 3 10 -1 -3 100 1500 3000"),
            _ if self.dice.one_in(12) => self.one_of(BOUNDARIES),
            "seconds" => self.one_of("1 1 2 5 100 0 -1"),
            "milliseconds" | "ttl" => self.dice.on_log_scale(1, 20_000).to_string(),
            _ => self.one_of(SMALL),
        }
    }

    fn stream_text(&mut self, name: &str, draft: &Draft<'_>) -> String {
        match name {
            _ if name.starts_with("group") => self.one_of("g1 g1 g1 g1 g2"),
            _ if name.starts_with("consumer") => self.one_of("c1 c2"),
            "min-idle-time" => self.one_of("0 0 0 1 100"),
            "start" => self.one_of("- - 0 2 (1 +"),
            "end" => self.one_of("+ + 3 (5 -"),
            "id" if draft.command.name == "xreadgroup" => self.one_of("> > > > 0 2"),
            "id" if draft.command.name == "xread" => self.one_of("$ $ 0 3 +"),
            "id" if draft.command.name == "xadd" => self.one_of("6-* 7 8 9-* 100 18446744073709551615-*"),
            _ if name.ends_with("id") || name == "threshold" => self.one_of(STREAM_IDS),
            _ => self.one_of(ELEMENTS),
        }
    }

    fn text(&mut self, name: &str, draft: &Draft<'_>) -> String {
        match name {
            "min" | "max" | "start" | "stop" if draft.command.name.contains("lex") => {
                self.one_of("- + [m1 (m3 [2")
            }
            "min" | "start" => self.one_of("0 0 1 -2 -inf (1 -"),
            "max" | "stop" => self.one_of("-1 -1 2 100 +inf (3 +"),
            // The same name serves as a sharded channel of the slot.
            _ if name.contains("channel") => self.busy.key(self.focus.slot, self.focus.number),
            "prefix" => "{".to_owned(),
            "encoding" => self.one_of("u1 u8 i5 i64 u63"),
            "operation" => self.one_of("AND OR XOR NOT"),
            "type" => self.one_of("string list zset stream"),
            "section" => self.one_of("clients replication keyspace cluster"),
            "cursor" => "0".to_owned(),
            "username" => "default".to_owned(),
            "script" => self.dice.pick(&SCRIPTS).to_owned(),
            "sha1" => SCRIPT_SHA.to_owned(),
            "function" => self.one_of("write write read"),
            "function-code" => LIBRARY.to_owned(),
            "library-name" => "library".to_owned(),
            _ => match self.dice.between(0, 19) {
                0 => self.one_of(BOUNDARIES),
                // Too long for an embedded string and for the compact encodings.
                1 => "x".repeat(70),
                _ => self.one_of(ELEMENTS),
            },
        }
    }
}

/// Joins words, with quotes where a shell needs them. No word has a single quote.
pub(super) fn line_of(words: &[impl AsRef<str>]) -> String {
    let quoted = |word: &str| match word.is_empty() || word.contains([' ', '\n', '"', '#', '\\']) {
        true => format!("'{word}'"),
        false => word.to_owned(),
    };
    Vec::from_iter(words.iter().map(|word| quoted(word.as_ref()))).join(" ")
}
