//! Writes that have run twice because their reply was lost, and whether that has done harm.
//!
//! One control run answers that. It resets the connection before the first attempt instead of after it, so the client has
//! the same error and the same back-off, and the write runs once.

use std::collections::BTreeSet;

use rcsim_observe::LoggedRequest;
use rcsim_protocol::Reply;
use rcsim_scenario::{Action, ActionKind, RequestMoment};

use super::Control;
use super::facts::Evidence;
use super::key_lives::{Histories, KeyName, flushes_ns, histories, is_certain};
use super::record::Record;
use crate::fault::Fault;
use crate::kinds::Call;
use crate::{Ending, Observed};

/// The writes of a run that have taken effect twice.
pub(super) struct Repeats<'r, 'a> {
    record: &'r Record<'a>,
    /// The first execution of each, and the second.
    pairs: Vec<(&'a LoggedRequest, &'r Call<'a>)>,
    /// The outer `None` means that the control run has not been made yet.
    control_run: Option<Option<Observed>>,
}

impl<'r, 'a> Repeats<'r, 'a> {
    pub(super) fn of(record: &'r Record<'a>) -> Repeats<'r, 'a> {
        let mut pairs = Vec::new();
        if record.has(Fault::ReplyLost) {
            for again in record.attempts.recent() {
                let Some((first, _)) = again.sender.requests.earlier_execution(again.request) else {
                    continue;
                };
                let have_both_written = again.is_write() && first.has_changed_data != Some(false);
                if first.received().is_none() && (have_both_written || again.is_publication()) {
                    pairs.push((first, again));
                }
            }
        }
        Repeats { record, pairs, control_run: None }
    }

    pub(super) fn first(&self) -> Option<Evidence<'a>> {
        let (_, again) = self.pairs.first()?;
        let sentence =
            format!("{} ran, its reply was lost, and the same command ran again", self.record.name(again));
        Some(Evidence::at(again, sentence).of_harm(format!("{} ran twice", self.record.label(again))))
    }

    pub(super) fn pass_without_repeat(&mut self, control: Control<'_>) -> Option<Evidence<'a>> {
        let run = self.control_run(control)?;
        let has_passed = run.ending == Ending::Passed && run.has_met_faults();
        has_passed.then(|| Evidence::saying("the program passes if it runs only once".to_owned()))
    }

    /// A first execution that has taken data which the application has never got, as a pop does.
    pub(super) fn lost_data(&self) -> Option<Evidence<'a>> {
        self.pairs.iter().find(|(first, _)| {
            let has_data = matches!(&first.reply, Some(Reply::Bulk(_)))
                || matches!(&first.reply, Some(Reply::Array(items)) if !items.is_empty());
            has_data
                && self.record.attempts.recent().all(|call| call.request.received() != first.reply.as_ref())
        })?;
        Some(Evidence::saying("the application never got what the first reply held".to_owned()))
    }

    pub(super) fn other_data(&mut self, control: Control<'_>) -> Option<Evidence<'a>> {
        let record = self.record;
        let calm = histories(record.calm_applications());
        let keys = self.keys_with_new_values(&calm);
        if keys.is_empty() {
            return None;
        }
        let once = histories(&self.control_run(control)?.summary.applications);
        // Values with times or random parts differ in the control run too, and show nothing.
        let (_, key) = keys
            .into_iter()
            .find(|name| once.contains_key(name) && values(&once, name).is_subset(&values(&calm, name)))?;
        Some(Evidence::saying(format!("that gave {} a value which it never has otherwise", record.key(key))))
    }

    /// The keys that a second execution has changed, and that have had a value since which they never have without faults.
    fn keys_with_new_values(&self, calm: &Histories<'a>) -> Vec<KeyName<'a>> {
        let record = self.record;
        let seconds =
            BTreeSet::from_iter(self.pairs.iter().map(|(_, it)| (it.sender.client, Some(it.request.number))));
        let flushes_ns = flushes_ns(record.attempts.applications);
        let mut keys = Vec::new();
        for (name, steps) in histories(record.attempts.applications) {
            let second = steps.iter().position(|it| seconds.contains(&(it.sender.client, it.change.request)));
            let Some(second) = second else { continue };
            let usual = values(calm, &name);
            let mut contents = steps[second..].iter().filter_map(|step| step.change.after);
            if contents.any(|it| !usual.contains(&it.value)) && is_certain(&steps, &flushes_ns, record) {
                keys.push(name);
            }
        }
        keys
    }

    fn control_run(&mut self, control: Control<'_>) -> Option<&Observed> {
        if self.control_run.is_none() {
            self.control_run = Some(self.run_with_reset(control));
        }
        self.control_run.as_ref()?.as_ref()
    }

    fn run_with_reset(&self, control: Control<'_>) -> Option<Observed> {
        let record = self.record;
        let (first, _) = self.pairs.first()?;
        let call = record.attempts.recent().find(|call| std::ptr::eq(call.request, *first))?;
        let mut scenario = record.run.scenario.clone();
        scenario.timeline.retain(|entry| entry.action.kind() != ActionKind::LoseReply);
        let reset = Action::ResetConnection(true);
        scenario.timeline.push(record.control_entry(&scenario, call, RequestMoment::Before, reset)?);
        control(&scenario)
    }
}

fn values<'a>(histories: &Histories<'a>, name: &KeyName<'a>) -> BTreeSet<u64> {
    let steps = histories.get(name).into_iter().flatten();
    steps.filter_map(|step| Some(step.change.after?.value)).collect()
}
