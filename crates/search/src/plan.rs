//! Decides which fault is tried at which request, and in which order.

mod early_ends;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_observe::summary::NodeSummary;
use rcsim_observe::{Application, Summary};
use rcsim_protocol::key_hash::mix;
use rcsim_protocol::phrases::with_commas;
use rcsim_protocol::{Settings, SharedSort};
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{RequestMoment, RunEnd, Scenario, Span, Vocabulary};
use serde_json::{Value, json};

use crate::fault::Fault;
use crate::kinds::{self, Call, Kind};
use crate::suite::Suite;

/// No application is paused for longer. A longer TTL is that of a cache, and not of a lock.
const LONGEST_PAUSE: Span = Span::from_secs(600);
/// What a run gets beyond its faults and its length without them, before `until` heals all.
const MARGIN: Span = Span::from_secs(30);
const MOST_PAIRS: usize = 20;

/// What the caller can do to the applications.
#[derive(Clone, Debug, Default)]
pub struct Abilities {
    /// The hosts that may be killed and restarted.
    pub killable: Vec<String>,
    /// Whether applications can be paused.
    pub can_pause: bool,
    /// What the caller leaves out, and why.
    pub not_tried: Vec<String>,
}

/// The runs of a search, each of which is an *injection*: one or two faults, each at a request.
#[derive(Clone, Debug)]
pub struct Search {
    base: Scenario,
    /// Whether the other masters are a majority if one dies.
    can_elect: bool,
    can_pause: bool,
    /// As they were in the run without faults.
    applications: Vec<Application>,
    /// Each with the index of its application.
    kinds: Vec<(usize, Kind)>,
    injections: Vec<Vec<AimedFault>>,
    outline: Outline,
    /// With the number of its results that each injection needs; `None` stands for the whole command.
    suite: Option<(Arc<Suite>, Vec<Option<usize>>)>,
}

/// What a report needs to know of a search.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outline {
    pub(crate) requests: u64,
    /// The label of each.
    pub(crate) kinds: Vec<String>,
    /// The faults of each, with the indexes of their kinds.
    pub(crate) injections: Vec<Vec<(Fault, usize)>>,
    pub(crate) not_tried: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct AimedFault {
    fault: Fault,
    kind: usize,
    /// Its number in the run without faults.
    request: u64,
    is_first: bool,
    /// That of an outage or a pause, or of the work that a restarted application does again.
    length: Span,
}

/// What decides whether a fault fits a request.
struct Surroundings<'a> {
    calm: &'a Summary,
    outage: Span,
    uses_replicas: bool,
    can_kill: bool,
    /// The TTLs that a pause can outlast: the number of the request that has set each, and its end in ns.
    ttls: Vec<(u64, u64)>,
    /// Their ends by key and request.
    ends_of_keys: BTreeMap<(&'a [u8], u64), u64>,
}

impl Search {
    /// `calm` is the run of `base`, which has no faults. `None` if no application has sent a request in it.
    pub fn plan(base: &Scenario, calm: &Summary, abilities: &Abilities) -> Option<Search> {
        let applications = calm.judgement().applications();
        let groups = Vec::from_iter(applications.iter().map(|it| kinds::group(it, &Secrets::of(calm))));
        let calls = || groups.iter().flatten().flat_map(|(_, calls)| calls);
        let last_ns = calls().map(|call| call.request.sent_ns).max()?;
        let uses_replicas = calls().any(|call| call.is_any(&["WAIT"]) || !is_on_master(call, calm));
        let mut outline = Outline { requests: calls().count() as u64, ..Outline::default() };
        let (mut kinds, mut singles, outage) = (Vec::new(), Vec::new(), outage(base));
        for (index, (application, group)) in applications.iter().zip(&groups).enumerate() {
            let own = group.iter().flat_map(|(_, calls)| calls).filter(|_| abilities.can_pause);
            let mut ttls = Vec::from_iter(
                own.clone()
                    .filter_map(|it| Some((it.request.number, it.request.sent_ns + short_ttl_ns(it)?))),
            );
            ttls.shared_sort();
            let can_kill = abilities.killable.contains(&application.name);
            let ends_of_keys = BTreeMap::from_iter(own.flat_map(|it| {
                short_ttls_ns(it).map(|(key, ns)| ((key, it.request.number), it.request.sent_ns + ns))
            }));
            let surroundings = Surroundings { calm, outage, uses_replicas, can_kill, ttls, ends_of_keys };
            for (kind, calls) in group {
                singles.extend(
                    Fault::ALL.into_iter().flat_map(|fault| surroundings.aim(fault, kinds.len(), calls)),
                );
                let host =
                    if applications.len() > 1 { format!("{}: ", application.name) } else { String::new() };
                outline.kinds.push(host + &kind.label());
                kinds.push((index, kind.clone()));
            }
        }
        singles
            .shared_sort_by_key(|it: &AimedFault| (it.fault > Fault::Crash, !it.is_first, it.fault, it.kind));
        let pairs = pairs(&singles, kinds.len().min(MOST_PAIRS), calm.seed);
        let injections = Vec::from_iter(singles.into_iter().map(|it| vec![it]).chain(pairs));
        outline
            .injections
            .extend(injections.iter().map(|all| Vec::from_iter(all.iter().map(|it| (it.fault, it.kind)))));
        let mut ttls_ms = calls().flat_map(|it| it.ttls_ms().into_values());
        let has_long_ttl = abilities.can_pause && ttls_ms.any(|ms| ms > LONGEST_PAUSE.as_millis());
        outline.not_tried = [abilities.not_tried.clone(), not_tried(calm, has_long_ttl)].concat();
        let end_ns = calm.programs.iter().filter_map(|it| Some(it.ended?.at_ns)).fold(last_ns, u64::max);
        let until = Span::from_secs(end_ns.div_ceil(1_000_000_000)).saturating_add(MARGIN).max(base.until);
        let base = Scenario { until, seed: Some(calm.seed), ..base.clone() };
        let (applications, can_elect) = (applications.to_vec(), masters(calm).count() > 2);
        let can_pause = abilities.can_pause;
        Some(Search { base, can_elect, can_pause, applications, kinds, injections, outline, suite: None })
    }

