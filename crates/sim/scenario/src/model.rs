//! A scenario as plain data: cluster, clients, faults and expectations.
//!
//! A scenario from [`parse`](crate::parse) is complete (with all defaults) and valid (all names exist). Later releases may
//! add fields and variants to these types.

mod action;
mod action_keys;
mod aim;
mod assumed;
mod audit;
mod client;
mod cluster;
mod command;
mod command_line;
mod controller;
mod data;
mod device;
mod end;
mod entry;
mod event;
mod exercise;
mod expectation;
mod fault_times;
mod hosts;
mod included_bugs;
mod lesson;
mod log;
mod lost_writes;
mod models;
mod nemesis;
mod origin;
mod outage;
mod part_of;
mod probe;
mod quantity;
mod quantity_text;
mod request;
mod restart_change;
mod rollout;
mod script;
mod server_call;
mod session;
mod standalone;
mod target;
mod timeline;
mod traffic;
mod variable;
mod zones;

pub use action::{Action, ActionKind, Address, DiskContents, FsyncFault, ProgramSpec};
pub use aim::{Aim, MessageAim};
pub use audit::{AuditDemand, AuditShutdown};
pub use client::{ClientSpec, Pacing, Profile, ReadsFrom, Spread, Wait, WaitAof, Workload};
pub use cluster::{
    ClockSpec, Cluster, ConfigFile, Member, MemberRole, NodeOverride, PublishedPort, RestartPolicy, SlotRange,
};
pub use command::{Argument, ReplyPattern};
pub use command_line::{CommandLine, OpenQuote};
pub use controller::OwnController;
pub use data::{BigKey, DataRates, DataSpec, ShardData};
pub use device::{DiskSpec, Distribution, NetworkSpec, ProcessSpec};
pub use end::RunEnd;
pub use entry::Entry;
pub use event::EventFilter;
pub use exercise::{Exercise, LearnerAction};
pub use expectation::{Anchor, Count, Edge, Expectation, FaultRef, NodeRole, State};
pub use fault_times::{FaultTimes, PickBetween};
pub use lesson::{Answer, LessonStep, Moment, Question};
pub use log::LogMoment;
pub use lost_writes::LostWrites;
pub use nemesis::{FaultUnit, Nemesis, NemesisFault};
pub use origin::Origin;
pub use outage::{OutageLimits, SpanBounds};
pub use part_of::{PartOf, StepKind};
pub use probe::{LivenessProbe, ProbeCheck};
pub use quantity::{Bandwidth, Ppm, Rate, Ratio, Shift, Size, Span};
pub use quantity_text::QuantityError;
pub use request::{FailoverOption, RequestFilter, RequestMoment};
pub use restart_change::RestartChange;
pub(crate) use rollout::ROLLOUT;
pub use rollout::{Readiness, ReadinessProbe, ReadyState, Rollout, RolloutAddress, RolloutOrder};
pub use script::{LATE_LOOKUP, NODE_VARIABLE, SERVERS, Script, ScriptError, shell_quoted};
pub use server_call::{
    AWAIT_PROGRAM, BEFORE_7_0, CANNOT_CONTINUE, ServerCall, StartingServers, TOOL_VARIABLE,
};
pub use session::Session;
pub use standalone::StandaloneRole;
pub use target::{SlotRef, Target};
pub use timeline::{Awaited, Predecessor, When};
pub use variable::Variable;

pub(crate) use cluster::ASSUMED_VERSION;
pub(crate) use expectation::EXPECT;
pub(crate) use timeline::{EntryKeys, TIMELINE};

use rcsim_observe::assumption::AssumedValue;

use crate::json::Json;
use crate::keys::{completed, object, optional, required, with_default, words};
use crate::table::{NAME, ValueKind};
pub use traffic::Traffic;
pub use zones::Zones;

