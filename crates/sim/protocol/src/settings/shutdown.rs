//! How a process is shut down: the options of SHUTDOWN, which `shutdown-on-sigterm` gives for a signal (rules RB-7,
//! DV-50).

use super::Reason;
use super::directive::Directive;
use super::value::SettingValue;

/// The options of a shutdown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShutdownOptions {
    /// Save a snapshot even without save points.
    pub save: bool,
    /// Save none even with save points.
    pub no_save: bool,
    /// Do not wait for replicas.
    pub now: bool,
    /// End even if the data cannot be saved.
    pub force: bool,
    /// Refuse to end a master that has slots, unless `force` is set; only Valkey 9 does (DV-50).
    pub safe: bool,
    /// Hand over to a replica; only Valkey 9 does (DV-50).
    pub failover: bool,
}

impl ShutdownOptions {
    /// The option with this name, in any case.
    pub fn option(&mut self, name: &str) -> Option<&mut bool> {
        let ShutdownOptions { save, no_save, now, force, safe, failover } = self;
        let options = [
            ("save", save),
            ("nosave", no_save),
            ("now", now),
            ("force", force),
            ("safe", safe),
            ("failover", failover),
        ];
        options.into_iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, option)| option)
    }

    /// Whether the options contradict each other.
    pub const fn are_contrary(self) -> bool {
        self.save && self.no_save
    }
}

impl SettingValue for ShutdownOptions {
    const CHOICES: &'static [&'static str] =
        &["default", "save", "nosave", "now", "force", "safe", "failover"];

    fn parse(directive: &Directive, text: &str) -> Result<ShutdownOptions, Reason> {
        let mut options = ShutdownOptions::default();
        for word in text.split(' ').filter(|word| !word.eq_ignore_ascii_case("default")) {
            let is_known = directive.choices.iter().any(|known| known.eq_ignore_ascii_case(word));
            match options.option(word) {
                Some(option) if is_known => *option = true,
                _ => return Err(Reason::NotAChoice(directive.choices)),
            }
        }
        if options.are_contrary() { Err(Reason::ContraryOptions) } else { Ok(options) }
    }

    fn print(&self) -> String {
        let mut all = *self;
        let is_set = |word: &&&str| all.option(word).is_some_and(|option| *option);
        let words: Vec<&str> = Self::CHOICES.iter().filter(is_set).copied().collect();
        if words.is_empty() { "default".to_owned() } else { words.join(" ") }
    }
}
