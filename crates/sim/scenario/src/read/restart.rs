//! Restarts: the one that `for` on `crash`, `stop` and `power-off` stands for, and the changes that a restart makes.

use rcsim_protocol::Version;

use super::Reading;
use crate::model::{
    Action, Address, Awaited, DiskContents, END_OF, Entry, RestartChange, Span, TARGETS_OF, Target, When,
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
            let since = vec![format!("{END_OF}{}", fault.id)];
            When::Following { since, awaits: Awaited::Nothing, within: None, after: away }
        }
    };
    let who = match members(target).iter().all(|member| {
        !member.is_sender() && matches!(member, Target::Node(_) | Target::Terminal(_) | Target::All)
    }) {
        true => target.clone(),
        false => Target::Node(format!("{TARGETS_OF}{}", fault.id)),
    };
    let action = Action::Restart { who, disk: DiskContents::Kept, address: Address::Same };
    Some(Entry { id: restart_id(&fault.id), when, action, must_fire: fault.must_fire })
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
        let is_script = |it: &Target| matches!(it, Target::Terminal(name) if !it.is_sender() && !self.application_hosts.contains(name));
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

    /// Reads the keys of a `restart` entry that its action has no field for.
    pub(super) fn read_restart_change(&mut self, id: &str, node: &TreeNode) {
        let settings = node.get("settings").map(settings::read).unwrap_or_default();
        let old_address_of = node.get("old-address-of").and_then(TreeNode::text).map(str::to_owned);
        RestartChange { settings, old_address_of }.add_to(&mut self.restart_changes, id.to_owned());
    }

    /// Checks that the version of the new processes has the settings of a `restart` or `rollout` entry.
    pub(super) fn check_restart_settings(&mut self, node: &TreeNode) {
        let named = node.get("version").and_then(TreeNode::text).and_then(Version::typed_or_stand_in);
        if let Some(changed) = node.get("settings") {
            settings::check_version(changed, named.unwrap_or(self.version), self.diagnostics);
        }
    }
}
