//! The releases that have a bug.
//!
//! A known fix decides first. A trial that missed a weakness decides nothing, because it may need another timing there.

use std::fmt;

use rcsim_protocol::settings::Releases;
use rcsim_protocol::{Series, SharedSort};

use super::Bug;

/// Whether a release has a bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// The release has the bug.
    Yes,
    /// The release has a fix for a part of the bug.
    Partly,
    /// Found by reading the source code; never observed.
    Suspected,
    /// Redis 7.0.15 does not have it, but later versions do.
    Later,
    /// The release has the fix, or is not known to have had the bug.
    No,
    /// The bug's script did not show it.
    NotSeen,
    /// The bug is known only from trials with other releases.
    NotTried,
}

/// The servers that were tried, each like `Redis 7.0.15`.
#[derive(Debug, PartialEq, Eq)]
pub struct Trials {
    /// The servers whose real processes have shown the bug.
    pub in_real_time: Vec<&'static str>,
    /// The servers whose binaries have shown it inside rcsim.
    pub in_virtual_time: Vec<&'static str>,
    /// The servers on which the bug's script did not show it.
    pub missed: Vec<&'static str>,
    /// Further sentences about the trials in real time.
    pub note: Option<&'static str>,
}

/// A set of releases, such as `Redis, Valkey 8.0.5, Valkey 9.0+`. A number reaches to the end of its series, because a
/// backport says nothing about the next one. With `+`, it includes all later series.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ReleaseRanges(pub(super) Vec<Range>);

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Range {
    pub(super) first: Series,
    is_open: bool,
}

impl Bug {
    /// Whether Redis 7.0.15 has the bug. [`Presence::No`] means that no later release has it either.
    pub fn presence(&self) -> Presence {
        match self.presence_in(rcsim_protocol::version::BASELINE) {
            Presence::No if !self.affects.is_empty() => Presence::Later,
            presence => presence,
        }
    }

    /// Whether servers of this version or release have the bug. Never [`Presence::Later`].
    pub fn presence_in(&self, release: impl Into<Series>) -> Presence {
        let release = release.into();
        let is_missed = || self.trials.missed.iter().any(|it| parse_release(it) == Some(release));
        match self.affects.contains(release) {
            _ if self.fixed.contains(release) || self.affects.is_empty() => Presence::No,
            _ if !self.is_weakness() && is_missed() => Presence::NotSeen,
            false if self.is_weakness() => Presence::No,
            false => Presence::NotTried,
            true if self.is_suspected => Presence::Suspected,
            true if self.partly.contains(release) => Presence::Partly,
            true => Presence::Yes,
        }
    }

    /// Whether the servers of a release have the bug, or a part of it. Only then may it explain a finding.
    pub fn is_in(&self, release: impl Into<Series>) -> bool {
        matches!(self.presence_in(release), Presence::Yes | Presence::Partly)
    }

    /// The measured release series that have the bug, although the closest simulated version does not: `Valkey 8.0`.
    pub fn releases_without_model(&self) -> Vec<String> {
        let measured = Releases::ALL.iter().map(Series::from);
        measured.filter(|it| self.is_in(*it) && !self.is_in(it.version())).map(series_name).collect()
    }
}

impl Presence {
    /// The short form for tables.
    pub const fn word(self) -> &'static str {
        match self {
            Presence::Yes => "yes",
            Presence::Partly => "partly",
            Presence::Suspected => "suspected",
            Presence::Later => "no, later versions have it",
            Presence::No => "no",
            Presence::NotSeen => "not seen",
            Presence::NotTried => "not tried",
        }
    }
}

impl Trials {
    /// The servers that have shown the bug in any way.
    pub fn seen(&self) -> Vec<&'static str> {
        let mut seen = [self.in_real_time.as_slice(), &self.in_virtual_time].concat();
        seen.shared_sort();
        seen.dedup();
        seen
    }

    /// The servers that were tried, and have shown it in no way.
    pub fn not_seen(&self) -> Vec<&'static str> {
        self.missed.iter().copied().filter(|it| !self.in_virtual_time.contains(it)).collect()
    }

    /// The measured release series for which no result is recorded.
    pub fn not_tried(&self) -> Vec<String> {
        let tried = ReleaseRanges::series_of(&[self.seen(), self.not_seen()].concat());
        Releases::ALL.iter().map(Series::from).filter(|it| !tried.contains(*it)).map(series_name).collect()
    }
}

impl ReleaseRanges {
    /// Whether the release is in the set.
    pub fn contains(&self, release: Series) -> bool {
        self.0.iter().any(|Range { first, is_open }| {
            first.vendor() == release.vendor()
                && first.numbers() <= release.numbers()
                && (*is_open || first.numbers()[..2] == release.numbers()[..2])
        })
    }

    /// Whether the ranges contain no release.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn parse(list: &str) -> Result<ReleaseRanges, String> {
        let range = |text: &str| {
            let whole = if text.contains(' ') { text } else { &format!("{text} 0.0+") };
            let first = parse_release(whole.trim_end_matches('+'));
            let range = first.map(|first| Range { first, is_open: whole.ends_with('+') });
            range.ok_or_else(|| format!("\"{text}\" is not like Redis, Redis 7.2, Redis 7.2.4 or Redis 7.2+"))
        };
        list.split(", ").map(range).collect::<Result<_, _>>().map(ReleaseRanges)
    }

    /// The whole series of each of these servers.
    pub(super) fn series_of(servers: &[&str]) -> ReleaseRanges {
        let firsts = servers.iter().filter_map(|it| parse_release(&series_name(parse_release(it)?)));
        ReleaseRanges(firsts.map(|first| Range { first, is_open: false }).collect())
    }
}

impl fmt::Display for ReleaseRanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let describe = |range: &Range| match (series_name(range.first), range.first.numbers(), range.is_open)
        {
            (_, [0, ..], _) => range.first.vendor().to_owned(),
            (series, [.., 0], false) => series,
            (series, [.., 0], true) => format!("{series} and later"),
            (series, [major, minor, patch], false) => format!("{series} since {major}.{minor}.{patch}"),
            (series, [.., patch], true) => format!("{series}.{patch} and later"),
        };
        f.write_str(&Vec::from_iter(self.0.iter().map(describe)).join(", "))
    }
}

/// Reads `Valkey 8.0` or `Valkey 8.0.5`.
pub(super) fn parse_release(text: &str) -> Option<Series> {
    let (vendor, numbers) = text.split_once(' ')?;
    let has_numbers = matches!(numbers.split('.').count(), 2 | 3)
        && numbers.split('.').all(|number| number.parse::<u32>().is_ok());
    Some(Series::of_server(vendor, numbers)).filter(|it| has_numbers && it.vendor() == vendor)
}

fn series_name(release: Series) -> String {
    let [major, minor, _] = release.numbers();
    format!("{} {major}.{minor}", release.vendor())
}
