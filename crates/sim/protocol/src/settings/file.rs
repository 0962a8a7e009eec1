//! Parses redis.conf, including repeated directives and arguments of the command line (rules CF-34 … CF-37).
//!
//! The grammar is exactly that of each release, as tested with running servers: a quote may begin inside a word, a `#`
//! after a value is part of the line, and a file may be included twice. The code is here because both nodes and
//! importers need it.
//!
//! This module reads no files. The caller handles `include`.

mod words;

pub use words::{ConfigWord, quoted_if_needed, split};

use std::collections::BTreeSet;

use thiserror::Error;

use super::{Directive, Reason, Release, Releases, Settings, Unit};

/// The directives whose value may be written as several words (CF-35).
const TAKE_SEVERAL: [&str; 10] = [
    "bind",
    "client-output-buffer-limit",
    "cluster-slot-stats-enabled",
    "latency-tracking-info-percentiles",
    "oom-score-adj-values",
    "rdma-bind",
    "replicaof",
    "save",
    "shutdown-on-sigint",
    "shutdown-on-sigterm",
];

/// Directives of releases before 7.0, which all later releases take with one value and ignore.
const OBSOLETE: [&str; 3] = ["list-max-ziplist-entries", "list-max-ziplist-value", "lua-replicate-commands"];

/// The prefixes of the settings of the modules that come with Redis 8. Other module settings have a dot in their names.
const MODULE_PREFIXES: [&str; 4] = ["search-", "ts-", "bf-", "cf-"];

/// Why a line of redis.conf is refused; printed with Redis' words.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum LineError {
    /// A quote is not closed, or is followed by another character.
    #[error("Unbalanced quotes in configuration line")]
    UnbalancedQuotes,
    /// No directive of this name.
    #[error("Bad directive or wrong number of arguments")]
    Unknown,
    /// A directive with too many or too few values.
    #[error("wrong number of arguments")]
    WrongNumber,
    /// A value that the directive refuses.
    #[error("{0}")]
    Refused(Reason),
    /// A second `user` line with this name.
    #[error(
        "Error in user declaration '{0}': Duplicate user found. A user can only be defined once in config files"
    )]
    DuplicateUser(String),
}

/// One line that is neither empty nor a comment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigLine<'t> {
    /// Counted from 1.
    pub number: u32,
    /// Where the line begins in the text, in bytes, without blanks before it.
    pub start: usize,
    /// The line, without blanks around it.
    pub text: &'t str,
}

/// The lines that contain a directive, in order.
pub fn lines(text: &str) -> impl Iterator<Item = ConfigLine<'_>> {
    let blanks = [' ', '\t', '\r', '\n'];
    let mut start = 0;
    let numbered = text.split('\n').enumerate().map(move |(index, line)| {
        let begin = start;
        start += line.len() + 1;
        let indent = line.len() - line.trim_start_matches(blanks).len();
        ConfigLine { number: index as u32 + 1, start: begin + indent, text: line.trim_matches(blanks) }
    });
    numbered.filter(|line| !line.text.is_empty() && !line.text.starts_with('#'))
}