    /// What a report needs to know of it.
    pub fn outline(&self) -> &Outline {
        &self.outline
    }

    /// The scenario of an injection, with the seed of the run without faults.
    pub fn scenario(&self, index: usize) -> Scenario {
        let mut scenario = Scenario { name: self.outline.describe(index), ..self.base.clone() };
        for (position, aimed) in self.injections[index].iter().enumerate() {
            for mut entry in aimed.fault.actions(aimed.length) {
                entry["when"] = self.trigger(aimed, aimed.fault.moment(), aimed.fault == Fault::WriteLost);
                entry["must-fire"] = (position == 0).into();
                append_entry(&mut scenario, aimed.fault.word(), entry)
                    .expect("the entries of a search are valid");
            }
            scenario.until = scenario.until.saturating_add(aimed.length);
        }
        if scenario.expect.is_empty() {
            scenario.set_end(RunEnd::Timeline);
        }
        scenario
    }

    /// The scenario of the run without faults, and its applications.
    pub(crate) fn without_faults(&self) -> (&Scenario, &[Application]) {
        (&self.base, &self.applications)
    }

    pub(crate) const fn can_pause(&self) -> bool {
        self.can_pause
    }

    /// The scenario of an injection whose fault can lose writes, changed so that it does not.
    pub(crate) fn keeping_writes(&self, index: usize) -> Option<Scenario> {
        let [aimed] = &self.injections[index][..] else { return None };
        let name = self.outline.describe_keeping_writes(index);
        let mut scenario = Scenario { name, timeline: self.base.timeline.clone(), ..self.scenario(index) };
        let senders = match &self.applications[..] {
            [_] => json!("host-of:it"),
            all => {
                all.iter().for_each(|it| scenario.add_host(&it.name));
                all.iter().map(|it| it.name.clone()).collect()
            }
        };
        let entries = aimed.fault.actions_keeping_writes(aimed.length, &senders, self.can_elect)?;
        for (moment, mut entry) in entries {
            entry["when"] = self.trigger(aimed, moment, false);
            append_entry(&mut scenario, aimed.fault.word(), entry)?;
        }
        Some(scenario)
    }

    fn trigger(&self, aimed: &AimedFault, moment: RequestMoment, counts_only_writes: bool) -> Value {
        let (application, kind) = &self.kinds[aimed.kind];
        let Application { name, requests, .. } = &self.applications[*application];
        let mut when = kind.trigger(requests, aimed.request, moment, counts_only_writes);
        if self.applications.len() > 1 {
            when["host"] = name.clone().into();
        }
        when
    }
}

/// Adds an entry whose ID begins with `word`; `None` if it is invalid.
pub(crate) fn append_entry(scenario: &mut Scenario, word: &str, mut entry: Value) -> Option<()> {
    entry["id"] = format!("{word}-{}", scenario.timeline.len()).into();
    // These entries name no node, so any cluster can read them.
    let mut any = Scenario::named("any");
    scenario.hosts().iter().for_each(|host| any.add_host(host));
    let added = any.addition_at(Span::ZERO, entry, &Vocabulary::default()).ok()?;
    scenario.timeline.extend(added.entries);
    Some(())
}

