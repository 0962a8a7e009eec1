//! The adapter's process, and the line protocol that it speaks (`docs/reference/adapters.md`).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{BufRead, BufReader, Read, Write};
use std::process::ExitStatus;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TryRecvError, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use rcsim_gateway::Situation;
use rcsim_processes::ChildProcess;
use serde_json::Value;
use thiserror::Error;

use crate::sign::Sign;
use crate::tracebacks::Tracebacks;
use crate::{Check, Finding, TestResult, Workload};

/// Long enough for a JVM on a busy machine.
const GREETING_LIMIT: Duration = Duration::from_secs(30);
/// A process that closes its output gets this long to exit by itself, so that its status and its last words are known.
const EXIT_TIME: Duration = Duration::from_millis(200);
const MAX_LINE_BYTES: u64 = 1 << 20;
/// An adapter that writes more lines than this ahead of the reader has to wait.
const MAX_WAITING_LINES: usize = 256;
const KEPT_ERROR_LINES: usize = 15;
/// Runtimes and sanitizers name the cause of a crash before a stack or a legend that alone fills the kept lines.
const CAUSES: [&str; 7] = [
    "panic:",
    "fatal error:",
    "Sanitizer:",
    "runtime error:",
    "panicked at",
    "Exception in thread",
    "Fatal Python error:",
];
/// So many of the kept lines may be older than the others, because they name a cause.
const KEPT_CAUSES: usize = 4;
/// Of a line that is quoted in a message, this many characters are shown.
const QUOTED_LENGTH: usize = 200;
/// A request up to this size is logged whole, because the author of an adapter needs all its fields.
const MAX_LOGGED_BYTES: usize = 2_000;

/// What an adapter says about itself.
#[derive(Clone, Debug)]
pub struct Greeting {
    /// The library.
    pub client: String,
    /// Its version.
    pub version: String,
    /// The settings that differ from its defaults.
    pub options: Option<String>,
    /// The workloads that the adapter supports.
    pub workloads: Vec<Workload>,
    pub(crate) is_concurrent: bool,
    /// Whether the library is documented to send a command again when its reply is lost.
    pub(crate) resends: bool,
    /// By check and situation; without one, for the usual cause of the check.
    advice: BTreeMap<(Check, Option<&'static str>), String>,
}

/// Why an adapter cannot be used any more.
#[derive(Clone, Debug, Error)]
#[error("the adapter {what}")]
pub struct AdapterError {
    what: String,
    /// Whether it has exited; otherwise it has broken the protocol.
    pub(crate) has_exited: bool,
    /// How it has exited, if that is known.
    pub(crate) status: Option<ExitStatus>,
    /// The end of its standard error.
    pub last_words: Vec<String>,
}

/// A line from the adapter.
#[derive(Debug)]
pub(crate) enum Output {
    Answer { id: u64, result: Result<Value, String>, at: Instant },
    Message { channel: String, message: String },
}

/// A running adapter, which is killed when this is dropped.
pub(crate) struct Adapter {
    process: ChildProcess,
    input: Box<dyn Write + Send>,
    lines: Receiver<(String, Instant)>,
    error_lines: Arc<Mutex<VecDeque<String>>>,
    last_number: u64,
    /// The open requests, each with whether its answer may leave out the result.
    unanswered: BTreeMap<u64, bool>,
    /// The lines in both directions since they were last taken.
    conversation: Vec<String>,
    tracebacks: Tracebacks,
    /// The name of its last test, and the messages that were published in it.
    pub(crate) last_test: String,
    pub(crate) last_messages: Vec<String>,
}

impl Adapter {
    /// Starts a command, and waits for its greeting.
    pub(crate) fn start(command: &[String], stop: &AtomicBool) -> Result<(Adapter, Greeting), AdapterError> {
        let (program, arguments) = command.split_first().expect("a command has a program");
        let (process, pipes) = ChildProcess::start(program, arguments).map_err(|error| AdapterError {
            what: format!(
                "{program} cannot be started: {error}; give its command after --, as you would type it"
            ),
            has_exited: false,
            status: None,
            last_words: Vec::new(),
        })?;
        let (sender, lines) = sync_channel(MAX_WAITING_LINES);
        let error_lines = Arc::default();
        let kept = Arc::clone(&error_lines);
        in_thread(move || pass_lines(pipes.output, &sender));
        in_thread(move || keep_last_lines(pipes.errors, &kept));
        let input = Box::new(pipes.input);
        let unanswered = BTreeMap::new();
        let mut adapter = Adapter {
            process,
            input,
            lines,
            error_lines,
            last_number: 0,
            unanswered,
            conversation: Vec::new(),
            tracebacks: Tracebacks::default(),
            last_test: String::new(),
            last_messages: Vec::new(),
        };
        let greeting = adapter.greeting(stop)?;
        Ok((adapter, greeting))
    }

