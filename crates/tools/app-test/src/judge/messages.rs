//! The Pub/Sub messages that Redis may lose.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_node::matches_glob;
use rcsim_observe::request::CUT_MARK;
use rcsim_observe::{LoggedRequest, RequestSubject};
use rcsim_protocol::{Command, Reply};

use super::attempts::is_cut;
use super::facts::Evidence;
use super::record::Record;
use super::subscriptions::{is_broken, last_subscriptions};
use crate::fault::Fault;
use crate::kinds::Call;

pub(super) fn missed_message<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let subscriptions = Vec::from_iter(record.attempts.calls.iter().filter(|call| call.is_subscription()));
    if let Some(call) = during_absence(record, &subscriptions) {
        return Some(Evidence::at(
            call,
            format!("{} ran while a subscriber was not connected", record.name(call)),
        ));
    }
    let call = undelivered(record, &subscriptions)?;
    Some(Evidence::at(call, format!("{} ran, and its message did not reach a subscriber", record.name(call))))
}

/// A request that may have published to a subscriber which had lost its subscription.
fn during_absence<'r, 'a>(record: &'r Record<'a>, subscriptions: &[&'r Call<'a>]) -> Option<&'r Call<'a>> {
    let start_ns = record.attempts.start_ns;
    let requests = record.attempts.recent_requests();
    let broken = BTreeSet::from_iter(requests.filter(|(_, it)| is_broken(it)).map(|(_, it)| it.connection));
    // The record does not show that a client has left an idle connection to a frozen node or an old owner.
    let is_replaced_by = |old: &LoggedRequest, new: &LoggedRequest| {
        old.connection != new.connection
            && (broken.contains(&old.connection) || old.node != new.node || record.has(Fault::Freeze))
    };
    let mut latest = BTreeMap::new();
    let mut absences = Vec::new();
    for call in subscriptions {
        let request = call.request;
        let earlier = Vec::from_iter(
            call.command.words().skip(1).filter_map(|channel| latest.insert(channel, request)),
        );
        if request.sent_ns >= start_ns && earlier.iter().any(|old| is_replaced_by(old, request)) {
            absences.push((call.command, request.ended_ns.unwrap_or(u64::MAX)));
        }
    }
    let lost = last_subscriptions(&record.attempts).into_iter().filter(|it| it.lost_ns >= Some(start_ns));
    absences.extend(lost.map(|it| (it.call.command, u64::MAX)));
    record.attempts.recent().filter(|call| call.request.has_run()).find(|call| {
        absences
            .iter()
            .any(|(command, back_ns)| call.request.sent_ns < *back_ns && may_publish_to(command, call))
    })
}

/// A PUBLISH whose message has not arrived while a node was down. Nodes drop their links to it, with all that is queued.
fn undelivered<'r, 'a>(record: &'r Record<'a>, subscriptions: &[&Call<'a>]) -> Option<&'r Call<'a>> {
    if !record.is_node_down() {
        return None;
    }
    let down = record.hit()?.request.node;
    let is_missed_by = |message: &Call<'_>, subscription: &Call<'_>| {
        let is_arrival = |it: &LoggedRequest| {
            it.subject == RequestSubject::Push
                && it.sent_ns > message.request.sent_ns
                && may_carry(it, message.command)
        };
        [message.request.node, subscription.request.node].contains(&down)
            && subscription.is_answered()
            && subscription.request.ended_ns <= Some(message.request.sent_ns)
            && may_publish_to(subscription.command, message)
            && !subscription.sender.requests.all().iter().any(is_arrival)
    };
    let mut messages =
        record.attempts.recent().filter(|call| call.is_publication() && call.request.has_run());
    messages.find(|message| subscriptions.iter().any(|it| is_missed_by(message, it)))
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
                || is_cut(own)
                || subscription.is(0, "PSUBSCRIBE") && (is_cut(channel) || matches_glob(own, channel))
        };
        let publishes = |it: &Command| it.is_any(&["PUBLISH", "SPUBLISH"]) && it.word(1).is_some_and(hears);
        // Any write may cause a keyspace notification.
        call.is_script() || call.commands().any(publishes) || own.starts_with(b"__key") && call.is_write()
    })
}
