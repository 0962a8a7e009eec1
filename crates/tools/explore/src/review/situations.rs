//! The situations that a review tries, each as a scenario of its own.

use rcsim_scenario::{FaultTimes, MemberRole, NodeOverride, Profile, RestartPolicy, Scenario};
use serde_json::{Value, json};

use super::settings_of;

/// Shards that differ are tried one by one, up to this number.
const MOST_SHARD_KINDS: usize = 4;
/// A rollout of a larger cluster restarts only so many shards, because the others would repeat them.
const ROLLED_SHARDS: usize = 3;
const LARGEST_WHOLE_ROLLOUT: u32 = 9;
/// When the first fault comes, in s.
const START_S: u64 = 5;
/// It outlasts a failover with the default node timeout. A shorter timeout gets the same fault, so that they compare. In s.
const USUAL_ABSENCE_S: u64 = 40;
/// The clients run on for this long, so that it is certain that they are served again, in s.
const CALM_S: u64 = 15;
/// Some libraries look for a new master only once a minute, in s.
const LIBRARY_DELAY_S: u64 = 60;
/// A save, its transfer and its load together are rarely slower than this, in bytes a second.
const SLOW_SYNC: u64 = 40_000_000;

/// Whether a situation decides the exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SituationKind {
    /// Random plans of many faults, which accept every harm.
    Search,
    /// Two faults, which does not.
    Combination,
    /// One fault, which does.
    Everyday,
}

/// A scenario that a review tries.
pub struct Situation {
    /// Its name for `--print`, and that of its file.
    pub name: String,
    /// Whether it decides the verdict.
    pub kind: SituationKind,
    /// Its `name` is the title.
    pub scenario: Scenario,
}

/// A master with slots.
struct Shard {
    master: String,
    replicas: Vec<String>,
}

struct SituationList<'a> {
    cluster: &'a Scenario,
    shards: Vec<Shard>,
    /// A time that outlasts a failover, in s.
    failover_s: u64,
    /// A time that outlasts a full sync, in s.
    sync_s: u64,
    all: Vec<Result<Situation, String>>,
}

/// All situations that this cluster can get into.
///
/// # Errors
/// The cluster is invalid with one of them.
pub fn all(cluster: &Scenario) -> Result<Vec<Situation>, String> {
    let mut list = SituationList {
        cluster,
        shards: shards(cluster),
        failover_s: 2 * FaultTimes::of(cluster).timeout_ms.div_ceil(1_000) + 10,
        sync_s: 20 + cluster.data.as_ref().map_or(0, |data| data.bytes.0 / SLOW_SYNC),
        all: Vec::new(),
    };
    for index in list.different_shards() {
        list.add_for_shard(index);
    }
    list.add_for_zones();
    list.add_maintenance();
    list.all.into_iter().collect()
}

/// The cluster by itself, which must be healthy before a fault can tell anything.
///
/// # Errors
/// The cluster is invalid.
pub fn without_fault(cluster: &Scenario) -> Result<Situation, String> {
    let plain = Scenario { expect: Vec::new(), ..cluster.clone() };
    let scenario = with_keys(&plain, &json!({ "name": "no fault", "until": seconds(CALM_S) }))?;
    Ok(Situation { name: "no-fault".to_owned(), kind: SituationKind::Everyday, scenario })
}

/// The search for unknown bugs on this cluster.
///
/// # Errors
/// The search cannot take this cluster.
pub fn search(cluster: &Scenario) -> Result<Situation, String> {
    let plain = Scenario { expect: Vec::new(), ..cluster.clone() };
    let keys = json!({ "name": "faults and commands of all kinds", "nemesis": { "faults": "everything" } });
    Ok(Situation {
        name: "search".to_owned(),
        kind: SituationKind::Search,
        scenario: with_keys(&plain, &keys)?,
    })
}

fn with_keys(cluster: &Scenario, keys: &Value) -> Result<Scenario, String> {
    let keys = keys.as_object().expect("the callers write objects");
    let values = Vec::from_iter(keys.values().map(Value::to_string));
    let overrides = Vec::from_iter(keys.keys().map(String::as_str).zip(values.iter().map(String::as_str)));
    rcsim_scenario::parse_with(&cluster.to_json(), "<your cluster>", &rcsim_runner::vocabulary(), &overrides)
        .map_err(|errors| format!("this cluster cannot be tried with {}\n{errors}", keys["name"]))
}

