//! Formats the results of a run: as a story for users, as JSON for programs. It reads a finished run and never
//! changes it.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! | Module | Contents |
//! |---|---|
//! | [`narration`] | converts records to the lines of a story |
//! | [`mod@sentence`] | the sentence for every event, and its level of detail |
//! | [`fault`] | the sentences for faults |
//! | [`reason_text`] | the text for every reason |
//! | `slot_batches` | combines slots that are migrated one after the other |
//! | [`roles`] | the role of each node at the time of a record |
//! | [`blocks`] | what blocked the nodes |
//! | `long_operations` | forks, flushes, big keys, saves and loads, for the closing lines |
//! | [`loops`] | nodes that restart or sync again and again |
//! | [`candidacy`] | why one replica asked for votes before another |
//! | `similar_findings` | groups similar findings |
//! | [`mod@aspect`] | the state of a cluster at one instant as tables |
//! | [`stop`] | what happened between two stops of a lesson |
//! | `results` | findings, lost writes and the output of programs, for a page |
//! | [`difference`] | compares two runs |
//! | [`brief`] | the default report, on one screen |
//! | [`mod@human`] | the complete report for users |
//! | [`failed_application`] | its start, if the user's own code has failed |
//! | [`requests`] | the requests of applications |
//! | [`secrets`] | masks the values that programs inherit |
//! | [`answer`] | the last lines of a report: time down, requests served, writes lost, what is still wrong |
//! | `outline` | the events that changed the outcome of a run |
//! | [`binaries`] | the server binaries of a run, and their crashes |
//! | [`unjudged`] | the invariants that were not judged, and why |
//! | [`never_tried`] | what many runs have left out |
//! | [`attributions`] | the events behind known weaknesses and exemptions |
//! | [`paint`] | styles for text, so that the caller decides about colours |
//! | [`json`] | the JSON object of `--format json` |
//! | [`checks`] | results for continuous integration, and their GitHub annotations |
//! | [`ndjson`] | one JSON object per record, then the summary |
//! | `history` | linearizability of the client histories |
//! | `failovers` | the outcome and the steps of each failover |
//! | `client_failures` | failed client operations |
//! | [`verdict`] | the verdict in words: its reason, lost writes, known weaknesses, damage at the end |
//! | [`ending`] | problems at the end of a run, and the next step |
//! | [`repairs`] | the repairs that worked on a fork of the run |
//! | [`advice`] | the changes that were tried against losses |
//! | [`failed_operations`] | the commands and programs that failed |
//! | [`export`] | histories for other tools: EDN, JSON lines |
//! | [`fields`] | the fields of every event as JSON |
//! | [`table`] | tables with aligned columns |
//! | `tellers` | who told a node a piece of news |
//! | [`fitted`](mod@fitted) | text in the width of a terminal |
//! | [`screen`] | breaks the lines that are still too wide, and keeps commands copyable |
//! | [`escape`] | escapes control characters in text from users |
//! | [`shell`] | commands that users copy into a shell |
//! | [`markup`] | text inside HTML, and the colours of pages |
//!
//! The source is always the typed events of `rcsim_observe`; no text is parsed. Floating-point numbers appear only in
//! the last step, where times become JSON numbers.

pub mod advice;
pub mod answer;
pub mod applications;
pub mod aspect;
pub mod attributions;
pub mod binaries;
pub mod blocks;
pub mod brief;
pub mod candidacy;
pub mod causes;
pub mod checks;
mod client_failures;
pub mod difference;
mod discarded_files;
pub mod ending;
pub mod escape;
pub mod export;
pub mod failed_application;
pub mod failed_operations;
mod failovers;
pub mod fault;
pub mod fields;
pub mod fitted;
mod gaps;
mod history;
pub mod human;
pub mod json;
pub mod long_line;
mod long_operations;
pub mod loops;
pub mod losses;
pub mod markup;
pub mod narration;
pub mod ndjson;
pub mod never_tried;
mod outline;
pub mod paint;
mod programs;
pub mod reason_text;
pub mod repairs;
pub mod requests;
mod results;
pub mod roles;
pub mod screen;
pub mod secrets;
pub mod sentence;
pub mod shell;
mod similar_findings;
mod slot_batches;
pub mod stop;
pub mod table;
mod tellers;
pub mod time;
pub mod unjudged;
pub mod verdict;

pub use aspect::{aspect, aspect_within};
pub use difference::{Difference, common_events};
pub use export::{write_history_edn, write_history_lines};
pub use fitted::{fitted, wrap};
pub use human::{RunInfo, human, human_within};
pub use json::to_json;
pub use narration::{StoryLine, narrate};
pub use ndjson::write_ndjson;
pub use paint::{Paint, Plain, Style};
pub use rcsim_observe::program_failure::ProgramFailure;
pub use requests::around_fault;
pub use results::results;
pub use sentence::{Interest, Sentence, Symbol, sentence};
pub use similar_findings::{case_of, crash_in, masked};
pub use stop::LessonSection;
pub use tellers::Tellers;
pub use time::rounded;
pub use unjudged::UnjudgedGroup;
pub use verdict::{VerdictText, verdict_word};

#[cfg(test)]
mod example;
#[cfg(test)]
#[path = "../../../../tests/golden/compare.rs"]
mod golden_file;
