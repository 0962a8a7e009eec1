//! Key specifications: which arguments of a command are keys, and how the command uses them.
//!
//! Rules: RD-2, RD-3.

use rcsim_protocol::{Change, Command, Version};

use crate::text::numbers::parse_canonical_integer;

/// A key specification as in COMMAND INFO: a group of keys that the command uses in the same way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct KeySpec {
    /// The key flags, such as `RW access`.
    pub(crate) uses: &'static str,
    pub(crate) begin: KeyBegin,
    pub(crate) extent: KeyExtent,
}

/// The position of the first key of a specification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyBegin {
    /// The first key is the argument at this index.
    Index(i8),
    /// The first key follows this keyword, which is searched from the given index on, or backwards if that is negative.
    Keyword(&'static str, i8),
    /// The position cannot be specified.
    Unknown,
}

/// The positions of the remaining keys of a specification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyExtent {
    /// Every `step`th argument up to `last`, which counts from the first key, or from the end if negative. A `limit` of 2
    /// means that only half of the remaining arguments are keys.
    Range { last: i8, step: i8, limit: i8 },
    /// A `numkeys` argument comes first; after it, every `step`th argument is a key.
    Counted { step: i8 },
    /// See [`KeyBegin::Unknown`].
    Unknown,
}

/// The positions of all keys of a command.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeyPlaces {
    /// The index of the first key in the legacy form of COMMAND INFO; 0 if there is no key at a fixed position.
    pub(crate) first: i8,
    /// The index of the last key; -1 means the last argument.
    pub(crate) last: i8,
    /// The distance between two keys.
    pub(crate) step: i8,
    /// The key specifications.
    specs: [Option<KeySpec>; 3],
    /// `movablekeys`: `first`, `last` and `step` do not describe all keys.
    is_movable: bool,
    /// A function that finds the key indexes if the specifications cannot.
    find: Option<fn(&Command) -> Vec<usize>>,
}

const fn at(index: i8, last: i8, step: i8, uses: &'static str) -> Option<KeySpec> {
    Some(KeySpec { uses, begin: KeyBegin::Index(index), extent: KeyExtent::Range { last, step, limit: 0 } })
}

const fn after_keyword(
    keyword: &'static str,
    from: i8,
    last: i8,
    limit: i8,
    uses: &'static str,
) -> Option<KeySpec> {
    let extent = KeyExtent::Range { last, step: 1, limit };
    Some(KeySpec { uses, begin: KeyBegin::Keyword(keyword, from), extent })
}

const fn unknown(uses: &'static str) -> Option<KeySpec> {
    Some(KeySpec { uses, begin: KeyBegin::Unknown, extent: KeyExtent::Unknown })
}

const fn fixed(first: i8, last: i8, step: i8, specs: [Option<KeySpec>; 3]) -> KeyPlaces {
    KeyPlaces { first, last, step, specs, is_movable: false, find: None }
}

/// No keys.
pub(crate) const NONE: KeyPlaces = fixed(0, 0, 0, [None; 3]);

/// One key, as the first argument.
pub(crate) const fn one(uses: &'static str) -> KeyPlaces {
    one_at(1, uses)
}

/// One key at this index, for example after a subcommand.
pub(crate) const fn one_at(index: i8, uses: &'static str) -> KeyPlaces {
    fixed(index, index, 1, [at(index, 0, 1, uses), None, None])
}

/// Two keys with different flags, as the first two arguments.
pub(crate) const fn two(uses: &'static str, last_uses: &'static str) -> KeyPlaces {
    fixed(1, 2, 1, [at(1, 0, 1, uses), at(2, 0, 1, last_uses), None])
}

/// Two keys with the same flags, as the first two arguments.
pub(crate) const fn both(uses: &'static str) -> KeyPlaces {
    fixed(1, 2, 1, [at(1, 1, 1, uses), None, None])
}

/// A source key and a destination key, as the first two arguments.
pub(crate) const fn source_and_destination() -> KeyPlaces {
    two("RW access delete", "RW insert")
}

/// All arguments are keys.
pub(crate) const fn all(uses: &'static str) -> KeyPlaces {
    fixed(1, -1, 1, [at(1, -1, 1, uses), None, None])
}

/// All arguments except the last are keys.
pub(crate) const fn all_but_last(uses: &'static str) -> KeyPlaces {
    fixed(1, -2, 1, [at(1, -2, 1, uses), None, None])
}

/// Every second argument is a key, starting with the first.
pub(crate) const fn pairs(uses: &'static str) -> KeyPlaces {
    fixed(1, -1, 2, [at(1, -1, 2, uses), None, None])
}

/// A destination key at this index, followed by source keys.
pub(crate) const fn result_and_all(index: i8, uses: &'static str) -> KeyPlaces {
    fixed(index, -1, 1, [at(index, 0, 1, uses), at(index + 1, -1, 1, "RO access"), None])
}

