//! The users of redis.conf: one `user` line for each.

use super::Reason;
use super::directive::Directive;
use super::value::SettingValue;

/// A line for each user, with its name and its rules: `alice on >secret ~orders:* +@read`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserLines(pub Vec<String>);

impl SettingValue for UserLines {
    fn parse(_: &Directive, text: &str) -> Result<UserLines, Reason> {
        let words = |line: &str| line.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
        Ok(UserLines(text.lines().map(words).filter(|line| !line.is_empty()).collect()))
    }

    fn print(&self) -> String {
        self.0.join("\n")
    }
}
