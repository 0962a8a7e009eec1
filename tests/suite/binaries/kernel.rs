//! The simulated kernel with the world's network and disk, as the C programs in `tests/data/kernel` see it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

use rcsim::binaries::{self, Servers};
use rcsim::prelude::*;

const NOTE: &str = "The seed chose ";
const SEEDS: u64 = 32;

/// A compiled program in a folder that is removed when this is dropped.
struct Program {
    folder: PathBuf,
    servers: Servers,
}

impl Program {
    fn compile(name: &str, flags: &[&str]) -> Program {
        let folder = env::temp_dir().join(format!("rcsim-kernel-{}-{name}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let source = format!("{}/data/kernel/{name}.c", env!("CARGO_MANIFEST_DIR"));
        let mut compiler = Command::new("cc");
        compiler.args([&source, "-w", "-pthread", "-D_FILE_OFFSET_BITS=64", "-o", "program"]).args(flags);
        assert!(compiler.current_dir(&folder).status().unwrap().success());
        let servers = Servers::all(folder.join("program")).unwrap().keeping_files();
        Program { folder, servers }
    }

    fn run_natively(&self) -> String {
        let output = Command::new(self.folder.join("program")).current_dir(&self.folder).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    }

    /// The program's output, and the behaviours that the report says the seed chose.
    fn simulate(&self, seed: u64, timeline: &str) -> (String, BTreeSet<String>) {
        let cluster = r#""masters": 1, "replicas": 0, "formed": false"#;
        let text = format!(
            r#"{{ "name": "test", "cluster": {{ {cluster} }}, "timeline": [{timeline}], "until": "10s", "end": "until" }}"#
        );
        let report = binaries::run(&rcsim::parse(&text).unwrap(), &Options::seeded(seed), &self.servers)
            .unwrap()
            .binaries;
        let chosen = report
            .notes
            .iter()
            .filter_map(|note| Some(note.strip_prefix(NOTE)?.split_once(',')?.0.to_owned()));
        (String::from_utf8_lossy(&report.files[0].log).into_owned(), chosen.collect())
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.folder);
    }
}

#[test]
#[ignore = "slow"]
fn the_simulated_kernel_answers_as_linux_does() {
    for name in ["probe", "event_loop"] {
        let probe = Program::compile(name, &[]);
        let linux = probe.run_natively();
        let mut runs = (1..=SEEDS).map(|seed| probe.simulate(seed, ""));
        let (simulated, _) =
            runs.find(|(_, chosen)| chosen.is_empty()).expect("most seeds have no rare behaviour");
        let differences: Vec<_> =
            linux.lines().zip(simulated.lines()).filter(|(one, other)| one != other).collect();
        assert!(differences.is_empty(), "Linux, then the simulation: {differences:#?}");
        assert!(linux.ends_with("end\n") && simulated.ends_with("end\n"), "{linux}\n{simulated}");
    }
}

#[test]
#[ignore = "slow"]
fn each_rare_behaviour_of_sockets_comes_in_some_seeds_with_a_note_and_loses_no_byte() {
    let program = Program::compile("sockets", &[]);
    let mut seeds_with: BTreeMap<String, u64> = BTreeMap::new();
    for seed in 1..=SEEDS {
        let (log, chosen) = program.simulate(seed, "");
        let met: BTreeSet<_> =
            log.strip_suffix("end\n").expect("it ends").lines().map(str::to_owned).collect();
        assert!(met.is_subset(&chosen), "seed {seed} met {met:?}, but chose {chosen:?}");
        met.into_iter().for_each(|behaviour| *seeds_with.entry(behaviour).or_default() += 1);
    }
    let all = ["a short backlog", "resets", "short writes", "small send buffers", "split reads"];
    assert_eq!(seeds_with.keys().collect::<Vec<_>>(), all);
    assert!(seeds_with.values().all(|seeds| *seeds < SEEDS / 2), "{seeds_with:?}");
}

#[test]
#[ignore = "slow"]
fn a_snapshot_is_certain_to_survive_a_power_loss_only_after_both_fsyncs() {
    for (flags, possible) in [
        (["-DSYNCS_FILE=1", "-DSYNCS_FOLDER=1"], &["loaded [new]\n"][..]),
        (["-DSYNCS_FILE=1", "-DSYNCS_FOLDER=0"], &["loaded [new]\n", "loaded [old]\n"]),
        (["-DSYNCS_FILE=0", "-DSYNCS_FOLDER=1"], &["loaded []\n", "loaded [new]\n"]),
    ] {
        let saver = Program::compile("saver", &flags);
        let timeline = r#"{ "at": "1s", "power-off": "n1" }, { "at": "2s", "restart": "n1" }"#;
        let outcomes: BTreeSet<_> = (1..=SEEDS).map(|seed| saver.simulate(seed, timeline).0).collect();
        assert_eq!(Vec::from_iter(outcomes), possible, "{flags:?}");
    }
}
