//! The cluster and the timeouts of a search, as its report names them.

use rcsim_observe::Summary;
use rcsim_protocol::Settings;
use rcsim_protocol::phrases::counted;
use rcsim_scenario::{Scenario, Span};

use super::{Backend, masters, node_timeout_ms};
use crate::suite::{TestReport, extra_time};

/// One line of the report for each.
pub(super) fn conditions(base: &Scenario, calm: &Summary, backend: Backend) -> Vec<String> {
    let mut lines = vec![cluster(base, calm, backend)];
    if TestReport::of(calm).stretches_timeouts() {
        let extra = extra_time(base);
        lines.push(format!("timeouts: each test and hook gets {extra} more, so that it outlives an outage"));
    }
    lines
}

fn cluster(base: &Scenario, calm: &Summary, backend: Backend) -> String {
    let servers = match backend {
        Backend::Binaries => "server binaries".to_owned(),
        Backend::Model | Backend::RealTime => base.versions_in_words(),
    };
    if base.cluster.is_absent() {
        return format!("server: {servers}, standalone");
    }
    let replicas = calm.nodes.iter().filter(|node| node.master.is_some()).count();
    let timeout_ms = node_timeout_ms(base);
    let default_ms = Settings::default().cluster_node_timeout.unsigned_abs();
    let mut line = format!(
        "cluster: {servers}, {} and {}, node timeout {}",
        counted(masters(calm).count(), "master"),
        counted(replicas, "replica"),
        Span::from_millis(timeout_ms)
    );
    if timeout_ms < default_ms {
        line +=
            &format!(" (outages are longer with the servers' default of {})", Span::from_millis(default_ms));
    }
    line
}
