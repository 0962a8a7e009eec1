//! The keys whose TTL has ended during a fault, and whether the application has missed them.
//!
//! A lock is a key like any other here: it sends the same requests as an idempotency key that a test cleans up.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::program_failure::ProgramFailure;
use rcsim_protocol::conversation::may_block;
use rcsim_protocol::{Reply, key_slot};

use super::evidence::Evidence;
use super::losses::{Loss, Reach, has_reached_data, only_overwrites, slot_of};
use crate::fault::Fault;
use crate::kinds::Call;

/// The longest way of a request to its node if no fault delays it, in ns.
const LATENCY_NS: u64 = 50_000_000;
/// What a control run adds to a TTL of unknown length, in ms.
const UNKNOWN_TTL_MARGIN_MS: u64 = 1_000;

/// A key whose TTL has ended between the fault and the last request.
#[derive(Clone)]
pub(super) struct Expired<'a> {
    pub(super) key: &'a [u8],
    /// The request that has set the TTL.
    pub(super) setter: Call<'a>,
    pub(super) ttl_ms: u64,
    pub(super) end_ns: u64,
}

impl Expired<'_> {
    /// Whether its time of expiry had passed already, so that no control run can extend the TTL.
    pub(super) fn was_never_there(&self) -> bool {
        !self.setter.ttls_ms().contains_key(self.key)
    }
}

struct Running<'a> {
    ttl: Expired<'a>,
    /// Whether it is in `Ttls::expired`.
    is_noted: bool,
    /// When the key was first written after its end.
    rewritten_ns: Option<u64>,
}

/// Follows the TTLs through the requests of a run.
#[derive(Default)]
struct Ttls<'a> {
    running: BTreeMap<&'a [u8], Running<'a>>,
    expired: Vec<Expired<'a>>,
    /// The keys that were written again without a TTL, which the application has then seen.
    lasting: BTreeSet<&'a [u8]>,
}

impl<'a> Ttls<'a> {
    /// Returns the keys of this call whose TTLs have ended between `start_ns` and `ran_ns`.
    fn follow(&mut self, call: &Call<'a>, start_ns: u64, ran_ns: Option<u64>) -> Vec<&'a [u8]> {
        let (sent_ns, new_ttls, mut ended) = (call.request.sent_ns, call.ttls_ms(), Vec::new());
        for key in BTreeSet::from_iter(call.keys().chain(new_ttls.keys().copied())) {
            let Some(Running { ttl, is_noted, rewritten_ns }) = self.running.get_mut(key) else { continue };
            if start_ns < ttl.end_ns && Some(ttl.end_ns) < ran_ns {
                // The record does not say which of several keys a call has changed, nor which field.
                let is_key_gone = !ttl.setter.request.has_set_field_ttl;
                let writes_it = is_key_gone
                    && (new_ttls.contains_key(key) || call.is_write() && call.keys().all(|it| it == key));
                ended.push(key);
                self.expired.extend((!std::mem::replace(is_noted, true)).then(|| ttl.clone()));
                let is_overdue =
                    rewritten_ns.is_some_and(|ns| sent_ns.saturating_sub(ns) / 1_000_000 > ttl.ttl_ms);
                if is_overdue && finds_data(call) || is_key_gone && finds_no_ttl(call, writes_it) {
                    self.lasting.insert(key);
                }
                *rewritten_ns = rewritten_ns.or(ran_ns.filter(|_| writes_it));
            }
        }
        if call.is_write()
            && (is_deletion(call) || call.is_any(&["PERSIST"]) || only_overwrites(call.command))
        {
            call.keys().for_each(|key| _ = self.running.remove(key));
        }
        // A TTL of unknown length may end as soon as the fault has begun.
        let earliest_ns = sent_ns.max(start_ns) + 1;
        let unknown = ((earliest_ns - sent_ns) / 1_000_000 + UNKNOWN_TTL_MARGIN_MS, earliest_ns);
        call.keys_with_expiry_time().for_each(|key| self.start(key, call, unknown));
        for (key, ms) in new_ttls {
            let end_ns = sent_ns.saturating_add(ms.saturating_mul(1_000_000));
            // The record has only the first field that expires, and others may outlive it.
            let may_have_others = call.request.has_set_field_ttl && end_ns <= start_ns;
            self.start(key, call, if may_have_others { unknown } else { (ms, end_ns) });
        }
        ended
    }

    fn start(&mut self, key: &'a [u8], setter: &Call<'a>, (ttl_ms, end_ns): (u64, u64)) {
        let ttl = Expired { key, setter: setter.clone(), ttl_ms, end_ns };
        // A program may mend a key that lacks its TTL. A key that was deleted or overwritten meanwhile is another.
        if self.running.insert(key, Running { ttl, is_noted: false, rewritten_ns: None }).is_some() {
            self.lasting.remove(key);
        }
    }
}

impl<'a> Evidence<'a> {
    /// The first request after the end of its key's TTL. With it comes the loss, unless the failure names the expiry.
    pub(super) fn use_of_expired_key(
        &self,
        failure: &ProgramFailure,
    ) -> Option<(Call<'a>, Option<Loss<'a>>)> {
        // A restarted program has to cope with what its first life has left, or has not.
        if !self.is_held_up() && self.faults.contains(&Fault::Killed) {
            return None;
        }
        let has_noticed =
            self.is_held_up() && failure.exception().is_some_and(|name| name.contains("Expired"));
        let must_keep_ttls = !has_noticed && self.faults.iter().any(|fault| fault.is_pause());
        let lasting = if must_keep_ttls { self.keys_that_lost_their_ttl() } else { BTreeSet::new() };
        let (mut ttls, mut reach, mut first_use) = (Ttls::default(), Reach::default(), None);
        for call in self.calls_on_data() {
            let ended = ttls.follow(call, self.start_ns, self.ran_by_ns(call));
            for gone in ended.into_iter().filter(|key| !lasting.contains(key)) {
                call.keys().chain([gone]).for_each(|key| reach.add(key));
                first_use = first_use.or(Some(call));
            }
        }
        let Ttls { mut running, mut expired, .. } = ttls;
        running.retain(|key, _| !lasting.contains(key));
        expired.retain(|it| !lasting.contains(it.key));
        // A listing or a script can miss a key without naming it.
        let answered = || self.calls.iter().filter(|it| it.has_result());
        let listing = answered().rfind(|it| it.lists_keys());
        let scripts = BTreeMap::from_iter(answered().filter(|it| it.is_script()).map(|it| (slot_of(it), it)));
        for ttl in
            self.ended_meanwhile(running.into_values().filter(|it| !it.is_noted).map(|it| it.ttl).collect())
        {
            let mut readers = listing.into_iter().chain(scripts.get(&Some(key_slot(ttl.key))).copied());
            if let Some(reader) = readers.find(|it| Some(ttl.end_ns) < self.ran_by_ns(it)) {
                reach.add(ttl.key);
                first_use = first_use.or(Some(reader));
            }
            expired.push(ttl);
        }
        let first_end_ns = expired.iter().map(|it| it.end_ns).min()?;
        let first_use =
            first_use.filter(|_| has_noticed || self.first_witness(&reach, first_end_ns).is_some())?;
        Some((first_use.clone(), (!has_noticed).then_some(Loss::Expiry(reach, expired))))
    }

