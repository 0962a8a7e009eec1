//! The timeline entries that wait for a request, and the requests that have triggered them.

use std::collections::BTreeMap;

use rcsim_devices::{ConnId, HostIx};
use rcsim_node::{keys_of, matches_glob, may_change_keys};
use rcsim_observe::Place;
use rcsim_protocol::conversation::is_queued;
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{ActionKind, Entry, RequestFilter, RequestMoment, Span, When};

use super::sender::{Sender, WithQueued};

/// The request that has triggered an entry.
#[derive(Clone, Debug)]
pub(crate) struct Hit {
    pub(crate) conn: ConnId,
    pub(crate) host: HostIx,
    pub(crate) node: Option<Place>,
    pub(crate) moment: RequestMoment,
    /// The request's first key.
    pub(crate) key: Option<Vec<u8>>,
    /// The request's number in the record of requests.
    pub(super) number: u64,
}

/// A request at one of its moments.
#[derive(Clone, Copy)]
pub(super) struct Passing<'a> {
    pub(super) moment: RequestMoment,
    pub(super) conn: ConnId,
    pub(super) node: Option<Place>,
    pub(super) sender: &'a Sender,
    pub(super) number: u64,
    pub(super) request: WithQueued<'a>,
    pub(super) reply: Option<&'a Reply>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Waiters {
    waiting: Vec<Waiter>,
    /// The hit of each entry, by timeline index.
    hits: BTreeMap<usize, Hit>,
    /// The entries whose fault is not in place yet.
    holding: Vec<usize>,
    /// The entries among `holding` that hold nothing but their reply, while its node is paused.
    holding_reply: Vec<usize>,
}

#[derive(Clone, Debug)]
struct Waiter {
    entry: usize,
    action: ActionKind,
    filter: RequestFilter,
    /// The matching requests that must still come.
    remaining: u32,
    delay: Span,
}

impl Waiters {
    pub(super) fn add(&mut self, entry: usize, planned: &Entry) {
        let (When::OnRequest { after: delay, .. } | When::Following { after: delay, .. }) = planned.when
        else {
            return;
        };
        if let Some((filter, remaining)) = planned.when.request() {
            self.waiting.push(Waiter {
                entry,
                action: planned.kind(),
                filter: filter.clone(),
                remaining,
                delay,
            });
        }
    }

