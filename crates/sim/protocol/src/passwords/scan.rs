//! Finds passwords by the words before them.
//!
//! The text is not parsed, because it may be invalid, or quoted several times over.

use std::collections::BTreeSet;
use std::ops::Range;

use super::names::{is_misspelt_key, is_password_name, is_password_setting};
use super::{Evidence, Found};
use crate::arguments::percent_decoded;

/// Programs whose option `-a` is no password.
const OTHER_PROGRAMS: [&str; 19] = [
    "cp", "ls", "grep", "read", "declare", "typeset", "local", "set", "test", "tee", "uname", "ps", "ss",
    "netstat", "hostname", "rsync", "usermod", "type", "xargs",
];
/// Words that may follow the password in AUTH, HELLO and MIGRATE.
const AFTER_AUTH: [&str; 4] = ["keys", "copy", "replace", "setname"];
/// The options of redis-cli whose value is a password, besides `-a`.
const CLI_OPTIONS: [&str; 3] = ["--pass", "--cluster-from-pass", "--cluster-to-pass"];
/// Its other options with a value, which may come before the name of the command.
const CLI_VALUE_OPTIONS: [&str; 12] =
    ["-a", "-h", "-p", "-u", "-n", "-s", "-r", "-i", "-t", "--user", "--cert", "--key"];
