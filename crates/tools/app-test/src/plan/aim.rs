//! Decides whether a fault fits a request, and how strong it has to be there.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_node::may_fail_on_full_memory;
use rcsim_observe::Application;
use rcsim_observe::summary::NodeSummary;
use rcsim_protocol::{SharedSort, key_slot};
use rcsim_scenario::Span;

use super::limits::{LONGEST_PAUSE, Limits, is_on_replica};
use super::{AimedFault, has_replica, masters, outage, settings_of};
use crate::fault::{Dose, Fault};
use crate::kinds::{Call, Variant};

/// How long a replica loads its snapshot, in µs.
const LOADING_US: u64 = 2_000_000;
/// A rollout takes about half of this for each node, in ms.
const ROLLOUT_STEP_MS: u64 = 500;

/// What decides whether a fault fits a request of one application.
pub(super) struct Surroundings<'a> {
    limits: &'a Limits<'a>,
    outage: Span,
    can_kill: bool,
    /// The number of its first request that belongs to a kind.
    first_request: Option<u64>,
    /// The TTLs that a pause can outlast: the number of the request that has set each, and its end in ns.
    ttls: Vec<(u64, u64)>,
    /// Their ends by key and request.
    ends_of_keys: BTreeMap<(&'a [u8], u64), u64>,
}

