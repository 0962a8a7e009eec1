//! Things that users of earlier releases wrote or stored, used with this build: command lines with their exit codes,
//! scenario files, sweep folders, result files of `compare`, readers of JSON output, clients of `rcsim serve`.
//!
//! The folders `0.1` and `0.2` were written by those releases. They are never renewed.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader, Lines, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Stdio};

use serde_json::{Value, json};

use crate::binary::{CommandOutput, command, rcsim, rcsim_reading, scratch};

/// Exit code, and the words behind `rcsim`.
const COMMAND_LINES: &[(i32, &str)] = &[
    (0, ""),
    (0, "run lessons/kill-a-master --seed 7 --twice --known-weaknesses fail"),
    (1, "run lessons/kill-a-master --set cluster.masters=4 --until 70s --format json --quiet"),
    (0, "run library/nemesis-3+3 --swarm --format ndjson"),
    (0, "run library/nemesis-3+3 --without one-vote-per-epoch --seed 0x10 -q"),
    (0, "explore lessons/kill-a-master --seeds 3 --seed 5 --jobs 1 --quiet --format json"),
    (0, "explain lessons/kill-a-master --event promoted"),
    (0, "explain lessons/kill-a-master --event vote-denied --node n4"),
    (0, "diff lessons/kill-a-master --seed 1 --other-seed 2"),
    (0, "diff lessons/kill-a-master --other-set cluster.masters=4"),
    (0, "check scenarios/lessons"),
    (0, "lookup RC0101"),
    (0, "plan library/nemesis-3+3 --seed 3 --swarm"),
    (0, "cli lessons/kill-a-master --at 5s -- --cluster check n1"),
    (0, "rules"),
    (0, "rules one-vote-per-epoch"),
    (0, "list events"),
    (0, "list scenarios"),
    (0, "list faults"),
    (0, "lookup promoted"),
    (0, "bugs"),
    (0, "bugs EL-05"),
    (0, "schema"),
    (0, "completions bash"),
    (0, "man"),
    (0, "check --format junit scenarios/lessons"),
    (0, "doctor --collect"),
    (0, "import fuzzer tests/data/fuzzer/partition.yaml"),
    (0, "import nodes tests/fuzz/seeds/paste/nodes.txt"),
    (0, "learn 1 --format markdown"),
    (0, "list invariants"),
    (0, "list settings"),
    (0, "run tests/compatibility/0.2/scenario.json --format github"),
    (0, "run tests/compatibility/0.2/scenario.json --format junit"),
    (2, "compare tests/compatibility/0.2/scenario.json"),
    (2, "shrink lessons/kill-a-master"),
    (2, "import compose no-such.yml"),
    (2, "run no-such-file.json"),
    (2, "run --seed seven"),
    (2, "run --set cluster"),
    (2, "no-such-command"),
    (2, "check"),
];

fn data(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/compatibility").join(name)
}

fn read(name: &str) -> String {
    fs::read_to_string(data(name)).expect("it is committed")
}

/// Runs `rcsim` with the words of this line.
fn run_line(line: &str) -> CommandOutput {
    rcsim(&line.split_whitespace().collect::<Vec<_>>())
}

#[test]
#[ignore = "slow"]
fn command_lines_end_with_the_same_exit_codes() {
    for (code, line) in COMMAND_LINES {
        let ended = run_line(line);
        assert_eq!(ended.code, *code, "rcsim {line}\n{}{}", ended.stdout, ended.stderr);
    }
}

/// Splits each line of the form `heading: word word …`.
fn word_lists(text: &str) -> impl Iterator<Item = (&str, impl Iterator<Item = &str>)> {
    text.lines().map(|line| {
        let (heading, words) = line.split_once(':').expect("heading: words");
        (heading, words.split_whitespace())
    })
}

#[test]
#[ignore = "slow"]
fn every_command_still_lists_the_options_of_the_first_release() {
    for (command, options) in word_lists(&read("0.1/options.txt")) {
        let help = run_line(&format!("{command} --help")).stdout;
        for option in options {
            assert!(help.contains(option), "rcsim {command} has no {option} any more:\n{help}");
        }
    }
}

/// Arguments are parsed in order, so `--help` is only reached after a valid option, and nothing is run.
#[test]
#[ignore = "slow"]
fn every_command_still_accepts_its_options_and_their_values() {
    for (command, options) in word_lists(&read("0.2/options.txt")) {
        for option in options.chain([""]) {
            let ended = run_line(&format!("{command} {option} --help"));
            assert_eq!(ended.code, 0, "rcsim {command} {option}\n{}", ended.stderr);
        }
    }
}

