//! The limits for the output buffers of clients (rule RP-22): `client-output-buffer-limit`.

use super::Reason;
use super::directive::Directive;
use super::value::{SettingValue, memory};

/// The limits of one class of clients; 0 is none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OutputLimit {
    /// The client is closed immediately above this number of bytes.
    pub hard: u64,
    /// The client is closed if it stays above this number of bytes for a while.
    pub soft: u64,
    /// How long the client may stay above the soft limit, in seconds.
    pub soft_seconds: i64,
}

/// The limits of all classes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OutputLimits {
    /// The limit for plain clients.
    pub normal: OutputLimit,
    /// The limit for replicas.
    pub replica: OutputLimit,
    /// The limit for subscribers.
    pub pubsub: OutputLimit,
}

impl SettingValue for OutputLimits {
    /// Classes that are not named keep their defaults.
    fn parse(directive: &Directive, text: &str) -> Result<OutputLimits, Reason> {
        let mut limits = OutputLimits::default();
        if text != directive.default {
            limits = OutputLimits::parse(directive, directive.default)?;
        }
        // CONFIG SET splits at every blank, but an empty text has no words.
        let words: Vec<&str> = if text.is_empty() { Vec::new() } else { text.split(' ').collect() };
        let (groups, []) = words.as_chunks::<4>() else { return Err(Reason::NotOutputLimits) };
        for [class, hard, soft, seconds] in groups {
            let bytes = |text| memory(text).map_err(|_| Reason::NotALimit);
            let soft_seconds =
                seconds.parse().ok().filter(|seconds| *seconds >= 0).ok_or(Reason::NotALimit)?;
            let limit = OutputLimit { hard: bytes(hard)?, soft: bytes(soft)?, soft_seconds };
            match class.to_ascii_lowercase().as_str() {
                "normal" => limits.normal = limit,
                "slave" | "replica" => limits.replica = limit,
                "pubsub" => limits.pubsub = limit,
                _ => return Err(Reason::NotAClass),
            }
        }
        Ok(limits)
    }

    fn print(&self) -> String {
        let class =
            |name, limit: OutputLimit| format!("{name} {} {} {}", limit.hard, limit.soft, limit.soft_seconds);
        let classes = [("normal", self.normal), ("slave", self.replica), ("pubsub", self.pubsub)];
        classes.map(|(name, limit)| class(name, limit)).join(" ")
    }
}
