//! The guide's lock, and its broken twin.

use std::rc::Rc;

use rcsim_tokio::prelude::*;
use redis::{aio::ConnectionLike, cmd};
use tokio::{sync::Mutex, time::sleep};

// The code under test. It knows nothing of rcsim.
async fn lock(redis: &mut impl ConnectionLike, owner: &str, ttl: u32) -> bool {
    cmd("SET").arg(&["lock", owner, "NX", "EX"]).arg(ttl).query_async(redis).await.unwrap_or(false)
}

async fn unlock(redis: &mut impl ConnectionLike, owner: &str) {
    let script = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end";
    _ = cmd("EVAL").arg(&[script, "1", "lock", owner]).exec_async(redis).await;
}

fn check_lock(ttl: u32) -> rcsim_tokio::Result {
    let hosts = ["alice", "bob"];
    let test = Test::new(Simulation::builder()).cases(20);
    test.host_faults(&hosts, &[HostFault::Pause, HostFault::Crash], 1..=2).check(|sim| {
        let jobs_done = Rc::new(Mutex::new(0));
        for name in hosts {
            let jobs_done = jobs_done.clone();
            sim.host(name, async move || {
                let mut redis = rcsim_tokio::redis::cluster().await?;
                while !faults_are_over() {
                    if lock(&mut redis, name, ttl).await {
                        rcsim_tokio::note("has the lock");
                        let mut jobs_done = jobs_done.try_lock().expect("two holders");
                        sleep(Duration::from_secs(1)).await;
                        *jobs_done += 1;
                        drop(jobs_done);
                        unlock(&mut redis, name).await;
                    }
                    sleep(Duration::from_millis(200)).await;
                }
                Ok(())
            });
        }
        sim.run()?;
        assert!(*jobs_done.try_lock()? > 0, "nobody got the lock");
        Ok(())
    })
}

#[test]
#[ignore = "long"]
fn never_two_holders() -> rcsim_tokio::Result {
    check_lock(30)
}

pub(crate) fn broken_twin() -> rcsim_tokio::Result {
    check_lock(3)
}
