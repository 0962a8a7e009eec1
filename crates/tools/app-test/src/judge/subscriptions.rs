//! Follows each subscription, and finds those that ended with a fault and were never renewed.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{Application, LoggedRequest, RequestEnd, RequestSubject};
use rcsim_protocol::Reply;
use rcsim_report::rounded;
use rcsim_report::secrets::Secrets;

use super::attempts::{Attempts, PROMPT_NS, is_cut, is_unanswered};
use super::facts::Evidence;
use super::record::{RECOVERY_NS, Record};
use crate::kinds::Call;
use crate::pattern;

/// Clients reconnect and subscribe again within this time, in ns.
const RENEWAL_NS: u64 = 2_000_000_000;
const LEAVING: [&str; 5] = ["UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE", "RESET", "QUIT"];

/// The last attempt of an application to subscribe to a channel.
pub(super) struct Subscription<'r, 'a> {
    pub(super) channel: &'a [u8],
    pub(super) call: &'r Call<'a>,
    /// When the application has ended it on purpose, in ns.
    left_ns: Option<u64>,
    /// When it has ended otherwise, in ns.
    pub(super) lost_ns: Option<u64>,
}

pub(super) fn last_subscriptions<'r, 'a>(attempts: &'r Attempts<'a>) -> Vec<Subscription<'r, 'a>> {
    let mut last = BTreeMap::new();
    for call in attempts.calls.iter().filter(|call| call.is_subscription()) {
        // If the record has cut a list of channels, it cannot show that one of them is missing.
        if call.command.words().any(is_cut) {
            return Vec::new();
        }
        last.extend(call.command.words().skip(1).map(|channel| ((call.sender.client, channel), call)));
    }
    if last.is_empty() {
        return Vec::new();
    }
    let endings = BTreeMap::from_iter(attempts.applications.iter().map(|it| (it.client, Endings::of(it))));
    last.into_iter().map(|((client, channel), call)| endings[&client].follow(channel, call)).collect()
}

/// The requests of one application that end subscriptions, in order.
#[derive(Default)]
struct Endings<'a> {
    /// Those with which it leaves a channel.
    leaving: BTreeMap<Scope<'a>, Vec<&'a LoggedRequest>>,
    /// Those that show that the network or a node has ended one.
    losing: BTreeMap<Scope<'a>, Vec<&'a LoggedRequest>>,
}

/// The subscriptions that a request ends.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Scope<'a> {
    Channel(&'a [u8]),
    Connection(u32),
}

impl<'a> Endings<'a> {
    fn of(application: &'a Application) -> Endings<'a> {
        let mut endings = Endings::default();
        for request in application.requests.all() {
            let connection = Scope::Connection(request.connection);
            if let Some(command) = request.command().filter(|it| it.is_any(&LEAVING)) {
                let channels = command.words().skip(1).map(Scope::Channel);
                for scope in channels.chain((command.len() == 1).then_some(connection)) {
                    endings.leaving.entry(scope).or_default().push(request);
                }
            }
            if is_broken(request) {
                endings.losing.entry(connection).or_default().push(request);
            } else if let Some(channel) = dismissed_channel(request) {
                endings.losing.entry(Scope::Channel(channel)).or_default().push(request);
            }
        }
        endings
    }

    fn follow<'r>(&self, channel: &'a [u8], call: &'r Call<'a>) -> Subscription<'r, 'a> {
        let request = call.request;
        let next_in = |all: &BTreeMap<Scope<'a>, Vec<&'a LoggedRequest>>| {
            let lists =
                [Scope::Channel(channel), Scope::Connection(request.connection)].map(|it| all.get(&it));
            let next = lists
                .into_iter()
                .flatten()
                .filter_map(|list| list.get(list.partition_point(|it| it.number <= request.number)).copied());
            next.min_by_key(|it| it.number)
        };
        let closed_ns = call.sender.requests.subscriber_closed_ns(request.connection);
        let left_ns = next_in(&self.leaving).map(|it| it.sent_ns).into_iter().chain(closed_ns).min();
        let lost_ns = match call.is_answered() || is_unanswered(request) {
            true => next_in(&self.losing).and_then(|it| it.ended_ns),
            false => request.ended_ns,
        };
        let is_left_first = left_ns.is_some() && left_ns <= lost_ns;
        Subscription { channel, call, left_ns, lost_ns: if is_left_first { None } else { lost_ns } }
    }
}

pub(super) fn lasting_channels(calm: &Attempts<'_>) -> BTreeSet<String> {
    let end_ns = calm.end_ns();
    let mut all = last_subscriptions(calm);
    all.retain(|it| it.lost_ns.is_none() && it.left_ns.is_none_or(|ns| ns + PROMPT_NS >= end_ns));
    all.iter().map(|it| pattern::of_key(it.channel, &Secrets::default())).collect()
}

/// A subscription that lasts to the end without faults, and was not renewed long after the cluster had recovered.
pub(super) fn lost_for_good<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let lasts = |channel: &[u8]| {
        record.baseline().lasting_channels.contains(&pattern::of_key(channel, &Secrets::default()))
    };
    lost_for(RECOVERY_NS, record, &lasts)
}

/// Any subscription that the application had time to renew, and did not.
pub(super) fn not_renewed<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    lost_for(RENEWAL_NS, record, &|_| true)
}

fn lost_for<'a>(least_ns: u64, record: &Record<'a>, counts: &dyn Fn(&[u8]) -> bool) -> Option<Evidence<'a>> {
    last_subscriptions(&record.attempts).iter().find_map(|subscription| {
        let lost_ns = subscription.lost_ns.filter(|ns| *ns >= record.attempts.start_ns)?;
        let sender = subscription.call.sender;
        let after_leaving_ns = subscription.left_ns.map_or(0, |ns| record.healthy_time_after_ns(sender, ns));
        let away_ns = record.healthy_time_after_ns(sender, lost_ns).saturating_sub(after_leaving_ns);
        if away_ns < least_ns || !counts(subscription.channel) || record.is_still_connecting(sender, least_ns)
        {
            return None;
        }
        let sentence = format!(
            "the fault ended the subscription to {}, and it was not renewed in {} with a healthy cluster",
            record.key(subscription.channel),
            rounded(away_ns)
        );
        let harm = format!(
            "the subscription to {} does not resume",
            pattern::of_key(subscription.channel, &record.secrets)
        );
        Some(Evidence::at(subscription.call, sentence).of_harm(harm))
    })
}

pub(super) fn is_broken(request: &LoggedRequest) -> bool {
    matches!(request.end, RequestEnd::Closed | RequestEnd::Reset | RequestEnd::TimedOut)
}

/// A node ends a sharded subscription by itself when the slot moves away.
fn dismissed_channel(request: &LoggedRequest) -> Option<&[u8]> {
    let Some(Reply::Array(parts) | Reply::Push(parts)) = &request.reply else { return None };
    let [Reply::Bulk(kind), Reply::Bulk(channel), ..] = &parts[..] else { return None };
    (request.subject == RequestSubject::Push && kind == b"sunsubscribe").then_some(channel)
}
