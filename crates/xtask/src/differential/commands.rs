//! Random commands, made from the forms; some are malformed.
//!
//! No reply depends on the speed of the two sides: there are no keys that expire during the comparison, for example.

use clap::ValueEnum;
use rcsim_engine::{Stream, Streams};
use rcsim_protocol::{Command, Version};

use super::coverage::STANDALONE_NOT_SENT;
use super::forms;

/// How many clients there are.
pub(super) const CONNECTIONS: u32 = 3;

const KEYS: &[&str] = &["{t}a", "{t}b", "{t}c", "{t}d", "{t}e"];
const OTHERS: &[&str] = &["{t}a", "{t}b", "x", "foo", "{u}a", "{}{t}", "a{t}", ""];
const VALUES: &[&[u8]] = &[
    b"",
    b"a",
    b"b",
    b"abc",
    b"0",
    b"7",
    b"10",
    b"-5",
    b"9223372036854775807",
    b"-9223372036854775808",
    b"9223372036854775808",
    b"3.14",
    b" 1",
    b"01",
    b"+1",
    b"-0",
    b"two words",
    b"\x00\xff\r\n\t",
    "\u{e4}\u{20ac}".as_bytes(),
    b"0123456789012345678901234567890123456789012345",
    b"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx",
];
const INTEGERS: &[&str] = &[
    "0",
    "1",
    "-1",
    "2",
    "100",
    "-100",
    "4294967296",
    "9223372036854775807",
    "-9223372036854775808",
    "9223372036854775800",
    "16383",
    "16384",
];
const INDEXES: &[&str] = &["0", "1", "2", "3", "5", "-1", "-2", "-4", "100", "-100"];
const SECONDS: &[&str] =
    &["100", "1000", "5000", "-1", "0", "9223372036854775807", "-9223372036854775808", "9223372036854775"];
const MS: &[&str] = &["100000", "1000000", "-1", "0", "9223372036854775807", "-9223372036854775808"];
const AT: &[&str] = &["4102444800", "4202444800", "0", "-1", "9223372036854775807"];
const AT_MS: &[&str] = &["4102444800000", "4202444800000", "0", "-1", "9223372036854775807"];
const PATTERNS: &[&str] = &["*", "{t}*", "{t}[a-c]", "?", "{t}?", "a*", "\\*", "[^a]*", "{t}[", "ch*", ""];
const HASHES: &[&str] = &["{t}h", "{t}i"];
const SETS: &[&str] = &["{t}s", "{t}u", "{t}v"];
const SORTED_SETS: &[&str] = &["{t}y", "{t}z"];
const NAMES: &[&str] = &["{t}w"];
const BITS: &[&str] = &["{t}m", "{t}n"];
const FIELDS: &[&str] = &["a", "b", "c", "d", "ee", ""];
const NUMBERS: &[&str] = &["0", "1", "2", "3", "-7", "70000", "5000000000"];
const SCORES: &[&str] = &["0", "1", "-1", "2.5", "3", "1e5", "inf", "-inf", "0.1", "1e20", "+2", "x"];
const FLOATS: &[&str] = &[
    "0.1",
    "10.5",
    "-2.25",
    "3",
    "1e3",
    "1e-7",
    "123456789.123456789",
    "5.0e20",
    "0.3",
    "inf",
    "nan",
    "1e400",
    "-0.1",
];
const BOUNDS: &[&str] = &["-inf", "+inf", "(0", "0", "1", "(2.5", "2.5", "(inf", "1e5", "x"];
const LEXES: &[&str] = &["-", "+", "[a", "(a", "[c", "(d", "[", "a"];
const PLACES: &[&str] = &["{t}p"];
const LOGS: &[&str] = &["{t}k", "{t}l"];
const LISTS: &[&str] = &["{t}q", "{t}r"];
const THEMES: &[&str] = &["", "", "", "", "", "", "hash", "set", "zset", "list", "stream", "stream"];
const STREAMS: &[&str] = &["{t}x"];
const GROUPS: &[&str] = &["g", "h"];
const CONSUMERS: &[&str] = &["alice", "bob"];
const ENTRIES: &[&str] = &["0", "1", "2", "5-1", "7", "10-0", "20", "30-2", "100", "x"];
const GEO_PLACES: &[&str] = &[
    "13.361389 38.115556",
    "15.087269 37.502669",
    "15 37",
    "-0.1 51.5",
    "179.9 0",
    "-179.9 1",
    "20 84",
    "0 -70",
    "181 0",
    "x 1",
];
const RADII: &[&str] = &["200", "0", "1", "5000", "20000", "190000", "-1", "x"];
const BIT_TYPES: &[&str] = &["u1", "u8", "i8", "i5", "u31", "i64", "u63", "u64", "i0"];
const BIT_OFFSETS: &[&str] = &["0", "1", "7", "8", "13", "40", "#0", "#2", "-1", "5000000000"];
const CHANNELS: &[&str] = &["ch", "cha", "a", ""];
const IDS: &[&str] = &["0123456789012345678901234567890123456789", "abc", "", "?"];
/// What DUMP gives of `10`, `abc`, a list of `a` and 5, and a hundred times `x`; the last two are damaged.
const PAYLOADS: &[&[u8]] = &[
    b"\x00\xc0\n\n\x00n\x9fWE\x0e\xaec\xbb",
    b"\x00\x03abc\n\x00\xd9\xac0=Ar\xa2\xe2",
    b"\x12\x01\x02\x0c\x0c\x00\x00\x00\x02\x00\x81a\x02\x05\x01\xff\n\x00\xec\xe2\xb0M\x82\x81\xb9Q",
    b"\x00\xc3\t@d\x01xx\xe0W\x00\x01xx\n\x00]\xb7\xf6c\xbb\x08b_",
    b"\x00\xc0\n\n\x00n\x9fWE\x0e\xaec\xba",
    b"",
];

