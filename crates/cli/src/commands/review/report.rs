//! A review in words, for the terminal and for the page.

use rcsim_observe::{ActionKind, EventKind, Summary, Verdict};
use rcsim_protocol::phrases::{agreeing, counted, counted_with_commas};
use rcsim_report::answer::{self, AnswerRow};
use rcsim_report::table::{Align, table};
use rcsim_report::{Interest, Paint, Style, VerdictText, rounded, wrap};

use super::Review;
use crate::output::terminal::{Ansi, Terminal};
use rcsim_explore::review::changes::ReviewAdvice;
use rcsim_explore::review::situations::SituationKind;
use rcsim_explore::review::trials::{Risk, RiskFigures, Standing};

/// Without `-v`, so many risks have their cause below them.
const CAUSES_SHOWN: usize = 3;
/// Without `-v`, a group lists so many risks.
const RISKS_SHOWN: usize = 7;
/// Without `-v`, so many situations are compared before and after the changes.
const GAINS_SHOWN: usize = 4;
/// A smaller difference between two runs may be luck.
const CLEAR_WRITES: u64 = 10;
const CLEAR_NS: u64 = 1_000_000_000;

/// The heading under which a risk is listed.
pub(super) fn group(risk: &Risk) -> &'static str {
    match (risk.situation.kind, risk.worst().standing) {
        (SituationKind::Everyday, Standing::Harmed) => "harms that this cluster could avoid",
        (SituationKind::Everyday, Standing::Undecided) => "not decided",
        (SituationKind::Everyday, Standing::Accepted) => "harms that you accept",
        (SituationKind::Everyday, Standing::Unharmed) => "costs without a lasting harm",
        _ => "combinations, which do not decide the verdict",
    }
}

/// The time down, the time until the clients are served, and the losses.
pub(super) fn cells(figures: RiskFigures) -> [String; 3] {
    let time = |ns: u64| if ns == 0 { "-".to_owned() } else { rounded(ns) };
    let down = if figures.stays_down { "for good".to_owned() } else { time(figures.down_ns) };
    let clients = match (figures.keeps_failing, figures.stays_down) {
        (true, true) => "for good".to_owned(),
        (true, false) => format!("over {}", rounded(figures.unserved_ns)),
        (false, _) => time(figures.unserved_ns),
    };
    let lost = match (figures.lost_keys, figures.lost_writes) {
        (0, 0) => "-".to_owned(),
        (0, writes) => counted_with_commas(writes, "write"),
        (keys, _) => counted_with_commas(keys, "key"),
    };
    [down, clients, lost]
}

/// Why a run went as it did.
pub(super) fn cause(run: &Summary) -> String {
    let how = run.impact.causes.first().map(|it| it.how.clone()).unwrap_or_default();
    let has_missed_limit = run.expectations.iter().any(|it| it.held() == Some(false));
    let needs_reason = run.verdict != Verdict::Passed && (how.is_empty() || has_missed_limit);
    let mut clauses = Vec::from_iter(needs_reason.then(|| VerdictText::of(run).short_sentence(run)));
    clauses.extend(how);
    let failed_probes = run.coverage.get(EventKind::ProbeFailed.name());
    clauses.extend(
        failed_probes
            .map(|count| format!("the liveness probe failed {}", counted_with_commas(*count, "attempt"))),
    );
    clauses.extend(
        has_needless_failover(run)
            .then(|| "a replica took over, although its master had only stalled".to_owned()),
    );

    if run.verdict == Verdict::Passed {
        let has_lost = !run.losses.is_empty() || !run.impact.data_losses.is_empty();
        let costs = answer::rows(run, false)
            .into_iter()
            .filter(|row| row.label == "down" || has_lost && row.label == "lost");
        clauses.extend(costs.filter_map(|row| row.lines.into_iter().nth(1)));
    }
    clauses.join("; ")
}

fn has_needless_failover(run: &Summary) -> bool {
    let is_stall = |fault: usize| run.faults[fault].kind == Some(ActionKind::Pause);
    run.impact.faults.iter().any(|it| it.failovers > 0 && is_stall(it.fault))
}

/// The names of the harms of a run, as `--accept` takes them.
pub(super) fn harms(run: &Summary) -> Vec<&'static str> {
    run.judgement().harms().chain(&run.judgement().accepted).map(|it| it.name()).collect()
}

