//! Errors in ACL rules, with the texts of Redis 7.0.15.

use std::fmt;

/// Why a rule is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RuleError {
    Syntax,
    /// No such command or category.
    Unknown,
    KeysBehindAll,
    ChannelsBehindAll,
    NoSuchPassword,
    NotAHash,
    FirstWordOfSubcommand,
    DatabaseOutOfRange,
}

impl fmt::Display for RuleError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let behind_all = |all: &str, reset: &str, what: &str| {
            format!(
                "Adding a pattern after the * pattern (or the '{all}' flag) is not valid and does not have any effect. \
                 Try '{reset}' to start with an empty list of {what}"
            )
        };
        formatter.write_str(&match self {
            RuleError::Syntax => "Syntax error".to_owned(),
            RuleError::Unknown => "Unknown command or category name in ACL".to_owned(),
            RuleError::KeysBehindAll => behind_all("allkeys", "resetkeys", "patterns"),
            RuleError::ChannelsBehindAll => behind_all("allchannels", "resetchannels", "channels"),
            RuleError::NoSuchPassword => {
                "The password you are trying to remove from the user does not exist".to_owned()
            }
            RuleError::NotAHash => {
                "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
                    .to_owned()
            }
            RuleError::DatabaseOutOfRange => "The provided database ID is out of range".to_owned(),
            RuleError::FirstWordOfSubcommand => {
                "Allowing first-arg of a subcommand is not supported".to_owned()
            }
        })
    }
}
