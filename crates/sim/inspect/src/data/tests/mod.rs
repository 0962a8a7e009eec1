//! Tests of the data inspector with a fake process, whose answers to queries the test sets.

mod keys;
mod persistence;
mod replication;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};

use rcsim_observe::{Event, Observable};
use rcsim_process_api::{BinaryError, BinaryProcess, Clock, Input, Output, Query, SocketId, Wait};
use rcsim_protocol::{Command, NodeIx, Registry, Settings, SlotSet, Version};

use super::DataInspector;
use crate::context::{ClusterFacts, Context};
use crate::log_line::LogLine;
use crate::{CommandKeys, Start, Step};

const COMMAND_KEYS: CommandKeys =
    CommandKeys { keys_of: rcsim_node::keys_of, may_change_keys: rcsim_node::may_change_keys };

const CLIENT: SocketId = SocketId::Accepted(1);
const MASTER: NodeIx = NodeIx(7);
const REPLICATION_ID: &str = "0123456789abcdef0123456789abcdef01234567";

#[derive(Debug, Default)]
struct FakeProcess {
    /// The fields of INFO, except `db0`.
    info: BTreeMap<&'static str, String>,
    /// The string keys.
    keys: BTreeMap<&'static str, &'static str>,
    /// Replaces the snapshot of `keys`.
    snapshot: Option<Vec<u8>>,
    snapshots_taken: AtomicU32,
    are_writes_paused: Option<bool>,
}

impl FakeProcess {
    /// An RDB file whose version no known release writes.
    fn rdb(&self) -> Vec<u8> {
        let mut bytes = b"REDIS0099".to_vec();
        for (key, value) in &self.keys {
            bytes.push(0);
            for text in [key, value] {
                bytes.push(text.len() as u8);
                bytes.extend(text.bytes());
            }
        }
        bytes.push(0xff);
        bytes.extend([0; 8]);
        bytes
    }
}

impl BinaryProcess for FakeProcess {
    fn query(&self, query: Query<'_>) -> Option<Vec<u8>> {
        match query {
            Query::Info { section: "keyspace", .. } if self.keys.is_empty() => Some(Vec::new()),
            Query::Info { section: "keyspace", .. } => {
                Some(format!("db0:keys={},expires=0\n", self.keys.len()).into())
            }
            Query::Info { fields, .. } => {
                let line = |name: &&str| Some(format!("{name}:{}\n", self.info.get(name)?));
                Some(fields.iter().filter_map(line).collect::<String>().into())
            }
            Query::WritesPaused => self.are_writes_paused.map(|it| vec![b'0' + u8::from(it)]),
            Query::Refusals => Some(b"000000".to_vec()),
            Query::Snapshot => {
                self.snapshots_taken.fetch_add(1, Ordering::Relaxed);
                Some(self.snapshot.clone().unwrap_or_else(|| self.rdb()))
            }
            _ => None,
        }
    }

    fn push(&mut self, _: Input) {}

    fn run(&mut self, _: Clock, _: &mut Vec<Output>) -> Result<Wait, BinaryError> {
        unreachable!("the test supplies the outputs")
    }

    fn unread_bytes(&self, _: SocketId) -> u64 {
        0
    }

    fn replay(&self) -> Box<dyn BinaryProcess> {
        unreachable!("no test forks a run")
    }

    fn real_process_id(&self) -> u32 {
        0
    }
}

/// A data inspector with its surroundings.
struct Bench {
    data: DataInspector,
    process: FakeProcess,
    settings: Settings,
    registry: Registry,
    cluster: ClusterFacts,
    /// The slots that unread packets claim.
    claimed: Option<SlotSet>,
    is_polling: bool,
    /// The commands that were reported to the cluster inspector.
    commands: Vec<Vec<Vec<u8>>>,
}

