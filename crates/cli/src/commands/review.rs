//! `rcsim review`: what can go wrong with a cluster, and what to change. The experiments are in
//! [`rcsim_explore::review`].
//!
//! | Module | Contents |
//! |---|---|
//! | `files` | the owner's files, combined into one cluster |
//! | `subject` | that cluster with the options and the assumed values |
//! | `report`, `json`, `page` | the output |

mod files;
mod json;
mod page;
mod report;
mod subject;

use std::path::Path;

use rcsim_explore::review::{changes, situations};
use rcsim_observe::Verdict;
use rcsim_report::shell;
use rcsim_scenario::Scenario;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{ReviewArguments, TableFormat};
use crate::interrupt;
use crate::output::destination::{Destination, OutputKind};
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;
use rcsim_explore::review::changes::ReviewAdvice;
use rcsim_explore::review::situations::{Situation, SituationKind};
use rcsim_explore::review::trials::{ReviewBench, Risk, Standing};
use subject::ReviewedCluster;

/// All that a review has found.
struct Review<'a> {
    arguments: &'a ReviewArguments,
    cluster: &'a ReviewedCluster,
    /// The gravest first.
    risks: Vec<Risk>,
    search: Risk,
    advice: Option<ReviewAdvice>,
}

/// Reviews the cluster, or prints the scenario of one situation.
pub(crate) fn review(arguments: &ReviewArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let cluster = ReviewedCluster::read(arguments, terminal)?;
    let situations = situations::all(&cluster.scenario).map_err(|text| CommandError::from_lines(&text))?;
    let search = situations::search(&cluster.scenario).map_err(|text| CommandError::from_lines(&text))?;
    let quiet =
        situations::without_fault(&cluster.scenario).map_err(|text| CommandError::from_lines(&text))?;
    let first_seed = arguments.seed.unwrap_or(1);
    if let Some(name) = &arguments.print {
        let all = Vec::from_iter(situations.iter().chain([&search, &quiet]));
        terminal.scenario(&with_seed(named(&all, name)?, first_seed).to_json())?;
        return Ok(Exit::Done);
    }

    // A file that must not be replaced is reported before the work.
    let page = Destination::open_if_named(arguments.html.as_deref(), OutputKind::Page)?;
    let saved = arguments.save.as_deref().map_or(Ok(Vec::new()), |folder| open_files(folder, &situations))?;

    let spinner = Spinner::new("reviewing", terminal);
    let show_progress = |text| spinner.update_or_log(text);
    let bench =
        ReviewBench::new(&cluster.scenario, first_seed, &|| !interrupt::was_pressed(), &show_progress);
    check_health(&bench.try_all("no fault", vec![quiet]), arguments)?;
    let mut risks = bench.try_all("situations", situations);
    let search = bench.try_all("search", vec![search]).pop();
    let advice = changes::find(&|overrides| cluster.changed(overrides), &risks, &bench);
    bench.add_causes(&mut risks);
    let Some(search) = search.filter(|it| !interrupt::was_pressed() && !it.trials.is_empty()) else {
        drop(spinner);
        terminal.interrupted("the review has no result; start it again");
        return Ok(Exit::Interrupted);
    };

    let review = Review { arguments, cluster: &cluster, risks, search, advice };
    for (name, file) in saved {
        let risk =
            review.risks.iter().find(|it| it.situation.name == name).expect("each situation was tried");
        file.write_scenario(&with_seed(&risk.situation, risk.worst().run.seed).to_json())?;
    }
    page.map(|file| page::write(&review, file, &spinner)).transpose()?;
    drop(spinner);
    match arguments.format {
        TableFormat::Json => terminal.exact(&format!("{}\n", json::of(&review)))?,
        _ => terminal.result(&report::text(&review, terminal))?,
    }
    Ok(Exit::Judged(review.verdict()))
}

/// Otherwise every situation would be blamed for the same trouble.
fn check_health(quiet: &[Risk], arguments: &ReviewArguments) -> Result<(), CommandError> {
    match quiet.iter().find(|it| it.harmed_runs() > 0) {
        Some(risk) => Err(CommandError::Message(format!(
            "the cluster is not healthy even without a fault: {}; to see more, run: {}",
            report::cause(&risk.worst().run),
            command_of(arguments, risk)
        ))),
        None => Ok(()),
    }
}

fn command_of(arguments: &ReviewArguments, risk: &Risk) -> String {
    let mut words = arguments.words();
    words.extend(["--print".to_owned(), risk.situation.name.clone()]);
    format!("{} | rcsim run - --seed {}", shell::command(&words), risk.worst().run.seed)
}

fn named<'s>(all: &[&'s Situation], name: &str) -> Result<&'s Situation, CommandError> {
    all.iter().copied().find(|it| it.name == name).ok_or_else(|| {
        let names = Vec::from_iter(all.iter().map(|it| it.name.as_str())).join(", ");
        CommandError::Message(format!(
            "--print: this cluster has no situation \"{name}\"; choose one of {names}"
        ))
    })
}

fn with_seed(situation: &Situation, seed: u64) -> Scenario {
    Scenario { seed: Some(seed), ..situation.scenario.clone() }
}

fn open_files(folder: &Path, situations: &[Situation]) -> Result<Vec<(String, Destination)>, CommandError> {
    let open = |it: &Situation| {
        let file = Destination::open(&folder.join(format!("{}.json", it.name)), OutputKind::Scenario)?;
        Ok((it.name.clone(), file))
    };
    situations.iter().map(open).collect()
}

impl Review<'_> {
    /// The everyday situations whose worst run has this standing.
    fn everyday(&self, standing: Standing) -> usize {
        let everyday = self.risks.iter().filter(|it| it.situation.kind == SituationKind::Everyday);
        everyday.filter(|it| it.worst().standing == standing).count()
    }

    fn verdict(&self) -> Verdict {
        if self.everyday(Standing::Harmed) > 0 {
            Verdict::Violated
        } else if self.everyday(Standing::Undecided) > 0 {
            Verdict::Vacuous
        } else {
            Verdict::Passed
        }
    }

    /// The command that repeats the worst run of a risk.
    fn command(&self, risk: &Risk) -> String {
        command_of(self.arguments, risk)
    }

    /// The command that reviews the cluster with the advised changes.
    fn command_with(&self, advice: &ReviewAdvice) -> String {
        let mut words = self.arguments.words();
        words
            .extend(self.arguments.seed.into_iter().flat_map(|seed| ["--seed".to_owned(), seed.to_string()]));
        for (path, value) in advice.changes.iter().flat_map(|it| &it.overrides) {
            words.extend(["--set".to_owned(), format!("{path}={value}")]);
        }
        shell::command(&words)
    }
}
