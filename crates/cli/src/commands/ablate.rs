//! `rcsim ablate`: shows what breaks if rules of the protocol are switched off.

mod blind;

use std::sync::atomic::Ordering;

use rcsim_explore::ablation::mutations::MUTATIONS;
use rcsim_explore::ablation::{self, Ablated, RuleTrial, proofs, story};
use rcsim_explore::{Control, Seeds, ShrinkStop};
use rcsim_protocol::phrases::counted_with_commas;
use rcsim_protocol::{Rule, RuleSet, SharedSort};
use serde_json::json;

use crate::commands::shrink::progress_notes;
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{AblateArguments, AblateFormat};
use crate::input::source;
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;
use crate::stopwatch::Stopwatch;
use crate::{interrupt, library};

/// Rules that are switched off together, and the trials for them.
struct AblationSubject {
    /// The title in tables.
    title: String,
    rules: RuleSet,
    trials: Vec<RuleTrial>,
}

/// Tests some rules, or all of them one by one, and prints the results.
pub(crate) fn ablate(arguments: &AblateArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let seeds = Seeds::new(arguments.seed, arguments.seeds);
    let seeds = seeds.map_err(|error| CommandError::Message(error.to_string()))?;
    let interrupted = interrupt::flag();
    let jobs = arguments.parallel.jobs();
    let control = Control { jobs, budget: None, interrupted };
    if arguments.blind {
        return blind::measure(arguments, &control, terminal);
    }
    let given = arguments.scenario.as_deref().map(|name| trial(name, terminal)).transpose()?;
    if !arguments.rules.is_empty() && arguments.format == AblateFormat::Human {
        let rules = arguments.rules.iter().copied().collect();
        return explain(rules, given, seeds, &control, arguments, terminal);
    }
    let watch = Stopwatch::start();
    let mut firsts = Vec::new();
    for subject in subjects(arguments, given.as_ref(), terminal)? {
        let pulse = Spinner::new(&format!("running without {}", names(subject.rules)), terminal);
        let ablated = ablation::ablate(subject.rules, &subject.trials, seeds, &control);
        drop(pulse);
        if interrupted.load(Ordering::Relaxed) {
            terminal.interrupted("the rows above are complete, the others are missing");
            return Ok(Exit::Interrupted);
        }
        firsts.push(ablated.broken.first().map_or(u64::MAX, |broken| broken.seed - arguments.seed + 1));
        match arguments.format {
            AblateFormat::Json => terminal.exact(&format!("{}\n", object(&subject, &ablated)))?,
            AblateFormat::Table | AblateFormat::Human => terminal.result(&row(&subject, &ablated))?,
        }
    }
    terminal.note(&total(&mut firsts, watch));
    Ok(Exit::Done)
}

/// What to test: the given rules together, the thirty mutations, or one rule after the other.
fn subjects(
    arguments: &AblateArguments,
    given: Option<&RuleTrial>,
    terminal: &Terminal,
) -> Result<Vec<AblationSubject>, CommandError> {
    let subject = |title: String, rules: RuleSet| {
        let trials = given.map_or_else(|| places(rules, terminal), |trial| Ok(vec![trial.clone()]))?;
        Ok(AblationSubject { title, rules, trials })
    };
    if arguments.mutations {
        let subjects = MUTATIONS.iter().map(|mutation| {
            let rules = mutation.rules.iter().copied().collect();
            subject(format!("{} | {} | {}", mutation.id, mutation.what, names(rules)), rules)
        });
        return subjects.collect();
    }
    if !arguments.rules.is_empty() {
        let rules = arguments.rules.iter().copied().collect();
        return Ok(vec![subject(names(rules), rules)?]);
    }
    // Rules that can replace each other are switched off together.
    let all = proofs::PROOFS.iter().map(|proof| proof.rules.iter().copied().collect());
    all.map(|rules| subject(names(rules), rules)).collect()
}

/// The scenario with a known proof for these rules, or all trials.
fn places(rules: RuleSet, terminal: &Terminal) -> Result<Vec<RuleTrial>, CommandError> {
    match proofs::proofs_of(rules).next() {
        Some(proof) => Ok(vec![trial(proof.place, terminal)?]),
        None => Ok(ablation::trials()),
    }
}

/// One of the trials, or a scenario as a trial.
fn trial(name: &str, terminal: &Terminal) -> Result<RuleTrial, CommandError> {
    if let Some(trial) = ablation::trials().into_iter().find(|trial| trial.name == name) {
        return Ok(trial);
    }
    let found = source::find(Some(name))?;
    let (scenario, _) = source::for_many_seeds(&found, &Default::default(), terminal)?;
    let name = library::find(&found.name).map_or(name, |embedded| embedded.name);
    Ok(RuleTrial::new(name, scenario))
}

