//! What the requests of a run show about its errors, retries and delays.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::program_failure::{ProgramFailure, without_colours};
use rcsim_observe::request::Resend;
use rcsim_observe::{Application, LoggedRequest, RequestEnd, RequestLog, RequestSubject};
use rcsim_protocol::conversation::may_block;
use rcsim_protocol::{Command, SharedSort};
use rcsim_report::secrets::Secrets;

use crate::errors::{TIMEOUT_WORDS, Trouble};
use crate::fault::Fault;
use crate::kinds::{Call, calls};
use crate::suite::marks_failed_test;

/// The longest time for which a client stays silent about a failed request that it still has, in ns. It exceeds the usual back-offs.
const LONGEST_BACK_OFF_NS: u64 = 20_000_000_000;

/// The requests of all applications in a run.
pub(super) struct Evidence<'a> {
    pub(super) applications: &'a [Application],
    /// Those that have started.
    pub(super) faults: Vec<Fault>,
    /// Those that are work of an application, by time; and the same of the run without faults.
    pub(super) calls: Vec<Call<'a>>,
    pub(super) calm: Vec<Call<'a>>,
    /// When the first request that has triggered a fault was sent.
    pub(super) start_ns: u64,
    /// The program's output, and the first failure in it.
    output: &'a str,
    failure: ProgramFailure,
    /// When that has occurred, if the output shows it.
    pub(super) failed_ns: Option<u64>,
}

impl<'a> Evidence<'a> {
    /// `None` if no request has triggered a fault.
    pub(super) fn of(
        applications: &'a [Application],
        calm: &'a [Application],
        faults: Vec<Fault>,
        (output, failure): (&'a str, ProgramFailure),
    ) -> Option<Evidence<'a>> {
        let (calls, calm) = (work_of(applications), work_of(calm));
        let hit = calls.iter().find(|call| call.request.fault.is_some()).map(|call| call.request.sent_ns);
        let may_be_forgotten = applications.iter().any(|it| it.requests.forgotten() > 0);
        let start_ns = hit.or(may_be_forgotten.then_some(0))?;
        Some(Evidence { applications, faults, calls, calm, start_ns, output, failure, failed_ns: None })
    }

    pub(super) fn is_node_down(&self) -> bool {
        self.faults.iter().any(|it| it.is_outage() || matches!(it, Fault::BriefCrash | Fault::WriteLost))
    }

    /// An exception may wrap the error, but a check has to quote it. Errors that were only logged do not count.
    pub(super) fn fatal_trouble(&self, failure: &ProgramFailure) -> Option<Trouble> {
        let trace = self.output.lines().take(failure.span.end).skip(failure.span.start);
        let trace = trace.filter(|_| !failure.is_assertion);
        // What looks like a retry may be the first request of the next test.
        let attempts =
            self.attempts().filter(|(.., next)| *next != Some(Resend::Direct) || failure.test.is_some());
        let troubles = BTreeSet::from_iter(attempts.filter_map(|(_, request, next)| {
            let trouble = Trouble::of(request)?;
            // Nothing waits for an idle connection, or for a request that was sent again.
            let may_time_out = trouble == Trouble::NodeDown
                || next.is_none() && (request.subject != RequestSubject::Disconnect || self.is_node_down());
            let is_long_past = *failure == self.failure
                && request.ended_ns.is_some_and(|ns| Some(ns + LONGEST_BACK_OFF_NS) < self.failed_ns);
            Some((next.is_some(), trouble, may_time_out && !is_long_past))
        }));
        let named_in = |text: String| {
            let (_, trouble, _) =
                troubles.iter().find(|(_, it, may_time_out)| it.is_named_in(&text, *may_time_out))?;
            // A program that dies of a reset may leave another request, or its retry, without a reply.
            let is_reset = *trouble == Trouble::NodeDown
                && self
                    .faults
                    .iter()
                    .any(|it| matches!(it, Fault::ReplyLost | Fault::Reset | Fault::SubscriberReset))
                && !TIMEOUT_WORDS.iter().any(|word| text.contains(word));
            Some(if is_reset { Trouble::ConnectionLost } else { trouble.clone() })
        };
        let is_message =
            |line: &&str| line.contains("Error: ") || line.contains("Exception: ") || line.contains("code: ");
        named_in(failure.line.to_lowercase())
            .or_else(|| named_in(Vec::from_iter(trace.filter(is_message)).join("\n").to_lowercase()))
    }

