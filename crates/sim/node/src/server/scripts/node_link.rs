//! The node as Lua code sees it: a function that answers requests, and the state that a script sets for itself.
//!
//! Only a Lua function that lives for one call may borrow the node, and creating and collecting one costs more than a
//! small script. So each call gets a single such function. `redis.call` and the others belong to the interpreter, and
//! pass their requests to that one through the link.

use mlua::{AppDataRefMut, Error, Function, Lua, Result, Scope};
use rcsim_protocol::{Command, Reply};

use super::interpreter::stop;
use super::libraries::Random;
use super::requests::{Answer, Request};
use crate::data::execution::Reach;

/// The connection between one execution of a script and its node. It is part of the interpreter's data.
pub(super) struct NodeLink {
    /// `redis.setresp`: the RESP version of the replies that the script gets.
    pub(super) protocol: i64,
    /// `redis.set_repl`: the targets to which its writes are propagated.
    pub(super) reach: Reach,
    pub(super) random: Random,
    /// Takes `request`, and leaves its `answer`.
    node: Function,
    request: Option<Request>,
    answer: Option<Answer>,
    /// The error that ends the script. The node gets no request after it.
    failure: Option<String>,
}

impl NodeLink {
    /// Connects an interpreter to a node, until `scope` ends.
    pub(super) fn open<'scope>(
        lua: &Lua,
        scope: &'scope Scope<'scope, '_>,
        random: Random,
        ask: &'scope mut dyn FnMut(Request) -> Answer,
    ) -> Result<()> {
        let node = scope.create_function_mut(|lua, ()| {
            let request = NodeLink::of(lua)?.request.take();
            let answer = request.map(&mut *ask);
            NodeLink::of(lua)?.answer = answer;
            Ok(())
        })?;
        let link = NodeLink {
            protocol: 2,
            reach: Reach::All,
            random,
            node,
            request: None,
            answer: None,
            failure: None,
        };
        lua.set_app_data(link);
        Ok(())
    }

    /// Ends the connection, and returns the state of the random numbers.
    pub(super) fn close(lua: &Lua) -> Option<Random> {
        lua.remove_app_data::<NodeLink>().map(|link| link.random)
    }

    /// The link of the running script.
    pub(super) fn of(lua: &Lua) -> Result<AppDataRefMut<'_, NodeLink>> {
        lua.app_data_mut().ok_or_else(|| Error::runtime("no script is running"))
    }

    /// Runs a command for the script. A failed command returns `Ok` with an error reply.
    pub(super) fn run(lua: &Lua, command: Command) -> Result<Reply> {
        let NodeLink { protocol, reach, .. } = *NodeLink::of(lua)?;
        NodeLink::ask(lua, Request::Run { command, protocol, reach })
    }

    /// Sends a request to the node. An `Err` aborts the script.
    pub(super) fn ask(lua: &Lua, request: Request) -> Result<Reply> {
        let failure = match NodeLink::exchange(lua, request)? {
            Answer::Reply(reply) => return Ok(reply),
            // Only a script without a stack of its own gets this answer. It is replayed after the wait.
            Answer::Wait => "the script waits".to_owned(),
            Answer::Fail(failure) => failure,
        };
        let error = stop(lua, &failure);
        NodeLink::of(lua)?.failure = Some(failure);
        Err(error)
    }

    fn exchange(lua: &Lua, request: Request) -> Result<Answer> {
        let mut link = NodeLink::of(lua)?;
        if let Some(failure) = link.failure.take() {
            return Ok(Answer::Fail(failure));
        }
        link.request = Some(request);
        let node = link.node.clone();
        // The function borrows the link itself.
        drop(link);
        node.call::<()>(())?;
        Ok(NodeLink::of(lua)?.answer.take().expect("the node answers each request"))
    }
}
