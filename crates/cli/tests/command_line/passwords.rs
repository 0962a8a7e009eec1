//! One table of the ways to write a password, against every output. The programs need `python3`.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::binary::{bash, empty_folder, object};
use crate::secrets::contents;
use crate::testing::{assert_says, workplace};

/// Timeline entries, each with a password of its own in place of `@@`. The nodes' password is `NODES`.
const SPELLINGS: [&str; 20] = [
    r#""cli": "-h n1", "types": ["auth NODES", "config get requirepass"]"#,
    r#""cli": "-h n1", "types": ["auth bob @@", "hello 2 auth bob @@"]"#,
    r#""cli": "-h n1 -a @@ ping""#,
    r#""cli": "-h n1 --pass @@ ping""#,
    r#""cli": "-u redis://bob:@@@n1 ping""#,
    r#""cli": "-h n1 -a NODES ACL SETUSER bob on >@@""#,
    r#""cli": "-h n1 -a NODES MIGRATE n2 6379 b 0 100 AUTH @@""#,
    r#""command": { "node": "n1", "argv": ["AUTH", "@@"] }"#,
    r#""command": { "node": "n1", "argv": ["CONFIG", "SET", "masterauth", "@@"] }"#,
    r#""session": { "node": "n1", "name": "a", "commands": ["AUTH @@", "PING"] }"#,
    r#""restart": "n6", "settings": { "masterauth": "@@" }"#,
    r#""sh": ["PW=NODES", "redis-cli -h n1 -a \"$PW\" ping"]"#,
    r#""sh": ["set -x", "redis-cli -h n1 -a @@ ping"]"#,
    r#""sh": ["set -x", "X=@@", "redis-cli -h n1 -a $X ping"]"#,
    r#""sh": "REDISCLI_AUTH=@@ redis-cli -h n1 ping""#,
    r#""sh": "API_TOKEN=@@ BYPASS_CACHE=yes redis-cli -h n1 ping""#,
    r#""sh": "DB_PW='@@' redis-cli -h n1 ping""#,
    r#""sh": "export API_SECRET=\"@@\"""#,
    r#""sh": "echo 'AUTH @@' | redis-cli -h n1""#,
    r#""sh": "redis-cli -h n1 -a NODES ACL SETUSER eve on '>@@'""#,
];

const REPORTS: &str = "
    rcsim run ../my.json $OPTIONS >text 2>&1 || [ $? = 1 ]
    rcsim run ../my.json $OPTIONS -vv --trace events.jsonl --trace run.pftrace >verbose 2>&1 || [ $? = 1 ]
    for format in json ndjson junit github; do
        rcsim run ../my.json $OPTIONS --format $format >$format 2>&1 || [ $? = 1 ]
    done
    rcsim check ../broken.json >errors 2>&1 || [ $? = 2 ]
    rcsim check ../broken.json --format json >>errors 2>&1 || [ $? = 2 ]
";
const PAGES_AND_SAVED_FILES: &str = "
    rcsim run ../my.json --html run.html --trace run.pcapng --history history.jsonl >log 2>&1 || [ $? = 1 ]
    rcsim explore ../my.json --seeds 1 --out sweep --html sweep.html >>log 2>&1 || [ $? = 1 ]
    rcsim compare ../my.json --seeds 1 --vary hz=5,10 --out compared.jsonl --html compared.html >>log 2>&1 || true
    rcsim shrink ../my.json --runs 2 --out small.json >>log 2>&1
    rcsim explain ../my.json >>log 2>&1
    rcsim plan ../my.json >plan.json 2>>log
";

