//! A project as it is: its cluster on localhost, and its files.

use std::fs;
use std::path::PathBuf;

use super::{assert_says, workplace};
use crate::binary::{bash, object};

const APP: &str = "-- ./python -S app.py";
/// Prints a redirection, and then fails at any fault of the first master.
const LOCAL_CLIENT: &str = r#"
import socket, time
link = socket.create_connection(("localhost", 7000), 1)
def ask(line): link.sendall(line + b"\r\n"); return link.recv(999).decode()
print(ask(b"GET a"))
for _ in range(10): assert ask(b"INCR b")[0] == ":"; time.sleep(0.1)
"#;

fn project(name: &str, program: &str) -> PathBuf {
    let folder = workplace(name, "");
    fs::write(folder.join("app.py"), program).unwrap();
    folder
}

#[test]
#[ignore = "slow"]
fn the_nodes_stay_on_localhost_in_printed_commands_and_saved_files() {
    let folder = project("local-ports", LOCAL_CLIENT);
    let moved = ["MOVED 15495 127.0.0.1:7002"];
    assert_says(&bash(&folder, &format!("rcsim run my.json --port 7000 {APP}"), 0), &moved);
    let swept = bash(&folder, &format!("rcsim explore my.json --seeds 2 --out sweep --port 7000 {APP}"), 1);
    let again = swept.stdout.lines().find_map(|line| Some(&line[line.find("rcsim run my.json")?..])).unwrap();
    assert_says(&bash(&folder, again, 1), &moved);
    let resumed = bash(&folder, "rcsim explore --resume sweep --allow-exec", 1);
    assert_says(&bash(&folder, resumed.last_line(), 1), &moved);
    let shrunk = bash(&folder, &again.replace("rcsim run", "rcsim shrink -o small.json"), 0);
    assert_says(&bash(&folder, shrunk.last_line(), 1), &moved);
    assert_says(&bash(&folder, &format!("rcsim run --port 55531 {APP}"), 2), &["at most 55530"]);
}

#[test]
#[ignore = "slow"]
fn a_program_waits_for_the_cluster_of_a_compose_file_and_meets_faults_there() {
    let folder = project("compose-program", LOCAL_CLIENT);
    let compose =
        "services:\n  cluster:\n    image: grokzen/redis-cluster:7.0.10\n    ports: [7000-7005:7000-7005]\n";
    fs::write(folder.join("compose.yml"), compose).unwrap();
    assert_says(
        &bash(&folder, &format!("rcsim run compose.yml {APP}"), 0),
        &["MOVED 15495 172.18.0.2:7002", "untested"],
    );
    assert_says(
        &bash(&folder, &format!("rcsim explore compose.yml --seeds 2 {APP}"), 1),
        &["--default-faults"],
    );
    assert_says(&bash(&folder, &format!("rcsim run compose.yml --port 7000 {APP}"), 2), &["its own `ports`"]);
}

