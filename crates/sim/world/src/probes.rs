//! The liveness probe: tests each node again and again, and restarts one that keeps failing, as a kubelet does.
//!
//! The probe's command reaches the process directly, so network faults do not affect it.

use std::sync::Arc;

use rcsim_engine::{Nanos, Span};
use rcsim_observe::{Event, Place};
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{LivenessProbe, ProbeCheck};

use crate::event::{ProbeStep, WorldEvent};
use crate::host::login;
use crate::io::Io;
use crate::timeline::ClusterContext;

/// The wait before the second restart in a row. The first has none, and each further one doubles it.
const FIRST_BACK_OFF: Span = Span::from_secs(10);
const LONGEST_BACK_OFF: Span = Span::from_secs(300);
/// After a process has run this long, its restart counts as the first one again.
const BACK_OFF_RESET: Span = Span::from_secs(600);
/// The interval at which a node that is starting, down or shutting down is looked at.
const POLL_INTERVAL: Span = Span::from_millis(100);

/// The state of the probe on each node, indexed by `Place`; empty if the scenario has no probe.
#[derive(Clone, Debug, Default)]
pub(crate) struct Probes {
    nodes: Vec<NodeProbe>,
}

#[derive(Clone, Debug, Default)]
struct NodeProbe {
    /// The process that is probed, and the time at which it was first seen.
    process: Option<(u32, Nanos)>,
    /// The number of attempts so far, on all processes.
    attempts: u32,
    failures_in_a_row: u32,
    /// The last failing reply, until the probe passes.
    rejection: Option<Arc<str>>,
    /// The wait before the next restart.
    back_off: Span,
}

impl Probes {
    /// Schedules the first attempt on each node. The nodes take their turns at random moments of the interval.
    pub(crate) fn start(cx: &mut ClusterContext<'_>) -> Probes {
        let Some(probe) = cx.io.scenario.cluster.liveness_probe else { return Probes::default() };
        let mut stream = cx.io.streams.stream("liveness probe", &[]);
        let start = |place: Place| {
            let machine = cx.hosts[place].machine();
            let process = machine.has_process().then_some((machine.incarnation(), Nanos::ZERO));
            let delay = if process.is_some() { stream.between(0, probe.every.as_nanos()) } else { 0 };
            cx.schedule.after(Span::from_nanos(delay), WorldEvent::Probe { place, step: ProbeStep::Ask });
            NodeProbe { process, ..NodeProbe::default() }
        };
        Probes { nodes: cx.io.directory.places().map(start).collect() }
    }

    /// Takes the step that is due on a node, and schedules its next one.
    pub(crate) fn take_step(&mut self, place: Place, step: ProbeStep, cx: &mut ClusterContext<'_>) {
        let node = &mut self.nodes[place.index()];
        let probe = probe_of(cx.io);
        let (delay, step) = match step {
            ProbeStep::Ask => node.ask(place, &probe, cx),
            ProbeStep::Judge => node.judge_reply(place, &probe, cx),
            ProbeStep::AwaitExit { kill_at } => node.await_exit(place, kill_at, cx),
            ProbeStep::Start { incarnation } => {
                let machine = cx.hosts[place].machine();
                if machine.incarnation() == incarnation && machine.is_down() && machine.has_power() {
                    cx.host(place).start_process();
                }
                (POLL_INTERVAL, ProbeStep::Ask)
            }
        };
        cx.schedule.after(delay, WorldEvent::Probe { place, step });
    }
}

impl NodeProbe {
    fn ask(&mut self, place: Place, probe: &LivenessProbe, cx: &mut ClusterContext<'_>) -> (Span, ProbeStep) {
        let machine = cx.hosts[place].machine();
        if !machine.has_process() {
            return (POLL_INTERVAL, ProbeStep::Ask);
        }
        if !self.is_same_process(place, cx) {
            (self.process, self.failures_in_a_row) = (Some((machine.incarnation(), cx.schedule.now())), 0);
            return (probe.initial_delay, ProbeStep::Ask);
        }
        self.attempts += 1;
        let command = match probe.check {
            ProbeCheck::Ping | ProbeCheck::PingOrLoading => Command::new(["PING"]),
            ProbeCheck::ClusterOk => Command::new(["CLUSTER", "INFO"]),
        };
        let login = login(cx.hosts[place].machine().settings());
        cx.host(place).send_probe(self.attempts, login, command);
        (probe.timeout, ProbeStep::Judge)
    }

