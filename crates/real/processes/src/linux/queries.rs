//! Asks the library inside a server, and remembers answers until the main thread runs again.

use rcsim_preload::channel::{Order, query, request};
use rcsim_process_api::{BinaryError, Query};

use super::kernel::{Call, Calls, Kernel};
use super::letter::Letter;
use super::processor::abi;
use super::sanitizer::REPORTED;
use super::system::{Loss, Processes, overwritten};

/// The most system calls in a query. The watchdog does not see a loop that makes calls, as one over a corrupt list may.
const CALLS_PER_QUERY: u32 = 20_000;
/// The most system calls for a snapshot, which writes a few kB at a time.
const CALLS_PER_SNAPSHOT: u32 = 4_000_000;
/// The size in bytes at which a snapshot is given up.
const LARGEST_SNAPSHOT: usize = 1 << 30;
/// After a question for the node flags, the library sends them unasked for this many turns of the main thread. Such
/// questions come in each iteration or not at all, and an unasked answer costs a fraction of a round trip.
const TURNS_WITH_NODE_FLAGS: u8 = 4;

/// A [`Query`] in the form of the channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Question {
    kind: u64,
    argument: Vec<u8>,
}

impl From<Query<'_>> for Question {
    fn from(query: Query<'_>) -> Self {
        let (kind, argument) = match query {
            Query::NodeTable => (query::NODE_TABLE, Vec::new()),
            Query::NodeFlags => (query::NODE_FLAGS, Vec::new()),
            Query::Info { section, fields } => {
                let names = [section, "\0"].into_iter().chain(fields.iter().flat_map(|field| [field, "\0"]));
                (query::INFO, names.collect::<String>().into_bytes())
            }
            Query::Snapshot => (query::SNAPSHOT, Vec::new()),
            Query::KeyCounts { first, last } => {
                (query::KEY_COUNTS, [first.to_ne_bytes(), last.to_ne_bytes()].concat())
            }
            Query::WritesPaused => (query::WRITES_PAUSED, Vec::new()),
            Query::Refusals => (query::REFUSALS, Vec::new()),
            Query::ScriptRuns => (query::SCRIPT_RUNS, Vec::new()),
        };
        Self { kind, argument }
    }
}

#[derive(Default)]
pub(super) struct Queries {
    answers: Vec<(Question, Option<Vec<u8>>)>,
    turns_with_node_flags: u8,
}

impl Queries {
    /// The main thread is about to run, and may change any answer.
    pub(super) fn begin_turn(&mut self, letter: &mut Letter) {
        self.answers.clear();
        letter.wants_node_flags = self.turns_with_node_flags > 0;
        self.turns_with_node_flags = self.turns_with_node_flags.saturating_sub(1);
    }

    pub(super) fn keep_node_flags(&mut self, answer: Option<Vec<u8>>) {
        self.answers.push((Query::NodeFlags.into(), answer));
    }

    pub(super) fn ask(
        &mut self,
        question: Question,
        kernel: &mut Kernel,
        processes: &mut Processes,
        letter: &mut Letter,
    ) -> Result<Option<Vec<u8>>, BinaryError> {
        if question.kind == query::NODE_FLAGS {
            self.turns_with_node_flags = TURNS_WITH_NODE_FLAGS;
        }
        if let Some((_, answer)) = self.answers.iter().find(|(known, _)| *known == question) {
            return Ok(answer.clone());
        }
        self.try_to_ask(question, kernel, processes, letter).or_else(|loss| match loss {
            // A sanitizer reports each error only once, so the server cannot go on as if nothing had happened.
            Loss::Reported => {
                kernel.end_process(0, REPORTED);
                Ok(None)
            }
            Loss::Failed(error) => Err(error),
            Loss::Spinning(_) | Loss::StackOverflow => Err(BinaryError::System(
                "the server crashed or hung in a query; unless it has overwritten its own memory, please report this \
                 with its version"
                    .into(),
            )),
        })
    }