/// Writes a scenario with all spellings, and a copy with an error in each of their lines. Returns the passwords.
fn write_scenarios(folder: &Path, password: &dyn Fn(usize) -> String) -> Vec<String> {
    let passwords = Vec::from_iter((0..SPELLINGS.len() + 3).map(password));
    let [nodes, user, client, of_entries @ ..] = &passwords[..] else { unreachable!() };
    let entries = SPELLINGS.iter().zip(of_entries).map(|(entry, password)| {
        format!(
            r#"{{ "at": "1s", {}, "must-fire": false }}"#,
            entry.replace("@@", password).replace("NODES", nodes)
        )
    });
    let text = format!(
        r#"{{ "name": "spellings", "until": "3s", "expect": [{{ "availability": "100%" }}],
              "cluster": {{ "settings": {{ "requirepass": "{nodes}", "masterauth": "{nodes}", "user": "ann on >{user}" }} }},
              "clients": [{{ "name": "app", "rate": "2/s", "password": "{client}" }}],
              "timeline": [{}] }}"#,
        Vec::from_iter(entries).join(",\n")
    );
    fs::write(folder.join("broken.json"), text.replace("must-fire", "must-fir").replace("2/s", "2")).unwrap();
    fs::write(folder.join("my.json"), text).unwrap();
    passwords
}

