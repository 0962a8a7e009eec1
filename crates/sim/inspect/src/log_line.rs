//! The lines of a server's log.

/// A line of the log, without the process ID and the time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LogLine<'a> {
    /// The letter of the writer: `M` for a master, `S` for a replica, `C` for a forked child; 0 in a line without a prefix.
    pub role: u8,
    /// The message.
    pub text: &'a str,
}

impl<'a> LogLine<'a> {
    /// Splits a line such as `7:M 01 Jan 2024 00:00:00.000 * Ready`. Crash reports also have lines without a prefix.
    pub(crate) fn parse(line: &'a str) -> LogLine<'a> {
        Self::parse_prefixed(line).unwrap_or(LogLine { role: 0, text: line })
    }

    fn parse_prefixed(line: &'a str) -> Option<LogLine<'a>> {
        let (process_id, rest) = line.split_once(':')?;
        process_id.parse::<u32>().ok()?;
        let (role, rest) = rest.split_once(' ')?;
        if role == "signal-handler" {
            return Some(LogLine { role: 0, text: rest.split_once(") ")?.1 });
        }
        let is_level = |word: &[u8]| matches!(word, [b' ', b'.' | b'-' | b'*' | b'#', b' ']);
        let level_at = rest.as_bytes().windows(3).position(is_level)?;
        Some(LogLine { role: *role.as_bytes().first()?, text: &rest[level_at + 3..] })
    }
}

/// Joins the pieces in which a server writes its log to whole lines.
#[derive(Clone, Debug, Default)]
pub(crate) struct LineSplitter {
    unfinished: Vec<u8>,
}

impl LineSplitter {
    /// Calls `on_line` for each line that these bytes complete.
    pub(crate) fn split(&mut self, bytes: &[u8], mut on_line: impl FnMut(&LogLine<'_>)) {
        self.unfinished.extend_from_slice(bytes);
        let Some(end) = self.unfinished.iter().rposition(|byte| *byte == b'\n') else { return };
        for line in String::from_utf8_lossy(&self.unfinished[..end]).lines() {
            on_line(&LogLine::parse(line));
        }
        self.unfinished.drain(..=end);
    }
}
