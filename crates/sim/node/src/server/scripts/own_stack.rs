//! A long script runs on a stack of its own, so that it can wait in the middle while virtual time passes. Lua 5.1 cannot
//! yield from a hook. See decision 019.

use corosensei::stack::DefaultStack;
use corosensei::{Coroutine, CoroutineResult, Yielder};
use rcsim_protocol::Reply;

use super::libraries::Random;
use super::requests::{Answer, Request};

/// The size of the main thread's stack on Linux, on which short scripts run. Untouched pages take no memory.
pub(super) const STACK_BYTES: usize = 8 << 20;

/// A script's reply, and the state of the random generator after the script.
pub(super) type ScriptResult = (Reply, Random);

/// A script on its own stack.
pub(super) struct StackedScript {
    coroutine: Coroutine<Answer, Request, ScriptResult>,
    /// The request whose answer the script waits for; `None` before the script starts.
    request: Option<Request>,
}

impl StackedScript {
    /// Creates the coroutine. `run` is the script's body; it gets the function that answers its requests.
    pub(super) fn new(
        run: impl FnOnce(&mut dyn FnMut(Request) -> Answer) -> ScriptResult + 'static,
    ) -> std::io::Result<StackedScript> {
        let body = |yielder: &Yielder<Answer, Request>, _| run(&mut |request| yielder.suspend(request));
        Ok(StackedScript {
            coroutine: Coroutine::with_stack(DefaultStack::new(STACK_BYTES)?, body),
            request: None,
        })
    }

    /// Runs the script to its end; `None` if it has to wait.
    pub(super) fn run(&mut self, mut answer: impl FnMut(&Request) -> Answer) -> Option<ScriptResult> {
        loop {
            let answer = self.request.as_ref().map_or(Answer::Reply(Reply::Null), &mut answer);
            if matches!(answer, Answer::Wait) {
                return None;
            }
            match self.coroutine.resume(answer) {
                CoroutineResult::Yield(request) => self.request = Some(request),
                CoroutineResult::Return(result) => return Some(result),
            }
        }
    }
}

impl Drop for StackedScript {
    /// Ends an unfinished script with a Lua error, because unwinding its stack by a panic cannot pass through C code.
    fn drop(&mut self) {
        if self.coroutine.started() && !self.coroutine.done() {
            self.run(|_| Answer::Fail("the node is gone".to_owned()));
        }
    }
}
