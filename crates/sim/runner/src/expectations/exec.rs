//! Judges the programs of `exec`: each must end with its exit status, and print its texts.
//!
//! A program that a fault has killed has not failed. But if no program ends by itself, nothing was tested.

use rcsim_observe::program_failure::ProgramFailure;
use rcsim_observe::summary::ProgramRun;
use rcsim_observe::{Application, Examined, Shortfall, Subject};
use rcsim_scenario::{ActionKind, Entry, ProgramSpec};
use rcsim_world::ProgramFacts;

use super::programs::{printed, quote, wrong_end, wrong_output};
use super::shortfall::plain;
use super::{ExpectationResults, Miss, MissedExpectation, REPLY_ID, RunEnd, readable};
use crate::applications::{PATIENCE, is_foreground};

/// The number of a hanging program's waits that are named.
const WAITS_NAMED: usize = 2;

/// How a program has missed an expectation.
struct Failure {
    miss: Miss,
    at_ns: u64,
    effect: &'static str,
    seen: String,
    /// What failures with the same cause have in common. Sweeps group by it, and shrinking preserves it.
    case: String,
    /// What happened instead; `None` if the program was not judged.
    shortfall: Option<Shortfall>,
}

pub(super) fn judge(end: &RunEnd<'_>, all: &mut ExpectationResults) {
    let entries = || end.world.plan().iter().filter(|entry| entry.kind() == ActionKind::Exec);
    let has_exited = |run: &ProgramRun| run.ended.is_some() && !facts_of(run, end).was_killed;
    let has_any_exited = entries().any(|entry| runs_of(entry, end).into_iter().any(has_exited));
    for entry in entries() {
        let Some(ProgramSpec { terminal, exit: Some(wanted), prints, .. }) = entry.program() else {
            continue;
        };
        let runs = runs_of(entry, end);
        let application = end.applications.iter().find(|it| it.name == terminal);
        let mut add = |text: String, result| match result {
            Ok(seen) => all.add_program_met(text, seen),
            Err(failure) => add_failure(entry, application, text, failure, all),
        };
        let wrong = runs.iter().filter(|run| has_exited(run)).find_map(|run| wrong_status(run, wanted));
        let result = match (wrong, runs.last()) {
            (Some(failure), _) => Err(failure),
            (_, None) => Err(unjudged(Miss::Unseen, "it never began".to_owned(), end)),
            (_, Some(run)) if has_exited(run) => Ok("yes"),
            (_, Some(run)) if run.ended.is_none() && is_foreground(entry) => {
                Err(unfinished(run, application, end))
            }
            (_, Some(run)) if run.ended.is_none() => Ok("it still runs, in the background"),
            _ if has_any_exited || !is_foreground(entry) => Ok("a fault killed it"),
            _ => Err(unjudged(
                Miss::Unseen,
                "a fault killed it, and no program ran to its end".to_owned(),
                end,
            )),
        };
        let is_output_complete = result.is_ok();
        add(format!("{terminal} exits with {wanted}"), result.map(str::to_owned));
        if !is_output_complete {
            continue;
        }
        let output = runs.iter().map(|run| run.standard_output()).collect::<String>();
        let mut from = 0;
        for text in prints {
            let shortfall = Some(wrong_output(terminal, &output, text));
            let (text, result) = printed(terminal, &output, &mut from, text);
            let at_ns = runs.last().and_then(|run| run.ended).map_or(end.now_ns, |ended| ended.at_ns);
            let effect = "a program printed something else";
            add(
                text,
                result.map_err(|seen| Failure {
                    miss: Miss::Broken,
                    at_ns,
                    effect,
                    seen,
                    case: "no".to_owned(),
                    shortfall,
                }),
            );
        }
    }
}

fn runs_of<'a>(entry: &Entry, end: &RunEnd<'a>) -> Vec<&'a ProgramRun> {
    end.world.programs().iter().filter(|run| run.id == entry.id).collect()
}

fn facts_of(run: &ProgramRun, end: &RunEnd<'_>) -> ProgramFacts {
    let index = end.world.programs().iter().position(|other| std::ptr::eq(other, run));
    index.and_then(|index| end.world.applications().program_facts(index)).unwrap_or_default()
}

