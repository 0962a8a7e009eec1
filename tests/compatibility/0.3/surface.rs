//! What release 0.3 added to the API of `rcsim` and `rcsim-gateway`. `../surface/mod.rs` explains the macros.

#![allow(dead_code, reason = "compiling is the test")]
#![allow(deprecated, reason = "users may still have the old names")]
#![allow(clippy::all, reason = "the signatures are the released ones, and the bodies are never run")]

/// Stands for a value of exactly this type.
fn any<T>() -> T {
    unreachable!("nothing here is run")
}

mod gateway {
    use std::collections::BTreeMap;
    use std::fmt::Debug;
    use std::net::SocketAddr;
    use std::str::FromStr;

    use rcsim::prelude::{Duration, Scenario, Span};
    use rcsim_gateway::{
        Announcement, BackgroundGateway, Gateway, GatewayError, LostWrite, Needs, NodeActivity, OrderError,
        Pace, Seeds, Service, Situation, Step, Symptom,
    };

    methods! {
        Gateway {
            fn open_announcing(
                scenario: &Scenario, seed: u64, first: SocketAddr, announcement: Announcement, pace: Pace,
            ) -> Result<Gateway, GatewayError>;
            fn turn_within(&mut self, longest: Duration) -> Result<(), GatewayError>;
            fn node_addresses(&self) -> Vec<(String, SocketAddr)>;
            fn order(&mut self, order: &str) -> Result<String, OrderError>;
            fn steps(&self, situation: &Situation, key: &str) -> Result<Vec<Step>, String>;
            fn activity(&self) -> Vec<NodeActivity>;
            fn lost_writes(&mut self) -> Result<Vec<LostWrite>, String>;
            fn story(&mut self) -> Vec<String>;
        }
        BackgroundGateway {
            fn node_addresses(&self) -> Vec<(String, SocketAddr)>;
            fn activity(&self) -> Result<Vec<NodeActivity>, OrderError>;
            fn lost_writes(&self) -> Result<Vec<LostWrite>, OrderError>;
            fn situation(&self, name: &str, key: &str, use_client: impl FnMut(&str, Service)) -> Result<(), OrderError>;
        }
        Pace { fn with_machine_date(self) -> Pace; }
        Situation {
            fn all() -> &'static [Situation];
            fn named(name: &str) -> Result<&'static Situation, String>;
        }
    }

    fields! {
        NodeActivity {
            node: String, connections: u64, open_connections: u64, commands: BTreeMap<String, u64>,
            errors: BTreeMap<String, u64>, topology_requests: u64, lost_replies: u64,
        }
        LostWrite {
            key: Vec<u8>, database: u32, command: String, node: String, at: Span, owner: String, noticed: Span,
            cause: String, why: String, remedies: Vec<String>,
        }
        Situation {
            name: &'static str, description: &'static str, seeds: Seeds, starts_before_client: bool, needs: Needs,
        }
        Step { says: String, orders: Vec<String>, service: Service, symptom: Symptom }
    }

    growing_enums! {
        Seeds { Masters, OneMaster, SeedPort, OneReplica }
        Needs { Nothing, Requests, Writes, ShardChannels }
        Service { Seamless, Full, Partial, None }
        Symptom {
            Usual, Silence, LongOutage, StaleNode, OpenSlot, Error(&'static str), LostReply, EmptyNode,
            OutageStage, NoConnect, IdleClose, Idle,
        }
    }

    implements! {
        Announcement { Send, Sync, Clone, Debug, Eq, FromStr<Err = String> }
        NodeActivity { Send, Sync, Clone, Debug, Eq, Default }
        (LostWrite, Step) { Send, Sync, Clone, Debug, Eq }
        Situation { Send, Sync, Debug }
        (Seeds, Needs, Service, Symptom) { Send, Sync, Copy, Debug, Eq }
    }
}

mod library {
    use std::fmt::Debug;
    use std::hash::Hash;
    use std::sync::Arc;

    use proptest::strategy::Strategy;
    use rcsim::prelude::*;
    use rcsim::strategies::Case;
    use rcsim::{Attribution, Error, Explanation, InvariantOutcome, Judgement, Unjudged};
    use serde_json::Value;

    use super::inner::*;

    functions! {
        rcsim { fn require_judged(summary: &mut Summary) -> (); }
        rcsim::strategies { fn everything(version: Version) -> impl Strategy<Value = Case>; }
    }

