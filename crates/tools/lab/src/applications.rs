//! The user's own programs on a recorded page: their requests and output, their lanes, and their plots.

use rcsim_observe::{Application, RequestEnd, RequestSubject, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::conversation::{Rejection, may_block};
use rcsim_protocol::phrases::with_commas;
use rcsim_report::applications::output;
use rcsim_report::failed_application::headline;
use rcsim_report::requests::{RunRequests, ShownRequest, Trouble};
use serde_json::{Value, json};

use crate::frames::millis;

/// A page has at most this many requests, and as many printed lines.
const MOST_ROWS: usize = 10_000;
/// In characters.
const LONGEST_LINE: usize = 400;
/// The intervals of a lane and of a plot.
const LANE_INTERVALS: u64 = 1_000;
const PLOT_INTERVALS: u64 = 40;
/// A lane shows a wait of this length, in ns.
const BLOCKED_NS: u64 = 500_000_000;

/// Adds the applications to the JSON of their run.
pub(crate) fn add(run: &Summary, told: &mut Value) {
    let applications = &run.applications;
    if applications.is_empty() {
        return;
    }
    let requests = RunRequests::of(run);
    let all = requests.all();
    if run.names.clients.len() == applications.len() {
        told["answer"]["over_time"] = plot(&all);
    }
    if let Value::Array(clients) = &mut told["clients"] {
        clients.extend(applications.iter().map(|it| lane(it, &all, run.sim_ns)));
    }
    let mut printed = Vec::from_iter(
        applications
            .iter()
            .flat_map(|it| output(run, it, true).into_iter().map(|(at_ns, text)| (at_ns, &it.name, text))),
    );
    printed.shared_sort_by_key(|it| it.0);
    let worst =
        requests.worst().and_then(|worst| all.iter().position(|it| std::ptr::eq(it.logged, worst.logged)));
    let faults = || run.faults.iter().flat_map(|it| it.starts_ns());
    let anchors = faults().map(|at_ns| all.partition_point(|it| it.logged.sent_ns < at_ns));
    let kept = nearest(all.len(), worst.into_iter().chain(anchors).collect(), MOST_ROWS);
    let anchors = faults().map(|at_ns| printed.partition_point(|it| it.0 < at_ns));
    let lines = nearest(printed.len(), anchors.collect(), MOST_ROWS).into_iter().map(|index| {
        let (at_ns, who, text) = &printed[index];
        let cut = text.char_indices().nth(LONGEST_LINE).map(|(end, _)| format!("{}…", &text[..end]));
        json!({ "t": millis(*at_ns as i64), "who": who, "text": cut.as_ref().unwrap_or(text) })
    });
    let long =
        [(all.len(), "requests"), (printed.len(), "printed lines")].into_iter().filter(|it| it.0 > MOST_ROWS);
    let omissions = long.map(|(count, what)| {
        let [kept, count] = [MOST_ROWS, count].map(|it| with_commas(it as u64));
        format!("this page has {kept} of {count} {what}: those nearest to the faults, the start and the end")
    });
    told["applications"] = json!({
        "names": Vec::from_iter(applications.iter().map(|it| &it.name)),
        "failure": headline(run),
        "worst": kept.iter().position(|it| Some(*it) == worst),
        "omissions": Vec::from_iter(omissions.chain(requests.omissions())),
    });
    told["applications"]["requests"] = kept.iter().map(|index| row(all[*index])).collect();
    told["applications"]["output"] = lines.collect();
}

/// The `most` indexes below `count` that are nearest to an anchor or to the end, in order.
fn nearest(count: usize, mut anchors: Vec<usize>, most: usize) -> Vec<usize> {
    anchors.push(count);
    anchors.shared_sort();
    let mut by_distance = Vec::from_iter((0..count).map(|index| {
        let next = anchors.partition_point(|it| *it < index);
        ((anchors[next] - index).min(anchors[next.saturating_sub(1)].abs_diff(index)), index)
    }));
    by_distance.shared_sort();
    let mut kept = Vec::from_iter(by_distance.into_iter().take(most).map(|(_, index)| index));
    kept.shared_sort();
    kept
}

fn row(request: ShownRequest<'_>) -> Value {
    let logged = request.logged;
    let mark = request.trouble().map(|it| if it >= Trouble::RanUnseen { "wrong" } else { "troubled" });
    json!({
        "who": request.application.name,
        "connection": request.connection(),
        "node": logged.node.map(|node| node.index()),
        "from": millis(logged.sent_ns as i64),
        "to": logged.ended_ns.map(|ns| millis(ns as i64)),
        "asked": request.asked(),
        "outcome": request.outcome(),
        "notes": request.notes().join("; "),
        "mark": mark,
        "isAnswered": logged.end == RequestEnd::Answered,
        "isError": logged.received().is_some_and(|it| it.is_error()),
        "isHandshake": request.is_handshake(),
        "mayBlock": logged.command().is_some_and(may_block),
    })
}

fn lane(application: &Application, all: &[ShownRequest<'_>], end_ns: u64) -> Value {
    let own = Vec::from_iter(all.iter().copied().filter(|it| it.application.client == application.client));
    let (interval_ns, intervals) = by_interval(&own, end_ns / LANE_INTERVALS);
    let mut blocked: Vec<[u64; 2]> = Vec::new();
    for it in own.iter().filter(|it| due_wait_ns(it) >= Some(BLOCKED_NS)) {
        match blocked.last_mut().filter(|[_, to_ns]| *to_ns >= it.logged.sent_ns) {
            Some([_, to_ns]) => *to_ns = it.end_ns().max(*to_ns),
            None => blocked.push([it.logged.sent_ns, it.end_ns()]),
        }
    }
    json!({
        "name": application.name,
        "interval": millis(interval_ns as i64),
        "ok": counts(&intervals, false),
        "errors": counts(&intervals, true),
        "blocked": Vec::from_iter(blocked.iter().map(|period| period.map(|ns| millis(ns as i64)))),
    })
}

fn plot(all: &[ShownRequest<'_>]) -> Value {
    let end_ns = all.iter().filter_map(|it| it.logged.ended_ns).max().unwrap_or(0);
    let (interval_ns, intervals) = by_interval(all, end_ns / PLOT_INTERVALS);
    let mut medians = Vec::new();
    let mut slowest = Vec::new();
    for ended in &intervals {
        let mut waits = Vec::from_iter(ended.iter().filter(|it| !it.has_failed()).filter_map(due_wait_ns));
        waits.shared_sort();
        medians.push(waits.get(waits.len() / 2).map(|ns| millis(*ns as i64)));
        slowest.push(waits.last().map(|ns| millis(*ns as i64)));
    }
    json!({
        "interval_ms": millis(interval_ns as i64),
        "served": counts(&intervals, false),
        "not_served": counts(&intervals, true),
        "median_ms": medians,
        "slowest_ms": slowest,
    })
}

/// The length of an interval in ns, and the commands and connects that ended in each, without redirections.
fn by_interval<'a>(all: &[ShownRequest<'a>], least_ns: u64) -> (u64, Vec<Vec<ShownRequest<'a>>>) {
    let interval_ns = least_ns.max(1).next_multiple_of(1_000_000);
    let mut intervals = Vec::new();
    for it in all {
        if let Some(ended_ns) = it.logged.ended_ns
            && matches!(it.logged.subject, RequestSubject::Command(_) | RequestSubject::Connect)
            && it.logged.rejection().and_then(Rejection::slot).is_none()
        {
            let index = (ended_ns / interval_ns) as usize;
            intervals.resize(intervals.len().max(index + 1), Vec::new());
            intervals[index].push(*it);
        }
    }
    (interval_ns, intervals)
}

fn counts(intervals: &[Vec<ShownRequest<'_>>], has_failed: bool) -> Value {
    intervals.iter().map(|ended| ended.iter().filter(|it| it.has_failed() == has_failed).count()).collect()
}

/// `None` for a command such as BLPOP, which waits on purpose.
fn due_wait_ns(request: &ShownRequest<'_>) -> Option<u64> {
    (!request.logged.command().is_some_and(may_block)).then(|| request.end_ns() - request.logged.sent_ns)
}
