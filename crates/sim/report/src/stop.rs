//! Shows what happened between two stops of a lesson: events, and the output of programs.

use std::ops::RangeInclusive;

use rcsim_observe::reason::Arrival;
use rcsim_observe::summary::ProgramRun;
use rcsim_observe::{ActionKind, Event, EventKind, Finding, Record, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::passwords::without_passwords;

use crate::fitted::{fitted, wrap};
use crate::narration::{StoryLine, finding_line, narrate};
use crate::paint::{Paint, Style};
use crate::programs::{LINES_AT_EACH_END, shortened};
use crate::sentence::{Interest, Symbol, WhyKind};
use crate::tellers::Tellers;
use crate::time::{second_digits, stamp};

/// Number of lines that are shown, from the end.
const LINES_SHOWN: usize = 24;

/// The part of a run between two stops. The run must have kept all its records.
#[derive(Clone, Copy, Debug)]
pub struct LessonSection<'a> {
    /// The run.
    pub run: &'a Summary,
    /// Who told whom in it.
    pub tellers: &'a Tellers,
    /// The records between the stops.
    pub records: &'a [Record],
    /// The time of the second stop, in virtual ns.
    pub until_ns: u64,
    /// The width of the terminal in characters; `usize::MAX` if lines may have any length.
    pub width: usize,
}

impl LessonSection<'_> {
    /// The time of the second stop, such as `T+25.102s`.
    pub fn time(&self) -> String {
        stamp(self.until_ns, second_digits(self.run)).trim().to_owned()
    }

    /// The events, as lines without line feed.
    pub fn events(&self, paint: &dyn Paint) -> Vec<String> {
        self.chosen_events(paint, &|_| true)
    }

    /// Like [`Self::events`], but only for the chosen records. Findings and news of a newcomer are always shown.
    pub fn chosen_events(&self, paint: &dyn Paint, is_chosen: &dyn Fn(&Record) -> bool) -> Vec<String> {
        let is_shown = |record: &&Record| is_chosen(record) && !self.is_told_otherwise(record);
        let records: Vec<Record> = self.records.iter().filter(is_shown).cloned().collect();
        let mut told = narrate(&records, &self.run.names, &self.run.faults, Interest::Story);
        told.extend(self.findings().map(|finding| finding_line(self.run, finding)));
        told.shared_sort_by_key(|line| line.at_ns);
        told.iter_mut().for_each(without_fault_id);
        let hidden = told.len().saturating_sub(LINES_SHOWN);
        let first = (hidden > 0).then(|| format!("  … {hidden} earlier lines"));
        // These are the point of a lesson on gossip, so none is hidden.
        let mut told = told.split_off(hidden);
        told.extend(self.records.iter().filter_map(|record| self.introduction(record)));
        told.shared_sort_by_key(|line| line.at_ns);
        let lines = fitted(&told, second_digits(self.run), paint, self.width).concat();
        first.into_iter().chain(lines.into_iter().map(|line| line.trim_end().to_owned())).collect()
    }

    /// The programs that ended, with their output, as lines without line feed.
    pub fn programs(&self, paint: &dyn Paint) -> Vec<String> {
        let told = |program: &ProgramRun| {
            let time = stamp(program.started_ns, second_digits(self.run));
            let typed = format!(" {time}  {} $ {}", program.terminal, without_passwords(&program.line));
            let mut lines = wrap(&typed, self.width, "      ");
            lines[0] = lines[0].replacen(&time, &paint.paint(Style::Dim, &time), 1);
            let output = shortened(program, false, LINES_AT_EACH_END, "");
            lines.extend(output.iter().flat_map(|line| wrap(line, self.width, "    ")));
            lines.truncate(lines.iter().rposition(|line| !line.is_empty()).map_or(0, |last| last + 1));
            lines
        };
        self.ended().flat_map(told).collect()
    }

    /// The line for a node that hears of a newcomer through gossip. What the newcomer hears of all the others is left out.
    fn introduction(&self, record: &Record) -> Option<StoryLine> {
        let Event::NodeAdded { node, how: Arrival::Gossip } = record.event else { return None };
        let Summary { names, faults, records, .. } = self.run;
        let teller = self.tellers.of(record)?;
        let name = names.node(node);
        let mut starts =
            records.iter().filter(|it| it.event.kind() == EventKind::Started && it.at_ns <= record.at_ns);
        starts.find(|it| it.place.is_some_and(|place| names.place(place) == name))?;
        let mut line = narrate(std::slice::from_ref(record), names, faults, Interest::Trace).pop()?;
        line.sentence.why = format!("{}, told by {}", line.sentence.why, names.node(teller));
        Some(line)
    }

    /// Whether the record tells a reader nothing new: the output of a program stands for its start and end, that a process goes
    /// on for the end of a pause, and what happens in a moment has no end.
    fn is_told_otherwise(&self, record: &Record) -> bool {
        let is_end = matches!(record.event, Event::FaultEnded { .. });
        let (Event::FaultStarted { fault } | Event::FaultEnded { fault } | Event::ProgramEnded { fault, .. }) =
            record.event
        else {
            return false;
        };
        let Some(entry) = self.run.faults.get(fault as usize) else { return false };
        let has_no_end = entry.started_at(record.at_ns)
            || matches!(entry.kind, Some(ActionKind::Pause | ActionKind::Command | ActionKind::Session));
        (is_end && has_no_end) || self.ended().any(|program| program.id == entry.id)
    }

    /// The findings in this part of the run.
    fn findings(&self) -> impl Iterator<Item = &Finding> {
        let span = self.span();
        self.run.findings.iter().filter(move |finding| span.contains(&finding.at_ns))
    }

    fn span(&self) -> RangeInclusive<u64> {
        self.records.first().map_or(self.until_ns, |record| record.at_ns)..=self.until_ns
    }

    /// The programs that ended in this part of the run.
    fn ended(&self) -> impl Iterator<Item = &ProgramRun> {
        let span = self.span();
        let programs = self.run.programs.iter();
        programs.filter(move |program| program.ended.is_some_and(|end| span.contains(&end.at_ns)))
    }
}

