//! An explanation as data, for callers that format it themselves.

use rcsim_observe::impact::TestedHarm;
use rcsim_observe::reason::{AddressSource, Arrival};
use rcsim_observe::{Event, Record};
use rcsim_report::narration::{StoryLine, narrate};
use rcsim_report::sentence::Interest;

use super::Explanation;

impl Explanation<'_> {
    /// What is explained, as a sentence without capital and full stop.
    pub fn title(&self) -> &str {
        &self.title
    }

    /// Remarks that stand before the steps.
    pub fn remarks(&self) -> &[String] {
        &self.remarks
    }

    /// The harms whose causes were searched for.
    pub fn harms(&self) -> &[TestedHarm] {
        &self.harms
    }

    /// The records of the steps, in order of time.
    pub(crate) fn step_records(&self) -> Vec<Record> {
        (0..self.causality.len()).map(|step| self.causality.record(self.run, step).clone()).collect()
    }

    /// The steps in order of time, each with the numbers of the steps that caused it, counted from 0.
    pub fn step_lines(&self) -> Vec<(StoryLine, Vec<usize>)> {
        let records = self.step_records();
        let mut lines = narrate(&records, &self.run.names, &self.run.faults, Interest::Trace);
        for (line, record) in lines.iter_mut().zip(&records) {
            let Some(teller) = self.run.states.teller(record) else { continue };
            // The sentences of other news name their teller.
            let is_second_hand = match record.event {
                Event::NodeAdded { how: Arrival::Gossip, .. }
                | Event::AddressChanged { source: AddressSource::Gossip, .. } => true,
                Event::SlotsMoved { to: Some(owner), .. } => owner != teller,
                _ => false,
            };
            if is_second_hand {
                line.sentence.why = format!("{}, told by {}", line.sentence.why, self.run.names.node(teller));
            }
        }
        lines.into_iter().enumerate().map(|(step, line)| (line, self.causality.causes(step))).collect()
    }

    /// What was refused or postponed on the way.
    pub fn refusal_lines(&self) -> Vec<StoryLine> {
        let records: Vec<Record> =
            self.refusals.iter().map(|refusal| self.run.records[*refusal].clone()).collect();
        narrate(&records, &self.run.names, &self.run.faults, Interest::Detail)
    }
}
