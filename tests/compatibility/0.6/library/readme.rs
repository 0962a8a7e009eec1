//! When a master dies, its replica takes over within 4 s.

use proptest::prelude::*;
use rcsim::prelude::*;
use rcsim::strategies::{cases, deaths, topologies};

pub(crate) fn recovery() -> Property {
    let clusters = topologies(3..=5, 1..=1); // three to five masters, with one replica each
    let settings = Just(vec![("cluster-node-timeout".to_owned(), "1s".to_owned())]);
    let clients = Just(Vec::new());
    let mut last_served = Duration::ZERO;
    Property::new(cases(clusters, settings, clients, deaths(1..=1)))
        .invariant("recovery within 4 s", move |cluster| {
            if cluster.serves_all_slots() {
                last_served = cluster.now();
            }
            let outage = cluster.now() - last_served;
            rcsim::ensure!(outage <= Duration::from_secs(4), "slots have had no master for {outage:.1?}");
            Ok(())
        })
        .needs(Covered::Failover)
}

#[test]
#[ignore = "slow"]
fn a_replica_takes_over() -> Result<(), PropertyError> {
    recovery().cases(10).run()
}
