//! A client and its cluster while time passes: the loop that serves both, and the requests that are waited for.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde_json::Value;

use super::cluster::Cluster;
use super::log::{Log, seconds};
use super::mistake;
use super::traffic::Traffic;
use crate::AdapterError;
use crate::adapter::{Adapter, Output};
use crate::sign::Trouble;

/// The adapter's output is looked at this often.
const TICK: Duration = Duration::from_millis(10);

/// Why a trial ends early.
#[derive(Debug)]
pub(super) enum Stop {
    /// The client does not work any more, and a finding says so.
    GivenUp,
    /// The cluster or the client's setup is in the way.
    Obstacle(String),
    Adapter(AdapterError),
    Interrupted,
}

pub(super) struct Session<'a> {
    pub(super) adapter: &'a mut Adapter,
    pub(super) cluster: Cluster,
    pub(super) traffic: Traffic,
    pub(super) log: Log,
    /// Whether the lanes begin new requests.
    pub(super) is_busy: bool,
    /// Whether the adapter has answered any request of this session.
    pub(super) has_answered: bool,
    /// Whether the client has met a fault: an order of [`Session::give`], or a long channel name.
    pub(super) has_met_fault: bool,
    /// The request that [`Session::call`] waits for, and its result.
    call: (u64, Option<Result<Value, String>>),
    /// The `op` of that request.
    operation: String,
    stop: &'a AtomicBool,
}

impl<'a> Session<'a> {
    pub(super) fn new(
        adapter: &'a mut Adapter,
        cluster: Cluster,
        traffic: Traffic,
        stop: &'a AtomicBool,
    ) -> Self {
        Session {
            adapter,
            cluster,
            traffic,
            log: Log::new(),
            is_busy: false,
            has_answered: false,
            has_met_fault: false,
            call: (0, None),
            operation: String::new(),
            stop,
        }
    }

    /// Lets real time pass until a condition holds, for at most `limit`. Returns whether it holds.
    pub(super) fn wait(&mut self, limit: Duration, holds: &dyn Fn(&Self) -> bool) -> Result<bool, Stop> {
        let end = self.log.now() + limit;
        while !holds(self) {
            if self.log.now() >= end {
                return Ok(false);
            }
            self.turn()?;
        }
        Ok(true)
    }

    pub(super) fn pass(&mut self, time: Duration) -> Result<(), Stop> {
        self.wait(time, &|_| false).map(drop)
    }

    /// Sends a request that belongs to no lane, and waits for it. Returns what went wrong, if anything.
    pub(super) fn call(&mut self, request: Value, limit: Duration) -> Result<Option<Trouble>, Stop> {
        self.begin_call(request);
        Ok(match self.end_call(limit)? {
            Some(Ok(_)) => None,
            Some(Err(error)) => Some(Trouble::error(&self.operation, &error)),
            None => Some(Trouble::no_answer(&self.operation, &seconds(limit))),
        })
    }

    pub(super) fn begin_call(&mut self, request: Value) {
        self.operation = request["op"].as_str().unwrap_or_default().to_owned();
        self.call = (self.adapter.next_number(), None);
        self.adapter.send(self.call.0, request);
    }

    /// The result of the last call, if it comes within `limit`. If not, it can be waited for again.
    pub(super) fn end_call(&mut self, limit: Duration) -> Result<Option<Result<Value, String>>, Stop> {
        self.has_answered |= self.wait(limit, &|session| session.call.1.is_some())?;
        Ok(self.call.1.take())
    }

    /// Stops the lanes. Returns whether their requests end within `limit`.
    pub(super) fn rest(&mut self, limit: Duration) -> Result<bool, Stop> {
        self.is_busy = false;
        self.wait(limit, &|session| session.adapter.is_idle())
    }

    /// Leaves the client unused for this long.
    pub(super) fn stay_idle(&mut self, time: Duration) -> Result<(), Stop> {
        self.log.tell(format!("  the client is idle for {}", seconds(time)));
        let was_busy = std::mem::replace(&mut self.is_busy, false);
        self.pass(time)?;
        self.is_busy = was_busy;
        Ok(())
    }

    /// Gives orders. The cluster serves the client meanwhile, but no lane begins a request.
    pub(super) fn give(&mut self, orders: &[String]) -> Result<(), Stop> {
        self.has_met_fault |= !orders.is_empty();
        for order in orders {
            self.log.detail(format!("RCSIM {order}"));
            if let Some(caveat) = self.cluster.order_for_remark(order).map_err(Stop::Obstacle)? {
                self.log.tell(format!("  but {caveat}"));
            }
        }
        self.cluster.reconnect();
        Ok(())
    }

    fn turn(&mut self) -> Result<(), Stop> {
        if self.stop.load(Ordering::Relaxed) {
            return Err(Stop::Interrupted);
        }
        if self.is_busy {
            self.traffic.send_due(self.log.now(), self.adapter, &mut self.cluster);
        }
        self.traffic.interfere(self.log.now(), &mut self.cluster);
        self.cluster.turn(TICK).map_err(Stop::Obstacle)?;
        self.log.tick();
        let output = self.adapter.take_output();
        self.adapter.take_conversation().into_iter().for_each(|line| self.log.detail(line));
        for output in output.map_err(Stop::Adapter)? {
            match output {
                Output::Answer { id, result, .. } if id == self.call.0 => {
                    mistake::in_call(&self.operation, &result).into_iter().for_each(|it| self.log.find(it));
                    self.call.1 = Some(result);
                }
                Output::Answer { id, result, at } => self.traffic.note_answer(id, result, at, &mut self.log),
                Output::Message { channel, message } => {
                    self.traffic.note_message(&channel, &message, &mut self.log).map_err(Stop::Obstacle)?;
                }
            }
        }
        Ok(())
    }
}
