//! Tests of `rcsim explore`: the result does not depend on threads, a sweep can be resumed, and every finding can be
//! reproduced.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::Value;

use crate::binary::{
    CommandOutput, command, free_path, object, path, rcsim, rcsim_reading, run_text, scratch,
};

/// n4 is promoted in time only for some seeds.
const SOMETIMES: &str = r#"{
  "name": "sometimes",
  "cluster": { "settings": { "cluster-node-timeout": "1s" } },
  "timeline": [{ "at": "2s", "crash": "n1" }],
  "expect": [{ "eventually": "cluster-ok", "within": "2300ms", "of": "crash" }],
  "until": "8s"
}"#;

/// With a single master, a dead replica remains PFAIL forever: FD-02.
const WEAKNESS: &str = r#"{
  "name": "a weakness",
  "cluster": { "version": "redis-7.0", "masters": 1, "replicas": 1, "settings": { "cluster-node-timeout": "1s" } },
  "timeline": [{ "at": "2s", "crash": "n2" }],
  "until": "30s"
}"#;

fn explore_text(scenario: &str, arguments: &[&str]) -> CommandOutput {
    let arguments: Vec<&str> = ["explore", "-"].iter().chain(arguments).copied().collect();
    rcsim_reading(scenario, &arguments)
}

/// Explores [`SOMETIMES`] as a file with this name. Unlike standard input, a file is still there for a resumed or merged
/// sweep, so that prints the same commands.
fn explore_file(name: &str, arguments: &[&str]) -> CommandOutput {
    let file = scratch(name);
    fs::write(&file, SOMETIMES).expect("a scratch file");
    rcsim(&[&["explore", path(&file)], arguments].concat())
}

/// Every file in a folder with its contents.
fn contents(folder: &Path) -> Vec<(String, String)> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).expect("the folder") {
        let entry = entry.expect("an entry").path();
        let name = entry.strip_prefix(folder).expect("it is inside").display().to_string();
        if entry.is_dir() {
            files.extend(contents(&entry).into_iter().map(|(inner, text)| (format!("{name}/{inner}"), text)));
        } else {
            files.push((name, fs::read_to_string(&entry).expect("text")));
        }
    }
    files.sort();
    files
}

#[test]
#[ignore = "slow"]
fn the_number_of_jobs_changes_nothing() {
    let runs: Vec<_> = ["1", "3"]
        .iter()
        .map(|jobs| {
            let out = free_path(&format!("jobs-{jobs}"));
            let arguments = ["--seeds", "30", "--jobs", jobs, "--format", "json", "--out", path(&out)];
            let ended = explore_text(SOMETIMES, &arguments);
            (ended.code, ended.stdout, contents(&out))
        })
        .collect();
    assert_eq!(runs[0], runs[1]);
    assert_eq!(runs[0].0, 3, "{}", runs[0].1);
    let names: Vec<&str> =
        runs[0].2.iter().map(|(name, _)| name.as_str()).filter(|name| !name.contains('/')).collect();
    assert_eq!(names, ["lock", "results.jsonl", "scenario.json", "summary.json", "sweep.json"]);
}

