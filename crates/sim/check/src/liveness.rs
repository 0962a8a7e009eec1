//! Liveness invariants: what must happen in time after the last fault.

pub(crate) mod adoption;
pub(crate) mod catch_up;
pub(crate) mod client_routing;
pub(crate) mod convergence;
pub(crate) mod detection;
pub(crate) mod distinct_epochs;
pub(crate) mod failover;
pub(crate) mod manual_failover;
pub(crate) mod membership;
pub(crate) mod orphan_slots;
pub(crate) mod peer_records;
pub(crate) mod roles;
pub(crate) mod state_ok;
pub(crate) mod unfail;

use crate::invariant::settled::WhenSettled;
use crate::invariant::{Described, Invariant, InvariantInfo, register};

register! {
    convergence => WhenSettled<convergence::Convergence>,
    state_ok => WhenSettled<state_ok::StateOk>,
    detection => detection::Detection,
    failover => failover::FailoverInTime,
    unfail => unfail::Unfail,
    roles => WhenSettled<roles::Roles>,
    manual_failover => manual_failover::ManualFailoverEnds,
    adoption => WhenSettled<adoption::Adoption>,
    distinct_epochs => distinct_epochs::DistinctEpochs,
    membership => membership::Membership,
    orphan_slots => WhenSettled<orphan_slots::OrphanSlots>,
    client_routing => WhenSettled<client_routing::ClientRouting>,
    catch_up => catch_up::CatchUp,
    peer_records => WhenSettled<peer_records::PeerRecords>,
}
