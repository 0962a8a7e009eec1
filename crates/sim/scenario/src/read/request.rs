//! Checks the entries that wait for a request, or need one.

use super::Reading;
use crate::code;
use crate::model::{ActionKind, RequestMoment};
use crate::source::TreeNode;

impl Reading<'_> {
    /// `kind` is `None` for a rollout.
    pub(super) fn check_request(&mut self, entry: &TreeNode, kind: Option<ActionKind>) {
        let key = |name| entry.get("when").and_then(|trigger| trigger.get(name));
        let word = kind.map_or("", ActionKind::word);
        if kind == Some(ActionKind::LagReplicas) {
            entry.get("by").into_iter().for_each(|delay| self.check_delays(delay));
        }
        let Some(command) = key("command") else {
            self.refuse_key(
                if kind.is_some_and(ActionKind::needs_request) { entry.get(word) } else { None },
                format!("\"{word}\" needs a request"),
                "let the entry wait for one, as in \"when\": { \"command\": \"SET\" }",
            );
            let message = "\"nth\" needs \"event\" or \"command\"".to_owned();
            return self.refuse_key(
                if key("event").is_none() { key("nth") } else { None },
                message,
                "say what to count",
            );
        };
        let is_empty = command.text().is_some_and(|name| name.trim().is_empty());
        self.refuse_key(
            is_empty.then_some(command),
            "the command is empty".to_owned(),
            "name one, or write \"*\" for any write",
        );
        for other in ["event", "states", "node", "within"] {
            self.refuse_key(
                key(other),
                format!("\"{other}\" cannot be combined with \"command\""),
                "select requests with \"key\", \"key-prefix\", \"key-pattern\", \"host\", \"nth\" and \"since\"",
            );
        }
        if matches!(kind, Some(ActionKind::LoseReply | ActionKind::LoseWrite)) {
            let moment = key("moment").filter(|it| it.text() != Some(RequestMoment::BeforeReply.word()));
            let message = format!("\"{word}\" acts just before the reply");
            self.refuse_key(moment.or(entry.get("after")), message, "remove this key");
        }
        if kind == Some(ActionKind::MoveSlot) && entry.get("half").and_then(TreeNode::flag) != Some(true) {
            let message = "only a half move has a length".to_owned();
            self.refuse_key(entry.get("for"), message, "add \"half\": true, or remove \"for\"");
        }
    }

    fn refuse_key(&mut self, value: Option<&TreeNode>, message: String, help: &str) {
        if let Some(value) = value {
            self.diagnostics.error(code::KEYS_EXCLUDE, value.place, message).at(&value.pointer).help(help);
        }
    }
}
