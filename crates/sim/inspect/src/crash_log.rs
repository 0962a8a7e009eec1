//! Reads the crash report in a server's log, and names the cause of the crash.
//!
//! Only the lines with the cause, one counter and the stack of the crashed thread are kept. The rest of a report has the
//! arguments of clients, the settings and raw memory, which may contain passwords.

use rcsim_observe::CrashReport;
use rcsim_observe::reason::ExitCause;
use rcsim_process_api::{Exit, HANG_STACK, STACK_OVERFLOW};

use crate::log_line::LogLine;
use crate::sanitizer_log::SanitizerLog;

/// The functions that write a crash report, which are on its stack above the place of the crash.
const REPORTING_FUNCTIONS: [&str; 7] = [
    "logStackTrace",
    "printCrashReport",
    "sigsegvHandler",
    "writeStacktraces",
    "_serverAssert",
    "_serverAssertWithInfo",
    "_serverPanic",
];

const SIGABRT: i32 = 6;
const SIGSEGV: i32 = 11;

/// Valkey logs this, and then at most so many further lines, before a crash whose stack has no names (X-55).
const ABORTED_SYNC: (&str, u8) = ("Aborting dual channel sync. Main channel psync result", 3);

/// An assertion, and the field of INFO that counts the snapshot channels which can make it fail (X-54).
const KEPT_CHANNELS: (&str, &str) = ("listLength(server.replicas) == 0", "replicas_waiting_psync:");

/// The crash report of one process, as far as it has been written.
#[derive(Clone, Debug, Default)]
pub(crate) struct CrashLog {
    report: Option<ParsedReport>,
    sanitizer: SanitizerLog,
    /// The last line with [`ABORTED_SYNC`], and how many more lines it stays relevant for.
    aborted_sync: Option<(String, u8)>,
    /// Whether the last line ends with [`STACK_OVERFLOW`]. The server may have left that line unfinished.
    has_overflowed: bool,
    /// The text after [`HANG_STACK`], if the last line has that.
    hang_stack: Option<String>,
}

#[derive(Clone, Debug, Default)]
struct ParsedReport {
    section: Section,
    failure: Option<Failure>,
    /// The server's own lines about the cause.
    lines: Vec<String>,
    /// The crashed thread's frames in the server's own code, innermost first.
    stack: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Section {
    #[default]
    Cause,
    CrashedThread,
    /// The stack of another thread, or the single frame that repeats the instruction pointer.
    OtherFrames,
    Dumps,
}

/// A check that the server itself found violated. `at` is the source file and line.
#[derive(Clone, Debug)]
enum Failure {
    Assertion { condition: String, at: String },
    Panic { message: String, at: String },
}

impl CrashLog {
    /// Reads the next line of the log.
    pub(crate) fn read_line(&mut self, line: &LogLine<'_>) {
        self.has_overflowed = line.text.ends_with(STACK_OVERFLOW);
        self.hang_stack = line.text.rsplit_once(HANG_STACK).map(|(_, stack)| stack.to_owned());
        if line.role == 0 {
            self.sanitizer.read_line(line.text);
        }
        if line.text.starts_with("=== ") && line.text.contains(" BUG REPORT START") {
            let lines = Vec::from_iter(self.aborted_sync.take().map(|(line, _)| line));
            self.report = Some(ParsedReport { lines, ..ParsedReport::default() });
        } else if let Some(report) = &mut self.report {
            if line.role == b'C' && report.lines.iter().all(|it| it.contains(ABORTED_SYNC.0)) {
                // A forked child has crashed, and the server continues.
                self.report = None;
            } else {
                report.read_line(line.text);
            }
        } else if line.text.contains(ABORTED_SYNC.0) {
            self.aborted_sync = Some((line.text.to_owned(), ABORTED_SYNC.1));
        } else if !line.text.is_empty() {
            self.aborted_sync =
                self.aborted_sync.take().and_then(|(text, left)| Some((text, left.checked_sub(1)?)));
        }
    }

