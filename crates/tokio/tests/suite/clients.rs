//! The real `redis` client on simulated connections.

use futures_util::StreamExt;
use rcsim::binaries::Servers;
use rcsim_tokio::prelude::*;
use rcsim_tokio::redis::{cluster, cluster_with, node, node_with, pubsub, urls};
use rcsim_tokio::{Result, elapsed, with_cluster};
use redis::cluster::ClusterClient;
use redis::{AsyncConnectionConfig, ProtocolVersion, PushKind, Script, Value, cmd};
use tokio::time::{sleep, timeout};

use crate::{assert_fails, calm, ms};

async fn use_everything() -> Result {
    let mut subscriber = pubsub("redis://n2").await?;
    subscriber.subscribe("news").await?;
    let (sender, mut pushes) = tokio::sync::mpsc::unbounded_channel();
    let config = AsyncConnectionConfig::new().set_push_sender(sender);
    let mut single = node_with("redis://n3?protocol=resp3", config).await?;
    single.subscribe("news").await?;
    assert_eq!(pushes.recv().await.map(|it| it.kind), Some(PushKind::Subscribe));
    for (protocol, key) in [(ProtocolVersion::RESP2, "a"), (ProtocolVersion::RESP3, "b")] {
        let mut redis = cluster_with(&ClusterClient::builder(urls()).use_protocol(protocol).build()?).await?;
        let counts: (u8, u8) =
            redis::pipe().atomic().hincr(key, "n", 1).hincr(key, "n", 2).query_async(&mut redis).await?;
        let script = Script::new("return redis.call('HGET', KEYS[1], 'n')");
        assert_eq!((counts, script.key(key).invoke_async::<u8>(&mut redis).await?), ((1, 3), 3));
        let hash: Value = cmd("HGETALL").arg(key).query_async(&mut redis).await?;
        assert_eq!(matches!(hash, Value::Map(_)), protocol == ProtocolVersion::RESP3);
        cmd("PUBLISH").arg(&["news", key]).exec_async(&mut redis).await?;
        assert_eq!(subscriber.on_message().next().await.ok_or("closed")?.get_payload::<String>()?, key);
        assert_eq!(pushes.recv().await.map(|it| it.kind), Some(PushKind::Message));
    }
    Ok(())
}

#[test]
fn both_protocols_have_pipelines_scripts_and_messages() -> Result {
    calm().check(|sim| sim.block_on("app", use_everything()))
}

#[test]
#[ignore = "needs server binaries"]
fn binaries_serve_the_client_and_their_losses_are_not_judged() -> Result {
    for path in std::env::var("RCSIM_BINARIES")?.split(':') {
        let result = calm().servers(&Servers::all(path)?).check(|sim| {
            sim.block_on("app", use_everything())?;
            sim.cluster().crash("n4")?;
            sim.cluster().restart("n4")?;
            sim.run_for(ms(500))?;
            Ok(rcsim::keeps_confirmed_writes(&sim.cluster().summary(), 0)?)
        });
        assert_fails(result, &["lost writes were not judged", "A second run was identical"]);
    }
    Ok(())
}

#[test]
fn the_configured_connection_timeout_applies() -> Result {
    calm().hosts(&["app"]).check(|sim| {
        sim.cluster().partition(&["n1"])?;
        sim.block_on("app", async {
            for (limit, expected) in [(Some(ms(30)), 30), (Some(ms(1_100)), 1_100), (None, 1_500)] {
                let start = elapsed();
                let config = AsyncConnectionConfig::new().set_connection_timeout(limit);
                _ = timeout(ms(1_500), node_with("redis://n1", config)).await;
                assert_eq!(elapsed() - start, ms(expected));
            }
            Ok(())
        })
    })
}

#[test]
fn a_dropped_connection_stops_its_blocking_command() -> Result {
    calm().check(|sim| {
        sim.block_on("app", async {
            _ = timeout(ms(10), cmd("BLPOP").arg(&["b", "0"]).exec_async(&mut node("redis://n1").await?))
                .await;
            sleep(ms(10)).await;
            let mut redis = node("redis://n1").await?;
            cmd("RPUSH").arg(&["b", "job"]).exec_async(&mut redis).await?;
            assert_eq!(cmd("LLEN").arg("b").query_async::<u8>(&mut redis).await?, 1);
            Ok(())
        })
    })
}

#[test]
fn the_lost_writes_of_a_host_are_known_with_the_reply_to_wait() -> Result {
    Test::new(Simulation::builder().setting("cluster-node-timeout", "1s")).cases(1).check(|sim| {
        sim.block_on("app", async {
            let mut redis = cluster().await?;
            let mut master = node("redis://n1").await?;
            with_cluster(|cluster| cluster.partition(&["n1", "app"]))?;
            for _ in 0..50 {
                cmd("INCR").arg("{b}n").exec_async(&mut redis).await?;
            }
            Ok(redis::pipe().set("b", 1).cmd("WAIT").arg(1).arg(50).exec_async(&mut master).await?)
        })?;
        sim.run_for(ms(5_000))?;
        sim.cluster().heal();
        sim.run_for(ms(10_000))?;
        let summary = sim.cluster().summary();
        assert_eq!((summary.losses.len(), summary.losses[50].replicas), (51, Some(0)));
        let failure = sim.cluster().failure("its report");
        assert!(failure.to_string().contains("INCR {b}n -> 1  [acknowledged, and LOST later"), "{failure}");
        let report = format!("{failure:#}");
        assert!(report.contains("was cut off until"), "app reached n1 throughout: {report}");
        assert!(rcsim::keeps_confirmed_writes(&summary, 0).is_err());
        let unconfirmed = rcsim::keeps_confirmed_writes(&summary, 1).expect_err("WAIT has returned 0");
        assert!(unconfirmed.to_string().contains("not judged"), "{unconfirmed}");
        Ok(())
    })
}

#[test]
fn a_retry_after_a_response_timeout_is_marked() {
    let text = r#"{ "name": "x", "seed": 1, "until": "400ms", "timeline": [
        { "when": { "command": "INCR", "moment": "before" }, "pause": "it", "for": "300ms" } ] }"#;
    let result = Test::from_scenario(rcsim::parse(text).unwrap()).check(|sim| {
        sim.block_on("app", async {
            let config = AsyncConnectionConfig::new().set_response_timeout(Some(ms(200)));
            let mut redis = node_with("redis://n1", config).await?;
            loop {
                if let Ok(count) = cmd("INCR").arg("b").query_async::<u8>(&mut redis).await {
                    return if count == 1 { Ok(()) } else { Err("counted twice".into()) };
                }
            }
        })
    });
    assert_fails(result, &["counted twice", "MAY HAVE RUN TWICE"]);
}
