//! Replaces the passwords of an imported scenario, so that it can be shared. [`rcsim_scenario::passwords`] recognises them.

pub(crate) mod placeholders;
mod uses;