/// Leaves out the name of the timeline entry behind a fault: a reader of a lesson does not see the timeline.
fn without_fault_id(line: &mut StoryLine) {
    let names_entry = matches!(line.sentence.why_kind, WhyKind::Fault | WhyKind::Program);
    if line.sentence.symbol == Symbol::Fault && names_entry {
        let rest = line.sentence.why.split_once(", ").map(|(_, rest)| rest.to_owned());
        line.sentence.why = rest.unwrap_or_default();
        line.sentence.why_kind = WhyKind::Circumstance;
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::summary::{ProgramEnd, Said};

    use super::*;
    use crate::example;
    use crate::paint::Plain;

    #[test]
    fn what_a_program_printed_stands_in_for_its_events() {
        let mut run = example::summary();
        let all = run.records.clone();
        let first = all.iter().position(|record| matches!(record.event, Event::FaultStarted { .. }));
        let records = &all[first.expect("the example has a fault")..][..1];
        let at_ns = records[0].at_ns;
        let stretch = LessonSection {
            run: &run.clone(),
            tellers: &Tellers::default(),
            records,
            until_ns: at_ns,
            width: usize::MAX,
        };
        assert_eq!((stretch.events(&Plain).len(), stretch.programs(&Plain).len()), (1, 0));
        run.programs = vec![ProgramRun {
            id: run.faults[0].id.clone(),
            terminal: "shop".to_owned(),
            line: "redis-cli PING".to_owned(),
            started_ns: at_ns,
            ended: Some(ProgramEnd { at_ns, status: 0 }),
            output: vec![Said { at_ns, is_error: false, text: "PONG\n\n".to_owned() }],
        }];
        let stretch = LessonSection { run: &run, ..stretch };
        assert!(stretch.events(&Plain).is_empty());
        let printed = stretch.programs(&Plain);
        assert!(printed[0].ends_with("  shop $ redis-cli PING"), "{printed:?}");
        assert_eq!(printed[1..], ["  PONG"]);
    }
}
