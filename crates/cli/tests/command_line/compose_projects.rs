//! Tests of compose projects on disk: several files, links, and passwords in everything that the command writes.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use crate::binary::{CommandOutput, command, free_path, run_in};

const MARKER: &str = "Marker7f3a";
const WITH_PASSWORD: &str = "
x-node: &node
  image: redis:7.0
  command: redis-server --cluster-enabled yes --requirepass $PW --masterauth $PW
services:
  a: *node
  b: *node
  c: *node
  init:
    image: redis:7.0
    command: sh -c 'sleep 1; redis-cli -a $PW --cluster create a:6379 b:6379 c:6379 --cluster-yes;
      redis-cli -h a --pass $PW CONFIG GET requirepass'
";

/// A new folder with these files.
fn project(name: &str, files: &[(&str, &str)]) -> PathBuf {
    let folder = free_path(name);
    fs::create_dir_all(folder.join("conf")).expect("the folder can be made");
    files
        .iter()
        .for_each(|(path, text)| fs::write(folder.join(path), text).expect("the file can be written"));
    folder
}

fn rcsim_in(folder: &Path, variables: &[(&str, &str)], line: &str) -> CommandOutput {
    let mut command = command(&line.split(' ').collect::<Vec<_>>());
    command.current_dir(folder).env_remove("COMPOSE_FILE").envs(variables.iter().copied());
    command.output().expect("the binary starts").into()
}

/// The contents of all files in a folder and below it.
fn contents(path: &Path) -> Vec<(PathBuf, String)> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| contents(&entry.expect("an entry").path())).collect(),
        Err(_) => {
            vec![(path.to_owned(), String::from_utf8_lossy(&fs::read(path).expect("a file")).into_owned())]
        }
    }
}

#[test]
fn several_files_are_named_as_for_docker() {
    let cluster = "services: {a: {image: 'redis:7.0', command: redis-server --cluster-enabled yes}}";
    let folder =
        project("two-files", &[("compose.yaml", "services: {app: {image: shop}}"), ("more.yml", cluster)]);
    assert_eq!(rcsim_in(&folder, &[], "import compose").code, 2, "the first file has no cluster");
    let listed = [("COMPOSE_FILE", "compose.yaml:more.yml")];
    for (variables, line, again) in [
        (&[][..], "run -f compose.yaml -f more.yml", "rcsim run compose.yaml -f more.yml --create"),
        (&[], "run compose.yaml -f more.yml", "rcsim run compose.yaml -f more.yml --create"),
        (&listed, "run compose.yaml", "rcsim run compose.yaml --create"),
        (&listed, "run", "rcsim run . --create"),
    ] {
        let ended = rcsim_in(&folder, variables, line);
        assert!(ended.stdout.contains(again), "{line}: {ended:?}");
        assert_eq!(
            ended.stdout.contains("docker compose -f compose.yaml -f more.yml exec"),
            variables.is_empty()
        );
    }
}

#[cfg(unix)]
#[test]
fn a_link_does_not_lead_out_of_a_mount() {
    let main = "services: {a: {image: 'redis:7.0', command: redis-server /r/r.conf, volumes: ['./conf:/r']}}";
    let folder = project("link-out", &[("compose.yaml", main), ("private.txt", MARKER)]);
    std::os::unix::fs::symlink(folder.join("private.txt"), folder.join("conf/r.conf")).expect("a link");
    let ended = rcsim_in(&folder, &[], "import compose compose.yaml");
    assert!(ended.code == 2 && !format!("{ended:?}").contains(MARKER), "{ended:?}");
}

#[test]
#[ignore = "slow"]
fn a_password_is_in_nothing_that_a_command_writes() {
    let folder = project("password", &[("compose.yaml", WITH_PASSWORD)]);
    for line in [
        "run compose.yaml -vv --trace out/t.ndjson --trace out/t.pcapng --trace out/t.pftrace --html out/run.html",
        "run compose.yaml --format json",
        "run compose.yaml --format junit",
        "import compose compose.yaml",
        "plan compose.yaml",
        "explore compose.yaml --seeds 2 --out out/sweep",
    ] {
        let ended = rcsim_in(&folder, &[("PW", MARKER)], line);
        assert!(ended.code == 0 && !format!("{ended:?}").contains(MARKER), "{line}: {ended:?}");
        assert!(
            ended.stderr.contains("replaced by password-1") && ended.stderr.contains("environment: PW"),
            "{ended:?}"
        );
    }
    let page = fs::read_to_string(folder.join("out/run.html")).expect("the page was written");
    let run = run_in(&page).to_string();
    assert!(run.contains("password-1") && !run.contains(MARKER));
    let written = contents(&folder);
    assert!(
        written.len() > 5 && written.iter().all(|(_, text)| !text.contains(MARKER)),
        "{:?}",
        written.len()
    );
}

#[test]
fn a_client_of_the_user_logs_in_with_the_real_password() {
    let folder = project("real-password", &[("compose.yaml", WITH_PASSWORD)]);
    let ended =
        rcsim_in(&folder, &[("PW", MARKER)], &format!("cli compose.yaml -- -h a -a {MARKER} CLUSTER INFO"));
    assert!(ended.stdout.contains("cluster_state:ok"), "{ended:?}");
    let kept = rcsim_in(&folder, &[("PW", MARKER)], "import compose compose.yaml --keep-passwords");
    assert!(kept.stdout.contains(MARKER), "{kept:?}");
}

#[test]
fn a_served_compose_file_takes_the_real_password_and_does_not_print_it() {
    let folder = project("served-password", &[("compose.yaml", WITH_PASSWORD)]);
    let mut serve = command(&["serve", "compose.yaml", "--port", "0", "--speed", "0", "--until-eof"]);
    let mut serving = serve
        .current_dir(folder)
        .env("PW", MARKER)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("it starts");
    let mut lines = BufReader::new(serving.stdout.take().expect("a pipe")).lines().map_while(Result::ok);
    let line = lines
        .by_ref()
        .inspect(|line| assert!(!line.contains(MARKER)))
        .find(|line| line.trim().starts_with("a "));
    let address = line.as_deref().and_then(|line| line.split(' ').next_back()).expect("a has a port");
    let mut client = TcpStream::connect(address).expect("a listens");
    write!(client, "PING\r\nAUTH {MARKER}\r\nSET b 1\r\nGET a\r\n").expect("a reads");
    let replies: Vec<String> = BufReader::new(client).lines().map_while(Result::ok).take(4).collect();
    drop(serving.stdin.take());
    assert!(lines.all(|line| !line.contains(MARKER)) && serving.wait().expect("it ends").success());
    let expected = ["-NOAUTH", "+OK", "+OK", "-MOVED 15495 127.0.0.1:"];
    assert!(
        replies.len() == 4 && replies.iter().zip(expected).all(|(reply, start)| reply.starts_with(start)),
        "{replies:?}"
    );
}

#[test]
fn the_settings_of_a_file_of_valkey_fuzzer_lose_their_passwords() {
    let text = format!(
        "scenario_id: x\nexperiment: {{id: valkey.cluster-chaos}}\n\
         deployment: {{server_config: {{requirepass: {MARKER}, masterauth: {MARKER}}}}}\n"
    );
    let ended = rcsim_in(&project("fuzzer-password", &[("x.yaml", &text)]), &[], "import fuzzer x.yaml");
    assert!(ended.stdout.contains("password-1") && !format!("{ended:?}").contains(MARKER), "{ended:?}");
}
