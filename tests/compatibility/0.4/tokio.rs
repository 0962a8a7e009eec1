//! The released API of `rcsim-tokio`. It is compiled and never run: a change that breaks this file breaks users.

#![allow(dead_code, reason = "compiling is the test")]

use rcsim_tokio::prelude::*;
use rcsim_tokio::{Result, net, redis as client};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

fn tests(case: rcsim::strategies::Case, servers: &rcsim::binaries::Servers) -> Result {
    let _: Test = Test::from_scenario(case.scenario.clone());
    let _: Test = Test::from_strategy(proptest::strategy::Just(case));
    Test::new(Simulation::builder())
        .faults(&[Family::Crash], 1_usize..=2)
        .host_faults(&["a"], &[HostFault::Crash], 1_usize..=2)
        .hosts(&["a"])
        .cases(1_u32)
        .seed(1_u64)
        .time_limit(Duration::ZERO)
        .servers(servers)
        .check(case_body)
}

fn case_body(sim: &mut Sim) -> Result {
    sim.host("a", host);
    sim.background_host("b", connections);
    sim.client("c", host());
    let _: u8 = sim.block_on("d", async { Ok(1) })?;
    sim.cluster().crash("n1")?;
    let _: (Duration, u64) = (sim.elapsed(), sim.seed());
    sim.run_for(Duration::ZERO)?;
    sim.run()
}

async fn host() -> Result {
    let _: (Duration, bool) = (rcsim_tokio::elapsed(), faults_are_over());
    rcsim_tokio::note(rcsim_tokio::with_cluster(|cluster: &mut Simulation| cluster.now()));
    let _: [Result<(), rcsim::Error>; 2] =
        [rcsim_tokio::stop_node("n1").await, rcsim_tokio::start_node("n1")];
    let mut stream = net::TcpStream::connect("n1", 6379_u16).await?;
    let _: std::net::SocketAddr = stream.local_addr()?;
    let byte = stream.read_u8().await?;
    Ok(stream.write_u8(byte).await?)
}

async fn connections() -> Result {
    let urls: Vec<String> = client::urls();
    let _: redis::cluster_async::ClusterConnection<client::Connection> = client::cluster().await?;
    let _: client::ClusterConnection =
        client::cluster_with(&redis::cluster::ClusterClient::new(urls)?).await?;
    let _: redis::aio::PubSub = client::pubsub("redis://n1").await?;
    let _: client::Connection = client::node_with("redis://n1", redis::AsyncConnectionConfig::new()).await?;
    let mut node = client::node("redis://n1").await?;
    let _: &mut redis::aio::MultiplexedConnection = &mut node;
    Ok(redis::cmd("PING").exec_async(&mut node).await?)
}