/// Commands, scenario files and links to the lab refer to these names.
#[test]
#[ignore = "slow"]
fn scenarios_events_faults_and_invariants_keep_their_names() {
    for (command, names) in word_lists(&read("0.2/names.txt")) {
        let list = run_line(command).stdout;
        let listed: BTreeSet<&str> = list.lines().filter_map(|line| line.split(' ').next()).collect();
        let missing: Vec<&str> = names.filter(|name| !listed.contains(name)).collect();
        assert!(missing.is_empty(), "rcsim {command} has lost {missing:?}");
    }
}

/// The parts of a schema that describe one value: `part` itself, its alternatives, and its elements.
fn alternatives<'s>(schema: &'s Value, part: &'s Value, found: &mut Vec<&'s Value>) {
    if !part.is_object() || found.iter().any(|known| std::ptr::eq(*known, part)) {
        return;
    }
    found.push(part);
    let referenced = part["$ref"].as_str().and_then(|reference| schema.pointer(&reference[1..]));
    let listed = ["oneOf", "anyOf", "allOf"].iter().filter_map(|key| part[key].as_array()).flatten();
    for inner in referenced.into_iter().chain(listed).chain([&part["items"], &part["additionalProperties"]]) {
        alternatives(schema, inner, found);
    }
}

/// Each line of `scenario-keys.txt` is a path in a scenario, with the keys and the `=values` that are allowed there.
#[test]
#[ignore = "slow"]
fn the_scenario_format_still_has_its_keys_and_values() {
    let schema: Value = serde_json::from_str(&run_line("schema").stdout).expect("the schema is JSON");
    for (path, words) in word_lists(&read("0.2/scenario-keys.txt")) {
        let mut parts = Vec::new();
        alternatives(&schema, &schema, &mut parts);
        for key in path.split('/').filter(|key| !key.is_empty()) {
            for part in std::mem::take(&mut parts) {
                alternatives(&schema, &part["properties"][key], &mut parts);
            }
        }
        let allows = |part: &Value, word: &str| match word.strip_prefix('=') {
            Some(value) => {
                part["const"] == value
                    || part["enum"].as_array().is_some_and(|all| all.contains(&json!(value)))
            }
            None => part["properties"].get(word).is_some(),
        };
        let missing: Vec<&str> = words.filter(|word| !parts.iter().any(|part| allows(part, word))).collect();
        assert!(missing.is_empty(), "{path} has lost {missing:?}");
    }
}

#[test]
#[ignore = "slow"]
fn scenario_files_are_still_valid() {
    for line in read("0.1/scenarios.jsonl").lines() {
        let checked = rcsim_reading(line, &["plan", "-"]);
        assert_eq!(checked.code, 0, "{line}\n{}", checked.stderr);
    }
}

/// Notes what the old report has and the new one lacks, or has as another type. What is null or empty in one of them says
/// nothing about its type. Counts by name are there only for what happened.
fn compare(old: &Value, new: &Value, path: &str, missing: &mut Vec<String>) {
    match (old, new) {
        (Value::Null, _) | (_, Value::Null) => {}
        (Value::Object(_), Value::Object(_)) if path.ends_with("coverage") || path.ends_with("effect") => {}
        (Value::Object(old), Value::Object(new)) => {
            for (key, value) in old {
                match new.get(key) {
                    Some(new) => compare(value, new, &format!("{path}.{key}"), missing),
                    None => missing.push(format!("{path}.{key}")),
                }
            }
        }
        (Value::Array(old), Value::Array(new)) => {
            if let (Some(old), Some(new)) = (old.first(), new.first()) {
                compare(old, new, &format!("{path}[0]"), missing);
            }
        }
        (old, new) if std::mem::discriminant(old) == std::mem::discriminant(new) => {}
        _ => missing.push(format!("{path} is {new}, and was {old}")),
    }
}

#[test]
#[ignore = "slow"]
fn a_reader_of_json_reports_finds_all_that_it_knows() {
    for line in read("0.1/reports.jsonl").lines() {
        let old: Value = serde_json::from_str(line).expect("a scenario and its report");
        let scenario = old["scenario"].as_str().expect("a name");
        let ended = rcsim(&["run", scenario, "--seed", "1", "--format", "json"]);
        assert_same_shape(&old["report"], &ended.stdout, scenario);
    }
}

pub(crate) fn assert_same_shape(old: &Value, new: &str, source: &str) {
    let new: Value = serde_json::from_str(new).unwrap_or_else(|error| panic!("{source}: {error}: {new}"));
    let mut missing = Vec::new();
    compare(old, &new, source, &mut missing);
    assert!(missing.is_empty(), "{missing:#?}");
}

