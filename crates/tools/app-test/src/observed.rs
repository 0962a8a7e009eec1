//! A finished run, as the caller of a search reports it.

use rcsim_observe::Summary;
use rcsim_protocol::SharedSort;
use rcsim_scenario::{Action, ActionKind, Plan, Scenario};

/// `EX_UNAVAILABLE` and `EX_TEMPFAIL` of sysexits.h, with which a script says that a service has failed it.
const STATUSES_OF_ERRORS: [i32; 2] = [69, 75];

/// A finished run.
#[derive(Clone, Debug)]
pub struct Observed {
    /// The scenario as it has run. The caller may have changed its length.
    pub scenario: Scenario,
    /// Its summary, with the applications and their requests.
    pub summary: Summary,
    /// How the user's code has ended.
    pub ending: Ending,
    /// The acknowledged writes that are known to be lost: the key of each, and a time in ns during its request.
    pub lost_writes: Vec<(Vec<u8>, u64)>,
}

/// How the user's code has ended. Only its exit status decides that, and never what it has printed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// It has ended as it should.
    Passed,
    /// It has failed, with this output or this text of a panic.
    Failed(String),
    /// It has failed in a way that is meant for errors and not for checks, such as a Rust host that returns one.
    ReturnedError(String),
    /// It was still running at the end of the run, and had printed this.
    Hangs(String),
}

impl Observed {
    /// Takes the lost writes from the summary.
    pub fn new(scenario: Scenario, summary: Summary, ending: Ending) -> Observed {
        let own = summary.losses.iter().filter(|loss| summary.application(loss.client).is_some());
        let lost_writes = own.map(|loss| (loss.key.as_bytes().to_vec(), loss.acknowledged_ns)).collect();
        Observed { scenario, summary, ending, lost_writes }
    }

    /// Reads the ending from the programs and the expectations of a scenario.
    pub fn of_programs(scenario: &Scenario, summary: Summary) -> Observed {
        let plan = Plan::of(scenario);
        let mut endings = Vec::from_iter(plan.iter().filter_map(|entry| {
            let Action::Exec { exit, is_background, .. } = entry.action else {
                return None;
            };
            let run = summary.programs.iter().rfind(|run| run.id == entry.id)?;
            match run.ended {
                Some(end) if end.status == i32::from(exit) => None,
                Some(end) => Some((end.at_ns, Ending::of_status(end.status, run.shown()))),
                None => (!is_background).then(|| (u64::MAX, Ending::Hangs(run.shown()))),
            }
        }));
        endings.shared_sort_by_key(|(at_ns, _)| *at_ns);
        let missed = summary.expectations.iter().find(|it| it.held() == Some(false));
        let missed = missed.map(|it| Ending::Failed(format!("expected: {}; found: {}", it.text, it.seen)));
        let first = endings.into_iter().map(|(_, ending)| ending).next();
        Observed::new(scenario.clone(), summary, first.or(missed).unwrap_or(Ending::Passed))
    }

    /// Whether every fault has come, and an application has felt one. A restart need not have come yet.
    pub fn has_met_faults(&self) -> bool {
        let mut due =
            self.summary.faults.iter().filter(|it| it.must_fire && it.kind != Some(ActionKind::Restart));
        due.all(|fault| fault.fired()) && self.summary.applications.iter().any(|it| it.has_met_fault)
    }
}

impl Ending {
    /// That of a program with a wrong exit status.
    pub fn of_status(status: i32, output: String) -> Ending {
        let output = if output.trim().is_empty() { format!("it exited with {status}") } else { output };
        if STATUSES_OF_ERRORS.contains(&status) {
            Ending::ReturnedError(output)
        } else {
            Ending::Failed(output)
        }
    }

    /// What a run that has not passed has printed.
    pub fn output(&self) -> Option<&str> {
        match self {
            Ending::Passed => None,
            Ending::Failed(output) | Ending::ReturnedError(output) | Ending::Hangs(output) => Some(output),
        }
    }

    pub(crate) fn is_hang(&self) -> bool {
        matches!(self, Ending::Hangs(_))
    }
}
