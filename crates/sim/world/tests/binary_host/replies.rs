//! Replies that cannot be decoded: invalid RESP is an event, and a limit of rcsim is an error.

use rcsim_observe::{Event, Place, Process, WorldView};
use rcsim_process_api::{Input, Output, SocketId};
use rcsim_world::World;

use super::scripted_binary::{MS, ScriptedBinary, listen, run};

const CLIENT: SocketId = SocketId::Accepted(1);
const PING_BY_PROGRAM: &str = r#"{ "at": "1s", "as": "t1", "cli": "-h n1 PING" }"#;
const PING_BY_CONSOLE: &str = r#"{ "at": "1s", "command": { "node": "n1", "argv": ["PING"] } }"#;

/// Runs a timeline entry against a binary that answers with these bytes, and then continues to write.
fn answer(entry: &str, bytes: &[u8]) -> (World, std::sync::Arc<ScriptedBinary>) {
    let send = |at_ms| (at_ms, Output::Send(CLIENT, bytes.to_vec()));
    let binary = ScriptedBinary::new([vec![listen(6379), send(2_000), send(3_000)]]);
    (run(&[&binary], entry), binary)
}

#[test]
fn invalid_resp_is_recorded_and_ends_only_its_connection() {
    for (entry, client) in [(PING_BY_PROGRAM, "t1"), (PING_BY_CONSOLE, "the console")] {
        let (mut world, binary) = answer(entry, b"old `value`\r\n");
        assert_eq!(world.binaries().error(), None);
        assert_eq!(binary.time_of(|input| *input == Input::EndOfStream(CLIENT)) / MS, 2_000);
        assert_eq!(world.at(0).process(Place(0)), Process::Running);
        let events: Vec<Event> = world.take_records().into_iter().map(|record| record.event).collect();
        let invalid: Vec<&Event> =
            events.iter().filter(|it| matches!(it, Event::InvalidReply { .. })).collect();
        let excerpt = r"old \x60value\x60\r\n".into();
        assert_eq!(invalid, [&Event::InvalidReply { client: client.into(), excerpt }]);
        match entry {
            PING_BY_CONSOLE => assert_eq!(world.take_command_results()[0].reply, None),
            _ => assert!(events.iter().any(|it| matches!(it, Event::ProgramEnded { status: 1, .. }))),
        }
    }
}

#[test]
fn bytes_that_a_correct_server_may_send_end_the_run_with_an_error() {
    for entry in [PING_BY_PROGRAM, PING_BY_CONSOLE] {
        for (command, bytes) in [("PING", &b"(12345\r\n"[..]), ("PSYNC", b"\n$5\r\nREDIS")] {
            let (world, _) = answer(&entry.replace("PING", command), bytes);
            let error = world.binaries().error().expect("the run fails").to_string();
            assert!(error.contains("rcsim cannot read"), "{error}");
        }
    }
}
