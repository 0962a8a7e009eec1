//! Tests of `rcsim run`: formats, options, seeds, the command that repeats a run, standard input, closed pipes.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use serde_json::Value;

use crate::binary::{CommandOutput, command, object, rcsim, rcsim_reading, run_in, run_text, scratch};

/// A failover within a few seconds, with clients.
const CRASH: &str = r#"{
  "name": "a crash",
  "cluster": { "settings": { "cluster-node-timeout": "1s" } },
  "clients": [{ "name": "c1", "rate": "20/s" }],
  "timeline": [{ "at": "2s", "crash": "n1" }],
  "until": "12s"
}"#;

/// The keys of the JSON object, in order, because scripts depend on them.
const KEYS: [&str; 29] = [
    "format",
    "scenario",
    "seed",
    "version",
    "profiles",
    "verdict",
    "exit",
    "fingerprint",
    "sim_ms",
    "events",
    "messages",
    "wall_ms",
    "findings",
    "faults",
    "programs",
    "coverage",
    "clients",
    "losses",
    "late_writes",
    "history",
    "failovers",
    "nodes",
    "expectations",
    "ending",
    "harms",
    "verdict_text",
    "invariants",
    "attributions",
    "answer",
];

const FAILOVER_KEYS: [&str; 14] = [
    "master",
    "cause",
    "down_at_ms",
    "first_pfail_ms",
    "first_fail_ms",
    "fail_known_by_all_ms",
    "election_scheduled_ms",
    "election_started_ms",
    "promoted_ms",
    "slots_agreed_ms",
    "cluster_ok_ms",
    "winner",
    "epoch",
    "votes",
];

fn keys(object: &Value) -> Vec<&str> {
    object.as_object().expect("an object").keys().map(String::as_str).collect()
}

fn fingerprint(ended: &CommandOutput) -> String {
    let value = object(ended);
    value["fingerprint"].as_str().expect("a fingerprint is text").to_owned()
}

#[test]
fn without_arguments_a_short_introduction_begins_at_the_crash_and_ends_with_next_steps() {
    let ended: CommandOutput = command(&[]).env_remove("COLUMNS").output().expect("the binary starts").into();
    let text = &ended.stdout;
    let lines = ended.stdout.lines().collect::<Vec<_>>();
    assert_eq!(ended.code, 0, "{text}{}", ended.stderr);
    assert!(lines.len() <= 40 && lines.iter().all(|line| line.chars().count() <= 100), "{text}");
    assert!(lines[3].contains("! fault or action, v worse, ^ better"), "{text}");
    assert!(lines[4].contains("redis-node-1 is killed"), "{text}");
    assert!(text.contains("wins the election") && text.contains("verdict: passed (exit code 0)"), "{text}");
    let (_, next_steps) = text.split_once("what to try next\n").expect("the last section");
    assert!(next_steps.contains("  rcsim new failover ") && next_steps.contains("  rcsim learn "), "{text}");
    assert!(next_steps.lines().all(|line| line.starts_with("  rcsim ")), "{text}");
}

#[test]
#[ignore = "slow"]
fn reports_and_explanations_fit_the_width_but_quiet_output_is_not_wrapped() {
    let widest = |arguments: &[&str], columns: &str| {
        let ended: CommandOutput =
            command(arguments).env("COLUMNS", columns).output().expect("the binary starts").into();
        ended.stdout.lines().map(|line| line.chars().count()).max().expect("lines")
    };
    let scenario = "library/forced-failover-then-crash";
    assert!((91..=100).contains(&widest(&["run", scenario], "")));
    assert!((71..=80).contains(&widest(&["explain", scenario], "80")));
    assert!(widest(&["run", scenario, "-q"], "80") > 100);
}

