//! CLUSTER HELP, with the subcommands of each version in its order.

use rcsim_protocol::{Change, SharedSort};

use crate::cluster::Cluster;
use crate::text::arguments::ReplyResult;
use crate::text::wording::help;

/// The lines of each subcommand, after the change that adds it, in the order of later versions.
const ENTRIES: &[(Option<Change>, &[&str])] = &[
    (None, &["COUNTKEYSINSLOT <slot>", "    How many keys of this slot are stored on this node."]),
    (
        None,
        &[
            "GETKEYSINSLOT <slot> <count>",
            "    Up to <count> of the keys that this node stores for the slot.",
        ],
    ),
    (None, &["INFO", "    Whether this node considers the cluster up, with slot, epoch and message counts."]),
    (None, &["KEYSLOT <key>", "    The slot, from 0 to 16383, to which a key of this name belongs."]),
    (None, &["MYID", "    The 40 characters by which other nodes know this one."]),
    (
        Some(Change::TextsAreRevised),
        &["MYSHARDID", "    The ID that this node shares with its master and replicas."],
    ),
    (
        None,
        &[
            "NODES",
            "    One line per known node: ID, address, flags, master, PING and PONG times, epoch,",
            "    link state and slots.",
        ],
    ),
    (None, &["REPLICAS <node-id>", "    The lines of CLUSTER NODES for the nodes that follow this master."]),
    (None, &["SLOTS", "    Each run of slots with the addresses that serve it, the master's first."]),
    (
        Some(Change::SlotsAreCounted),
        &["SLOT-STATS", "    Key counts and load, slot by slot, for the slots of this shard."],
    ),
    (None, &["SHARDS", "    Each shard with its slots, and the role, offset and health of its nodes."]),
    (None, &["ADDSLOTS <slot> [<slot> ...]", "    Makes this node the owner of slots that have none."]),
    (
        None,
        &[
            "ADDSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
            "    Like ADDSLOTS, for ranges that include both ends.",
        ],
    ),
    (
        None,
        &[
            "BUMPEPOCH",
            "    Takes a new highest epoch without a vote, unless this node has the highest already.",
        ],
    ),
    (
        None,
        &[
            "COUNT-FAILURE-REPORTS <node-id>",
            "    How many other masters have lately called that node unreachable.",
        ],
    ),
    (
        None,
        &[
            "DELSLOTS <slot> [<slot> ...]",
            "    Leaves these slots without an owner, in this node's view only.",
        ],
    ),
    (
        None,
        &[
            "DELSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
            "    Like DELSLOTS, for ranges that include both ends.",
        ],
    ),
    (
        None,
        &[
            "FAILOVER [FORCE|TAKEOVER]",
            "    Makes this replica take its master's place. FORCE does not wait for the master, and",
            "    TAKEOVER skips the election too; both can lose writes.",
        ],
    ),
    (
        None,
        &[
            "FORGET <node-id>",
            "    Drops a node from this node's table, and ignores gossip about it for a minute.",
        ],
    ),
    (None, &["FLUSHSLOTS", "    Gives up every slot of this node, which must have no keys."]),
    (
        None,
        &[
            "MEET <ip> <port> [<bus-port>]",
            "    Starts a handshake with the node at this address; gossip then introduces the others.",
        ],
    ),
    (None, &["REPLICATE <node-id>", "    Makes this node follow that master, whose data replaces its own."]),
    (
        None,
        &[
            "RESET [HARD|SOFT]",
            "    Forgets all other nodes and all slots. HARD also zeroes the epochs and picks a new ID.",
        ],
    ),
    (
        None,
        &["SET-CONFIG-EPOCH <epoch>", "    Gives a new node its first epoch, before it has met any other."],
    ),
    (
        None,
        &[
            "SETSLOT <slot> (IMPORTING <node-id>|MIGRATING <node-id>|STABLE|NODE <node-id>)",
            "    The steps of a slot move: IMPORTING opens it at the target, MIGRATING at the source,",
            "    and NODE names the new owner. STABLE closes it without a change of owner.",
        ],
    ),
    (None, &["SAVECONFIG", "    Writes nodes.conf now."]),
    (None, &["LINKS", "    Each bus connection with its direction, peer, creation time and buffer sizes."]),
    (
        Some(Change::TargetsFetchSlots),
        &[
            "MIGRATION IMPORT <start-slot end-slot [start-slot end-slot ...]> |",
            "          STATUS [ID <task-id> | ALL] | CANCEL [ID <task-id> | ALL]",
            "    IMPORT fetches whole slots from their owner, as a task that STATUS follows and",
            "    CANCEL abandons.",
        ],
    ),
    (
        Some(Change::SlotsMoveWhole),
        &[
            "MIGRATESLOTS SLOTSRANGE start-slot end-slot [start-slot end-slot ...] NODE node-id [SLOTSRANGE \
         start-slot end-slot [start-slot end-slot ...] NODE node-id ...]",
            "    Sends whole slots of this node to other masters, in the background.",
        ],
    ),
    (
        Some(Change::SlotsMoveWhole),
        &[
            "CANCELSLOTMIGRATIONS ALL",
            "    Abandons what MIGRATESLOTS has started here and not yet finished.",
        ],
    ),
    (
        Some(Change::SlotsMoveWhole),
        &[
            "GETSLOTMIGRATIONS",
            "    The state of each move of whole slots from or to this node, ended ones included.",
        ],
    ),
];

/// The order of the subcommands before [`Change::TextsAreRevised`].
const FIRST_ORDER: &str = "ADDSLOTS ADDSLOTSRANGE BUMPEPOCH COUNT-FAILURE-REPORTS COUNTKEYSINSLOT DELSLOTS \
    DELSLOTSRANGE FAILOVER FORGET GETKEYSINSLOT FLUSHSLOTS INFO KEYSLOT MEET MYID NODES REPLICATE RESET \
    SET-CONFIG-EPOCH SETSLOT REPLICAS SAVECONFIG SLOTS SHARDS LINKS";

impl Cluster {
    pub(super) fn help_command(&self) -> ReplyResult {
        let version = self.behaviour.version;
        let known = ENTRIES.iter().filter(|(change, _)| change.is_none_or(|change| version.has(change)));
        let mut entries: Vec<&[&str]> = known.map(|(_, lines)| *lines).collect();
        if !version.has(Change::TextsAreRevised) {
            entries.shared_sort_by_key(|lines| {
                FIRST_ORDER.split(' ').position(|name| lines[0].split(' ').next() == Some(name))
            });
        }
        entries.insert(0, &["CLUSTER <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"]);
        Ok(help(&entries.concat()))
    }
}
