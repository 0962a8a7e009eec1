//! Every option that writes replaces only an earlier output of its own kind.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use crate::binary::{bash, bash_command, empty_folder, folder_with_scenario, rcsim};

/// What an option does with the output of the same command.
#[derive(Clone, Copy, PartialEq)]
enum Again {
    /// It replaces that scenario, and any other with `--force`.
    Scenario,
    /// It replaces or continues that output.
    Works,
    /// It refuses, or is too slow for this test to run it twice.
    NotTried,
}

/// Each option that writes, as `COMMAND --OPTION`, and the further arguments of a command line.
const WRITERS: [(&str, &str, Again); 31] = [
    ("run --trace", "my.json", Again::Works),
    ("run --history", "my.json --set 'clients=[{\"name\":\"c\",\"rate\":\"100/s\"}]'", Again::Works),
    ("run --html", "my.json", Again::Works),
    ("run --logs", "my.json --server ./server", Again::NotTried),
    ("run --keep-files", "my.json -- true", Again::NotTried),
    ("test --write-expected", "-- true", Again::NotTried),
    ("test --out", "-- true", Again::NotTried),
    ("test --resume", "-- true", Again::NotTried),
    ("test --html", "-- true", Again::NotTried),
    ("explore --out", "my.json --seeds 1 --resume-if-same", Again::Works),
    ("explore --resume", "", Again::NotTried),
    ("explore --html", "my.json --seeds 1", Again::Works),
    ("shrink --out", "failing.json", Again::Scenario),
    ("pin --folder", "failing.json --name name", Again::NotTried),
    ("serve --ports-file", "--port 0 --until-eof", Again::Works),
    ("test-client --write-expected", "-- true", Again::NotTried),
    ("test-client --html", "-- true", Again::NotTried),
    ("compare --out", "my.json --seeds 1 --vary hz=5,10", Again::Works),
    ("compare --html", "my.json --seeds 1 --vary hz=5,10", Again::Works),
    ("merge --out", "part", Again::NotTried),
    ("merge --html", "part --out whole", Again::NotTried),
    ("new --out", "failover", Again::NotTried),
    ("plan --out", "my.json", Again::Scenario),
    ("ablate --out", "data-age", Again::NotTried),
    ("model-check --out", "", Again::NotTried),
    ("review --html", "nodes.txt", Again::NotTried),
    ("review --save", "nodes.txt", Again::NotTried),
    ("import compose --out", "compose.yml", Again::Scenario),
    ("import fuzzer --out", "fuzzer.yaml", Again::Scenario),
    ("import nodes --out", "nodes.txt", Again::Scenario),
    ("import logs --out", "night.log", Again::Scenario),
];
/// `rcsim man` names its files itself, and has a test of its own.
const MAN: &str = "man --out";
/// The options whose path is only read.
const READERS: [&str; 4] = ["--server", "--baseline", "--expect", "--patch"];

const NODES: &str =
    "07c37dfeb235213a872192d90877d0cd55635b91 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-16383";
const LOG: &str = include_str!("../../../../docs/reference/imports/night.log");

fn workplace(name: &str) -> PathBuf {
    let folder = folder_with_scenario(name);
    let failing = r#"{ "name": "x", "timeline": [{ "at": "0s", "crash": "n1" }], "end": "until", "until": "100ms",
        "expect": [{ "role": { "node": "n4", "is": "master" } }] }"#;
    let compose = "services:\n  a:\n    image: redis:7.0\n    command: redis-server --cluster-enabled yes\n";
    for (name, text) in [
        ("failing.json", failing),
        ("compose.yml", compose),
        ("fuzzer.yaml", include_str!("../../../../tests/data/fuzzer/chaos.yaml")),
        ("nodes.txt", NODES),
        ("night.log", LOG),
    ] {
        fs::write(folder.join(name), text).unwrap();
    }
    bash(&folder, "rcsim explore my.json --seeds 1 --out part; rcsim plan my.json --out saved.json", 0);
    folder
}

fn listing(folder: &Path) -> String {
    bash(folder, "find . | sort; find . -type f -exec cksum {} + | sort", 0).stdout
}

