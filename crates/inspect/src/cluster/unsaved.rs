//! Finds the changes of the node table that a server does not write to nodes.conf.
//!
//! A forgotten save shows only after a restart that comes before the next save, which a search seldom hits. The table
//! query has the format of that file, so the omission itself is visible.

use rcsim_observe::binaries::UnsavedChange;

/// The time after a change in which its save must begin, in ns. A server may leave the save to its next cron run.
const GRACE_NS: u64 = 300_000_000;

/// Compares the node table with nodes.conf whenever both have been left alone for [`GRACE_NS`].
#[derive(Clone, Debug, Default)]
pub(super) struct UnsavedChanges {
    /// The last table that has not been compared yet, and the monotonic time at which it was read.
    unchecked: Option<(Vec<u8>, u64)>,
    /// The result of the last comparison. A change counts once, however long it stays unsaved.
    known: Vec<UnsavedChange>,
    new: Vec<UnsavedChange>,
}

impl UnsavedChanges {
    pub(super) fn note_table(&mut self, text: Vec<u8>, now_ns: u64) {
        self.unchecked = Some((text, now_ns));
    }

    /// Called between two iterations of the event loop, with the text of the last save if no other is under way.
    pub(super) fn check(&mut self, saved: Option<&[u8]>, now_ns: u64) {
        let Some(saved) = saved else { return };
        let Some((table, _)) = self.unchecked.take_if(|(_, read_ns)| now_ns >= *read_ns + GRACE_NS) else {
            return;
        };
        let changes = differences(&String::from_utf8_lossy(&table), &String::from_utf8_lossy(saved));
        self.new.extend(changes.iter().filter(|change| !self.known.contains(change)));
        self.known = changes;
    }

    pub(super) fn take_new(&mut self) -> Vec<UnsavedChange> {
        std::mem::take(&mut self.new)
    }
}

/// The kinds of facts in which two tables differ. Times, link states and suspicions need no save.
fn differences(table: &str, saved: &str) -> Vec<UnsavedChange> {
    let (table, saved) = (lines_of(table), lines_of(saved));
    let mut changes = Vec::new();
    let mut note = |change, is_changed: bool| {
        if is_changed && !changes.contains(&change) {
            changes.push(change);
        }
    };
    note(UnsavedChange::Members, table.len() != saved.len());
    for line in &table {
        let Some(old) = saved.iter().find(|old| old.id == line.id) else {
            note(UnsavedChange::Members, true);
            continue;
        };
        note(UnsavedChange::Addresses, line.address != old.address);
        note(UnsavedChange::Roles, line.master != old.master || !line.flags().eq(old.flags()));
        note(UnsavedChange::Epochs, line.config_epoch != old.config_epoch);
        note(UnsavedChange::Slots, line.slots != old.slots);
    }
    changes
}

/// The fields of a node's line that a restart restores. They stay text, because a patch may extend them.
struct Line<'a> {
    id: &'a str,
    address: &'a str,
    flags: &'a str,
    master: &'a str,
    config_epoch: &'a str,
    slots: &'a str,
}

impl<'a> Line<'a> {
    fn parse(text: &'a str) -> Option<Line<'a>> {
        let mut fields = text.splitn(9, ' ');
        let (id, address, flags, master) = (fields.next()?, fields.next()?, fields.next()?, fields.next()?);
        let config_epoch = fields.nth(2)?;
        Some(Line { id, address, flags, master, config_epoch, slots: fields.nth(1).unwrap_or_default() })
    }

    fn flags(&self) -> impl Iterator<Item = &str> {
        self.flags.split(',').filter(|flag| !["fail?", "noflags"].contains(flag))
    }
}

/// A server saves no node that is still in its handshake.
fn lines_of(text: &str) -> Vec<Line<'_>> {
    text.lines().filter_map(Line::parse).filter(|line| !line.flags.contains("handshake")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: &str = "a 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-99\n\
                         b 10.0.0.2:6379@16379 slave a 0 7 1 connected\n";

    #[test]
    fn each_kind_of_change_is_named_and_what_needs_no_save_is_none() {
        let saved = format!("{TABLE}vars currentEpoch 1 lastVoteEpoch 0\n");
        for (old, new, expected) in [
            ("slave a 0 7 1 connected", "slave,fail? a 8 9 1 disconnected", None),
            ("0-99\n", "0-99\nc 10.0.0.3:6379@16379 handshake - 0 0 0 connected\n", None),
            ("b 10.0.0.2", "c 10.0.0.2", Some(UnsavedChange::Members)),
            ("b 10.0.0.2:6379@16379 slave a 0 7 1 connected\n", "", Some(UnsavedChange::Members)),
            ("2:6379@16379", "2:6379@16379,db.example", Some(UnsavedChange::Addresses)),
            ("slave a", "slave,nofailover a", Some(UnsavedChange::Roles)),
            ("slave a", "slave c", Some(UnsavedChange::Roles)),
            ("0 0 1", "0 0 2", Some(UnsavedChange::Epochs)),
            ("0-99", "0-99 [5->-b]", Some(UnsavedChange::Slots)),
        ] {
            assert_eq!(differences(&TABLE.replace(old, new), &saved), Vec::from_iter(expected), "{new}");
        }
    }

    #[test]
    fn a_change_counts_once_and_only_if_no_save_has_begun_in_time() {
        let (mut unsaved, changed) = (UnsavedChanges::default(), TABLE.replace("0-99", "0-98"));
        let mut after = |saved: Option<&str>, waited_ns| {
            unsaved.note_table(changed.clone().into_bytes(), 0);
            unsaved.check(saved.map(str::as_bytes), waited_ns);
            unsaved.take_new()
        };
        assert_eq!(after(Some(TABLE), GRACE_NS - 1), []);
        assert_eq!(after(None, GRACE_NS), []);
        assert_eq!(after(Some(TABLE), GRACE_NS), [UnsavedChange::Slots]);
        assert_eq!(after(Some(TABLE), GRACE_NS), []);
        assert_eq!(after(Some(&changed), GRACE_NS), []);
        assert_eq!(after(Some(TABLE), GRACE_NS), [UnsavedChange::Slots]);
    }
}