object! {
    /// The top level of the file. The same scenario, seed and version of rcsim always give the same run.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Scenario = "scenario" {
        /// A short title, shown at the top of every report.
        pub name: String = required("name", r#""a master dies""#),
        /// Any text for the scenario's readers. In a list, each element is a paragraph.
        pub description: Option<String> =
            optional("description", r#"["A master dies.", "Its replica takes over."]"#).of(ValueKind::Lines),
        /// The nodes and how they start.
        pub cluster: Cluster = with_default("cluster", "{}", r#"{ "masters": 3 }"#),
        /// The load on the cluster.
        pub clients: Vec<ClientSpec> = with_default("clients", "[]", r#"[ { "name": "c1" } ]"#),
        /// Latency, loss and bandwidth while no fault is active.
        pub network: NetworkSpec = with_default("network", "{}", r#"{ "latency": "1ms" }"#),
        /// The speed of the disks while no fault is active.
        pub disk: DiskSpec = with_default("disk", "{}", r#"{ "fsync": "2ms" }"#),
        /// The time that a server needs to fork, and to save and load its data.
        pub process: ProcessSpec = with_default("process", "{}", r#"{ "load-per-key": "1ms" }"#),
        /// The faults and other actions, in any order.
        pub timeline: Vec<Entry> = with_default("timeline", "[]", r#"[ { "at": "20s", "crash": "n1" } ]"#),
        /// Random faults, picked from the seed before the run starts.
        pub nemesis: Option<Nemesis> = optional("nemesis", r#"{ "faults": { "crash": 1 } }"#),
        /// What the whole run must show, in addition to the built-in invariants.
        pub expect: Vec<Expectation> = with_default("expect", "[]", r#"[ { "event": "promoted" } ]"#),
        /// The steps for `rcsim learn`, which do not affect the run.
        pub lesson: Vec<LessonStep> =
            with_default("lesson", "[]", r#"[ { "event": "promoted", "says": "The replica is a master now." } ]"#),
        /// Events from real logs, which `rcsim run` compares with its own. They do not affect the run.
        pub log: Vec<LogMoment> =
            with_default("log", "[]", r#"[ { "at": "25s", "event": "promoted", "node": "n4" } ]"#),
        /// The virtual time at which the timeline and the clients stop, unless a fault is still active. The run then
        /// continues until it is judged. A nemesis without `to` and `length` makes the default later if its faults need that.
        pub until: Span = with_default("until", r#""60s""#, r#""90s""#),
        /// Used if `--seed` is not given.
        pub seed: Option<u64> = optional("seed", r#""0x51ed270b""#).of(ValueKind::Seed),
        /// Whether cluster bus messages are encoded to bytes.
        pub wire: Wire = with_default("wire", r#""fast""#, r#""checked""#),
        /// The [harms](../concepts/pass.md#harms) and known weaknesses that do not keep the run from
        /// passing, even with `--known-weaknesses fail`. A weakness is named by its ID or by its finding.
        pub accept: Vec<String> =
            with_default("accept", "[]", r#"["lost-data", "EL-05"]"#).of(ValueKind::List(0, &ValueKind::Weakness)),
        /// The older spelling of `accept`. rcsim moves its names there.
        pub known_weaknesses: Vec<String> =
            with_default("known-weaknesses", "[]", r#"["EL-05"]"#).of(ValueKind::List(0, &ValueKind::Weakness)),
        /// A limit on the work that the run may take.
        pub budget: Option<Budget> = optional("budget", r#"{ "events": 1000000 }"#),
        /// Data of real size, which slow down forks, saves, loads, full syncs and slot moves. Not for server binaries.
        pub data: Option<DataSpec> = optional("data", r#"{ "bytes": "20GB", "keys": 20000000 }"#).of(data::DATA_OR_NONE),
        /// Hosts on which a Rust test or `-- PROGRAM` starts an application, so that faults can name them.
        pub hosts: Vec<String> = optional("hosts", r#"["worker"]"#).of(ValueKind::List(0, &NAME)),
        /// With a nemesis: half of the seeds get a fault at a request in place of its faults, such as a lost reply. It hits
        /// one of the applications' first writes, up to this number.
        pub request_faults: Option<u32> = optional("request-faults", "20").of(ValueKind::Whole(1, 1_000_000_000)),
        /// When the run ends. The default is `judged`, and for an exercise `until`.
        pub end: Option<RunEnd> = optional("end", r#""judged""#),
        /// Known bugs of real servers that the nemesis `everything` does not steer around, or `"all"`. The option
        /// `--include-bug` adds to them.
        pub included_bugs: Vec<String> = optional("include-bugs", r#"["silent-bitfield"]"#),
        /// Makes the scenario an exercise for the lab and `rcsim grade`. It does not affect the run.
        pub exercise: Option<Exercise> = optional("exercise", r#"{ "settings": ["cluster-node-timeout"] }"#),
        /// Marks a search for unknown bugs, such as a scenario that rcsim has generated as a whole. It accepts every harm
        /// and known weakness, and rcsim does not test its assumptions.
        pub generated: bool = with_default("generated", "false", "true"),
        /// The Rust test that has the election hooks or the controller of this case. Only that test can run it.
        pub hooks_of_test: Option<String> = optional("hooks-of-test", r#""a_shorter_delay""#),
    }
    also {
        /// Those hooks. A file has only the name of their test.
        pub election_hooks: Option<rcsim_protocol::ElectionHooks>,
        /// The controller of that test.
        pub controller: Option<OwnController>,
        /// The values that its file gives although they equal the defaults. Ask [`Scenario::gives`].
        pub stated_defaults: Vec<AssumedValue>,
        /// Whether a test or a client outside the scenario may send commands to its nodes.
        pub is_steered: bool,
        /// Whether its file describes a cluster for the nemesis `everything`, even if only by repeating a default. Ask
        /// [`Scenario::gives_cluster`].
        pub states_cluster: bool,
    }
}

words! {
    /// How bus messages are transferred.
    Wire {
        /// they are passed as values, without encoding
        Fast = "fast",
        /// each is encoded, decoded and compared with the original
        Checked = "checked",
    }
}

object! {
    /// A run that exceeds this limit before its clients have stopped gets the verdict `unknown` (exit
    /// code 6), unless it has failed. If it exceeds it later, the open invariants are not judged.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct Budget = "budget" {
        /// The maximum number of events that the simulation may process.
        pub events: u64 = required("events", "1000000").of(ValueKind::Whole(1, u64::MAX)),
    }
}

impl Scenario {
    /// A scenario with every default: three masters with one replica each, no clients, no faults, one minute.
    pub fn named(name: &str) -> Scenario {
        Scenario { name: name.to_owned(), cluster: Cluster::default(), ..completed(r#"{ "name": "" }"#) }
    }

    /// Whether its nemesis has `"faults": "everything"`, which is read as an empty list. Each seed then draws a
    /// timeline, and also a cluster unless the scenario [gives one](Scenario::gives_cluster).
    pub fn draws_everything(&self) -> bool {
        self.nemesis.as_ref().is_some_and(|nemesis| nemesis.faults.is_empty())
    }

    /// Whether it says more about its cluster than the version, the settings and the missing rules. The nemesis
    /// `everything` then keeps the nodes, devices, data and clients.
    pub fn gives_cluster(&self) -> bool {
        let Cluster { version, assumed_version, settings, without, releases, .. } = self.cluster.clone();
        let plain = Cluster { version, assumed_version, settings, without, releases, ..Cluster::default() };
        let usual_devices = (NetworkSpec::default(), DiskSpec::default(), ProcessSpec::default());
        self.states_cluster
            || self.cluster != plain
            || (self.network.clone(), self.disk.clone(), self.process) != usual_devices
            || self.data.is_some()
            || !self.clients.is_empty()
            || !self.expect.is_empty()
    }

    /// This scenario as JSON text; [`parse`](crate::parse) reads it back to an equal value. Default values are left out,
    /// except for the version and in clients. Ids are always written, so that they do not change when an entry is removed.
    pub fn to_json(&self) -> String {
        let mut keys = self.write_keys();
        if let Some((_, Json::Object(nemesis))) = keys.iter_mut().find(|(key, _)| key == "nemesis")
            && self.draws_everything()
        {
            // Otherwise the end that the reader has filled in would be written, and refused.
            nemesis.retain(|(key, _)| key != "to");
        }
        if let Some((_, Json::List(entries))) = keys.iter_mut().find(|(key, _)| key == "timeline") {
            self.write_origins(entries);
            self.write_absence_of_parts(entries);
        }
        if let Some((_, clients)) = keys.iter_mut().find(|(key, _)| key == "clients") {
            *clients = Json::List(self.clients.iter().map(ClientSpec::write_in_full).collect());
        }
        self.write_version(&mut keys);
        if let Some((_, Json::Object(cluster))) = keys.iter_mut().find(|(key, _)| key == "cluster")
            && self.states_cluster
            && cluster.iter().all(|(key, _)| key != "masters")
        {
            // Without any of its keys, the cluster would be drawn.
            cluster.push(("masters".to_owned(), Json::raw(self.cluster.masters)));
        }
        self.write_fork_time(&mut keys);
        self.write_stated_defaults(&mut keys);
        Json::Object(keys).print()
    }

    /// The names of all nodes, in the order of [`Cluster::members`].
    pub fn node_names(&self) -> Vec<String> {
        self.cluster.members().into_iter().map(|member| member.name).collect()
    }

    /// The names of all clients, in the order of the file.
    pub fn client_names(&self) -> Vec<String> {
        self.clients.iter().map(|client| client.name.clone()).collect()
    }
}
