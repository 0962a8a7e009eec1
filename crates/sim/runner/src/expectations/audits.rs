//! Turns the reports of audits into results. The judge gets each flaw at once, while the cluster still shows its cause.

use rcsim_observe::audit::{AuditReport, AuditStage, Flaw};
use rcsim_observe::{Examined, FindingFacts, Subject, WorldView};
use rcsim_scenario::{AuditDemand, Entry};
use rcsim_world::World;

use super::miss::{Miss, MissedExpectation};
use super::shortfall::plain;
use super::{ExpectationResults, Expectations, REPLY_ID};
use crate::judge::Judge;

/// The audits that have reported, by their index among the world's programs.
#[derive(Clone, Debug, Default)]
pub(super) struct Audits(Vec<(usize, Progress)>);

#[derive(Clone, Debug, Default)]
struct Progress {
    /// The first flaw that counts, with its time in ns.
    failure: Option<(u64, Flaw)>,
    /// The first sign of an unsettled cluster that has kept checks from running or counting.
    obstacle: Option<String>,
    has_known_flaws: bool,
    has_ended: bool,
}

impl Expectations {
    /// Handles the reports of audits, each after the index of its program.
    pub(crate) fn note_audits(
        &mut self,
        reports: Vec<(usize, AuditReport)>,
        judge: &mut Judge,
        world: &World,
        now_ns: u64,
    ) {
        for (program, report) in reports {
            self.audits.note(program, report, world, judge, now_ns);
        }
    }
}

impl Audits {
    fn note(&mut self, program: usize, report: AuditReport, world: &World, judge: &mut Judge, now_ns: u64) {
        let Some(demand) = world.plan().entry(&world.programs()[program].id).and_then(demand_of) else {
            return;
        };
        let index = self.0.iter().position(|it| it.0 == program).unwrap_or_else(|| {
            self.0.push((program, Progress::default()));
            self.0.len() - 1
        });
        self.0[index].1.note(report, demand, judge, &world.at(now_ns));
    }

    /// `excuse` tells why a miss does not count, given whether more time could have undone it.
    pub(super) fn finish(
        &self,
        world: &World,
        now_ns: u64,
        excuse: &dyn Fn(bool) -> Option<String>,
        all: &mut ExpectationResults,
    ) {
        let silent = Progress::default();
        for entry in world.plan().iter().filter(|entry| demand_of(entry).is_some()) {
            let runs = world.programs().iter().enumerate().filter(|(_, run)| run.id == entry.id);
            let mut runs =
                Vec::from_iter(runs.map(|(program, _)| {
                    self.0.iter().find(|it| it.0 == program).map_or(&silent, |it| &it.1)
                }));
            if runs.is_empty() {
                runs.push(&silent);
            }
            for run in runs {
                run.finish(entry, now_ns, excuse(run.failure.is_none()), all);
            }
        }
    }
}

fn demand_of(entry: &Entry) -> Option<AuditDemand> {
    entry.audit_demand().filter(|demand| *demand != AuditDemand::Nothing)
}

impl Progress {
    fn note(&mut self, report: AuditReport, demand: AuditDemand, judge: &mut Judge, view: &dyn WorldView) {
        self.has_ended = report.restart_ns.is_some();
        for mut flaw in report.flaws {
            let stage = flaw.check.stage();
            // A cluster that had not settled may have changed by itself.
            if stage == AuditStage::Durability && self.obstacle.is_some() {
                return;
            }
            let is_known = judge.explain_flaw(&flaw, report.restart_ns, view).is_some();
            self.has_known_flaws |= is_known;
            if is_known && flaw.check.skips_later_stages() {
                self.obstacle.get_or_insert(flaw.text);
            } else if !is_known && stage == AuditStage::Settling && demand == AuditDemand::Consistency {
                self.obstacle.get_or_insert(flaw.text);
                return;
            } else if !is_known {
                flaw.text =
                    format!("{} the restart, {}", if self.has_ended { "after" } else { "before" }, flaw.text);
                self.failure.get_or_insert((view.now_ns(), flaw));
            }
        }
    }

    fn finish(&self, entry: &Entry, now_ns: u64, excuse: Option<String>, all: &mut ExpectationResults) {
        let text = format!("{} finds nothing wrong", entry.id);
        if self.failure.is_none() && self.has_ended {
            let Some(obstacle) = &self.obstacle else {
                let seen = if self.has_known_flaws { "only differences with a known cause" } else { "yes" };
                return all.add_program_met(text, seen.to_owned());
            };
            // A drawn plan has tested much else. A user has asked for this very check.
            all.is_inconclusive |= !entry.origin.is_drawn();
            return all.add_spoilt(REPLY_ID, text, format!("the cluster did not settle: {obstacle}"));
        }
        if let Some(reason) = excuse {
            return all.add_unjudged(REPLY_ID, text, reason);
        }
        let (at_ns, seen) =
            self.failure.as_ref().map_or((now_ns, "it did not finish"), |(at_ns, it)| (*at_ns, &it.text));
        let mut missed = MissedExpectation::new(REPLY_ID.to_owned(), at_ns, &text, seen, Miss::Broken);
        let flaw = self.failure.as_ref().map(|(_, flaw)| flaw);
        missed.finding.places.extend(flaw.iter().flat_map(|it| &it.places));
        missed.finding.facts = FindingFacts {
            slot: flaw.and_then(|it| it.slot),
            key: flaw.and_then(|it| it.key.clone()),
            entry: Some(entry.id.clone()),
            case: format!("audit {}", flaw.map_or("unfinished", |it| it.check.key())),
            ..FindingFacts::default()
        };
        missed.describe(match flaw {
            Some(flaw) => {
                plain(format!("{} found that {}", entry.id, flaw.text), "it should find nothing".to_owned())
            }
            None => plain(format!("{} did not finish", entry.id), "it should".to_owned()),
        });
        all.add_missed(text, seen.to_owned(), Examined::one(Subject::Programs), missed);
    }
}

#[cfg(test)]
mod tests;
