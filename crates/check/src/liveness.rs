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
pub(crate) mod roles;
pub(crate) mod state_ok;
pub(crate) mod unfail;
