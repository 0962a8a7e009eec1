//! The contents of one file: in the page cache, on the disk, and the dirty pages.

use std::collections::BTreeMap;

use rcsim_engine::{Nanos, Span};

use super::content::{Document, FileContent};

const PAGE: usize = 4096;
const SECTOR: usize = 512;
/// The kernel writes dirty pages back after this time (`dirty_expire_centisecs`).
const WRITE_BACK: Span = Span::from_secs(30);

/// The work of an fsync: the pages that were dirty at its start, and the length at that time.
#[derive(Clone, Debug)]
pub(super) struct Sync {
    pages: BTreeMap<u32, Nanos>,
    length: usize,
    length_since: Option<Nanos>,
    shortest: usize,
}

impl Sync {
    pub(super) fn shift_time_back(&mut self, by: Span) {
        self.pages.values_mut().chain(&mut self.length_since).for_each(|since| *since = *since - by);
    }

    /// Adds the work of another fsync of the same file.
    pub(super) fn include(&mut self, earlier: &Sync) {
        self.pages.extend(&earlier.pages);
        self.length_since = self.length_since.or(earlier.length_since);
        self.shortest = self.shortest.min(earlier.shortest);
    }
}

#[derive(Clone, Debug)]
pub(super) struct CachedFile {
    /// Both share their memory while they are equal.
    cached: FileContent,
    durable: FileContent,
    /// The dirty pages by number, and since when they are dirty.
    dirty: BTreeMap<u32, Nanos>,
    /// Since when the durable length is outdated.
    length_since: Option<Nanos>,
    /// The shortest length of the file since its length was last durable. Data behind it was written later, so the
    /// file on the disk cannot be longer without that data. `None`: it is as long as on the disk, and perhaps not made
    /// yet.
    shortest: Option<usize>,
}

impl CachedFile {
    /// A new, empty file.
    pub(super) fn created(now: Nanos) -> Self {
        Self {
            cached: FileContent::default(),
            durable: FileContent::default(),
            dirty: BTreeMap::new(),
            length_since: Some(now),
            shortest: Some(0),
        }
    }

    pub(super) fn durable(content: FileContent) -> Self {
        let cached = content.clone();
        Self { cached, durable: content, dirty: BTreeMap::new(), length_since: None, shortest: None }
    }

    pub(super) fn shift_time_back(&mut self, by: Span) {
        self.dirty.values_mut().chain(&mut self.length_since).for_each(|since| *since = *since - by);
    }

    fn shortest(&self) -> usize {
        self.shortest.unwrap_or_else(|| self.durable.len())
    }

    pub(super) fn cached(&self) -> &[u8] {
        &self.cached
    }

    pub(super) fn is_dirty(&self) -> bool {
        !self.dirty.is_empty()
    }

    pub(super) fn durable_part(&self) -> &[u8] {
        &self.durable
    }

    pub(super) fn write(&mut self, now: Nanos, offset: usize, bytes: &[u8]) {
        let end = offset + bytes.len();
        let start = offset.min(self.cached.len());
        if end > self.cached.len() {
            self.cached.edit().resize(end, 0);
            self.length_since.get_or_insert(now);
        }
        self.cached.edit()[offset..end].copy_from_slice(bytes);
        self.soil(now, start, end);
    }

    pub(super) fn size(&self) -> usize {
        self.cached.len()
    }

    pub(super) fn durable_document(&self) -> Option<&dyn Document> {
        self.durable.document().map(|it| &**it)
    }

    /// Writes over the whole file. The content is at least as long.
    pub(super) fn write_all(&mut self, now: Nanos, content: FileContent) {
        if content.len() > self.cached.len() {
            self.length_since.get_or_insert(now);
        }
        self.soil(now, 0, content.len());
        self.cached = content;
    }

    pub(super) fn truncate(&mut self, now: Nanos, length: usize) {
        let before = self.cached.len();
        if length == before {
            return;
        }
        self.cached.resize(length);
        self.length_since.get_or_insert(now);
        self.shortest = Some(self.shortest().min(length));
        self.dirty.retain(|page, _| *page as usize * PAGE < length);
        self.soil(now, before, length);
    }

    fn soil(&mut self, now: Nanos, start: usize, end: usize) {
        for page in start / PAGE..end.div_ceil(PAGE).max(start / PAGE) {
            self.dirty.entry(page as u32).or_insert(now);
        }
    }

    /// Moves the dirty pages to an fsync; later writes are not part of it.
    pub(super) fn start_sync(&mut self) -> Sync {
        let shortest = self.shortest();
        self.shortest = Some(self.cached.len());
        Sync {
            pages: std::mem::take(&mut self.dirty),
            length: self.cached.len(),
            length_since: self.length_since.take(),
            shortest,
        }
    }

