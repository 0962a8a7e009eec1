//! The commands on keys and their values.
//!
//! Each handler is a function of a [`KeyContext`], so it cannot reach replication, persistence or the clients.

mod access;
pub(crate) mod bit_fields;
pub(crate) mod bitmaps;
pub(crate) mod cluster_scan;
pub(crate) mod comparisons;
mod counted_keys;
pub(crate) mod digest;
pub(crate) mod expiry;
mod field_arguments;
pub(crate) mod field_commands;
pub(super) mod field_expiry;
pub(crate) mod functions;
pub(crate) mod geo;
pub(crate) mod geo_search;
mod geohash;
pub(crate) mod hashes;
mod hll_registers;
pub(crate) mod hyperloglogs;
pub(crate) mod keys;
pub(crate) mod lcs;
pub(crate) mod list_edits;
pub(crate) mod lists;
pub(crate) mod object;
mod polygon;
pub(crate) mod pops;
mod random_elements;
pub(crate) mod rebuild;
pub(crate) mod restore;
pub(crate) mod scan;
mod scan_cursor;
pub(crate) mod scan_elements;
pub(crate) mod set_algebra;
pub(crate) mod sets;
pub(crate) mod sort;
pub(crate) mod sorted_algebra;
pub(crate) mod sorted_ranges;
pub(crate) mod sorted_sets;
pub(crate) mod stream_claims;
pub(crate) mod stream_deletions;
pub(crate) mod stream_groups;
mod stream_ids;
pub(crate) mod stream_info;
pub(crate) mod stream_producers;
pub(crate) mod stream_reads;
pub(crate) mod streams;
pub(crate) mod strings;
pub(crate) mod test_data;
pub(crate) mod trim_slots;

pub(crate) use access::KeyContext;
pub(super) use random_elements::MOST_DRAWS;
pub(super) use stream_ids::parse_id_argument;
