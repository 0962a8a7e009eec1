//! The kinds of timeline actions, with the properties that reports and explanations ask for.
//!
//! Code asks for a property and never compares the word. Outside this file, a match on kinds has a `_` arm that suits any
//! new kind, so that a new action needs only its row.

/// The part of the simulated world that an action acts on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActionSubject {
    /// Whether a process runs, is paused or is down.
    Process,
    /// The links between hosts.
    Network,
    /// The clock, the disk or the CPU of a host.
    Device,
    /// A node that gets a command of the operator.
    Command,
    /// A terminal that runs a program.
    Program,
    /// The expectations of the scenario; the world is not changed.
    Expectations,
}

/// The harm that a fault does to the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Harm {
    /// A process ends at once.
    KillsProcess,
    /// A process lives, but handles its inputs late.
    DelaysProcess,
    /// A process lives for now, but may miss timeouts, refuse work or exit.
    ImpairsProcess,
    /// No packet passes between some hosts.
    BlocksPackets,
    /// Packets between some hosts are late, or some are lost.
    DegradesLinks,
}

/// What `rcsim list faults` prints about an action.
#[derive(Clone, Copy, Debug)]
pub struct ActionHelp {
    /// A description in one sentence.
    pub about: &'static str,
    /// A whole timeline entry.
    pub example: &'static str,
    /// How it ends.
    pub ends: &'static str,
}

/// Declares [`ActionKind`] from rows that begin with `Variant = word, subject, harm`.
macro_rules! action_kinds {
    ($(
        $kind:ident = $word:literal, $subject:ident, $harm:expr,
        about: $about:literal, example: $example:literal, ends: $ends:literal, story: $verb:literal $rest:literal;
    )+) => {
        /// The kind of a timeline action. Its word is the action's key in a timeline entry, and its name in `"of"`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum ActionKind {
            $(#[doc = $about] $kind,)+
        }

        impl ActionKind {
            /// Every kind, in the order of the documentation.
            pub const ALL: [ActionKind; [$($word),+].len()] = [$(ActionKind::$kind),+];

            /// The word, as in a scenario file.
            pub const fn word(self) -> &'static str {
                match self {
                    $(ActionKind::$kind => $word,)+
                }
            }

            /// The part of the world that the action acts on.
            pub const fn subject(self) -> ActionSubject {
                match self {
                    $(ActionKind::$kind => ActionSubject::$subject,)+
                }
            }

            /// Its description for users.
            pub const fn help(self) -> ActionHelp {
                match self {
                    $(ActionKind::$kind => ActionHelp { about: $about, example: $example, ends: $ends },)+
                }
            }

            /// Its line in a story: the verb that follows one target, and the rest. Without a verb, the targets come last.
            pub const fn story(self) -> (&'static str, &'static str) {
                match self {
                    $(ActionKind::$kind => ($verb, $rest),)+
                }
            }

            /// The harm that the action does to the cluster; `None` if it is no fault.
            pub const fn harm(self) -> Option<Harm> {
                match self {
                    $(ActionKind::$kind => $harm,)+
                }
            }
        }
    };
}

