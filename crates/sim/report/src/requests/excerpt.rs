//! Selects the few requests that tell why an application failed, with the faults and the printed lines between them.
//!
//! Handshakes are left out and repetitions are folded. Then each row gets a rank, and the best ones fill the lines.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{ActionKind, Event, Record, Summary};
use rcsim_protocol::phrases::{counted_with_commas, with_commas};
use rcsim_protocol::{Reply, SharedSort};

use super::words::{SHORT, cut};
use super::{RunRequests, ShownRequest, Trouble};
use crate::applications::output;
use crate::escape::in_line;
use crate::narration::narrate;
use crate::sentence::Interest;
use crate::time::{second_digits, stamp};

/// A row of a worse rank is not shown, even if there is room.
const WORST_RANK: usize = 12;

#[derive(Clone)]
enum Content<'a> {
    /// By its number.
    Fault(u32),
    /// The host and the text.
    Printed(&'a str, String),
    Request(ShownRequest<'a>),
}

struct Row<'a> {
    at_ns: u64,
    content: Content<'a>,
    /// The later rows that are folded into it, and the time of the last one.
    repeats: u64,
    last_ns: u64,
}

/// At most `most` plain lines with the faults of a run and the requests around them, without times.
pub fn around_fault(run: &Summary, most: usize) -> Vec<String> {
    excerpt(run, most, false).into_iter().map(|(_, line)| line).collect()
}

/// The same, each after its time in ns, which a line that stands for a gap lacks.
pub(crate) fn excerpt(run: &Summary, most: usize, has_output: bool) -> Vec<(Option<u64>, String)> {
    let requests = RunRequests::of(run);
    let worst = requests.worst();
    let rows = folded(contents(&requests, has_output), worst);
    let focus = rows.iter().position(|row| is_same(row.request(), worst));
    let focus =
        focus.or_else(|| rows.iter().rposition(Row::is_fault)).unwrap_or(rows.len().saturating_sub(1));
    let mut lines = Vec::new();
    let mut next = None;
    let line = |row: &Row<'_>| (Some(row.at_ns), in_line(&row.text(run)).into_owned());
    for index in chosen(&ranks(&rows, focus), focus, most) {
        match &rows[next.unwrap_or(index)..index] {
            [] => {}
            [only] => lines.push(line(only)),
            hidden => lines.push((None, gap(hidden))),
        }
        lines.push(line(&rows[index]));
        next = Some(index + 1);
    }
    lines
}

/// The time in ns and the number of each fault and of each action of an operator.
pub(super) fn fault_starts(run: &Summary) -> impl Iterator<Item = (u64, u32)> {
    let faults = (0..).zip(&run.faults).filter(|(_, it)| it.kind != Some(ActionKind::Exec));
    faults.flat_map(|(number, it)| it.starts_ns().map(move |at_ns| (at_ns, number)))
}

fn contents<'a>(requests: &'a RunRequests<'a>, has_output: bool) -> Vec<(u64, Content<'a>)> {
    let run = requests.run;
    let mut all = Vec::from_iter(fault_starts(run).map(|(at_ns, number)| (at_ns, Content::Fault(number))));
    if has_output {
        for application in &run.applications {
            let lines = output(run, application, false).into_iter();
            all.extend(lines.map(|(at_ns, text)| (at_ns, Content::Printed(&application.name, text))));
        }
    }
    let mut sent = requests.all();
    if !sent.iter().all(|it| it.is_handshake()) {
        sent.retain(|it| !it.is_handshake() || it.trouble().is_some());
    }
    all.extend(sent.into_iter().map(|it| (it.logged.sent_ns, Content::Request(it))));
    let end_ns = crate::failed_application::time_ns(run);
    all.retain(|(at_ns, _)| *at_ns <= end_ns);
    all.shared_sort_by_key(|(at_ns, _)| *at_ns);
    all
}

/// Folds a row into an equal one just before it, and a troubled request into the first of its kind since the last fault.
fn folded<'a>(contents: Vec<(u64, Content<'a>)>, worst: Option<ShownRequest<'_>>) -> Vec<Row<'a>> {
    let mut rows = Vec::<Row<'a>>::new();
    let mut firsts = BTreeMap::new();
    for (at_ns, content) in contents {
        let new = rows.len();
        let last = rows.last().map(|row| &row.content);
        let index = match (&content, last) {
            (Content::Fault(_), _) => {
                firsts.clear();
                new
            }
            (Content::Request(it), _) if it.trouble().is_some() => {
                let command = if it.is_handshake() { None } else { it.logged.command() };
                let name = command.map(|command| command.name());
                let code = match it.logged.received() {
                    Some(Reply::Error(text)) => text.split(' ').next(),
                    _ => None,
                };
                // All nodes give the same redirection or refusal.
                let node = if it.logged.rejection().is_none() { it.logged.node } else { None };
                let kind = (it.application.client, node, name, it.logged.end as u8, code, it.trouble());
                let first = firsts.entry(kind).or_insert(new);
                if is_same(Some(*it), worst) {
                    *first = new;
                }
                *first
            }
            (Content::Request(it), Some(Content::Request(last))) if repeats(*it, *last) => new - 1,
            (Content::Printed(host, text), Some(Content::Printed(by, last)))
                if (host, text) == (by, last) =>
            {
                new - 1
            }
            _ => new,
        };
        match rows.get_mut(index) {
            Some(row) => (row.repeats, row.last_ns) = (row.repeats + 1, at_ns),
            None => rows.push(Row { at_ns, content, repeats: 0, last_ns: at_ns }),
        }
    }
    rows
}

