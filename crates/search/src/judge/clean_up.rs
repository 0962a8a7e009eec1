//! Tells a test's clean-up from a check, when nothing else has seen a key that was lost or has expired.
//!
//! Both send DEL, KEYS or SCAN, and the wire does not show whether the program minds the reply. So the run is repeated with
//! the keys put back just before that request. Their values do not matter to these commands.

use rcsim_protocol::{Reply, key_slot};
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{RequestMoment, Scenario, Span, Vocabulary};
use serde_json::json;

use super::evidence::{Evidence, work_of};
use super::losses::Reach;
use super::{Observed, Rerun};
use crate::kinds::Call;
use crate::pattern;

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
        let is_same = |ignoring| replies(&calls, reach, ignoring) == replies(&self.calls, reach, ignoring);
        // The keys must have come back, and nothing may have read their invented values.
        (!is_same(true) && is_same(false) && first_failure(&control) == first_failure(run)).then_some(first)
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

fn ignores_values(call: &Call<'_>) -> bool {
    call.commands().all(|it| it.is_any(&["DEL", "UNLINK", "KEYS", "SCAN", "EXEC"]))
}

/// The replies about the keys, to the requests that ignore values or to all others.
fn replies<'a>(calls: &[Call<'a>], reach: &Reach, ignoring: bool) -> Vec<Option<&'a Reply>> {
    let selected = calls.iter().filter(|call| reach.affects(call) && ignores_values(call) == ignoring);
    selected.map(|call| call.request.received()).collect()
}

fn first_failure(run: &Observed) -> Option<(Option<String>, Option<String>, String)> {
    let failure = run.failures()?.1.into_iter().next()?;
    Some((failure.test, failure.place, pattern::of_message(&failure.line)))
}
