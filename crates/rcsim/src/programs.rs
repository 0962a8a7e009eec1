//! Programs inside the simulation: `redis-cli`, and programs of the test.

use std::io::Write;
use std::sync::{Arc, Mutex, PoisonError};

use rcsim_client::{Program, Shell};
use rcsim_observe::summary::ProgramRun;
use rcsim_scenario::{Action, CommandLine, Span};

use crate::{Error, Failure, Simulation};

/// A program that the test has written.
#[derive(Clone)]
pub(crate) struct OwnProgram {
    /// The id of the timeline entry that stands for it.
    pub(crate) entry: String,
    pub(crate) terminal: String,
    captures_variables: bool,
}

impl Simulation {
    /// Runs `redis-cli` with these arguments as a program inside the simulation, and lets time pass until it ends,
    /// but no longer than `limit`. Words are split as in a shell, `n1` is a host name, `{id-of:n1}` is a node id.
    ///
    /// # Errors
    /// [`Error::OpenQuote`]
    pub fn cli(&mut self, line: &str, limit: impl Into<Span>) -> Result<ProgramRun, Error> {
        self.cli_typing(line, &[], limit)
    }

    /// The same, with the lines that are typed when it asks for one, such as `yes`.
    ///
    /// # Errors
    /// [`Error::OpenQuote`]
    pub fn cli_typing(
        &mut self,
        line: &str,
        typed: &[&str],
        limit: impl Into<Span>,
    ) -> Result<ProgramRun, Error> {
        let line = CommandLine::new(line).map_err(|_| Error::OpenQuote { line: line.to_owned() })?;
        for node in line.nodes() {
            self.place(node)?;
        }
        let terminal = self.run.free_terminal();
        let number = self.programs().len();
        let typed = typed.iter().map(|line| (*line).to_owned()).collect();
        self.act(Action::Cli { terminal, line, typed, exit: None, prints: Vec::new() });
        Ok(self.wait_for_program(number, limit.into()))
    }

    /// Runs a program of the test and lets time pass until it ends, but no longer than `limit`.
    ///
    /// ```
    /// use rcsim::prelude::*;
    ///
    /// /// Writes until a write is refused, and says how many were not.
    /// fn writer() -> Program {
    ///     Program::new(|shell| {
    ///         Box::pin(async move {
    ///             let Ok(mut node) = shell.connect("n1", 6379).await else { return 1 };
    ///             for number in 0..3 {
    ///                 let reply = node.ask(Command::new(["SET", "{b}", &number.to_string()])).await;
    ///                 shell.print(&format!("{}\n", reply.map_or_else(|why| why.to_string(), |reply| reply.to_string())));
    ///                 shell.sleep(1_000_000_000).await;
    ///             }
    ///             0
    ///         })
    ///     })
    /// }
    ///
    /// let mut cluster = Simulation::builder().build()?;
    /// let run = cluster.run_program("writer", writer(), Span::from_secs(60));
    /// assert_eq!(run.shown(), "OK\nOK\nOK\n");
    /// assert_eq!(run.ended.map(|end| end.status), Some(0));
    /// # Ok::<(), rcsim::Error>(())
    /// ```
    pub fn run_program(&mut self, title: &str, program: Program, limit: impl Into<Span>) -> ProgramRun {
        let terminal = self.run.free_terminal();
        let number = self.programs().len();
        self.start_program(&terminal, title, program);
        self.wait_for_program(number, limit.into())
    }

    /// Runs an `async` block of the test as a client inside the simulation, and returns its value. Time passes until it
    /// ends, but no longer than `limit`.
    ///
    /// ```
    /// use rcsim::prelude::*;
    ///
    /// let mut cluster = Simulation::builder().build()?;
    /// let visits = cluster.run_async("shop", Duration::from_secs(10), |shell| async move {
    ///     let mut node = shell.connect("n1", 6379).await?;
    ///     node.ask(Command::new(["INCR", "{b}visits"])).await?;
    ///     shell.sleep_for(Duration::from_secs(1)).await;
    ///     Ok::<_, Box<dyn std::error::Error + Send + Sync>>(node.ask(Command::new(["INCR", "{b}visits"])).await?)
    /// })?;
    /// assert_eq!(visits.expect("n1 runs"), Reply::Integer(2));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// The function is called again for each [fork](Simulation::fork), and must do the same with the same answers. There
    /// is no tokio runtime; code that needs one runs in the crate `rcsim-tokio`.
    ///
    /// # Errors
    /// [`Failure`] if it has not ended in time. It continues to run when time passes.
    pub fn run_async<T, F>(
        &mut self,
        title: &str,
        limit: impl Into<Span>,
        program: impl Fn(Shell) -> F + Send + Sync + 'static,
    ) -> Result<T, Failure>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let limit = limit.into();
        let value = Arc::new(Mutex::new(None));
        let result = Arc::clone(&value);
        let captures_variables = size_of_val(&program) > 0;
        let program = Program::new(move |shell| {
            let future = program(shell);
            let result = Arc::clone(&result);
            Box::pin(async move {
                let value = future.await;
                *result.lock().unwrap_or_else(PoisonError::into_inner) = Some(value);
                0
            })
        });
        self.run_program(title, program, limit);
        // Nobody reads `value` after this call, so a fork may write to it.
        self.own_programs.last_mut().expect("it was started").captures_variables = captures_variables;
        let value = value.lock().unwrap_or_else(PoisonError::into_inner).take();
        value.ok_or_else(|| self.failure(format_args!("{title} has not ended within {limit}")))
    }

    /// Starts a program at a terminal and returns at once. The program runs while time passes, in parallel with
    /// programs at other terminals. If another program runs at this terminal, the new one starts after it.
    pub fn start_program(&mut self, terminal: &str, title: &str, program: Program) {
        let words: Vec<String> = title.split_whitespace().map(str::to_owned).collect();
        let title = CommandLine::from_words(&words);
        let captures_variables = program.captures_variables();
        let index = self.run.act(|world, schedule| world.start_program(terminal, title, program, schedule));
        let entry = self.run.world().plan()[index as usize].id.clone();
        self.own_programs.push(OwnProgram { entry, terminal: terminal.to_owned(), captures_variables });
    }

    /// The programs that have started, with their output so far.
    pub fn programs(&self) -> &[ProgramRun] {
        self.run.world().programs()
    }

    /// It is no error, because a captured variable may be a constant.
    pub(crate) fn warn_of_replayed_programs(&self) {
        let captures = |run: &&ProgramRun| {
            self.own_programs.iter().any(|it| it.captures_variables && it.entry == run.id)
        };
        for run in self.programs().iter().filter(|run| run.ended.is_none()).filter(captures) {
            // The test harness would hide the text of `eprintln!` if the test passes.
            _ = writeln!(
                std::io::stderr(),
                "warning: this fork replays the program {:?}, and repeats its changes to captured variables; \
                 fork before it starts, or use `clone` if it changes none",
                run.line
            );
        }
    }

    /// Lets time pass until the program with this number ends.
    fn wait_for_program(&mut self, number: usize, limit: Span) -> ProgramRun {
        self.run.wait_for_program(number, limit, &mut |run| self.invariants.assert(run))
    }
}
