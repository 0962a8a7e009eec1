//! Sentences for processes, their files, and faults.

use rcsim_observe::reason::ExitCause;
use rcsim_observe::summary::Names;
use rcsim_observe::{Event, FaultLedger};

use super::{Interest, Sentence, Symbol, say};
use crate::{fault, reason_text};

pub(super) fn process(event: &Event, names: &Names, faults: &[FaultLedger]) -> Sentence {
    use Interest::{Detail, Story, Trace};
    use Symbol::{Down, Rest, Up};
    match event {
        Event::ConfigSaved { fsync } => {
            say(Rest, Trace, "writes", "nodes.conf", if *fsync { "with fsync" } else { "without fsync" })
        }
        Event::VoteUnsaved { epoch } => say(
            Rest,
            Detail,
            "sends",
            format!("its vote for epoch {epoch} before saving it in nodes.conf"),
            "the socket was already writable",
        ),
        Event::VoteSent { epoch } => say(Rest, Trace, "sends", format!("its vote for epoch {epoch}"), ""),
        Event::Exited { why: why @ (ExitCause::Assertion | ExitCause::Signal | ExitCause::DebugCommand) } => {
            say(Down, Story, "dies", "in a crash", reason_text::exit(*why))
        }
        Event::Exited { why } => say(Down, Story, "exits", "", reason_text::exit(*why)),
        Event::Started { node, .. } if names.is_standalone(*node) => {
            say(Up, Story, "is", "up", "started without cluster mode")
        }
        Event::Started { fresh, .. } => say(
            Up,
            Story,
            "is",
            "up",
            if *fresh { "started with a new node ID" } else { "started from its nodes.conf" },
        ),
        Event::Crashed => say(Down, Story, "dies", "(kill -9)", "its connections are reset"),
        Event::PoweredOff => say(
            Down,
            Story,
            "loses",
            "power",
            "peers get no connection reset, and data without fsync is lost",
        ),
        Event::Paused => say(Down, Story, "freezes", "(SIGSTOP)", "its sockets stay open"),
        Event::Resumed => say(Up, Story, "resumes", "(SIGCONT)", ""),
        Event::ClockJumped { by_ms } => say(Rest, Story, "sees", format!("its clock jump by {by_ms} ms"), ""),
        Event::FaultStarted { fault } => fault::started(faults.get(*fault as usize), *fault, names),
        Event::FaultEnded { fault } => fault::ended(faults.get(*fault as usize), *fault, names),
        Event::ProgramAsked { fault } => fault::asked(faults.get(*fault as usize), *fault, names),
        Event::ProgramEnded { fault, status } => fault::exited(faults.get(*fault as usize), *fault, *status),
        Event::Healed => say(Up, Story, "", "all network faults end", ""),
        Event::InvalidReply { client, excerpt } => {
            let why = format!("the connection is dropped at `{excerpt}`");
            say(Down, Story, "sends", format!("invalid RESP to {client}"), why)
        }
        Event::ProbeRejected { reply } => {
            say(Down, Story, "gives", "its liveness probe a failing reply", format!("`{reply}`"))
        }
        Event::ReplicationError { command, error, .. } => {
            let what = if command.is_empty() { "stream".to_owned() } else { command.to_uppercase() };
            say(Down, Story, "rejects", format!("its master's {what}"), format!("`{error}`"))
        }
        Event::Judged { .. } => say(Up, Trace, "", "the run ends", ""),
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}
