//! Commands of the shell itself. `command_table` lists them with their options.

pub(crate) mod conditions;
pub(crate) mod control;
pub(crate) mod declarations;
pub(crate) mod jobs;
pub(crate) mod printing;
pub(crate) mod reading;
