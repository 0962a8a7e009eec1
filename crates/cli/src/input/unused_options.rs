//! Warnings about options that are accepted, but have no effect beside the others. Refusing them would break command
//! lines that earlier releases ran.
//!
//! clap's `requires` does not cover them all: it is waived if the required option conflicts with one that was typed.

use crate::input::arguments::{AblateFormat, Arguments, CliCommand, LessonFormat, TestClientFormat};
use crate::output::terminal::Terminal;

/// Warns of each option without effect. `typed` has the long names of those on the command line.
pub(crate) fn warn(arguments: &Arguments, typed: &[String], terminal: &Terminal) {
    for option in typed {
        if let Some(why) = arguments.command.as_ref().and_then(|command| why_unused(command, option)) {
            terminal.warning(&format!("--{option} has no effect {why}"));
        }
    }
}

fn why_unused(command: &CliCommand, option: &str) -> Option<&'static str> {
    use CliCommand::{Ablate, Bugs, Doctor, Explain, Explore, Learn, List, Merge, TestClient};
    Some(match (command, option) {
        (Explore(it), "depth" | "runs") if !it.exhaustive => "without --exhaustive",
        (Explore(it), "fail-fast" | "shrink-runs") if it.baseline.is_none() => "without --baseline",
        (Explore(it), "seed" | "file" | "profile" | "create" | "cluster" | "keep-passwords")
            if it.resume.is_some() =>
        {
            "with --resume, because the sweep keeps its scenario and seeds"
        }
        (Merge(it), "server" | "baseline") if it.parts.iter().all(|part| part.is_file()) => {
            "on the files of a comparison"
        }
        (Explain(it), "node" | "at") if it.event.is_none() => "without --event",
        (Ablate(it), "budget") if !it.blind => "without --blind",
        (Ablate(it), "out") if it.rules.is_empty() || it.format != AblateFormat::Human => {
            "here: only a named safeguard with --format text gets a shrunk scenario"
        }
        (Bugs(it), "seeds" | "jobs") if it.server.is_none() => "without --server",
        (Doctor(it), "format") if it.collect => "with --collect",
        (List(it), "all") if it.what.is_none() => "without the name of a list",
        (Learn(it), _) if it.lesson.is_none() => "without a lesson",
        (Learn(it), "ask") if it.format == LessonFormat::Markdown => "with --format markdown",
        (TestClient(it), _) if it.print_adapter.is_some() && option != "print-adapter" => {
            "with --print-adapter"
        }
        (TestClient(it), _) if it.list => match (option, it.format) {
            ("list" | "situation" | "workload", _)
            | ("format", TestClientFormat::Human | TestClientFormat::Json) => return None,
            ("format", _) => "with --list, unless it is json",
            _ => "with --list",
        },
        _ => return None,
    })
}
