//! Nodes that are restarted, or lose their replication link, again and again. Needs only the records of the story.

use litemap::LiteMap;
use rcsim_observe::reason::{ExitCause, ReplicaDropped, ReplicationDown};
use rcsim_observe::{Event, Place, Record, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::counted;

use crate::answer::AnswerRow;
use crate::paint::Style;
use crate::reason_text;
use crate::roles::{History, role_of};

/// The closing line about the loop with the most rounds.
pub(crate) fn row(run: &Summary) -> Option<AnswerRow> {
    let loops = Loop::all(History { summary: run, roles: None });
    let (worst, others) = loops.split_first()?;
    let line = format!("{}: {}", worst.effect(run), worst.setback.in_words(run, worst.place));
    let more = (!others.is_empty()).then(|| format!("and {}", counted(others.len(), "more loop")));
    Some(AnswerRow::new("loop", Style::Down, line).with(more))
}

/// The same setback of one node, several times in a row.
#[derive(Clone, Debug)]
pub struct Loop {
    /// The node that suffers it.
    pub place: Place,
    /// What ends each round.
    pub setback: Setback,
    /// The index of the record of each round.
    pub rounds: Vec<usize>,
}

/// What ends a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setback {
    /// The liveness probe restarts the node.
    Probe {
        /// Whether the node was still loading its data.
        is_loading: bool,
    },
    /// The process ends by itself.
    Exit(ExitCause),
    /// The master closes the replica's connection.
    Dropped {
        /// The replica's master.
        master: Place,
        /// The master's reason.
        why: ReplicaDropped,
    },
    /// The replica gives up its link or its sync.
    LinkDown {
        /// The replica's master.
        master: Place,
        /// The replica's reason.
        why: ReplicationDown,
    },
}

impl Loop {
    /// The loops of a run, those with the most rounds first.
    pub fn all(run: History<'_>) -> Vec<Loop> {
        let mut loops: Vec<Loop> = Vec::new();
        let mut refused: LiteMap<Place, Setback> = LiteMap::new();
        for (index, record) in run.records.iter().enumerate() {
            let Some(place) = record.place else { continue };
            // A refused replica retries a hundred times a second, too often to search the records for its master each time.
            let is_refusal = matches!(record.event, Event::SyncAborted { why: ReplicationDown::Refused, .. });
            let previous = refused.remove(&place);
            let repeated = if is_refusal { previous } else { None };
            let Some(setback) = repeated.or_else(|| Setback::of(run, index)) else { continue };
            if is_refusal {
                refused.insert(place, setback);
            }
            match loops.iter_mut().find(|it| it.place == place && it.setback == setback) {
                Some(known) if run.records[known.last()].at_ns == record.at_ns => {}
                Some(known) => known.rounds.push(index),
                None => loops.push(Loop { place, setback, rounds: vec![index] }),
            }
        }
        loops.retain(|it| it.repeats_by_itself(run));
        loops.shared_sort_by_key(|it| std::cmp::Reverse(it.rounds.len()));
        loops
    }

    /// The record of the last round.
    pub fn last(&self) -> usize {
        self.rounds[self.rounds.len() - 1]
    }

    /// `n4 was restarted 4 times`.
    pub fn effect(&self, run: &Summary) -> String {
        let name = run.names.place(self.place);
        let count = self.rounds.len();
        let is_sync = |round: &usize| matches!(run.records[*round].event, Event::SyncAborted { .. });
        let is_start =
            |it: &Record| it.place == Some(self.place) && matches!(it.event, Event::Started { .. });
        let is_back = run.records[self.last()..].iter().any(is_start);
        match self.setback {
            Setback::Probe { .. } if !is_back => format!("{name} was stopped {count} times"),
            Setback::Probe { .. } => format!("{name} was restarted {count} times"),
            Setback::Exit(_) => format!("{name} exited {count} times"),
            _ if self.rounds.iter().all(is_sync) => format!("the full sync of {name} failed {count} times"),
            _ => format!("{name} had to sync again {count} times"),
        }
    }