/// A topic of later versions. A sequence about it has only its forms, so that the commands often meet the same keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Topic {
    /// Hash fields that expire
    Fields,
    /// Conditional writes and bitmaps
    Strings,
    /// SORT with patterns, ranks and scans
    Collections,
    /// Deletion policies and consumer groups
    Streams,
    /// ACL rules and their denials
    Users,
    /// Clients and logs
    Server,
    /// The several databases of Valkey 9
    Databases,
}

impl Topic {
    fn forms(self) -> &'static str {
        match self {
            Topic::Fields => forms::EXPIRING_FIELDS,
            Topic::Strings => forms::later::STRINGS,
            Topic::Collections => forms::later::COLLECTIONS,
            Topic::Streams => forms::later::STREAMS,
            Topic::Users => forms::later::USERS,
            Topic::Server => forms::later::SERVER,
            Topic::Databases => forms::later::DATABASES,
        }
    }
}

/// The commands of one seed.
pub(super) struct Sequence {
    dice: Stream,
    groups: [Vec<&'static str>; 6],
    /// The greatest id of an entry so far.
    entries: u32,
    /// Whether the last connection only listens to keyspace notifications.
    has_listener: bool,
    /// The connections that may have an open transaction.
    in_multi: [bool; CONNECTIONS as usize],
    version: Version,
}

impl Sequence {
    /// Leaves out the commands that rcsim does not simulate on a standalone server. It also sorts only lists by weights,
    /// because a real server looks up those of a set in the order of its hash table, which `keymiss` events show.
    pub(super) fn leave_cluster_mode(&mut self) {
        let is_left_out = |form: &str| {
            let name = form.split(' ').next().unwrap_or_default();
            let sorts_table = form.starts_with("SORT set BY w") || form.starts_with("SORT zset BY w");
            sorts_table || STANDALONE_NOT_SENT.iter().any(|(other, _)| name.eq_ignore_ascii_case(other))
        };
        self.groups.iter_mut().for_each(|group| group.retain(|form| !is_left_out(form)));
    }

