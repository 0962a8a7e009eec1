//! Sentences for failure detection and the cluster state.

use rcsim_observe::{Event, Names};
use rcsim_protocol::NodeIx;
use rcsim_protocol::phrases::counted_with_commas;

use super::{Interest, Sentence, Symbol, say};
use crate::reason_text;

pub(super) fn failure(event: &Event, names: &Names) -> Sentence {
    use Interest::{Detail, Story};
    use Symbol::{Down, Rest, Up};
    let n = |node: &NodeIx| names.node(*node);
    match event {
        Event::Pfail { subject } => {
            let why = "no reply within the node timeout";
            say(Down, Story, "suspects", format!("that {} is down (PFAIL)", n(subject)), why)
        }
        Event::PfailCleared { subject } => say(
            Up,
            Story,
            "stops",
            format!("suspecting {}", n(subject)),
            format!("{} responds again", n(subject)),
        ),
        Event::FailureReport { subject, reporter } => say(
            Rest,
            Detail,
            "hears",
            format!("from {} that {} is not responding", n(reporter), n(subject)),
            "",
        ),
        Event::FailureReportWithdrawn { subject, reporter } => {
            say(Rest, Detail, "hears", format!("from {} that {} responds again", n(reporter), n(subject)), "")
        }
        Event::FailQuorumMissing { subject, have, needed } => {
            let why = format!("{needed} masters must report it down, and only {have} did");
            say(Rest, Detail, "cannot", format!("mark {} as failed yet", n(subject)), why)
        }
        Event::Fail { subject, reports, own_vote, needed } => {
            let why = format!(
                "{} reported it down ({needed} needed)",
                counted_with_commas(u64::from(*reports) + u64::from(*own_vote), "master")
            );
            say(Down, Story, "marks", format!("{} as failed (FAIL)", n(subject)), why)
        }
        Event::FailReceived { subject, from } => {
            let why = format!("announced by {}", n(from));
            say(Down, Story, "learns", format!("that {} has failed (FAIL)", n(subject)), why)
        }
        Event::FailCleared { subject, why } => say(
            Up,
            Story,
            "clears",
            format!("the FAIL flag of {}", n(subject)),
            format!("{} {}", n(subject), reason_text::fail_cleared(*why)),
        ),
        Event::StateOk => say(Up, Story, "reports", "the cluster as up", ""),
        Event::StateFail { cause } => {
            say(Down, Story, "reports", "the cluster as down", reason_text::state_cause(*cause))
        }
        Event::StateHeld { why } => {
            say(Rest, Detail, "keeps", "reporting the cluster as down", reason_text::state_hold(*why))
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}
