//! Fills the IDs, addresses and ports of nodes into the commands and command lines of a scenario.

use std::collections::BTreeMap;

use rcsim_protocol::Gather;
use rcsim_scenario::{Argument, CommandLine};

use crate::io::{Io, host_of};
use crate::timeline::ClusterContext;

/// The port and the password of a node, which a script on its machine finds in its environment.
pub(super) struct NodeAccess {
    pub(super) port: u16,
    pub(super) password: Option<String>,
}

impl NodeAccess {
    pub(super) fn of_all_nodes(cx: &ClusterContext<'_>) -> BTreeMap<String, NodeAccess> {
        let access = |place| {
            let password =
                Some(cx.hosts[place].machine().settings().requirepass.clone()).filter(|it| !it.is_empty());
            let access = NodeAccess { port: cx.io.addresses.ports(place).client, password };
            (cx.io.directory.name(host_of(place)).to_owned(), access)
        };
        cx.io.directory.places().map(access).gather()
    }
}

/// Rewrites a call of redis-cli, program name included, for a script that runs as if on the machine of `node`.
pub(super) fn as_on_node(
    mut words: Vec<String>,
    node: &str,
    port: impl Fn(&str) -> Option<u16>,
) -> Vec<String> {
    let is_local = |host: &str| ["localhost", "127.0.0.1"].contains(&host);
    let position = |option: &str| words.iter().position(|word| word == option);
    match (position("--cluster"), position("-h"), position("-u")) {
        (Some(manager), ..) => {
            for word in &mut words[manager..] {
                if let Some((_, port)) = word.split_once(':').filter(|(host, _)| is_local(host)) {
                    *word = format!("{node}:{port}");
                }
            }
        }
        (None, Some(option), _) => {
            words
                .iter_mut()
                .skip(option + 1)
                .take(1)
                .filter(|host| is_local(host))
                .for_each(|it| *it = node.to_owned());
        }
        (None, None, None) => _ = words.splice(1..1, ["-h".to_owned(), node.to_owned()]),
        (None, None, Some(_)) => {}
    }
    add_missing_ports(words, port)
}

/// Splits a command line into words, replacing references such as `{id-of:n1}` by their current values.
pub(super) fn expand_command_line(line: &CommandLine, io: &Io) -> Vec<String> {
    let port = |name: &str| io.directory.find_node(name).map(|place| io.addresses.ports(place).client);
    add_missing_ports(expand_words(line, io), port)
}

/// Replaces the references in the lines that are typed into a program.
pub(super) fn expand_lines(lines: &[String], io: &Io) -> Vec<String> {
    expand_words(&CommandLine::from_words(lines), io)
}

fn expand_words(line: &CommandLine, io: &Io) -> Vec<String> {
    let word = |pieces: &Vec<Argument>| pieces.iter().map(|piece| expand_argument(piece, io)).collect();
    line.words().iter().map(word).collect()
}

/// The text of an argument. A reference such as `{id-of:n1}` gives its current value, or "" if the node is unknown.
pub(crate) fn expand_argument(argument: &Argument, io: &Io) -> String {
    match (argument, argument.node().and_then(|name| io.directory.find_node(name))) {
        (Argument::Text(text), _) => text.clone(),
        (Argument::IdOf(_), Some(place)) => {
            io.node_ids.latest_node_id_on(place).map(|id| io.registry.id(id).to_string()).unwrap_or_default()
        }
        (Argument::IpOf(_), Some(place)) => io.addresses.ip(host_of(place)).to_string(),
        (Argument::PortOf(_), Some(place)) => io.addresses.ports(place).client.to_string(),
        (_, None) => String::new(),
    }
}

/// Adds the port wherever a redis-cli command line names a node without one: after `-h`, and in the addresses of a
/// `--cluster` command.
fn add_missing_ports(mut words: Vec<String>, port: impl Fn(&str) -> Option<u16>) -> Vec<String> {
    let Some(manager) = words.iter().position(|word| word == "--cluster") else {
        let host = words.iter().position(|word| word == "-h").map(|index| index + 1);
        let own = host.and_then(|host| Some((host, port(words.get(host)?)?)));
        if let Some((host, port)) = own
            && !words.iter().any(|word| word == "-p")
        {
            words.splice(host + 1..host + 1, ["-p".to_owned(), port.to_string()]);
        }
        return words;
    };
    for index in manager + 2..words.len() {
        let has_port = words.get(index + 1).is_some_and(|next| next.parse::<u16>().is_ok());
        match port(&words[index]) {
            Some(port) if !has_port => words[index] = format!("{}:{port}", words[index]),
            _ => break,
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn on_a_node_localhost_is_that_node() {
        let port = |name: &str| (name == "n1").then_some(7000);
        let words =
            |line: &str| as_on_node(line.split(' ').map(str::to_owned).collect(), "n1", port).join(" ");
        assert_eq!(words("redis-cli ping"), "redis-cli -h n1 -p 7000 ping");
        assert_eq!(words("redis-cli -h localhost -p 6379 ping"), "redis-cli -h n1 -p 6379 ping");
        assert_eq!(words("redis-cli -h 10.0.0.2 ping"), "redis-cli -h 10.0.0.2 ping");
        assert_eq!(words("redis-cli --cluster check 127.0.0.1:7000"), "redis-cli --cluster check n1:7000");
    }

    #[test]
    fn a_node_name_without_a_port_gets_the_port_of_that_node() {
        let port = |name: &str| ["n1", "n2"].contains(&name).then_some(7000);
        let words =
            |line: &str| add_missing_ports(line.split(' ').map(str::to_owned).collect(), port).join(" ");
        assert_eq!(words("--cluster check n1"), "--cluster check n1:7000");
        assert_eq!(
            words("--cluster create n1 n2 --cluster-yes"),
            "--cluster create n1:7000 n2:7000 --cluster-yes"
        );
        assert_eq!(words("--cluster check n1 7001"), "--cluster check n1 7001", "as redis-cli takes it too");
        assert_eq!(words("--cluster call n1:7000 GET n1"), "--cluster call n1:7000 GET n1");
        assert_eq!(words("-c -h n1 GET n2"), "-c -h n1 -p 7000 GET n2");
        assert_eq!(words("-h n1 -p 6379 GET n2"), "-h n1 -p 6379 GET n2");
        assert_eq!(words("-h n9 GET n2"), "-h n9 GET n2");
    }
}
