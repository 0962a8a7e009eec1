//! What went wrong in a run although no invariant or expectation covers it. The verdict line of a pass names each.

use rcsim_observe::{Application, Summary};
use rcsim_protocol::phrases::counted_with_commas;
use serde_json::{Value, json};

use crate::time::{second_digits, stamp};

/// Something that went wrong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// What sweeps count.
    pub kind: WarningKind,
    /// The clause for this run.
    pub text: String,
}

/// The kinds of [`Warning`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WarningKind {
    /// No node served a slot at any time.
    NoSlotServed,
    /// Requests were due, and none was served.
    NoRequestServed,
    /// See [`Application::failed_children`].
    ChildFailed,
    /// See [`Application::stuck_on`] and [`Application::is_deadlocked`].
    Stuck,
    /// See [`Application::only_redirected`].
    OnlyRedirected,
}

impl WarningKind {
    /// The word in JSON and stored files.
    pub const fn name(self) -> &'static str {
        match self {
            Self::NoSlotServed => "no-slot-served",
            Self::NoRequestServed => "no-request-served",
            Self::ChildFailed => "child-failed",
            Self::Stuck => "stuck",
            Self::OnlyRedirected => "only-redirected",
        }
    }

    /// The kind with this [name](Self::name).
    pub fn named(name: &str) -> Option<Self> {
        [Self::NoSlotServed, Self::NoRequestServed, Self::ChildFailed, Self::Stuck, Self::OnlyRedirected]
            .into_iter()
            .find(|kind| kind.name() == name)
    }

    /// A clause that fits every run.
    pub const fn clause(self) -> &'static str {
        match self {
            Self::NoSlotServed => "no slot was ever served",
            Self::NoRequestServed => "no request was served",
            Self::ChildFailed => "a child process failed",
            Self::Stuck => "an application was stuck at the end",
            Self::OnlyRedirected => "some requests got only redirections",
        }
    }
}

impl Warning {
    /// Those of a run, whatever its verdict.
    pub fn all_of(run: &Summary) -> Vec<Warning> {
        let requests = run.impact.requests;
        let of_cluster = match run.ending.has_served {
            false => Some(WarningKind::NoSlotServed),
            true => (requests.served == 0 && requests.due() > 0).then_some(WarningKind::NoRequestServed),
        };
        let mut all = Vec::from_iter(of_cluster.map(|kind| Warning { kind, text: kind.clause().to_owned() }));
        for application in &run.applications {
            let texts = [
                (WarningKind::ChildFailed, failed_children(application, run)),
                (WarningKind::Stuck, stuck(application, run)),
                (WarningKind::OnlyRedirected, only_redirected(application)),
            ];
            all.extend(texts.into_iter().filter_map(|(kind, text)| Some(Warning { kind, text: text? })));
        }
        all
    }

    /// Adds the key `warnings` to the object of a run that has any.
    pub(crate) fn add_json(run: &Summary, object: &mut Value) {
        let all = Warning::all_of(run);
        if !all.is_empty() {
            object["warnings"] =
                all.iter().map(|it| json!({ "kind": it.kind.name(), "text": it.text })).collect();
        }
    }
}

/// An exit status, with the signal that it stands for in a shell.
pub(crate) fn status_in_words(status: i32) -> String {
    let signals = [(132, "ILL"), (134, "ABRT"), (135, "BUS"), (136, "FPE"), (139, "SEGV"), (141, "PIPE")];
    let signal = signals.iter().find(|(known, _)| *known == status).map(|(_, name)| format!(" (SIG{name})"));
    format!("exit status {status}{}", signal.unwrap_or_default())
}

fn failed_children(Application { name, failed_children, .. }: &Application, run: &Summary) -> Option<String> {
    let &(at_ns, status) = failed_children.first()?;
    let how = format!("at {} with {}", stamp(at_ns, second_digits(run)), status_in_words(status));
    Some(match failed_children.len() {
        1 => format!("a child process of {name} failed {how}"),
        count => format!("{count} child processes of {name} failed, the first {how}"),
    })
}

fn stuck(application: &Application, run: &Summary) -> Option<String> {
    let awaited = match &application.stuck_on {
        Some(it) => format!("{} since {}", it.in_words(&run.names), stamp(it.since_ns, second_digits(run))),
        None => application.is_deadlocked.then(|| "a lock or another thread".to_owned())?,
    };
    Some(format!("{} was stuck at the end, waiting for {awaited}", application.name))
}

fn only_redirected(Application { name, only_redirected: count, .. }: &Application) -> Option<String> {
    (*count > 0).then(|| {
        format!("{} of {name} got only redirections (MOVED or ASK)", counted_with_commas(*count, "request"))
    })
}
