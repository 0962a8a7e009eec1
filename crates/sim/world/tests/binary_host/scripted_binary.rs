//! A fake server binary, and a small world around it.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use rcsim_engine::{Engine, Nanos};
use rcsim_process_api::{
    Binary, BinaryError, BinaryProcess, Clock, Identity, Input, Launch, Output, Query, SocketId, Wait,
};
use rcsim_scenario::Vocabulary;
use rcsim_world::{Servers, World};

pub(crate) const MS: u64 = 1_000_000;

/// The outputs of a process, each with its time in ms after the start of the process.
pub(crate) type Script = Vec<(u64, Output)>;

/// A binary whose processes produce fixed outputs at fixed times, and never read from their sockets.
#[derive(Debug)]
pub(crate) struct ScriptedBinary {
    identity: Identity,
    /// The scripts of the processes that have not started yet.
    scripts: Mutex<VecDeque<Script>>,
    is_busy: bool,
    history: Arc<Mutex<History>>,
}

/// Everything that the processes of one binary were given. Times are in ns after the start of the process.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    pub(crate) launches: Vec<Launch>,
    pub(crate) inputs: Vec<(u64, Input)>,
    /// The time and the clocks of each run.
    pub(crate) runs: Vec<(u64, Clock)>,
}

#[derive(Clone, Debug)]
struct ScriptedProcess {
    script: VecDeque<(u64, Output)>,
    is_busy: bool,
    started_ns: Option<u64>,
    unseen_inputs: Vec<Input>,
    unread: Vec<(SocketId, u64)>,
    history: Arc<Mutex<History>>,
}

impl ScriptedBinary {
    pub(crate) fn new(scripts: impl IntoIterator<Item = Script>) -> Arc<ScriptedBinary> {
        ScriptedBinary::build(scripts, false)
    }

    /// A binary whose process stays in one iteration of its event loop until its script has ended.
    pub(crate) fn busy(script: Script) -> Arc<ScriptedBinary> {
        ScriptedBinary::build([script], true)
    }

    fn build(scripts: impl IntoIterator<Item = Script>, is_busy: bool) -> Arc<ScriptedBinary> {
        let [path, product, release, sha256] = ["scripted", "Redis", "7.0.15", "00"].map(str::to_owned);
        let identity = Identity { path, product, release, sha256 };
        Arc::new(ScriptedBinary {
            identity,
            scripts: Mutex::new(scripts.into_iter().collect()),
            is_busy,
            history: Arc::default(),
        })
    }

    pub(crate) fn history(&self) -> History {
        self.history.lock().expect("no test has panicked with the lock").clone()
    }

    /// The time in ns of the first input that `is_wanted` accepts.
    #[track_caller]
    pub(crate) fn time_of(&self, is_wanted: impl Fn(&Input) -> bool) -> u64 {
        let inputs = self.history().inputs;
        inputs.iter().find(|(_, input)| is_wanted(input)).expect("the process got such an input").0
    }

    /// The messages that have arrived on a connection.
    pub(crate) fn received(&self, socket: SocketId) -> Vec<Vec<u8>> {
        let data = |(_, input)| match input {
            Input::Data(on, bytes) if on == socket => Some(bytes),
            _ => None,
        };
        self.history().inputs.into_iter().filter_map(data).collect()
    }
}

impl Binary for ScriptedBinary {
    fn identity(&self) -> &Identity {
        &self.identity
    }

    fn start(&self, launch: Launch) -> Result<Box<dyn BinaryProcess>, BinaryError> {
        self.history.lock().expect("no test has panicked with the lock").launches.push(launch);
        let script = self.scripts.lock().expect("no test has panicked with the lock").pop_front();
        Ok(Box::new(ScriptedProcess {
            script: script.unwrap_or_default().into(),
            is_busy: self.is_busy,
            started_ns: None,
            unseen_inputs: Vec::new(),
            unread: Vec::new(),
            history: self.history.clone(),
        }))
    }
}

impl BinaryProcess for ScriptedProcess {
    fn push(&mut self, input: Input) {
        if let Input::Data(socket, bytes) = &input {
            self.unread.push((*socket, bytes.len() as u64));
        }
        self.unseen_inputs.push(input);
    }

    fn run(&mut self, clock: Clock, outputs: &mut Vec<Output>) -> Result<Wait, BinaryError> {
        let started_ns = *self.started_ns.get_or_insert(clock.monotonic_ns);
        let age_ns = clock.monotonic_ns - started_ns;
        let mut history = self.history.lock().expect("no test has panicked with the lock");
        history.runs.push((age_ns, clock));
        history.inputs.extend(self.unseen_inputs.drain(..).map(|input| (age_ns, input)));
        let due = self.script.iter().take_while(|(at_ms, _)| at_ms * MS <= age_ns).count();
        outputs.extend(self.script.drain(..due).map(|(_, output)| output));
        let until_ns = self.script.front().map(|(at_ms, _)| started_ns + at_ms * MS);
        Ok(Wait { until_ns, is_polling: !self.is_busy || self.script.is_empty() })
    }

    fn query(&self, _: Query<'_>) -> Option<Vec<u8>> {
        None
    }

    fn unread_bytes(&self, socket: SocketId) -> u64 {
        self.unread.iter().filter(|(on, _)| *on == socket).map(|(_, bytes)| bytes).sum()
    }

    fn replay(&self) -> Box<dyn BinaryProcess> {
        Box::new(self.clone())
    }

    fn real_process_id(&self) -> u32 {
        0
    }
}

/// Starts three empty nodes, of which the first ones run these binaries. `keys` are further keys of the scenario.
pub(crate) fn start(binaries: &[&Arc<ScriptedBinary>], cluster_keys: &str, keys: &str) -> Engine<World> {
    let cluster = format!(r#""masters": 3, "replicas": 0, "formed": false {cluster_keys}"#);
    let text = format!(r#"{{ "name": "test", "cluster": {{ {cluster} }}, "until": "10s" {keys} }}"#);
    let scenario = rcsim_scenario::parse(&text, "test", &Vocabulary::default())
        .unwrap_or_else(|error| panic!("{error}"));
    let mut servers = Servers::default();
    for (number, binary) in (1..).zip(binaries) {
        servers = servers.on_node(&format!("n{number}"), Arc::<ScriptedBinary>::clone(binary));
    }
    rcsim_world::start_with_servers(&scenario, 1, None, &servers).unwrap_or_else(|error| panic!("{error}"))
}

/// Runs the nodes of [`start`] for ten seconds with these timeline entries.
pub(crate) fn run(binaries: &[&Arc<ScriptedBinary>], timeline: &str) -> World {
    finish(start(binaries, "", &format!(r#", "timeline": [{timeline}]"#)))
}

pub(crate) fn finish(mut engine: Engine<World>) -> World {
    engine.run_until(Nanos::from_secs(10));
    engine.into_world()
}

pub(crate) fn listen(port: u16) -> (u64, Output) {
    (0, Output::Listen { port, is_open: true })
}
