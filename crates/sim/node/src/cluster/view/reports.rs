//! The failure reports that a node has received (ND-19).
//!
//! When a third of 2,000 nodes fail, the others hold 600 million reports. So a report takes four bytes, in a matrix with a
//! row for each reporter, which is all that one heartbeat touches. Only a node with reports about it has a column.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use prefetch_index::prefetch_index;
use rcsim_protocol::NodeIx;

use crate::prefetch::prefetch_all;

/// A cell without a report.
const EMPTY: i32 = i32::MIN;
/// A cell whose time is more than 24 days from the origin.
const DISTANT: i32 = i32::MIN + 1;

/// The time of each report, in Unix ms. An expired report stays until it is removed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reports {
    /// By the reporter's index, then by column: the time since `origin_ms`.
    rows: Vec<Vec<i32>>,
    origin_ms: i64,
    distant_ms: BTreeMap<(NodeIx, usize), i64>,
    /// The failure reports about each node, by that node's index.
    subjects: Vec<Subject>,
    /// For each column its reporters at the last sorting, the oldest last.
    by_age: Vec<Vec<NodeIx>>,
    free_columns: Vec<u32>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Subject {
    /// The number of reports. Without any, the other fields mean nothing.
    count: u32,
    column: u32,
    /// The earliest time that was stored since the last sorting. Earlier reports still have their place in `by_age`.
    unsorted_ms: i64,
    /// No report is older.
    oldest_ms: i64,
}

