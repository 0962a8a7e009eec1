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
            // The specification asks for neither pings nor distrust of a node that has a map, however old.
            (Symptom::StaleNode, false) | (Symptom::Silence, true) => Recovery::Optional,
            _ => Recovery::Required,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use rcsim_gateway::{Gateway, Pace, Service, Situation};

    use super::*;
    use crate::default_cluster;

    #[test]
    fn a_reset_node_excuses_only_subscribers_and_only_until_it_is_shut_down() {
        let gateway =
            Gateway::open_at(&default_cluster(), 1, (Ipv4Addr::LOCALHOST, 0).into(), Pace::times(1));
        let mut gateway = gateway.expect("a cluster");
        gateway.order("until cluster-ok").expect("it serves all slots");
        gateway.order("until replicas-attached").expect("it has replicas");
        let steps =
            gateway.steps(Situation::named("node-reset").expect("a situation"), "{b}").expect("steps");
        assert!(steps.iter().all(|step| step.service == Service::Full), "{steps:?}");
        let asked =
            |workload| steps.iter().map(|it| Recovery::after(it.symptom, workload)).collect::<Vec<_>>();
        for workload in [Workload::PubSub, Workload::ShardedPubSub, Workload::Mixed] {
            assert_eq!(asked(workload), [Recovery::NotJudged, Recovery::Required]);
        }
        assert_eq!(asked(Workload::Commands), [Recovery::Required; 2]);
    }
}
