//! The lab is a browser page on which a user inspects a run, adds faults and undoes them. This crate takes the JSON requests
//! of that page and returns JSON answers; it does no I/O.
//!
//! | Module | Contents |
//! |---|---|
//! | [`lab`] | [`Lab`], which answers the requests of the page |
//! | `request` | what the page may ask |
//! | `run_json` | a whole run: its story, its elections, and what the nodes believed at each moment |
//! | `frames` | what each node was and believed, change by change |
//! | `json` | builds and prints large JSON values without copies |
//! | `lag`, `partitions` | the lag of each replica, and the sides of each partition |
//! | `client_counts`, `lost_writes` | the successes, errors and losses of clients over time |
//! | `traffic` | the period that the page shows: `client_requests` and `slot_keys` |
//! | `message_log` | the bus messages, with their contents and their fate |
//! | `message_hits` | the single messages that are dropped or delayed |
//! | `news` | which node passed a suspicion or a change on to which other |
//! | `goals`, [`exercise`] | the goals of a run, and the grade of an answer |
//! | `diagnosis` | a pasted `CLUSTER NODES`, with doctor's answer |
//! | `elections` | the candidates that wanted to replace a master, their votes, and why the winner won |
//! | `questions` | why an event happened, or why it did not |
//! | [`library`] | the embedded scenarios |
//! | [`lesson`] | the lessons of the course, for the page and for a terminal |
//! | [`page`] | the files of the page, as text; and the page as one file |
//! | [`Recording`] | one run as a page of its own, without an engine |
//! | `applications` | the requests and the output of the user's programs in a recording |
//! | `packet_log` | the bus messages in a recording |
//! | `answers` | the answers to `questions`, prepared for a recording |
//!
//! Every change that a reader makes is an entry of the timeline, and the run is made anew. So each state that the page can
//! show is that of a scenario and a seed, and `rcsim run` repeats it.

mod answers;
mod applications;
mod client_counts;
mod client_requests;
mod diagnosis;
mod elections;
pub mod exercise;
mod frames;
mod goals;
mod json;
pub mod lab;
mod lag;
pub mod lesson;
pub mod library;
mod lost_writes;
mod message_hits;
mod message_log;
mod news;
mod packet_log;
pub mod page;
mod partitions;
mod questions;
mod recording;
mod request;
mod run_json;
mod slot_keys;
mod traffic;

pub use lab::{Lab, Library};
pub use recording::{Commands, Recording, Subject};
