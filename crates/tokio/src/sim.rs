//! The hosts of one case, in step with the cluster.

use std::cell::Cell;
use std::fmt;
use std::ops::DerefMut;
use std::rc::Rc;
use std::time::Duration;

use rcsim::Simulation;
use rcsim::internal::Internals;
use rcsim::prelude::{FaultLedger, Span, State};
use rcsim::strategies::Case;
use rcsim::types::ActionKind;

use crate::Result;
use crate::context::Context;
use crate::host::{Code, Host};
use crate::panics::PanicLog;
use crate::problem::{Cause, Problem};

/// One case of a [`Test`](crate::Test): a cluster, and the hosts that run your code.
///
/// Hosts run only during [`run`](Sim::run), [`run_for`](Sim::run_for) and [`block_on`](Sim::block_on). They share one
/// thread, so their futures need not be `Send`. When a host's future ends, its spawned tasks are dropped.
///
/// The case fails if a host returns an error or any task panics, even if the test ignores the error that these methods
/// then return. A host's name must differ from those of the nodes and of the hosts that have not ended.
pub struct Sim {
    context: Rc<Context>,
    hosts: Vec<Host>,
    /// The hosts that the network has, whether or not they run.
    known_names: Vec<String>,
    seed: u64,
    time_limit: Duration,
    panics: PanicLog,
    /// The time of the hosts' next turn.
    now_ms: u64,
    problem: Option<Problem>,
}

impl Sim {
    /// Starts a host that must end. After a crash and a restart, `code` is called again.
    ///
    /// A crash drops all tasks of the host. Their destructors run, but no longer reach the nodes.
    pub fn host(&mut self, name: &str, code: impl AsyncFn() -> Result + 'static) {
        self.add(name, restartable(code), false);
    }

    /// Like [`Sim::host`], but the host may run for ever, or stay down. Check that it has done its work.
    pub fn background_host(&mut self, name: &str, code: impl AsyncFn() -> Result + 'static) {
        self.add(name, restartable(code), true);
    }

    /// Starts a host that runs one future, and must end. It cannot be restarted, so its crash fails the case.
    pub fn client(&mut self, name: &str, future: impl Future<Output = Result> + 'static) {
        self.add(name, Code::Once(Some(Box::pin(future))), false);
    }

    /// Lets time pass until [the faults are over](crate::faults_are_over) and all hosts have ended, except those in the
    /// background. This also happens when the closure of the test returns.
    ///
    /// # Errors
    /// A host has failed, or has not ended within the [time limit](crate::Test::time_limit).
    pub fn run(&mut self) -> Result {
        loop {
            self.run_for(self.context.until().saturating_sub(self.elapsed()))?;
            self.wait_for(&|host| !host.is_background())?;
            if self.elapsed() >= self.context.until() {
                return Ok(());
            }
        }
    }

    /// Lets this much virtual time pass, rounded up to a whole millisecond.
    ///
    /// # Errors
    /// A host has failed.
    pub fn run_for(&mut self, span: impl Into<Span>) -> Result {
        let end = self.elapsed() + Duration::from(span.into());
        self.check()?;
        while self.elapsed() < end && self.has_live_host() {
            self.step()?;
        }
        let rest = end.saturating_sub(self.elapsed());
        self.cluster().run_for(rest);
        Ok(())
    }

