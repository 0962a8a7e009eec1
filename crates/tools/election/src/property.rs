//! The safety properties of an election, and their checks.
//!
//! The checks read the messages, events and epochs of one node, and its [`History`]. They repeat invariants of
//! `rcsim-check`, whose checkers keep times and so cannot be part of a state; a replay is judged by those checkers.

use rcsim_observe::Event;
use rcsim_observe::reason::ExitCause;
use rcsim_protocol::bus::{Body, Header, Message};
use rcsim_protocol::{Epoch, NodeFlags, NodeIx};

use crate::protocol::ProtocolState;
use crate::setup::{FAILED_MASTER, Setup, node_name};

/// The weakness by which a vote of an abandoned election counts for the next election (W-X-13).
const LATE_VOTE: &str = "X-13";
/// The weakness by which a vote leaves with queued output, before it is saved (W-X-20).
const UNSAVED_VOTE: &str = "X-20";

/// A safety property that the search checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Property {
    /// S1.
    OneVote,
    /// S2.
    DurableVote,
    /// S3.
    OneWinner,
    /// S4.
    Majority,
    /// S5.
    RisingEpochs,
    /// S6.
    LegalVote,
    /// S21.
    NoExit,
    /// EL-18. Without it the other nodes may not accept the winner.
    NewEpoch,
    /// EL-18.5. Without it the other nodes may follow a node that has forgotten its promotion.
    DurablePromotion,
}

impl Property {
    /// All properties, each with the ID of its invariant or rule, and its meaning.
    pub const ALL: [(Property, &str, &str); 9] = [
        (Property::OneVote, "S1", "A voter votes at most once in an epoch"),
        (Property::DurableVote, "S2", "A vote is on disk before it is sent"),
        (Property::OneWinner, "S3", "An epoch has at most one winner"),
        (Property::Majority, "S4", "A winner has votes from a majority in its epoch"),
        (Property::RisingEpochs, "S5", "Epochs never decrease, and a restart keeps the last vote"),
        (Property::LegalVote, "S6", "A voter grants only requests that it may grant"),
        (Property::NoExit, "S21", "No server fails an assertion"),
        (Property::NewEpoch, "EL-18", "A winner takes a new config epoch"),
        (Property::DurablePromotion, "EL-18.5", "A restart keeps a promotion that a PONG has announced"),
    ];

    /// Whether ordinary runs check it too. The other properties are rules of the rule book.
    pub const fn is_invariant(self) -> bool {
        !matches!(self, Property::NewEpoch | Property::DurablePromotion)
    }

    /// The ID of the invariant or rule.
    pub const fn id(self) -> &'static str {
        Property::ALL[self as usize].1
    }

    /// The property as a sentence without a full stop.
    pub const fn meaning(self) -> &'static str {
        Property::ALL[self as usize].2
    }
}

/// A step that breaks a property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The broken property.
    pub property: Property,
    /// The known weakness that explains it. This only labels the violation; it does not steer the search.
    pub weakness: Option<&'static str>,
    /// A sentence that says what happened.
    pub text: String,
}

impl Violation {
    /// Violations of the same kind are reported once.
    pub(crate) fn kind(&self) -> (Property, Option<&'static str>) {
        (self.property, self.weakness)
    }
}

/// The part of a node's past that the checks need. The node itself never reads it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct History {
    /// One bit for each epoch in which the node has sent a vote.
    voted: u64,
    /// One bit for each epoch that the node has won.
    won: u64,
    /// `lastVoteEpoch` in the synced nodes.conf.
    durable_vote: Epoch,
    /// Whether a vote has left with queued output, and is not synced yet.
    has_unsaved_vote: bool,
    /// Whether the node has crashed with such a vote.
    has_lost_vote: bool,
    /// Whether the node has sent a PONG as the winner, and has not become a replica since.
    has_announced_win: bool,
    /// Whether an election is scheduled, and the node has not asked for votes yet.
    is_waiting: bool,
    /// The number of votes that the node has counted while it was waiting.
    late_votes: u8,
    /// One bit for each voter whose vote in the epoch of the current election has arrived.
    supporters: u8,
}