    /// The cause of the exit; `None` if the server did not crash. A crash that was ordered, or that is the server's
    /// documented reaction to its disk, has no report.
    pub(crate) fn finish(&self, exit: Exit) -> Option<(ExitCause, Option<CrashReport>)> {
        // Writing a crash report reads memory freely, so a sanitizer may object to it.
        let is_first_report = exit == Exit::Signal(SIGABRT) && self.report.is_none();
        if let Some(report) = self.sanitizer.finish()
            && is_first_report
        {
            return Some((ExitCause::Signal, Some(report)));
        }
        let empty = ParsedReport::default();
        let report = self.report.as_ref().unwrap_or(&empty);
        let (cause, signature) = match (&report.failure, exit) {
            (Some(failure), _) => (ExitCause::Assertion, failure.signature()),
            // An overflow while the server writes a report is not the cause of the crash.
            (None, Exit::Signal(SIGSEGV)) if self.has_overflowed && self.report.is_none() => {
                (ExitCause::Signal, "SIGSEGV, because its stack overflowed".to_owned())
            }
            (None, Exit::Signal(number)) => {
                let place = report.stack.first().map(|function| format!(" in {function}"));
                (ExitCause::Signal, format!("{}{}", signal_name(number), place.unwrap_or_default()))
            }
            (None, Exit::Spinning) => (
                ExitCause::Watchdog,
                "the watchdog ended it, because it computed without blocking".to_owned(),
            ),
            (None, Exit::Deadlocked) => (
                ExitCause::Watchdog,
                "the watchdog ended it, because its threads waited for each other".to_owned(),
            ),
            (None, Exit::Status(_)) => return None,
        };
        if let Some(intended) = report.intended_cause() {
            return Some((intended, None));
        }
        let mut crash = CrashReport::new(signature);
        (crash.stack, crash.lines) = (report.stack.clone(), report.lines.clone());
        // The innermost functions of a long loop depend on real time, so they stay out of the signature.
        if let (ExitCause::Watchdog, Some(stack)) = (cause, &self.hang_stack)
            && crash.stack.is_empty()
        {
            crash.stack = stack.split(" < ").map(str::to_owned).collect();
        }
        Some((report.modelled_cause().unwrap_or(cause), Some(crash)))
    }
}

impl ParsedReport {
    fn read_line(&mut self, text: &str) {
        if let Some(title) = text.strip_prefix("------ ") {
            let is_stack = self.section == Section::Cause && title.starts_with("STACK TRACE");
            self.section = if is_stack { Section::CrashedThread } else { Section::Dumps };
            return;
        }
        match self.section {
            Section::Cause => self.read_cause(text),
            Section::CrashedThread | Section::OtherFrames => self.read_stack(text),
            Section::Dumps => self.read_dump(text.trim_end()),
        }
    }

    fn read_cause(&mut self, text: &str) {
        let failure = Failure::parse(text);
        if failure.is_some() || text.contains(" crashed by signal: ") {
            self.lines.push(text.to_owned());
            self.failure = self.failure.take().or(failure);
        }
    }

    fn read_stack(&mut self, text: &str) {
        if text.ends_with(']') {
            self.stack.extend(if self.section == Section::CrashedThread { own_function(text) } else { None });
        } else if !text.is_empty() {
            // Servers that list all threads mark the crashed one with a star.
            let is_crashed = text == "Backtrace:" || text.ends_with(" *");
            self.section = if is_crashed { Section::CrashedThread } else { Section::OtherFrames };
        }
    }

    fn read_dump(&mut self, text: &str) {
        let (assertion, field) = KEPT_CHANNELS;
        let count = text.strip_prefix(field).and_then(|count| count.parse::<u64>().ok());
        if count.is_some_and(|count| count > 0) && self.lines.iter().any(|line| line.contains(assertion)) {
            self.lines.push(text.to_owned());
        }
    }

    fn has_frame(&self, function: &str) -> bool {
        self.stack.iter().any(|frame| frame == function)
    }

    /// The cause of a crash that is no bug of the server.
    fn intended_cause(&self) -> Option<ExitCause> {
        let message = match &self.failure {
            Some(Failure::Panic { message, .. }) => message.as_str(),
            Some(Failure::Assertion { condition, .. }) => condition.as_str(),
            None => "",
        };
        // DEBUG OOM crashes in the allocator; a crash below DEBUG RELOAD is a real one.
        let is_ordered = self.stack.first().is_some_and(|function| function.starts_with("debugCommand"))
            || (self.has_frame("debugCommand") && message.contains("OUT OF MEMORY"))
            || message.starts_with("DEBUG PANIC")
            || message == "1 == 2";
        if is_ordered {
            Some(ExitCause::DebugCommand)
        } else if message.contains("unable to write command to disk") {
            Some(ExitCause::ReplicaCannotPersist) // AO-11
        } else if self.failure.is_some() && self.has_frame("clusterLoadConfig") {
            Some(ExitCause::ConfigCorrupt) // NC-8
        } else {
            None
        }
    }

