//! Why a master's slots stayed down as long as they did: the time of a failover, or the first thing that it lacked.

use std::ops::Range;

use rcsim_observe::reason::{ExitCause, PromotionCause, StateHold};
use rcsim_observe::{ActionKind, Event, Place};
use rcsim_protocol::NodeIx;
use rcsim_report::reason_text;
use rcsim_report::time::rounded;

use super::quotes::{self, few_nodes, node_timeout_ns, settings};
use super::{Cause, SECOND_NS, links, silence};
use crate::causality::{Execution, down};
use crate::explanation::mechanism::Link;
use crate::explanation::obstacles::Obstacles;
use crate::node_states::RecordedRun;

/// A period in which a master did not serve its slots.
#[derive(Clone, Copy)]
pub(super) struct Vacancy<'a> {
    pub(super) run: RecordedRun<'a>,
    pub(super) master: Place,
    pub(super) from_ns: u64,
    pub(super) until_ns: u64,
}

impl Vacancy<'_> {
    /// The promotion that replaced the master.
    pub(super) fn promotion(self) -> Option<usize> {
        self.first(&|event| matches!(event, Event::Promoted { old_master: Some(old), slots: 1.., .. } if self.is_master(*old)))
    }

    /// Whether it is no longer than an undisturbed failover: two node timeouts for FAIL, and the election delay.
    pub(super) fn is_short(self) -> bool {
        self.until_ns - self.from_ns <= 2 * self.timeout_ns() + 2 * SECOND_NS
    }

    /// The reason for its length.
    pub(super) fn explain(self) -> Option<Cause> {
        let Some(promotion) = self.promotion() else { return Some(self.without_failover()) };
        let record = &self.run.records[promotion];
        let winner = record.place?;
        let before = Vacancy { until_ns: record.at_ns.saturating_sub(1).max(self.from_ns), ..self };
        let delay = before.obstacle_of(winner);
        if matches!(record.event, Event::Promoted { cause: PromotionCause::Election, .. }) {
            return Some(delay.unwrap_or_default().join("; ", self.stages(winner, promotion)));
        }
        let command = quotes::command(self.run, winner, &["failover"], record.at_ns);
        match delay {
            Some(delay) => Some(delay.join("; at last ", command)),
            None => Some(
                Cause::new(format!("then {} took over", self.run.names.place(winner)), [promotion])
                    .join("; ", command),
            ),
        }
    }

    /// What kept every replica from taking over.
    pub(super) fn obstacle(self) -> Option<Cause> {
        let run = self.run;
        run.states.at(self.master, self.from_ns)?;
        let replicas = links::replicas_of(run, self.master, self.from_ns);
        let running = replicas.iter().find(|replica| down(run, **replica, self.until_ns).is_none());
        match running.or(replicas.first()) {
            Some(replica) => self.obstacle_of(*replica),
            None => {
                Some(Cause::new(format!("{} had no replica", self.name()), []).telling(Link::NoReplica).join(
                    "; ",
                    self.lost_replica().or_else(|| self.departure()).or_else(|| self.predecessor()),
                ))
            }
        }
    }

    /// The last replica that had left the cluster, by a start without its nodes.conf or by a reset.
    fn lost_replica(self) -> Option<Cause> {
        let run = self.run;
        run.records[..self.records().start].iter().enumerate().rev().find_map(|(index, record)| {
            let is_reset = match record.event {
                Event::Started { fresh: true, .. } => false,
                Event::Promoted { cause: PromotionCause::Reset, .. } => true,
                _ => return None,
            };
            let place = record.place?;
            let was_own = links::master_of(run, place, record.at_ns.saturating_sub(1)) == Some(self.master);
            if !was_own || links::master_of(run, place, self.from_ns).is_some() {
                return None;
            }
            let how = if is_reset { "been reset" } else { "come back empty, with a new node ID," };
            let text = format!("its replica {} had {how} and had not rejoined", run.names.place(place));
            let is_behind = |it: Execution<'_>| match is_reset {
                true => it.sends(place, &["reset"]),
                false => it.kind == ActionKind::Restart && it.hits(place),
            };
            Some(match Execution::last(run, record.at_ns, &is_behind) {
                Some(entry) => Cause::of_entry(entry, &text).citing(index),
                None => Cause::new(text, [index]),
            })
        })
    }

    /// The last replica that had left for another master.
    fn departure(self) -> Option<Cause> {
        let run = self.run;
        run.records[..self.records().start].iter().enumerate().rev().find_map(|(index, record)| {
            let Event::Reconfigured { master, cause, .. } = record.event else { return None };
            let was_own = |place: &Place| {
                links::master_of(run, *place, record.at_ns.saturating_sub(1)) == Some(self.master)
            };
            let name = run.names.place(record.place.filter(was_own)?);
            let to = run.names.node(master);
            Some(Cause::new(
                format!("{name} had left for {to}: {}", reason_text::reconfigured(cause)),
                [index],
            ))
        })
    }

    /// Why the master that this one had replaced was still missing.
    pub(super) fn predecessor(self) -> Option<Cause> {
        let run = self.run;
        let promoted = run.last_at(self.master, 0..run.count_until(self.from_ns), |it| {
            matches!(it, Event::Promoted { .. })
        })?;
        let Event::Promoted { old_master: Some(old), .. } = run.records[promoted].event else { return None };
        let old = run.place_of(old)?;
        let gone = silence::of(run, old, &self.name(), self.from_ns..=self.from_ns);
        Some(
            Cause::new(format!("{} had replaced {}", self.name(), run.names.place(old)), [promoted])
                .join(", and ", gone),
        )
    }

    fn obstacle_of(self, replica: Place) -> Option<Cause> {
        Obstacles::during(self.run, replica, self.master, self.from_ns, self.until_ns)
    }

    /// The times of a failover that met no obstacle.
    fn stages(self, winner: Place, promotion: usize) -> Option<Cause> {
        let run = self.run;
        let fail_ns = run.records[self.fail().filter(|fail| *fail < promotion)?].at_ns;
        let [detection, election] =
            [fail_ns - self.from_ns, run.records[promotion].at_ns - fail_ns].map(rounded);
        let text = format!(
            "{} was marked FAIL after {detection}{}, and {} took over {election} later",
            self.name(),
            self.timeout(),
            run.names.place(winner)
        );
        Some(Cause::new(text, [promotion]).telling(Link::Failover).after(silence::loading(
            run,
            self.master,
            fail_ns,
        )))
    }

    /// That a master which refused requests stayed in contact with the other nodes, if it did.
    pub(super) fn unsuspected(self) -> Option<Cause> {
        let text = format!("no failover: no node suspected {}", self.name());
        (self.suspicion().is_none() && self.promotion().is_none()).then(|| Cause::new(text, []))
    }

    /// Why no replica took over, and what the master needed to come back.
    fn without_failover(self) -> Cause {
        let run = self.run;
        let reason = self.obstacle().unwrap_or_else(|| self.undetected());
        let is_start = |event: &Event| matches!(event, Event::Started { fresh: false, .. });
        let fails_again = |event: &Event| match event {
            Event::Exited { why } => *why != ExitCause::Shutdown,
            _ => matches!(event, Event::ProbeFailed { restarts: true, .. }),
        };
        let setback =
            run.last_at(self.master, run.count_until(self.from_ns)..self.records().end, fails_again);
        if let Some(setback) = setback.and_then(|it| links::of_setback(run, self.master, it)) {
            return setback.join("; ", Some(reason));
        }
        let Some(started) = run.last_at(self.master, self.records(), is_start) else { return reason };
        let at_ns = run.records[started].at_ns;
        let back = Cause::new(
            format!("{} was started again after {}", self.name(), rounded(at_ns - self.from_ns)),
            [started],
        );
        match silence::loading(run, self.master, at_ns + SECOND_NS) {
            Some(loading) => back.join("; ", Some(loading)).join("; ", Some(reason)),
            None => {
                let held = run.first_at(self.master, started..self.records().end, |it| {
                    *it == Event::StateHeld { why: StateHold::Boot }
                });
                let delay = held.map(|_| Cause::new("a started master waits 2s".to_owned(), []));
                reason.join("; ", Some(back)).join(", and ", delay)
            }
        }
    }

    /// No replica had a reason to take over.
    fn undetected(self) -> Cause {
        let run = self.run;
        let name = self.name();
        let places = (0..run.nodes.len() as u32).map(Place);
        let doubters: Vec<Place> = places.filter(|place| self.suspicion_at(*place).is_some()).collect();
        let last_flag = run.records[..self.records().start].iter().rev().find_map(|it| match it.event {
            Event::Pfail { subject } | Event::Fail { subject, .. } if self.is_master(subject) => Some(true),
            Event::PfailCleared { subject } | Event::FailCleared { subject, .. }
                if self.is_master(subject) =>
            {
                Some(false)
            }
            _ => None,
        });
        let text = match (self.fail(), doubters.as_slice()) {
            (Some(fail), _) => {
                let after = rounded(run.records[fail].at_ns - self.from_ns);
                format!("{name} was marked FAIL after {after}{}, and no replica took over", self.timeout())
            }
            (None, _) if last_flag == Some(true) => format!("no replica replaced {name} in that time"),
            (None, _) if self.is_short() => {
                format!("no failover: {name} had not been marked FAIL yet{}", self.timeout())
            }
            (None, []) => {
                format!("no failover: no node suspected {name}")
            }
            (None, _) => format!(
                "no failover: {} suspected {name}, but no majority of the masters marked it FAIL",
                few_nodes(run, &doubters)
            ),
        };
        Cause::new(text, self.fail().or_else(|| self.suspicion())).telling(Link::NoFailFlag)
    }

    /// The first PFAIL of the master at any node.
    pub(super) fn suspicion(self) -> Option<usize> {
        self.first(&|event| matches!(event, Event::Pfail { subject } if self.is_master(*subject)))
    }

    fn suspicion_at(self, place: Place) -> Option<usize> {
        self.run.first_at(
            place,
            self.records(),
            |event| matches!(event, Event::Pfail { subject } if self.is_master(*subject)),
        )
    }

    fn fail(self) -> Option<usize> {
        self.first(&|event| matches!(event, Event::Fail { subject, .. } if self.is_master(*subject)))
    }

    fn first(self, is_it: &dyn Fn(&Event) -> bool) -> Option<usize> {
        self.records().find(|index| is_it(&self.run.records[*index].event))
    }

    fn records(self) -> Range<usize> {
        self.run.records.partition_point(|it| it.at_ns < self.from_ns)..self.run.count_until(self.until_ns)
    }

    fn is_master(self, node: NodeIx) -> bool {
        self.run.place_of(node) == Some(self.master)
    }

    fn name(self) -> String {
        self.run.names.place(self.master)
    }

    fn timeout(self) -> String {
        settings(self.run, self.master, self.from_ns, &["cluster-node-timeout"])
    }

    fn timeout_ns(self) -> u64 {
        node_timeout_ns(self.run, self.master, self.from_ns)
    }
}
