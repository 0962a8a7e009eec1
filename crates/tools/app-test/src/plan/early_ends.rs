//! Decides after which test each run can end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_observe::{Application, Summary};

use super::Search;
use crate::fault::Fault;
use crate::kinds::{Call, calls};
use crate::suite::{CommandKind, Suite, TestReport, Watch};
use crate::{Ending, InjectionResult, Observed};

/// The tests of a command, and how many of them each injection needs.
#[derive(Clone, Debug)]
pub(super) struct EarlyEnds {
    suite: Arc<Suite>,
    /// The number of results that each injection needs; `None` stands for the whole command.
    counts: Vec<Option<usize>>,
    /// One injection of each fault shows what that does to later tests, as with a shared client that stays broken.
    with_all_tests: BTreeSet<usize>,
}

impl Search {
    /// Lets runs end with the last test that uses a key of their request.
    pub fn end_runs_early(&mut self, calm: &Summary, command: CommandKind) {
        if let Some(suite) = Suite::of(&self.base, calm, command) {
            self.use_suite(suite);
        }
        let ends_early = (0..self.injections.len()).any(|index| self.needed_results(index).is_some());
        let stops_at_failure = command == CommandKind::RunnerWithAddedOptions
            || self.cuts_into_next_test()
            || TestReport::of(calm).can_stop();
        if ends_early || stops_at_failure {
            let test = if ends_early { "the test with the fault" } else { "a failed test" };
            self.outline.not_tried.insert(0, format!("what follows {test} (--whole-runs tries it)"));
            self.outline.has_early_ends = true;
        }
    }

    /// Whether [`Search::end_runs_early`] has found the command's tests.
    pub fn knows_tests(&self) -> bool {
        self.suite.is_some()
    }

    pub(crate) fn use_suite(&mut self, suite: Suite) {
        let [application] = &self.applications[..] else { return };
        let last_uses = last_uses(application);
        let mut counts = vec![None; self.injections.len()];
        let mut has_later_tests = BTreeMap::new();
        for (index, injection) in self.injections.iter().enumerate() {
            // The first fault of a pair can move the second to another test.
            let [aimed] = &injection[..] else { continue };
            let Some(request) = application.requests.get(aimed.request) else { continue };
            has_later_tests.insert(index, suite.has_test_after(request.sent_ns));
            if suite.results_covering(request.sent_ns).is_some() {
                counts[index] = last_uses.get(&aimed.request).and_then(|ns| suite.results_covering(*ns));
            }
        }
        // The opening depends on the counts.
        self.suite = Some(EarlyEnds { suite: Arc::new(suite), counts, with_all_tests: BTreeSet::new() });
        let with_all_tests = self.one_of_each_fault(&has_later_tests);
        if let Some(ends) = &mut self.suite {
            ends.with_all_tests = with_all_tests;
        }
    }

    /// Chooses the injections that get all tests. They take longest, so they stay out of the opening if they can.
    fn one_of_each_fault(&self, has_later_tests: &BTreeMap<usize, bool>) -> BTreeSet<usize> {
        let opening = self.opening();
        let mut best = BTreeMap::new();
        for (&index, has_later_tests) in has_later_tests {
            let aimed = &self.injections[index][0];
            let choice = (!has_later_tests, opening[index], aimed.request, index);
            let known = best.entry(aimed.fault).or_insert(choice);
            *known = choice.min(*known);
        }
        best.into_values().map(|(.., index)| index).collect()
    }

    /// Whether a watch ends a failed run that would go on with further tests.
    fn cuts_into_next_test(&self) -> bool {
        self.suite.as_ref().is_some_and(|ends| ends.suite.prints_late())
    }

    /// Whether an injection has to show what its fault does to all later tests, even after a failed one.
    pub(crate) fn gets_all_tests(&self, index: usize) -> bool {
        self.suite.as_ref().is_some_and(|ends| ends.with_all_tests.contains(&index))
    }

    /// The number of results after which the run of an injection can end; `None` if it needs the whole command.
    pub(super) fn needed_results(&self, index: usize) -> Option<usize> {
        let ends = self.early_ends(index)?;
        if self.gets_all_tests(index) { None } else { ends.counts[index] }
    }

    /// What can end the run of an injection early.
    pub(crate) fn watch(&self, index: usize) -> Option<Watch> {
        Some(self.early_ends(index)?.suite.watch(self.needed_results(index)))
    }

