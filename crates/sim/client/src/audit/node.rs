//! The audit's questions to one node.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use rcsim_observe::Place;
use rcsim_observe::audit::{AuditCheck, Flaw};
use rcsim_protocol::{Command, Gather, Reply, RespVersion, key_slot};

use crate::program::Shell;

/// The number of keys in one DEBUG DIGEST-VALUE.
const KEYS_PER_COMMAND: usize = 1000;
/// The most bytes of a key that a flaw quotes.
const QUOTED_BYTES: usize = 100;

/// The digest of each key's value and TTL.
pub(super) type Values = BTreeMap<Vec<u8>, String>;
/// Settings with their values, or function libraries with their code.
pub(super) type Named = BTreeMap<String, String>;

/// How to reach a node.
#[derive(Clone, Debug)]
pub struct AuditedNode {
    /// The place by which flaws name the node.
    pub place: Place,
    /// The node's host name.
    pub name: String,
    /// The node's client address when the audit begins.
    pub address: SocketAddr,
    /// The node's password; empty if it needs none.
    pub password: String,
}

impl AuditedNode {
    /// A flaw of this node, whose name precedes `predicate` in the text.
    pub(super) fn flaw(&self, check: AuditCheck, predicate: &str) -> Flaw {
        Flaw::new(check, vec![self.place], format!("{} {predicate}", self.name))
    }

    pub(super) async fn ask(&self, shell: &Shell, line: &str) -> Reply {
        self.send(shell, Command::new(line.split(' '))).await
    }

    /// Uses a new connection, because nodes restart. Its failure becomes an error reply.
    async fn send(&self, shell: &Shell, command: Command) -> Reply {
        let mut connection = match shell.connect(&self.name, self.address.port()).await {
            Ok(connection) => connection,
            Err(why) => return Reply::error(why.to_string()),
        };
        if !self.password.is_empty() {
            // If this fails, so does the command.
            _ = connection.ask(Command::new(["AUTH", &self.password])).await;
        }
        let reply = connection.ask(command).await.unwrap_or_else(|why| Reply::error(why.to_string()));
        // The model returns maps and sets where a binary returns lists.
        reply.as_received(RespVersion::Resp2)
    }

    pub(super) async fn read_info(&self, shell: &Shell) -> Info {
        Info(self.ask(shell, "INFO replication persistence").await.to_string())
    }

    pub(super) async fn read_settings(&self, shell: &Shell, pattern: &str) -> Named {
        fields(&self.ask(shell, &format!("CONFIG GET {pattern}")).await)
    }

    pub(super) async fn read_libraries(&self, shell: &Shell) -> Named {
        let reply = self.ask(shell, "FUNCTION LIST WITHCODE").await;
        let library = |mut it: Named| it.remove("library_name").zip(it.remove("library_code"));
        items(&reply).iter().map(fields).filter_map(library).gather()
    }

    /// Covers database 0. Some releases hide the keys in the slots of other shards.
    pub(super) async fn read_values(&self, shell: &Shell) -> Values {
        let keys = self.ask(shell, "KEYS *").await;
        let mut values = Values::new();
        for batch in items(&keys).chunks(KEYS_PER_COMMAND) {
            let mut words: Vec<&[u8]> = vec![b"DEBUG", b"DIGEST-VALUE"];
            words.extend(
                batch.iter().filter_map(|key| if let Reply::Bulk(key) = key { Some(&key[..]) } else { None }),
            );
            let digests = self.send(shell, Command::from_slices(&words)).await;
            values.extend(
                words[2..].iter().zip(items(&digests)).map(|(key, it)| (key.to_vec(), it.to_string())),
            );
        }
        values
    }
}

/// The sections of INFO on replication and persistence.
pub(super) struct Info(String);

impl Info {
    pub(super) fn field(&self, name: &str) -> &str {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).unwrap_or_default()
    }

    pub(super) fn is_master(&self) -> bool {
        self.field("role") == "master"
    }

    pub(super) fn is_loading(&self) -> bool {
        self.field("loading") == "1" || self.field("async_loading") == "1"
    }

    /// The line of a save, rewrite or load that runs or waits.
    pub(super) fn pending_work(&self) -> Option<&str> {
        self.0
            .lines()
            .find(|line| ["_in_progress:1", "_scheduled:1", "loading:1"].iter().any(|it| line.ends_with(it)))
    }
}

/// The elements of a list; none for any other reply.
pub(super) fn items(reply: &Reply) -> &[Reply] {
    if let Reply::Array(items) = reply { items } else { &[] }
}

/// Reads a map in RESP2.
pub(super) fn fields(reply: &Reply) -> Named {
    items(reply).as_chunks().0.iter().map(|[name, value]| (name.to_string(), value.to_string())).gather()
}

/// The lowest key that one map lacks, or has another value for.
pub(super) fn first_difference<'a, K: Ord>(
    one: &'a BTreeMap<K, String>,
    other: &'a BTreeMap<K, String>,
) -> Option<&'a K> {
    one.keys().chain(other.keys()).filter(|key| one.get(key) != other.get(key)).min()
}

/// Adds the first key that differs, if there is one.
pub(super) fn with_key(mut flaw: Flaw, expected: &Values, found: &Values) -> Flaw {
    let Some(key) = first_difference(expected, found) else { return flaw };
    let how = match (expected.contains_key(key), found.contains_key(key)) {
        (true, true) => "has another value or TTL",
        (true, false) => "is missing",
        (false, _) => "is surplus",
    };
    flaw.text = format!("{}: \"{}\" {how}", flaw.text, key[..key.len().min(QUOTED_BYTES)].escape_ascii());
    (flaw.slot, flaw.key) = (Some(key_slot(key)), Some(key.clone()));
    flaw
}
