//! Decides after which test each run can end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_observe::{Application, Summary};

use super::{AimedFault, Outline, Search};
use crate::fault::Fault;
use crate::kinds::calls;
use crate::suite::{CommandKind, Suite, TestReport, Watch};
use crate::{InjectionResult, Observed};

/// The end of the item of `not_tried` that a search with early ends has. Stored searches have it too.
const WHOLE_RUNS: &str = "(--whole-runs tries it)";

impl Outline {
    /// Whether some of its runs end before their command does.
    pub fn has_early_ends(&self) -> bool {
        self.not_tried.iter().any(|item| item.ends_with(WHOLE_RUNS))
    }
}

impl Search {
    /// Lets runs end with the last test that uses a key of their request.
    pub fn end_runs_early(&mut self, calm: &Summary, command: CommandKind) {
        self.suite = Suite::of(&self.base, calm, command).and_then(|suite| {
            let [application] = &self.applications[..] else { return None };
            let last_uses = last_uses(application);
            let mut seen = BTreeSet::new();
            let needed = |injection: &Vec<AimedFault>| {
                // The first fault of a pair can move the second to another test.
                let [aimed] = &injection[..] else { return None };
                // One run of each fault shows what it does to later tests, as with a shared client that stays broken.
                (!seen.insert(aimed.fault)).then_some(())?;
                suite.results_covering(application.requests.get(aimed.request)?.sent_ns)?;
                suite.results_covering(*last_uses.get(&aimed.request)?)
            };
            let counts = self.injections.iter().map(needed).collect();
            Some((Arc::new(suite), counts))
        });
        let ends_early = |index: usize| self.early_end(index).is_some_and(|(_, count)| count.is_some());
        let stops_at_failure = command == CommandKind::RunnerWithAddedOptions
            || self.cuts_into_next_test()
            || !TestReport::of(calm).is_empty();
        let test = match (0..self.injections.len()).any(ends_early) {
            true => "the test with the fault",
            false if stops_at_failure => "a failed test",
            false => return,
        };
        self.outline.not_tried.insert(0, format!("what follows {test} {WHOLE_RUNS}"));
    }

    /// Whether [`Search::end_runs_early`] has found the command's tests.
    pub fn knows_tests(&self) -> bool {
        self.suite.is_some()
    }

    /// Whether a watch ends a failed run that would go on with further tests.
    fn cuts_into_next_test(&self) -> bool {
        self.suite.as_ref().is_some_and(|(suite, _)| suite.prints_late())
    }

    /// What can end the run of an injection early.
    pub(crate) fn watch(&self, index: usize) -> Option<Watch> {
        self.early_end(index).map(|(suite, count)| suite.watch(count))
    }

    /// Whether the result of a run with a watch must be replaced by that of a run without.
    pub(crate) fn needs_whole_run(&self, index: usize, run: &Observed, result: &InjectionResult) -> bool {
        let Some((_, count)) = self.early_end(index) else { return false };
        match result.failure() {
            // What looks like harm may only be work that the early end has cut off.
            Some(failure) => failure.harm.is_some(),
            // A rejected promise that no test has awaited is reported only at the end.
            None => count.is_some() && has_unserved_hit(run),
        }
    }

    fn early_end(&self, index: usize) -> Option<(&Arc<Suite>, Option<usize>)> {
        // A restarted command prints its results again.
        let (suite, counts) = self.suite.as_ref()?;
        if self.injections[index][0].fault == Fault::Killed {
            return None;
        }
        Some((suite, counts[index]))
    }
}

/// Whether no attempt at the request with the fault has got a result.
fn has_unserved_hit(run: &Observed) -> bool {
    run.summary.judgement().applications().iter().any(|application| {
        let all = Vec::from_iter(calls(application));
        let since = &all[all.iter().position(|call| call.request.fault.is_some()).unwrap_or(all.len())..];
        !since.iter().any(|call| call.command == since[0].command && call.is_answered())
    })
}

/// By the number of a request: when the last one that can see any of its keys has ended, in ns.
fn last_uses(application: &Application) -> BTreeMap<u64, u64> {
    // For each node the last use of each key before its next deletion. The key `None` stands for all others.
    let mut of_requests = BTreeMap::new();
    let mut nodes = BTreeMap::<_, BTreeMap<Option<&[u8]>, u64>>::new();
    for call in Vec::from_iter(calls(application)).iter().rev().filter(|call| call.has_result()) {
        let last_use =
            |key| nodes.values().filter_map(|uses| uses.get(&Some(key)).or(uses.get(&None)).copied()).max();
        // The test that waited for the reply may print its result at the same time.
        let ended_ns = call.request.ended_ns.map_or(u64::MAX, |ns| ns.saturating_sub(1));
        // A subscription serves all later tests.
        if !call.is_subscription() {
            of_requests
                .insert(call.request.number, call.keys().filter_map(last_use).fold(ended_ns, u64::max));
        }
        let uses = nodes.entry(call.request.node).or_default();
        if call.is_any(&["FLUSHALL", "FLUSHDB"]) {
            uses.clear();
        } else if call.lists_keys() {
            uses.entry(None).or_insert(ended_ns);
        } else if call.is_any(&["DEL", "UNLINK"]) {
            nodes.values_mut().for_each(|uses| uses.extend(call.keys().map(|key| (Some(key), ended_ns))));
        } else {
            let last_ns = uses.get(&None).copied().unwrap_or(ended_ns);
            call.keys().for_each(|key| _ = uses.entry(Some(key)).or_insert(last_ns));
        }
    }
    of_requests
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::tests::records::observed;

    #[test]
    fn a_key_is_used_until_its_last_reader_or_its_deletion() {
        for (later, second) in [
            ("GET b = 1; GET b = 1", 1),
            ("GET b = 1; GET a = 1", 3),
            ("DEL a = 1; GET a = nil", 2),
            ("FLUSHALL = OK; DBSIZE = 0", 1),
            ("GET b = 1; RANDOMKEY = a", 3),
            ("GET b = 1; INFO KEYSPACE = 1", 3),
            ("GET b = 1; WAIT 1 0 = 1", 1),
        ] {
            let run = observed(&[], &format!("SET a 1 = OK; {later}"), "");
            let last_ns = last_uses(&run.summary.judgement().applications()[0])[&0];
            assert_eq!(last_ns / 1_000_000_000, second, "{later}");
        }
    }

    #[test]
    fn a_pass_needs_the_whole_run_unless_the_request_with_the_fault_got_a_result() {
        for (record, is_needed) in [
            ("GET a = 1 hit", false),
            ("GET a = reset hit; GET a = 1", false),
            ("GET a = 1; GET a = reset hit; GET b = 1", true),
            ("GET a = CLUSTERDOWN hit", true),
            ("INCR a = unseen hit", true),
        ] {
            assert_eq!(has_unserved_hit(&observed(&[], record, "")), is_needed, "{record}");
        }
    }
}
