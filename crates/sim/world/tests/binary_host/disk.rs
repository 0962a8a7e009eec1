//! Files, directories, disk faults, and the time that the disk and the data take.

use rcsim_observe::{Place, Process, WorldView};
use rcsim_process_api::{
    FileAnswer, FileError, FileId, FileRequest, Input, OpenMode, Output, RequestId, Task,
};
use rcsim_world::DiskTrap;

use super::scripted_binary::{MS, Script, ScriptedBinary, finish, run, start};

const N1: Place = Place(0);
const DONE: Result<FileAnswer, FileError> = Ok(FileAnswer::Done);

/// A script that makes a request every 100 ms, beginning at 100 ms.
fn script(requests: impl IntoIterator<Item = FileRequest>) -> Script {
    let numbered = (1..).zip(requests);
    numbered
        .map(|(id, it)| (u64::from(id) * 100, Output::File(RequestId(id), Task::MainThread, it)))
        .collect()
}

fn answers(binary: &ScriptedBinary) -> Vec<Result<FileAnswer, FileError>> {
    let answer = |(_, input)| if let Input::FileAnswer(_, answer) = input { Some(answer) } else { None };
    binary.history().inputs.into_iter().filter_map(answer).collect()
}

fn answered_ms(binary: &ScriptedBinary, request: u32) -> u64 {
    binary.time_of(|input| matches!(input, Input::FileAnswer(id, _) if id.0 == request)) / MS
}

fn create(path: &str) -> FileRequest {
    FileRequest::Open { path: path.to_owned(), mode: OpenMode { creates: true, ..OpenMode::default() } }
}

fn open(path: &str) -> FileRequest {
    FileRequest::Open { path: path.to_owned(), mode: OpenMode::default() }
}

fn append(file: u32, bytes: &[u8]) -> FileRequest {
    FileRequest::Write { file: FileId(file), offset: None, bytes: bytes.to_vec() }
}

fn read(file: u32) -> FileRequest {
    FileRequest::Read { file: FileId(file), offset: 0, length: 1 << 20 }
}

fn sync(file: u32) -> FileRequest {
    FileRequest::Sync { file: FileId(file) }
}

#[test]
fn open_files_follow_a_rename_and_outlive_their_name() {
    let rename = FileRequest::Rename { from: "/data/temp".into(), to: "/data/dump.rdb".into() };
    let binary = ScriptedBinary::new([script([
        create("/data/dump.rdb"),
        append(1, b"old"),
        create("/data/temp"),
        append(2, b"new"),
        rename,
        append(2, b"er"),
        read(1),
    ])]);
    let world = run(&[&binary], "");
    assert_eq!(world.file(N1, "dump.rdb"), Some(&b"newer"[..]));
    assert_eq!(world.file(N1, "temp"), None);
    assert_eq!(answers(&binary)[6], Ok(FileAnswer::Bytes(b"old".to_vec())));
}