impl<'a> Surroundings<'a> {
    pub(super) fn new(
        limits: &'a Limits<'a>,
        application: &Application,
        kinds: &'a [Variant<'a>],
    ) -> Surroundings<'a> {
        let mut surroundings = Surroundings {
            limits,
            outage: outage(limits.base),
            can_kill: limits.abilities.killable.contains(&application.name),
            first_request: kinds.first().map(|it| it.calls[0].request.number),
            ttls: Vec::new(),
            ends_of_keys: BTreeMap::new(),
        };
        if limits.can_pause() {
            kinds.iter().flat_map(|it| &it.calls).for_each(|call| surroundings.add_ttls(call));
            surroundings.ttls.shared_sort();
        }
        surroundings
    }

    /// The fault at the first request of a kind that it fits, and for the common faults also at the last.
    pub(super) fn aim(&self, fault: Fault, kind: usize, calls: &[Call<'_>]) -> Vec<AimedFault> {
        if self.limits.obstacle(fault).is_some() {
            return Vec::new();
        }
        let mut fitting = calls.iter().filter_map(|call| {
            let dose = self.dose(fault, call)?;
            Some(AimedFault { fault, kind, request: call.request.number, is_first: true, dose })
        });
        let mut aimed = Vec::from_iter(fitting.next());
        // The rarer faults find the same at either end.
        if fault <= Fault::Failover {
            aimed.extend(fitting.next_back().map(|last| AimedFault { is_first: false, ..last }));
        }
        aimed
    }

    fn add_ttls(&mut self, call: &Call<'a>) {
        let request = call.request;
        self.ttls.extend(short_ttl_ns(call).map(|ns| (request.number, request.sent_ns + ns)));
        for (key, ns) in short_ttls_ns(call) {
            self.ends_of_keys.insert((key, request.number), request.sent_ns + ns);
        }
    }

    /// `None` if the fault does not fit the request.
    fn dose(&self, fault: Fault, call: &Call<'_>) -> Option<Dose> {
        let node = self.limits.calm.nodes.get(call.request.node?.index())?;
        if !self.fits(fault, call, node) {
            return None;
        }
        let length = match fault {
            Fault::MemoryFull => {
                let maxmemory = settings_of(self.limits.base, &node.name, &["maxmemory"]).maxmemory;
                return Some(Dose { maxmemory, ..Dose::default() });
            }
            Fault::ReplicaLoading => return self.loading(call, node),
            Fault::Killed => Span::from_secs(call.request.sent_ns / 1_000_000_000),
            Fault::PausedAfter => outlasting(short_ttl_ns(call)?),
            Fault::PausedBefore => outlasting(self.rest_of_ttl_ns(call)?),
            Fault::NewAddresses => Span::from_millis(ROLLOUT_STEP_MS * self.limits.calm.nodes.len() as u64),
            _ if fault.is_outage() => self.outage,
            _ => Span::ZERO,
        };
        Some(Dose { length, ..Dose::default() })
    }

    fn fits(&self, fault: Fault, call: &Call<'_>, node: &NodeSummary) -> bool {
        let calm = self.limits.calm;
        let has_replica = has_replica(node, calm);
        let masters = masters(calm).count();
        match fault {
            Fault::ReplyLost => call.is_write() || call.is_publication(),
            Fault::WriteLost => call.is_write() && has_replica,
            Fault::ReplicaLags => call.is_write() && has_replica && self.limits.uses_replicas,
            Fault::Killed => call.is_write() && self.can_kill,
            Fault::Reset | Fault::Freeze => true,
            Fault::SubscriberReset => call.is_subscription(),
            Fault::MessageMissed => {
                call.commands().any(|it| it.is_any(&["PUBLISH", "SPUBLISH"]))
                    && self.limits.first_subscription_ns.is_some_and(|ns| ns < call.request.sent_ns)
            }
            Fault::MemoryFull => call.is_write() && call.commands().any(may_fail_on_full_memory),
            Fault::ReplicaLoading => is_on_replica(call, calm) && !call.is_subscription(),
            Fault::SlotHalfMoved | Fault::SlotMoved => masters > 1 && call.keys().next().is_some(),
            Fault::Failover => has_replica || node.master.is_some(),
            Fault::BriefCrash => has_replica && masters > 2,
            Fault::Restart => self.limits.is_standalone(),
            Fault::Crash if self.limits.is_standalone() => true,
            Fault::Crash | Fault::CrashForGood | Fault::Silence => {
                has_replica && masters > 2 || node.master.is_some()
            }
            // What a client does with addresses is the same at every request.
            Fault::NewAddresses => Some(call.request.number) == self.first_request,
            Fault::PausedAfter => self.limits.can_pause(),
            Fault::PausedBefore => call.is_write(),
        }
    }

    /// The latest TTL may be that of a lock which guards the write, but its own key may have a longer one.
    fn rest_of_ttl_ns(&self, call: &Call<'_>) -> Option<u64> {
        let request = call.request;
        let earlier = &self.ttls[..self.ttls.partition_point(|(number, _)| *number < request.number)];
        let (_, latest_ns) = *earlier.last()?;
        let own = call
            .keys()
            .filter_map(|key| self.ends_of_keys.range((key, 0)..(key, request.number)).next_back());
        own.fold(latest_ns, |ns, (_, end_ns)| ns.max(*end_ns)).checked_sub(request.sent_ns)
    }

    /// `None` if the replica has no key yet, so that it would load its snapshot in no time.
    fn loading(&self, call: &Call<'_>, replica: &NodeSummary) -> Option<Dose> {
        let calm = self.limits.calm;
        let master = calm.nodes.iter().find(|it| Some(&it.name) == replica.master.as_ref())?;
        let is_in_shard = |key: &[u8]| master.slots.contains(key_slot(key));
        let applications = &calm.applications;
        let now_ns = call.request.sent_ns;
        let flushes = applications.iter().flat_map(|it| it.requests.all()).filter(|it| {
            it.sent_ns < now_ns && it.command().is_some_and(|it| it.is_any(&["FLUSHALL", "FLUSHDB"]))
        });
        let lifetime = flushes.map(|it| it.sent_ns).max().unwrap_or(0)..now_ns;
        let mut keys = BTreeSet::new();
        for change in applications.iter().filter_map(|it| it.requests.changes().all()).flatten() {
            if lifetime.contains(&change.at_ns) && is_in_shard(&change.key) {
                match change.after {
                    Some(_) => keys.insert(&change.key),
                    None => keys.remove(&change.key),
                };
            }
        }
        let key_load_us = LOADING_US.checked_div(keys.len() as u64)?;
        let spare_key =
            (0..).map(|number| format!("rcsim:{number}")).find(|key| is_in_shard(key.as_bytes()))?;
        Some(Dose { key_load_us, spare_key, ..Dose::default() })
    }
}

/// A pause that is certain to be longer than this.
fn outlasting(ns: u64) -> Span {
    Span::from_millis((ns + ns / 10) / 1_000_000 + 100)
}

/// The longest of its TTLs that a pause can outlast.
fn short_ttl_ns(call: &Call<'_>) -> Option<u64> {
    short_ttls_ns(call).map(|(_, ns)| ns).max()
}

fn short_ttls_ns<'a>(call: &Call<'a>) -> impl Iterator<Item = (&'a [u8], u64)> + use<'a> {
    let short = call.ttls_ms().into_iter().filter(|(_, ms)| *ms <= LONGEST_PAUSE.as_millis());
    short.map(|(key, ms)| (key, ms * 1_000_000))
}
