//! Compares two candidates for the same master: why one asked for votes before the other.
//!
//! A rank does not show its reason. In Redis it counts replicas with more data; in Valkey the node id breaks ties (DV-16).
//! So the sentences compare the recorded offsets and ids.

use rcsim_observe::{Event, Names, Place, Record};
use rcsim_protocol::{NodeId, Offset};

const MS: i64 = 1_000_000;

/// One candidacy of a replica, from the moment when it schedules its election.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidacy {
    /// The replica.
    pub place: Place,
    id: NodeId,
    ids_break_ties: bool,
    scheduled_ns: i64,
    /// When it may ask for votes, in ns.
    pub due_ns: i64,
    /// Its last rank.
    pub rank: u32,
    /// Its replication offset when it scheduled the election.
    pub offset: Offset,
    /// Whether it skipped the delay (DV-18).
    is_immediate: bool,
    /// When it asked for votes, in ns.
    pub asked_ns: Option<u64>,
}

impl Candidacy {
    /// The candidacy that begins with this record, if it is an `election-scheduled`. `id` is the replica's node id.
    pub fn of(record: &Record, id: NodeId, ids_break_ties: bool) -> Option<Candidacy> {
        let Event::ElectionScheduled { delay_ms, rank, offset } = record.event else { return None };
        let scheduled_ns = record.at_ns as i64;
        Some(Candidacy {
            place: record.place?,
            id,
            ids_break_ties,
            scheduled_ns,
            due_ns: scheduled_ns + delay_ms * MS,
            rank,
            offset,
            is_immediate: delay_ms == 0,
            asked_ns: None,
        })
    }

    /// When the election was scheduled, in ns.
    pub fn scheduled_ns(&self) -> i64 {
        self.scheduled_ns
    }

    /// Handles a later record of the same replica.
    pub fn update(&mut self, record: &Record) {
        match record.event {
            Event::RankWorsened { rank, added_ms } => {
                (self.rank, self.due_ns) = (rank, self.due_ns + added_ms * MS)
            }
            Event::ElectionHastened { rank, saved_ms } => {
                self.due_ns -= saved_ms * MS;
                self.is_immediate =
                    rank == self.rank && self.due_ns.abs_diff(record.at_ns as i64) <= MS as u64;
                self.rank = rank;
            }
            Event::ElectionStarted { .. } => self.asked_ns = Some(record.at_ns),
            _ => {}
        }
    }

    /// Why this candidate won against a rival, in sentences. `master` is the name of their master.
    pub fn why_ahead_of(&self, rival: &Candidacy, master: &str, names: &Names) -> String {
        let name = names.place(self.place);
        let other = names.place(rival.place);
        if rival.due_ns < self.due_ns {
            let since_ns = self.scheduled_ns.min(rival.scheduled_ns);
            let [wait, other_wait] = [self, rival].map(|it| (it.due_ns - since_ns) / MS);
            let failed = if rival.asked_ns.is_some() { "it did not win" } else { "it never asked for votes" };
            return format!(
                "{other} was due to ask for votes first, after {other_wait} ms, but {failed}. {name} had to wait {wait} ms."
            );
        }
        // Each wait counts from the replica's own start, as in the story's line about it.
        let [wait, other_wait] = [self, rival].map(|it| (it.due_ns - it.scheduled_ns) / MS);
        let reason = self.head_start(rival, master, names);
        format!(
            "{reason}. So {name} had to wait {wait} ms before asking for votes, and {other} had to wait {other_wait} ms."
        )
    }

    /// The reason why this candidate was due before its rival.
    fn head_start(&self, rival: &Candidacy, master: &str, names: &Names) -> String {
        let name = names.place(self.place);
        let other = names.place(rival.place);
        let offset = self.offset;
        let other_offset = rival.offset;
        let same_data = format!("{name} and {other} had the same data (offset {offset})");
        let delay = |it: &Candidacy| it.due_ns - it.scheduled_ns;
        if self.rank < rival.rank && offset > other_offset {
            format!(
                "{name} had more of {master}'s data than {other} (offset {offset} against {other_offset})"
            )
        } else if self.rank < rival.rank
            && offset == other_offset
            && rival.ids_break_ties
            && self.id < rival.id
        {
            let id = self.id.short();
            let other_id = rival.id.short();
            format!("{same_data}. In such a tie the smaller node id goes first: {id} before {other_id}")
        } else if self.rank < rival.rank {
            format!(
                "{name} had the better rank ({} against {}), although it had no more data than {other} (offset {offset} \
                 against {other_offset})",
                self.rank, rival.rank
            )
        } else if delay(self) >= delay(rival) {
            let earlier_ms = (rival.scheduled_ns - self.scheduled_ns) / MS;
            let is_tie = self.rank == rival.rank && offset == other_offset;
            let tie = if is_tie { format!("{same_data} and the same rank. ") } else { String::new() };
            format!("{tie}{name} scheduled its election {earlier_ms} ms before {other} did")
        } else if self.is_immediate {
            format!("{name} asked for votes without a delay")
        } else if self.rank == rival.rank && offset == other_offset {
            format!("{same_data} and the same rank, so the random delay decided")
        } else {
            format!(
                "{name} had the shorter delay, with rank {} against {} and offset {offset} against {other_offset}",
                self.rank, rival.rank
            )
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A candidacy from: when it was scheduled and its delay, in ms; its rank; its offset.
    fn candidacy(place: u32, (at_ms, delay_ms, rank, offset): (u64, i64, u32, i64), ties: bool) -> Candidacy {
        let event = Event::ElectionScheduled { delay_ms, rank, offset: Offset(offset) };
        let record = Record { at_ns: at_ms * 1_000_000, place: Some(Place(place)), event };
        let id = format!("{place}").repeat(40).parse().expect("40 hex digits");
        Candidacy::of(&record, id, ties).expect("it is an election-scheduled")
    }

    #[test]
    fn the_reason_comes_from_offsets_and_ids_and_not_from_the_rank() {
        let cases = [
            ((0, 600, 0, 9), (0, 1700, 1, 5), true, "n1 had more of m's data than n2 (offset 9 against 5)"),
            ((0, 600, 0, 9), (0, 1700, 1, 9), true, "the smaller node id goes first"),
            ((0, 600, 0, 9), (0, 1700, 1, 9), false, "although it had no more data than n2"),
            (
                (0, 600, 0, 9),
                (0, 700, 0, 9),
                false,
                "so the random delay decided. So n1 had to wait 600 ms before asking for votes, and n2 had to wait 700 ms.",
            ),
            ((0, 700, 0, 9), (300, 600, 0, 9), false, "n1 scheduled its election 300 ms before n2 did"),
            ((0, 0, 0, 9), (0, 600, 0, 9), true, "without a delay"),
            ((0, 600, 0, 8), (0, 700, 0, 9), false, "the shorter delay, with rank 0 against 0"),
            (
                (0, 1700, 1, 5),
                (0, 600, 0, 9),
                false,
                "n2 was due to ask for votes first, after 600 ms, but it never asked",
            ),
        ];
        for (winner, rival, ties, expected) in cases {
            let why =
                candidacy(0, winner, ties).why_ahead_of(&candidacy(1, rival, ties), "m", &Names::default());
            assert!(why.contains(expected), "{why}");
        }
    }
}
