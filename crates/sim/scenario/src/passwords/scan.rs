//! Finds passwords by the words before them, in any text: a script, redis.conf, an env file or YAML.
//!
//! The text is not parsed, because it may be invalid, or quoted several times over.

use std::collections::BTreeSet;
use std::ops::Range;

use rcsim_protocol::SharedSort;
use rcsim_protocol::arguments::percent_decoded;

use super::is_password_setting;
use crate::suggest::nearest;

/// Programs whose option `-a` is no password.
const OTHER_PROGRAMS: [&str; 19] = [
    "cp", "ls", "grep", "read", "declare", "typeset", "local", "set", "test", "tee", "uname", "ps", "ss",
    "netstat", "hostname", "rsync", "usermod", "type", "xargs",
];
/// Words that may follow the password in AUTH, HELLO and MIGRATE.
const AFTER_AUTH: [&str; 4] = ["keys", "copy", "replace", "setname"];
/// Values of variables such as `ALLOW_EMPTY_PASSWORD`.
pub(super) const SWITCHES: [&str; 7] = ["yes", "no", "true", "false", "on", "off", "null"];
/// The keys of a scenario whose value is a password, also if they have a typing error.
const MISSPELT_KEYS: [&str; 4] = ["password", "requirepass", "masterauth", "primaryauth"];
/// The number of bytes that are searched for the end of a password.
const LONGEST: usize = 1_024;

/// A password in a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// Its position, without quotes.
    pub at: Range<usize>,
    /// The password, decoded if it is in a URL.
    pub value: String,
    /// Whether the words before it may also mean something else.
    pub is_guess: bool,
}

/// The passwords of a text, in their order. The variables that are used as passwords are added to `variables`, and their
/// assignments are found, too.
pub fn scan(text: &str, variables: &mut BTreeSet<String>) -> Vec<Found> {
    let mut scanner = Scanner { text, variables, found: Vec::new(), command: Command::default() };
    let known = scanner.variables.len();
    scanner.words();
    if scanner.variables.len() > known {
        scanner.found.clear();
        scanner.words();
    }
    scanner.found.shared_sort_by_key(|found| found.at.start);
    scanner.found
}

/// Whether a variable or key with this name usually holds a password.
pub fn is_password_name(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let name = name.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '_');
    let last = name.rsplit(['_', '-']).next().unwrap_or_default();
    let is_plain =
        ["pass", "pw", "auth", "secret", "token"].contains(&last) || last == "pwd" && name != "pwd";
    let is_key = ["secret_key", "api_key", "access_key", "private_key"].iter().any(|end| name.ends_with(end));
    is_plain || is_key || ["password", "passwd", "passphrase"].iter().any(|end| last.ends_with(end))
}

/// The facts about the command that is being read.
#[derive(Default, PartialEq)]
struct Command {
    /// Whether it calls redis-cli.
    is_cli: bool,
    /// Whether it calls one of the other programs with `-a`.
    is_other: bool,
    /// Whether ACL rules follow.
    has_rules: bool,
}

struct Scanner<'t, 'v> {
    text: &'t str,
    variables: &'v mut BTreeSet<String>,
    found: Vec<Found>,
    command: Command,
}

impl Scanner<'_, '_> {
    fn words(&mut self) {
        let text = self.text;
        let is_letter = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_' || byte == b'-';
        let mut start = 0;
        let mut previous = "";
        while let Some(&byte) = text.as_bytes().get(start) {
            let length = text.as_bytes()[start..].iter().take_while(|byte| is_letter(**byte)).count();
            match byte {
                _ if length > 0 => {
                    self.word(start..start + length, previous);
                    previous = &text[start..start + length];
                }
                b'\n' if self.command != Command::default() && !continues(text, start) => {
                    self.command = Command::default()
                }
                b'[' if text[start..].starts_with("[ ") => self.command.is_other = true,
                b'>' | b'<' | b'#' | b'!' if self.command.has_rules => self.rule(start),
                // The letter of `\n` is no part of the next word.
                b'\\' if text[start..].starts_with("\\n") => start += 1,
                _ => (),
            }
            start += length.max(1);
        }
    }

