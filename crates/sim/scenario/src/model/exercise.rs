//! Exercises: what a learner may change in a scenario to meet its expectations.

use rcsim_protocol::Settings;

use crate::code;
use crate::keys::{KeyValue, object, optional, with_default, words};
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{KeyRule, ValueKind};

object! {
    /// What a learner may change. The scenario's `description` is the task, and its expectations are the goals.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Exercise = "exercise" where [KeyRule::AtLeastOne(&["settings", "actions"])] {
        /// The settings of all nodes that the learner may change.
        pub settings: Vec<String> =
            optional("settings", r#"["cluster-node-timeout"]"#).of(ValueKind::List(1, &ValueKind::Text)),
        /// The actions that the learner may add to the timeline.
        pub actions: Vec<LearnerAction> =
            optional("actions", r#"["drop"]"#).of(ValueKind::List(1, &LearnerAction::KIND)),
        /// How many of them; by default any number.
        pub most_actions: Option<u32> = optional("most-actions", "2").of(ValueKind::Whole(1, 1_000)),
        /// The number of seeds on which an answer must meet every goal, counted from the scenario's seed.
        pub seeds: u32 = with_default("seeds", "5", "10").of(ValueKind::Whole(1, 100)),
        /// Help that the learner can unfold.
        pub hint: Option<String> = optional("hint", r#""Who votes?""#),
    }
}

words! {
    /// An action that an exercise can allow.
    LearnerAction {
        /// drop one bus message
        Drop = "drop",
        /// delay one bus message
        Delay = "delay",
        /// crash one node
        Crash = "crash",
        /// pause one node
        Pause = "pause",
        /// partition the network
        Partition = "partition",
        /// send CLUSTER FAILOVER to one node, also with FORCE or TAKEOVER
        Failover = "failover",
    }
}

impl Reading<'_> {
    /// The settings of an exercise must exist.
    pub(crate) fn check_exercise(&mut self, node: &TreeNode) {
        for setting in node.get("settings").map(TreeNode::elements).unwrap_or_default() {
            if let Some(name) = setting.text().filter(|name| Settings::directive(name).is_none()) {
                let message = format!("there is no setting \"{name}\"");
                let error = self.diagnostics.error(code::UNKNOWN_SETTING, setting.place, message);
                error.at(&setting.pointer).help("`rcsim list settings` lists all settings");
            }
        }
    }
}
