//! Tests of loading and saving.

use rcsim_observe::StoredValue;
use rcsim_observe::reason::{DamageCause, DataSource};
use rcsim_process_api::{Exit, FileAnswer, FileError, FileId, FileRequest, OpenMode, RequestId, Task};

use super::*;

const FILE: FileId = FileId(1);
const INCREMENT: &str = "/data/appendonlydir/appendonly.aof.1.incr.aof";

impl Bench {
    /// The main thread makes a file request, and is blocked until the answer.
    fn use_disk(&mut self, request: FileRequest, answer: Result<FileAnswer, FileError>) -> Vec<Event> {
        self.is_polling = false;
        let events = self.run(&[Output::File(RequestId(1), Task::MainThread, request)]);
        self.data.on_input(&Input::FileAnswer(RequestId(1), answer));
        self.is_polling = true;
        events
    }

    fn open(&mut self, path: &str) {
        let request = FileRequest::Open { path: path.to_owned(), mode: OpenMode::default() };
        self.use_disk(request, Ok(FileAnswer::Opened(FILE)));
    }

    fn read_file(&mut self, path: &str, length: u64) {
        self.open(path);
        self.use_disk(
            FileRequest::FileStatus { file: FILE },
            Ok(FileAnswer::Status { is_directory: false, length }),
        );
        let bytes = FileAnswer::Bytes(vec![0; length as usize]);
        self.use_disk(FileRequest::Read { file: FILE, offset: 0, length: 4096 }, Ok(bytes));
    }

    fn write_file(&mut self, path: &str, length: usize) {
        self.open("/data/temp");
        self.use_disk(
            FileRequest::Write { file: FILE, offset: None, bytes: vec![0; length] },
            Ok(FileAnswer::Done),
        );
        self.use_disk(FileRequest::Close { file: FILE }, Ok(FileAnswer::Done));
        let rename = FileRequest::Rename { from: "/data/temp".to_owned(), to: path.to_owned() };
        assert_eq!(self.use_disk(rename, Ok(FileAnswer::Done)), []);
    }
}

#[test]
fn a_load_reports_its_keys_and_the_bytes_cut_from_the_aof() {
    let mut bench = Bench::starting(&[("appendonly", "yes")]);
    bench.read_file("/data/nodes.conf", 400);
    bench.read_file(INCREMENT, 100);
    assert!(!bench.data.has_booted());
    let events = bench.use_disk(FileRequest::Truncate { file: FILE, length: 93 }, Ok(FileAnswer::Done));
    assert_eq!(events, [Event::LoadingStarted { bytes: 100 }]);
    assert!(bench.data.has_booted() && bench.data.is_loading(&bench.process));
    bench.process.keys.insert("a", "1");
    assert_eq!(bench.run(&[]), [Event::DataLoaded { from: DataSource::Log, keys: 1, cut: 7 }]);
    assert!(!bench.data.is_loading(&bench.process));
}

#[test]
fn a_server_that_refuses_its_snapshot_reports_the_damage() {
    let mut bench = Bench::starting(&[]);
    bench.read_file("/data/dump.rdb", 50);
    let events = bench.run(&[
        log("Fatal error loading the DB, check server logs. Exiting."),
        Output::Exit(Exit::Status(1)),
    ]);
    assert_eq!(
        events,
        [Event::LoadingStarted { bytes: 50 }, Event::DataDamaged { why: DamageCause::Snapshot }]
    );
}

#[test]
fn a_rewrite_counts_when_the_manifest_lists_its_base() {
    let mut bench = Bench::master(&[("appendonly", "yes")]);
    let base = "/data/appendonlydir/appendonly.aof.2.base.rdb";
    let manifest = "/data/appendonlydir/appendonly.aof.manifest";
    bench.write_file(base, 80);
    assert_eq!(bench.run(&[]), [], "the manifest could not be written");
    bench.write_file(manifest, 10);
    assert_eq!(bench.run(&[]), [], "the next rewrite begins");
    bench.write_file(base, 90);
    bench.write_file(manifest, 10);
    assert_eq!(bench.run(&[]), [Event::AofRewritten { size: 90 }]);
    bench.write_file("/data/dump.rdb", 70);
    assert_eq!(bench.run(&[]), [Event::RdbSaved { size: 70 }]);
}

