//! A call of redis-cli in a rehearsal, and the answer that a healthy cluster would give.

use std::collections::BTreeMap;
use std::net::IpAddr;

use rcsim_shell::Call;

/// The number of CLUSTER INFO calls after which another container is taken to have created the cluster.
const PATIENCE: u32 = 5;
/// The size of a cluster that the script has not created with `--cluster create`.
const USUAL_NODES: usize = 6;
/// Commands whose answer a script can rely on.
const CERTAIN: [&str; 6] = ["ping", "create", "addslots", "addslotsrange", "meet", "shutdown"];

/// A call of redis-cli.
#[derive(Clone, Debug)]
pub struct CliCall {
    /// The program and its arguments.
    pub words: Vec<String>,
    /// The text on its standard input.
    pub input: String,
    /// The exported variables.
    pub environment: BTreeMap<String, String>,
}

impl CliCall {
    /// The call of a script.
    pub fn of(call: &Call) -> CliCall {
        let input = call.input.clone().unwrap_or_default();
        CliCall { words: call.words.clone(), input, environment: call.environment.clone() }
    }

    /// The addresses after `--cluster create`.
    pub fn created(&self) -> Option<&[String]> {
        self.managed().filter(|(subcommand, _)| *subcommand == "create").map(|(_, addresses)| addresses)
    }

    /// The subcommand after `--cluster`, and its arguments.
    pub fn managed(&self) -> Option<(&str, &[String])> {
        let at = self.words.iter().position(|word| word == "--cluster")?;
        let mut rest = self.words.get(at + 2..)?;
        // Options may come before the addresses.
        rest =
            &rest[rest.iter().position(|word| word.contains(':') && !word.starts_with('-')).unwrap_or(0)..];
        let end = rest.iter().position(|word| word.starts_with('-')).unwrap_or(rest.len());
        Some((&self.words[at + 1], &rest[..end]))
    }

    /// Whether nodes get slots or get to know each other.
    pub fn forms_a_cluster(&self) -> bool {
        self.created().is_some()
            || ["addslots", "addslotsrange", "meet"].iter().any(|word| self.has_word(word))
    }

    /// The host and port that it connects to first.
    pub fn target(&self) -> (String, u16) {
        let after = |option: &str| self.words.iter().skip_while(|word| *word != option).nth(1);
        let (host, port) = match self.managed() {
            Some((_, [first, rest @ ..])) => {
                let (host, port) = host_and_port(first);
                (host, port.or_else(|| rest.first()?.parse().ok()))
            }
            _ => {
                let uri = after("-u")
                    .and_then(|uri| uri.split_once("://")?.1.rsplit('@').next()?.split('/').next());
                let (host, port) = uri.map_or(("127.0.0.1", None), host_and_port);
                (
                    after("-h").map_or(host, String::as_str),
                    after("-p").and_then(|port| port.parse().ok()).or(port),
                )
            }
        };
        (host.to_owned(), port.unwrap_or(6379))
    }

    /// All hosts and ports that it names.
    pub fn addresses(&self) -> Vec<(String, u16)> {
        let listed = self.managed().map(|(_, words)| words).unwrap_or_default().iter().skip(1);
        let listed =
            listed.map(|word| host_and_port(word)).filter_map(|(host, port)| Some((host.to_owned(), port?)));
        let mut met = self.words.iter().skip_while(|word| !word.eq_ignore_ascii_case("meet")).skip(1);
        let met = met.next().cloned().zip(met.next().and_then(|port| port.parse().ok()));
        std::iter::once(self.target()).chain(listed).chain(met).collect()
    }

    /// Whether one of these options is among its arguments.
    pub fn has_option(&self, names: &[&str]) -> bool {
        self.words.iter().any(|word| names.contains(&word.as_str()))
    }

    /// Whether this word is among its arguments or on its input, in any case.
    pub fn has_word(&self, sought: &str) -> bool {
        let mut words = self.words.iter().map(String::as_str).chain(self.input.split_whitespace());
        words.any(|word| word.eq_ignore_ascii_case(sought))
    }

    /// Whether the question of `--cluster create` is answered, or is not asked.
    pub fn is_confirmed(&self) -> bool {
        let is_set = |name: &&str| self.environment.get(*name).is_some_and(|value| !value.is_empty());
        !self.input.is_empty()
            || self.has_option(&["--cluster-yes"])
            || ["REDISCLI_CLUSTER_YES", "VALKEYCLI_CLUSTER_YES"].iter().any(is_set)
    }

    /// Whether the script has called `redis-trib.rb`, for which this call stands.
    pub fn is_trib(&self) -> bool {
        self.environment.contains_key(rcsim_shell::REDIS_TRIB_VARIABLE)
    }

    /// Whether it sends PING.
    pub fn is_ping(&self) -> bool {
        self.has_word("ping")
    }

    /// Whether the cluster's answer may differ from that of a rehearsal.
    pub fn has_uncertain_answer(&self) -> bool {
        !CERTAIN.iter().any(|word| self.has_word(word))
    }
}

/// The cluster of a rehearsal. It is down until the script creates it, or has waited for a while.
#[derive(Default)]
pub struct PretendedCluster {
    is_formed: bool,
    nodes: Vec<String>,
    questions: u32,
}

impl PretendedCluster {
    /// The output of a call.
    pub fn answer(&mut self, call: &CliCall) -> String {
        let has = |word: &str| call.has_word(word);
        if let Some(addresses) = call.created() {
            self.nodes = addresses.to_vec();
        }
        self.questions += u32::from(has("cluster") || has("--cluster"));
        self.is_formed |= call.forms_a_cluster() || self.questions > PATIENCE * USUAL_NODES as u32;
        let count = if self.nodes.is_empty() { USUAL_NODES } else { self.nodes.len() };
        let (state, slots, known) = if self.is_formed { ("ok", 16_384, count) } else { ("fail", 0, 1) };
        match () {
            () if has("ping") => "PONG\n".to_owned(),
            () if has("--cluster") && self.is_formed => {
                "[OK] All nodes agree about slots configuration.\n[OK] All 16384 slots covered.\n".to_owned()
            }
            () if has("--cluster") => "[ERR] Not all 16384 slots are covered by nodes.\n".to_owned(),
            () if has("cluster") && has("info") => format!(
                "cluster_state:{state}\r\ncluster_slots_assigned:{slots}\r\ncluster_slots_ok:{slots}\r\n\
                 cluster_known_nodes:{known}\r\ncluster_size:{}\r\n",
                if self.is_formed { 3 } else { 0 }
            ),
            () if has("info") => "loading:0\r\nrole:master\r\ncluster_enabled:1\r\n".to_owned(),
            () if has("myid") => format!("{:040x}\n", 0),
            () if has("nodes") => (0..known).map(|index| self.node_line(index)).collect(),
            () if has("shutdown") => String::new(),
            () => "OK\n".to_owned(),
        }
    }

    fn node_line(&self, index: usize) -> String {
        let address = self.nodes.get(index).map_or(":6379", String::as_str);
        let flags = ["myself,master", "master", "master"].get(index).unwrap_or(&"slave");
        format!("{index:040x} {address}@16379 {flags} - 0 0 0 connected\n")
    }
}

/// Whether this host is the machine that names it.
pub fn is_local(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback() || ip.is_unspecified())
}

/// The two parts of `host:port`.
pub fn host_and_port(text: &str) -> (&str, Option<u16>) {
    match text.rsplit_once(':') {
        Some((host, port)) => (host, port.parse().ok()),
        None => (text, None),
    }
}
