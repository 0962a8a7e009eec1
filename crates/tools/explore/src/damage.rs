//! Damage that the verdict of a run does not show, for one run and for a sweep.

use rcsim_observe::impact::KeyCount;
use rcsim_observe::{EventKind, Summary};
use rcsim_protocol::phrases::with_commas;
use rcsim_report::answer::{TimeDown, has_degraded_links, lost_data_clause};
use rcsim_report::verdict::Membership;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::coverage::Runs;
use crate::spread::Spread;
use crate::stored::{OrDefault, StoredKeyCount};

const DOWN: &str = "the cluster was not up at the end";
const UNWRITABLE: &str = "some slots took no writes at the end";
const OPEN_SLOT: &str = "a slot was left open";
const LONE_NODE: &str = "a node was left in no cluster";
const WITHOUT_REPLICA: &str = "a master was left without a replica";

/// The damage of one run. The results of earlier releases lack the figures that are optional.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "StoredDamage")]
pub struct Damage {
    /// The number of acknowledged writes that were lost.
    pub lost_writes: u64,
    /// Whether the run cannot tell how many were lost, for example without clients.
    pub are_losses_unknown: bool,
    /// The time in which some slot was down, in ms, rounded up; `None` if it was not measured.
    pub down_ms: Option<u64>,
    /// The same for the time in which some slot took no write, which includes `down_ms`.
    pub no_writes_ms: Option<u64>,
    /// The keys that masters evicted.
    pub evicted_keys: Option<u64>,
    /// The memory of those that belong to the scenario key `data`.
    pub evicted_bytes: u64,
    /// What the data set has lost; `None` without one.
    pub lost_data: Option<KeyCount>,
    /// Whether elections in several shards competed.
    pub has_competing_elections: bool,
    /// Whether the cluster was up at the end, but some slot took no write.
    pub is_unwritable: bool,
    /// Whether a slot was migrating or importing at the end.
    pub has_open_slot: bool,
    /// Whether an outage lasted until the end, so that `down_ms` is a lower bound.
    pub stays_down: bool,
    /// Whether there is no `down_ms` because some slots were never served.
    pub never_served: bool,
    /// Whether links were slow or lossy, which `down_ms` may not show.
    pub has_degraded_links: bool,
    /// The requests that were served, and those that were not; `None` without clients.
    pub requests: Option<(u64, u64)>,
    /// The promotions of replicas, also planned ones.
    pub failovers: Option<u64>,
    /// Whether a slot was not served, or a node had `cluster_state:fail`.
    pub is_down: bool,
    /// Whether a running node knew no other node.
    pub has_lone_node: bool,
    /// Whether a master was left without a replica.
    pub lacks_replica: bool,
    /// Whether the user's programs ran, and none of them met a fault.
    pub is_untested: bool,
}

impl Damage {
    pub(crate) fn of(run: &Summary) -> Damage {
        let membership = Membership::of(run);
        let impact = &run.impact;
        let has_clients = !run.names.clients.is_empty();
        let down = TimeDown::of(run);
        let is_down = run.ending.has_served && !run.ending.is_up() || impact.is_still_down();
        Damage {
            lost_writes: run.clients.lost_acknowledged,
            are_losses_unknown: !has_clients || impact.may_hide_lost_writes(),
            down_ms: down.ns().map(|ns| ns.div_ceil(1_000_000)),
            no_writes_ms: down.ns().and(impact.without_writes_ns()).map(|ns| ns.div_ceil(1_000_000)),
            evicted_keys: Some(impact.evictions.as_ref().map_or(0, |evictions| evictions.count)),
            evicted_bytes: impact.evictions.as_ref().map_or(0, |evictions| evictions.bytes),
            lost_data: impact.has_data_set.then(|| impact.lost_data()),
            has_competing_elections: impact.competing_elections.is_some(),
            is_unwritable: impact.is_still_without_writes() && !is_down,
            has_open_slot: !impact.open_slots.is_empty(),
            stays_down: impact.is_still_down(),
            never_served: down == TimeDown::NeverServed,
            has_degraded_links: has_degraded_links(run),
            requests: has_clients.then(|| (impact.requests.served, impact.requests.not_served())),
            failovers: Some(run.coverage.get(EventKind::Promoted.name()).copied().unwrap_or(0)),
            is_down,
            has_lone_node: !membership.alone.is_empty(),
            lacks_replica: !membership.without_replica.is_empty(),
            is_untested: rcsim_report::applications::untested(run).is_some(),
        }
    }

