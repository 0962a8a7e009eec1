//! The value of a key, in one of the Redis data types.
//!
//! Each type with elements is a [`Collection`] in its own file. It updates its digest and size with every change, so
//! reading them takes constant time. Bytes are reference-counted, so a snapshot does not copy them.

mod database_id;
mod deadlines;
pub mod digest;
mod functions;
mod hash;
mod list;
mod ranked;
mod set;
mod sorted_set;
mod stored_value;
mod stream;
mod string;

use std::sync::Arc;

pub use database_id::DatabaseId;
pub use deadlines::Deadlines;
use digest::Totals;
pub use functions::{Functions, WRONG_NAME, is_name};
pub use hash::{HashValue, PackLimits};
pub use list::{ListLimits, ListValue, Side};
pub use set::{SetForm, SetLimits, SetValue};
pub use sorted_set::SortedSetValue;
pub use stream::{
    ConsumerGroup, DeletePolicy, EntryId, NodeLimits, PendingEntry, ProducerLimits, Producers,
    StreamConsumer, StreamNode, StreamRecord, StreamTrim, StreamValue, TrimTo,
};
pub use string::StringValue;

/// The memory that rcsim needs for a key or an element beside its bytes, with the spare capacity of its tables.
pub const OVERHEAD: u64 = 100;

/// A string of bytes: a key, a value, or an element.
pub type Bytes = Arc<[u8]>;

/// The value of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// A string; integers are stored as their decimal digits.
    String(StringValue),
    /// A list.
    List(Box<ListValue>),
    /// A hash.
    Hash(Box<HashValue>),
    /// A set.
    Set(Box<SetValue>),
    /// A sorted set.
    SortedSet(Box<SortedSetValue>),
    /// A stream with its consumer groups.
    Stream(Box<StreamValue>),
}

/// A type of value that has elements.
pub trait Collection: Default + Into<Value> {
    /// The collection in a value, if it is of this type.
    fn of(value: &Value) -> Option<&Self>;
    /// The collection in a value for editing, if it is of this type.
    fn of_mut(value: &mut Value) -> Option<&mut Self>;
    /// Whether the key must be deleted because the collection is empty. Streams may be empty.
    fn is_empty_collection(&self) -> bool;
    /// The digest and total size of all elements.
    fn totals(&self) -> Totals;
}

macro_rules! collections {
    ($($variant:ident $collection:ident $is_empty_collection:expr;)*) => {
        $(
            impl Collection for $collection {
                fn of(value: &Value) -> Option<&$collection> {
                    if let Value::$variant(collection) = value { Some(collection) } else { None }
                }

                fn of_mut(value: &mut Value) -> Option<&mut $collection> {
                    if let Value::$variant(collection) = value { Some(collection) } else { None }
                }

                fn is_empty_collection(&self) -> bool {
                    $is_empty_collection(self)
                }

                fn totals(&self) -> Totals {
                    self.totals
                }
            }

            impl From<$collection> for Value {
                fn from(collection: $collection) -> Value {
                    Value::$variant(Box::new(collection))
                }
            }
        )*

        impl Value {
            #[inline]
            fn totals(&self) -> Totals {
                match self {
                    Value::String(bytes) => Totals { digest: bytes.digest(), bytes: bytes.len() as u64, parts: 0 },
                    $(Value::$variant(collection) => Collection::totals(&**collection),)*
                }
            }

            /// Whether the value is an empty collection, whose key must be deleted.
            pub fn is_empty_collection(&self) -> bool {
                match self {
                    Value::String(_) => false,
                    $(Value::$variant(collection) => Collection::is_empty_collection(&**collection),)*
                }
            }
        }
    };
}

collections! {
    List ListValue |list: &ListValue| list.is_empty();
    Hash HashValue HashValue::is_empty;
    Set SetValue SetValue::is_empty;
    SortedSet SortedSetValue SortedSetValue::is_empty;
    Stream StreamValue |_: &StreamValue| false;
}

impl Value {
    /// The type name that the TYPE command returns.
    pub const fn type_name(&self) -> &'static str {
        match self {
            Value::String(_) => "string",
            Value::List(_) => "list",
            Value::Hash(_) => "hash",
            Value::Set(_) => "set",
            Value::SortedSet(_) => "zset",
            Value::Stream(_) => "stream",
        }
    }

    /// The digest of the value, without key and TTL.
    #[inline]
    pub fn digest(&self) -> u64 {
        self.totals().digest
    }

    /// The earliest expiry time among the fields of a hash.
    #[inline]
    pub fn next_field_expiry(&self) -> Option<i64> {
        if let Value::Hash(hash) = self { hash.next_expiry() } else { None }
    }

    /// The number of strings that a collection consists of: elements, fields, scores and IDs.
    #[inline]
    pub fn parts(&self) -> u64 {
        if matches!(self, Value::String(_)) { 0 } else { self.totals().parts }
    }

    /// The memory that rcsim itself needs for the value, in bytes.
    pub fn footprint(&self) -> u64 {
        self.bytes() + OVERHEAD * self.parts()
    }

    /// The total size of all elements, in bytes.
    #[inline]
    pub fn bytes(&self) -> u64 {
        match self {
            Value::String(bytes) => bytes.len() as u64,
            _ => self.totals().bytes,
        }
    }
}

/// A value and the time at which it expires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyEntry {
    /// The key's value.
    pub value: Value,
    /// The expiry time in Unix ms; `None` without a TTL. The key still exists during this millisecond.
    pub expires_at_ms: Option<i64>,
}

impl KeyEntry {
    /// A value that does not expire.
    #[inline]
    pub const fn without_ttl(value: Value) -> KeyEntry {
        KeyEntry { value, expires_at_ms: None }
    }

    /// Whether the expiry time has passed.
    #[inline]
    pub fn is_expired(&self, now_ms: i64) -> bool {
        self.expires_at_ms.is_some_and(|at| at < now_ms)
    }
}