    /// A setback that needs a new fault each time is no loop. A process that exits only has to be started again.
    fn repeats_by_itself(&self, run: History<'_>) -> bool {
        self.rounds.windows(2).any(|pair| {
            let between = run.records[pair[0]].at_ns + 1..=run.records[pair[1]].at_ns;
            let mut faults = run.faults.iter().filter(|it| it.kind.is_some_and(|kind| kind.is_fault()));
            !faults.any(|fault| fault.starts_ns().any(|at_ns| between.contains(&at_ns)))
        })
    }
}

impl Setback {
    /// The setback that a record shows. A connection that was merely lost is none, unless the master closed it for a reason.
    pub fn of(run: History<'_>, index: usize) -> Option<Setback> {
        let place = run.records[index].place?;
        let why = match run.records[index].event {
            Event::ProbeFailed { restarts: true, .. } => {
                return Some(Setback::Probe { is_loading: is_loading(run, place, index) });
            }
            Event::Exited { why } if why != ExitCause::Shutdown => return Some(Setback::Exit(why)),
            Event::ReplicationDown { why } | Event::SyncAborted { why, .. }
                if why != ReplicationDown::Repointed =>
            {
                why
            }
            _ => return None,
        };
        let master = run.place_of(role_of(run, place, index).master()?)?;
        if why != ReplicationDown::Lost {
            return Some(Setback::LinkDown { master, why });
        }
        // The master's event does not name the replica, which notices only after it has loaded a snapshot.
        let begins_round = |event: &Event| {
            matches!(
                event,
                Event::ReplicationDown { .. }
                    | Event::SyncAborted { .. }
                    | Event::Started { .. }
                    | Event::Reconfigured { .. }
            )
        };
        let closes = |event: &Event| {
            matches!(
                event,
                Event::ReplicaDropped { .. }
                    | Event::Crashed
                    | Event::PoweredOff
                    | Event::Exited { .. }
                    | Event::Reconfigured { .. }
            )
        };
        let round = run.last_at(place, 0..index, begins_round).unwrap_or(0)..index;
        match run.records[run.last_at(master, round, closes)?].event {
            Event::ReplicaDropped { why, .. } => Some(Setback::Dropped { master, why }),
            _ => None,
        }
    }

    /// The reason, as a clause about the node at this place.
    pub fn in_words(self, run: &Summary, place: Place) -> String {
        let name = run.names.place(place);
        match self {
            Setback::Probe { is_loading: true } => {
                format!("the liveness probe restarted {name} before it had loaded its data")
            }
            Setback::Probe { is_loading: false } => format!("the liveness probe restarted {name}"),
            Setback::Exit(why) => reason_text::exit(why).to_owned(),
            Setback::Dropped { master, why } => format!(
                "{} dropped {name}, because {}",
                run.names.place(master),
                reason_text::replica_dropped(why)
            ),
            Setback::LinkDown { why, .. } => reason_text::replication_down(why).to_owned(),
        }
    }
}

/// Whether the node failed its probe with this record while it loaded its own files or its master's snapshot.
fn is_loading(run: History<'_>, place: Place, failed: usize) -> bool {
    let is_answered = matches!(run.records[failed].event, Event::ProbeFailed { answered: true, .. });
    let tells = |event: &Event| match is_answered {
        true => matches!(event, Event::ProbeRejected { .. }),
        false => {
            matches!(event, Event::LoadingStarted { .. } | Event::DataLoaded { .. } | Event::Started { .. })
        }
    };
    run.last_at(place, 0..failed, tells).is_some_and(|last| match &run.records[last].event {
        Event::ProbeRejected { reply } => reply.starts_with("LOADING"),
        event => matches!(event, Event::LoadingStarted { .. }),
    })
}
