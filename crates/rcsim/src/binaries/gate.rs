//! The gate for a patch, as `rcsim explore --baseline` runs it.

use std::fmt;
use std::ops::RangeInclusive;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use rcsim_explore::gate::{self, Builds, ChangeKind, GateReport, Gated, Side};
use rcsim_explore::{Control, Method, RunConclusion, Seeds, SweepDefinition};
use rcsim_observe::Verdict;
use rcsim_report::{Interest, Plain, shell};
use rcsim_runner::KnownWeaknesses;
use rcsim_scenario::Scenario;

use super::{Error, Servers};

/// Runs the same plans on a patched build and on its base, and fails only on what the patch adds (`docs/reference/binaries/gate.md`).
/// Unlike the rest of the library, it starts threads, and reads the real clock for its budget.
///
/// ```no_run
/// use rcsim::binaries::{Gate, Servers};
/// use rcsim::prelude::*;
///
/// let scenario = rcsim::parse(r#"{ "name": "anything", "nemesis": { "faults": "everything" } }"#)?;
/// let (patched, base) = (Servers::all("./patched")?, Servers::all("./base")?);
/// let outcome = Gate::new(&scenario, &patched, &base).seeds(1..=200).run()?;
/// assert_eq!(outcome.verdict, Verdict::Passed, "{outcome}");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct Gate {
    scenario: Scenario,
    patched: Servers,
    base: Servers,
    seeds: RangeInclusive<u64>,
    jobs: usize,
    budget: Option<Duration>,
    stops_at_first: bool,
    requires_same: bool,
    shrink_runs: u64,
}

/// The results of a [`Gate`]. [`Display`](fmt::Display) gives the report of the command.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct GateOutcome {
    /// `Violated` with a regression. `Unknown` with an unconfirmed failure, if only the patched build ended in an
    /// error, or if the budget left no pair of runs or an open difference. `Vacuous` if the patch has changed no run,
    /// unless [`Gate::require_same`] asks for that. Otherwise `Passed`.
    pub verdict: Verdict,
    /// The number of seeds that ran on both builds.
    pub pairs: u64,
    /// What the patch adds, the gravest first.
    pub regressions: Vec<Change>,
    /// Crashes and unexplained findings that only the patched build has shown, too rarely to confirm them; and
    /// invariants that rcsim can observe only in the base.
    pub unconfirmed: Vec<Change>,
    /// What the patch removes.
    pub cures: Vec<Change>,
    /// The names of the commands to which the patched build replies differently. They do not affect the verdict.
    pub changed_replies: Vec<String>,
    /// The kinds of first difference, such as `new event full-resync`, the most frequent first.
    pub differences: Vec<String>,
    report: String,
}

/// Something that only one build shows, or shows clearly more often.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Change {
    /// What it is, without the details of a run: `L4 as EL-05`, `lost writes (manual-failover)`.
    pub mark: String,
    /// The smallest known scenario that shows it, with its seed.
    pub scenario: Scenario,
    /// The name under which the commands in the report expect that scenario: `regression-1.json`.
    pub file_name: String,
}

impl Gate {
    /// A gate with the seeds 1 to 100, one job for each core, and no budget.
    pub fn new(scenario: &Scenario, patched: &Servers, base: &Servers) -> Gate {
        Gate {
            scenario: scenario.clone(),
            patched: patched.clone(),
            base: base.clone(),
            seeds: 1..=100,
            jobs: rcsim_explore::cores(),
            budget: None,
            stops_at_first: false,
            requires_same: false,
            shrink_runs: gate::SHRINK_RUNS,
        }
    }

    /// Sets the seeds.
    pub fn seeds(self, seeds: RangeInclusive<u64>) -> Gate {
        Gate { seeds, ..self }
    }

    /// Sets the number of parallel runs, on which the results do not depend.
    pub fn jobs(self, jobs: usize) -> Gate {
        Gate { jobs, ..self }
    }

    /// Starts no new seed after this much real time.
    pub fn budget(self, budget: Duration) -> Gate {
        Gate { budget: Some(budget), ..self }
    }

    /// Stops at the first confirmed regression.
    pub fn fail_fast(self) -> Gate {
        Gate { stops_at_first: true, ..self }
    }

