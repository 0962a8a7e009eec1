//! Compares the interpreter with bash, dash and the ash of BusyBox on generated scripts: standard output and exit status.
//!
//! The scripts come from `grammar.txt`, and work only inside a temporary folder. A refusal is never a difference, but
//! only a few scripts may be refused.
//!
//! | Variable | Meaning | Default |
//! |---|---|---|
//! | `RCSIM_BASH`, `RCSIM_DASH`, `RCSIM_BUSYBOX` | the programs | those on `PATH` |
//! | `RCSIM_SHELL_SEEDS` | the seeds, as `FIRST..END` | `0..150` |
#![cfg(unix)]

mod generator;
#[path = "../../../../../tests/support/random.rs"]
mod random;

use std::future::{Future, ready};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::{env, fs};

use rcsim_shell::{Call, Dialect, Ending, Folder, Interpreter, Machine, RunningCall};

use self::generator::Grammar;

/// The share of scripts that may be refused, in percent.
const MOST_REFUSED: usize = 15;

#[test]
#[ignore = "needs real shells"]
fn against_real_bash() {
    compare(Dialect::Bash, &[program("RCSIM_BASH", "bash")]);
}

#[test]
#[ignore = "needs real shells"]
fn against_real_dash() {
    compare(Dialect::Dash, &[program("RCSIM_DASH", "dash")]);
}

#[test]
#[ignore = "needs real shells"]
fn against_real_busybox() {
    compare(Dialect::Ash, &[program("RCSIM_BUSYBOX", "busybox"), "ash".into()]);
}

fn program(variable: &str, name: &str) -> PathBuf {
    let on_path =
        || env::split_paths(&env::var_os("PATH")?).map(|folder| folder.join(name)).find(|path| path.exists());
    env::var_os(variable)
        .map(PathBuf::from)
        .or_else(on_path)
        .unwrap_or_else(|| panic!("install {name}, or set {variable}"))
}

fn compare(dialect: Dialect, shell: &[PathBuf]) {
    let seeds = env::var("RCSIM_SHELL_SEEDS").unwrap_or_else(|_| "0..150".to_owned());
    let bounds = seeds.split_once("..").and_then(|(first, end)| Some(first.parse().ok()?..end.parse().ok()?));
    let seeds: std::ops::Range<u64> = bounds.expect("RCSIM_SHELL_SEEDS is FIRST..END");
    let text = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/real_shells/grammar.txt"))
        .expect("the grammar");
    let grammar = Grammar::new(&text, dialect);
    let root = env::temp_dir().join(format!("rcsim-shell-{}-{dialect:?}", std::process::id()));
    fs::create_dir(&root).expect("a temporary folder");
    let path = if dialect == Dialect::Ash { link_applets(&shell[0], &root) } else { "/usr/bin:/bin".into() };
    let mut refused = 0;
    let mut different = 0;
    for seed in seeds.clone() {
        let script = grammar.script(seed);
        let real = run_real(shell, &path, &root, &script);
        match simulate(dialect, &script) {
            (_, Ending::Refused(message)) => {
                refused += 1;
                println!("{dialect:?}, seed {seed}: refused: {message}");
            }
            simulated if simulated == real => (),
            simulated => {
                different += 1;
                println!(
                    "{dialect:?}, seed {seed}: DIFFERENT\n{script}\n  real:  {real:?}\n  rcsim: {simulated:?}\n"
                );
            }
        }
    }
    fs::remove_dir_all(&root).expect("the temporary folder is removed");
    let count = seeds.count();
    println!(
        "{dialect:?}: {count} scripts, {} same, {refused} refused, {different} different",
        count - refused - different
    );
    assert_eq!(different, 0, "scripts with another result");
    assert!(count < 100 || refused * 100 <= count * MOST_REFUSED, "{refused} of {count} scripts are refused");
}

/// A folder in which all small programs are those of BusyBox.
fn link_applets(busybox: &Path, root: &Path) -> PathBuf {
    let folder = root.join("bin");
    fs::create_dir(&folder).expect("a folder for the applets");
    let listed = Command::new(busybox).arg("--list").output().expect("BusyBox runs");
    for name in String::from_utf8_lossy(&listed.stdout).lines() {
        std::os::unix::fs::symlink(busybox, folder.join(name)).expect("a link to BusyBox");
    }
    folder
}

fn run_real(shell: &[PathBuf], path: &Path, root: &Path, script: &str) -> (String, Ending) {
    let file = root.join("script");
    let folder = root.join("work");
    fs::write(&file, script).expect("the script is written");
    fs::create_dir(&folder).expect("a folder for the script");
    let mut command = Command::new(&shell[0]);
    command.args(&shell[1..]).arg(&file).current_dir(&folder).stdin(Stdio::null());
    let output = command.env_clear().env("PATH", path).env("HOME", &folder).output().expect("the shell runs");
    fs::remove_dir_all(&folder).expect("the script's folder is removed");
    (String::from_utf8_lossy(&output.stdout).into_owned(), Ending::Exited(output.status.code().unwrap_or(-1)))
}

fn simulate(dialect: Dialect, script: &str) -> (String, Ending) {
    let printed = Arc::new(Mutex::new(String::new()));
    let sink = Arc::clone(&printed);
    let out = Arc::new(move |text: &str| sink.lock().expect("one thread").push_str(text));
    let machine = EmptyMachine(if dialect == Dialect::Ash { Dialect::Ash } else { Dialect::Dash });
    let mut shell =
        Interpreter::new(Arc::new(machine), out, Arc::new(|_| ()), dialect == Dialect::Bash).hurried();
    shell.set_folder("/data");
    let Poll::Ready(ending) =
        Box::pin(shell.execute(script)).as_mut().poll(&mut Context::from_waker(Waker::noop()))
    else {
        panic!("the script waits for ever:\n{script}");
    };
    let text = printed.lock().expect("one thread").clone();
    (text, ending)
}

/// A machine with one empty folder, and this `sh`.
#[derive(Clone, Copy)]
struct EmptyMachine(Dialect);

impl Machine for EmptyMachine {
    fn has(&self, _: &str) -> bool {
        false
    }

    fn run(&self, call: Call) -> RunningCall<'_> {
        panic!("this machine has no programs, and not {:?}", call.words)
    }

    fn sleep(&self, _: u64) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(ready(()))
    }

    fn now_ms(&self) -> Pin<Box<dyn Future<Output = u64> + Send + '_>> {
        Box::pin(ready(0))
    }

    fn read(&self, _: &str) -> Option<String> {
        None
    }

    fn address(&self, _: &str) -> Option<IpAddr> {
        None
    }

    fn beside(&self) -> Arc<dyn Machine> {
        Arc::new(*self)
    }

    fn sh(&self) -> Dialect {
        self.0
    }

    fn lacks(&self, program: &str) -> bool {
        program == "missing"
    }

    fn folder(&self, path: &str) -> Folder {
        if path == "/data" { Folder::Listed(Vec::new()) } else { Folder::Missing }
    }
}