    /// A clause for each kind of damage to the cluster itself.
    pub(crate) fn at_the_end(self) -> impl Iterator<Item = &'static str> {
        let kinds =
            [(self.is_down, DOWN), (self.has_lone_node, LONE_NODE), (self.lacks_replica, WITHOUT_REPLICA)];
        kinds.into_iter().filter_map(|(is_so, clause)| is_so.then_some(clause))
    }

    pub(crate) fn to_json(self) -> Value {
        // `merge` writes old results anew, and must not turn what their release did not measure into "no".
        let if_measured = |is_so: bool| (is_so || self.failovers.is_some()).then_some(is_so);
        let mut json = json!({
            "lost_writes": self.lost_writes,
            "down": self.is_down,
            "lone_node": self.has_lone_node,
            "without_replica": self.lacks_replica,
            "losses_unknown": self.are_losses_unknown,
            "down_ms": self.down_ms,
            "no_writes_ms": self.no_writes_ms,
            "evicted_keys": self.evicted_keys,
            "unwritable": self.no_writes_ms.map(|_| self.is_unwritable),
            "open_slot": self.evicted_keys.map(|_| self.has_open_slot),
            "stays_down": if_measured(self.stays_down),
            "never_served": if_measured(self.never_served),
            "degraded_links": if_measured(self.has_degraded_links),
            "served": self.requests.map(|(served, _)| served),
            "not_served": self.requests.map(|(_, not_served)| not_served),
            "failovers": self.failovers,
        });
        if let Some(lost) = self.lost_data {
            json["lost_data"] = key_count_to_json(lost);
        }
        if self.evicted_bytes > 0 {
            json["evicted_bytes"] = self.evicted_bytes.into();
        }
        if self.has_competing_elections {
            json["competing_elections"] = true.into();
        }
        if self.is_untested {
            json["met_no_fault"] = true.into();
        }
        json
    }
}

/// The runs of a sweep with each kind of damage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DamageTotals {
    /// The time down of each run, in ms.
    pub down_ms: Spread,
    /// The requests that each run did not serve.
    pub not_served: Spread,
    /// The requests that all runs served.
    pub served: u64,
    /// The acknowledged writes that each run lost.
    pub lost_writes: Spread,
    pub(crate) failovers: Spread,
    pub(crate) no_writes_ms: Spread,
    pub(crate) evicted_keys: Spread,
    pub(crate) evicted_bytes: u64,
    /// The keys that the data set of each run has lost.
    pub(crate) lost_keys: Spread,
    lost_bytes: u64,
    with_data_loss: Option<Runs>,
    pub(crate) competing_elections: Option<Runs>,
    /// The runs that were without writes for longer than they were down.
    pub(crate) refused_writes: Option<Runs>,
    unwritable: Option<Runs>,
    open_slot: Option<Runs>,
    pub(crate) stays_down: Option<Runs>,
    pub(crate) never_served: Option<Runs>,
    pub(crate) degraded_links: Option<Runs>,
    pub(crate) untested: Option<Runs>,
    with_loss: Option<Runs>,
    down: Option<Runs>,
    lone_node: Option<Runs>,
    without_replica: Option<Runs>,
}

