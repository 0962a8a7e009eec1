//! Splits the lines of a file into segments: the lines of one process, under one heading, in the order of time.

use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};

use rcsim_formats::logs::pattern::number;

use super::line::{LogLine, LoggedRole, unwrapped};
use super::log::{Log, TimedStatement, Unused};
use super::notice::{Notice, is_harmless};
use super::reader::Window;
use super::said::{IdOrigin, LogStatement};
use super::speaker::{OtherLine, other_line, speaker};
use super::time::{WrittenTime, ZONE_MS};
use super::zone::LogZone;

/// Log collectors swap lines that are this close.
pub(crate) const DISORDER_MS: i64 = 1_000;
/// A process writes the lines of its start within this time.
const START_MS: i64 = 5_000;

/// The lines of one process under one heading.
#[derive(Debug, Default)]
pub(crate) struct Segment {
    /// The name in the prefix of its lines; may be empty.
    pub(crate) speaker: String,
    /// The name in its heading; may be empty.
    pub(crate) label: String,
    /// The number of headings before it.
    pub(crate) section: usize,
    pub(crate) pid: u32,
    /// The number of its first line in the file.
    pub(crate) first_line: u64,
    /// Whether it begins with the start of the process.
    pub(crate) has_start: bool,
    /// The times of its first and last line, also outside the window.
    pub(crate) span_ms: (i64, i64),
    pub(crate) log: Log,
    /// The kinds of start lines so far: a second one of a kind is of another process.
    start_lines: Vec<Discriminant<LogStatement>>,
    /// Whether it has said something that no starting process says.
    is_running: bool,
    /// Whether the lines so far are of a process that may still fork into the background, and so change its pid.
    may_fork: bool,
    /// Whether the lines that follow belong to its crash report.
    is_crashing: bool,
    is_report_over: bool,
}

/// The segments of a file, while it is read.
#[derive(Debug, Default)]
pub(crate) struct Segments {
    window: Window,
    all: Vec<Segment>,
    /// The segments of this section that can be continued, by speaker and pid.
    open: BTreeMap<String, BTreeMap<u32, usize>>,
    /// The segment of the last line.
    last: Option<usize>,
    /// The last prefix, and its speaker.
    prefix: (String, Option<String>),
    /// The offsets of the timestamps so far.
    zone: Option<LogZone>,
    /// The pid of the last child in a log without roles.
    child: Option<u32>,
    section: usize,
    label: String,
    /// The heading or prose since the last line of a server.
    pending: Option<OtherLine>,
    is_pasted: bool,
    /// Whether a server warned of the settings of its host.
    has_warnings: bool,
    /// Whether a crash report has begun before its first line with a pid.
    is_report_pending: bool,
    timeless: Unused,
    sentinel: Unused,
    kept: usize,
}