fn repeats(request: ShownRequest<'_>, last: ShownRequest<'_>) -> bool {
    let [one, other] =
        [request.logged, last.logged].map(|it| (it.node, &it.subject, &it.reply, it.previous_attempt()));
    one == other && request.application.client == last.application.client && last.trouble().is_none()
}

fn is_same(one: Option<ShownRequest<'_>>, other: Option<ShownRequest<'_>>) -> bool {
    one.zip(other).is_some_and(|(one, other)| std::ptr::eq(one.logged, other.logged))
}

/// The rank of each row; 0 is the best.
fn ranks(rows: &[Row<'_>], focus: usize) -> Vec<usize> {
    let mut ranks = vec![usize::MAX; rows.len()];
    // On each side of `from`, the nearest matching row gets the rank `first`, and each further one `step` more.
    let mut spread = |from: usize, first: usize, step: usize, is_meant: &dyn Fn(&Row<'_>) -> bool| {
        let sides: [&mut dyn Iterator<Item = usize>; 2] = [&mut (0..from).rev(), &mut (from + 1..rows.len())];
        for side in sides {
            for (rank, index) in
                (first..=WORST_RANK).step_by(step).zip(side.filter(|it| is_meant(&rows[*it])))
            {
                ranks[index] = ranks[index].min(rank);
            }
        }
    };
    let trouble = |row: &Row<'_>| row.request().and_then(ShownRequest::trouble);
    let is_printed = |row: &Row<'_>| matches!(row.content, Content::Printed(..));
    let key = rows.get(focus).and_then(|row| row.request()?.logged.keys().next());
    let has_key = |row: &Row<'_>| row.request().is_some_and(|it| it.logged.keys().any(|it| Some(it) == key));
    spread(focus, 1, 2, &|row| trouble(row) >= Some(Trouble::Triggered));
    spread(focus, 2, 3, &Row::is_fault);
    spread(rows.len(), 2, 3, &|row| row.request().is_some());
    spread(rows.len(), 3, 3, &|row| trouble(row).is_some());
    spread(focus, 3, 2, &has_key);
    spread(focus, 3, 1, &|row| trouble(row).is_some());
    spread(focus, 4, 2, &|_| true);
    spread(focus, 4, 4, &|row| {
        row.request().is_some_and(|it| it.logged.previous_attempt().is_some() && !it.has_failed())
    });
    spread(focus, 5, 3, &is_printed);
    spread(rows.len(), 5, 4, &is_printed);
    ranks.get_mut(focus).into_iter().for_each(|rank| *rank = 0);
    ranks
}

/// The best rows that fit into `most` lines, where each gap between them takes a line too.
fn chosen(ranks: &[usize], focus: usize, most: usize) -> BTreeSet<usize> {
    let mut candidates =
        Vec::from_iter((0..ranks.len()).filter(|it| ranks.len() <= most || ranks[*it] <= WORST_RANK));
    candidates.shared_sort_by_key(|it| (ranks[*it], it.abs_diff(focus)));
    let mut chosen = BTreeSet::new();
    for index in candidates {
        chosen.insert(index);
        let gaps = chosen.iter().filter(|it| !chosen.contains(&(*it + 1))).count() - 1;
        if chosen.len() + gaps > most {
            chosen.remove(&index);
        }
    }
    chosen
}

fn gap(hidden: &[Row<'_>]) -> String {
    let mut counts = [(0, "request"), (0, "printed line"), (0, "fault")];
    for row in hidden {
        let kind = match row.content {
            Content::Request(_) => 0,
            Content::Printed(..) => 1,
            Content::Fault(_) => 2,
        };
        counts[kind].0 += 1 + row.repeats;
    }
    let parts =
        counts.into_iter().filter(|it| it.0 > 0).map(|(count, noun)| counted_with_commas(count, noun));
    format!("… {}", Vec::from_iter(parts).join(", "))
}

impl<'a> Row<'a> {
    fn request(&self) -> Option<ShownRequest<'a>> {
        if let Content::Request(request) = self.content { Some(request) } else { None }
    }

    fn is_fault(row: &Row<'_>) -> bool {
        matches!(row.content, Content::Fault(_))
    }

    fn text(&self, run: &Summary) -> String {
        let host = |name: &str| {
            if run.applications.len() > 1 { format!("{name} ") } else { String::new() }
        };
        let more = (self.repeats > 0).then(|| {
            format!(
                "{} more like it until {}",
                with_commas(self.repeats),
                stamp(self.last_ns, second_digits(run))
            )
        });
        match &self.content {
            &Content::Fault(fault) => {
                let start = Record { at_ns: self.at_ns, place: None, event: Event::FaultStarted { fault } };
                let told = narrate(&[start], &run.names, &run.faults, Interest::Trace);
                let clause = String::from_iter(told.iter().map(|line| line.clause()));
                format!("!   {clause}{}", crate::fault::parameters(run, fault))
            }
            Content::Printed(name, text) => {
                let more = more.map(|it| format!("  [{it}]")).unwrap_or_default();
                format!("{}>   {}{more}", host(name), cut(text.replace('\t', " "), 2 * SHORT))
            }
            Content::Request(it) => host(&it.application.name) + &it.line(SHORT, more),
        }
    }
}