    /// Whether the result of a run with a watch must be replaced by that of a run without.
    pub(crate) fn needs_whole_run(&self, index: usize, run: &Observed, result: &InjectionResult) -> bool {
        let Some(ends) = self.early_ends(index) else { return false };
        let has_early_pass = self.needed_results(index).is_some();
        match result.failure() {
            // A watch ends no failed run of a runner with a report.
            Some(_) if ends.suite.is_reported() && run.ending != Ending::Passed => false,
            // What looks like harm may only be work that the early end has cut off.
            Some(failure) => failure.harm.is_some(),
            // A rejected promise that no test has awaited is reported only at the end.
            None => has_early_pass && has_unserved_hit(run),
        }
    }

    fn early_ends(&self, index: usize) -> Option<&EarlyEnds> {
        let ends = self.suite.as_ref()?;
        // A restarted command prints its results again.
        (self.injections[index][0].fault != Fault::Killed).then_some(ends)
    }
}

/// Whether no attempt at the request with the fault has got a result.
fn has_unserved_hit(run: &Observed) -> bool {
    run.summary.applications.iter().any(|application| {
        let all = Vec::from_iter(calls(application));
        let since = &all[all.iter().position(|call| call.request.fault.is_some()).unwrap_or(all.len())..];
        !since.iter().any(|call| call.command == since[0].command && call.is_answered())
    })
}

/// By the number of a request: when the last one that can see any of its keys has ended, in ns.
fn last_uses(application: &Application) -> BTreeMap<u64, u64> {
    let quits =
        application.requests.all().iter().filter(|it| it.command().is_some_and(|it| it.is(0, "QUIT")));
    let quits_ns = BTreeMap::from_iter(quits.map(|it| (it.connection, it.sent_ns)));
    let mut of_requests = BTreeMap::new();
    // For each node the last use of each key before its next deletion. The key `None` stands for all others.
    let mut nodes = BTreeMap::<_, BTreeMap<Option<&[u8]>, u64>>::new();
    for call in Vec::from_iter(calls(application)).iter().rev().filter(|call| call.has_result()) {
        let last_use =
            |key| nodes.values().filter_map(|uses| uses.get(&Some(key)).or(uses.get(&None)).copied()).max();
        // The test that waited for the reply may print its result at the same time.
        let ended_ns = call.request.ended_ns.map_or(u64::MAX, |ns| ns.saturating_sub(1));
        let last_ns = if call.is_subscription() {
            end_of_subscriber_ns(call, &quits_ns)
        } else {
            Some(call.keys().filter_map(last_use).fold(ended_ns, u64::max))
        };
        of_requests.extend(last_ns.map(|ns| (call.request.number, ns)));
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

/// A subscription serves all tests until the application closes its connection; `None` if it never does.
fn end_of_subscriber_ns(call: &Call<'_>, quits_ns: &BTreeMap<u32, u64>) -> Option<u64> {
    let connection = call.request.connection;
    quits_ns.get(&connection).copied().or_else(|| call.sender.requests.subscriber_closed_ns(connection))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::tests::records::{observed, search_with_tests};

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
            let last_ns = last_uses(&run.summary.applications[0])[&0];
            assert_eq!(last_ns / 1_000_000_000, second, "{later}");
        }
    }

    #[test]
    fn a_subscription_is_used_until_its_own_connection_is_closed() {
        for (quit, second) in [("QUIT = OK #1", Some(3)), ("QUIT = OK #2", None)] {
            let run = observed(&[], &format!("SUBSCRIBE a = 1 #1; GET b = 1; {quit}; GET b = 1"), "");
            let last_uses = last_uses(&run.summary.applications[0]);
            assert_eq!(last_uses.get(&0).map(|ns| ns / 1_000_000_000), second, "{quit}");
        }
    }

    #[test]
    fn the_run_with_all_tests_waits_for_the_end_of_the_opening_unless_no_test_would_follow_it() {
        for (record, request, is_in_opening) in [
            ("GET z = 1; SET a 1 = OK; SET b 1 = OK; SET c 1 = OK; GET z = 1", "SET b", false),
            ("GET z = 1; SET a 1 = OK; GET z = 1; SET b 1 = OK", "SET a", true),
        ] {
            let search = search_with_tests(record);
            let opening = search.opening();
            let index = (0..opening.len()).find(|index| search.gets_all_tests(*index)).unwrap();
            assert_eq!(search.outline.describe(index), format!("the reply is lost after {request}"));
            assert_eq!((opening[index], search.needed_results(index)), (is_in_opening, None), "{record}");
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
