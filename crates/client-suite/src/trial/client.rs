//! The life of a trial's client: `connect`, its retries during and after a fault, and `close`.

use std::time::Duration;

use rcsim_gateway::NodeActivity;
use serde_json::{Value, json};

use super::OUTAGE;
use super::data::PASSWORD;
use super::leak::Leftovers;
use super::log::seconds;
use super::session::{Session, Stop};
use crate::sign::Trouble;
use crate::{Check, Finding, Workload};

/// During a fault, requests and `connect` are waited for this long. They may take until it ends.
const PATIENCE: Duration = Duration::from_secs(1);
/// A `connect` from an earlier step of the fault is waited for this long, because it may be in a backoff.
const PATIENCE_WITH_OPEN_ATTEMPT: Duration = Duration::from_secs(2);
/// The pause of an application before it tries again to create its client.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The client in the adapter's process. There is at most one at a time.
#[derive(Debug, Default)]
pub(super) struct Client {
    /// The request that creates it.
    connect: Value,
    state: State,
    /// The nodes as they were when the latest attempt to connect began.
    before_attempt: Vec<NodeActivity>,
    leftovers: Leftovers,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Closed,
    /// `connect` has no answer yet.
    Starting,
    /// It was created during a fault, and has not yet shown that it gets over it.
    Unproven,
    Working,
}

impl Client {
    /// A client that is yet to be created with these settings.
    pub(super) fn new(seeds: &Value, timeout: Duration, workload: Workload) -> Client {
        let replicas = workload.reads_from_replicas();
        let timeout_ms = timeout.as_millis() as u64;
        let mut connect =
            json!({ "op": "connect", "seeds": seeds, "timeout_ms": timeout_ms, "replicas": replicas });
        if workload == Workload::Password {
            connect["password"] = PASSWORD.into();
        }
        Client { connect, ..Client::default() }
    }

    pub(super) fn is_working(&self) -> bool {
        self.state == State::Working
    }

    pub(super) fn leftovers(&self) -> &Leftovers {
        &self.leftovers
    }

    /// Looks which connections of failed attempts can still be open.
    pub(super) fn update_leftovers(&mut self, session: &Session<'_>) {
        self.leftovers.forget_closed(&session.cluster.activity());
    }

    /// Creates the first client, with a single attempt. Returns what went wrong, if anything.
    pub(super) fn start(
        &mut self,
        session: &mut Session<'_>,
        limit: Duration,
    ) -> Result<Option<Trouble>, Stop> {
        self.state = State::Working;
        session.call(self.connect.clone(), limit)
    }

    /// Tries once to create a client if there is none, and lets it meet the fault. An attempt that is still open comes
    /// first, but is followed by another if it fails, because it may not have met this step.
    pub(super) fn start_during_fault(&mut self, session: &mut Session<'_>) -> Result<(), Stop> {
        if self.state == State::Starting {
            self.try_to_connect(session, PATIENCE_WITH_OPEN_ATTEMPT)?;
        }
        if self.state == State::Closed {
            self.try_to_connect(session, PATIENCE)?;
        }
        session.pass(OUTAGE)
    }

    /// Waits until there is a client, and creates it as often as that fails. Otherwise returns what went wrong.
    pub(super) fn await_start(
        &mut self,
        session: &mut Session<'_>,
        limit: Duration,
    ) -> Result<Option<Trouble>, Stop> {
        let end = session.log.now() + limit;
        let mut error = None;
        while !self.exists() {
            let began_in_fault = self.state == State::Starting;
            let Some(trouble) = self.try_to_connect(session, end.saturating_sub(session.log.now()))? else {
                break;
            };
            if self.state == State::Closed && !began_in_fault {
                error = Some(trouble.clone());
            }
            // The last attempt has only the rest of the time, so an earlier error says more.
            if session.log.now() + RETRY_PAUSE >= end {
                return Ok(error.or(Some(trouble)));
            }
            session.pass(RETRY_PAUSE)?;
        }
        if let Some(error) = error {
            session.log.find(
                Finding::remark(Check::Recovers, format!("although the cluster works, {error}"))
                    .caused_by(error),
            );
        }
        self.state = State::Working;
        Ok(None)
    }

    /// Makes room for a new client. Not every library may be closed while it is in use, so a busy one is kept.
    pub(super) fn close_if_idle(&mut self, session: &mut Session<'_>, limit: Duration) -> Result<(), Stop> {
        if !self.exists() {
            return Ok(());
        }
        if !session.rest(PATIENCE)? {
            session.log.tell("  the client is kept, because it has not answered all requests".to_owned());
            session.is_busy = true;
            return Ok(());
        }
        session.log.tell("  the client is closed, and a new one starts".to_owned());
        session.traffic.start_count();
        self.close(session, limit)?;
        match session.adapter.is_idle() {
            true => Ok(()),
            false => {
                Err(Stop::Obstacle("no new client can start, because close has had no answer".to_owned()))
            }
        }
    }

    /// Closes a client that has no request in flight. If that fails, it gets a remark.
    pub(super) fn close(&mut self, session: &mut Session<'_>, limit: Duration) -> Result<(), Stop> {
        self.state = State::Closed;
        let trouble = session.call(json!({ "op": "close" }), limit)?;
        trouble
            .into_iter()
            .for_each(|it| session.log.find(Finding::remark(Check::NoLeak, it.to_string()).caused_by(it)));
        Ok(())
    }

    fn exists(&self) -> bool {
        matches!(self.state, State::Unproven | State::Working)
    }

    /// Sends `connect` unless one is still open, and waits for it. Returns what went wrong, if anything.
    fn try_to_connect(
        &mut self,
        session: &mut Session<'_>,
        limit: Duration,
    ) -> Result<Option<Trouble>, Stop> {
        if self.state == State::Closed {
            self.update_leftovers(session);
            self.before_attempt = session.cluster.activity();
            session.begin_call(self.connect.clone());
        }
        let trouble;
        (self.state, trouble) = match session.end_call(limit)? {
            Some(Ok(_)) => (State::Unproven, None),
            Some(Err(error)) => {
                session.log.error("connect", &error);
                self.leftovers.add_attempt(&self.before_attempt, &session.cluster.activity());
                (State::Closed, Some(Trouble::error("connect", &error)))
            }
            None => (State::Starting, Some(Trouble::no_answer("connect", &seconds(limit)))),
        };
        session.is_busy = trouble.is_none();
        Ok(trouble)
    }
}
