//! Append-only files that end early, or that no server wrote (AO-15). Each case was shown to a server of 7.0.15.

use rcsim_node::{DataDamage, DiskStep, stored_data};
use rcsim_observe::{StoredData, StoredValue};
use rcsim_protocol::{Behaviour, Settings};

use super::files::{disk, ended, settings, start, steps};

const FLUSH: &str = "*1\r\n$8\r\nFLUSHALL\r\n";
const MULTI: &str = "*1\r\n$5\r\nMULTI\r\n";
const EXEC: &str = "*1\r\n$4\r\nEXEC\r\n";

/// Where a start cuts a log with this text, if it does, or why the process ends.
fn read(text: &str) -> Result<Option<usize>, DataDamage> {
    let node = start(settings(&[]), disk("file f seq 1 type i\n", &[("f", text.as_bytes().to_vec())]));
    assert_eq!(ended(&node), node.node.data_damage().is_some(), "{text:?}");
    let cut = steps(&node).into_iter().find_map(|step| match step {
        DiskStep::Truncate { length, .. } => Some(length),
        _ => None,
    });
    node.node.data_damage().map_or(Ok(cut), |damage| Err(damage.clone()))
}

#[test]
fn ao_15_reading_ends_behind_the_last_whole_command() {
    for length in 1..FLUSH.len() {
        let torn = format!("{FLUSH}{}", &FLUSH[..length]);
        assert_eq!(read(&torn), Ok(Some(FLUSH.len())), "{length}");
    }
    assert_eq!(read(&FLUSH.repeat(2)), Ok(None));
    assert_eq!(read(""), Ok(None));
}

#[test]
fn ao_15_a_transaction_without_its_end_is_cut_out() {
    assert_eq!(read(&format!("{FLUSH}{MULTI}{FLUSH}")), Ok(Some(FLUSH.len())));
    assert_eq!(read(&format!("{MULTI}{FLUSH}{FLUSH}{EXEC}")), Ok(None));
}

/// The accident of 7.0.15: what is appended behind such a cut stands inside the transaction.
#[test]
fn ao_15_a_file_torn_inside_a_transaction_keeps_it_open() {
    let torn = format!("{FLUSH}{MULTI}{FLUSH}{}", &EXEC[..EXEC.len() - 1]);
    let cut = FLUSH.len() + MULTI.len() + FLUSH.len();
    assert_eq!(read(&torn), Ok(Some(cut)));
    let appended = format!("{}{FLUSH}", &torn[..cut]);
    assert_eq!(read(&appended), Ok(Some(FLUSH.len())), "all of it is reverted by the next start");
    let with_transaction = format!("{}{MULTI}{FLUSH}{EXEC}", &torn[..cut]);
    assert_eq!(read(&with_transaction), Ok(None), "the EXEC of another one ends it");
}

#[test]
fn ao_15_what_redis_forgives() {
    for text in [
        "*1\r\n$8\r\nFLUSHALLxx",
        "*1x\n$8y\nFLUSHALL\r\n",
        "*1\r\n$ 8\r\nFLUSHALL\r\n",
        "#TS:1\r\n*1\r\n$8\r\nFLUSHALL\r\n#end",
    ] {
        assert_eq!(read(text), Ok(None), "{text:?}");
    }
}

#[test]
fn ao_15_what_it_does_not_forgive() {
    let file = || "f".to_owned();
    for wrong in
        ["x", "\r\n", "*0\r\n", "*-1\r\n", "*x\r\n", "*1\r\n+4\r\nPING\r\n", "*1\r\n#\r\n$4\r\nPING\r\n"]
    {
        assert_eq!(read(wrong), Err(DataDamage::BadFormat(file())), "{wrong:?}");
    }
    let unknown = |name: &str| Err(DataDamage::UnknownCommand { name: name.to_owned(), file: file() });
    assert_eq!(read("*1\r\n$4\r\nNOPE\r\n"), unknown("NOPE"));
    assert_eq!(read("*1\r\n$x\r\nPING\r\n"), unknown(""));
    assert_eq!(read(&format!("{MULTI}*1\r\n$4\r\nNOPE\r\n{EXEC}")), unknown("NOPE"));
    for crash in ["*1\r\n$3\r\nGET\r\n", "*1\r\n$-1\r\nPING\r\n"] {
        assert_eq!(read(crash), Err(DataDamage::Crash(file())), "{crash:?}");
    }
}

#[test]
fn ao_15_what_a_disk_holds_is_read_as_the_next_start_would() {
    let set = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n7\r\n";
    let push = "*3\r\n$5\r\nRPUSH\r\n$1\r\nl\r\n$1\r\n8\r\n";
    let files = disk("file a seq 1 type i\n", &[("a", format!("{set}{push}{}", &set[..9]).into_bytes())]);
    let held = |settings: &Settings| stored_data(settings, Behaviour::default(), &files);
    let expected = [
        (b"k".to_vec(), StoredValue::Text(b"7".to_vec())),
        (b"l".to_vec(), StoredValue::List(vec![b"8".to_vec()])),
    ];
    assert_eq!(held(&settings(&[])), StoredData::from(expected));
    assert_eq!(held(&settings(&[("aof-load-truncated", "no")])).len(), 0, "the process would not start");
    assert_eq!(held(&settings(&[("appendonly", "no")])).len(), 0, "it would look for a snapshot");
}
