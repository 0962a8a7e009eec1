//! The servers of a search that has no file.

use serde_json::json;

use super::standalone;
use crate::input::arguments::TestArguments;
use crate::input::source::ScenarioSource;

/// In real time, each outage with the servers' default would take half a minute.
const SHORT_NODE_TIMEOUT: &str = "2s";

/// A current release with its own defaults, or else the servers of rcsim 0.6. `None` if the command line names a file.
pub(super) fn source(arguments: &TestArguments, is_like_earlier_release: bool) -> Option<ScenarioSource> {
    if arguments.scenario.is_some() {
        return None;
    }
    let mut cluster = match standalone::cluster_if_alone(arguments) {
        Some(cluster) => cluster,
        None if arguments.real_time || is_like_earlier_release => {
            json!({ "settings": { "cluster-node-timeout": SHORT_NODE_TIMEOUT } })
        }
        None => json!({}),
    };
    if is_like_earlier_release {
        cluster["version"] = rcsim_protocol::version::BASELINE.name().into();
    }
    Some(ScenarioSource {
        name: "built in".to_owned(),
        text: json!({ "name": "no faults", "cluster": cluster, "end": "timeline" }).to_string(),
        imported: None,
        defaults: Vec::new(),
        has_binaries: false,
    })
}
