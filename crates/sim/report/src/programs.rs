//! Reports the output of programs, as their terminals showed it.

use rcsim_observe::program_failure::without_colours;
use rcsim_observe::request::CUT_MARK;
use rcsim_observe::summary::ProgramRun;
use rcsim_observe::{Summary, Verdict};
use rcsim_protocol::passwords::without_passwords;
use rcsim_protocol::phrases::counted;

use crate::brief::SCREEN_WIDTH;
use crate::paint::{Paint, Style};
use crate::sentence::Interest;
use crate::time::{second_digits, stamp};

/// Number of lines that are shown at the beginning and at the end of a long output, without details.
pub(crate) const LINES_AT_EACH_END: usize = 20;
/// The same for a program that did its work.
const OF_A_SUCCESS: usize = 3;
/// If the run passed and all programs succeeded, transcripts of more lines than this in total need `-v`.
const OF_ALL_SUCCESSES: usize = 12;
/// In a short report, a transcript keeps its heading and its command, and so many last lines.
const HEAD_LINES: usize = 2;
const OF_A_FAILURE: usize = 3;
/// Fewer lines than this are not replaced by a placeholder.
const LEAST_HIDDEN: usize = 5;
/// Maximum length of a line, in characters.
const LONGEST_LINE: usize = 400;
const CUT_TO: usize = 80;

/// A section of the report for each program that ran, or one that counts them.
pub(crate) fn sections(summary: &Summary, level: Option<Interest>, paint: &dyn Paint) -> Vec<Vec<String>> {
    let digits = second_digits(summary);
    let whole = level > Some(Interest::Story);
    let programs = &summary.programs;
    let transcripts: Vec<_> =
        programs.iter().map(|program| transcript(program, digits, whole, paint)).collect();
    let is_long = transcripts.iter().map(Vec::len).sum::<usize>() > OF_ALL_SUCCESSES;
    if !whole && is_long && summary.verdict == Verdict::Passed && programs.iter().all(succeeded) {
        let count =
            format!("  {0} of {0} programs ended with exit status 0 (-v shows their output)", programs.len());
        return vec![vec![paint.paint(Style::Heading, "programs"), count]];
    }
    transcripts
}

/// The same in at most `room` lines: all transcripts, or else the end of one: the first that failed, the user's own, or
/// the only one. Failing that, it has only their number.
pub(crate) fn short_sections(summary: &Summary, room: usize, paint: &dyn Paint) -> Vec<Vec<String>> {
    let digits = second_digits(summary);
    let programs = &Vec::from_iter(summary.programs.iter().filter(|it| !is_routine(it, summary)).cloned());
    let mut transcripts =
        Vec::from_iter(programs.iter().map(|program| transcript(program, digits, false, paint)));
    for lines in &mut transcripts {
        lines.retain(|line| !line.is_empty());
        // The command of a script is its whole text.
        let command = &mut lines[HEAD_LINES - 1];
        if command.chars().count() > SCREEN_WIDTH {
            *command = command.chars().take(SCREEN_WIDTH - 1).chain(CUT_MARK.chars()).collect();
        }
    }
    if transcripts.iter().map(|lines| lines.len() + 1).sum::<usize>() <= room {
        return transcripts;
    }
    let is_users = |program: &ProgramRun| summary.applications.iter().any(|it| it.name == program.terminal);
    let failed = programs.iter().position(|program| !succeeded(program));
    let only = (programs.len() == 1).then_some(0);
    let Some(shown) = failed.or_else(|| programs.iter().rposition(is_users)).or(only) else {
        let count = counted(programs.len(), "program");
        return vec![vec![format!("{count} ended with exit status 0; -v shows the output")]];
    };
    let mut lines = transcripts[shown].clone();
    if lines.len() > HEAD_LINES + OF_A_FAILURE + 1 {
        lines.splice(HEAD_LINES..lines.len() - OF_A_FAILURE, ["  … (-v shows all of it)".to_owned()]);
    }
    vec![lines]
}

/// Whether the story says all about a program: it has printed nothing, and is a controller or has let a node start.
fn is_routine(program: &ProgramRun, summary: &Summary) -> bool {
    let is_controller = summary.faults.iter().any(|it| it.id == program.id && !it.interventions.is_empty());
    program.output.is_empty()
        && (is_controller || succeeded(program) && summary.names.places.contains(&program.terminal))
}

fn succeeded(program: &ProgramRun) -> bool {
    program.ended.is_some_and(|end| end.status == 0)
}

fn transcript(program: &ProgramRun, digits: usize, whole: bool, paint: &dyn Paint) -> Vec<String> {
    let heading =
        format!("program {} on the terminal {}, {}", program.id, program.terminal, times(program, digits));
    let mut lines =
        vec![paint.paint(Style::Heading, &heading), format!("  $ {}", without_passwords(&program.line))];
    lines.extend(printed(program, whole, if succeeded(program) { OF_A_SUCCESS } else { LINES_AT_EACH_END }));
    lines
}