    /// What a frozen master executes when it wakes up is discarded, because another node has replaced it. A command that
    /// need not be a retry counts only if it has run more often than without faults.
    pub(super) fn has_run_twice(&self) -> bool {
        let mut counts = None;
        self.applications.iter().any(|Application { requests, .. }| {
            calls(requests).iter().any(|again| {
                requests.earlier_execution(again.request).is_some_and(|(first, is_direct)| {
                    let mut is_surplus = || {
                        let both =
                            counts.get_or_insert_with(|| [executions(&self.calls), executions(&self.calm)]);
                        both[0].get(&words(again)) > both[1].get(&words(again))
                    };
                    first.has_changed_data != Some(false)
                        && (first.node == again.request.node || !self.faults.contains(&Fault::Freeze))
                        && (is_direct || is_surplus())
                })
            })
        })
    }

    pub(super) fn still_waiting(&self) -> Option<&Call<'a>> {
        let open = self.attempts().filter(|(_, it, next)| next.is_none() && is_unanswered(it));
        open.filter(|(_, it, _)| !it.command().is_some_and(may_block))
            .find_map(|(_, it, _)| self.calls.iter().rfind(|call| std::ptr::eq(call.request, it)))
    }

    /// Whether the keys and replies are those of the run without faults, as far as they go. Arguments often contain the time.
    pub(super) fn has_calm_results(&self) -> bool {
        let results = |calls: &[Call<'a>]| {
            Vec::from_iter(
                calls.iter().filter(|it| it.is_answered()).map(|it| (it.keys().next(), &it.request.reply)),
            )
        };
        results(&self.calm).starts_with(&results(&self.calls))
    }

    pub(super) fn has_failed_request(&self) -> bool {
        self.failed_requests().next().is_some()
    }

    /// The same, apart from errors that the run without faults gets too, such as BUSYGROUP.
    pub(super) fn has_new_failed_request(&self) -> bool {
        let is_usual = |reply| self.calm.iter().any(|it| it.request.received() == Some(reply));
        self.failed_requests().any(|it| !it.received().is_some_and(is_usual))
    }

    /// The first failed request, if all have failed only in that their sender has stopped waiting, and it was not killed.
    pub(super) fn given_up(&self) -> Option<&Call<'a>> {
        let may_have_chosen =
            !self.faults.contains(&Fault::Killed) && self.failed_requests().all(is_unanswered);
        let first = self.failed_requests().next().filter(|_| may_have_chosen)?;
        self.calls.iter().find(|call| std::ptr::eq(call.request, first))
    }

    fn failed_requests(&self) -> impl Iterator<Item = &'a LoggedRequest> {
        let is_work = |request: &LoggedRequest| {
            request.keys().next().is_some() || request.command().is_some_and(|it| it.is(0, "EXEC"))
        };
        self.attempts().filter_map(move |(log, request, next)| {
            let has_failed = next.is_none()
                && is_work(request)
                && Trouble::of(request).is_some()
                && !self.has_waited_to_the_end(log, request)
                && !self.is_closed_after_failure(log, request)
                && !self.is_script_resent(request);
            has_failed.then_some(request)
        })
    }

    pub(super) fn is_only_delayed(&self) -> bool {
        // A cursor, a subscription and a WATCH belong to one node.
        let has_state = |call: &Call<'_>| {
            call.is_subscription() || call.is_any(&["SCAN", "SSCAN", "HSCAN", "ZSCAN", "WATCH"])
        };
        self.faults.iter().any(|fault| fault.is_outage())
            && !self.has_failed_request()
            && !self.calls.iter().any(has_state)
            && !self.ends_in_refusal()
    }

    /// Whether a connection was refused after the last work, so that a request may have failed without being sent.
    fn ends_in_refusal(&self) -> bool {
        let last_ns = self.calls.last().map(|it| it.request.sent_ns);
        self.attempts().any(|(_, it, _)| it.end == RequestEnd::Refused && Some(it.sent_ns) > last_ns)
    }

    /// When each request since the fault that got no result has ended, in order and in ns.
    pub(super) fn ends_of_failed_attempts_ns(&self) -> BTreeSet<u64> {
        let failed = self.attempts().filter(|(_, it, _)| Trouble::of(it).is_some() && !is_unanswered(it));
        failed.filter_map(|(_, it, _)| it.ended_ns).collect()
    }

    /// The same for the requests that the node of this call has left unanswered; `None` for one that still waits.
    pub(super) fn ends_of_waits_ns(&self, call: &Call<'_>) -> impl Iterator<Item = Option<u64>> {
        let node = call.request.node;
        let open = self.attempts().filter(move |(_, it, _)| it.node == node && is_unanswered(it));
        open.filter(|(_, it, _)| !it.command().is_some_and(may_block)).map(|(_, it, _)| it.ended_ns)
    }

    /// When a client has asked which node has which slots, since the fault.
    pub(super) fn times_of_asking_for_slots_ns(&self) -> impl Iterator<Item = u64> {
        let asks = |it: &Command| {
            it.is(0, "CLUSTER") && ["SLOTS", "SHARDS", "NODES"].iter().any(|word| it.is(1, word))
        };
        self.attempts().filter(move |(_, it, _)| it.command().is_some_and(asks)).map(|(_, it, _)| it.sent_ns)
    }

    /// When a program has stopped waiting for a reply, before its failure.
    pub(super) fn times_of_giving_up_ns(&self) -> impl Iterator<Item = u64> {
        self.attempts()
            .filter(|(log, it, _)| log.was_given_up(it) && !self.is_closed_after_failure(log, it))
            .filter_map(|(_, it, _)| it.ended_ns)
    }

    /// The application that has sent a call of this run.
    pub(super) fn sender_of(&self, call: &Call<'_>) -> Option<&'a Application> {
        let has_it = |it: &&Application| {
            it.requests.get(call.request.number).is_some_and(|it| std::ptr::eq(it, call.request))
        };
        self.applications.iter().find(has_it)
    }

    /// The requests since the fault, each with the way in which a later one may repeat it.
    fn attempts(&self) -> impl Iterator<Item = (&'a RequestLog, &'a LoggedRequest, Option<Resend>)> {
        self.applications.iter().flat_map(move |Application { requests, .. }| {
            let next = BTreeMap::from_iter(requests.all().iter().filter_map(LoggedRequest::resend));
            let recent =
                requests.all().iter().filter(move |it| it.ended_ns.is_none_or(|ns| ns >= self.start_ns));
            recent.map(move |it| (requests, it, next.get(&it.number).copied()))
        })
    }

    /// A program that gives up its only work has had a timeout. One with several tasks may just be shutting them down.
    fn has_waited_to_the_end(&self, log: &RequestLog, request: &LoggedRequest) -> bool {
        let is_concurrent = |other: &Call<'_>| {
            other.request.connection != request.connection
                && other.request.ended_ns.is_none_or(|ns| ns > request.sent_ns)
        };
        is_unanswered(request)
            && self
                .calls
                .last()
                .is_some_and(|last| request.ended_ns.is_none_or(|ns| last.request.sent_ns < ns))
            && (!log.was_given_up(request)
                || request.command().is_some_and(may_block)
                || self.calls.iter().rev().any(is_concurrent))
    }

    /// Whether the failure was printed first, so that it is a teardown and no timeout that has closed the connection.
    fn is_closed_after_failure(&self, log: &RequestLog, request: &LoggedRequest) -> bool {
        let printed = log.printed_before_close(request).and_then(|bytes| self.output.get(..bytes));
        let printed = without_colours(printed.unwrap_or_default());
        self.failure.test.is_some() && printed.trim_end().lines().last().is_some_and(marks_failed_test)
            || !self.failure.span.is_empty() && printed.lines().count() > self.failure.span.start
    }

    /// Whether it got NOSCRIPT, and the client then sent the script itself.
    fn is_script_resent(&self, request: &LoggedRequest) -> bool {
        let later = &self.calls[self.calls.partition_point(|it| it.request.sent_ns <= request.sent_ns)..];
        matches!(Trouble::of(request), Some(Trouble::Error(text)) if text.starts_with("NOSCRIPT"))
            && later
                .iter()
                .any(|it| it.is_any(&["EVAL", "EVAL_RO"]) && it.keys().next() == request.keys().next())
    }
}

pub(super) fn is_unanswered(request: &LoggedRequest) -> bool {
    matches!(request.end, RequestEnd::Abandoned | RequestEnd::Waiting)
}

pub(super) fn work_of(applications: &[Application]) -> Vec<Call<'_>> {
    let all = applications.iter().flat_map(|it| calls(&it.requests));
    let mut work =
        Vec::from_iter(all.filter(|call| call.reads_all_keys() || call.kind(&Secrets::default()).is_some()));
    work.shared_sort_by_key(|call| call.request.sent_ns);
    work
}

pub(super) fn words<'a>(call: &Call<'a>) -> Vec<&'a [u8]> {
    call.commands().flat_map(|it| it.words()).collect()
}

fn executions<'a>(calls: &[Call<'a>]) -> BTreeMap<Vec<&'a [u8]>, usize> {
    let mut counts = BTreeMap::new();
    calls
        .iter()
        .filter(|it| it.request.has_run())
        .for_each(|call| *counts.entry(words(call)).or_default() += 1);
    counts
}
