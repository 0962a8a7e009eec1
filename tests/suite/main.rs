//! The suite: what must hold of the whole, in one test binary.
//!
//! | room | what it asks |
//! |---|---|
//! | `architecture` | do the crates use only what they may; do citations, links and headers hold? |
//! | `actions` | do newer actions work and survive saving, and is an entry's name without meaning? |
//! | `answers` | do the clients confirm the closing lines of a report, and does its advice work? |
//! | `application_hosts` | do the byte streams of applications meet faults, and does the report have their losses? |
//! | `scenarios` | does every committed scenario pass, with its golden fingerprint? |
//! | `determinism` | is a run a value, with and without observers, with one and with several threads, codec or not? |
//! | `explanations` | does the explanation of every finding go back to the timeline, and name what decided? |
//! | `compatibility_…` | do the documented programs of the last release, and earlier orders, still work? |
//! | `binaries` | do real server binaries run in virtual time, under the same faults and judges? |
//! | `conformance` | do replies have the texts and shapes of real servers? |
//! | `gateway` | the real redis-cli on simulated nodes |
//! | `redis_rs` | a real client library on simulated nodes |
//! | `golden` | does a cluster answer command by command as real nodes did in transcripts? |
//! | `operator` | does redis-cli print, and do, in the simulation what it does with real nodes? |
//! | `crash_walk` | does a node recover from a crash at each of its disk operations? |
//! | `fetched_slots`, `slot_migrations` | do slots move whole in Redis 8 and in Valkey 9 as between real nodes? |
//! | `functions` | do functions go where the data go? |
//! | `following` | do timeline entries wait for others and for states, and are targets drawn? |
//! | `fuzz_seeds` | do the fuzz targets pass for their seeds, and for the inputs on which they once failed? |
//! | `fuzzer` | do scenario files of valkey-fuzzer run? |
//! | `event_loop` | does the loop of a process turn as that of a real server? |
//! | `election_walk` | does a voter, or a winner, know after such a crash what it announced? |
//! | `move_walk` | what is left of a slot on its way when a node dies, and can redis-cli mend it? |
//! | `transaction_walk` | has it each transaction whole, or not at all? |
//! | `library_measures`, `layout_claims`, `election_hooks`, `property_runs` | can a user's property state its claims, and does it mean what a report means? |
//! | `properties` | do small random fault plans end without a panic and without a finding? |
//! | `recipes` | does each test that the manual or a template teaches fail on a broken cluster? |
//! | `drawn` | and scenarios drawn from all keys of the schema, and every workload and command without faults? |
//! | `everything` | does `library/nemesis` draw valid and varied scenarios, without false alarms? |
//! | `outside` | do the examples of the library work in a crate outside of this workspace? |
//! | `linearizability` | is the search for an order in a history right, by the definition and by another one's answer? |
//! | `addresses` | what comes of what nodes announce, and of a node that meets itself? |
//! | `histories` | do clients see whole transactions, and only what was written? |
//! | `transcripts` | does one node do, packet by packet, what its stories in `tests/transcripts` tell? |
//! | `versions`, `versions_replay` | do nodes of later versions do, and answer, what these do? |
//! | `releases` | do small scenarios print with each version what they printed with the real releases? |
//! | `style` | do the forms of code that we avoid become fewer? |
//! | `long` | the same questions a thousand times |
//! | `recorded_state` | does a cluster go on from what its nodes said of it? |
//! | `repository`, `committed`, `outline`, `recorded`, `bench` | helpers: the tree, its scenarios, their runs in brief, its transcripts, nodes without a world |
//!
//! The command line is tested in `crates/cli/tests`, for only there Cargo hands out the built binary.

mod ablation;
mod actions;
mod addresses;
mod answers;
mod application_hosts;
mod architecture;
mod bench;
mod binaries;
mod bugs;
mod clients;
mod committed;
#[path = "../compatibility/0.3/orders.rs"]
mod compatibility_0_3;
#[path = "../compatibility/0.7/property.rs"]
mod compatibility_0_7;
#[path = "../compatibility/0.7/library/mod.rs"]
mod compatibility_0_7_library;
mod conformance;
mod crash_walk;
mod current_releases;
mod determinism;
mod doors;
mod drawn;
mod election_hooks;
mod election_walk;
mod empty_master;
mod event_loop;
mod everything;
mod explanation_claims;
mod explanations;
mod failover;
mod fetched_slots;
mod following;
mod functions;
mod fuzz_seeds;
mod fuzzer;
mod gateway;
mod given_cluster;
mod golden;
#[path = "../golden/compare.rs"]
mod golden_file;
mod histories;
mod judge;
mod layout_claims;
mod library_measures;
mod linearizability;
mod long;
mod long_runs;
mod long_scripts;
mod move_walk;
mod neighbouring_releases;
mod operations;
mod operator;
mod outline;
mod outside;
mod own_election;
mod own_layout;
mod printed_paths;
mod profiles;
mod properties;
mod properties_of_users;
mod property_runs;
#[path = "../support/random.rs"]
mod random;
mod readme;
#[path = "../support/real_server.rs"]
mod real_server;
mod real_servers;
mod recipes;
mod recorded;
mod recorded_state;
mod redis_rs;
mod releases;
mod repository;
mod requests;
mod restart_policies;
mod scenarios;
mod slot_migrations;
#[path = "../support/small_scenarios.rs"]
mod small_scenarios;
mod style;
mod transaction_walk;
mod transcripts;
mod tutorial;
mod versions;
mod versions_replay;
mod weaknesses;
