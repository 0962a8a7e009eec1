//! What is written when the run is over: faults, programs, findings, failures of clients, and the ends of all states.

use std::collections::BTreeMap;
use std::io::Write;

use rcsim_observe::summary::FaultLedger;
use rcsim_observe::{ClientFailure, ClientFailureKind, Event, Record, Summary};
use rcsim_report::passwords::without_passwords;
use rcsim_report::requests::RunRequests;

use super::tracks::{Annotations, Lanes, number, text};
use super::{PerfettoTrace, rank};
use crate::Secrets;

/// When each entry of the timeline acted.
#[derive(Clone, Debug, Default)]
pub(super) struct FaultTimes {
    /// By number in the ledger: the beginnings, each with its end.
    times: BTreeMap<u32, Vec<(u64, Option<u64>)>>,
    pub(super) healed_ns: Vec<u64>,
}

impl FaultTimes {
    /// Takes the record if it is about the timeline.
    pub(super) fn take(&mut self, record: &Record) -> bool {
        match record.event {
            Event::FaultStarted { fault } => {
                self.times.entry(fault).or_default().push((record.at_ns, None));
            }
            Event::FaultEnded { fault } => {
                let times = self.times.get_mut(&fault).into_iter().flatten();
                if let Some((_, end)) = times.rev().find(|(_, end)| end.is_none()) {
                    *end = Some(record.at_ns);
                }
            }
            Event::ProgramAsked { .. } | Event::ProgramEnded { .. } => {}
            _ => return false,
        }
        true
    }
}

impl<W: Write> PerfettoTrace<W> {
    /// Writes everything that is known only at the end.
    pub(super) fn end(&mut self, summary: &Summary) {
        self.write_faults(summary);
        self.write_programs(summary);
        self.write_client_failures(summary);
        self.write_requests(summary);
        if !summary.findings.is_empty() {
            let track = self.writer.track(Some(self.run), rank::FINDINGS, "findings");
            for finding in &summary.findings {
                let annotations = vec![
                    text("text", Secrets::of(summary).masked(&finding.text)),
                    text("kind", finding.kind.name()),
                ];
                self.writer.instant(track, finding.at_ns, &finding.id, annotations);
            }
        }
        for node in &mut self.nodes {
            node.end(&mut self.writer, summary.sim_ns);
        }
    }

    fn write_faults(&mut self, summary: &Summary) {
        let times = std::mem::take(&mut self.faults);
        if times.times.is_empty() && times.healed_ns.is_empty() {
            return;
        }
        let group = self.writer.track(Some(self.run), rank::FAULTS, "faults");
        for (number, times) in times.times {
            let Some(ledger) = summary.faults.get(number as usize) else { continue };
            let track = self.writer.track(Some(group), number as usize, &ledger.id);
            for (from_ns, to_ns) in times {
                let targets = summary.names.targets.at(number, ledger, from_ns);
                let name = fault_name(ledger, targets);
                let about = about_fault(ledger);
                match to_ns.filter(|to_ns| *to_ns > from_ns) {
                    Some(to_ns) => self.writer.slice(track, from_ns, to_ns, &name, about),
                    None => self.writer.instant(track, from_ns, &name, about),
                }
            }
        }
        for at_ns in times.healed_ns {
            self.writer.instant(group, at_ns, "all network faults end", Vec::new());
        }
    }

    fn write_programs(&mut self, summary: &Summary) {
        if summary.programs.is_empty() {
            return;
        }
        let group = self.writer.track(Some(self.run), rank::PROGRAMS, "programs");
        for program in &summary.programs {
            let mut annotations = vec![text("output", program.shown())];
            annotations
                .extend(program.ended.map(|end| number("status", u64::from(end.status.unsigned_abs()))));
            let end_ns = program.ended.map_or(summary.sim_ns, |end| end.at_ns);
            let mut lanes = Lanes::new(group, 0, &program.terminal);
            lanes.slice(
                &mut self.writer,
                program.started_ns,
                end_ns,
                &without_passwords(&program.line),
                annotations,
            );
        }
    }

    /// In a pipeline, a slice begins where the previous one ends; each would need its own track otherwise.
    fn write_requests(&mut self, summary: &Summary) {
        let requests = RunRequests::of(summary);
        let mut lanes = BTreeMap::new();
        let mut busy_ns = BTreeMap::new();
        for request in requests.all() {
            let client = request.application.client;
            let logged = request.logged;
            let end_ns = request.end_ns();
            let own = self.client(client).own;
            let lanes = lanes.entry(client).or_insert_with(|| Lanes::new(own, 0, "requests"));
            let free_ns = busy_ns.insert((client, logged.connection), end_ns).unwrap_or(0);
            let notes = request.notes().join("; ");
            let mut about = vec![
                text("node", request.node()),
                text("outcome", request.outcome()),
                number("connection", request.connection()),
                number("sent_ns", logged.sent_ns),
            ];
            about.extend((!notes.is_empty()).then(|| text("note", notes)));
            lanes.slice(
                &mut self.writer,
                logged.sent_ns.max(free_ns).min(end_ns),
                end_ns,
                &request.asked(),
                about,
            );
        }
    }

    /// Failures with the same reason are one slice.
    fn write_client_failures(&mut self, summary: &Summary) {
        let mut lanes = BTreeMap::new();
        for failure in &summary.client_failures {
            let own = self.client(failure.client).own;
            let lanes = lanes.entry(failure.client).or_insert_with(|| Lanes::new(own, 0, "failures"));
            let ClientFailure { node, why, count, first_ns, last_ns, kind, .. } = failure;
            let outcome = match kind {
                ClientFailureKind::Failed => "without effect",
                ClientFailureKind::Unknown => "effect unknown",
                ClientFailureKind::Hanging => "no answer until the end",
                ClientFailureKind::NotSent => "never sent",
            };
            let mut annotations = vec![number("operations", *count), text("outcome", outcome)];
            annotations.extend(node.map(|place| text("node", summary.names.place(place))));
            lanes.slice(&mut self.writer, *first_ns, *last_ns, why, annotations);
        }
    }
}

fn fault_name(ledger: &FaultLedger, targets: &[String]) -> String {
    let says = without_passwords(ledger.says.as_deref().unwrap_or_default());
    let words = [ledger.kind.as_str(), &says, &targets.join(" ")];
    words.into_iter().filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

fn about_fault(ledger: &FaultLedger) -> Annotations {
    ledger.effect.iter().map(|(name, count)| number(name, *count)).collect()
}
