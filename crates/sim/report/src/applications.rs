//! Reports the user's own programs and hosts: their output, their lost writes, what they wait for, and whether they met a
//! fault.

use std::collections::BTreeMap;

use rcsim_observe::program_failure::without_colours;
use rcsim_observe::summary::{Millis, ProgramRun};
use rcsim_observe::{
    ActionKind, Application, AwaitedAnswer, Event, Finding, Loss, PendingRequest, Record, Summary,
};
use rcsim_protocol::phrases::{counted_with_commas, enumerated};
use serde_json::{Value, json};

use crate::answer::AnswerRow;
use crate::failed_application::failures_of;
use crate::gaps;
use crate::narration::StoryLine;
use crate::paint::Style;
use crate::programs::cut;
use crate::requests::RunRequests;
use crate::secrets::Secrets;
use crate::sentence::{Interest, Symbol, say};
use crate::time::{millis_json, second_digits, stamp};
use crate::verdict::status_in_words;

/// Without details, the story has this many lines from each end of an application's output.
const LINES_AT_EACH_END: usize = 6;
/// The number of an application's waits that are listed.
const WAITS_SHOWN: usize = 3;

/// How to see the lines of an application's output that the story leaves out. It is of use only in a terminal.
pub const HIDDEN_OUTPUT_HINT: &str = "-v shows them";

/// The next step if two runs of a program with one seed differ.
pub const WHY_RUNS_DIFFER: &str = "a program does not repeat if it takes random numbers from the processor (RDRAND), or if \
    it depends on addresses of code or of the stack, which a container can keep random";

/// Whether a story with applications leaves a record out: each of their writes has one, and an exit follows the output.
pub(crate) fn replaces(record: &Record, run: &Summary) -> bool {
    match record.event {
        Event::KeysChanged { slot, .. } => slot.is_some(),
        Event::ProgramEnded { fault, .. } => run.faults[fault as usize].kind == Some(ActionKind::Exec),
        _ => false,
    }
}

/// The lines for the story.
pub(crate) fn story(run: &Summary, level: Interest) -> Vec<StoryLine> {
    let mut lines = Vec::new();
    for application in &run.applications {
        let mut add = |at_ns, symbol, verb, rest, why| {
            let sentence = say(symbol, Interest::Story, verb, rest, why);
            lines.push(StoryLine {
                at_ns,
                last_ns: at_ns,
                who: vec![application.name.clone()],
                sentence,
                again: 0,
            });
        };
        let said = output(run, application, true);
        let is_long = level == Interest::Story && said.len() > 3 * LINES_AT_EACH_END;
        let hidden = if is_long { LINES_AT_EACH_END..said.len() - LINES_AT_EACH_END } else { 0..0 };
        for (index, (at_ns, text)) in said.into_iter().enumerate() {
            if !hidden.contains(&index) {
                add(at_ns, Symbol::Rest, "prints", format!("\"{}\"", cut(&text)), String::new());
            } else if index == hidden.start {
                add(
                    at_ns,
                    Symbol::Rest,
                    "prints",
                    format!("{} more lines", hidden.len()),
                    HIDDEN_OUTPUT_HINT.to_owned(),
                );
            }
        }
        for end in programs(run, application).filter_map(|program| program.ended) {
            add(end.at_ns, Symbol::Rest, "ends", format!("with exit status {}", end.status), String::new());
        }
        let children = if level == Interest::Story { LINES_AT_EACH_END } else { usize::MAX };
        for &(at_ns, status) in application.failed_children.iter().take(children) {
            add(at_ns, Symbol::Down, "loses", "a child process".to_owned(), status_in_words(status));
        }
        for (count, loss) in loss_groups(run, application) {
            let by = run.names.place(loss.acknowledged_by.unwrap_or(loss.owner));
            let what = format!("{} that {by} has acknowledged", counted_with_commas(count, "write"));
            // The reply may still be in flight when the write is lost.
            add(
                loss.noticed_ns.max(loss.acknowledged_ns),
                Symbol::Down,
                "loses",
                what,
                loss.cause.sentence().to_owned(),
            );
        }
        for wait in waits(run, application) {
            add(run.sim_ns, Symbol::Rest, "is", format!("still waiting for {wait}"), String::new());
        }
    }
    lines
}

