//! No command prints a line that is wider than the terminal, or divides a word.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;
use std::process::{Child, Stdio};

use anstream::adapter::strip_str;
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};

use crate::binary::{command, path, rcsim, scratch};

const SPLIT: &str = r#"{ "name": "a master is cut off, and takes writes", "until": "8s",
    "cluster": { "settings": { "cluster-node-timeout": "1s" } }, "clients": [{ "name": "app", "near": "n1", "rate": "20/s" }],
    "timeline": [{ "at": "1s", "partition": [["n1"], ["*"]], "for": "4s" }, { "at": "6s", "cli": "-h n2 CLUSTER NODES" }] }"#;

/// Starts a command at a terminal with this many columns. The file has all that it prints.
pub(crate) fn start_at_terminal(arguments: &[&str], columns: u16) -> (Child, File) {
    let terminal = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).expect("a pseudo-terminal");
    grantpt(&terminal).and_then(|()| unlockpt(&terminal)).expect("it is ours");
    let size = Winsize { ws_row: 24, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 };
    tcsetwinsize(&terminal, size).expect("any size is allowed");
    let name = ptsname(&terminal, Vec::new()).expect("it has a name").into_string().expect("a path");
    let program_end = || File::options().write(true).open(&name).expect("the other end");
    let child = command(arguments)
        .env_remove("COLUMNS")
        .env("TERM", "xterm")
        .stdin(Stdio::null())
        .stdout(program_end())
        .stderr(program_end())
        .spawn()
        .expect("the command was built");
    (child, File::from(terminal))
}

/// All that stays on a terminal with this many columns after a command.
fn shown(arguments: &[&str], columns: u16) -> String {
    let (mut child, mut terminal) = start_at_terminal(arguments, columns);
    let mut bytes = Vec::new();
    // At the end of the program Linux reports an error.
    drop(terminal.read_to_end(&mut bytes));
    child.wait().expect("it ends");
    let text = strip_str(&String::from_utf8_lossy(&bytes)).to_string();
    // A spinner appears only if the work is slow, and is overwritten after a carriage return.
    text.lines().flat_map(|line| [line.rsplit('\r').next().unwrap_or(line), "\n"]).collect()
}

/// The words without punctuation, which depends on the layout, and without figures, which may be wall times.
fn words(text: &str) -> BTreeSet<&str> {
    let words =
        text.split_whitespace().map(|word| word.trim_matches(|letter: char| !letter.is_alphanumeric()));
    words.filter(|word| word.starts_with(char::is_alphabetic)).collect()
}

#[test]
#[ignore = "slow"]
fn every_command_fits_a_narrow_terminal() {
    let file = scratch("narrow.json");
    std::fs::write(&file, SPLIT).expect("a scratch file");
    for line in [
        "--help",
        "run --help",
        "run --no-such-option-with-a-name-that-is-long",
        "run FILE -vv",
        "run FILE -q",
        "run FILE --set cluster.masters=a-word-that-is-no-number-of-masters",
        "run regressions/EL-05-a-replica-that-missed-the-last-epoch",
        "run library/which-node-timeout",
        "explain FILE",
        "explore FILE --seeds 2 --jobs 1 -q",
        "compare FILE --seeds 1 --vary cluster.replicas=1,2 -q",
        "list invariants",
        "list events",
        "list scenarios",
        "lookup S10 W-EL-05 EL-14",
        "bugs",
        "rules",
    ] {
        let arguments: Vec<&str> =
            line.split(' ').map(|word| if word == "FILE" { path(&file) } else { word }).collect();
        let wide = shown(&arguments, 5000);
        let whole_words = words(&wide);
        assert!(wide.lines().any(|line| line.chars().count() > 60), "{line} has nothing to fit");
        for columns in [80, 60] {
            let narrow = shown(&arguments, columns);
            let has_break = |line: &str| line.trim_end_matches(" \\").contains(' ');
            let too_wide =
                narrow.lines().find(|line| line.chars().count() > columns.into() && has_break(line));
            assert_eq!(too_wide, None, "{line}, at {columns} columns");
            let piece = words(&narrow).into_iter().find(|word| !whole_words.contains(word));
            assert_eq!(piece, None, "{line}, at {columns} columns");
        }
    }
}

#[test]
fn a_command_that_is_broken_can_still_be_copied() {
    let arguments =
        ["run", "lessons/hello", "-q", "--until", "1s", "--set", "name=a name with several blanks in it"];
    let narrow = shown(&arguments, 60);
    let copied = &narrow[narrow.rfind("rcsim run").expect("the command")..];
    assert!(copied.lines().count() > 1, "{copied}");
    assert_eq!(shell_words::split(copied), shell_words::split(rcsim(&arguments).last_line()));
}
