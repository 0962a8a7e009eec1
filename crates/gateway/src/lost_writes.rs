//! The writes that real clients saw acknowledged, and that are gone.

use std::collections::BTreeMap;

use rcsim::internal::Internals;
use rcsim_observe::LossCause;
use rcsim_protocol::phrases::with_commas;
use rcsim_report::{StoryLine, Symbol};
use rcsim_scenario::Span;
use serde_json::{Value, json};

use crate::Gateway;
use crate::client_log::client_line;

/// The number of writes that a line of the story names.
const EXAMPLES: usize = 3;

/// A write that a real client saw acknowledged, and that the node which serves its key does not have.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LostWrite {
    /// The key.
    pub key: Vec<u8>,
    /// The number of its database.
    pub database: u32,
    /// The command, such as `SET`. For a script it is the command that the script has called.
    pub command: String,
    /// The node that acknowledged it.
    pub node: String,
    /// The virtual time at which that node executed it.
    pub at: Span,
    /// The node that served the key when the write was found missing.
    pub owner: String,
    /// The virtual time at which it was found missing.
    pub noticed: Span,
    /// The cause of the loss, as a word of `docs/reference/scenarios/clients.md` such as `isolated-master`.
    pub cause: String,
    /// The same as a sentence.
    pub why: String,
    /// Settings and commands that may be worth trying against this cause. rcsim has not tried them.
    pub remedies: Vec<String>,
}

impl Gateway {
    /// The writes that real clients saw acknowledged since the last reset, and that are gone now, in the order of their
    /// execution. Writes to a slot that no node serves at the moment are not judged.
    ///
    /// # Errors
    /// The answer would be incomplete: real servers are members of the cluster, or there were too many writes.
    pub fn lost_writes(&mut self) -> Result<Vec<LostWrite>, String> {
        match self.known_lost_writes() {
            (lost, None) => Ok(lost),
            (_, Some(obstacle)) => Err(obstacle),
        }
    }

    /// The number of the [lost writes](Gateway::lost_writes) that are known.
    pub fn lost_write_count(&mut self) -> u64 {
        self.known_lost_writes().0.len() as u64
    }

    /// The lost writes that are known, and why there may be more.
    fn known_lost_writes(&mut self) -> (Vec<LostWrite>, Option<String>) {
        let (missing, forgotten_until_ns) = self.simulation.judged_run().missing_real_writes();
        let names = self.simulation.names();
        let acknowledged =
            missing.into_iter().filter(|it| it.earlier_replies < self.client_log.reply_count(it.connection));
        let lost = acknowledged.map(|write| LostWrite {
            key: write.key.to_vec(),
            database: write.database,
            command: write.command.replace('|', " ").to_ascii_uppercase(),
            node: names.place(write.executed_by),
            at: Span::from_nanos(write.executed_ns),
            owner: names.place(write.owner),
            noticed: Span::from_nanos(write.noticed_ns),
            cause: write.cause.word().to_owned(),
            why: write.cause.sentence().to_owned(),
            remedies: write.remedies.into_iter().map(str::to_owned).collect(),
        });
        let obstacle = match forgotten_until_ns.map(Span::from_nanos) {
            _ if !self.simulation.world().real_servers().is_empty() => Some(
                "rcsim cannot tell which writes are lost, because it cannot see the keys of real servers"
                    .to_owned(),
            ),
            _ if self.runs_binaries() => Some(
                "rcsim cannot tell which writes are lost, because it does not track them in server binaries"
                    .to_owned(),
            ),
            Some(until) => Some(format!(
                "rcsim tracks only a million writes at a time, so it cannot tell whether more writes \
                 from before {} are lost; `RCSIM story` lists the known losses",
                Span::from_millis(until.as_millis())
            )),
            None => None,
        };
        (lost.collect(), obstacle)
    }

    /// One line of the story for each group of lost writes with the same node, cause and moment of their loss.
    pub(crate) fn lost_write_lines(&mut self) -> Vec<StoryLine> {
        let (lost, _) = self.known_lost_writes();
        let mut groups: BTreeMap<(Span, &str, &str), Vec<&LostWrite>> = BTreeMap::new();
        for write in &lost {
            groups.entry((write.noticed, &write.node, &write.cause)).or_default().push(write);
        }
        groups.into_values().map(|group| group_line(&group)).collect()
    }
}

fn group_line(group: &[&LostWrite]) -> StoryLine {
    let LostWrite { node, noticed, cause, why, .. } = group[0];
    let examples =
        group.iter().take(EXAMPLES).map(|it| format!("{} {}", it.command, String::from_utf8_lossy(&it.key)));
    let examples: Vec<String> = examples.chain((group.len() > EXAMPLES).then(|| "…".to_owned())).collect();
    let count = if group.len() == 1 {
        "1 write".to_owned()
    } else {
        format!("{} writes", with_commas(group.len() as u64))
    };
    let what = format!("lose {count} that {node} has acknowledged: {}", examples.join(", "));
    client_line(noticed.as_nanos(), Symbol::Down, what, format!("{why} ({cause})"))
}

impl LostWrite {
    /// The element of the reply to `RCSIM lost-writes`. `key` is for reading; `key_hex` has all its bytes.
    pub(crate) fn to_json(&self) -> Value {
        json!({
            "key": String::from_utf8_lossy(&self.key),
            "key_hex": hex::encode(&self.key),
            "database": self.database,
            "command": self.command,
            "node": self.node,
            "at_ms": self.at.as_millis(),
            "owner": self.owner,
            "noticed_ms": self.noticed.as_millis(),
            "cause": self.cause,
            "why": self.why,
            "remedies": self.remedies,
        })
    }

    /// The counterpart of [`LostWrite::to_json`].
    pub(crate) fn from_json(json: &Value) -> Option<LostWrite> {
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let hex = json["key_hex"].as_str()?;
        let byte = |index: usize| u8::from_str_radix(hex.get(2 * index..2 * index + 2)?, 16).ok();
        let cause = LossCause::from_word(json["cause"].as_str()?)?;
        Some(LostWrite {
            key: (0..hex.len() / 2).map(byte).collect::<Option<_>>()?,
            database: json["database"].as_u64()?.try_into().ok()?,
            command: text(&json["command"])?,
            node: text(&json["node"])?,
            at: Span::from_millis(json["at_ms"].as_u64()?),
            owner: text(&json["owner"])?,
            noticed: Span::from_millis(json["noticed_ms"].as_u64()?),
            cause: cause.word().to_owned(),
            why: cause.sentence().to_owned(),
            remedies: json["remedies"].as_array()?.iter().filter_map(text).collect(),
        })
    }
}
