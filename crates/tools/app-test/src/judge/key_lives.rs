//! Follows each key through the changes that requests have made to it, and finds those that are left without their TTL.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::change_log::KeyChange;
use rcsim_observe::{Application, LoggedRequest};
use rcsim_protocol::SharedSort;
use rcsim_report::secrets::Secrets;

use super::attempts::{Attempts, PROMPT_NS};
use super::facts::Evidence;
use super::record::Record;
use crate::pattern;

/// A database and a key.
pub(super) type KeyName<'a> = (u32, &'a [u8]);

/// The changes of each key, in the order in which they were executed.
pub(super) type Histories<'a> = BTreeMap<KeyName<'a>, Vec<Step<'a>>>;

/// The pattern of a key, and the name and the number of words of a command that changes it.
pub(super) type WriteForm = (String, Vec<u8>, usize);

/// One change of a key.
#[derive(Clone, Copy)]
pub(super) struct Step<'a> {
    pub(super) sender: &'a Application,
    pub(super) change: &'a KeyChange,
}

/// How a key has stopped being without a TTL.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    /// It has not, and is still there at the end of the run.
    OfRun,
    Deleted,
    GotTtl,
}

/// A time in which a key exists without a TTL.
struct Stretch<'a> {
    first: Step<'a>,
    end: End,
    /// The change that has ended it. A flush is none.
    ended_by: Option<Step<'a>>,
}

/// What an application does with its keys when there is no fault, by their patterns.
#[derive(Clone, Debug)]
pub(super) struct Habits {
    /// These keys never stay without a TTL while the application does something else.
    pub(super) expiring: BTreeSet<String>,
    pub(super) writes: BTreeSet<WriteForm>,
    /// The application deletes these keys itself.
    pub(super) deleted: BTreeSet<String>,
}

impl<'a> Step<'a> {
    pub(super) fn request(&self) -> Option<&'a LoggedRequest> {
        self.sender.requests.get(self.change.request?)
    }

    fn form(&self, pattern: &str) -> Option<WriteForm> {
        let command = self.request()?.command()?;
        Some((pattern.to_owned(), command.name().to_ascii_uppercase(), command.len()))
    }
}

/// It is empty if an application has made more changes than its record keeps.
pub(super) fn histories(applications: &[Application]) -> Histories<'_> {
    let mut steps = Vec::new();
    for sender in applications {
        let Some(changes) = sender.requests.changes().all() else { return Histories::new() };
        steps.extend(changes.iter().map(|change| Step { sender, change }));
    }
    steps.shared_sort_by_key(|step| step.change.at_ns);
    let mut histories = Histories::new();
    for step in steps {
        histories.entry((step.change.database, &step.change.key)).or_default().push(step);
    }
    histories
}

pub(super) fn habits(calm: &Attempts<'_>) -> Habits {
    let flushes_ns = flushes_ns(calm.applications);
    let mut is_expiring = BTreeMap::new();
    let mut deleted = BTreeSet::new();
    let mut writes = BTreeSet::new();
    for ((_, key), steps) in histories(calm.applications) {
        let pattern = pattern::of_key(key, &Secrets::default());
        let is_prompt = stretches(&steps, &flushes_ns).iter().all(|it| gets_ttl_at_once(it, calm));
        // A key that the application has only ever deleted says nothing about TTLs.
        if steps.iter().any(|step| step.change.after.is_some()) {
            *is_expiring.entry(pattern.clone()).or_insert(true) &= is_prompt;
        }
        writes.extend(steps.iter().filter_map(|step| step.form(&pattern)));
        let is_flushed = flushes_ns.last().is_some_and(|ns| *ns > steps[0].change.at_ns);
        if is_flushed || steps.iter().any(|step| step.change.after.is_none()) {
            deleted.insert(pattern);
        }
    }
    is_expiring.retain(|_, is_expiring| *is_expiring);
    Habits { expiring: is_expiring.into_keys().collect(), writes, deleted }
}

