//! My controller brings a replaced pod back into the cluster.

use rcsim::prelude::*;
use rcsim::strategies::{cases_of, container_faults};

/// A line of CLUSTER NODES has this many words before its slots.
const COLUMNS: usize = 8;

async fn reconcile(platform: &Platform, waits_for_failover: bool) -> Result<(), String> {
    let pods = platform.nodes().await;
    let mut replies = Vec::new();
    for pod in &pods {
        replies.push(platform.ask(pod, "CLUSTER NODES").await?);
    }
    let views: Vec<Vec<Vec<&str>>> =
        replies.iter().map(|it| it.lines().map(|line| line.split(' ').collect()).collect()).collect();
    let own: Vec<_> = views.iter().flatten().filter(|row| row[2].contains("myself")).collect();
    let has_slots = |id: &str| views.iter().flatten().any(|row| row[0] == id && row.len() > COLUMNS);

    for (index, (pod, view)) in pods.iter().zip(&views).enumerate() {
        let partner = (index + pods.len() / 2) % pods.len();
        if view.len() == 1 {
            platform.ask(pod, &format!("CLUSTER MEET {} {}", pods[partner].host, pods[partner].port)).await?;
        } else if own[index][3] == "-" && own[index].len() == COLUMNS && own[partner].len() > COLUMNS {
            _ = platform.ask(pod, &format!("CLUSTER REPLICATE {}", own[partner][0])).await;
        }
        for row in view.iter().filter(|row| !row[2].contains("handshake")) {
            let is_gone = own.iter().all(|it| it[0] != row[0]);
            if is_gone && !(waits_for_failover && has_slots(row[0])) {
                _ = platform.ask(pod, &format!("CLUSTER FORGET {}", row[0])).await;
            }
        }
    }
    Ok(())
}

fn heals_the_cluster(waits_for_failover: bool) -> Property {
    let cluster = Simulation::builder().setting("cluster-node-timeout", "2s").setting("appendonly", "yes");
    let cluster = cluster.without_data().controller(move |platform| async move {
        loop {
            _ = reconcile(&platform, waits_for_failover).await;
            platform.sleep(Duration::from_secs(1)).await;
        }
    });
    let property = Property::new(cases_of(cluster, container_faults(1..=2)));
    property.recovers_within(Duration::from_secs(15)).ends(State::Converged).ends(State::ReplicasAttached)
}

#[test]
fn the_controller_heals_the_cluster() -> Result<(), PropertyError> {
    heals_the_cluster(true).needs(Covered::Failover).run()
}

#[test]
fn one_that_forgets_a_dead_master_at_once_does_not() -> Result<(), PropertyError> {
    heals_the_cluster(false).must_fail().map(|report| println!("{report}"))
}