fn add_failure(
    entry: &Entry,
    application: Option<&Application>,
    text: String,
    Failure { miss, at_ns, effect, seen, case, shortfall }: Failure,
    all: &mut ExpectationResults,
) {
    let mut found = MissedExpectation::new(REPLY_ID.to_owned(), at_ns, &text, &seen, miss);
    let when = if application.is_some_and(|it| it.has_met_fault) { "after" } else { "without" };
    found.finding.facts.case = format!("expected: {text}; found {when} a fault: {case}");
    found.finding.facts.entry = Some(entry.id.clone());
    found.finding.facts.effect = Some(effect);
    found.finding.facts.shortfall = shortfall;
    all.add_missed(text, seen, Examined::one(Subject::Programs), found);
}

fn wrong_status(run: &ProgramRun, wanted: u8) -> Option<Failure> {
    let ended = run.ended.filter(|ended| ended.status != i32::from(wanted))?;
    let status = format!("it exited with {}", ended.status);
    let output = run.shown();
    let failure = ProgramFailure::all_in(&output).into_iter().next().unwrap_or_default();
    let line = &failure.line;
    let quote = quote(line);
    Some(Failure {
        miss: Miss::Broken,
        at_ns: ended.at_ns,
        effect: "a program failed",
        seen: if line.is_empty() { status.clone() } else { format!("{status}; it printed {quote:?}") },
        case: failure.exception().map_or(status.clone(), |class| format!("{status} {class}:")),
        shortfall: Some(wrong_end(&run.terminal, run, wanted)),
    })
}

fn unfinished(run: &ProgramRun, application: Option<&Application>, end: &RunEnd<'_>) -> Failure {
    let names = end.world.names();
    let now = readable(end.now_ns);
    let waits = application.iter().flat_map(|it| &it.waiting).take(WAITS_NAMED);
    let waits =
        Vec::from_iter(waits.map(|it| format!("{} since {}", it.in_words(&names), readable(it.since_ns))));
    let awaited = match facts_of(run, end) {
        _ if !waits.is_empty() => waits.join(", and for "),
        ProgramFacts { awaited_programs, .. } if !awaited_programs.is_empty() => {
            format!("its connection to {}", awaited_programs.join(" or "))
        }
        ProgramFacts { is_listening: true, .. } => {
            "a connection (a server needs \"background\": true)".to_owned()
        }
        ProgramFacts { has_lock: true, .. } => "a lock or another thread".to_owned(),
        ProgramFacts { has_timer: true, .. } => "a timer of its own".to_owned(),
        ProgramFacts { awaited_nodes, .. } => match awaited_nodes.first() {
            Some(node) => format!("input on an idle connection to {}", names.place(*node)),
            None => "something other than a node or a timer".to_owned(),
        },
    };
    let due_ns =
        end.world.scenario().until.as_nanos().max(run.started_ns).saturating_add(PATIENCE.as_nanos());
    if end.now_ns < due_ns {
        return unjudged(
            Miss::Undecided,
            format!("the run ended at {now}, while it waited for {awaited}"),
            end,
        );
    }
    let seen = match facts_of(run, end).spins_on {
        Some(host) => format!(
            "it hangs: it spins on the closed connection to {host}; let its loop handle the end of the stream"
        ),
        None => format!(
            "it hangs: at {now} it waits for {awaited}; if it only needs more time, raise `until`, and if it is not meant to \
         end, set `timeline.{}.background=true`",
            run.id
        ),
    };
    Failure {
        miss: Miss::Broken,
        at_ns: end.now_ns,
        effect: "a program hangs",
        seen,
        case: "it hangs".to_owned(),
        shortfall: Some(plain(format!("{} still ran at {now}", run.terminal), "it should end".to_owned())),
    }
}

fn unjudged(miss: Miss, seen: String, end: &RunEnd<'_>) -> Failure {
    Failure {
        miss,
        at_ns: end.now_ns,
        effect: "a program did not run to its end",
        seen,
        case: "no exit".to_owned(),
        shortfall: None,
    }
}