/// The output of a program: all of it, or a number of lines at its beginning and at its end.
pub(crate) fn printed(program: &ProgramRun, whole: bool, at_each_end: usize) -> Vec<String> {
    shortened(program, whole, at_each_end, " (-v shows them)")
}

/// The same; `more` says how the reader gets the other lines.
pub(crate) fn shortened(program: &ProgramRun, whole: bool, at_each_end: usize, more: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let output = without_colours(&program.shown());
    let output: Vec<&str> = output.lines().collect();
    let hidden = output.len().saturating_sub(2 * at_each_end);
    let indented = |line: &&str| {
        format!("  {}", if whole { (*line).to_owned() } else { cut(line) }).trim_end().to_owned()
    };
    if whole || hidden < LEAST_HIDDEN {
        lines.extend(output.iter().map(indented));
    } else {
        lines.extend(output[..at_each_end].iter().map(indented));
        lines.push(format!("  … {hidden} more lines{more}"));
        lines.extend(output[output.len() - at_each_end..].iter().map(indented));
    }
    lines
}

/// Truncates a very long line: a rebalance prints a `#` for each slot.
pub(crate) fn cut(line: &str) -> String {
    let length = line.chars().count();
    if length <= LONGEST_LINE {
        return line.to_owned();
    }
    let begin: String = line.chars().take(CUT_TO).collect();
    format!("{begin} … {} more characters", length - CUT_TO)
}

fn times(program: &ProgramRun, digits: usize) -> String {
    let from = stamp(program.started_ns, digits);
    match program.ended {
        Some(end) => {
            format!("{} to {}, exit status {}", from.trim(), stamp(end.at_ns, digits).trim(), end.status)
        }
        None => format!("{}, still running", from.trim()),
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::summary::{ProgramEnd, Said};

    use super::*;
    use crate::paint::Plain;

    fn program(lines: usize) -> ProgramRun {
        let said = |line| Said { at_ns: 0, is_error: false, text: format!("line {line}\n") };
        ProgramRun {
            id: "cli-1".to_owned(),
            terminal: "op1".to_owned(),
            line: "redis-cli --cluster info n1:6379".to_owned(),
            started_ns: 1_000_000_000,
            ended: Some(ProgramEnd { at_ns: 2_500_000_000, status: 1 }),
            output: (1..=lines).map(said).collect(),
        }
    }

    #[test]
    fn the_middle_of_a_long_output_is_counted_unless_it_is_asked_for() {
        let short = transcript(&program(2), 1, false, &Plain);
        assert_eq!(short[1..], ["  $ redis-cli --cluster info n1:6379", "  line 1", "  line 2"]);
        assert_eq!(transcript(&program(44), 1, false, &Plain)[22], "  line 21");
        let long = transcript(&program(45), 1, false, &Plain);
        assert_eq!(long.len(), 2 + 41);
        assert_eq!(long[22], "  … 5 more lines (-v shows them)");
        assert_eq!(transcript(&program(45), 1, true, &Plain).len(), 2 + 45);
        assert_eq!(transcript(&program(45), 1, true, &Plain)[22], "  line 21");
        let mut successful = program(11);
        successful.ended = Some(ProgramEnd { at_ns: 2_500_000_000, status: 0 });
        assert_eq!(transcript(&successful, 1, false, &Plain)[5], "  … 5 more lines (-v shows them)");
    }

    #[test]
    fn long_transcripts_are_only_counted_if_nothing_went_wrong() {
        let success =
            ProgramRun { ended: Some(ProgramEnd { at_ns: 2_500_000_000, status: 0 }), ..program(4) };
        let shown = |programs, verdict, level| {
            sections(&Summary { programs, verdict, ..crate::example::summary() }, Some(level), &Plain)
        };
        let successes = |count| vec![success.clone(); count];
        let counted = [["programs", "  3 of 3 programs ended with exit status 0 (-v shows their output)"]];
        assert_eq!(shown(successes(3), Verdict::Passed, Interest::Story), counted);
        assert_eq!(shown(successes(2), Verdict::Passed, Interest::Story).len(), 2);
        assert_eq!(shown(successes(3), Verdict::Passed, Interest::Detail).len(), 3);
        assert_eq!(shown(successes(3), Verdict::Nondeterministic, Interest::Story).len(), 3);
        assert_eq!(shown(vec![success.clone(), program(9)], Verdict::Passed, Interest::Story).len(), 2);
    }

    #[test]
    fn of_a_very_long_line_the_beginning_is_shown() {
        assert_eq!(cut(&"#".repeat(LONGEST_LINE)), "#".repeat(LONGEST_LINE));
        assert_eq!(cut(&"#".repeat(LONGEST_LINE + 1)), format!("{} … 321 more characters", "#".repeat(80)));
    }
}