/// The meaning of a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LineMeaning {
    /// A directive was set.
    Set(&'static str),
    /// Another file is to be read here: this path or pattern.
    Include(String),
    /// A line that the server takes and ignores: the name of its directive.
    Obsolete(&'static str),
    /// `replicaof`, and whether it names a master. A cluster node with a master does not start.
    ReplicaOf(bool),
    /// `loadmodule`.
    LoadModule,
    /// A setting of a module. The server starts only if a module with this setting is loaded.
    ModuleSetting,
}

/// Reads the lines of one start: those of the file, of the files it includes, and of the command line.
#[derive(Clone, Debug)]
pub struct ConfigReader {
    /// A line is taken if one of these releases takes it.
    releases: Releases,
    /// Whether a `save` was read: the first one puts away the default save points, further ones add (CF-36).
    saved: bool,
    /// An included file has ended, and no other one has begun since: each `save` replaces all save points (CF-36).
    is_behind_include: bool,
    /// The names of the `user` lines so far.
    users: BTreeSet<String>,
}

/// A reader for all releases.
impl Default for ConfigReader {
    fn default() -> ConfigReader {
        ConfigReader::new(Releases::ALL)
    }
}

impl ConfigReader {
    /// A reader for a server that is one of these releases, which are at least one.
    pub fn new(releases: Releases) -> ConfigReader {
        ConfigReader { releases, saved: false, is_behind_include: false, users: BTreeSet::new() }
    }

    /// The words of a line, by the grammar of the reader's releases (CF-34).
    ///
    /// # Errors
    /// [`LineError::UnbalancedQuotes`].
    pub fn split(&self, line: &str) -> Result<Vec<ConfigWord>, LineError> {
        let joins_quotes = self.releases.iter().any(|release| release >= Release::Valkey90);
        words::split_with(line, joins_quotes).ok_or(LineError::UnbalancedQuotes)
    }

    /// Takes one line, split into words.
    ///
    /// # Errors
    /// What Redis would print before it ends; nothing is changed.
    pub fn take(&mut self, words: &[ConfigWord], settings: &mut Settings) -> Result<LineMeaning, LineError> {
        let Some((first, values)) = words.split_first() else { return Err(LineError::Unknown) };
        let values: Vec<&str> = values.iter().map(|word| word.text.as_str()).collect();
        let name = first.text.to_ascii_lowercase();
        let releases = self.releases;
        let take = |release| self.take_in(release, &name, &values, settings);
        releases.try_each(take, |error| *error == LineError::Unknown)
    }

    /// To be called when the lines of an included file have been taken.
    pub fn end_include(&mut self) {
        self.is_behind_include = true;
    }

    fn take_in(
        &mut self,
        release: Release,
        name: &str,
        values: &[&str],
        settings: &mut Settings,
    ) -> Result<LineMeaning, LineError> {
        if let Some(directive) = Settings::directive_in(release, name).filter(|it| !it.is_only_in_files()) {
            return self.set(release, &directive, values, settings);
        }
        match (name, values) {
            ("include", [path]) => {
                self.is_behind_include = false;
                Ok(LineMeaning::Include((*path).to_owned()))
            }
            ("rename-command", [old, new]) => {
                settings.rename_command.add(old, new, Releases::only(release)).map_err(LineError::Refused)?;
                Ok(LineMeaning::Set("rename-command"))
            }
            ("user", [user, ..]) => {
                if !self.users.insert((*user).to_owned()) {
                    return Err(LineError::DuplicateUser((*user).to_owned()));
                }
                settings.user.0.push(values.join(" "));
                Ok(LineMeaning::Set("user"))
            }
            ("loadmodule", [_, ..]) => Ok(LineMeaning::LoadModule),
            ("sentinel", []) => Ok(LineMeaning::Obsolete("sentinel")),
            ("sentinel", _) => Err(invalid("sentinel directive while not in sentinel mode")),
            (_, [_, ..]) if is_module_setting(release, name) => Ok(LineMeaning::ModuleSetting),
            (_, [_]) => obsolete(release, name).map(LineMeaning::Obsolete).ok_or(LineError::Unknown),
            _ => Err(LineError::Unknown),
        }
    }

    fn set(
        &mut self,
        release: Release,
        directive: &Directive,
        values: &[&str],
        settings: &mut Settings,
    ) -> Result<LineMeaning, LineError> {
        let takes_several = TAKE_SEVERAL.contains(&directive.name) && directive.unit != Unit::YesNo;
        let values: Vec<String> = match values {
            // A list may be quoted as a whole.
            [list] if takes_several && !list.is_empty() => {
                self.split(list).unwrap_or_default().into_iter().map(|word| word.text).collect()
            }
            // A blank inside an element must not separate it when the elements are joined.
            _ if takes_several => values.iter().map(|value| value.replace(' ', "_")).collect(),
            [value] => vec![(*value).to_owned()],
            _ => return Err(LineError::WrongNumber),
        };
        match directive.name {
            "replicaof" => return names_master(release, &values).map(LineMeaning::ReplicaOf),
            "save" => self.save(directive, &values, settings)?,
            "client-output-buffer-limit" => buffer_limits(directive, &values, settings)?,
            _ => assign(settings, directive, &values.join(" "))?,
        }
        Ok(LineMeaning::Set(directive.name))
    }

    fn save(
        &mut self,
        save: &Directive,
        values: &[String],
        settings: &mut Settings,
    ) -> Result<(), LineError> {
        let mut points = std::mem::take(&mut settings.save);
        let read = assign(settings, save, &values.join(" "));
        if read.is_ok() {
            if self.is_behind_include || !self.saved || values == [""] {
                points.clear();
            }
            points.append(&mut settings.save);
            self.saved |= !self.is_behind_include;
        }
        settings.save = points;
        read
    }
}

fn assign(settings: &mut Settings, directive: &Directive, value: &str) -> Result<(), LineError> {
    settings.assign(directive, directive.name, value).map_err(|error| LineError::Refused(error.reason))
}

fn invalid(text: &'static str) -> LineError {
    LineError::Refused(Reason::Invalid(text))
}

fn is_module_setting(release: Release, name: &str) -> bool {
    let has_prefix = MODULE_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
    name.contains('.') || has_prefix && Releases::since(Release::Redis80).contains(release)
}

/// The name of a directive that the release takes and ignores.
fn obsolete(release: Release, name: &str) -> Option<&'static str> {
    let removed = Settings::directive(name).filter(|directive| directive.is_obsolete_in(release));
    removed.map(|directive| directive.name).or_else(|| OBSOLETE.into_iter().find(|old| *old == name))
}

