//! The HyperLogLog commands. The cardinality is cached in the string itself, so even PFCOUNT may modify the key and be
//! propagated.

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use super::hll_registers::{Addition, BadRegisters, Registers, add_to_dense, cached_count, plan_addition};
use crate::data::keyspace::StringForm;
use crate::text::arguments::{ReplyResult, word};

/// The HyperLogLog at a key.
fn read_hyperloglog(cx: &mut KeyContext<'_>, key: &[u8]) -> Result<Option<Registers>, Reply> {
    cx.string_at(key)?.map(|bytes| Registers::read(&bytes)).transpose().map_err(refusal)
}

fn refusal(why: BadRegisters) -> Reply {
    Reply::error(match why {
        BadRegisters::OtherString => "WRONGTYPE Key is not a valid HyperLogLog string value.",
        BadRegisters::Corrupted => "INVALIDOBJ Corrupted HLL object detected",
    })
}

fn longest_sparse(cx: &KeyContext<'_>) -> usize {
    usize::try_from(cx.settings.hll_sparse_max_bytes).unwrap_or(usize::MAX)
}

fn store_hyperloglog(cx: &mut KeyContext<'_>, key: &[u8], mut registers: Registers) {
    cx.store_string(key, registers.write(longest_sparse(cx)));
    cx.keyspace.set_string_form(key, StringForm::Edited);
}

pub(crate) fn pfadd(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let elements = command.words().skip(2).collect::<Vec<_>>();
    let known = cx.string_at(key)?;
    let longest = longest_sparse(cx);
    let addition =
        known.as_ref().map_or(Ok(Addition::Decode), |bytes| plan_addition(bytes, &elements, longest));
    let mut changes = usize::from(known.is_none());
    match addition.map_err(refusal)? {
        Addition::Nothing => {}
        Addition::InPlace => {
            drop(known);
            cx.keyspace.edit_string(key, &mut |string| {
                changes = elements.iter().filter(|it| add_to_dense(string, it)).count()
            });
        }
        Addition::Replace(bytes, count) => {
            changes = count;
            cx.keyspace.edit_string(key, &mut |string| string.overwrite(&bytes));
        }
        Addition::Decode => {
            let mut registers =
                known.map(|bytes| Registers::read(&bytes)).transpose().map_err(refusal)?.unwrap_or_default();
            changes += elements.iter().filter(|element| registers.add(element)).count();
            if changes > 0 {
                registers.invalidate_cached_count();
                cx.keyspace.edit_string(key, &mut |string| *string = registers.write(longest).into());
            }
        }
    }
    cx.add_dirty(changes);
    Ok(Reply::Integer(i64::from(changes > 0)))
}

pub(crate) fn pfcount(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    if command.len() > 2 {
        let mut all = Registers::default();
        for key in command.words().skip(1) {
            all.merge(&read_hyperloglog(cx, key)?.unwrap_or_default());
        }
        return Ok(Reply::Integer(all.count() as i64));
    }
    let key = word(command, 1);
    let Some(bytes) = cx.string_at(key)? else { return Ok(Reply::Integer(0)) };
    if let Some(count) = cached_count(&bytes).map_err(refusal)? {
        return Ok(Reply::Integer(count as i64));
    }
    let mut registers = Registers::read(&bytes).map_err(refusal)?;
    let count = registers.count();
    registers.cache_count(count);
    store_hyperloglog(cx, key, registers);
    Ok(Reply::Integer(count as i64))
}

pub(crate) fn pfmerge(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    cx.begin_reading_sources();
    let mut all = read_hyperloglog(cx, word(command, 1))?.unwrap_or_default();
    for key in command.words().skip(2) {
        all.merge(&read_hyperloglog(cx, key)?.unwrap_or_default());
    }
    all.invalidate_cached_count();
    // In import mode, reading the destination has not deleted it (DV-131).
    cx.end_reading_sources();
    cx.drop_if_expired(word(command, 1));
    store_hyperloglog(cx, word(command, 1), all);
    Ok(Reply::ok())
}

/// PFSELFTEST: at each power of ten both encodings must give the same estimate, and that must be within five
/// standard errors (4 %). A real server counts to ten million, which would stall a simulation for seconds.
pub(crate) fn self_test() -> ReplyResult {
    let mut registers = Registers::default();
    let mut added = 0_u64;
    for count in [1, 10, 100, 1_000, 10_000, 100_000] {
        (added..count).for_each(|element| _ = registers.add(&element.to_le_bytes()));
        added = count;
        let estimate = registers.count();
        let survives = |longest| {
            Registers::read(&registers.clone().write(longest)).is_ok_and(|read| read.count() == estimate)
        };
        if !survives(0) || !survives(usize::MAX) {
            return Err(Reply::error(format!(
                "TESTFAILED an encoding changes the estimate for {count} elements"
            )));
        }
        if estimate.abs_diff(count) > count.div_ceil(25) {
            return Err(Reply::error(format!("TESTFAILED {count} elements are estimated as {estimate}")));
        }
    }
    Ok(Reply::ok())
}
