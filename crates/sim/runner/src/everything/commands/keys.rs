//! The pool of keys: two of each type in each busy slot. Their names differ from those of the clients' keys.

use crate::everything::busy_slots::BusySlots;
use crate::everything::dice::Dice;

/// What a key is meant to hold. Other commands often change that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    String,
    Bitmap,
    HyperLogLog,
    List,
    Set,
    SortedSet,
    Geo,
    Hash,
    Stream,
}

/// Each kind with its group in COMMAND DOCS, which is also the name of its keys.
const GROUPS: [(Kind, &str); 9] = [
    (Kind::String, "string"),
    (Kind::Bitmap, "bitmap"),
    (Kind::HyperLogLog, "hyperloglog"),
    (Kind::List, "list"),
    (Kind::Set, "set"),
    (Kind::SortedSet, "sorted-set"),
    (Kind::Geo, "geo"),
    (Kind::Hash, "hash"),
    (Kind::Stream, "stream"),
];

impl Kind {
    /// The kinds with blocking commands or with state of their own are more likely.
    pub(super) const DRAWN: [Kind; 16] = {
        use Kind::*;
        [
            String,
            String,
            Bitmap,
            HyperLogLog,
            List,
            List,
            Set,
            Set,
            SortedSet,
            SortedSet,
            Geo,
            Hash,
            Hash,
            Stream,
            Stream,
            Stream,
        ]
    };

    pub(super) fn of_group(group: &str) -> Option<Kind> {
        GROUPS.iter().find(|(_, name)| *name == group).map(|(kind, _)| *kind)
    }

    /// A command that adds the element `i` to the key `k`, as arguments in Lua.
    const fn addition(self) -> &'static str {
        match self {
            Kind::String => r#""APPEND",k,i"#,
            Kind::Bitmap => r#""SETBIT",k,7*i,1"#,
            Kind::HyperLogLog => r#""PFADD",k,e"#,
            Kind::List => r#""RPUSH",k,e"#,
            Kind::Set => r#""SADD",k,e"#,
            Kind::SortedSet => r#""ZADD",k,i,e"#,
            Kind::Geo => r#""GEOADD",k,i%9,i%7,e"#,
            Kind::Hash => r#""HSET",k,e,i"#,
            Kind::Stream => r#""XADD",k,i.."-0","a",e"#,
        }
    }
}

/// One key of the pool.
#[derive(Clone, Copy)]
pub(super) struct Key {
    /// The index of its busy slot.
    pub(super) slot: usize,
    pub(super) kind: Kind,
    /// 1 or 2.
    pub(super) number: u64,
}

impl Key {
    /// All keys of a busy slot.
    pub(super) fn all(slot: usize) -> impl Iterator<Item = Key> {
        GROUPS.into_iter().flat_map(move |(kind, _)| [1, 2].map(|number| Key { slot, kind, number }))
    }

    pub(super) fn name(self, busy: BusySlots) -> String {
        busy.key(self.slot, format_args!("{}{}", GROUPS[self.kind as usize].1, self.number))
    }

    /// A command that gives this TTL to the first two fields of a hash, under either name that [`Key::fill`] uses.
    pub(super) fn expire_fields(self, busy: BusySlots, ttl_ms: u64) -> String {
        let call = format!(r#"redis.call("HPEXPIRE",KEYS[1],{ttl_ms},"FIELDS",1,f)"#);
        format!(r#"EVAL 'for _,f in ipairs({{"1","2","m1","m2"}}) do {call} end' 1 {}"#, self.name(busy))
    }

    /// The commands that create the key anew. A script keeps them short, however many elements it adds.
    pub(super) fn fill(self, busy: BusySlots, may_be_large: bool, dice: &mut Dice<'_>) -> Vec<String> {
        let (count, width) = match may_be_large && dice.one_in(4) {
            // Beyond the limits of the compact encodings, of one propagated command, and of a server's buffers.
            true => dice.pick(&[(140, 1), (600, 1), (2200, 1), (3, 70), (3, 9000), (2, 70_000)]),
            // Only a stream can exist without elements.
            false => (dice.between(u64::from(self.kind != Kind::Stream), 6), 1),
        };
        let key = self.name(busy);
        let addition = self.kind.addition();
        let element = match width {
            1 => dice.pick(&["i", r#""m"..i"#]).to_owned(),
            _ => format!(r#"i..string.rep("x",{width})"#),
        };
        let mut lines = vec![format!("DEL {key}")];
        lines.push(match self.kind {
            Kind::String | Kind::Bitmap if width > 1 => format!("SETRANGE {key} {width} x"),
            _ => format!("EVAL 'local k=KEYS[1] for i=1,{count} do local e={element} redis.call({addition}) end' 1 {key}"),
        });
        if self.kind == Kind::Stream {
            lines.push(format!("XGROUP CREATE {key} g1 0 MKSTREAM"));
        }
        lines
    }
}