    /// A number that this process has not seen, neither as the id of a request nor in a message.
    pub(crate) fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Sends a request. A few lines always fit into the pipe, so an adapter that hangs cannot block this.
    pub(crate) fn send(&mut self, id: u64, mut request: Value) {
        request.as_object_mut().expect("a request is an object").shift_insert(0, "id".to_owned(), id.into());
        self.unanswered.insert(id, true);
        let logged = format!("> {request}");
        self.conversation.push(if logged.len() > MAX_LOGGED_BYTES { shortened(&logged) } else { logged });
        // If the adapter has exited, the end of its output says so.
        let _ = self.input.write_all(format!("{request}\n").as_bytes());
    }

    /// Null is no right answer to this open request, so a missing result cannot stand for it.
    pub(crate) fn require_result(&mut self, id: u64) {
        self.unanswered.insert(id, false);
    }

    /// What it has written since the last call.
    pub(crate) fn take_output(&mut self) -> Result<Vec<Output>, AdapterError> {
        let mut output = Vec::new();
        while output.len() < MAX_WAITING_LINES {
            match self.lines.try_recv() {
                Ok((line, at)) => {
                    self.conversation.push(format!("< {}", shortened(&line)));
                    output.push(self.parse(&line, at).map_err(|why| self.nonsense(&line, &why))?);
                }
                Err(TryRecvError::Disconnected) if output.is_empty() => return Err(self.exited("")),
                Err(_) => break,
            }
        }
        Ok(output)
    }

    pub(crate) fn take_conversation(&mut self) -> Vec<String> {
        std::mem::take(&mut self.conversation)
    }

    pub(crate) fn take_tracebacks(&mut self) -> Tracebacks {
        std::mem::take(&mut self.tracebacks)
    }

    /// The end of what it has written to standard error since the last call.
    pub(crate) fn take_error_lines(&mut self) -> Vec<String> {
        self.error_lines.lock().unwrap_or_else(PoisonError::into_inner).drain(..).collect()
    }

    /// The last number that a request or a message has had.
    pub(crate) fn last_number(&self) -> u64 {
        self.last_number
    }

    /// Whether it has had a request.
    pub(crate) fn is_used(&self) -> bool {
        self.last_number > 0
    }

    /// Whether it has answered every request.
    pub(crate) fn is_idle(&self) -> bool {
        self.unanswered.is_empty()
    }

    fn greeting(&mut self, stop: &AtomicBool) -> Result<Greeting, AdapterError> {
        let start = Instant::now();
        while start.elapsed() < GREETING_LIMIT && !stop.load(Ordering::Relaxed) {
            match self.lines.recv_timeout(Duration::from_millis(100)) {
                Ok((line, _)) => return Greeting::parse(&line).map_err(|why| self.nonsense(&line, &why)),
                Err(RecvTimeoutError::Disconnected) => return Err(self.exited(" before its greeting")),
                Err(RecvTimeoutError::Timeout) => {}
            }
        }
        let limit = GREETING_LIMIT.as_secs();
        Err(self.error(
            format!("has not greeted within {limit} s; it must write a line first, and flush it"),
            false,
        ))
    }

