//! Finds the first real difference of two runs.
//!
//! Two runs are equal to the byte and the nanosecond until their first *deviation*, which may be no more than jitter. From
//! there on, each [`Item`] is matched with a like one of the other run at about its time. One without a partner is real.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use rcsim_observe::{BinaryReport, Place, Summary};
use rcsim_protocol::SharedSort;
use rcsim_report::common_events;
use rcsim_report::difference::{Divergence, signed_stamp};
use rcsim_runner::{Act, ServerOutput, Transcript};

use super::item::{Item, Weight, describes_build};
use super::replies::{ReplyComparison, excerpts, shortened};

/// The greatest shift that is jitter, in ns. The smallest delay can move a step to the next cron tick, 100 ms later.
const JITTER_NS: i64 = 120_000_000;
/// The number of lines that a difference shows of each run.
const LINES: usize = 4;
/// The number of differences that are listed before the one at which the runs diverge.
const MOST_REMARKS: usize = 3;

/// A run that has kept all its records and a transcript.
#[derive(Clone, Debug)]
pub(crate) struct Recording {
    pub(crate) summary: Summary,
    pub(crate) report: BinaryReport,
    pub(crate) transcript: Transcript,
}

/// How two runs differ.
#[derive(Clone, Debug, Default)]
pub(crate) struct Comparison {
    /// The differences of logs, of replies to `command` entries and of the warm-up, which would otherwise hide the
    /// rest, and then the one at which the runs take different courses. Empty if they are the same.
    pub(crate) differences: Vec<Divergence>,
    /// The time of the latter, in ns.
    pub(crate) diverges_ns: Option<u64>,
    pub(crate) replies: ReplyComparison,
}

impl Comparison {
    pub(crate) fn of(runs: [&Recording; 2]) -> Comparison {
        // A model has no outputs to compare with those of a binary.
        let binaries =
            runs.map(|run| BTreeSet::from_iter(run.report.binaries.iter().flat_map(|it| &it.places)));
        let is_like = binaries[0] == binaries[1];
        let outputs = runs.map(|run| if is_like { run.transcript.outputs() } else { &[] });
        let exchanges = runs.map(|run| if is_like { &run.report.exchanges[..] } else { &[] });
        let summaries = runs.map(|run| &run.summary);
        let (mut items, deviation_ns) = items_of(summaries, outputs);
        for side in 0..2 {
            items[side].extend(exchanges[side].iter().filter_map(Item::of_exchange));
            items[side].shared_sort_by_key(|item| item.at_ns);
        }
        let end_ns = summaries[0].sim_ns.min(summaries[1].sim_ns) as i64;
        let mut it = Comparison::of_items(&items, deviation_ns, end_ns);
        it.replies = ReplyComparison::of(exchanges, deviation_ns);
        if let Some(reply) = it.replies.changed.as_ref().map(|changed| changed.to_divergence()) {
            it.differences.retain(|other| other.subject != reply.subject);
            it.differences.insert(it.differences.partition_point(|other| other.at_ns < reply.at_ns), reply);
        }
        // Only the fingerprint covers the packets of a model, but with binaries it also covers their memory use.
        let has_other_packets =
            (!is_like || binaries[0].is_empty()) && summaries[0].fingerprint != summaries[1].fingerprint;
        if it.differences.is_empty() && has_other_packets {
            it.differences.push(timing(end_ns, Default::default()));
        }
        it
    }

