//! Executes commands: lists, pipelines, conditions, loops and assignments.

use std::sync::{Arc, Mutex};

use crate::command_table::{self, CommandClass};
use crate::interpreter::{CommandOutcome, Flow, Interpreter, Running, locked};
use crate::redirection::{SavedStreams, Stream};
use crate::syntax::{
    Assigned, Assignment, Chain, CommandKind, List, Piece, Pipeline, ShellCommand, Statement, Word,
    visit_commands,
};

/// The only command of a chain.
pub(crate) fn only_command(chain: &Chain) -> Option<&ShellCommand> {
    match chain.first.commands.as_slice() {
        [only] if chain.rest.is_empty() && !chain.first.negated => Some(only),
        _ => None,
    }
}

/// Whether a pipeline is only `true`, `:` or `echo`.
fn is_harmless(pipeline: &Pipeline) -> bool {
    let [ShellCommand { kind: CommandKind::Simple { words, .. }, .. }] = pipeline.commands.as_slice() else {
        return false;
    };
    !pipeline.negated
        && words
            .first()
            .and_then(Word::literal)
            .is_some_and(|name| ["true", ":", "echo"].contains(&name.as_str()))
}

impl Interpreter {
    pub(crate) fn list<'a>(&'a mut self, list: &'a List) -> Running<'a, i32> {
        Box::pin(async move {
            let mut status = 0;
            for Statement { chain, in_background } in list {
                status =
                    if *in_background { self.start_job(chain).await? } else { self.chain(chain).await? };
                self.status = status;
            }
            Ok(status)
        })
    }

    async fn start_job(&mut self, chain: &Chain) -> CommandOutcome {
        self.step().await?;
        let commands = std::iter::once(&chain.first)
            .chain(chain.rest.iter().map(|(_, it)| it))
            .flat_map(|it| &it.commands);
        let copied = commands.map(|command| match &command.kind {
            CommandKind::Simple { words, .. } => words.iter().map(|word| word.at.len()).sum(),
            _ => command.at.len(),
        });
        self.meter().spend(copied.sum())?;
        let chain = chain.clone();
        let id = self.spawn(|mut job| {
            Box::pin(async move {
                job.streams.insert(0, Stream::Null);
                job.is_last = only_command(&chain).is_some();
                let outcome = job.chain(&chain).await;
                job.finish(outcome).await
            })
        })?;
        self.adopt(id);
        self.give_way().await;
        Ok(0)
    }

    async fn chain(&mut self, chain: &Chain) -> CommandOutcome {
        self.ignores_status = match chain.rest.as_slice() {
            [] => !self.settings.ends_at_error && self.conditions == 0,
            [(false, fallback)] => is_harmless(fallback),
            _ => false,
        };
        let mut status = self.tested_if(!chain.rest.is_empty(), &chain.first).await?;
        for (index, (after_success, pipeline)) in chain.rest.iter().enumerate() {
            (self.status, self.ignores_status) = (status, false);
            if (status == 0) == *after_success {
                status = self.tested_if(index + 1 < chain.rest.len(), pipeline).await?;
            }
        }
        Ok(status)
    }

    /// Executes a pipeline; a failure is no error if its status is looked at.
    async fn tested_if(&mut self, is_tested: bool, pipeline: &Pipeline) -> CommandOutcome {
        let is_condition = u32::from(is_tested || pipeline.negated);
        self.conditions += is_condition;
        let status = match pipeline.commands.as_slice() {
            [only] => self.command(only).await,
            several => Box::pin(self.pipeline(several)).await,
        };
        self.conditions -= is_condition;
        if pipeline.negated { Ok(i32::from(status? == 0)) } else { status }
    }

    /// The commands of a pipeline run one after the other, each with the output of the one before.
    async fn pipeline(&mut self, commands: &[ShellCommand]) -> CommandOutcome {
        let mut statuses = Vec::new();
        let mut input = None;
        for (index, command) in commands.iter().enumerate() {
            let mut part = self.subshell()?;
            if let Some(text) = input.take() {
                part.streams.insert(0, Stream::input(text));
            }
            let captured = (index + 1 < commands.len()).then(|| part.capture());
            let outcome = part.command(command).await;
            statuses.push(part.finish(outcome).await);
            drop(part);
            if let Some(captured) = captured {
                input = Some(self.collect(captured).await);
            }
        }
        let status = statuses.iter().rev().find(|status| **status != 0 || !self.settings.sees_pipe_errors);
        let status = status.copied().unwrap_or(0);
        self.pipe_statuses = statuses;
        self.check_error(status).await
    }

