//! The commands that are never drawn, and those that one scenario draws from.

use super::keys::Kind;
use super::table::{CommandTable, Syntax};
use crate::everything::dice::Dice;
use crate::everything::setup::Setup;
use crate::everything::steering::Steering;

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

/// The commands that delete stream entries, and those that make them pending. An AOF without an RDB preamble loses a
/// pending entry that was deleted (`dropped-pending`), so a scenario that reloads such a file leaves out one of the lists.
pub(super) const STREAM_CONFLICT: [&[&str]; 2] =
    [&["XDEL", "XDELEX", "XACKDEL", "XTRIM", "XADD MAXLEN", "XADD MINID"], &["XREADGROUP", "XCLAIM FORCE"]];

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
    /// Whether FLUSHALL is replaced by FLUSHDB, which saves no snapshot.
    pub(super) avoids_flushall: bool,
    /// Whether active expiry is switched off, so that expired keys and fields stay.
    pub(super) keeps_expired: bool,
    /// Whether the fields of hashes get TTLs when the keys are filled, and in place of a key's short TTL.
    pub(super) expires_fields: bool,
    /// The commands, some with an option, that are replaced by PING in this scenario.
    pub(super) avoided: Vec<&'static str>,
    pub(super) steering: &'a Steering,
}

impl<'a> Menu<'a> {
    /// Chooses a few types of keys, so that the commands of a scenario meet.
    pub(super) fn draw(table: &'a CommandTable, setup: &'a Setup, dice: &mut Dice<'_>) -> Menu<'a> {
        let mut kinds = Vec::from_iter((0..dice.pick(&[1, 2, 3, 8])).map(|_| dice.pick(&Kind::DRAWN)));
        let sought = table.0.iter().filter(|command| setup.steering.seeks(&command.name));
        kinds.extend(sought.filter_map(|command| Kind::of_group(&command.group)));
        let shutdown = table.0.iter().find(|command| command.name == "shutdown");
        let has_field_ttls = table.0.iter().any(|command| command.name == "hpexpire");
        let expires_fields = has_field_ttls && kinds.contains(&Kind::Hash) && !dice.one_in(3);
        let rules = setup.steering.rules().filter(|rule| expires_fields || !rule.needs_field_ttls);
        let mut menu = Menu {
            expires_fields,
            kinds,
            shutdown,
            steering: &setup.steering,
            avoids_flushall: false,
            keeps_expired: false,
            avoided: rules.flat_map(|rule| &rule.commands).copied().collect(),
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
            let usual = if is_propagated { 4 } else { 1 };
            let weight = if self.steering.seeks(&command.name) { 8 * usual } else { usual };
            self.groups[index].extend(std::iter::repeat_n(command, weight));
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

    /// Whether these words would run into a bug that the scenario avoids.
    pub(super) fn leaves_out(&self, words: &[String]) -> bool {
        is_among(words, &self.avoided) || has_avoided_arguments(words, self.steering)
    }

    /// Whether this command gets only one field. No event tells the damage of `expired-field` from a new bug. Active
    /// expiry soon repairs it, so the runs that have it and few expired fields still test several fields.
    pub(super) fn needs_single_field(&self, command: &Syntax) -> bool {
        (self.keeps_expired || self.expires_fields)
            && command.is_in(PROPAGATING_EXPIRED_FIELDS)
            && self.steering.avoids("expired-field")
    }
}

/// Whether a command is ever drawn. One that rcsim has never heard of is, unless it is for administrators.
pub(super) fn is_drawn(command: &Syntax) -> bool {
    (!command.has("admin") || command.is_in(HARMLESS) || command.is_in(DISTURBING))
        && !LEFT_OUT.iter().any(|names| command.is_in(names))
        && !UNREADABLE_GROUPS.contains(&command.group.as_str())
}

/// Whether a line must stay out of transactions, where it would mishandle expired keys, also from a script.
pub(super) fn is_unsafe_in_transaction(line: &str, steering: &Steering) -> bool {
    let lists_keys = line.split(' ').any(|word| matches!(word, "SCAN" | "RANDOMKEY"));
    (line.starts_with("CLIENT PAUSE") && steering.avoids("paused-expiry"))
        || (lists_keys && steering.avoids("undeleted-key"))
}

/// Whether these words have one of the commands, with its option if it names one.
fn is_among(words: &[String], commands: &[&str]) -> bool {
    commands.iter().any(|known| known.split(' ').all(|part| words.iter().any(|word| word == part)))
}

/// The rules that need more than a list of words.
fn has_avoided_arguments(words: &[String], steering: &Steering) -> bool {
    // With unequal scores, the search for the first bound depends on random levels (`lex-range`). `-` and `+` need none.
    let is_searched = |bound: &str| bound.starts_with(['(', '[']) && steering.avoids("lex-range");
    match words {
        [name, _] if name == "PFMERGE" => steering.avoids("unrouted-pfmerge"),
        [name, _, first, ..] if name == "ZREMRANGEBYLEX" => is_searched(first.as_str()),
        [name, _, _, first, rest @ ..] if name == "ZRANGESTORE" => {
            let has_negative_offset =
                rest.windows(2).any(|pair| pair[0] == "LIMIT" && pair[1].starts_with('-'));
            (has_negative_offset && steering.avoids("negative-offset"))
                || (is_searched(first.as_str()) && rest.iter().any(|word| word == "BYLEX"))
        }
        // Members with equal weights keep the order of a hash table (`tied-sort`). Only ALPHA breaks no ties. A list is
        // safe, but a key's name does not tell what it holds by now.
        [name, _, rest @ ..] if name == "SORT" => {
            rest.windows(2).any(|pair| pair[0] == "BY" && pair[1].contains('*'))
                && is_among(rest, &["ALPHA STORE"])
                && steering.avoids("tied-sort")
        }
        _ => false,
    }
}
