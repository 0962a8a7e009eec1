//! Reads a file as a stream, and hands its lines to the processes that wrote them.

use std::collections::BTreeSet;
use std::io::{self, BufReader, Read};

use rcsim_formats::logs::pattern::quotable;
use rcsim_protocol::Gather;
use thiserror::Error;

use super::line::{LogLine, unwrapped};
use super::lines::Lines;
use super::log::Log;
use super::nodes;
use super::segments::Segments;
use super::time::WrittenTime;
use super::wrapping::{Numbered, WholeLines};

const BUFFER_BYTES: usize = 1 << 18;
/// Reading ends after this many lines without one of a server, and after this many messages of a server.
const LINES_WITHOUT_SERVER: u64 = 50_000;
const MOST_MOMENTS: usize = 1_000_000;
/// Reading also ends after this many bytes without a line of a server.
const BYTES_WITHOUT_SERVER: usize = 64 << 20;
/// A file with the newest line first is kept in memory, up to this many bytes.
const LONGEST_REVERSED: usize = 256 << 20;
/// The most nodes in all logs: those that wrote them, and those that they name.
const MOST_NODES: usize = 5_000;
/// This many lines show whether a file has the newest line first.
const SAMPLE_LINES: usize = 300;

/// Why a file cannot be used.
#[derive(Debug, Error)]
pub enum LogError {
    /// It cannot be read.
    #[error("cannot read it: {0}")]
    Io(#[from] io::Error),
    /// No server wrote it.
    #[error(
        "{found}; give rcsim the logs of redis-server or valkey-server (`logfile` in redis.conf, `docker \
         logs`, `journalctl`)"
    )]
    NoLog {
        /// The real content of the file.
        found: String,
    },
    /// It has too much.
    #[error(
        "it has more than {MOST_MOMENTS} messages about the cluster; choose the time of the incident with --from and --to"
    )]
    TooMuch,
    /// It has the newest line first, and is too long to be reversed.
    #[error("it has the newest line first and more than the limit of {} MiB; reverse it with `tac`", LONGEST_REVERSED >> 20)]
    TooLongReversed,
    /// The logs name too many nodes.
    #[error(
        "the logs name more than the limit of {MOST_NODES} nodes; choose the time of the incident with --from and --to"
    )]
    TooManyNodes,
}

/// The period that counts, by the clock of the logs. Both ends are included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Window {
    /// Its beginning, if it has one.
    pub from: Option<WrittenTime>,
    /// Its end, if it has one.
    pub to: Option<WrittenTime>,
}

impl Window {
    pub(crate) fn begins_after(self, time: WrittenTime) -> bool {
        self.from.is_some_and(|from| time.compare(from).is_lt())
    }

    pub(crate) fn contains(self, time: WrittenTime) -> bool {
        !self.begins_after(time) && self.to.is_none_or(|to| time.compare(to).is_le())
    }
}

/// Reads the logs in a file: one for each node that has lines in it.
///
/// # Errors
/// [`LogError`], if it cannot be read, is no log, or has too much.
pub fn read(name: &str, mut source: impl Read, window: Window) -> Result<Vec<Log>, LogError> {
    read_logs(name, &mut source, window)
}

