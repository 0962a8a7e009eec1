//! Ranks the combinations, and says in words which is best and what it costs.
//!
//! Those whose runs all passed come first. Among them, each [`Measure`] in turn removes the combinations that are worse than
//! another one beyond noise, unless that one seems worse in an earlier measure. If several remain, they are all named.
//! None is named if passing may mean that the cluster has failed as expected, or if the leader may hide a loss.

use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{counted_with_commas, enumerated};
use rcsim_report::answer::DEGRADED_LINKS;
use rcsim_scenario::{Expectation, State};

use super::column::{Column, Problem};
use super::cost::RunCost;
use super::measure::{Measure, NoiseTest, count, may_be_chance, seems_worse, time};

/// A sentence names at most this many combinations, and the conclusion at most this many reasons.
const MOST_NAMED: usize = 4;
const MOST_REASONS: usize = 3;
/// A reason names at most this many problems of a combination.
const MOST_PROBLEMS: usize = 2;
/// Means that differ by more than this factor are no tie, even if the difference may be chance.
const TIE_FACTOR: f64 = 1.05;
const WITHOUT_EXPECTATIONS: &str =
    "to rank by the figures alone, remove the expectations, as with --set 'expect=[]'";

/// The ranking.
#[derive(Clone, Debug)]
pub(super) struct Choice<'a> {
    /// All combinations, the best first.
    pub(super) columns: Vec<Column<'a>>,
    /// How many at the start of `columns` cannot be told apart.
    pub(super) best: usize,
    pub(super) test: NoiseTest,
}

impl<'a> Choice<'a> {
    pub(super) fn among(mut rest: Vec<Column<'a>>) -> Choice<'a> {
        let mut choice = Choice { columns: Vec::new(), best: 0, test: NoiseTest::among(&rest) };
        while !rest.is_empty() {
            let leaders = choice.leaders(&rest);
            let (mut next, later): (Vec<_>, Vec<_>) =
                rest.into_iter().partition(|it| leaders.contains(&it.index));
            // The bits of floats that are not negative have the order of their values.
            next.shared_sort_by_key(|it| {
                Measure::ALL.map(|measure| match measure {
                    // Those of a cache depend on the requests that it serves.
                    Measure::Evicted if !it.has_bulk() => 0,
                    _ => it.mean(measure).map_or(u64::MAX, f64::to_bits),
                })
            });
            choice.best = if choice.columns.is_empty() { next.len() } else { choice.best };
            choice.columns.extend(next);
            rest = later;
        }
        choice
    }

    /// The indexes of the combinations that nothing removes; at least one.
    fn leaders(&self, columns: &[Column<'a>]) -> Vec<usize> {
        let standing = |it: &Column<'_>| (it.passes(), it.passed() > 0, !it.runs.is_empty());
        let top = columns.iter().map(standing).max();
        let mut left: Vec<&Column<'a>> = columns.iter().filter(|it| Some(standing(it)) == top).collect();
        for (rank, measure) in Measure::ALL.into_iter().enumerate() {
            let beats = |other: &Column<'_>, one: &Column<'_>| {
                self.test.is_worse(measure, one, other)
                    && !Measure::ALL[..rank].iter().any(|earlier| seems_worse(*earlier, other, one))
            };
            let rivals = left.clone();
            left.retain(|one| !rivals.iter().any(|other| beats(other, one)));
        }
        left.iter().map(|column| column.index).collect()
    }

    /// Whether there are enough seeds for any difference to count.
    pub(super) fn has_enough_seeds(&self) -> bool {
        self.columns.iter().all(|column| column.runs.len() as u64 >= self.test.fewest_seeds())
    }

    /// Why no combination can be called the best, if so.
    pub(super) fn obstacle(&self) -> Option<String> {
        if self.columns.iter().any(|it| it.until != self.columns[0].until) {
            return Some("the rows end at different times; use --until instead of --vary until".to_owned());
        }
        if self.lacks_figures() {
            let mut runs = self.columns.iter().flat_map(|column| column.runs.values());
            let next = match runs.any(|run| run.cost.is_none()) {
                true => "an earlier release stored these runs, so run again with a new --out",
                false => "`rcsim run` says why",
            };
            return Some(format!("neither time down nor requests were measured; {next}"));
        }
        self.doubt_about_expectations()
            .map(|doubt| format!("{doubt}; {WITHOUT_EXPECTATIONS}"))
            .or_else(|| self.hidden_loss())
    }

    /// Why the first combination may lead only because its losses are not seen, if so.
    fn hidden_loss(&self) -> Option<String> {
        let (first, others) = self.columns.split_first()?;
        let rivals = || others.iter().filter(|other| other.passes());
        rivals().next()?;
        if first.has_bulk() && !first.always_shows(Measure::LostData) {
            return Some(
                "an earlier release stored these runs without their lost keys, so run again with a new --out"
                    .to_owned(),
            );
        }
        let may_lose_later = |other: &&Column<'_>| {
            first.runs.iter().filter_map(|(seed, run)| Some((run, other.runs.get(seed)?))).any(
                |(own, its)| {
                    Measure::StaysDown.of(own) > Measure::StaysDown.of(its)
                        && Measure::LostData.of(own) < Measure::LostData.of(its)
                },
            )
        };
        if let Some(other) = rivals().find(may_lose_later) {
            return Some(format!(
                "{} has lost less data than {} so far, but is still down at the end; use a later --until",
                first.name, other.name
            ));
        }
        let is_hidden = |measure: Measure, other: &Column<'_>| {
            let shows = |seed| other.runs.get(seed).is_some_and(|run| measure.of(run).is_some());
            first.runs.iter().any(|(seed, run)| measure.of(run).is_none() && shows(seed))
        };
        let other = rivals().find(|other| {
            is_hidden(Measure::Lost, other)
                || (other.mean(Measure::LostData) > Some(0.0) && is_hidden(Measure::LostData, other))
        })?;
        Some(format!(
            "{} leads, but unlike {} it has runs whose losses were not measured; `rcsim run` says why",
            first.name, other.name
        ))
    }