/// The clause for a run in which no application has met a fault.
pub fn untested(run: &Summary) -> Option<String> {
    let applications = &run.applications;
    let names: Vec<String> = applications.iter().map(|it| it.name.clone()).collect();
    (!names.is_empty() && !applications.iter().any(|it| it.has_met_fault))
        .then(|| format!("{} met no fault", enumerated(&names, "and")))
}

/// The application whose program a finding is about.
pub fn behind_finding<'a>(run: &'a Summary, finding: &Finding) -> Option<&'a Application> {
    let id = finding.facts.entry.as_deref()?;
    let entry = run.faults.iter().find(|it| it.id == id && it.kind == Some(ActionKind::Exec))?;
    run.applications.iter().find(|application| entry.targets().contains(&application.name))
}

/// A line about the real files that each program has read.
pub(crate) fn inputs(run: &Summary) -> impl Iterator<Item = String> {
    run.applications.iter().filter_map(|application| {
        let (count, digest) = application.files_read?;
        let files = counted_with_commas(count.into(), "file");
        Some(format!(
            "{} read {files} (digest {digest:016x}){}; with other files or paths the run may differ",
            application.name,
            gaps::installation_in_words(application)
        ))
    })
}

/// The rows below the verdict.
pub(crate) fn rows(run: &Summary) -> Vec<AnswerRow> {
    let applications = &run.applications;
    let spared = Vec::from_iter(applications.iter().filter(|it| !it.has_met_fault).map(|it| it.name.clone()));
    let untested = (!spared.is_empty()).then(|| {
        let who = enumerated(&spared, "and");
        let line = format!("{who} met no fault: none made a request fail, wait or go to another node");
        AnswerRow::new("untested", Style::Doubt, line)
    });
    let lines = Vec::from_iter(
        applications
            .iter()
            .flat_map(|it| waits(run, it).into_iter().map(|wait| format!("{}, for {wait}", it.name))),
    );
    let waiting = (!lines.is_empty()).then_some(AnswerRow { label: "waiting", lines, style: Style::Doubt });
    untested
        .into_iter()
        .chain(waiting)
        .chain(gaps::row(applications))
        .chain(crate::discarded_files::row(run))
        .collect()
}

pub(crate) fn json(run: &Summary) -> Value {
    let millis = |ns| millis_json(Millis::from_ns(ns));
    let wait = |request: &PendingRequest| {
        let (awaited, command) = match &request.awaited {
            AwaitedAnswer::Reply(command) => ("reply", Some(command)),
            AwaitedAnswer::Message => ("message", None),
            _ => ("connection", None),
        };
        let node = request.node.map(|node| run.names.place(node));
        json!({ "for": awaited, "command": command, "node": node, "since_ms": millis(request.since_ns) })
    };
    let object = |application: &Application| {
        let notes =
            application.notes.iter().map(|(at_ns, text)| json!({ "at_ms": millis(*at_ns), "text": text }));
        json!({
            "name": application.name,
            "discarded_files": application.discarded_files,
            "met_fault": application.has_met_fault,
            "waiting": Value::from_iter(application.waiting.iter().map(wait)),
            "files_read": application.files_read.map(|(count, digest)| json!({ "count": count, "digest": format!("{digest:016x}") })),
            "installation": gaps::installation_json(application),
            "gaps": gaps::json(application),
            "notes": Value::from_iter(notes),
        })
    };
    run.applications.iter().map(object).collect()
}

fn programs<'a>(run: &'a Summary, application: &'a Application) -> impl Iterator<Item = &'a ProgramRun> {
    run.programs.iter().filter(move |program| {
        program.terminal == application.name
            && run.faults.iter().any(|it| it.id == program.id && it.kind == Some(ActionKind::Exec))
    })
}