impl Segments {
    pub(crate) fn new(window: Window) -> Segments {
        Segments { window, prefix: (String::new(), Some(String::new())), ..Segments::default() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// The number of moments and segments in memory.
    pub(crate) fn kept(&self) -> usize {
        self.kept + self.all.len()
    }

    /// Describes the content of a file without usable lines.
    pub(crate) fn instead(&self) -> Option<&'static str> {
        let sentinel = "this is a log of Redis Sentinel, which is not part of a cluster";
        let timeless = "it has messages of a server but not their full timestamps, with the date, so rcsim cannot tell what happened";
        let warnings =
            "it has only warnings about the settings of the host, so rcsim cannot tell what happened";
        let found = [
            (self.sentinel.count > 0, sentinel),
            (self.timeless.count > 0, timeless),
            (self.has_warnings, warnings),
        ];
        found.into_iter().find_map(|(is_found, what)| is_found.then_some(what))
    }

    /// Adds the line of a file with this number.
    pub(crate) fn add(&mut self, number: u64, line: &str) {
        let line = unwrapped(line);
        let Some((mut parsed, mut rest)) = LogLine::parse(&line) else {
            return self.add_other(number, &line);
        };
        loop {
            self.add_logged(number, parsed);
            let Some(next) = LogLine::parse(rest) else { return };
            (parsed, rest) = next;
        }
    }

    pub(crate) fn finish(mut self) -> Vec<Segment> {
        for segment in &mut self.all {
            segment.log.is_pasted = self.is_pasted;
            // Even if a collector swapped the first lines, no line of a process comes before its start.
            let first_ms = segment.log.first_ms();
            let start = segment.log.moments.iter_mut().find(|moment| moment.said == LogStatement::Starting);
            start.into_iter().for_each(|start| start.at_ms = first_ms);
        }
        if let Some(first) = self.all.first_mut() {
            (first.log.timeless, first.log.sentinel) = (self.timeless, self.sentinel);
        }
        self.all
    }

    fn add_other(&mut self, line_number: u64, line: &str) {
        let kind = other_line(line);
        let last = self.last.map(|last| &mut self.all[last]);
        if line.contains("BUG REPORT START") {
            self.is_report_pending = true;
        } else if let Some(last) = last
            && kind != OtherLine::Fence
        {
            // With the logo, the port is in no other line.
            let port = line.split_once(" Port: ").and_then(|(_, port)| u16::try_from(number(port)?).ok());
            if let Some(port) = port
                && last.has_start
                && !last.is_running
            {
                last.log.note(last.span_ms.1, LogStatement::Port(port));
            }
            if last.is_crashing {
                // A second signal may add to the report after its end, so only a heading with a name ends it.
                let has_name = matches!(&kind, OtherLine::Heading(name) if !name.is_empty());
                last.is_report_over |= line.contains("BUG REPORT END");
                if has_name && (last.is_report_over || line.starts_with("==> ") || line.contains(" logs ")) {
                    last.is_crashing = false;
                    self.pending = Some(kind);
                }
                return;
            }
        }
        if !self.is_report_pending && has_message(line) {
            return self.timeless.add(1, line_number);
        }
        match kind {
            OtherLine::Noise => {}
            OtherLine::Gap => self.is_pasted = true,
            OtherLine::Fence => {
                self.is_pasted = true;
                self.last.iter().for_each(|last| self.all[*last].is_crashing = false);
                if !matches!(self.pending, Some(OtherLine::Heading(_))) {
                    self.pending = Some(OtherLine::Heading(String::new()));
                }
            }
            _ if self.is_report_pending => {}
            OtherLine::Prose if self.pending.is_some() => {}
            OtherLine::Heading(_) | OtherLine::Prose => self.pending = Some(kind),
        }
    }

    fn add_logged(&mut self, number: u64, mut line: LogLine<'_>) {
        if line.role == LoggedRole::Sentinel {
            return self.sentinel.add(1, number);
        }
        // The signal handler of a child does not mark its line as a child's.
        if line.role == LoggedRole::SignalHandler && line.text.contains(" in child") {
            return;
        }
        if line.role == LoggedRole::Unknown {
            // Without roles, a child is known by its parent's line, or by its own last words.
            let is_childs = ["RDB: ", "AOF rewrite: ", "Fork CoW", "SYNC append only"]
                .iter()
                .any(|start| line.text.starts_with(start));
            let is_new = self.last.is_some_and(|last| self.all[last].pid != line.pid);
            if self.child == Some(line.pid) || is_childs || is_new && line.text.starts_with("DB saved") {
                line.role = LoggedRole::Child;
            } else if let Some((_, pid)) = line.text.split_once("started by pid ") {
                self.child = rcsim_formats::logs::pattern::number(pid).and_then(|pid| pid.try_into().ok());
            }
        }
        let said = LogStatement::parse(line.text);
        let is_start = said.as_ref().is_some_and(LogStatement::is_of_start);
        // A new process warns of its host's settings before it says that it starts.
        let is_early = said.is_none() && (line.text.starts_with("WARNING") || line.text.contains("upervis"));
        if self.prefix.0 != line.prefix {
            self.prefix = (line.prefix.to_owned(), speaker(line.prefix));
            if self.prefix.1.is_none() {
                self.pending =
                    Some(other_line(line.prefix)).filter(|kind| matches!(kind, OtherLine::Heading(_)));
            }
        }
        if is_early {
            self.has_warnings = true;
            return;
        }
        self.begin_section(is_start);
        self.convert_time(&mut line);
        if line.role == LoggedRole::Child && !is_start && self.add_of_child(&line, said.as_ref()) {
            return;
        }
        let index = self.segment_of(number, &mut line, said.as_ref());
        self.last = Some(index);
        self.note_zone(index, &line);
        let is_report = std::mem::take(&mut self.is_report_pending);
        self.kept += self.all[index].add(number, &line, said, is_report, self.window);
    }

    /// Puts a timestamp with an offset on the clock of the file's first one.
    fn convert_time(&mut self, line: &mut LogLine<'_>) {
        if let Some(written_ms) = line.time.offset_ms
            && line.role != LoggedRole::SignalHandler
        {
            let zone = self.zone.insert(LogZone::after(self.zone, written_ms));
            line.at_ms = zone.converted_ms(line.time);
        }
    }

    /// Notes the offset of a segment's line. Other nodes in the same file may write none.
    fn note_zone(&mut self, segment: usize, line: &LogLine<'_>) {
        let log = &mut self.all[segment].log;
        let is_relevant = log.zone.is_none() || self.window.contains(line.time);
        if line.time.offset_ms.is_some() && is_relevant {
            log.zone = self.zone;
        }
    }

    /// Begins a section if a heading came before this line. Prose before the start of a process is from a start script.
    fn begin_section(&mut self, is_start: bool) {
        self.label = match self.pending.take() {
            Some(OtherLine::Heading(label)) => label,
            Some(OtherLine::Prose) if !is_start => String::new(),
            _ => return,
        };
        self.section += 1;
        self.is_pasted |= self.label.is_empty() && !self.all.is_empty();
        self.open.clear();
    }

    /// A child's failure to save is its parent's; its other lines tell nothing of the parent. Returns `false` if there is no parent.
    fn add_of_child(&mut self, line: &LogLine<'_>, said: Option<&LogStatement>) -> bool {
        self.is_report_pending = false;
        let open = self.open.get(self.prefix.1.as_deref().unwrap_or(""));
        if open.is_some_and(|open| open.get(&line.pid).is_some_and(|own| self.all[*own].may_fork)) {
            return false;
        }
        let is_open = |index: &usize| open.is_some_and(|open| open.values().any(|other| other == index));
        let parent = self.last.filter(is_open).or_else(|| open?.values().max().copied());
        match (parent, said) {
            (Some(parent), Some(said @ LogStatement::Trouble(..))) if self.window.contains(line.time) => {
                self.kept += usize::from(self.all[parent].log.note(line.at_ms, said.clone()));
                true
            }
            (Some(parent), Some(LogStatement::Fatal(_) | LogStatement::CrashReport)) => {
                self.all[parent].is_crashing = true;
                if self.window.contains(line.time) {
                    self.kept += usize::from(
                        self.all[parent]
                            .log
                            .note(line.at_ms, LogStatement::Notice(Notice::of_crashed_child())),
                    );
                }
                true
            }
            (None, Some(LogStatement::Trouble(..))) => false,
            (_, Some(_)) => true,
            (Some(parent), None) => {
                if self.window.contains(line.time) {
                    self.all[parent].log.note_recovery(line);
                }
                true
            }
            (None, None) => !self.all.is_empty(),
        }
    }

    /// Finds or begins the segment of a line, and puts the time of a signal handler's line into the time zone of the others.
    fn segment_of(&mut self, number: u64, line: &mut LogLine<'_>, said: Option<&LogStatement>) -> usize {
        let speaker = self.prefix.1.as_deref().unwrap_or("");
        let open = self.open.get(speaker);
        let own = open.and_then(|open| open.get(&line.pid)).copied();
        if line.role == LoggedRole::SignalHandler {
            place_signal(line, own.map(|own| &self.all[own]), self.zone);
        }
        let continues = |index: &usize| self.all[*index].is_continued_by(line, said);
        if let Some(own) = own.filter(continues) {
            return own;
        }
        let is_parent = |index: &usize| {
            let segment = &self.all[*index];
            segment.may_fork && line.role != LoggedRole::Child && line.at_ms - segment.span_ms.1 < START_MS
        };
        // People cut off the beginning of the first line, or put a name before that line only.
        let is_first_line = |index: &usize| {
            let segment = &self.all[*index];
            let is_cut = *index == 0
                && line.pid.to_string().ends_with(segment.pid.to_string().trim_start_matches('0'));
            let is_named = speaker.is_empty() && segment.pid == line.pid;
            let is_parentless =
                segment.log.roles.is_empty() && !segment.has_start && segment.speaker == speaker;
            segment.section == self.section
                && (is_parentless && line.role != LoggedRole::Unknown
                    || segment.log.lines == 1 && (is_named || is_cut && segment.speaker == speaker))
        };
        let forked = open.and_then(|open| open.values().copied().filter(is_parent).filter(continues).min());
        let adopted = forked.or_else(|| self.last.filter(is_first_line).filter(continues));
        let index = adopted.unwrap_or_else(|| {
            let speaker = speaker.to_owned();
            let label = self.label.clone();
            let section = self.section;
            let span_ms = (line.at_ms, line.at_ms);
            self.all.push(Segment {
                speaker,
                label,
                section,
                span_ms,
                first_line: number,
                ..Segment::default()
            });
            self.all.len() - 1
        });
        let open = self.open.entry(speaker.to_owned()).or_default();
        if adopted.is_some() {
            open.remove(&self.all[index].pid);
        }
        open.insert(line.pid, index);
        self.all[index].pid = line.pid;
        index
    }
}

impl Segment {
    fn is_continued_by(&self, line: &LogLine<'_>, said: Option<&LogStatement>) -> bool {
        let is_later = line.at_ms >= self.span_ms.1 - DISORDER_MS;
        match said.filter(|said| said.is_of_start()) {
            Some(said) => {
                let is_second =
                    *said != LogStatement::StillStarting && self.start_lines.contains(&discriminant(said));
                let is_soon = line.at_ms - self.span_ms.0 < START_MS
                    || self.has_start && *said != LogStatement::Starting;
                is_later && is_soon && !is_second && !self.is_running
            }
            None => is_later,
        }
    }

