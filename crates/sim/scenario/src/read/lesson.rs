//! The steps of a lesson: their order, and the answers to their questions.

use super::Reading;
use crate::code;
use crate::model::Span;
use crate::source::TreeNode;

impl Reading<'_> {
    /// Checks the steps of a run that ends at `until`.
    pub(super) fn check_lesson(&mut self, steps: &[TreeNode], until: Option<Span>) {
        self.check_step_times(steps, until);
        let is_complete = |answer: &TreeNode| ["says", "reply"].iter().all(|key| answer.get(key).is_some());
        for answers in steps.iter().filter_map(|step| step.get("question")?.get("answers")) {
            if !answers.elements().iter().all(is_complete) {
                continue;
            }
            let is_right = |answer: &&TreeNode| answer.get("right").and_then(TreeNode::flag) == Some(true);
            let right = answers.elements().iter().filter(is_right).count();
            if right != 1 {
                let message = format!("{right} of these answers are right");
                let error = self.diagnostics.error(code::ONE_ANSWER, answers.place, message);
                error.at(&answers.pointer).help("exactly one answer must have \"right\": true");
            }
        }
    }

    /// Times of steps ascend, and are over before the run is.
    fn check_step_times(&mut self, steps: &[TreeNode], until: Option<Span>) {
        let mut last = Span::ZERO;
        for node in steps.iter().filter_map(|step| step.get("at")) {
            let Some(at) = node.text().and_then(|text| text.parse::<Span>().ok()) else { continue };
            if at < last {
                let message = format!("an earlier step in the list is at {last}");
                self.diagnostics.error(code::ENDS_FIRST, node.place, message).at(&node.pointer);
            }
            if until.is_some_and(|until| at > until) {
                let message = "the run ends before this step".to_owned();
                self.diagnostics.error(code::AFTER_END, node.place, message).at(&node.pointer);
            }
            last = last.max(at);
        }
    }
}