    /// Sends the standard output into a pipe.
    pub(crate) fn capture(&mut self) -> Arc<Mutex<String>> {
        let captured = Arc::default();
        self.streams.insert(1, Stream::Capture(Arc::clone(&captured)));
        captured
    }

    /// The content of a pipe, when no job can write to it any longer.
    pub(crate) async fn collect(&self, captured: Arc<Mutex<String>>) -> String {
        self.until(|_| (Arc::strong_count(&captured) == 1).then_some(())).await;
        std::mem::take(&mut *locked(&captured))
    }

    /// Runs the `ERR` trap after a failure, and ends the shell under `set -e`.
    async fn check_error(&mut self, status: i32) -> CommandOutcome {
        if status == 0 || self.conditions > 0 {
            return Ok(status);
        }
        if let Some(trap) = self.error_trap.take() {
            self.status = status;
            let outcome = self.evaluate(&trap).await;
            self.error_trap.get_or_insert(trap);
            outcome?;
        }
        if self.settings.ends_at_error { Err(Flow::Exit(status)) } else { Ok(status) }
    }

    pub(crate) fn command<'a>(&'a mut self, command: &'a ShellCommand) -> Running<'a, i32> {
        Box::pin(async move {
            self.step().await?;
            self.descend()?;
            let mut saved = SavedStreams::new();
            let pipes = self.pipes.len();
            let outcome = match &command.kind {
                CommandKind::Simple { assignments, words } => {
                    Box::pin(self.simple(command, assignments, words, &mut saved)).await.map(|it| (it, true))
                }
                _ => Box::pin(self.redirected_compound(command, &mut saved)).await,
            };
            for (descriptor, stream) in saved.into_iter().rev() {
                self.connect(descriptor, stream);
            }
            self.pipes.truncate(pipes);
            self.depth -= 1;
            match outcome? {
                (status, true) => {
                    self.pipe_statuses = vec![status];
                    self.check_error(status).await
                }
                (status, false) => Ok(status),
            }
        })
    }

    /// The status of a compound command, and whether it is its own and not that of a command inside.
    async fn redirected_compound(
        &mut self,
        command: &ShellCommand,
        saved: &mut SavedStreams,
    ) -> Result<(i32, bool), Flow> {
        let is_last = std::mem::take(&mut self.is_last);
        if !command.redirections.is_empty()
            && let Some(status) = Box::pin(self.redirect(&command.redirections, saved)).await?
        {
            return Ok((status, true));
        }
        if is_last {
            // The job never returns to its earlier streams, so it must not keep a pipe open.
            saved.clear();
        }
        let status = self.compound(&command.kind, is_last).await?;
        Ok((
            status,
            matches!(
                command.kind,
                CommandKind::Subshell(_) | CommandKind::Arithmetic(_) | CommandKind::Condition(_)
            ),
        ))
    }

    fn compound<'a>(&'a mut self, kind: &'a CommandKind, is_last: bool) -> Running<'a, i32> {
        match kind {
            CommandKind::Simple { .. } => unreachable!("a simple command is not compound"),
            CommandKind::Group(list) => self.list(list),
            CommandKind::Subshell(list) if is_last => self.list(list),
            CommandKind::Subshell(list) => Box::pin(async move {
                let mut inner = self.subshell()?;
                inner.loops = if self.is_bash() { 0 } else { self.loops };
                let outcome = inner.list(list).await;
                Ok(inner.finish(outcome).await)
            }),
            CommandKind::If(branches, otherwise) => Box::pin(async move {
                for (condition, body) in branches {
                    if self.condition(condition).await? {
                        return self.list(body).await;
                    }
                }
                if let Some(list) = otherwise { self.list(list).await } else { Ok(0) }
            }),
            CommandKind::Loop { condition, until, body } => Box::pin(self.repeat(condition, *until, body)),
            CommandKind::For { name, values, body } => Box::pin(self.for_each(name, values.as_deref(), body)),
            CommandKind::Count { parts, body } => Box::pin(self.count(parts, body)),
            CommandKind::Case(subject, arms) => Box::pin(self.case(subject, arms)),
            CommandKind::Function(name, body) => Box::pin(async move {
                self.meter().spend(4 * self.functions.len())?;
                Arc::make_mut(&mut self.functions).insert(name.clone(), Arc::clone(body));
                Ok(0)
            }),
            CommandKind::Arithmetic(word) => Box::pin(async move {
                let text = self.text(word).await?;
                self.calculate_status(&text)
            }),
            CommandKind::Condition(test) => Box::pin(async move { Ok(i32::from(!self.holds(test).await?)) }),
        }
    }

