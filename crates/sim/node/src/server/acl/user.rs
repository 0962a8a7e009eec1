//! An ACL user: its passwords and permissions.
//!
//! Rules: CM-36. Passwords are stored only as SHA-256 hashes.

use rcsim_protocol::{Change, Command, Version};
use sha2::{Digest, Sha256};

use super::databases::Selection;
use super::denial::Denial;
use super::rule_error::RuleError;
use super::selector::Selector;
use crate::command_table::Declaration;

/// A user.
#[derive(Clone, Debug)]
pub(crate) struct User {
    pub(super) is_on: bool,
    /// `nopass`: any password is accepted.
    pub(super) needs_no_password: bool,
    /// The flag `sanitize-payload` or `skip-sanitize-payload`, if set. It is only displayed, and has no effect.
    sanitizes: Option<bool>,
    /// The SHA-256 hashes of the passwords, in hexadecimal.
    pub(super) passwords: Vec<String>,
    /// The user's selectors; the first is the root selector.
    pub(super) selectors: Vec<Selector>,
}

impl User {
    /// A disabled user without any permissions.
    pub(super) fn new(version: Version) -> User {
        User {
            is_on: false,
            needs_no_password: false,
            sanitizes: version.has(Change::AclKeepsRules).then_some(true),
            passwords: Vec::new(),
            selectors: vec![Selector::new(version)],
        }
    }

    /// The user `default`, with this password if it is not empty.
    pub(super) fn default_user(password: &str, version: Version) -> User {
        let mut user = User { is_on: true, ..User::new(version) };
        for rule in ["+@all", "~*", "&*"] {
            user.selectors[0].apply(rule.as_bytes()).expect("a rule that there is");
        }
        user.set_only_password(password);
        user
    }

    /// Replaces all passwords by this one; an empty password means `nopass`.
    pub(super) fn set_only_password(&mut self, password: &str) {
        self.passwords = Vec::from_iter((!password.is_empty()).then(|| sha256(password.as_bytes())));
        self.needs_no_password = password.is_empty();
    }

    /// Whether the user can log in with this password.
    pub(super) fn accepts_password(&self, password: &[u8]) -> bool {
        self.is_on && (self.needs_no_password || self.passwords.contains(&sha256(password)))
    }

    /// Whether the user may do everything.
    pub(super) fn may_do_all(&self) -> bool {
        self.selectors[0].allows_all()
    }

    /// Applies one rule of ACL SETUSER.
    pub(super) fn apply(
        &mut self,
        rule: &[u8],
        opens_channels: bool,
        version: Version,
    ) -> Result<(), RuleError> {
        let is = |word: &str| rule.eq_ignore_ascii_case(word.as_bytes());
        match rule {
            _ if is("on") => self.is_on = true,
            _ if is("off") => self.is_on = false,
            _ if is("nopass") => (self.needs_no_password, self.passwords) = (true, Vec::new()),
            _ if is("resetpass") => (self.needs_no_password, self.passwords) = (false, Vec::new()),
            _ if is("sanitize-payload") => self.sanitizes = Some(true),
            _ if is("skip-sanitize-payload") => self.sanitizes = Some(false),
            _ if is("clearselectors") => self.selectors.truncate(1),
            _ if is("reset") => {
                *self = User { sanitizes: Some(true), ..User::new(version) };
                if opens_channels {
                    self.selectors[0].apply(b"allchannels")?;
                }
            }
            [b'>', password @ ..] => self.add_password(sha256(password)),
            [b'#', hash @ ..] => self.add_password(parse_password_hash(hash)?),
            [b'<', password @ ..] => self.remove_password(&sha256(password))?,
            [b'!', hash @ ..] => self.remove_password(&parse_password_hash(hash)?)?,
            [b'(', rules @ .., b')'] => {
                let mut selector = Selector::new(version);
                if opens_channels {
                    selector.apply(b"allchannels")?;
                }
                let mut rules = rules.split(|byte| *byte == b' ').filter(|rule| !rule.is_empty());
                rules.try_for_each(|rule| selector.apply(rule))?;
                self.selectors.push(selector);
            }
            _ => self.selectors[0].apply(rule)?,
        }
        Ok(())
    }

    fn add_password(&mut self, hash: String) {
        self.needs_no_password = false;
        if !self.passwords.contains(&hash) {
            self.passwords.push(hash);
        }
    }

    fn remove_password(&mut self, hash: &str) -> Result<(), RuleError> {
        let place = self.passwords.iter().position(|known| known == hash).ok_or(RuleError::NoSuchPassword)?;
        self.passwords.remove(place);
        Ok(())
    }

    /// Checks a command against all selectors. If none allows it, returns the denial of the selector that came closest.
    pub(super) fn denial(
        &self,
        selection: Selection,
        declaration: &Declaration,
        command: &Command,
    ) -> Option<Denial> {
        let mut closest: Option<Denial> = None;
        for selector in &self.selectors {
            let denial = selector.denial(selection, declaration, command)?;
            let is_closer = |known: &Denial| (denial.reason, denial.place) > (known.reason, known.place);
            if closest.as_ref().is_none_or(is_closer) {
                closest = Some(denial);
            }
        }
        closest
    }

    /// Whether one selector allows both the command and reading every key.
    pub(super) fn may_read_all_keys(
        &self,
        selection: Selection,
        declaration: &Declaration,
        command: &Command,
    ) -> bool {
        self.selectors
            .iter()
            .any(|it| it.reads_all_keys() && it.denial(selection, declaration, command).is_none())
    }

    /// Whether the user may subscribe to a channel or a channel pattern.
    pub(super) fn may_subscribe(&self, channel: &[u8], is_pattern: bool) -> bool {
        self.selectors.iter().any(|selector| selector.allows_channel(channel, is_pattern))
    }

    /// The user's flags, as ACL GETUSER lists them.
    pub(super) fn flags(&self) -> Vec<&'static str> {
        let sanitizes = match self.sanitizes {
            None => None,
            Some(true) => Some("sanitize-payload"),
            Some(false) => Some("skip-sanitize-payload"),
        };
        let no_password = self.needs_no_password.then_some("nopass");
        let state = if self.is_on { "on" } else { "off" };
        [Some(state), no_password, sanitizes].into_iter().flatten().collect()
    }

    /// The user as a list of ACL rules.
    pub(super) fn rules(&self) -> String {
        let mut words: Vec<String> = self.flags().into_iter().map(str::to_owned).collect();
        words.extend(self.passwords.iter().map(|hash| format!("#{hash}")));
        words.push(self.selectors[0].rules());
        words.extend(self.selectors[1..].iter().map(|selector| format!("({})", selector.rules())));
        words.join(" ")
    }
}

fn parse_password_hash(hash: &[u8]) -> Result<String, RuleError> {
    let is_hash = hash.len() == 64 && hash.iter().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'));
    is_hash.then(|| String::from_utf8_lossy(hash).into_owned()).ok_or(RuleError::NotAHash)
}

/// The SHA-256 of a password, in 64 hexadecimal digits.
fn sha256(password: &[u8]) -> String {
    hex::encode(Sha256::digest(password))
}
