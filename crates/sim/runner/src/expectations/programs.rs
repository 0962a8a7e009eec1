//! Expectations about the output and the exit status of programs.

use rcsim_observe::Shortfall;
use rcsim_observe::summary::ProgramRun;
use rcsim_scenario::{ActionKind, Awaited, Entry, ProgramSpec, When};
use rcsim_world::World;

use super::drawn::dependence_of_program;
use super::shortfall::plain;
use super::{Judged, Progress};

/// Number of lines that are quoted if the expected text is missing.
const LINES_QUOTED: usize = 5;
/// The length of a quoted line, in characters.
const LONGEST_QUOTE: usize = 200;

/// Whether a drawn entry begins only in some state of the cluster. The invariants judge whether it had to reach that state.
fn awaits_health(entry: &Entry) -> bool {
    let is_conditional =
        matches!(entry.when, When::Following { awaits: Awaited::States { .. }, within: None, .. });
    is_conditional && entry.origin.is_drawn()
}

/// Evaluates these expectations for every redis-cli and script of the timeline.
pub(super) fn judge(world: &World, now_ns: u64) -> Vec<Judged> {
    let mut judged = Vec::new();
    for entry in world.plan().iter().filter(|entry| entry.kind() != ActionKind::Exec) {
        let Some(ProgramSpec { exit, prints, .. }) = entry.program() else { continue };
        let runs = Vec::from_iter(world.programs().iter().enumerate().filter(|(_, run)| run.id == entry.id));
        if runs.is_empty() && (exit.is_some() || !prints.is_empty()) {
            let shortfall =
                plain(format!("{} never began", entry.id), "the scenario expects it to run".to_owned());
            judged.push(Judged {
                shortfall: Some(shortfall),
                progress: Progress::Unstarted,
                known_cause: awaits_health(entry)
                    .then(|| "the cluster did not become healthy again".to_owned()),
                ..Judged::new(
                    &entry.id,
                    format!("{} runs", entry.id),
                    now_ns,
                    Err("it never began".to_owned()),
                )
            });
        }
        for (index, run) in runs {
            let at_ns = run.ended.map_or(now_ns, |end| end.at_ns);
            let output = run.standard_output();
            let mut add = |text: String, verdict: Result<String, String>, shortfall: Shortfall| {
                let is_drawn = entry.origin.is_drawn();
                judged.push(Judged {
                    shortfall: verdict.is_err().then_some(shortfall),
                    progress: if run.ended.is_some() { Progress::Finished } else { Progress::Unfinished },
                    dependence: is_drawn
                        .then(|| dependence_of_program(&output, world.nodes_dialed_by(index))),
                    ..Judged::new(&entry.id, text, at_ns, verdict)
                });
            };
            if let Some(exit) = exit {
                add(
                    format!("{} exits with {exit}", entry.id),
                    status(run, exit),
                    wrong_end(&entry.id, run, exit),
                );
            }
            let mut from = 0;
            for wanted in prints {
                let (text, verdict) = printed(&entry.id, &output, &mut from, wanted);
                add(text, verdict, wrong_output(&entry.id, &output, wanted));
            }
        }
    }
    judged
}

fn status(run: &ProgramRun, wanted: u8) -> Result<String, String> {
    match run.ended {
        None => Err("it was still running at the end".to_owned()),
        Some(end) if end.status == i32::from(wanted) => Ok("yes".to_owned()),
        Some(end) => Err(format!("it exited with {}; it printed {:?}", end.status, last_line(run))),
    }
}

/// The shortfall of a program that has not exited with this status.
pub(super) fn wrong_end(name: &str, run: &ProgramRun, wanted: u8) -> Shortfall {
    let happened = match run.ended {
        Some(end) => format!("{name} exited with {}", end.status),
        None => format!("{name} was still running at the end"),
    };
    plain(happened, format!("it should exit with {wanted}"))
}

/// The shortfall of a program that has not printed this text in its turn.
pub(super) fn wrong_output(name: &str, output: &str, wanted: &str) -> Shortfall {
    if output.contains(wanted) {
        return plain(
            format!("{name} printed {wanted:?} too early"),
            "it should follow the texts before it".to_owned(),
        );
    }
    let happened = match output.lines().rfind(|line| !line.trim().is_empty()) {
        Some(last) => format!("the output of {name} ended with {:?}", quote(last)),
        None => format!("{name} printed nothing"),
    };
    plain(happened, format!("it should print {wanted:?}"))
}

/// The beginning of a line that may be long.
pub(super) fn quote(line: &str) -> String {
    let mut quote: String = line.chars().take(LONGEST_QUOTE).collect();
    // By this mark a report finds the beginning of a secret.
    quote.extend((quote.len() < line.len()).then_some(rcsim_observe::request::CUT_MARK));
    quote
}

fn last_line(run: &ProgramRun) -> String {
    run.shown().lines().last().unwrap_or_default().to_owned()
}

/// Whether the output contains the text after the previous match; `from` is the start of the search and is moved
/// forward.
pub(super) fn printed(
    id: &str,
    output: &str,
    from: &mut usize,
    text: &str,
) -> (String, Result<String, String>) {
    let verdict = match output[*from..].find(text) {
        Some(at) => {
            *from += at + text.len();
            Ok("yes".to_owned())
        }
        None if output.contains(text) => Err("it was printed, but in the wrong order".to_owned()),
        None => Err(format!("no; it printed {:?}", end_of(output))),
    };
    (format!("{id} prints {text:?}"), verdict)
}

/// The last lines of an output, which are usually the most informative. The report contains the whole output.
fn end_of(output: &str) -> String {
    let hidden = output.lines().count().saturating_sub(LINES_QUOTED);
    let lines: Vec<&str> = output.lines().skip(hidden).collect();
    let before = if hidden > 0 { "… " } else { "" };
    format!("{before}{}", lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_looked_for_in_their_order() {
        let output = "one two three";
        let mut from = 0;
        assert!(printed("cli-1", output, &mut from, "one").1.is_ok());
        assert!(printed("cli-1", output, &mut from, "three").1.is_ok());
        assert!(printed("cli-1", output, &mut from, "two").1.is_err_and(|why| why.contains("wrong order")));
        assert!(printed("cli-1", output, &mut from, "four").1.is_err_and(|why| why.contains("one two")));
    }

    #[test]
    fn of_a_long_output_the_last_lines_are_quoted() {
        assert_eq!(end_of("1\n2\n3\n4\n5\n"), "1\n2\n3\n4\n5");
        assert_eq!(end_of("1\n2\n3\n4\n5\n6\n"), "… 2\n3\n4\n5\n6");
    }
}
