//! A set of 128-bit hashes with open addressing, at 16 bytes for each entry. It cannot be iterated, so its order decides
//! nothing.

/// A set of hashes. The hashes 0 and 1 count as equal, because 0 marks a free place.
pub(crate) struct VisitedHashes {
    /// The length is a power of two.
    places: Vec<u128>,
    len: usize,
}

impl VisitedHashes {
    pub(crate) fn new() -> VisitedHashes {
        VisitedHashes { places: vec![0; 1024], len: 0 }
    }

    /// Adds a hash, and returns whether it is new.
    pub(crate) fn insert(&mut self, hash: u128) -> bool {
        if self.len * 4 >= self.places.len() * 3 {
            let doubled = vec![0; self.places.len() * 2];
            for known in std::mem::replace(&mut self.places, doubled).into_iter().filter(|hash| *hash != 0) {
                self.put(known);
            }
        }
        let is_new = self.put(hash.max(1));
        self.len += usize::from(is_new);
        is_new
    }

    fn put(&mut self, hash: u128) -> bool {
        let mask = self.places.len() - 1;
        // The low bits are uniform even in the smallest of several hashes.
        let mut index = hash as usize & mask;
        while self.places[index] != 0 && self.places[index] != hash {
            index = (index + 1) & mask;
        }
        std::mem::replace(&mut self.places[index], hash) == 0
    }
}
