//! Tokio code inside a simulated cluster.