/// The stored output has only the first element of each array, and the beginning of each string.
#[test]
#[ignore = "slow"]
fn a_reader_of_any_json_output_finds_all_that_it_knows() {
    for line in read("0.2/outputs.jsonl").lines() {
        let old: Value = serde_json::from_str(line).expect("a command and its output");
        let command = old["command"].as_str().expect("a command line");
        let ended = run_line(command);
        assert_eq!(old["exit"], ended.code, "rcsim {command}\n{}", ended.stderr);
        assert_same_shape(&old["output"], &ended.stdout, command);
    }
}

/// An empty folder for the files of one test.
fn empty_folder(name: &str) -> PathBuf {
    let folder = scratch(name);
    drop(fs::remove_dir_all(&folder));
    fs::create_dir_all(&folder).expect("target/ can be written");
    folder
}

fn path_text(path: &Path) -> &str {
    path.to_str().expect("the path is UTF-8")
}

#[test]
#[ignore = "slow"]
fn the_folder_of_a_sweep_is_opened_and_finished() {
    for release in ["0.1", "0.2"] {
        let folder = empty_folder(&format!("sweep-of-{release}"));
        for file in fs::read_dir(data(release).join("sweep")).expect("it is committed") {
            let path = file.expect("it can be read").path();
            fs::copy(&path, folder.join(path.file_name().expect("a file"))).expect("target/ can be written");
        }
        let ended = rcsim(&["explore", "--quiet", "--resume", path_text(&folder)]);
        // Its scenario gives no `data`, so the upgrade step of 0.8 applies.
        let depends_on_data = ended.code == 5 && ended.stdout.contains("the result depends on `data`");
        assert!(ended.code == 0 || depends_on_data, "{release}: {}{}", ended.stdout, ended.stderr);
        let results = fs::read_to_string(folder.join("results.jsonl")).expect("it is there");
        assert_eq!(results.lines().count(), 6, "{release}: all seeds have a result");
    }
}