    methods! {
        Simulation {
            fn add_entries(&mut self, addition: Addition) -> Result<(), String>;
            fn next_entry_id(&mut self, word: &str) -> String;
            fn has_entry_ended(&self, id: &str) -> Option<bool>;
            fn nodes_of(&self, target: &Target) -> Vec<String>;
            fn stop(&mut self, node: &str) -> Result<(), Error>;
            fn partition(&mut self, nodes: &[&str]) -> Result<(), Error>;
            fn cut(&mut self, from: &str, to: &str) -> Result<(), Error>;
            fn missing_real_writes(&mut self) -> (Vec<MissingWrite>, Option<Span>);
            fn set_key_clock(&mut self, unix_ms: i64);
            fn requiring_judged(self) -> Simulation;
        }
        Scenario {
            fn draws_everything(&self) -> bool;
            fn end(&self) -> RunEnd;
            fn set_end(&mut self, end: RunEnd);
            fn rename_entries(&mut self, new_id: impl Fn(&str) -> String);
            fn addition_at(&self, now: Span, entry: Value, vocabulary: &Vocabulary<'_>) -> Result<Addition, String>;
        }
        Entry { fn follows(&self, id: &str) -> bool; }
        Action {
            fn targets(&self) -> Vec<&Target>;
            fn targets_mut(&mut self) -> Vec<&mut Target>;
        }
        Version {
            fn of_release(family: ServerFamily, release: (u32, u32)) -> Version;
            fn of_numbers(family: ServerFamily, release: &str) -> Version;
            fn of_server(product: &str, release: &str) -> Version;
            fn newest(family: ServerFamily) -> Version;
            fn is_newest(self) -> bool;
            fn providing_tool_of(self, family: ServerFamily) -> Version;
            const fn for_old_replicas(self) -> Version;
        }
        Summary {
            fn judgement(&self) -> &Judgement;
            fn invariant_outcomes(&self) -> Vec<(&'static str, InvariantOutcome)>;
            fn event_records(&self) -> &[Record];
        }
        FaultLedger {
            fn action_kind(&self) -> Option<ActionKind>;
            fn subject(&self) -> Option<ActionSubject>;
        }
        Judgement {
            fn new(unjudged: Vec<Unjudged>, attributions: Vec<Attribution>) -> Judgement;
            fn of_invariants(self, invariants: Vec<&'static str>) -> Judgement;
            fn of_entries(self, entries: Vec<(String, String)>) -> Judgement;
            fn entry_of(&self, finding: &Finding) -> Option<&str>;
            fn why_unjudged(&self, id: &str) -> Option<&str>;
            fn attribution_of(&self, finding: &Finding) -> Option<&Attribution>;
            fn exemptions(&self) -> impl Iterator<Item = (&'static str, &Attribution)>;
        }
        Attribution {
            fn new(
                invariant: &'static str, explanation: Explanation, at_ns: u64, places: Vec<Place>, cause: Record,
            ) -> Attribution;
            fn explains(&self, finding: &Finding) -> bool;
        }
        Unjudged {
            fn new(id: impl Into<String>, title: impl Into<String>, reason: impl Into<String>) -> Unjudged;
            fn missing(self, missing_ns: u64) -> Unjudged;
        }
        InvariantOutcome { const fn name(self) -> &'static str; }
    }

    constants! { Version { EXTREMES: [Version; 2] } }

    aliases! { rcsim::binaries::Unjudged = Unjudged; }

    fields! {
        Judgement { invariants: Vec<&'static str>, unjudged: Vec<Unjudged>, attributions: Vec<Attribution> }
        Attribution {
            invariant: &'static str, explanation: Explanation, at_ns: u64, places: Vec<Place>, cause: Record,
            has_cause: bool, count: u64,
        }
        Unjudged { missing_ns: Option<u64> }
    }

    growing_enums! {
        Explanation { Weakness(&'static str), Exemption(&'static str) }
        InvariantOutcome { Held, Violated, NotJudged }
        Event {
            Judged { judgement: Arc<Judgement> }, ProbeFailed { failures: u32, answered: bool, restarts: bool },
            ZoneAtRisk { zone: Arc<str>, masters: u32, all_masters: u32, whole_shard: Option<NodeIx> },
            ZoneRiskEnded { zone: Arc<str> }, InvalidReply { client: Arc<str>, excerpt: Arc<str> },
            ProbeRejected { reply: Arc<str> },
            ReplicationError { master: Option<NodeIx>, command: Arc<str>, slot: Option<Slot>, error: Arc<str> },
        }
    }

    implements! {
        Judgement { Send, Sync, Clone, Debug, Eq, Hash, Default }
        (Attribution, Unjudged) { Send, Sync, Clone, Debug, Eq, Hash }
        Explanation { Send, Sync, Copy, Debug, Ord, Hash }
        InvariantOutcome { Send, Sync, Copy, Debug, Eq, Hash }
    }
}

mod binaries {
    use std::fmt::{Debug, Display};
    use std::ops::RangeInclusive;

    use rcsim::binaries::{
        BinaryReport, Change, Crash, CrashReport, Error, Exchange, Gate, GateOutcome, NodeFiles, Servers,
        UsedBinary,
    };
    use rcsim::prelude::*;

    use super::inner::Omission;

    methods! {
        Gate {
            fn new(scenario: &Scenario, patched: &Servers, base: &Servers) -> Gate;
            fn seeds(self, seeds: RangeInclusive<u64>) -> Gate;
            fn jobs(self, jobs: usize) -> Gate;
            fn budget(self, budget: Duration) -> Gate;
            fn fail_fast(self) -> Gate;
            fn shrink_runs(self, shrink_runs: u64) -> Gate;
            fn run(&self) -> Result<GateOutcome, Error>;
        }
        UsedBinary { fn new(path: &str, product: &str, release: &str, sha256: &str, judged_as: Version) -> UsedBinary; }
        NodeFiles { fn new(node: String, log: Vec<u8>, files: Vec<(String, Vec<u8>)>) -> NodeFiles; }
        Crash { fn new(at_ns: u64, place: Place, report: CrashReport) -> Crash; }
        CrashReport { fn new(signature: impl Into<String>) -> CrashReport; }
        Exchange { fn new(node: String, connection: u32, sent_ns: u64, history: u128, command: Command) -> Exchange; }
    }

    fields! {
        GateOutcome {
            verdict: Verdict, pairs: u64, regressions: Vec<Change>, unconfirmed: Vec<Change>, cures: Vec<Change>,
            changed_replies: Vec<String>,
        }
        Change { mark: String, scenario: Scenario, file_name: String }
        Exchange {
            node: String, connection: u32, sent_ns: u64, history: u128, command: Command, reply: Option<(u64, Reply)>,
        }
        BinaryReport {
            exchanges: Vec<Exchange>, surplus_replies: Vec<(String, u64)>, missed_fsyncs: u64, omissions: Vec<Omission>,
        }
    }

    fn read_failure(error: Error) -> Option<(String, Vec<NodeFiles>)> {
        if let Error::Failed { message, files, .. } = error { Some((message, files)) } else { None }
    }

    implements! {
        (Gate, Change) { Send, Sync, Clone, Debug }
        GateOutcome { Send, Sync, Clone, Debug, Display }
        (Exchange, UsedBinary, NodeFiles, Crash, CrashReport) { Send, Sync, Clone, Debug, Eq }
    }
}

/// Types that `rcsim` does not re-export. Users get their values from fields and methods, so they may grow.
mod inner {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use rcsim::prelude::{Entry, Place, Span};
    // When such a type moves or is renamed, change its import here.
    pub(super) use rcsim_observe::binaries::{Omission, OmissionKind};
    pub(super) use rcsim_observe::{ActionKind, ActionSubject, LossCause, MissingWrite};
    pub(super) use rcsim_protocol::{NodeIx, ServerFamily};
    pub(super) use rcsim_scenario::{
        Addition, Aim, Cluster, Colour, Diagnostics, LivenessProbe, Nemesis, NemesisFault, NodeOverride,
        ProbeCheck, RestartChange, RunEnd, Script, Vocabulary, Zones,
    };

    fields! {
        Addition { entries: Vec<Entry>, restart_changes: BTreeMap<String, RestartChange>, aims: BTreeMap<String, Aim> }
        Cluster {
            zones: Option<Zones>, liveness_probe: Option<LivenessProbe>, end: Option<RunEnd>,
            restart_changes: BTreeMap<String, RestartChange>, aims: BTreeMap<String, Aim>,
        }
        NodeOverride { zone: Option<String> }
        LivenessProbe { check: ProbeCheck, initial_delay: Span, every: Span, timeout: Span, failures: u32, grace: Span }
        RestartChange { settings: Vec<(String, String)>, old_address_of: Option<String> }
        Omission { node: String, at_ns: u64, kind: OmissionKind, text: String }
        MissingWrite {
            database: u32, key: Arc<[u8]>, command: &'static str, connection: u32, earlier_replies: u64,
            executed_by: Place, executed_ns: u64, owner: Place, noticed_ns: u64, cause: LossCause,
            remedies: Vec<&'static str>,
        }
    }

    methods! {
        ActionKind { const fn is_network_fault(self) -> bool; }
        Cluster {
            fn zone_of_each_node(&self) -> Vec<Option<String>>;
            fn nodes_by_zone(&self) -> BTreeMap<String, Vec<String>>;
        }
        Diagnostics { fn render_within(&self, colour: Colour, width: usize) -> String; }
        Nemesis { fn max_victims(&self, masters: u16) -> usize; }
        NemesisFault {
            const fn action_kind(self) -> ActionKind;
            const fn needs_restart(self) -> bool;
        }
        Script { fn title(&self) -> String; }
    }
}