fn names(rules: RuleSet) -> String {
    rules.iter().map(|rule| format!("`{rule}`")).collect::<Vec<_>>().join(", ")
}

/// A row of the table.
fn row(subject: &AblationSubject, ablated: &Ablated) -> String {
    let killed = ablated.by_invariant();
    let killed: Vec<String> = killed.iter().map(|(id, count)| format!("{id} ({count})")).collect();
    let killed = if killed.is_empty() { "–".to_owned() } else { killed.join(", ") };
    let first = ablated.broken.first();
    let place = first.map_or(0, |broken| broken.trial);
    let seed = first.map_or("–".to_owned(), |broken| broken.seed.to_string());
    let title = &subject.title;
    let name = &subject.trials[place].name;
    format!("| {title} | {killed} | `{name}` | {} of {} | {seed} |\n", ablated.broken.len(), ablated.runs)
}

fn object(subject: &AblationSubject, ablated: &Ablated) -> String {
    let first = ablated.broken.first();
    json!({
        "rules": subject.rules.iter().map(Rule::name).collect::<Vec<_>>(),
        "runs": ablated.runs,
        "broken": ablated.broken.len(),
        "invariants": ablated.by_invariant(),
        "scenario": first.map(|broken| &subject.trials[broken.trial].name),
        "seed": first.map(|broken| broken.seed),
    })
    .to_string()
}

/// How many were detected, and how fast.
fn total(firsts: &mut [u64], watch: Stopwatch) -> String {
    firsts.shared_sort();
    let noticed = firsts.iter().filter(|first| **first != u64::MAX).count();
    let median = firsts.get(firsts.len() / 2).filter(|median| **median != u64::MAX);
    let median = median.map_or("–".to_owned(), u64::to_string);
    let seconds = watch.millis() / 1000.0;
    format!(
        "the missing safeguard was detected in {noticed} of {} cases; median number of seeds until detection: \
         {median}; {seconds:.1} s",
        firsts.len()
    )
}

/// Searches for a seed that shows why the rules exist, shrinks its scenario, and compares it with a run with the
/// rules.
fn explain(
    rules: RuleSet,
    given: Option<RuleTrial>,
    seeds: Seeds,
    control: &Control<'_>,
    arguments: &AblateArguments,
    terminal: &Terminal,
) -> Result<Exit, CommandError> {
    let go_on = || !control.interrupted.load(Ordering::Relaxed);
    let out = arguments.out.open()?;
    for about in rules.iter().map(Rule::describe) {
        terminal.result(&format!("{}\n{}\nWithout it: {}\n\n", about.name, about.keeps, about.without))?;
    }
    let pulse = Spinner::new("searching for a seed in which something breaks", terminal);
    let known = given.is_none() && proofs::proofs_of(rules).next().is_some();
    let mut trials = given.map_or_else(|| places(rules, terminal), |trial| Ok(vec![trial]))?;
    let mut ablated = ablation::search(rules, &trials, seeds, control);
    if ablated.broken.is_empty() && known && go_on() {
        trials = ablation::trials();
        ablated = ablation::search(rules, &trials, seeds, control);
    }
    drop(pulse);
    let broken_off = || {
        terminal.interrupted("no failing scenario was ready yet, and nothing was written");
        Ok(Exit::Interrupted)
    };
    if !go_on() {
        return broken_off();
    }
    let Some(broken) = ablated.broken.first() else {
        let why: Vec<&str> = rules.iter().filter_map(proofs::why_harmless).collect();
        let why = if why.is_empty() { String::new() } else { format!("\n{}\n", why.join("\n")) };
        terminal.result(&format!("nothing broke in {}\n{why}", counted_with_commas(ablated.runs, "run")))?;
        return Ok(Exit::Done);
    };
    let trial = &trials[broken.trial];
    terminal
        .note(&format!("the scenario \"{}\" fails with seed {}; shrinking it now", trial.name, broken.seed));
    let pulse = Spinner::new("shrinking", terminal);
    let Some(shrunk) = story::shrink(rules, trial, broken, &go_on, &mut progress_notes(&pulse)) else {
        drop(pulse);
        return broken_off();
    };
    let scenario = shrunk.scenario.to_json();
    let place =
        format!("The scenario \"{}\" with seed {} was shrunk to {}.", trial.name, broken.seed, shrunk.after);
    let story = story::tell(rules, &shrunk);
    drop(pulse);
    let written = out.map_or(Ok(()), |out| out.write_scenario(&scenario));
    terminal.result(&format!("{place}\n\n{story}\n{scenario}"))?;
    written?;
    if shrunk.stop == ShrinkStop::Interrupted {
        terminal.interrupted("the scenario may shrink further");
        return Ok(Exit::Interrupted);
    }
    Ok(Exit::Done)
}
