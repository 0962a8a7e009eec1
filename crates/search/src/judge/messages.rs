//! The Pub/Sub messages that Redis may lose.

use std::collections::BTreeSet;

use rcsim_node::matches_glob;
use rcsim_observe::request::CUT_MARK;
use rcsim_observe::{LoggedRequest, RequestEnd, RequestSubject};
use rcsim_protocol::{Command, Reply};

use super::evidence::Evidence;
use super::losses::is_cut_word;
use crate::fault::Fault;
use crate::kinds::Call;

/// How long a node needs to open its links again after a freeze, in ns.
const RELINK_NS: u64 = 1_000_000_000;

impl<'a> Evidence<'a> {
    /// A PUBLISH that has not reached a subscriber on another node, because the others close their links to a frozen one.
    pub(super) fn dropped_message(&self) -> Option<&Call<'a>> {
        let hit = self
            .calls
            .iter()
            .find(|it| it.request.fault.is_some() && self.faults.contains(&Fault::Freeze))?
            .request;
        let answered =
            self.calls.iter().filter(|it| it.request.node == hit.node && it.request.received().is_some());
        let woken_ns = answered
            .filter(|it| it.request.sent_ns >= hit.sent_ns)
            .filter_map(|it| it.request.ended_ns)
            .min();
        let is_dropped = |message: &Call<'a>, subscription: &Call<'a>| {
            let (from, to) = (message.request, subscription.request);
            let is_arrival = |it: &LoggedRequest| {
                it.subject == RequestSubject::Push
                    && it.connection == to.connection
                    && it.sent_ns > from.sent_ns
                    && may_carry(it, message.command)
            };
            from.node != to.node
                && [from.node, to.node].contains(&hit.node)
                && to.received().and(to.ended_ns).is_some_and(|ns| ns <= from.sent_ns)
                && may_publish_to(subscription.command, message)
                && self.sender_of(subscription).is_some_and(|it| !it.requests.all().iter().any(is_arrival))
        };
        let subscriptions = Vec::from_iter(self.calls.iter().filter(|it| it.is_subscription()));
        self.calls.iter().filter(|it| it.is_any(&["PUBLISH"]) && it.request.has_run()).find(|message| {
            let sent_ns = message.request.sent_ns;
            sent_ns >= hit.sent_ns
                && woken_ns.is_none_or(|ns| sent_ns <= ns + RELINK_NS)
                && subscriptions.iter().any(|it| is_dropped(message, it))
        })
    }

    /// A request that may have published to a subscriber which was away, and has come back.
    pub(super) fn missed_message(&self) -> Option<&Call<'a>> {
        let since_fault =
            || self.calls.iter().filter(|it| it.request.sent_ns >= self.start_ns && it.request.has_run());
        let all = self.applications.iter().flat_map(|it| it.requests.all());
        let broken =
            all.filter(|it| matches!(it.end, RequestEnd::Closed | RequestEnd::Reset | RequestEnd::TimedOut));
        let broken = BTreeSet::from_iter(broken.map(|it| it.connection));
        let is_renewal = |call: &&Call<'_>| {
            // The record does not show that a client has left an idle connection to a frozen node or an old owner.
            let is_gone = |old: &LoggedRequest| {
                broken.contains(&old.connection)
                    || old.node != call.request.node
                    || self.faults.contains(&Fault::Freeze)
            };
            let is_earlier = |it: &Call<'_>| {
                it.request.connection != call.request.connection
                    && it.request.sent_ns < call.request.sent_ns
                    && it.command == call.command
                    && is_gone(it.request)
            };
            call.is_subscription() && self.calls.iter().any(is_earlier)
        };
        since_fault().filter(is_renewal).find_map(|back| {
            since_fault().find(|call| {
                Some(call.request.sent_ns) < back.request.ended_ns && may_publish_to(back.command, call)
            })
        })
    }
}

/// The record cuts the texts of a command and of a push at different lengths.
fn may_carry(push: &LoggedRequest, publish: &Command) -> bool {
    let Some(Reply::Array(parts) | Reply::Push(parts)) = &push.reply else { return true };
    let (Some(Reply::Bulk(heard)), Some(sent)) = (parts.last(), publish.word(2)) else { return true };
    heard.strip_suffix(CUT_MARK.as_bytes()).map_or(**heard == *sent, |beginning| sent.starts_with(beginning))
}

fn may_publish_to(subscription: &Command, call: &Call<'_>) -> bool {
    let mut channels = subscription.words().skip(1);
    channels.any(|own| {
        let hears = |channel: &[u8]| {
            own == channel
                || is_cut_word(own)
                || subscription.is(0, "PSUBSCRIBE") && (is_cut_word(channel) || matches_glob(own, channel))
        };
        let publishes = |it: &Command| it.is_any(&["PUBLISH", "SPUBLISH"]) && it.word(1).is_some_and(hears);
        // Any write may cause a keyspace notification.
        call.is_script() || call.commands().any(publishes) || own.starts_with(b"__key") && call.is_write()
    })
}
