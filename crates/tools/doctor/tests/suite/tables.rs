//! Writes node tables, and gets doctor's answer for them.

use rcsim_doctor::{ClusterState, Input, report};

const NOW_MS: i64 = 1_700_000_000_000;
pub(crate) const WHOLE: [&str; 6] = [
    "1 master - 0-5460",
    "2 master - 5461-10922",
    "3 master - 10923-16383",
    "4 slave 1",
    "5 slave 2",
    "6 slave 3",
];

pub(crate) fn id(number: u8) -> String {
    format!("{number:02x}").repeat(20)
}

/// The table of node `me`. A row has the node's number, its flags, its master's number or `-`, and its slots. Flagged
/// nodes have been silent for `silent_s`.
pub(crate) fn table(me: u8, silent_s: i64, rows: &[&str]) -> String {
    let line = |row: &&str| {
        let words: Vec<&str> = row.split(' ').collect();
        let number: u8 = words[0].parse().expect("a number");
        let master: Option<u8> = words[2].parse().ok();
        let is_silent = words[1].contains(",fail") || words[1].contains("noaddr");
        let address = if words[1].contains("noaddr") {
            ":0@0".to_owned()
        } else {
            format!("10.0.0.{number}:6379@16379")
        };
        let since = NOW_MS - silent_s * 1_000;
        let (times, link) =
            if is_silent { ((since, since), "disconnected") } else { ((0, NOW_MS), "connected") };
        let myself = if number == me { "myself," } else { "" };
        let flags = words[1];
        let epoch = master.unwrap_or(number);
        let slots = words[3..].join(" ");
        let master = master.map_or("-".to_owned(), id);
        format!(
            "{} {address} {myself}{flags} {master} {} {} {epoch} {link} {slots}\n",
            id(number),
            times.0,
            times.1
        )
    };
    rows.iter().map(line).collect()
}

/// The table of node 2, in which masters 2 and 3 are well, with these further rows.
pub(crate) fn beside_two_masters(silent_s: i64, rows: &[&str]) -> String {
    table(2, silent_s, &[rows, &["2 master - 5461-10922", "3 master - 10923-16383"]].concat())
}

pub(crate) fn clusters(text: &str) -> Vec<ClusterState> {
    let mut input = Input::default();
    input.add("paste", text).unwrap_or_else(|error| panic!("{error}\n{text}"));
    ClusterState::all_of(input)
}

/// The answer on one line.
pub(crate) fn answer(text: &str) -> String {
    report(&clusters(text)).split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Asserts that the text has these parts in this order, and none of the others.
#[track_caller]
pub(crate) fn assert_says(text: &str, in_order: &[&str], never: &[&str]) {
    let mut rest = text;
    for part in in_order {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("missing or out of order: {part}\n{text}")).1;
    }
    for part in never {
        assert!(!text.contains(part), "must not appear: {part}\n{text}");
    }
}
