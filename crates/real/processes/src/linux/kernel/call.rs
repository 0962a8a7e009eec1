//! A system call, its outcome, and the memory that it writes.

use rcsim_preload::channel::{CallHeader, LARGEST_TRANSFER};
use rcsim_process_api::{BinaryError, RequestId};

#[derive(Clone, Copy, Debug, Default)]
pub(in crate::linux) struct Call<'a> {
    pub(in crate::linux) number: i64,
    pub(in crate::linux) arguments: [u64; 6],
    /// The result that the library has already returned, or [`CallHeader::WAITS`].
    pub(in crate::linux) predicted: i64,
    /// The memory behind up to two pointer arguments; the library's `inputs.rs` lists them.
    pub(in crate::linux) inputs: [&'a [u8]; 2],
}

impl Call<'_> {
    /// An argument of the C type `int`.
    pub(super) fn int(&self, index: usize) -> i32 {
        self.arguments[index] as i32
    }

    /// The call in the form that [`Calls`] reads.
    pub(super) fn encode_into(&self, bytes: &mut Vec<u8>) {
        let Self { number, arguments, predicted, inputs } = *self;
        bytes.clear();
        bytes.extend(
            CallHeader { number, arguments, predicted, input_lengths: inputs.map(<[u8]>::len) }.encode(),
        );
        inputs.iter().for_each(|input| bytes.extend_from_slice(input));
    }
}

/// The most input of one call: a buffer, and a small structure such as an address.
const LARGEST_INPUT: usize = LARGEST_TRANSFER + 128;

/// The calls in a mailbox, up to the first that is malformed.
pub(in crate::linux) struct Calls<'a>(&'a [u8]);

impl<'a> Calls<'a> {
    pub(in crate::linux) fn new(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    /// Whether the bytes are what the library writes before it returns the baton: whole calls, of which exactly the
    /// last one waits.
    pub(in crate::linux) fn are_complete(bytes: &'a [u8]) -> bool {
        let mut calls = Self(bytes);
        calls.any(|call| call.predicted == CallHeader::WAITS) && calls.0.is_empty()
    }
}

impl<'a> Iterator for Calls<'a> {
    type Item = Call<'a>;

    fn next(&mut self) -> Option<Call<'a>> {
        let (header, rest) = self.0.split_first_chunk()?;
        let CallHeader { number, arguments, predicted, input_lengths } = CallHeader::decode(header);
        let (first, rest) = rest.split_at_checked(input_lengths[0])?;
        let (second, rest) = rest.split_at_checked(input_lengths[1])?;
        if first.len() + second.len() > LARGEST_INPUT {
            return None;
        }
        self.0 = rest;
        Some(Call { number, arguments, predicted, inputs: [first, second] })
    }
}

/// The result of a call that has succeeded, or the reason why it has not.
pub(super) type CallResult<T = i64> = Result<T, Stop>;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// The call fails with this `errno`.
    Errno(i32),
    /// The thread blocks, at most until this monotonic time.
    Blocked(Blocker, Option<u64>),
    /// The calling thread no longer exists.
    Ended,
    /// The simulation cannot continue.
    Refused(BinaryError),
}

impl Stop {
    pub(super) fn unsimulated(name: impl Into<String>) -> Self {
        Self::Refused(BinaryError::UnsimulatedCall(name.into()))
    }
}

pub(super) fn fail<T>(errno: i32) -> CallResult<T> {
    Err(Stop::Errno(errno))
}

/// The thing that a blocked thread waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Blocker {
    /// A descriptor or a child; after a signal the call can be restarted.
    Transfer,
    /// A descriptor in `poll` or `select`.
    Poll,
    /// A descriptor in `epoll_wait`.
    EventLoop,
    /// A wake-up at this address. The number orders the waiters.
    Futex(u64, u64),
    /// Time.
    Sleep,
    /// Time, which no signal cuts short.
    Work,
    /// The host; no signal interrupts that.
    Host(RequestId),
}

/// Writes to the memory of a process, in the form of the mailbox.
#[derive(Clone, Default)]
pub(super) struct Stores(Vec<u8>);

impl Stores {
    /// Writes bytes, unless the address is null.
    pub(super) fn put(&mut self, address: u64, bytes: &[u8]) {
        if address != 0 && !bytes.is_empty() {
            self.0.extend(address.to_ne_bytes());
            self.0.extend(bytes.len().to_ne_bytes());
            self.0.extend_from_slice(bytes);
        }
    }

    pub(super) fn put_int(&mut self, address: u64, value: i32) {
        self.put(address, &value.to_ne_bytes());
    }

    /// Writes a structure whose fields all have 8 bytes.
    pub(super) fn put_words<const N: usize>(&mut self, address: u64, words: [u64; N]) {
        self.put(address, words.map(u64::to_ne_bytes).as_flattened());
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}

/// The `N` bytes at an offset of an input; zeros if the input is too short.
pub(super) fn field<const N: usize>(input: &[u8], offset: usize) -> [u8; N] {
    input.get(offset..).and_then(<[u8]>::first_chunk).copied().unwrap_or([0; N])
}

/// The field with an index in a structure whose fields all have 8 bytes.
pub(super) fn word(input: &[u8], index: usize) -> u64 {
    u64::from_ne_bytes(field(input, index * 8))
}

pub(super) const SECOND_NS: u64 = 1_000_000_000;

/// A `timespec` in ns; `None` for a null pointer.
pub(super) fn timespec_ns(input: &[u8]) -> Option<u64> {
    (!input.is_empty()).then(|| word(input, 0).saturating_mul(SECOND_NS).saturating_add(word(input, 1)))
}

/// A `timeval` in ns; `None` for a null pointer.
pub(super) fn timeval_ns(input: &[u8]) -> Option<u64> {
    let fraction_ns = word(input, 1).saturating_mul(1000);
    (!input.is_empty()).then(|| word(input, 0).saturating_mul(SECOND_NS).saturating_add(fraction_ns))
}
