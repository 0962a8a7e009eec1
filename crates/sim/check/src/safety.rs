//! Safety invariants: what must never happen.

pub(crate) mod closure;
pub(crate) mod coherence;
pub(crate) mod conserved_keys;
pub(crate) mod cycles;
pub(crate) mod deletes;
pub(crate) mod double_service;
pub(crate) mod downgrade;
pub(crate) mod durable_vote;
pub(crate) mod elected_epoch;
pub(crate) mod election_order;
pub(crate) mod epochs;
pub(crate) mod equal_data;
pub(crate) mod equal_files;
pub(crate) mod founded_cost;
pub(crate) mod founded_denial;
pub(crate) mod founded_down;
pub(crate) mod founded_fail;
pub(crate) mod founded_misconf;
pub(crate) mod founded_move;
pub(crate) mod founded_pause;
pub(crate) mod founded_pfail;
pub(crate) mod founded_redirect;
pub(crate) mod founded_wait;
pub(crate) mod key_placement;
pub(crate) mod lasting_fail;
pub(crate) mod legal_vote;
pub(crate) mod majority;
pub(crate) mod manual_gate;
pub(crate) mod no_crash;
pub(crate) mod one_vote;
pub(crate) mod replica_migration;
pub(crate) mod reply_type;
pub(crate) mod restartability;
pub(crate) mod sane_successor;
pub(crate) mod saved_changes;
pub(crate) mod service_gate;
pub(crate) mod sound_stream;
pub(crate) mod successor_epoch;
pub(crate) mod wait_count;
pub(crate) mod whole_transaction;

use crate::invariant::settled::WhenSettled;
use crate::invariant::{Described, Invariant, InvariantInfo, register};

register! {
    one_vote => one_vote::OneVote,
    durable_vote => durable_vote::DurableVote,
    elected_epoch => elected_epoch::ElectedEpoch,
    majority => majority::Majority,
    epochs => epochs::Epochs,
    legal_vote => legal_vote::LegalVote,
    coherence => coherence::Coherence,
    downgrade => downgrade::Downgrade,
    double_service => double_service::DoubleService,
    sane_successor => sane_successor::SaneSuccessor,
    key_placement => WhenSettled<key_placement::KeyPlacement>,
    deletes => deletes::Deletes,
    equal_data => equal_data::EqualData,
    restartability => restartability::Restartability,
    closure => closure::Closure,
    cycles => cycles::Cycles,
    founded_fail => founded_fail::FoundedFail,
    manual_gate => manual_gate::ManualGate,
    no_crash => no_crash::NoCrash,
    service_gate => service_gate::ServiceGate,
    replica_migration => replica_migration::ReplicaMigration,
    election_order => election_order::ElectionOrder,
    founded_pfail => founded_pfail::FoundedPfail,
    saved_changes => saved_changes::SavedChanges,
    successor_epoch => successor_epoch::SuccessorEpoch,
    sound_stream => sound_stream::SoundStream,
    wait_count => wait_count::WaitCount,
    whole_transaction => whole_transaction::WholeTransaction,
    reply_type => reply_type::ReplyType,
    founded_down => founded_down::FoundedDown,
    founded_denial => founded_denial::FoundedDenial,
    founded_pause => founded_pause::FoundedPause,
    founded_wait => founded_wait::FoundedWait,
    founded_redirect => founded_redirect::FoundedRedirect,
    lasting_fail => lasting_fail::LastingFail,
    founded_move => founded_move::FoundedMove,
    founded_misconf => founded_misconf::FoundedMisconf,
    equal_files => equal_files::EqualFiles,
    founded_cost => founded_cost::FoundedCost,
    conserved_keys => conserved_keys::ConservedKeys,
}
