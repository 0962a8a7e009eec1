//! The facts about errors: those that end a request, that go on, that are ignored, or that a retry has overcome.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{Application, LoggedRequest, RequestSubject};
use rcsim_protocol::Reply;
use rcsim_protocol::conversation::{Rejection, may_block};
use rcsim_report::rounded;

use super::attempts::{PROMPT_NS, Purpose, Setback, earlier_attempts, purpose_of};
use super::expiries::{held_key, running_ttls};
use super::facts::Evidence;
use super::record::{RECOVERY_NS, Record};
use crate::Ending;
use crate::fault::Fault;
use crate::kinds::Call;

/// An error that comes this often in a row is no accident. Tests often end before [`RECOVERY_NS`] has passed.
const LASTING_REPEATS: usize = 10;
/// One old connection can fail a request long after a fault, and another the next one.
const FEWEST_LATE_FAILURES: usize = 3;
/// A client that has not followed a redirect within this time is not going to, in ns.
const FOLLOW_UP_NS: u64 = 1_000_000_000;
/// The shortest timeout that a test runner has by default, which is Mocha's, in ns.
const TEST_TIMEOUT_NS: u64 = 2_000_000_000;

const ON_LOST_CONNECTION: &str = "on a lost connection";
const ON_LATE_REPLY: &str = "on a late reply";
const WHILE_NODE_DOWN: &str = "while a node was down";

/// Something that an application has asked for, and has never got.
pub(super) struct Defeat<'a> {
    pub(super) sender: &'a Application,
    pub(super) request: &'a LoggedRequest,
    pub(super) setback: Setback,
    sentence: String,
}

/// The requests that have failed for good, in order. A connect or a handshake counts if no work follows it, because it
/// stands for a command that was never sent.
pub(super) fn defeats<'a>(record: &Record<'a>) -> Vec<Defeat<'a>> {
    let mut all = Vec::new();
    for (call, setback) in record.failed_for_good() {
        let name = record.name(call);
        let sentence = match earlier_attempts(call).count() {
            0 => format!("{name} got {}, and never a result", setback.in_words()),
            earlier => format!("{name} got no result in {} attempts", earlier + 1),
        };
        all.push(Defeat { sender: call.sender, request: call.request, setback, sentence });
    }
    let last_work_ns = record.attempts.calls.last().map(|call| call.request.sent_ns);
    let last_try = record.attempts.recent_requests().find_map(|(sender, request)| {
        let setback =
            Setback::of(request).filter(|it| matches!(it, Setback::Unreachable | Setback::ConnectionLost))?;
        let counts = Some(request.sent_ns) > last_work_ns
            && request.subject != RequestSubject::Disconnect
            && !record.baseline().has_mishap(request);
        let sentence = "a connection failed, and the application sent no further work".to_owned();
        counts.then_some(Defeat { sender, request, setback, sentence })
    });
    all.extend(last_try);
    all
}

pub(super) fn failed_request<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let first = defeats(record).into_iter().next()?;
    Some(Evidence { witness: Some((first.sender, first.request)), ..Evidence::saying(first.sentence) })
}

/// The words after "gave up". Failures with the same words are one finding.
pub(super) fn occasion(setback: &Setback, record: &Record<'_>) -> String {
    let words = match setback {
        Setback::Error(code) if code == "CLUSTERDOWN" => WHILE_NODE_DOWN,
        Setback::Error(code) if !is_rejection(code) || !record.is_node_down() => return format!("on {code}"),
        _ if record.is_node_down() => WHILE_NODE_DOWN,
        Setback::Unanswered => ON_LATE_REPLY,
        _ => ON_LOST_CONNECTION,
    };
    words.to_owned()
}

