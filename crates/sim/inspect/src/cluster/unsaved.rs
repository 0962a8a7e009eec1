//! Finds the changes of the node table that a server does not write to nodes.conf.
//!
//! A forgotten save shows only after a restart that comes before the next save, which a search seldom hits. The table
//! query has the format of that file, so the omission itself is visible.

use std::collections::BTreeMap;

use rcsim_observe::binaries::OmissionKind::{
    self, UnsavedAddress, UnsavedEpoch, UnsavedMember, UnsavedRole, UnsavedSlots,
};

/// The time after a change in which its save must begin, in ns. A server may leave the save to its next cron run.
const GRACE_NS: u64 = 300_000_000;
/// The most characters of a field that a text quotes. A node can have thousands of slot ranges.
const QUOTED_LENGTH: usize = 200;

/// Compares the node table with nodes.conf whenever the table has stayed the same for [`GRACE_NS`].
#[derive(Clone, Debug, Default)]
pub(super) struct UnsavedChanges {
    /// The last table that has not been compared yet, and the monotonic time at which it was first read.
    unchecked: Option<(String, u64)>,
    /// The result of the last comparison. A change counts once, however long it stays unsaved.
    known: Vec<Difference>,
}

impl UnsavedChanges {
    pub(super) fn note_table(&mut self, text: &[u8], now_ns: u64) {
        let table = String::from_utf8_lossy(text);
        if self.unchecked.as_ref().is_none_or(|(last, _)| !differences(&table, last).is_empty()) {
            self.unchecked = Some((table.into_owned(), now_ns));
        }
    }

    /// Called between two iterations of the event loop, with the text of the last save if no other is under way.
    pub(super) fn check(&mut self, saved: Option<&[u8]>, now_ns: u64) -> Vec<(OmissionKind, String)> {
        let Some(saved) = saved else { return Vec::new() };
        let Some((table, _)) = self.unchecked.take_if(|(_, read_ns)| now_ns >= *read_ns + GRACE_NS) else {
            return Vec::new();
        };
        let known = std::mem::replace(&mut self.known, differences(&table, &String::from_utf8_lossy(saved)));
        self.known.iter().filter(|it| !known.contains(it)).map(|it| (it.kind, it.clause())).collect()
    }
}

/// One field of one node, in the table and in the file. It is empty if the node is missing.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Difference {
    kind: OmissionKind,
    id: String,
    values: [String; 2],
}

impl Difference {
    fn clause(&self) -> String {
        let [new, old] = self.values.each_ref().map(|it| it.chars().take(QUOTED_LENGTH).collect::<String>());
        format!("had {new:?} for {} in its table, but {old:?} in nodes.conf", self.id)
    }
}

/// Times, link states and suspicions need no save, and are not compared.
fn differences(table: &str, saved: &str) -> Vec<Difference> {
    let table = lines_of(table);
    let saved = lines_of(saved);
    let mut changes = Vec::new();
    let mut compare = |kind, id: &str, new: &str, old: &str| {
        if new != old {
            changes.push(Difference { kind, id: id.to_owned(), values: [new, old].map(str::to_owned) });
        }
    };
    for (id, line) in &table {
        let Some(old) = saved.get(id) else {
            compare(UnsavedMember, id, line.address, "");
            continue;
        };
        compare(UnsavedAddress, id, line.address, old.address);
        compare(UnsavedRole, id, line.master, old.master);
        if line.flags != old.flags {
            compare(UnsavedRole, id, &line.saved_flags(), &old.saved_flags());
        }
        compare(UnsavedEpoch, id, line.config_epoch, old.config_epoch);
        compare(UnsavedSlots, id, line.slots, old.slots);
    }
    for (id, old) in saved.iter().filter(|(id, _)| !table.contains_key(*id)) {
        compare(UnsavedMember, id, "", old.address);
    }
    changes
}

/// The fields of a node's line that a restart restores. They stay text, because a patch may extend them.
struct Line<'a> {
    address: &'a str,
    flags: &'a str,
    master: &'a str,
    config_epoch: &'a str,
    slots: &'a str,
}

impl<'a> Line<'a> {
    /// Returns the node's ID too.
    fn parse(text: &'a str) -> Option<(&'a str, Line<'a>)> {
        let mut fields = text.splitn(9, ' ');
        let id = fields.next()?;
        let address = fields.next()?;
        let flags = fields.next()?;
        let master = fields.next()?;
        let config_epoch = fields.nth(2)?;
        Some((id, Line { address, flags, master, config_epoch, slots: fields.nth(1).unwrap_or_default() }))
    }

    fn saved_flags(&self) -> String {
        Vec::from_iter(self.flags.split(',').filter(|flag| !["fail?", "noflags"].contains(flag))).join(",")
    }
}

/// A server saves no node that is still in its handshake.
fn lines_of(text: &str) -> BTreeMap<&str, Line<'_>> {
    text.lines().filter_map(Line::parse).filter(|(_, line)| !line.flags.contains("handshake")).collect()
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
            ("slave a 0 7 1 connected", "slave,fail? a 8 9 1 disconnected", &[][..]),
            ("0-99\n", "0-99\nc 10.0.0.3:6379@16379 handshake - 0 0 0 connected\n", &[]),
            ("b 10.0.0.2", "c 10.0.0.2", &[UnsavedMember, UnsavedMember]),
            ("2:6379@16379", "2:6379@16379,db.example", &[UnsavedAddress]),
            ("slave a", "slave,nofailover a", &[UnsavedRole]),
            ("slave a", "slave c", &[UnsavedRole]),
            ("0 0 1", "0 0 2", &[UnsavedEpoch]),
            ("0-99", "0-99 [5->-b]", &[UnsavedSlots]),
        ] {
            let kinds =
                Vec::from_iter(differences(&TABLE.replace(old, new), &saved).iter().map(|it| it.kind));
            assert_eq!(kinds, expected, "{new}");
        }
    }

    #[test]
    fn each_change_counts_once_and_only_if_no_save_has_begun_in_time() {
        let mut unsaved = UnsavedChanges::default();
        let mut read = |table: &str, saved: Option<&str>, at_ms: u64| {
            unsaved.note_table(table.as_bytes(), at_ms * 1_000_000);
            Vec::from_iter(
                unsaved.check(saved.map(str::as_bytes), at_ms * 1_000_000).into_iter().map(|it| it.1),
            )
        };
        let one = TABLE.replace("slave", "slave,nofailover");
        let two = one.replace("master", "master,nofailover");
        for (table, saved, at_ms) in [(&one, Some(TABLE), 0), (&one, Some(TABLE), 299), (&one, None, 300)] {
            assert!(read(table, saved, at_ms).is_empty(), "{at_ms}");
        }
        let text = r#"had "slave,nofailover" for b in its table, but "slave" in nodes.conf"#;
        assert_eq!(read(&one, Some(TABLE), 301), [text]);
        for (table, at_ms, count) in [(&one, 1000, 0), (&one, 2000, 0), (&two, 3000, 0), (&two, 4000, 1)] {
            assert_eq!(read(table, Some(TABLE), at_ms).len(), count, "{at_ms}");
        }
    }
}
