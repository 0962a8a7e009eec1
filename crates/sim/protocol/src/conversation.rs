//! Pairs the commands of one client connection with their replies.
//!
//! Most commands get one reply. The exceptions are all here: CLIENT REPLY, subscriptions with a confirmation for each
//! channel, pushed messages, which are plain arrays in RESP2, MONITOR, and the commands of replicas.

use std::collections::VecDeque;
use std::mem::take;

use crate::{Command, Reply, RespVersion};

/// The commands that always wait for other clients or for replicas.
const BLOCKING: [&str; 10] =
    ["BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP", "WAIT", "WAITAOF"];

/// The commands, apart from subscriptions, that can take a connection out of its first state.
const WITH_STATE: [&str; 9] =
    ["MULTI", "CLIENT", "CLUSTER", "SYNC", "PSYNC", "REPLCONF", "MONITOR", "HELLO", "RESET"];

/// The errors with which a node refuses a correct command, because of its own state or that of the cluster.
const REFUSALS: [&str; 10] = [
    "CLUSTERDOWN",
    "TRYAGAIN",
    "LOADING",
    "MASTERDOWN",
    "READONLY",
    "NOREPLICAS",
    "BUSY",
    "OOM",
    "MISCONF",
    "UNBLOCKED",
];

/// One connection, as either of its ends sees it. Each command carries a note of the caller.
#[derive(Clone, Debug)]
pub struct Conversation<T> {
    version: RespVersion,
    waiting: VecDeque<Asked<T>>,
    reply_mode: ReplyMode,
    /// The commands that were sent since MULTI; `None` outside of a transaction.
    transaction: Option<Vec<Command>>,
    /// The confirmed subscriptions, by [`Channels`].
    subscriptions: [i64; 3],
    is_monitor: bool,
    is_unpaired: bool,
    is_irregular: bool,
    reply_count: u64,
}

/// A command that waits for its reply.
#[derive(Clone, Debug)]
pub struct Asked<T> {
    /// The command.
    pub command: Command,
    /// For EXEC, the commands of its transaction.
    pub queued: Vec<Command>,
    /// What the caller has attached.
    pub note: T,
    confirmations: usize,
    /// Whether neither it nor its reply can change the state.
    is_plain: bool,
}

/// The meaning of a reply.
#[derive(Clone, Debug)]
pub enum Paired<T> {
    /// This is the last or only reply to this command.
    Complete(Asked<T>),
    /// The reply confirms one of several channels.
    Partial,
    /// The server has sent it by itself: a message, an invalidation or a line of MONITOR.
    Pushed,
    /// No command waits for it.
    Surplus,
}

/// Why a node has not executed a correct command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// MOVED, with the slot.
    Moved(u16),
    /// ASK, with the slot.
    Ask(u16),
    /// The state of the node or of the cluster, as with CLUSTERDOWN.
    Refused,
}

/// The mode that CLIENT REPLY has set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReplyMode {
    On,
    Off,
    SkipNext,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Channels {
    Plain,
    Patterns,
    Sharded,
}

impl<T> Default for Conversation<T> {
    fn default() -> Self {
        Conversation {
            version: RespVersion::Resp2,
            waiting: VecDeque::new(),
            reply_mode: ReplyMode::On,
            transaction: None,
            subscriptions: [0; 3],
            is_monitor: false,
            is_unpaired: false,
            is_irregular: false,
            reply_count: 0,
        }
    }
}

impl<T> Conversation<T> {
    /// Notes a command that is sent. Returns whether a reply will complete it.
    pub fn ask(&mut self, command: &Command, note: T) -> bool {
        let is_plain = !command.is_any(&WITH_STATE) && !is_subscription(command);
        let is_answered = is_plain && !self.is_irregular || self.expects_reply(command);
        let mut queued = Vec::new();
        match &mut self.transaction {
            None if !is_plain && command.is(0, "MULTI") => self.transaction = Some(Vec::new()),
            None => {}
            Some(commands) if command.is(0, "EXEC") => (queued, self.transaction) = (take(commands), None),
            Some(_) if command.is(0, "DISCARD") || command.is(0, "RESET") => self.transaction = None,
            Some(_) if command.is(0, "MULTI") || command.is(0, "WATCH") => {}
            Some(commands) => commands.push(command.clone()),
        }
        if is_answered {
            self.waiting.push_back(Asked {
                command: command.clone(),
                queued,
                note,
                confirmations: 0,
                is_plain,
            });
        }
        is_answered
    }