/// The notes of an application and the lines of its programs, each after the time of its last text in ns. Unless
/// `is_whole`, the lines that a failure sums up are left out.
pub fn output(run: &Summary, application: &Application, is_whole: bool) -> Vec<(u64, String)> {
    let mut all = application.notes.clone();
    for program in programs(run, application) {
        let mut lines = Vec::<(u64, String)>::new();
        let mut is_line_open = false;
        for said in &program.output {
            for piece in said.text.split_inclusive('\n') {
                let text = piece.trim_end_matches(['\r', '\n']);
                let open_line = if is_line_open { lines.last_mut() } else { None };
                match open_line {
                    Some(_) if text.trim().is_empty() && piece.ends_with('\n') => {}
                    // A test runner begins a line before a test, and adds the result afterwards.
                    Some((at_ns, line)) => (*at_ns, *line) = (said.at_ns, std::mem::take(line) + text),
                    None => lines.push((said.at_ns, text.to_owned())),
                }
                is_line_open = !piece.ends_with('\n');
            }
        }
        let failures = if is_whole { Vec::new() } else { failures_of(run, program) };
        for failure in &failures {
            lines
                .iter_mut()
                .take(failure.span.end)
                .skip(failure.span.start)
                .for_each(|(_, line)| line.clear());
        }
        if failures.iter().any(|it| it.test.is_some()) {
            // The rest is the test runner's summary.
            let last_ns =
                application.requests.all().iter().rfind(|it| it.command().is_some()).map(|it| it.sent_ns);
            lines.retain(|(at_ns, _)| Some(*at_ns) <= last_ns);
        }
        all.extend(lines);
    }
    let secrets = Secrets::of(run);
    all.iter_mut().for_each(|(_, line)| *line = secrets.masked(&without_colours(line)));
    all.retain(|(_, line)| !line.trim().is_empty());
    all
}

/// The beginning of the command line of each program.
pub fn command_lines(run: &Summary) -> Vec<String> {
    let entries = run.faults.iter().filter(|it| it.kind == Some(ActionKind::Exec));
    entries.filter_map(|it| it.says.as_deref()).map(crate::fault::beginning).collect()
}

/// A line of the story for each request.
pub(crate) fn request_lines(run: &Summary) -> Vec<StoryLine> {
    Vec::from_iter(RunRequests::of(run).all().into_iter().map(|it| {
        let (verb, way) = if it.logged.command().is_some() { ("sends", "to") } else { ("gets", "from") };
        let sentence =
            say(Symbol::Rest, Interest::Trace, verb, format!("{way} {}", it.line(usize::MAX, None)), "");
        let at_ns = it.logged.sent_ns;
        StoryLine { at_ns, last_ns: at_ns, who: vec![it.application.name.clone()], sentence, again: 0 }
    }))
}

/// The size and the first of each group of lost writes that have the same moment, node and cause.
fn loss_groups<'a>(run: &'a Summary, application: &Application) -> Vec<(u64, &'a Loss)> {
    let mut groups = BTreeMap::new();
    for loss in run.losses.iter().filter(|loss| loss.client == application.client) {
        groups.entry((loss.noticed_ns, loss.acknowledged_by, loss.cause)).or_insert((0, loss)).0 += 1;
    }
    groups.into_values().collect()
}

fn waits(run: &Summary, application: &Application) -> Vec<String> {
    let since = |request: &PendingRequest| stamp(request.since_ns, second_digits(run));
    let shown = application.waiting.iter().take(WAITS_SHOWN);
    let others = application.waiting.len().saturating_sub(WAITS_SHOWN) as u64;
    let others =
        (others > 0).then(|| format!("answers on {}", counted_with_commas(others, "more connection")));
    shown.map(|it| format!("{} since {}", it.in_words(&run.names), since(it))).chain(others).collect()
}
