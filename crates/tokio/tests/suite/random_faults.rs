//! Random faults reach the bugs of applications, and are over when they say so.

use rcsim::types::NodeStatus;
use rcsim_tokio::prelude::*;
use rcsim_tokio::redis::{cluster, node};
use rcsim_tokio::{Result, with_cluster};
use redis::cmd;
use tokio::time::{sleep, timeout};

use crate::{assert_fails, ms, quick_failovers};

/// Checks that the host returns an error with this text in some case. It fails only once, so that nothing is shrunk.
#[track_caller]
fn assert_reaches(test: Test, text: &str, code: impl AsyncFn() -> Result + Copy + Send + Sync + 'static) {
    let mut has_failed = false;
    let result = test.check(|sim| {
        assert!(!has_failed, "once is enough");
        sim.host("app", code);
        sim.run().inspect_err(|_| has_failed = true)
    });
    assert_fails(result, &[&format!("app returned an error: {text}")]);
}

async fn write_to_n1() -> Result {
    let mut n1 = node("redis://n1").await?;
    for _ in 0..20 {
        cmd("MSET").arg(&["{b}x", "1", "{b}y", "2"]).exec_async(&mut n1).await.map_err(|it| {
            match it.code() {
                Some(_) => "the slot moves",
                None if it.is_timeout() => "no reply",
                None => "the connection broke",
            }
        })?;
    }
    Ok(())
}

async fn until_over() {
    while !faults_are_over() {
        sleep(ms(100)).await;
    }
}

#[test]
#[ignore = "slow"]
fn faults_reach_the_slot_and_the_connection_of_a_short_test() {
    assert_reaches(quick_failovers().faults(&[Family::Move], 1..=1), "the slot moves", write_to_n1);
    for (kind, text) in [(HostFault::Reset, "the connection broke"), (HostFault::Isolate, "no reply")] {
        assert_reaches(quick_failovers().host_faults(&["app"], &[kind], 2..=2), text, write_to_n1);
    }
}

#[test]
#[ignore = "long"]
fn faults_outlast_the_default_node_timeout_and_a_node_may_never_return() {
    assert_reaches(
        Test::new(Simulation::builder()).faults(&[Family::Pause], 3..=3),
        "promoted",
        async || {
            until_over().await;
            if with_cluster(|it| it.event_counts().contains_key("promoted")) {
                Err("promoted".into())
            } else {
                Ok(())
            }
        },
    );
    assert_reaches(quick_failovers().faults(&[Family::Isolate], 1..=1), "gone", async || {
        until_over().await;
        with_cluster(|it| it.holds(rcsim::prelude::State::SlotsCovered))?;
        if with_cluster(|it| it.nodes().iter().any(|node| node.role == NodeStatus::Off)) {
            Err("gone".into())
        } else {
            Ok(())
        }
    });
}

#[test]
#[ignore = "long"]
fn after_the_faults_tcp_has_caught_up_and_no_write_triggers_another() -> Result {
    quick_failovers().cases(12).host_faults(&["app"], &[HostFault::Isolate], 2..=3).check(|sim| {
        sim.block_on("app", async {
            let mut redis = cluster().await?;
            let write = cmd("INCR").arg("b").clone();
            while !faults_are_over() {
                _ = timeout(ms(50), write.exec_async(&mut redis)).await;
                sleep(ms(1_000)).await;
            }
            for _ in 0..32 {
                timeout(ms(50), write.exec_async(&mut redis)).await??;
            }
            Ok(())
        })
    })
}

#[test]
#[ignore = "long"]
fn a_cluster_that_cannot_recover_does_not_fail_the_test() -> Result {
    let mut outages = 0;
    let test = Test::new(Simulation::builder().replicas(0).setting("cluster-node-timeout", "1s"));
    test.cases(30).faults(&[Family::PowerOff], 3..=3).check(|sim| {
        sim.block_on("app", async {
            while !faults_are_over() {
                _ = write_to_n1().await;
                sleep(ms(2_000)).await;
            }
            Ok(())
        })?;
        Ok(sim.cluster().holds(rcsim::prelude::State::SlotsCovered).inspect_err(|_| outages += 1)?)
    })?;
    assert!(outages > 0, "no power loss has damaged a nodes.conf");
    Ok(())
}

#[test]
#[ignore = "slow"]
fn a_host_that_reaches_no_node_is_not_judged() {
    let result = quick_failovers().cases(1).host_faults(&["app"], &[HostFault::Pause], 1..=1).check(|sim| {
        sim.block_on("app", async {
            _ = node("redis://cache").await;
            until_over().await;
            Ok(())
        })
    });
    assert_fails(result, &["not judged: no node served"]);
}
