//! Replaces the passwords of a scenario, so that it can be shared. [`rcsim_protocol::passwords`] recognises them.

pub(crate) mod placeholders;
pub(crate) mod renaming;
mod uses;