/// A key that is meant to expire, and has had no TTL up to this kind of end.
pub(super) fn key_without_ttl<'a>(record: &Record<'a>, end: End) -> Option<Evidence<'a>> {
    let baseline = record.baseline();
    if baseline.keys.expiring.is_empty() {
        return None;
    }
    let flushes_ns = flushes_ns(record.attempts.applications);
    histories(record.attempts.applications).into_iter().find_map(|((_, key), steps)| {
        let stretches = stretches(&steps, &flushes_ns);
        let stretch = stretches.iter().find(|it| it.end == end)?;
        let pattern = pattern::of_key(key, &Secrets::default());
        // If it deletes the key only here, the application has cleaned up after the error.
        let is_repaired = end == End::Deleted && !baseline.keys.deleted.contains(&pattern);
        // A write that only the error path has, such as a SET without EX, may be meant to last.
        let is_usual_write =
            stretch.first.form(&pattern).is_some_and(|it| baseline.keys.writes.contains(&it));
        let is_meant_to_expire = baseline.keys.expiring.contains(&pattern) && is_usual_write;
        if !is_meant_to_expire || is_repaired || !is_certain(&steps, &flushes_ns, record) {
            return None;
        }
        let when = if end == End::OfRun { "at the end" } else { "until it is deleted" };
        let sentence = format!(
            "without faults such a key gets its TTL at once; here {} has none {when}",
            record.key(key)
        );
        let witness = stretch.first.request().map(|request| (stretch.first.sender, request));
        let harm = format!("{} is left without its TTL", pattern::of_key(key, &record.secrets));
        Some(Evidence { sentence, harm, witness })
    })
}

/// Whether the key has really gone through these changes. It has not if a failover has lost one, such as its EXPIRE.
pub(super) fn is_certain(steps: &[Step<'_>], flushes_ns: &BTreeSet<u64>, record: &Record<'_>) -> bool {
    let is_continuous = steps.windows(2).all(|pair| {
        let earlier = pair[0].change.after;
        let has_vanished = pair[1].change.before.is_none()
            && (earlier.is_some_and(|it| it.has_ttl) || is_flushed(&pair[0], Some(&pair[1]), flushes_ns));
        has_vanished || pair[1].change.before == earlier.map(|it| it.digest)
    });
    // A run that passes ends at once, and may not have noticed yet that the writes of a replaced master are gone.
    let hits = Vec::from_iter(record.attempts.recent().filter(|call| call.request.fault.is_some()));
    let may_be_lost = |step: &Step<'_>| {
        let node = step.request().map(|request| request.node);
        step.change.at_ns >= record.attempts.start_ns
            && hits.iter().any(|hit| node.is_none_or(|it| it == hit.request.node))
    };
    let key = String::from_utf8_lossy(&steps[0].change.key);
    is_continuous
        && !(record.is_node_down() && steps.iter().any(may_be_lost))
        && record.run.lost_writes.iter().all(|(lost, _)| String::from_utf8_lossy(lost) != key)
}

pub(super) fn flushes_ns(applications: &[Application]) -> BTreeSet<u64> {
    let all = applications.iter().flat_map(|it| it.requests.all());
    let flushes =
        all.filter(|it| it.command().is_some_and(|it| it.is_any(&["FLUSHALL", "FLUSHDB"])) && it.has_run());
    flushes.map(|it| it.sent_ns).collect()
}

fn is_flushed(step: &Step<'_>, next: Option<&Step<'_>>, flushes_ns: &BTreeSet<u64>) -> bool {
    let flush_ns = flushes_ns.range(step.change.at_ns..).next();
    flush_ns.is_some_and(|ns| next.is_none_or(|next| *ns <= next.change.at_ns))
}

fn stretches<'a>(steps: &[Step<'a>], flushes_ns: &BTreeSet<u64>) -> Vec<Stretch<'a>> {
    let mut all = Vec::new();
    let mut open = None;
    for (index, step) in steps.iter().enumerate() {
        match step.change.after {
            Some(content) if !content.has_ttl => _ = open.get_or_insert(*step),
            after => {
                let end = if after.is_some() { End::GotTtl } else { End::Deleted };
                all.extend(open.take().map(|first| Stretch { first, end, ended_by: Some(*step) }));
            }
        }
        if is_flushed(step, steps.get(index + 1), flushes_ns) {
            all.extend(open.take().map(|first| Stretch { first, end: End::Deleted, ended_by: None }));
        }
    }
    all.extend(open.map(|first| Stretch { first, end: End::OfRun, ended_by: None }));
    all
}

/// A key that gets its TTL only after other work, such as a job when it is done, is meant to be without one until then.
fn gets_ttl_at_once(stretch: &Stretch<'_>, calm: &Attempts<'_>) -> bool {
    let created_ns = stretch.first.request().and_then(|it| it.ended_ns);
    let completed_ns = stretch.ended_by.and_then(|it| it.request()).map(|it| it.sent_ns);
    let (End::GotTtl, Some(created_ns), Some(completed_ns)) = (stretch.end, created_ns, completed_ns) else {
        return false;
    };
    let later = &calm.calls[calm.calls.partition_point(|call| call.request.sent_ns < created_ns)..];
    let mut between = later.iter().take_while(|call| call.request.sent_ns < completed_ns);
    completed_ns <= created_ns + PROMPT_NS
        && between.all(|call| call.keys().any(|key| key == &*stretch.first.change.key))
}
