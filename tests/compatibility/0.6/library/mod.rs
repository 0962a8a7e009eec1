//! The programs that the manual of release 0.6 shows for `rcsim` and `rcsim-gateway`.

mod empty_master;
mod failover;
mod readme;
mod reference;