    /// Completes an fsync. Pages that were written again meanwhile are stored with their present contents.
    pub(super) fn finish_sync(&mut self, sync: Sync) {
        let grew = sync.length_since.is_some();
        if self.cached.document().is_some() {
            let length = self.cached.len();
            let pages = self.cached.len().div_ceil(PAGE);
            let has_length = length == if grew { sync.length } else { self.durable.len() };
            if has_length && sync.pages.range(..pages as u32).count() == pages {
                return self.durable.clone_from(&self.cached);
            }
        }
        if grew {
            self.set_durable_length(sync.length, sync.shortest);
        }
        for page in sync.pages.into_keys() {
            self.write_out(page as usize * PAGE, PAGE);
        }
        // Equal contents share their memory, unless the file is growing: the next append would have to copy all of it.
        if !grew && self.dirty.is_empty() && self.durable == self.cached {
            self.durable = self.cached.clone();
        }
    }

    /// Undoes an fsync that had no effect: its pages are dirty again.
    pub(super) fn abandon_sync(&mut self, sync: Sync) {
        for (page, since) in
            sync.pages.into_iter().filter(|(page, _)| *page as usize * PAGE < self.cached.len())
        {
            self.dirty.entry(page).and_modify(|known| *known = since.min(*known)).or_insert(since);
        }
        self.length_since = sync.length_since.or(self.length_since);
        self.shortest = Some(self.shortest().min(sync.shortest));
    }

    /// Handles a failed fsync: its pages count as clean. The length is lost as well until the file grows again,
    /// because it is part of the journal.
    pub(super) fn fail_sync(&mut self, sync: Sync) {
        self.shortest = Some(self.shortest().min(sync.shortest));
    }

    /// Sets the length on the disk, after it had been as short as `shortest`.
    fn set_durable_length(&mut self, length: usize, shortest: usize) {
        let known = self.durable.len().min(length).min(shortest);
        self.durable.edit().resize(length, 0);
        // Data beyond the old end comes from the cache, so there is never a hole.
        let end = length.min(self.cached.len());
        if known < end {
            self.durable.edit()[known..end].copy_from_slice(&self.cached[known..end]);
        }
    }

    /// Copies a range from the cache to the disk, as far as both have it.
    fn write_out(&mut self, start: usize, length: usize) {
        let end = (start + length).min(self.cached.len()).min(self.durable.len());
        if start < end {
            self.durable.edit()[start..end].copy_from_slice(&self.cached[start..end]);
        }
    }

    /// Simulates a power loss: the cache is replaced by what survives. `draw` returns random bits for each page (and
    /// for the length, under a number that no page has). Returns the number of lost bytes and torn pages.
    pub(super) fn lose_power(
        &mut self,
        now: Nanos,
        writes_back: bool,
        draw: impl Fn(u64) -> u64,
    ) -> (u64, u64) {
        let written_back = |since: Nanos| writes_back && now - since >= WRITE_BACK;
        let mut torn = 0;
        let overwritten = self.durable.len().min(self.cached.len()).min(self.shortest());
        for (page, since) in std::mem::take(&mut self.dirty) {
            let start = page as usize * PAGE;
            let bits = draw(u64::from(page));
            let survives = match bits % 8 {
                _ if written_back(since) => PAGE,
                0..4 => 0,
                4..7 => PAGE,
                _ => SECTOR * (1 + (bits >> 32) as usize % (PAGE / SECTOR - 1)),
            };
            let length = survives.min(overwritten.saturating_sub(start));
            torn += u64::from(survives % PAGE != 0 && length == survives);
            self.write_out(start, length);
        }
        if let Some(since) = self.length_since.take() {
            let length = match written_back(since) {
                true => Some(self.cached.len()),
                false => self.surviving_length(draw(u64::MAX)),
            };
            length.into_iter().for_each(|length| self.set_durable_length(length, self.shortest()));
        }
        self.shortest = Some(self.durable.len());
        let lost = if self.cached == self.durable { 0 } else { differing(&self.cached, &self.durable) };
        self.cached.clone_from(&self.durable);
        (lost, torn)
    }

    /// The length after a power loss. A file that grew keeps a tail of whole sectors (or all of it). A file that was
    /// truncated has its new length, or is as before (`None`) with everything written behind the cut.
    fn surviving_length(&self, bits: u64) -> Option<usize> {
        let old = self.durable.len();
        let new = self.cached.len();
        if self.shortest() < old && bits.is_multiple_of(2) {
            return None;
        }
        let base = old.min(self.shortest());
        let steps = (new - base).div_ceil(SECTOR) as u64 + 1;
        let kept = ((u128::from(bits) * u128::from(steps)) >> 64) as usize;
        Some((base + kept * SECTOR).min(new))
    }

    /// Flips a bit in the cache and on the disk; returns the offset of the byte.
    pub(super) fn flip(&mut self, bit: u64) -> usize {
        let byte = (bit / 8) as usize;
        let mask = 1 << (bit % 8);
        self.cached.edit()[byte] ^= mask;
        if let Some(durable) = self.durable.edit().get_mut(byte) {
            *durable ^= mask;
        }
        byte
    }
}

/// The number of bytes in which two contents differ, including missing ones.
fn differing(one: &[u8], other: &[u8]) -> u64 {
    let changed = one.iter().zip(other).filter(|(a, b)| a != b).count();
    (changed + one.len().abs_diff(other.len())) as u64
}
