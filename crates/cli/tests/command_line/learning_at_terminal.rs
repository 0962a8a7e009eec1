//! Tests of `rcsim learn` at a terminal of a given size, as a reader types.

use std::fs::File;
use std::io::{Read, Write};
use std::process::{Child, Command, Stdio};

use anstream::adapter::strip_str;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};

/// What stands above each prompt, at its end.
const CHOICES_END: &str = "q end";
const PATIENCE: Timespec = Timespec { tv_sec: 120, tv_nsec: 0 };

/// A reader at a pseudo-terminal.
struct Reader {
    terminal: File,
    lesson: Child,
    /// Everything that was printed.
    printed: Vec<u8>,
}

impl Reader {
    fn new(columns: u16, rows: u16, arguments: &[&str]) -> Reader {
        let terminal = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).expect("a pseudo-terminal");
        grantpt(&terminal).and_then(|()| unlockpt(&terminal)).expect("it is ours");
        let name = ptsname(&terminal, Vec::new()).expect("it has a name").into_string().expect("a path");
        let program_end = || File::options().read(true).write(true).open(&name).expect("the other end");
        let mut reader = Command::new(env!("CARGO_BIN_EXE_rcsim"));
        reader.args(arguments).env("TERM", "xterm").env("NO_COLOR", "1").env_remove("RCSIM_SEED");
        reader.stdin(Stdio::from(program_end())).stdout(program_end()).stderr(program_end());
        size(&terminal, columns, rows);
        let lesson = reader.spawn().expect("the command was built");
        drop(reader);
        Reader { terminal: File::from(terminal), lesson, printed: Vec::new() }
    }

    fn text(&self) -> String {
        strip_str(&String::from_utf8_lossy(&self.printed)).to_string().replace('\r', "")
    }

    /// What is printed up to the next prompt, or to the end.
    fn screen(&mut self) -> String {
        let before = self.text();
        let prompts = before.matches(CHOICES_END).count();
        loop {
            let text = self.text();
            if text.matches(CHOICES_END).count() > prompts && text.trim_end_matches(' ').ends_with("\n>") {
                return text[before.len().min(text.len())..].to_owned();
            }
            let ready = poll(&mut [PollFd::new(&self.terminal, PollFlags::IN)], Some(&PATIENCE));
            assert_eq!(ready, Ok(1), "nothing comes after: {text}");
            let mut chunk = [0; 4096];
            // At the end of the program Linux reports an error, other systems the end of the file.
            match self.terminal.read(&mut chunk) {
                Ok(0) | Err(_) => return self.text()[before.len()..].to_owned(),
                Ok(count) => self.printed.extend(&chunk[..count]),
            }
        }
    }

    fn types(&mut self, line: &str) -> String {
        self.terminal.write_all(line.as_bytes()).expect("the lesson reads");
        self.screen()
    }

    fn exit_code(mut self) -> Option<i32> {
        self.lesson.wait().expect("it ends").code()
    }
}

fn size(terminal: &impl std::os::fd::AsFd, columns: u16, rows: u16) {
    let size = Winsize { ws_row: rows, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 };
    tcsetwinsize(terminal, size).expect("any size is allowed");
}

/// Asserts that all of it can be read at once. Commands to be copied may be longer than a line.
fn assert_fits(screen: &str, columns: usize, rows: usize) {
    // The first line is the rest of the one that was typed.
    let lines: Vec<&str> = screen.trim_start_matches('\n').lines().collect();
    assert!(lines.len() <= rows, "{} lines of {rows}: {screen}", lines.len());
    let widest =
        lines.iter().filter(|line| !line.starts_with("  rcsim ")).map(|line| line.chars().count()).max();
    assert!(widest <= Some(columns), "{widest:?} of {columns}: {screen}");
}

#[test]
#[ignore = "slow"]
fn each_screen_of_a_lesson_can_be_read_at_once() {
    for (columns, rows) in [(80, 24), (120, 40), (60, 20)] {
        let mut reader = Reader::new(columns, rows, &["learn", "11"]);
        let mut screen = reader.screen();
        let mut text = screen.clone();
        while !screen.contains("[Enter] end") {
            assert_fits(&screen, columns.into(), rows.into());
            screen = reader.types("\r");
            text.push_str(&screen);
        }
        for part in ["1 of 6", "2 of 6", "6 of 6", "[OK] All 16384 slots covered.", "✓ 2"] {
            assert!(text.contains(part), "{part} is missing at {columns}x{rows}");
        }
        reader.types("\r");
        assert_eq!(reader.exit_code(), Some(0));
    }
}

#[test]
fn a_lesson_follows_the_size_and_ends_when_told() {
    let mut reader = Reader::new(120, 40, &["learn", "3"]);
    let wide = reader.screen();
    assert!(wide.lines().any(|line| line.chars().count() > 80), "{wide}");
    size(&reader.terminal, 60, 40);
    assert_fits(&reader.types("b\r"), 60, 40);
    let printed = String::from_utf8_lossy(&reader.printed).into_owned();
    let codes =
        printed.split("\u{1b}[").skip(1).map(|code| code.trim_start_matches([';', '0', '1', '2', '3', '4']));
    assert!(codes.into_iter().all(|code| !code.starts_with('m')), "NO_COLOR is set: {printed:?}");
    let end = reader.types("\u{3}");
    assert!(end.contains("interrupted: the lesson ended at step 1"), "{end}");
    assert_eq!(reader.exit_code(), Some(130));
    let mut reader = Reader::new(80, 24, &["learn", "3"]);
    reader.screen();
    reader.types("\u{4}");
    assert_eq!(reader.exit_code(), Some(0), "Ctrl-D is an ordinary end");
}

#[test]
fn replies_are_shown_as_in_redis_cli() {
    let mut reader = Reader::new(80, 24, &["learn", "1"]);
    reader.screen();
    for (typed, reply) in [
        ("GET user:42", "(nil)"),
        ("SET user:42 Ada", "OK"),
        ("n3 GET user:42", "\"Ada\""),
        ("redis-cli -h n1 GET user:42", "(error) MOVED 15880 10.0.0.3:6379"),
        ("INCR visits", "(integer) 1"),
    ] {
        let screen = reader.types(&format!("{typed}\r"));
        assert!(screen.lines().any(|line| line.trim() == reply), "{typed}: {screen}");
    }
    // Only looking and writing leaves the lesson as it is.
    assert!(reader.types("\r").contains("2 of 5, T+12.000s"));
    reader.types("q\r");
    assert_eq!(reader.exit_code(), Some(0));
}