    fn of_items(items: &[Vec<Item>; 2], deviation_ns: i64, end_ns: i64) -> Comparison {
        let inexact =
            unmatched(items.each_ref().map(Vec::from_iter), 0, &|one, other| one.rest == other.rest);
        // Before any jitter, other details at the same moment are real.
        let is_shifted = |one: &Item, other: &Item| one.at_ns.max(other.at_ns) > deviation_ns;
        let unlike = unmatched(inexact.clone(), JITTER_NS, &is_shifted);
        let mut real = unlike.clone();
        for own in &mut real {
            own.retain(|item| match item.weight {
                Weight::Heartbeat => false,
                _ if item.at_ns <= deviation_ns => true,
                Weight::Data => false,
                // Its partner may have been due just after the end.
                Weight::Course | Weight::Remark => (item.at_ns - end_ns).abs() > JITTER_NS,
            });
        }
        let mut it = Comparison::default();
        let mut rest = real.each_ref().map(Vec::as_slice);
        while let Some((side, first)) = earliest(rest)
            && it.diverges_ns.is_none()
        {
            let last_ns = (first.at_ns + JITTER_NS).min(if first.at_ns < 0 { -1 } else { i64::MAX });
            let near = rest.map(|own| &own[..own.partition_point(|item| item.at_ns <= last_ns)]);
            let acts = near.into_iter().flatten().filter(|item| item.weight != Weight::Remark);
            it.diverges_ns = acts.filter_map(|item| u64::try_from(item.at_ns).ok()).min();
            let subject = shortened(&first.subject);
            let is_new =
                it.differences.len() < MOST_REMARKS && it.differences.iter().all(|it| it.subject != subject);
            if is_new || it.diverges_ns.is_some() {
                let mut shown = near.map(<[_]>::to_vec);
                // Data after the deviation prove no difference, but they do prove that `first` is not alone.
                shown[1 - side].extend(unlike[1 - side].iter().copied().find(|item| {
                    (&item.node, &item.subject) == (&first.node, &first.subject)
                        && (first.at_ns..=first.at_ns + JITTER_NS).contains(&item.at_ns)
                }));
                let only_in =
                    shown[1 - side].iter().all(|item| item.subject != first.subject).then_some(side);
                let lines = lines(shown.each_ref().map(Vec::as_slice));
                it.differences.push(Divergence { subject, only_in, at_ns: first.at_ns, lines });
            }
            rest = [0, 1].map(|side| &rest[side][near[side].len()..]);
        }
        if it.diverges_ns.is_none() && deviation_ns < i64::MAX {
            let later =
                inexact.each_ref().map(|own| &own[own.partition_point(|it| it.at_ns < deviation_ns)..]);
            it.differences.push(timing(deviation_ns, lines(later.map(|own| &own[..own.len().min(1)]))));
        }
        it
    }
}

fn timing(at_ns: i64, lines: [Vec<String>; 2]) -> Divergence {
    Divergence { subject: "timing, order or heartbeats".to_owned(), only_in: None, at_ns, lines }
}

/// The log and all items from the first deviation on, and its time; `i64::MAX` if there is none.
fn items_of(runs: [&Summary; 2], outputs: [&[ServerOutput]; 2]) -> ([Vec<Item>; 2], i64) {
    let is_log = |output: &&ServerOutput| matches!(output.act, Act::Log(_));
    let acts = outputs.map(|all| Vec::from_iter(all.iter().filter(|it| !is_log(it))));
    let mut streams = Streams::default();
    let same_events = common_events(runs[0], runs[1]);
    let same_acts =
        acts[0].iter().zip(&acts[1]).take_while(|(one, other)| streams.are_same(one, other)).count();
    let of_events = runs.iter().filter_map(|run| Some(run.records.get(same_events)?.at_ns as i64));
    let of_acts = acts.iter().filter_map(|own| Some(own.get(same_acts)?.at_ns));
    let deviation_ns = of_events.chain(of_acts).min().unwrap_or(i64::MAX);
    let is_needed = |it: &&&ServerOutput| {
        matches!(it.act, Act::Packet { .. } | Act::File(..)) || it.at_ns - JITTER_NS <= deviation_ns
    };
    let items = [0, 1].map(|side| {
        let run = runs[side];
        let mut crashed = BTreeSet::new();
        // A crash report describes the build, and takes no time.
        let log = outputs[side].iter().filter(|it| {
            let Act::Log(bytes) = &it.act else { return false };
            crashed.extend(
                String::from_utf8_lossy(bytes).contains("BUG REPORT START").then_some((it.place, it.at_ns)),
            );
            !crashed.contains(&(it.place, it.at_ns))
        });
        let mut items = Vec::from_iter(log.filter_map(|it| Item::of_output(it, run)));
        let mut names = run.names.clone();
        items.extend(run.records[same_events..].iter().map(|record| Item::of_event(record, run, &mut names)));
        items.extend(
            acts[side][same_acts..].iter().filter(is_needed).filter_map(|it| Item::of_output(it, run)),
        );
        items
    });
    (items, deviation_ns)
}

