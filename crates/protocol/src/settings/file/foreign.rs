//! Lines of redis.conf that set nothing in [`Settings`](crate::Settings): some are obsolete, others would change the
//! result of a simulation.

/// The relevance of such a directive for a simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Foreign {
    /// None: Redis 7.0 accepts it for old files, and ignores it.
    Ignored,
    /// Something that is not simulated: why it cannot be passed over.
    Missing(&'static str),
}

/// What becomes of a directive, by its name in lower case; `None` if Redis has none of this name.
pub fn foreign(name: &str) -> Option<Foreign> {
    let missing = MISSING.iter().find(|(other, _)| *other == name).map(|(_, why)| Foreign::Missing(why));
    missing.or_else(|| IGNORED.contains(&name).then_some(Foreign::Ignored))
}

const MISSING: &[(&str, &str)] = &[
    ("replicaof", "replicaof directive not allowed in cluster mode"),
    ("slaveof", "replicaof directive not allowed in cluster mode"),
    ("rename-command", "renamed commands are not simulated"),
    ("loadmodule", "modules are not simulated"),
];

const IGNORED: &[&str] = &["list-max-ziplist-entries", "list-max-ziplist-value", "lua-replicate-commands"];