#[test]
fn a_save_ends_after_the_fsync_of_its_folder_or_when_the_server_goes_on_without_one() {
    let saved = [Event::RdbSaved { size: 70 }];
    let mut bench = Bench::master(&[]);
    bench.write_file("/data/dump.rdb", 70);
    let open = FileRequest::Open { path: "/data".to_owned(), mode: OpenMode::default() };
    assert_eq!(bench.use_disk(open, Ok(FileAnswer::Opened(FILE))), []);
    assert_eq!(bench.use_disk(FileRequest::Sync { file: FILE }, Ok(FileAnswer::Done)), []);
    assert_eq!(bench.use_disk(FileRequest::Close { file: FILE }, Ok(FileAnswer::Done)), saved);
    bench.write_file("/data/dump.rdb", 70);
    assert_eq!(
        bench.run(&[Output::File(RequestId(2), Task::Child, FileRequest::Sync { file: FILE })]),
        saved
    );
}

#[test]
fn the_keys_are_read_again_after_a_save_that_info_does_not_count() {
    for (path, expected) in [("/data/dump.rdb", "new"), ("/data/nodes.conf", "old")] {
        let mut bench = Bench::master(&[]);
        let read = |bench: &Bench| bench.data.stored_value(&bench.process, b"a");
        bench.run_with(|process| _ = process.keys.insert("a", "old"), &[]);
        assert_eq!(read(&bench), Some(StoredValue::Text(b"old".into())));
        bench.write_file(path, 70);
        // After FLUSHALL, as many writes as before it bring all counters back to their old values.
        bench.run_with(|process| _ = process.keys.insert("a", "new"), &[]);
        assert_eq!(read(&bench), Some(StoredValue::Text(expected.as_bytes().into())), "{path}");
    }
}

#[test]
fn cf_40_a_save_replaces_the_file_of_a_full_sync_only_until_that_is_deleted() {
    for (deletes, diskless, unlinked, answer, expected) in [
        ("yes", "no", "/data/temp-1.rdb", Ok(FileAnswer::Done), true),
        ("yes", "no", "/data/dump.rdb", Ok(FileAnswer::Done), false),
        ("yes", "no", "/data/dump.rdb", Err(FileError::NotFound), false),
        ("yes", "yes", "/data/temp-1.rdb", Ok(FileAnswer::Done), false),
        ("no", "no", "/data/temp-1.rdb", Ok(FileAnswer::Done), false),
    ] {
        let mut bench = Bench::master(&[("rdb-del-sync-files", deletes), ("repl-diskless-sync", diskless)]);
        let unlink = |path: &str| FileRequest::Unlink { path: path.to_owned() };
        bench.execute(&["PSYNC ? -1"], |_| {}, "+FULLRESYNC id 300\r\n");
        bench.write_file("/data/dump.rdb", 70);
        bench.use_disk(unlink(unlinked), answer);
        bench.write_file("/data/dump.rdb", 80);
        // The deletion may come before a checker has seen the save.
        bench.use_disk(unlink("/data/dump.rdb"), Ok(FileAnswer::Done));
        bench.run(&[]);
        assert_eq!(bench.data.has_saved_over_sync_file(), expected, "{deletes} {diskless} {unlinked}");
    }
}

#[test]
fn an_aof_error_lasts_as_long_as_info_shows_it() {
    let mut bench = Bench::master(&[("appendonly", "yes")]);
    bench.use_disk(FileRequest::Write { file: FILE, offset: None, bytes: vec![0] }, Err(FileError::NoSpace));
    bench.set_info("aof_last_write_status", "err");
    assert_eq!([bench.run(&[]), bench.run(&[])], [vec![Event::AofError], vec![]]);
    bench.set_info("aof_last_write_status", "ok");
    assert_eq!(bench.run(&[]), [Event::AofErrorOver]);
}
