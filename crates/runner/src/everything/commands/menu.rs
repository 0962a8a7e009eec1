//! The commands that are never drawn, and those that one scenario draws from.

use rcsim_protocol::settings::{Release, Releases};

use super::keys::Kind;
use super::table::{CommandTable, Syntax};
use crate::everything::dice::Dice;
use crate::everything::setup::Setup;

/// The commands that are left out, besides those with the flag `admin` and those of modules.
const LEFT_OUT: [&str; 4] = [
    // They move or drop keys behind the back of the checkers. Episodes send MIGRATE.
    "migrate restore-asking trimslots client|import-source",
    // They can compute for seconds, or wait for a debugger.
    "lcs lolwut script|debug",
    // Their replies are large, or tell of the allocator of the real machine.
    "command|docs command|info memory|doctor memory|malloc-stats memory|stats",
    // rcsim cannot read a snapshot after it.
    "xnack",
];

/// Commands, some with an option, by which unchanged servers damage their data (`docs/bugs-found.md`). No event tells
/// such damage from a new bug, so it could not be named as a known weakness.
const DAMAGING: [&str; 5] =
    ["BITFIELD FAIL", "MSETEX", "MINID ~ ACKED", "MINID ~ DELREF", "ENTRIESREAD 9223372036854775807"];

/// The commands that delete stream entries, and those that make them pending. An AOF without an RDB preamble loses a
/// pending entry that was deleted (`dropped-pending`), so a scenario that reloads such a file leaves out one of the lists.
pub(super) const STREAM_CONFLICT: [&[&str]; 2] =
    [&["XDEL", "XDELEX", "XACKDEL", "XTRIM", "XADD MAXLEN", "XADD MINID"], &["XREADGROUP", "XCLAIM FORCE"]];

/// The releases in which a skiplist may count a negative offset from the end, whereas a listpack selects nothing
/// (`negative-offset`). Redis fixed it in May 2025, after the first releases of 7.4 and 8.0.
const WITH_NEGATIVE_OFFSETS: Releases =
    Releases::VALKEY.and(Releases::between(Release::Redis74, Release::Redis80));

/// The commands that Valkey 9 propagates with all their fields, even with one that it has skipped because it has expired
/// (`expired-field`). With a single field, they then change nothing and are not propagated.
const PROPAGATING_EXPIRED_FIELDS: &str = "hdel hgetdel hpersist hexpire hexpireat hpexpire hpexpireat";

/// The groups of commands whose data rcsim cannot read from a snapshot.
const UNREADABLE_GROUPS: [&str; 2] = ["module", "array"];

/// The commands with the flag `admin` that are drawn: they change neither the cluster nor a setting.
const HARMLESS: &str = "client|list client|no-evict client|unblock commandlog latency monitor slowlog";

/// Further commands that are drawn although they disturb a node, so that its time limits begin again.
const DISTURBING: &str = "bgrewriteaof bgsave save client|kill client|pause client|unpause";

/// They delete the keys of the scenario's clients too.
const FLUSHING: &str = "flushall flushdb swapdb";

/// After these commands, as after a blocking one, a connection may not execute further commands.
const OCCUPYING: &str = "client|reply monitor psubscribe ssubscribe subscribe wait waitaof";

/// The commands of one scenario. A repeated command is more likely.
pub(super) struct Menu<'a> {
    /// The types of keys that it works with.
    pub(super) kinds: Vec<Kind>,
    /// The commands that are answered at once, by group.
    groups: Vec<Vec<&'a Syntax>>,
    /// The commands that may occupy their connection.
    occupying: Vec<&'a Syntax>,
    /// The commands that disturb a node, or delete all its keys; often none.
    drastic: Vec<&'a Syntax>,
    /// It is only sent where a restart follows.
    pub(super) shutdown: Option<&'a Syntax>,
    /// Whether FLUSHALL and FLUSHDB always get ASYNC. Without it, a replica of Redis 7.4 or later is empty before its
    /// offset counts the command (`uncounted-flush`), and no event tells that from a new bug.
    pub(super) flushes_async: bool,
    /// Whether FLUSHALL is replaced by FLUSHDB, which saves no snapshot. That of FLUSHALL has the offset from before the
    /// command (`flushed-snapshot`), and no event tells it from a snapshot that has lost its keys.
    pub(super) avoids_flushall: bool,
    /// Whether RANDOMKEY is replaced by PING. In some releases it never returns if writes are paused and all keys have
    /// expired (`randomkey-hang`), and no known weakness explains that hang.
    pub(super) avoids_randomkey: bool,
    /// Whether active expiry is switched off, so that expired keys and fields stay.
    pub(super) keeps_expired: bool,
    /// Whether the fields of hashes get TTLs when the keys are filled, and in place of a key's short TTL.
    pub(super) expires_fields: bool,
    /// Further commands, some with an option, that are replaced by PING in this scenario.
    pub(super) avoided: &'static [&'static str],
    /// The release of the servers.
    pub(super) release: Release,
}

