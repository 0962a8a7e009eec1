//! The requests that Lua code sends to its node, and the record of the answers for a replay.
//!
//! The code sees nothing of the node but the answers to its requests. With the same answers it takes the same steps, so a
//! script can be replayed up to the point that it had reached, and no command runs twice. Rules: CM-32.

use rcsim_protocol::{Command, Reply};

use crate::data::execution::Reach;
use crate::data::room::reply_footprint;

/// A script whose stack is kept drops its recorded replies above this many bytes.
const MAX_RECORD: u64 = 64 << 20;
/// A script that has to be replayed ends when its replies take more bytes than this.
const MAX_NEEDED_RECORD: u64 = 1 << 30;
/// The spare capacity of the record for each reply, in bytes.
const REPLY_OVERHEAD: u64 = 32;

/// A request from Lua code to the node.
#[derive(Clone, Debug)]
pub(crate) enum Request {
    /// `redis.call`, with the RESP version of the reply and the targets of its propagation.
    Run { command: Command, protocol: i64, reach: Reach },
    /// `redis.acl_check_cmd`: a boolean, or an error for an unknown command.
    Check(Command),
    /// `os.clock`: the µs since the start of the script.
    Clock,
    /// The interpreter has run this many more batches of Lua instructions, or done as much work in a library function.
    Portions(u64),
}

/// The node's answer to a request.
#[derive(Clone, Debug)]
pub(crate) enum Answer {
    Reply(Reply),
    /// The script has to wait, for time to pass or for MIGRATE. The same request is answered afterwards.
    Wait,
    /// The script ends with this error, which it cannot catch.
    Fail(String),
}

/// The answers that a script has received, kept so that the script can be replayed.
#[derive(Clone, Debug, Default)]
pub(super) struct AnswerRecord {
    replies: Vec<Reply>,
    bytes: u64,
    /// The replies were dropped, because they exceeded [`MAX_RECORD`].
    is_dropped: bool,
    portions: u64,
    /// The replies and instruction batches consumed since the script last started; fewer than recorded during a replay.
    replies_given: usize,
    portions_taken: u64,
}

impl AnswerRecord {
    /// Goes back to the start of the script; `false` if the record was too large to keep.
    pub(super) fn rewind(&mut self) -> bool {
        (self.replies_given, self.portions_taken) = (0, 0);
        !self.is_dropped
    }

    /// Makes the next replay ask the node again shortly before the point that the script had reached.
    pub(super) fn forget_last_answer(&mut self) {
        match self.portions {
            0 => _ = self.replies.pop(),
            _ => self.portions -= 1,
        }
    }

    /// Drops a large record. Only for a script whose stack is kept, because it needs no replay to continue.
    pub(super) fn drop_if_large(&mut self) {
        if self.bytes > MAX_RECORD {
            (self.replies, self.is_dropped) = (Vec::new(), true);
        }
    }

    pub(super) fn is_full(&self) -> bool {
        !self.is_dropped && self.bytes > MAX_NEEDED_RECORD
    }

    /// The recorded reply; `None` for a new request.
    pub(super) fn replay(&mut self, request: &Request) -> Option<Reply> {
        if matches!(request, Request::Portions(_)) {
            let is_known = self.portions_taken < self.portions;
            self.portions_taken += u64::from(is_known);
            return is_known.then_some(Reply::Null);
        }
        let reply = self.replies.get(self.replies_given)?;
        self.replies_given += 1;
        Some(reply.clone())
    }

    pub(super) fn add_instruction_batch(&mut self) {
        self.portions += 1;
        self.portions_taken += 1;
    }

    /// Records the reply to a new request.
    pub(super) fn add_reply(&mut self, reply: &Reply) {
        self.replies_given += 1;
        self.bytes = self.bytes.saturating_add(reply_footprint(reply) + REPLY_OVERHEAD);
        if !self.is_dropped {
            self.replies.push(reply.clone());
        }
    }
}
