//! The node as Lua code sees it: a function that answers requests, and the state that a script sets for itself.

use mlua::{Lua, Result};
use rcsim_protocol::{Command, Reply, Version};

use super::interpreter::stop;
use super::libraries::Random;
use super::requests::{Answer, Request};
use crate::data::execution::Reach;

/// The connection between one execution of a script and its node.
pub(super) struct NodeLink<'a> {
    pub(super) version: Version,
    /// `redis.setresp`: the RESP version of the replies that the script gets.
    pub(super) protocol: i64,
    /// `redis.set_repl`: the targets to which its writes are propagated.
    pub(super) reach: Reach,
    pub(super) random: Random,
    ask: &'a mut dyn FnMut(Request) -> Answer,
    /// The error that ends the script. The node gets no request after it.
    failure: Option<String>,
}

impl<'a> NodeLink<'a> {
    pub(super) fn new(
        version: Version,
        random: Random,
        ask: &'a mut dyn FnMut(Request) -> Answer,
    ) -> NodeLink<'a> {
        NodeLink { version, protocol: 2, reach: Reach::All, random, ask, failure: None }
    }

    /// Runs a command for the script. A failed command returns `Ok` with an error reply.
    pub(super) fn run(&mut self, lua: &Lua, command: Command) -> Result<Reply> {
        self.ask(lua, Request::Run { command, protocol: self.protocol, reach: self.reach })
    }

    /// Sends a request to the node. An `Err` aborts the script.
    pub(super) fn ask(&mut self, lua: &Lua, request: Request) -> Result<Reply> {
        let failure = match self.failure.take().map_or_else(|| (self.ask)(request), Answer::Fail) {
            Answer::Reply(reply) => return Ok(reply),
            // Only a script without a stack of its own gets this answer. It is replayed after the wait.
            Answer::Wait => "the script waits".to_owned(),
            Answer::Fail(failure) => failure,
        };
        Err(stop(lua, self.failure.insert(failure)))
    }
}
