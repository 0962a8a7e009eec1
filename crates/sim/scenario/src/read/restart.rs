//! Restarts: the one that `for` on `crash`, `stop` and `power-off` stands for, and the changes that a restart makes.

use rcsim_protocol::Version;

use super::Reading;
use crate::model::{
    Action, Address, Awaited, DiskContents, Entry, Predecessor, RestartChange, Span, StepKind, Target, When,
};
use crate::source::TreeNode;
use crate::{code, settings};

/// The id of the restart that ends a fault with `for`.
pub(super) fn restart_id(fault: &str) -> String {
    format!("{fault}-restart")
}

/// The restart that the key `for` stands for on `fault`: its processes start again when they have been `away` for this
/// time. `None` if the action has no target.
pub fn restart_after(fault: &Entry, away: Span) -> Option<Entry> {
    let target = *fault.action.targets().first()?;
    let later = |time: &Span| time.saturating_add(away);
    let when = match &fault.when {
        When::Every { every, from, to, times } => {
            When::Every { every: *every, from: later(from), to: to.as_ref().map(later), times: *times }
        }
        When::At(at) if fault.action.grace().is_none() => When::At(later(at)),
        _ => {
            let since = vec![Predecessor::end_of(&fault.id)];
            When::Following { since, awaits: Awaited::Nothing, within: None, after: away }
        }
    };
    // Any other target may select other hosts by the time of the restart.
    let is_fixed = |member: &Target| {
        matches!(member, Target::Node(_) | Target::Terminal(_) | Target::TargetsOf(_) | Target::All)
    };
    let who = if members(target).iter().all(is_fixed) {
        target.clone()
    } else {
        Target::TargetsOf(fault.id.clone())
    };
    let action = Action::Restart { who, disk: DiskContents::Kept, address: Address::Same };
    Some(fault.step(StepKind::Restart, restart_id(&fault.id), when, action))
}

/// Reads the keys of a `restart` entry that its action has no field for.
pub(super) fn restart_change(node: &TreeNode) -> RestartChange {
    let settings = node.get("settings").map(settings::read).unwrap_or_default();
    let old_address_of = node.get("old-address-of").and_then(TreeNode::text).map(str::to_owned);
    RestartChange { settings, old_address_of }
}

/// The members of a list, or the target itself.
pub(super) fn members(target: &Target) -> &[Target] {
    if let Target::List(members) = target { members } else { std::slice::from_ref(target) }
}

impl Reading<'_> {
    /// The restart after a fault that ends processes for the time in `length`.
    pub(super) fn restart_after(&mut self, fault: &Entry, length: &TreeNode) -> Option<Entry> {
        let away: Span = length.text()?.parse().ok()?;
        let target = *fault.action.targets().first()?;
        let is_script =
            |it: &Target| matches!(it, Target::Terminal(name) if !self.application_hosts.contains(name));
        let (message, help) = if members(target).iter().any(is_script) {
            ("a killed program cannot be restarted", "remove \"for\", or use \"pause\"")
        } else if matches!(fault.when, When::Every { every, .. } if away >= every) {
            ("the nodes would still be down when this entry repeats", "make \"for\" shorter than \"every\"")
        } else {
            return restart_after(fault, away);
        };
        self.diagnostics
            .error(code::KEYS_EXCLUDE, length.place, message.to_owned())
            .at(&length.pointer)
            .help(help);
        None
    }

    /// Checks that the version of the new processes has the settings of a `restart` or `rollout` entry.
    pub(super) fn check_restart_settings(&mut self, node: &TreeNode) {
        let named = node.get("version").and_then(TreeNode::text).and_then(Version::typed_or_stand_in);
        if let Some(changed) = node.get("settings") {
            settings::check_version(changed, named.unwrap_or(self.version), self.diagnostics);
        }
    }
}
