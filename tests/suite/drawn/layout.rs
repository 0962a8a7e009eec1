//! The nodes of a drawn scenario, and the keys that must fit them.

use serde_json::{Value, json};

use super::generator::{DEFINITIONS, Random};
use super::settings::PASSWORD;

const SLOTS: usize = 16_384;

/// The nodes by their first role.
pub(super) struct Layout {
    pub(super) masters: Vec<String>,
    pub(super) replicas: Vec<String>,
    pub(super) extra: Vec<String>,
}

/// The names of all server versions.
pub(super) fn versions() -> Vec<&'static str> {
    words("cluster", "version")
}

/// The words that the schema allows for a key.
pub(super) fn words(definition: &str, key: &str) -> Vec<&'static str> {
    let words = DEFINITIONS[definition]["properties"][key]["oneOf"].as_array().expect("the key takes a word");
    words.iter().filter_map(|word| word["const"].as_str()).collect()
}

impl Layout {
    pub(super) fn draw(random: &mut Random) -> Layout {
        let masters = random.pick(&[1, 2, 3, 3, 3, 3, 3, 3, 4, 5]);
        let replicas = masters * random.pick(if masters > 3 { &[0, 1, 1][..] } else { &[0, 1, 1, 1, 1, 2] });
        let prefix = if random.percent(5) { "redis-" } else { "n" };
        Layout {
            masters: (1..=masters).map(|number| format!("{prefix}{number}")).collect(),
            replicas: (1..=replicas).map(|number| format!("{prefix}{}", masters + number)).collect(),
            extra: (1..=random.pick(&[0, 0, 0, 1, 1, 2])).map(|number| format!("e{number}")).collect(),
        }
    }

    fn members(&self) -> Vec<String> {
        [&self.masters[..], &self.replicas].concat()
    }

    /// The first slot of a master's even share, give or take the rounding.
    pub(super) fn first_slot(&self, master: usize) -> usize {
        master * SLOTS / self.masters.len()
    }

    pub(super) fn node(&self, random: &mut Random) -> String {
        random.pick(&[self.members(), self.extra.clone()].concat())
    }

    pub(super) fn target(&self, random: &mut Random) -> String {
        if random.percent(75) {
            return self.node(random);
        }
        let word = random.pick(&[
            "master-of:{user42}",
            "master-of:0",
            "master-of:@",
            "replica-of:@",
            "replicas-of:@",
            "one",
            "one-of:masters",
            "expendable:one",
            "minority",
            "majority",
            "masters",
            "replicas",
            "all",
        ]);
        word.replace('@', &self.node(random))
    }

    pub(super) fn partition(&self, random: &mut Random) -> Value {
        let group: Vec<String> = (0..random.between(1, 3)).map(|_| self.target(random)).collect();
        json!([group, if random.percent(75) { "*".to_owned() } else { self.node(random) }])
    }

    /// Adds the keys that depend on the nodes or on each other.
    pub(super) fn complete(&self, scenario: &mut Value, random: &mut Random) {
        let node_timeout_s = random.pick(&[1, 1, 1, 2, 2, 3, 5]);
        let settled_s = 35 + 5 * node_timeout_s + 4 * self.members().len();
        scenario["until"] = json!(format!("{}s", if random.percent(25) { 16 } else { settled_s }));
        let cluster = &mut scenario["cluster"];
        cluster["masters"] = json!(self.masters.len());
        cluster["replicas"] = json!(self.replicas.len() / self.masters.len());
        cluster["extra"] = json!(self.extra.len());
        cluster["version"] = json!(random.pick(&versions()));
        cluster["settings"]["cluster-node-timeout"] = json!(format!("{node_timeout_s}s"));
        if self.masters[0] != "n1" {
            cluster["names"] = json!(self.members());
        }
        if random.percent(35) {
            cluster["settings"]["appendonly"] = json!("yes");
            cluster["settings"]["appendfsync"] = json!(random.pick(&["always", "everysec", "no"]));
        }
        let has_password = random.percent(4);
        if has_password {
            cluster["settings"]["requirepass"] = json!(PASSWORD);
            cluster["settings"]["masterauth"] = json!(PASSWORD);
        }
        complete_clients(scenario, has_password);
        match random.between(1, 25) {
            1 => self.create_by_cli(scenario),
            2 => self.start_from_files(&mut scenario["cluster"], random),
            _ => (),
        }
    }

    fn create_by_cli(&self, scenario: &mut Value) {
        scenario["cluster"]["formed"] = json!(false);
        let nodes: Vec<String> = self.members().iter().map(|name| format!("{name}:6379")).collect();
        let replicas = self.replicas.len() / self.masters.len();
        let line =
            format!("--cluster create {} --cluster-replicas {replicas} --cluster-yes", nodes.join(" "));
        let timeline = scenario["timeline"].as_array_mut().expect("every drawn scenario has a timeline");
        // A search for multiple owners that overlaps the creation can give a slot to a new replica, as it does with real
        // servers. That truly violates S7, so it is no false alarm, and no exemption hides it from users.
        for entry in timeline.iter_mut() {
            if let Some(Value::String(other)) = entry.get_mut("cli") {
                *other = other.replace(" --cluster-search-multiple-owners", "");
            }
        }
        timeline.push(json!({ "at": "100ms", "cli": line, "as": "creator" }));
    }

    /// Gives every member the nodes.conf of a healthy cluster; one of them may be down.
    fn start_from_files(&self, cluster: &mut Value, random: &mut Random) {
        let count = self.members().len();
        let node = |(me, name): (usize, &String)| {
            let mut lines: Vec<String> = (0..count).map(|other| self.line(other, me)).collect();
            lines.push(format!("vars currentEpoch {} lastVoteEpoch 0", self.masters.len()));
            json!({ "name": name, "address": format!("172.20.0.{}", me + 1), "nodes-conf": lines })
        };
        cluster["formed"] = json!(false);
        cluster["nodes"] = self.members().iter().enumerate().map(node).collect();
        if random.percent(50) {
            let down = random.between(0, count as u64 - 1) as usize;
            cluster["nodes"][down]["down-for"] = json!(random.pick(&["1s", "10min"]));
        }
    }

    /// The line about member `node` in the nodes.conf of member `me`.
    fn line(&self, node: usize, me: usize) -> String {
        let id = |index: usize| format!("{:x}", index + 1).repeat(40);
        let master = node % self.masters.len();
        let myself = if node == me { "myself," } else { "" };
        let start = format!("{} 172.20.0.{}:6379@16379 {myself}", id(node), node + 1);
        let first = self.first_slot(master);
        let last = self.first_slot(master + 1) - 1;
        let epoch = master + 1;
        match node == master {
            true => format!("{start}master - 0 0 {epoch} connected {first}-{last}"),
            false => format!("{start}slave {} 0 0 {epoch} connected", id(master)),
        }
    }
}

fn complete_clients(scenario: &mut Value, has_password: bool) {
    let clients = scenario.get_mut("clients").and_then(Value::as_array_mut);
    for (index, client) in clients.into_iter().flatten().enumerate() {
        client["name"] = json!(format!("c{}", index + 1));
        if has_password {
            client["password"] = json!(PASSWORD);
        }
        // Without a pause a closed client sends a thousand commands in a second.
        if client["pacing"] == "closed" {
            client["think"] = json!("100ms");
        }
    }
}
