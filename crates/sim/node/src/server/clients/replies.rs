//! CLIENT REPLY modes, and array replies that are still being filled.
//!
//! EXEC sends the array length before its first command runs. All later output on the connection fills that array, even
//! a pub/sub message. Surplus replies follow after the array, and if a command gives no reply, the array absorbs
//! replies to later commands. Redis 7.0.15 does the same. Rules: RD-13, CM-29.

use rcsim_protocol::Reply;

/// A client's CLIENT REPLY mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplyMode {
    On,
    /// No replies are sent until CLIENT REPLY ON.
    Off,
    /// The reply to the next command is skipped.
    SkipNext,
    /// The reply to the running command is skipped.
    Skip,
}

/// An array reply whose length is fixed, but whose elements are not all there yet.
#[derive(Clone, Debug)]
struct Unfinished {
    length: usize,
    parts: Vec<Reply>,
}

/// The reply mode and the incomplete array replies of one connection.
#[derive(Clone, Debug)]
pub(crate) struct Replies {
    pub(crate) mode: ReplyMode,
    /// The incomplete array replies, outermost first.
    unfinished: Vec<Unfinished>,
}

impl Replies {
    pub(super) fn new() -> Replies {
        Replies { mode: ReplyMode::On, unfinished: Vec::new() }
    }

    /// Whether CLIENT REPLY lets the reply to the running command through.
    pub(crate) fn are_replies_enabled(&self) -> bool {
        matches!(self.mode, ReplyMode::On | ReplyMode::SkipNext)
    }

    /// Advances CLIENT REPLY SKIP after a command has been answered.
    pub(crate) fn end_command(&mut self) {
        self.mode = match self.mode {
            ReplyMode::SkipNext => ReplyMode::Skip,
            ReplyMode::Skip => ReplyMode::On,
            other => other,
        };
    }

    /// Starts an array of the next `length` replies. Returns a reply to send only if an empty array completes one.
    pub(crate) fn begin_array(&mut self, length: usize) -> Option<Reply> {
        if !self.are_replies_enabled() {
            return None;
        }
        if length == 0 {
            return self.add(Reply::Array(Vec::new()));
        }
        self.unfinished.push(Unfinished { length, parts: Vec::with_capacity(length) });
        None
    }

    /// Adds a reply, or a push message, which CLIENT REPLY never suppresses. Returns the reply that is now ready to
    /// send, if any.
    pub(crate) fn add(&mut self, reply: Reply) -> Option<Reply> {
        if !self.are_replies_enabled() && !matches!(reply, Reply::Push(_)) {
            return None;
        }
        let mut reply = reply;
        while let Some(array) = self.unfinished.last_mut() {
            array.parts.push(reply);
            if array.parts.len() < array.length {
                return None;
            }
            reply = Reply::Array(std::mem::take(&mut array.parts));
            self.unfinished.pop();
        }
        Some(reply)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_said_within_an_array_belongs_to_it_and_what_is_too_much_stands_behind() {
        let mut replies = Replies::new();
        assert_eq!(replies.begin_array(2), None);
        assert_eq!(replies.add(Reply::Push(vec![Reply::Integer(1)])), None);
        let both = Reply::Array(vec![Reply::Push(vec![Reply::Integer(1)]), Reply::Integer(2)]);
        assert_eq!(replies.add(Reply::Integer(2)), Some(both));
        assert_eq!(replies.add(Reply::Integer(3)), Some(Reply::Integer(3)));
    }

    #[test]
    fn an_array_inside_another_is_one_of_its_parts() {
        let mut replies = Replies::new();
        replies.begin_array(2);
        replies.begin_array(1);
        assert_eq!(replies.add(Reply::ok()), None);
        let inner = Reply::Array(vec![Reply::ok()]);
        assert_eq!(replies.begin_array(0), Some(Reply::Array(vec![inner, Reply::Array(vec![])])));
    }

    #[test]
    fn nothing_but_messages_comes_to_who_wants_no_replies() {
        let mut replies = Replies::new();
        replies.mode = ReplyMode::Off;
        assert_eq!(replies.begin_array(1), None);
        assert_eq!(replies.add(Reply::ok()), None);
        assert_eq!(replies.add(Reply::Push(vec![])), Some(Reply::Push(vec![])));
    }
}