/// The words that fit any attempt since the fault. rcsim 0.5 chose among them by the program's text.
pub(super) fn possible_occasions(record: &Record<'_>) -> BTreeSet<String> {
    let setbacks = BTreeSet::from_iter(record.attempts.recent().filter_map(Setback::of_call));
    let mut all = BTreeSet::from_iter(setbacks.iter().map(|it| occasion(it, record)));
    if record.faults.iter().any(|fault| fault.breaks_connections()) {
        all.insert(occasion(&Setback::ConnectionLost, record));
    }
    if record.is_node_down() {
        all.extend([WHILE_NODE_DOWN.to_owned(), ON_LATE_REPLY.to_owned()]);
    }
    all
}

/// A request that keeps failing: long after the cluster has recovered, or many times with an error that no outage causes.
pub(super) fn lasting_error<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let mut streaks = BTreeMap::<Purpose, Vec<(&Call<'a>, Setback)>>::new();
    for call in record.attempts.recent() {
        match Setback::of_call(call) {
            None if streaks.is_empty() => {}
            None => _ = streaks.remove(&purpose_of(call)),
            Some(Setback::Unanswered) => {}
            Some(setback) if record.baseline().has_failure(call, &setback) => {}
            Some(setback) => {
                let streak = streaks.entry(purpose_of(call)).or_default();
                // The commands of one pipeline fail together, which shows no persistence.
                if streak.last().is_none_or(|(last, _)| last.request.ended_ns <= Some(call.request.sent_ns)) {
                    streak.push((call, setback));
                }
            }
        }
    }
    streaks.values().find_map(|streak| lasting(streak, record))
}

fn lasting<'a>(streak: &[(&Call<'a>, Setback)], record: &Record<'a>) -> Option<Evidence<'a>> {
    let (first, _) = streak.first()?;
    let (last, setback) = streak.last()?;
    let late_ns =
        record.healthy_ns.map_or(0, |ns| last.request.sent_ns.saturating_sub(ns.max(first.request.sent_ns)));
    let repeats = streak.iter().filter(|(_, other)| other == setback).count();
    let is_own_error = matches!(setback, Setback::Error(code) if !is_rejection(code));
    let name = record.name(last);
    let got = setback.in_words();
    let sentence = if streak.len() >= FEWEST_LATE_FAILURES && late_ns >= RECOVERY_NS {
        format!("{name} still got {got} after the cluster had been healthy for {}", rounded(late_ns))
    } else if is_own_error && repeats >= LASTING_REPEATS {
        format!("{name} got {got} {repeats} times, and never a result again")
    } else {
        return None;
    };
    // A lock may refuse its rivals with an error, and then it is right to keep trying.
    if is_own_error && held_key(last, &running_ttls(&record.attempts.calls)).is_some() {
        return None;
    }
    Some(Evidence::at(last, sentence).of_harm(format!("{} keeps getting {got}", record.label(last))))
}

/// A redirect that the client has certainly not acted on: the program has died of it, or has lived on without doing so.
pub(super) fn ignored_redirect<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let is_late = |call: &Call<'_>| {
        let request = call.request;
        !may_block(call.command) && request.ended_ns.is_some_and(|ns| ns - request.sent_ns >= TEST_TIMEOUT_NS)
    };
    // After another request has failed, or a test has timed out, the program may have closed its client before that could
    // follow the redirect.
    let has_failed_of_redirects = record.run.ending != Ending::Passed
        && !record.attempts.recent().any(is_late)
        && record.failed_for_good().iter().all(|(_, setback)| setback.is_redirect());
    open_redirect(record, &|call| {
        let ended_ns = call.request.ended_ns.unwrap_or(u64::MAX);
        has_failed_of_redirects || record.healthy_time_after_ns(call.sender, ended_ns) >= FOLLOW_UP_NS
    })
}

/// A redirect just before a program has passed. It has swallowed the error, or a background task had no time to act.
pub(super) fn redirect_at_the_end<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    if record.run.ending != Ending::Passed {
        return None;
    }
    let evidence = open_redirect(record, &|_| true)?;
    Some(Evidence { sentence: format!("{} before the program ended", evidence.sentence), ..evidence })
}

