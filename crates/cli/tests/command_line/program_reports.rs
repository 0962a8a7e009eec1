//! The report of a failed program, and its requests in every output. The programs need `python3`.

use crate::binary::{CommandOutput, bash, empty_folder, object};

/// `ask` sends a command to a node, again if the connection breaks.
const CLIENT: &str = r#"import os, socket, time
def ask(line, node=b"n1"):
    try:
        link = socket.create_connection((node, 6379))
        link.sendall(line.encode() + b"\r\n")
        return link.recv(999) or ask(line, node)
    except ConnectionResetError:
        return ask(line, node)
"#;
const LOST_REPLY: &str = r#"{ "when": { "command": "INCR" }, "lose-reply": true }"#;
const COUNTER: &str = r#"for i in range(30): ask("GET {b}%d" % i)
ask("PING"); print("\033[1mcounting\033[0m"); count = ask("INCR b")
assert count == b":1\r\n", "counted twice""#;

/// Runs a shell script in which `app COMMAND OPTIONS` is rcsim with this timeline and this Python code.
#[track_caller]
fn run(name: &str, timeline: &str, code: &str, script: &str, exit: i32) -> CommandOutput {
    let folder = empty_folder(name);
    let scenario = format!(r#"{{ "name": "x", "until": "1s", "timeline": [{timeline}] }}"#);
    std::fs::write(folder.join("my.json"), scenario).unwrap();
    std::fs::write(folder.join("app.py"), format!("{CLIENT}{code}\n")).unwrap();
    let setup = r#"python=$(python3 -c 'import sys; print(sys.executable)')
        app() { rcsim "$@" my.json -- "$python" -S app.py; }"#;
    bash(&folder, &format!("{setup}\n{script}"), exit)
}

#[track_caller]
fn assert_in_order(ended: &CommandOutput, parts: &[&str]) {
    let text = Vec::from_iter(ended.stdout.split_whitespace()).join(" ");
    parts.iter().fold(&text[..], |rest, part| {
        rest.split_once(part).unwrap_or_else(|| panic!("no {part:?} at its place in\n{}", ended.stdout)).1
    });
}

#[test]
#[ignore = "slow"]
fn a_report_has_the_assertion_then_the_requests_then_the_cluster() {
    let ended = run("report-short", LOST_REPLY, COUNTER, "app run", 1);
    let text = &ended.stdout;
    assert!(text.starts_with("AssertionError: counted twice\n") && text.lines().count() <= 30, "{text}");
    assert!(!text.contains("PING") && !text.contains("{b}0"), "{text}");
    let first = "n1 INCR b -> connection reset [it RAN, but app did not get the reply 1]";
    let fault = "! the reply of n1 to app is lost";
    assert_in_order(
        &ended,
        &["app.py:11", "> counting T", first, fault, "INCR b -> 2 [RAN TWICE", "no failover"],
    );
    let whole = run("report-whole", LOST_REPLY, COUNTER, "app run -vv", 1);
    assert_in_order(&whole, &["story", "PING -> PONG", "prints \"counting\"", "INCR b", "nodes at the end"]);
}

#[test]
#[ignore = "slow"]
fn a_line_comes_after_the_requests_that_were_sent_while_it_was_printed() {
    let code = "print('a.py ', end='', flush=True); ask('INCR b'); print('F'); assert not ask('GET b')";
    assert_in_order(&run("report-line", LOST_REPLY, code, "app run", 1), &["RAN TWICE", "> a.py F", "GET b"]);
}

#[test]
#[ignore = "slow"]
fn a_lost_write_that_was_repeated_is_not_said_to_be_missing_still() {
    let timeline = r#"{ "when": { "command": "SET" }, "lose-write": true, "for": "1s" }"#;
    let code = "ask('SET b 1'); time.sleep(0.5); ask('SET b 1', b'n4')";
    assert_in_order(
        &run("report-repeated", timeline, code, "app run", 0),
        &["(SET) was missing on n4 at T+"],
    );
}

#[test]
#[ignore = "slow"]
fn a_lost_write_is_marked_and_retries_are_folded() {
    let code = "idle = socket.create_connection((b'n1', 6379)); ask('SET b 1')\nfor i in range(9): ask('GET b', b'n2')\nassert b'$1' in ask('GET b', b'n4')";
    let timeline = r#"{ "when": { "command": "SET" }, "lose-write": true }"#;
    let ended = run("report-lost", timeline, code, "app run || app explain", 0);
    let parts = ["SET b 1 -> OK [acknowledged, and LOST later]", "8 more like it", "n4 GET b -> (nil)"];
    assert_in_order(&ended, &[&parts[..], &["n4 replaced n1", "to repeat", parts[0]]].concat());
    assert!(!ended.stdout.contains("(disconnect)"), "{}", ended.stdout);
}

#[test]
#[ignore = "slow"]
fn only_a_request_that_has_run_before_is_said_to_run_twice() {
    for (action, exit) in [("lose-reply", 1), ("reset-connection", 0)] {
        let timeline = LOST_REPLY.replace("lose-reply", action);
        let json = object(&run("report-json", &timeline, COUNTER, "app run --requests --format json", exit));
        let retry = &json["requests"][32];
        assert!(retry["previous_attempt"] == 31 && retry["ran_twice"] == (exit == 1), "{retry}");
    }
}

#[test]
#[ignore = "slow"]
fn every_output_has_the_requests_and_none_a_credential() {
    let code = "token = os.environ['TOKEN']; ask('AUTH hush'); ask('SET b ' + token); ask('GET b')
raise SystemExit(token)";
    let script = "export TOKEN=$(printf 'hush%s' {1..40})
        app run --env TOKEN -vv --requests --history x.jsonl --trace x.pftrace > x.txt || grep -l 'SET.*b' x.*
        app run --env TOKEN --format json > x.json || app explore --env TOKEN --seeds 1 --out x.d --html x.html > x.log ||
            grep -LE 'it printed|app failed' x.json x.html x.log x.d/results.jsonl
        ! grep -ra hush x.*";
    assert_eq!(run("report-secrets", "", code, script, 0).stdout, "x.jsonl\nx.pftrace\nx.txt\n");
}

#[test]
#[ignore = "slow"]
fn an_entry_without_effect_says_why() {
    let ended = run("report-idle", LOST_REPLY, "ask('INCRBY b 1')", "app run", 5);
    assert_in_order(&ended, &["no request matched `INCR`", "the commands sent were INCRBY b"]);
    let timeline = LOST_REPLY.replace("reply", "write");
    let ended = run("report-given-up", &timeline, "ask('INCR b')", "app run --set cluster.replicas=0", 5);
    assert_in_order(&ended, &["is tried, and given up", "had no effect, because n1 has no running replica"]);
}