impl<'a> Menu<'a> {
    /// Chooses a few types of keys, so that the commands of a scenario meet.
    pub(super) fn draw(
        table: &'a CommandTable,
        setup: &Setup,
        release: Release,
        dice: &mut Dice<'_>,
    ) -> Menu<'a> {
        let kinds = Vec::from_iter((0..dice.pick(&[1, 2, 3, 8])).map(|_| dice.pick(&Kind::DRAWN)));
        let shutdown = table.0.iter().find(|command| command.name == "shutdown");
        let flushes_async =
            matches!(release, Release::Redis74 | Release::Redis80 | Release::Redis86 | Release::Redis88);
        let has_field_ttls = table.0.iter().any(|command| command.name == "hpexpire");
        let mut menu = Menu {
            expires_fields: has_field_ttls && kinds.contains(&Kind::Hash) && !dice.one_in(3),
            kinds,
            shutdown,
            flushes_async,
            release,
            avoids_randomkey: matches!(release, Release::Redis70 | Release::Valkey80),
            avoids_flushall: false,
            keeps_expired: false,
            avoided: &[],
            groups: Vec::new(),
            occupying: Vec::new(),
            drastic: Vec::new(),
        };
        let is_drastic = dice.one_in(2);
        for command in table.0.iter().filter(|command| is_drawn(command)) {
            if command.is_in(DISTURBING) || command.is_in(FLUSHING) {
                let is_allowed = setup.clients.is_empty() || !command.is_in(FLUSHING);
                menu.drastic.extend((is_drastic && is_allowed).then_some(command));
            } else if Kind::of_group(&command.group).is_none_or(|kind| menu.kinds.contains(&kind)) {
                menu.add(command);
            }
        }
        menu
    }

    fn add(&mut self, command: &'a Syntax) {
        if command.has("blocking") || command.is_in(OCCUPYING) {
            self.occupying.extend(std::iter::repeat_n(command, if command.has("blocking") { 3 } else { 1 }));
        }
        if !command.is_in(OCCUPYING) {
            let index =
                self.groups.iter().position(|group| group[0].group == command.group).unwrap_or_else(|| {
                    self.groups.push(Vec::new());
                    self.groups.len() - 1
                });
            let is_propagated = command.has("write") || command.name.ends_with("publish");
            self.groups[index].extend(std::iter::repeat_n(command, if is_propagated { 4 } else { 1 }));
        }
    }

    /// Any command that is answered at once, or that blocks if its key is empty.
    pub(super) fn any(&self, dice: &mut Dice<'_>) -> &'a Syntax {
        let group = &self.groups[dice.between(0, self.groups.len() as u64 - 1) as usize];
        dice.pick(group)
    }

    /// Mostly a command for this type of key.
    pub(super) fn for_kind(&self, kind: Kind, dice: &mut Dice<'_>) -> &'a Syntax {
        let is_generic = dice.one_in(4);
        let fits = |group: &&Vec<&Syntax>| match is_generic {
            true => group[0].group == "generic",
            false => Kind::of_group(&group[0].group) == Some(kind),
        };
        match self.groups.iter().find(fits) {
            Some(group) => dice.pick(group),
            None => self.any(dice),
        }
    }

    pub(super) fn occupying(&self, dice: &mut Dice<'_>) -> Option<&'a Syntax> {
        (!self.occupying.is_empty()).then(|| dice.pick(&self.occupying))
    }

    pub(super) fn drastic(&self, dice: &mut Dice<'_>) -> Option<&'a Syntax> {
        (!self.drastic.is_empty()).then(|| dice.pick(&self.drastic))
    }

    /// Whether the run has many field TTLs, and a replica applies these words differently to a field with one
    /// (`copied-field`, `late-persist`, `dropped-ttl`). No event tells that from a new bug.
    pub(super) fn mishandles_field_ttl(&self, words: &[String]) -> bool {
        let commands: &[&str] = match self.release {
            release if Releases::VALKEY.contains(release) => &["COPY"],
            Release::Redis80 => &["HPERSIST", "HGETEX PERSIST", "HINCRBYFLOAT"],
            _ => &["HPERSIST", "HGETEX PERSIST"],
        };
        self.expires_fields && is_among(words, commands)
    }

    /// Whether this command gets only one field. No event tells the damage of `expired-field` from a new bug. Active
    /// expiry soon repairs it, so the runs that have it and few expired fields still test several fields.
    pub(super) fn needs_single_field(&self, command: &Syntax) -> bool {
        (self.keeps_expired || self.expires_fields)
            && Releases::since(Release::Valkey90).contains(self.release)
            && command.is_in(PROPAGATING_EXPIRED_FIELDS)
    }
}

/// Whether a command is ever drawn. One that rcsim has never heard of is, unless it is for administrators.
pub(super) fn is_drawn(command: &Syntax) -> bool {
    (!command.has("admin") || command.is_in(HARMLESS) || command.is_in(DISTURBING))
        && !LEFT_OUT.iter().any(|names| command.is_in(names))
        && !UNREADABLE_GROUPS.contains(&command.group.as_str())
}

/// Whether a line makes unchanged servers mishandle expired keys if it is in a transaction (`docs/bugs-found.md`). After
/// CLIENT PAUSE, a write finds such a key missing, but cannot create it (`paused-expiry`). SCAN and RANDOMKEY, also in a
/// script, propagate its deletion, but keep it if it is in another slot (`undeleted-key`).
pub(super) fn is_unsafe_in_transaction(line: &str) -> bool {
    line.starts_with("CLIENT PAUSE") || line.split(' ').any(|word| matches!(word, "SCAN" | "RANDOMKEY"))
}

/// Whether these words are a command that is known to damage data in this release.
pub(super) fn is_known_to_damage(words: &[String], release: Release) -> bool {
    // Without a source key, any master executes it (`unrouted-pfmerge`).
    matches!(words, [name, _] if name == "PFMERGE")
        || is_among(words, &DAMAGING)
        || writes_by_layout(words, release)
}

/// Whether these words have one of the commands, with its option if it names one.
pub(super) fn is_among(words: &[String], commands: &[&str]) -> bool {
    commands.iter().any(|known| known.split(' ').all(|part| words.iter().any(|word| word == part)))
}

/// Whether these words are a write whose result depends on how a node has laid out a set or a sorted set in memory.
fn writes_by_layout(words: &[String], release: Release) -> bool {
    // With unequal scores, the search for the first bound depends on random levels (`lex-range`). `-` and `+` need none.
    let is_searched = |bound: &str| bound.starts_with(['(', '[']);
    match words {
        [name, _, first, ..] if name == "ZREMRANGEBYLEX" => is_searched(first.as_str()),
        [name, _, _, first, rest @ ..] if name == "ZRANGESTORE" => {
            let has_negative_offset =
                rest.windows(2).any(|pair| pair[0] == "LIMIT" && pair[1].starts_with('-'));
            (has_negative_offset && WITH_NEGATIVE_OFFSETS.contains(release))
                || (is_searched(first.as_str()) && rest.iter().any(|word| word == "BYLEX"))
        }
        // Members with equal weights keep the order of a hash table (`tied-sort`). Only ALPHA breaks no ties. A list is
        // safe, but a key's name does not tell what it holds by now.
        [name, _, rest @ ..] if name == "SORT" => {
            rest.windows(2).any(|pair| pair[0] == "BY" && pair[1].contains('*'))
                && is_among(rest, &["ALPHA STORE"])
        }
        _ => false,
    }
}