    /// The cause of a crash that the model has as well.
    fn modelled_cause(&self) -> Option<ExitCause> {
        let Some(Failure::Assertion { condition, .. }) = &self.failure else { return None };
        if condition == "myself->numslots == 0" {
            Some(ExitCause::ReplicaWithSlots) // RP-27
        } else if condition.contains("blocked == 0") && self.has_frame("execCommand") {
            Some(ExitCause::WaitInTransaction) // DV-23
        } else if condition.contains("PAUSE_ACTION_REPLICA") && self.has_frame("clusterUpdateSlotsConfigWith")
        {
            Some(ExitCause::DeletionWhilePaused) // DV-105
        } else if condition.contains("PAUSE_ACTION_REPLICA") && self.has_frame("propagateSyncSlotsFinish") {
            Some(ExitCause::ImportFailedWhilePaused) // DV-59
        } else if self.has_frame("kvstoreSetIsImporting")
            && self.has_frame("clusterCommandSyncSlotsEstablish")
        {
            Some(ExitCause::ImportIntoUsedSlot) // DV-59
        } else {
            None
        }
    }
}

impl Failure {
    fn parse(text: &str) -> Option<Failure> {
        if let Some(assertion) = text.strip_prefix("==> ") {
            let (at, condition) = assertion.strip_suffix("' is not true")?.split_once(" '")?;
            return Some(Failure::Assertion { condition: condition.to_owned(), at: file_and_line(at) });
        }
        // A message that quotes a line of a file has its place on the next line, which is not read.
        let panic = text.strip_prefix("Guru Meditation: ")?;
        let (message, at) = panic.rsplit_once(" #").unwrap_or((panic, "an unknown line"));
        Some(Failure::Panic { message: message.to_owned(), at: file_and_line(at) })
    }

