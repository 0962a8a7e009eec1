//! The remaining types that appear in the fields and signatures of this crate, so that your own functions can name them.
//!
//! **A later release may add fields and variants to these types.** End a `match` with a `_` arm and a pattern with `..`,
//! and build a struct only by changing an existing or default value.

pub use rcsim_client::program::{
    HostRequest, Outlet, OutputWriter, ProcessState, ProgramEffect, ProgramFuture, ProgramInput,
};
pub use rcsim_observe::application::{Application, AwaitedAnswer, Gap, Installation, PendingRequest};
pub use rcsim_observe::assumption::{AssumedValue, EndFailure, RerunFigures, TestedAssumption, TriedEnd};
pub use rcsim_observe::binaries::{Omission, OmissionKind};
pub use rcsim_observe::event::Topic;
pub use rcsim_observe::impact::{
    AdviceAim, CompetingElections, DataLoss, DownCause, DownPhase, Downtime, Evictions, FailedOperation,
    FailingClient, FaultImpact, FaultOutcome, Impact, KeyCount, Latency, OpenSlot, OperationFailure, Repair,
    RepairStep, RequestInterval, Requests, ShardDowntime, TrialCost, TriedChange,
};
pub use rcsim_observe::outcome::{Doubt, Examined, ExpectationOutcome, LastingOutage, Subject};
pub use rcsim_observe::reason::{
    AddressSource, Arrival, BindCause, CannotFailover, CloseCause, DamageCause, DataSource, Departure,
    EpochCause, ExitCause, FailCleared, Ignored, LinkDown, ManualFailoverKind, MigrateStage, NoMigration,
    OpenCause, PromotionCause, ReconfigureCause, ReplicaDropped, ReplicationDown, SlotMark,
    SlotMigrationFailure, SlotMigrationStage, StateCause, StateHold, VoteDenied,
};
pub use rcsim_observe::summary::{Availability, ClientTotals, ExpectationResult, Millis, ProgramEnd, Said};
pub use rcsim_observe::{
    ActionSubject, Aspect, BlindSpot, CandidacyView, ClientFailure, ClientFailureKind, ClusterState,
    Consistency, Content, DataDigest, DataPoint, Direction, DiskTrouble, EventKind, Example,
    ExpectationPosition, Fact, FailoverCause, FaultExecution, FieldWrite, FindingFacts, FindingKind,
    Intervention, KeyState, KeyWrite, LossCause, Measure, MissingWrite, MovedSlots, Names, NoService,
    NodeStatus, Object, Observable, OperationKind, Outage, Part, PeerView, RecordedWrite, Shortfall,
    StoredData, StoredEntryId, StoredGroup, StoredStream, StoredValue, StreamEntry, Unchecked, Unreachable,
    Witness,
};
pub use rcsim_protocol::bus::MessageKind;
pub use rcsim_protocol::election_hooks::{Candidate, Electorate, Random, ReplacedDecisions, VoteRequest};
pub use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ProtocolError};
pub use rcsim_protocol::rule::RuleInfo;
pub use rcsim_protocol::settings::{
    AppendFsync, Changeable, ConfigSaveBehavior, Directive, DirectiveEffect, DisklessLoad, EndpointType,
    EventClasses, LogLevel, MaxmemoryPolicy, OutputLimit, OutputLimits, Percentile, PubsubDefault, Reason,
    Release, Releases, RenamedCommands, SettingError, ShutdownOptions, StoredValues, Unit, UserLines,
};
pub use rcsim_protocol::{
    AddressIx, Allowance, Change, NodeFlags, NodeId, NodeIx, Offset, ReplicationId, RespVersion, RuleSet,
    Series, ServerFamily, Settings, SlotSet, Version,
};
pub use rcsim_runner::{Keep, KnownWeaknesses};
pub use rcsim_scenario::{
    ActionKind, Aim, Anchor, Answer, Argument, AuditDemand, AuditShutdown, Awaited, Bandwidth, BigKey,
    Budget, ClockSpec, Cluster, Code, Colour, ConfigFile, DataRates, DataSpec, Diagnostic, Diagnostics,
    DiskSpec, Edge, Exercise, FailoverOption, FaultRef, FaultTimes, FaultUnit, FsyncFault, LearnerAction,
    LessonStep, LivenessProbe, LogMoment, LostWrites, Member, MemberRole, MessageAim, Moment, Nemesis,
    NemesisFault, NetworkSpec, NodeOverride, NodeRole, OpenQuote, Origin, OutageLimits, OwnController, Ppm,
    Predecessor, ProbeCheck, ProcessSpec, ProgramSpec, PublishedPort, QuantityError, Question, ReplyPattern,
    RequestFilter, RequestMoment, RestartChange, RestartPolicy, RunEnd, Script, ScriptError, Session,
    Severity, ShardData, Shift, Size, SlotRange, SlotRef, SpanBounds, Variable, Vocabulary, Wire, Zones,
};
