//! Tests, the checks by which they judge a client, and what they found.

use rcsim_gateway::Situation;

use crate::Workload;
use crate::sign::{RequestRef, Sign, Trouble};

/// A workload in situations that follow each other.
#[derive(Clone, Debug)]
pub struct Test {
    /// One, or several for a combination.
    pub situations: Vec<&'static Situation>,
    /// How the client is used meanwhile.
    pub workload: Workload,
}

/// Something that a client is judged by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "the table below says what each demands")]
pub enum Check {
    RightReplies,
    RunsOnce,
    StaysAlive,
    Recovers,
    Subscriptions,
    Redirects,
    CleanErrors,
    HealthyShards,
    Reconnects,
    NoStorm,
    NoLeak,
}

/// Each with its name, and with what usually helps unless the adapter knows better.
const CHECKS: [(Check, &str, &str); 11] = [
    (Check::RightReplies, "right-replies", "close a connection after a timeout instead of using it again"),
    (Check::RunsOnce, "runs-once", "switch off retries for writes, or send only writes that may be repeated"),
    (Check::StaysAlive, "stays-alive", "handle the client's error events"),
    (
        Check::Recovers,
        "recovers",
        "fetch the slot map after errors and timeouts, from another node or else from the seeds",
    ),
    (
        Check::Subscriptions,
        "subscriptions",
        "ping on subscribed connections; after a loss, fetch the slot map and subscribe again",
    ),
    (Check::Redirects, "redirects", "follow a few MOVED and ASK replies for this kind of request"),
    (Check::CleanErrors, "clean-errors", "upgrade the library, or report the error to its authors"),
    (
        Check::HealthyShards,
        "healthy-shards",
        "do not demand full slot coverage, and keep the map while fetching it",
    ),
    (Check::Reconnects, "reconnects", "check a connection before using it, and replace it if it is closed"),
    (Check::NoStorm, "no-storm", "use a backoff between retries, and limit refreshes of the slot map"),
    (Check::NoLeak, "no-leak", "close the connections that a refresh of the slot map replaces"),
];

/// A check that a client did not meet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The check.
    pub check: Check,
    /// Whether it fails the test; otherwise it is a remark.
    pub is_failure: bool,
    /// What the client did.
    pub text: String,
    /// Whether the advice for its check is about this kind of finding.
    pub(crate) has_advice: bool,
    pub(crate) sign: Sign,
    pub(crate) request: Option<RequestRef>,
    /// Where the library has raised its error, or the last words of a process.
    pub(crate) traceback: Vec<String>,
    /// Whether it is a remark only because two further trials have passed.
    pub(crate) is_sporadic: bool,
}

/// A line of a test's story.
#[derive(Clone, Debug)]
pub(crate) struct StoryLine {
    /// Real time since the start of the trial.
    pub(crate) at_ms: u64,
    pub(crate) text: String,
    /// An order or a line of the conversation with the adapter, which only the most verbose report shows.
    pub(crate) is_detail: bool,
}

/// What came of a test.
#[derive(Clone, Debug)]
pub struct TestResult {
    /// The test.
    pub test: Test,
    /// At most one failure and one remark for each check.
    pub findings: Vec<Finding>,
    /// Why the test could not be taken to its end, if that is not the client's failure.
    pub obstacle: Option<String>,
    /// Whether the file of expected failures covers all its failures, or lists it although it has none.
    pub is_expected: bool,
    /// The seed that drew it, or the combination from which it was shrunk.
    pub seed: Option<u64>,
    pub(crate) story: Vec<StoryLine>,
    /// The most connections to one node that outlived `close`, without those of failed attempts to connect.
    pub(crate) left_open: u64,
    /// Whether the trial ended before any fault, as that of `healthy` always does.
    pub(crate) is_before_fault: bool,
}

/// The result of a test in a word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TestOutcome {
    /// Nothing was found.
    Passed,
    /// It passed, with a remark.
    Remark,
    /// It failed.
    Failed,
    /// It failed as the file of expected failures says.
    Expected,
    /// It could not be taken to its end.
    NotJudged,
}

impl Test {
    /// The test of a workload without any fault.
    pub(crate) fn baseline(workload: Workload) -> Test {
        Test { situations: vec![&Situation::all()[0]], workload }
    }

    /// The situations as `--situation` takes them.
    pub fn situation_name(&self) -> String {
        self.situations.iter().map(|situation| situation.name).collect::<Vec<_>>().join("+")
    }

