//! SCAN and RANDOMKEY.
//!
//! Keys come in the [iteration order of the keyspace](crate::data::keyspace). COUNT limits the keys examined, before
//! MATCH and TYPE filter them. Cursors are parsed as leniently as by `strtoul`.

use rcsim_protocol::slot::hash_tag;
use rcsim_protocol::{Change, Command, Reply, Slot, Version, key_slot};

use super::KeyContext;
use super::scan_cursor::ScanCursor;
use crate::context::Chance;
use crate::data::keyspace::{Bytes, Keyspace};
use crate::text::arguments::{ReplyResult, parse_slot_argument, required_integer, shown, syntax_error, word};
use crate::text::pattern::Glob;

/// The number of keys that RANDOMKEY tries before it returns an expired one, if all keys have a TTL.
const TRIES: usize = 100;

const TYPES: [&str; 6] = ["string", "list", "set", "zset", "hash", "stream"];

/// The options that leave values out of the reply, each with the change that adds it and the command that takes it.
const OMISSIONS: [(Change, &str, &str); 2] =
    [(Change::ScansOmitValues, "NOVALUES", "HSCAN"), (Change::ScansOmitScores, "NOSCORES", "ZSCAN")];

/// The options COUNT, MATCH and TYPE of the SCAN commands.
pub(super) struct ScanFilter<'a> {
    pub(super) count: usize,
    pub(super) pattern: Option<&'a [u8]>,
    glob: Glob<'a>,
    /// The option SLOT of CLUSTERSCAN.
    pub(super) slot: Option<Slot>,
    kind: Option<&'a [u8]>,
    /// NOVALUES or NOSCORES: only the names of the elements are returned (DV-92).
    pub(super) omits_values: bool,
}

impl<'a> ScanFilter<'a> {
    /// Parses the options after the cursor, which is the argument at index `cursor`. Only scans of keys accept TYPE.
    pub(super) fn parse(
        command: &'a Command,
        cursor: usize,
        version: Version,
    ) -> Result<ScanFilter<'a>, Reply> {
        let mut wanted = ScanFilter {
            count: 10,
            pattern: None,
            glob: Glob::new(b"*"),
            slot: None,
            kind: None,
            omits_values: false,
        };
        let mut indexes = cursor + 1..command.len();
        while let Some(index) = indexes.next() {
            let is_given = |(change, option, _): &&(Change, &str, &str)| {
                version.has(*change) && command.is(index, option)
            };
            if let Some((_, option, name)) = OMISSIONS.iter().find(is_given) {
                if !command.is(0, name) {
                    return Err(Reply::err(format_args!("{option} option can only be used in {name}")));
                }
                wanted.omits_values = true;
                continue;
            }
            indexes.next();
            let value = command.word(index + 1).ok_or_else(syntax_error)?;
            if command.is(index, "count") {
                let count = usize::try_from(required_integer(command, index + 1)?);
                wanted.count = count.ok().filter(|count| *count > 0).ok_or_else(syntax_error)?;
            } else if command.is(index, "match") {
                (wanted.pattern, wanted.glob) = (Some(value), Glob::new(value));
            } else if cursor == 1 && command.is(index, "type") {
                if version.has(Change::TypesAreChecked)
                    && !TYPES.iter().any(|name| command.is(index + 1, name))
                {
                    return Err(Reply::err(format_args!("unknown type name '{}'", shown(value, usize::MAX))));
                }
                wanted.kind = Some(value);
            } else if command.is(0, "clusterscan") && command.is(index, "slot") {
                if wanted.slot.is_some() {
                    return Err(Reply::err("SLOT option can only be specified once"));
                }
                wanted.slot = Some(parse_slot_argument(command, index + 1)?);
            } else {
                return Err(syntax_error());
            }
        }
        Ok(wanted)
    }

    /// Whether a key or element matches the MATCH pattern.
    pub(super) fn fits(&self, name: &[u8]) -> bool {
        self.pattern.is_none_or(|pattern| pattern == b"*" || self.glob.matches(name))
    }

    /// Fails if the pattern took too many steps, so that matches may be missing.
    pub(super) fn check_limit(&self) -> Result<(), Reply> {
        self.glob.check_limit()
    }
}

/// The slot of all keys that match a pattern; `None` if a wildcard comes before the end of its hash tag.
pub(super) fn pattern_slot(pattern: &[u8]) -> Option<Slot> {
    let literal = pattern.split(|byte| b"*?[\\".contains(byte)).next().unwrap_or_default();
    (literal == pattern || hash_tag(literal) != literal).then(|| key_slot(literal))
}

/// Parses a cursor like `strtoul`: it may have a sign or be empty, and a NUL byte ends it. Later versions allow leading
/// blanks, but no minus sign and no empty cursor (DV-74).
pub(super) fn parse_cursor(word: &[u8], version: Version) -> Option<u64> {
    let mut word = word.split(|byte| *byte == 0).next().unwrap_or_default();
    if version.has(Change::CursorsAreUnsigned) {
        word =
            Some(word.trim_ascii_start()).filter(|digits| !digits.is_empty() && !digits.starts_with(b"-"))?;
    }
    let (negative, digits) = match word.split_first() {
        Some((b'-', digits)) if !digits.is_empty() => (true, digits),
        Some((b'+', digits)) if !digits.is_empty() => (false, digits),
        _ => (false, word),
    };
    let step = |number: u64, digit: &u8| {
        let digit = digit.is_ascii_digit().then(|| u64::from(digit - b'0'))?;
        number.checked_mul(10)?.checked_add(digit)
    };
    let number = digits.iter().try_fold(0, step)?;
    Some(if negative { number.wrapping_neg() } else { number })
}