#[test]
fn every_option_with_a_path_is_known_to_these_tests() {
    let mut options = BTreeSet::new();
    // Fish completes the names of files, with `-F`, for exactly the options whose type is a path.
    for line in rcsim(&["completions", "fish"]).stdout.lines().filter(|line| line.ends_with(" -F")) {
        let word_after = |start: &str| line.split_once(start)?.1.split(['"', ';', ' ']).next();
        let command = [word_after("using_subcommand "), word_after("and __fish_seen_subcommand_from ")];
        let option = format!("--{}", word_after(" -l ").expect("each option has a long name"));
        if !READERS.contains(&option.as_str()) {
            options.insert(format!("{} {option}", Vec::from_iter(command.into_iter().flatten()).join(" ")));
        }
    }
    let listed = WRITERS.iter().map(|(option, ..)| *option).chain([MAN]);
    assert_eq!(options, listed.map(str::to_owned).collect());
}

#[test]
#[ignore = "slow"]
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
fn no_option_replaces_a_log_a_paste_or_an_edited_scenario() {
    let folder = workplace("kinds-refused");
    let edited = fs::read_to_string(folder.join("saved.json")).unwrap().replace("100ms", "200ms");
    // The paste has no line end, like half a line of results.
    for (name, text) in [("n1.log", LOG), ("paste.txt", NODES), ("edited.json", &edited)] {
        fs::write(folder.join(name), text).unwrap();
        let before = listing(&folder);
        // A binary is opened before the outputs. `LogFolder` has a test of its own, which needs none.
        for (option, arguments, again) in WRITERS.iter().filter(|(option, ..)| *option != "run --logs") {
            let ended = bash(&folder, &format!("rcsim {option} {name} {arguments}"), 2);
            assert!(ended.stdout.is_empty() && ended.stderr.contains(name), "{option} {name}: {ended:?}");
            if *again == Again::Scenario && name != "edited.json" {
                bash(&folder, &format!("rcsim {option} {name} --force {arguments}"), 2);
            }
            assert_eq!(listing(&folder), before, "{option} {name}");
        }
    }
}

/// A command that writes each kind of file to `$1`, and the ending that selects its format. Commands that only print have
/// no ending, because the shell replaces their file.
const KINDS: [(&str, Option<&str>); 24] = [
    ("run busy.json --trace $1", Some("ndjson")),
    ("run busy.json --trace $1", Some("pftrace")),
    ("run busy.json --trace $1", Some("pcap")),
    ("run busy.json --trace $1", Some("pcapng")),
    ("run busy.json --history $1", Some("jsonl")),
    ("run busy.json --history $1", Some("edn")),
    ("run busy.json --html $1", Some("html")),
    ("plan busy.json --force --out $1", Some("json")),
    ("serve --port 0 --until-eof --ports-file $1", Some("json")),
    ("compare busy.json --seeds 1 --vary hz=5,10 --out $1", Some("jsonl")),
    ("run busy.json > $1", None),
    ("run busy.json --format json > $1", None),
    ("run busy.json --format junit > $1", None),
    ("run busy.json --format github > $1", None),
    // Only without events do these lines differ from those of a trace.
    ("run my.json --set end=until --format ndjson > $1", None),
    ("explain busy.json --format json > $1", None),
    ("explore busy.json --seeds 1 --format json > $1", None),
    ("explore busy.json --seeds 1 --format junit > $1", None),
    ("compare busy.json --seeds 1 --vary hz=5,10 --format json > $1", None),
    ("doctor nodes.txt --format json > $1", None),
    ("schema > $1", None),
    // What a comparison leaves if it is stopped before its first run has ended.
    ("compare busy.json --seeds 1 --vary hz=5,10 --out whole; head -n 1 whole > $1", None),
    // What `serve` prints once something has happened.
    ("serve --port 0 --until-eof --format json > $1; head -n 1 kind-0.ndjson >> $1", None),
    ("explore busy.json --seeds 1 --out sweep; cp sweep/sweep.json $1", None),
];

