//! A lane is like one thread of an application. It makes one request after the other on the keys of a hash tag, or follows
//! a channel on which the suite publishes.

use std::time::{Duration, Instant};

use super::log::seconds;
use super::progress::Progress;
use super::request::Request;
use crate::adapter::shortened;

#[derive(Debug)]
pub(super) struct Lane {
    pub(super) role: Role,
    pub(super) channel: String,
    pub(super) tags: Vec<&'static str>,
    pub(super) progress: Progress,
    /// Whether it has no traffic in this step.
    pub(super) is_quiet: bool,
    pub(super) pending: Option<Pending>,
    pub(super) due: Duration,
    pub(super) turn: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Requests,
    /// Requests beside subscriptions. Their recovery is judged in a workload of its own.
    Background,
    Channel,
    /// A channel that the client has left. The suite still publishes on it.
    Unsubscribed,
    /// A channel whose latest change has failed or is still open, so its messages may or may not arrive.
    Unsure,
}

/// A request without an answer.
#[derive(Debug)]
pub(super) struct Pending {
    pub(super) id: u64,
    pub(super) request: Request,
    pub(super) sent: Instant,
    /// The count in which it began.
    pub(super) count: u32,
    /// Whether all steps since then were seamless.
    pub(super) is_seamless: bool,
    pub(super) interfere_at: Option<Duration>,
}

impl Lane {
    pub(super) fn new(role: Role, tag: &'static str) -> Lane {
        Lane {
            role,
            channel: format!("{tag}:news"),
            tags: vec![tag],
            progress: Progress::default(),
            is_quiet: false,
            pending: None,
            due: Duration::ZERO,
            turn: 0,
        }
    }

    /// Whether it has had enough successes, or needs none.
    pub(super) fn works(&self) -> bool {
        self.is_quiet || !matches!(self.role, Role::Requests | Role::Channel) || self.progress.has_streak()
    }

    /// Why it does not work.
    pub(super) fn trouble(&self, limit: Duration) -> String {
        let stuck = self.pending.as_ref().filter(|pending| pending.sent.elapsed() > limit / 2);
        match (stuck, &self.progress.last_error) {
            _ if self.role == Role::Channel => format!("no messages arrive on {}", shortened(&self.channel)),
            (Some(Pending { request, sent, .. }), _) => {
                format!("{} has had no answer for {}", request.title, seconds(sent.elapsed()))
            }
            (None, Some(error)) => error.clone(),
            (None, None) => {
                format!("only {} requests on {} got a value", self.progress.successes, self.tags.join(" "))
            }
        }
    }
}
