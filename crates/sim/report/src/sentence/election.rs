//! Sentences for elections, votes, role changes, manual failovers and replica migrations.

use rcsim_observe::reason::{CannotFailover, ManualFailoverKind, VoteDenied};
use rcsim_observe::{Event, Names};
use rcsim_protocol::NodeIx;
use rcsim_protocol::phrases::{counted, counted_with_commas};

use super::{Interest, Sentence, Symbol, WhyKind, say};
use crate::reason_text;

pub(super) fn election(event: &Event, names: &Names) -> Sentence {
    use Interest::{Detail, Story, Trace};
    use Symbol::{Down, Rest, Up};
    let n = |node: &NodeIx| names.node(*node);
    match event {
        Event::CannotFailover { why } => cannot_failover(*why),
        Event::ElectionScheduled { delay_ms, rank, offset } => {
            let rest = format!("its election to start in {delay_ms} ms (rank {rank})");
            say(Rest, Story, "schedules", rest, format!("its replication offset is {offset}"))
        }
        Event::RankWorsened { rank, added_ms } => {
            let why = format!("it dropped to rank {rank}, so another replica goes first");
            say(Rest, Story, "postpones", format!("its election by {added_ms} ms"), why)
        }
        Event::ElectionStarted { epoch, manual } => {
            let (why, kind) = match manual {
                true => ("for a manual failover", WhyKind::Circumstance),
                false => ("its master has failed", WhyKind::Reason),
            };
            say(Rest, Story, "asks", format!("for votes in epoch {epoch}"), why).giving(kind)
        }
        Event::VoteGranted { candidate, master, epoch, forced, master_failed, answered } => {
            let why = match (master_failed, forced) {
                (true, _) => format!("the candidate's master {} has failed", n(master)),
                // Valkey's best replica sets FORCEACK in an automatic failover too.
                (false, true) => {
                    format!("the request is forced, so the master {} need not be down", n(master))
                }
                (false, false) => format!("although the candidate's master {} is up", n(master)),
            };
            let why = if *answered {
                why
            } else {
                format!("{why}; the vote is not sent, because the link is down")
            };
            say(Up, Story, "votes", format!("for {} in epoch {epoch}", n(candidate)), why)
        }
        Event::VoteDenied { candidate, why } => {
            let interest = if *why == VoteDenied::NoVoter { Trace } else { Story };
            say(
                Down,
                interest,
                "refuses",
                format!("to vote for {}", n(candidate)),
                reason_text::vote_denied(*why),
            )
        }
        Event::VoteReceived { from, votes, epoch } => say(
            Rest,
            Detail,
            "gets",
            format!("a vote from {} in epoch {epoch}", n(from)),
            format!("votes so far: {votes}"),
        ),
        Event::ElectionWon { epoch, votes, needed } => {
            let why = format!("it got {} ({needed} needed)", counted_with_commas((*votes).into(), "vote"));
            say(Up, Story, "wins", format!("the election in epoch {epoch}"), why)
        }
        Event::Promoted { .. }
        | Event::Reconfigured { .. }
        | Event::RoleSeen { .. }
        | Event::MigrationDeclined { .. } => role_change(event, names),
        _ => manual_failover(event, names),
    }
}

/// A node takes another role or master, sees that of another node, or keeps its master.
fn role_change(event: &Event, names: &Names) -> Sentence {
    use Interest::{Detail, Story};
    use Symbol::{Down, Rest, Up};
    let n = |node: &NodeIx| names.node(*node);
    match event {
        Event::Promoted { cause, old_master, epoch, slots } => {
            let from = old_master.as_ref().map(|master| format!(" from {}", n(master))).unwrap_or_default();
            let taken = if *slots == 0 {
                String::new()
            } else {
                format!("; it takes over {}{from}", counted(*slots as usize, "slot"))
            };
            let why = format!("{}{taken}", reason_text::promotion(*cause));
            say(Up, Story, "becomes", format!("master with config epoch {epoch}"), why)
        }
        Event::Reconfigured { master, was_master, cause } => {
            let before = if *was_master { "it was a master" } else { "it had another master" };
            let why = format!("{before}; {}", reason_text::reconfigured(*cause));
            say(Down, Story, "becomes", format!("a replica of {}", n(master)), why)
        }
        Event::RoleSeen { node, master, is_master, .. } => {
            let role = match master {
                _ if *is_master => "a master".to_owned(),
                Some(master) => format!("a replica of {}", n(master)),
                None => "a replica of an unknown node".to_owned(),
            };
            say(Rest, Detail, "sees", format!("that {} is now {role}", n(node)), "")
        }
        Event::MigrationDeclined { orphan, why } => {
            let to = orphan.as_ref().map(|orphan| format!(" to {}", n(orphan))).unwrap_or_default();
            say(Rest, Detail, "declines", format!("to migrate{to}"), reason_text::no_migration(*why))
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}

/// A step of CLUSTER FAILOVER.
fn manual_failover(event: &Event, names: &Names) -> Sentence {
    use Interest::{Detail, Story};
    use Symbol::{Down, Rest, Up};
    let n = |node: &NodeIx| names.node(*node);
    match event {
        Event::ManualFailoverRequested { kind } => {
            let by_operator = "an operator asks it to take over";
            let (command, why) = match kind {
                ManualFailoverKind::Default => ("CLUSTER FAILOVER", by_operator),
                ManualFailoverKind::Force => ("CLUSTER FAILOVER FORCE", by_operator),
                ManualFailoverKind::Takeover => ("CLUSTER FAILOVER TAKEOVER", by_operator),
                ManualFailoverKind::HandOver => ("a request to take over", "its master is shutting down"),
            };
            say(Rest, Story, "receives", command, why)
        }
        Event::ManualFailoverPaused { replica } => say(
            Down,
            Story,
            "pauses",
            "its clients",
            format!("writes wait until {} has taken over", n(replica)),
        ),
        Event::ManualFailoverOffset { offset } => say(
            Rest,
            Detail,
            "learns",
            "the final offset of its paused master",
            format!("at replication offset {offset}"),
        )
        .giving(WhyKind::Circumstance),
        Event::ManualFailoverCaughtUp { offset } => {
            let why = format!("at replication offset {offset}");
            say(Up, Story, "has", "caught up with its paused master", why).giving(WhyKind::Circumstance)
        }
        Event::ManualFailoverTimedOut => say(Down, Story, "aborts", "the manual failover", "it timed out"),
        Event::ManualFailoverEnded => {
            say(Rest, Story, "ends", "the manual failover", "paused clients continue")
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}

/// A replica that cannot start an election, waits or gives up.
fn cannot_failover(why: CannotFailover) -> Sentence {
    let (symbol, interest, verb, rest) = match why {
        CannotFailover::DataAge { .. } | CannotFailover::NoFailover | CannotFailover::NoData => {
            (Symbol::Down, Interest::Story, "cannot", "start an election")
        }
        CannotFailover::MasterWithoutSlots => (Symbol::Down, Interest::Detail, "cannot", "start an election"),
        CannotFailover::Expired | CannotFailover::Refused => {
            (Symbol::Down, Interest::Story, "abandons", "its election")
        }
        CannotFailover::WaitingDelay => (Symbol::Rest, Interest::Detail, "waits", "to start its election"),
        CannotFailover::WaitingVotes => (Symbol::Rest, Interest::Detail, "waits", "for votes"),
    };
    say(symbol, interest, verb, rest, reason_text::cannot_failover(why))
}