/// The two files are the shards of a comparison with two seeds.
#[test]
#[ignore = "slow"]
fn result_files_of_a_comparison_are_merged_and_kept() {
    let folder = empty_folder("comparison-of-0.2");
    let [first, second] = ["comparison-1.jsonl", "comparison-2.jsonl"].map(|name| {
        fs::write(folder.join(name), read(&format!("0.2/{name}"))).expect("target/ can be written");
        folder.join(name)
    });
    let merged = folder.join("merged.jsonl");
    let ended = rcsim(&[
        "merge",
        "--format=json",
        "--out",
        path_text(&merged),
        path_text(&first),
        path_text(&second),
    ]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let table: Value = serde_json::from_str(&ended.stdout).expect("the table is JSON");
    assert_eq!([&table["variants"][0]["runs"], &table["variants"][1]["runs"]], [2, 2]);

    let stored = fs::read_to_string(&first).expect("it is there");
    let scenario = data("0.2/scenario.json");
    let options = ["--vary=cluster.replicas=1,2", "--seeds=2", "--out", path_text(&first)];
    let ended = rcsim(&[&["compare", path_text(&scenario)], &options[..]].concat());
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let aside = fs::read_to_string(folder.join("comparison-1.jsonl.rcsim-0.2.0"));
    assert_eq!(aside.expect("the stored runs are kept"), stored);
}

/// Sends a command as redis-py does, and reads the first line of the reply.
fn ask(stream: &mut BufReader<TcpStream>, words: &[&str]) -> String {
    let mut request = format!("*{}\r\n", words.len());
    for word in words {
        request.push_str(&format!("${}\r\n{word}\r\n", word.len()));
    }
    stream.get_mut().write_all(request.as_bytes()).expect("it listens");
    let mut line = String::new();
    stream.read_line(&mut line).expect("it answers");
    if let Some(length) = line.strip_prefix('$').and_then(|length| length.trim().parse::<usize>().ok()) {
        let mut bulk = vec![0; length + 2];
        stream.read_exact(&mut bulk).expect("it answers");
        return String::from_utf8_lossy(&bulk[..length]).into_owned();
    }
    line.trim_end().to_owned()
}

/// A running `rcsim serve`, in which time passes only on demand.
struct Served {
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
}

impl Served {
    fn start() -> Served {
        let mut process = command(&["serve", "--port", "0", "--speed", "0", "--until-eof"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the binary starts");
        let output = BufReader::new(process.stdout.take().expect("a pipe")).lines();
        Served { process, output }
    }

    /// Connects to a node. Nodes must be asked for in the order in which their addresses are printed.
    fn connect(&mut self, name: &str) -> BufReader<TcpStream> {
        let mut lines = self.output.by_ref().map_while(Result::ok);
        let line = lines.find(|line| line.trim().starts_with(&format!("{name} "))).expect("it has a port");
        let address = line.split(' ').next_back().expect("it ends with the address");
        BufReader::new(TcpStream::connect(address).expect("it listens"))
    }

    /// Ends the server with `q`, and returns its exit code.
    fn quit(mut self) -> Option<i32> {
        self.process.stdin.as_mut().expect("a pipe").write_all(b"q\n").expect("it reads");
        self.output.map_while(Result::ok).for_each(drop);
        self.process.wait().expect("it ends").code()
    }
}

#[test]
#[ignore = "slow"]
fn a_client_of_the_orders_makes_a_failover() {
    let mut served = Served::start();
    let (mut n1, mut n4) = (served.connect("n1"), served.connect("n4"));
    assert_eq!(ask(&mut n1, &["SET", "{b}", "paid"]), "+OK");
    assert_eq!(ask(&mut n4, &["RCSIM", "ADVANCE", "2s"]), "+OK");
    let orders = ["partition n2", "ADVANCE 1s", "heal", "crash n1"];
    for order in orders {
        let words: Vec<&str> = ["RCSIM"].into_iter().chain(order.split(' ')).collect();
        assert_eq!(ask(&mut n4, &words), "+OK", "{order}");
    }
    let slow = r#"{ "slow": { "node": "n2", "loop": "1ms" }, "for": "1s" }"#;
    assert_eq!(ask(&mut n4, &["RCSIM", slow]), "+OK");
    assert_eq!(ask(&mut n4, &["RCSIM", "ADVANCE", "40s"]), "+OK");
    assert_eq!(ask(&mut n4, &["GET", "{b}"]), "paid");
    assert!(
        ask(&mut n4, &["RCSIM", "TIME"]).trim_start_matches(':').parse::<u64>().is_ok_and(|ms| ms > 42_000)
    );
    assert_eq!(served.quit(), Some(0));
}

/// Orders in sequence, each with its reply; `…` stands for any rest.
const ORDERS: &[(&str, &str)] = &[
    ("crash master-of:{b}", "+OK"),
    ("UNTIL promoted", "+OK"),
    ("until slots-covered WITHIN 5s", "+OK"),
    ("crash n1", "+OK, but nothing has changed…"),
    ("restart n1", "+OK"),
    ("pause replica-of:n3", "+OK"),
    ("resume n6", "+OK"),
    ("pause replicas for 1s", "+OK"),
    ("ADVANCE 2s", "+OK"),
    ("stop n5", "+OK"),
    ("power-off n6", "+OK"),
    ("start n5, n6", "+OK"),
    ("freeze n5", "+OK"),
    ("unfreeze n5", "+OK"),
    ("kill -9 n6", "+OK"),
    ("isolate n3 and n5", "+OK"),
    ("reconnect", "+OK"),
    (r#"{"partition": [["n3", "guests"], ["*"]], "for": "1000us"}"#, "+OK"),
    // The Python and npm packages recognise this error by its text.
    ("UNTIL promoted WITHIN 1ms", "-ERR promoted was not reached within …"),
    ("crash n9", "-ERR …"),
    ("ADVANCE 10", "-ERR …"),
    ("TIME", ":…"),
];

#[test]
#[ignore = "slow"]
fn every_order_has_its_reply() {
    let mut served = Served::start();
    let mut n2 = served.connect("n2");
    let mut order = |order: &str| ask(&mut n2, &["RCSIM", order]);
    for (line, expected) in ORDERS {
        let reply = order(line);
        let matches = expected.strip_suffix('…').map_or(reply == *expected, |start| reply.starts_with(start));
        assert!(matches, "RCSIM {line}: {reply}");
    }
    let node = json!({
        "name": "n1", "host": "127.0.0.1", "port": 7000, "alive": true, "role": "replica", "master": "n4",
        "slots": "", "state": "ok",
    });
    assert_same_shape(&json!({ "nodes": [node], "order_port": 7006 }), &order("NODES"), "NODES");
    assert_same_shape(&json!([{ "at_ms": 0, "event": "crashed", "node": "n1" }]), &order("EVENTS"), "EVENTS");
    // The story is an array of lines. It gets its own connection, because `ask` leaves the elements unread.
    let story = ask(&mut served.connect("n3"), &["RCSIM", "STORY"]);
    assert!(story.starts_with('*') && story != "*0", "{story}");

    // A reset closes the connections to nodes, and keeps those to the order port.
    let description: Value = serde_json::from_str(&order("NODES")).expect("the description is JSON");
    let address = format!("127.0.0.1:{}", description["order_port"]);
    let mut order_port = BufReader::new(TcpStream::connect(address).expect("it listens"));
    assert_eq!(ask(&mut order_port, &["RCSIM", "RESET"]), "+OK");
    assert_eq!(ask(&mut order_port, &["RCSIM", "EVENTS"]), "[]");
    assert!(ask(&mut order_port, &["RCSIM", "HELP"]).starts_with('*'));
    // The second `crash n1` had no effect, so the run before the reset was inconclusive.
    assert_eq!(served.quit(), Some(5));
}
