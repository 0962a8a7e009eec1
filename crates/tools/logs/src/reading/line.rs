//! The head of a log line: process, role, time. The message follows it.
//!
//! Before it may stand what docker, journald, kubectl or a mail put there.

use std::borrow::Cow;

use serde_json::Value;

use super::time::{WrittenTime, leading_time, syslog_time, wrapper_time};

/// What a process was when it wrote a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LoggedRole {
    /// A master.
    Master,
    /// A replica.
    Replica,
    /// A child, or a process that has only begun.
    Child,
    /// Redis Sentinel, which is no part of a cluster.
    Sentinel,
    /// The line has no role.
    Unknown,
    /// A signal handler. Its times are whole seconds in UTC, unlike those of the other lines.
    SignalHandler,
}

/// One line of a server's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogLine<'a> {
    /// The text before the head.
    pub prefix: &'a str,
    /// The process; 0 if the line has none.
    pub pid: u32,
    /// Its role.
    pub role: LoggedRole,
    /// Its timestamp.
    pub time: WrittenTime,
    /// When it was written, in ms since 1970: at first as its timestamp shows it, later on the clock of its whole file.
    pub at_ms: i64,
    /// Whether its level is warning.
    pub is_warning: bool,
    /// The message.
    pub text: &'a str,
}

impl<'a> LogLine<'a> {
    /// The first log line in a text, and the rest of the text if another log line follows: Markdown joins lines.
    pub fn parse(text: &'a str) -> Option<(LogLine<'a>, &'a str)> {
        let Some(mut line) = plain_line(text) else {
            let line = key_value_line(text)
                .or_else(|| without_role(text))
                .or_else(|| time_first(text))
                .or_else(|| syslog_line(text))?;
            return Some((line, ""));
        };
        let Some(next) = plain_line(line.text) else { return Some((line, "")) };
        // The next line has the same kind of prefix.
        let words = line.prefix.split_whitespace().count();
        let mut own = next.prefix.trim_end();
        if line.prefix.ends_with("| ") || line.prefix.ends_with("- ") {
            for _ in 0..words {
                own = own.rsplit_once(' ').map_or("", |(own, _)| own).trim_end();
            }
        }
        let rest = &line.text[own.len()..];
        line.text = own;
        Some((line, rest))
    }

    fn new(prefix: &'a str, pid: u32, role: LoggedRole, time: WrittenTime, rest: &'a str) -> LogLine<'a> {
        let rest = rest.trim();
        let text = rest.strip_prefix(['#', '-', '.']).unwrap_or(rest).trim_start_matches(['*', ' ']);
        LogLine { prefix, pid, role, time, at_ms: time.local_ms, is_warning: rest.starts_with('#'), text }
    }
}