#[test]
fn run_without_a_file_reports_the_default_scenario() {
    let ended = rcsim(&["run"]);
    assert_eq!(ended.code, 0, "{}{}", ended.stdout, ended.stderr);
    for told in [
        "a first cluster, and its first failover",
        "3 programs ended with exit status 0",
        "wins the election",
        "verdict: passed (exit code 0)",
        "fingerprint ",
    ] {
        assert!(ended.stdout.contains(told), "{told} is told:\n{}", ended.stdout);
    }
    assert_eq!(ended.last_line(), "rcsim run --seed 1");
    assert!(ended.stdout.lines().count() <= 40, "it fits on one screen:\n{}", ended.stdout);
    assert!(rcsim(&["run", "-v"]).stdout.contains("[OK] All 16384 slots covered."));
}

#[test]
fn the_last_line_repeats_the_run() {
    let file = scratch("repeated.json");
    fs::write(&file, CRASH).expect("a scratch file");
    let path = file.to_str().expect("a plain path");
    let first = rcsim(&["run", path, "--seed", "0x2a", "--set", "cluster.replicas=2", "--until", "9s"]);
    let line = first.last_line().to_owned();
    let words: Vec<&str> = line.split(' ').collect();
    assert_eq!(words[0], "rcsim");
    let again = rcsim(&words[1..]);
    let of = |ended: &CommandOutput| {
        let line = ended.stdout.lines().find(|line| line.starts_with("fingerprint "));
        line.and_then(|line| line.split([' ', ',']).nth(1)).expect("a fingerprint").to_owned()
    };
    assert_eq!((of(&first), first.code), (of(&again), again.code), "{line}");
}

#[test]
fn json_is_exactly_one_object_with_the_promised_keys_in_their_order() {
    let ended =
        run_text(CRASH, &["--format", "json", "--set", "end=until", "--seed", "18446744073709551615"]);
    assert_eq!(ended.stdout.lines().count(), 1, "one line");
    let value = object(&ended);
    assert_eq!(keys(&value), KEYS);
    assert_eq!(value["format"], 1);
    assert_eq!(value["seed"], "18446744073709551615", "text, for many readers damage large numbers");
    assert_eq!(value["exit"], ended.code);
    assert_eq!(value["sim_ms"], 12_000);
    assert_eq!(
        keys(&value["clients"]),
        [
            "ok",
            "failed",
            "unknown",
            "lost_acknowledged",
            "stale_reads",
            "stalest_ms",
            "unanswered",
            "failures",
            "unreachable_acknowledged"
        ]
    );
    assert_eq!(keys(&value["faults"][0]), ["id", "kind", "fired", "effect"]);
    assert_eq!(keys(&value["failovers"][0]), FAILOVER_KEYS);
    assert_eq!(
        keys(&value["nodes"][0]),
        ["name", "role", "config_epoch", "slots", "state", "master", "offset", "lag"]
    );
    let replica = &value["nodes"][4];
    assert!(replica["offset"].as_u64() > Some(0) && replica["lag"].is_u64(), "{replica}");
    assert_eq!(value["failovers"][0]["master"], "n1");
    assert_eq!(value["failovers"][0]["winner"], "n4");
    assert_eq!(value["nodes"].as_array().map(Vec::len), Some(6));
    assert!(value["coverage"]["election-won"].as_u64() >= Some(1), "{}", value["coverage"]);
}