impl DamageTotals {
    pub(crate) fn add(&mut self, seed: u64, damage: Damage) {
        if damage.lost_writes > 0 || !damage.are_losses_unknown {
            self.lost_writes.add(seed, damage.lost_writes);
        }
        let lost_data = damage.lost_data.unwrap_or_default();
        self.lost_bytes = self.lost_bytes.saturating_add(lost_data.bytes);
        self.evicted_bytes = self.evicted_bytes.saturating_add(damage.evicted_bytes);
        let figures = [
            (damage.lost_data.map(|lost| lost.keys), &mut self.lost_keys),
            (damage.down_ms, &mut self.down_ms),
            (damage.no_writes_ms, &mut self.no_writes_ms),
            (damage.evicted_keys, &mut self.evicted_keys),
            (damage.failovers, &mut self.failovers),
        ];
        for (value, spread) in figures {
            value.into_iter().for_each(|value| spread.add(seed, value));
        }
        if let Some((served, not_served)) = damage.requests {
            self.served = self.served.saturating_add(served);
            self.not_served.add(seed, not_served);
        }
        let kinds = [
            (damage.lost_writes > 0, &mut self.with_loss),
            (lost_data.keys > 0, &mut self.with_data_loss),
            (damage.has_competing_elections, &mut self.competing_elections),
            (damage.stays_down, &mut self.stays_down),
            (damage.never_served, &mut self.never_served),
            (damage.has_degraded_links, &mut self.degraded_links),
            (damage.no_writes_ms > damage.down_ms, &mut self.refused_writes),
            (damage.is_unwritable, &mut self.unwritable),
            (damage.has_open_slot, &mut self.open_slot),
            (damage.is_down, &mut self.down),
            (damage.has_lone_node, &mut self.lone_node),
            (damage.lacks_replica, &mut self.without_replica),
            (damage.is_untested, &mut self.untested),
        ];
        for (_, runs) in kinds.into_iter().filter(|(is_so, _)| *is_so) {
            runs.get_or_insert(Runs { count: 0, first_seed: seed }).add(seed);
        }
    }

    /// What the data sets of all runs have lost.
    pub(crate) fn lost_data(&self) -> KeyCount {
        KeyCount::new(self.lost_keys.sum(), self.lost_bytes)
    }

    /// The clauses for the verdict of the sweep.
    pub(crate) fn clauses(&self) -> Vec<String> {
        let lost = match self.lost_writes.sum() {
            1 => "1 acknowledged write was lost".to_owned(),
            count => format!("{} acknowledged writes were lost", with_commas(count)),
        };
        let lost = self.with_loss.map(|runs| format!("{lost} {}", in_seeds(runs)));
        let data = lost_data_clause(self.lost_data()).zip(self.with_data_loss);
        let data = data.map(|(clause, runs)| format!("{clause} {}", in_seeds(runs)));
        data.into_iter().chain(lost).chain(self.at_the_end()).chain(self.untested_clause()).collect()
    }

    /// For a sweep that has passed, a clause for the seeds that lost data, and one for those that ended in an outage.
    pub(crate) fn harms(&self) -> Vec<String> {
        let kinds = [
            (self.with_data_loss, "lost keys of the data set"),
            (self.with_loss, "lost acknowledged writes"),
            (self.down, "ended with the cluster down"),
            (self.unwritable, "ended with slots that take no writes"),
        ];
        let clause =
            |(runs, harm): (Option<Runs>, &str)| Some(format!("{} of them {harm}", with_commas(runs?.count)));
        kinds.into_iter().filter_map(clause).collect()
    }

    pub(crate) fn untested_clause(&self) -> Option<String> {
        self.untested.map(|runs| format!("the application met no fault {}", in_seeds(runs)))
    }

    /// A clause for each kind of damage to the cluster itself.
    pub(crate) fn at_the_end(&self) -> Vec<String> {
        let kinds = [
            (DOWN, self.down),
            (UNWRITABLE, self.unwritable),
            (OPEN_SLOT, self.open_slot),
            (LONE_NODE, self.lone_node),
            (WITHOUT_REPLICA, self.without_replica),
        ];
        kinds.into_iter().filter_map(|(damage, runs)| Some(format!("{damage} {}", in_seeds(runs?)))).collect()
    }

    pub(crate) fn to_json(&self) -> Value {
        let seen = |runs: Option<Runs>| runs.map(crate::json::seen);
        let mut json = json!({
            "lost_writes": self.lost_writes.sum(),
            "with_loss": seen(self.with_loss),
            "lost_data": (self.lost_keys.runs() > 0).then(|| key_count_to_json(self.lost_data())),
            "with_data_loss": seen(self.with_data_loss),
            "evicted_bytes": self.evicted_bytes,
            "competing_elections": seen(self.competing_elections),
            "down": seen(self.down),
            "unwritable": seen(self.unwritable),
            "open_slot": seen(self.open_slot),
            "lone_node": seen(self.lone_node),
            "without_replica": seen(self.without_replica),
            "served": self.served,
            "per_run": {
                "down_ms": self.down_ms.to_json(),
                "no_writes_ms": self.no_writes_ms.to_json(),
                "evicted_keys": self.evicted_keys.to_json(),
                "not_served": self.not_served.to_json(),
                "lost_writes": self.lost_writes.to_json(),
                "lost_data_keys": self.lost_keys.to_json(),
                "failovers": self.failovers.to_json(),
            },
        });
        if let Some(runs) = seen(self.untested) {
            json["met_no_fault"] = runs;
        }
        json
    }
}