    /// Adds a line, and returns the number of new moments.
    fn add(
        &mut self,
        number: u64,
        line: &LogLine<'_>,
        said: Option<LogStatement>,
        is_report: bool,
        window: Window,
    ) -> usize {
        let before = self.log.moments.len();
        let is_start = said.as_ref().is_some_and(LogStatement::is_of_start);
        let is_counted = window.contains(line.time);
        self.span_ms.1 = self.span_ms.1.max(line.at_ms);
        // A process that writes of other things has survived the crash of its child.
        self.is_crashing &= !said
            .as_ref()
            .is_some_and(|said| !matches!(said, LogStatement::Fatal(_) | LogStatement::CrashReport));
        self.may_fork = line.role == LoggedRole::Child && (is_start || self.may_fork);
        self.is_running |= !is_start && (said.is_some() || line.text.contains("to accept connections"));
        self.start_lines.extend(said.as_ref().filter(|_| is_start).map(discriminant));
        if is_start && !std::mem::replace(&mut self.has_start, true) && is_counted {
            self.log.note(self.span_ms.0, LogStatement::Starting);
        }
        if is_report && is_counted {
            self.log.note(line.at_ms, LogStatement::CrashReport);
        }
        self.is_crashing |=
            is_report || matches!(said, Some(LogStatement::CrashReport | LogStatement::Fatal(_)));
        if is_counted {
            if line.is_warning && said.is_none() && !self.is_crashing && !is_harmless(line.text) {
                self.log.unknown_warnings.add(1, number);
            }
            let said =
                said.filter(|said| !matches!(said, LogStatement::Starting | LogStatement::StillStarting));
            self.log.add(line, said);
        } else if let Some(said) = said
            && window.begins_after(line.time)
        {
            self.remember(said, line.at_ms);
        }
        self.log.moments.len().saturating_sub(before)
    }

