//! Finds the commands of controllers that a harm needs.
//!
//! They are no suspects like the entries of the timeline. Without its repairs a cluster stays broken, so a search for the
//! fewest commands would end with none. Each kind of command is therefore withheld alone, and at first only for a while: a
//! controller repeats what had no effect, and its mistake is often only to be too early.

use rcsim_observe::impact::{NeededCommand, Odds};
use rcsim_observe::{Event, Record, Summary};
use rcsim_protocol::SharedSort;
use rcsim_scenario::FaultTimes;
use rcsim_world::Withholding;

use super::{ENOUGH_HITS, OutOfBudget, Search};

/// Interventions of one kind with at most this time between them belong together, in ns.
const LONGEST_PAUSE_NS: u64 = 5_000_000_000;
/// Two runs have a series at the same time if it begins within this time, in ns.
const CLOSE_NS: u64 = 500_000_000;
/// The most such series that are tested, beginning with the last before the harm.
const MOST_SERIES: usize = 8;
/// A series is withheld until so many failovers could have ended.
const FAILOVERS_WITHHELD: u64 = 2;

/// A series without which the harm stays away.
struct Prevention {
    series: NeededCommand,
    withholding: Withholding,
    /// The run without it.
    run: Summary,
}

impl Search<'_, '_> {
    /// Tries the user's whole run without each series.
    pub(super) fn find_commands(&mut self) -> Result<(), OutOfBudget> {
        let original = self.experiments.original;
        let delay_ns =
            FaultTimes::of(original.scenario).failover_ms().saturating_mul(FAILOVERS_WITHHELD * 1_000_000);
        let mut needed = Vec::new();
        for (series, withheld) in series_before(original.summary, self.harm.at_ns) {
            if self.commands.iter().any(|(_, it)| (&it.entry, &it.verb) == (&withheld.entry, &withheld.verb))
            {
                continue;
            }
            for until_ns in [withheld.period.end.saturating_add(delay_ns), u64::MAX] {
                let withholding = Withholding { period: withheld.period.start..until_ns, ..withheld.clone() };
                let Some(run) = self.run_without(&withholding, &self.all.clone(), self.seed)? else {
                    continue;
                };
                if !self.has_harm(&run) {
                    needed.push(self.narrowed_to_last(Prevention { series, withholding, run })?);
                    self.commands = without_preludes(&mut needed);
                    break;
                }
            }
        }
        Ok(())
    }

    /// A rollout gives the same order for one node after another, and only the last one may do the harm.
    fn narrowed_to_last(&mut self, mut whole: Prevention) -> Result<Prevention, OutOfBudget> {
        let all = &self.experiments.original.summary.faults[whole.series.fault].interventions;
        let times = Vec::from_iter(whole.series.interventions.iter().map(|it| all[*it].at_ns));
        if let Some(last) = (1..times.len()).rfind(|index| times[*index] - times[index - 1] > CLOSE_NS) {
            let withholding = Withholding {
                period: times[last]..whole.withholding.period.end,
                ..whole.withholding.clone()
            };
            if let Some(run) = self.run_without(&withholding, &self.all.clone(), self.seed)?
                && !self.has_harm(&run)
            {
                whole.series.interventions.drain(..last);
                return Ok(Prevention { series: whole.series, withholding, run });
            }
        }
        Ok(whole)
    }

    /// Withholds each series from the experiments with other seeds that have the harm, and drops those that were only luck.
    pub(super) fn confirm_commands(&mut self) -> Result<(), OutOfBudget> {
        let own_seed = self.experiments.original.summary.seed;
        let harmed = self
            .trials
            .iter()
            .filter(|((kept, seed), it)| *kept == self.kept && *seed != own_seed && it.has_harm);
        let seeds = Vec::from_iter(harmed.map(|((_, seed), _)| *seed).take(ENOUGH_HITS as usize));
        for index in (0..self.commands.len()).rev() {
            // With another seed, the controller may act a little sooner.
            let mut withholding = self.commands[index].1.clone();
            withholding.period.start = withholding.period.start.saturating_sub(LONGEST_PAUSE_NS);
            let mut odds = Odds::default();
            for &seed in &seeds {
                let has_harm =
                    self.run_without(&withholding, &self.kept.clone(), seed)?.map(|run| self.has_harm(&run));
                odds.seeds += u64::from(has_harm.is_some());
                odds.hits += u64::from(has_harm == Some(true));
            }
            self.commands[index].0.odds_without = odds;
            if 2 * odds.hits > odds.seeds {
                self.commands.remove(index);
            }
        }
        Ok(())
    }