    async fn condition(&mut self, list: &List) -> Result<bool, Flow> {
        self.conditions += 1;
        let status = self.list(list).await;
        self.conditions -= 1;
        Ok(status? == 0)
    }

    /// `while` and `until`
    async fn repeat(&mut self, condition: &List, until: bool, body: &List) -> CommandOutcome {
        let mut status = 0;
        let activity = (self.sleeps, self.last_job);
        let mut is_first = true;
        loop {
            self.loops += 1;
            let holds = self.condition(condition).await;
            self.loops -= 1;
            match holds {
                Ok(holds) if holds != until => (),
                Ok(_) => return Ok(status),
                Err(flow) if leave_loop(flow)? => return Ok(0),
                Err(_) => continue,
            }
            let Some(ended) = self.turn(body).await? else { return Ok(0) };
            status = ended;
            let has_paused = (self.sleeps, self.last_job) != activity;
            if std::mem::take(&mut is_first) && has_paused && !until && self.only_keeps_alive(condition, body)
            {
                return self.rest("while").await;
            }
        }
    }

    /// Whether a `while` loop can never end, and only sleeps and prints.
    fn only_keeps_alive(&self, condition: &List, body: &List) -> bool {
        let is_plain = |statement: &Statement| {
            let chain = &statement.chain;
            std::iter::once(&chain.first).chain(chain.rest.iter().map(|(_, it)| it)).all(|pipeline| {
                let [ShellCommand { kind: CommandKind::Simple { words, .. }, redirections, .. }] =
                    &*pipeline.commands
                else {
                    return false;
                };
                let sleeps = words.first().and_then(Word::literal).is_some_and(|name| name == "sleep");
                !pipeline.negated
                    && redirections.is_empty()
                    && !words.is_empty()
                    && (sleeps || !statement.in_background)
            })
        };
        let is_last_job = |word: &Word| matches!(&*word.pieces, [Piece::Parameter(it, _)] if it.name == "!");
        let mut is_idle = !self.is_captured() && condition.iter().chain(body).all(is_plain);
        for (list, is_condition) in [(condition, true), (body, false)] {
            visit_commands(list, &mut |name, arguments| {
                let name = name.literal().unwrap_or_default();
                is_idle &= !self.functions.contains_key(&name)
                    && match name.as_str() {
                        ":" | "true" | "sleep" | "/bin/sleep" | "/bin/true" => true,
                        "echo" | "printf" | "date" => !is_condition,
                        "[" | "test" => {
                            is_condition
                                && arguments.len() <= 2
                                && arguments.iter().all(|it| it.literal().is_some())
                        }
                        "wait" => arguments.iter().all(is_last_job),
                        _ => false,
                    };
            });
        }
        let waits = |statement: &Statement| !statement.in_background;
        is_idle && body.last().is_some_and(waits)
    }

    async fn for_each(&mut self, name: &str, values: Option<&[Word]>, body: &List) -> CommandOutcome {
        let values = match values {
            Some(words) => self.words(words).await?,
            None => self.all_arguments()?,
        };
        let mut status = 0;
        for value in values {
            self.set_variable(name, value)?;
            let Some(ended) = self.turn(body).await? else { return Ok(0) };
            status = ended;
        }
        Ok(status)
    }

    /// `for ((…; …; …))`
    async fn count(&mut self, [start, condition, step]: &[Word; 3], body: &List) -> CommandOutcome {
        self.calculate(start).await?;
        let is_endless = condition.literal().is_some_and(|text| text.trim().is_empty());
        let mut status = 0;
        while is_endless || self.calculate(condition).await? != 0 {
            let Some(ended) = self.turn(body).await? else { return Ok(0) };
            status = ended;
            self.calculate(step).await?;
        }
        Ok(status)
    }

    async fn case(&mut self, subject: &Word, arms: &[(Vec<Word>, List)]) -> CommandOutcome {
        let subject = self.text(subject).await?;
        for (patterns, body) in arms {
            for pattern in patterns {
                if self.pattern(pattern).await?.matches(&subject, self.meter())? {
                    return self.list(body).await;
                }
            }
        }
        Ok(0)
    }

