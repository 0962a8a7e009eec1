//! The answers of doctor for tables as people paste them.

mod answers;
mod counters;
mod health;
mod imported;
mod lost_data;
mod prefixes;
mod regressions;
mod single_view;
mod summary;
mod tables;