impl Bench {
    /// A server that has not run yet.
    fn starting(settings: &[(&str, &str)]) -> Bench {
        let mut start = Start {
            settings: Settings::default(),
            series: Version::Redis70.into(),
            command_keys: COMMAND_KEYS,
        };
        for (name, value) in settings {
            start.settings.set(name, value).unwrap();
        }
        let mut process = FakeProcess::default();
        let counters = [
            "loading",
            "master_repl_offset",
            "rdb_changes_since_last_save",
            "rdb_saves",
            "rdb_bgsave_in_progress",
            "evicted_keys",
            "expired_keys",
        ];
        process.info.extend(counters.map(|name| (name, "0".to_owned())));
        process.info.insert("master_replid", REPLICATION_ID.to_owned());
        Bench {
            data: DataInspector::new(&start),
            process,
            settings: start.settings,
            registry: Registry::new(),
            cluster: ClusterFacts { me: Some(NodeIx(1)), master: None, is_master: true },
            claimed: None,
            is_polling: true,
            commands: Vec::new(),
        }
    }

    /// An empty master that accepts connections.
    fn master(settings: &[(&str, &str)]) -> Bench {
        let mut bench = Bench::starting(settings);
        assert_eq!(bench.run(&[]), []);
        bench
    }

    fn set_info(&mut self, name: &'static str, value: impl ToString) {
        self.process.info.insert(name, value.to_string());
    }

    fn receive(&mut self, socket: SocketId, bytes: &[u8]) -> Output {
        self.data.on_input(&Input::Data(socket, bytes.to_vec()));
        Output::Read(socket, bytes.len() as u64)
    }

    fn run(&mut self, outputs: &[Output]) -> Vec<Event> {
        self.run_with(|_| {}, outputs)
    }

    /// One run of the process, in which `change` happens to it and it has these outputs.
    fn run_with(&mut self, change: impl FnOnce(&mut FakeProcess), outputs: &[Output]) -> Vec<Event> {
        let claimed = self.claimed.take();
        let wait = Wait { until_ns: None, is_polling: self.is_polling };
        let mut events = self.call(|data, cx| data.before_run(claimed.as_ref(), cx));
        change(&mut self.process);
        events.extend(self.call(|data, cx| {
            for output in outputs {
                match output {
                    Output::Log(text) => {
                        data.on_log_line(&LogLine::parse(std::str::from_utf8(text).unwrap()), cx)
                    }
                    Output::Exit(_) => return data.on_exit(cx),
                    _ => data.on_output(output, cx),
                }
            }
            data.end_run(wait, cx);
        }));
        events
    }

    /// The server reads commands, which cause `change`, and answers them, all in one run.
    fn execute(
        &mut self,
        lines: &[&str],
        change: impl FnOnce(&mut FakeProcess),
        replies: &str,
    ) -> Vec<Event> {
        let read = self.receive(CLIENT, &resp(lines));
        self.run_with(change, &[read, send(CLIENT, replies)])
    }

    fn call(&mut self, action: impl FnOnce(&mut DataInspector, &mut Context<'_>)) -> Vec<Event> {
        let mut steps = Vec::new();
        let mut cx = Context {
            process: &self.process,
            clock: Clock { monotonic_ns: 0, wall_ns: 0 },
            registry: &mut self.registry,
            series: Version::Redis70.into(),
            command_keys: COMMAND_KEYS,
            settings: &mut self.settings,
            cluster: self.cluster,
            steps: &mut steps,
            commands: Vec::new(),
        };
        action(&mut self.data, &mut cx);
        self.commands.append(&mut cx.commands);
        let event = |step| if let Step::Event(event) = step { Some(event) } else { None };
        steps.into_iter().filter_map(event).collect()
    }

    fn hidden(&self) -> Vec<Observable> {
        self.data.blind_spots().map(|spot| spot.hidden).collect()
    }
}

/// Commands in RESP, from lines whose words are separated by single spaces.
fn resp(lines: &[&str]) -> Vec<u8> {
    let mut bytes = Vec::new();
    lines.iter().for_each(|line| Command::new(line.split(' ')).write_resp(&mut bytes));
    bytes
}

fn send(socket: SocketId, bytes: impl Into<Vec<u8>>) -> Output {
    Output::Send(socket, bytes.into())
}

fn log(text: &str) -> Output {
    Output::Log(text.into())
}