    pub(super) fn new(streams: &Streams, version: Version, topic: Option<Topic>) -> Sequence {
        let lines = |text: &'static str| text.lines().filter(|line| !line.is_empty()).collect::<Vec<_>>();
        let mut groups: [Vec<&str>; 6] = [
            forms::DATA,
            forms::SERVICE,
            forms::TRANSACTION,
            forms::CHANNELS,
            forms::COLLECTIONS,
            forms::SCRIPTS,
        ]
        .map(lines);
        groups[1].extend(lines(forms::ADMINISTRATION));
        groups[1].extend(lines(forms::later::SERVER));
        let mut dice = streams.stream("differential", &[]);
        let share = if version == Version::Redis70 { 5 } else { 2 };
        let random_topic = dice.pick(Topic::value_variants()).copied().filter(|_| dice.chance(1, share));
        if let Some(topic) = topic.or(random_topic) {
            groups.fill(lines(topic.forms()));
            return Sequence {
                dice,
                groups,
                entries: 0,
                has_listener: true,
                in_multi: Default::default(),
                version,
            };
        }
        // Half of the sequences are about one type, so that their commands meet the same keys more often.
        if let Some(theme) = dice.pick(THEMES).filter(|theme| !theme.is_empty()) {
            groups[4].retain(|form: &&str| form.split(' ').any(|word| word == *theme));
        }
        Sequence { dice, groups, entries: 0, has_listener: false, in_multi: Default::default(), version }
    }

    /// The first commands of each connection.
    pub(super) fn opening(&mut self) -> Vec<(u32, Command)> {
        let version =
            |connection| (connection, Command::new(["HELLO", ["2", "3"][self.dice.below(2) as usize]]));
        let mut opening: Vec<(u32, Command)> = (0..CONNECTIONS).map(version).collect();
        // A key with an expiry time in the past would otherwise be deleted by the timers of the two sides at different times.
        opening.push((0, Command::new(["DEBUG", "SET-ACTIVE-EXPIRE", "0"])));
        // Some sequences have a client that caches keys. One that subscribes to events of keys would hear of its own changes
        // sometimes before the reply and sometimes behind it (CM-34); a recording of a real server holds these events.
        let line = |line: &str| (CONNECTIONS - 1, Command::new(line.split(' ')));
        if self.has_listener {
            opening.extend(["CONFIG SET notify-keyspace-events EAnm", "PSUBSCRIBE __keyevent*"].map(line));
        } else if self.dice.chance(1, 4) {
            opening.extend(["HELLO 3", "CLIENT TRACKING ON"].map(line));
        }
        opening
    }

    /// The next command, and on which connection.
    pub(super) fn next(&mut self) -> (u32, Command) {
        let connection = self.dice.below(CONNECTIONS + 2 - u32::from(self.has_listener)).saturating_sub(2);
        let group = [0, 0, 0, 0, 1, 1, 2, 2, 3, 4, 4, 4, 4, 4, 4, 4, 4, 5, 5][self.dice.below(19) as usize];
        loop {
            let form = *self.dice.pick(&self.groups[group]).expect("no group is empty");
            let mut words: Vec<Vec<u8>> = form.split(' ').flat_map(|word| self.words(word)).collect();
            if self.dice.chance(1, 8) {
                self.bend(&mut words);
            }
            let command = Command::new(words);
            if !is_hasty(&command)
                && !is_harmful(&command)
                && !is_astray(&command)
                && !pops_by_chance(&command)
                && !has_stray_key(&command)
                && !names_a_client(&command)
                && !self.may_go_unanswered(connection, &command)
            {
                let in_multi = &mut self.in_multi[connection as usize];
                *in_multi =
                    command.is(0, "multi") || *in_multi && !(command.is(0, "exec") && command.len() == 1);
                return (connection, command);
            }
        }
    }