    fn parse(&mut self, line: &str, at: Instant) -> Result<Output, String> {
        let mut fields = object(line)?;
        let Some(id) = fields.get("id") else {
            return match (fields["channel"].as_str(), text(&fields["message"])) {
                (Some(channel), Some(message)) => {
                    Ok(Output::Message { channel: channel.to_owned(), message })
                }
                _ => Err("it has neither an \"id\", nor a \"channel\" and a \"message\"".to_owned()),
            };
        };
        let open = id.as_u64().and_then(|id| self.unanswered.remove_entry(&id));
        let (id, may_lack_result) = open.ok_or("no open request has this \"id\"")?;
        self.tracebacks.add(id, &fields);
        let result = match fields.get("error").filter(|error| !error.is_null()) {
            Some(error) => Err(shortened(&text(error).unwrap_or_else(|| error.to_string()))),
            None => match fields.get_mut("result") {
                Some(result) => Ok(result.take()),
                // JSON encoders leave out what is undefined, and some also null.
                None if may_lack_result => Ok(Value::Null),
                None => return Err("this request needs a \"result\" or an \"error\"".to_owned()),
            },
        };
        Ok(Output::Answer { id, result, at })
    }

    fn nonsense(&mut self, line: &str, why: &str) -> AdapterError {
        let line = shortened(line);
        self.error(format!("wrote `{line}`, but {why}; standard output is only for the protocol"), false)
    }

    fn exited(&mut self, when: &str) -> AdapterError {
        std::thread::sleep(EXIT_TIME);
        let status = self.process.end();
        let how = status.map_or(String::new(), |status| format!(" ({status})"));
        AdapterError { status, ..self.error(format!("has exited{when}{how}"), true) }
    }

    fn error(&mut self, what: String, has_exited: bool) -> AdapterError {
        self.process.end();
        AdapterError { what, has_exited, status: None, last_words: self.take_error_lines() }
    }
}

impl AdapterError {
    /// Adds what tells this exit from others: its status, and the last line that names an error.
    pub(crate) fn explain(&self, finding: Finding) -> Finding {
        let names_error = |line: &&String| CAUSES.iter().chain(&["Error:"]).any(|it| line.contains(it));
        let cause = self.last_words.iter().rfind(names_error).map_or("", String::as_str);
        let sign = Sign::of_error(&format!("{} {cause}", self.what));
        Finding { sign, traceback: self.last_words.clone(), ..finding }
    }

    /// Whether it has exited by a signal, or with a status other than 0.
    pub(crate) fn is_crash(&self) -> bool {
        self.has_exited && !self.status.is_some_and(|status| status.success())
    }
}

impl Greeting {
    /// What usually helps a client of this library to meet a check.
    pub(crate) fn advice(&self, check: Check) -> &str {
        self.advice.get(&(check, None)).map_or(check.usual_advice(), String::as_str)
    }

    /// The option that the adapter names for this check in this very situation. None helps against a mistake in the code.
    pub(crate) fn remedy(&self, result: &TestResult, finding: &Finding) -> Option<&str> {
        let [situation] = result.test.situations[..] else { return None };
        let is_mistake =
            result.findings.iter().any(|it| it.check == Check::CleanErrors && it.sign == finding.sign);
        let remedy = self.advice.get(&(finding.check, Some(situation.name)))?;
        (!is_mistake && finding.sign != Sign::Unusual).then_some(remedy.as_str())
    }

