//! What went wrong with a request, as far as the record shows.

use rcsim_observe::{LoggedRequest, RequestEnd, RequestSubject};
use rcsim_protocol::Reply;
use rcsim_protocol::conversation::may_block;

use super::{LONG_WAIT_NS, ShownRequest};

/// The commands that libraries send by themselves.
pub const HANDSHAKES: [&str; 12] = [
    "HELLO",
    "AUTH",
    "CLIENT",
    "CLUSTER",
    "COMMAND",
    "INFO",
    "PING",
    "READONLY",
    "READWRITE",
    "SELECT",
    "ASKING",
    "QUIT",
];

/// The worst that happened to a request; the mildest comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trouble {
    /// It is a connection that broke while no command waited.
    Disconnected,
    /// Its reply was late.
    Slow,
    /// It got an error or a redirection, or no reply.
    Failed,
    /// It has triggered a fault.
    Triggered,
    /// It is a write that has run, and its sender did not get the reply.
    RanUnseen,
    /// It is a write that may be the retry of an equal one, and both have run.
    MayHaveRunTwice,
    /// It is a write that was acknowledged, and lost later.
    Lost,
    /// It is a write that was sent again after it had run, and ran again.
    RanTwice,
}

impl ShownRequest<'_> {
    /// `None` if all went well.
    pub fn trouble(self) -> Option<Trouble> {
        let logged = self.logged;
        let is_slow = self.wait_ns() >= LONG_WAIT_NS && !logged.command().is_some_and(may_block);
        Some(match () {
            () if self.has_run_twice() == Some(true) => Trouble::RanTwice,
            () if logged.is_lost => Trouble::Lost,
            () if self.has_run_twice().is_none() => Trouble::MayHaveRunTwice,
            () if self.has_unseen_result() => Trouble::RanUnseen,
            () if logged.fault.is_some() => Trouble::Triggered,
            () if self.is_idle_close() => return None,
            () if logged.subject == RequestSubject::Disconnect => Trouble::Disconnected,
            () if self.has_failed() => Trouble::Failed,
            () if is_slow => Trouble::Slow,
            () => return None,
        })
    }

    /// Whether it got an error or no reply, apart from the errors with which libraries probe a server.
    pub fn has_failed(self) -> bool {
        let command = self.logged.command();
        match (self.logged.end, &self.logged.reply) {
            (RequestEnd::Answered, Some(Reply::Error(text))) => {
                !text.starts_with("NOPROTO")
                    && !command.is_some_and(|it| it.is(0, "CLIENT") && text.starts_with("ERR"))
            }
            (RequestEnd::Answered | RequestEnd::NoReplyDue, _) => false,
            (RequestEnd::Abandoned | RequestEnd::Waiting, _) => {
                !self.is_handshake() || self.wait_ns() >= LONG_WAIT_NS
            }
            _ => true,
        }
    }

    /// Whether it is of the commands that libraries send by themselves, such as HELLO and CLUSTER SLOTS, or the
    /// orderly end of an idle connection.
    pub fn is_handshake(self) -> bool {
        self.is_idle_close()
            || self.logged.command().is_some_and(|command| HANDSHAKES.iter().any(|name| command.is(0, name)))
    }

    /// A node also answers a client's half-close in this way. Only a subscriber misses anything.
    fn is_idle_close(self) -> bool {
        let (_, is_subscriber) = self.of.connections[&(self.application.client, self.logged.connection)];
        self.logged.subject == RequestSubject::Disconnect
            && self.logged.end == RequestEnd::Closed
            && !is_subscriber
    }

    /// Whether it is a write or a message that has run before; `None` if it may just as well be an operation of its own.
    pub(super) fn has_run_twice(self) -> Option<bool> {
        match self.application.requests.earlier_execution(self.logged) {
            Some((first, is_direct)) if has_effect(first) => is_direct.then_some(true),
            _ => Some(false),
        }
    }

    pub(super) fn has_unseen_result(self) -> bool {
        !matches!(self.logged.end, RequestEnd::Answered | RequestEnd::NoReplyDue)
            && self.logged.has_run()
            && has_effect(self.logged)
    }
}

fn has_effect(request: &LoggedRequest) -> bool {
    request.has_changed_data != Some(false)
        || request.command().is_some_and(|it| it.is_any(&["PUBLISH", "SPUBLISH"]))
}