    /// The expired keys that were written again, and then seen to last for ever.
    pub(super) fn keys_that_lost_their_ttl(&self) -> BTreeSet<&'a [u8]> {
        let mut ttls = Ttls::default();
        self.calls_on_data().for_each(|call| _ = ttls.follow(call, self.start_ns, self.ran_by_ns(call)));
        ttls.lasting
    }

    /// A missing key can also cause an error, as in RENAME or XREADGROUP.
    fn calls_on_data(&self) -> impl Iterator<Item = &Call<'a>> {
        self.calls
            .iter()
            .filter(|it| it.request.has_run() || it.request.reply.is_some() && has_reached_data(it))
    }

    /// The latest time at which it can have run. A paused application reads its replies late.
    fn ran_by_ns(&self, call: &Call<'_>) -> Option<u64> {
        let is_prompt = self.faults == [Fault::PausedAfter] && !may_block(call.command);
        call.request.ended_ns.map(|ns| if is_prompt { ns.min(call.request.sent_ns + LATENCY_NS) } else { ns })
    }

    /// Those whose keys have lived to the end of their TTLs, between the fault and the last reply.
    fn ended_meanwhile(&self, mut ttls: Vec<Expired<'a>>) -> Vec<Expired<'a>> {
        let (last_ns, flushes) = (self.last_reply_ns(), self.flushes_ns());
        ttls.retain(|Expired { setter, end_ns, .. }| {
            let is_flushed = flushes.range(setter.request.sent_ns..*end_ns).next().is_some();
            !is_flushed && self.start_ns < *end_ns && *end_ns < last_ns
        });
        ttls
    }

    /// Whether the fault itself takes time. After any other, only the client's own back-off can outlast a TTL.
    pub(super) fn is_held_up(&self) -> bool {
        self.is_node_down() || self.faults.iter().any(|fault| fault.is_pause())
    }

    fn flushes_ns(&self) -> BTreeSet<u64> {
        let all = self.applications.iter().flat_map(|it| it.requests.all());
        let flushes = all
            .filter(|it| it.has_run() && it.command().is_some_and(|it| it.is_any(&["FLUSHALL", "FLUSHDB"])));
        flushes.map(|it| it.sent_ns).collect()
    }

    pub(super) fn last_reply_ns(&self) -> u64 {
        self.calls.iter().filter_map(|it| it.request.ended_ns).fold(self.start_ns, u64::max)
    }
}

/// The -1 of a script may mean anything, unless the script has itself written the key again.
fn finds_no_ttl(call: &Call<'_>, writes_it: bool) -> bool {
    (call.asks_for_ttl() || call.is_script() && writes_it)
        && call.reply_values().contains(&&Reply::Integer(-1))
}

/// A list or a set that has become empty is gone without a TTL.
fn finds_data(call: &Call<'_>) -> bool {
    call.reply_values().iter().any(|it| !matches!(it, Reply::Null | Reply::Integer(0 | -2)))
}

fn is_deletion(call: &Call<'_>) -> bool {
    call.is_any(&["DEL", "UNLINK", "GETDEL"])
}
