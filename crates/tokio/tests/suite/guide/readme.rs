//! The property test of the README.

use rcsim_tokio::prelude::*;
use tokio::{sync::Mutex, time::sleep};

async fn worker(resource: &Mutex<()>) -> rcsim_tokio::Result {
    let mut redis = rcsim_tokio::redis::cluster().await?;
    let lock = redis::cmd("SET").arg(&["lock", "1", "NX", "EX", "60"]).clone();
    while !faults_are_over() {
        if let Ok(true) = lock.query_async(&mut redis).await {
            let held = resource.try_lock().expect("two holders");
            sleep(Duration::from_secs(10)).await;
            drop(held);
            _ = redis::cmd("DEL").arg("lock").exec_async(&mut redis).await;
        }
        sleep(Duration::from_millis(200)).await;
    }
    Ok(())
}

pub(crate) fn never_two_holders() -> rcsim_tokio::Result {
    let test = Test::new(Simulation::builder());
    test.faults(&[Family::Crash, Family::Pause], 1..=3).check(|sim| {
        let resource = std::rc::Rc::new(Mutex::new(()));
        for name in ["alice", "bob"] {
            let resource = resource.clone();
            sim.host(name, async move || worker(&resource).await);
        }
        sim.run()
    })
}
