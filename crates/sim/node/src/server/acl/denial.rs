//! ACL denials: why a user may not run a command, and the error replies.
//!
//! Rules: CM-36. Texts were compared with a running 7.0.15.

use rcsim_protocol::Reply;

use super::selector::Access;
use crate::data::keyspace::Bytes;

/// The kind of ACL denial. Later variants are closer to success: the command itself is allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DenialReason {
    Database,
    Command,
    Key,
    Channel,
}

impl DenialReason {
    /// The `reason` in ACL LOG.
    pub(crate) fn name(self) -> &'static str {
        match self {
            DenialReason::Database => "database",
            DenialReason::Command => "command",
            DenialReason::Key => "key",
            DenialReason::Channel => "channel",
        }
    }
}

/// Why a command is not allowed.
#[derive(Clone, Debug)]
pub(crate) struct Denial {
    pub(crate) reason: DenialReason,
    /// The denied command name, key or channel.
    pub(crate) object: Bytes,
    /// The index of the denied key or channel among those of the command.
    pub(super) place: usize,
    /// The name of the user, in the versions whose errors have it (DV-94).
    pub(super) user: Option<Bytes>,
}

impl Denial {
    pub(super) fn new(reason: DenialReason, object: &[u8], place: usize) -> Denial {
        Denial { reason, object: object.into(), place, user: None }
    }

    /// The NOPERM error for a denied command.
    pub(crate) fn reply(&self) -> Reply {
        Reply::error(format!("NOPERM {}", self.explain_briefly()))
    }

    /// The explanation in errors, which names no key and no channel.
    fn explain_briefly(&self) -> String {
        let kind = self.reason.name();
        match (self.reason, &self.user) {
            (DenialReason::Command, Some(_)) => self.dry_run_text(),
            (DenialReason::Command, None) => self.dry_run_text().replacen("This", "this", 1),
            (DenialReason::Database, _) => "No permissions to access database".to_owned(),
            (_, Some(_)) => format!("No permissions to access a {kind}"),
            (_, None) => {
                format!("this user has no permissions to access one of the {kind}s used as arguments")
            }
        }
    }

    /// The explanation that ACL DRYRUN returns.
    pub(crate) fn dry_run_text(&self) -> String {
        let object = String::from_utf8_lossy(&self.object);
        let kind = self.reason.name();
        let user = self
            .user
            .as_ref()
            .map_or("This user".to_owned(), |user| format!("User {}", String::from_utf8_lossy(user)));
        match self.reason {
            DenialReason::Database => format!("{user} has no permissions to access database {object}"),
            DenialReason::Command => format!("{user} has no permissions to run the '{object}' command"),
            DenialReason::Key | DenialReason::Channel => {
                format!("{user} has no permissions to access the '{object}' {kind}")
            }
        }
    }

    /// The error for a queued command that is denied when EXEC runs it.
    pub(crate) fn reply_in_exec(&self) -> Reply {
        let why = match self.reason {
            DenialReason::Database => "no permission",
            DenialReason::Command => "no permission to execute the command or subcommand",
            DenialReason::Key => "no permission to touch the specified keys",
            DenialReason::Channel => "no permission to access one of the channels used as arguments",
        };
        Reply::error(format!(
            "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command \
             is no longer allowed for the following reason: {why}"
        ))
    }

    /// The error for a denied command in a script.
    pub(crate) fn reply_in_script(&self) -> Reply {
        if self.user.is_some() {
            return Reply::err(format_args!("ACL failure in script: {}", self.explain_briefly()));
        }
        Reply::err(match self.reason {
            DenialReason::Database | DenialReason::Command => {
                "The user executing the script can't run this command or subcommand"
            }
            DenialReason::Key => {
                "The user executing the script can't access at least one of the keys mentioned in the command arguments"
            }
            DenialReason::Channel => {
                "The user executing the script can't publish to the channel mentioned in the command"
            }
        })
    }
}

/// The access (read, write) that a command needs to a key with these key flags.
pub(super) fn needed_access(uses: &str) -> Access {
    Access {
        reads: uses.contains("access"),
        writes: ["update", "insert", "delete"].iter().any(|change| uses.contains(change)),
    }
}
