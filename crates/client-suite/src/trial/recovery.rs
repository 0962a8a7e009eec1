//! After which steps a client has to work again.

use rcsim_gateway::Symptom;

use crate::Workload;

/// What is asked of a client after a step in which all slots are served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recovery {
    Required,
    /// A client that does not work gets a remark.
    Optional,
    /// Only the next step, which ends the fault, judges the client.
    NotJudged,
}

impl Recovery {
    pub(super) fn after(symptom: Symptom, workload: Workload) -> Recovery {
        match (symptom, workload.subscribes()) {
            // Nothing tells a subscriber that its node is out of date.
            (Symptom::StaleNode | Symptom::EmptyNode, true) => Recovery::NotJudged,
            // The specification asks for no pings, no distrust of a node that has a map, however old, and no new connection
            // after MOVED.
            (Symptom::StaleNode, false) | (Symptom::Silence, true) => Recovery::Optional,
            _ => Recovery::Required,
        }
    }
}

#[cfg(test)]
mod tests {
    use rcsim_gateway::{Gateway, Pace, Service, Situation, Step};

    use super::*;
    use crate::default_cluster;

    /// The steps of a situation, in all of which the cluster serves every slot.
    fn steps_of(name: &str) -> Vec<Step> {
        let gateway = Gateway::open(&default_cluster(), 1, 0, Pace::times(1));
        let mut gateway = gateway.expect("a cluster");
        gateway.order("until cluster-ok").expect("it serves all slots");
        gateway.order("until replicas-attached").expect("it has replicas");
        let steps = gateway.steps(Situation::named(name).expect("a situation"), "{b}").expect("steps");
        assert!(steps.iter().all(|step| step.service == Service::Full), "{steps:?}");
        steps
    }

    #[test]
    fn a_repointed_address_requires_recovery_only_once_the_old_connections_are_closed() {
        let steps = steps_of("address-repointed");
        let asked: Vec<_> = steps.iter().map(|it| Recovery::after(it.symptom, Workload::Commands)).collect();
        assert_eq!(asked, [Recovery::Optional, Recovery::Required]);
    }

    #[test]
    fn a_reset_node_excuses_only_subscribers_and_only_until_it_is_shut_down() {
        let steps = steps_of("node-reset");
        let asked =
            |workload| steps.iter().map(|it| Recovery::after(it.symptom, workload)).collect::<Vec<_>>();
        for workload in [Workload::PubSub, Workload::ShardedPubSub, Workload::Mixed] {
            assert_eq!(asked(workload), [Recovery::NotJudged, Recovery::Required]);
        }
        assert_eq!(asked(Workload::Commands), [Recovery::Required; 2]);
    }
}