#[test]
fn findings_have_the_promised_keys() {
    let ended =
        run_text(r#"{ "name": "x", "until": "3s", "expect": [{ "event": "fail" }] }"#, &["--format", "json"]);
    assert_eq!(keys(&object(&ended)["findings"][0]), ["id", "kind", "at_ms", "nodes", "text", "weakness"]);
}

#[test]
fn ndjson_is_an_object_per_event_and_then_the_summary_and_so_is_a_trace() {
    let file = scratch("trace.ndjson");
    let path = file.to_str().expect("a plain path");
    let ended = run_text(CRASH, &["--format", "ndjson", "--trace", path]);
    let lines = |text: &str| -> Vec<Value> {
        text.lines().map(|line| serde_json::from_str(line).expect("each line is an object")).collect()
    };
    let shown = lines(&ended.stdout);
    let traced = lines(&fs::read_to_string(&file).expect("the trace"));
    let (summary, events) = shown.split_last().expect("lines");
    assert_eq!(keys(summary), KEYS);
    assert!(events.len() > 20);
    for event in events {
        assert_eq!(keys(event)[..3], ["at_ms", "node", "event"], "{event}");
    }
    assert!(
        events.windows(2).all(|pair| pair[0]["at_ms"].as_f64() <= pair[1]["at_ms"].as_f64()),
        "in order of time"
    );
    assert_eq!(traced[..events.len()], *events);
    assert_eq!(traced.len(), shown.len());
}

#[test]
fn observers_do_not_change_the_run() {
    let plain = fingerprint(&run_text(CRASH, &["--format", "json"]));
    let file = scratch("looking.ndjson");
    let traced =
        run_text(CRASH, &["--format", "json", "-vv", "--trace", file.to_str().expect("a plain path")]);
    assert_eq!(fingerprint(&traced), plain);
    let twice = run_text(CRASH, &["--format", "json", "--twice"]);
    assert_eq!((fingerprint(&twice), twice.code), (plain.clone(), 0));
    assert!(twice.stderr.contains(&format!("both runs have the fingerprint {plain}")), "{}", twice.stderr);
}

#[test]
fn seeds_are_decimal_or_hexadecimal_and_the_environment_may_name_one() {
    let json = |seed: &str| fingerprint(&run_text(CRASH, &["--format", "json", "--seed", seed]));
    assert_eq!(json("0x10"), json("16"));
    assert_ne!(json("16"), json("17"));
    let ended: CommandOutput = command(&["run", "lessons/hello", "--until", "2s", "--format", "json"])
        .env("RCSIM_SEED", "0x10")
        .output()
        .expect("the binary starts")
        .into();
    assert_eq!(object(&ended)["seed"], "16");
}

#[test]
fn set_replaces_a_value_and_until_ends_the_run_earlier() {
    let ended = run_text(CRASH, &["--format", "json", "--set", "cluster.masters=5", "--until", "1s"]);
    let value = object(&ended);
    assert_eq!(value["sim_ms"], 1_000);
    assert_eq!(value["nodes"].as_array().map(Vec::len), Some(10));
    let told = run_text(CRASH, &["--set", "cluster.settings.cluster-node-timeout=2000"]);
    assert!(
        told.last_line().ends_with("--set cluster.settings.cluster-node-timeout=2000"),
        "{}",
        told.last_line()
    );
}

#[test]
fn quiet_says_less_and_verbose_more() {
    let lines = |arguments: &[&str]| run_text(CRASH, arguments).stdout.lines().count();
    let quiet = lines(&["-q"]);
    let usual = lines(&[]);
    let verbose = lines(&["-v"]);
    let everything = lines(&["-vv"]);
    assert!(
        quiet < usual && usual < verbose && verbose < everything,
        "{quiet} {usual} {verbose} {everything}"
    );
}

#[test]
fn colour_is_used_at_terminals_or_on_request() {
    let run = |arguments: &[&str], variable: Option<&str>| -> bool {
        let mut command = command(&["run", "lessons/hello", "--until", "2s"]);
        command.args(arguments);
        if let Some(variable) = variable {
            command.env(variable, "1");
        }
        let ended: CommandOutput = command.output().expect("the binary starts").into();
        ended.stdout.contains('\u{1b}')
    };
    assert!(!run(&[], None), "a pipe gets none");
    assert!(run(&[], Some("CLICOLOR_FORCE")));
    assert!(run(&["--color", "always"], None));
    assert!(!run(&[], Some("NO_COLOR")));
    assert!(!run(&["--color", "never"], Some("CLICOLOR_FORCE")));
}

#[test]
#[ignore = "slow"]
fn a_reader_that_has_seen_enough_is_no_error() {
    let mut child = command(&["run", "lessons/kill-a-master", "--format", "ndjson"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    let mut line = String::new();
    BufReader::new(child.stdout.take().expect("a pipe")).read_line(&mut line).expect("a line comes");
    assert!(line.starts_with('{'));
    let ended = child.wait_with_output().expect("the command ends");
    assert_eq!((ended.status.code(), ended.stderr), (Some(0), Vec::new()));
}

#[test]
fn a_trace_that_cannot_be_written_is_told_before_the_run() {
    let ended = rcsim(&["run", "--trace", "Cargo.toml/trace.ndjson"]);
    assert_eq!((ended.code, ended.stdout.as_str()), (2, ""));
    assert!(ended.stderr.contains("cannot write Cargo.toml/trace.ndjson"), "{}", ended.stderr);
}

/// Waits until a command catches SIGINT, and has then computed for a while. It installs the handler before it reads the
/// scenario, and a Ctrl-C in between ends it without results.
#[cfg(unix)]
pub(crate) fn wait_until_simulating(id: u32) {
    use std::thread::sleep;
    use std::time::Duration;

    if !cfg!(target_os = "linux") {
        sleep(Duration::from_millis(500));
        return;
    }
    let read = |name: &str| fs::read_to_string(format!("/proc/{id}/{name}")).expect("the process exists");
    let catches_sigint = || {
        let status = read("status");
        let mask = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).expect("a mask");
        (u64::from_str_radix(mask.trim(), 16).expect("a number") & 0b10) != 0
    };
    // User and system time are the fields 14 and 15, in steps of 10 ms.
    let processor_ms = || {
        let stat = read("stat");
        let fields = stat.rsplit_once(") ").expect("a name").1.split(' ');
        fields.skip(11).take(2).map(|ticks| 10 * ticks.parse::<u64>().expect("a number")).sum::<u64>()
    };
    let wait_for = |what: &str, holds: &dyn Fn() -> bool| {
        let has_happened = (0..6_000).any(|_| {
            sleep(Duration::from_millis(10));
            holds()
        });
        assert!(has_happened, "{what}");
    };
    wait_for("it catches SIGINT", &catches_sigint);
    let before_ms = processor_ms();
    wait_for("it computes", &|| processor_ms() >= before_ms + 200);
}

#[cfg(unix)]
#[test]
fn ctrl_c_is_reported_with_the_partial_results() {
    let long = scratch("long.json");
    fs::write(&long, r#"{ "name": "long", "until": "1000h" }"#).expect("a scratch file");
    let trace = scratch("interrupted.ndjson");
    let path = |path: &std::path::Path| path.to_str().expect("a plain path").to_owned();
    for arguments in
        [["run", &path(&long), "--trace", &path(&trace)], ["diff", &path(&long), "--other-seed", "2"]]
    {
        let child = command(&arguments).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let child = child.expect("the binary starts");
        wait_until_simulating(child.id());
        let kill = std::process::Command::new("kill").args(["-INT", &child.id().to_string()]).status();
        assert!(kill.is_ok_and(|status| status.success()));
        let ended: CommandOutput = child.wait_with_output().expect("the command ends").into();
        assert_eq!(ended.code, 130, "{arguments:?}: {}", ended.stderr);
        assert!(ended.stderr.contains("interrupted: "), "{arguments:?}: {}", ended.stderr);
    }
    assert!(fs::read_to_string(&trace).is_ok_and(|text| text.contains("\"verdict\":\"unknown\"")));
}

// ---- redis-cli ---------------------------------------------------------------------------------------------------

#[test]
fn redis_cli_is_called_in_the_middle_of_a_run_and_its_exit_code_is_that_of_the_command() {
    let call = |arguments: &[&str]| {
        let file = "scenarios/tutorial/docker-compose.yml";
        rcsim(&[&["cli", file, "--at", "30s", "--"], arguments].concat())
    };
    let ended = call(&["-h", "redis-node-1", "cluster", "info"]);
    assert!(ended.code == 0 && ended.stdout.starts_with("cluster_state:ok"), "{}", ended.stdout);
    let ended = call(&["--cluster", "check", "redis-node-9"]);
    assert_eq!(ended.code, 1, "{}", ended.stderr);
    let ended = call(&["cluster", "info"]);
    assert!(ended.code == 1 && ended.stderr.ends_with("-h redis-node-1\n"), "{}", ended.stderr);
}

#[test]
fn a_page_shows_every_node_and_the_story() {
    let path = scratch("page.html");
    let name = path.to_str().expect("a path that is text");
    let ended = run_text(CRASH, &["--html", name]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let page = fs::read_to_string(&path).expect("the page is there");
    let run = run_in(&page);
    assert_eq!((run["name"].as_str(), &run["nodes"][3]), (Some("a crash"), &Value::from("n4")));
    let frames = run["frames"].as_array().expect("a list");
    let promoted = frames.iter().find(|frame| frame[1] == 3 && frame[2]["master"] == true);
    let promoted = &promoted.expect("n4 is promoted")[2];
    assert_eq!(promoted["owners"]["0"], 3, "{promoted}");
    assert!(run["lines"].as_array().is_some_and(|lines| lines.iter().any(|line| line["who"][0] == "n4")));
}

#[test]
fn a_page_shows_the_messages_of_the_recovery_after_the_last_fault_is_healed() {
    let path = scratch("healed.html");
    let scenario = r#"{ "name": "never healed", "cluster": { "settings": { "cluster-node-timeout": "1s" } },
        "timeline": [{ "at": "1s", "partition": [["n1"], ["*"]] }], "until": "6s" }"#;
    let ended = run_text(scenario, &["--html", path.to_str().expect("a path that is text")]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let data = crate::binary::data_in(&fs::read_to_string(&path).expect("the page is there"));
    let seconds = data["packets"].as_object().expect("messages by second");
    let reaches_n1 = |period: std::ops::Range<u64>| {
        let messages = period.filter_map(|second| seconds.get(&second.to_string())?.as_array()).flatten();
        messages.into_iter().any(|message| message[3] == 0 && message[1] != -1)
    };
    assert_eq!((reaches_n1(2..6), reaches_n1(6..20)), (false, true));
}

#[test]
fn each_execution_of_a_repeating_entry_is_told_with_its_own_targets() {
    for (action, told) in [
        (r#""crash": "master-of:{a}""#, ["! n3 is killed", "! n6 is killed"]),
        (r#""partition": [["master-of:{a}"], ["*"]]"#, ["[n3]", "[n6]"]),
    ] {
        let scenario = format!(
            r#"{{ "name": "twice", "cluster": {{ "settings": {{ "cluster-node-timeout": "1s" }} }}, "until": "25s",
                  "timeline": [{{ "every": "12s", {action}, "for": "4s" }}] }}"#
        );
        let story = rcsim_reading(&scenario, &["run", "-", "--seed", "1", "-v"]).stdout;
        let mut lines = story.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" "));
        for (time, words) in ["T+12.000s", "T+24.000s"].into_iter().zip(told) {
            assert!(lines.any(|line| line.starts_with(time) && line.contains(words)), "{words}: {story}");
        }
    }
}

#[test]
fn a_replica_of_a_master_that_came_back_empty_has_no_lag() {
    let scenario = r#"{ "name": "empty", "clients": [{ "name": "a" }], "end": "until", "until": "4s",
                        "timeline": [{ "at": "TIME", "crash": "n1", "for": "100ms" }] }"#;
    // After the early crash, the master's new stream overtakes the replica's old one.
    for time in ["500ms", "3s"] {
        let report =
            rcsim_reading(&scenario.replace("TIME", time), &["run", "-", "--seed", "1", "--format", "json"])
                .stdout;
        let report: Value = serde_json::from_str(&report).expect("it is JSON");
        let [stale, in_sync] = [3, 4].map(|index| &report["nodes"][index]["lag"]);
        assert!(stale.is_null() && in_sync.is_u64(), "{time}: {stale} {in_sync}");
    }
}