    /// Makes any difference between the builds a violation, as for a refactoring.
    pub fn require_same(self) -> Gate {
        Gate { requires_same: true, ..self }
    }

    /// Sets the number of smaller scenarios to try for a regression; 0 switches shrinking off.
    pub fn shrink_runs(self, shrink_runs: u64) -> Gate {
        Gate { shrink_runs, ..self }
    }

    /// Runs the gate.
    ///
    /// # Errors
    /// [`Error::Unsupported`] if there are no seeds, or as for [`run`](super::run); [`Error::Failed`] if none of the
    /// first seeds runs on both builds.
    ///
    /// # Panics
    /// If rcsim itself panicked in a run of the patched build, and no regression was found.
    pub fn run(&self) -> Result<GateOutcome, Error> {
        for servers in [&self.patched, &self.base] {
            super::check(&self.scenario, servers)?;
        }
        let definition = self.definition()?;
        let sweep = definition.sweep().expect("a sweep without shards has its seeds");
        let gate = gate::Gate { sweep, stops_at_first: self.stops_at_first, shrink_runs: self.shrink_runs };
        let builds = Builds::new(self.patched.selection.clone(), self.base.selection.clone());
        let control = Control { jobs: self.jobs, budget: self.budget, interrupted: &AtomicBool::new(false) };
        let gated = gate.run(&builds, &control, None, &mut |_, _| ());
        let gated = gated.map_err(|error| Error::Failed { message: error.to_string(), files: Vec::new() })?;
        let report = self.report(&definition, &gated);
        let RunConclusion::Judged(verdict) = gated.conclusion.ended else { panic!("{report}") };
        let change = |it: &gate::Change| Change {
            mark: it.mark.to_string(),
            scenario: it.scenario().expect("only a merge can lack a plan").clone(),
            file_name: it.file_name(),
        };
        let changes = |kind| gated.conclusion.of_kind(kind).map(change).collect();
        Ok(GateOutcome {
            verdict,
            pairs: gated.conclusion.compared,
            regressions: changes(ChangeKind::Regression),
            unconfirmed: changes(ChangeKind::Unconfirmed),
            cures: changes(ChangeKind::Cure),
            changed_replies: gated.conclusion.changed_replies.keys().cloned().collect(),
            differences: gated.conclusion.differences.iter().map(|(.., first)| first.kind()).collect(),
            report,
        })
    }

    fn definition(&self) -> Result<SweepDefinition, Error> {
        let first = *self.seeds.start();
        let last = *self.seeds.end();
        let count = last.checked_sub(first).map_or(0, |more| more.saturating_add(1));
        Ok(SweepDefinition {
            version: rcsim_explore::VERSION.to_owned(),
            command: Vec::new(),
            scenario: self.scenario.clone(),
            seeds: Seeds::new(first, count).map_err(|error| Error::Unsupported(error.to_string()))?,
            shard: None,
            method: Method::Plain,
            known_weaknesses: KnownWeaknesses::Allow,
            requires_judged: false,
            until_ns: None,
            requires_same: self.requires_same,
            binaries: self.patched.records.clone(),
            baseline: self.base.records.clone(),
        })
    }

    fn report(&self, definition: &SweepDefinition, gated: &Gated) -> String {
        let command = |words: &[&str], side, scenario: &Scenario| {
            let servers = if side == Side::Patched { &self.patched } else { &self.base };
            let words = ["rcsim", "run"].iter().chain(words).map(ToString::to_string);
            shell::command(&words.chain(servers.to_options_for(scenario)).collect::<Vec<_>>())
        };
        let report = GateReport {
            definition,
            gated,
            of_change: &|change, side| {
                let file = change.file_name();
                let scenario = change.scenario().unwrap_or(&self.scenario);
                match change.mark.needs_a_gate() {
                    // Shrinking may have changed the seed.
                    true => self.command_of_pair(&file, scenario.seed.unwrap_or(change.run_seed)),
                    false => command(&[&file], side, scenario),
                }
            },
            of_seed: &|seed, side| {
                let words = ["rcsim", "plan", "SCENARIO", "--seed", &seed.to_string()].map(str::to_owned);
                let plan =
                    shell::command(&words.into_iter().chain(self.patched.to_options()).collect::<Vec<_>>());
                format!("{plan} | {}", command(&["-", "--seed", &seed.to_string()], side, &self.scenario))
            },
            has_files: false,
            again: String::new(),
        };
        report.human(Some(Interest::Story), &Plain)
    }