/// Not generic, so that it is compiled with this crate's optimisation, and not with the caller's.
fn read_logs(name: &str, source: &mut dyn Read, window: Window) -> Result<Vec<Log>, LogError> {
    let mut lines = WholeLines::new(Lines::new(BufReader::with_capacity(BUFFER_BYTES, source))?);
    let mut head: Vec<Numbered> = Vec::new();
    while head.len() < SAMPLE_LINES
        && let Some(line) = lines.next()?
    {
        head.push(line);
    }
    if head.is_empty() {
        // A node that had nothing to say.
        return Ok(vec![Log { name: name.to_owned(), ..Log::default() }]);
    }
    let first =
        head.iter().map(|(_, line)| line.trim()).find(|line| !line.is_empty()).unwrap_or("").to_owned();
    let is_reversed = is_newest_first(&head);
    let mut bytes: usize = head.iter().map(|(_, line)| line.len()).sum();
    while is_reversed && let Some(line) = lines.next()? {
        bytes += line.1.len() + size_of::<Numbered>();
        if bytes > LONGEST_REVERSED {
            return Err(LogError::TooLongReversed);
        }
        head.push(line);
    }
    if is_reversed {
        // Headings keep their place above their lines.
        let is_logged = |(_, line): &Numbered| LogLine::parse(&unwrapped(line)).is_some();
        head.split_mut(|line| !is_logged(line)).for_each(<[_]>::reverse);
    }
    let mut segments = Segments::new(window);
    head.iter().for_each(|(number, line)| segments.add(*number, line));
    let mut count = head.len() as u64;
    while (count < LINES_WITHOUT_SERVER && bytes < BYTES_WITHOUT_SERVER || !segments.is_empty())
        && let Some((number, line)) = lines.next()?
    {
        (count, bytes) = (count + 1, bytes.saturating_add(line.len()));
        segments.add(number, &line);
        if segments.kept() > MOST_MOMENTS {
            return Err(LogError::TooMuch);
        }
    }
    if segments.is_empty() {
        let found = segments.instead().map_or_else(|| instead(&first), str::to_owned);
        return Err(LogError::NoLog { found });
    }
    Ok(nodes::logs(name, segments.finish()))
}

/// Checks the number of nodes in the logs of all files, before they are compared with each other.
///
/// # Errors
/// [`LogError::TooManyNodes`]
pub fn check_node_count(logs: &[Log]) -> Result<(), LogError> {
    let moments = logs.iter().flat_map(|log| &log.moments);
    let named: BTreeSet<_> = moments.flat_map(|moment| moment.said.others()).gather();
    if logs.len().max(named.len()) > MOST_NODES { Err(LogError::TooManyNodes) } else { Ok(()) }
}

/// Whether time runs backwards, as in the exports of log viewers.
fn is_newest_first(lines: &[Numbered]) -> bool {
    let head =
        |(_, line): &Numbered| LogLine::parse(&unwrapped(line)).map(|(line, _)| (line.pid, line.at_ms));
    let heads: Vec<Option<(u32, i64)>> = lines.iter().map(head).collect();
    let steps = heads.windows(2).filter_map(|pair| pair[0].zip(pair[1]));
    let steps = steps.filter(|(one, next)| one.0 == next.0).map(|(one, next)| next.1 - one.1);
    let backwards = steps.clone().filter(|step| *step < 0).count();
    backwards >= 2 && backwards > 3 * steps.filter(|step| *step > 0).count()
}

/// Describes a file that no server wrote, by its first line.
fn instead(first: &str) -> String {
    let shown: String = quotable(first).chars().take(60).collect();
    match first {
        "" => "it has only empty lines".to_owned(),
        _ if first.contains('\0') => "its first line has zero bytes, so it is not UTF-8; if it is UTF-16 without a byte \
                                      order mark, convert it with `iconv -f UTF-16LE -t UTF-8`, or with UTF-16BE"
            .to_owned(),
        _ if first.starts_with('{') => format!("it looks like JSON: {shown}"),
        _ if first.contains('@') && (first.contains("master") || first.contains("slave")) => {
            "this is CLUSTER NODES, which `rcsim doctor` and `rcsim import nodes` read".to_owned()
        }
        _ => format!("no line is a server's log line, with pid and time; the input begins with: {shown}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::moment;

    #[test]
    fn a_limit_with_an_offset_chooses_one_of_two_equal_hours() {
        let text = "900:M 2026-10-25T02:30:00.000+02:00 * Cluster state changed: ok
900:M 2026-10-25T02:10:00.000+01:00 * Cluster state changed: fail
900:M 2026-10-25T02:40:00.000+01:00 * Cluster state changed: ok";
        let lines = |from: &str| {
            let logs = read("db.log", text.as_bytes(), Window { from: moment(from), to: None });
            logs.expect("it is a log")[0].lines
        };
        assert_eq!(lines("2026-10-25T02:20:00+02:00"), 3);
        assert_eq!(lines("2026-10-25T02:20:00+01:00"), 1);
        assert_eq!(lines("2026-10-25T02:20:00"), 2);
    }
}