impl Surroundings<'_> {
    /// The fault at the first and at the last request of a kind that it fits.
    fn aim(&self, fault: Fault, kind: usize, calls: &[Call<'_>]) -> Vec<AimedFault> {
        let mut fitting =
            calls.iter().filter_map(|call| Some((call.request.number, self.length(fault, call)?)));
        // The rarer faults find the same at either end.
        let ends =
            [(fitting.next(), true), (fitting.next_back().filter(|_| fault <= Fault::Failover), false)];
        let aimed = |(end, is_first): (Option<_>, _)| {
            end.map(|(request, length)| AimedFault { fault, kind, request, is_first, length })
        };
        ends.into_iter().filter_map(aimed).collect()
    }

    /// `None` if the fault does not fit the request.
    fn length(&self, fault: Fault, call: &Call<'_>) -> Option<Span> {
        let (nodes, request) = (&self.calm.nodes, call.request);
        let node = nodes.get(request.node?.index())?;
        let has_replica = nodes.iter().any(|it| it.master.as_ref() == Some(&node.name));
        let masters = masters(self.calm).count();
        let past = |ns: u64| Span::from_millis((ns + ns / 10) / 1_000_000 + 100);
        let fits = match fault {
            Fault::ReplyLost => call.is_write() || call.is_any(&["PUBLISH", "SPUBLISH"]),
            Fault::WriteLost => call.is_write() && has_replica,
            Fault::ReplicaLags => call.is_write() && has_replica && self.uses_replicas,
            Fault::Killed => {
                return (call.is_write() && self.can_kill)
                    .then(|| Span::from_secs(request.sent_ns / 1_000_000_000));
            }
            Fault::Reset | Fault::Freeze => true,
            Fault::SubscriberReset => call.is_subscription(),
            Fault::SlotHalfMoved | Fault::SlotMoved => masters > 1 && call.keys().next().is_some(),
            Fault::Failover => has_replica || node.master.is_some(),
            Fault::BriefCrash => has_replica && masters > 2,
            Fault::Crash | Fault::CrashForGood => has_replica && masters > 2 || node.master.is_some(),
            Fault::PausedAfter => return short_ttl_ns(call).filter(|_| !self.ttls.is_empty()).map(past),
            Fault::PausedBefore => {
                let earlier = &self.ttls[..self.ttls.partition_point(|(number, _)| *number < request.number)];
                // The latest TTL may be that of a lock which guards the write, but its own key may have a longer one.
                let latest_ns = earlier.last().filter(|_| call.is_write())?.1;
                let own = call
                    .keys()
                    .filter_map(|key| self.ends_of_keys.range((key, 0)..(key, request.number)).next_back());
                return own
                    .fold(latest_ns, |ns, (_, end_ns)| ns.max(*end_ns))
                    .checked_sub(request.sent_ns)
                    .map(past);
            }
        };
        fits.then_some(if fault.is_outage() { self.outage } else { Span::ZERO })
    }
}

impl Outline {
    /// The number of injections.
    pub fn injection_count(&self) -> usize {
        self.injections.len()
    }

    /// The faults of an injection as a sentence.
    pub fn describe(&self, index: usize) -> String {
        let clauses = self.injections[index]
            .iter()
            .map(|(fault, kind)| format!("{} {}", fault.clause(), self.kinds[*kind]));
        Vec::from_iter(clauses).join(", and ")
    }

    /// The same for its control run, in which no write is lost.
    pub(crate) fn describe_keeping_writes(&self, index: usize) -> String {
        format!("a failover at {} loses no write", self.kinds[self.injections[index][0].1])
    }

    /// As a results file has it.
    pub fn to_json(&self) -> Value {
        let faults = |all: &Vec<(Fault, usize)>| {
            Value::from_iter(all.iter().map(|(fault, kind)| json!([fault.word(), kind])))
        };
        let injections = Value::from_iter(self.injections.iter().map(faults));
        json!({ "requests": self.requests, "kinds": self.kinds, "injections": injections, "not_tried": self.not_tried })
    }

