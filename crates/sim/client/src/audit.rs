//! The audit: a program that compares the nodes of a settled cluster, restarts them, and looks for changes.
//!
//! It only sends commands, so it works on binaries too. It reports every difference; the judge decides which count.

mod consistency;
mod durability;
mod node;
mod tables;

use std::future::poll_fn;
use std::task::Poll;

use rcsim_observe::audit::{AuditCheck, AuditReport, Flaw};
use rcsim_protocol::{Reply, Span};

use crate::program::{Program, Shell};
use durability::Snapshot;
pub use node::AuditedNode;
use tables::Tables;

/// The pause between two rounds.
const ROUND_PAUSE: Span = Span::from_secs(2);
/// The time that the timeline gets to start the nodes again.
const RESTART_PAUSE: Span = Span::from_secs(4);

/// What to audit, and how.
#[derive(Clone, Debug)]
pub struct Audit {
    /// All nodes of the cluster.
    pub nodes: Vec<AuditedNode>,
    /// How often the audit looks at the cluster before it reports a flaw.
    pub rounds: u32,
    /// The command that ends each node. Without one, the masters reload their data.
    pub shutdown: Option<&'static str>,
    /// Whether CONFIG REWRITE precedes that command.
    pub rewrites_config: bool,
}

impl Audit {
    /// The program exits with 0 even after a flaw, which may have a known cause.
    pub fn into_program(self) -> Program {
        Program::new(move |shell| {
            let audit = self.clone();
            Box::pin(async move {
                audit.run(&shell).await;
                0
            })
        })
    }

    async fn run(&self, shell: &Shell) {
        // A paused client's write can still be in flight, because TCP repeats it seconds after a partition has ended.
        for node in &self.nodes {
            node.ask(shell, "CLIENT KILL TYPE normal").await;
        }
        let (tables, mut flaws) = self.settle(shell).await;
        let mut before = None;
        let mut rewritten = None;
        if let Some(tables) = tables {
            if self.rewrites_config && self.shutdown.is_some() {
                rewritten = self.rewrite_configs(shell, &mut flaws).await;
            }
            before = Some(Snapshot::take(shell, tables, rewritten).await);
        }
        report(shell, AuditReport { restart_ns: None, flaws });

        let restart_ns = Some(shell.now().await.as_nanos());
        match self.shutdown {
            Some(command) => self.shut_down(shell, command).await,
            None if before.is_some() => self.reload_masters(shell).await,
            None => {}
        }
        self.await_loads(shell).await;
        let (tables, mut flaws) = self.settle(shell).await;
        if let Some((before, tables)) = before.zip(tables) {
            flaws.extend(before.compare(&Snapshot::take(shell, tables, rewritten).await));
        }
        report(shell, AuditReport { restart_ns, flaws });
    }

    /// Waits for a round without a flaw. Returns the last round's flaws, and its tables if the cluster has settled.
    async fn settle(&self, shell: &Shell) -> (Option<Tables<'_>>, Vec<Flaw>) {
        let mut round = 1;
        loop {
            let is_last = round >= self.rounds;
            let (tables, mut flaws) = Tables::read(shell, &self.nodes).await;
            let is_settled = !flaws.iter().any(|flaw| flaw.check.skips_later_stages());
            if flaws.is_empty() || is_settled && is_last {
                flaws.extend(consistency::check(shell, &tables, is_last).await);
            }
            if flaws.is_empty() || is_last {
                return (is_settled.then_some(tables), flaws);
            }
            shell.sleep_for(ROUND_PAUSE).await;
            round += 1;
        }
    }

    /// Returns the first node that has rewritten its file. To save time, only its settings are compared.
    async fn rewrite_configs(&self, shell: &Shell, flaws: &mut Vec<Flaw>) -> Option<&AuditedNode> {
        let mut first = None;
        for node in &self.nodes {
            match node.ask(shell, "CONFIG REWRITE").await {
                // Disk faults do not reach redis.conf. A node without that file returns another error.
                Reply::Error(error) if error.starts_with("ERR Rewriting config file") => {
                    flaws.push(node.flaw(AuditCheck::RewriteFailed, &format!("replies {error}")));
                }
                Reply::Error(_) => {}
                _ => first = first.or(Some(node)),
            }
        }
        first
    }

    /// Ends all nodes at once, so that no replica has time to replace its master.
    async fn shut_down(&self, shell: &Shell, command: &str) {
        let mut pending = Vec::new();
        for node in &self.nodes {
            let shell = shell.beside();
            pending.push(Box::pin(async move { node.ask(&shell, command).await }));
        }
        poll_fn(|context| {
            pending.retain_mut(|reply| reply.as_mut().poll(context).is_pending());
            if pending.is_empty() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
        shell.sleep_for(RESTART_PAUSE).await;
    }

    /// A replica would refuse its master's commands while it reloads.
    async fn reload_masters(&self, shell: &Shell) {
        for node in &self.nodes {
            if node.read_info(shell).await.is_master() {
                node.ask(shell, "DEBUG RELOAD").await;
            }
        }
    }

    /// A long AOF can load for as long as a cluster has to settle.
    async fn await_loads(&self, shell: &Shell) {
        let mut rounds = 0..self.rounds;
        for node in &self.nodes {
            while node.read_info(shell).await.is_loading() && rounds.next().is_some() {
                shell.sleep_for(ROUND_PAUSE).await;
            }
        }
    }
}

fn report(shell: &Shell, report: AuditReport) {
    let half = if report.restart_ns.is_some() { "after" } else { "before" };
    let texts = report.flaws.iter().map(|flaw| flaw.text.as_str());
    for text in texts.chain(report.flaws.is_empty().then_some("nothing found")) {
        shell.print(&format!("{half} the restart: {text}\n"));
    }
    shell.report_audit(report);
}

#[cfg(test)]
mod tests;
