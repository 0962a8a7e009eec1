//! The limits of a scenario's size (`docs/reference/limits.md`), and a reader of files that keeps the first of them.

use std::io::{self, Read};

use crate::model::{QuantityError, Span};

/// The longest file, in bytes. The nodes.conf files of 1,000 nodes together have half of it.
pub(crate) const LONGEST_FILE: usize = 256 << 20;
/// The most values in one JSON text.
pub(crate) const MOST_VALUES: usize = 2_000_000;
/// The most levels of lists and objects, and the most parts in the path of a `--set` option.
pub(crate) const DEEPEST_VALUE: usize = 64;
/// The most prefixes in one target, such as the two in `replica-of:master-of:n1`.
pub(crate) const DEEPEST_TARGET: usize = 16;
/// The most faults that a nemesis draws on average. Its plan stays below [`MOST_VALUES`].
pub(crate) const MOST_DRAWS: u64 = 100_000;
/// The most times that one `every` entry acts; also the largest value of its `times`.
pub(crate) const MOST_ROUNDS: u64 = 1_000_000;
/// The most keys in one multi-key operation or transaction. The first such operation takes about 900 bytes for each key.
pub(crate) const MOST_KEYS_IN_OPERATION: u32 = 4_000_000;
/// An operation with more keys than this is large.
pub(crate) const LARGE_OPERATION_KEYS: u32 = 10_000;
/// The most keys in all large operations of a client together. The history of a run keeps about 300 bytes for each.
pub(crate) const MOST_KEYS_IN_LARGE_OPERATIONS: u64 = 100_000_000;

/// The longest duration: ten years. Sums of several still fit into the 584 years that a clock can count.
pub(crate) const LONGEST_DURATION: Span = Span::from_secs(10 * 365 * 86_400);
/// The longest latency, fsync or turn of an event loop. The end of a run waits for multiples of them.
pub const LONGEST_DELAY: Span = Span::from_secs(86_400);

/// Checks that a duration from a user is at most ten years.
///
/// # Errors
/// It is longer.
pub fn limited_duration(span: Span) -> Result<Span, QuantityError> {
    match span > LONGEST_DURATION {
        true => Err(QuantityError {
            message: "this duration is more than the limit of ten years".to_owned(),
            help: "choose a shorter time".to_owned(),
        }),
        false => Ok(span),
    }
}

/// Reads a whole file or pipe. An endless source, such as `/dev/zero`, is refused.
///
/// # Errors
/// The source cannot be read, or has more than 256 MiB.
pub fn read_limited(source: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(LONGEST_FILE as u64 + 1).read_to_end(&mut bytes)?;
    match bytes.len() > LONGEST_FILE {
        true => Err(io::Error::new(io::ErrorKind::FileTooLarge, too_long())),
        false => Ok(bytes),
    }
}

/// The reason for refusing a text above [`LONGEST_FILE`].
pub(crate) fn too_long() -> String {
    format!("it has more than {} MiB, the limit for one file", LONGEST_FILE >> 20)
}
