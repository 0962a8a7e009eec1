//! Data of real size: the key `data`.

use rcsim_observe::assumption::AssumedValue;
use rcsim_protocol::bulk::Weight;

use super::{Bandwidth, ProcessSpec, Scenario, Size, Span};
use crate::json::Json;
use crate::keys::{KeyValue, completed, object, optional, required, with_default};
use crate::source::TreeNode;
use crate::table::{NameOf, ValueKind};

pub(super) const NO_DATA: &str = "none";
pub(super) const DATA_OR_NONE: ValueKind = ValueKind::Or(
    &ValueKind::Word(&[(
        NO_DATA,
        "the data are so small that they take no time, so rcsim tries no larger ones",
    )]),
    &DataSpec::KIND,
);

const FORK_KEY: &str = "fork-per-gib";
/// The default of that key in a scenario with data. It was fitted together with [`DataRates`].
const FORK_PER_GIB: Span = Span::from_millis(42);
const COUNT: ValueKind = ValueKind::Whole(1, 4_000_000_000);
/// The bytes that a key or an element takes in memory, beyond those in a snapshot.
const ITEM_OVERHEAD: u64 = 90;
/// The bytes that a SET takes in RESP, beyond its key and value.
const COMMAND_OVERHEAD: u64 = 25;

object! {
    /// The data of each shard that has slots at time 0. They are counted, not stored.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct DataSpec = "data" {
        /// Their size in memory: `used_memory` in a master's INFO.
        pub bytes: Size = required("bytes", r#""20GB""#),
        /// The number of keys, which are spread evenly over the shard's slots.
        pub keys: u64 = required("keys", "20000000").of(COUNT),
        /// The size of their RDB file; by default that of values which do not compress.
        pub snapshot: Option<Size> = optional("snapshot", r#""8GB""#),
        /// Background writes that overwrite keys: the growth of `master_repl_offset`. By default there are none.
        pub writes: Option<Bandwidth> = optional("writes", r#""5MB/s""#),
        /// The shards that differ.
        pub shards: Vec<ShardData> = with_default("shards", "[]", r#"[ { "master": "n2", "bytes": "40GB" } ]"#),
        /// Single keys in addition to these data.
        pub big_keys: Vec<BigKey> = with_default("big-keys", "[]", r#"[ { "slot": 866, "bytes": "300MB" } ]"#),
        /// The speed of the machines.
        pub rates: DataRates = with_default("rates", "{}", r#"{ "disk": "125MB/s" }"#),
    }
}

object! {
    /// The data of one shard, where they differ.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct ShardData = "data of a shard" {
        /// Its master at time 0.
        pub master: String = required("master", r#""n2""#).of(ValueKind::Name(NameOf::Node)),
        /// Their size in memory.
        pub bytes: Option<Size> = optional("bytes", r#""40GB""#),
        /// The number of keys; by default in proportion to `bytes`.
        pub keys: Option<u64> = optional("keys", "1000000").of(COUNT),
        /// The size of their RDB file; by default in proportion to `bytes`.
        pub snapshot: Option<Size> = optional("snapshot", r#""8GB""#),
        /// Its background writes.
        pub writes: Option<Bandwidth> = optional("writes", r#""50MB/s""#),
    }
}

object! {
    /// A key that MIGRATE moves in one piece, while it blocks both nodes.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct BigKey = "big key" {
        /// Its slot, from CLUSTER KEYSLOT.
        pub slot: u16 = required("slot", "866").of(ValueKind::Whole(0, 16_383)),
        /// Its size in memory, from MEMORY USAGE.
        pub bytes: Size = required("bytes", r#""300MB""#),
        /// The number of its elements. Each takes as long to save and load as a key.
        pub elements: u64 = with_default("elements", "1", "2000000").of(COUNT),
    }
}

object! {
    /// The speed at which servers handle `data`. The times per key in `process` are added.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct DataRates = "rates" {
        /// How fast a process produces the bytes of a snapshot.
        pub save: Bandwidth = with_default("save", r#""90MB/s""#, r#""60MB/s""#),
        /// How fast it loads them.
        pub load: Bandwidth = with_default("load", r#""205MB/s""#, r#""60MB/s""#),
        /// How fast a disk writes or reads a snapshot; by default faster than the process.
        pub disk: Option<Bandwidth> = optional("disk", r#""125MB/s""#),
        /// What MIGRATE costs for each key, beyond saving, loading and the network.
        pub migrate_per_key: Span = with_default("migrate-per-key", r#""30us""#, r#""50us""#),
    }
}

impl DataSpec {
    /// The data of this master's shard, without big keys.
    pub fn weight_of(&self, master: &str) -> Weight {
        let own = self.shard(master);
        let memory = own.and_then(|own| own.bytes).unwrap_or(self.bytes).0;
        let scaled =
            |usual: u64| (u128::from(usual) * u128::from(memory)).div_ceil(self.bytes.0.into()) as u64;
        let keys = own.and_then(|own| own.keys).unwrap_or(scaled(self.keys)).max(1);
        let snapshot = own.and_then(|own| Some(own.snapshot?.0)).or(self.snapshot.map(|it| scaled(it.0)));
        Weight { keys, items: keys, memory, bytes: snapshot.unwrap_or(serialised_size(memory, keys)) }
    }

    /// The background writes to this master's shard in one second. Each sets a key of average size.
    pub fn writes_of(&self, master: &str) -> Weight {
        let bytes = self.shard(master).and_then(|own| own.writes).or(self.writes).map_or(0, |rate| rate.0);
        let data = self.weight_of(master);
        let keys = bytes
            .div_ceil((serialised_size(data.memory, data.keys) / data.keys).saturating_add(COMMAND_OVERHEAD));
        Weight { keys, items: keys, memory: 0, bytes }
    }

    fn shard(&self, master: &str) -> Option<&ShardData> {
        self.shards.iter().find(|shard| shard.master == master)
    }
}

impl BigKey {
    /// Its sizes.
    pub fn weight(self) -> Weight {
        let memory = self.bytes.0;
        let items = self.elements;
        Weight { keys: 1, items, memory, bytes: serialised_size(memory, items) }
    }
}

/// Small items have less overhead, so it never makes up more than three quarters.
fn serialised_size(memory: u64, items: u64) -> u64 {
    memory.saturating_sub(items.saturating_mul(ITEM_OVERHEAD)).max(memory.div_ceil(4))
}

impl Scenario {
    /// With data, a fork takes another time by default.
    pub(crate) fn complete_fork_time(&mut self, root: &TreeNode) {
        if self.data.is_some() && root.get("process").and_then(|process| process.get(FORK_KEY)).is_none() {
            self.process.fork_per_gib = FORK_PER_GIB;
        }
    }

    /// Gives each shard this many keys with this total size, as the key `data` does.
    pub fn set_data(&mut self, bytes: Size, keys: u64) {
        self.data = Some(DataSpec { bytes, keys, ..completed(r#"{ "bytes": "1kB", "keys": 1 }"#) });
        self.process.fork_per_gib = FORK_PER_GIB;
    }

    /// States that the data are too small to matter, as `"data": "none"` does.
    pub fn set_no_data(&mut self) {
        self.data = None;
        if !self.gives(AssumedValue::Data) {
            self.stated_defaults.insert(0, AssumedValue::Data);
        }
    }

    /// Writes a fork time that was left out as the default, which it is not with data.
    pub(super) fn write_fork_time(&self, keys: &mut Vec<(String, Json)>) {
        if self.data.is_none() || self.process.fork_per_gib != ProcessSpec::default().fork_per_gib {
            return;
        }
        let mut process = self.process.write_keys();
        process.push((FORK_KEY.to_owned(), Json::text(self.process.fork_per_gib)));
        keys.retain(|(key, _)| key != "process");
        let data = keys.iter().position(|(key, _)| key == "data").expect("the data are written");
        keys.insert(data, ("process".to_owned(), Json::Object(process)));
    }
}
