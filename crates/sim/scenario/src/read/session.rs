//! Checks the entries that write to a session.

use super::Reading;
use crate::code;
use crate::model::Session;
use crate::source::TreeNode;

impl Reading<'_> {
    pub(super) fn refuse_reply_of_session(&mut self, value: &TreeNode) {
        let message = "\"reply\" cannot be used with a session, whose replies are not kept".to_owned();
        let error = self.diagnostics.error(code::KEYS_EXCLUDE, value.place, message).at(&value.pointer);
        error.help("send the command without \"session:\", or use \"sh\" with \"prints\"");
    }

    pub(crate) fn check_session(&mut self, session: &Session, value: &TreeNode) {
        crate::settings::check_config_set(&session.lines.join(" "), value, self.diagnostics);
        for (line, command) in session.lines.iter().zip(session.commands()) {
            match command {
                Ok(command) if !command.words().is_empty() => {
                    command.nodes().for_each(|name| self.check_node(value, name, false));
                }
                _ => {
                    let message = format!("the command {line:?} is empty, or a quote is not closed");
                    self.diagnostics.error(code::BAD_VALUE, value.place, message).at(&value.pointer);
                }
            }
        }
    }
}
