//! The builder of a [`Simulation`].

use rcsim_protocol::settings::{Reason, Releases, SettingError};
use rcsim_protocol::{ElectionHooks, Rule, Settings, Version};
use rcsim_scenario::{
    ClientSpec, Diagnostics, Distribution, NodeOverride, Scenario, Script, Size, Span, Wire, Zones,
};

use crate::controller::own_controller;
use crate::{Error, Platform, Simulation, layout};

/// Builds a [`Simulation`]. The defaults are three masters with a replica each, Redis' default settings and seed 1.
#[derive(Clone, Debug)]
pub struct Builder {
    scenario: Scenario,
    seed: u64,
    redis_conf: Option<String>,
    pub(crate) until: Option<Span>,
}

impl Builder {
    pub(crate) fn new() -> Builder {
        Builder { scenario: Scenario::named("simulation"), seed: 1, redis_conf: None, until: None }
    }

    /// The number of masters: `n1`, `n2` … The slots are split evenly among them.
    pub fn masters(mut self, masters: u16) -> Builder {
        self.scenario.cluster.masters = masters;
        self
    }

    /// The number of replicas of each master. They are named after the masters and assigned round-robin: `n4`
    /// replicates `n1` in a cluster of three masters.
    pub fn replicas(mut self, replicas: u16) -> Builder {
        self.scenario.cluster.replicas = replicas;
        self
    }

    /// The server version of all nodes; by default Redis 8. [`Simulation::restart_as`] changes that of one node.
    pub fn version(mut self, version: Version) -> Builder {
        self.scenario.cluster.set_version(version);
        self
    }

    /// Spreads the masters, and the nodes of each shard, over this many zones: `a`, `b` …
    pub fn zones(mut self, zones: u8) -> Builder {
        self.scenario.cluster.zones = Some(Zones::Count(zones));
        self
    }

    /// The name of the zone of each node, in the order `n1`, `n2` …
    pub fn named_zones(mut self, zones: &[&str]) -> Builder {
        self.scenario.cluster.zones =
            Some(Zones::Named(zones.iter().map(|zone| (*zone).to_owned()).collect()));
        self
    }

    /// The time that one fsync takes on each disk.
    pub fn fsync(mut self, time: Distribution) -> Builder {
        self.scenario.disk.fsync = time;
        self
    }

    /// Lets the clients of a property's cases run at least until this time. By default they stop soon after the last fault.
    pub fn until(mut self, until: impl Into<Span>) -> Builder {
        self.until = Some(until.into());
        self
    }

