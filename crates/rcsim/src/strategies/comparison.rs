//! The figures of the stock election and of a test's own, from the same cases.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use rcsim_observe::{Event, Record, Summary};
use rcsim_protocol::phrases::counted;

/// The result of [`Property::compare`](super::Property::compare). It prints as a table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Comparison {
    /// The figures of the real server's election.
    pub stock: Figures,
    /// The figures with your hooks.
    pub variant: Figures,
}

/// What has happened in all cases together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Figures {
    /// The longest outage of each case, in order; zero for a case without any.
    pub outages: Vec<Duration>,
    /// The cases that would fail the property.
    pub failed_cases: usize,
    /// How often a replica has asked for votes.
    pub elections: usize,
    /// How often one has won.
    pub elections_won: usize,
    /// The epochs in which several replicas asked for votes, and none won.
    pub split_votes: usize,
    /// The acknowledged writes that were lost.
    pub lost_writes: usize,
}

impl Figures {
    /// The median of the [`outages`](Self::outages).
    pub fn median_outage(&self) -> Duration {
        let mut sorted = self.outages.clone();
        sorted.sort();
        sorted.get(sorted.len() / 2).copied().unwrap_or_default()
    }

    /// The longest of the [`outages`](Self::outages).
    pub fn longest_outage(&self) -> Duration {
        self.outages.iter().copied().max().unwrap_or_default()
    }

    /// The figures of one case, whose summary has all its events.
    pub(super) fn of_case(summary: &Summary, has_failed: bool) -> Figures {
        let longest_ns = summary.impact.downtimes.iter().map(|outage| outage.length_ns()).max();
        let count = |name| summary.coverage.get(name).map_or(0, |count| *count as usize);
        Figures {
            outages: vec![Duration::from_nanos(longest_ns.unwrap_or(0))],
            failed_cases: usize::from(has_failed),
            elections: count(rcsim_observe::EventKind::ElectionStarted.name()),
            elections_won: count(rcsim_observe::EventKind::ElectionWon.name()),
            split_votes: count_split_votes(&summary.records),
            lost_writes: summary.losses.len(),
        }
    }

    pub(super) fn add(&mut self, other: Figures) {
        self.outages.extend(other.outages);
        self.failed_cases += other.failed_cases;
        self.elections += other.elections;
        self.elections_won += other.elections_won;
        self.split_votes += other.split_votes;
        self.lost_writes += other.lost_writes;
    }

    fn rows(&self) -> [(&'static str, String); 7] {
        let seconds = |span: Duration| format!("{:.2}s", span.as_secs_f64());
        [
            ("median outage", seconds(self.median_outage())),
            ("longest outage", seconds(self.longest_outage())),
            ("elections", self.elections.to_string()),
            ("elections won", self.elections_won.to_string()),
            ("split votes", self.split_votes.to_string()),
            ("lost writes", self.lost_writes.to_string()),
            ("failed cases", self.failed_cases.to_string()),
        ]
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:<16}{:>9}{:>9}", counted(self.stock.outages.len(), "case"), "stock", "yours")?;
        for ((label, stock), (_, variant)) in self.stock.rows().into_iter().zip(self.variant.rows()) {
            write!(formatter, "\n{label:<16}{stock:>9}{variant:>9}")?;
        }
        Ok(())
    }
}

fn count_split_votes(records: &[Record]) -> usize {
    let mut candidates = BTreeMap::<_, BTreeSet<_>>::new();
    let mut won = BTreeSet::new();
    for record in records {
        match record.event {
            Event::ElectionStarted { epoch, .. } => {
                _ = candidates.entry(epoch).or_default().insert(record.place)
            }
            Event::ElectionWon { epoch, .. } => _ = won.insert(epoch),
            _ => {}
        }
    }
    candidates.iter().filter(|(epoch, places)| places.len() > 1 && !won.contains(*epoch)).count()
}
