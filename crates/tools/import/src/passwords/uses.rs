//! Runs a script without a cluster, to see which passwords it gives to redis-cli and to servers, and what else.

use std::collections::BTreeSet;
use std::future::{Future, pending, ready};
use std::net::{IpAddr, Ipv4Addr};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Waker};

use rcsim_protocol::passwords::{find, find_in_words};
use rcsim_protocol::version::ServerFamily;
use rcsim_scenario::{AWAIT_PROGRAM, Script, ServerCall};
use rcsim_shell::{Call, Interpreter, Machine, RunningCall};

/// The number of calls and pauses after which a script is stopped: it may wait for ever.
const MOST_STEPS: usize = 500;
/// An answer that lets the usual loops of scripts end.
const GOOD_NEWS: &str = "cluster_state:ok\ncluster_slots_assigned:16384\n[OK] All 16384 slots covered.\n";

/// The arguments, input and passwords of all calls of a script, in their order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Uses {
    /// All words, with the passwords cut out.
    pub(super) words: Vec<String>,
    pub(super) passwords: Vec<String>,
    /// The standard output of the script.
    pub(super) printed: String,
}

impl Uses {
    /// Runs the script twice, to reach more of it: with calls that succeed, and with calls that fail at their first try.
    pub(super) fn of(script: &Script) -> Uses {
        let state = Arc::new(Mutex::new(State::default()));
        let text = script.to_string();
        for fails_first in [false, true] {
            let recorder = Recorder { state: Arc::clone(&state), fails_first };
            recorder.state().steps = 0;
            let printer = recorder.clone();
            let print = Arc::new(move |text: &str| printer.state().uses.printed += text);
            let shell = Interpreter::new(Arc::new(recorder), print, Arc::new(|_| ()), script.is_bash());
            let _ = Box::pin(shell.hurried().execute(&text))
                .as_mut()
                .poll(&mut Context::from_waker(Waker::noop()));
        }
        std::mem::take(&mut state.lock().unwrap_or_else(PoisonError::into_inner).uses)
    }

    /// Adds a command line, a command of Redis, or a line of redis.conf.
    pub(super) fn add(&mut self, words: &[String]) {
        let mut rest = words.to_vec();
        let mut found = find_in_words(words);
        found.retain(|(_, found)| found.evidence.is_sure());
        for (index, password) in found.iter().rev() {
            rest[*index].replace_range(password.at.clone(), "");
        }
        self.words.extend(rest);
        self.passwords.extend(found.into_iter().map(|(_, found)| found.value));
    }
}

#[derive(Default)]
struct State {
    uses: Uses,
    steps: usize,
    /// The command lines that have failed once.
    tried: BTreeSet<Vec<String>>,
}

#[derive(Clone)]
struct Recorder {
    state: Arc<Mutex<State>>,
    fails_first: bool,
}

impl Recorder {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The result of a step, or a future that never ends if there were too many.
    fn step<T: Send + 'static>(&self, result: T) -> Pin<Box<dyn Future<Output = T> + Send>> {
        self.state().steps += 1;
        if self.state().steps > MOST_STEPS { Box::pin(pending()) } else { Box::pin(ready(result)) }
    }

    fn record(&self, call: &Call) {
        let uses = &mut self.state().uses;
        let input = call.input.clone().unwrap_or_default();
        // With -x, the input is the last argument.
        if call.words.iter().any(|word| word == "-x") {
            uses.add(&[call.words.as_slice(), &[input.trim_end().to_owned()]].concat());
        } else {
            uses.add(&call.words);
            input.lines().for_each(|line| uses.add(&shell_words::split(line).unwrap_or_default()));
        }
        let login =
            call.environment.iter().filter(|(name, value)| name.ends_with("CLI_AUTH") && !value.is_empty());
        uses.passwords.extend(login.map(|(_, value)| value.clone()));
    }
}

impl Machine for Recorder {
    fn has(&self, program: &str) -> bool {
        ServerCall::is_program(program) || ServerFamily::of_tool(program).is_some() || program == "await"
    }

    fn run(&self, call: Call) -> RunningCall<'_> {
        if call.words[0] == AWAIT_PROGRAM {
            return self.step(0);
        }
        self.record(&call);
        if call.words.first().is_some_and(|program| program.ends_with("-server")) {
            let written = call.written();
            let found = written.values().flat_map(|text| find(text));
            self.state()
                .uses
                .passwords
                .extend(found.filter(|found| found.evidence.is_sure()).map(|found| found.value));
            return self.step(0);
        }
        let fails = self.fails_first && self.state().tried.insert(call.words.clone());
        if !fails {
            (call.out)(if call.words.iter().any(|word| word.eq_ignore_ascii_case("ping")) {
                "PONG\n"
            } else {
                GOOD_NEWS
            });
        }
        self.step(i32::from(fails))
    }

    fn sleep(&self, _span_ns: u64) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        self.step(())
    }

    fn now_ms(&self) -> Pin<Box<dyn Future<Output = u64> + Send + '_>> {
        Box::pin(ready(self.state().steps as u64 * 1_000))
    }

    fn read(&self, _path: &str) -> Option<String> {
        None
    }

    fn address(&self, _name: &str) -> Option<IpAddr> {
        Some(Ipv4Addr::LOCALHOST.into())
    }

    fn beside(&self) -> Arc<dyn Machine> {
        Arc::new(self.clone())
    }
}
