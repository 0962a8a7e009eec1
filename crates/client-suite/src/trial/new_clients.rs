//! Clients that are created while the cluster has a fault, and the workload `new-clients`, which replaces its client
//! after each step.

use std::time::Duration;

use rcsim_gateway::{Service, Step};
use serde_json::json;

use super::log::seconds;
use super::session::Stop;
use super::{OUTAGE, Trial};
use crate::{Check, Finding};

/// The old client gets this long to notice a change, so that it is closed while it fetches the map or reconnects.
const LAST_MOMENT: Duration = Duration::from_millis(40);
/// During a fault, requests and `connect` are waited for this long. They may take until it ends.
const PATIENCE: Duration = Duration::from_secs(1);
/// The pause of an application before it tries again to create its client.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The state of a trial's client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Client {
    Closed,
    /// `connect` has no answer yet.
    Starting,
    /// It was created during a fault, and has not yet shown that it gets over it.
    Unproven,
    Working,
}

impl Trial<'_> {
    /// Closes the client and creates another, which must work if the cluster does.
    pub(super) fn replace_client(&mut self, step: &Step) -> Result<(), Stop> {
        if matches!(step.service, Service::Partial | Service::None) {
            return self.replace_during_fault();
        }
        // How an old client recovers is judged in the other workloads, unless it is too busy to be closed.
        if self.client == Client::Working {
            self.session.pass(LAST_MOMENT)?;
            if !self.close_if_idle()? {
                self.await_recovery(step)?;
                self.close_if_idle()?;
            }
        }
        self.await_recovery(step)
    }

    fn replace_during_fault(&mut self) -> Result<(), Stop> {
        self.session.pass(OUTAGE)?;
        if matches!(self.client, Client::Working | Client::Unproven) {
            self.close_if_idle()?;
        }
        self.connect_during_fault()
    }

    /// Tries once to create a client if there is none, and lets it meet the fault.
    pub(super) fn connect_during_fault(&mut self) -> Result<(), Stop> {
        if self.client == Client::Closed {
            self.try_to_connect(PATIENCE)?;
        }
        self.session.pass(OUTAGE)
    }

    /// Not every library may be closed while it is in use. Returns whether the client is closed.
    fn close_if_idle(&mut self) -> Result<bool, Stop> {
        if !self.session.rest(PATIENCE)? {
            self.session
                .log
                .tell("  the client is kept, because it has not answered all requests".to_owned());
            self.session.is_busy = true;
            return Ok(false);
        }
        self.session.log.tell("  the client is closed, and a new one starts".to_owned());
        self.client = Client::Closed;
        self.session.traffic.start_count();
        let trouble = self.session.call(json!({ "op": "close" }), self.conditions.limit)?;
        trouble.into_iter().for_each(|it| self.session.log.find(Finding::remark(Check::NoLeak, it)));
        match self.session.adapter.is_idle() {
            true => Ok(true),
            false => {
                Err(Stop::Obstacle("no new client can start, because close has had no answer".to_owned()))
            }
        }
    }

    /// Waits until there is a client, and creates it as often as that fails. Otherwise returns what went wrong.
    pub(super) fn await_client(&mut self, limit: Duration) -> Result<Option<String>, Stop> {
        let (end, mut error) = (self.session.log.now() + limit, None);
        while matches!(self.client, Client::Closed | Client::Starting) {
            let began_in_fault = self.client == Client::Starting;
            let Some(trouble) = self.try_to_connect(end.saturating_sub(self.session.log.now()))? else {
                break;
            };
            if self.client == Client::Closed && !began_in_fault {
                error = Some(trouble.clone());
            }
            // The last attempt has only the rest of the time, so an earlier error says more.
            if self.session.log.now() + RETRY_PAUSE >= end {
                return Ok(error.or(Some(trouble)));
            }
            self.session.pass(RETRY_PAUSE)?;
        }
        if let Some(error) = error {
            self.session
                .log
                .find(Finding::remark(Check::Recovers, format!("although the cluster works, {error}")));
        }
        self.client = Client::Working;
        Ok(None)
    }

    /// Sends `connect` unless one is still open, and waits for it. Returns what went wrong, if anything.
    fn try_to_connect(&mut self, limit: Duration) -> Result<Option<String>, Stop> {
        if self.client == Client::Closed {
            self.session.begin_call(self.connect.clone());
        }
        let trouble;
        (self.client, trouble) = match self.session.end_call(limit)? {
            Some(Ok(_)) => (Client::Unproven, None),
            Some(Err(error)) => {
                self.session.log.error("connect", &error);
                self.has_failed_connect = true;
                (Client::Closed, Some(format!("connect fails: {error}")))
            }
            None => (Client::Starting, Some(format!("connect has had no answer for {}", seconds(limit)))),
        };
        self.session.is_busy = trouble.is_none();
        Ok(trouble)
    }
}
