//! Recognises a secret by any eight consecutive bytes of it, wherever a quotation has cut it.

use std::ops::Range;

use rcsim_protocol::SharedSort;

/// Fewer bytes, such as `1` or `test`, also occur by chance.
pub(super) const PIECE_LENGTH: usize = 8;

/// The hosts under which a program finds the simulated servers, whose addresses a report has to show.
const LOOPBACK: [&str; 2] = ["localhost", "127.0.0.1"];

/// All pieces of some secrets.
#[derive(Clone, Default)]
pub(super) struct Pieces {
    /// Sorted by their bytes.
    all: Vec<Piece>,
}

#[derive(Clone, Copy)]
struct Piece {
    bytes: u64,
    /// Whether it is also part of a text that is no secret.
    is_public: bool,
}

/// A part of a text that consists of overlapping pieces.
pub(super) struct Stretch {
    pub(super) at: Range<usize>,
    /// Whether all these pieces are public.
    pub(super) is_public: bool,
}

impl Pieces {
    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(super) fn add(&mut self, secret: &[u8]) {
        self.all.extend(windows(secret).map(|bytes| Piece { bytes, is_public: false }));
        // A piece that was public before stays so.
        self.all.shared_sort_by_key(|piece| (piece.bytes, !piece.is_public));
        self.all.dedup_by_key(|piece| piece.bytes);
        for address in loopback_addresses(secret) {
            self.allow(address);
        }
    }

    /// Marks the pieces that this text has too as public.
    pub(super) fn allow(&mut self, public: &[u8]) {
        for bytes in windows(public) {
            if let Some(index) = self.position(bytes) {
                self.all[index].is_public = true;
            }
        }
    }

    pub(super) fn stretches_in(&self, text: &[u8]) -> Vec<Stretch> {
        let mut stretches = Vec::<Stretch>::new();
        if self.is_empty() {
            return stretches;
        }
        for (start, bytes) in windows(text).enumerate() {
            let Some(index) = self.position(bytes) else { continue };
            let is_public = self.all[index].is_public;
            let end = start + PIECE_LENGTH;
            match stretches.last_mut() {
                Some(last) if start < last.at.end => {
                    last.at.end = end;
                    last.is_public &= is_public;
                }
                _ => stretches.push(Stretch { at: start..end, is_public }),
            }
        }
        stretches
    }

    fn position(&self, bytes: u64) -> Option<usize> {
        self.all.binary_search_by_key(&bytes, |piece| piece.bytes).ok()
    }
}

fn windows(text: &[u8]) -> impl Iterator<Item = u64> {
    text.windows(PIECE_LENGTH).map(|it| u64::from_be_bytes(it.try_into().expect("a piece has eight bytes")))
}

/// Each `localhost:7000` in a value such as a URL or a list of nodes.
fn loopback_addresses(value: &[u8]) -> Vec<&[u8]> {
    let mut addresses = Vec::new();
    for host in LOOPBACK.iter().flat_map(|host| super::occurrences(value, host.as_bytes())) {
        let rest = &value[host.end..];
        let port_length = match rest.strip_prefix(b":") {
            Some(port) => 1 + port.iter().take(5).take_while(|byte| byte.is_ascii_digit()).count(),
            None => 0,
        };
        addresses.push(&value[host.start..host.end + port_length]);
    }
    addresses
}
