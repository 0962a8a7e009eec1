//! Keys that narrow a fault down to one chosen message, connection or process.

use crate::json::Json;
use crate::source::TreeNode;

/// The part of its target that a fault hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aim {
    /// A `crash` kills the forked child of the process, and not the process.
    Child,
    /// A `crash` kills the container with the process, so that its restart policy does not apply.
    Container,
    /// A `network` fault with a `count` lets some traffic pass first, or resets connections.
    Messages(MessageAim),
}

/// The messages that a `network` fault hits. Such a fault ends with the last of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MessageAim {
    /// The number of selected messages that pass first.
    pub skip: u64,
    /// The number of their bytes that pass after those.
    pub skip_bytes: u64,
    /// Whether a message is replaced by a reset of its connection.
    pub resets: bool,
}

impl MessageAim {
    /// The words that follow the description of the messages.
    pub(super) fn in_words(self) -> String {
        let passed = match (self.skip, self.skip_bytes) {
            (0, 0) => String::new(),
            (messages, 0) => format!(" after {messages} more"),
            (0, bytes) => format!(" after {bytes} bytes"),
            (messages, bytes) => format!(" after {messages} more and {bytes} bytes"),
        };
        if self.resets { passed + ", by a reset" } else { passed }
    }
}

impl Aim {
    /// Reads the aim of a checked timeline entry.
    pub(crate) fn read(entry: &TreeNode) -> Option<Aim> {
        let is_set = |node: &TreeNode, key| node.get(key).and_then(TreeNode::flag) == Some(true);
        if is_set(entry, "child") {
            return Some(Aim::Child);
        }
        if is_set(entry, "container") {
            return Some(Aim::Container);
        }
        let fault = entry.get("network").filter(|fault| fault.get("count").is_some())?;
        let [skip, skip_bytes] = ["skip", "skip-bytes"].map(|key| fault.get(key)?.number()?.parse().ok());
        let resets = is_set(fault, "reset");
        let aim = MessageAim { skip: skip.unwrap_or(0), skip_bytes: skip_bytes.unwrap_or(0), resets };
        (skip.is_some() || skip_bytes.is_some() || resets).then_some(Aim::Messages(aim))
    }

    /// Adds its keys to those of its entry.
    pub(crate) fn write_into(self, entry: &mut Vec<(String, Json)>) {
        let Aim::Messages(MessageAim { skip, skip_bytes, resets }) = self else {
            let key = if self == Aim::Child { "child" } else { "container" };
            return entry.push((key.to_owned(), Json::raw(true)));
        };
        if let Some((_, Json::Object(fault))) = entry.iter_mut().find(|(key, _)| key == "network") {
            // Without any of the keys, the fault would not end with its last message.
            let has_skip = skip > 0 || (skip_bytes == 0 && !resets);
            fault.extend(has_skip.then(|| ("skip".to_owned(), Json::raw(skip))));
            fault.extend((skip_bytes > 0).then(|| ("skip-bytes".to_owned(), Json::raw(skip_bytes))));
            fault.extend(resets.then(|| ("reset".to_owned(), Json::raw(true))));
        }
    }
}