    fn word(&mut self, at: Range<usize>, previous: &str) {
        let word = &self.text[at.clone()];
        let after = &self.text[at.end..];
        let lower = word.to_ascii_lowercase();
        let is_assigned = after.trim_start_matches(['"', '\'']).starts_with(['=', ':']);
        match lower.as_str() {
            _ if after.starts_with("://") => {
                self.url(at.end + 3, lower.starts_with("redis") || lower.starts_with("valkey"))
            }
            name if is_password_setting(name.trim_start_matches('-'))
                && !previous.eq_ignore_ascii_case("get") =>
            {
                self.argument(at.end, previous == "grep");
            }
            "--pass" | "--password" | "--cluster-from-pass" | "--cluster-to-pass" => {
                self.argument(at.end, false)
            }
            "-a" if !self.command.is_other => self.argument(at.end, !self.command.is_cli),
            "auth-pass" => {
                self.value_after(at.end).into_iter().for_each(|(name, _)| self.argument(name.end, false))
            }
            "auth" | "auth2" if !is_assigned => self.auth(at.end),
            "setuser" | "user" | "--user" => self.command.has_rules = true,
            _ if lower.ends_with("cli") => self.command = Command { is_cli: true, ..Command::default() },
            name if OTHER_PROGRAMS.contains(&name) => self.command.is_other = true,
            _ if is_assigned && (is_password_name(word) || self.variables.contains(word)) => {
                self.argument(at.end, true)
            }
            // An error quotes the line of a misspelt key.
            name if after.starts_with("\":") && nearest(name, MISSPELT_KEYS).is_some() => {
                self.argument(at.end, true)
            }
            _ => (),
        }
    }

    /// The last word of `AUTH password` or `AUTH user password`.
    fn auth(&mut self, end: usize) {
        let Some((first, quote)) = self.value_after(end) else { return };
        let is_password = |(at, _): &(Range<usize>, _)| {
            let word = self.text[at.clone()].to_ascii_lowercase();
            let is_operator =
                word.starts_with(['|', '&', ';', '>', '<', '#', '\\']) || word.starts_with("2>");
            let is_joined = self.text[first.end..at.start].trim_matches([' ', '"', '\'', ',']).is_empty();
            is_joined && !is_operator && !AFTER_AUTH.contains(&word.as_str())
        };
        let (at, quote) = self.value_after(first.end).filter(is_password).unwrap_or((first.clone(), quote));
        self.record(at, quote, !self.command.is_cli);
    }

    /// An ACL rule that adds or removes a password or its hash.
    fn rule(&mut self, sign: usize) {
        let before = self.text[..sign].chars().next_back();
        let quote = before.filter(|letter| matches!(letter, '"' | '\''));
        let at = sign + 1..self.end_of_value(sign + 1, quote);
        let value = &self.text[at.clone()];
        let is_rule = match self.text.as_bytes()[sign] {
            b'#' | b'!' => value.len() == 64,
            _ => !value.starts_with(['/', '&', '<', '>']),
        };
        if is_rule && (quote.is_some() || matches!(before, Some(' ' | '\\'))) {
            self.record(at, quote, true);
        }
    }

    /// The password in a URL. For redis-cli, a single word before the `@` is a password.
    fn url(&mut self, start: usize, is_redis: bool) {
        let rest = &self.text[start..self.end_of_value(start, None)];
        let Some((login, _)) = rest.rsplit_once('@') else { return };
        let user =
            if login.starts_with("${") { login.find("}:").map(|end| end + 1) } else { login.find(':') };
        let Some(offset) = user.map(|end| end + 1).or(is_redis.then_some(0)) else { return };
        let count = self.found.len();
        self.record(start + offset..start + login.len(), None, false);
        self.found[count..].iter_mut().for_each(|found| found.value = percent_decoded(&found.value));
    }

    fn argument(&mut self, end: usize, is_guess: bool) {
        if let Some((at, quote)) = self.value_after(end) {
            self.record(at, quote, is_guess);
        }
    }

    /// The next value after the word that ends here, and its quote.
    fn value_after(&self, end: usize) -> Option<(Range<usize>, Option<char>)> {
        let rest = &self.text[end..];
        let rest = ["\\\"", "\"", "'"].iter().find_map(|quote| rest.strip_prefix(quote)).unwrap_or(rest);
        let rest = match rest.strip_prefix('=').or(rest.strip_prefix(":-")).or(rest.strip_prefix(":=")) {
            Some(value) => value,
            None => {
                let value = rest.strip_prefix([',', ':']).unwrap_or(rest).trim_start_matches([' ', '\t']);
                let line_end = value.trim_start_matches(['\\', '\r']);
                let is_option =
                    self.text[..end].rsplit([' ', '\n']).next().is_some_and(|word| word.starts_with('-'));
                match line_end.strip_prefix('\n') {
                    Some(next) if is_option || continues(self.text, self.text.len() - line_end.len()) => {
                        next.trim_start().trim_start_matches("- ")
                    }
                    _ if value.len() == rest.len() => return None,
                    _ => value,
                }
            }
        };
        let rest = rest.strip_prefix('\\').filter(|rest| rest.starts_with('"')).unwrap_or(rest);
        let quote = rest.chars().next().filter(|letter| matches!(letter, '"' | '\''));
        let start = self.text.len() - rest.len() + usize::from(quote.is_some());
        Some((start..self.end_of_value(start, quote), quote))
    }