    /// Notes the next reply or pushed message. [`Conversation::version`] is then the one in which it is written.
    pub fn answer(&mut self, reply: &Reply) -> Paired<T> {
        self.reply_count += 1;
        if let Some(meaning) = self.unless_last_reply(reply) {
            return meaning;
        }
        let Some(asked) = self.waiting.pop_front() else {
            // A refused SYNC leaves an ordinary connection.
            self.is_unpaired &= !reply.is_error();
            return Paired::Surplus;
        };
        match reply {
            Reply::Array(replies) if !asked.queued.is_empty() => {
                for (command, reply) in asked.queued.iter().zip(replies) {
                    if is_subscription(command) {
                        self.note_confirmation(reply);
                    }
                    self.note_result(command, reply);
                }
            }
            _ if asked.is_plain => {}
            _ => self.note_result(&asked.command, reply),
        }
        Paired::Complete(asked)
    }

    /// The commands without a reply, oldest first.
    pub fn waiting(&self) -> &VecDeque<Asked<T>> {
        &self.waiting
    }

    /// The commands without a reply, so that the caller can change their notes or give up on them.
    pub fn waiting_mut(&mut self) -> &mut VecDeque<Asked<T>> {
        &mut self.waiting
    }

    /// The commands that were sent since MULTI; `None` outside of a transaction.
    pub fn transaction(&self) -> Option<&[Command]> {
        self.transaction.as_deref()
    }

    /// The version that HELLO has selected.
    pub fn version(&self) -> RespVersion {
        self.version
    }

    /// The number of replies and pushed messages so far.
    pub fn reply_count(&self) -> u64 {
        self.reply_count
    }

    /// Whether the server has confirmed a subscription that has not ended.
    pub fn is_subscribed(&self) -> bool {
        self.subscriptions.iter().any(|count| *count > 0)
    }

    /// Whether later commands cannot be paired: the connection has become a replication link, or a transaction has a
    /// command that garbles the reply to EXEC.
    pub fn is_unpaired(&self) -> bool {
        self.is_unpaired
    }

    /// Whether any command so far may get another number of replies than one. Servers differ in these cases, so a check
    /// of a server trusts no later pair.
    pub fn is_irregular(&self) -> bool {
        self.is_irregular
    }

    fn expects_reply(&mut self, command: &Command) -> bool {
        let sets_mode = command.is(0, "CLIENT") && command.is(1, "REPLY");
        let sets = |mode| sets_mode && command.len() == 3 && command.is(2, mode);
        self.is_unpaired |= command.is(0, "SYNC")
            || command.is(0, "PSYNC")
            || command.is(0, "CLUSTER") && command.is(1, "SYNCSLOTS")
            || self.transaction.is_some() && (sets("OFF") || sets("SKIP"));
        let is_acknowledgement =
            command.is(0, "REPLCONF") && (command.is(1, "ACK") || command.is(1, "GETACK"));
        self.is_irregular |= self.is_unpaired
            || sets_mode
            || command.is(0, "REPLCONF")
            || is_subscription(command)
            || command.is(0, "MONITOR");
        let is_answered;
        (self.reply_mode, is_answered) = match self.reply_mode {
            mode if command.is(0, "RESET") => (ReplyMode::On, mode != ReplyMode::SkipNext),
            _ if sets("ON") => (ReplyMode::On, true),
            mode if mode == ReplyMode::Off || sets("OFF") => (ReplyMode::Off, false),
            _ if sets("SKIP") => (ReplyMode::SkipNext, false),
            mode => (ReplyMode::On, mode == ReplyMode::On),
        };
        is_answered && !is_acknowledgement && !self.is_unpaired
    }

