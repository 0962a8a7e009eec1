//! My cluster survives the loss of any one zone.

use rcsim::prelude::*;
use rcsim::strategies::{cases_of, zone_losses};

/// Or read your own file, with `include_str!("redis.conf")`.
const REDIS_CONF: &str = "cluster-node-timeout 2000\nappendonly yes\nappendfsync everysec\n";

fn my_cluster() -> Builder {
    Simulation::builder().masters(6).replicas(2).zones(3).version(Version::Valkey91).redis_conf(REDIS_CONF)
}

fn survives_a_zone(cluster: Builder) -> Property {
    let property = Property::new(cases_of(cluster, zone_losses())).cases(8);
    property.recovers_within(Duration::from_secs(15)).needs(Covered::Failover)
}

#[test]
#[ignore = "slow"]
fn three_zones_are_enough() -> Result<(), PropertyError> {
    survives_a_zone(my_cluster()).run()
}

#[test]
#[ignore = "slow"]
fn two_zones_are_not() -> Result<(), PropertyError> {
    survives_a_zone(my_cluster().zones(2)).must_fail().map(|report| println!("{report}"))
}
