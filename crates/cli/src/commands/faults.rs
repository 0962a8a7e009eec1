//! The actions of a timeline, as `rcsim list faults` shows them.

use rcsim_observe::{ActionHelp, ActionKind};

/// `rollout` is a key of a timeline but no [`ActionKind`]: it is read as the entries of its steps.
const ROLLOUT: ActionHelp = ActionHelp {
    about: "Rolling restart: the nodes stop and restart one at a time, optionally with a new version or new settings.",
    example: r#"{ "at": "20s", "rollout": "all", "order": "failover-first" }"#,
    ends: "when the last node is ready; the rollout stalls if a node never becomes ready",
};

/// Each action with its word.
pub(crate) fn all() -> impl Iterator<Item = (&'static str, ActionHelp)> {
    ActionKind::ALL.into_iter().map(|kind| (kind.word(), kind.help())).chain([("rollout", ROLLOUT)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_example_is_an_entry_that_a_scenario_takes() {
        for kind in ActionKind::ALL {
            let fault = kind.help();
            let text = format!(
                r#"{{ "name": "example", "until": "90s", "clients": [{{ "name": "c1" }}], "timeline": [{}] }}"#,
                fault.example
            );
            let scenario = rcsim_scenario::parse(&text, "example", &rcsim_runner::vocabulary());
            let scenario = scenario.unwrap_or_else(|errors| panic!("{}: {errors}", kind.word()));
            assert_eq!(scenario.timeline[0].action.kind(), kind);
        }
    }

    #[test]
    fn the_example_of_a_rollout_stops_every_node() {
        let text = format!(r#"{{ "name": "example", "until": "600s", "timeline": [{}] }}"#, ROLLOUT.example);
        let scenario = rcsim_scenario::parse(&text, "example", &rcsim_runner::vocabulary());
        let timeline = scenario.unwrap_or_else(|errors| panic!("{errors}")).timeline;
        assert_eq!(timeline.iter().filter(|entry| entry.action.kind() == ActionKind::Stop).count(), 6);
    }
}
