//! The steps of a counterexample as sentences.

use rcsim_election::{Counterexample, Crash, FAILED_MASTER, Step, StepInput, Timer, node_name};
use rcsim_observe::Event;
use rcsim_observe::reason::VoteDenied;
use rcsim_protocol::bus::MessageKind;

/// One sentence for each step.
pub(super) fn sentences(found: &Counterexample) -> Vec<String> {
    found.steps.iter().map(sentence).collect()
}

fn sentence(step: &Step) -> String {
    let node = node_name(step.node);
    let mut clauses: Vec<String> = step.events.iter().filter_map(decision).collect();
    match step.input {
        Some(StepInput::Expire(timer)) => return expiry(&node, timer),
        Some(StepInput::Cron) if clauses.is_empty() => clauses.push("runs its cron".to_owned()),
        Some(StepInput::Cron) | None => {}
        Some(StepInput::Fail) => clauses.insert(0, format!("flags {} as FAIL", node_name(FAILED_MASTER))),
        Some(StepInput::Heartbeat(to)) => {
            clauses.insert(0, format!("sends a heartbeat to {}", node_name(to)))
        }
        Some(StepInput::Receive { from, kind, sent_in, .. }) => {
            let from = node_name(from);
            let message = message_name(kind);
            clauses.insert(0, format!("receives {from}'s {message} from step {}", sent_in + 1));
        }
    }
    let mut sentences = Vec::new();
    if let Some((last, others)) = clauses.split_last() {
        let others = others.iter().map(|clause| format!("{clause}, ")).collect::<String>();
        sentences.push(format!("{node} {others}{}{last}.", if others.is_empty() { "" } else { "and " }));
    }
    if matches!(step.input, Some(StepInput::Receive { has_queued_output: true, .. })) {
        sentences.push(
            "The bus link already has output queued, so the reply is sent before nodes.conf is saved."
                .to_owned(),
        );
    }
    if let Some(crash) = step.crash {
        let how = if crash == Crash::Kill { "is killed" } else { "loses power" };
        let when = if step.input.is_some() { " before it writes nodes.conf," } else { "" };
        sentences.push(format!("{node} {how}{when} and restarts."));
    }
    sentences.join(" ")
}

fn expiry(node: &str, timer: Timer) -> String {
    match timer {
        Timer::ElectionDelay => format!("{node}'s election delay ends."),
        Timer::ElectionTimeout => format!("{node}'s election times out."),
        Timer::ElectionRetry => format!("{node} has waited long enough to retry its election."),
        Timer::VotePause(_) => format!("{node} has waited long enough to vote again for the same shard."),
        Timer::BootDelay => format!("The startup delay of {node} ends."),
        Timer::RejoinDelay => format!("{node} has waited long enough after leaving a minority."),
    }
}

fn message_name(kind: MessageKind) -> String {
    match kind {
        MessageKind::AuthRequest => "vote request".to_owned(),
        MessageKind::AuthAck => "vote".to_owned(),
        MessageKind::AuthNack => "refusal".to_owned(),
        other => other.name().to_uppercase(),
    }
}

/// The predicate for an event that matters to the reader.
fn decision(event: &Event) -> Option<String> {
    Some(match event {
        Event::ElectionScheduled { .. } => "schedules an election".to_owned(),
        Event::ElectionStarted { epoch, .. } => format!("asks for votes in epoch {epoch}"),
        Event::VoteGranted { epoch, .. } => format!("grants its vote in epoch {epoch}"),
        Event::VoteDenied { why: VoteDenied::MasterUp, .. } => {
            "refuses because it has not flagged the master".to_owned()
        }
        Event::VoteDenied { .. } => "refuses".to_owned(),
        Event::VoteReceived { votes, .. } => format!("counts it as vote {votes}"),
        Event::ElectionWon { epoch, .. } => format!("wins epoch {epoch}"),
        Event::Reconfigured { master, .. } => format!("becomes a replica of {}", node_name(*master)),
        Event::EpochCollision { other, .. } => {
            format!("resolves an epoch collision with {}", node_name(*other))
        }
        _ => return None,
    })
}