    pub(crate) fn name(&self) -> String {
        format!("{} {}", self.situation_name(), self.workload.name())
    }

    pub(crate) fn is_baseline(&self) -> bool {
        self.situation_name() == Situation::all()[0].name
    }
}

impl Check {
    pub(crate) fn named(name: &str) -> Result<Check, String> {
        let found = CHECKS.iter().find(|(_, known, _)| known.eq_ignore_ascii_case(name));
        found.map(|(check, ..)| *check).ok_or_else(|| {
            format!(
                "there is no check \"{name}\"; allowed are {}",
                CHECKS.map(|(_, name, _)| name).join(", ")
            )
        })
    }

    /// Its name in reports.
    pub fn name(self) -> &'static str {
        CHECKS[self as usize].1
    }

    pub(crate) fn usual_advice(self) -> &'static str {
        CHECKS[self as usize].2
    }

    /// Whether a slow machine can make a good client fail it.
    pub(crate) fn depends_on_time(self) -> bool {
        !matches!(
            self,
            Check::RightReplies | Check::RunsOnce | Check::StaysAlive | Check::CleanErrors | Check::NoStorm
        )
    }
}

impl Finding {
    pub(crate) fn new(check: Check, is_failure: bool, text: String) -> Finding {
        Finding {
            check,
            is_failure,
            text,
            has_advice: true,
            sign: Sign::Usual,
            request: None,
            traceback: Vec::new(),
            is_sporadic: false,
        }
    }

    pub(crate) fn failure(check: Check, text: String) -> Finding {
        Finding::new(check, true, text)
    }

    pub(crate) fn remark(check: Check, text: String) -> Finding {
        Finding::new(check, false, text)
    }

    /// For a finding that has another cause than the usual one of its check.
    pub(crate) fn without_advice(self) -> Finding {
        Finding { has_advice: false, sign: Sign::Unusual, ..self }
    }

    pub(crate) fn with_advice_if(self, has_advice: bool) -> Finding {
        Finding { has_advice, ..self }
    }

    pub(crate) fn showing(self, sign: Sign) -> Finding {
        Finding { sign, ..self }
    }

    pub(crate) fn request_kind(&self) -> Option<Workload> {
        self.request?.kind
    }

    /// A trouble alone does not tell what would help.
    pub(crate) fn caused_by(self, trouble: Trouble) -> Finding {
        Finding { has_advice: false, sign: trouble.sign, request: trouble.request, ..self }
    }
}

impl TestResult {
    pub(crate) fn not_judged(test: Test, obstacle: String) -> TestResult {
        let obstacle = Some(obstacle);
        TestResult {
            test,
            findings: Vec::new(),
            obstacle,
            is_expected: false,
            seed: None,
            story: Vec::new(),
            left_open: 0,
            is_before_fault: false,
        }
    }

    /// The findings that fail it.
    pub fn failures(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.is_failure)
    }

    /// Whether the client still worked at the end.
    pub(crate) fn has_reached_end(&self) -> bool {
        let ends =
            |it: &Finding| matches!(it.check, Check::StaysAlive | Check::Recovers | Check::Subscriptions);
        self.obstacle.is_none() && !self.failures().any(ends)
    }

    /// The result in a word.
    pub fn outcome(&self) -> TestOutcome {
        match self.failures().next() {
            Some(_) if self.is_expected => TestOutcome::Expected,
            Some(_) => TestOutcome::Failed,
            None if self.obstacle.is_some() => TestOutcome::NotJudged,
            None if self.findings.is_empty() => TestOutcome::Passed,
            None => TestOutcome::Remark,
        }
    }
}

impl TestOutcome {
    pub(crate) fn name(self) -> &'static str {
        match self {
            TestOutcome::Passed => "passed",
            TestOutcome::Remark => "remark",
            TestOutcome::Failed => "failed",
            TestOutcome::Expected => "expected-failure",
            TestOutcome::NotJudged => "not-judged",
        }
    }

    /// Its cell in the table.
    pub(crate) fn cell(self) -> &'static str {
        match self {
            TestOutcome::Passed => "ok",
            TestOutcome::Remark => "note",
            TestOutcome::Failed => "FAIL",
            TestOutcome::Expected => "xfail",
            TestOutcome::NotJudged => "?",
        }
    }
}