/// A line of a file without what JSON, HTML, Markdown and editors did to it.
pub(crate) fn unwrapped(line: &str) -> Cow<'_, str> {
    const REPLACED: [(&str, &str); 20] = [
        ("\\r", ""),
        ("\\n", " "),
        ("\\t", " "),
        ("\\\"", "\""),
        ("\\*", "*"),
        ("\\#", "#"),
        ("\\<", "<"),
        ("\\>", ">"),
        ("\\_", "_"),
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&#39;", "'"),
        ("&nbsp;", " "),
        ("<br>", " "),
        ("<br/>", " "),
        ("\u{a0}", " "),
        ("\u{2019}", "'"),
        ("\u{feff}", ""),
        ("\t", " "),
        ("**", ""),
    ];
    if let Some(line) = from_json(line) {
        return Cow::Owned(line);
    }
    let is_odd = |byte: u8| matches!(byte, b'\\' | b'&' | b'\t' | 0x80..);
    let is_plain = !line.bytes().fold(false, |found, byte| found | is_odd(byte))
        && !["**", "  ", "<br"].iter().any(|mark| line.contains(mark));
    if is_plain {
        return Cow::Borrowed(line);
    }
    let line = REPLACED.iter().fold(line.to_owned(), |line, (from, to)| line.replace(from, to));
    Cow::Owned(line.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// The plain form of a line that Docker or a log collector put into a JSON object, or that Valkey wrote as one.
fn from_json(line: &str) -> Option<String> {
    let (prefix, object) = line.split_at(line.find('{')?);
    let object: Value = serde_json::from_str(object.trim_end().trim_end_matches(',')).ok()?;
    let first = |keys: &[&str]| keys.iter().find_map(|key| object.pointer(key)?.as_str());
    let message = first(&["/log", "/message", "/MESSAGE", "/msg", "/line", "/textPayload"])?.trim_end();
    let pod = ["/kubernetes/pod_name", "/resource/labels/pod_name", "/pod", "/container_name", "/_HOSTNAME"];
    let prefix = first(&pod).map_or(prefix.to_owned(), |pod| format!("{pod} | "));
    let (Some(role), Some(time)) = (first(&["/role"]), object.get("timestamp")) else {
        return Some(format!("{prefix}{}", unwrapped(message)));
    };
    let time = time.as_str().map_or_else(|| time.to_string(), str::to_owned);
    let pid = object.get("pid")?;
    let level = first(&["/level"]).unwrap_or("notice");
    Some(format!("{prefix}pid={pid} role={role} timestamp=\"{time}\" level={level} message=\"{message}\""))
}

/// `1234:M 22 Dec 2026 21:39:24.442 * text`, or `1234:signal-handler (1797975564) text`
fn plain_line(line: &str) -> Option<LogLine<'_>> {
    memchr::memchr_iter(b':', line.as_bytes()).find_map(|colon| {
        let (role, rest) = match line.as_bytes().get(colon + 1..colon + 3)? {
            b"M " => (LoggedRole::Master, &line[colon + 3..]),
            b"S " => (LoggedRole::Replica, &line[colon + 3..]),
            b"C " => (LoggedRole::Child, &line[colon + 3..]),
            b"X " => (LoggedRole::Sentinel, &line[colon + 3..]),
            b"si" => (LoggedRole::SignalHandler, line[colon..].strip_prefix(":signal-handler (")?),
            _ => return None,
        };
        let (time, rest) = match role {
            LoggedRole::SignalHandler => {
                let (seconds, rest) = rest.split_once(')')?;
                (WrittenTime::utc(i64::from(seconds.parse::<u32>().ok()?) * 1000), rest)
            }
            _ => leading_time(rest)?,
        };
        let prefix = line[..colon].trim_end_matches(|letter: char| letter.is_ascii_digit());
        Some(LogLine::new(prefix, line[prefix.len()..colon].parse().unwrap_or(0), role, time, rest))
    })
}

/// `pid=1234 role=primary timestamp="…" level=notice message="…"`
fn key_value_line(line: &str) -> Option<LogLine<'_>> {
    let (prefix, line) = line.split_at(line[..line.find(" role=")?].rfind("pid=")?);
    let value = |key: &str| {
        let (_, rest) = line.split_once(key)?;
        match rest.strip_prefix('"') {
            Some(quoted) => quoted.split('"').next(),
            None => rest.split_whitespace().next(),
        }
    };
    let role = match value("role=")? {
        "primary" | "master" => LoggedRole::Master,
        "replica" | "slave" => LoggedRole::Replica,
        "sentinel" => LoggedRole::Sentinel,
        _ => LoggedRole::Child,
    };
    let (time, _) = leading_time(value("timestamp=")?)?;
    let (_, text) = line.split_once("message=")?;
    let pid = value("pid=")?.parse().ok()?;
    let is_warning = value("level=") == Some("warning");
    Some(LogLine {
        prefix,
        pid,
        role,
        time,
        at_ms: time.local_ms,
        is_warning,
        text: text.trim().trim_matches('"'),
    })
}

/// The offsets of the first words of a line: its head follows a prefix of a few words at most.
fn word_starts(line: &str) -> impl Iterator<Item = usize> {
    [0].into_iter().chain(line.match_indices(' ').map(|(space, _)| space + 1)).take(12)
}

/// `[1234] 22 Dec 21:39:24.442 * text`, as old servers write it, or a line from which someone cut the head.
fn without_role(line: &str) -> Option<LogLine<'_>> {
    word_starts(line).find_map(|start| {
        let (time, rest) = leading_time(&line[start..])?;
        if !["* ", "# ", "- "].iter().any(|level| rest.starts_with(level)) {
            return None;
        }
        let before = line[..start].trim_end();
        let bracketed = before.strip_suffix(']').and_then(|before| before.rsplit_once('['));
        let (prefix, pid) = bracketed.and_then(|(prefix, pid)| Some((prefix, pid.parse().ok()?))).unzip();
        let prefix = prefix.unwrap_or(before.trim_end_matches(['M', 'S', 'C']));
        Some(LogLine::new(prefix, pid.unwrap_or(0), LoggedRole::Unknown, time, rest))
    })
}

