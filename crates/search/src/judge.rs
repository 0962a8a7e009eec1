//! The outcome of one injection.
//!
//! A failure is a wrong result unless the record of requests shows one of these, in this order:
//!
//! | Outcome | Evidence |
//! |---|---|
//! | gave up | A request got an error or no reply, was not sent again with success, and the failure names that error. |
//! | depends | An acknowledged write was lost, under a fault that can replace a master. |
//! | depends | A message was published while a subscriber reconnected. |
//! | depends | A key was used after its TTL had ended during a pause or an outage. After a pause, not if the key was written again and other work followed, unless the exception is one for expiry. |
//! | gave up | An outage only delayed requests, and the failure names a timeout. |
//! | depends | An outage only delayed requests, and one still waits or all keys and replies are those of the run without faults. |
//!
//! *Only delayed* means that none failed for good, and that there was no scan, subscription or WATCH. If a write ran twice,
//! only the first two rows apply.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::program_failure::ProgramFailure;
use rcsim_observe::{Application, LoggedRequest, RequestEnd, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::conversation::may_block;
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{ActionKind, Extension, Plan, PlannedAction, Scenario};

use crate::errors::{TIMEOUT_WORDS, Trouble};
use crate::fault::{COLUMNS, Fault};
use crate::kinds::{Call, calls};
use crate::result::{Failure, InjectionResult, Outcome};
use crate::{Search, pattern};

const REQUEST_LINES: usize = 6;
/// In characters.
const LONGEST_LINE: usize = 200;

/// A finished run.
#[derive(Clone, Debug)]
pub struct Observed {
    /// Its summary, with the applications and their requests.
    pub summary: Summary,
    /// How the user's code has ended.
    pub ending: Ending,
    /// Whether an acknowledged write was lost.
    pub has_lost_write: bool,
}

/// How the user's code has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// As it should.
    Passed,
    /// With this output, or this text of a panic or an error.
    Failed(String),
    /// It has not.
    Hangs,
}

impl Observed {
    /// Reads the ending from the programs and the expectations of a scenario.
    pub fn of_programs(scenario: &Scenario, summary: Summary) -> Observed {
        let plan = Plan::of(scenario);
        let mut endings = Vec::from_iter(plan.iter().filter_map(|entry| {
            let PlannedAction::Extension(Extension::Exec { exit, is_background, .. }) = entry.action else {
                return None;
            };
            let run = summary.programs.iter().rfind(|run| run.id == entry.id)?;
            match run.ended {
                Some(end) if end.status == i32::from(exit) => None,
                Some(end) => Some((end.at_ns, Ending::of_status(end.status, run.shown()))),
                None => (!is_background).then_some((u64::MAX, Ending::Hangs)),
            }
        }));
        endings.shared_sort_by_key(|(at_ns, _)| *at_ns);
        let missed = summary.expectations.iter().find(|it| it.held == Some(false));
        let missed = missed.map(|it| Ending::Failed(format!("expected: {}; found: {}", it.text, it.seen)));
        let ending =
            endings.into_iter().map(|(_, ending)| ending).next().or(missed).unwrap_or(Ending::Passed);
        Observed::new(summary, ending)
    }

    /// Whether every fault has come, and an application has felt one. A restart need not have come yet.
    pub fn has_met_faults(&self) -> bool {
        let mut due = self
            .summary
            .faults
            .iter()
            .filter(|it| it.must_fire && it.action_kind() != Some(ActionKind::Restart));
        due.all(|fault| fault.fired())
            && self.summary.judgement().applications().iter().any(|it| it.has_met_fault)
    }

    /// Takes the lost writes from the summary.
    pub fn new(summary: Summary, ending: Ending) -> Observed {
        let has_lost_write =
            summary.losses.iter().any(|loss| summary.judgement().application(loss.client).is_some());
        Observed { summary, ending, has_lost_write }
    }
}

impl Ending {
    /// That of a program with a wrong exit status.
    pub fn of_status(status: i32, output: String) -> Ending {
        Ending::Failed(if output.trim().is_empty() { format!("it exited with {status}") } else { output })
    }
}

