//! Two workers compete for a lock through a failover: in virtual time, and through `rcsim-gateway` in real time. Then the
//! test of a payment makes its search.

#![expect(clippy::disallowed_types, reason = "a benchmark measures real time")]

#[path = "../tests/suite/guide/double_payment.rs"]
mod double_payment;

use std::rc::Rc;
use std::time::Instant;

use rcsim::prelude::Scenario;
use rcsim_gateway::{Gateway, Pace};
use rcsim_tokio::Result;
use rcsim_tokio::prelude::*;
use redis::{aio::ConnectionLike, cluster::ClusterClient, cmd};
use tokio::{sync::Mutex, time::sleep};

const CASES: u32 = 50;

const SCENARIO: &str = r#"{
  "name": "the lock's master dies",
  "cluster": { "settings": { "cluster-node-timeout": "1s" } },
  "timeline": [{ "at": "2500ms", "crash": "master-of:{lock}" }],
  "until": "15s", "end": "until"
}"#;

async fn worker(mut redis: impl ConnectionLike, jobs: &Mutex<u32>, length: Duration) -> Result {
    let start = tokio::time::Instant::now();
    while start.elapsed() < length {
        if let Ok(true) = cmd("SET").arg(&["lock", "1", "NX", "EX", "60"]).query_async(&mut redis).await {
            let mut jobs = jobs.try_lock().map_err(|_| "two holders")?;
            sleep(Duration::from_secs(1)).await;
            *jobs += 1;
            drop(jobs);
            _ = cmd("DEL").arg("lock").exec_async(&mut redis).await;
        }
        sleep(Duration::from_millis(75)).await;
    }
    Ok(())
}

/// The seconds and the finished jobs of an average case.
fn in_virtual_time(scenario: &Scenario) -> Result<(f64, u32)> {
    let start = Instant::now();
    let length = scenario.until.into();
    let mut all_jobs = 0;
    Test::from_scenario(scenario.clone()).cases(CASES).check(|sim| {
        let jobs = Rc::new(Mutex::new(0));
        for name in ["alice", "bob"] {
            let jobs = Rc::clone(&jobs);
            sim.client(
                name,
                async move { worker(rcsim_tokio::redis::cluster().await?, &jobs, length).await },
            );
        }
        sim.run()?;
        all_jobs += *jobs.try_lock()?;
        Ok(())
    })?;
    Ok(((start.elapsed() / CASES).as_secs_f64(), all_jobs / CASES))
}

fn in_real_time(scenario: &Scenario) -> Result<(f64, u32)> {
    let start = Instant::now();
    let jobs = Mutex::new(0);
    let gateway = Gateway::open(scenario, 1, 0, Pace::times(1))?.into_background()?;
    let client = ClusterClient::new(gateway.urls())?;
    let work = async || worker(client.get_async_connection().await?, &jobs, scenario.until.into()).await;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async { tokio::try_join!(work(), work()) })?;
    Ok((start.elapsed().as_secs_f64(), jobs.into_inner()))
}

fn main() -> Result {
    let scenario = rcsim::parse(SCENARIO)?;
    let (fast, fast_jobs) = in_virtual_time(&scenario)?;
    let (slow, slow_jobs) = in_real_time(&scenario)?;
    println!("rcsim-gateway  {slow:7.3} s for a case with {slow_jobs} jobs");
    println!(
        "rcsim-tokio    {fast:7.3} s for a case with {fast_jobs} jobs: {:.0} times as fast",
        slow / fast
    );
    let start = Instant::now();
    double_payment::a_payment_counts_once().err().ok_or("the double payment has passed")?;
    println!("the payment    {:7.3} s for its search", start.elapsed().as_secs_f64());
    Ok(())
}