    /// The command that repeats a change which only a gate looks for. `--baseline` cannot name the model or single
    /// nodes, and fills the nodes that `--server` leaves out, so other choices get a comment instead.
    fn command_of_pair(&self, file: &str, seed: u64) -> String {
        let Some((patched, base)) = self.patched.only_path().zip(self.base.only_path()) else {
            return format!("# run this Gate with the scenario {file} and the seeds {seed}..={seed}");
        };
        let seed = seed.to_string();
        let words = [
            "rcsim",
            "explore",
            file,
            "--server",
            patched,
            "--baseline",
            base,
            "--seed",
            &seed,
            "--seeds",
            "1",
        ];
        shell::command(&words.map(str::to_owned))
    }
}

impl fmt::Display for GateOutcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.report)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only a real server passes.
    fn scenario() -> Scenario {
        let text = r#"{ "name": "a", "cluster": { "masters": 1, "replicas": 0 }, "until": "200ms", "timeline": [
            { "at": "100ms", "command": { "node": "n1", "argv": ["INFO"] }, "reply": { "contains": "gcc_version" } }
        ] }"#;
        crate::parse(text).expect("a valid scenario")
    }

    #[test]
    fn equal_builds_pass_only_as_a_refactoring_although_both_fail_and_no_seeds_are_an_error() {
        let gate = Gate::new(&scenario(), &Servers::default(), &Servers::default());
        assert_eq!(gate.clone().seeds(3..=3).run().expect("the model runs").verdict, Verdict::Vacuous);
        let outcome = gate.clone().require_same().seeds(3..=4).run().expect("the model runs");
        assert_eq!((outcome.verdict, outcome.pairs), (Verdict::Passed, 2), "{outcome}");
        assert!(outcome.to_string().contains("both builds did not pass 2 seeds"), "{outcome}");
        assert!(matches!(gate.seeds(RangeInclusive::new(2, 1)).run(), Err(Error::Unsupported(_))));
    }

    fn real_server() -> std::path::PathBuf {
        let paths =
            std::env::var_os("RCSIM_BINARIES").expect("set RCSIM_BINARIES to the paths of server binaries");
        std::env::split_paths(&paths).next().expect("a path")
    }

    #[test]
    #[ignore = "needs server binaries"]
    fn binary_options_are_printed_only_where_the_command_would_take_them() {
        let path = real_server();
        let all = Servers::all(&path).expect("a server");
        let mixed = all.clone().node("n2", &path).expect("a server");
        let command = |patched, base| Gate::new(&scenario(), patched, base).command_of_pair("a.json", 7);
        let shown = std::path::Path::new(".").join(&path).display().to_string();
        assert_eq!(
            command(&all, &all),
            format!("rcsim explore a.json --server {shown} --baseline {shown} --seed 7 --seeds 1")
        );
        let model = Servers::default();
        for (patched, base) in [(&all, &model), (&model, &all), (&mixed, &all), (&all, &mixed)] {
            assert_eq!(
                command(patched, base),
                "# run this Gate with the scenario a.json and the seeds 7..=7"
            );
        }
        assert_eq!(mixed.to_options_for(&scenario()), all.to_options(), "the scenario has no n2");
        assert_eq!(mixed.to_options_for(&Scenario::named("six nodes")), mixed.to_options());
    }

    #[test]
    #[ignore = "needs server binaries"]
    fn binary_as_the_base_of_the_model_gives_a_regression_with_its_scenario() {
        let base = Servers::all(real_server()).expect("a server");
        let gate = Gate::new(&scenario(), &Servers::default(), &base).seeds(5..=5).shrink_runs(0);
        let outcome = gate.run().expect("both run");
        assert_eq!((outcome.verdict, outcome.regressions.len()), (Verdict::Violated, 1), "{outcome}");
        assert_eq!(outcome.regressions[0].scenario.seed, Some(5));
    }
}