/// How a shell gets an apostrophe into single quotes.
const APOSTROPHES: [&str; 2] = [r"'\''", r#"'"'"'"#];
/// Values of variables such as `ALLOW_EMPTY_PASSWORD`, and the start of a counter such as `PASS`.
const SWITCHES: [&str; 8] = ["yes", "no", "true", "false", "on", "off", "null", "0"];
/// The number of bytes that are searched for the closing quote of a password.
const LONGEST: usize = 1_024;
/// A generated password may begin with a dash too, but is longer than a group of short options. In bytes.
const LONGEST_SHORT_OPTIONS: usize = 6;
/// The length of a SHA-256 hash in an ACL rule.
const HASH_LENGTH: usize = 64;

/// The passwords of a text, in their order and without overlaps. The variables that are used as passwords are added to
/// `variables`, and their assignments are found, too.
pub(super) fn scan(text: &str, variables: &mut BTreeSet<String>) -> Vec<Found> {
    let mut scanner = Scanner { text, variables, found: Vec::new(), command: Command::default() };
    let known = scanner.variables.len();
    scanner.words();
    if scanner.variables.len() > known {
        scanner.found.clear();
        scanner.command = Command::default();
        scanner.words();
    }
    scanner.found
}

/// The password that this spelling stands for.
pub(super) fn value_of(spelling: &str, evidence: Evidence) -> String {
    if evidence == Evidence::Url { percent_decoded(spelling) } else { spelling.to_owned() }
}

pub(super) fn is_short_option(word: &str) -> bool {
    word.starts_with('-') && !word.starts_with("--") && word.len() <= LONGEST_SHORT_OPTIONS
}

/// The facts about the command that is being read.
#[derive(Default)]
struct Command {
    /// Whether a word of it has been read.
    has_begun: bool,
    /// Where the arguments of redis-cli begin, if it calls that.
    cli_arguments: Option<usize>,
    /// Whether it calls one of the other programs with `-a`.
    is_other: bool,
    /// Whether it is HELLO or MIGRATE, which have an option AUTH.
    has_login: bool,
    /// Whether it is a GET, after which the names of settings have no values.
    is_read: bool,
    /// How sure it is that ACL rules follow; `None` if they do not.
    rules: Option<Evidence>,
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
            let rest = &text.as_bytes()[start..];
            let length = rest.iter().take_while(|byte| is_letter(**byte)).count();
            match byte {
                _ if length > 0 => {
                    self.word(start..start + length, previous);
                    self.command.has_begun = true;
                    previous = &text[start..start + length];
                }
                b'\n' if self.command.has_begun && !continues(text, start) => {
                    self.command = Command::default()
                }
                b';' | b'|' if rest.get(1) == Some(&b' ') => self.command = Command::default(),
                b'&' if rest.starts_with(b"&& ") => self.command = Command::default(),
                b'[' if rest.starts_with(b"[ ") => self.command.is_other = true,
                b'>' | b'<' | b'#' | b'!' => self.rule(start),
                // The letter of `\n` is no part of the next word.
                b'\\' if rest.starts_with(b"\\n") => start += 1,
                _ => (),
            }
            // What a password contains says nothing about the words after it.
            let end_of_password = self.found.last().map_or(0, |found| found.at.end);
            start = end_of_password.max(start + length.max(1));
        }
    }

    fn word(&mut self, at: Range<usize>, previous: &str) {
        let word = &self.text[at.clone()];
        let after = &self.text[at.end..];
        let lower = word.to_ascii_lowercase();
        let is_assigned = is_assigned(word, after);
        let command = &mut self.command;
        let is_cli = command.cli_arguments.is_some();
        let in_cli = if is_cli { Evidence::Redis } else { Evidence::Guess };
        let as_command = if command.has_begun { in_cli } else { Evidence::Redis };
        match lower.as_str() {
            scheme if after.starts_with("://") => {
                self.url(at.end + 3, scheme.starts_with("redis") || scheme.starts_with("valkey"));
            }
            name if is_password_setting(name.trim_start_matches('-')) => {
                if is_assigned || !command.is_read {
                    self.argument(at.end, if previous == "grep" { Evidence::Guess } else { Evidence::Redis });
                }
            }
            option if CLI_OPTIONS.contains(&option) => self.argument(at.end, Evidence::Redis),
            "-a" if is_cli || !command.is_other => self.argument(at.end, in_cli),
            "auth-pass" => {
                if let Some((master, _)) = self.value_after(at.end) {
                    self.argument(master.end, Evidence::Redis);
                }
            }
            "auth" | "auth2" if !is_assigned => {
                // After the name of another command, it is a key or a value.
                let is_data =
                    command.cli_arguments.is_some_and(|start| names_command(&self.text[start..at.start]));
                if command.has_login {
                    self.auth(at.end, Evidence::Redis);
                } else if !is_data {
                    self.auth(at.end, as_command);
                } else if !self.text[..at.start].ends_with(' ') {
                    // A quotation may be a command of its own, such as a line that is typed into redis-cli.
                    self.auth(at.end, Evidence::Guess);
                }
            }
            _ if word.starts_with("--") && is_password_name(word) => self.argument(at.end, Evidence::Name),
            _ if is_assigned && (is_password_name(word) || self.variables.contains(word)) => {
                self.argument(at.end, Evidence::Name);
            }
            name if after.starts_with(['"', '=']) && is_assigned && is_misspelt_key(name) => {
                self.argument(at.end, Evidence::Guess)
            }
            "setuser" => command.rules = Some(Evidence::Redis),
            "user" | "--user" if !is_cli => command.rules = command.rules.or(Some(as_command)),
            "hello" | "migrate" => command.has_login = true,
            "get" => command.is_read = true,
            "set" if previous.eq_ignore_ascii_case("config") => command.is_read = false,
            "cli" | "redis-cli" | "valkey-cli" | "redis_cli" | "valkey_cli" => {
                *command = Command { cli_arguments: Some(at.end), ..Command::default() };
            }
            name if OTHER_PROGRAMS.contains(&name) => command.is_other = true,
            _ => (),
        }
    }

    /// The last word of `AUTH password` or `AUTH user password`.
    fn auth(&mut self, end: usize, evidence: Evidence) {
        let Some(first) = self.value_after(end) else { return };
        let is_password = |(at, quote): &(Range<usize>, Option<char>)| {
            let word = self.text[at.clone()].to_ascii_lowercase();
            let is_operator = quote.is_none()
                && (word.starts_with(['|', '&', ';', '>', '<', '#', '\\', '(']) || word.starts_with("2>"));
            let is_option = self.command.has_login && AFTER_AUTH.contains(&word.as_str());
            let gap = &self.text[first.0.end..at.start];
            // Commas separate either all words of the command, or this command from the next.
            let is_joined = gap.trim_matches([' ', '"', '\'', ',']).is_empty()
                && gap.contains(',') == self.text[end..first.0.start].contains(',');
            is_joined && !word.is_empty() && !is_operator && !is_option
        };
        let (at, quote) = self.value_after(first.0.end).filter(is_password).unwrap_or(first.clone());
        self.record(at, quote, evidence);
    }

    /// An ACL rule that adds or removes a password or its hash.
    fn rule(&mut self, sign: usize) {
        let Some(evidence) = self.command.rules else { return };
        let before = self.text[..sign].chars().next_back();
        let quote = before.filter(|letter| matches!(letter, '"' | '\''));
        if quote.is_none() && !matches!(before, Some(' ' | '\\')) {
            return;
        }
        let at = sign + 1..self.end_of_value(sign + 1, quote);
        let value = &self.text[at.clone()];
        let is_bare = before == Some(' ');
        let is_rule = match self.text.as_bytes()[sign] {
            b'#' | b'!' => value.len() == HASH_LENGTH,
            _ => !is_bare || !value.starts_with(['/', '&', '<', '>']),
        };
        // A shell would take it for a redirection.
        let evidence =
            if is_bare && self.command.cli_arguments.is_some() { Evidence::Guess } else { evidence };
        if is_rule {
            self.record(at, quote, evidence);
        }
    }

    /// The password in a URL. For redis-cli, a single word before the `@` is a password.
    fn url(&mut self, start: usize, is_redis: bool) {
        let rest = &self.text[start..];
        let url = rest.split("://").next().unwrap_or(rest);
        let url = url.split(|letter: char| letter.is_whitespace() || letter == '"').next().unwrap_or(url);
        // A generated password may have a slash. But after a host or a port, a slash begins the path.
        let authority = url.split('/').next().unwrap_or(url);
        let is_host = authority.split_once(':').is_none_or(|(_, port)| port.parse::<u16>().is_ok());
        let searched = if is_host || authority.contains('@') { authority } else { url };
        let Some((login, _)) = searched.rsplit_once('@') else { return };
        let user =
            if login.starts_with("${") { login.find("}:").map(|end| end + 1) } else { login.find(':') };
        let Some(offset) = user.map(|end| end + 1).or(is_redis.then_some(0)) else { return };
        self.record(start + offset..start + login.len(), None, Evidence::Url);
    }

    fn argument(&mut self, end: usize, evidence: Evidence) {
        let Some((mut at, quote)) = self.value_after(end) else { return };
        let before_name =
            self.text[..end].trim_end_matches(|it: char| it.is_ascii_alphanumeric() || it == '_');
        // In a URL, the next parameter follows.
        if before_name.ends_with(['?', '&']) {
            at.end = self.text[at.clone()].find('&').map_or(at.end, |length| at.start + length);
        }
        self.record(at, quote, evidence);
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
        let mut length = 0;
        while let Some(letter) = rest[length..].chars().next() {
            let after = &rest[length + letter.len_utf8()..];
            let is_last = !after.starts_with(|next: char| next.is_alphanumeric() || next == '\\');
            let closes = quote.map_or(letter == ' ' || letter == '\t', |quote| letter == quote && is_last);
            match APOSTROPHES.iter().find(|it| quote == Some('\'') && rest[length..].starts_with(**it)) {
                _ if length >= LONGEST || matches!(letter, '\n' | '\r') => break,
                Some(apostrophe) => length += apostrophe.len(),
                None if closes => break,
                None => length += letter.len_utf8(),
            }
        }
        let value = &rest[..length];
        let value = value
            .strip_suffix("\\n'")
            .or(value.strip_suffix("\\n\""))
            .filter(|_| quote.is_none())
            .unwrap_or(value);
        let punctuation: &[char] =
            if quote.is_some() { &['\\'] } else { &['\\', '"', '\'', ';', ',', ')', ']', '}'] };
        start + value.trim_end_matches(punctuation).len()
    }

    fn record(&mut self, mut at: Range<usize>, quote: Option<char>, evidence: Evidence) {
        let value = &self.text[at.clone()];
        if let Some(reference) = value.strip_prefix('$')
            && (quote != Some('\'') || value.starts_with("${"))
            && is_reference(reference)
        {
            let name = reference.trim_start_matches(['$', '{']);
            let name = name.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').next();
            self.variables.extend(name.filter(|name| !name.is_empty()).map(str::to_owned));
            return;
        }
        if value.is_empty() || value.starts_with("--") || !evidence.is_sure() && is_other_value(value) {
            return;
        }
        // A token may be longer than the search for its end.
        if value.len() >= LONGEST && evidence != Evidence::Url {
            let rest = &self.text[at.end..];
            at.end += rest.find(|it: char| it.is_whitespace() || "\"'\\".contains(it)).unwrap_or(rest.len());
        }
        self.found.push(Found { value: value_of(&self.text[at.clone()], evidence), at, evidence });
    }
}

