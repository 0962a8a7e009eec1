//! Snapshots and DUMP payloads.

use proptest::prelude::*;
use rcsim_formats::rdb::{Aux, Loaded, LoadedKey, RdbFault, RecordRef, dump, load, restore, save};
use rcsim_formats::value::{Bytes, DatabaseId, Functions, ListValue, Value};
use rcsim_protocol::Version;

use crate::suite::decompressed::decompressed;

const PAYLOADS: &str = include_str!("data/payloads.txt");
const DATA: &[u8] = include_bytes!("data/data.rdb");
const EMPTY: &[u8] = include_bytes!("data/empty.rdb");
const STREAM: &[u8] = include_bytes!("data/stream.rdb");
const BASE: &[u8] = include_bytes!("data/base.rdb");
const FUNCTIONS: &[u8] = include_bytes!("data/functions.rdb");

fn unhex(text: &str) -> Vec<u8> {
    let text = if text == "-" { "" } else { text };
    let byte = |at: usize| u8::from_str_radix(&text[at..at + 2], 16).expect("two hex digits");
    (0..text.len()).step_by(2).map(byte).collect()
}

fn list(text: &str) -> Value {
    text.split(',').map(|element| Bytes::from(unhex(element))).collect::<ListValue>().into()
}

fn refs(records: &[LoadedKey]) -> impl Iterator<Item = RecordRef<'_>> + Clone {
    records.iter().map(record_ref)
}

fn record_ref(record: &LoadedKey) -> RecordRef<'_> {
    RecordRef {
        database: record.database,
        key: &record.key,
        value: &record.value,
        expires_at_ms: record.expires_at_ms,
    }
}

fn keys(loaded: &Loaded) -> Vec<String> {
    let mut keys: Vec<String> =
        loaded.records.iter().map(|record| String::from_utf8_lossy(&record.key).into_owned()).collect();
    keys.sort();
    keys
}

#[test]
fn payloads_are_those_of_the_server_once_decompressed() {
    let mut seen = 0;
    for line in PAYLOADS.lines() {
        let words: Vec<&str> = line.splitn(4, ' ').collect();
        let value = match words[0] {
            "string" => Value::String(unhex(words[1]).into()),
            "list" | "old-list" => list(words[1]),
            _ => continue,
        };
        let payload = unhex(words[2]);
        if words[0] != "old-list" {
            let ours = dump(&value, true, Version::Redis70);
            assert!(decompressed(&ours) == decompressed(&payload), "{line:.300}");
            assert!(ours.len() <= payload.len() * 5 / 4 + 8, "{} bytes: {line:.300}", ours.len());
            if decompressed(&payload).len() + 8 == payload.len() {
                assert!(dump(&value, false, Version::Redis70) == payload, "checksum: {line:.300}");
            }
            assert_eq!(
                restore(&dump(&value, false, Version::Redis70), Version::Redis70).as_ref(),
                Ok(&value),
                "uncompressed: {line:.300}"
            );
        }
        assert_eq!(restore(&payload, Version::Redis70).as_ref(), Ok(&value), "{line:.300}");
        seen += 1;
    }
    assert!(seen > 80, "only {seen} payloads");
}

#[test]
fn payloads_are_refused_with_the_words_of_the_server() {
    for line in PAYLOADS.lines().filter(|line| line.starts_with("refusal")) {
        let words: Vec<&str> = line.splitn(4, ' ').collect();
        let answer = match restore(&unhex(words[2]), Version::Redis70) {
            Ok(_) => "ok".to_owned(),
            Err(error) => format!("ERR {error}"),
        };
        assert_eq!(answer, words[3], "{}", words[1]);
    }
}

#[test]
fn what_a_server_saved_is_loaded_and_saved_again_to_the_same_decompressed_bytes() {
    for (name, file) in
        [("data", DATA), ("empty", EMPTY), ("stream", STREAM), ("base", BASE), ("functions", FUNCTIONS)]
    {
        let loaded = load(file, None, Version::Redis70).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(loaded.length, file.len(), "{name}");
        let ours = save(&loaded.aux, &loaded.functions, refs(&loaded.records), true);
        assert!(decompressed(&ours) == decompressed(file), "{name}");
    }
}

#[test]
fn rb_4_a_snapshot_carries_its_point_of_the_stream() {
    let stream = load(STREAM, None, Version::Redis70)
        .expect("it is whole")
        .aux
        .stream
        .expect("its maker had a replica");
    assert!(stream.offset.0 > 0, "{stream:?}");
    assert_eq!(load(DATA, None, Version::Redis70).expect("it is whole").aux.stream, None);
    assert!(load(BASE, None, Version::Redis70).expect("it is whole").aux.aof_base);
}

#[test]
fn dv_68_redis_7_4_announces_the_slot_of_keys() {
    // Slot 15495 with one key, none of which expires; then the key, and no checksum.
    let file = [&b"REDIS0012\xfe\0\xfb\x01\0\xf4\x7c\x87\x01\0"[..], b"\0\x01a\x01b\xff", &[0; 8]].concat();
    let loaded = load(&file, None, Version::Redis74).map(|loaded| keys(&loaded));
    assert_eq!(loaded, Ok(vec!["a".to_owned()]));
}

#[test]
fn rb_6_a_master_leaves_out_what_has_expired() {
    let all = load(DATA, None, Version::Redis70).expect("it is whole");
    assert_eq!(keys(&all), ["12", "greeting", "late", "list", "long", "nodes", "number"]);
    let at = 4_102_444_800_123;
    assert_eq!(
        load(DATA, Some(at), Version::Redis70).expect("it is whole"),
        all,
        "it expires when its time is over"
    );
    let later = load(DATA, Some(at + 1), Version::Redis70).expect("it is whole");
    assert_eq!(later.expired.len(), 1);
    assert_eq!(keys(&later), ["12", "greeting", "list", "long", "nodes", "number"]);
}

