//! Copies of earlier experiments. A later one starts from the last copy before the two differ, with the same result.

use rcsim_observe::Place;
use rcsim_protocol::RuleSet;

use crate::judged_run::JudgedRun;

/// All copies together have at most about so many nodes.
pub(super) const NODES_KEPT: usize = 600;

/// What an experiment does to its run, between two events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    /// A replica takes over, as it had in the user's run.
    Promote(Place),
    /// The suspect with this index is left out.
    Omit(usize),
    /// Commands of a controller are withheld. Such an experiment leaves no copies.
    Withhold,
}

/// All that decides the course of an experiment.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Course {
    pub(super) seed: u64,
    /// The factor by which the clients' rates are divided.
    pub(super) thinning: u64,
    /// The safeguards that stay switched off.
    pub(super) without: RuleSet,
    /// Each change comes before the events of its time, in ns. They are in order of time.
    pub(super) changes: Vec<(u64, Change)>,
}

impl Course {
    /// The part before a time.
    fn before(&self, at_ns: u64) -> (u64, u64, RuleSet, &[(u64, Change)]) {
        let changes = &self.changes[..self.changes.partition_point(|(it, _)| *it < at_ns)];
        (self.seed, self.thinning, self.without, changes)
    }
}

struct Checkpoint {
    course: Course,
    /// The run has had all events and changes before this time, in ns.
    at_ns: u64,
    run: JudgedRun,
}

/// The copies, with the one that was used last at the end.
#[derive(Default)]
pub(super) struct Checkpoints(Vec<Checkpoint>);

impl Checkpoints {
    /// The latest copy up to `until_ns` that lies on this course, with its time.
    pub(super) fn latest(&mut self, course: &Course, until_ns: u64) -> Option<(u64, JudgedRun)> {
        let fits =
            |it: &Checkpoint| it.at_ns <= until_ns && it.course.before(it.at_ns) == course.before(it.at_ns);
        let index = (0..self.0.len())
            .filter(|index| fits(&self.0[*index]))
            .max_by_key(|index| self.0[*index].at_ns)?;
        self.0[index..].rotate_left(1);
        self.0.last().map(|it| (it.at_ns, it.run.clone()))
    }

    pub(super) fn save(&mut self, course: &Course, at_ns: u64, run: JudgedRun, nodes: usize) {
        if self.0.len() > NODES_KEPT / nodes.max(6) {
            self.0.remove(0);
        }
        self.0.push(Checkpoint { course: course.clone(), at_ns, run });
    }
}
