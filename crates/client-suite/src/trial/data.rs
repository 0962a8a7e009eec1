//! The keys and the password that a trial uses.

/// Hash tags. In the default cluster the first and the last are different slots of n1, and the others belong to n2 and n3.
pub(super) const TAGS: [&str; 4] = ["{b}", "{c}", "{a}", "{f}"];
/// Enough for half a slot to be more than one key.
const STORED_KEYS_PER_TAG: u64 = 4;
/// The pattern of the stored keys, and of no others.
pub(super) const STORED_PATTERN: &str = "*:stored:*";

/// Its punctuation breaks a client that builds a URL for each node without escaping it.
pub(super) const PASSWORD: &str = "p@ss:w/rd+%41";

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

/// Keys whose slot clients get wrong: the first and the last slot, no name, braces that are no tag or not the last one,
/// and bytes beyond ASCII. They do not exist.
pub(super) const UNUSUAL_KEYS: [&str; 11] =
    ["{06S}", "{6ZJ}", "", "{}{b}", "{}{c}", "{{b}}", "{b}{c}", "}{a}", "{b", "ключ", "{鍵}:é"];

/// Odd integers just below 2^53, which a parser gets wrong if it overshoots in floating point. They are not the very last,
/// because cJSON in an adapter would round a number that ends in 1 or 9.
pub(super) const LARGE_INTEGERS: [u64; 2] = [(1 << 53) - 5, (1 << 53) - 7];

/// The number of keys that [`unusual_entry`] has for each tag, and of those among them that come before the large one.
pub(super) const UNUSUAL_ENTRIES: u64 = 5;
pub(super) const SMALL_ENTRIES: u64 = 4;

/// A key whose value clients read wrongly, and that value. Any number selects one.
pub(super) fn unusual_entry(tag: &str, number: u64) -> (String, Option<String>) {
    let key = format!("{tag}:unusual:{}", number % UNUSUAL_ENTRIES);
    let value = match number % UNUSUAL_ENTRIES {
        0 => Some(value_of(&key) + &"ключ鍵🔑".repeat(20)),
        1 => Some(value_of(&key) + "\r\n+OK\r\n$-1\r\n"),
        2 => Some(String::new()),
        3 => None,
        // More than the 16 KiB of a server's reply buffer, and of many clients' read buffers.
        _ => Some(value_of(&key) + &"0123456789".repeat(2_000)),
    };
    (key, value)
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::key_slot;

    use super::*;

    #[test]
    fn the_unusual_keys_begin_with_the_first_and_the_last_slot() {
        let slot = |index: usize| key_slot(UNUSUAL_KEYS[index].as_bytes()).to_string();
        assert_eq!([slot(0), slot(1)], ["0", "16383"]);
    }
}
