//! `rcsim learn`: lessons with texts and questions about a run that stops at interesting moments.
//!
//! At a terminal the reader goes through the steps interactively. Otherwise the whole lesson is printed, including
//! the answers.

mod interactive_lesson;
mod lesson_command;
mod page;
mod prompt;
mod screen;

use std::io::{self, IsTerminal};

use clap::Parser;
use rcsim_lab::exercise::BUILT_IN;
use rcsim_lab::lesson::number_of;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{Arguments, CliCommand, LearnArguments, LessonFormat};
use crate::input::source;
use crate::library;
use crate::output::terminal::Terminal;
use interactive_lesson::{InteractiveLesson, LessonEnd};
use prompt::Prompt;

/// Lists the lessons, or starts one.
pub(crate) fn learn(arguments: &LearnArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let mut arguments = arguments.clone();
    loop {
        let Some(name) = &arguments.lesson else {
            terminal.result(&contents())?;
            return Ok(Exit::Done);
        };
        let source = source::find(Some(course_name(name)?.unwrap_or(name)))?;
        let mut lesson = InteractiveLesson::new(&source, &arguments.common, terminal)?;
        match arguments.format {
            LessonFormat::Markdown => terminal.result(&lesson.markdown())?,
            LessonFormat::Human if arguments.ask || is_reader_there() => {
                match lesson.ask(&mut Prompt::new()?)? {
                    LessonEnd::Over => {}
                    LessonEnd::Interrupted(step) => {
                        terminal.interrupted(&format!("the lesson ended at step {step}"));
                        return Ok(Exit::Interrupted);
                    }
                    LessonEnd::Other(other) => {
                        terminal.result("\n")?;
                        arguments = *other;
                        continue;
                    }
                }
            }
            LessonFormat::Human => lesson.print()?,
        }
        return Ok(Exit::Done);
    }
}

/// The arguments of `rcsim learn` that were typed in a lesson, or why there is no such lesson.
fn other_lesson(words: &[String]) -> Result<LearnArguments, String> {
    let read = Arguments::try_parse_from(words).map(|read| read.command);
    let other = match read {
        Ok(Some(CliCommand::Learn(other))) => other,
        Ok(_) => return Err("Only `rcsim learn` can open another lesson.".to_owned()),
        Err(error) => return Err(error.to_string().lines().next().unwrap_or_default().to_owned()),
    };
    if let Some(name) = &other.lesson {
        let found = course_name(name).and_then(|known| source::find(Some(known.unwrap_or(name))));
        found.map_err(|error| match error {
            CommandError::Message(why) | CommandError::Detailed(why, _) => why,
            CommandError::AlreadyPrinted => String::new(),
        })?;
    }
    Ok(other)
}

/// Whether input and output are a terminal.
fn is_reader_there() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

/// The embedded scenario of a lesson that is given by its number.
fn course_name(name: &str) -> Result<Option<&'static str>, CommandError> {
    let Ok(number) = name.parse::<u32>() else { return Ok(None) };
    let found = course().find(|(of, _)| *of == number).map(|(_, lesson)| Some(lesson.name));
    let last = course().map(|(number, _)| number).max().unwrap_or(0);
    found.ok_or_else(|| {
        CommandError::Message(format!("there is no lesson {number}; the lessons are 1 to {last}"))
    })
}

/// The lessons of the course with their numbers.
fn course() -> impl Iterator<Item = (u32, library::Embedded)> {
    let number = |lesson: &library::Embedded| Some((number_of(lesson.name)?, *lesson));
    library::ALL.iter().filter_map(number)
}

/// A line for each lesson and each exercise.
fn contents() -> String {
    let lesson = |(number, lesson): (u32, library::Embedded)| {
        format!("{number:>3}  {}\n", title(lesson.name, lesson.text))
    };
    let lessons: String = course().map(lesson).collect();
    let width = BUILT_IN.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    let exercise =
        |(name, text): &(&str, &str)| format!("  rcsim lab {name:width$}  # {}\n", title(name, text));
    let exercises: String = BUILT_IN.iter().map(exercise).collect();
    format!(
        "Lessons on how Redis Cluster works, with a cluster that you can pause, query and break:\n\n{lessons}\n\
         Exercises, which you solve in the browser:\n\n{exercises}\nrcsim learn 1\n"
    )
}

/// The title of an embedded scenario.
fn title(name: &str, text: &str) -> String {
    let (scenario, _) = rcsim_scenario::check(text, name, &rcsim_runner::vocabulary(), &[]);
    scenario.map(|scenario| scenario.name).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::screen::Screen;
    use super::*;
    use crate::output::terminal::visible;

    /// Commands are not wrapped, so that they can be copied.
    #[test]
    #[ignore = "slow"]
    fn every_lesson_fits_into_the_terminal() {
        for (number, lesson) in course() {
            let source = source::find(Some(lesson.name)).expect("it is embedded");
            let terminal = Terminal::silent();
            let lesson = InteractiveLesson::new(&source, &Default::default(), &terminal).expect("a lesson");
            for width in [60, 80, 120] {
                for line in lesson.lines(Screen::sized(width, 24)) {
                    let is_command = line.starts_with("  rcsim ");
                    assert!(is_command || visible(&line) <= width, "lesson {number} at {width}: {line}");
                }
            }
        }
    }

    /// Every command that a lesson suggests is valid, and its scenario exists.
    #[test]
    fn what_is_to_be_tried_can_be_tried() {
        for (number, lesson) in course() {
            let (scenario, _) =
                rcsim_scenario::check(lesson.text, lesson.name, &rcsim_runner::vocabulary(), &[]);
            let steps = scenario.unwrap_or_else(|| panic!("{} is sound", lesson.name)).lesson;
            for line in steps.iter().flat_map(|step| &step.tries) {
                let arguments = Arguments::try_parse_from(line.split(' '));
                let (name, common) = match arguments.map(|arguments| arguments.command) {
                    Ok(Some(CliCommand::Learn(it))) => (it.lesson.expect("a lesson"), it.common),
                    Ok(Some(CliCommand::Run(it))) => (it.scenario.expect("a scenario"), it.common),
                    Ok(Some(CliCommand::Explain(it))) => (it.scenario.expect("a scenario"), it.common),
                    Ok(Some(CliCommand::Explore(it))) => (it.scenario.expect("a scenario"), it.common),
                    Ok(Some(CliCommand::Lab(it))) => (it.scenario.expect("a scenario"), it.common),
                    Ok(Some(CliCommand::Cli(it))) => (it.scenario, it.common),
                    Ok(Some(CliCommand::List(_))) => continue,
                    other => panic!("lesson {number} proposes {line}: {other:?}"),
                };
                let name = course_name(&name).expect("a lesson of the course").unwrap_or(&name);
                let source = source::find(Some(name)).expect(line);
                source::scenario(&source, &common, &Terminal::silent()).expect(line);
            }
        }
    }
}