    pub(crate) fn parse(line: &str) -> Result<Greeting, String> {
        let fields = object(line)?;
        let required = |name: &str| text(&fields[name]).ok_or(format!("a greeting needs \"{name}\" as text"));
        let flag = |name: &str, default| match &fields[name] {
            Value::Null => Ok(default),
            value => value.as_bool().ok_or(format!("\"{name}\" must be true or false")),
        };
        let client = required("client")?;
        let version = required("version")?;
        let names = fields["workloads"].as_array().filter(|names| !names.is_empty());
        let names = names.ok_or("a greeting needs a list of \"workloads\"")?;
        let workloads = names.iter().map(|name| Workload::named(name.as_str().unwrap_or_default()));
        let mut workloads = workloads.collect::<Result<BTreeSet<_>, _>>()?;
        // These need nothing more of an adapter.
        if workloads.contains(&Workload::Commands) {
            let subscribes =
                [Workload::PubSub, Workload::ShardedPubSub].iter().any(|it| workloads.contains(it));
            let mixed = subscribes.then_some(Workload::Mixed);
            workloads.extend([Workload::Varied, Workload::NewClients].into_iter().chain(mixed));
        }
        let mut advice = BTreeMap::new();
        for (key, option) in fields["advice"].as_object().into_iter().flatten() {
            let option = text(option).ok_or(format!("the advice for {key} must be text"))?;
            let Some((check, situations)) = key.split_once(" in ") else {
                advice.insert((Check::named(key)?, None), option);
                continue;
            };
            for name in situations.split(',') {
                advice.insert(
                    (Check::named(check)?, Some(Situation::named(name.trim())?.name)),
                    option.clone(),
                );
            }
        }
        Ok(Greeting {
            client,
            version,
            options: text(&fields["options"]).filter(|options| !options.is_empty()),
            workloads: workloads.into_iter().collect(),
            is_concurrent: flag("concurrent", true)?,
            resends: flag("resends", false)?,
            advice,
        })
    }
}

/// A string or a number, which the protocol does not tell apart.
pub(crate) fn text(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned).or_else(|| value.as_number().map(ToString::to_string))
}

/// The beginning of a text, in one line.
pub(crate) fn shortened(text: &str) -> String {
    let text = text.trim();
    let end = text.char_indices().nth(QUOTED_LENGTH).map_or(text.len(), |(end, _)| end);
    text[..end].replace(['\r', '\n'], " ") + if end < text.len() { "…" } else { "" }
}

fn object(line: &str) -> Result<Value, String> {
    // Some languages begin their output with a byte order mark.
    let value: Option<Value> = serde_json::from_str(line.trim_start_matches('\u{feff}')).ok();
    value.filter(Value::is_object).ok_or_else(|| "that is not a JSON object".to_owned())
}

/// The lines of a stream. One that is too long comes in pieces.
fn lines_of(stream: impl Read) -> impl Iterator<Item = String> {
    let mut stream = BufReader::new(stream);
    std::iter::from_fn(move || {
        let mut line = Vec::new();
        let length = stream.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line).ok()?;
        (length > 0).then(|| String::from_utf8_lossy(&line).into_owned())
    })
    .filter(|line| !line.trim().is_empty())
}

fn pass_lines(stream: impl Read, sender: &SyncSender<(String, Instant)>) {
    // A process that dies while it writes has not broken the protocol.
    let is_cut_off =
        |line: &str| !line.ends_with('\n') && (line.len() as u64) < MAX_LINE_BYTES && object(line).is_err();
    // An error means that the adapter is no longer needed.
    let _ = lines_of(stream)
        .filter(|line| !is_cut_off(line))
        .try_for_each(|line| sender.send((line, Instant::now())));
}

fn keep_last_lines(stream: impl Read, kept: &Mutex<VecDeque<String>>) {
    for line in lines_of(stream) {
        let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
        if kept.len() == KEPT_ERROR_LINES {
            let is_cause = |line: &String| CAUSES.iter().any(|it| line.contains(it));
            let oldest_other = kept.iter().take(KEPT_CAUSES + 1).position(|line| !is_cause(line));
            kept.remove(oldest_other.unwrap_or(0));
        }
        kept.push_back(shortened(&line));
    }
}

#[expect(clippy::disallowed_methods, reason = "pipes can only be waited for; the thread ends with its pipe")]
fn in_thread(work: impl FnOnce() + Send + 'static) {
    std::thread::spawn(work);
}

