//! When a master dies, its replica takes over within 4 s.

use rcsim::prelude::*;
use rcsim::strategies::{cases_of, deaths};

pub(crate) fn recovery() -> Property {
    let cluster = Simulation::builder().masters(3).replicas(1).setting("cluster-node-timeout", "1s");
    Property::new(cases_of(cluster, deaths(1..=1))).recovers_within(Duration::from_secs(4))
}

#[test]
fn a_replica_takes_over() -> Result<(), PropertyError> {
    recovery().needs(Covered::Failover).cases(10).run()
}