// The rows have the order of the variants of `Action` in the crate `scenario`.
action_kinds! {
    Crash = "crash", Process, Some(Harm::KillsProcess),
        about: "Kills the process, like kill -9: its connections end, and the files that it wrote survive.",
        example: r#"{ "at": "20s", "crash": "n1" }"#,
        ends: "`for`, or `restart`; otherwise the node stays dead",
        story: "is" "killed (kill -9)";
    PowerOff = "power-off", Process, Some(Harm::KillsProcess),
        about: "The host loses power: it does not respond, and data that was not synced may be lost.",
        example: r#"{ "at": "20s", "power-off": "replica-of:n1" }"#,
        ends: "`for`, or `restart`; otherwise the host stays off",
        story: "loses" "power";
    Stop = "stop", Process, Some(Harm::ImpairsProcess),
        about: "Sends SIGTERM: the process waits for its replicas, saves as configured, and exits; after \
             `grace` it is killed.",
        example: r#"{ "at": "20s", "stop": "all", "grace": "10s" }"#,
        ends: "`for`, or `restart`; otherwise the node stays down",
        story: "is" "asked to shut down (SIGTERM)";
    Restart = "restart", Process, None,
        about: "Starts a node that is down, with its old disk or an empty one, at its old address or a new one.",
        example: r#"{ "at": "40s", "restart": "n1", "disk": "empty", "address": "new" }"#,
        ends: "immediately",
        story: "is" "restarted";
    Backup = "backup", Device, None,
        about: "Saves a copy of the node's dump.rdb; `restart` with `\"disk\": \"backup\"` restores it.",
        example: r#"{ "at": "20s", "backup": "all" }"#,
        ends: "immediately",
        story: "has" "its snapshot backed up";
    Pause = "pause", Process, Some(Harm::DelaysProcess),
        about: "Sends SIGSTOP: the process does nothing, while its sockets stay open and their buffers fill.",
        example: r#"{ "at": "20s", "pause": "master-of:{user42}", "for": "3s" }"#,
        ends: "`for`, or `resume`",
        story: "is" "paused (SIGSTOP)";
    Resume = "resume", Process, None,
        about: "Sends SIGCONT: the paused process continues, and reads everything that arrived in the meantime.",
        example: r#"{ "at": "23s", "resume": "n1" }"#,
        ends: "immediately",
        story: "is" "resumed (SIGCONT)";
    Partition = "partition", Network, Some(Harm::BlocksPackets),
        about: "Blocks all traffic between the groups, in both directions; packets in flight are lost or \
             arrive late.",
        example: r#"{ "at": "20s", "partition": [["n1", "c1"], ["*"]], "for": "6s" }"#,
        ends: "`for`, or `heal`",
        story: "" "the network is partitioned";
    Cut = "cut", Network, Some(Harm::BlocksPackets),
        about: "Blocks the traffic in one direction; the opposite direction stays open.",
        example: r#"{ "at": "20s", "cut": { "from": "n1", "to": "masters" }, "for": "6s" }"#,
        ends: "`for`, or `heal`",
        story: "" "packets are blocked in one direction";
    Heal = "heal", Network, None,
        about: "Ends all partitions, cuts and network faults.",
        example: r#"{ "at": "30s", "heal": true }"#,
        ends: "immediately",
        story: "" "the network is healed";
    Network = "network", Network, Some(Harm::DegradesLinks),
        about: "Degrades a link: adds latency or loss, limits bandwidth, refuses or resets connections, or \
             drops message types.",
        example: r#"{ "at": "5s", "network": { "between": ["n1", "n2"], "loss": "1/100" }, "for": "60s" }"#,
        ends: "`for`, or `heal`",
        story: "" "the network is degraded";
    Clock = "clock", Device, Some(Harm::ImpairsProcess),
        about: "The wall clock of a host jumps or drifts.",
        example: r#"{ "at": "20s", "clock": { "node": "n2", "jump": "-10s" } }"#,
        ends: "`for`; without `for`, a jump is permanent",
        story: "gets" "a wrong clock";
    Disk = "disk", Device, Some(Harm::ImpairsProcess),
        about: "Breaks the disk: fsync stalls, fails, is slow or reports success without writing; or the \
             disk is full.",
        example: r#"{ "at": "20s", "disk": { "node": "n2", "fsync": "stall" }, "for": "2s" }"#,
        ends: "`for`",
        story: "gets" "a faulty disk";
    Slow = "slow", Device, Some(Harm::DelaysProcess),
        about: "Slows every iteration of the event loop, so that timers and replies are late.",
        example: r#"{ "at": "20s", "slow": { "node": "n1", "loop": "80ms" }, "for": "10s" }"#,
        ends: "`for`",
        story: "gets" "a slow event loop";
    Command = "command", Command, None,
        about: "Sends a Redis command to a node; if `reply` is given, the reply must match it.",
        example: r#"{ "at": "20s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] }, "reply": "OK" }"#,
        ends: "immediately",
        story: "gets" "the command";
    Cli = "cli", Program, None,
        about: "Runs redis-cli inside the simulation; its exit status and output are checked if `exit` or \
             `prints` is given.",
        example: r#"{ "at": "20s", "cli": "--cluster check n1:6379", "as": "op1", "exit": 0 }"#,
        ends: "when the program ends",
        story: "runs" "a program";
    Script = "sh", Program, None,
        about: "Runs a shell script inside the simulation; its exit status and output are checked if `exit` \
             or `prints` is given.",
        example: r#"{ "at": "1s", "sh": "sleep 10 && redis-cli --cluster check n1:6379", "as": "creator" }"#,
        ends: "when the script ends",
        story: "runs" "a program";
    Check = "check", Expectations, None,
        about: "Checks expectations at that moment, and changes nothing.",
        example: r#"{ "at": "35s", "check": [{ "eventually": "cluster-ok", "within": "5s" }] }"#,
        ends: "immediately",
        story: "" "expectations are checked";
    Session = "session", Command, None,
        about: "Writes several commands at once to a named connection, which stays open for later entries.",
        example: r#"{ "at": "20s", "session": { "node": "n1", "name": "a", "commands": ["MULTI", "PING"] } }"#,
        ends: "immediately; an entry without commands closes the connection",
        story: "gets" "the command";
    Audit = "audit", Program, None,
        about: "Compares the nodes' tables, slots and data, before and after a reload or a shutdown of all nodes.",
        example: r#"{ "at": "20s", "audit": "health" }"#,
        ends: "when the audit ends",
        story: "runs" "a program";
    Exec = "exec", Program, None,
        about: "Runs a program of this machine in virtual time, and checks its exit status; it needs --allow-exec.",
        example: r#"{ "at": "0s", "exec": ["python3", "worker.py", "n1:6379"], "as": "app" }"#,
        ends: "when the program ends",
        story: "runs" "a program";
    LoseReply = "lose-reply", Network, Some(Harm::DegradesLinks),
        about: "The node executes a request, but the connection is reset before the reply arrives.",
        example: r#"{ "when": { "command": "INCR", "key": "a" }, "lose-reply": true }"#,
        ends: "immediately",
        story: "" "a reply is lost";
    LoseWrite = "lose-write", Process, Some(Harm::KillsProcess),
        about: "The master acknowledges a write and dies, and a replica that lacks the write takes over at once.",
        example: r#"{ "when": { "command": "SET", "key": "lock" }, "lose-write": true, "for": "5s" }"#,
        ends: "`for`, or `restart`; otherwise the old master stays dead",
        story: "is" "killed before it has replicated a write";
    ResetConnection = "reset-connection", Network, Some(Harm::DegradesLinks),
        about: "Resets the connection of a request.",
        example: r#"{ "when": { "command": "EXEC" }, "reset-connection": true }"#,
        ends: "immediately",
        story: "" "a connection is reset";
    MoveSlot = "move-slot", Command, None,
        about: "Moves the slot of a request to another master, or with `half` only its first key.",
        example: r#"{ "when": { "command": "MGET" }, "move-slot": true, "half": true, "for": "1s" }"#,
        ends: "when the slot has moved",
        story: "gets" "the commands to move";
    Failover = "failover", Command, None,
        about: "Promotes a replica with CLUSTER FAILOVER: the given one, or one of the given master.",
        example: r#"{ "at": "20s", "failover": "n1" }"#,
        ends: "when all nodes know the new master",
        story: "gets" "the command";
    LagReplicas = "lag-replicas", Network, Some(Harm::DegradesLinks),
        about: "Delays the replication in the shard of a node.",
        example: r#"{ "at": "20s", "lag-replicas": "n1", "by": "1s", "for": "15s" }"#,
        ends: "`for`, or `heal`",
        story: "" "replication lags";
}

impl ActionKind {
    /// The kind with this word.
    pub fn from_word(word: &str) -> Option<ActionKind> {
        ActionKind::ALL.into_iter().find(|kind| kind.word() == word)
    }

    /// Whether the action is about the request that triggers it.
    pub const fn needs_request(self) -> bool {
        use ActionKind::{LoseReply, LoseWrite, MoveSlot, ResetConnection};
        matches!(self, LoseReply | LoseWrite | ResetConnection | MoveSlot)
    }

    /// Whether the action is a fault.
    pub const fn is_fault(self) -> bool {
        self.harm().is_some()
    }

    /// Whether the action is a fault of the links between hosts.
    pub const fn is_network_fault(self) -> bool {
        self.is_fault() && matches!(self.subject(), ActionSubject::Network)
    }
}
