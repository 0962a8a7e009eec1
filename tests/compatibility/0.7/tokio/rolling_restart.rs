//! The guide's rolling restart.

use rcsim_tokio::prelude::*;
use redis::{RedisResult, cmd};
use tokio::time::sleep;

// The code under test.
async fn ask(node: &str, command: &str, argument: &str) -> RedisResult<String> {
    let mut redis = rcsim_tokio::redis::node(format!("redis://{node}")).await?;
    cmd(command).arg(argument).query_async(&mut redis).await
}

async fn wait_for(node: &str, line: &str) {
    while !ask(node, "INFO", "replication").await.is_ok_and(|info| info.contains(line)) {
        sleep(Duration::from_millis(200)).await;
    }
}

async fn restart(node: &str, line: &str) -> rcsim_tokio::Result {
    rcsim_tokio::stop_node(node).await?;
    rcsim_tokio::start_node(node)?;
    wait_for(node, line).await;
    Ok(())
}

async fn restart_all(fails_over: bool) -> rcsim_tokio::Result {
    for (master, replica) in [("n1", "n4"), ("n2", "n5"), ("n3", "n6")] {
        restart(replica, "master_link_status:up").await?;
        if fails_over {
            ask(replica, "CLUSTER", "FAILOVER").await?;
            wait_for(master, "master_link_status:up").await;
            restart(master, "master_link_status:up").await?;
        } else {
            restart(master, "state=online").await?;
        }
    }
    Ok(())
}

fn check_restart(fails_over: bool) -> rcsim_tokio::Result {
    Test::new(Simulation::builder().setting("save", "")).cases(5).check(|sim| {
        sim.background_host("shop", async || {
            let mut redis = rcsim_tokio::redis::cluster().await?;
            for order in 0..u64::MAX {
                _ = cmd("SET").arg(order).arg("paid").exec_async(&mut redis).await;
                sleep(Duration::from_millis(100)).await;
            }
            Ok(())
        });
        sim.client("operator", restart_all(fails_over));
        sim.run()?;
        let summary = sim.cluster().summary();
        assert!(summary.clients.ok > 0, "the shop has written nothing");
        Ok(rcsim::keeps_confirmed_writes(&summary, 0)?)
    })
}

pub(crate) fn a_rolling_restart_loses_no_write() -> rcsim_tokio::Result {
    check_restart(true)
}

pub(crate) fn broken_twin() -> rcsim_tokio::Result {
    check_restart(false)
}
