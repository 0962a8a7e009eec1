//! The meanings of the exit codes (`docs/reference/exit-codes.md`).

use rcsim_observe::Verdict;
use rcsim_report::verdict_word;

use super::Meaning;

struct ExitCode {
    number: &'static str,
    verdict: Option<&'static str>,
    meaning: &'static str,
    /// Its meaning after `rcsim test`, which judges a program by all its runs. Empty if it is the same.
    after_test: &'static str,
}

const ALL: [ExitCode; 9] = [
    ExitCode {
        number: "0",
        verdict: Some("passed"),
        meaning: "Every expectation was met, no invariant was violated apart from known weaknesses and expected findings, \
                  and the run left no harm that the scenario does not accept. An outage that has ended, and the loss of a \
                  master's last writes, are no harm: see the lines below the verdict.",
        after_test: "the search has no finding that fails it.",
    },
    ExitCode {
        number: "1",
        verdict: Some("violated"),
        meaning: "A safety invariant was violated, a server binary crashed, your program failed, or an expectation of the \
                  scenario was not met.",
        after_test: "your program has a bug: it gives a wrong result, or never recovers.",
    },
    ExitCode {
        number: "2",
        verdict: None,
        meaning: "The command line or the scenario is invalid, or a server binary cannot be simulated.",
        after_test: "the arguments are invalid, or your program fails even without faults, or gets no request served.",
    },
    ExitCode {
        number: "3",
        verdict: Some("liveness"),
        meaning: "The faults ended, but the cluster did not recover in time. Or it missed the deadline of an `eventually` \
                  expectation.",
        after_test: "",
    },
    ExitCode {
        number: "4",
        verdict: Some("nondeterministic"),
        meaning: "Two runs of the same input differed. Unless they ran a program of yours, this is a bug in rcsim.",
        after_test: "a run has shown a bug of your program, but a second run did not repeat it.",
    },
    ExitCode {
        number: "5",
        verdict: Some("inconclusive"),
        meaning: "No check has failed, but the run has not earned a pass. It tested too little, for example because a fault \
                  had no effect, or it left a harm such as a lasting outage, or it passes only with an assumed value. The \
                  verdict line has the reason. JSON calls this verdict \"vacuous\".",
        after_test: "there is no certain bug: the findings are for a person to review, a test ended before its fault \
                     did, or the program is flaky or depends on what Redis does not guarantee. Without such a finding, \
                     the faults did not reach its requests.",
    },
    ExitCode {
        number: "6",
        verdict: Some("unknown"),
        meaning: "A budget ran out before there was a verdict, so repeat the command with a larger one. Or a \
                  linearizability check reached its step limit.",
        after_test: "the --budget ran out before all faults were tried, or a run could not be judged. With \
                     --fail-on, an unfinished search has this code only if it made no run.",
    },
    ExitCode {
        number: "70",
        verdict: None,
        meaning: "rcsim has a bug. Please report it, with the last lines of the output.",
        after_test: "",
    },
    ExitCode {
        number: "130",
        verdict: None,
        meaning: "The command was interrupted by Ctrl-C. The finished results were written.",
        after_test: "",
    },
];

/// The exit code with this number or verdict.
pub(super) fn find(code: &str) -> Option<Meaning> {
    let code = code.to_ascii_lowercase();
    let code = if code == Verdict::Vacuous.name() { verdict_word(Verdict::Vacuous) } else { &code };
    let found = ALL.iter().find(|it| it.number == code || it.verdict == Some(code))?;
    let verdict = found.verdict.map(|verdict| format!(", for the verdict \"{verdict}\"")).unwrap_or_default();
    let mut text = format!("{}\n", found.meaning);
    if !found.after_test.is_empty() {
        text += &format!("\nFrom `rcsim test` it means that {}\n", found.after_test);
    }
    Some(Meaning::new(found.number, &format!("an exit code{verdict}"), &text))
}

/// All numbers and verdicts.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    ALL.iter().flat_map(|it| it.verdict.into_iter().chain([it.number]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_are_those_of_the_verdicts() {
        use Verdict::{Liveness, Nondeterministic, Passed, Unknown, Vacuous, Violated};
        for verdict in [Passed, Violated, Liveness, Nondeterministic, Vacuous, Unknown] {
            let meaning = find(verdict.name()).expect("a verdict");
            assert_eq!(meaning.id, verdict.exit_code().to_string());
            // No search ends with the verdict "liveness".
            assert_eq!(meaning.text.contains("`rcsim test`"), verdict != Liveness, "{}", meaning.text);
        }
    }
}
