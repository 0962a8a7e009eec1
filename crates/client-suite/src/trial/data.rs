//! The keys that a trial uses.

/// Hash tags. In the default cluster the first and the last are different slots of n1, and the others belong to n2 and n3.
pub(super) const TAGS: [&str; 4] = ["{b}", "{c}", "{a}", "{f}"];
/// Enough for half a slot to be more than one key.
const STORED_KEYS_PER_TAG: u64 = 4;
/// The pattern of the stored keys, and of no others.
pub(super) const STORED_PATTERN: &str = "*:stored:*";

/// A key that exists from the start and never changes. Any number selects one.
pub(super) fn stored_key(tag: &str, number: u64) -> String {
    format!("{tag}:stored:{}", number % STORED_KEYS_PER_TAG)
}

pub(super) fn stored_keys(tag: &str) -> impl Iterator<Item = String> {
    (0..STORED_KEYS_PER_TAG).map(move |number| stored_key(tag, number))
}

/// The value names its key, so the reply to another request cannot pass for it.
pub(super) fn value_of(key: &str) -> String {
    format!("value of {key}")
}