    fn judge_reply(
        &mut self,
        place: Place,
        probe: &LivenessProbe,
        cx: &mut ClusterContext<'_>,
    ) -> (Span, ProbeStep) {
        let reply = cx.hosts[place].machine_mut().take_probe_reply(self.attempts);
        let pause = Span::from_nanos(probe.every.as_nanos().saturating_sub(probe.timeout.as_nanos()));
        if !self.is_same_process(place, cx) {
            return (Span::ZERO, ProbeStep::Ask);
        }
        if reply.as_ref().is_some_and(|reply| passes(probe.check, reply)) {
            (self.failures_in_a_row, self.rejection) = (0, None);
            return (pause, ProbeStep::Ask);
        }
        if let Some(reply) = reply.as_ref().map(quotation)
            && self.rejection.replace(Arc::clone(&reply)).as_ref() != Some(&reply)
        {
            cx.record(Some(place), Event::ProbeRejected { reply });
        }
        self.failures_in_a_row += 1;
        let failures = self.failures_in_a_row;
        let restarts = self.failures_in_a_row >= probe.failures;
        cx.record(Some(place), Event::ProbeFailed { failures, answered: reply.is_some(), restarts });
        if !restarts {
            return (pause, ProbeStep::Ask);
        }
        if self.process.is_some_and(|(_, since)| cx.schedule.now() - since >= BACK_OFF_RESET) {
            self.back_off = Span::ZERO;
        }
        cx.host(place).terminate();
        (Span::ZERO, ProbeStep::AwaitExit { kill_at: cx.schedule.now() + probe.grace })
    }

    fn await_exit(&mut self, place: Place, kill_at: Nanos, cx: &mut ClusterContext<'_>) -> (Span, ProbeStep) {
        if self.is_same_process(place, cx) {
            if cx.schedule.now() < kill_at {
                return (POLL_INTERVAL.min(kill_at - cx.schedule.now()), ProbeStep::AwaitExit { kill_at });
            }
            cx.host(place).crash();
        }
        let next = (self.back_off * 2).clamp(FIRST_BACK_OFF, LONGEST_BACK_OFF);
        let incarnation = cx.hosts[place].machine().incarnation();
        (std::mem::replace(&mut self.back_off, next), ProbeStep::Start { incarnation })
    }

    fn is_same_process(&self, place: Place, cx: &ClusterContext<'_>) -> bool {
        self.process.is_some_and(|(incarnation, _)| incarnation == cx.hosts[place].machine().incarnation())
    }
}

fn probe_of(io: &Io) -> LivenessProbe {
    io.scenario.cluster.liveness_probe.expect("only a scenario with a probe has its events")
}

/// The part of a failing reply that tells why. The reply to AUTH never gets here, so it has no password.
fn quotation(reply: &Reply) -> Arc<str> {
    if let Reply::Error(text) = reply {
        return text.trim_end().into();
    }
    let text = reply.to_string();
    let state = text.split_once("cluster_state:").map(|(_, rest)| rest);
    let state: String = state.unwrap_or_default().chars().take_while(char::is_ascii_alphabetic).collect();
    format!("cluster_state:{state}").into()
}

fn passes(check: ProbeCheck, reply: &Reply) -> bool {
    match (check, reply) {
        (ProbeCheck::PingOrLoading, Reply::Error(text)) => {
            text.starts_with("LOADING") || text.starts_with("MASTERDOWN")
        }
        (_, Reply::Error(_)) => false,
        (ProbeCheck::Ping | ProbeCheck::PingOrLoading, _) => true,
        (ProbeCheck::ClusterOk, info) => info.to_string().contains("cluster_state:ok"),
    }
}
