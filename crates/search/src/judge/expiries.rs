//! The keys whose TTL has ended during a fault, and whether the application has missed them.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::program_failure::ProgramFailure;
use rcsim_report::secrets::Secrets;

use super::evidence::Evidence;
use super::losses::{Loss, Reach, only_overwrites};
use crate::fault::Fault;
use crate::kinds::{Call, Kind};

/// A key whose TTL has ended between the fault and the last request.
#[derive(Clone)]
pub(super) struct Expired<'a> {
    pub(super) key: &'a [u8],
    /// The request that has set the TTL.
    pub(super) setter: Call<'a>,
    pub(super) end_ns: u64,
}

/// Follows the TTLs through the requests of a run.
#[derive(Default)]
struct Ttls<'a> {
    /// Each with whether it is in `expired`.
    running: BTreeMap<&'a [u8], (Expired<'a>, bool)>,
    expired: Vec<Expired<'a>>,
}

impl<'a> Ttls<'a> {
    /// Returns the setter of a key of this call whose TTL has ended since `start_ns`.
    fn follow(&mut self, call: &Call<'a>, start_ns: u64) -> Option<Call<'a>> {
        let mut setter = None;
        for key in call.keys() {
            let Some((ttl, is_noted)) = self.running.get_mut(key) else { continue };
            if start_ns < ttl.end_ns && Some(ttl.end_ns) < call.request.ended_ns {
                setter.get_or_insert_with(|| ttl.setter.clone());
                self.expired.extend((!std::mem::replace(is_noted, true)).then(|| ttl.clone()));
            }
        }
        let ends_ttl = call.is_any(&["DEL", "UNLINK", "GETDEL", "PERSIST"]) || only_overwrites(call.command);
        if call.is_write() && ends_ttl {
            call.keys().for_each(|key| _ = self.running.remove(key));
        }
        if let Some(ms) = call.ttl_ms() {
            let end_ns = call.request.sent_ns.saturating_add(ms.saturating_mul(1_000_000));
            self.running
                .extend(call.keys().map(|key| (key, (Expired { key, setter: call.clone(), end_ns }, false))));
        }
        setter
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
        let must_stop_writing = !has_noticed && self.faults.iter().any(|fault| fault.is_pause());
        let (mut ttls, mut reach) = (Ttls::default(), Reach::default());
        let (mut first_use, mut rewritten) = (None, None);
        for call in self.calls.iter().filter(|call| call.request.has_run()) {
            if let Some(setter) = ttls.follow(call, self.start_ns) {
                call.keys().for_each(|key| reach.add(key));
                first_use = first_use.or(Some(call));
                rewritten = rewritten.or(call.is_write().then(|| setter.kind(&Secrets::default())));
            }
            let is_other_work = |kind: &Option<Kind>| *kind != call.kind(&Secrets::default());
            if must_stop_writing && call.is_write() && rewritten.as_ref().is_some_and(is_other_work) {
                return None;
            }
        }
        let Ttls { running, mut expired } = ttls;
        // A listing or a script can miss a key without naming it.
        let listing = self.calls.iter().rfind(|it| it.lists_keys() && it.has_result());
        for ttl in self.ended_meanwhile(running.into_values().filter(|it| !it.1).map(|it| it.0).collect()) {
            if let Some(listing) = listing.filter(|it| Some(ttl.end_ns) < it.request.ended_ns) {
                reach.add(ttl.key);
                first_use = first_use.or(Some(listing));
            }
            expired.push(ttl);
        }
        let first_end_ns = expired.iter().map(|it| it.end_ns).min()?;
        let first_use =
            first_use.filter(|_| has_noticed || self.first_witness(&reach, first_end_ns).is_some())?;
        Some((first_use.clone(), (!has_noticed).then_some(Loss::Expiry(reach, expired))))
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
