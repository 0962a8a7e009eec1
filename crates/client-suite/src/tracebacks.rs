//! The tracebacks that an adapter sends with its errors.

use serde_json::Value;

use crate::Finding;
use crate::adapter::shortened;
use crate::sign::Sign;

/// A traceback keeps this many lines at each end, because languages differ in which has the innermost call.
const END_LINES: usize = 5;
/// More than the failed requests of a usual trial.
const MAX_TRACEBACKS: usize = 10_000;

/// Those of one trial, each after the id of its request and its error.
#[derive(Debug, Default)]
pub(crate) struct Tracebacks(Vec<(u64, Sign, Vec<String>)>);

impl Tracebacks {
    /// Keeps those of an answer, and of its list of replies.
    pub(crate) fn add(&mut self, id: u64, answer: &Value) {
        let parts = answer["result"].as_array().into_iter().flatten().chain([answer]);
        let errors = parts.filter_map(|it| it["error"].as_str().zip(it["traceback"].as_str()));
        for (error, traceback) in errors.take(MAX_TRACEBACKS - self.0.len()) {
            // Most languages repeat the error there.
            let mut lines: Vec<String> =
                traceback.lines().filter(|line| !error.contains(line.trim())).map(shortened).collect();
            if lines.len() > 2 * END_LINES + 1 {
                lines.splice(END_LINES..lines.len() - END_LINES, ["…".to_owned()]);
            }
            self.0.push((id, Sign::of_error(&shortened(error)), lines));
        }
    }

    /// Gives each finding that of its error.
    pub(crate) fn attach_to(&self, findings: &mut [Finding]) {
        for finding in findings {
            let is_its = |id: u64| finding.request.is_none_or(|request| request.id == id);
            if let Some((.., lines)) =
                self.0.iter().rfind(|(id, sign, _)| *sign == finding.sign && is_its(*id))
            {
                finding.traceback.clone_from(lines);
            }
        }
    }
}
