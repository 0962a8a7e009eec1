//! The commands of the node's table that the comparison never sends, each with its reason. A test holds the list.

/// Never sent, by their names in the table.
pub(super) const NOT_SENT: &[(&str, &str)] = &[
    ("cluster|bumpepoch", "the server would keep the epoch for later sequences; `lockstep` compares it"),
    ("cluster|flushslots", "the server would lose its slots for later sequences; `lockstep` compares it"),
    ("monitor", "its lines have the times and ports of the process, and show the comparison's own commands"),
    ("sync", "it turns the connection into a replica's; `stream` compares what follows PSYNC"),
];

/// The same for the commands that only later versions have.
pub(super) const LATER_NOT_SENT: &[(&str, &str)] = &[
    ("cluster|migrateslots", "it needs a second master"),
    ("cluster|migration", "it needs a second master"),
    ("cluster|syncslots", "only a master that moves slots sends it"),
    ("hotkeys|help", "its text has rcsim's own wording"),
];

/// The same for a server without cluster mode.
pub(super) const STANDALONE_NOT_SENT: &[(&str, &str)] =
    &[("failover", "a standalone server has no replica in rcsim"), ("swapdb", "it is not simulated")];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rcsim_engine::Streams;
    use rcsim_protocol::Version;

    use super::NOT_SENT;
    use crate::differential::commands::Sequence;
    use crate::differential::{COMMANDS, SEEDS};

    /// The commands of the table that no sequence of a default run has.
    fn never_sent(version: Version) -> BTreeSet<&'static str> {
        let mut names: BTreeSet<&str> = rcsim_node::command_names(version).collect();
        for seed in 1..=SEEDS {
            let mut sequence = Sequence::new(&Streams::new(seed), version, None);
            for _ in 0..COMMANDS {
                let (_, command) = sequence.next();
                let word =
                    |index| String::from_utf8_lossy(command.word(index).unwrap_or_default()).to_lowercase();
                names.remove(word(0).as_str());
                names.remove(format!("{}|{}", word(0), word(1)).as_str());
            }
        }
        names
    }

    #[test]
    fn every_command_is_sent_or_has_a_reason() {
        assert_eq!(never_sent(Version::Redis70), NOT_SENT.iter().map(|(name, _)| *name).collect());
    }

    #[test]
    fn so_is_every_command_of_later_versions() {
        for (version, ..) in Version::ALL {
            let excused = NOT_SENT.iter().chain(super::LATER_NOT_SENT).map(|(name, _)| *name).collect();
            let missing: Vec<&str> = never_sent(*version).difference(&excused).copied().collect();
            assert!(missing.is_empty(), "{version}: {missing:?}");
        }
    }
}