/// The items for which the other run has no like one within `most_ns` that `fits`.
fn unmatched<'a>(
    items: [Vec<&'a Item>; 2],
    most_ns: i64,
    fits: &dyn Fn(&Item, &Item) -> bool,
) -> [Vec<&'a Item>; 2] {
    let [mut ones, others] = items;
    let mut free: BTreeMap<_, VecDeque<usize>> = BTreeMap::new();
    for (index, it) in others.iter().enumerate() {
        free.entry((&it.node, &it.subject, &it.key)).or_default().push_back(index);
    }
    let mut left = Vec::from_iter(others.iter().copied().map(Some));
    ones.retain(|&one| {
        let Some(like) = free.get_mut(&(&one.node, &one.subject, &one.key)) else { return true };
        like.drain(..like.partition_point(|index| others[*index].at_ns < one.at_ns - most_ns));
        let mut near =
            like.iter().map(|index| others[*index]).take_while(|it| it.at_ns <= one.at_ns + most_ns);
        let partner = near.position(|other| fits(one, other));
        partner.and_then(|position| left[like.remove(position)?].take()).is_none()
    });
    [ones, left.into_iter().flatten().collect()]
}

fn earliest<'a>(items: [&[&'a Item]; 2]) -> Option<(usize, &'a Item)> {
    (0..2).filter_map(|side| Some((side, *items[side].first()?))).min_by_key(|(_, item)| item.at_ns)
}

/// The first item of each subject, as a line. Long lines with one subject are shown where they differ.
fn lines(items: [&[&Item]; 2]) -> [Vec<String>; 2] {
    [0, 1].map(|side| {
        let mut seen = BTreeSet::new();
        let line = |item: &&Item| {
            let twin = items[1 - side].iter().find(|other| other.subject == item.subject);
            let [text, _] = excerpts([item.text.clone(), twin.map(|it| it.text.clone()).unwrap_or_default()]);
            format!("{} {}", signed_stamp(item.at_ns), format!("{} {text}", item.node).trim())
        };
        items[side].iter().filter(|item| seen.insert(&item.subject)).take(LINES).map(line).collect()
    })
}

/// For each connection and file: its last bytes, and whether a snapshot in it has had another `used-mem`. That field
/// changes with the size of any struct, and the snapshot's checksum with it.
#[derive(Default)]
struct Streams<'a>(BTreeMap<(Place, &'a str, u16), (Vec<u8>, bool)>);

impl<'a> Streams<'a> {
    fn are_same(&mut self, one: &'a ServerOutput, other: &ServerOutput) -> bool {
        (one.at_ns, one.place) == (other.at_ns, other.place)
            && match (&one.act, &other.act) {
                (Act::Send(to, port, ones), Act::Send(other_to, _, others)) => {
                    to == other_to && self.have_same_bytes((one.place, to, *port), ones, others)
                }
                (Act::Write(path, ones), Act::Write(other_path, others)) => {
                    path == other_path && self.have_same_bytes((one.place, path, 0), ones, others)
                }
                (Act::Reply(one), Act::Reply(other)) => {
                    one == other || describes_build(one) && describes_build(other)
                }
                (one, other) => one == other,
            }
    }