    /// Whether it is a login inside a transaction, whose failure later versions of Redis leave out of the reply to EXEC.
    fn may_go_unanswered(&self, connection: u32, command: &Command) -> bool {
        let logs_in = command.is(0, "auth") || command.is(0, "hello") && command.len() > 2;
        logs_in && self.in_multi[connection as usize] && self.version != Version::Redis70
    }

    /// The commands at the end, which read all data.
    pub(super) fn inspection(&self) -> Vec<Command> {
        let all = || {
            [KEYS, HASHES, SETS, SORTED_SETS, NAMES, BITS, PLACES, LOGS, LISTS, STREAMS].into_iter().flatten()
        };
        let of_key = |name: &'static str| all().map(move |key| format!("{name} {key}"));
        let mut lines: Vec<String> =
            ["TYPE", "PTTL", "DUMP", "OBJECT ENCODING"].into_iter().flat_map(of_key).collect();
        lines.extend(
            ["KEYS *", "DBSIZE", "PUBSUB CHANNELS", "CLIENT GETNAME", "FUNCTION LIST"].map(str::to_owned),
        );
        lines.iter().map(|line| Command::new(line.split(' '))).collect()
    }

    /// The arguments that replace a word of a form: one, or two for a geographic position or a filter.
    fn words(&mut self, word: &str) -> Vec<Vec<u8>> {
        let phrases = if word == "geo-place" { Some(GEO_PLACES) } else { forms::later::replacements(word) };
        let Some(phrases) = phrases else { return vec![self.word(word)] };
        let phrase = self.dice.pick(phrases).expect("some");
        phrase.split(' ').map(|part| part.as_bytes().to_vec()).collect()
    }

    /// The id of an entry, mostly greater than those before.
    fn new_entry(&mut self) -> Vec<u8> {
        self.entries += self.dice.below(3);
        let form = ["", "-1", "-*", "-3"][self.dice.below(4) as usize];
        format!("{}{form}", self.entries).into_bytes()
    }

    fn word(&mut self, word: &str) -> Vec<u8> {
        let list = match word {
            "value" => return self.dice.pick(VALUES).expect("some").to_vec(),
            "library-payload" => return self.dice.pick(forms::LIBRARY_PAYLOADS).expect("some").to_vec(),
            "payload" => return self.dice.pick(PAYLOADS).expect("some").to_vec(),
            "key" => KEYS,
            "other" => OTHERS,
            "integer" => INTEGERS,
            "index" => INDEXES,
            "seconds" => SECONDS,
            "ms" => MS,
            "at" => AT,
            "at-ms" => AT_MS,
            "pattern" => PATTERNS,
            "hash" => HASHES,
            "set" => SETS,
            "zset" => SORTED_SETS,
            "names" => NAMES,
            "places" => PLACES,
            "log" => LOGS,
            "list" => LISTS,
            "radius" => RADII,
            "stream" => STREAMS,
            "group" => GROUPS,
            "consumer" => CONSUMERS,
            "entry" => ENTRIES,
            "(entry" => return [b"(", self.word("entry").as_slice()].concat(),
            "new-entry" => return self.new_entry(),
            "bits" => BITS,
            "field" => FIELDS,
            "number" => NUMBERS,
            "score" => SCORES,
            "float" => FLOATS,
            "bound" => BOUNDS,
            "lex" => LEXES,
            "bit-type" => BIT_TYPES,
            "bit-offset" => BIT_OFFSETS,
            "channel" => CHANNELS,
            "id" => IDS,
            "condition" => &["NX", "XX", "GT", "LT"],
            "user" => forms::USERS,
            "rule" => forms::RULES,
            "digest" => forms::DIGESTS,
            "script" => forms::TEXTS,
            "library" => forms::LIBRARIES,
            "library-name" => forms::LIBRARY_NAMES,
            "function" => forms::FUNCTIONS,
            "\"\"" => return Vec::new(),
            literal => return literal.as_bytes().to_vec(),
        };
        self.dice.pick(list).expect("some").as_bytes().to_vec()
    }

