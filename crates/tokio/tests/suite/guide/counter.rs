//! The guide's counter with retries.

use rcsim_tokio::prelude::*;
use redis::{aio::ConnectionLike, cluster::ClusterClient, cmd};
use tokio::time::sleep;

// The code under test.
async fn count(redis: &mut impl ConnectionLike, script: &str, visit: u32) {
    let command = cmd("EVAL").arg(&[script, "2", "{visits}", "{visits}:seen"]).arg(visit).clone();
    while command.exec_async(redis).await.is_err() {
        sleep(Duration::from_millis(100)).await;
    }
}

fn check_counter(script: &'static str) -> rcsim_tokio::Result {
    let test = Test::new(Simulation::builder()).cases(20).faults(&[Family::Pause], 0..=1);
    test.host_faults(&["shop"], &[HostFault::Cut, HostFault::Network], 1..=2).check(|sim| {
        let visits = sim.block_on("shop", async move {
            let client = ClusterClient::builder(rcsim_tokio::redis::urls());
            let client = client.response_timeout(Duration::from_millis(500)).build()?;
            let mut redis = rcsim_tokio::redis::cluster_with(&client).await?;
            let mut visits = 0;
            while !faults_are_over() {
                visits += 1;
                count(&mut redis, script, visits).await;
                sleep(Duration::from_millis(200)).await;
            }
            Ok(visits)
        })?;
        let counted: u32 = sim.block_on("reader", async {
            let mut redis = rcsim_tokio::redis::cluster().await?;
            Ok(cmd("GET").arg("{visits}").query_async(&mut redis).await?)
        })?;
        assert!(counted <= visits, "counted twice: {counted} for {visits} visits");
        assert!(counted >= visits, "not counted: {counted} for {visits} visits");
        Ok(())
    })
}

pub(crate) fn each_visit_counts_once() -> rcsim_tokio::Result {
    check_counter("if redis.call('SADD', KEYS[2], ARGV[1]) == 1 then redis.call('INCR', KEYS[1]) end")
}

pub(crate) fn broken_twin() -> rcsim_tokio::Result {
    check_counter("redis.call('INCR', KEYS[1])")
}
