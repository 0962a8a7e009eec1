//! Three properties of failover.

use proptest::prelude::*;
use rcsim::prelude::*;
use rcsim::strategies::{self, Case, Timeline};

/// Three to five masters, each with this many replicas, and a client that sends WAIT after each write.
pub(crate) fn clusters(
    replicas: u16,
    faults: impl Strategy<Value = Timeline>,
) -> impl Strategy<Value = Case> {
    let settings = [("cluster-node-timeout", "1s"), ("appendonly", "yes"), ("appendfsync", "always")];
    let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let client = ClientSpec {
        rate: "20/s".parse().expect("a rate"),
        wait: Some(Wait { replicas: 1, timeout: Span::from_millis(100) }),
        ..ClientSpec::named("app")
    };
    let sizes = strategies::topologies(3..=5, replicas..=replicas);
    strategies::cases(sizes, Just(settings.to_vec()), Just(vec![client]), faults)
}

pub(crate) fn one_master_per_epoch() -> Property {
    Property::new(clusters(2, strategies::failover_faults()))
        .invariant("one master for a slot in an epoch", |cluster| {
            let masters: Vec<ClusterNode<'_>> = cluster.masters().collect();
            for (index, one) in masters.iter().enumerate() {
                for other in &masters[..index] {
                    let is_same_epoch = one.config_epoch() == other.config_epoch();
                    let is_split = is_same_epoch && !one.slots().is_disjoint(&other.slots());
                    rcsim::ensure!(
                        !is_split,
                        "{one} and {other} share a slot in epoch {}",
                        one.config_epoch()
                    );
                }
            }
            Ok(())
        })
        .needs(Covered::Failover)
}

pub(crate) fn recovery() -> Property {
    let mut served_at = Duration::ZERO;
    Property::new(clusters(1, strategies::deaths(1..=1)))
        .invariant("recovery within 4 s", move |cluster| {
            if cluster.serves_all_slots() {
                served_at = cluster.now();
            }
            let outage = cluster.now() - served_at;
            rcsim::ensure!(
                outage <= Duration::from_secs(4),
                "slots have had no master since {served_at:.1?}"
            );
            Ok(())
        })
        .needs(Covered::Failover)
}

pub(crate) fn wait() -> Property {
    Property::new(clusters(1, strategies::failover_faults()))
        .keeps_confirmed_writes(1)
        .needs(Covered::Failover)
}

#[test]
#[ignore = "slow"]
fn failover_is_safe() -> Result<(), PropertyError> {
    one_master_per_epoch().cases(20).run()?;
    recovery().cases(20).run()?;
    wait().cases(20).run()
}
