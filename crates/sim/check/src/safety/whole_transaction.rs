//! S30: EXEC runs all commands since MULTI, or none.

use rcsim_observe::binaries::Exchange;
use rcsim_observe::outcome::Subject;
use rcsim_observe::{EventKind, FindingKind};
use rcsim_protocol::Reply;

use crate::invariant::replies::{count_replies, error_code, judge_replies, reply_of};
use crate::invariant::{Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S30",
    name: "whole transaction",
    kind: FindingKind::Safety,
    sentence: "EXEC returns one result for each queued command, and fails if one was refused. This is \
        checked for the commands that the timeline sends to a server binary.",
    rules: &["RD-1", "RD-13"],
    cost: Cost::PerEvent,
    needs: &[],
    events: &[],
    examines: Examines::OwnCount(Subject::Replies),
    scope: Scope::BinaryReplies,
    effect: "EXEC ran other commands than the client sent",
    evidence: Evidence::Last(&[&[EventKind::Promoted, EventKind::Reconfigured, EventKind::SlotsMoved]]),
    section: "Replies",
    manual: MANUAL,
};

const MANUAL: &str = "\
`EXEC` returns one result for each queued command. It does not succeed if one of its commands was refused with a code
other than `ERR`.

This invariant and the next are judged at the end of a run, for the `command` and `session` entries that went to a
[server binary](../reference/binaries/binaries.md). Other runs list no outcome for them.

rcsim follows a connection until its first subscription, `MONITOR`, `CLIENT REPLY` or
replication command. An `UNBLOCKED` error, a push inside an array or `SCRIPT DEBUG` may shift the later replies of its
connection, so a wrong one among them leaves the invariant not judged. A command is known by the name that the client
sends, whatever `rename-command` has put behind it.";

#[derive(Clone, Default)]
pub(crate) struct WholeTransaction {
    replies: u64,
}

impl Invariant for WholeTransaction {
    fn examined(&self) -> u64 {
        self.replies
    }

    fn observe_exchanges(&mut self, exchanges: &[Exchange], scene: Scene<'_>, findings: &mut dyn Findings) {
        self.replies += count_replies(exchanges, "exec");
        judge_replies(&DESCRIPTION, partial_transaction, exchanges, scene, findings);
    }
}

fn partial_transaction(exec: &Exchange, earlier: &[&Exchange]) -> Option<String> {
    let Some(Reply::Array(results)) = reply_of(exec) else {
        return None;
    };
    if !exec.command.is(0, "exec") {
        return None;
    }
    let mut queued = 0;
    let mut refusal = None;
    for exchange in earlier.iter().rev() {
        let reply = reply_of(exchange)?;
        match (reply, error_code(reply)) {
            // WATCH and a nested MULTI fail with this code, and leave the transaction intact.
            (_, Some("ERR")) => {}
            (_, Some(code)) => refusal = Some(code),
            (Reply::Simple(text), _) if *text == "QUEUED" => queued += 1,
            _ if !exchange.command.is(0, "multi") => return None,
            _ => {
                let count = results.len();
                return refusal
                    .map(|code| format!("EXEC ran although one of its commands was refused with {code}"))
                    .or((count != queued).then(|| format!("EXEC ran {count} of {queued} queued commands")));
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::CheckBench;

    #[test]
    fn exec_must_run_all_commands_of_its_connection_or_none() {
        let ran = |count: usize| Reply::Array(vec![Reply::ok(); count]);
        for (connection, error, result, expected) in [
            (
                1,
                "MISCONF disk",
                ran(1),
                Some("EXEC ran although one of its commands was refused with MISCONF"),
            ),
            (1, "MISCONF disk", Reply::error("EXECABORT discarded"), None),
            (2, "MISCONF disk", ran(1), None),
            (1, "ERR WATCH inside MULTI", ran(1), None),
            (2, "MISCONF disk", ran(0), Some("EXEC ran 0 of 1 queued commands")),
        ] {
            let mut bench = CheckBench::new(3, 0);
            bench.replies(vec![
                (1, "SET k 0", Reply::error("OOM before the transaction")),
                (1, "MULTI", Reply::ok()),
                (connection, "SET k 1", Reply::error(error)),
                (1, "PING", Reply::simple("QUEUED")),
                (1, "EXEC", result),
            ]);
            let texts = Vec::from_iter(bench.findings.into_iter().map(|it| it.text));
            assert_eq!(texts, Vec::from_iter(expected.map(|text| format!("On host-0, {text}."))));
        }
    }
}