#[test]
fn a_directory_must_be_created_and_exists_after_a_restart_through_its_files() {
    let path = || "/data/aof".to_owned();
    let first = [create("/data/aof/1"), FileRequest::MakeDirectory { path: path() }, create("/data/aof/1")];
    let second = [
        FileRequest::MakeDirectory { path: path() },
        FileRequest::RemoveDirectory { path: path() },
        FileRequest::List { path: path() },
    ];
    let binary = ScriptedBinary::new([script(first), script(second)]);
    let world = run(&[&binary], r#"{ "at": "1s", "crash": "n1" }, { "at": "2s", "restart": "n1" }"#);
    let expected = [
        Err(FileError::NotFound),
        DONE,
        Ok(FileAnswer::Opened(FileId(1))),
        Err(FileError::Exists),
        Err(FileError::NotEmpty),
        Ok(FileAnswer::Names(vec!["1".to_owned()])),
    ];
    assert_eq!(answers(&binary), expected);
    assert!(world.file(N1, "aof/1").is_some());
}

#[test]
fn stalled_writes_and_fsyncs_are_answered_when_the_fault_ends_lp_4() {
    for (fault, request) in [(r#""write": "stall""#, 2), (r#""fsync": "stall""#, 3)] {
        let binary = ScriptedBinary::new([script([create("/data/f"), append(1, b"x"), sync(1)])]);
        run(&[&binary], &format!(r#"{{ "at": "170ms", "disk": {{ "node": "n1", {fault} }}, "for": "2s" }}"#));
        assert!((2_100..2_200).contains(&answered_ms(&binary, request)), "{fault}");
    }
}

#[test]
fn a_full_disk_and_a_failed_fsync_are_errors_of_the_request() {
    for (fault, expected) in [
        (r#""full": true"#, [Err(FileError::NoSpace), DONE]),
        (r#""fsync": "fail""#, [DONE, Err(FileError::Io)]),
    ] {
        let binary = ScriptedBinary::new([script([create("/data/f"), append(1, b"x"), sync(1)])]);
        run(&[&binary], &format!(r#"{{ "at": "170ms", "disk": {{ "node": "n1", {fault} }}, "for": "2s" }}"#));
        assert_eq!(answers(&binary)[1..], expected);
    }
}

#[test]
fn a_power_loss_keeps_synced_data_and_damages_the_rest() {
    let requests = [create("/data/f"), append(1, b"kept"), sync(1), append(1, &[1; 1 << 20])];
    let world = run(&[&ScriptedBinary::new([script(requests)])], r#"{ "at": "1s", "power-off": "n1" }"#);
    let file = world.file(N1, "f").expect("the fsync made the name durable");
    assert!(file.starts_with(b"kept") && file.len() < 1 << 20, "{} bytes", file.len());
}

#[test]
fn a_disk_trap_kills_the_process_before_the_operation() {
    let binary =
        ScriptedBinary::new([script([create("/data/f"), read(1), append(1, b"a"), append(1, b"b")])]);
    let mut engine = start(&[&binary], "", "");
    engine.parts().0.set_crash_at_disk_operation(N1, DiskTrap { operation: 3, power: false });
    let world = finish(engine);
    assert_eq!((world.file(N1, "f"), world.at(0).process(N1)), (Some(&b"a"[..]), Process::Down));
}

#[test]
fn saving_and_loading_an_rdb_file_take_time_for_each_key() {
    let ten_thousand_keys = b"REDIS0010\xfe\x00\xfb\x67\x10";
    let binary = ScriptedBinary::new([script([create("/data/f"), append(1, ten_thousand_keys), read(1)])]);
    finish(start(&[&binary], "", r#", "process": { "save-per-key": "2us", "load-per-key": "5us" }"#));
    assert_eq!([2, 3].map(|request| answered_ms(&binary, request)), [220, 350]);
}

#[test]
fn a_rewritten_redis_conf_survives_an_empty_disk_unless_it_is_read_only() {
    for (access, is_kept) in [("writable", true), ("read-only", false)] {
        let first = script([open("/etc/redis.conf"), append(1, b"# rewritten")]);
        let binary = ScriptedBinary::new([first, script([open("/etc/redis.conf"), read(1)])]);
        let timeline = r#", "timeline": [{ "at": "1s", "power-off": "n1" }, { "at": "2s", "restart": "n1", "disk": "empty" }]"#;
        finish(start(&[&binary], &format!(r#", "config-file": "{access}""#), timeline));
        let answers = answers(&binary);
        assert_eq!(answers[1], if is_kept { DONE } else { Err(FileError::ReadOnly) });
        assert!(
            matches!(&answers[3], Ok(FileAnswer::Bytes(text)) if text.ends_with(b"# rewritten") == is_kept)
        );
    }
}

#[test]
fn the_writes_of_one_iteration_add_up_to_a_stall() {
    let has_stalled = |is_busy: bool, request: fn() -> FileRequest| {
        let requests = script(std::iter::once(create("/data/temp")).chain((0..10).map(|_| request())));
        // One request every 25 ms, which is too short for a stall.
        let outputs: Script = requests.into_iter().map(|(at_ms, output)| (at_ms / 4, output)).collect();
        let binary = if is_busy { ScriptedBinary::busy(outputs) } else { ScriptedBinary::new([outputs]) };
        let world = run(&[&binary], "");
        let until_ns = world.at(10_000 * MS).stalled_until_ns(N1);
        assert!(until_ns < 1_000 * MS, "the stall has ended");
        until_ns > 0
    };
    assert!(has_stalled(true, || append(1, b"keys")));
    assert!(!has_stalled(false, || append(1, b"keys")));
    assert!(!has_stalled(true, || sync(1)));
}

#[test]
fn a_stall_needs_100_ms_of_writes_in_a_row_and_ends_with_them() {
    // The process writes at these times, and may sync at 90 ms, after the first write.
    let stalled_until_ms = |writes_ms: &[u64], syncs: bool| {
        let mut requests = vec![(10, create("/data/temp"))];
        requests.extend(writes_ms.iter().map(|at_ms| (*at_ms, append(1, b"keys"))));
        if syncs {
            requests.insert(2, (90, sync(1)));
        }
        let outputs = (1..)
            .zip(requests)
            .map(|(id, (at_ms, request))| (at_ms, Output::File(RequestId(id), Task::MainThread, request)));
        let world = run(&[&ScriptedBinary::busy(outputs.collect())], "");
        world.at(10_000 * MS).stalled_until_ns(N1) / MS
    };
    assert_eq!(stalled_until_ms(&[50, 90], false), 0);
    assert_eq!(stalled_until_ms(&[50, 130, 160], true), 0);
    let [early_ms, late_ms] = [160, 200].map(|last_ms| stalled_until_ms(&[50, 130, last_ms], false));
    assert!(early_ms >= 160 && (early_ms + 35..early_ms + 45).contains(&late_ms), "{early_ms} {late_ms}");
}