    /// One turn of a loop: its status, or `None` if the loop ends.
    async fn turn(&mut self, body: &List) -> Result<Option<i32>, Flow> {
        self.loops += 1;
        let outcome = self.list(body).await;
        self.loops -= 1;
        match outcome {
            Ok(status) => Ok(Some(status)),
            Err(flow) => {
                let leaves = leave_loop(flow)?;
                self.status = 0;
                Ok((!leaves).then_some(0))
            }
        }
    }

    async fn simple(
        &mut self,
        command: &ShellCommand,
        assignments: &[Assignment],
        words: &[Word],
        saved: &mut SavedStreams,
    ) -> CommandOutcome {
        self.substitution_status = None;
        let fields = self.words(words).await?;
        let is_special = !self.is_bash()
            && fields
                .first()
                .and_then(|name| command_table::find(name))
                .is_some_and(|it| it.class == CommandClass::Special);
        if self.settings.traces && !fields.is_empty() {
            self.print_error(&format!("+ {}\n", fields.join(" ")));
        }
        if fields.is_empty() {
            for assignment in assignments {
                Box::pin(self.assign(assignment)).await?;
            }
        }
        if !command.redirections.is_empty()
            && let Some(status) = Box::pin(self.redirect(&command.redirections, saved)).await?
        {
            return if is_special { Err(Flow::Exit(status)) } else { Ok(status) };
        }
        if self.is_last || fields == ["exec"] {
            saved.clear();
        }
        if fields.is_empty() {
            return Ok(self.substitution_status.unwrap_or(0));
        }
        let mut hidden = Vec::new();
        for assignment in assignments {
            if !is_special {
                hidden.push(self.variables.save(&assignment.name));
            }
            Box::pin(self.assign(assignment)).await?;
            let exports = !is_special || fields[0] == "exec";
            self.variables.change(&assignment.name, |variable| variable.is_exported |= exports);
        }
        let arrays = Box::pin(self.declared_arrays(words)).await?;
        let outcome = self.call(fields, true).await;
        self.variables.restore(hidden.into_iter().rev());
        for (assignment, values) in arrays {
            // `readonly a=(…)` has marked the variable before it gets its values.
            let mut was_readonly = false;
            self.variables.change(&assignment.name, |it| was_readonly = std::mem::take(&mut it.is_readonly));
            self.set_array(&assignment.name, values, assignment.appends)?;
            self.variables.change(&assignment.name, |it| it.is_readonly = was_readonly);
        }
        outcome
    }

    /// The arrays among the arguments of `local` and the like. The builtin itself sees only their names.
    async fn declared_arrays<'w>(
        &mut self,
        words: &'w [Word],
    ) -> Result<Vec<(&'w Assignment, Vec<String>)>, Flow> {
        let mut arrays = Vec::new();
        for word in words {
            if let [Piece::Assignment(assignment)] = word.pieces.as_slice()
                && let Assigned::Array(elements) = &assignment.value
            {
                arrays.push((&**assignment, self.words(elements).await?));
            }
        }
        Ok(arrays)
    }

    async fn assign(&mut self, Assignment { name, index, appends, value }: &Assignment) -> Result<(), Flow> {
        let word = match value {
            Assigned::Text(word) => word,
            Assigned::Array(_) if index.is_some() => {
                return Err(self.refuse("a list as the element of an array"));
            }
            Assigned::Array(words) => {
                let values = self.words(words).await?;
                return self.set_array(name, values, *appends);
            }
        };
        let mut text = self.text(word).await?;
        let place = match index {
            Some(index) => {
                let index = self.calculate(index).await?;
                self.array_place(name, index)?
            }
            None => 0,
        };
        if *appends && let Some(before) = self.variables.get(name).and_then(|it| it.elements().get(&place)) {
            self.meter().spend(before.len() / 16)?;
            text.insert_str(0, before);
        }
        self.meter().fit(text.len())?;
        if self.settings.traces {
            self.print_error(&format!("+ {name}={text}\n"));
        }
        self.change_variable(name, |variable| {
            variable.put(place, text);
            variable.is_array |= index.is_some();
        })
    }
}

/// Whether `break` or `continue` leaves the innermost loop; an error if it goes further.
fn leave_loop(flow: Flow) -> Result<bool, Flow> {
    match flow {
        Flow::Break(1) => Ok(true),
        Flow::Continue(1) => Ok(false),
        Flow::Break(depth) => Err(Flow::Break(depth - 1)),
        Flow::Continue(depth) => Err(Flow::Continue(depth - 1)),
        other => Err(other),
    }
}
