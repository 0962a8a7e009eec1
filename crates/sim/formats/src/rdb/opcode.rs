//! The opcodes and value types of the RDB format.

/// A running atomic slot import, with its name and slots; written by Valkey since 9.0.
pub(super) const SLOT_IMPORT: u8 = 0xf3;
/// The slot of the following keys, and their number; written by cluster nodes since Redis 7.4.
pub(super) const SLOT: u8 = 0xf4;
/// A library of functions.
pub(super) const FUNCTION: u8 = 0xf5;
/// A function library in the format of the release candidates of Redis 7.0.
pub(super) const OLD_FUNCTION: u8 = 0xf6;
pub(super) const MODULE_AUX: u8 = 0xf7;
pub(super) const IDLE: u8 = 0xf8;
pub(super) const FREQUENCY: u8 = 0xf9;
pub(super) const AUX: u8 = 0xfa;
pub(super) const RESIZE: u8 = 0xfb;
pub(super) const EXPIRES_MS: u8 = 0xfc;
pub(super) const EXPIRES_S: u8 = 0xfd;
pub(super) const SELECT: u8 = 0xfe;
pub(super) const END: u8 = 0xff;

/// A string of bytes.
pub(super) const STRING: u8 = 0;
/// A list, element by element.
pub(super) const LIST: u8 = 1;
/// A set, member by member.
pub(super) const SET: u8 = 2;
/// A sorted set with its scores as text.
pub(super) const SORTED_SET: u8 = 3;
/// A hash, field by field.
pub(super) const HASH: u8 = 4;
/// A sorted set with its scores as binary numbers.
pub(super) const SORTED_SET_2: u8 = 5;
/// Values of modules, which are not modelled.
pub(super) const MODULE: std::ops::RangeInclusive<u8> = 6..=7;
/// A small hash as servers before 2.6 packed it.
pub(super) const HASH_ZIPMAP: u8 = 9;
/// A list as one ziplist.
pub(super) const LIST_ZIPLIST: u8 = 10;
/// A set of integers as an intset.
pub(super) const SET_INTSET: u8 = 11;
/// A sorted set as one ziplist.
pub(super) const SORTED_SET_ZIPLIST: u8 = 12;
/// A hash as one ziplist.
pub(super) const HASH_ZIPLIST: u8 = 13;
/// A list as a chain of ziplists.
pub(super) const LIST_QUICKLIST: u8 = 14;
/// A stream as servers before 7.0 wrote it.
pub(super) const STREAM: u8 = 15;
/// A hash as one listpack.
pub(super) const HASH_LISTPACK: u8 = 16;
/// A sorted set as one listpack.
pub(super) const SORTED_SET_LISTPACK: u8 = 17;
/// A list as a quicklist of listpacks and plain elements; written since Redis 7.0.
pub(super) const LIST_QUICKLIST_2: u8 = 18;
/// A stream with counters of added and deleted entries; written by Redis 7.0.
pub(super) const STREAM_2: u8 = 19;
/// A set as one listpack: since Redis 7.2 and Valkey 8.0.
pub(super) const SET_LISTPACK: u8 = 20;
/// A stream with the active time of each consumer: since Redis 7.2 and Valkey 8.0.
pub(super) const STREAM_3: u8 = 21;
/// A hash with an expiry time after each value: since Valkey 9.0. Release candidates of Redis 7.4 used this number for
/// another format.
pub(super) const TIMED_HASH_OF_VALKEY: u8 = 22;
/// A hash with an expiry time before each field: since Redis 7.4.
pub(super) const TIMED_HASH: u8 = 24;
/// A hash as one listpack of fields, values and times: Redis since 7.4.
pub(super) const TIMED_HASH_LISTPACK: u8 = 25;
/// A stream with the state of idempotent producers: Redis since RDB version 13.
pub(super) const STREAM_4: u8 = 26;
/// A stream whose groups also list the entries that consumers have released: Redis since RDB version 14.
pub(super) const STREAM_5: u8 = 27;

/// A quicklist node that holds one plain element.
pub(super) const PLAIN: u64 = 1;
/// A quicklist node that holds a listpack.
pub(super) const PACKED: u64 = 2;