    /// Starts a [client](Sim::client), lets time pass until it ends, and returns its value. Use it to prepare data, or to
    /// read it after [`Sim::run`].
    ///
    /// # Errors
    /// As [`Sim::run`].
    pub fn block_on<T: 'static>(
        &mut self,
        name: &str,
        future: impl Future<Output = Result<T>> + 'static,
    ) -> Result<T> {
        let value = Rc::new(Cell::new(None));
        let slot = Rc::clone(&value);
        self.client(name, async move { future.await.map(|value| slot.set(Some(value))) });
        self.wait_for(&|host| host.name == name)?;
        Ok(value.take().expect("the client has ended without an error"))
    }

    /// The cluster, for its state and for faults. `crash`, `restart`, `pause`, `resume`, `slow`, `partition` and `cut` also
    /// take the names of hosts. Until all hosts have ended, the case fails if the cluster's own methods let time pass.
    pub fn cluster(&mut self) -> impl DerefMut<Target = Simulation> {
        self.context.cluster()
    }

    /// The virtual time since the start of the case.
    pub fn elapsed(&self) -> Duration {
        self.context.cluster().now().into()
    }

    /// The seed of the case, for a random generator of your own.
    pub fn seed(&self) -> u64 {
        self.seed
    }

    pub(crate) fn new(context: Rc<Context>, case: &Case, time_limit: Duration, panics: PanicLog) -> Sim {
        let known_names = case.scenario.hosts.clone();
        let seed = case.seed;
        Sim { context, hosts: Vec::new(), known_names, seed, time_limit, panics, now_ms: 0, problem: None }
    }

    /// The first failure of a host.
    pub(crate) fn check(&self) -> Result<(), Problem> {
        self.context.isolation.check()?;
        self.problem.clone().map_or(Ok(()), Err)
    }

    pub(crate) fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    fn has_live_host(&self) -> bool {
        !self.hosts.iter().all(Host::has_ended)
    }

    fn add(&mut self, name: &str, code: Code, is_background: bool) {
        if let Err(problem) = self.try_add(name, code, is_background) {
            self.problem.get_or_insert(problem);
        }
    }

    fn try_add(&mut self, name: &str, code: Code, is_background: bool) -> Result<(), Problem> {
        // Waiting events may be meant for an earlier host of this name.
        self.deliver_events()?;
        if self.hosts.iter().any(|host| host.name == name && !host.has_ended()) {
            return Err(Problem::new(Cause::Usage, format_args!("two hosts are named {name:?}; rename one")));
        }
        if !self.known_names.iter().any(|known| known == name) {
            if let Some(fault) = active_network_fault(&self.context.cluster()) {
                let text =
                    format!("{name} starts during {fault} and would escape it; name it in `Test::hosts`");
                return Err(Problem::new(Cause::Usage, text));
            }
            self.known_names.push(name.to_owned());
        }
        if !self.has_live_host() {
            self.now_ms = self.context.cluster().now().as_millis();
        }
        let id = self.cluster().add_host(name).map_err(|error| Problem::new(Cause::Usage, error))?;
        self.hosts.push(Host::new(name, id, code, is_background));
        Ok(())
    }

    fn wait_for(&mut self, is_awaited: &dyn Fn(&Host) -> bool) -> Result {
        let mut deadline = self.elapsed().max(self.context.until()).saturating_add(self.time_limit);
        let is_late = |host: &Host| !host.has_ended() && is_awaited(host);
        self.check()?;
        while self.hosts.iter().any(is_late) {
            if self.elapsed() > deadline {
                deadline = self.context.until().saturating_add(self.time_limit);
            }
            if self.elapsed() > deadline {
                let late = Vec::from_iter(self.hosts.iter().filter(|it| is_late(it)).map(Host::description));
                let problem = self.hang(&late.join(", "));
                return Err(self.problem.insert(problem).clone().into());
            }
            self.step()?;
        }
        Ok(())
    }

    fn hang(&self, hosts: &str) -> Problem {
        let hang = format!("{hosts} did not end within the time limit of {}", Span::from(self.time_limit));
        let advice = "If that is no hang, raise `Test::time_limit`, or use `Sim::background_host` for an endless loop.";
        match self.context.cluster().holds(State::SlotsCovered) {
            Ok(()) => Problem::new(Cause::Hang, format_args!("{hang}\n{advice}")),
            Err(why) => {
                Problem::new(Cause::Outage, format_args!("the cluster stayed down ({why}), and {hang}"))
            }
        }
    }

    fn step(&mut self) -> Result<(), Problem> {
        self.run_tick().inspect_err(|problem| self.problem = Some(problem.clone()))
    }

    /// Gives each host a turn, and then the cluster a millisecond.
    fn run_tick(&mut self) -> Result<(), Problem> {
        for index in 0..self.hosts.len() {
            if !self.hosts[index].has_ended() {
                self.deliver_events()?;
                self.hosts[index].take_turn(self.now_ms, self.seed, &self.context, &self.panics)?;
            }
        }
        self.now_ms += 1;
        let mut cluster = self.context.cluster();
        let end = Span::from_millis(self.now_ms);
        if cluster.now() > end {
            let text =
                "a method of the cluster has let time pass without the hosts; use `Sim::run_for` or `sleep`";
            return Err(Problem::new(Cause::Usage, text));
        }
        self.context.sockets.report_to(&mut cluster);
        let rest = end - cluster.now();
        cluster.run_for(rest);
        Ok(())
    }

    fn deliver_events(&mut self) -> Result<(), Problem> {
        let events = self.context.cluster().with_hosts(|hosts| hosts.take_events());
        for (id, event) in events {
            if let Some(host) = self.hosts.iter_mut().find(|host| host.id == id && !host.has_ended()) {
                host.handle(event, &self.context)?;
                self.panics.check(&host.name)?;
            }
        }
        Ok(())
    }
}

/// The id of a fault of the network that has not ended. It applies only to the hosts that existed at its start. One at a
/// request does not count: it is meant for the sender, and a test cannot know its time.
fn active_network_fault(cluster: &Simulation) -> Option<String> {
    let is_lasting = |fault: &FaultLedger| {
        matches!(fault.kind, Some(ActionKind::Partition | ActionKind::Cut | ActionKind::Network))
            && fault.executions.iter().any(|execution| execution.end_ns.is_none())
    };
    let is_at_request =
        |id: &str| cluster.world().plan().entry(id).is_some_and(|entry| entry.when.request().is_some());
    let active = cluster.faults().into_iter().find(|fault| is_lasting(fault) && !is_at_request(&fault.id));
    active.map(|fault| fault.id)
}

fn restartable(code: impl AsyncFn() -> Result + 'static) -> Code {
    let code = Rc::new(code);
    Code::Restartable(Box::new(move || {
        let code = Rc::clone(&code);
        Box::pin(async move { code().await })
    }))
}

impl Drop for Sim {
    fn drop(&mut self) {
        self.hosts.iter_mut().for_each(|host| host.end(&self.context));
    }
}

impl fmt::Debug for Sim {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hosts = Vec::from_iter(self.hosts.iter().map(Host::description));
        formatter.debug_struct("Sim").field("seed", &self.seed).field("hosts", &hosts).finish_non_exhaustive()
    }
}
