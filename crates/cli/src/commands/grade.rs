//! `rcsim grade`: grades answers against the lecturer's copy of an exercise.

use std::fs;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};

use rcsim_lab::exercise::{self, Answer, Grade, Grader};
use rcsim_observe::Verdict;
use rcsim_protocol::SharedSort;
use rcsim_report::escape::in_line;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{GradeArguments, GradeFormat, ScenarioArguments};
use crate::input::source;
use crate::interrupt;
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;

/// Without the byte order mark, Excel garbles names that are not ASCII.
const CSV_HEADER: &str = "\u{feff}answer,solved,seeds_solved,seeds,actions,result\n";
/// What file managers and archivers leave in a folder, besides hidden files.
const LITTER: [&str; 3] = ["__MACOSX", "Thumbs.db", "desktop.ini"];

/// A file to grade, or a path with the reason why it is none.
type HandedIn = (PathBuf, Result<(), String>);

/// Prints a line for each answer. An invalid answer is refused, and does not keep the others from their grades.
pub(crate) fn grade(arguments: &GradeArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = source::find(Some(exercise_name(&arguments.exercise)?))?;
    if Answer::saved(&source.text).is_some() {
        return Err(CommandError::Message(format!("{} is an answer; name the exercise first", source.name)));
    }
    let (exercise, _) = source::scenario(&source, &ScenarioArguments::default(), terminal)?;
    let grader =
        Grader::of(&exercise).map_err(|why| CommandError::Message(format!("{}: {why}", source.name)))?;
    let files = handed_in(&arguments.answers)?;
    let mut verdict = Verdict::Passed;
    let mut panic = None;
    if arguments.format == GradeFormat::Csv {
        terminal.exact(CSV_HEADER)?;
    }
    for (path, found) in files {
        let graded = |go_on: &dyn Fn() -> bool| {
            let work = || {
                found.and_then(|()| read(&path)).map_or_else(Grade::Refused, |it| grader.grade(&it, go_on))
            };
            Spinner::during("grading", terminal, || catch_unwind(AssertUnwindSafe(work)))
        };
        let grade = interrupt::promptly(graded).unwrap_or_else(|payload| {
            panic = Some(payload);
            Grade::Refused("a bug in rcsim has stopped its run; grade it by hand".to_owned())
        });
        if interrupt::was_pressed() {
            terminal.interrupted("the remaining answers were not graded");
            return Ok(Exit::Interrupted);
        }
        if !grade.is_solved() {
            verdict = Verdict::Violated;
        }
        print(&path, &grade, arguments.format, terminal)?;
    }
    match panic {
        Some(payload) => resume_unwind(payload),
        None => Ok(Exit::Judged(verdict)),
    }
}

/// A number stands for a built-in exercise, unless a file has that name. Such a file may be a changed copy.
fn exercise_name(typed: &str) -> Result<&str, CommandError> {
    let Ok(number) = typed.parse() else { return Ok(typed) };
    if Path::new(typed).is_file() || Path::new(&format!("{typed}.json")).is_file() {
        return Ok(typed);
    }
    exercise::numbered(number).ok_or_else(|| {
        let last = exercise::BUILT_IN.len();
        CommandError::Message(format!(
            "there is no exercise {number}; the built-in exercises are 1 to {last}"
        ))
    })
}

fn handed_in(paths: &[PathBuf]) -> Result<Vec<HandedIn>, CommandError> {
    if let Some(missing) = paths.iter().find(|path| !path.exists()) {
        let help = "name the saved answers, or their folder";
        return Err(CommandError::Message(format!("there is no file {}; {help}", missing.display())));
    }
    Ok(paths
        .iter()
        .flat_map(|path| if path.is_dir() { files_in(path) } else { vec![(path.clone(), Ok(()))] })
        .collect())
}

/// The files at any depth, by name. An empty folder gets a line too, so that its student is not overlooked.
fn files_in(folder: &Path) -> Vec<HandedIn> {
    let listed = fs::read_dir(folder)
        .and_then(|all| all.map(|it| Ok(it?.file_name())).collect::<io::Result<Vec<_>>>());
    let mut names = match listed {
        Ok(names) => names,
        Err(error) => return vec![(folder.to_owned(), Err(format!("the folder cannot be read: {error}")))],
    };
    names.retain(|name| !name.to_string_lossy().starts_with('.') && !LITTER.iter().any(|it| name == it));
    names.shared_sort();
    if names.is_empty() {
        return vec![(folder.to_owned(), Err("the folder has no answer".to_owned()))];
    }
    let found = names.iter().map(|name| folder.join(name)).flat_map(|path| match path.symlink_metadata() {
        Ok(kind) if kind.is_dir() => files_in(&path),
        // A symbolic link may lead to another student's answer, and a pipe may never end.
        Ok(kind) if !kind.is_file() => vec![(path, Err("it is not a regular file".to_owned()))],
        _ => vec![(path, Ok(()))],
    });
    found.collect()
}

fn read(path: &Path) -> Result<Answer, String> {
    let bytes = fs::File::open(path).and_then(rcsim_scenario::read_limited);
    let bytes = bytes.map_err(|error| format!("it cannot be read: {error}"))?;
    if bytes.starts_with(b"PK\x03\x04") {
        return Err("it is a ZIP archive or an office document; unpack it, or save it as text".to_owned());
    }
    Answer::read(&crate::input::text::lossy(&bytes)?)
}

fn print(path: &Path, grade: &Grade, format: GradeFormat, terminal: &Terminal) -> Result<(), CommandError> {
    let name = path.display().to_string();
    match format {
        GradeFormat::Human => terminal.result(&format!("{}: {}\n", in_line(&name), in_line(&grade.line()))),
        GradeFormat::Json => {
            let mut object = grade.to_json();
            object["answer"] = name.into();
            terminal.exact(&format!("{object}\n"))
        }
        GradeFormat::Csv => terminal.exactly(|stream| {
            let mut writer =
                csv::WriterBuilder::new().quote_style(csv::QuoteStyle::NonNumeric).from_writer(stream);
            writer.write_record(csv_row(path, grade))?;
            writer.flush()
        }),
    }
}

fn csv_row(path: &Path, grade: &Grade) -> [String; 6] {
    // A spreadsheet would read `=ada.json` as a formula, and `007` as a number. After `./` they are the same files.
    let path = if path.starts_with(".") { path.to_owned() } else { Path::new(".").join(path) };
    let [solved, seeds, actions] = match grade {
        Grade::Refused(_) => Default::default(),
        Grade::Judged { actions, seeds } => {
            let solved = seeds.iter().filter(|(_, goals)| goals.iter().all(|goal| goal.is_met));
            [solved.count(), seeds.len(), *actions].map(|count| count.to_string())
        }
    };
    let [name, result] = [path.display().to_string(), grade.line()].map(|text| in_line(&text).to_string());
    [name, u8::from(grade.is_solved()).to_string(), solved, seeds, actions, result]
}