pub(super) fn verdict(review: &Review<'_>) -> String {
    let sentence = |standing, one, many| {
        let count = review.everyday(standing);
        format!("{} {}", counted(count, "everyday situation"), agreeing(count, one, many))
    };
    let code = review.verdict().exit_code();
    match review.verdict() {
        Verdict::Passed => {
            "passed (exit code 0): no everyday situation does a harm that you have not accepted".to_owned()
        }
        Verdict::Violated => format!(
            "harmed (exit code {code}): {} that you have not accepted",
            sentence(Standing::Harmed, "does a harm", "do harms")
        ),
        _ => format!(
            "inconclusive (exit code {code}): {} be decided",
            sentence(Standing::Undecided, "could not", "could not")
        ),
    }
}

pub(super) fn search(review: &Review<'_>) -> String {
    let search = &review.search;
    let plans = format!("{} with faults of all kinds", counted(search.trials.len(), "random plan"));
    match search.worst().standing {
        Standing::Unharmed | Standing::Accepted => format!("{plans} found no unknown bug"),
        _ => {
            let run = &search.worst().run;
            format!(
                "of {plans}, at least one has not passed: {}. Repeat it with: {}",
                VerdictText::of(run).short_sentence(run),
                review.command(search)
            )
        }
    }
}

/// The situations that the changes affect, each with its risk before and after, the gravest first. The title
/// has the length of the fault, which must be the same for a fair comparison.
pub(super) fn gains<'r>(review: &'r Review<'_>, advice: &'r ReviewAdvice) -> Vec<(&'r Risk, &'r Risk)> {
    let pair = |before: &'r Risk| {
        Some((
            before,
            advice.risks.iter().find(|it| it.situation.scenario.name == before.situation.scenario.name)?,
        ))
    };
    review.risks.iter().filter_map(pair).filter(|(before, after)| differs_clearly(before, after)).collect()
}

/// Any change shifts the timing a little, which is no effect of it.
fn differs_clearly(before: &Risk, after: &Risk) -> bool {
    let [old, new] = [before, after].map(|risk| risk.worst().figures);
    let is_far = |one: u64, other: u64, least: u64| one.abs_diff(other) >= least.max(one.max(other) / 5);
    before.worst().standing != after.worst().standing
        || old.stays_down != new.stays_down
        || is_far(old.lost_keys, new.lost_keys, 1)
        || is_far(old.lost_writes, new.lost_writes, CLEAR_WRITES)
        || !old.stays_down
            && (is_far(old.down_ns, new.down_ns, CLEAR_NS)
                || is_far(old.unserved_ns, new.unserved_ns, CLEAR_NS))
}

/// What the cluster with all changes still suffers from.
pub(super) fn remainder(advice: &ReviewAdvice) -> String {
    let is_left = |it: &&Risk| {
        it.situation.kind == SituationKind::Everyday && it.worst().standing >= Standing::Undecided
    };
    match Vec::from_iter(advice.risks.iter().filter(is_left).map(|it| it.situation.name.as_str()))[..] {
        [] => "with these changes, the review passes".to_owned(),
        ref names => {
            format!("even with these changes, the review does not pass, because of {}", names.join(", "))
        }
    }
}

pub(super) fn text(review: &Review<'_>, terminal: &Terminal) -> String {
    let width = terminal.report_width();
    let is_short = matches!(terminal.level, None | Some(Interest::Story));
    let row = |label, line: String| AnswerRow::new(label, Style::Heading, line);
    let runs = review.risks[0].trials.len();

    let mut lines =
        vec![format!("{}; the worst of {runs} runs of each situation", review.cluster.description())];
    lines.extend(risk_table(review, is_short, width));

    let mut rows = vec![row("search", search(review))];
    if !review.cluster.assumed.is_empty() {
        rows.push(row("assumed", review.cluster.assumed.join("; ")));
    }
    match &review.advice {
        Some(advice) => rows.extend(advice_rows(review, advice, is_short)),
        None if review.verdict() != Verdict::Passed => {
            rows.push(row("change", "none of those that rcsim knows has helped".to_owned()))
        }
        None => {}
    }
    lines.push(String::new());
    lines.extend(answer::lines(&rows, width, &Ansi));

    lines.push(String::new());
    lines.extend(wrap(&format!("verdict: {}", verdict(review)), width, "  "));
    lines.extend(
        review.advice.iter().map(|advice| format!("with the changes: {}", review.command_with(advice))),
    );
    let repeated = review.risks.iter().take(if is_short { 1 } else { usize::MAX });
    lines.extend(repeated.map(|risk| format!("repeat: {}", review.command(risk))));
    lines.join("\n") + "\n"
}