/// RANDOMKEY. If all keys have a TTL and the node may not delete them, the reply can be an expired key.
pub(crate) fn randomkey(cx: &mut KeyContext<'_>, chance: &mut dyn Chance) -> ReplyResult {
    let mut tries = 0;
    loop {
        if cx.keyspace.len() == cx.imports.count_hidden(cx.keyspace) {
            return Ok(Reply::Null);
        }
        let keys = cx.keyspace.len() as u32;
        let index = chance.below(keys) as usize;
        let key = Bytes::clone(cx.keyspace.nth_key(index).expect("the index is below the number of keys"));
        if cx.imports.hides(&key) {
            continue;
        }
        tries += 1;
        let all_end = cx.keyspace.expiring_len() == cx.keyspace.len();
        if cx.look_up_untracked(&key).is_some() || (all_end && tries >= TRIES && !cx.keyspace.is_empty()) {
            return Ok(Reply::bulk(key));
        }
    }
}

pub(crate) fn scan(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let cursor =
        parse_cursor(word(command, 1), cx.behaviour.version).ok_or_else(|| Reply::err("invalid cursor"))?;
    let wanted = ScanFilter::parse(command, 1, cx.behaviour.version)?;
    let mut cursor = ScanCursor::decode(cursor, cx);
    let mut from = Keyspace::cursor_at(cursor.position);
    // The hash table in which the cursor is: that of one slot, or the only one (DV-74).
    let has_table_per_slot = cx.behaviour.version.has(Change::SlotsAreScannedInTurn);
    let slot = if has_table_per_slot { Keyspace::slot_of_cursor(from) } else { None };
    let is_in_table = |at: u64| slot.is_none() || Keyspace::slot_of_cursor(at) == slot;
    let start = slot.map_or(0, Keyspace::cursor_of_slot);
    if cursor.is_foreign() && from != start {
        let count_from = |at| cx.keyspace.keys_from(at).take_while(|(at, _)| is_in_table(*at)).count();
        cursor.take_over(count_from(from), count_from(start));
        from = start;
    }
    let (next, found) = scan_keys(cx, from, None, &wanted, &|at, key| is_in_table(at) && cursor.skips(key));
    let cursor = if is_in_table(next) { cursor } else { cursor.in_next_table() };
    let next = cursor.encode(cx.keyspace.position_of(next));
    wanted.check_limit()?;
    Ok(Reply::Array(vec![Reply::bulk(next.to_string()), Reply::Array(found)]))
}

/// Scans from a cursor on, at most to the end of the slot `last`. Returns the next cursor, 0 at the end, and the keys.
pub(super) fn scan_keys(
    cx: &mut KeyContext<'_>,
    cursor: u64,
    last: Option<Slot>,
    wanted: &ScanFilter<'_>,
    is_skipped: &dyn Fn(u64, &[u8]) -> bool,
) -> (u64, Vec<Reply>) {
    let is_in_range =
        |(cursor, _): &(u64, &Bytes)| last.is_none() || Keyspace::slot_of_cursor(*cursor) <= last;
    let is_shown = |(at, key): &(u64, &Bytes)| !cx.imports.hides(key) && !is_skipped(*at, key);
    let mut keys = cx.keyspace.keys_from(cursor).take_while(is_in_range).filter(is_shown).fuse();
    let looked_at: Vec<Bytes> = keys.by_ref().take(wanted.count).map(|(_, key)| key.clone()).collect();
    let next = keys.next().map_or(0, |(cursor, _)| cursor);
    drop(keys);
    let mut found = Vec::new();
    for key in looked_at {
        if !wanted.fits(&key) {
            continue;
        }
        let Some(entry) = cx.look_up_untracked(&key) else { continue };
        let kind = entry.value.type_name().as_bytes();
        if wanted.kind.is_none_or(|wanted| kind.eq_ignore_ascii_case(wanted)) {
            found.push(Reply::bulk(key));
        }
    }
    (next, found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cursors_have_the_forms_that_redis_reads() {
        let read = |word: &str| parse_cursor(word.as_bytes(), Version::Redis70);
        assert_eq!(
            (read(""), read("007"), read("+7"), read("-1")),
            (Some(0), Some(7), Some(7), Some(u64::MAX))
        );
        assert_eq!((read("\0\u{ff}"), read("12\0x")), (Some(0), Some(12)));
        for word in ["-", " 0", "0 ", "0x1", "1.5", "18446744073709551616"] {
            assert_eq!(read(word), None, "{word:?}");
        }
        let later = ["-1", "", "+0", " 0"].map(|word| parse_cursor(word.as_bytes(), Version::EXTREMES[1]));
        assert_eq!(later, [None, None, Some(0), Some(0)]);
    }
}
