//! The keys whose TTL has ended during a fault, and whether the application has missed them.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::program_failure::ProgramFailure;
use rcsim_report::secrets::Secrets;

use super::evidence::Evidence;
use super::losses::{Loss, Reach, only_overwrites};
use crate::fault::Fault;
use crate::kinds::Call;

/// A key whose TTL has ended between the fault and the last request.
pub(super) struct Expired<'a> {
    pub(super) key: &'a [u8],
    /// The request that has set the TTL.
    pub(super) setter: Call<'a>,
    pub(super) end_ns: u64,
}

impl<'a> Evidence<'a> {
    /// The first request after the end of its key's TTL. With it comes the loss, unless the failure names the expiry.
    pub(super) fn use_of_expired_key(
        &self,
        failure: &ProgramFailure,
    ) -> Option<(Call<'a>, Option<Loss<'a>>)> {
        let is_paused = self.faults.iter().any(|fault| fault.is_pause());
        // A restarted program has to cope with what its first life has left, or has not.
        if !self.is_held_up() && self.faults.contains(&Fault::Killed) {
            return None;
        }
        let has_noticed =
            self.is_held_up() && failure.exception().is_some_and(|name| name.contains("Expired"));
        // For each key: the end of its TTL in ns, the call that has set it, and whether it is in `expired`.
        let mut ttls = BTreeMap::<&[u8], (u64, &Call<'a>, bool)>::new();
        let (mut reach, mut expired, mut rewritten) = (Reach::default(), Vec::new(), None);
        let mut first_use = None;
        for call in self.calls.iter().filter(|call| call.request.has_run()) {
            let mut setter = None;
            for key in call.keys() {
                let Some((end_ns, own, is_noted)) = ttls.get_mut(key) else { continue };
                if self.start_ns < *end_ns && Some(*end_ns) < call.request.ended_ns {
                    setter = setter.or(Some(*own));
                    if !std::mem::replace(is_noted, true) {
                        expired.push(Expired { key, setter: own.clone(), end_ns: *end_ns });
                    }
                }
            }
            call.keys().filter(|_| setter.is_some()).for_each(|key| reach.add(key));
            first_use = first_use.or(setter.and(Some(call)));
            rewritten = rewritten.or(setter.filter(|_| call.is_write()));
            if is_paused
                && !has_noticed
                && call.is_write()
                && rewritten
                    .is_some_and(|setter| setter.kind(&Secrets::default()) != call.kind(&Secrets::default()))
            {
                return None;
            }
            let ends_ttl =
                call.is_any(&["DEL", "UNLINK", "GETDEL", "PERSIST"]) || only_overwrites(call.command);
            if call.is_write() && ends_ttl {
                call.keys().for_each(|key| _ = ttls.remove(key));
            }
            let end_ns =
                call.ttl_ms().map(|ms| call.request.sent_ns.saturating_add(ms.saturating_mul(1_000_000)));
            ttls.extend(call.keys().filter_map(|key| Some((key, (end_ns?, call, false)))));
        }
        // A listing or a script can miss a key without naming it.
        let listing = self.calls.iter().rfind(|it| it.lists_keys() && it.has_result());
        let (last_ns, flushes) = (self.last_reply_ns(), self.flushes_ns());
        for (key, (end_ns, setter, is_noted)) in ttls {
            let is_flushed = flushes.range(setter.request.sent_ns..end_ns).next().is_some();
            if !is_noted && !is_flushed && self.start_ns < end_ns && end_ns < last_ns {
                expired.push(Expired { key, setter: setter.clone(), end_ns });
                if let Some(listing) = listing.filter(|it| Some(end_ns) < it.request.ended_ns) {
                    reach.add(key);
                    first_use = first_use.or(Some(listing));
                }
            }
        }
        let first_use = first_use.filter(|_| has_noticed || self.first_witness(&reach).is_some())?;
        Some((first_use.clone(), (!has_noticed).then_some(Loss::Expiry(reach, expired))))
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