fn risk_table(review: &Review<'_>, is_short: bool, width: usize) -> Vec<String> {
    let mut rows = Vec::new();
    // For each row, the lines below it.
    let mut notes: Vec<Vec<String>> = Vec::new();
    let mut causes = 0;
    for risks in review.risks.chunk_by(|one, other| group(one) == group(other)) {
        rows.push([group(&risks[0]), "down", "clients", "lost", "harmed"].map(str::to_owned).to_vec());
        notes.push(Vec::new());
        let shown = if is_short && risks.len() > RISKS_SHOWN + 1 { RISKS_SHOWN } else { risks.len() };
        for risk in &risks[..shown] {
            let worst = risk.worst();
            let harmed = match risk.harmed_runs() {
                0 => "-".to_owned(),
                count => format!("{count} of {}", risk.trials.len()),
            };
            rows.push(
                [&[format!("  {}", risk.situation.scenario.name)][..], &cells(worst.figures), &[harmed]]
                    .concat(),
            );

            let decides =
                risk.situation.kind == SituationKind::Everyday && worst.standing >= Standing::Undecided;
            let has_cause =
                !is_short || decides && causes < CAUSES_SHOWN || has_needless_failover(&worst.run);
            causes += usize::from(has_cause);
            let harms = harms(&worst.run).into_iter().map(|it| format!(" [{it}]"));
            let note = cause(&worst.run) + &String::from_iter(harms);
            notes.push(if has_cause && !note.is_empty() {
                wrap(&format!("    {note}"), width, "    ")
            } else {
                Vec::new()
            });
        }
        if shown < risks.len() {
            notes
                .last_mut()
                .expect("a group has a row")
                .push(format!("  and {} lesser ones, which -v shows", risks.len() - shown));
        }
    }

    let mut lines = Vec::new();
    for (line, notes) in table(&rows, &[Align::Left, Align::Right, Align::Right, Align::Right, Align::Right])
        .into_iter()
        .zip(notes)
    {
        if line.starts_with(' ') {
            lines.push(line);
        } else {
            lines.extend([String::new(), Ansi.paint(Style::Heading, &line)]);
        }
        lines.extend(notes.iter().map(|it| rcsim_report::escape::in_line(it).to_string()));
    }
    lines
}

fn advice_rows(review: &Review<'_>, advice: &ReviewAdvice, is_short: bool) -> Vec<AnswerRow> {
    let change_row = |change: &rcsim_explore::review::changes::AdvisedChange| {
        AnswerRow::new("change", Style::Good, change.steps().join("; "))
            .with([format!("price: {}", change.price)])
    };
    let mut rows = Vec::from_iter(advice.changes.iter().map(change_row));

    let gains = gains(review, advice);
    let shown = gains.iter().take(if is_short { GAINS_SHOWN } else { usize::MAX });
    let lines = shown
        .map(|(before, after)| format!("{}: {}", before.situation.scenario.name, difference(before, after)));
    rows.push(AnswerRow::new("together", Style::Heading, remainder(advice)).with(lines));
    rows
}

/// The figures that differ, such as `down 20s → 8s`.
pub(super) fn difference(before: &Risk, after: &Risk) -> String {
    let [old, new] = [before, after]
        .map(|risk| cells(risk.worst().figures).map(|it| if it == "-" { "0".to_owned() } else { it }));
    let changed = |index: &usize| old[*index] != new[*index];
    // The clients mostly follow the time down.
    let indexes =
        [0, 2].into_iter().filter(changed).chain([1].into_iter().filter(|it| changed(it) && !changed(&0)));
    let clauses = Vec::from_iter(
        indexes
            .map(|index| format!("{} {} → {}", ["down", "clients", "lost"][index], old[index], new[index])),
    );
    if clauses.is_empty() {
        format!("harmed runs {} → {}", before.harmed_runs(), after.harmed_runs())
    } else {
        clauses.join(", ")
    }
}