/// Whether a variable or a key gets a value here. The colons of `user:token:17` only join the parts of a name, and `PASS: …`
/// is the result of a test.
fn is_assigned(name: &str, after: &str) -> bool {
    let is_part_of_name = after.strip_prefix(':').is_some_and(|it| it.starts_with(char::is_alphanumeric))
        && !name.contains(char::is_uppercase)
        && !name.contains("password");
    let is_result = name.eq_ignore_ascii_case("pass") && after.starts_with(": ");
    after.trim_start_matches(['"', '\'', '\\']).starts_with(['=', ':']) && !is_part_of_name && !is_result
}

/// Whether these arguments of redis-cli include the name of a command. A variable may hold options, so it does not count.
fn names_command(arguments: &str) -> bool {
    const MOST_OPTIONS: usize = 64;
    let words = arguments.split_whitespace().map(|word| word.trim_matches(['"', '\'', '\\', ',', ':']));
    let mut is_value = false;
    for word in words.take(MOST_OPTIONS).filter(|word| !word.is_empty()) {
        if !is_value && word.bytes().all(|byte| byte.is_ascii_alphabetic()) {
            return true;
        }
        is_value = CLI_VALUE_OPTIONS.contains(&word) || CLI_OPTIONS.contains(&word);
    }
    false
}

/// Whether the text after a `$` names a variable or begins a substitution.
fn is_reference(text: &str) -> bool {
    text.starts_with(|letter: char| letter.is_ascii_alphanumeric() || "_{($@*".contains(letter))
}

/// Whether it is a switch, an option, a path or a format, which variables such as `USE_AUTH` and `DB_SECRET` may have too.
fn is_other_value(value: &str) -> bool {
    let is_path = value.starts_with('/') && !value.contains(char::is_uppercase);
    is_path
        || value.starts_with("%s")
        || is_short_option(value)
        || SWITCHES.iter().any(|switch| switch.eq_ignore_ascii_case(value))
}

/// Whether a command goes on after the line end at this position: after a backslash, or in a list of YAML.
fn continues(text: &str, line_end: usize) -> bool {
    let next = text[line_end + 1..].trim_start_matches([' ', '\t']);
    text[..line_end].trim_end_matches([' ', '\r']).ends_with(['\\', ',']) || next.starts_with('-')
}