/// `2026-12-22 21:39:24.442 1234:M text`, or `I1222 21:39:24.442 1 * 1234:M text`: a wrapper wrote the time instead of the server.
fn time_first(line: &str) -> Option<LogLine<'_>> {
    let (prefix, (time, rest)) =
        word_starts(line).find_map(|start| Some((&line[..start], wrapper_time(&line[start..])?)))?;
    let (colon, role) =
        [(":M ", LoggedRole::Master), (":S ", LoggedRole::Replica), (":C ", LoggedRole::Child)]
            .into_iter()
            .find_map(|(mark, role)| Some((rest.find(mark)?, role)))?;
    let pid = rest[..colon].rsplit(' ').next()?.parse().ok()?;
    Some(LogLine::new(prefix, pid, role, time, &rest[colon + 3..]))
}

/// `Dec 22 21:39:24 host redis[1234]: text`: with `syslog-enabled` the server writes no head.
fn syslog_line(line: &str) -> Option<LogLine<'_>> {
    let (time, rest) = syslog_time(line).or_else(|| leading_time(line))?;
    let (source, text) = rest.split_once("]: ")?;
    let (prefix, pid) = source.rsplit_once('[')?;
    let program = prefix.rsplit(' ').next()?;
    (program.starts_with("redis") || program.starts_with("valkey")).then_some(LogLine::new(
        prefix,
        pid.parse().ok()?,
        LoggedRole::Unknown,
        time,
        text,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    const AT: i64 = 1_797_975_564_442;

    #[test]
    fn a_line_is_found_behind_any_prefix_and_in_any_format_of_its_time() {
        for line in [
            "7171:M 22 Dec 2026 21:39:24.442 * Cluster state changed: ok",
            "Dec 22 21:39:24 host redis[7171]: 7171:M 22 Dec 2026 21:39:24.442 # Cluster state changed: ok",
            "redis-0  | 2026-12-22T21:39:24.5Z 7171:M 22 Dec 2026 21:39:24.442 * Cluster state changed: ok",
            r#"{"log":"7171:M 22 Dec 2026 21:39:24.442 * Cluster state changed: ok\n","stream":"stdout"}"#,
            "7171:M 2026-12-22T21:39:24.442+00:00 * Cluster state changed: ok",
            "2026-12-22 21:39:24.442 7171:M Cluster state changed: ok",
            "7171:M 1797975564442 * Cluster state changed: ok",
            "> **7171:M  22 Dec 2026\u{a0}21:39:24.442 \\* Cluster state changed: ok** ",
            r#"pid=7171 role=primary timestamp="22 Dec 2026 21:39:24.442" level=notice message="Cluster state changed: ok""#,
            r#"{"pid":7171,"role":"primary","timestamp":"22 Dec 2026 21:39:24.442","level":"notice","message":"Cluster state changed: ok"}"#,
        ] {
            let line = unwrapped(line);
            let parsed = LogLine::parse(&line).map(|(line, _)| (line.pid, line.role, line.at_ms, line.text));
            assert_eq!(parsed, Some((7171, LoggedRole::Master, AT, "Cluster state changed: ok")), "{line}");
        }
        assert_eq!(LogLine::parse("12:M no date"), None);
    }

    #[test]
    fn a_line_without_a_role_is_read() {
        for (line, pid) in [
            ("[71] 22 Dec 21:39:24.442 # Cluster state changed: ok", 71),
            ("22 Dec 2026 21:39:24.442 # Cluster state changed: ok", 0),
            ("Dec 22 21:39:24 host redis[71]: Cluster state changed: ok", 71),
            ("Dec 22 21:39:24.442100 host valkey[71]: Cluster state changed: ok", 71),
            ("2026-12-22T21:39:24+0100 host redis[71]: Cluster state changed: ok", 71),
            ("2026-12-22T21:39:24.442100+01:00 host redis-7000[71]: Cluster state changed: ok", 71),
        ] {
            let parsed = LogLine::parse(line).map(|(line, _)| (line.pid, line.role, line.text));
            assert_eq!(parsed, Some((pid, LoggedRole::Unknown, "Cluster state changed: ok")), "{line}");
        }
    }
}
