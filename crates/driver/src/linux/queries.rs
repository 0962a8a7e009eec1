//! Asks the library inside a server, and remembers answers until the main thread runs again.

use rcsim_binary::{BinaryError, Query};
use rcsim_preload::channel::{Order, query, request};

use super::kernel::{Call, Calls, Kernel};
use super::system::{Loss, Processes};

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
        };
        Self { kind, argument }
    }
}

#[derive(Default)]
pub(super) struct Queries {
    answers: Vec<(Question, Option<Vec<u8>>)>,
}

impl Queries {
    pub(super) fn forget_answers(&mut self) {
        self.answers.clear();
    }

    pub(super) fn keep_node_flags(&mut self, answer: Option<&[u8]>) {
        self.answers.push((Query::NodeFlags.into(), answer.map(<[u8]>::to_vec)));
    }

    pub(super) fn known_answer(&self, question: &Question) -> Option<&Option<Vec<u8>>> {
        self.answers.iter().find(|(known, _)| known == question).map(|(_, answer)| answer)
    }

    pub(super) fn ask(
        &mut self,
        question: Question,
        kernel: &mut Kernel,
        processes: &mut Processes,
    ) -> Result<Option<Vec<u8>>, BinaryError> {
        let mailbox = processes.mailbox();
        mailbox.text.clear();
        mailbox.text.push(&question.argument);
        if question.kind == query::NODE_FLAGS {
            mailbox.wants_node_flags = 1;
        }
        let order = Order { query: question.kind, ..Order::default() };
        let has_answer = converse(0, order, kernel, processes, |_| None).map_err(|loss| match loss {
            Loss::Failed(error) => error,
            Loss::Spinning | Loss::StackOverflow => BinaryError::System(
                "the server did not survive a query; please report this with its version".into(),
            ),
        })?;
        if question.kind == query::SNAPSHOT {
            return Ok(has_answer.then(|| collect_snapshot(kernel, processes)).flatten());
        }
        let answer = has_answer.then(|| processes.mailbox().text.bytes().to_vec());
        // Some fields of INFO depend on the time, or on background threads.
        if question.kind != query::INFO {
            self.answers.push((question, answer.clone()));
        }
        Ok(answer)
    }
}

/// Lets the forked copy write its RDB file, and kills it.
fn collect_snapshot(kernel: &mut Kernel, processes: &mut Processes) -> Option<Vec<u8>> {
    const SNAPSHOT_DESCRIPTOR: i64 = 1000;
    const OTHER_DESCRIPTOR: i64 = 1001;
    let mut snapshot = Vec::new();
    let is_saved = converse(query::SNAPSHOT_SLOT, Order::default(), kernel, processes, |call| {
        Some(match call.number {
            libc::SYS_open | libc::SYS_openat if call.inputs[0].ends_with(b".rdb") => SNAPSHOT_DESCRIPTOR,
            libc::SYS_open | libc::SYS_openat => OTHER_DESCRIPTOR,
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
    processes.mailbox().calls.clear();
    is_saved.ok()?.then_some(snapshot)
}

/// Gives an order to a process, and answers its calls until the query ends. `intercept` may answer before the kernel.
fn converse(
    slot: usize,
    mut order: Order,
    kernel: &mut Kernel,
    processes: &mut Processes,
    mut intercept: impl FnMut(&Call<'_>) -> Option<i64>,
) -> Result<bool, Loss> {
    loop {
        kernel.fill_mailbox_for_query(order, processes.mailbox());
        processes.resume(slot)?;
        let mailbox = processes.mailbox();
        // A query takes no shortcuts, so there is exactly one call.
        let call = Calls::new(mailbox.calls.bytes()).next().unwrap_or_default();
        if call.number == request::ANSWER {
            let has_answer = call.arguments[0] != 0;
            mailbox.calls.clear();
            return Ok(has_answer);
        }
        let result = intercept(&call).unwrap_or_else(|| kernel.execute_for_query(&call));
        order = Order { result, ..Order::default() };
        mailbox.calls.clear();
    }
}