    /// Keeps what a process said of itself before the window.
    fn remember(&mut self, said: LogStatement, at_ms: i64) {
        let said = match said {
            LogStatement::Identity(id, _) => LogStatement::Identity(id, IdOrigin::Loaded),
            LogStatement::Port(_) | LogStatement::Version(_) => said,
            _ => return,
        };
        self.log.moments.push(TimedStatement::new(at_ms, said));
    }
}

/// Puts the line of a signal handler, which has whole seconds in UTC, on the clock of the other lines of its process.
fn place_signal(line: &mut LogLine<'_>, process: Option<&Segment>, file_zone: Option<LogZone>) {
    let utc_ms = line.time.local_ms;
    let last_ms = process.map(|process| process.span_ms.1);
    if let Some(zone) = process.map_or(file_zone, |process| process.log.zone) {
        line.time = zone.written(utc_ms);
        line.at_ms = zone.converted_ms(line.time).max(last_ms.unwrap_or(i64::MIN));
        return;
    }
    // The time zone is unknown, so it is taken to be the one that puts this line soonest after the last.
    if let Some(last_ms) = last_ms {
        let zones = (utc_ms + DISORDER_MS - last_ms).div_euclid(ZONE_MS);
        line.at_ms = (utc_ms - zones * ZONE_MS).max(last_ms);
    }
    line.time = WrittenTime { local_ms: line.at_ms, offset_ms: None };
}

/// Whether a line without a head has the message of a server, at its beginning or after some kind of prefix.
fn has_message(line: &str) -> bool {
    let starts = ["# ", "* ", ": ", "] ", ":M ", ":S "].into_iter().filter_map(|mark| line.split_once(mark));
    starts.map(|(_, rest)| rest).chain([line]).any(|rest| LogStatement::parse(rest.trim()).is_some())
}