    /// Runs this function from time 0 on a host named `controller`, as the program that looks after the cluster. It is called
    /// again when a fault has killed it.
    ///
    /// Cases run in parallel, and experiments replay the function. So it must keep its state in its own variables, and wait only
    /// through its [`Platform`].
    pub fn controller<F: Future<Output = ()> + Send + 'static>(
        mut self,
        function: impl Fn(Platform) -> F + Send + Sync + 'static,
    ) -> Builder {
        self.scenario.set_controller(own_controller(function));
        layout::name_test(&mut self.scenario);
        self
    }

    /// A shell script that runs before each start of a node, like the key `before-start` of a scenario.
    ///
    /// # Panics
    /// If the script is invalid, or calls a program that is not simulated.
    pub fn before_start(mut self, script: &str) -> Builder {
        let script =
            Script::new(script).unwrap_or_else(|wrong| panic!("the script is invalid: {}", wrong.message));
        self.scenario.cluster.before_start = Some(script);
        self
    }

    /// Accepts a harm or a known weakness in a property's cases, like the key `accept` of a scenario: `"lost-data"`, for
    /// example.
    pub fn accept(mut self, name: &str) -> Builder {
        self.scenario.accept.push(name.to_owned());
        self
    }

    /// Gives each shard this many keys with this total size in bytes, like the key `data` of a scenario. They slow down forks,
    /// saves, loads and full syncs.
    pub fn data(mut self, bytes: u64, keys: u64) -> Builder {
        self.scenario.set_data(Size(bytes), keys);
        self
    }

    /// States that the data are too small to matter, like `"data": "none"`. Otherwise a property whose cases restart or sync a
    /// node must also hold with 2 GB in each shard.
    pub fn without_data(mut self) -> Builder {
        self.scenario.set_no_data();
        self
    }

    /// The text of a redis.conf for all nodes, such as `include_str!("redis.conf")`. A [`setting`](Self::setting) overrides
    /// it. Its passwords, users, renamed commands and addresses are left out, as in a scenario.
    pub fn redis_conf(mut self, text: &str) -> Builder {
        self.redis_conf = Some(text.to_owned());
        self
    }

    /// Gives all nodes your variant of the election.
    pub fn election(mut self, hooks: ElectionHooks) -> Builder {
        layout::set_hooks(&mut self.scenario, &hooks);
        self
    }

    /// Starts this master without slots; the others share all of them. May be called repeatedly.
    pub fn master_without_slots(mut self, master: &str) -> Builder {
        let nodes = &mut self.scenario.cluster.nodes;
        nodes.retain(|node| node.name != master);
        nodes.push(NodeOverride {
            name: master.to_owned(),
            slots: Some(Vec::new()),
            ..NodeOverride::default()
        });
        self
    }

    /// Whether the cluster is formed and stable at time 0 (the default), or all nodes start alone.
    pub fn formed(mut self, formed: bool) -> Builder {
        self.scenario.cluster.formed = formed;
        self
    }

    /// A setting of all nodes, with its name and value as in `redis.conf`. Times may have a unit, as in a scenario:
    /// `1s` for `cluster-node-timeout` is `1000`. If a name is repeated, the last value applies.
    pub fn setting(mut self, name: &str, value: &str) -> Builder {
        layout::set_setting(&mut self.scenario, name, value);
        self
    }

    /// Switches off a rule of the protocol in all nodes, which then differ from real servers. May be called
    /// repeatedly.
    pub fn without(mut self, rule: Rule) -> Builder {
        self.scenario.cluster.without.insert(rule);
        self
    }

    /// Adds a client with its workload; see [`ClientSpec::named`] for the defaults.
    pub fn client(mut self, client: ClientSpec) -> Builder {
        self.scenario.clients.push(client);
        self
    }

    /// The one-way latency between any two hosts.
    pub fn latency(mut self, latency: Distribution) -> Builder {
        self.scenario.network.latency = latency;
        self
    }

    /// Encodes and decodes every bus message with the binary codec, and panics if the message changes.
    pub fn checked_wire(mut self) -> Builder {
        self.scenario.wire = Wire::Checked;
        self
    }

    /// The seed of all random numbers.
    pub fn seed(mut self, seed: u64) -> Builder {
        self.seed = seed;
        self
    }

    /// Builds the simulation at time 0.
    ///
    /// # Errors
    /// The limits are the same as for scenario files: [`Error::Size`] if the cluster is empty or too large,
    /// [`Error::Scenario`] for other numbers out of range, such as the keys of a client. [`Error::Setting`] for a
    /// setting that a server of the version would refuse, and for `cluster-enabled no`.
    /// [`Error::UnknownNode`] if a master without slots does not exist.
    pub fn build(self) -> Result<Simulation, Error> {
        let (scenario, seed) = self.into_checked_scenario()?;
        Ok(Simulation::from_scenario(&scenario, seed))
    }

    /// The cluster as a scenario with its seed, and without faults.
    ///
    /// # Errors
    /// As [`Builder::build`].
    pub fn into_scenario(self) -> Result<Scenario, Error> {
        self.into_checked_scenario().map(|(scenario, seed)| Scenario { seed: Some(seed), ..scenario })
    }

    /// Checks the cluster, and returns it as a scenario with its seed.
    pub(crate) fn into_checked_scenario(mut self) -> Result<(Scenario, u64), Error> {
        self.scenario.until = self.until.unwrap_or(self.scenario.until);
        let cluster = &self.scenario.cluster;
        let masters = cluster.masters;
        let replicas = cluster.replicas;
        if check_size(masters, replicas).is_err() {
            return Err(Error::Size { masters, replicas });
        }
        let known: Vec<String> = (1..=masters).map(|number| format!("n{number}")).collect();
        if let Some(node) = cluster.nodes.iter().find(|node| !known.contains(&node.name)) {
            return Err(Error::UnknownNode { name: node.name.clone(), known });
        }
        check_settings(&cluster.settings, cluster.version).map_err(Error::Setting)?;
        check_numbers(&self.scenario).map_err(Error::Scenario)?;
        if let Some(text) = &self.redis_conf {
            self.scenario.cluster.settings =
                layout::settings_with_conf(&self.scenario, text).map_err(Error::Scenario)?;
        }
        Ok((self.scenario, self.seed))
    }
}

/// Checks settings as those of a scenario file.
fn check_settings(pairs: &[(String, String)], version: Version) -> Result<(), SettingError> {
    let mut settings = Settings { cluster_enabled: true, ..Settings::of(version) };
    pairs.iter().try_for_each(|(name, value)| settings.set_in(Releases::of(version), name, value))?;
    if settings.cluster_enabled {
        return Ok(());
    }
    let reason = Reason::NotSimulated("rcsim simulates only nodes of a cluster");
    Err(SettingError { name: "cluster-enabled".to_owned(), reason })
}

/// Checks the size of a cluster against the limits for scenario files.
pub(crate) fn check_size(masters: u16, replicas: u16) -> Result<(), Diagnostics> {
    let mut scenario = Scenario::named("simulation");
    (scenario.cluster.masters, scenario.cluster.replicas) = (masters, replicas);
    check_numbers(&scenario)
}

/// Checks the numbers of a scenario against the limits for scenario files, by parsing it. Other errors of the parser,
/// such as names with blanks, do not matter here.
fn check_numbers(scenario: &Scenario) -> Result<(), Diagnostics> {
    /// The diagnostics for a number out of range and for a cluster that cannot be built.
    const CODES: [&str; 2] = ["RC0105", "RC0402"];
    let read = layout::parse_own(&scenario.to_json(), "the simulation");
    match read {
        Err(wrong) if wrong.iter().any(|it| CODES.contains(&it.code.id)) => Err(wrong),
        _ => Ok(()),
    }
}