#[test]
fn rb_6_damage_is_told_with_its_place() {
    let fault = |bytes: &[u8]| load(bytes, None, Version::Redis70).expect_err("it is damaged");
    let head = |text: &str, body: &[u8]| [text.as_bytes(), body].concat();
    assert_eq!(fault(b"RUDIS0010").fault, RdbFault::Signature);
    assert_eq!(fault(b"REDIS0011").fault, RdbFault::Version(11));
    assert_eq!(fault(b"REDIS0000").fault, RdbFault::Version(0));
    let error = fault(&head("REDIS0010", b"\xfe\x01"));
    assert_eq!((error.fault, error.offset), (RdbFault::Database(1), 11));
    assert_eq!(fault(&head("REDIS0010", b"\x07\x01a")).fault, RdbFault::UnmodelledType(7));
    assert_eq!(fault(&head("REDIS0010", b"\x63\x01a")).fault, RdbFault::UnknownType(0x63));
    assert_eq!(fault(&head("REDIS0010", b"\xf7\x01a")).fault, RdbFault::UnmodelledSection(0xf7));
    let nameless = RdbFault::Library("Missing library metadata".to_owned());
    assert_eq!(fault(&head("REDIS0010", b"\xf5\x01a")).fault, nameless);
    let twice = head("REDIS0010", b"\x00\x01a\x01b\x00\x01a\x01c\xff\0\0\0\0\0\0\0\0");
    assert_eq!(fault(&twice).fault, RdbFault::DuplicateKey(b"a".to_vec()));
    let mut wrong = DATA.to_vec();
    *wrong.last_mut().expect("there is a checksum") ^= 1;
    assert!(matches!(fault(&wrong).fault, RdbFault::Checksum { .. }));
    let unchecked = head("REDIS0010", b"\x00\x01a\x01b\xff\0\0\0\0\0\0\0\0");
    assert_eq!(
        load(&unchecked, None, Version::Redis70).expect("zero stands for no checksum").records.len(),
        1
    );
}

fn any_bytes() -> impl Strategy<Value = Bytes> {
    let number = any::<i64>().prop_map(|number| number.to_string().into_bytes());
    let short = (-300_i64..70_000).prop_map(|number| number.to_string().into_bytes());
    let raw = prop::collection::vec(any::<u8>(), 0..90);
    let long = (prop::collection::vec(prop::sample::select(b"abc".as_slice()), 1..60), 1_usize..200)
        .prop_map(|(word, times)| word.repeat(times));
    prop_oneof![number, short, raw, long].prop_map(Bytes::from)
}

fn any_value() -> impl Strategy<Value = Value> {
    let list = prop::collection::vec(any_bytes(), 1..20)
        .prop_map(|list| list.into_iter().collect::<ListValue>().into());
    prop_oneof![any_bytes().prop_map(|bytes| Value::String(bytes.into())), list]
}

fn any_records() -> impl Strategy<Value = Vec<LoadedKey>> {
    let entry = (any_value(), prop::option::of(0..i64::MAX));
    prop::collection::btree_map(any_bytes(), entry, 0..8).prop_map(|entries| {
        let record = |(key, (value, expires_at_ms))| LoadedKey {
            database: DatabaseId::FIRST,
            key,
            value,
            expires_at_ms,
        };
        entries.into_iter().map(record).collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn what_is_saved_is_loaded_again(records in any_records(), compression in any::<bool>()) {
        let aux = Aux { made_by: Version::Redis70, created_s: 1_700_000_000, used_memory: 1 << 20, aof_base: true, ..Aux::default() };
        let functions = Functions::default();
        let file = save(&aux, &functions, refs(&records), compression);
        let length = file.len();
        prop_assert_eq!(load(&file, None, Version::Redis70), Ok(Loaded { aux, functions, records, expired: Vec::new(), length }));
    }

    #[test]
    fn a_file_that_was_cut_or_changed_is_refused(
        records in any_records(), place in any::<prop::sample::Index>(), change in 1_u8..,
    ) {
        let aux = Aux { made_by: Version::Redis70, ..Aux::default() };
        let mut file = save(&aux, &Functions::default(), refs(&records), true);
        let place = place.index(file.len());
        let error = load(&file[..place], None, Version::Redis70).expect_err("it was cut");
        prop_assert_eq!(&error.fault, &RdbFault::Truncated);
        prop_assert!(error.offset <= place as u64);
        file[place] ^= change;
        // Its version may become one that had no checksum.
        prop_assume!(!(5..9).contains(&place));
        prop_assert!(load(&file, None, Version::Redis70).is_err(), "byte {} changed", place);
    }

    #[test]
    fn a_value_travels(value in any_value()) {
        prop_assert_eq!(restore(&dump(&value, true, Version::Redis70), Version::Redis70), Ok(value.clone()));
        prop_assert_eq!(restore(&dump(&value, false, Version::Redis70), Version::Redis70), Ok(value));
    }

    #[test]
    fn foreign_bytes_do_no_harm(bytes in prop::collection::vec(any::<u8>(), 0..300), kind in 0_u8..20) {
        let _ = load(&bytes, None, Version::Redis70);
        let _ = load(&[b"REDIS0004".as_slice(), &[kind, 1, b'k'], &bytes].concat(), None, Version::Redis70);
        let _ = restore(&bytes, Version::Redis70);
    }
}