/// A redirect from a healthy cluster after which the request was not sent again.
fn open_redirect<'a>(record: &Record<'a>, counts: &dyn Fn(&Call<'_>) -> bool) -> Option<Evidence<'a>> {
    let reloads_scripts = OnceCell::new();
    let (call, setback) = record.failed_for_good().into_iter().find(|(call, setback)| {
        let ended_ns = call.request.ended_ns.unwrap_or(u64::MAX);
        let is_excused = || match setback {
            Setback::Error(code) if code == "NOSCRIPT" => {
                *reloads_scripts.get_or_init(|| has_reloaded_script(record))
            }
            _ => has_run_out_of_retries(call, setback),
        };
        setback.is_redirect()
            // A client does not follow a redirect for a command that it has already timed out.
            && ended_ns - call.request.sent_ns < PROMPT_NS
            && !record.is_down_at(ended_ns)
            && counts(call)
            && !is_excused()
    })?;
    let code = setback.in_words();
    let attempt = match earlier_attempts(call).count() {
        0 => String::new(),
        earlier => format!(" in the last of {} attempts", earlier + 1),
    };
    let sentence =
        format!("{} got {code} from a healthy cluster{attempt}, and was not sent again", record.name(call));
    Some(
        Evidence::at(call, sentence).of_harm(format!("{code} is not followed up for {}", purpose_of(call).0)),
    )
}

/// A client that answers NOSCRIPT with SCRIPT LOAD does so once for each call, which a failover at that moment defeats.
fn has_reloaded_script(record: &Record<'_>) -> bool {
    let missing = Some(Setback::Error("NOSCRIPT".to_owned()));
    record.attempts.applications.iter().any(|application| {
        let mut since_first = application.requests.all().iter().skip_while(|it| Setback::of(it) != missing);
        since_first.any(|it| it.command().is_some_and(|it| it.is(0, "SCRIPT") && it.is(1, "LOAD")))
    })
}

/// A client that has retried after an outage, or has been sent back and forth, has followed up and used up its attempts.
fn has_run_out_of_retries(call: &Call<'_>, setback: &Setback) -> bool {
    let has_cost_an_attempt = |earlier: &LoggedRequest| match Setback::of(earlier) {
        Some(other) if other == *setback => earlier.node != call.request.node,
        other => other.is_some_and(|it| !it.is_redirect()),
    };
    earlier_attempts(call).any(has_cost_an_attempt)
}

/// Anything that a correct program may have passed on to its caller, although no request has failed for good.
pub(super) fn disturbance<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let is_trouble = |call: &Call<'_>, setback: &Setback| match setback {
        Setback::Unanswered => {
            record.attempts.is_resent(call) && !may_block(call.command) && !record.has(Fault::Killed)
        }
        _ => !setback.is_redirect() && !record.baseline().has_mishap(call.request),
    };
    let mut setbacks = record.attempts.recent().filter_map(|call| Some((call, Setback::of_call(call)?)));
    if let Some((call, setback)) = setbacks.find(|(call, setback)| is_trouble(call, setback)) {
        let sentence = format!(
            "{} got {}, and the same command was sent again; a delay alone does not fail the program",
            record.name(call),
            setback.in_words()
        );
        return Some(Evidence::at(call, sentence));
    }
    let sentence = if record.faults.iter().any(|fault| fault.breaks_connections()) {
        "no request failed, but the fault ended connections, and a client may then fail commands without sending them"
    } else if !record.run.lost_writes.is_empty() {
        "no request failed, but an acknowledged write was lost"
    } else if record.faults.iter().any(|fault| !fault.is_transparent()) {
        "no request failed, but the fault can change what a script or a replica answers"
    } else if super::replicas::reads(record).next().is_some() {
        "no request failed, but the application reads from replicas, which may be behind"
    } else {
        return None;
    };
    Some(Evidence::saying(sentence.to_owned()))
}

/// Whether an error comes from the state of the cluster, and not from the command.
fn is_rejection(code: &str) -> bool {
    Rejection::of(&Reply::error(format!("{code} 0"))).is_some()
}
