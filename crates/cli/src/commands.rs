//! The commands, each in the module of its name. `call` is `rcsim cli`, and `first_run` is `rcsim` without a command.
//!
//! These modules are parts of commands:
//!
//! | Module | Contents |
//! |---|---|
//! | [`advice`], [`debugger`], [`observers`] | for `run`: tries its advice; `--debug-at`; its progress, page and traces |
//! | [`exhaustive`], [`gate`], [`patch`] | for `explore`: `--exhaustive`, `--baseline` and `--patch` |
//! | [`evidence`], [`faults`] | the descriptions of detectors and of faults |

pub(crate) mod ablate;
pub(crate) mod advice;
pub(crate) mod bench;
pub(crate) mod bugs;
pub(crate) mod call;
pub(crate) mod check;
pub(crate) mod compare;
pub(crate) mod debugger;
pub(crate) mod diff;
pub(crate) mod doctor;
pub(crate) mod evidence;
pub(crate) mod exhaustive;
pub(crate) mod explain;
pub(crate) mod explore;
pub(crate) mod faults;
pub(crate) mod first_run;
pub(crate) mod gate;
pub(crate) mod generated;
pub(crate) mod grade;
pub(crate) mod import;
pub(crate) mod lab;
pub(crate) mod learn;
pub(crate) mod list;
pub(crate) mod logs;
pub(crate) mod lookup;
pub(crate) mod model_check;
pub(crate) mod new;
pub(crate) mod observers;
pub(crate) mod patch;
pub(crate) mod plan;
pub(crate) mod review;
pub(crate) mod rules;
pub(crate) mod run;
pub(crate) mod schema;
pub(crate) mod serve;
pub(crate) mod shrink;
pub(crate) mod test;
pub(crate) mod test_client;