impl History {
    /// The history as numbers, with the voters renamed.
    pub(crate) fn key(&self, rename: impl Fn(NodeIx) -> NodeIx) -> [u128; 9] {
        let History {
            voted,
            won,
            durable_vote,
            has_unsaved_vote,
            has_lost_vote,
            has_announced_win,
            is_waiting,
            late_votes,
            supporters,
        } = *self;
        let supporters = (0..u8::BITS).filter(|index| supporters >> index & 1 == 1);
        [
            voted.into(),
            won.into(),
            durable_vote.0.into(),
            has_unsaved_vote.into(),
            has_lost_vote.into(),
            has_announced_win.into(),
            is_waiting.into(),
            late_votes.into(),
            supporters.map(|index| 1 << rename(NodeIx(index)).0).sum(),
        ]
    }
}

/// Checks that two candidates have not won the same epoch (S3). `all` has the histories of all nodes.
pub(crate) fn check_winners(
    setup: &Setup,
    candidates: [&History; 2],
    mut all: impl Iterator<Item = History>,
) -> Option<Violation> {
    let both = candidates[0].won & candidates[1].won;
    (both != 0).then(|| {
        let [one, other] = setup.candidates().map(node_name);
        Violation {
            property: Property::OneWinner,
            weakness: all.any(|history| history.has_lost_vote).then_some(UNSAVED_VOTE),
            text: format!("{one} and {other} both won epoch {}.", both.ilog2()),
        }
    })
}

/// The checks of one step of one node, which are given its effects in order.
#[derive(Clone)]
pub(crate) struct StepCheck<'a> {
    setup: &'a Setup,
    me: NodeIx,
    pub(crate) history: History,
    pub(crate) violations: Vec<Violation>,
}

