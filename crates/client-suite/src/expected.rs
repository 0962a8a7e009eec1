//! The file of expected failures, with which a project can adopt the suite before its client passes.

use rcsim_gateway::Situation;

use crate::{Check, Finding, Test, TestResult, Workload};

/// The lines `SITUATION WORKLOAD CHECK` of a file. `*` stands for any, and so does a word that is left out at the end.
#[derive(Clone, Debug, Default)]
pub struct ExpectedFailures(Vec<Entry>);

#[derive(Clone, Debug)]
struct Entry {
    situation: Option<String>,
    workload: Option<Workload>,
    check: Option<Check>,
}

impl ExpectedFailures {
    /// Reads the text of a file, in which `#` begins a comment.
    ///
    /// # Errors
    /// The number of the first wrong line, and what is wrong with it.
    pub fn parse(text: &str) -> Result<ExpectedFailures, (usize, String)> {
        let mut entries = Vec::new();
        for (line, number) in text.lines().zip(1..) {
            let words: Vec<&str> = line.split('#').next().unwrap_or_default().split_whitespace().collect();
            if !words.is_empty() {
                entries.push(Entry::parse(&words).map_err(|why| (number, why))?);
            }
        }
        Ok(ExpectedFailures(entries))
    }

    /// The text of a file that expects the failures of these results, also those of only one trial.
    pub fn text_for(results: &[TestResult]) -> String {
        let mut text = "# Expected failures of `rcsim test-client`: situation, workload, check\n".to_owned();
        for result in results {
            for failure in result.findings.iter().filter(|it| it.is_failure || it.is_sporadic) {
                // Several seeds can shrink to the same test.
                let line = format!("{} {}", result.test.name(), failure.check.name());
                if !text.lines().any(|known| known == line) {
                    text += &format!("{line}\n");
                }
            }
        }
        text
    }

    /// Whether any failure of this test is expected.
    pub(crate) fn lists(&self, test: &Test) -> bool {
        self.0.iter().any(|entry| entry.is_for(test))
    }

    /// Whether the test is expected to fail this check.
    pub(crate) fn expects(&self, test: &Test, check: Check) -> bool {
        self.0.iter().any(|entry| entry.is_for(test) && entry.check.is_none_or(|it| it == check))
    }

    /// Whether all failures of a test are expected; if it has none, whether it was judged and is listed.
    pub(crate) fn covers(&self, result: &TestResult) -> bool {
        match result.failures().next() {
            Some(_) => result.failures().all(|failure| self.covers_failure(&result.test, failure)),
            None => result.obstacle.is_none() && self.lists(&result.test),
        }
    }

    /// `varied` repeats the requests of other workloads, and with them their failures.
    fn covers_failure(&self, test: &Test, failure: &Finding) -> bool {
        let repeated = if test.workload == Workload::Varied { failure.request_kind() } else { None };
        let mut workloads = [test.workload].into_iter().chain(repeated);
        workloads.any(|workload| self.expects(&Test { workload, ..test.clone() }, failure.check))
    }
}

impl Entry {
    fn parse(words: &[&str]) -> Result<Entry, String> {
        if let Some(extra) = words.get(3) {
            return Err(format!(
                "\"{extra}\" is one word too many; a line is SITUATION WORKLOAD CHECK, then # for a comment"
            ));
        }
        let word = |index: usize| words.get(index).copied().filter(|word| *word != "*");
        let names =
            |word: &str| word.split('+').map(|name| Situation::named(name).map(|it| it.name)).collect();
        let names: Option<Vec<&str>> = word(0).map(names).transpose()?;
        Ok(Entry {
            situation: names.map(|names| names.join("+")),
            workload: word(1).map(Workload::named).transpose()?,
            check: word(2).map(Check::named).transpose()?,
        })
    }

    fn is_for(&self, test: &Test) -> bool {
        self.situation.as_ref().is_none_or(|name| *name == test.situation_name())
            && self.workload.is_none_or(|workload| workload == test.workload)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sign::RequestRef;

    fn failed(situation: &str, checks: &[Check]) -> TestResult {
        let situations = vec![Situation::named(situation).expect("a situation")];
        let result = TestResult::not_judged(Test { situations, workload: Workload::Scripts }, String::new());
        TestResult {
            findings: checks.iter().map(|it| Finding::failure(*it, String::new())).collect(),
            ..result
        }
    }

    #[test]
    fn an_expected_failure_covers_no_other() {
        let result = failed("rollout", &[Check::Recovers]);
        let expected = ExpectedFailures::parse(&ExpectedFailures::text_for(std::slice::from_ref(&result)));
        let expected = expected.expect("its own text");
        assert!(expected.covers(&result));
        assert!(!expected.covers(&failed("rollout", &[Check::Recovers, Check::RunsOnce])));
        assert!(!expected.covers(&failed("rollout", &[])), "it was not judged");
        assert!(!expected.covers(&failed("takeover", &[Check::Recovers])));
    }

    #[test]
    fn the_line_for_a_workload_covers_only_its_own_kind_of_request_in_varied() {
        let expected = ExpectedFailures::parse("rollout transactions recovers").expect("a file");
        let covers = |situation, check, kind| {
            let mut result = failed(situation, &[check]);
            result.test.workload = Workload::Varied;
            result.findings[0].request = Some(RequestRef { id: 1, kind: Some(kind) });
            expected.covers(&result)
        };
        assert!(covers("rollout", Check::Recovers, Workload::Transactions));
        assert!(!covers("rollout", Check::Recovers, Workload::Pipelines));
        assert!(!covers("rollout", Check::RunsOnce, Workload::Transactions));
        assert!(!covers("takeover", Check::Recovers, Workload::Transactions));
    }

    #[test]
    fn a_failure_in_one_trial_of_three_is_written_but_no_other_remark() {
        let mut result = failed("rollout", &[Check::Recovers, Check::NoLeak]);
        result.findings.iter_mut().for_each(|it| it.is_failure = false);
        result.findings[0].is_sporadic = true;
        assert!(ExpectedFailures::text_for(&[result]).ends_with("check\nrollout scripts recovers\n"));
    }

    #[test]
    fn a_failure_is_written_once() {
        let results = ["rollout-moves-nodes", "rollout", "rollout"].map(|it| failed(it, &[Check::Recovers]));
        assert_eq!(ExpectedFailures::text_for(&results).matches("scripts recovers").count(), 2);
    }

    #[test]
    fn stars_and_missing_words_stand_for_any() {
        let result = failed("rollout", &[Check::NoLeak]);
        for (text, covers) in
            [("* lua # a bug\r\n", true), ("Rollout", true), ("* * no-leak", true), ("* scans", false)]
        {
            assert_eq!(ExpectedFailures::parse(text).expect(text).covers(&result), covers, "{text}");
        }
    }

    #[test]
    fn a_wrong_name_is_reported_with_its_line() {
        let (line, why) = ExpectedFailures::parse("\nrolout scripts").expect_err("a typo");
        assert!(line == 2 && why.contains("did you mean \"rollout\""), "{why}");
    }
}