    /// Whether several combinations passed, and one that leads has neither a time down nor requests to be ranked by.
    fn lacks_figures(&self) -> bool {
        let is_blank =
            |it: &Column<'_>| it.values(Measure::Down).is_empty() && it.values(Measure::NotServed).is_empty();
        self.columns.iter().filter(|it| it.passes()).count() > 1
            && self.columns[..self.best].iter().any(is_blank)
    }

    /// Why passing may be no merit here, if so: a combination may miss the expectations by avoiding a failure.
    fn doubt_about_expectations(&self) -> Option<String> {
        let first = self.columns.first()?;
        let misses = |column: &&Column<'_>| {
            column.runs.values().any(|run| run.cost.as_ref().is_some_and(RunCost::misses_an_expectation))
        };
        self.columns.iter().filter(misses).find_map(|other| {
            if other.variant.scenario.expect.iter().any(is_failure) {
                return Some("the scenario expects a failure, so passing is no merit".to_owned());
            }
            // An expected event does not say whether it is good or bad, but the figures may.
            let is_worse = Measure::ALL.into_iter().any(|measure| seems_worse(measure, other, first));
            let gain = [Measure::LostData, Measure::StaysDown, Measure::Lost]
                .into_iter()
                .find(|measure| !is_worse && self.test.is_worse(*measure, first, other))?;
            Some(format!(
                "the scenario may expect a failure, because {} misses an expectation, but {} than {} and is no \
                 worse otherwise",
                other.name,
                gain.advantage(),
                first.name
            ))
        })
    }

    /// The first line: the combinations that meet the expectations.
    pub(super) fn opening(&self) -> String {
        let passing: Vec<&Column<'_>> = self.columns.iter().filter(|column| column.passes()).collect();
        let who = match passing.len() {
            0 => "none".to_owned(),
            count if count == self.columns.len() => "all".to_owned(),
            _ => names(&passing),
        };
        match self.columns.iter().all(|column| column.variant.scenario.expect.is_empty()) {
            true => format!("Passed in every run: {who}. The scenario has no expectations."),
            false => format!("Met the expectations in every run: {who}."),
        }
    }

    /// The conclusion: sentences with their labels.
    pub(super) fn conclusion(&self) -> Vec<(&'static str, String)> {
        let Some(first) = self.columns.first().filter(|first| !first.runs.is_empty()) else {
            return vec![("best", "unknown: no run has finished".to_owned())];
        };
        if let Some(obstacle) = self.obstacle() {
            return vec![("best", format!("unknown: {obstacle}"))];
        }
        let mut lines = vec![("best", self.best_in_words(first)), ("cost", self.cost(first))];
        let reasons = self.reasons();
        lines.extend((!reasons.is_empty()).then(|| ("why", reasons.join("; "))));
        lines.extend(self.trade_off(first).map(|text| ("but", text)));
        lines.extend(self.noise(first).map(|text| ("noise", text)));
        let costs = self.columns.iter().flat_map(|it| it.runs.values()).filter_map(|run| run.cost.as_ref());
        let has_degraded_links = costs.clone().any(|cost| cost.has_degraded_links);
        let has_competing_elections = costs.clone().any(|cost| cost.has_competing_elections);
        let untested = costs.clone().filter(|cost| cost.is_untested).count();
        let all = costs.count();
        let mut notes = Vec::from_iter(
            (untested > 0).then(|| format!("the application met no fault in {untested} of {all} runs")),
        );
        notes.extend(self.columns.iter().flat_map(Column::warnings));
        notes.extend(has_degraded_links.then(|| DEGRADED_LINKS.to_owned()));
        notes.extend(has_competing_elections.then(|| "several shards competed for votes".to_owned()));
        // JSON has one text for each label.
        lines.extend((!notes.is_empty()).then(|| ("note", notes.join("; "))));
        lines
    }

    fn best_in_words(&self, first: &Column<'_>) -> String {
        let leaders: Vec<&Column<'_>> = self.columns[..self.best].iter().collect();
        let settings = match first.name.starts_with('#') {
            true => format!("{} ({})", first.variant.settings(), first.name),
            false => first.variant.settings(),
        };
        match self.best {
            _ if !first.passes() => {
                format!("none: each has runs that did not pass. The cost below is that of {settings}")
            }
            1 if !first.always_shows(Measure::Lost) && self.columns.get(1).is_some_and(Column::passes) => {
                format!("{settings}, apart from lost writes, which were not measured")
            }
            1 => settings,
            _ if self.leaders_differ() || !(self.has_enough_seeds() || self.leaders_are_equal()) => {
                format!("undecided; so far {settings} leads")
            }
            _ => format!("a tie of {} ({})", names(&leaders), first.variant.keys()),
        }
    }

    fn cost(&self, first: &Column<'_>) -> String {
        let worst = first.values(Measure::Down).into_iter().max().map(|micros| time(micros as f64));
        let bound = if first.mean(Measure::StaysDown) > Some(0.0) { "≥ " } else { "" };
        let part = |measure: Measure| {
            let mean = first.mean(measure)?;
            let says = measure.says(mean);
            match measure {
                Measure::Down if mean == 0.0 && bound.is_empty() => Some("no time down".to_owned()),
                Measure::Down if worst.as_ref() == Some(&says) => Some(format!("{bound}{says} down")),
                Measure::Down => Some(format!("{bound}{says} down (at worst {bound}{})", worst.as_ref()?)),
                Measure::NoWrites => first.refuses_writes().then(|| format!("{says} without writes")),
                Measure::NotServed => Some(format!("{says} of requests served")),
                Measure::LostData | Measure::Evicted if mean == 0.0 => None,
                Measure::LostData => Some(format!("{} of the data set lost", first.keys_per_run(measure)?)),
                Measure::Evicted => Some(format!("{} evicted", first.keys_per_run(measure)?)),
                Measure::Lost if mean == 0.0 && first.mean(Measure::LostData) > Some(0.0) => None,
                Measure::Lost if mean == 0.0 => Some("no write lost".to_owned()),
                Measure::Lost => Some(format!("{says} acknowledged writes lost")),
                Measure::Needless => (mean > 0.0).then(|| format!("needless failovers: {}", count(mean))),
                Measure::StaysDown => (mean > 0.0).then(|| format!("still down at the end in {says}")),
            }
        };
        let order = [
            Measure::Down,
            Measure::StaysDown,
            Measure::NoWrites,
            Measure::NotServed,
            Measure::LostData,
            Measure::Evicted,
            Measure::Lost,
            Measure::Needless,
        ];
        let parts: Vec<String> = order.into_iter().filter_map(part).collect();
        let whose = if self.best > 1 { format!("with {}, ", first.name) } else { String::new() };
        if parts.is_empty() {
            "not measured".to_owned()
        } else {
            format!("{whose}per run {}", parts.join(", "))
        }
    }

    /// What speaks against each combination that is not among the best.
    fn reasons(&self) -> Vec<String> {
        let mut groups: Vec<(String, Vec<&Column<'_>>)> = Vec::new();
        for (position, column) in self.columns.iter().enumerate() {
            let Some(reason) = self.reason_against(position) else { continue };
            match groups.iter_mut().find(|(known, _)| *known == reason) {
                Some((_, columns)) => columns.push(column),
                None => groups.push((reason, vec![column])),
            }
        }
        let sentence = |(reason, columns): &(String, Vec<&Column<'_>>)| {
            format!("{}{} {reason}", if columns.len() > 1 { "each of " } else { "" }, names(columns))
        };
        let more = (groups.len() > MOST_REASONS).then(|| "the table has the others".to_owned());
        groups.iter().take(MOST_REASONS).map(sentence).chain(more).collect()
    }

    fn reason_against(&self, position: usize) -> Option<String> {
        let column = &self.columns[position];
        let says = |problem: &Problem| match problem.runs {
            runs if runs == column.runs.len() => problem.says.clone(),
            runs => format!("{} in {runs} of {} runs", problem.says, column.runs.len()),
        };
        let problems: Vec<String> = column.problems().iter().take(MOST_PROBLEMS).map(says).collect();
        if !problems.is_empty() {
            return Some(problems.join(" and "));
        }
        let is_beaten = |measure: &Measure| {
            self.columns[..position].iter().any(|other| self.test.is_worse(*measure, column, other))
        };
        if position < self.best {
            return None;
        }
        Measure::ALL
            .into_iter()
            .filter(|measure| *measure != Measure::NoWrites || column.refuses_writes())
            .find(is_beaten)
            .map(|it| it.drawback().to_owned())
    }

    /// What the best combination gives up: the most that another one is better by.
    fn trade_off(&self, first: &Column<'_>) -> Option<String> {
        // A run that was inconclusive has not done all that the scenario asks for, so its figures flatter it.
        let is_whole = |it: &&Column<'_>| {
            it.runs.values().all(|run| run.cost.as_ref().is_none_or(|it| it.inconclusive.is_none()))
        };
        let order = [
            Measure::LostData,
            Measure::StaysDown,
            Measure::Evicted,
            Measure::Lost,
            Measure::Down,
            Measure::NoWrites,
            Measure::NotServed,
            Measure::Needless,
        ];
        order.into_iter().find_map(|measure| {
            let better = self
                .columns
                .iter()
                .filter(is_whole)
                .filter(|other| self.test.is_worse(measure, first, other));
            let other = better.min_by_key(|other| other.mean(measure).map(f64::to_bits))?;
            let theirs = measure.says(other.mean(measure)?);
            let own = measure.says(first.mean(measure)?);
            Some(format!("{} {}: {theirs} instead of {own}", other.name, measure.advantage()))
        })
    }

    fn leaders_are_equal(&self) -> bool {
        let is_equal = |other: &Column<'_>| {
            Measure::ALL.iter().all(|it| other.values(*it) == self.columns[0].values(*it))
        };
        self.columns[1..self.best].iter().all(is_equal)
    }

    /// Whether the best are no tie: one beats another in some measure, or their means are far apart.
    fn leaders_differ(&self) -> bool {
        let leaders = &self.columns[..self.best];
        let beats = |one: &Column<'_>, other: &Column<'_>| {
            Measure::ALL.into_iter().any(|measure| {
                let means = one.mean(measure).zip(other.mean(measure));
                self.test.is_worse(measure, other, one)
                    || means.is_some_and(|(own, others)| others > own * TIE_FACTOR)
            })
        };
        leaders.iter().any(|one| leaders.iter().any(|other| beats(one, other)))
    }

    fn noise(&self, first: &Column<'_>) -> Option<String> {
        let seeds = counted_with_commas(first.runs.len() as u64, "seed");
        let leaders = names(&self.columns[..self.best].iter().collect::<Vec<_>>());
        if self.best > 1 && self.leaders_are_equal() {
            Some(format!("{leaders} have the same figures in every run"))
        } else if !self.has_enough_seeds() {
            let fewest = self.test.fewest_seeds();
            Some(format!("with {seeds}, any difference may be chance; use --seeds {fewest} or more"))
        } else if self.leaders_differ() {
            Some(format!("{seeds} are too few to decide between {leaders}; use more"))
        } else if self.best > 1 {
            Some(format!("the differences between {leaders} are within the noise of {seeds}, or below 1 %"))
        } else {
            self.doubt(first).map(|doubt| format!("{doubt}, but that is within the noise of {seeds}"))
        }
    }

    /// A difference that more seeds might confirm or remove, and that would change the choice.
    fn doubt(&self, first: &Column<'_>) -> Option<String> {
        let others = &self.columns[1..];
        let of_measure = |measure: Measure| {
            let own = first.mean(measure)?;
            let is_ahead = |other: &&Column<'_>| {
                other.passes()
                    && other.mean(measure).is_some_and(|it| it < own && measure.says(it) != measure.says(own))
            };
            let other =
                others.iter().find(is_ahead).filter(|other| !self.test.is_worse(measure, first, other))?;
            Some(format!("{} {}", other.name, measure.advantage()))
        };
        let rarely_failing =
            others.iter().find(|it| first.passes() && may_be_chance(it.runs.len() - it.passed()));
        let of_failures =
            rarely_failing.map(|other| format!("{} fails more runs than {}", other.name, first.name));
        let of_rare_keys = [Measure::LostData, Measure::Evicted].into_iter().find_map(|measure| {
            let is_rare =
                |it: &&Column<'_>| may_be_chance(it.values(measure).iter().filter(|keys| **keys > 0).count());
            if first.mean(measure) != Some(0.0) {
                return None;
            }
            let other = others.iter().find(is_rare)?;
            Some(format!("{} {}", other.name, measure.drawback()))
        });
        [Measure::LostData, Measure::StaysDown, Measure::Lost, Measure::Needless]
            .into_iter()
            .find_map(of_measure)
            .or(of_failures)
            .or(of_rare_keys)
    }
}

/// Whether only a run in which something goes wrong can meet it. A single node may be right to report the cluster as down.
fn is_failure(expectation: &Expectation) -> bool {
    match expectation {
        Expectation::Finding(_)
        | Expectation::Linearizable(false)
        | Expectation::Now { state: State::ClusterFail, node: None }
        | Expectation::Eventually { state: State::ClusterFail, node: None, .. } => true,
        Expectation::StaleReads { count, .. } => count.at_least > 0,
        Expectation::LongestOutage { limits, .. } | Expectation::TimeDown { limits, .. } => {
            limits.0.at_least.is_some()
        }
        other => other.lost_writes().is_some_and(|wanted| wanted.count.at_least > 0),
    }
}

fn names(columns: &[&Column<'_>]) -> String {
    let shown = if columns.len() > MOST_NAMED { MOST_NAMED - 1 } else { columns.len() };
    let more = (shown < columns.len()).then(|| format!("{} more", columns.len() - shown));
    enumerated(&columns[..shown].iter().map(|it| it.name.clone()).chain(more).collect::<Vec<_>>(), "and")
}
