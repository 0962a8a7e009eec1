//! Node IDs as they appear in logs that people share: whole, cut short or blacked out.

use std::fmt;

/// Fewer hex digits do not tell nodes apart.
const FEWEST_DIGITS: usize = 6;

/// A node ID, or the beginning of one. Missing digits are zero bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LoggedId([u8; 40]);

impl LoggedId {
    /// Stands for any ID that cannot be read.
    pub const UNKNOWN: LoggedId = LoggedId([0; 40]);

    /// The ID at the beginning of a text.
    pub fn leading(text: &str) -> LoggedId {
        let text = text.strip_prefix("node ").unwrap_or(text).as_bytes();
        let count = text.iter().take(40).take_while(|byte| byte.is_ascii_hexdigit()).count();
        let mut id = LoggedId::UNKNOWN;
        if count >= FEWEST_DIGITS {
            id.0[..count].copy_from_slice(&text[..count]);
        }
        id
    }

    /// Whether it has all 40 digits.
    pub fn is_whole(self) -> bool {
        self.0[39] != 0
    }

    /// Whether another ID begins with the digits of this one.
    pub fn is_start_of(self, other: LoggedId) -> bool {
        self != LoggedId::UNKNOWN && other.digits().starts_with(self.digits())
    }

    /// The first eight digits.
    pub fn short(self) -> String {
        self.to_string().chars().take(8).collect()
    }

    fn digits(&self) -> &[u8] {
        &self.0[..self.0.iter().position(|byte| *byte == 0).unwrap_or(40)]
    }
}

impl fmt::Display for LoggedId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&String::from_utf8_lossy(self.digits()))
    }
}
