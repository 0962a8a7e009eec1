//! S31: a blocking command returns its own type of reply.
//!
//! A server has separate code for the reply to a blocked client, and often one for each way to release it.

use rcsim_observe::binaries::Exchange;
use rcsim_observe::outcome::Subject;
use rcsim_observe::{EventKind, FindingKind};
use rcsim_protocol::Reply;

use crate::invariant::replies::{count_replies, judge_replies, reply_of};
use crate::invariant::{Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S31",
    name: "reply type",
    kind: FindingKind::Safety,
    sentence: "A blocking command returns an error, or its usual type and number of items. This is \
        checked for the commands that the timeline sends to a server binary.",
    rules: &["RP-24", "RD-19", "DV-28"],
    cost: Cost::PerEvent,
    needs: &[],
    events: &[],
    examines: Examines::OwnCount(Subject::Replies),
    scope: Scope::BinaryReplies,
    effect: "a blocking command returned the wrong type",
    evidence: Evidence::Last(&[&[EventKind::Promoted, EventKind::Reconfigured, EventKind::SlotsMoved]]),
    section: "Replies",
    manual: MANUAL,
};

const MANUAL: &str = "\
`WAIT`, `WAITAOF`, `XREAD`, `XREADGROUP` and the blocking pops and moves return an error, or their usual type and number
of items, such as two for `WAITAOF`. `WAIT`, `WAITAOF`, `BLMOVE` and `BRPOPLPUSH` are judged only with their released
number of arguments, so a patch may give them an option that changes the reply.";

const BLOCKING_COMMANDS: &str =
    "wait waitaof blpop brpop blmpop bzmpop bzpopmin bzpopmax blmove brpoplpush xread xreadgroup";

#[derive(Clone, Default)]
pub(crate) struct ReplyType {
    replies: u64,
}

impl Invariant for ReplyType {
    fn examined(&self) -> u64 {
        self.replies
    }

    fn observe_exchanges(&mut self, exchanges: &[Exchange], scene: Scene<'_>, findings: &mut dyn Findings) {
        self.replies += count_replies(exchanges, BLOCKING_COMMANDS);
        judge_replies(&DESCRIPTION, wrong_type, exchanges, scene, findings);
    }
}

fn wrong_type(exchange: &Exchange, _: &[&Exchange]) -> Option<String> {
    let name = exchange.command.name();
    let reply = reply_of(exchange)?;
    let is_among = |names: &str| names.split(' ').any(|it| exchange.command.is(0, it));
    let is_null = matches!(reply, Reply::Null | Reply::NullArray);
    let has_items = |count: usize| matches!(reply, Reply::Array(items) if items.len() == count);
    // A patch may add an option that changes the reply, so a command of fixed arity is judged only with that arity.
    let is_released = |wanted: &str, arity: usize| is_among(wanted) && exchange.command.len() == arity;
    let fits = match reply {
        Reply::Error(_) => true,
        Reply::Simple(text) if *text == "QUEUED" => true,
        _ if is_released("wait", 3) => matches!(reply, Reply::Integer(_)),
        _ if is_released("waitaof", 4) => has_items(2),
        _ if is_among("blpop brpop blmpop bzmpop") => is_null || has_items(2),
        _ if is_among("bzpopmin bzpopmax") => is_null || has_items(3),
        _ if is_released("blmove", 6) || is_released("brpoplpush", 4) => {
            is_null || matches!(reply, Reply::Bulk(_))
        }
        _ if is_among("xread xreadgroup") => is_null || matches!(reply, Reply::Array(_) | Reply::Map(_)),
        _ => true,
    };
    (!fits).then(|| format!("{} returned the wrong type", name.to_ascii_uppercase().escape_ascii()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::CheckBench;

    #[test]
    fn a_blocking_command_must_keep_its_type_unless_the_replies_may_have_shifted() {
        let pair = || Reply::Array(vec![Reply::Integer(1); 2]);
        for (line, reply, is_wrong) in [
            ("WAITAOF 0 1 0", pair(), false),
            ("WAITAOF 0 1 0", Reply::Integer(1), true),
            ("WAITAOF 0 1 0", Reply::simple("QUEUED"), false),
            ("WAIT 1 0", Reply::Null, true),
            ("BLPOP k 1", Reply::NullArray, false),
            ("BZPOPMIN k 1", pair(), true),
            ("BRPOPLPUSH a b 1", pair(), true),
            ("BLMOVE a b LEFT LEFT 1", pair(), true),
            ("BLMOVE a b LEFT LEFT 1 COUNT 2", pair(), false),
            ("WAIT 1 0 VERBOSE", pair(), false),
        ] {
            let shifts = [
                ("SET k 1", Reply::error("UNBLOCKED by a client")),
                ("EXEC", Reply::Array(vec![Reply::Push(Vec::new())])),
                ("SCRIPT DEBUG yes", Reply::Array(vec![Reply::simple("debugger")])),
            ];
            for (connection, (cause, shift)) in shifts.iter().flat_map(|it| [(1, it), (2, it)]) {
                let mut bench = CheckBench::new(3, 0);
                bench.replies(vec![(connection, *cause, shift.clone()), (1, line, reply.clone())]);
                let is_unjudged = bench.checks.not_judged("", &bench.world).iter().any(|it| it.id == "S31");
                assert_eq!(bench.broken("S31"), usize::from(is_wrong && connection == 2), "{line}");
                assert_eq!(is_unjudged, is_wrong && connection == 1, "{line}");
            }
        }
    }
}
