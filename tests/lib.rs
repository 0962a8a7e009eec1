//! The package exists for its test binary, `suite`.

// Only the suite or other packages use these. Cargo.toml says why they are no dev-dependencies, and naming them here keeps
// Cargo from reporting them as unused.
use {
    cargo_metadata as _, divan as _, edn_format as _, proptest_state_machine as _, rcsim_doctor as _,
    rcsim_gateway as _, rcsim_import as _, rcsim_logs as _, rcsim_tokio as _, stateright as _,
    tracing_subscriber as _,
};