    /// A word less, a word more, or another one; never the name of the command, nor of a subcommand.
    fn bend(&mut self, words: &mut Vec<Vec<u8>>) {
        let fixed = if is_container(&words[0]) { 2 } else { 1 };
        let kinds = ["value", "integer", "key", "index", "NX", "GET", "COUNT", "REPLACE"];
        let kind = *self.dice.pick(&kinds).expect("some");
        let new = self.word(kind);
        let at = self.dice.below(words.len() as u32 + 1) as usize;
        match self.dice.below(3) {
            0 if words.len() > fixed && at >= fixed && at < words.len() => drop(words.remove(at)),
            1 if at >= fixed && at < words.len() => words[at] = new,
            _ => words.insert(at.max(fixed).min(words.len()), new),
        }
    }
}

fn is_container(name: &[u8]) -> bool {
    [
        &b"CLIENT"[..],
        b"ACL",
        b"LATENCY",
        b"MEMORY",
        b"MODULE",
        b"SLOWLOG",
        b"CLUSTER",
        b"CONFIG",
        b"COMMAND",
        b"COMMANDLOG",
        b"OBJECT",
        b"PUBSUB",
        b"DEBUG",
        b"SHUTDOWN",
        b"FUNCTION",
        b"SCRIPT",
        b"XGROUP",
        b"XINFO",
    ]
    .contains(&name)
}

/// Whether its effect depends on the time: it may end a key while the two sides are compared, or generate an ID.
fn is_hasty(command: &Command) -> bool {
    let number = |word: &[u8]| std::str::from_utf8(word).ok().and_then(|text| text.parse::<i64>().ok());
    let any = |range: std::ops::RangeInclusive<i64>| {
        command.words().skip(2).filter_map(number).any(|number| range.contains(&number))
    };
    // The two sides would generate different IDs, except in `{t}f`, whose IDs are in the future.
    if command.is(0, "xadd") && command.words().any(|word| word == b"*") {
        return !(command.is(1, "{t}f") && command.is(2, "nomkstream"));
    }
    let in_ms = ["pexpire", "psetex", "restore", "restore-asking"].iter().any(|name| command.is(0, name));
    let in_seconds = ["expire", "setex"].iter().any(|name| command.is(0, name));
    let optional = ["set", "getex"].iter().any(|name| command.is(0, name));
    // These have other small numbers too.
    let soon = |index: usize, most: i64| {
        command.word(index).and_then(number).is_some_and(|it| (1..=most).contains(&it))
    };
    let option_is_soon = |index| {
        command.is(index, "ex") && soon(index + 1, 60) || command.is(index, "px") && soon(index + 1, 60_000)
    };
    if ["hgetex", "hsetex", "msetex"].iter().any(|name| command.is(0, name)) {
        return (2..command.len()).any(option_is_soon)
            || command.is(0, "msetex")
                && (2..command.len()).any(|index| command.is(index, "exat") && soon(index + 1, 1 << 31));
    }
    if command.is(0, "hexpire") && soon(2, 60) || command.is(0, "hpexpire") && soon(2, 60_000) {
        return true;
    }
    let says = |option: &str| (2..command.len()).any(|index| command.is(index, option));
    (in_ms && any(1..=60_000))
        || (in_seconds && any(1..=60))
        || (optional && says("px") && any(1..=60_000))
        || (optional && says("ex") && any(1..=60))
}

/// Whether it is a SCAN with a cursor that no earlier SCAN returned. Its result depends on the hash table: Redis only
/// guarantees that a scan from cursor 0 returns every key.
fn is_astray(command: &Command) -> bool {
    let cursor = command.words().nth(1).and_then(|word| std::str::from_utf8(word).ok()?.parse::<i128>().ok());
    command.is(0, "scan") && cursor.is_some_and(|cursor| cursor != 0)
}

/// Whether the two sides may take different members from a set. SPOP is compared where it takes none or all, and on a
/// set that never has more than one member.
fn pops_by_chance(command: &Command) -> bool {
    let count = command.word(2).and_then(|word| std::str::from_utf8(word).ok()?.parse::<i64>().ok());
    match command.is(1, "{t}single") {
        true => command.is(0, "sadd") && command.words().skip(2).any(|member| member != b"a"),
        false => command.is(0, "spop") && (command.len() == 2 || matches!(count, Some(1..100))),
    }
}

/// Whether it meets one of two accidents of Valkey 9 that a node does not have: 9.1.0 runs an MSETEX across slots, and
/// HGETEX and HSETEX take a key that is named like an option for that option.
fn has_stray_key(command: &Command) -> bool {
    let count = command.word(1).and_then(|word| std::str::from_utf8(word).ok()?.parse::<usize>().ok());
    let mut keys = command.words().skip(2).step_by(2).take(count.unwrap_or(0));
    let is_stray = |key: &[u8]| !key.starts_with(b"{t}");
    command.is(0, "msetex") && keys.any(is_stray)
        || (command.is(0, "hgetex") || command.is(0, "hsetex")) && command.word(1).is_some_and(is_stray)
}

/// Whether it may name a client that exists: the two sides have their own ids.
fn names_a_client(command: &Command) -> bool {
    let is_small = |word: &[u8]| (1..6).contains(&word.len()) && word.iter().all(u8::is_ascii_digit);
    let takes_an_id = command.is(0, "client") && (command.is(1, "tracking") || command.is(1, "unblock"));
    takes_an_id && command.words().any(is_small)
}

/// Whether it may take slots away, or change an epoch: the server keeps that for all sequences.
fn changes_cluster(command: &Command) -> bool {
    let number = |word: &[u8]| std::str::from_utf8(word).ok().and_then(|text| text.parse::<i64>().ok());
    let numbers: Vec<Option<i64>> = command.words().skip(2).map(number).collect();
    let says = |name| command.is(0, "cluster") && command.is(1, name);
    let takes = says("delslots") || says("delslotsrange");
    (takes && numbers.iter().flatten().all(|slot| (0..16_384).contains(slot)))
        || says("flushslots")
        || (says("reset") && command.len() == 2)
        || (says("set-config-epoch") && numbers.iter().flatten().any(|epoch| *epoch > 0))
}

/// Whether it may change what the comparison rests on, or wait.
fn is_harmful(command: &Command) -> bool {
    let waits =
        command.is(0, "wait") && !command.is(1, "0") || command.is(0, "waitaof") && !command.is(2, "0");
    let kills = command.is(0, "client")
        && command.is(1, "kill")
        && (2..command.len()).any(|at| command.is(at, "replica"));
    let pauses =
        command.is(0, "client") && command.is(1, "pause") && command.len() == 3 && !command.is(2, "-1");
    let saves =
        ["bgsave", "bgrewriteaof", "shutdown"].iter().any(|name| command.is(0, name)) && command.len() == 1;
    let limits = command.is(0, "config") && command.is(1, "set") && command.is(2, "maxmemory");
    // It takes a real server seconds.
    let tests_itself = command.is(0, "pfselftest") && command.len() == 1;
    // Redis 8.6 sends two replies to a SET with GET and a malformed digest.
    let says = |option| (3..command.len()).any(|at| command.is(at, option));
    let replies_twice = command.is(0, "set") && says("get") && (says("ifdeq") || says("ifdne"));
    replies_twice || waits || tests_itself || kills || pauses || limits || saves || changes_cluster(command)
}