#[test]
#[ignore = "slow"]
fn written_files_are_named_or_saved_but_replace_no_input_and_leave_no_folder() {
    let program =
        "import os\nfor path in './app.py', 'out/junit.xml', '__pycache__/a', os.environ['TMPDIR'] + '/b':
    os.makedirs(os.path.dirname(path), exist_ok=True); open(path, 'w').write('new')";
    let folder = project("kept-files", program);
    let run = |options: &str, code| bash(&folder, &format!("rcsim run my.json {options} {APP}"), code);
    let discarded = |options| object(&run(options, 0))["applications"][0]["discarded_files"].to_string();
    assert_says(&run("", 0), &["app wrote app.py and out/junit.xml"]);
    assert_eq!(discarded("--format json"), r#"["app.py","out/junit.xml"]"#);
    assert_eq!(discarded("--format json --keep-files kept"), "[]");
    assert_eq!(bash(&folder, "cat kept/out/junit.xml; ls kept", 0).stdout, "newapp.py\nout\n");
    assert_says(&run("--keep-files .", 2), &["a file of the program", "verdict"]);
    assert_eq!(fs::read_to_string(folder.join("app.py")).unwrap(), program);
    bash(&folder, "mkdir linked elsewhere; ln -s ../elsewhere linked/out", 0);
    assert_says(&run("--keep-files linked", 2), &["leads out of linked"]);
    assert!(!folder.join("elsewhere/junit.xml").exists());
}

#[test]
#[ignore = "slow"]
fn sqlite_loses_no_update_of_three_processes() {
    let program = r#"
import os, sqlite3, time
def connect(mode):
    db = sqlite3.connect(mode + ".db", timeout=60, isolation_level=None)
    db.executescript(f"pragma mmap_size=9999999; pragma journal_mode={mode}; pragma wal_autocheckpoint=5")
    return db
for mode in "delete", "wal":
    connect(mode).execute("create table t(x, y)").connection.close()
    for _ in range(3):
        if os.fork(): continue
        db = connect(mode)
        for _ in range(20):
            db.execute("begin immediate"); [count] = db.execute("select count(*) from t"); time.sleep(0.001)
            db.execute("insert into t values(?, randomblob(3000))", count); db.execute("commit"); time.sleep(0.003)
        os._exit(0)
    for _ in range(3): assert os.wait()[1] == 0
    assert connect(mode).execute("select count(distinct x) from t").fetchall() == [(60,)]
    assert connect(mode).execute("pragma integrity_check").fetchall() == [("ok",)]
"#;
    bash(&project("sqlite", program), &format!("rcsim run my.json --twice {APP}"), 0);
}

#[test]
#[ignore = "slow"]
fn output_and_files_meet_their_limits_and_deleted_files_do_not_count() {
    let program = "import os
for _ in range(70): open('new', 'w').truncate(16 << 20); os.replace('new', 'state')
print('freed', 70); open('large', 'w').truncate(1 << 30)";
    let folder = project("file-limits", program);
    let run = |words: &str| bash(&folder, &format!("ulimit -v 4194304; rcsim run my.json {words}"), 2);
    assert_says(&run(APP), &["freed 70", "1 GiB"]);
    assert_says(&run("-- yes"), &["let it print less"]);
}

#[test]
#[ignore = "slow"]
fn a_server_of_its_own_is_no_gap_and_cannot_hide_a_node() {
    let program = "from socket import *\nat = ('127.0.0.1', 7000)\nsocket().connect_ex(at)\n\
                   socket(AF_UNIX).connect_ex('absent')\ncreate_server(at)\nassert False";
    let folder = project("own-server", program);
    bash(&folder, &format!("rcsim run my.json {APP}"), 1);
    assert_says(&bash(&folder, &format!("rcsim run my.json --port 7000 {APP}"), 2), &["leads to a node"]);
}

#[test]
#[ignore = "slow"]
fn files_are_kept_after_a_gap_and_never_over_a_renamed_one() {
    let program = "import os, socket\nos.rename('log', 'log.1')\nopen('log', 'w').write('new')\n\
                   socket.socket().connect(('127.0.0.1', 3306))";
    let folder = project("kept-after-gap", program);
    fs::write(folder.join("log"), "old").unwrap();
    for (kept, text) in [("out", "new"), (".", "old")] {
        bash(&folder, &format!("rcsim run my.json --keep-files {kept} {APP}"), 2);
        assert_eq!(fs::read_to_string(folder.join(kept).join("log")).unwrap(), text);
    }
}

#[test]
#[ignore = "slow"]
fn a_descriptor_names_its_own_file() {
    let script =
        "sh -ec 'echo old >f; exec 3<f; mv f g; echo new >f; grep old /dev/fd/3; cmp -l f g | grep 1'";
    let folder = project("descriptor", "");
    bash(&folder, &format!("rcsim run my.json -- {script} && {script}"), 0);
    bash(&folder, "rcsim run my.json -- sh -c '! echo >/dev/tty'", 0);
}
