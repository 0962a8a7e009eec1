//! Reading and writing the ACL file (`aclfile`).
//!
//! Rules: CM-36. If any line has an error, no user is loaded.

use litemap::LiteMap;
use rcsim_protocol::{Settings, Version};

use super::rule_error::RuleError;
use super::user::User;
use super::{Acl, DEFAULT, allows_all_channels_by_default, join_selectors};
use crate::data::disk::DiskStep;
use crate::data::keyspace::Bytes;

/// Parses an ACL file; `name` is the file name for error messages.
pub(super) fn read(
    text: &[u8],
    name: &str,
    settings: &Settings,
    version: Version,
) -> Result<LiteMap<Bytes, User>, String> {
    let mut users = LiteMap::new();
    let mut errors = String::new();
    for (index, line) in text.split(|byte| *byte == b'\n').enumerate() {
        let number = index + 1;
        let mut words = line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
        let Some(first) = words.next() else { continue };
        let (b"user", Some(user)) = (first, words.next()) else {
            errors += &format!("{name}:{number} should start with user keyword followed by the username. ");
            continue;
        };
        if users.contains_key(user) {
            let user = String::from_utf8_lossy(user);
            errors += &format!("WARNING: Duplicate user '{user}' found on line {number}. ");
            continue;
        }
        let rules: Vec<Vec<u8>> = words.map(<[u8]>::to_vec).collect();
        match user_from_rules(&rules, settings, version) {
            Ok(known) => _ = users.insert(Bytes::from(user), known),
            Err(why) => errors += &format!("{name}:{number}: {why}. "),
        }
    }
    if !errors.is_empty() {
        return Err(errors
            + "WARNING: ACL errors detected, no change to the previously active ACL rules was performed");
    }
    users.entry(DEFAULT.into()).or_insert_with(|| User::default_user("", version));
    Ok(users)
}

fn user_from_rules(rules: &[Vec<u8>], settings: &Settings, version: Version) -> Result<User, String> {
    let mut user = User::new(version);
    if allows_all_channels_by_default(settings) {
        user.apply(b"allchannels", true, version).expect("a rule that there is");
    }
    for rule in join_selectors(rules).map_err(|error| error.trim_end_matches('.').to_owned())? {
        user.apply(&rule, allows_all_channels_by_default(settings), version).map_err(
            |error| match error {
                RuleError::Unknown => {
                    format!("Error in applying operation '{}': {error}", String::from_utf8_lossy(&rule))
                }
                _ => error.to_string(),
            },
        )?;
    }
    Ok(user)
}

impl Acl {
    /// All users in the format of the ACL file.
    pub(crate) fn file_text(&self) -> String {
        self.lines().into_iter().map(|line| format!("user {line}\n")).collect()
    }
}

/// The disk steps that replace a file atomically, through a temporary file.
pub(crate) fn atomic_replace_steps(file: &str, text: &str) -> Vec<DiskStep> {
    let temporary = format!("{file}.tmp");
    vec![
        DiskStep::Create { file: temporary.clone() },
        DiskStep::Append { file: temporary.clone(), bytes: text.as_bytes().into() },
        DiskStep::Fsync { file: temporary.clone() },
        DiskStep::Rename { from: temporary, to: file.to_owned() },
        DiskStep::FsyncDirectory,
    ]
}
