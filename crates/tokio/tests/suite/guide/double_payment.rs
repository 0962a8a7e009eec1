//! The broken twin of the guide's search: a payment that can count twice.

use rcsim_tokio::prelude::*;
use redis::{AsyncCommands, RedisResult};

async fn pay(redis: &mut impl AsyncCommands, cents: u32) -> RedisResult<u32> {
    redis.incr("wallet:7", cents).await
}

pub(crate) fn a_payment_counts_once() -> rcsim_tokio::Result {
    let cluster = Simulation::builder().setting("cluster-node-timeout", "1s");
    Test::new(cluster).search(|sim| {
        sim.block_on("shop", async {
            let mut redis = rcsim_tokio::redis::cluster().await?;
            pay(&mut redis, 100).await?;
            assert_eq!(pay(&mut redis, 50).await?, 150, "the balance is wrong");
            Ok(())
        })
    })
}
