//! `rcsim grade`: grades answers against the lecturer's copy of an exercise.

use std::path::Path;
use std::sync::atomic::Ordering;

use rcsim_lab::exercise::{BUILT_IN, Grade, Grader};
use rcsim_observe::Verdict;
use rcsim_report::escape::in_line;
use rcsim_scenario::{Scenario, code};

use crate::arguments::{GradeArguments, ScenarioArguments, TableFormat};
use crate::exit::{CommandError, Exit};
use crate::interrupt;
use crate::source::{self, ScenarioSource};
use crate::terminal::Terminal;

/// Prints a line for each answer. An invalid answer is refused, and does not keep the others from their grades.
pub(crate) fn grade(arguments: &GradeArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = find(&arguments.exercise)?;
    let (exercise, _) = source::scenario(&source, &ScenarioArguments::default(), terminal)?;
    let grader =
        Grader::of(&exercise).map_err(|why| CommandError::Message(format!("{}: {why}", source.name)))?;
    if let Some(missing) = arguments.answers.iter().find(|path| !path.exists()) {
        return Err(CommandError::Message(format!(
            "there is no file {}; name the saved answers",
            missing.display()
        )));
    }
    let interrupted = interrupt::flag();
    let go_on = || !interrupted.load(Ordering::Relaxed);
    let mut verdict = Verdict::Passed;
    for path in &arguments.answers {
        let grade = read_answer(path)
            .map_or_else(|why| Grade::Refused(why.to_owned()), |answer| grader.grade(&answer, &go_on));
        if !go_on() {
            terminal.interrupted("the remaining answers were not graded");
            return Ok(Exit::Interrupted);
        }
        if !grade.is_solved() {
            verdict = Verdict::Violated;
        }
        let name = path.display().to_string();
        match arguments.format {
            TableFormat::Human => {
                terminal.result(&format!("{}: {}\n", in_line(&name), in_line(&grade.line())))?
            }
            TableFormat::Json => {
                let mut object = grade.to_json();
                object["answer"] = name.into();
                terminal.exact(&format!("{object}\n"))?;
            }
        }
    }
    Ok(Exit::Judged(verdict))
}

/// Like [`source::find`], but also finds the built-in exercises.
pub(crate) fn find(name: &str) -> Result<ScenarioSource, CommandError> {
    match BUILT_IN.iter().find(|(known, _)| *known == name) {
        Some((_, text)) => Ok(ScenarioSource {
            name: name.to_owned(),
            text: (*text).to_owned(),
            imported: None,
            defaults: Vec::new(),
        }),
        None => source::find(Some(name)),
    }
}

/// Reads only plain scenarios: an import or a redis.conf could read other files of the lecturer.
fn read_answer(path: &Path) -> Result<Scenario, &'static str> {
    const INVALID: &str = "it is not a valid scenario; `rcsim check` shows why";
    const NEEDS_FILE: &str = "an answer cannot use \"redis-conf\", because no other file is read for it; replace that \
                              key with the \"settings\" that `rcsim plan` prints";
    let source = source::read(path).map_err(|_| INVALID)?;
    rcsim_scenario::parse(&source.text, &source.name, &rcsim_runner::vocabulary()).map_err(|errors| {
        if errors.iter().any(|it| it.code == code::BAD_CONF) { NEEDS_FILE } else { INVALID }
    })
}
