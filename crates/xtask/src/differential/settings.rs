//! Compares CONFIG GET and CONFIG SET for every directive that the real server lists.

use std::collections::BTreeMap;

use rcsim_protocol::{Command, Reply};

use super::real::RedisClient;
use super::{CommandSides, ReplyDifference};

/// What each directive is set to: values of every kind, and the ends of the usual ranges.
const VALUES: &[&str] = &[
    "",
    "x",
    "yes",
    "NO",
    "0",
    "1",
    "-1",
    "-6",
    "100",
    "101",
    "1001",
    "65536",
    "2mb",
    "10%",
    "1 2 3",
    "99.5",
    "now force",
    "2147483648",
    "-2147483649",
    "9223372036854775807",
    "9223372036854775808",
];

/// The directives that are only read, with the reason.
const NOT_SET: &[(&str, &[&str])] = &[
    (
        "the comparison would lose its connections or its memory",
        &["bind-source-addr", "tls-port", "requirepass", "maxclients", "maxmemory", "maxmemory-clients"],
    ),
    ("the server would start to write files", &["appendonly"]),
    (
        "the answer depends on the build, on certificates or on the rights of the process",
        &["activedefrag", "tls-cluster", "tls-replication", "oom-score-adj"],
    ),
];

/// The directives whose value the comparison has chosen for the real server.
pub(super) const OWN: &[&str] = &["bind", "port", "cluster-port", "dir"];

/// All settings of a server.
pub(super) fn of_server(control: &mut RedisClient) -> Result<BTreeMap<String, String>, String> {
    let reply = control.ask(&Command::new(["CONFIG", "GET", "*"]))?;
    let Reply::Array(words) = &reply else { return Err(format!("CONFIG GET is answered with {reply}")) };
    let text = |word: &Reply| match word {
        Reply::Bulk(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        other => other.to_string(),
    };
    Ok(words.as_chunks::<2>().0.iter().map(|[name, value]| (text(name), text(value))).collect())
}

/// Sets back what a sequence has changed.
pub(super) fn restore(control: &mut RedisClient, defaults: &BTreeMap<String, String>) -> Result<(), String> {
    let present = of_server(control)?;
    for (name, value) in defaults.iter().filter(|(name, value)| present.get(*name) != Some(value)) {
        control.ask(&Command::new(["CONFIG", "SET", name, value]))?;
    }
    Ok(())
}

/// One difference for each directive that has any.
pub(super) fn compare(sides: &mut CommandSides, defaults: &BTreeMap<String, String>) -> Vec<ReplyDifference> {
    let mut compare = |name: &str, default: &str| {
        sides.trail.clear();
        let get = Command::new(["CONFIG", "GET", name]);
        sides.say(0, &get)?;
        if NOT_SET.iter().any(|(_, names)| names.contains(&name)) {
            return Ok(());
        }
        // With a timeout of one second, each side would close the idle connections at a moment of its own.
        let mut values = VALUES.iter().filter(|value| name != "timeout" || **value != "1");
        let compared = values.try_for_each(|value| {
            sides.trail.clear();
            sides.say(0, &Command::new(["CONFIG", "SET", name, value]))?;
            sides.say(0, &get)
        });
        compared.and(sides.say(0, &Command::new(["CONFIG", "SET", name, default])))
    };
    let shared = defaults.iter().filter(|(name, _)| !OWN.contains(&name.as_str()));
    shared.filter_map(|(name, default)| compare(name, default).err()).collect()
}
