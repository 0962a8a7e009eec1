//! The properties of a directive.

use super::{Reason, Release, Releases, Settings};
use crate::version::Version;

/// A condition for the text of a value.
pub(super) type TextCheck = fn(&str) -> Result<(), Reason>;

/// One directive of redis.conf, with the values that any release takes; [`Directive::in_release`] gives those of one.
#[derive(Clone, Copy, Debug)]
pub struct Directive {
    /// The directive's name, in lower case.
    pub name: &'static str,
    /// Another name that means the same (`slave` for `replica`).
    pub alias: Option<&'static str>,
    /// What the directive's value counts.
    pub unit: Unit,
    /// The allowed range, both ends included; `None` if the value is not a number.
    pub range: Option<(i128, i128)>,
    /// The words allowed; empty unless the unit is [`Unit::Choice`].
    pub choices: &'static [&'static str],
    /// The directive's default, as redis.conf would write it.
    pub default: &'static str,
    /// When the directive can be changed.
    pub change: Changeable,
    /// Whether this simulator gives it effect.
    pub effect: DirectiveEffect,
    /// A description in one sentence, with the rule.
    pub meaning: &'static str,
    /// The releases that have it, or had it and still start with it.
    pub releases: Releases,
    /// Whether CONFIG GET shows it only by its full name, not for a pattern.
    pub is_hidden: bool,
    pub(super) check: Option<TextCheck>,
    pub(super) parse: fn(&mut Settings, &Directive, &str) -> Result<(), Reason>,
    pub(super) print: fn(&Settings) -> String,
}

impl Directive {
    /// Whether a server of this version has it.
    pub fn is_in(&self, version: Version) -> bool {
        self.in_release(Release::of(version)).is_some()
    }

    /// Whether the directive is a line of redis.conf that CONFIG GET and CONFIG SET do not know.
    pub fn is_only_in_files(&self) -> bool {
        matches!(self.name, "user" | "rename-command")
    }

    /// The directive's name or its alias, whichever this is in any case; `None` if it is neither.
    pub fn spelling(&self, name: &str) -> Option<&'static str> {
        let mut spellings = [Some(self.name), self.alias].into_iter().flatten();
        spellings.find(|spelling| spelling.eq_ignore_ascii_case(name))
    }
}

/// The unit of a directive's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// `yes` or `no`.
    YesNo,
    /// A number of milliseconds.
    Milliseconds,
    /// A number of seconds.
    Seconds,
    /// A number of bytes; `1k` is 1000 and `1kb` 1024 of them, likewise `m`, `mb`, `g`, `gb`.
    Bytes,
    /// A plain number.
    Count,
    /// One of a few words.
    Choice,
    /// Any text.
    Text,
    /// The name of a file or directory, without `/`.
    FileName,
    /// Pairs of seconds and changes: `3600 1 300 100`; nothing for none.
    SavePoints,
    /// Classes of clients, each with a hard limit, a soft limit and seconds: `slave 256mb 64mb 60`.
    OutputLimits,
}

/// When a directive can be changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Changeable {
    /// CONFIG SET can change the directive at any time.
    AtRunTime,
    /// The directive can be set only before the start.
    AtStart,
    /// Only before the start, unless protected directives were allowed there.
    Protected,
}

/// Whether this simulator gives a directive effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DirectiveEffect {
    /// The directive has the same effect as in Redis.
    Live,
    /// Accepted and stored, but not implemented yet.
    DataPath,
    /// Accepted and stored, without effect, because it is not relevant for a simulation (log files, for example).
    Outside,
}
