//! The size limits up to which Redis stores a collection in a compact encoding (listpack or intset), from the node's
//! settings. They affect OBJECT ENCODING, DUMP and the element order of small collections.

pub(super) use rcsim_formats::value::ListLimits;
use rcsim_protocol::{Behaviour, Change, Settings};

use super::keyspace::{NodeLimits, PackLimits, SetLimits, Value};

fn size(setting: i64) -> usize {
    usize::try_from(setting).unwrap_or(usize::MAX)
}

/// The maximum string length: `proto-max-bulk-len`, capped at its default to bound the simulator's memory. Replayed
/// commands get the default, because the master has already accepted them.
pub(super) fn max_string_length(settings: &Settings, is_replayed: bool) -> usize {
    const DEFAULT: usize = 512 << 20;
    if is_replayed { DEFAULT } else { size(settings.proto_max_bulk_len).min(DEFAULT) }
}

pub(super) fn hash_limits(settings: &Settings) -> PackLimits {
    PackLimits {
        entries: size(settings.hash_max_listpack_entries),
        value: size(settings.hash_max_listpack_value),
    }
}

pub(super) fn set_limits(settings: &Settings, behaviour: Behaviour) -> SetLimits {
    let others = PackLimits {
        entries: size(settings.set_max_listpack_entries),
        value: size(settings.set_max_listpack_value),
    };
    SetLimits {
        numbers: size(settings.set_max_intset_entries),
        others: behaviour.has(Change::SetsArePacked).then_some(others),
    }
}

pub(super) fn sorted_set_limits(settings: &Settings) -> PackLimits {
    PackLimits {
        entries: size(settings.zset_max_listpack_entries),
        value: size(settings.zset_max_listpack_value),
    }
}

pub(super) fn stream_limits(settings: &Settings) -> NodeLimits {
    NodeLimits {
        entries: size(settings.stream_node_max_entries),
        bytes: size(settings.stream_node_max_bytes),
    }
}

/// Converts a value from an RDB file or another node to the encoding that this node's settings demand.
pub(super) fn packed(settings: &Settings, behaviour: Behaviour, mut value: Value) -> Value {
    match &mut value {
        Value::String(_) | Value::List(_) | Value::Stream(_) => {}
        // Valkey never stores a hash with field TTLs as a listpack (DV-82).
        Value::Hash(hash) if hash.supports_field_ttls() && behaviour.has(Change::OwnFieldTtlEncoding) => {
            hash.set_packed(false)
        }
        Value::Hash(hash) => hash.pack(hash_limits(settings)),
        Value::Set(set) => set.pack(set_limits(settings, behaviour)),
        Value::SortedSet(set) => set.pack(sorted_set_limits(settings)),
    }
    value
}
