//! Tells a test's clean-up from a check, when nothing else has seen a key that was lost or has expired.
//!
//! Both send DEL, KEYS or SCAN, and the wire does not show whether the program minds the reply. So the run is repeated with
//! the keys put back just before that request. Their values do not matter to these commands.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::{Reply, SharedSort, key_slot};
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{RequestMoment, Scenario, Span, Vocabulary};
use serde_json::json;

use super::evidence::{Evidence, work_of};
use super::losses::{Reach, is_cut};
use super::{Observed, Rerun};
use crate::kinds::Call;
use crate::pattern;

type Keys<'a> = BTreeSet<&'a [u8]>;

/// What deletions and listings have found.
#[derive(PartialEq)]
struct Found {
    deleted: usize,
    listed: Vec<Vec<u8>>,
}

impl<'a> Evidence<'a> {
    /// The first request that has seen the keys, if the same failure occurs when they exist.
    pub(super) fn harmless_clean_up(
        &self,
        reach: &Reach,
        (scenario, run): (&Scenario, &Observed),
        rerun: Rerun<'_>,
    ) -> Option<&Call<'a>> {
        let witnesses = self.witnesses(reach);
        let first = *witnesses.first().filter(|_| witnesses.iter().all(|it| ignores_values(it)))?;
        let control = rerun(self.with_keys_put_back(scenario, reach, first)?)?;
        let calls = work_of(control.summary.judgement().applications());
        let is_harmless = first_failure(&control) == first_failure(run)
            // Nothing may have read an invented value.
            && other_replies(&calls, reach) == other_replies(&self.calls, reach)
            && self.finds_the_calm_keys(&calls);
        is_harmless.then_some(first)
    }

    /// Whether the deletions and listings find what they do without faults, apart from the keys that the failure has kept
    /// the program from writing. Putting keys back does not undo every loss, such as that of a RENAME.
    fn finds_the_calm_keys(&self, calls: &[Call<'_>]) -> bool {
        let unwritten = &written_keys(&self.calm) - &written_keys(calls);
        let calm = by_command(&self.calm);
        by_command(calls).iter().all(|(words, own)| {
            // A client asks the masters in any order, so only the sum of equal commands counts.
            let expected = match calm.get(words) {
                Some(calm) => calm.get(..own.len()).and_then(|calm| Found::by(calm, &unwritten)),
                // It deletes what a listing has returned.
                None => {
                    Some(Found { deleted: own.iter().flat_map(|it| it.keys()).count(), listed: Vec::new() })
                        .filter(|it| it.deleted > 0)
                }
            };
            expected.is_some() && expected == Found::by(own, &Keys::new())
        })
    }

    fn with_keys_put_back(&self, scenario: &Scenario, reach: &Reach, before: &Call<'_>) -> Option<Scenario> {
        let number = before.request.number;
        let sender = self
            .applications
            .iter()
            .find(|it| it.requests.get(number).is_some_and(|it| std::ptr::eq(it, before.request)))?;
        let kind = before.kind(&Secrets::default())?;
        let mut when = kind.trigger(&sender.requests, number, RequestMoment::Before, false);
        when["host"] = sender.name.clone().into();
        let mut scenario = scenario.clone();
        for key in reach.names()? {
            let node = format!("master-of:{}", key_slot(key.as_bytes()));
            let entry = json!({
                "id": format!("put-back-{}", scenario.timeline.len()), "when": when, "must-fire": false,
                "command": { "node": node, "argv": ["SET", key, "0", "NX"] },
            });
            let added = Scenario::named("any").addition_at(Span::ZERO, entry, &Vocabulary::default()).ok()?;
            scenario.timeline.extend(added.entries);
        }
        Some(scenario)
    }
}

impl Found {
    /// Without the `unwritten` keys; `None` if the record has only a part of a reply.
    fn by(calls: &[&Call<'_>], unwritten: &Keys<'_>) -> Option<Found> {
        let mut found = Found { deleted: 0, listed: Vec::new() };
        for call in calls {
            let reply = call.request.received().filter(|reply| !is_cut(reply))?;
            match reply {
                Reply::Integer(count) => {
                    let surplus = call.keys().filter(|key| unwritten.contains(key)).count();
                    found.deleted += usize::try_from(*count).ok()?.saturating_sub(surplus);
                }
                Reply::Array(items) => {
                    let names = if let [_cursor, Reply::Array(names)] = &items[..] { names } else { items };
                    for name in names {
                        let Reply::Bulk(name) = name else { return None };
                        found.listed.extend((!unwritten.contains(&name[..])).then(|| name.clone()));
                    }
                }
                _ => return None,
            }
        }
        found.listed.shared_sort();
        Some(found)
    }
}

fn ignores_values(call: &Call<'_>) -> bool {
    let has_type = || (2..call.command.len()).any(|at| call.command.is(at, "TYPE"));
    call.is_any(&["DEL", "UNLINK", "KEYS"]) || call.is_any(&["SCAN"]) && !has_type()
}

/// The deletions and listings that have got a result, by their words.
fn by_command<'a, 'b>(calls: &'b [Call<'a>]) -> BTreeMap<Vec<&'a [u8]>, Vec<&'b Call<'a>>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for call in
        calls.iter().filter(|it| ignores_values(it) && it.has_result() && it.request.received().is_some())
    {
        groups.entry(call.command.words().collect()).or_default().push(call);
    }
    groups
}

fn written_keys<'a>(calls: &[Call<'a>]) -> Keys<'a> {
    let writes = calls.iter().filter(|it| it.is_write() && !ignores_values(it));
    writes.flat_map(Call::keys).collect()
}

/// The replies about the keys, except to deletions and listings.
fn other_replies<'a>(calls: &[Call<'a>], reach: &Reach) -> Vec<Option<&'a Reply>> {
    let selected = calls.iter().filter(|call| reach.affects(call) && !ignores_values(call));
    selected.map(|call| call.request.received()).collect()
}

fn first_failure(run: &Observed) -> Option<(Option<String>, Option<String>, String)> {
    let failure = run.failures()?.1.into_iter().next()?;
    Some((failure.test, failure.place, pattern::of_message(&failure.line)))
}