    fn have_same_bytes(&mut self, stream: (Place, &'a str, u16), ones: &[u8], others: &[u8]) -> bool {
        /// The field's name and the tag of a number with four bytes; the opcode before the checksum's eight.
        const MEMORY: &[u8] = b"used-mem\xc2";
        const END: &[u8] = b"\xff";
        let (bytes, has_other_memory) = self.0.entry(stream).or_default();
        bytes.drain(..bytes.len().saturating_sub(MEMORY.len() + 4));
        let start = bytes.len();
        bytes.extend(ones);
        let is_excused = |index: usize| {
            let follows = |text, size| {
                (0..size).any(|back| bytes[..(start + index).saturating_sub(back)].ends_with(text))
            };
            *has_other_memory |= follows(MEMORY, 4);
            *has_other_memory && (follows(MEMORY, 4) || follows(END, 8))
        };
        ones == others
            || ones.len() == others.len()
                && (0..ones.len()).filter(|at| ones[*at] != others[*at]).all(is_excused)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The kinds of difference between two runs with these outputs at times in ms, and when the runs diverge.
    fn told(outputs: [&[(i64, Act)]; 2]) -> (Vec<String>, Option<u64>) {
        let options = rcsim_runner::Options { until_ns: Some(1), ..rcsim_runner::Options::seeded(1) };
        let run = rcsim_runner::run(&rcsim_scenario::Scenario::named("x"), &options);
        let output = |(ms, act): &(i64, Act)| ServerOutput {
            at_ns: ms * 1_000_000,
            place: Place(0),
            act: act.clone(),
        };
        let outputs = outputs.map(|own| Vec::from_iter(own.iter().map(output)));
        let (items, deviation_ns) = items_of([&run; 2], outputs.each_ref().map(Vec::as_slice));
        let it = Comparison::of_items(&items, deviation_ns, 9_000_000_000);
        assert!(!format!("{it:?}").contains("hunter"), "{it:?}");
        (it.differences.iter().map(Divergence::kind).collect(), it.diverges_ns.map(|ns| ns / 1_000_000))
    }

    #[test]
    fn neither_a_new_log_line_nor_jitter_hides_a_missing_fsync() {
        let log = |ms, text| (ms, Act::Log(format!("7:M 01 Jan 2024 00:00:00.000 * {text}\n").into()));
        let fsync = |ms| (ms, Act::File("fsync", "a.1.aof".to_owned()));
        let base = [log(0, "uses 1.5 MB"), fsync(1000), fsync(2000)];
        let (kinds, at) = told([&[log(0, "uses 1.6 MB"), log(1, "hello"), fsync(1001)], &base]);
        assert_eq!(
            (kinds.join("; ").as_str(), at),
            ("new log line \"hello\"; missing fsync of a.#.aof", Some(2000))
        );
        let jitter = told([&[fsync(1001), fsync(2100)], &base[1..]]);
        assert_eq!(jitter, (vec!["changed timing, order or heartbeats".to_owned()], None));
    }

    #[test]
    fn other_data_that_come_a_little_later_are_changed_and_not_missing() {
        let write = |ms, text: &str| (ms, Act::Write("dump.rdb".to_owned(), text.into()));
        for (ms, kind) in [(6, "changed write to dump.rdb"), (600, "missing write to dump.rdb")] {
            assert_eq!(told([&[write(ms, "new")], &[write(5, "old")]]), (vec![kind.to_owned()], Some(5)));
        }
    }

    #[test]
    fn a_snapshot_may_differ_only_in_its_memory_and_checksum_wherever_it_is_split() {
        let sent = |memory: &[u8], value: &[u8], checksum: &[u8], size| {
            let bytes = [b"used-mem\xc2", memory, value, b"\xff", checksum].concat();
            Vec::from_iter(bytes.chunks(size).map(|part| (5, Act::Send("n2".to_owned(), 1, part.to_vec()))))
        };
        for size in [1, 11, 99] {
            let base = sent(b"1111", b"v", b"AAAAAAAA", size);
            assert_eq!(told([&sent(b"2222", b"v", b"BBBBBBBB", size), &base]), (vec![], None));
            assert_eq!(told([&sent(b"2222", b"w", b"BBBBBBBB", size), &base]).1, Some(5));
            assert_eq!(told([&sent(b"1111", b"v", b"BBBBBBBB", size), &base]).1, Some(5));
        }
        assert_eq!(told([&sent(b"", b"AUTH hunter2", b"", 99), &[]]).0, ["new data for another server"]);
    }
}