#[test]
#[ignore = "slow"]
fn findings_are_grouped_and_the_command_and_the_kept_scenario_show_them_again() {
    let out = free_path("kept");
    let ended = explore_text(SOMETIMES, &["--seeds", "30", "--format", "json", "--out", path(&out)]);
    let value = object(&ended);
    let finding = &value["findings"][0];
    assert_eq!(value["findings"].as_array().map(Vec::len), Some(1), "{}", value["findings"]);
    assert_eq!(finding["id"], "expect-1-late");
    let failed = finding["seeds"].as_u64().expect("a count");
    let first = finding["first_seed"].as_str().expect("a seed");
    assert!((1..30).contains(&failed), "some seeds fail and some pass: {failed}");
    assert_eq!(finding["command"], format!("rcsim run - --seed {first}"));
    let again = run_text(SOMETIMES, &["--seed", first, "--format", "json"]);
    let kept = rcsim(&["run", path(&out.join(format!("failures/seed-{first}.json"))), "--format", "json"]);
    assert_eq!((again.code, kept.code), (3, 3));
    assert_eq!(object(&again)["fingerprint"], object(&kept)["fingerprint"]);
    let results = fs::read_to_string(out.join("results.jsonl")).expect("results");
    let line =
        results.lines().find(|line| line.starts_with(&format!(r#"{{"seed":"{first}""#))).expect("its line");
    assert!(line.contains(object(&again)["fingerprint"].as_str().expect("a fingerprint")));
}

#[test]
#[ignore = "slow"]
fn a_nemesis_is_kept_as_the_plan_that_its_seed_draws() {
    let out = free_path("nemesis-kept");
    let set = "expect=[{ \"never\": \"fault-started\" }]";
    let ended = rcsim(&[
        "explore",
        "library/nemesis-3+3",
        "--seeds",
        "2",
        "--set",
        set,
        "--out",
        path(&out),
        "--format",
        "json",
    ]);
    assert_eq!(ended.code, 1, "{}{}", ended.stdout, ended.stderr);
    let kept = rcsim(&["run", path(&out.join("failures/seed-2.json")), "--format", "json"]);
    let again = rcsim(&["run", "library/nemesis-3+3", "--set", set, "--seed", "2", "--format", "json"]);
    assert_eq!(object(&kept)["fingerprint"], object(&again)["fingerprint"], "{}", kept.stderr);
}

#[test]
#[ignore = "slow"]
fn a_sweep_that_was_killed_goes_on_and_ends_with_the_same_bytes() {
    let whole = free_path("whole");
    let torn = free_path("torn");
    for out in [&whole, &torn] {
        explore_file("torn.json", &["--seeds", "20", "--out", path(out)]);
    }
    let results = torn.join("results.jsonl");
    let text = fs::read_to_string(&results).expect("results");
    let middle = text.lines().take(7).map(|line| line.len() + 1).sum::<usize>() + 40;
    fs::write(&results, &text[..middle]).expect("a torn file");
    fs::remove_file(torn.join("summary.json")).expect("a summary");
    let ended = rcsim(&["explore", "--resume", path(&torn)]);
    assert!(ended.stderr.contains("13 seeds in "), "seven were done: {}", ended.stderr);
    assert_eq!(contents(&torn), contents(&whole));
}

/// A nemesis with four kinds of faults, and a client that sometimes gets too few replies.
const FAMILIES: &str = r#"{
  "name": "four families",
  "cluster": { "settings": { "cluster-node-timeout": "1s" } },
  "clients": [{ "name": "c1", "rate": "20/s" }],
  "nemesis": {
    "from": "1s", "to": "9s", "faults": { "crash": 1, "pause": 1, "partition": 1, "network": 1 },
    "gap": ["500ms", "3s"], "length": ["300ms", "3s"], "at-most-at-once": 2, "keep-majority": true
  },
  "expect": [{ "never": "promoted" }],
  "until": "12s"
}"#;

#[test]
#[ignore = "slow"]
fn a_swarm_leaves_families_out_and_each_seed_can_be_shown_again() {
    let out = free_path("swarm");
    let ended =
        explore_text(FAMILIES, &["--seeds", "20", "--swarm", "--format", "json", "--out", path(&out)]);
    let value = object(&ended);
    let seed = value["findings"][0]["first_seed"].as_str().expect("some seed promotes a replica");
    assert_eq!(value["findings"][0]["command"], format!("rcsim run - --swarm --seed {seed}"));
    let again = object(&run_text(FAMILIES, &["--swarm", "--seed", seed, "--format", "json"]));
    let kept =
        object(&rcsim(&["run", path(&out.join(format!("failures/seed-{seed}.json"))), "--format", "json"]));
    assert_eq!(again["fingerprint"], kept["fingerprint"]);
    let plain = object(&explore_text(FAMILIES, &["--seeds", "20", "--format", "json"]));
    assert_ne!(plain["coverage"], value["coverage"], "other faults, other runs");
    let quiet = explore_text(WEAKNESS, &["--seeds", "1", "--swarm"]);
    assert!(quiet.code == 2 && quiet.stderr.contains("add a `nemesis`"), "{}", quiet.stderr);
}

/// A copy of a folder that the guided search wrote, as if with this version. Plan 31 fails, and so do three plans that
/// were derived from it.
fn guided_folder(name: &str) -> PathBuf {
    let stored = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/compatibility/0.2/guided-sweep");
    let copy = free_path(name);
    fs::create_dir_all(copy.join("failures")).expect("a scratch folder");
    for (name, text) in contents(Path::new(stored)) {
        let text = text.replace("\"0.2.0\"", concat!("\"", env!("CARGO_PKG_VERSION"), "\""));
        fs::write(copy.join(name), text).expect("a copy");
    }
    copy
}

#[test]
fn a_finished_guided_sweep_is_reported_and_merged_with_its_own_plans() {
    let old = guided_folder("guided-whole");
    let merged = free_path("guided-merged");
    let plans = contents(&old.join("failures"));
    let resumed = rcsim(&["explore", "--resume", path(&old)]);
    let joined = rcsim(&["merge", path(&old), "--out", path(&merged)]);
    for (told, out) in [(resumed, old), (joined, merged)] {
        assert!(told.stdout.contains("guided plans 1 to 80, all 80 done"), "{}{}", told.stdout, told.stderr);
        assert_eq!((told.code, &contents(&out.join("failures"))), (1, &plans));
        assert!(told.last_line().contains("seed-31.json"), "{}", told.last_line());
        assert_eq!(rcsim(&["run", path(&out.join("failures/seed-65.json"))]).code, 1);
    }
}

#[test]
fn a_killed_guided_sweep_keeps_its_failures_in_the_verdict() {
    let old = guided_folder("guided-killed");
    let results = fs::read_to_string(old.join("results.jsonl")).expect("results");
    fs::write(old.join("results.jsonl"), String::from_iter(results.split_inclusive('\n').take(70)))
        .and_then(|()| fs::remove_dir_all(old.join("failures")))
        .expect("the folder as a kill leaves it");
    let resumed = rcsim(&["explore", "--resume", path(&old)]);
    assert_eq!(resumed.code, 1, "{}{}", resumed.stdout, resumed.stderr);
    assert!(resumed.stdout.contains("run 31 cannot be repeated"), "{}", resumed.stdout);
}

#[test]
#[ignore = "slow"]
fn an_unfinished_guided_sweep_without_failures_is_moved_aside_and_starts_again_with_plain_seeds() {
    let old = guided_folder("guided-torn");
    let plain = free_path("guided-afresh");
    let results = |out: &Path| fs::read_to_string(out.join("results.jsonl")).expect("results");
    let lines = String::from_iter(results(&old).split_inclusive('\n').take(30));
    let plans = contents(&old.join("failures"));
    fs::write(old.join("results.jsonl"), &lines).expect("a shorter file");
    let resumed = rcsim(&["explore", "--resume", path(&old)]);
    assert!(resumed.stderr.contains("starts again with plain seeds"), "{}", resumed.stderr);
    let aside = old.join(concat!("rcsim-", env!("CARGO_PKG_VERSION"), "-guided"));
    assert_eq!((results(&aside), contents(&aside.join("failures"))), (lines, plans));
    rcsim(&["explore", path(&old.join("scenario.json")), "--seeds", "80", "--out", path(&plain)]);
    assert_eq!(results(&old), results(&plain));
}

#[test]
#[ignore = "slow"]
fn shards_are_joined_to_the_same_bytes_as_a_sweep_of_one_piece() {
    let whole = free_path("one-piece");
    let told = explore_file("pieces.json", &["--seeds", "25", "--seed", "3", "--out", path(&whole)]);
    let parts: Vec<PathBuf> = (1..=3).map(|number| free_path(&format!("part-{number}"))).collect();
    for (index, part) in parts.iter().enumerate() {
        let shard = format!("{}/3", index + 1);
        let arguments =
            ["--seeds", "25", "--seed", "3", "--shard", &shard, "--jobs", "1", "--out", path(part)];
        let ended = explore_file("pieces.json", &arguments);
        assert!(ended.stdout.contains(&format!("(shard {shard}), all ")), "{}", ended.stdout);
    }
    let joined = free_path("joined");
    let ended = rcsim(&["merge", path(&parts[2]), path(&parts[0]), path(&parts[1]), "--out", path(&joined)]);
    assert_eq!(contents(&joined), contents(&whole));
    assert_eq!((ended.code, ended.stdout), (told.code, told.stdout));
}

#[test]
fn the_page_of_a_sweep_that_lost_writes_does_not_call_its_end_undamaged() {
    let page = scratch("lossy.html");
    let scenario = "library/isolated-master-with-clients";
    let ended = rcsim(&["explore", scenario, "--seeds", "1", "--html", path(&page)]);
    let html = fs::read_to_string(&page).expect(&ended.stderr);
    assert!(html.contains("no damage found other than the losses") && !html.contains("-v shows"), "{html}");
    assert!(html.contains(&format!("rcsim run --html seed-1.html {scenario} --seed 1")), "{html}");
}

#[test]
fn a_sweep_has_the_same_page_when_it_is_made_resumed_or_merged() {
    let folder = free_path("paged");
    let merged = free_path("paged-again");
    let page = scratch("sweep.html");
    let html = ["--html", path(&page)];
    let read = |ended: CommandOutput| {
        let text = fs::read_to_string(&page).expect(&ended.stderr);
        fs::remove_file(&page).expect("it was written");
        text.replace(path(&merged), path(&folder))
    };
    let made =
        read(explore_file("paged.json", &[&["--seeds", "3", "--out", path(&folder)], &html[..]].concat()));
    assert!(made.contains("in 3 of 3 runs") && made.contains("was down until n4 took over"), "{made}");
    assert_eq!(read(rcsim(&[&["explore", "--resume", path(&folder)], &html[..]].concat())), made);
    assert_eq!(read(rcsim(&[&["merge", path(&folder), "--out", path(&merged)], &html[..]].concat())), made);
}

#[test]
#[ignore = "slow"]
fn parts_that_are_missing_are_told_and_can_be_made_later() {
    let whole = free_path("of-two");
    let part = free_path("one-of-two");
    let joined = free_path("joined-of-two");
    explore_file("of-two.json", &["--seeds", "8", "--out", path(&whole)]);
    explore_file("of-two.json", &["--seeds", "8", "--shard", "2/2", "--out", path(&part)]);
    let ended = rcsim(&["merge", path(&part), "--out", path(&joined)]);
    assert!(ended.stdout.contains("4 of 8 done, the other parts are missing"), "{}", ended.stdout);
    let ended = rcsim(&["explore", "--resume", path(&joined)]);
    assert!(ended.stdout.contains("1 to 8, all 8 done"), "{}{}", ended.stdout, ended.stderr);
    assert_eq!(contents(&joined), contents(&whole));
}

#[test]
fn a_budget_ends_a_sweep_and_says_how_far_it_came() {
    let ended = explore_text(r#"{ "name": "quiet" }"#, &["--seeds", "1000000", "--budget", "300ms"]);
    assert_eq!(ended.code, 6, "{}{}", ended.stdout, ended.stderr);
    assert!(ended.stdout.contains(" of 1000000 done before the budget ran out"), "{}", ended.stdout);
    assert!(
        ended.last_line().starts_with("rcsim explore - --seed 1 --seeds 1000000"),
        "{}",
        ended.last_line()
    );
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn ctrl_c_prints_what_is_known_and_loses_nothing() {
    let out = free_path("interrupted");
    let child = command(&["explore", "lessons/hello", "--seeds", "1000000", "--out", path(&out)])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    let results = out.join("results.jsonl");
    while fs::read_to_string(&results).map_or(0, |text| text.lines().count()) < 3 {
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    let kill = std::process::Command::new("kill").args(["-INT", &child.id().to_string()]).status();
    assert!(kill.is_ok_and(|status| status.success()));
    let ended: CommandOutput = child.wait_with_output().expect("the command ends").into();
    assert_eq!(ended.code, 130, "{}{}", ended.stdout, ended.stderr);
    assert!(ended.stdout.contains(" of 1000000 done, then interrupted"), "{}", ended.stdout);
    assert_eq!(ended.last_line(), format!("rcsim explore --resume {}", path(&out)));
    let lines = fs::read_to_string(&results).expect("results").lines().count();
    assert!(ended.stdout.contains(&format!(", {lines} of 1000000 done")), "{lines} lines:\n{}", ended.stdout);
}

#[test]
fn known_weaknesses_are_listed_by_name_and_count_only_on_demand() {
    let allowed = explore_text(WEAKNESS, &["--seeds", "3", "--format", "json"]);
    assert_eq!(allowed.code, 0, "{}", allowed.stdout);
    let value = object(&allowed);
    assert_eq!(value["known_weaknesses"][0]["name"], "FD-02");
    assert_eq!(value["known_weaknesses"][0]["breaks"][0]["seeds"], 3);
    let counted = explore_text(WEAKNESS, &["--seeds", "3", "--known-weaknesses", "fail", "--format", "json"]);
    assert_eq!((counted.code, &object(&counted)["findings"][0]["cause"]), (3, &Value::from("FD-02")));
    assert_eq!(object(&counted)["findings"][0]["command"], "rcsim run - --known-weaknesses fail --seed 1");
}

#[test]
fn a_run_lists_each_known_weakness_in_its_verdict_and_may_fail_for_it() {
    let allowed = run_text(WEAKNESS, &[]);
    assert_eq!(allowed.code, 0, "{}", allowed.stdout);
    assert!(allowed.row("weaknesses").ends_with("(L3) because of the known weakness W-FD-02"));
    let counted = run_text(WEAKNESS, &["--known-weaknesses", "fail"]);
    assert_eq!(counted.code, 3, "{}", counted.stdout);
    assert_eq!(counted.last_line(), "rcsim run - --seed 1 --known-weaknesses fail");
}

#[test]
fn what_cannot_be_swept_is_told() {
    let told = |ended: CommandOutput, text: &str| {
        assert_eq!(ended.code, 2, "{}", ended.stderr);
        assert!(ended.stderr.contains(text), "{}", ended.stderr);
    };
    told(rcsim(&["explore", "lessons/hello", "--seeds", "0"]), "a sweep over 0 seeds runs nothing");
    told(
        rcsim(&["explore", "lessons/hello", "--seed", "18446744073709551615", "--seeds", "2"]),
        "are too many",
    );
    told(rcsim(&["explore", "--resume", "docs"]), "there is no sweep in docs");
    told(rcsim(&["explore", "--exhaustive", "--runs", "1"]), "--exhaustive needs a scenario");
    told(rcsim(&["explore", "lessons/hello", "--shard", "5/4"]), "write a shard as NUMBER/TOTAL");
    told(rcsim(&["explore", "lessons/hello", "--seeds", "3", "--shard", "1/4"]), "not enough for 4 shards");
    let one = free_path("of-one");
    let other = free_path("of-other");
    let both = free_path("of-both");
    explore_text(WEAKNESS, &["--seeds", "2", "--shard", "1/2", "--out", path(&one)]);
    explore_text(SOMETIMES, &["--seeds", "2", "--shard", "2/2", "--out", path(&other)]);
    told(
        rcsim(&["merge", path(&one), path(&other), "--out", path(&both)]),
        "does not belong to the same sweep",
    );
    assert!(!both.exists(), "nothing is made of what does not belong together");
    let out = free_path("taken");
    assert_eq!(explore_text(WEAKNESS, &["--seeds", "1", "--out", path(&out)]).code, 0);
    told(explore_text(WEAKNESS, &["--seeds", "1", "--out", path(&out)]), "there is a sweep in ");
    fs::write(out.join("results.jsonl"), "nonsense\n").expect("a damaged file");
    told(rcsim(&["explore", "--resume", path(&out)]), "line 1 is not the result of a seed");
    let description = fs::read_to_string(out.join("sweep.json")).expect("a description");
    let other = description.replace("\"format\": 6", "\"format\": 99");
    fs::write(out.join("sweep.json"), other).expect("a description");
    told(rcsim(&["explore", "--resume", path(&out)]), "has a format that rcsim");
}

#[test]
fn versions_are_compared_with_the_same_seeds_and_the_same_command_goes_on() {
    let file = scratch("compared.jsonl");
    drop(fs::remove_file(&file));
    let compare = |seeds: &str, versions: &str| {
        let versions = format!("cluster.version={versions}");
        let arguments = ["compare", "-", "--vary", &versions, "--seeds", seeds, "--format", "json"];
        rcsim_reading(SOMETIMES, &[&arguments[..], &["--out", path(&file)]].concat())
    };
    let ended = compare("2", "redis-7.0,valkey-9.1");
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let table = object(&ended);
    let promoted = |variant: usize| table["variants"][variant]["promoted_ms"]["median"].as_f64();
    assert!(promoted(0) > promoted(1), "Valkey 9.1 does not wait: {table}");
    assert_eq!(table["variants"][1]["values"]["cluster.version"], "valkey-9.1");
    let both = scratch("compared-in-parts.jsonl");
    let part = scratch("compared-part.jsonl");
    drop((fs::remove_file(&both), fs::remove_file(&part)));
    for (seed, out) in [("1", &both), ("2", &part)] {
        let vary = ["compare", "-", "--vary", "cluster.version=redis-7.0,valkey-9.1", "--seeds", "1"];
        let ended = rcsim_reading(SOMETIMES, &[&vary[..], &["--seed", seed, "--out", path(out)]].concat());
        assert_eq!(ended.code, 0, "{}", ended.stderr);
    }
    let joined = [&both, &part].map(|path| fs::read_to_string(path).expect("a part")).concat();
    fs::write(&both, joined).expect("they are written one behind the other");
    let vary = ["compare", "-", "--vary", "cluster.version=redis-7.0,valkey-9.1", "--seeds", "2"];
    let merged = rcsim_reading(SOMETIMES, &[&vary[..], &["--format", "json", "--out", path(&both)]].concat());
    assert_eq!(object(&merged), table, "{}", merged.stderr);
    assert!(merged.stderr.contains("4 runs are already in"), "{}", merged.stderr);
    let lines = || fs::read_to_string(&file).expect("the results").lines().count();
    assert_eq!(lines(), 1 + 4);
    let more = object(&compare("3", "redis-7.0,valkey-9.1"));
    assert_eq!((lines(), &more["variants"][0]["runs"]), (1 + 6, &Value::from(3)));
    let other = compare("2", "redis-7.0,valkey-9.0");
    assert_eq!(other.code, 2);
    assert!(other.stderr.contains("line 1, belongs to another comparison"), "{}", other.stderr);
}

#[test]
#[ignore = "slow"]
fn the_shards_of_a_comparison_are_merged_into_the_table_of_the_whole() {
    let [one, two, other, out] = ["one", "two", "other", "out"].map(|name| {
        let file = scratch(&format!("compared-shard-{name}.jsonl"));
        drop(fs::remove_file(&file));
        file
    });
    let compare = |more: &[&str]| {
        let common = ["compare", "-", "--vary", "cluster.version=redis-7.0,valkey-9.1", "--seeds", "3"];
        rcsim_reading(SOMETIMES, &[&common[..], more].concat())
    };
    let merge = |parts: &[&str]| rcsim(&[&["merge", "--out", path(&out)], parts].concat());
    assert_eq!(compare(&["--shard", "1/2", "--out", path(&one)]).code, 0);
    assert_eq!(compare(&["--shard", "2/2", "--out", path(&two)]).code, 0);
    let half = merge(&[path(&two)]);
    assert!(half.code == 6 && half.stderr.contains("2 of 6 runs"), "{}", half.stderr);
    let merged = merge(&[path(&two), path(&one), path(&two)]);
    assert_eq!((merged.code, merged.stdout), (0, compare(&[]).stdout), "{}", merged.stderr);
    assert!(compare(&["--out", path(&out)]).stderr.contains("6 runs are already in"));
    let text = fs::read_to_string(&two).expect("a part");
    for (from, to, error) in [
        ("valkey-9.1", "valkey-9.0", "belongs to another comparison"),
        ("\"lost\":0", "\"lost\":1", "has another result for seed 3"),
        ("\"plan\"", "\"other\"", "does not say what was varied"),
    ] {
        fs::write(&other, text.replace(from, to)).expect("it can be written");
        let refused = merge(&[path(&two), path(&other)]);
        assert!(refused.code == 2 && refused.stderr.contains(error), "{error}: {}", refused.stderr);
    }
}

#[test]
#[ignore = "slow"]
fn a_comparison_is_a_page_whose_commands_repeat_it() {
    let page = scratch("compared.html");
    let timeouts = "cluster.settings.cluster-node-timeout=1s,2s";
    let arguments =
        ["compare", "lessons/kill-a-master", "--vary", timeouts, "--seeds", "2", "--html", path(&page)];
    let ended = rcsim(&arguments);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let html = fs::read_to_string(&page).expect("a page");
    let command =
        format!("<code>rcsim compare lessons/kill-a-master --vary {timeouts} --seed 1 --seeds 2</code>");
    assert!(html.contains(&command), "{html}");
    assert!(html.contains("<h2>crash n1</h2>") && html.ends_with("</html>\n"));
}

#[test]
fn a_comparison_leaves_a_file_alone_that_is_not_its_own() {
    let file = scratch("not-a-comparison.json");
    fs::write(&file, SOMETIMES.replace('\n', " ")).expect("a file without a line end");
    let ended =
        rcsim(&["compare", "lessons/hello", "--vary", "until=1s", "--seeds", "1", "--out", path(&file)]);
    assert_eq!(ended.code, 2);
    assert!(ended.stderr.contains("is not a result of rcsim compare"), "{}", ended.stderr);
    assert_eq!(fs::read_to_string(&file).expect("it is there"), SOMETIMES.replace('\n', " "));
}

/// Two replicas want to replace n1, and both other masters have to vote.
const ELECTION: &str = r#"{
  "name": "two candidates",
  "cluster": {
    "masters": 3, "replicas": 1, "settings": { "cluster-node-timeout": "1s" },
    "nodes": [{ "name": "n5", "replica-of": "n1" }]
  },
  "timeline": [{ "at": "1s", "crash": "n1" }], "until": "7s"
}"#;

#[test]
#[ignore = "slow"]
fn an_exhaustive_search_keeps_the_shortest_run_for_each_finding() {
    let out = free_path("exhaustive");
    let arguments = ["--exhaustive", "--runs", "20", "--without", "majority-elects", "--out", path(&out)];
    let ended = explore_text(ELECTION, &arguments);
    assert_eq!(ended.code, 1, "{}\n{}", ended.stdout, ended.stderr);
    for told in
        ["runs       20; the search stopped at its limit", "✗ S4  majority behind every election: violated\n"]
    {
        assert!(ended.stdout.contains(told), "{told:?} is in\n{}", ended.stdout);
    }
    let scenario = out.join("S4.json");
    assert!(ended.stdout.contains(&format!("rcsim run {}", path(&scenario))), "{}", ended.stdout);
    assert_eq!(rcsim(&["run", "--quiet", path(&scenario)]).code, 1);
    let again = explore_text(ELECTION, &arguments);
    assert_eq!(again.code, 2);
    assert!(again.stderr.contains("it is not empty; choose another folder"), "{}", again.stderr);
}

#[test]
fn an_exhaustive_search_needs_an_election() {
    let ended = explore_text(WEAKNESS, &["--exhaustive"]);
    assert_eq!(ended.code, 2);
    assert!(ended.stderr.contains("no replica starts an election in this run"), "{}", ended.stderr);
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn the_batch_scripts_resume_their_own_sweep_and_refuse_another() {
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts");
    let job = fs::read_to_string(scripts.join("kubernetes-sweep.yaml")).expect("the job");
    let pod = job.split_once("- |\n").expect("its script").1.replace("/sweep/", "$VOLUME/");
    let task = format!(r#"bash {}/slurm-array.sh "$SCENARIO" "$SEEDS" "$VOLUME" $MORE"#, path(&scripts));
    let programs = Path::new(env!("CARGO_BIN_EXE_rcsim")).parent().expect("a folder");
    let search_path = format!("{}:{}", path(programs), std::env::var("PATH").unwrap_or_default());
    for (name, script) in [("pod", pod), ("task", task)] {
        let volume = free_path(&format!("volume-of-{name}"));
        let run = |scenario: &str, seeds: &str, more: &str| -> CommandOutput {
            let mut shell = std::process::Command::new("sh");
            shell
                .args(["-c", &script])
                .env("PATH", &search_path)
                .env("VOLUME", &volume)
                .env_remove("RCSIM_SEED");
            shell.envs([
                ("SCENARIO", scenario),
                ("SEEDS", seeds),
                ("MORE", more),
                ("JOB_COMPLETION_INDEX", "0"),
            ]);
            shell.envs([("SLURM_ARRAY_TASK_ID", "1"), ("SLURM_ARRAY_TASK_COUNT", "16")]);
            shell.output().expect("the shell starts").into()
        };
        assert_eq!(run("lessons/hello", "16", "").code, 0);
        let whole = contents(&volume.join("part-1"));
        fs::write(volume.join("part-1/results.jsonl"), "").expect("the results are lost");
        assert_eq!(run("lessons/hello", "16", "").code, 0);
        let changes = [
            ("lessons/kill-a-master", "16", "", "in the scenario"),
            ("lessons/hello", "32", "", "in the seeds"),
            ("lessons/hello", "16", "--set cluster.masters=4", "in the scenario"),
            ("lessons/hello", "16", "--known-weaknesses fail", "in --known-weaknesses"),
        ];
        for (scenario, seeds, more, part) in
            changes.into_iter().filter(|it| name == "task" || it.2.is_empty())
        {
            let ended = run(scenario, seeds, more);
            assert!(ended.code != 0 && ended.stderr.contains(part), "{name}: {ended:?}");
        }
        assert_eq!(contents(&volume.join("part-1")), whole);
    }
}
