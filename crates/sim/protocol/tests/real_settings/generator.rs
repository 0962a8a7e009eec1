//! Values and lines of redis.conf, good and bad.

use rcsim_protocol::Settings;
use rcsim_protocol::settings::Directive;

/// Values of every kind, and the ends of the usual ranges.
const VALUES: &[&str] = &[
    "",
    "x",
    "yes",
    "NO",
    "0",
    "1",
    "-1",
    "-2",
    "007",
    "+5",
    "65",
    "129",
    "300",
    "2mb",
    "1K",
    "10%",
    "99.5",
    "1 2",
    "1 2 3",
    "now force",
    "cpu net",
    "no one",
    "normal 1 2 3",
    "a/b",
    "a\\b",
    "a:b",
    "a_b=c",
    "::1",
    "192.0.2.1",
    "KEA",
    "oc",
    "aS",
    "2147483648",
    "9223372036854775807",
    "9223372036854775808",
    "18446744073709551615",
];

/// Lines that set no single directive.
const OTHER_LINES: &[&str] = &[
    "include",
    "include a b",
    "loadmodule",
    "loadmodule a.so 1",
    "user",
    "user bob on >x ~* +@all",
    "sentinel",
    "sentinel monitor a b 1 2",
    "rename-command",
    "rename-command FLUSHALL",
    "rename-command FLUSHALL \"\"",
    "rename-command keys KEYS",
    "rename-command keys get",
    "rename-command keys hexpire",
    "rename-command hexpire x",
    "rename-command x config",
    "rename-command nosuch x",
    "rename-command a b c",
    "list-max-ziplist-entries 1",
    "list-max-ziplist-value",
    "lua-replicate-commands yes",
    "lua-replicate-commands yes no",
    "gopher-enabled no",
    "some.module 1",
    "some.module",
    "search-timeout 5",
    "replicaof no one",
    "replicaof \"a 1\"",
    "replicaof a 65536",
    "bind a b c d e f g h i j k l m n o p q",
    "\u{feff}hz 10",
    "hz=10",
];

/// The values that are tried for a directive.
pub(crate) fn values(directive: &Directive) -> Vec<String> {
    let ends = directive.range.into_iter().flat_map(|(least, most)| [least - 1, least, most, most + 1]);
    let words = VALUES.iter().chain(directive.choices).chain([&directive.default]);
    words.map(|word| (*word).to_owned()).chain(ends.map(|end| end.to_string())).collect()
}

/// A seeded source of lines.
pub(crate) struct Lines(pub(crate) u64);

impl Lines {
    pub(crate) fn next_line(&mut self) -> String {
        if self.below(8) == 0 {
            return OTHER_LINES[self.below(OTHER_LINES.len())].to_owned();
        }
        let directive = Settings::names().nth(self.below(Settings::names().count())).expect("a row");
        // The server changes its folder while it parses, and the rules of users are the node's to check.
        if ["dir", "user"].contains(&directive.name) {
            return self.next_line();
        }
        let mut name = directive.alias.filter(|_| self.below(2) == 0).unwrap_or(directive.name).to_owned();
        if self.below(8) == 0 {
            name.make_ascii_uppercase();
        }
        let values = values(directive);
        // The last values are those of the directive itself.
        let among = if self.below(2) == 0 { values.len() } else { values.len() - VALUES.len() };
        let value = &values[values.len() - 1 - self.below(among)];
        match self.below(16) {
            0 => name,
            1 => format!("{name} {value} {value}"),
            2 => format!("{name} {value} # comment"),
            3 => format!("{name} \"{value}"),
            4 => format!("{name} \"\"{value}"),
            5 => format!(" \t{name}\t{value} \r"),
            6 | 7 => format!("{name} '{value}'"),
            8..=10 => format!("{name} \"{value}\""),
            _ => format!("{name} {value}"),
        }
    }

    /// A linear congruential generator; its high bits are good enough here.
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }
}