#[cfg(all(test, unix))]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_long_stack_does_not_push_out_the_cause_of_a_panic() {
        let text = format!("log\npanic: nil map\n{}end\n", "frame\n".repeat(50));
        let kept = Mutex::default();
        keep_last_lines(text.as_bytes(), &kept);
        let kept = kept.into_inner().expect("no panic");
        assert_eq!(kept.len(), KEPT_ERROR_LINES);
        assert_eq!([&kept[0], &kept[KEPT_ERROR_LINES - 1]], ["panic: nil map", "end"]);
    }

    #[test]
    fn a_sanitizers_legend_does_not_push_out_its_report_but_later_reports_push_out_old_warnings() {
        let report =
            ["==7==ERROR: AddressSanitizer: heap-use-after-free", "SUMMARY: AddressSanitizer: a.c:3 in f"];
        let warnings = "a.c:1: runtime error: overflow\n".repeat(50);
        let other = "other\n".repeat(50);
        let text = format!("{warnings}{}\n{other}{}\n{other}", report[0], report[1]);
        let kept = Mutex::default();
        keep_last_lines(text.as_bytes(), &kept);
        let kept = kept.into_inner().expect("no panic");
        assert_eq!([&kept[KEPT_CAUSES - 2], &kept[KEPT_CAUSES - 1]], report);
        assert_eq!(kept[KEPT_CAUSES], "other");
    }

    const GREETING: &str = r#"echo '{"client": "c", "version": 1, "workloads": ["scans", "commands"]}'"#;

    fn start(script: &str) -> Result<(Adapter, Greeting), AdapterError> {
        Adapter::start(&["sh", "-c", script].map(str::to_owned), &AtomicBool::new(false))
    }

    /// The error that ends the conversation with an adapter that answers a request with this script.
    fn error_after(script: &str) -> AdapterError {
        let (mut adapter, _) = start(&format!("{GREETING}; read request; {script}")).expect("it greets");
        adapter.send(1, json!({ "op": "close" }));
        loop {
            match adapter.take_output() {
                Ok(_) => std::thread::yield_now(),
                Err(error) => return error,
            }
        }
    }

    #[test]
    fn a_greeting_is_checked() {
        let (_, greeting) = start(GREETING).expect("it greets");
        assert_eq!(
            greeting.workloads,
            [Workload::Commands, Workload::Scans, Workload::Varied, Workload::NewClients]
        );
        for (line, why) in [
            ("hello", "not a JSON object"),
            (r#"{"client": "c", "workloads": ["scans"]}"#, "needs \"version\""),
            (r#"{"client": "c", "version": "1", "workloads": ["pubsub"]}"#, "did you mean \"pub-sub\""),
            (r#"{"client": "c", "version": "1", "workloads": ["scans"], "resends": 1}"#, "true or false"),
        ] {
            let error = Greeting::parse(line).expect_err(line);
            assert!(error.contains(why), "{error}");
        }
    }

    #[test]
    fn an_adapter_that_exits_leaves_its_status_and_its_last_words() {
        let error = error_after("echo no module redis >&2; exit 3");
        assert!(error.has_exited && error.to_string().contains("exit status: 3"), "{error}");
        assert_eq!(error.last_words, ["no module redis"]);
    }

    #[test]
    fn only_a_very_long_request_is_shortened_in_the_conversation() {
        let (mut adapter, _) = start(&format!("{GREETING}; cat >/dev/null")).expect("it greets");
        adapter.send(1, json!({ "op": "subscribe", "channel": "-".repeat(1_000) }));
        adapter.send(2, json!({ "op": "subscribe", "channel": "-".repeat(20_000) }));
        let lines = adapter.take_conversation();
        assert!(lines[0].ends_with('}') && lines[1].ends_with('…') && lines[1].len() < 300, "{lines:?}");
    }

    #[test]
    fn nonsense_is_quoted() {
        for (script, why) in [
            ("echo connected; sleep 60", "wrote `connected`"),
            (r#"echo '{"id": 1}'; echo '{"id": 1}'; sleep 60"#, "no open request"),
            ("yes | tr -d '\\n'", "yyy…`"),
        ] {
            let error = error_after(script);
            assert!(!error.has_exited && error.to_string().contains(why), "{error}");
        }
    }

    #[test]
    fn the_children_of_an_adapter_end_with_it() {
        let (mut adapter, _) = start(&format!("sleep 600 & {GREETING}; wait")).expect("it greets");
        adapter.process.end();
        // The pipe stays open as long as `sleep` has it.
        assert_eq!(adapter.lines.recv_timeout(Duration::from_secs(60)), Err(RecvTimeoutError::Disconnected));
    }
}
