//! The guide's payment, which counts once.

use rcsim_tokio::prelude::*;
use redis::{RedisResult, aio::ConnectionLike, cmd};

// The code under test. It knows nothing of rcsim.
async fn pay(redis: &mut impl ConnectionLike, id: &str, cents: u32) -> RedisResult<u32> {
    let script = "local is_new = redis.call('HSETNX', KEYS[1], ARGV[1], 1)
                  return redis.call('HINCRBY', KEYS[1], 'balance', is_new * ARGV[2])";
    cmd("EVAL").arg(&[script, "1", "wallet:7", id]).arg(cents).query_async(redis).await
}

#[test]
#[ignore = "slow"]
fn a_payment_counts_once() -> rcsim_tokio::Result {
    let cluster = Simulation::builder().setting("cluster-node-timeout", "1s");
    let known = "depends on a write*";
    Test::new(cluster).accept(known).search(|sim| {
        sim.block_on("shop", async {
            let mut redis = rcsim_tokio::redis::cluster().await?;
            pay(&mut redis, "first", 100).await?;
            assert_eq!(pay(&mut redis, "second", 50).await?, 150, "the balance is wrong");
            Ok(())
        })
    })
}
