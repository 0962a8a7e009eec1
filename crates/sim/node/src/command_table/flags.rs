//! Command flags and ACL categories, named as in COMMAND INFO.
//!
//! A row of the command table gives them as one string, which is parsed at compile time, so an unknown flag does not
//! compile. Words with `@` are categories; those implied by a flag are not written out. Rules: RD-12, MF-11.

/// A command's flags and ACL categories, one bit each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Flags(u64);

/// The flags in the order in which COMMAND INFO shows them.
const SHOWN: &[&str] = &[
    "write",
    "readonly",
    "denyoom",
    "admin",
    "pubsub",
    "noscript",
    "blocking",
    "loading",
    "stale",
    "skip_monitor",
    "skip_slowlog",
    "skip_commandlog",
    "asking",
    "fast",
    "no_auth",
    "no_mandatory_keys",
    "no_async_loading",
    "no_multi",
    "allow_busy",
    "movablekeys",
];

/// Flags that COMMAND INFO does not show: the command may be propagated although it is no write, it needs random
/// numbers, or it reads keys that patterns name.
const HIDDEN: &[&str] = &["may_replicate", "chance", "key_patterns"];

/// The ACL categories in the order in which COMMAND INFO shows them.
const GROUPS: &[&str] = &[
    "@keyspace",
    "@read",
    "@write",
    "@set",
    "@sortedset",
    "@list",
    "@hash",
    "@string",
    "@bitmap",
    "@hyperloglog",
    "@geo",
    "@stream",
    "@pubsub",
    "@admin",
    "@fast",
    "@slow",
    "@blocking",
    "@dangerous",
    "@connection",
    "@transaction",
    "@scripting",
];

/// Pairs of a flag and the ACL category that it implies.
const IMPLIED: &[(Flags, Flags)] = &[
    (Flags::of("write"), Flags::of("@write")),
    (Flags::of("readonly"), Flags::of("@read")),
    (Flags::of("admin"), Flags::of("@admin")),
    (Flags::of("admin"), Flags::of("@dangerous")),
    (Flags::of("pubsub"), Flags::of("@pubsub")),
    (Flags::of("fast"), Flags::of("@fast")),
    (Flags::of("blocking"), Flags::of("@blocking")),
];

impl Flags {
    pub(crate) const ADMIN: Flags = Flags::of("admin");
    pub(crate) const ALLOW_BUSY: Flags = Flags::of("allow_busy");
    pub(crate) const FAST: Flags = Flags::of("fast");
    pub(crate) const SKIP_SLOWLOG: Flags = Flags::of("skip_slowlog skip_commandlog");
    pub(crate) const WRITE: Flags = Flags::of("write");
    pub(crate) const READONLY: Flags = Flags::of("readonly");
    pub(crate) const DENY_OOM: Flags = Flags::of("denyoom");
    pub(crate) const LOADING: Flags = Flags::of("loading");
    pub(crate) const STALE: Flags = Flags::of("stale");
    pub(crate) const PUBSUB: Flags = Flags::of("pubsub");
    pub(crate) const ASKING: Flags = Flags::of("asking");
    pub(crate) const NO_AUTH: Flags = Flags::of("no_auth");
    pub(crate) const NO_ASYNC_LOADING: Flags = Flags::of("no_async_loading");
    pub(crate) const NO_MULTI: Flags = Flags::of("no_multi");
    pub(crate) const SCRIPTING: Flags = Flags::of("@scripting");
    pub(crate) const NO_SCRIPT: Flags = Flags::of("noscript");
    pub(crate) const BLOCKING: Flags = Flags::of("blocking");
    /// The command needs random numbers.
    pub(crate) const CHANCE: Flags = Flags::of("chance");
    /// The command may read keys that are not among its arguments, as SORT does.
    pub(crate) const KEY_PATTERNS: Flags = Flags::of("key_patterns");
    /// Commands that block during CLIENT PAUSE WRITE (MF-11).
    pub(crate) const MAY_REPLICATE: Flags = Flags(Flags::of("write").0 | Flags::of("may_replicate").0);
    pub(crate) const NONE: Flags = Flags(0);

    /// Parses flags from a space-separated string. In a constant, an unknown flag is a compile error.
    pub(crate) const fn of(words: &str) -> Flags {
        let text = words.as_bytes();
        let mut bits = 0;
        let mut start = 0;
        while start < text.len() {
            let mut end = start;
            while end < text.len() && text[end] != b' ' {
                end += 1;
            }
            bits |= flag_bit(text, start, end);
            start = end + 1;
        }
        Flags(bits)
    }

    /// All flags that are not set.
    pub(crate) const fn inverse(self) -> Flags {
        Flags(!self.0)
    }

    /// Returns these flags without the given ones.
    pub(crate) const fn without(self, flags: Flags) -> Flags {
        Flags(self.0 & !flags.0)
    }

    /// Whether any of these flags is set.
    pub(crate) const fn any(self, flags: Flags) -> bool {
        self.0 & flags.0 != 0
    }

    /// The union of both sets of flags.
    pub(crate) const fn and(self, flags: Flags) -> Flags {
        Flags(self.0 | flags.0)
    }

    /// All ACL categories, with their `@`.
    pub(crate) fn all_groups() -> impl Iterator<Item = &'static str> {
        GROUPS.iter().copied()
    }

    /// The words of the flags, as COMMAND INFO shows them.
    pub(crate) fn words(self) -> impl Iterator<Item = &'static str> {
        self.words_among(SHOWN, 0)
    }

    /// The command's ACL categories, as COMMAND INFO shows them.
    pub(crate) fn groups(self) -> impl Iterator<Item = &'static str> {
        let mut all = self;
        for (flag, group) in IMPLIED {
            // Read-only script commands have the flag `readonly`, but are not in `@read`.
            let is_script = flag.any(Flags::READONLY) && self.any(const { Flags::of("@scripting") });
            if self.any(*flag) && !is_script {
                all = all.and(*group);
            }
        }
        if !self.any(Flags::FAST) {
            all = all.and(const { Flags::of("@slow") });
        }
        all.words_among(GROUPS, SHOWN.len() + HIDDEN.len())
    }

    fn words_among(
        self,
        list: &'static [&'static str],
        first_bit: usize,
    ) -> impl Iterator<Item = &'static str> {
        list.iter().zip(first_bit..).filter(move |(_, bit)| self.any(Flags(1 << bit))).map(|(word, _)| *word)
    }
}

/// The bit of the flag whose name is `text[start..end]`.
const fn flag_bit(text: &[u8], start: usize, end: usize) -> u64 {
    let lists = [SHOWN, HIDDEN, GROUPS];
    let mut list = 0;
    let mut number = 0;
    while list < lists.len() {
        let mut index = 0;
        while index < lists[list].len() {
            if slice_equals(text, start, end, lists[list][index].as_bytes()) {
                return 1 << number;
            }
            (index, number) = (index + 1, number + 1);
        }
        list += 1;
    }
    panic!("a command is declared with a flag that does not exist")
}

const fn slice_equals(text: &[u8], start: usize, end: usize, word: &[u8]) -> bool {
    if end - start != word.len() {
        return false;
    }
    let mut index = 0;
    while index < word.len() {
        if text[start + index] != word[index] {
            return false;
        }
        index += 1;
    }
    true
}