/// Whether the values of `replicaof` are a host and a port, and not `no one`.
fn names_master(release: Release, values: &[String]) -> Result<bool, LineError> {
    let [host, port] = values else { return Err(LineError::WrongNumber) };
    if host.eq_ignore_ascii_case("no") && port.eq_ignore_ascii_case("one") {
        Ok(false)
    } else if port.is_empty() || port.parse::<u16>().is_ok() {
        Ok(true)
    } else if Releases::VALKEY.contains(release) {
        Err(invalid("Invalid primary port"))
    } else {
        Err(invalid("Invalid master port"))
    }
}

/// Classes that are not named keep the limits that they have, so a line without any changes nothing.
fn buffer_limits(limits: &Directive, values: &[String], settings: &mut Settings) -> Result<(), LineError> {
    if values.is_empty() {
        return Ok(());
    }
    let all = format!("{} {}", (limits.print)(settings), values.join(" "));
    assign(settings, limits, &all)
}

/// The settings of a file without includes. The directives of all releases are known.
///
/// # Errors
/// The number of the first line that Redis refuses, and why.
pub fn read(text: &str) -> Result<Settings, (u32, LineError)> {
    let mut reader = ConfigReader::default();
    let mut settings = Settings::default();
    for line in lines(text) {
        let meaning = reader.split(line.text).and_then(|words| reader.take(&words, &mut settings));
        meaning.map_err(|error| (line.number, error))?;
    }
    Ok(settings)
}

/// The lines that the arguments of `redis-server` behind the file name add to it (CF-37): `--name value ...`.
pub fn lines_of_arguments(arguments: &[String]) -> String {
    let mut lines = String::new();
    // Whether the last option has a value, so that `--` may begin another one.
    let mut complete = true;
    for (index, argument) in arguments.iter().enumerate() {
        let option = if complete { argument.strip_prefix("--") } else { None };
        let Some(option) = option else {
            lines.push_str(&crate::arguments::quoted(argument.as_bytes()));
            lines.push(' ');
            complete = true;
            continue;
        };
        if !lines.is_empty() {
            lines.push('\n');
        }
        lines.push_str(option);
        lines.push(' ');
        complete = split(argument).is_none_or(|words| words.len() != 1);
        let next = arguments.get(index + 1);
        if !complete
            && argument.eq_ignore_ascii_case("--save")
            && next.is_none_or(|next| next.starts_with("--"))
        {
            lines.push_str("\"\"");
            complete = true;
        }
    }
    lines
}

#[cfg(test)]
mod tests;