    /// `None` if the reply completes the oldest command.
    fn unless_last_reply(&mut self, reply: &Reply) -> Option<Paired<T>> {
        let pushes_arrays = || {
            self.version == RespVersion::Resp2
                && (self.is_subscribed()
                    || self.waiting.front().is_none_or(|it| is_subscription(&it.command)))
        };
        let items = match reply {
            Reply::Push(items) => items,
            Reply::Array(items) if self.is_irregular && pushes_arrays() => items,
            Reply::Simple(line) if self.is_monitor && line.starts_with(|it: char| it.is_ascii_digit()) => {
                return Some(Paired::Pushed);
            }
            _ => return None,
        };
        let kind = if let Some(Reply::Bulk(kind)) = items.first() { kind.as_slice() } else { &[] };
        let Some(remaining) = self.note_confirmation(reply) else {
            return (kind != b"pong").then_some(Paired::Pushed);
        };
        let Some(asked) = self.waiting.front_mut().filter(|it| it.command.name().eq_ignore_ascii_case(kind))
        else {
            return Some(Paired::Pushed);
        };
        asked.confirmations += 1;
        let is_last = match asked.command.len() - 1 {
            0 => remaining <= 0,
            channels => asked.confirmations == channels,
        };
        (!is_last).then_some(Paired::Partial)
    }

    /// If the reply confirms the start or the end of a subscription, returns how many of that kind there are now.
    fn note_confirmation(&mut self, reply: &Reply) -> Option<i64> {
        let (Reply::Push(items) | Reply::Array(items)) = reply else { return None };
        let [Reply::Bulk(kind), _, Reply::Integer(count)] = items.as_slice() else { return None };
        let channels = channels_of(kind)?;
        // The server counts plain channels and patterns together.
        let others = match channels {
            Channels::Plain => self.subscriptions[Channels::Patterns as usize],
            Channels::Patterns => self.subscriptions[Channels::Plain as usize],
            Channels::Sharded => 0,
        };
        self.subscriptions[channels as usize] = count.saturating_sub(others);
        Some(self.subscriptions[channels as usize])
    }

    fn note_result(&mut self, command: &Command, reply: &Reply) {
        if reply.is_error() {
            // After a refused MULTI, commands would be kept for ever.
            if command.is(0, "MULTI") && !matches!(reply, Reply::Error(text) if text.contains("nested")) {
                self.transaction = None;
            }
        } else if command.is(0, "HELLO") && !is_queued(reply) {
            // A binary answers HELLO 2 with a plain array.
            self.version = reply.selected_version().unwrap_or_default();
        } else if command.is(0, "RESET") {
            (self.version, self.subscriptions, self.is_monitor) = (RespVersion::Resp2, [0; 3], false);
        } else if command.is(0, "MONITOR") {
            self.is_monitor = true;
        }
    }
}

impl Rejection {
    /// `None` for a result, and for an error that the command itself has caused.
    pub fn of(reply: &Reply) -> Option<Rejection> {
        let Reply::Error(text) = reply else { return None };
        let mut words = text.split(' ');
        match words.next()? {
            "MOVED" => words.next()?.parse().ok().map(Rejection::Moved),
            "ASK" => words.next()?.parse().ok().map(Rejection::Ask),
            code => REFUSALS.contains(&code).then_some(Rejection::Refused),
        }
    }

    /// The slot of a redirection.
    pub fn slot(self) -> Option<u16> {
        if let Rejection::Moved(slot) | Rejection::Ask(slot) = self { Some(slot) } else { None }
    }
}

/// Whether a healthy node may leave a command unanswered for a long time.
pub fn may_block(command: &Command) -> bool {
    command.is_any(&BLOCKING)
        || command.is_any(&["XREAD", "XREADGROUP"])
            && command.words().any(|word| word.eq_ignore_ascii_case(b"BLOCK"))
}

/// Whether a command starts or ends subscriptions.
pub fn is_subscription(command: &Command) -> bool {
    channels_of(command.name()).is_some()
}

/// Whether a reply says that the command waits for EXEC.
pub fn is_queued(reply: &Reply) -> bool {
    matches!(reply, Reply::Simple(text) if text == "QUEUED")
}

fn channels_of(name: &[u8]) -> Option<Channels> {
    let at = name.len().checked_sub(9).filter(|at| name[*at..].eq_ignore_ascii_case(b"subscribe"))?;
    match name[..at].to_ascii_lowercase().as_slice() {
        b"" | b"un" => Some(Channels::Plain),
        b"p" | b"pun" => Some(Channels::Patterns),
        b"s" | b"sun" => Some(Channels::Sharded),
        _ => None,
    }
}
