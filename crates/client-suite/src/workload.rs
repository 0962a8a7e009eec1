//! The ways in which an application uses a client.

use rcsim_gateway::{Needs, Seeds, Situation};
use rcsim_scenario::nearest;

/// One way to use a client. Each gets a client of its own, so that one cannot repair the slot map for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Workload {
    /// Single reads and writes.
    Commands,
    /// Pipelines, also across shards.
    Pipelines,
    /// MULTI and EXEC.
    Transactions,
    /// Lua scripts.
    Scripts,
    /// BLPOP.
    BlockingReads,
    /// Scans of the whole cluster, beside single reads.
    Scans,
    /// Single reads that may go to replicas.
    ReplicaReads,
    /// SUBSCRIBE.
    PubSub,
    /// SSUBSCRIBE.
    ShardedPubSub,
    /// Subscriptions, sharded if the adapter has them, on a client that also sends commands.
    Mixed,
    /// Commands, pipelines, transactions and scripts in turn, with unusual keys, values and error replies.
    Varied,
    /// Single reads and writes, with a new client after each step.
    NewClients,
    /// Transactions after WATCH, some of whose keys another client changes.
    Watches,
    /// MGET across slots, which the library has to split.
    MultiKey,
    /// Commands without a key, or with one that is not their first argument.
    RawCommands,
    /// Commands and pipelines, of which the application cancels some.
    Cancellations,
    /// Commands and pipelines from many threads at once.
    Bursts,
    /// Pipelines whose reads may go to replicas.
    ReplicaPipelines,
    /// Single reads and writes in a cluster with `requirepass`.
    Password,
    /// PSUBSCRIBE.
    Patterns,
    /// SUBSCRIBE and UNSUBSCRIBE, also in the middle of a fault.
    Unsubscribes,
    /// The same with shard channels.
    ShardedUnsubscribes,
}

/// Each with its name, and with the heading of its column.
const NAMES: [(Workload, &str, &str); 22] = [
    (Workload::Commands, "commands", "cmd"),
    (Workload::Pipelines, "pipelines", "pipe"),
    (Workload::Transactions, "transactions", "tx"),
    (Workload::Scripts, "scripts", "lua"),
    (Workload::BlockingReads, "blocking-reads", "blk"),
    (Workload::Scans, "scans", "scan"),
    (Workload::ReplicaReads, "replica-reads", "repl"),
    (Workload::PubSub, "pub-sub", "sub"),
    (Workload::ShardedPubSub, "sharded-pub-sub", "ssub"),
    (Workload::Mixed, "mixed", "mix"),
    (Workload::Varied, "varied", "var"),
    (Workload::NewClients, "new-clients", "new"),
    (Workload::Watches, "watches", "watch"),
    (Workload::MultiKey, "multi-key", "mget"),
    (Workload::RawCommands, "raw-commands", "raw"),
    (Workload::Cancellations, "cancellations", "cancel"),
    (Workload::Bursts, "bursts", "burst"),
    (Workload::ReplicaPipelines, "replica-pipelines", "rpipe"),
    (Workload::Password, "password", "auth"),
    (Workload::Patterns, "patterns", "psub"),
    (Workload::Unsubscribes, "unsubscribes", "unsub"),
    (Workload::ShardedUnsubscribes, "sharded-unsubscribes", "sunsub"),
];

impl Workload {
    /// All, in the order of the report.
    pub fn all() -> impl Iterator<Item = Workload> {
        NAMES.iter().map(|(workload, ..)| *workload)
    }

    /// The workload with this name or heading.
    ///
    /// # Errors
    /// A line with the names that exist.
    pub fn named(name: &str) -> Result<Workload, String> {
        let is_named =
            |it: &Workload| [it.name(), it.heading()].iter().any(|it| it.eq_ignore_ascii_case(name));
        Workload::all().find(is_named).ok_or_else(|| {
            let names: Vec<&str> = Workload::all().map(Workload::name).collect();
            match nearest(name, names.clone()) {
                Some(similar) => format!("there is no workload \"{name}\"; did you mean \"{similar}\"?"),
                None => format!("there is no workload \"{name}\"; allowed are {}", names.join(", ")),
            }
        })
    }

    /// Its name in the protocol and on the command line.
    pub fn name(self) -> &'static str {
        NAMES[self as usize].1
    }

    pub(crate) fn heading(self) -> &'static str {
        NAMES[self as usize].2
    }

    pub(crate) fn subscribes(self) -> bool {
        self.unsubscribes()
            || matches!(
                self,
                Workload::PubSub | Workload::ShardedPubSub | Workload::Mixed | Workload::Patterns
            )
    }

    pub(crate) fn reads_from_replicas(self) -> bool {
        matches!(self, Workload::ReplicaReads | Workload::ReplicaPipelines)
    }

    /// The number of lanes for each hash tag.
    pub(crate) fn lanes_per_tag(self) -> u8 {
        if self == Workload::Bursts { 6 } else { 1 }
    }

    /// Whether its first lane makes requests that go to all shards.
    pub(crate) fn spans_shards(self) -> bool {
        matches!(
            self,
            Workload::Pipelines
                | Workload::Scans
                | Workload::Varied
                | Workload::MultiKey
                | Workload::RawCommands
                | Workload::Cancellations
                | Workload::Bursts
                | Workload::ReplicaPipelines
        )
    }

    pub(crate) fn unsubscribes(self) -> bool {
        matches!(self, Workload::Unsubscribes | Workload::ShardedUnsubscribes)
    }

    /// Whether its channels are shard channels, with an adapter that has the `available` workloads.
    pub(crate) fn has_shard_channels(self, available: &[Workload]) -> bool {
        matches!(self, Workload::ShardedPubSub | Workload::ShardedUnsubscribes)
            || (self == Workload::Mixed && available.contains(&Workload::ShardedPubSub))
    }

    /// Whether one client makes requests that each go to the node of a key, and are answered at once.
    pub(crate) fn has_only_quick_requests(self) -> bool {
        !self.subscribes()
            && !matches!(self, Workload::BlockingReads | Workload::Scans | Workload::NewClients)
    }

    /// Whether it fits a situation, with an adapter that has the `available` workloads.
    pub(crate) fn meets(self, situation: &Situation, available: &[Workload]) -> bool {
        match situation.needs {
            // A new client needs a seed that lives, and would not be the one that a fault has waited for.
            needs if self == Workload::NewClients => {
                needs == Needs::Nothing && situation.seeds != Seeds::OneMaster
            }
            Needs::Requests => !self.subscribes(),
            // A second BLPOP looks like the first, so it would not show that it was sent again.
            Needs::Writes => matches!(
                self,
                Workload::Commands
                    | Workload::Pipelines
                    | Workload::Transactions
                    | Workload::Scripts
                    | Workload::Watches
            ),
            Needs::ShardChannels => self.has_shard_channels(available),
            _ => true,
        }
    }
}