impl Reports {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.free_columns.len() == self.by_age.len()
    }

    #[inline]
    pub(crate) fn count(&self, subject: NodeIx) -> u32 {
        self.subjects.get(subject.index()).map_or(0, |it| it.count)
    }

    /// Prefetches what is known about a node, apart from the reports themselves.
    #[inline]
    pub(super) fn prefetch_subject(&self, subject: NodeIx) {
        prefetch_index(&self.subjects, subject.index());
    }

    #[inline]
    pub(super) fn prefetch_row(&self, reporter: NodeIx) {
        self.rows.get(reporter.index()).into_iter().for_each(|row| prefetch_all(row));
    }

    /// Whether this node has ever reported another.
    pub(super) fn has_reported(&self, reporter: NodeIx) -> bool {
        self.rows.get(reporter.index()).is_some_and(|row| !row.is_empty())
    }

    /// The reporters of a node with their times, ordered by index.
    pub(crate) fn about(&self, subject: NodeIx) -> impl Iterator<Item = (NodeIx, i64)> {
        self.column(subject).into_iter().flat_map(move |column| {
            (0..self.rows.len() as u32).map(NodeIx).filter_map(move |it| Some((it, self.time(it, column)?)))
        })
    }

    /// Adds or refreshes a report; returns whether it is new.
    #[inline]
    pub(super) fn insert(&mut self, subject: NodeIx, reporter: NodeIx, time: i64) -> bool {
        let column = self.column(subject).unwrap_or_else(|| self.add_column(subject, time));
        if self.rows.get(reporter.index()).is_none_or(|row| row.len() <= column) {
            self.widen_row(reporter);
        }
        let cell = i32::try_from(time.saturating_sub(self.origin_ms)).map_or(DISTANT, |it| it.max(DISTANT));
        if cell == DISTANT {
            self.distant_ms.insert((reporter, column), time);
        }
        let is_new = std::mem::replace(&mut self.rows[reporter.index()][column], cell) == EMPTY;
        let subject = &mut self.subjects[subject.index()];
        subject.count += u32::from(is_new);
        subject.unsorted_ms = subject.unsorted_ms.min(time);
        subject.oldest_ms = subject.oldest_ms.min(time);
        is_new
    }

    /// Removes a report; returns whether it existed.
    #[inline]
    pub(super) fn remove(&mut self, subject: NodeIx, reporter: NodeIx) -> bool {
        let Some(column) = self.column(subject).filter(|it| self.time(reporter, *it).is_some()) else {
            return false;
        };
        self.rows[reporter.index()][column] = EMPTY;
        self.subjects[subject.index()].count -= 1;
        if self.count(subject) == 0 {
            self.by_age[column] = Vec::new();
            self.free_columns.push(column as u32);
        }
        true
    }

    /// Removes the reports about a node from before this time.
    #[inline]
    pub(super) fn expire(&mut self, subject: NodeIx, before_ms: i64) {
        if let Some(column) = self.column(subject)
            && self.subjects[subject.index()].oldest_ms < before_ms
        {
            self.subjects[subject.index()].oldest_ms = self.remove_oldest(subject, column, before_ms);
        }
    }

    /// Returns a time that no remaining report is older than.
    #[inline(never)]
    fn remove_oldest(&mut self, subject: NodeIx, column: usize, before_ms: i64) -> i64 {
        if self.subjects[subject.index()].unsorted_ms < before_ms {
            self.sort(subject, column);
        }
        let unsorted_ms = self.subjects[subject.index()].unsorted_ms;
        while let Some(&reporter) = self.by_age[column].last() {
            match self.time(reporter, column) {
                Some(time) if time < before_ms => _ = self.remove(subject, reporter),
                Some(time) if time < unsorted_ms => return time,
                _ => {}
            }
            self.by_age[column].pop();
        }
        unsorted_ms
    }

    /// Removes the reports about a node, and returns them.
    pub(super) fn take(&mut self, subject: NodeIx) -> Vec<(NodeIx, i64)> {
        let reports: Vec<_> = self.about(subject).collect();
        reports.iter().for_each(|(reporter, _)| _ = self.remove(subject, *reporter));
        reports
    }

    #[inline]
    fn column(&self, subject: NodeIx) -> Option<usize> {
        self.subjects.get(subject.index()).filter(|it| it.count > 0).map(|it| it.column as usize)
    }

    #[inline]
    fn time(&self, reporter: NodeIx, column: usize) -> Option<i64> {
        match *self.rows.get(reporter.index())?.get(column)? {
            EMPTY => None,
            DISTANT => Some(self.distant_ms[&(reporter, column)]),
            cell => Some(self.origin_ms + i64::from(cell)),
        }
    }

    #[cold]
    fn sort(&mut self, subject: NodeIx, column: usize) {
        let mut reports: Vec<_> = self.about(subject).collect();
        reports.sort_unstable_by_key(|(_, time)| Reverse(*time));
        self.by_age[column] = reports.iter().map(|(reporter, _)| *reporter).collect();
        self.subjects[subject.index()].unsorted_ms = i64::MAX;
    }

    #[cold]
    fn add_column(&mut self, subject: NodeIx, time: i64) -> usize {
        if self.is_empty() {
            self.origin_ms = time;
        }
        let column = self.free_columns.pop().unwrap_or_else(|| {
            self.by_age.push(Vec::new());
            self.by_age.len() as u32 - 1
        });
        self.subjects.resize(self.subjects.len().max(subject.index() + 1), Subject::default());
        self.subjects[subject.index()] = Subject { count: 0, column, unsorted_ms: time, oldest_ms: time };
        column as usize
    }

    #[cold]
    fn widen_row(&mut self, reporter: NodeIx) {
        self.rows.resize(self.rows.len().max(reporter.index() + 1), Vec::new());
        let row = &mut self.rows[reporter.index()];
        let columns = self.by_age.len();
        // Doubling would waste gigabytes.
        let width = columns + columns / 8;
        row.reserve_exact(width - row.len());
        row.resize(width, EMPTY);
    }

    pub(super) fn assert_bookkeeping(&self) {
        let mut cells = vec![0; self.by_age.len()];
        for row in &self.rows {
            cells.iter_mut().zip(row).for_each(|(count, cell)| *count += u32::from(*cell != EMPTY));
        }
        for subject in self.subjects.iter().filter(|it| it.count > 0) {
            assert_eq!(
                subject.count,
                std::mem::take(&mut cells[subject.column as usize]),
                "the number of reports"
            );
        }
        assert!(cells.iter().all(|count| *count == 0), "a free column has reports");
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn behaves_like_a_map_whatever_the_clock_does(
            steps in prop::collection::vec((0..8, 0..3_u32, 0..6_u32, prop_oneof![9 => 0..30_i64, 1 => any::<i64>()]), 0..120)
        ) {
            let (mut reports, mut model) = (Reports::default(), <[BTreeMap<NodeIx, i64>; 3]>::default());
            for (step, subject, reporter, time) in steps {
                let (expected, subject, reporter) = (&mut model[subject as usize], NodeIx(subject), NodeIx(reporter));
                match step {
                    0 => prop_assert_eq!(reports.remove(subject, reporter), expected.remove(&reporter).is_some()),
                    1 | 2 => {
                        reports.expire(subject, time);
                        expected.retain(|_, it| *it >= time);
                    }
                    _ => prop_assert_eq!(reports.insert(subject, reporter, time), expected.insert(reporter, time).is_none()),
                }
                prop_assert!(reports.about(subject).eq(expected.clone()));
                reports.assert_bookkeeping();
            }
        }
    }
}
