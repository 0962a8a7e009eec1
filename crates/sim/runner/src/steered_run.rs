//! A run that its caller controls step by step, as a test of the library does, or doctor when it tries a repair.

use std::ops::{Deref, DerefMut};

use rcsim_observe::summary::ProgramRun;
use rcsim_protocol::Reply;
use rcsim_scenario::{Action, Argument, Span, Target};

use crate::JudgedRun;

/// How long [`SteeredRun::command`] waits for the reply.
const REPLY_LIMIT: Span = Span::from_secs(1);
/// The terminal for programs that the caller waits for. If a program still runs there, another terminal with a number
/// is used.
const TERMINAL: &str = "test";

/// A [`JudgedRun`] with the steps that wait for something. Each of them calls its `watch` after every change.
///
/// The run is behind a trait object, because derived `Clone` and drop code is compiled anew in each crate that uses it,
/// and that of a run covers the whole model. Without the box, a user's tests would pay for it too.
pub struct SteeredRun(Box<dyn Run>);

trait Run: Send {
    fn get(&self) -> &JudgedRun;
    fn get_mut(&mut self) -> &mut JudgedRun;
    fn fork(&self) -> SteeredRun;
}

impl SteeredRun {
    /// Takes a run from [`JudgedRun::steered`].
    // Not inlined, because the caller would then compile the methods of the trait object.
    #[inline(never)]
    pub fn new(run: JudgedRun) -> SteeredRun {
        SteeredRun(Box::new(run))
    }

    /// Executes an action of a timeline now, and returns its number.
    pub fn act_now(&mut self, action: Action) -> u32 {
        self.act(|world, schedule| world.act_now(action, schedule))
    }

    /// Executes a command at the console of a node, and lets time pass until its reply, but for at most a second.
    pub fn command(
        &mut self,
        node: String,
        argv: Vec<Argument>,
        watch: &mut dyn FnMut(&JudgedRun),
    ) -> Option<Reply> {
        let entry = self.act_now(Action::Command { node: Target::Node(node), argv, reply: None });
        watch(self);

        let end_ns = self.now_ns().saturating_add(REPLY_LIMIT.as_nanos());
        loop {
            if let Some(result) = self.take_command_result(entry) {
                return result.reply;
            }
            if !self.watched_step(end_ns, watch) {
                return None;
            }
        }
    }

    /// A terminal at which no program runs.
    pub fn free_terminal(&self) -> String {
        let programs = self.world().programs();
        let is_free = |name: &String| programs.iter().all(|run| run.terminal != *name || run.ended.is_some());
        let numbered = (2..).map(|number| format!("{TERMINAL}-{number}"));
        let free = std::iter::once(TERMINAL.to_owned()).chain(numbered).find(is_free);
        free.expect("there are more numbers than programs")
    }

    /// Lets time pass until the program with this number ends, but no longer than `limit`.
    pub fn wait_for_program(
        &mut self,
        number: usize,
        limit: Span,
        watch: &mut dyn FnMut(&JudgedRun),
    ) -> ProgramRun {
        let end_ns = self.now_ns().saturating_add(limit.as_nanos());
        while self.world().programs()[number].ended.is_none() && self.watched_step(end_ns, watch) {}
        self.world().programs()[number].clone()
    }

    fn watched_step(&mut self, end_ns: u64, watch: &mut dyn FnMut(&JudgedRun)) -> bool {
        let has_stepped = self.step(end_ns);
        watch(self);
        has_stepped
    }
}

impl Run for JudgedRun {
    fn get(&self) -> &JudgedRun {
        self
    }

    fn get_mut(&mut self) -> &mut JudgedRun {
        self
    }

    fn fork(&self) -> SteeredRun {
        SteeredRun::new(self.clone())
    }
}

impl Clone for SteeredRun {
    fn clone(&self) -> SteeredRun {
        self.0.fork()
    }
}

impl Deref for SteeredRun {
    type Target = JudgedRun;

    fn deref(&self) -> &JudgedRun {
        self.0.get()
    }
}

impl DerefMut for SteeredRun {
    fn deref_mut(&mut self) -> &mut JudgedRun {
        self.0.get_mut()
    }
}
