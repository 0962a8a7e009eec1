//! Random elements of a collection: HRANDFIELD, SRANDMEMBER and ZRANDMEMBER.
//!
//! A positive count returns distinct elements; a negative count may return an element several times.

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use crate::data::keyspace::{Collection, sample_distinct_indexes};
use crate::text::arguments::{required_integer, syntax_error, word};

/// The largest negative count that is accepted. A real server has no limit, and works until the client disconnects.
pub(in crate::data) const MOST_DRAWS: u64 = 10_000_000;

/// The randomly picked elements, and the form of the reply.
pub(super) struct DrawnElements {
    /// The indexes of the picked elements in the collection.
    pub(super) places: Vec<usize>,
    /// Whether the command had no count, so that the reply is a single element.
    is_single: bool,
    /// Whether the reply includes values or scores.
    with_values: bool,
}

impl DrawnElements {
    /// Builds the reply from the picked elements and their values.
    pub(super) fn reply(&self, cx: &KeyContext<'_>, chosen: Vec<(Reply, Reply)>) -> Reply {
        let mut names = chosen.into_iter();
        if self.is_single {
            return names.next().map_or(Reply::Null, |(name, _)| name);
        }
        if self.with_values { cx.pairs(names) } else { Reply::Array(names.map(|(name, _)| name).collect()) }
    }
}

/// Picks random elements for the arguments `key [count [option]]`. Returns `None` if a single element is requested
/// and the collection is empty.
pub(super) fn choose<C: Collection>(
    cx: &mut KeyContext<'_>,
    command: &Command,
    option: &str,
    len: impl Fn(&C) -> usize,
) -> Result<Option<DrawnElements>, Reply> {
    if command.len() > 3 && option.is_empty() {
        return Err(syntax_error());
    }
    let is_single = command.len() == 2;
    let count = if is_single { 1 } else { required_integer(command, 2)? };
    if count == i64::MIN {
        return Err(Reply::err(format_args!(
            "value is out of range, value must between {} and {}",
            -i64::MAX,
            i64::MAX
        )));
    }
    let with_values = command.len() > 3;
    if command.len() > 4 || with_values && !command.is(3, option) {
        return Err(syntax_error());
    }
    if with_values && count.unsigned_abs() > i64::MAX as u64 / 2
        || count < 0 && count.unsigned_abs() > MOST_DRAWS
    {
        return Err(Reply::err("value is out of range"));
    }
    let len = cx.collection::<C>(word(command, 1))?.map_or(0, len);
    if is_single && len == 0 {
        return Ok(None);
    }
    let chooser = &mut cx.execution.chooser;
    let places = match usize::try_from(count) {
        Ok(count) if count >= len => (0..len).collect(),
        Ok(count) => sample_distinct_indexes(len, count, &mut |bound| chooser.below(bound.into()) as u32)
            .into_iter()
            .collect(),
        Err(_) if len == 0 => Vec::new(),
        Err(_) => (0..count.unsigned_abs()).map(|_| chooser.below(len as u64) as usize).collect(),
    };
    Ok(Some(DrawnElements { places, is_single, with_values }))
}
