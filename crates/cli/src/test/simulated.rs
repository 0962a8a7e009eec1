//! Runs the command of `rcsim test` inside the simulation.

use std::sync::atomic::Ordering;

use rcsim_runner::{Options, Servers};
use rcsim_scenario::{ActionKind, Entry, Scenario};
use rcsim_search::{Abilities, Ending, Observed};

use super::{Venue, around_file, default_source};
use crate::arguments::{ProgramArguments, TestArguments};
use crate::exit::CommandError;
use crate::servers::OpenBinaries;
use crate::terminal::Terminal;
use crate::{interrupt, programs};

/// A command with one of these words runs tests, which need not cope with the data of a run that was killed.
const TEST_WORDS: [&str; 11] =
    ["test", "tests", "pytest", "unittest", "jest", "vitest", "mocha", "ava", "rspec", "phpunit", "junit"];

pub(super) struct Simulated<'a> {
    arguments: &'a TestArguments,
    base: Scenario,
    servers: Servers,
}

impl<'a> Simulated<'a> {
    pub(super) fn new(
        arguments: &'a TestArguments,
        binaries: &OpenBinaries,
        terminal: &Terminal,
    ) -> Result<Simulated<'a>, CommandError> {
        let TestArguments { common, servers, program, .. } = arguments;
        let source = match arguments.scenario.as_deref() {
            None => default_source(),
            name => programs::find_source(name, (common, servers, program), terminal)?,
        };
        let (scenario, seed) = programs::scenario(&source, common, program, terminal)?;
        Ok(Simulated {
            arguments,
            servers: binaries.servers_for(&scenario)?,
            base: Scenario { seed: Some(seed), ..scenario },
        })
    }

    /// Why the command is not killed; `None` if it can be.
    fn obstacle_to_killing(&self) -> Option<&'static str> {
        let names = self.arguments.program.words.iter().filter_map(|word| word.rsplit('/').next());
        if names
            .flat_map(|name| name.split(|it: char| !it.is_alphabetic()))
            .any(|word| TEST_WORDS.contains(&word))
        {
            return Some("killing the command, which runs tests");
        }
        let mut twice = self.base.clone();
        let first = twice.timeline.iter().find(|entry| is_command(entry))?.clone();
        twice.timeline.push(Entry { id: format!("{}-again", first.id), ..first });
        let passes = self.run(&twice).is_ok_and(|run| run.ending == Ending::Passed);
        (!passes).then_some("killing the program, which cannot run twice on the same data")
    }
}

impl Venue for Simulated<'_> {
    fn base(&self) -> &Scenario {
        &self.base
    }

    fn run(&self, scenario: &Scenario) -> Result<Observed, String> {
        let (options, interrupted) = (Options::seeded(scenario.seed.unwrap_or(1)), interrupt::flag());
        let go_on = || !interrupted.load(Ordering::Relaxed);
        let ran = rcsim_runner::run_with_servers(scenario, &options, &self.servers, &go_on, &mut ());
        let (summary, binaries) = ran.map_err(|error| error.to_string())?;
        if !binaries.crashes.is_empty() || summary.verdict == rcsim_observe::Verdict::Unknown {
            return Err(rcsim::verdict_line(&summary));
        }
        Ok(Observed::of_programs(scenario, summary))
    }

    fn abilities(&self, calm: &Observed) -> Abilities {
        let obstacle = self.obstacle_to_killing();
        let has_others = calm.summary.judgement().applications().iter().any(|it| it.name != programs::HOST);
        let not_tried =
            obstacle.into_iter().chain(has_others.then_some("killing the scenario's other programs"));
        Abilities {
            killable: Vec::from_iter(obstacle.is_none().then(|| programs::HOST.to_owned())),
            can_pause: true,
            not_tried: not_tried.map(str::to_owned).collect(),
        }
    }

    fn repeat(&self) -> Vec<Option<String>> {
        // The saved scenario has the ports.
        let program = ProgramArguments { port: None, ..self.arguments.program.clone() };
        around_file(&["run"], [self.arguments.servers.words(), program.to_words()].concat())
    }

    fn jobs(&self) -> usize {
        self.arguments.parallel.jobs()
    }
}

fn is_command(entry: &Entry) -> bool {
    entry.action.kind() == ActionKind::Exec
        && entry.action.program().is_some_and(|it| it.terminal == programs::HOST)
}