impl Search {
    /// Judges the run of [`Search::scenario`].
    pub fn judge(&self, index: usize, scenario: &Scenario, run: &Observed) -> InjectionResult {
        let faults = Vec::from_iter(self.outline().injections[index].iter().map(|(fault, _)| *fault));
        let (summary, applications) = (&run.summary, run.summary.judgement().applications());
        let evidence = Evidence::of(applications, &faults);
        let (failures, output) = match &run.ending {
            Ending::Passed if run.has_met_faults() => return InjectionResult::Passed,
            Ending::Passed => return InjectionResult::NotMet,
            _ if evidence.start_ns == u64::MAX => {
                return InjectionResult::Error("it failed before any fault".to_owned());
            }
            Ending::Hangs => (vec![hang(summary)], ""),
            Ending::Failed(output) => (ProgramFailure::all_in(output), &**output),
        };
        let hangs = run.ending == Ending::Hangs;
        let trouble = |failure: &ProgramFailure| evidence.fatal_trouble(failure, output).filter(|_| !hangs);
        let mut failure = failures.first().cloned().unwrap_or_default();
        let is_unexplained = |it: &&ProgramFailure| trouble(it).is_none() && !names_timeout(it);
        let (outcome, mut occasion) = match trouble(&failure) {
            Some(trouble) => (Outcome::GaveUp, trouble.occasion(evidence.is_node_down())),
            None => self.outcome(run, &evidence, &failure),
        };
        // A later failure may only follow from what the first has left behind, but it must not hide behind it.
        let later = failures.iter().skip(1).find(is_unexplained).filter(|_| outcome == Outcome::GaveUp);
        if let Some(later) = later {
            (failure, occasion) = (later.clone(), "in one test, and then another failed".to_owned());
        }
        let shown =
            |text: &str| String::from_iter(Secrets::of(summary).masked(text).chars().take(LONGEST_LINE));
        let (line, test) = (shown(&failure.line), failure.test.as_deref().map(shown));
        let mut group = None;
        let mut id = vec![outcome.title(&occasion)];
        if hangs {
            id.push(COLUMNS[faults[0].column()].replace("- ", ""));
        } else if outcome != Outcome::GaveUp || later.is_some() {
            // The cases of a parametrised test are one test.
            id.extend(test.as_ref().and_then(|test| test.split('[').next()).map(str::to_owned));
            let has_ignored_error = outcome.is_bug()
                && test.is_some()
                && !evidence.has_run_twice()
                && evidence.has_failed_request();
            let cause = if has_ignored_error { Some("") } else { failure.place.as_deref() };
            group = cause.map(|cause| format!("{}: {cause}", id.join(": ")));
            id.push(pattern::of_message(&line).chars().take(100).collect());
            // A line number does not survive an edit, so only a failure without a message has it.
            let place = failure.place.as_ref().filter(|_| failure.exception() == Some(&failure.line));
            id.extend(place.and_then(|it| it.rsplit('/').next()).map(str::to_owned));
        }
        let id = Vec::from_iter(id.join(": ").trim_end_matches('*').split_whitespace()).join(" ");
        InjectionResult::Failed(Box::new(Failure {
            group: group.unwrap_or_else(|| id.clone()),
            id: rcsim_report::escape::in_line(&id).into_owned(),
            outcome,
            occasion,
            test,
            line,
            place: failure.place,
            requests: rcsim_report::requests::around_fault(summary, REQUEST_LINES),
            scenario: scenario.to_json(),
            repeats: None,
        }))
    }

    /// That of a failure which does not name the error of a request.
    fn outcome(
        &self,
        run: &Observed,
        evidence: &Evidence<'_>,
        failure: &ProgramFailure,
    ) -> (Outcome, String) {
        let ran_once = !evidence.has_run_twice();
        let may_lose_unseen = run.summary.judgement().why_losses_are_unknown().is_some()
            && evidence.faults.contains(&Fault::Freeze)
            && evidence.hit_is_write();
        // A write that vanishes without a change of master is nothing that Redis allows.
        let has_lost_write = run.has_lost_write
            && (evidence.is_node_down() || evidence.faults.contains(&Fault::Failover))
            || evidence.faults.contains(&Fault::WriteLost);
        let (outcome, occasion) = match () {
            () if has_lost_write || ran_once && may_lose_unseen => {
                (Outcome::Depends, "on a write that Redis may lose")
            }
            () if ran_once && evidence.has_missed_message() => {
                (Outcome::Depends, "on a message that Redis may lose")
            }
            () if ran_once && evidence.has_used_expired_key(failure) => {
                (Outcome::Depends, "on a key that may expire")
            }
            () if run.ending == Ending::Hangs => (Outcome::NeverRecovers, ""),
            () if !ran_once || !evidence.is_only_delayed() => (Outcome::WrongResult, ""),
            () if names_timeout(failure) => (Outcome::GaveUp, "on a late reply"),
            () if evidence.still_waits() || evidence.has_results_of(&self.applications) => {
                (Outcome::Depends, "on timing")
            }
            () => (Outcome::WrongResult, ""),
        };
        (outcome, occasion.to_owned())
    }
}

