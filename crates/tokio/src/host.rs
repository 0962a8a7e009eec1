//! One host: its code, and the tokio runtime that stands for its process.
//!
//! With a runtime for each host, a pause freezes all its tasks and a crash drops them. Tokio does not reveal its next
//! timer, so each runtime gets a turn for every millisecond, the resolution of its timers.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use rcsim::internal::{ApplicationHost, HostEvent, Internals};
use tokio::runtime::{Builder, LocalOptions, LocalRuntime};
use tokio::task::JoinHandle;
use tokio::time::{Instant, advance, sleep_until};

use crate::context::Context;
use crate::isolation::{Isolation, set_isolated};
use crate::panics::PanicLog;
use crate::problem::{Cause, Problem};
use crate::trial::not_judged;
use crate::watchdog::{LONGEST_TURN, Watchdog};

const TICK: Duration = Duration::from_millis(1);

pub(crate) type MainFuture = Pin<Box<dyn Future<Output = crate::Result>>>;

pub(crate) enum Code {
    /// `None` after the start.
    Once(Option<MainFuture>),
    Restartable(Box<dyn Fn() -> MainFuture>),
}

pub(crate) struct Host {
    pub(crate) name: String,
    pub(crate) id: ApplicationHost,
    code: Code,
    can_restart: bool,
    is_background: bool,
    state: State,
    is_paused: bool,
    /// The time between two turns of a slow host that gets no input.
    delay_ms: u64,
    next_turn_ms: u64,
    #[cfg(feature = "tracing")]
    span: tracing::Span,
}

enum State {
    Starting,
    Running(Box<Process>),
    Killed,
    Ended,
}

struct Process {
    main: JoinHandle<crate::Result>,
    runtime: LocalRuntime,
    /// The runtime's clock, and the virtual time that it stands for.
    clock: (Instant, u64),
}

impl Host {
    pub(crate) fn new(name: &str, id: ApplicationHost, code: Code, is_background: bool) -> Host {
        let name = name.to_owned();
        let state = State::Starting;
        Host {
            // At this level, no filter by level removes it from an event.
            #[cfg(feature = "tracing")]
            span: tracing::error_span!("host", name),
            name,
            id,
            can_restart: matches!(code, Code::Restartable(_)),
            code,
            is_background,
            state,
            is_paused: false,
            delay_ms: 0,
            next_turn_ms: 0,
        }
    }

    pub(crate) fn has_ended(&self) -> bool {
        matches!(self.state, State::Ended)
    }

    pub(crate) fn is_background(&self) -> bool {
        self.is_background
    }

    pub(crate) fn can_restart(&self) -> bool {
        self.can_restart
    }

    /// Its name, with the fault that keeps it from running.
    pub(crate) fn description(&self) -> String {
        match self.state {
            State::Killed => format!("{} (killed, and not restarted)", self.name),
            _ if self.is_paused => format!("{} (paused)", self.name),
            _ => self.name.clone(),
        }
    }

    pub(crate) fn handle(&mut self, event: HostEvent, context: &Context) -> Result<(), Problem> {
        // The world has already delayed the input of a slow host.
        self.next_turn_ms = 0;
        match event {
            HostEvent::Paused => self.is_paused = true,
            HostEvent::Resumed => self.is_paused = false,
            HostEvent::Slowed(delay) => self.delay_ms = delay.as_millis(),
            HostEvent::Killed if !self.can_restart => {
                let text =
                    format!("{} was killed, and cannot start again; start it with `Sim::host`", self.name);
                return Err(Problem::new(Cause::Usage, text));
            }
            HostEvent::Killed => self.end_process(State::Killed, context),
            HostEvent::Restarted => self.state = State::Starting,
            event => context.sockets.receive(event),
        }
        Ok(())
    }

