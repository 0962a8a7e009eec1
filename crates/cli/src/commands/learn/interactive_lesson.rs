//! An interactive lesson: the reader goes forward and back, inspects the state, asks questions and breaks things.
//!
//! What an action does to the run and to the lesson is in [`rcsim_lab::lesson::experiment`].

use std::collections::BTreeSet;
use std::process::{Command, Stdio};

use rcsim_lab::lesson::experiment::Position;
use rcsim_lab::lesson::question::{self, ReaderQuestion};
use rcsim_lab::lesson::{glossary, legend, without_words};
use rcsim_observe::{Aspect, Process};
use rcsim_report::{Interest, Paint, Style, aspect_within, wrap};
use rcsim_runner::{LessonStop, NoStop};
use rcsim_scenario::{Span, typed_entry};

use super::lesson_command::{HELP, LessonCommand};
use super::other_lesson;
use super::page::{LessonPage, refusal, reply, wrapped};
use super::prompt::{Prompt, PromptInput};
use super::screen::{Paragraph, Screen, text};
use crate::exit::CommandError;
use crate::input::arguments::{LearnArguments, ScenarioArguments};
use crate::input::source::{self, ScenarioSource};
use crate::output::terminal::{Ansi, Terminal};

/// The folder of the built-in examples, whose name suggests that they are lessons.
const EXAMPLES: &str = "lessons/";

/// Above a lesson that is not the original one.
const CHANGED: &str = "You have changed this lesson's scenario. Its text and questions fit only the original run, so only the \
 events are shown.";

pub(super) struct InteractiveLesson<'r> {
    terminal: &'r Terminal,
    /// Whether the run differs from that of the lesson.
    is_changed: bool,
    seed: u64,
    now: Position,
    /// The position before each action of the reader, for `undo`.
    before: Vec<Position>,
    /// The numbers of the steps whose questions were answered.
    answered: BTreeSet<usize>,
    /// What did not fit on the screen yet.
    unread: Vec<Paragraph>,
}

#[derive(Clone, Debug)]
pub(super) enum LessonEnd {
    /// At its end, or because the reader said so.
    Over,
    /// Ctrl-C, at the step with this number.
    Interrupted(usize),
    /// The reader typed `rcsim learn` with these arguments, to go to another lesson.
    Other(Box<LearnArguments>),
}