/// `numkeys` at this index, followed by the keys.
pub(crate) const fn counted(index: i8, uses: &'static str) -> KeyPlaces {
    let spec = KeySpec { uses, begin: KeyBegin::Index(index), extent: KeyExtent::Counted { step: 1 } };
    KeyPlaces { is_movable: true, ..fixed(0, 0, 0, [Some(spec), None, None]) }
}

/// `numkeys`, followed by pairs of key and value, as in MSETEX.
pub(crate) const COUNTED_PAIRS: KeyPlaces = {
    let spec =
        KeySpec { uses: "OW update", begin: KeyBegin::Index(1), extent: KeyExtent::Counted { step: 2 } };
    KeyPlaces { is_movable: true, ..fixed(0, 0, 0, [Some(spec), None, None]) }
};

/// A destination key, `numkeys`, then the source keys.
pub(crate) const fn result_and_counted() -> KeyPlaces {
    let [others, ..] = counted(2, "RO access").specs;
    KeyPlaces { is_movable: true, ..fixed(1, 1, 1, [at(1, 0, 1, "OW update"), others, None]) }
}

/// The keys follow the keyword STREAMS, which is searched from this index on; as many IDs follow them.
pub(crate) const fn streams(from: i8) -> KeyPlaces {
    KeyPlaces {
        is_movable: true,
        ..fixed(0, 0, 0, [after_keyword("STREAMS", from, -1, 2, "RO access"), None, None])
    }
}

/// One key, and optionally a destination key after STORE or STOREDIST.
pub(crate) const fn one_and_store(from: i8) -> KeyPlaces {
    let stores = [
        after_keyword("STORE", from, 0, 0, "OW update"),
        after_keyword("STOREDIST", from, 0, 0, "OW update"),
    ];
    let specs = [at(1, 0, 1, "RO access"), stores[0], stores[1]];
    KeyPlaces { is_movable: true, find: Some(georadius_key_indexes), ..fixed(1, 1, 1, specs) }
}

/// The keys of SORT: the source, and optionally a destination. Keys named by BY and GET patterns cannot be known.
pub(crate) const SORTED: KeyPlaces = KeyPlaces {
    is_movable: true,
    find: Some(sort_key_indexes),
    ..fixed(1, 1, 1, [at(1, 0, 1, "RO access"), unknown("RO access"), unknown("OW update")])
};

/// The keys of SORT_RO.
pub(crate) const SORTED_ONLY: KeyPlaces = KeyPlaces {
    is_movable: true,
    find: Some(|_| vec![1]),
    ..fixed(1, 1, 1, [at(1, 0, 1, "RO access"), unknown("RO access"), None])
};

/// The keys of MIGRATE: the third argument or, if that is empty, all arguments after KEYS.
pub(crate) const MIGRATED: KeyPlaces = KeyPlaces {
    is_movable: true,
    find: Some(migrate_key_indexes),
    ..fixed(
        3,
        3,
        1,
        [
            at(3, 0, 1, "RW access delete"),
            after_keyword("KEYS", -2, -1, 0, "RW access delete incomplete"),
            None,
        ],
    )
};

impl KeyPlaces {
    /// Whether a command can have keys.
    pub(crate) const fn any(self) -> bool {
        self.specs[0].is_some()
    }

    /// The command's key specifications.
    pub(crate) fn specs(self) -> impl Iterator<Item = KeySpec> {
        self.specs.into_iter().flatten()
    }

    /// The keys of a command, in order.
    pub(crate) fn of<'a>(&self, command: &'a Command) -> impl Iterator<Item = &'a [u8]> + Clone + use<'a> {
        let (first, end) = match self.last {
            _ if self.is_movable || !self.any() => (0, 0),
            last @ ..0 => {
                (self.first as usize, (command.len() + 1).saturating_sub(last.unsigned_abs().into()))
            }
            last => (self.first as usize, last as usize + 1),
        };
        let fixed = (first..end.max(first)).step_by((self.step as usize).max(1));
        let moved = if self.is_movable { self.found(command) } else { Vec::new() };
        fixed.chain(moved).filter_map(|index| command.word(index))
    }

    /// The key of a command that always has exactly one, as most do.
    pub(crate) fn only<'a>(&self, command: &'a Command) -> Option<&'a [u8]> {
        let has_one = self.first > 0 && self.first == self.last && !self.is_movable;
        has_one.then(|| command.word(self.first as usize)).flatten()
    }

    /// The indexes of movable keys; empty if the command is malformed.
    fn found(self, command: &Command) -> Vec<usize> {
        if let Some(find) = self.find {
            return find(command);
        }
        let mut places = Vec::new();
        for spec in self.specs() {
            let found = spec.places(command);
            if found.is_empty() && matches!(spec.extent, KeyExtent::Counted { .. }) {
                return Vec::new();
            }
            places.extend(found);
        }
        places
    }

    /// The keys of a command, each with its key flags.
    pub(crate) fn with_key_flags(self, command: &Command) -> Vec<(&[u8], &'static str)> {
        let uses = self
            .specs()
            .flat_map(|spec| spec.places(command).into_iter().map(move |place| (place, spec.uses)));
        let uses: Vec<(usize, &'static str)> = uses.collect();
        let places =
            if self.find.is_some() { self.found(command) } else { uses.iter().map(|(at, _)| *at).collect() };
        let first = self.specs[0].map_or("", |spec| spec.uses);
        let of_place = |place| uses.iter().find(|(at, _)| *at == place).map_or(first, |(_, uses)| *uses);
        places.into_iter().filter_map(|place| Some((command.word(place)?, of_place(place)))).collect()
    }
}