impl<'a> StepCheck<'a> {
    pub(crate) fn new(setup: &'a Setup, me: NodeIx, history: History) -> StepCheck<'a> {
        StepCheck { setup, me, history, violations: Vec::new() }
    }

    /// A message leaves. `is_early` says that it leaves with queued output.
    pub(crate) fn send(&mut self, message: &Message, is_early: bool) {
        let Header { current_epoch: epoch, master, .. } = message.header;
        let is_winner = master.is_none() && self.setup.candidates().contains(&self.me);
        self.history.has_announced_win |= is_winner && matches!(message.body, Body::Pong(_));
        if message.body != Body::AuthAck {
            return;
        }
        let History { voted, durable_vote, has_lost_vote, .. } = self.history;
        if voted & bit(epoch) != 0 {
            let weakness = has_lost_vote.then_some(UNSAVED_VOTE);
            self.report(Property::OneVote, weakness, format!("voted twice in epoch {epoch}"));
        }
        if durable_vote < epoch {
            let text = format!("sent its vote in epoch {epoch} before the vote was on disk");
            self.report(Property::DurableVote, is_early.then_some(UNSAVED_VOTE), text);
            self.history.has_unsaved_vote |= is_early;
        }
        self.history.voted |= bit(epoch);
    }

    /// nodes.conf is synced; a restart from it gives the state `restarted`.
    pub(crate) fn sync(&mut self, restarted: &ProtocolState) {
        self.history.durable_vote = restarted.node.last_vote_epoch();
        self.history.has_unsaved_vote = false;
    }

    /// The node reports a decision. `cause` is the header of the message that it handles, and `after` its next state.
    pub(crate) fn event(&mut self, event: &Event, cause: Option<&Header>, after: &ProtocolState) {
        let history = &mut self.history;
        match (event, cause) {
            (Event::ElectionScheduled { .. }, _) => {
                (history.is_waiting, history.late_votes, history.supporters) = (true, 0, 0);
            }
            (Event::Reconfigured { .. }, _) => history.has_announced_win = false,
            (Event::ElectionStarted { .. }, _) => history.is_waiting = false,
            (Event::VoteReceived { .. }, _) if history.is_waiting => history.late_votes += 1,
            (Event::VoteReceived { from, epoch, .. }, Some(vote)) => {
                let is_valid =
                    vote.current_epoch == *epoch && vote.master.is_none() && !vote.slots.is_empty();
                history.supporters |= u8::from(is_valid) << from.0;
            }
            (Event::ElectionWon { epoch, .. }, _) => self.check_win(*epoch, after),
            (Event::VoteGranted { epoch, .. }, Some(request)) => {
                if let Some(why) = objection_to_vote(request, *epoch, after) {
                    let text = format!("voted for {} although {why}", node_name(request.sender));
                    self.report(Property::LegalVote, None, text);
                }
            }
            _ => {}
        }
    }

    /// The process ends by itself.
    pub(crate) fn exit(&mut self, why: ExitCause) {
        self.report(Property::NoExit, None, format!("ended with a failed assertion ({why:?})"));
    }

    /// The turn has ended.
    pub(crate) fn end_turn(&mut self, before: &ProtocolState, after: &ProtocolState) {
        let epochs = |state: &ProtocolState| {
            [state.node.current_epoch(), state.node.last_vote_epoch(), state.myself().config_epoch]
        };
        let names = ["current epoch", "last vote epoch", "config epoch"];
        for ((name, old), new) in names.into_iter().zip(epochs(before)).zip(epochs(after)) {
            if new < old {
                self.report(Property::RisingEpochs, None, format!("lowered its {name} from {old} to {new}"));
            }
        }
        self.check_current_epoch(after);
    }

    /// The process has crashed, and the next process has the state `restarted`.
    pub(crate) fn restart(&mut self, restarted: &ProtocolState) {
        let history = &mut self.history;
        history.has_lost_vote |= std::mem::take(&mut history.has_unsaved_vote);
        (history.is_waiting, history.late_votes, history.supporters) = (false, 0, 0);
        let History { voted, has_lost_vote, has_announced_win, .. } = *history;
        if let Some(last) =
            voted.checked_ilog2().filter(|last| restarted.node.last_vote_epoch().0 < u64::from(*last))
        {
            let text = format!("restarted without its vote in epoch {last}");
            self.report(Property::RisingEpochs, has_lost_vote.then_some(UNSAVED_VOTE), text);
        }
        if has_announced_win && restarted.myself().master == Some(FAILED_MASTER) {
            let text = "announced its promotion, and restarted as a replica of the failed master".to_owned();
            self.report(Property::DurablePromotion, None, text);
        }
        self.check_current_epoch(restarted);
    }

    fn check_current_epoch(&mut self, state: &ProtocolState) {
        let current = state.node.current_epoch();
        let own = state.myself().config_epoch;
        if current < own {
            let text = format!("has the current epoch {current}, below its config epoch {own}");
            self.report(Property::RisingEpochs, None, text);
        }
    }

    fn check_win(&mut self, epoch: Epoch, after: &ProtocolState) {
        self.history.won |= bit(epoch);
        // A win uses up its votes (EL-21).
        let votes = std::mem::take(&mut self.history.supporters).count_ones();
        let late = u32::from(std::mem::take(&mut self.history.late_votes));
        let needed = self.setup.majority();
        if votes < needed {
            let text =
                format!("won epoch {epoch} with {votes} of the {needed} votes that it needs in that epoch");
            self.report(Property::Majority, (votes + late >= needed).then_some(LATE_VOTE), text);
        }
        let taken = after.myself().config_epoch;
        if taken <= self.setup.first_epoch() {
            let text = format!("became a master with config epoch {taken}, which is not new");
            self.report(Property::NewEpoch, None, text);
        }
    }

    fn report(&mut self, property: Property, weakness: Option<&'static str>, predicate: String) {
        self.violations.push(Violation {
            property,
            weakness,
            text: format!("{} {predicate}.", node_name(self.me)),
        });
    }
}

/// The reason why a vote in `epoch` was not allowed (S6, EL-14).
fn objection_to_vote(request: &Header, epoch: Epoch, voter: &ProtocolState) -> Option<String> {
    let master = voter.table[request.sender.index()].master;
    let newer_owner = voter.table.iter().position(|owner| {
        owner.config_epoch > request.config_epoch && !owner.slots.intersection(&request.slots).is_empty()
    });
    if !voter.myself().flags.any(NodeFlags::MASTER) || voter.myself().slots.is_empty() {
        Some("only masters with slots may vote".to_owned())
    } else if request.current_epoch != epoch {
        Some(format!("the request is for epoch {}, and its current epoch is {epoch}", request.current_epoch))
    } else if master
        .is_none_or(|master| !request.force_ack && !voter.table[master.index()].flags.any(NodeFlags::FAIL))
    {
        Some("it does not know the candidate as the replica of a failed master".to_owned())
    } else {
        newer_owner
            .map(|owner| format!("{} owns the slots with a newer epoch", node_name(NodeIx(owner as u32))))
    }
}

fn bit(epoch: Epoch) -> u64 {
    assert!(epoch.0 < 64, "the bounds keep epochs below 64, and this is {epoch}");
    1 << epoch.0
}
