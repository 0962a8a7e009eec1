//! Sentences for config epochs and slot owners.

use rcsim_observe::reason::{BindCause, EpochCause};
use rcsim_observe::{Event, Names};
use rcsim_protocol::{Epoch, NodeIx};

use super::{Interest, Sentence, Symbol, say};
use crate::reason_text;

pub(super) fn slots(event: &Event, names: &Names) -> Sentence {
    use Interest::{Detail, Story};
    use Symbol::Rest;
    let n = |node: &NodeIx| names.node(*node);
    match event {
        Event::ConfigEpochChanged { epoch, cause } => {
            // The promotion tells the epoch of an election; a new cluster gets its first epochs by a command.
            let interest =
                if matches!(cause, EpochCause::Election | EpochCause::Command) { Detail } else { Story };
            say(Rest, interest, "changes", format!("its config epoch to {epoch}"), reason_text::epoch(*cause))
        }
        Event::EpochCollision { other, epoch } => {
            let why = "the node with the smaller ID takes a new epoch";
            say(Rest, Story, "finds", format!("that {} has the same config epoch, {epoch}", n(other)), why)
        }
        Event::SlotsMoved { .. } => slots_moved(event, names),
        Event::StaleClaim { sender, owner, answered } => {
            let why = if *answered {
                "an UPDATE message is sent to correct the claim"
            } else {
                "no UPDATE message can be sent to correct the claim, because the link is down"
            };
            let rest = format!("{} claim slots that belong to {}", n(sender), n(owner));
            say(Rest, Detail, "sees", rest, why)
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}

/// Slots that get a different owner, or none.
fn slots_moved(event: &Event, names: &Names) -> Sentence {
    let Event::SlotsMoved { from, to, count, first, from_epoch, to_epoch, abandoned, cause, .. } = event
    else {
        unreachable!("only slots-moved is told here, not {}", event.name())
    };
    let slots = if *count == 1 { format!("slot {first}") } else { format!("{count} slots") };
    let former = from.filter(|from| Some(*from) != *to);
    let of = former.map(|from| format!(" of {}", names.node(from))).unwrap_or_default();
    let where_to = match (to, *count) {
        // SETSLOT NODE also goes to the nodes that have heard of the new owner already.
        (Some(to), 1) if *from == Some(*to) => format!("still belongs to {}", names.node(*to)),
        (Some(to), 1) => format!("now belongs to {}", names.node(*to)),
        (Some(to), _) => format!("now belong to {}", names.node(*to)),
        (None, 1) => "has no owner now".to_owned(),
        (None, _) => "have no owner now".to_owned(),
    };
    // The promotion event already covers the winner's own table.
    let interest = if *cause == BindCause::Promotion { Interest::Detail } else { Interest::Story };
    // A command moves a slot whatever the epochs are.
    let is_contested = from.is_some() && *cause != BindCause::Command;
    let why =
        format!("{}{}", reason_text::bind(*cause), epochs(is_contested, *abandoned, *from_epoch, *to_epoch));
    say(Symbol::Rest, interest, "sees", format!("that {slots}{of} {where_to}"), why)
}

/// Why the claim of the new owner wins (SO-2, SO-3).
fn epochs(owned: bool, abandoned: bool, from: Epoch, to: Epoch) -> String {
    match (owned, abandoned) {
        (false, _) => String::new(),
        (true, true) => ", and the previous owner no longer claims ownership".to_owned(),
        (true, false) if to > from => format!(", with a higher config epoch ({to} > {from})"),
        (true, false) => String::new(),
    }
}
