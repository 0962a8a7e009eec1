//! A real client library, redis-rs, on a simulated cluster that runs in the background.

mod order_failover;

use rcsim_gateway::Gateway;
use rcsim_observe::Verdict;
use redis::cluster::ClusterClient;

#[test]
#[ignore = "slow"]
fn a_client_library_finds_the_new_master_after_a_failover() -> Result<(), Box<dyn std::error::Error>> {
    let cluster = Gateway::spawn()?;
    let mut client = ClusterClient::new(cluster.urls())?.get_connection()?;
    redis::cmd("SET").arg("order").arg("paid").exec(&mut client)?;
    cluster.order("advance 1s")?;
    // The replica of each master takes over. After a crash redis-rs 1.8 would dial the dead master for ever.
    for replica in ["n4", "n5", "n6"] {
        cluster.order(&format!("redis-cli -h {replica} CLUSTER FAILOVER"))?;
        cluster.order("until promoted")?;
    }
    let order: String = redis::cmd("GET").arg("order").query(&mut client)?;
    assert_eq!(order, "paid");
    let simulation = cluster.stop()?;
    assert_eq!(simulation.event_counts().get("promoted"), Some(&3));
    assert_eq!(simulation.finish().verdict, Verdict::Passed);
    Ok(())
}

#[test]
#[ignore = "slow"]
fn an_order_that_nobody_understands_is_an_error_with_its_text() {
    let cluster = Gateway::spawn().expect("there are free ports");
    let error = cluster.order("crush n1").expect_err("there is no such order").to_string();
    assert!(error.starts_with("RCSIM crush n1: ") && error.contains("RCSIM HELP"), "{error}");
}
