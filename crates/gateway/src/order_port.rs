//! The port that takes orders and has no node behind it: what client libraries send on every new connection is answered
//! as a server without data would answer it.

use rcsim_protocol::{Command, Reply};

/// The version that it names, for libraries that ask before they use a command.
const VERSION: &str = "7.0.15";

/// The reply to a command on the order port; `token` tells the connections apart.
pub(crate) fn reply(command: &Command, token: usize) -> Reply {
    let is = |name: &str| command.is(0, name);
    match () {
        () if is("PING") => command.word(1).map_or_else(|| Reply::simple("PONG"), Reply::bulk),
        () if is("ECHO") => Reply::bulk(command.word(1).unwrap_or_default()),
        () if is("HELLO") => hello(command, token),
        () if is("INFO") => Reply::verbatim(info()),
        () if is("CLIENT") && command.is(1, "ID") => Reply::Integer(token as i64),
        () if is("CLIENT") && command.is(1, "GETNAME") => Reply::Null,
        () if is("COMMAND") => Reply::Array(Vec::new()),
        () if is("RESET") => Reply::simple("RESET"),
        () if is("CLIENT") || is("SELECT") || is("AUTH") || is("QUIT") => Reply::ok(),
        () => Reply::err("this is rcsim's control port, not a node. Try RCSIM HELP."),
    }
}

fn hello(command: &Command, token: usize) -> Reply {
    let version = match command.word(1) {
        None | Some(b"2") => 2,
        Some(b"3") => 3,
        Some(_) => return Reply::error("NOPROTO unsupported protocol version"),
    };
    let fields = [
        ("server", Reply::bulk("redis")),
        ("version", Reply::bulk(VERSION)),
        ("proto", Reply::Integer(version)),
        ("id", Reply::Integer(token as i64)),
        ("mode", Reply::bulk("standalone")),
        ("role", Reply::bulk("master")),
        ("modules", Reply::Array(Vec::new())),
    ];
    Reply::Map(fields.into_iter().map(|(name, value)| (Reply::bulk(name), value)).collect())
}

/// Libraries wait until `loading` is 0.
fn info() -> String {
    format!(
        "# Server\r\nredis_version:{VERSION}\r\nredis_mode:standalone\r\n\r\n# Persistence\r\nloading:0\r\n\r\n\
         # Replication\r\nrole:master\r\nconnected_slaves:0\r\n\r\n# Cluster\r\ncluster_enabled:0\r\n"
    )
}
