//! A fault at each kind of request.

use std::time::Duration;

use rcsim_tokio::Result;
use rcsim_tokio::prelude::*;
use rcsim_tokio::redis::node;
use redis::cmd;

use crate::{assert_fails, calm, pasted, quick_failovers, role, run, run_self};

async fn count() -> Result {
    let count: u8 = cmd("INCR").arg("b").query_async(&mut node("redis://n1").await?).await?;
    assert!(count == 1, "counted twice");
    Ok(())
}

fn counter(sim: &mut Sim) -> Result {
    sim.host("app", count);
    sim.run()
}

#[test]
#[ignore = "slow"]
fn only_a_killable_host_is_killed_and_its_finding_repeats() -> Result {
    let test =
        Test::new(Simulation::builder().masters(1).replicas(0)).accept("\u{feff}# known\r\ngave up*\r\n");
    match role().as_deref() {
        Some("spared") => return test.search(counter),
        Some("killed") => return test.killable(&["app"]).search(counter),
        Some(_) => return test.search(|sim| sim.block_on("app", async { Ok(()) })),
        None => {}
    }
    let (passed, report) = run_self("spared");
    assert!(report.contains("not tried: killing app"), "{report}");
    // The counter gives up at each of the other faults, which earns no pass although that is accepted.
    assert!(!passed && report.contains("no run that a fault affected reached its end"), "{report}");
    let (passed, report) = run_self("killed");
    assert!(!passed && report.contains(".accept(\"wrong result: counted twice (INCR b)\")"), "{report}");
    let command = report.lines().find_map(|line| line.strip_prefix("  repeat: ")).expect(&report);
    for (role, text) in
        [("killed", "wrong result: counted twice"), ("without the request", "met none of the faults")]
    {
        let (passed, output) = run(&mut pasted(command), role);
        assert!(!passed && output.contains(text) && !output.contains("not tried"), "{output}");
    }
    Ok(())
}

#[test]
#[ignore = "slow"]
fn a_client_that_returns_its_errors_gives_up_but_has_to_follow_redirects() {
    let parts = [
        "gave up on a lost connection",
        "wrong result: MOVED is not followed up for INCR",
        "gave up while a node was down",
    ];
    assert_fails(quick_failovers().search(counter), &parts);
    let without_retries = || async {
        let client = redis::cluster::ClusterClient::builder(rcsim_tokio::redis::urls()).retries(0).build()?;
        cmd("INCR").arg("b").exec_async(&mut rcsim_tokio::redis::cluster_with(&client).await?).await.unwrap();
        Ok(())
    };
    assert_fails(quick_failovers().search(|sim| sim.block_on("app", without_retries())), &parts);
}

#[test]
#[ignore = "slow"]
fn a_check_that_fails_after_an_error_is_for_review() {
    let work = || async {
        let mut redis = rcsim_tokio::redis::cluster().await?;
        cmd("SET").arg("b").arg(1).exec_async(&mut redis).await?;
        cmd("GET").arg("b").exec_async(&mut redis).await?;
        assert!(node("redis://n1").await.is_ok(), "n1 is gone");
        Ok(())
    };
    let found = quick_failovers().search(|sim| sim.block_on("app", work()));
    assert_fails(found, &["review: n1 is gone", "no certain bug"]);
}

#[test]
#[ignore = "slow"]
fn harm_fails_a_search_whose_hosts_pass() {
    let work = || async {
        let mut redis = rcsim_tokio::redis::cluster().await?;
        if cmd("INCR").arg("b").query_async::<u8>(&mut redis).await? == 1 {
            cmd("EXPIRE").arg("b").arg(9999).exec_async(&mut redis).await?;
        }
        Ok(())
    };
    let test = quick_failovers().accept("gave up*\ndepends*\nreview*");
    assert_fails(
        test.search(|sim| sim.block_on("app", work())),
        &["wrong result: b is left without its TTL"],
    );
}

#[test]
#[ignore = "slow"]
fn the_advice_for_a_silent_host_works_with_redis_rs() -> Result {
    let reads = |timeout: Option<Duration>| async move {
        let mut builder = redis::cluster::ClusterClient::builder(rcsim_tokio::redis::urls());
        builder = builder.response_timeout(timeout.unwrap_or(Duration::from_secs(9999)));
        cmd("GET")
            .arg("b")
            .exec_async(&mut rcsim_tokio::redis::cluster_with(&builder.build()?).await?)
            .await?;
        Ok(())
    };
    if let Some(role) = role() {
        let timeout = (role == "advised").then_some(Duration::from_secs(2));
        return quick_failovers().search(|sim| sim.block_on("app", reads(timeout)));
    }
    for (role, has_advice) in [("patient", true), ("advised", false)] {
        let (passed, report) = run_self(role);
        assert!(passed && report.contains("set `response_timeout`") == has_advice, "{report}");
    }
    Ok(())
}

#[test]
fn a_search_that_cannot_begin_says_why() {
    assert_fails(calm().search(|_| Err("no luck".into())), &["no luck", "even without faults"]);
    assert_fails(calm().search(|sim| sim.block_on("app", async { Ok(()) })), &["no node served"]);
    assert_fails(calm().faults(&[Family::Crash], 0..=1).search(counter), &["chooses its own"]);
    assert_fails(calm().accept("depends\ngives up").search(counter), &["\"gives up\""]);
    assert_fails(calm().killable(&["app"]).search(|sim| sim.block_on("app", count())), &["`Sim::host`"]);
}