    /// Runs its tasks until all of them wait.
    pub(crate) fn take_turn(
        &mut self,
        now_ms: u64,
        seed: u64,
        context: &Context,
        panics: &PanicLog,
    ) -> Result<(), Problem> {
        if self.is_paused || now_ms < self.next_turn_ms {
            return Ok(());
        }
        if matches!(self.state, State::Starting) {
            let main = match &mut self.code {
                Code::Once(main) => main.take().expect("its crash ends the case"),
                Code::Restartable(start) => start(),
            };
            let seed = format!("{seed} {} {now_ms}", self.name);
            let process = Process::start(main, now_ms, &seed, panics.clone(), Arc::clone(&context.isolation));
            self.state = State::Running(Box::new(process));
        }
        let State::Running(process) = &mut self.state else { return Ok(()) };
        self.next_turn_ms = now_ms + self.delay_ms;
        context.running_host.set(Some(self.id));
        #[cfg(feature = "tracing")]
        let _span = self.span.clone().entered();
        let is_on_time = process.run_tick(now_ms, &context.watchdog);
        context.running_host.set(None);
        let Some(is_on_time) = is_on_time else { return Err(self.abandon(context)) };
        context.isolation.check()?;
        panics.check(&self.name)?;
        if !is_on_time {
            let text =
                format!("{} has moved tokio's clock; use `sleep`, not `advance` or `resume`", self.name);
            return Err(Problem::new(Cause::Usage, text));
        }
        if process.main.is_finished() {
            let result = process
                .runtime
                .block_on(&mut process.main)
                .unwrap_or_else(|_| Err("its task has panicked".into()));
            result.map_err(|error| Problem::of_error(&self.name, &*error))?;
            context.cluster().with_hosts(|hosts| hosts.exit(self.id));
            self.end(context);
        }
        panics.check(&self.name)
    }

    /// Drops its tasks for good.
    pub(crate) fn end(&mut self, context: &Context) {
        self.end_process(State::Ended, context);
        // Another host may wait until a channel that the closure has captured is closed.
        self.code = Code::Once(None);
    }

    /// Ends a host whose turn does not end. Dropping its runtime would wait for the blocking tasks.
    fn abandon(&mut self, context: &Context) -> Problem {
        context.sockets.abort(self.id);
        if let State::Running(process) = std::mem::replace(&mut self.state, State::Killed) {
            process.runtime.shutdown_background();
        }
        not_judged(format_args!(
            "{} has held up virtual time for {LONGEST_TURN} real seconds, with a task of `spawn_blocking` that does not \
             end or a loop that only yields; use an async task that waits",
            self.name
        ))
    }

    fn end_process(&mut self, state: State, context: &Context) {
        context.sockets.abort(self.id);
        (self.state, self.is_paused) = (state, false);
    }
}

impl Process {
    #[cfg_attr(not(tokio_unstable), expect(unused_variables, reason = "tokio's stable API takes no seed"))]
    fn start(
        main: MainFuture,
        now_ms: u64,
        seed: &str,
        panics: PanicLog,
        isolation: Arc<Isolation>,
    ) -> Process {
        let mut builder = Builder::new_current_thread();
        // Seeded entropy is not enough, because tokio mixes in a counter of all runtimes in the process.
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(seed.as_bytes()));
        builder.enable_time().start_paused(true).on_thread_start(move || {
            panics.watch_thread();
            isolation.isolate_thread();
        });
        // Tokio's wait for a blocking task has a deadline that the kernel compares with the real clock.
        builder.on_thread_park(|| set_isolated(false)).on_thread_unpark(|| set_isolated(true));
        let runtime =
            builder.build_local(LocalOptions::default()).expect("a runtime without I/O needs no resources");
        let clock = (runtime.block_on(async { Instant::now() }), now_ms);
        Process { main: runtime.spawn_local(main), runtime, clock }
    }

    /// A paused clock advances only when all tasks wait. The tasks whose timers then fire run in the next turn. Returns
    /// whether the clock is where it should be; `None` if the turn does not end.
    fn run_tick(&mut self, now_ms: u64, watchdog: &Watchdog) -> Option<bool> {
        let missed = Duration::from_millis(now_ms - self.clock.1);
        let end = self.clock.0 + missed + TICK;
        self.clock = (end, now_ms + 1);
        self.runtime.block_on(async {
            if !missed.is_zero() {
                advance(missed).await;
            }
            watchdog.limit(sleep_until(end)).await.then(|| Instant::now() == end)
        })
    }
}