pub(crate) fn key_count_to_json(count: KeyCount) -> Value {
    json!({ "keys": count.keys, "bytes": count.bytes })
}

/// `in 1 run (seed 7)`, or `in 12 runs (first seed: 7)`.
pub(crate) fn in_seeds(runs: Runs) -> String {
    match runs.count {
        1 => format!("in 1 run (seed {})", runs.first_seed),
        count => format!("in {} runs (first seed: {})", with_commas(count), runs.first_seed),
    }
}

/// The stored form of [`Damage`]. Results files of earlier releases lack some keys.
#[derive(Deserialize)]
struct StoredDamage {
    lost_writes: OrDefault<u64>,
    losses_unknown: Option<bool>,
    down_ms: Option<u64>,
    no_writes_ms: Option<u64>,
    evicted_keys: Option<u64>,
    evicted_bytes: OrDefault<u64>,
    lost_data: Option<StoredKeyCount>,
    served: Option<u64>,
    not_served: Option<u64>,
    failovers: Option<u64>,
    competing_elections: OrDefault<bool>,
    unwritable: OrDefault<bool>,
    open_slot: OrDefault<bool>,
    stays_down: OrDefault<bool>,
    never_served: OrDefault<bool>,
    degraded_links: OrDefault<bool>,
    down: OrDefault<bool>,
    lone_node: OrDefault<bool>,
    without_replica: OrDefault<bool>,
    met_no_fault: OrDefault<bool>,
}

impl From<StoredDamage> for Damage {
    fn from(stored: StoredDamage) -> Damage {
        Damage {
            lost_writes: stored.lost_writes.0,
            // Earlier releases do not say whether losses were measured.
            are_losses_unknown: stored.losses_unknown.unwrap_or(true),
            down_ms: stored.down_ms,
            no_writes_ms: stored.no_writes_ms,
            evicted_keys: stored.evicted_keys,
            evicted_bytes: stored.evicted_bytes.0,
            lost_data: stored.lost_data.map(KeyCount::from),
            requests: stored.served.zip(stored.not_served),
            failovers: stored.failovers,
            has_competing_elections: stored.competing_elections.0,
            is_unwritable: stored.unwritable.0,
            has_open_slot: stored.open_slot.0,
            stays_down: stored.stays_down.0,
            never_served: stored.never_served.0,
            has_degraded_links: stored.degraded_links.0,
            is_down: stored.down.0,
            has_lone_node: stored.lone_node.0,
            lacks_replica: stored.without_replica.0,
            is_untested: stored.met_no_fault.0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn losses_are_known_only_if_the_file_says_so() {
        assert!(
            crate::stored::decode::<Damage>(&json!({ "lost_writes": 0, "down": false }))
                .unwrap()
                .are_losses_unknown
        );
        let measured = Damage {
            stays_down: true,
            has_degraded_links: true,
            lost_data: Some(KeyCount::new(2, 3)),
            evicted_bytes: 4,
            has_competing_elections: true,
            ..Damage::default()
        };
        assert_eq!(crate::stored::decode::<Damage>(&measured.to_json()).unwrap(), measured);
    }

    #[test]
    fn an_old_result_gains_no_claim_when_it_is_written_again() {
        let old =
            crate::stored::decode::<Damage>(&json!({ "lost_writes": 0, "down": true })).unwrap().to_json();
        let new = Damage { failovers: Some(0), ..Damage::default() }.to_json();
        for key in ["stays_down", "never_served", "degraded_links"] {
            assert_eq!((&old[key], &new[key]), (&Value::Null, &Value::Bool(false)), "{key}");
        }
    }
}
