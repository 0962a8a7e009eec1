//! The programs that the manual of release 0.7 shows for `rcsim` and `rcsim-gateway`.

mod empty_master;
mod failover;
mod guide_tables;
mod own_election;
mod own_layout;
mod readme;
mod reference;