fn shards(cluster: &Scenario) -> Vec<Shard> {
    let members = cluster.cluster.members();
    let owners =
        members.iter().filter(|it| matches!(&it.role, MemberRole::Master(slots) if !slots.is_empty()));
    let shard = |master: String| {
        let replicas = members.iter().filter(|it| it.role == MemberRole::Replica(master.clone()));
        Shard { replicas: replicas.map(|it| it.name.clone()).collect(), master }
    };
    owners.map(|it| shard(it.name.clone())).collect()
}

fn seconds(count: u64) -> String {
    format!("{count}s")
}

impl SituationList<'_> {
    /// The first shard of each kind, those with the fewest replicas first. Ports and addresses make no difference.
    fn different_shards(&self) -> Vec<usize> {
        let traits_of = |name: &String| {
            let mut node = self.cluster.cluster.node(name).cloned().unwrap_or_default();
            node.settings
                .retain(|(name, _)| !name.ends_with("port") && !name.starts_with("cluster-announce"));
            (node.settings, node.version, node.restart_policy, node.ephemeral)
        };
        let kind_of =
            |shard: &Shard| (traits_of(&shard.master), Vec::from_iter(shard.replicas.iter().map(traits_of)));
        let kinds = Vec::from_iter(self.shards.iter().map(kind_of));
        let mut firsts =
            Vec::from_iter((0..kinds.len()).filter(|index| !kinds[..*index].contains(&kinds[*index])));
        firsts.sort_by_key(|index| self.shards[*index].replicas.len());
        firsts.truncate(MOST_SHARD_KINDS);
        firsts
    }

    /// `busy_s` is the time from the first fault until the cluster should be whole again.
    fn add(&mut self, name: &str, title: String, timeline: Value, busy_s: u64) -> Option<&mut Situation> {
        let has_library = self.cluster.clients.iter().any(|it| it.profile != Profile::Plain);
        let delay_s = if has_library { LIBRARY_DELAY_S } else { 0 };
        let keys = json!({ "name": title, "timeline": timeline, "until": seconds(START_S + busy_s + delay_s + CALM_S) });
        let situation =
            |scenario| Situation { name: name.to_owned(), kind: SituationKind::Everyday, scenario };
        self.all.push_mut(with_keys(self.cluster, &keys).map(situation)).as_mut().ok()
    }

    fn add_for_shard(&mut self, index: usize) {
        let master = self.shards[index].master.clone();
        let replica = self.shards[index].replicas.first().cloned();
        let at = seconds(START_S);
        let away_s = self.failover_s.max(USUAL_ABSENCE_S);
        let away = seconds(away_s);
        let recovery_s = away_s + self.sync_s;

        let timeline = json!([{ "at": at, "crash": master }]);
        if let Some(situation) = self.add(
            &format!("{master}-dies"),
            format!("master {master} dies for good"),
            timeline,
            self.failover_s,
        ) {
            let own = situation.scenario.cluster.nodes.iter_mut().filter(|it| it.name == master);
            own.for_each(|it| {
                *it = NodeOverride { restart_policy: RestartPolicy::No, most_restarts: None, ..it.clone() }
            });
        }

        let timeline = json!([{ "at": at, "crash": master, "for": "1s" }]);
        self.add(
            &format!("{master}-restarts"),
            format!("master {master} is killed, and restarts at once"),
            timeline,
            recovery_s,
        );

        let timeline = json!([{ "at": at, "power-off": master, "for": away }]);
        self.add(
            &format!("{master}-loses-power"),
            format!("master {master} loses power for {away}"),
            timeline,
            recovery_s,
        );

        let timeline = json!([{ "at": at, "pause": master, "for": "3s" }]);
        self.add(
            &format!("{master}-stalls"),
            format!("master {master} stalls for 3s"),
            timeline,
            self.sync_s,
        );

        let client = self.cluster.clients.first().map(|it| it.name.clone());
        let side = Vec::from_iter([master.clone()].into_iter().chain(client));
        let timeline = json!([{ "at": at, "partition": [side, ["*"]], "for": away }]);
        self.add(
            &format!("{master}-is-cut-off"),
            format!("master {master} is cut off with a client for {away}"),
            timeline,
            recovery_s,
        );

        if let Some(replica) = replica {
            let timeline = json!([{ "at": at, "crash": replica, "for": "60s" }]);
            self.add(
                &format!("{replica}-syncs"),
                format!("replica {replica} returns after 60s, and syncs"),
                timeline,
                60 + self.sync_s,
            );
        }
    }

    fn add_for_zones(&mut self) {
        let zones = self.cluster.cluster.nodes_by_zone();
        for (zone, nodes) in &zones {
            let target = format!("zone:{zone}");
            let timeline = json!([{ "at": seconds(START_S), "power-off": target }]);
            // Several replicas compete for the same votes, and a lost election is repeated after four node timeouts.
            self.add(
                &format!("zone-{zone}"),
                format!("zone {zone} is lost for good"),
                timeline,
                3 * self.failover_s,
            );

            // Only a failover into this zone makes its loss worse.
            let moves_in = |it: &&Shard| {
                !nodes.contains(&it.master) && it.replicas.iter().any(|replica| nodes.contains(replica))
            };
            let Some(master) = self.shards.iter().find(moves_in).map(|it| it.master.clone()) else {
                continue;
            };
            let later_s = self.failover_s + self.sync_s;
            let timeline = json!([
                { "at": seconds(START_S), "crash": master, "for": seconds(self.failover_s) },
                { "at": seconds(START_S + later_s), "power-off": target },
            ]);
            let title = format!("zone {zone} is lost after a failover of {master}");
            if let Some(situation) =
                self.add(&format!("zone-{zone}-later"), title, timeline, later_s + 3 * self.failover_s)
            {
                situation.kind = SituationKind::Combination;
            }
        }
    }

    fn add_maintenance(&mut self) {
        let at = seconds(START_S);
        let is_whole = self.cluster.cluster.size() <= LARGEST_WHOLE_ROLLOUT;
        let rolled = self.shards.iter().take(if is_whole { usize::MAX } else { ROLLED_SHARDS });
        let nodes = Vec::from_iter(rolled.flat_map(|it| it.replicas.iter().chain([&it.master])).cloned());
        let title = format!(
            "{} nodes restart carefully, one by one",
            if is_whole { "all".to_owned() } else { nodes.len().to_string() }
        );
        let can_hand_over = self.shards.iter().all(|it| !it.replicas.is_empty());
        let order = if can_hand_over { "failover-first" } else { "replicas-first" };
        let timeline = json!([{ "at": at, "rollout": nodes, "order": order, "ready": "synced" }]);
        self.add("rollout", title, timeline, self.sync_s);

        let timeline = json!([{ "at": at, "stop": "all", "for": "10s" }]);
        self.add(
            "restart",
            "all nodes are stopped and started together".to_owned(),
            timeline,
            self.failover_s + 2 * self.sync_s,
        );

        let [source, target, ..] = &self.shards[..] else { return };
        let source = &source.master;
        let target = &target.master;
        let cluster = &self.cluster.cluster;
        let own = cluster.node(source).into_iter().flat_map(|node| node.settings.clone());
        let all = Vec::from_iter(cluster.settings.iter().cloned().chain(own));
        let password = all.iter().rfind(|it| it.0 == "requirepass").filter(|it| !it.1.is_empty());
        let login =
            password.map_or(String::new(), |it| format!("-a {} ", rcsim_report::shell::quoted(&it.1)));
        let address = format!("{source}:{}", settings_of(&all).port);
        let reshard = format!(
            "{login}--cluster reshard {address} --cluster-from {{id-of:{source}}} --cluster-to {{id-of:{target}}} --cluster-slots 1 --cluster-yes"
        );
        let timeline = json!([
            { "at": at, "cli": reshard, "as": "resharder" },
            { "when": { "event": "slot-opened", "node": source }, "id": "interruption", "crash": "resharder" },
            { "when": { "since": ["interruption"] }, "after": "10s", "cli": format!("{login}--cluster fix {address}"), "as": "fixer" },
        ]);
        self.add("reshard", "a reshard is interrupted, and fixed after 10s".to_owned(), timeline, 10);
    }
}