    fn try_to_ask(
        &mut self,
        question: Question,
        kernel: &mut Kernel,
        processes: &mut Processes,
        letter: &mut Letter,
    ) -> Result<Option<Vec<u8>>, Loss> {
        processes.set_text(&question.argument);
        let order = Order { query: question.kind, ..Order::default() };
        let has_answer = converse(0, order, kernel, processes, letter, |_| None)?;
        if question.kind == query::SNAPSHOT {
            return if has_answer { collect_snapshot(kernel, processes, letter) } else { Ok(None) };
        }
        let answer = has_answer.then(|| processes.text());
        // Some fields of INFO depend on the time, or on background threads.
        if question.kind != query::INFO {
            self.answers.push((question, answer.clone()));
        }
        Ok(answer)
    }
}

/// Lets the forked copy write its RDB file, and kills it.
fn collect_snapshot(
    kernel: &mut Kernel,
    processes: &mut Processes,
    letter: &mut Letter,
) -> Result<Option<Vec<u8>>, Loss> {
    const SNAPSHOT_DESCRIPTOR: i64 = 1000;
    const OTHER_DESCRIPTOR: i64 = 1001;
    let mut snapshot = Vec::new();
    let is_saved = converse(query::SNAPSHOT_SLOT, Order::default(), kernel, processes, letter, |call| {
        Some(match call.number {
            abi::SYS_open | libc::SYS_openat if call.inputs[0].ends_with(b".rdb") => SNAPSHOT_DESCRIPTOR,
            abi::SYS_open | libc::SYS_openat => OTHER_DESCRIPTOR,
            libc::SYS_write if snapshot.len() > LARGEST_SNAPSHOT => (-libc::ENOSPC).into(),
            libc::SYS_write => {
                if call.arguments[0] as i64 == SNAPSHOT_DESCRIPTOR {
                    snapshot.extend_from_slice(call.inputs[0]);
                }
                call.inputs[0].len() as i64
            }
            libc::SYS_fstat | libc::SYS_newfstatat | libc::SYS_ioctl => (-libc::EINVAL).into(),
            // The copy has no other thread that could release a lock.
            libc::SYS_futex if !call.inputs[0].is_empty() => Order::ABANDON,
            // Syncing, renaming, sleeping and waking threads all succeed without any effect.
            _ => 0,
        })
    });
    processes.kill(query::SNAPSHOT_SLOT);
    match is_saved {
        Ok(is_saved) => Ok((is_saved && snapshot.len() <= LARGEST_SNAPSHOT).then_some(snapshot)),
        Err(Loss::Spinning(_) | Loss::StackOverflow) => Ok(None),
        Err(loss) => Err(loss),
    }
}

/// Gives an order to a process, and answers its calls until the query ends. `intercept` may answer before the kernel.
fn converse(
    slot: usize,
    mut order: Order,
    kernel: &mut Kernel,
    processes: &mut Processes,
    letter: &mut Letter,
    mut intercept: impl FnMut(&Call<'_>) -> Option<i64>,
) -> Result<bool, Loss> {
    for _ in 0..if slot == query::SNAPSHOT_SLOT { CALLS_PER_SNAPSHOT } else { CALLS_PER_QUERY } {
        kernel.write_letter_for_query(order, letter);
        processes.resume(slot, letter)?;
        // A query takes no shortcuts, so there is exactly one call besides those of a sanitizer.
        let sanitizer = processes.sanitizer();
        let mut calls = Calls::new(processes.calls()).peekable();
        while let Some(call) = calls.next_if(|call| sanitizer.writes(call)) {
            if sanitizer.follow(&call, slot, true, kernel).map_err(Loss::Failed)? {
                return Err(Loss::Reported);
            }
        }
        let call = match calls.next() {
            Some(call) if Calls::are_complete(processes.calls()) => call,
            _ => return Err(Loss::Failed(overwritten("a system call of a query is malformed"))),
        };
        if call.number == request::ANSWER {
            return Ok(call.arguments[0] != 0);
        }
        let result = intercept(&call).unwrap_or_else(|| kernel.execute_for_query(&call));
        order = Order { result, ..Order::default() };
    }
    Err(Loss::Spinning(Vec::new()))
}
