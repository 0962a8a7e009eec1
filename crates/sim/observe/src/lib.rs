//! Everything that can be observed in a run: events, views, findings and summaries.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! | Module | Contents |
//! |---|---|
//! | [`event`] | the events of a run: decisions, refusals and faults, with their reasons |
//! | [`reason`] | the reasons, one value for each refusal that Redis logs |
//! | [`action_kind`] | the kinds of timeline actions and faults, with their properties |
//! | [`record`] | an event with its time and place |
//! | [`world_view`] | read-only access to the state of the simulated world |
//! | [`blind_spot`] | the events and facts that cannot be observed on a server binary |
//! | [`observer`] | the interface for everything that follows a run while it goes on |
//! | [`packet`] | a message of the cluster bus, as the network took it |
//! | [`wire`] | what the hosts do on the wire, for packet captures |
//! | [`fsync`] | an fsync on a simulated disk |
//! | [`snapshot`] | the state of all processes and their views at one instant, as plain data |
//! | [`aspect`] | the parts of a snapshot that can be shown as a table |
//! | [`data`] | digests of a node's data |
//! | [`finding`] | a violation, with its facts, its cause and the last events before it |
//! | [`audit`] | the checks of an audit, and what it has found |
//! | [`summary`] | the results of a run |
//! | [`fault_ledger`] | the executions and the effects of a timeline entry |
//! | [`judgement`] | the invariants that were not judged, and the causes of violations that do not count |
//! | [`outcome`] | the result of an expectation with its evidence, and the reasons why a run is inconclusive |
//! | [`assumption`] | the values that a scenario need not give, and the reruns with other ones |
//! | [`invariant_guide`] | how reports word and explain the violation of an invariant |
//! | [`binaries`] | the server binaries of a run, their crashes, and the checks that could not be judged |
//! | [`history`] | the operations of clients, with their outcomes |
//! | [`circumstances`] | what blocked a process, and the scenario's values that explanations quote |
//! | [`client_failure`] | failed operations of clients, by reason |
//! | [`application`] | the user's own programs and hosts: whether they met a fault, and what they wait for |
//! | [`request`] | the record of their requests |
//! | [`change_log`] | what those requests have done to keys |
//! | [`program_failure`] | the failed tests, exceptions and panics in their output |
//! | [`consistency`] | the result of checking the client history |
//! | [`loss`] | lost acknowledged writes, and their causes |
//! | [`impact`] | what a run cost its users: time down, requests not served, and the share of each fault |
//! | [`ending`] | the state of the cluster at the end of a run |
//!
//! Narration, invariants, coverage and explanations all read one stream of typed events. Text is parsed only where a
//! program has printed it: in [`program_failure`], and in the methods of [`summary::ProgramRun`].

pub mod action_kind;
pub mod application;
pub mod aspect;
pub mod assumption;
pub mod audit;
pub mod binaries;
pub mod blind_spot;
pub mod change_log;
pub mod circumstances;
pub mod client_failure;
pub mod consistency;
pub mod data;
pub mod ending;
pub mod event;
pub mod fault_ledger;
pub mod finding;
pub mod fsync;
pub mod harm;
pub mod history;
pub mod impact;
pub mod invariant_guide;
pub mod judgement;
pub mod key_write;
pub mod loss;
pub mod observer;
pub mod outcome;
pub mod packet;
pub mod program_failure;
pub mod reason;
pub mod reconfiguration;
pub mod record;
pub mod redirection;
pub mod request;
pub mod snapshot;
pub mod summary;
pub mod wire;
pub mod world_view;

pub use action_kind::{ActionHelp, ActionKind, ActionSubject, Harm};
pub use application::{Application, AwaitedAnswer, Gap, PendingRequest, Receipt};
pub use aspect::Aspect;
pub use binaries::{BinaryReport, Crash, CrashReport, NodeFiles, Unjudged, UsedBinary};
pub use blind_spot::{BlindSpot, Fact, Observable};
pub use client_failure::{ClientFailure, ClientFailureKind};
pub use consistency::{Consistency, Content, Example, Measure, Object, Unchecked, Witness};
pub use data::{
    AofComparison, DataDigest, DataPoint, StoredData, StoredEntryId, StoredGroup, StoredStream, StoredValue,
};
pub use ending::{Ending, NoService, Outage, Unreachable};
pub use event::{Event, EventKind, MovedSlots, event_names};
pub use fault_ledger::{Direction, FaultExecution, FaultLedger, Intervention, PartOf, StepKind};
pub use finding::{ExpectationPosition, Finding, FindingFacts, FindingKind, Shortfall};
pub use fsync::{Fsync, FsyncCaller};
pub use harm::RunHarm;
pub use history::{
    CONSUMER_GROUP, FieldWrite, Operation, OperationKind, OperationOutcome, Part, StreamEntry,
};
pub use impact::Impact;
pub use invariant_guide::InvariantGuide;
pub use judgement::{Attribution, Explanation, InvariantOutcome, Judgement};
pub use key_write::{KeyState, KeyWrite, MissingWrite, RecordedWrite, SavedKey};
pub use loss::{Loss, LossCause};
pub use observer::{DetailKinds, Details, Observer};
pub use outcome::{Doubt, Examined, ExpectationOutcome, LastingOutage, Subject};
pub use packet::{MessageReceipt, MessageStep, Packet};
pub use reconfiguration::Reconfiguration;
pub use record::{Place, Record};
pub use redirection::{Redirection, RedirectionKind};
pub use request::{LoggedRequest, RequestEnd, RequestLog, RequestNotice, RequestSubject};
pub use snapshot::{NodeState, WorldSnapshot};
pub use summary::{ClusterState, FailoverCause, Names, NodeStatus, Summary, Verdict};
pub use wire::{WireAction, WireConnection, WireEvent};
pub use world_view::{CandidacyView, DiskTrouble, NodeView, PeerView, Process, WorldView};