    fn signature(&self) -> String {
        match self {
            Failure::Assertion { condition, at } => format!("assertion '{condition}' at {at}"),
            Failure::Panic { message, at } => {
                // Sizes, times and node IDs differ between runs.
                let masked =
                    |word| if str::contains(word, |c: char| c.is_ascii_digit()) { "#" } else { word };
                let words: Vec<&str> = message.split(' ').map(masked).collect();
                format!("panic '{}' at {at}", words.join(" "))
            }
        }
    }
}

/// Removes the directory, which depends on the build.
fn file_and_line(at: &str) -> String {
    at.rsplit('/').next().unwrap_or(at).to_owned()
}

/// The function of a frame such as `redis-server *:6379(call+0xdb)[0x55d5536db6fb]`, or its offset in the file if it has
/// no exported name. `None` for frames in libraries, and for those that write the report.
fn own_function(frame: &str) -> Option<String> {
    // Some C libraries print a space before the address.
    let (object, symbol) = frame.rsplit_once('[')?.0.trim_end().strip_suffix(')')?.rsplit_once('(')?;
    let is_library = object.ends_with(".so") || object.contains(".so.") || object.starts_with("/proc/");
    let name = symbol.split_once('+').map(|(name, _)| name).filter(|name| !name.is_empty()).unwrap_or(symbol);
    (!is_library && !name.is_empty() && !REPORTING_FUNCTIONS.contains(&name)).then(|| name.to_owned())
}

fn signal_name(number: i32) -> String {
    match number {
        4 => "SIGILL".to_owned(),
        SIGABRT => "SIGABRT".to_owned(),
        7 => "SIGBUS".to_owned(),
        8 => "SIGFPE".to_owned(),
        SIGSEGV => "SIGSEGV".to_owned(),
        _ => format!("signal {number}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: &str = "=== SERVER BUG REPORT START ===";
    const PREFIX: &str = "7:M 01 Jan 2024 00:00:00.000 # ";

    fn finish(lines: &[&str], exit: Exit) -> Option<(ExitCause, Option<CrashReport>)> {
        let mut log = CrashLog::default();
        lines.iter().for_each(|line| log.read_line(&LogLine::parse(&line.replace("# ", PREFIX))));
        log.finish(exit)
    }

    #[test]
    fn an_assertion_keeps_its_condition_and_the_stack_of_its_thread_but_no_arguments() {
        let lines = [
            START,
            "# client->argv[1] = \"secret\"",
            "# ==> /build/src/db.c:42 'a == b' is not true",
            "------ STACK TRACE ------",
            "9 bio_aof",
            "server *:6379 [cluster](bioProcessBackgroundJobs+0x1)[0x10]",
            "",
            "7 server *",
            "server *:6379 [cluster](_serverAssert+0x1)[0x10]",
            "server *:6379 [cluster](dbDelete+0x2) [0x20]",
            "server *:6379 [cluster](+0xabc)[0x30]",
            "/lib/libc.so.6(__libc_start_main+0x85)[0x40]",
            "------ CLIENT LIST OUTPUT ------",
            "argv[1]: f(secret+1)[0]",
        ];
        let Some((ExitCause::Assertion, Some(report))) = finish(&lines, Exit::Signal(6)) else { panic!() };
        assert_eq!(report.signature, "assertion 'a == b' at db.c:42");
        assert_eq!(report.stack, ["dbDelete", "+0xabc"]);
        assert!(!format!("{report:?}").contains("secret"), "{report:?}");
    }

    #[test]
    fn a_signal_is_named_with_its_function_unless_a_command_ordered_it() {
        let crash_in = |function: &str| {
            let frame = format!("server({function}+0x1)[0x10]");
            let caller = "server(debugCommand+0x1)[0x20]";
            let signal = "# Server 1.0 crashed by signal: 11, si_code: 1";
            let lines =
                [START, signal, "------ STACK TRACE ------", "EIP:", &frame, "Backtrace:", &frame, caller];
            finish(&lines, Exit::Signal(11)).map(|(cause, report)| (cause, report.map(|it| it.signature)))
        };
        assert_eq!(crash_in("rdbSave"), Some((ExitCause::Signal, Some("SIGSEGV in rdbSave".to_owned()))));
        assert_eq!(crash_in("debugCommand"), Some((ExitCause::DebugCommand, None)));
    }

    #[test]
    fn a_stack_overflow_is_named_unless_a_crash_came_before_it() {
        let signature = |lines: &[&str]| {
            finish(lines, Exit::Signal(SIGSEGV)).and_then(|(_, report)| report).expect("a crash").signature
        };
        let unfinished = format!("# Loading{STACK_OVERFLOW}");
        for line in [STACK_OVERFLOW, unfinished.as_str()] {
            assert_eq!(signature(&[line]), "SIGSEGV, because its stack overflowed");
        }
        assert_eq!(signature(&["# Ready"]), "SIGSEGV");
        assert_eq!(signature(&[START, STACK_OVERFLOW]), "SIGSEGV");
    }

    #[test]
    fn a_hang_has_its_stack_but_the_same_signature_as_any_other() {
        let report =
            |line: &str| finish(&[line], Exit::Spinning).and_then(|(_, report)| report).expect("a hang");
        let traced = report(&format!("# Loading{HANG_STACK}f < +0x1 < main"));
        let other = report("# Ready");
        assert_eq!(traced.stack, ["f", "+0x1", "main"]);
        assert_eq!((other.signature, other.stack.len()), (traced.signature, 0));
    }

    #[test]
    fn the_signature_of_a_panic_has_no_numbers_of_the_run() {
        let lines = [START, "# Guru Meditation: bad length 4711 #rdb.c:9"];
        let report = finish(&lines, Exit::Status(1)).and_then(|(_, report)| report);
        assert_eq!(report.expect("a crash").signature, "panic 'bad length #' at rdb.c:9");
    }

    #[test]
    fn nc_8_a_panic_that_quotes_a_whole_line_of_nodes_conf_is_no_bug() {
        let panic = "# Guru Meditation: corrupted cluster config file \"abc";
        let end = |function: &str| {
            let frame = format!("server({function}+0x1)[0x10]");
            let lines = [START, panic, "\". #cluster_legacy.c:818", "------ STACK TRACE ------", &frame];
            finish(&lines, Exit::Signal(SIGABRT)).map(|(cause, _)| cause)
        };
        assert_eq!(end("clusterLoadConfig"), Some(ExitCause::ConfigCorrupt));
        assert_eq!(end("clusterCron"), Some(ExitCause::Assertion));
    }

    #[test]
    fn the_crash_of_a_child_is_not_the_crash_of_the_server() {
        let mut log = CrashLog::default();
        log.read_line(&LogLine { role: 0, text: START });
        log.read_line(&LogLine { role: b'C', text: "==> rdb.c:1 'x' is not true" });
        assert_eq!(log.finish(Exit::Status(0)), None);
        assert_eq!(log.finish(Exit::Spinning).map(|(cause, _)| cause), Some(ExitCause::Watchdog));
    }

    #[test]
    fn kept_snapshot_channels_belong_only_to_the_cause_of_their_assertion() {
        let (assertion, field) = KEPT_CHANNELS;
        for (condition, count, lines) in
            [(assertion, "1\r", 2), (assertion, "0", 1), (assertion, "secret", 1), ("a == b", "1", 1)]
        {
            let cause = format!("# ==> replication.c:150 '{condition}' is not true");
            let counter = format!("{field}{count}");
            let log = [START, cause.as_str(), "------ INFO OUTPUT ------", counter.as_str()];
            let report = finish(&log, Exit::Signal(SIGABRT)).and_then(|(_, report)| report);
            assert_eq!(report.expect("a crash").lines.len(), lines, "{condition} {count}");
        }
    }

    #[test]
    fn an_aborted_sync_belongs_to_the_cause_only_right_before_the_crash() {
        for (others, lines) in [(3, 2), (4, 1)] {
            let aborted = format!("# {} -1", ABORTED_SYNC.0);
            let crash = ["", START, "# Server 1.0 crashed by signal: 11, si_code: 1"];
            let log = [&[aborted.as_str()][..], &vec!["# Reconnecting"; others][..], &crash[..]].concat();
            let report = finish(&log, Exit::Signal(11)).and_then(|(_, report)| report);
            assert_eq!(report.expect("a crash").lines.len(), lines);
        }
    }
}
