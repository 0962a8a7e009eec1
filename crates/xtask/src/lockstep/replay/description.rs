//! Describes the turn in which the model and the server differ.

use rcsim_protocol::bus::codec;

use super::Replay;
use crate::lockstep::text;
use crate::lockstep::transcript::Event;

impl Replay<'_> {
    /// The inputs of a turn, the model's events, and the server's log and table.
    pub(super) fn describe(&self, index: usize) -> String {
        let earlier = &self.server.transcript.turns[..index];
        let turn = &self.server.transcript.turns[index];
        let mut earlier_log: Vec<&str> =
            earlier.iter().rev().flat_map(|turn| turn.log.lines().rev()).take(8).collect();
        earlier_log.reverse();
        let mut registry = self.registry.clone();
        let mut text = format!("the turn, at {:?} ms:", turn.times_ms);
        for (_, event) in &turn.events {
            text += &match event {
                Event::Packet(socket, bytes) => {
                    let lines = codec::decode(bytes, &mut registry)
                        .map(|message| text::packet_lines(&message, &registry));
                    format!("\n  on {socket:?}: {}", lines.unwrap_or_default().join("; "))
                }
                Event::Command(index) => format!("\n  {}", self.server.transcript.commands[*index].command),
                Event::MasterCommand(command) => format!("\n  from the master: {command}"),
                Event::MemoryRead => "\n  cron".to_owned(),
                Event::OtherCommand => continue,
                other => format!("\n  {other:?}"),
            };
        }
        let list = |title: &str, lines: &str| {
            format!("\n{title}:") + &lines.lines().map(|line| format!("\n  {line}")).collect::<String>()
        };
        let events: String = self.events.iter().map(|event| format!("{event:?}\n")).collect();
        let table = turn.state.as_ref().map_or("", |state| &state.table);
        if index == 0 {
            text += &list("nodes.conf", &String::from_utf8_lossy(self.server.transcript.nodes_conf.as_ref()));
        }
        text + &list("the model's events", &events)
            + &list("the server's log", &turn.log)
            + &list("the server's table", table)
            + &list("its log before", &earlier_log.join("\n"))
    }
}
