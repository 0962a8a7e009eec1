//! What is written when the run is over: faults, programs, findings, failures of clients, and the ends of all states.

use std::collections::BTreeMap;
use std::io::Write;

use rcsim_observe::{ClientFailure, ClientFailureKind, FaultExecution, FaultLedger, Summary};
use rcsim_protocol::passwords::without_passwords;
use rcsim_report::requests::RunRequests;

use super::tracks::{Annotations, Lanes, number, text};
use super::{PerfettoTrace, rank};
use crate::Secrets;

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
        let healed_ns = std::mem::take(&mut self.healed_ns);
        let mut begun =
            summary.faults.iter().enumerate().filter(|(_, ledger)| !ledger.executions.is_empty()).peekable();
        if begun.peek().is_none() && healed_ns.is_empty() {
            return;
        }
        let group = self.writer.track(Some(self.run), rank::FAULTS, "faults");
        for (number, ledger) in begun {
            let track = self.writer.track(Some(group), number, &ledger.id);
            for execution in &ledger.executions {
                let name = fault_name(ledger, execution);
                let about = about_fault(ledger);
                let from_ns = execution.start_ns;
                match execution.end_ns.filter(|to_ns| *to_ns > from_ns) {
                    Some(to_ns) => self.writer.slice(track, from_ns, to_ns, &name, about),
                    None => self.writer.instant(track, from_ns, &name, about),
                }
            }
        }
        for at_ns in healed_ns {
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

fn fault_name(ledger: &FaultLedger, execution: &FaultExecution) -> String {
    let says = without_passwords(ledger.says.as_deref().unwrap_or_default());
    let obstacle = execution.obstacle.as_ref().map(|it| format!("(given up: {it})")).unwrap_or_default();
    let words = [ledger.word(), &says, &obstacle, &execution.labels().join(" ")];
    words.into_iter().filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

fn about_fault(ledger: &FaultLedger) -> Annotations {
    ledger.effect.iter().map(|(name, count)| number(name, *count)).collect()
}
