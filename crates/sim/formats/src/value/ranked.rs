//! The ordering of a sorted set: by score, then by the bytes of the member.
//!
//! Members are stored in sorted chunks of a few hundred, so an insertion moves few of them, and a rank is a sum of chunk
//! lengths. No chunk is ever empty.

use std::cmp::Ordering;

use super::Bytes;

/// A chunk with more members than this is split in two.
const LONGEST_PIECE: usize = 512;

/// A score; never NaN. As in Redis, 0.0 and -0.0 are equal.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Score(pub(super) f64);

impl Eq for Score {}

impl PartialOrd for Score {
    fn partial_cmp(&self, other: &Score) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Score {
    fn cmp(&self, other: &Score) -> Ordering {
        self.0.partial_cmp(&other.0).unwrap_or(Ordering::Equal)
    }
}

/// Members in the order of their scores.
#[derive(Clone, Debug, Default)]
pub(super) struct Ranked {
    pieces: Vec<Vec<(Score, Bytes)>>,
}

impl Ranked {
    /// Binary search for the first member for which `is_before` is false. Returns its chunk and its index in that chunk.
    fn find(&self, is_before: impl Fn(Score, &[u8]) -> bool) -> (usize, usize) {
        let is_before = |(score, member): &(Score, Bytes)| is_before(*score, member);
        let piece = self.pieces.partition_point(|piece| is_before(piece.last().expect("no piece is empty")));
        (piece, self.pieces.get(piece).map_or(0, |members| members.partition_point(is_before)))
    }

    /// Counts the members for which `is_before` is true; these must all sort first.
    pub(super) fn count_before(&self, is_before: impl Fn(Score, &[u8]) -> bool) -> usize {
        let (piece, place) = self.find(is_before);
        self.pieces[..piece].iter().map(Vec::len).sum::<usize>() + place
    }

    /// Iterates over the members, starting at this rank.
    pub(super) fn from(&self, mut rank: usize) -> impl Iterator<Item = &(Score, Bytes)> + Clone {
        let is_passed = |piece: &&Vec<(Score, Bytes)>| {
            let passed = piece.len() <= rank;
            rank -= if passed { piece.len() } else { 0 };
            passed
        };
        let first = self.pieces.iter().take_while(is_passed).count();
        self.pieces[first..].iter().flatten().skip(rank)
    }

    pub(super) fn insert(&mut self, score: Score, member: Bytes) {
        let (mut piece, mut place) = self.find(|other, bytes| (other, bytes) < (score, &*member));
        if piece == self.pieces.len() {
            // The member sorts after all others: append it to the last chunk, or start the first.
            match self.pieces.last() {
                Some(last) => (piece, place) = (piece - 1, last.len()),
                None => self.pieces.push(Vec::new()),
            }
        }
        let members = &mut self.pieces[piece];
        members.insert(place, (score, member));
        if members.len() > LONGEST_PIECE {
            let rest = members.split_off(LONGEST_PIECE / 2);
            self.pieces.insert(piece + 1, rest);
        }
    }

    /// Removes a member, which must exist with this score.
    pub(super) fn remove(&mut self, score: Score, member: &[u8]) {
        let (piece, place) = self.find(|other, bytes| (other, bytes) < (score, member));
        self.pieces[piece].remove(place);
        if self.pieces[piece].is_empty() {
            self.pieces.remove(piece);
        }
    }
}
