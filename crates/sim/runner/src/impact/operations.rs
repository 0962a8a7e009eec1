//! Collects the operator's commands and programs that failed.

use std::collections::BTreeSet;

use rcsim_observe::impact::{FailedOperation, OperationFailure};
use rcsim_observe::reason::{SlotMark, SlotMigrationFailure};
use rcsim_observe::summary::ProgramRun;
use rcsim_observe::{Event, Place, WorldView};
use rcsim_protocol::{Reply, SharedSort};
use rcsim_scenario::{Action, Argument, Entry, ReplyPattern};
use rcsim_world::CommandResult;

use crate::verdict::ERRORS_OF_FAULTS;

/// The exit status after SIGKILL.
const KILLED: i32 = 137;
/// The second word of these commands is a subcommand, and so no secret.
const CONTAINERS: [&str; 7] = ["ACL", "CLIENT", "CLUSTER", "CONFIG", "DEBUG", "FUNCTION", "SCRIPT"];
/// These commands have no reply if they succeed.
const ENDING_THE_PROCESS: [&str; 7] = [
    "SHUTDOWN",
    "DEBUG ASSERT",
    "DEBUG CRASH-AND-RECOVER",
    "DEBUG OOM",
    "DEBUG PANIC",
    "DEBUG RESTART",
    "DEBUG SEGFAULT",
];

/// The failures so far, without those of programs.
#[derive(Clone, Debug, Default)]
pub(super) struct OperationLog {
    failures: Vec<FailedOperation>,
}

impl OperationLog {
    pub(super) fn note_result(&mut self, result: &CommandResult, timeline: &[Entry]) {
        let entry = &timeline[result.entry as usize];
        let Action::Command { argv, reply: expected, .. } = &entry.action else { return };
        let name = command_name(argv);
        let failure = match (&result.reply, expected) {
            (Some(Reply::Error(text)), Some(ReplyPattern::Error(start) | ReplyPattern::Equals(start)))
                if text.starts_with(start.as_str()) =>
            {
                return;
            }
            (Some(Reply::Error(text)), _) => refusal(text),
            (None, _) if !ENDING_THE_PROCESS.contains(&name.as_str()) => OperationFailure::NoReply,
            _ => return,
        };
        let entry = Some(entry.id.clone());
        let node = Some(result.node.clone());
        self.failures.push(FailedOperation { entry, name, node, at_ns: result.at_ns, failure });
    }

    /// Notes the operations that a node has accepted, and gives up now.
    pub(super) fn note_event(&mut self, place: Place, event: &Event, view: &dyn WorldView) {
        let is_replica = || view.node(place).and_then(|node| node.peer(node.me())?.master).is_some();
        let (name, failure) = match event {
            // The master's side of the failover times out too.
            Event::ManualFailoverTimedOut if is_replica() => ("CLUSTER FAILOVER", OperationFailure::TimedOut),
            Event::SlotMigrationFailed { mark: SlotMark::Migrating, why, .. }
                if *why != SlotMigrationFailure::Cancelled =>
            {
                ("a slot migration", OperationFailure::Aborted)
            }
            _ => return,
        };
        let name = name.to_owned();
        let node = Some(view.place_name(place));
        self.failures.push(FailedOperation { entry: None, name, node, at_ns: view.now_ns(), failure });
    }

    /// All failures up to `end_ns`, in order of time.
    pub(super) fn all(
        &self,
        programs: &[ProgramRun],
        timeline: &[Entry],
        end_ns: u64,
    ) -> Vec<FailedOperation> {
        let mut all = self.failures.clone();
        all.extend(programs.iter().filter_map(|program| failure_of(program, timeline, end_ns)));
        all.shared_sort_by_key(|failure| failure.at_ns);
        all
    }
}

/// Keeps only the first failure of each entry on each node, because an entry that repeats would fill the report.
pub(super) fn without_repetitions(mut failures: Vec<FailedOperation>) -> Vec<FailedOperation> {
    let mut seen = BTreeSet::new();
    failures.retain(|it| it.entry.is_none() || seen.insert((it.entry.clone(), it.node.clone())));
    failures
}

fn failure_of(program: &ProgramRun, timeline: &[Entry], end_ns: u64) -> Option<FailedOperation> {
    let status = program.ended.map(|end| end.status);
    let error = printed_error(program);
    if status == Some(0) && error.is_none() {
        return None;
    }
    let (tool, expected, task) = match &timeline.iter().find(|entry| entry.id == program.id)?.action {
        Action::Cli { prints, .. } | Action::Script { prints, .. }
            if status == Some(0) && !prints.is_empty() =>
        {
            return None;
        }
        Action::Cli { exit, .. } => {
            ("redis-cli", exit, program.line.split(' ').skip_while(|word| *word != "--cluster").nth(1))
        }
        // A script whose last word is a server's error has not done its job, whatever its status says.
        Action::Script { exit, .. } => ("a script", exit, None),
        _ => return None,
    };
    let failure = match status {
        // Other programs may be meant to run for ever.
        None => task.map(|_| OperationFailure::Unfinished)?,
        Some(0) => refusal(error?),
        _ if status == expected.map(i32::from) => return None,
        Some(KILLED) => OperationFailure::Killed,
        Some(status) => OperationFailure::Exited(status),
    };
    Some(FailedOperation {
        entry: Some(program.id.clone()),
        name: task.map_or_else(|| tool.to_owned(), |task| format!("{tool} --cluster {task}")),
        node: None,
        at_ns: program.ended.map_or(end_ns, |end| end.at_ns),
        failure,
    })
}

/// The codes with which a node refuses a wrong command. A script may print other words in capitals.
const ERRORS_OF_COMMANDS: [&str; 18] = [
    "BUSYGROUP",
    "BUSYKEY",
    "CROSSSLOT",
    "DENIED",
    "ERR",
    "EXECABORT",
    "INVALIDOBJ",
    "NOAUTH",
    "NOGROUP",
    "NOMASTERLINK",
    "NOPERM",
    "NOPROTO",
    "NOSCRIPT",
    "NOTBUSY",
    "OOM",
    "UNKILLABLE",
    "WRONGPASS",
    "WRONGTYPE",
];

/// redis-cli exits with 0 after an error reply. In a pipe it prints the error and an empty line, unlike for any other reply.
fn printed_error(program: &ProgramRun) -> Option<&str> {
    let text = &program.output.iter().rfind(|said| !said.is_error)?.text;
    let error = text.strip_prefix("(error) ").or_else(|| text.strip_suffix("\n\n"))?.trim_end();
    let (code, _) = error.split_once(' ')?;
    let is_code = ERRORS_OF_FAULTS.contains(&code) || ERRORS_OF_COMMANDS.contains(&code);
    (is_code && !error.contains('\n')).then_some(error)
}

/// An error up to the place where it repeats arguments, which may hold a password.
fn refusal(error: &str) -> OperationFailure {
    let end =
        [", with args beginning", " modifier '"].into_iter().filter_map(|quote| error.find(quote)).min();
    OperationFailure::Refused(error[..end.unwrap_or(error.len())].into())
}

fn command_name(argv: &[Argument]) -> String {
    let word = |index: usize| match argv.get(index) {
        Some(Argument::Text(text)) => text.split(' ').next().map(str::to_uppercase),
        _ => None,
    };
    match (word(0), word(1)) {
        (Some(name), Some(subcommand)) if CONTAINERS.contains(&name.as_str()) => {
            format!("{name} {subcommand}")
        }
        (name, _) => name.unwrap_or_else(|| "a command".to_owned()),
    }
}