    pub(super) fn retain(&mut self, keeps_entry: &dyn Fn(usize) -> bool) {
        self.waiting.retain(|waiter| keeps_entry(waiter.entry));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn hit(&self, entry: usize) -> Option<&Hit> {
        self.hits.get(&entry)
    }

    pub(super) fn would_trigger(&self, passing: Passing<'_>) -> bool {
        self.waiting.iter().any(|waiter| waiter.remaining == 1 && waiter.matches(passing))
    }

    /// Whether one of these commands may trigger a `lose-write`. `queued` are those of an open transaction.
    pub(super) fn may_lose(&self, sender: &Sender, commands: &[Command], queued: &[Command]) -> bool {
        self.waiting.iter().any(|Waiter { action, filter, remaining, .. }| {
            let is_named = |command: &&Command| match filter.command.as_str() {
                RequestFilter::ANY_WRITE => command.is(0, "EXEC") || may_change_keys(command),
                name => has_name(command, name),
            };
            *action == ActionKind::LoseWrite
                && filter.host.as_ref().is_none_or(|host| host == sender.name())
                && commands.iter().filter(is_named).count() >= *remaining as usize
                && commands.iter().chain(queued).any(|it| has_key(filter, it))
        })
    }

    /// Counts a request, and returns the entries that it triggers, with their delays. Those without one start to hold.
    pub(super) fn count(&mut self, passing: Passing<'_>) -> Vec<(usize, Span)> {
        let Passing { moment, conn, node, sender, number, request, .. } = passing;
        let mut due = Vec::new();
        self.waiting.retain_mut(|waiter| {
            waiter.remaining -= u32::from(waiter.matches(passing));
            if waiter.remaining == 0 {
                let key = first_key(request).map(<[u8]>::to_vec);
                self.hits.insert(waiter.entry, Hit { conn, host: sender.host(), node, moment, key, number });
                self.holding.extend((waiter.delay == Span::ZERO).then_some(waiter.entry));
                due.push((waiter.entry, waiter.delay));
            }
            waiter.remaining > 0
        });
        due
    }

    pub(super) fn holds_requests_of(&self, host: HostIx) -> bool {
        self.holding.iter().any(|entry| self.hits[entry].host == host && !self.holding_reply.contains(entry))
    }

    pub(super) fn holds_replies_on(&self, conn: ConnId) -> bool {
        let mut hits = self.holding.iter().map(|entry| &self.hits[entry]);
        hits.any(|hit| hit.conn == conn && hit.moment == RequestMoment::BeforeReply)
    }

    pub(super) fn hold_only_reply(&mut self, entry: usize) {
        self.holding_reply.push(entry);
    }

    /// Returns whether the entry has held anything.
    pub(super) fn release(&mut self, entry: usize) -> bool {
        self.holding.extract_if(.., |other| *other == entry).count() > 0
    }
}

impl Waiter {
    fn matches(&self, Passing { moment, sender, number, request, reply, .. }: Passing<'_>) -> bool {
        let filter = &self.filter;
        let (command, queued) = request;
        // A redirected, refused or queued command was not executed.
        if moment != filter.moment_for(self.action)
            || filter.host.as_ref().is_some_and(|host| host != sender.name())
            || reply.is_some_and(|reply| reply.is_error() || is_queued(reply))
        {
            return false;
        }
        let has_not_written = reply.is_some_and(|reply| shows_no_write(command, reply));
        let mut commands = std::iter::once(command).chain(queued);
        let is_selected = match filter.command.as_str() {
            RequestFilter::ANY_WRITE => {
                !has_not_written
                    && commands.any(|it| keys_of(it).is_some() && may_change_keys(it) && has_key(filter, it))
            }
            name => has_name(command, name) && commands.any(|it| has_key(filter, it)),
        };
        is_selected
            && match self.action {
                ActionKind::MoveSlot => first_key(request).is_some(),
                ActionKind::LoseWrite => {
                    sender.log().get(number).and_then(|it| it.has_changed_data).unwrap_or(!has_not_written)
                }
                _ => true,
            }
    }
}

fn has_name(command: &Command, name: &str) -> bool {
    name.split_whitespace().enumerate().all(|(index, word)| command.is(index, word))
}

fn has_key(filter: &RequestFilter, command: &Command) -> bool {
    let keys = keys_of(command).unwrap_or_default();
    let arguments = || command.words().skip(1);
    let fits = |pattern: &String| match keys.is_empty() {
        true => arguments().any(|word| matches_glob(pattern.as_bytes(), word)),
        false => keys.iter().any(|key| matches_glob(pattern.as_bytes(), key)),
    };
    filter.key.as_ref().is_none_or(|key| arguments().any(|word| word == key.as_bytes()))
        && filter
            .key_prefix
            .as_ref()
            .is_none_or(|prefix| keys.iter().any(|key| key.starts_with(prefix.as_bytes())))
        && filter.key_pattern.as_ref().is_none_or(fits)
}

fn first_key<'a>((command, queued): WithQueued<'a>) -> Option<&'a [u8]> {
    std::iter::once(command).chain(queued).find_map(|it| keys_of(it)?.first().copied())
}

/// Whether a reply says that nothing was written: a pop found nothing, or a condition or a watched key was in the way.
pub(super) fn shows_no_write(command: &Command, reply: &Reply) -> bool {
    let returns_old_value = command.is(0, "GETSET")
        || (command.is(0, "SET") && (3..command.len()).any(|index| command.is(index, "GET")));
    let is_script = ["EVAL", "EVALSHA", "FCALL"].iter().any(|name| command.is(0, name));
    matches!(reply, Reply::Null | Reply::NullArray) && !returns_old_value && !is_script
}