impl<'r> InteractiveLesson<'r> {
    /// Runs the scenario.
    pub(super) fn new(
        source: &ScenarioSource,
        common: &ScenarioArguments,
        terminal: &'r Terminal,
    ) -> Result<InteractiveLesson<'r>, CommandError> {
        let (scenario, seed) = source::scenario(source, common, terminal)?;
        if scenario.lesson.is_empty() {
            let name = &source.name;
            if scenario.exercise.is_some() {
                let message = format!("{name} is an exercise, not a lesson; open it with `rcsim lab {name}`");
                return Err(CommandError::Message(message));
            }
            let what = if name.starts_with(EXAMPLES) { "is an example, and has" } else { "has" };
            return Err(CommandError::Message(format!(
                "{name} {what} no lesson steps; run it with `rcsim run {name}`, or list the lessons with `rcsim learn`"
            )));
        }
        let original = source::scenario(source, &ScenarioArguments::default(), &Terminal::silent());
        let is_changed = original.is_ok_and(|original| original != (scenario.clone(), seed));
        let scenario = if is_changed { without_words(scenario) } else { scenario };
        // Draw the random faults now, because they must not change if the run gets longer.
        let now = Position::new(rcsim_runner::plan(&scenario, seed), seed);
        let before = Vec::new();
        let answered = BTreeSet::new();
        let unread = Vec::new();
        Ok(InteractiveLesson { terminal, is_changed, seed, now, before, answered, unread })
    }

    fn title(&self, screen: Screen) -> Vec<Paragraph> {
        let about = self.now.scenario.description.as_deref().unwrap_or_default();
        let mut title = vec![vec![Ansi.paint(Style::Heading, &self.now.scenario.name)]];
        title.extend(wrapped(about, screen));
        title.extend(wrapped(legend::MARKS, screen));
        title.extend(self.is_changed.then(|| wrap(CHANGED, screen.text_width, "")));
        title
    }

    /// The whole lesson as Markdown.
    pub(super) fn markdown(&self) -> String {
        let about = self.now.scenario.description.as_deref().unwrap_or_default().replace('\n', "\n\n");
        let warning = if self.is_changed { format!("{CHANGED}\n\n") } else { String::new() };
        let pages = (0..self.now.scenario.lesson.len()).map(|step| self.page(step).markdown());
        let pages = pages.collect::<Vec<_>>().join("\n");
        format!("## {}\n\n{about}\n\n{}\n\n{warning}{pages}", self.now.scenario.name, legend::MARKS)
    }

    /// Prints the whole lesson with the answers.
    pub(super) fn print(&self) -> Result<(), CommandError> {
        let screen = Screen::of(self.terminal);
        self.terminal.result(&text(&self.title(screen)))?;
        for step in 0..self.now.scenario.lesson.len() {
            self.terminal.result(&format!("\n{}", text(&self.page(step).text(true, screen))))?;
        }
        Ok(())
    }

    /// All lines of the lesson, as they are printed.
    #[cfg(test)]
    pub(super) fn lines(&self, screen: Screen) -> Vec<String> {
        let steps = 0..self.now.scenario.lesson.len();
        let pages = steps.flat_map(|step| self.page(step).text(true, screen)).collect::<Vec<_>>();
        [self.title(screen), pages].concat().concat()
    }

    /// Runs the interactive lesson.
    pub(super) fn ask(&mut self, prompt: &mut Prompt) -> Result<LessonEnd, CommandError> {
        let screen = Screen::of(self.terminal);
        let first = [self.title(screen), self.page(0).text(false, screen)].concat();
        self.show(first, screen)?;
        loop {
            let line = match prompt.read(&self.choices(), self.terminal)? {
                PromptInput::Line(line) => line,
                PromptInput::End => return Ok(LessonEnd::Over),
                PromptInput::Interrupted => return Ok(LessonEnd::Interrupted(self.number())),
            };
            // The reader may have changed the size of the terminal.
            let screen = Screen::of(self.terminal);
            let command = LessonCommand::from_line(&line, &self.now.lesson.run.names);
            let paragraphs = match command {
                LessonCommand::End => return Ok(LessonEnd::Over),
                LessonCommand::Rcsim(words) if words.get(1).is_some_and(|word| word == "learn") => {
                    match other_lesson(&words) {
                        Ok(other) => return Ok(LessonEnd::Other(Box::new(other))),
                        Err(why) => refusal(&why, screen),
                    }
                }
                LessonCommand::On if !self.unread.is_empty() => std::mem::take(&mut self.unread),
                LessonCommand::On => match self.go_on(screen) {
                    Some(paragraphs) => paragraphs,
                    None => return Ok(LessonEnd::Over),
                },
                other => self.react(other, screen),
            };
            self.terminal.result("\n")?;
            self.show(paragraphs, screen)?;
        }
    }

    /// Prints as much as fits on the screen, and keeps the rest.
    fn show(&mut self, paragraphs: Vec<Paragraph>, screen: Screen) -> Result<(), CommandError> {
        let (shown, unread) = screen.cut(paragraphs);
        self.unread = unread;
        self.terminal.result(&text(&shown))
    }

    /// What the reader can type now.
    fn choices(&self) -> String {
        let is_last = self.now.step + 1 == self.now.scenario.lesson.len();
        let question = if self.unread.is_empty() { self.open_question() } else { None };
        let answers = question.map(|question| format!("1-{} answer", question.answers.len()));
        let on = match () {
            () if !self.unread.is_empty() => "[Enter] read on",
            () if is_last && self.now.is_own => "[Enter] back to the lesson",
            () if is_last && answers.is_none() => "[Enter] end",
            () => "[Enter] go on",
        };
        let undo = self.now.is_own.then(|| "undo".to_owned());
        let parts = [Some(on.to_owned()), answers, undo, Some("b back".to_owned()), Some("help".to_owned())];
        let parts: Vec<String> = parts.into_iter().flatten().chain(["q end".to_owned()]).collect();
        parts.join(" · ")
    }

    /// The next step; `None` at the end of the lesson.
    fn go_on(&mut self, screen: Screen) -> Option<Vec<Paragraph>> {
        let answer = self.right_answer(screen);
        self.answered.insert(self.number());
        if self.now.step + 1 < self.now.scenario.lesson.len() {
            self.now.step += 1;
            return Some([answer, self.page(self.now.step).text(false, screen)].concat());
        }
        if !answer.is_empty() {
            return Some(answer);
        }
        if !self.now.is_own {
            return None;
        }
        // What the reader only looked at, or wrote, remains.
        let last = self.before.iter().rposition(|position| !position.is_own)?;
        self.now = self.before.drain(last..).next()?;
        let note = wrapped("Back to the lesson, as if nothing had been broken.", screen);
        Some([note, self.page(self.now.step).text(false, screen)].concat())
    }

    fn react(&mut self, command: LessonCommand, screen: Screen) -> Vec<Paragraph> {
        match command {
            LessonCommand::Back => {
                self.now.step = self.now.step.saturating_sub(1);
                self.page(self.now.step).text(false, screen)
            }
            LessonCommand::Answer(number) => self.reply(number, screen),
            LessonCommand::Ask(question) => self.answer(&question, screen),
            LessonCommand::Show(side) => self.look(side, screen),
            LessonCommand::Redis(_, command) if command.is_empty() => {
                wrapped("Type the command itself, such as GET user:42.", screen)
            }
            LessonCommand::Redis(node, command) => {
                let node = node.or_else(|| self.running_node()).unwrap_or_else(|| "n1".to_owned());
                self.act(&format!("redis-cli -c -h {node} {command}"), screen)
            }
            LessonCommand::Do(line) => self.act(&line, screen),
            LessonCommand::Undo => self.undo(screen),
            LessonCommand::Help => help(screen),
            LessonCommand::Unknown(words) => self.unknown(&words, screen),
            LessonCommand::Rcsim(words) => self.run(&words, screen),
            LessonCommand::On | LessonCommand::End => Vec::new(),
        }
    }

    fn page(&self, step: usize) -> LessonPage<'_> {
        let count = self.now.numbers.iter().flatten().max().copied().unwrap_or_default();
        let count = self.before.first().map_or(count, |lesson| lesson.numbers.len());
        // Where no text fits the run, the events have to tell the story.
        let has_no_text = self.is_changed || self.now.numbers[step].is_none();
        let is_verbose = self.terminal.level.is_some_and(|level| level > Interest::Story);
        let steps = &self.now.scenario.lesson;
        let is_new = |table: &Aspect| steps[..step].iter().all(|earlier| earlier.shows != Some(*table));
        LessonPage {
            message: self.now.messages[step].as_ref(),
            legend: steps[step].shows.filter(is_new).map(legend::of_table),
            has_all_events: has_no_text || is_verbose,
            lesson: &self.now.lesson,
            tellers: &self.now.tellers,
            index: step,
            number: self.now.numbers[step].map(|number| (number, count)),
            step: &self.now.scenario.lesson[step],
        }
    }

    /// The number of the present step, or of the last one before an action.
    fn number(&self) -> usize {
        self.now.numbers[..=self.now.step].iter().flatten().last().copied().unwrap_or(1)
    }

    /// The stop of the present step.
    fn stop(&self) -> Result<&LessonStop, NoStop> {
        self.now.lesson.stops[self.now.step].as_ref().map_err(|missed| *missed)
    }

    /// The question of the present step, unless it was answered.
    fn open_question(&self) -> Option<&rcsim_scenario::Question> {
        let question = self.now.scenario.lesson[self.now.step].question.as_ref();
        let question = question?;
        if self.answered.contains(&self.number()) || self.stop().is_err() {
            return None;
        }
        Some(question)
    }

    /// The correct answer, if the reader continues without answering.
    fn right_answer(&self, screen: Screen) -> Vec<Paragraph> {
        let answers = self.open_question().into_iter().flat_map(|question| (1..).zip(&question.answers));
        let right = answers.filter(|(_, answer)| answer.is_right);
        right.map(|(number, answer)| reply(number, answer, screen)).collect()
    }

    fn reply(&mut self, number: usize, screen: Screen) -> Vec<Paragraph> {
        let Some(question) = &self.now.scenario.lesson[self.now.step].question else {
            return wrapped(
                "There is no question at this step. Press [Enter] to continue, or type help.",
                screen,
            );
        };
        match number.checked_sub(1).and_then(|index| question.answers.get(index)) {
            Some(answer) => {
                let paragraphs = vec![reply(number, answer, screen)];
                if answer.is_right {
                    self.answered.insert(self.number());
                }
                paragraphs
            }
            None => wrapped(&format!("The answers are 1 to {}.", question.answers.len()), screen),
        }
    }

    fn answer(&self, question: &ReaderQuestion, screen: Screen) -> Vec<Paragraph> {
        match question {
            ReaderQuestion::Word(text) => wrapped(text, screen),
            ReaderQuestion::State(side) => self.look(*side, screen),
            ReaderQuestion::Why(topic) => match self.stop() {
                Err(_) => not_reached(screen),
                Ok(stop) => {
                    let moment = question::QuestionContext {
                        scenario: &self.now.scenario,
                        seed: self.seed,
                        run: &self.now.lesson.run,
                        records: stop.since.end,
                        at_ns: stop.state.at_ns,
                    };
                    question::answer(*topic, moment, screen.width, &Ansi)
                }
            },
        }
    }

    fn look(&self, side: Aspect, screen: Screen) -> Vec<Paragraph> {
        match self.stop() {
            Err(_) => not_reached(screen),
            Ok(stop) => vec![aspect_within(side, &stop.state, &self.now.lesson.run.names, screen.width)],
        }
    }

    /// The reader may have typed an answer in words. Otherwise lists what can be typed.
    fn unknown(&mut self, words: &str, screen: Screen) -> Vec<Paragraph> {
        let question = self.now.scenario.lesson[self.now.step].question.as_ref();
        let answers = question.into_iter().flat_map(|question| (1..).zip(&question.answers));
        let begins = |says: &str| {
            let says = says.to_lowercase();
            says.strip_prefix(words).is_some_and(|rest| !rest.starts_with(char::is_alphanumeric))
        };
        let meant: Vec<usize> =
            answers.filter(|(_, answer)| begins(&answer.says)).map(|(number, _)| number).collect();
        if let [number] = meant.as_slice() {
            return self.reply(*number, screen);
        }
        let first = words.split_whitespace().next().unwrap_or_default();
        if ["why", "how", "what", "who", "which", "where", "when", "is", "does", "did", "can"]
            .contains(&first)
        {
            let words = glossary::words().collect::<Vec<_>>().join(", ");
            let mut answer = wrapped("I do not understand this question. You can ask these:", screen);
            let examples = question::EXAMPLES
                .lines()
                .flat_map(|line| wrap(&format!("  {line}"), screen.width, "      "));
            answer.push(examples.collect());
            answer.extend(wrapped(&format!("Ask \"what is …\" about any of these: {words}."), screen));
            return answer;
        }
        if typed_entry(&format!("{words} n1")).is_ok_and(|entry| entry.is_some()) {
            let name = rcsim_scenario::action_word(words).filter(|name| *name != "cut");
            return wrapped(&format!("Which node? For example: {} n1", name.unwrap_or(words)), screen);
        }
        [
            wrapped(&format!("I do not understand \"{words}\". This is what you can type:"), screen),
            help(screen),
        ]
        .concat()
    }

    /// Runs another command of rcsim, such as one that the lesson proposes.
    fn run(&self, words: &[String], screen: Screen) -> Vec<Paragraph> {
        let lasts = ["lab", "serve"].iter().any(|command| words.get(1).is_some_and(|word| word == command));
        if lasts || words.len() < 2 {
            return wrapped(
                "That command is for your shell: type q to end the lesson, then run it there.",
                screen,
            );
        }
        let program = std::env::current_exe();
        let run =
            program.and_then(|program| Command::new(program).args(&words[1..]).stdin(Stdio::null()).status());
        match run {
            Ok(_) => Vec::new(),
            Err(error) => wrapped(&format!("This cannot be run from here: {error}"), screen),
        }
    }

    // ---- what a reader does -------------------------------------------------------------------------------------

    /// The first node that can answer.
    fn running_node(&self) -> Option<String> {
        let processes = &self.stop().ok()?.state.processes;
        let first = processes.iter().position(|(process, _)| *process == Process::Running)?;
        self.now.lesson.run.names.places.get(first).cloned()
    }

    /// Executes an action at the moment of this step, and shows the result.
    fn act(&mut self, line: &str, screen: Screen) -> Vec<Paragraph> {
        let Ok(stop) = self.stop() else { return not_reached(screen) };
        // After all events of this moment.
        let at = Span::from_nanos((stop.state.at_ns / 1_000 + 1) * 1_000);
        let entry = typed_entry(line).and_then(|entry| {
            let entry = entry.ok_or_else(|| format!("unknown action \"{line}\""))?;
            self.now.scenario.entry_at(at, entry, &rcsim_runner::vocabulary())
        });
        let next = entry.and_then(|entry| self.now.after(entry, self.seed));
        let next = match next {
            Ok(next) => next,
            Err(why) => return refusal(&why, screen),
        };
        let was_own = self.now.is_own;
        self.before.push(std::mem::replace(&mut self.now, next));
        let mut page = self.page(self.now.step).text(false, screen);
        if self.now.is_own && !was_own {
            let note = "The run now includes your change. Press [Enter] to see what happens, or type undo.";
            page.extend(wrapped(note, screen));
        }
        page
    }

    fn undo(&mut self, screen: Screen) -> Vec<Paragraph> {
        match self.before.pop() {
            None => wrapped("There is nothing to undo.", screen),
            Some(before) => {
                self.now = before;
                [wrapped("Your last change is undone.", screen), self.page(self.now.step).text(false, screen)]
                    .concat()
            }
        }
    }
}

fn not_reached(screen: Screen) -> Vec<Paragraph> {
    wrapped("The run never reaches this step. Type b to go back to an earlier step.", screen)
}

/// The list of commands.
fn help(screen: Screen) -> Vec<Paragraph> {
    let column = HELP.iter().map(|(typed, _)| typed.chars().count()).max().unwrap_or(0) + 2;
    let lines = HELP.iter().flat_map(|(typed, does)| {
        wrap(&format!("{typed:column$}{does}"), screen.text_width, &" ".repeat(column))
    });
    vec![lines.collect()]
}
