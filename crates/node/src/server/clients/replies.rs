//! What of its replies a client wants, and the arrays that are under way to it.
//!
//! EXEC says how many replies are to come before the first of its commands runs. What is said on the connection from
//! then on belongs to the array, a message of PUBLISH too; what is too much stands behind it, and if a command gives no
//! reply the array takes in the replies to later commands. So it is in 7.0.15, so it is here. Rules: RD-13, CM-29.

use rcsim_protocol::Reply;

/// Whether a client wants replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplyMode {
    On,
    /// None until it says otherwise.
    Off,
    /// None to the next command.
    SkipNext,
    /// None to the running command.
    Skip,
}

/// An array whose length was said, and that lacks some of its parts.
#[derive(Clone, Debug)]
struct Unfinished {
    length: usize,
    parts: Vec<Reply>,
}

/// The replies of one connection.
#[derive(Clone, Debug)]
pub(crate) struct Replies {
    pub(crate) mode: ReplyMode,
    /// The outermost first.
    unfinished: Vec<Unfinished>,
}

impl Replies {
    pub(super) fn new() -> Replies {
        Replies { mode: ReplyMode::On, unfinished: Vec::new() }
    }

    fn wants_any(&self) -> bool {
        matches!(self.mode, ReplyMode::On | ReplyMode::SkipNext)
    }

    /// A command was answered: what CLIENT REPLY SKIP said of it is over.
    pub(crate) fn end_command(&mut self) {
        self.mode = match self.mode {
            ReplyMode::SkipNext => ReplyMode::Skip,
            ReplyMode::Skip => ReplyMode::On,
            other => other,
        };
    }

    /// The next `length` replies are parts of an array. Returns the array if it is complete, which an empty one is.
    pub(crate) fn begin_array(&mut self, length: usize) -> Option<Reply> {
        if !self.wants_any() {
            return None;
        }
        if length == 0 {
            return self.add(Reply::Array(Vec::new()));
        }
        self.unfinished.push(Unfinished { length, parts: Vec::with_capacity(length) });
        None
    }

    /// A reply, or a message, which CLIENT REPLY does not suppress. Returns what is complete by that.
    pub(crate) fn add(&mut self, reply: Reply) -> Option<Reply> {
        if !self.wants_any() && !matches!(reply, Reply::Push(_)) {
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
