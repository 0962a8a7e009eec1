//! Transcripts of later servers, replayed on simulated nodes of the same version.
//!
//! One cluster lives through all files of a version, as the real one did. Each reply, and each nodes.conf, has to be
//! equal but for ids, times and counts. What is not is listed in `tests/data/golden/later-versions.txt` with its reason,
//! and has to differ: a line that is equal now leaves the list.

mod stage;
mod transcript;

use std::collections::BTreeSet;

use rcsim::prelude::*;
use rcsim_protocol::Version;

use crate::repository::read;
use stage::{VersionStage, listing, name};
use transcript::{Step, steps};

/// The list of what differs: versions, file, step, how the lines that differ begin, reason.
const LIST: &str = "tests/data/golden/later-versions.txt";

#[derive(Debug)]
struct Listed {
    file: String,
    step: String,
    /// How the lines that differ begin, separated by commas; nothing: any.
    lines: String,
}

/// What the list says of a version.
fn listed(folder: &str) -> Vec<Listed> {
    let list = read(LIST);
    let rows = list.lines().filter(|line| !line.starts_with('#')).map(|line| {
        let fields: Vec<&str> = line.split('|').collect();
        let [versions, file, step, lines, reason] = fields.as_slice() else { panic!("{LIST}: {line}") };
        assert!(!reason.is_empty(), "{LIST}: {line} needs a reason");
        let is_meant = *versions == "*" || versions.split(',').any(|version| version == folder);
        let [file, step, lines] = [file, step, lines].map(|field| (*field).to_owned());
        is_meant.then_some(Listed { file, step, lines })
    });
    rows.flatten().collect()
}

/// A version, and what was done to it.
struct Replay {
    folder: &'static str,
    stage: VersionStage,
    listed: Vec<Listed>,
    /// Which rows of the list were right.
    right: BTreeSet<usize>,
    different: Vec<String>,
    compared: usize,
}

impl Replay {
    fn new(version: Version, folder: &'static str) -> Replay {
        let reads = read(&format!("tests/data/golden/{folder}/02_reads.txt"));
        let stage = VersionStage::created(version, &listing(&reads));
        let listed = listed(folder);
        Replay { folder, stage, listed, right: BTreeSet::new(), different: Vec::new(), compared: 0 }
    }

    /// Replays a file; each step took the given time, and `before` is done before it.
    fn play(&mut self, file: &str, took: Span, mut before: impl FnMut(&mut VersionStage, &Step)) {
        for step in steps(&read(&format!("tests/data/golden/{}/{file}.txt", self.folder))) {
            before(&mut self.stage, &step);
            let Some((what, mut ours, mut theirs)) = self.stage.both(&step) else { continue };
            let is_it = |listed: &Listed| listed.file == file && listed.step == what;
            if let Some(row) = self.listed.iter().position(is_it)
                && ours != theirs
            {
                let beginnings: Vec<&str> = self.listed[row].lines.split(',').collect();
                let is_other = |line: &&str| !beginnings.iter().any(|beginning| line.starts_with(beginning));
                [&mut ours, &mut theirs].into_iter().for_each(|text| {
                    *text = text.lines().filter(is_other).collect::<Vec<_>>().join("\n");
                });
                self.right.insert(row);
            }
            if ours == theirs {
                self.compared += 1;
            } else {
                self.different.push(format!("{file}: {what}\n{}", difference(&ours, &theirs)));
            }
            self.stage.cluster.run_for(took);
        }
    }

    /// Everything was equal, or is in the list rightly.
    fn end(self, compared: usize) {
        let Replay { folder, listed, right, different, .. } = self;
        assert!(different.is_empty(), "{folder}: {} differ\n{}", different.len(), different.join("\n"));
        let wrong = listed.iter().enumerate().filter(|(row, _)| !right.contains(row));
        let wrong: Vec<String> = wrong.map(|(_, row)| format!("{}: {}", row.file, row.step)).collect();
        assert!(wrong.is_empty(), "{folder}: these are equal now, and have to leave {LIST}: {wrong:?}");
        assert_eq!(self.compared, compared, "{folder}: every line is accounted for");
    }
}

/// The lines that only one of them has.
fn difference(ours: &str, theirs: &str) -> String {
    let only = |sign: char, one: &str, other: &str| -> String {
        let other: Vec<&str> = other.lines().collect();
        let lines = one.lines().filter(|line| !other.contains(line));
        lines.map(|line| format!("  {sign} {line}\n")).collect()
    };
    only('-', theirs, ours) + &only('+', ours, theirs)
}

/// The life of the real cluster.
fn replay(version: Version, folder: &'static str) -> Replay {
    let mut replay = Replay::new(version, folder);
    let at_once = Span::from_millis(0);
    let soon = Span::from_millis(1);
    let nothing = |_: &mut VersionStage, _: &Step| {};
    replay.play("02_reads", soon, nothing);
    replay.play("03_nodes_conf", soon, nothing);
    replay.play("05_error_replies", soon, nothing);
    let is_redis = version == Version::Redis8;
    replay.play("06_slot_move", if is_redis { soon } else { at_once }, |stage, step| {
        if matches!(step, Step::Remark(remark) if remark.starts_with("# 0.3 s later")) {
            stage.cluster.run_for(Span::from_millis(300));
        }
    });
    // Between the files slots were moved by `--cluster reshard`, and in one version some of them as a whole.
    replay.stage.reshard(3, 1, 0);
    if version == Version::Valkey91 {
        let target = replay.stage.said(0, "CLUSTER MYID");
        let command = format!("CLUSTER MIGRATESLOTS SLOTSRANGE 5463 5466 NODE {target}");
        assert_eq!(replay.stage.said(1, &command), Reply::ok());
        replay.stage.cluster.run_for(Span::from_secs(1));
    }
    if version == Version::Redis8 {
        replay.stage.reshard(100, 0, 1);
    } else {
        let took = if version == Version::Valkey90 { at_once } else { soon };
        replay.play("08_atomic_migration", took, |stage, step| {
            if matches!(step, Step::Remark(remark) if remark.starts_with("# owner changed")) {
                stage.cluster.run_for(Span::from_millis(500));
            }
        });
    }
    replay.stage.cluster.run_for(Span::from_secs(1));
    replay.play("09_failover_nodes_conf", soon, |stage, step| {
        if matches!(step, Step::Asked { command, .. } if command == "CLUSTER NODES") {
            stage.cluster.run_for(Span::from_secs(1));
        }
    });
    replay.play("10_forget_clusterdown", soon, |stage, step| match step {
        Step::Remark(remark) if remark.starts_with("# 1.2 s later") => {
            stage.cluster.run_for(Span::from_millis(1_200));
        }
        Step::Remark(remark) if remark.starts_with("# 5 s after kill -9") => {
            for place in [2, stage.replica_of(2)] {
                stage.cluster.crash(&name(place)).expect("it runs");
            }
            stage.cluster.run_for(Span::from_secs(5));
        }
        _ => {}
    });
    replay
}

#[test]
#[ignore = "slow"]
fn redis_8_answers_as_the_real_one() {
    replay(Version::Redis8, "redis-8.6.3").end(221);
}

#[test]
fn valkey_8_1_answers_as_the_real_one() {
    replay(Version::Valkey81, "valkey-8.1.1").end(223);
}

#[test]
fn valkey_9_0_answers_as_the_real_one() {
    replay(Version::Valkey90, "valkey-9.0.0").end(242);
}

#[test]
fn valkey_9_1_answers_as_the_real_one() {
    replay(Version::Valkey91, "valkey-9.1.2").end(242);
}
