//! Names of rules that nodes do without.

use rcsim_protocol::Rule;

use crate::suggest::nearest;

/// What is said about a name that no rule has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownRule {
    /// What is wrong.
    pub message: String,
    /// What to do.
    pub help: String,
}

/// Says that no rule has this name, and which one was probably meant.
pub fn unknown(name: &str) -> UnknownRule {
    let help = match nearest(name, Rule::ALL.iter().map(|rule| rule.name)) {
        Some(near) => format!("did you mean \"{near}\"?"),
        None => "`rcsim rules` lists all safeguards that can be switched off".to_owned(),
    };
    UnknownRule { message: format!("there is no safeguard \"{name}\""), help }
}