    /// `None` if it is invalid.
    pub fn from_json(json: &Value) -> Option<Outline> {
        let kinds = crate::result::texts(&json["kinds"])?;
        let aimed = |pair: &Value| {
            let kind = usize::try_from(pair[1].as_u64()?).ok().filter(|kind| *kind < kinds.len())?;
            Some((Fault::ALL.into_iter().find(|fault| pair[0] == fault.word())?, kind))
        };
        let injection =
            |all: &Value| all.as_array().filter(|all| !all.is_empty())?.iter().map(aimed).collect();
        let injections = json["injections"].as_array()?.iter().map(injection).collect::<Option<_>>()?;
        Some(Outline {
            requests: json["requests"].as_u64()?,
            kinds,
            injections,
            not_tried: crate::result::texts(&json["not_tried"])?,
        })
    }
}

/// Random pairs of a lost reply or a reset with another brief fault, so that no shard loses two nodes.
fn pairs(singles: &[AimedFault], count: usize, seed: u64) -> Vec<Vec<AimedFault>> {
    let among = |faults: &[Fault]| Vec::from_iter(singles.iter().filter(|it| faults.contains(&it.fault)));
    let of_connections = among(&[Fault::ReplyLost, Fault::Reset]);
    let of_cluster = among(&[Fault::BriefCrash, Fault::Failover, Fault::SlotHalfMoved, Fault::ReplicaLags]);
    let draw = |round: u64, length: usize| {
        Some(mix(mix(seed).wrapping_add(round)).checked_rem(length as u64)? as usize)
    };
    let drawn = (0..count as u64)
        .filter_map(|round| draw(2 * round, of_cluster.len()).zip(draw(2 * round + 1, of_connections.len())));
    let pair = |(one, other): (usize, usize)| {
        let mut pair = vec![*of_cluster[one], *of_connections[other]];
        pair.shared_sort_by_key(|it| it.request);
        pair
    };
    BTreeSet::from_iter(drawn).into_iter().map(pair).collect()
}

fn masters(calm: &Summary) -> impl Iterator<Item = &NodeSummary> {
    calm.nodes.iter().filter(|it| it.master.is_none() && !it.slots.is_empty())
}

fn not_tried(calm: &Summary, has_long_ttl: bool) -> Vec<String> {
    let lacks_replica =
        masters(calm).any(|master| calm.nodes.iter().all(|it| it.master.as_ref() != Some(&master.name)));
    let forgotten: u64 = calm.judgement().applications().iter().map(|it| it.requests.forgotten()).sum();
    let left_out = Vec::from_iter(kinds::left_out(calm.judgement().applications()));
    let all = [
        (
            lacks_replica || masters(calm).count() < 3,
            "the death of a master that no replica can replace".to_owned(),
        ),
        (!left_out.is_empty(), format!("faults at {}", left_out.join(", "))),
        (has_long_ttl, format!("pauses past a TTL of over {LONGEST_PAUSE}")),
        (
            forgotten > 0,
            format!("the kinds that occur only among the first {} requests", with_commas(forgotten)),
        ),
        (true, "handshakes, lasting silence, partitions, power loss, wrong clocks".to_owned()),
    ];
    all.into_iter().filter(|(applies, _)| *applies).map(|(_, what)| what).collect()
}

/// Long enough for a failover, so that no master comes back empty.
pub(crate) fn outage(scenario: &Scenario) -> Span {
    Span::from_millis(2 * node_timeout_ms(scenario) + 4_000)
}

/// The longest `cluster-node-timeout` of any node.
pub fn node_timeout_ms(scenario: &Scenario) -> u64 {
    let of_node = |name: &String| {
        let (cluster, mut settings) = (&scenario.cluster, Settings::default());
        let own = cluster.node(name).into_iter().flat_map(|node| &node.settings);
        for (name, value) in
            cluster.settings.iter().chain(own).filter(|(name, _)| name == "cluster-node-timeout")
        {
            settings.set(name, value).expect("the scenario was checked");
        }
        u32::try_from(settings.cluster_node_timeout).unwrap_or(u32::MAX)
    };
    scenario.node_names().iter().map(of_node).max().unwrap_or(0).into()
}

/// The longest of its TTLs that a pause can outlast.
fn short_ttl_ns(call: &Call<'_>) -> Option<u64> {
    short_ttls_ns(call).map(|(_, ns)| ns).max()
}

fn short_ttls_ns<'a>(call: &Call<'a>) -> impl Iterator<Item = (&'a [u8], u64)> {
    let short = call.ttls_ms().into_iter().filter(|(_, ms)| *ms <= LONGEST_PAUSE.as_millis());
    short.map(|(key, ms)| (key, ms * 1_000_000))
}

fn is_on_master(call: &Call<'_>, calm: &Summary) -> bool {
    let node = call.request.node.and_then(|node| calm.nodes.get(node.index()));
    call.keys().next().is_none() || node.is_none_or(|node| node.master.is_none())
}
