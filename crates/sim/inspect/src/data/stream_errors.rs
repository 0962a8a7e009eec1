//! The log lines with which a replica says that it cannot parse or execute its master's stream (RP-34).

use rcsim_observe::Event;
use rcsim_protocol::NodeIx;

/// The event for a line of the log, if it is such a line.
pub(super) fn read_log(text: &str, master: Option<NodeIx>) -> Option<Event> {
    let (error, command) = failed_command(text).or_else(|| Some((protocol_error(text)?, "")))?;
    Some(Event::ReplicationError { master, command: command.into(), slot: None, error: error.into() })
}

/// The error and the command. Masters, slot imports and the loader of the AOF log theirs with other roles.
fn failed_command(text: &str) -> Option<(&str, &str)> {
    let (_, rest) = text.strip_prefix("== CRITICAL == This replica ")?.split_once(": '")?;
    let (error, command) = rest.rsplit_once("' after processing the command '")?;
    Some((error.trim_start_matches('-'), command.trim_end_matches('\'').trim_start_matches("<unknown>")))
}

fn protocol_error(text: &str) -> Option<&str> {
    if let Some(sender) = text.strip_prefix("WARNING: Receiving inline protocol from ") {
        return (sender.starts_with("master") || sender.starts_with("primary")).then_some("invalid RESP");
    }
    // The first flag of a master's connection is M.
    let (error, client) = text.split_once(" from client: ")?;
    if !text.starts_with("Protocol error (") {
        return None;
    }
    client.split_once(" flags=")?.1.starts_with('M').then_some(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Option<String> {
        let Event::ReplicationError { command, error, .. } = read_log(text, None)? else { return None };
        Some(format!("{command}: {error}"))
    }

    #[test]
    fn rp_34_only_the_errors_of_a_replica_in_its_masters_stream_count() {
        let critical = |who: &str, whom: &str, command: &str| {
            read(&format!(
                "== CRITICAL == This {who} is sending an error to its {whom}: '-ERR no 'x'' after processing the \
                 command '{command}'"
            ))
        };
        assert_eq!(critical("replica", "master", "restore").as_deref(), Some("restore: ERR no 'x'"));
        assert_eq!(critical("replica", "primary", "<unknown>").as_deref(), Some(": ERR no 'x'"));
        assert_eq!(critical("destination", "source", "set"), None);
        let protocol =
            |flags: &str| read(&format!("Protocol error (bad) from client: id=5 flags={flags} db=0"));
        assert_eq!(protocol("M").as_deref(), Some(": Protocol error (bad)"));
        assert_eq!(protocol("N"), None);
        assert!(
            read("WARNING: Receiving inline protocol from primary, primary stream corruption?").is_some()
        );
    }
}
