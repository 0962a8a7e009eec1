//! A lane is like one thread of an application. It makes one request after the other on the keys of a hash tag, or follows
//! a channel on which the suite publishes.

use std::time::{Duration, Instant};

use super::log::seconds;
use super::progress::Progress;
use super::request::Request;
use crate::Workload;
use crate::adapter::shortened;
use crate::sign::{RequestRef, Sign, Trouble};

#[derive(Debug)]
pub(super) struct Lane {
    pub(super) role: Role,
    pub(super) channel: String,
    pub(super) tags: Vec<&'static str>,
    pub(super) progress: Progress,
    /// So many requests in a row include each of its kinds.
    pub(super) cycle: u32,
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

impl Pending {
    pub(super) fn reference(&self) -> RequestRef {
        let kind = match self.request.fields["op"].as_str() {
            Some("command") => Some(Workload::Commands),
            Some("pipeline") => Some(Workload::Pipelines),
            Some("transaction") => Some(Workload::Transactions),
            Some("script") => Some(Workload::Scripts),
            _ => None,
        };
        RequestRef { id: self.id, kind }
    }
}

impl Lane {
    pub(super) fn new(role: Role, tag: &'static str) -> Lane {
        Lane {
            role,
            channel: format!("{tag}:news"),
            tags: vec![tag],
            progress: Progress::default(),
            cycle: 1,
            is_quiet: false,
            pending: None,
            due: Duration::ZERO,
            turn: 0,
        }
    }

    /// Whether it has had enough successes, or needs none.
    pub(super) fn works(&self) -> bool {
        self.is_quiet
            || !matches!(self.role, Role::Requests | Role::Channel)
            || self.progress.has_streak(self.cycle)
    }

    /// Why it does not work.
    pub(super) fn trouble(&self, limit: Duration) -> Trouble {
        let stuck = self.pending.as_ref().filter(|pending| pending.sent.elapsed() > limit / 2);
        match (stuck, &self.progress.last_error) {
            _ if self.role == Role::Channel => {
                Trouble::new(format!("no messages arrive on {}", shortened(&self.channel)), Sign::NoMessages)
            }
            (Some(pending @ Pending { request, sent, .. }), _) => Trouble {
                request: Some(pending.reference()),
                ..Trouble::no_answer(&request.title, &seconds(sent.elapsed()))
            },
            (None, Some(error)) => error.clone(),
            (None, None) => {
                let text = format!(
                    "only {} requests on {} got a value",
                    self.progress.successes,
                    self.tags.join(" ")
                );
                Trouble::new(text, Sign::SlowRecovery)
            }
        }
    }
}
