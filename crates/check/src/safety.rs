//! Safety invariants: what must never happen.

pub(crate) mod closure;
pub(crate) mod coherence;
pub(crate) mod cycles;
pub(crate) mod deletes;
pub(crate) mod double_service;
pub(crate) mod downgrade;
pub(crate) mod durable_vote;
pub(crate) mod elected_epoch;
pub(crate) mod election_order;
pub(crate) mod epochs;
pub(crate) mod equal_data;
pub(crate) mod founded_fail;
pub(crate) mod founded_pfail;
pub(crate) mod key_placement;
pub(crate) mod legal_vote;
pub(crate) mod majority;
pub(crate) mod manual_gate;
pub(crate) mod no_crash;
pub(crate) mod one_vote;
pub(crate) mod replica_migration;
pub(crate) mod restartability;
pub(crate) mod sane_successor;
pub(crate) mod saved_changes;
pub(crate) mod service_gate;
pub(crate) mod successor_epoch;
