//! The load that a client puts on the nodes, and whether it is a storm.

use std::collections::BTreeMap;
use std::time::Duration;

use rcsim_gateway::NodeActivity;

use crate::{Check, Finding};

/// A client may always cause this much overhead, and more in each second.
const FREE_OVERHEAD: u64 = 50;
const FREE_OVERHEAD_PER_SECOND: u64 = 100;
/// The overhead for each request above which a client gets a remark, and above which it fails. Libraries with a bounded
/// number of retries stay below the second.
const NOTED_OVERHEAD: u64 = 10;
const STORM_OVERHEAD: u64 = 30;
/// Above this much for each request, a fault is kept longer to see where it leads.
const RISING_OVERHEAD: u64 = 4;
/// So many redirects, and as many requests for the map, show that asking for the map does not help a client.
const FUTILE_REFRESHES: u64 = 10;
/// The command table does not change, so a client that fetches it this often does so for its requests.
const FUTILE_TABLES: u64 = 10;

/// What the client has done, on all nodes together.
#[derive(Clone, Debug, Default)]
pub(super) struct Load {
    connections: u64,
    topology_requests: u64,
    /// COMMAND without a subcommand, which returns the whole command table.
    table_requests: u64,
    errors: BTreeMap<String, u64>,
    pub(super) lost_replies: u64,
}

impl Load {
    pub(super) fn of(nodes: &[NodeActivity]) -> Load {
        let mut load = Load { table_requests: count(nodes, "COMMAND"), ..Load::default() };
        for node in nodes {
            load.connections += node.connections;
            load.topology_requests += node.topology_requests;
            load.lost_replies += node.lost_replies;
            node.errors
                .iter()
                .for_each(|(code, count)| *load.errors.entry(code.clone()).or_default() += count);
        }
        load
    }

    pub(super) fn since(mut self, before: &Load) -> Load {
        self.connections -= before.connections;
        self.topology_requests -= before.topology_requests;
        self.table_requests -= before.table_requests;
        self.lost_replies -= before.lost_replies;
        self.errors.iter_mut().for_each(|(code, count)| *count -= before.errors(code));
        self
    }

    pub(super) fn errors(&self, code: &str) -> u64 {
        self.errors.get(code).copied().unwrap_or(0)
    }

    /// New connections, requests for the slot map or the command table, and commands that were turned away. ASK is the price
    /// of a half-moved slot, and libraries try optional commands on each connection, so neither ASK nor ERR counts.
    pub(super) fn overhead(&self) -> u64 {
        let refused = self.errors.iter().filter(|(code, _)| !["ASK", "ERR"].contains(&code.as_str()));
        self.connections
            + self.topology_requests
            + self.table_requests
            + refused.map(|(_, count)| count).sum::<u64>()
    }

    /// As in `2 new connections, 14 MOVED`; empty if there was nothing.
    pub(super) fn text(&self) -> String {
        let counted =
            |count: u64, what: &str| (count, format!("{what}{}", if count == 1 { "" } else { "s" }));
        let work = [
            counted(self.connections, "new connection"),
            counted(self.topology_requests, "topology request"),
            counted(self.table_requests, "COMMAND request"),
        ];
        let errors =
            self.errors.iter().filter(|(code, _)| *code != "ERR").map(|(code, count)| (*count, code.clone()));
        let parts = work.into_iter().chain(errors).filter(|(count, _)| *count > 0);
        parts.map(|(count, what)| format!("{count} {what}")).collect::<Vec<_>>().join(", ")
    }

    /// Whether a client that does not work may just lack the new slot map. No map helps with ASK.
    pub(super) fn suggests_old_map(&self) -> bool {
        self.topology_requests == 0 && self.errors("ASK") == 0
    }

    /// Whether this may be the beginning of a storm.
    pub(super) fn is_rising(&self, requests: u64) -> bool {
        self.overhead() > RISING_OVERHEAD * requests.max(4)
    }

    /// Whether the client keeps being redirected although it keeps fetching the map, or keeps fetching the command table.
    pub(super) fn refreshes_in_vain(&self) -> bool {
        self.errors("MOVED").min(self.topology_requests) >= FUTILE_REFRESHES
            || self.table_requests >= FUTILE_TABLES
    }

    /// Judges this as the load of so many requests in this much real time.
    pub(super) fn storm(&self, requests: u64, time: Duration) -> Option<Finding> {
        let free = FREE_OVERHEAD + FREE_OVERHEAD_PER_SECOND * time.as_millis() as u64 / 1000;
        let exceeds = |each: u64| self.overhead() > free + each * requests;
        exceeds(NOTED_OVERHEAD).then(|| {
            Finding::new(
                Check::NoStorm,
                exceeds(STORM_OVERHEAD),
                format!("{requests} requests in {} caused {}", super::log::seconds(time), self.text()),
            )
        })
    }
}

/// How often these nodes have got a command.
pub(super) fn count<'a>(nodes: impl IntoIterator<Item = &'a NodeActivity>, command: &str) -> u64 {
    nodes.into_iter().filter_map(|node| node.commands.get(command)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fetching_the_command_table_again_and_again_is_overhead_but_asking_for_keys_is_not() {
        let load = |command: &str, count: u64| {
            let mut node = NodeActivity::default();
            node.commands.insert(command.to_owned(), count);
            Load::of(&[node])
        };
        assert!(load("COMMAND", 10).refreshes_in_vain());
        let later = load("COMMAND", 10).since(&load("COMMAND", 1));
        assert!(later.overhead() == 9 && !later.refreshes_in_vain(), "{later:?}");
        assert_eq!(load("COMMAND GETKEYS", 100).overhead(), 0);
    }

    #[test]
    fn four_requests_that_retry_every_millisecond_are_a_storm_but_not_every_100_ms() {
        let judge = |pause_ms: u64| {
            let load = |ms: u64| Load {
                errors: [("CLUSTERDOWN".to_owned(), 4 * ms / pause_ms)].into(),
                ..Load::default()
            };
            (load(300).is_rising(4), load(2300).storm(8, Duration::from_millis(2300)).map(|it| it.is_failure))
        };
        assert_eq!([1, 10, 100].map(judge), [(true, Some(true)), (true, Some(true)), (false, None)]);
    }

    #[test]
    fn overhead_is_judged_by_the_requests_that_caused_it() {
        let weight = |code: &str, count, requests| {
            let load = Load { errors: [(code.to_owned(), count)].into(), ..Load::default() };
            load.storm(requests, Duration::from_secs(1)).map(|finding| finding.is_failure)
        };
        assert_eq!(weight("CLUSTERDOWN", 1000, 4), Some(true));
        assert_eq!(weight("CLUSTERDOWN", 1000, 40), Some(false));
        assert_eq!(weight("CLUSTERDOWN", 1000, 100), None);
        assert_eq!(weight("CLUSTERDOWN", 150, 0), None);
    }
}
