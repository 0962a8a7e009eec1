//! Decides which settings of a redis.conf enter the scenario, and which of the others deserve a warning.

use rcsim_protocol::passwords::is_password_setting;
use rcsim_protocol::settings::{Directive, DirectiveEffect};

/// The settings that are left out with the passwords. The new name of a command is a secret too.
const ACCESS: [&str; 4] = ["user", "masteruser", "aclfile", "rename-command"];
/// The settings that cannot be the same for all nodes, besides those with `-announce-`, and that rcsim sets itself.
const OF_ONE_MACHINE: [&str; 7] =
    ["port", "cluster-port", "bind", "protected-mode", "dir", "availability-zone", "cluster-enabled"];
/// The settings that switch TLS on. The others of TLS would only repeat their warning.
const TLS_SWITCHES: [&str; 3] = ["tls-port", "tls-cluster", "tls-replication"];
/// The beginnings of the settings for logs, local sockets and the supervision of the process.
const OF_THE_PROCESS: [&str; 12] = [
    "always-show-logo",
    "crash-",
    "daemonize",
    "hide-user-data-from-log",
    "ignore-warnings",
    "log",
    "pidfile",
    "proc-title-",
    "set-proc-title",
    "supervised",
    "syslog-",
    "unixsocket",
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Treatment {
    /// This includes the settings of the data path that have no effect, so that each gets its warning.
    Taken,
    Secret,
    /// Left out, although a real cluster may behave differently with it.
    Unsimulated,
    /// Left out without a warning.
    Irrelevant,
}

impl Treatment {
    pub(super) fn of(directive: &Directive) -> Treatment {
        match directive.name {
            name if is_password_setting(name) || ACCESS.contains(&name) => Treatment::Secret,
            name if TLS_SWITCHES.contains(&name) => Treatment::Unsimulated,
            name if OF_ONE_MACHINE.contains(&name)
                || name.contains("-announce-")
                || name.starts_with("tls-") =>
            {
                Treatment::Irrelevant
            }
            _ if directive.effect != DirectiveEffect::Outside => Treatment::Taken,
            name if OF_THE_PROCESS.iter().any(|start| name.starts_with(start)) => Treatment::Irrelevant,
            _ => Treatment::Unsimulated,
        }
    }
}