/// Runs the commands, and requires that none of their outputs has a password.
fn assert_hidden(name: &str, password: &dyn Fn(usize) -> String, commands: &str) -> PathBuf {
    let folder = empty_folder(name);
    let passwords = write_scenarios(&folder, password);
    bash(&folder, &format!("mkdir out; cd out\n{commands}"), 0);
    let files = contents(&folder.join("out"));
    let mut leaks = Vec::new();
    for (path, text) in &files {
        let shown = passwords.iter().filter(|password| text.contains(*password));
        leaks.extend(shown.map(|password| format!("{password} in {}", path.display())));
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
    for name in ["verbose", "json", "errors"] {
        let text = fs::read_to_string(folder.join("out").join(name)).unwrap();
        assert!(text.contains("BYPASS_CACHE=yes"), "{name} should quote the scripts: {text}");
    }
    folder
}

fn generated(number: usize) -> String {
    format!("Zq7-x{number:02}K9m")
}

#[test]
#[ignore = "slow"]
fn no_spelling_of_a_password_reaches_any_output() {
    let folder = assert_hidden("passwords-all", &generated, &format!("{REPORTS}{PAGES_AND_SAVED_FILES}"));
    let run = |line: &str| object(&bash(&folder, &format!("rcsim run {line} --format json"), 1));
    assert_eq!(run("out/plan.json")["fingerprint"], run("my.json")["fingerprint"]);
}

#[test]
#[ignore = "slow"]
fn reports_hide_the_passwords_that_a_run_keeps() {
    assert_hidden("passwords-kept", &generated, &format!("OPTIONS=--keep-passwords{REPORTS}"));
}

/// Such a password cannot be told from other words, so the one reply that has it without its name is left out.
#[test]
#[ignore = "slow"]
fn reports_hide_a_short_password_where_it_is_used_as_one() {
    let commands = format!("sed -i 's/, \"config get requirepass\"//' ../my.json{REPORTS}");
    assert_hidden("passwords-short", &|number| format!("zQ{number:02}k"), &commands);
}

fn outputs_of_programs(folder: &Path, scenario: &Value) -> Vec<Value> {
    fs::write(folder.join("my.json"), scenario.to_string()).unwrap();
    let report = object(&bash(folder, "rcsim run my.json --format json", 0));
    report["programs"].as_array().unwrap().iter().map(|program| program["output"].clone()).collect()
}

#[test]
fn a_placeholder_changes_no_login() {
    let folder = empty_folder("passwords-logins");
    // The SHA-256 hash of `made-up-2`.
    let hash = "a087daeb6fffc0811cccc88dfaf9cb509e3361cf8c5919f723321a4481dbaf8d";
    let scenario = |script: &str| {
        let settings = json!({ "requirepass": "made-up-1", "masterauth": "made-up-1", "user": format!("ann on #{hash} +ping") });
        let script = format!("cli='redis-cli -h n1 --no-auth-warning'; {script}");
        json!({ "name": "x", "cluster": { "settings": settings }, "timeline": [{ "at": "0s", "sh": script }], "until": "1s" })
    };
    for script in [
        "redis-cli -h n1 --no-auth-warning -a made-up-1 ping",
        "redis-cli -h n1 --no-auth-warning --user ann -a made-up-2 ping",
        "A=made; $cli -a ${A}-up-1 ping",
        "A=made; $cli --user ann -a ${A}-up-2 ping",
    ] {
        assert_eq!(outputs_of_programs(&folder, &scenario(script)), ["PONG\n"], "{script}");
    }
}

#[test]
fn data_that_only_looks_like_a_password_stays() {
    let folder = empty_folder("passwords-data");
    let scenario = |entry: Value| json!({ "name": "x", "timeline": [entry], "until": "1s" });
    for (script, output) in [
        (
            "redis-cli -h n1 hset b auth oauth2-google >/dev/null; redis-cli -h n1 hget b auth",
            "oauth2-google\n",
        ),
        (
            "LOCK_TOKEN=worker-17; redis-cli -h n1 set b $LOCK_TOKEN >/dev/null; redis-cli -h n1 strlen b",
            "9\n",
        ),
        ("echo 'PASS: cluster_state:ok'", "PASS: cluster_state:ok\n"),
        ("echo auth failed-over | wc -c", "17\n"),
    ] {
        assert_eq!(outputs_of_programs(&folder, &scenario(json!({ "at": "0s", "sh": script }))), [output]);
    }
}

#[test]
fn an_error_hides_the_password_of_a_mistyped_option() {
    let folder = empty_folder("passwords-mistyped");
    for option in ["requirpass=made-up-1", "'requirepass made-up-1'"] {
        let error = bash(&folder, &format!("rcsim run --set {option}"), 2).stderr;
        assert!(error.contains("***") && !error.contains("made-up"), "{error}");
    }
}

#[test]
fn the_command_that_repeats_a_run_asks_for_a_typed_password() {
    let folder = empty_folder("passwords-typed");
    fs::write(folder.join("my.json"), r#"{ "name": "x", "until": "1s" }"#).unwrap();
    let options = "--set requirepass=made-up-1 --set masterauth=made-up-1";
    bash(&folder, &format!("rcsim explore my.json --seeds 1 --out sweep {options} >log 2>&1"), 0);
    bash(&folder, "! grep -r made-up log sweep", 0);
    let ended = bash(&folder, &format!("rcsim run my.json {options}"), 0);
    let repeat = ended.last_line();
    assert!(repeat.contains("requirepass=***'"), "{repeat}");
    assert_says(&bash(&folder, repeat, 2), &["put the password back"]);
}

const LOGS_IN: &str = r#"
import os, socket, sys, urllib.parse
value = os.environ[sys.argv[1]]
password = urllib.parse.urlsplit(value).password or value
with socket.create_connection(("localhost", 6379), timeout=1) as node:
    replies = node.makefile("rb")
    node.sendall(f"AUTH {password}\r\n".encode())
    if replies.readline() != b"+OK\r\n":
        raise ConnectionError("refused")
    node.sendall(b"INCR visits\r\n")
    assert replies.readline() == b":1\r\n", "not counted"
"#;

#[test]
#[ignore = "slow"]
fn a_password_from_the_environment_works_without_being_stored() {
    let compose = "services:\n  redis:\n    image: redis:8\n    command: redis-server --requirepass ${PW}\n    \
                   ports: ['6379:6379']\n";
    let variables = "export PW=made-up-1 URL=redis://:made-up-1@localhost;";
    let cases = [("compose.yml", "PW"), ("compose.yml", "URL"), ("--standalone --set requirepass=$PW", "PW")];
    for (index, (servers, name)) in cases.into_iter().enumerate() {
        let folder = workplace(&format!("passwords-environment-{index}"));
        fs::write(folder.join("compose.yml"), compose).unwrap();
        fs::write(folder.join("app.py"), LOGS_IN).unwrap();
        let search = format!("rcsim test {servers} --env {name} --format json -- ./python -S app.py {name}");
        let ended = bash(&folder, &format!("{variables} {search}"), 5);
        assert!(!ended.stdout.contains("made-up") && !ended.stderr.contains("made-up"));
        bash(&folder, "! grep -r made-up rcsim-failures", 0);
        let repeat = object(&ended)["findings"][0]["command"].as_str().unwrap().to_owned();
        for variables in [variables, ""] {
            assert_says(&bash(&folder, &format!("{variables} {repeat}"), 5), &["not counted"]);
        }
    }
}
