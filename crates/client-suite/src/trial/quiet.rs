//! A subscriber that reconnects although its channels are merely quiet. It loses whatever is published in between.

use std::time::{Duration, Instant};

use rcsim_gateway::NodeActivity;

use super::log::seconds;
use super::session::Stop;
use super::{ClientTrial, SILENCE, load};
use crate::{Check, Finding};

const SUBSCRIBING: [&str; 3] = ["SUBSCRIBE", "SSUBSCRIBE", "PSUBSCRIBE"];

impl ClientTrial<'_> {
    /// Leaves the client unused for longer than its timeout.
    pub(super) fn stay_quiet(&mut self) -> Result<(), Stop> {
        let start = Instant::now();
        let timeout = self.session.traffic.timeout();
        let before = self.session.cluster.activity();
        self.session.stay_idle(timeout + SILENCE)?;
        // An earlier fault or a change of channels is a reason to subscribe.
        if self.is_pristine && !self.test.workload.unsubscribes() {
            let renewals = Renewals::between(&before, &self.session.cluster.activity());
            let finding =
                renewals.judge(self.session.traffic.channels().len() as u64, start.elapsed(), timeout);
            finding.into_iter().for_each(|finding| self.session.log.find(finding));
        }
        Ok(())
    }
}

/// The new connections that can have carried a subscription.
#[derive(Debug, Default)]
struct Renewals {
    count: u64,
    /// The connections that the client holds to their nodes. It may be between two just then, so each node counts.
    held: u64,
}

impl Renewals {
    fn between(before: &[NodeActivity], after: &[NodeActivity]) -> Renewals {
        let subscriptions =
            |node: &NodeActivity| SUBSCRIBING.iter().map(|it| load::count([node], it)).sum::<u64>();
        let mut renewals = Renewals::default();
        for (old, new) in before.iter().zip(after) {
            let count = (new.connections - old.connections).min(subscriptions(new) - subscriptions(old));
            if count > 0 {
                renewals.count += count;
                renewals.held += old.open_connections.max(new.open_connections).max(1);
            }
        }
        renewals
    }

    /// The suite itself has asked for a timeout for replies. A library that applies it to a subscriber's connection
    /// reconnects once in each, and another setting would end that.
    fn judge(&self, channels: u64, time: Duration, timeout: Duration) -> Option<Finding> {
        let timeouts = time.as_millis().div_ceil(timeout.as_millis()) as u64;
        let is_failure = self.count > self.held.min(channels) * timeouts;
        let text = format!(
            "in {} without messages on a healthy cluster, the client subscribes again on {} new connection{}, {}; \
             messages in between would be lost",
            seconds(time),
            self.count,
            if self.count == 1 { "" } else { "s" },
            if is_failure { "more than its timeout explains" } else { "perhaps because of its timeout" }
        );
        (self.count > 0).then_some(Finding::new(Check::Subscriptions, is_failure, text).without_advice())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges a client with four channels that has done this at one node in 1.2 s.
    fn weight(open: u64, connections: u64, subscriptions: u64) -> Option<bool> {
        let mut node = NodeActivity::default();
        (node.open_connections, node.connections) = (open, connections);
        node.commands.insert("SSUBSCRIBE".to_owned(), subscriptions);
        let renewals = Renewals::between(&[NodeActivity::default()], &[node]);
        renewals.judge(4, Duration::from_millis(1200), Duration::from_millis(500)).map(|it| it.is_failure)
    }

    #[test]
    fn a_subscriber_fails_only_if_it_reconnects_more_often_than_its_connections_can_time_out() {
        assert_eq!([weight(1, 3, 12), weight(0, 3, 3), weight(4, 12, 12)], [Some(false); 3]);
        assert_eq!([weight(1, 4, 4), weight(20, 13, 13)], [Some(true); 2]);
    }

    #[test]
    fn neither_other_connections_nor_subscribing_on_the_old_one_count() {
        assert_eq!([weight(1, 20, 0), weight(1, 0, 20)], [None; 2]);
    }
}
