//! The liveness probe of the nodes.

use super::Span;
use crate::keys::{object, with_default, words};
use crate::table::ValueKind;

object! {
    /// A command that each node gets at intervals. A node that keeps failing it is restarted, as in Kubernetes.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct LivenessProbe = "liveness probe" {
        /// The command to send, and the reply that counts as healthy.
        pub check: ProbeCheck = with_default("check", r#""ping""#, r#""cluster-ok""#),
        /// The delay before a new process is first probed.
        pub initial_delay: Span = with_default("initial-delay", r#""0s""#, r#""30s""#),
        /// The interval between attempts; at least 100 ms.
        pub every: Span = with_default("every", r#""10s""#, r#""5s""#),
        /// How long an attempt waits for its reply before it fails.
        pub timeout: Span = with_default("timeout", r#""1s""#, r#""5s""#),
        /// How many failures in a row lead to a SIGTERM.
        pub failures: u32 = with_default("failures", "3", "5").of(ValueKind::Whole(1, 1_000_000)),
        /// How long the process then has before it is killed.
        pub grace: Span = with_default("grace", r#""30s""#, r#""10s""#),
    }
}

words! {
    /// The test of a liveness probe.
    ProbeCheck {
        /// PING must return PONG
        Ping = "ping",
        /// PING must return PONG, or the error LOADING or MASTERDOWN
        PingOrLoading = "ping-or-loading",
        /// CLUSTER INFO must have `cluster_state:ok`
        ClusterOk = "cluster-ok",
    }
}
