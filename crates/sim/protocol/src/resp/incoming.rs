//! A buffer for received bytes.

/// A buffer that was larger than this is given back once everything in it is read.
const KEPT: usize = 1024 * 1024;

/// A buffer of received bytes: they are added at the end and read from the front.
#[derive(Clone, Debug, Default)]
pub(super) struct ReceiveBuffer {
    bytes: Vec<u8>,
    /// The number of bytes that were read.
    read: usize,
    /// Unread bytes already searched for a line end.
    searched: usize,
}

impl ReceiveBuffer {
    /// Adds received bytes.
    pub(super) fn feed(&mut self, bytes: &[u8]) {
        if self.read > self.bytes.len() / 2 {
            self.bytes.drain(..self.read);
            self.read = 0;
        }
        self.bytes.extend_from_slice(bytes);
    }

    pub(super) fn capacity(&self) -> usize {
        self.bytes.capacity()
    }

    /// The unread bytes.
    pub(super) fn rest(&self) -> &[u8] {
        &self.bytes[self.read..]
    }

    /// Makes room for this number of unread bytes, so that a long word does not move while it arrives.
    pub(super) fn reserve(&mut self, unread: usize) {
        if self.read + unread > self.bytes.capacity() {
            self.bytes.drain(..self.read);
            self.read = 0;
            self.bytes.reserve_exact(unread.saturating_sub(self.bytes.len()));
        }
    }

    /// Marks this many bytes as read.
    pub(super) fn advance(&mut self, count: usize) {
        self.read += count;
        self.searched = 0;
        debug_assert!(self.read <= self.bytes.len(), "no more is read than there is");
        if self.read == self.bytes.len() && self.bytes.capacity() > KEPT {
            *self = ReceiveBuffer::default();
        }
    }

    /// The distance to the first of these bytes. Bytes are searched only once, even if they arrive in small pieces, so the
    /// same bytes must be searched until the line is read.
    pub(super) fn find(&mut self, wanted: [u8; 2]) -> Option<usize> {
        let unsearched = &self.bytes[self.read + self.searched..];
        let found = unsearched.iter().position(|byte| wanted.contains(byte));
        self.searched += found.unwrap_or(unsearched.len());
        found.map(|_| self.searched)
    }
}
