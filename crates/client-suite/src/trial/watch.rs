//! A slot move that is aimed between WATCH and MULTI. A situation's own moves get there only by luck.

use serde_json::json;

use super::ClientTrial;
use super::answer::Answer;
use super::data::value_of;
use super::request::{Request, new_key};
use super::session::Stop;
use crate::{Check, Finding, Workload};

impl ClientTrial<'_> {
    /// The client may begin again or report an error, but must not run the transaction without its WATCH.
    pub(super) fn check_watch_across_move(&mut self) -> Result<(), Stop> {
        self.rest()?;
        let id = self.session.adapter.next_number();
        let request = Request::new(Workload::Watches, &[self.target], id, 0);
        let key = new_key(self.target, id);
        let change = json!({ "node": "it", "argv": ["SET", key, value_of(&key)] });
        self.session.log.tell("a watched key changes, and its slot moves before MULTI".to_owned());
        self.session.give(&[
            json!({ "when": { "command": "GET", "key": key }, "command": change }).to_string(),
            json!({ "when": { "command": "GET", "key": key, "moment": "after" }, "move-slot": true })
                .to_string(),
        ])?;
        self.session.begin_call(request.fields.clone());
        self.session.adapter.require_result(self.session.adapter.last_number());
        let Some(result) = self.session.end_call(self.conditions.limit)? else {
            return Err(self.give_up_waiting());
        };
        if let Answer::Wrong(what) = request.judge(result) {
            let text = format!("{} returned {what}", request.title);
            self.session.log.find(Finding::failure(Check::RightReplies, text).without_advice());
        }
        Ok(())
    }
}