#[test]
#[ignore = "slow"]
fn no_kind_of_output_replaces_another_kind() {
    let folder = workplace("kinds-all");
    let busy = r#"{ "name": "busy", "cluster": { "replicas": 2 }, "clients": [{ "name": "c", "rate": "100/s" }],
        "timeline": [{ "at": "50ms", "crash": "n4" }], "end": "until", "until": "100ms" }"#;
    fs::write(folder.join("busy.json"), busy).unwrap();
    let write = |command: &str, name: &str| {
        let script = format!("set -- {name}; set +e; rcsim {command}");
        bash_command(&folder, &script).output().expect("bash starts").status.code()
    };
    let mut replaced = Vec::new();
    for (index, (command, ending)) in KINDS.iter().enumerate() {
        let name = format!("kind-{index}.{}", ending.unwrap_or("txt"));
        write(command, &name);
        let contents = fs::read(folder.join(&name)).expect(command);
        assert!(!contents.is_empty(), "{command}");
        for (other_index, (other, other_ending)) in KINDS.iter().enumerate() {
            let Some(other_ending) = other_ending else { continue };
            let target = format!("target.{other_ending}");
            fs::write(folder.join(&target), &contents).unwrap();
            let is_refused = write(other, &target) == Some(2);
            let is_resumed = command.contains("--out whole") && other.starts_with("compare");
            if other_index == index || is_resumed {
                assert!(!is_refused, "{other} refuses its own {target}");
            } else if !is_refused || fs::read(folder.join(&target)).unwrap() != contents {
                replaced.push(format!("`{other}` ({target}) replaces the file of `{command}` ({name})"));
            }
        }
    }
    assert!(replaced.is_empty(), "{}", replaced.join("\n"));
}

#[test]
fn a_trace_without_events_is_told_from_a_saved_report() {
    let folder = folder_with_scenario("kinds-empty-trace");
    let trace = "rcsim run my.json --set end=until --trace out.json";
    bash(&folder, &format!("{trace}; test $(wc -l < out.json) = 1; {trace}"), 0);
    bash(&folder, "rcsim run my.json --set end=until --format json > out.json; cp out.json copy", 0);
    assert!(bash(&folder, trace, 2).stderr.contains("is not a trace of rcsim"));
    bash(&folder, "cmp out.json copy", 0);
}

#[test]
#[ignore = "slow"]
fn a_command_can_run_twice_and_needs_force_only_after_an_edit() {
    let folder = workplace("kinds-twice");
    for (index, (option, arguments, again)) in WRITERS.iter().enumerate() {
        let line = format!("rcsim {option} out-{index} {arguments}");
        match again {
            Again::NotTried => {}
            Again::Works => _ = bash(&folder, &format!("{line}; {line}; test -s out-{index}"), 0),
            Again::Scenario => {
                bash(
                    &folder,
                    &format!("{line}; {line}; rcsim check out-{index}; echo '// mine' >> out-{index}"),
                    0,
                );
                assert!(bash(&folder, &line, 2).stderr.contains("--force"), "{line}");
                bash(&folder, &format!("{line} --force; ! grep '// mine' out-{index}"), 0);
            }
        }
    }
}

#[test]
fn a_trace_replaces_a_trace_of_rcsim_but_no_real_capture() {
    let folder = folder_with_scenario("kinds-traces");
    let run = "rcsim run my.json --until 2s --trace a.pcap --trace a.pcapng --trace a.pftrace";
    bash(&folder, &format!("{run}; {run}"), 0);
    // The same header, and a first packet from 2026.
    let mut capture = fs::read(folder.join("a.pcap")).unwrap();
    capture[24..28].copy_from_slice(&1_790_000_000_u32.to_le_bytes());
    fs::write(folder.join("a.pcap"), &capture).unwrap();
    assert!(bash(&folder, run, 2).stderr.contains("a.pcap: the file exists and is not a trace of rcsim"));
    assert_eq!(fs::read(folder.join("a.pcap")).unwrap(), capture);
}