    fn end_of_value(&self, start: usize, quote: Option<char>) -> usize {
        let rest = &self.text[start..];
        let is_end = |&(index, letter): &(usize, char)| {
            let is_last =
                || !rest[index + 1..].starts_with(|next: char| next.is_alphanumeric() || next == '\\');
            let closes = quote.map_or(letter == ' ' || letter == '\t', |quote| letter == quote && is_last());
            closes || index >= LONGEST || matches!(letter, '\n' | '\r')
        };
        let value = &rest[..rest.char_indices().find(is_end).map_or(rest.len(), |(index, _)| index)];
        let value = value
            .strip_suffix("\\n'")
            .or(value.strip_suffix("\\n\""))
            .filter(|_| quote.is_none())
            .unwrap_or(value);
        let punctuation: &[char] =
            if quote.is_some() { &['\\'] } else { &['\\', '"', '\'', ';', ',', ')', ']', '}'] };
        start + value.trim_end_matches(punctuation).len()
    }

    fn record(&mut self, at: Range<usize>, quote: Option<char>, is_guess: bool) {
        let value = &self.text[at.clone()];
        if let Some(reference) = value.strip_prefix('$')
            && (quote != Some('\'') || value.starts_with("${"))
        {
            let name = reference.trim_start_matches(['$', '{']);
            let name = name.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').next();
            self.variables.extend(name.filter(|name| !name.is_empty()).map(str::to_owned));
            return;
        }
        let is_other =
            is_guess && (SWITCHES.contains(&&*value.to_ascii_lowercase()) || value.starts_with(['/', '-']));
        if !value.is_empty() && !is_other && !value.starts_with("--") {
            self.found.push(Found { at, value: value.to_owned(), is_guess });
        }
    }
}

/// Whether a command goes on after the line end at this position: after a backslash, or in a list of YAML.
fn continues(text: &str, line_end: usize) -> bool {
    let next = text[line_end + 1..].trim_start_matches([' ', '\t']);
    text[..line_end].trim_end_matches([' ', '\r']).ends_with(['\\', ',']) || next.starts_with('-')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(text: &str) -> Vec<String> {
        scan(text, &mut BTreeSet::new()).into_iter().map(|found| found.value).collect()
    }

    #[test]
    fn a_password_is_found_by_the_words_before_it() {
        for text in [
            "requirepass pw\nport 1",
            "sh -c \"redis-server --masterauth \\\"pw\\\" --port 1\"",
            "[redis-server, \"--primaryauth\", \"pw\"]",
            "- --requirepass\n  - pw\n  - --port",
            "[ -f x ] && valkey-cli -h a \\\n -a 'pw'; ls -a x",
            "redis-cli -u redis://user:p%77@a:6379/0",
            "redis-cli AUTH user pw | grep OK",
            "redis-cli MIGRATE a 1 '' 0 10 AUTH pw KEYS k",
            "printf 'PING\\nAUTH pw\\n'",
            "redis-cli ACL SETUSER u on '>pw' >/dev/null",
            "user default on >pw ~*",
            r#"{ "rate": 1, "pasword": "pw" }"#,
            "X=pw\nredis-cli -a \"$X\"",
            "command: redis-cli -a ${X:-pw}",
            "{REDIS_PASSWORD: pw, ALLOW_EMPTY_PASSWORD: yes, REDIS_PASSWORD_FILE: /run/x}",
        ] {
            assert_eq!(values(text), ["pw"], "{text}");
        }
        for text in ["CONFIG GET requirepass\nPING", "[ 1 -a 2 ]", "requirepass \"\"", "PASS=\nx", "é://é -a"]
        {
            assert_eq!(values(text), [""; 0], "{text}");
        }
    }
}
