//! MONITOR: a client receives every executed command, after that command's reply.

use rcsim_protocol::arguments::quoted;
use rcsim_protocol::{Command, Reply};

use crate::command_table::flags::Flags;
use crate::context::{Clock, Context};
use crate::input::ConnectionId;
use crate::server::slow_log::is_secret;
use crate::server::{SentCommand, Server};

impl Server {
    pub(crate) fn monitor_command(&mut self, connection: ConnectionId) -> Option<Reply> {
        if self.is_in_exec_or_script() {
            return Some(Reply::err("MONITOR isn't allowed for DENY BLOCKING client"));
        }
        self.clients.add_monitor(connection).then(Reply::ok)
    }

    /// Queues an executed command for the MONITOR clients, if there are any. Admin commands are not shown.
    pub(super) fn queue_for_monitors(&mut self, sent: SentCommand<'_>, clock: Clock) {
        if !self.clients.monitors().is_empty() && !sent.declaration.flags.any(Flags::ADMIN) {
            // A byte may be printed as four.
            self.monitored_bytes += 4 * sent.command.resp_len();
            if self.monitored_bytes > self.most_monitored_bytes() {
                let monitors = self.clients.monitors().to_vec();
                return monitors.into_iter().for_each(|monitor| self.overflow_output(monitor));
            }
            let session = self.clients.session(sent.connection);
            let client =
                session.map(|session| format!("{} {}", session.database, session.remote)).unwrap_or_default();
            self.monitored.push(format_monitor_line(sent.command, &client, clock.now_ms));
        }
    }

    /// Sends the queued command lines to the clients in MONITOR mode.
    pub(crate) fn feed_monitors(&mut self, cx: &mut Context<'_>) {
        self.monitored_bytes = 0;
        for line in std::mem::take(&mut self.monitored).into_iter().map(Reply::simple) {
            for monitor in self.clients.monitors().to_vec() {
                if self.take_message_room(monitor, &line, cx) {
                    self.send_reply(monitor, line.clone(), cx);
                }
            }
        }
    }
}

/// Formats a MONITOR line, such as `1700000000.123000 [0 127.0.0.1:40000] "SET" "a" "1"`.
fn format_monitor_line(command: &Command, client: &str, now_ms: i64) -> String {
    let mut line = format!("{}.{:03}000 [{client}]", now_ms.div_euclid(1000), now_ms.rem_euclid(1000));
    for (index, word) in command.words().enumerate() {
        let word = if is_secret(command, index) { b"(redacted)" } else { word };
        line.push(' ');
        line.push_str(&quoted(word));
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted() {
        let command = Command::new([&b"set"[..], b"a b", b"\x00\xff\r\n\t\\\"\x07\x08"]);
        let expected = r#"1797952707.005000 [0 127.0.0.1:4] "set" "a b" "\x00\xff\r\n\t\\\"\a\b""#;
        assert_eq!(format_monitor_line(&command, "0 127.0.0.1:4", 1_797_952_707_005), expected);
        let secret = format_monitor_line(&Command::new(["AUTH", "x"]), "0 c", 0);
        assert_eq!(secret, r#"0.000000 [0 c] "AUTH" "(redacted)""#);
    }
}
