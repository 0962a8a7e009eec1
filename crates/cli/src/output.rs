//! What a command prints, and the files that it writes.
//!
//! | Module | Contents |
//! |---|---|
//! | [`terminal`], [`layout`], [`progress`], [`failure`] | all printing; its width; progress lines; errors and panics |
//! | [`header`], [`short_report`], [`reproduction`] | a report's head, its default form, and the command that repeats the run |
//! | [`checks`], `junit`, [`sweep_page`] | results for continuous integration; a sweep's web page |
//! | [`destination`], [`used_files`] | output files, and the files that they must not replace |
//! | [`kept_files`], [`log_folder`] | `--keep-files` and `--logs` |

pub(crate) mod checks;
pub(crate) mod destination;
pub(crate) mod failure;
pub(crate) mod header;
mod junit;
pub(crate) mod kept_files;
pub(crate) mod layout;
pub(crate) mod log_folder;
pub(crate) mod progress;
pub(crate) mod reproduction;
pub(crate) mod sweep_page;
pub(crate) mod terminal;
pub(crate) mod used_files;