impl KeySpec {
    /// The argument indexes of the keys that this specification covers.
    fn places(self, command: &Command) -> Vec<usize> {
        let len = command.len();
        let first = match self.begin {
            KeyBegin::Index(index) => index as usize,
            KeyBegin::Keyword(keyword, from) => {
                let found = match usize::try_from(from) {
                    Ok(from) => (from..len).find(|index| command.is(*index, keyword)),
                    Err(_) => (1..len).rev().find(|index| command.is(*index, keyword)),
                };
                let Some(found) = found else { return Vec::new() };
                found + 1
            }
            KeyBegin::Unknown => return Vec::new(),
        };
        let (first, end, step) = match self.extent {
            KeyExtent::Range { last, step, limit } => {
                let rest = len.saturating_sub(first);
                if limit > 1 && !rest.is_multiple_of(limit as usize) {
                    return Vec::new();
                }
                let end = match usize::try_from(last) {
                    Ok(last) => first + last + 1,
                    Err(_) if limit > 1 => first + rest / limit as usize,
                    Err(_) => (len + 1).saturating_sub(last.unsigned_abs().into()),
                };
                (first, end, step as usize)
            }
            KeyExtent::Counted { step } => {
                let count = command
                    .word(first)
                    .and_then(parse_canonical_integer)
                    .and_then(|it| usize::try_from(it).ok());
                let end = count
                    .and_then(|count| count.checked_mul(step as usize)?.checked_add(first + 1))
                    .filter(|end| *end <= len);
                (first + 1, end.unwrap_or(0), step as usize)
            }
            KeyExtent::Unknown => return Vec::new(),
        };
        (first..end.max(first)).step_by(step.max(1)).filter(|place| *place < len).collect()
    }
}

/// Resolves key flags with `variable_flags` by the arguments of the command; other flags are returned unchanged.
pub(crate) fn resolve_variable_flags(
    uses: &'static str,
    command: &Command,
    version: Version,
) -> &'static str {
    let has_option = |first, options: &[&str]| {
        (first..command.len()).any(|at| options.iter().any(|it| command.is(at, it)))
    };
    let compares = |first| {
        version.has(Change::ValuesHaveDigests) && has_option(first, &["ifeq", "ifne", "ifdeq", "ifdne"])
    };
    match () {
        () if !uses.ends_with("variable_flags") => uses,
        () if command.is(0, "delex") && compares(2) => "RW delete",
        () if command.is(0, "delex") => "RM delete",
        () if command.is(0, "bitfield") && has_option(2, &["set", "incrby"]) => "RW access update",
        () if command.is(0, "bitfield") => "RO access",
        () if has_option(3, &["get"]) => "RW access update",
        () if compares(3) => "RW update",
        () => "OW update",
    }
}

/// The key indexes of GEORADIUS. Redis searches for STORE from index 5 on, whatever its key specification says.
fn georadius_key_indexes(command: &Command) -> Vec<usize> {
    const FIRST_OPTION: usize = 5;
    let is_store = |index: &usize| command.is(*index, "store") || command.is(*index, "storedist");
    let store = (FIRST_OPTION..command.len().saturating_sub(1)).rev().find(is_store);
    [Some(1), store.map(|index| index + 1)].into_iter().flatten().collect()
}

fn sort_key_indexes(command: &Command) -> Vec<usize> {
    let store = (2..command.len().saturating_sub(1)).rev().find(|index| command.is(*index, "store"));
    [Some(1), store.map(|index| index + 1)].into_iter().flatten().collect()
}

/// The key indexes of MIGRATE; empty if it has both a key argument and KEYS, which is an error.
fn migrate_key_indexes(command: &Command) -> Vec<usize> {
    let mut index = 6;
    let named = command.word(3).is_some_and(|word| !word.is_empty());
    while index < command.len() {
        index += match () {
            () if command.is(index, "keys") && named => return Vec::new(),
            () if command.is(index, "keys") => return (index + 1..command.len()).collect(),
            () if command.is(index, "auth") => 2,
            () if command.is(index, "auth2") => 3,
            () => 1,
        };
    }
    vec![3]
}
