//! The programs that the manual of release 0.7 shows for `rcsim`, except those that it shares with 0.6.

mod own_election;
mod own_layout;
mod readme;
