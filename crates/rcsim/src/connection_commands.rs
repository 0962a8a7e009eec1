//! The commands that make no sense on a connection of their own, as [`Simulation::command`](crate::Simulation::command) has.

/// They change their connection, or answer for what it has done before.
const COMMANDS: &str = "ASKING DISCARD EXEC MONITOR MULTI PSUBSCRIBE READONLY READWRITE SELECT SSUBSCRIBE SUBSCRIBE \
                        UNWATCH WAIT WAITAOF WATCH";
const CLIENT_SUBCOMMANDS: &str = "CACHING NO-EVICT NO-TOUCH REPLY SETINFO SETNAME TRACKING";

/// The name of the command, if its effect or its reply depends on other commands of the same connection.
pub(crate) fn needs_connection(words: &[String]) -> Option<String> {
    let is_among = |index: usize, names: &str| {
        words.get(index).is_some_and(|word| names.split(' ').any(|name| word.eq_ignore_ascii_case(name)))
    };
    if is_among(0, COMMANDS) {
        Some(words[0].to_ascii_uppercase())
    } else if is_among(0, "CLIENT") && is_among(1, CLIENT_SUBCOMMANDS) {
        Some(words[..2].join(" ").to_ascii_uppercase())
    } else {
        None
    }
}