#[test]
fn a_history_replaces_one_of_rcsim_but_none_of_jepsen() {
    let folder = empty_folder("kinds-histories");
    let run = "rcsim run lessons/hello --history h.edn";
    bash(&folder, &format!("{run}; {run}"), 0);
    bash(&folder, "echo '{:index 0, :time 21, :type :invoke, :process 0, :f :read, :value nil}' > h.edn", 0);
    assert!(bash(&folder, run, 2).stderr.contains("is not a history of rcsim"));
}

#[test]
fn a_refusal_leaves_no_other_output_and_no_folder() {
    let folder = folder_with_scenario("kinds-nothing");
    bash(&folder, "mkdir man; echo notes | tee notes.html man/rcsim-run.1", 0);
    let before = listing(&folder);
    bash(&folder, "rcsim run my.json --trace new/trace.json --html notes.html", 2);
    bash(&folder, "rcsim man --out man", 2);
    assert_eq!(listing(&folder), before);
    bash(&folder, "rm man/*; rcsim man --out man; rcsim man --out man", 0);
}

#[test]
fn a_resumed_sweep_keeps_an_edited_failure() {
    let folder = workplace("kinds-sweep");
    bash(&folder, "rcsim explore failing.json --seeds 1 --out found", 1);
    bash(&folder, "echo '// mine' >> found/failures/seed-1.json; rcsim explore --resume found", 1);
    let kept = bash(&folder, "cd found/failures; ls; grep -l '// mine' *", 0).stdout;
    assert_eq!(kept, "seed-1-edited.json\nseed-1.json\nseed-1-edited.json\n");
}

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod with_programs {
    use super::*;
    use crate::testing::{SHOP, search};

    #[test]
    #[ignore = "slow"]
    fn a_search_and_a_sweep_never_share_a_folder() {
        let folder = crate::testing::workplace("kinds-folders");
        bash(&folder, "rcsim explore lessons/hello --seeds 1 --out sweep", 0);
        search(&folder, "--shard 1/99 --fail-on wrong --out search", "counts lenient", 0);
        let before = listing(&folder);
        for line in [
            format!("test --out sweep -- {SHOP} counts"),
            "explore lessons/hello --seeds 1 --out search".to_owned(),
            "merge search --out sweep".to_owned(),
            "merge sweep --out search".to_owned(),
        ] {
            assert!(
                bash(&folder, &format!("rcsim {line}"), 2).stderr.contains("choose another folder"),
                "{line}"
            );
        }
        assert_eq!(listing(&folder), before);
    }

    #[test]
    #[ignore = "slow"]
    fn a_finding_gets_another_name_instead_of_replacing_another_scenario() {
        let folder = crate::testing::workplace("kinds-findings");
        let file_of = |options: &str| {
            let report = search(&folder, &format!("--shard 1/99 {options}"), "counts", 1);
            report["findings"][0]["command"].as_str().unwrap().split(' ').nth(2).unwrap().to_owned()
        };
        let first = file_of("");
        let text = fs::read_to_string(folder.join(&first)).unwrap();
        let of_valkey = file_of("--set version=valkey-9.1");
        assert_eq!(of_valkey, first.replace(".json", "-2.json"));
        assert_eq!([file_of(""), file_of("--set version=valkey-9.1")], [first.clone(), of_valkey]);
        fs::write(folder.join(&first), format!("{text}// mine\n")).unwrap();
        assert_ne!(file_of(""), first);
        assert!(fs::read_to_string(folder.join(&first)).unwrap().ends_with("// mine\n"));
    }

    #[test]
    #[ignore = "slow"]
    fn a_kept_file_replaces_only_an_unedited_one_of_an_earlier_run() {
        let folder = folder_with_scenario("kinds-kept");
        let script =
            "run() { rcsim run my.json --keep-files kept -- sh -c \"echo $1 >a; echo $1 >b; echo $1 >c\"; }
            mkdir kept; echo log >kept/c; run 1 >&2; echo mine >kept/b; run 2 >&2; cd kept; grep . *";
        assert_eq!(bash(&folder, script, 0).stdout, "a:2\nb:mine\nb.rcsim-1:2\nc:log\nc.rcsim-1:2\n");
    }
}
