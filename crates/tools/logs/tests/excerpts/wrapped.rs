//! Log lines that a terminal, a pager or a mail has wrapped.

use rcsim_logs::{IncidentExplanation, LoggedIncident, Window, read, report};

use super::{expanded, of};

const LOG: &str = "1:M @00:00.000 * Node configuration loaded, I'm <a>
    1:M @00:01.000 * Replica 192.0.2.4:6379 asks for synchronization
    1:M @00:02.000 # Client id=5 addr=192.0.2.4:40000 laddr=192.0.2.1:6379 fd=9 name= age=3 idle=3 flags=S db=0 sub=0 psub=0 multi=-1 qbuf=0 obl=0 oll=4 omem=82016 events=r cmd=psync user=default scheduled to be closed ASAP for overcoming of output buffer limits.
    1:M @00:02.001 # Connection with replica 192.0.2.4:6379 lost.
    1:M @00:03.000 # Error writing to the AOF file: No space left on device
    1:M @00:04.000 * FAIL message received from <b> about <c>
    1:M @00:05.000 # Failover auth denied to <b>: already voted for epoch 1234
    1:M @00:06.000 * Clear FAIL state for node <c>: is reachable again and nobody is serving its slots after some time.
    1:M @00:07.000 # Configuration change detected. Reconfiguring myself as a replica of <b>
    1:S @00:07.001 * Connecting to MASTER 192.0.2.200:6379
    1:S @00:07.002 # Error condition on socket for SYNC: No route to host";

fn answer(text: &str) -> String {
    let night = LoggedIncident::of(read("db.log", text.as_bytes(), Window::default()).expect("it is a log"));
    report(&night, &IncidentExplanation::of(&night, None), &[])
}

fn cut_at(column: usize, line: &str) -> Vec<String> {
    line.as_bytes().chunks(column).map(|piece| String::from_utf8_lossy(piece).into_owned()).collect()
}

fn broken_at_blanks(column: usize, line: &str) -> Vec<String> {
    let mut pieces: Vec<String> = Vec::new();
    for word in line.split(' ') {
        match pieces.last_mut().filter(|last| last.len() + 1 + word.len() <= column) {
            Some(last) => *last += &format!(" {word}"),
            None => pieces.push(word.to_owned()),
        }
    }
    pieces
}

#[test]
fn wrapping_changes_nothing() {
    for prefix in ["", "May  4 17:00:00 some-long-host-name.example redis-server[1]: "] {
        let log: Vec<String> = expanded(LOG).lines().map(|line| format!("{prefix}{line}")).collect();
        let expected = answer(&log.join("\n"));
        assert!(expected.contains("output buffer overflowed"), "{expected}");
        for column in [64, 72, 80, 94, 100, 132] {
            for wrap in [cut_at, broken_at_blanks] {
                let pieces: Vec<String> = log.iter().flat_map(|line| wrap(column, line)).collect();
                let trimmed: Vec<&str> = pieces.iter().map(|piece| piece.trim_end()).collect();
                for text in [pieces.join("\n"), trimmed.join("\n"), format!("> {}", pieces.join("\n> "))] {
                    assert_eq!(answer(&text), expected, "{text}");
                }
            }
        }
    }
}

#[test]
fn a_single_broken_line_is_joined_if_that_completes_its_message() {
    for (end, rest) in
        [("for overcoming", "of output buffer limits."), ("for overcoming of out", "put buffer limits.")]
    {
        of(&format!("1:M @00:00.000 # Client id=5 flags=S scheduled to be closed ASAP {end}\n{rest}"))
            .says("a replica whose output buffer overflowed");
    }
}

#[test]
fn other_lines_are_not_swallowed() {
    let error = "1:M @00:03.000 # Error writing to the AOF file: No space left on device";
    for other in ["exit status 1", "Starting the server again", "mkdir: cannot create directory"] {
        of(&format!("{error}\n{other}\n{error}\n{other}")).says("No space left on device\n");
    }
    let wrapped: Vec<String> = expanded(LOG).lines().flat_map(|line| broken_at_blanks(72, line)).collect();
    let wrapped = wrapped.join("\n");
    let full = "1:S @00:08.000 * Connection with replica 192.0.2.4:63 lost.";
    of(&format!("{wrapped}\n{full}\ndb-2:\n1:M @00:09.000 # Cluster state changed: ok"))
        .has_logs(&["pid-1", "db-2"]);
    of(&format!(
        "{wrapped}\n{full}\n=== REDIS BUG REPORT START: Cut & paste\n1:S @00:09.000 # Accessing address: 0x8"
    ))
    .says("it wrote a crash report");
}