fn names_timeout(failure: &ProgramFailure) -> bool {
    TIMEOUT_WORDS.iter().any(|word| failure.line.to_lowercase().contains(word))
}

fn hang(summary: &Summary) -> ProgramFailure {
    let mut failure = ProgramFailure::default();
    failure.line = match summary.judgement().applications().iter().flat_map(|it| &it.waiting).next() {
        Some(request) => format!("it still waits for {}", request.in_words(&summary.names)),
        None => "it does not end".to_owned(),
    };
    failure
}

/// The requests of all applications in a run.
struct Evidence<'a> {
    applications: &'a [Application],
    faults: &'a [Fault],
    /// Those that are work of an application, by time.
    calls: Vec<Call<'a>>,
    /// When the first request that has triggered a fault was sent.
    start_ns: u64,
}

impl<'a> Evidence<'a> {
    fn of(applications: &'a [Application], faults: &'a [Fault]) -> Evidence<'a> {
        let all = applications.iter().flat_map(|it| calls(&it.requests));
        let mut calls = Vec::from_iter(all.filter(|call| call.kind(&Secrets::new(Vec::new())).is_some()));
        calls.shared_sort_by_key(|call| call.request.sent_ns);
        let hit = calls.iter().find(|call| call.request.fault.is_some()).map(|call| call.request.sent_ns);
        let may_be_forgotten = applications.iter().any(|it| it.requests.forgotten() > 0);
        Evidence {
            applications,
            faults,
            start_ns: hit.unwrap_or(if may_be_forgotten { 0 } else { u64::MAX }),
            calls,
        }
    }

    fn is_node_down(&self) -> bool {
        self.faults.iter().any(|it| it.is_outage() || matches!(it, Fault::BriefCrash | Fault::WriteLost))
    }

    fn hit_is_write(&self) -> bool {
        self.calls.iter().any(|call| call.request.fault.is_some() && call.is_write())
    }

    /// The requests since the fault that have no later attempt.
    fn last_attempts(&self) -> impl Iterator<Item = &'a LoggedRequest> {
        self.applications.iter().flat_map(move |application| {
            let all = application.requests.all();
            let retried = BTreeSet::from_iter(all.iter().filter_map(|it| it.previous_attempt));
            all.iter().filter(move |it| {
                it.ended_ns.is_none_or(|ns| ns >= self.start_ns) && !retried.contains(&it.number)
            })
        })
    }

    /// An exception may wrap the error, but a check has to quote it. Errors that were only logged do not count.
    fn fatal_trouble(&self, failure: &ProgramFailure, output: &str) -> Option<Trouble> {
        let trace =
            output.lines().take(failure.span.end).skip(failure.span.start).filter(|_| !failure.is_assertion);
        let troubles = BTreeSet::from_iter(self.last_attempts().filter_map(Trouble::of));
        let named_in = |text: String| troubles.iter().find(|it| it.is_named_in(&text)).cloned();
        let is_message =
            |line: &&str| line.contains("Error: ") || line.contains("Exception: ") || line.contains("code: ");
        named_in(failure.line.to_lowercase())
            .or_else(|| named_in(Vec::from_iter(trace.filter(is_message)).join("\n").to_lowercase()))
    }

    fn has_missed_message(&self) -> bool {
        let since_fault =
            || self.calls.iter().filter(|it| it.request.sent_ns >= self.start_ns && it.request.has_run());
        let is_renewal = |call: &&Call<'_>| {
            let is_earlier = |it: &Call<'_>| {
                it.request.connection != call.request.connection
                    && it.request.sent_ns < call.request.sent_ns
                    && it.command == call.command
            };
            call.is_subscription() && self.calls.iter().any(is_earlier)
        };
        let back_ns = since_fault().rfind(is_renewal).and_then(|call| call.request.ended_ns);
        let may_publish = ["PUBLISH", "SPUBLISH", "EVAL", "EVALSHA", "FCALL", "EXEC"];
        since_fault().any(|call| call.is_any(&may_publish) && Some(call.request.sent_ns) < back_ns)
    }

    fn has_used_expired_key(&self, failure: &ProgramFailure) -> bool {
        let is_paused = self.faults.iter().any(|fault| fault.is_pause());
        if !is_paused && !self.faults.iter().any(|fault| fault.is_outage()) {
            return false;
        }
        let has_noticed = failure.exception().is_some_and(|name| name.contains("Expired"));
        // For each key, the end of its TTL in ns and the call that has set it.
        let mut ttls = BTreeMap::<&[u8], (u64, &Call<'_>)>::new();
        let (mut has_used, mut rewritten) = (false, None);
        for call in self.calls.iter().filter(|call| call.request.has_run()) {
            let is_over =
                |(end_ns, _): &&(u64, _)| self.start_ns < *end_ns && Some(*end_ns) < call.request.ended_ns;
            let setter = call.keys().find_map(|key| ttls.get(key).filter(is_over)).map(|(_, setter)| *setter);
            has_used |= setter.is_some();
            rewritten = rewritten.or(setter.filter(|_| call.is_write()));
            if is_paused
                && !has_noticed
                && call.is_write()
                && rewritten.is_some_and(|setter| {
                    setter.kind(&Secrets::new(Vec::new())) != call.kind(&Secrets::new(Vec::new()))
                })
            {
                return false;
            }
            if call.is_write() && call.is_any(&["DEL", "UNLINK", "GETDEL", "PERSIST"]) {
                call.keys().for_each(|key| _ = ttls.remove(key));
            }
            let end_ns =
                call.ttl_ms().map(|ms| call.request.sent_ns.saturating_add(ms.saturating_mul(1_000_000)));
            ttls.extend(call.keys().filter_map(|key| Some((key, (end_ns?, call)))));
        }
        has_used
    }

    /// What a frozen master executes when it wakes up is discarded, because another node has replaced it.
    fn has_run_twice(&self) -> bool {
        self.applications.iter().any(|Application { requests, .. }| {
            requests.all().iter().any(|again| {
                requests.earlier_execution(again).is_some_and(|first| {
                    first.has_changed_data != Some(false)
                        && (first.node == again.node || !self.faults.contains(&Fault::Freeze))
                })
            })
        })
    }

    fn still_waits(&self) -> bool {
        self.last_attempts().any(|it| {
            matches!(it.end, RequestEnd::Abandoned | RequestEnd::Waiting)
                && it.keys().next().is_some()
                && !it.command().is_some_and(may_block)
        })
    }

    /// Whether the keys and replies are those of another run, as far as they go. Arguments often contain the time.
    fn has_results_of(&self, other: &'a [Application]) -> bool {
        let results = |calls: &[Call<'a>]| {
            Vec::from_iter(
                calls
                    .iter()
                    .filter(|it| it.has_result() && it.request.received().is_some())
                    .map(|it| (it.keys().next(), &it.request.reply)),
            )
        };
        results(&Evidence::of(other, &[]).calls).starts_with(&results(&self.calls))
    }

    fn has_failed_request(&self) -> bool {
        let is_work = |request: &LoggedRequest| {
            request.keys().next().is_some() || request.command().is_some_and(|it| it.is(0, "EXEC"))
        };
        let has_failed = |request: &LoggedRequest| {
            let still_waited = matches!(request.end, RequestEnd::Abandoned | RequestEnd::Waiting)
                && self
                    .calls
                    .last()
                    .is_some_and(|last| request.ended_ns.is_none_or(|ns| last.request.sent_ns < ns));
            is_work(request)
                && Trouble::of(request).is_some()
                && !still_waited
                && !self.is_script_resent(request)
        };
        self.last_attempts().any(has_failed)
    }

    /// Whether it got NOSCRIPT, and the client then sent the script itself.
    fn is_script_resent(&self, request: &LoggedRequest) -> bool {
        let later = &self.calls[self.calls.partition_point(|it| it.request.sent_ns <= request.sent_ns)..];
        matches!(Trouble::of(request), Some(Trouble::Error(text)) if text.starts_with("NOSCRIPT"))
            && later
                .iter()
                .any(|it| it.is_any(&["EVAL", "EVAL_RO"]) && it.keys().next() == request.keys().next())
    }

    fn is_only_delayed(&self) -> bool {
        // A cursor, a subscription and a WATCH belong to one node.
        let has_state = |call: &Call<'_>| {
            call.is_subscription() || call.is_any(&["SCAN", "SSCAN", "HSCAN", "ZSCAN", "WATCH"])
        };
        self.faults.iter().any(|fault| fault.is_outage())
            && !self.has_failed_request()
            && !self.calls.iter().any(has_state)
    }
}