    /// `None` if the experiment could not be finished.
    fn run_without(
        &mut self,
        withholding: &Withholding,
        suspects: &[usize],
        seed: u64,
    ) -> Result<Option<Summary>, OutOfBudget> {
        let kept = self.with_given(suspects);
        self.experiments.run_withholding(withholding, &kept, seed, self.harm.end_ns)
    }
}

/// The series in order of time, apart from those that only lead up to a later one, as a MEET does to the FORGET for the new node.
fn without_preludes(needed: &mut [Prevention]) -> Vec<(NeededCommand, Withholding)> {
    needed.shared_sort_by_key(|it| it.withholding.period.start);
    let mut kept = Vec::new();
    for it in needed.iter().rev() {
        if kept.iter().all(|(_, later)| has_begun(&it.run, later)) {
            kept.insert(0, (it.series.clone(), it.withholding.clone()));
        }
    }
    kept
}

/// Whether a run has such a series too, at about the same time.
fn has_begun(run: &Summary, series: &Withholding) -> bool {
    let mut all = run.faults.iter().filter(|it| it.id == series.entry).flat_map(|it| &it.interventions);
    all.any(|it| it.verb == series.verb && it.at_ns.abs_diff(series.period.start) < CLOSE_NS)
}

/// The series of interventions that began by this time, the latest first, each with its own period.
fn series_before(run: &Summary, at_ns: u64) -> Vec<(NeededCommand, Withholding)> {
    let mut all = Vec::<(NeededCommand, Withholding)>::new();
    for (fault, ledger) in run.faults.iter().enumerate() {
        for (index, it) in ledger.interventions.iter().enumerate().take_while(|(_, it)| it.at_ns <= at_ns) {
            let earlier =
                all.iter_mut().rfind(|(series, other)| series.fault == fault && other.verb == it.verb);
            match earlier {
                Some((series, withheld)) if it.at_ns <= withheld.period.end + LONGEST_PAUSE_NS => {
                    series.interventions.push(index);
                    withheld.period.end = it.at_ns;
                }
                _ => all.push((
                    NeededCommand { fault, interventions: vec![index], odds_without: Odds::default() },
                    Withholding {
                        entry: ledger.id.clone(),
                        verb: it.verb.clone(),
                        period: it.at_ns..it.at_ns,
                    },
                )),
            }
        }
    }
    all.shared_sort_by_key(|(_, withheld)| std::cmp::Reverse(withheld.period.start));
    all.truncate(MOST_SERIES);
    all
}

/// Adds the records of these commands to a story, and takes those of all others out.
pub(super) fn show_in_story(story: &mut Vec<Record>, commands: &[NeededCommand], run: &Summary) {
    story.retain(|it| !matches!(it.event, Event::ProgramAsked { .. }));
    for command in commands {
        let all = &run.faults[command.fault].interventions;
        let first_ns = all[command.interventions[0]].at_ns;
        // A controller may repeat a command for minutes.
        let times = command.interventions.iter().map(|it| all[*it].at_ns);
        let times = Vec::from_iter(times.take_while(|at_ns| *at_ns < first_ns + LONGEST_PAUSE_NS));
        let is_its = |it: &&Record| {
            matches!(it.event, Event::ProgramAsked { .. } | Event::FaultStarted { .. })
                && times.contains(&it.at_ns)
        };
        for record in run.records.iter().filter(is_its) {
            if !story.contains(record) {
                story.insert(story.partition_point(|it| it.at_ns <= record.at_ns), record.clone());
            }
        }
    }
}
