//! Virtual time, faults of hosts, and the tests that must not pass.

use std::cell::RefCell;
use std::future::pending;
use std::io::ErrorKind;
use std::rc::Rc;

use rcsim_tokio::net::TcpStream;
use rcsim_tokio::prelude::*;
use rcsim_tokio::{Result, elapsed, with_cluster};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep, timeout};

use crate::{assert_fails, calm, ms, role, run_self};

#[test]
fn timers_and_channels_follow_virtual_time() -> Result {
    calm().check(|sim| {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        sim.client("alice", async {
            tokio::spawn(sleep(ms(100))).await?;
            Ok(sender.send(elapsed()).map_err(|_| "bob is gone")?)
        });
        sim.block_on("bob", async {
            let start = Instant::now();
            let sent = tokio::select! { sent = receiver => sent?, () = sleep(ms(150)) => panic!("too late") };
            assert_eq!([sent, elapsed()], [ms(100); 2]);
            tokio::task::spawn_blocking(|| std::thread::sleep(ms(5))).await?;
            assert!(timeout(ms(500), pending::<()>()).await.is_err());
            assert_eq!([start.elapsed(), elapsed()], [ms(600); 2]);
            Ok(())
        })
    })
}

#[test]
fn a_write_waits_for_a_paused_node_and_a_long_reply_for_its_reader() -> Result {
    calm().check(|sim| {
        sim.block_on("app", async {
            let mut stream = TcpStream::connect("n1", 6379).await?;
            let mut value = vec![b'x'; 6_000_000];
            with_cluster(|cluster| cluster.pause("n1"))?;
            tokio::spawn(async {
                sleep(ms(300)).await;
                with_cluster(|cluster| cluster.resume("n1")).expect("n1 exists");
            });
            stream.write_all(b"*2\r\n$4\r\nECHO\r\n$6000000\r\n").await?;
            stream.write_all(&value).await?;
            assert!(elapsed() >= ms(300));
            stream.write_all(b"\r\n").await?;
            sleep(ms(100)).await;
            let first = stream.read(&mut value).await?;
            assert!(first < 5_000_000);
            stream.read_exact(&mut value[first..]).await?;
            Ok(())
        })
    })
}

/// Checks when a spawned task ticks, by its own clock, if its host has a fault from 250 ms to 650 ms.
fn check_ticks(
    begin: fn(&mut Simulation) -> Result,
    end: fn(&mut Simulation) -> Result,
    expected: &[u128],
) -> Result {
    calm().check(|sim| {
        let ticks = Rc::new(RefCell::new(Vec::new()));
        let log = Rc::clone(&ticks);
        sim.background_host("app", async move || {
            let log = Rc::clone(&log);
            let start = Instant::now();
            tokio::task::spawn_local(async move {
                loop {
                    sleep(ms(100)).await;
                    log.borrow_mut().push(start.elapsed().as_millis());
                }
            });
            pending().await
        });
        sim.block_on("nemesis", async move {
            sleep(ms(250)).await;
            with_cluster(begin)?;
            sleep(ms(399)).await;
            with_cluster(end)
        })?;
        sim.run_for(ms(150))?;
        assert_eq!(*ticks.borrow(), expected);
        Ok(())
    })
}

#[test]
fn a_pause_freezes_spawned_tasks_but_not_their_clock() -> Result {
    check_ticks(|it| Ok(it.pause("app")?), |it| Ok(it.resume("app")?), &[100, 200, 650, 750])
}

#[test]
fn a_crash_drops_spawned_tasks_and_a_restart_begins_anew() -> Result {
    check_ticks(|it| Ok(it.crash("app")?), |it| Ok(it.restart("app")?), &[100, 200, 100])
}

#[test]
fn a_slow_host_handles_its_timers_late() -> Result {
    check_ticks(|it| Ok(it.slow("app", ms(150), ms(400))?), |_| Ok(()), &[100, 200, 401, 551, 651, 751])
}

#[test]
fn a_stream_carries_bytes_and_reports_its_end() -> Result {
    calm().check(|sim| {
        sim.block_on("app", async {
            let mut stream = TcpStream::connect("n1", 6379).await?;
            let mut replies = String::new();
            stream.write_all(b"*1\r\n$4\r\nPI").await?;
            sleep(ms(5)).await;
            stream.write_all(b"NG\r\nQUIT\r\n").await?;
            stream.read_to_string(&mut replies).await?;
            assert_eq!(replies, "+PONG\r\n+OK\r\n");
            rcsim_tokio::stop_node("n1").await?;
            for (node, kind) in [("n1", ErrorKind::ConnectionRefused), ("n99", ErrorKind::NotFound)] {
                assert_eq!(TcpStream::connect(node, 6379).await.err().map(|it| it.kind()), Some(kind));
            }
            rcsim_tokio::start_node("n1")?;
            sleep(ms(200)).await;
            TcpStream::connect("n1", 6379).await?;
            with_cluster(|cluster| cluster.partition(&["app"]))?;
            assert!(timeout(ms(200), TcpStream::connect("n1", 6379)).await.is_err());
            Ok(())
        })
    })
}

/// The test ignores the result of `run`.
fn check_host(code: impl AsyncFn() -> Result + Copy + Send + Sync + 'static) -> Result {
    calm().time_limit(ms(100)).check(|sim| {
        sim.host("app", code);
        _ = sim.run();
        Ok(())
    })
}

#[test]
fn errors_and_panics_in_any_task_fail_the_test() {
    assert_fails(check_host(async || Err("no luck".into())), &["app returned an error: no luck"]);
    let spawned = check_host(async || {
        _ = tokio::spawn(async { panic!("in a task") }).await;
        Ok(())
    });
    assert_fails(spawned, &["app panicked at ", "hosts.rs", "in a task"]);
    let blocking = check_host(async || {
        _ = tokio::task::spawn_blocking(|| panic!("in a thread")).await;
        Ok(())
    });
    assert_fails(blocking, &["in a thread"]);
    assert_fails(calm().check(|_| panic!("in the closure")), &["the test panicked", "in the closure"]);
}

#[test]
fn a_replaced_panic_hook_is_noticed() {
    if role().is_none() {
        let (passed, output) = run_self("user");
        return assert!(passed && output.contains("1 passed"), "{output}");
    }
    let replaced = check_host(async || {
        drop(std::panic::take_hook());
        Ok(())
    });
    assert_fails(replaced, &["the panic hook was replaced"]);
}

#[test]
fn a_host_that_never_ends_does_not_pass() {
    assert_fails(check_host(pending), &["app did not end within the time limit of 100ms"]);
    let killed = check_host(async || {
        with_cluster(|cluster| cluster.crash("app"))?;
        pending().await
    });
    assert_fails(killed, &["app (killed, and not restarted)"]);
    let in_background = calm().check(|sim| {
        sim.background_host("app", pending);
        Ok(())
    });
    assert_fails(in_background, &["no host had to end"]);
    let never_run = calm().time_limit(ms(10)).check(|sim| {
        sim.client("app", pending());
        Ok(())
    });
    assert_fails(never_run, &["app did not end"]);
}

#[test]
fn a_hang_in_a_dead_cluster_names_the_cluster_first() {
    let result = check_host(async || {
        with_cluster(|cluster| cluster.crash("n1").and_then(|()| cluster.crash("n4")))?;
        pending().await
    });
    assert!(result.is_err_and(|it| it.to_string().starts_with("the cluster stayed down")));
}

#[test]
#[ignore = "long"]
fn a_blocking_task_that_holds_up_time_is_named() {
    let result = check_host(async || {
        let (_sender, receiver) = std::sync::mpsc::channel::<()>();
        Ok(tokio::task::spawn_blocking(move || receiver.recv()).await??)
    });
    assert_fails(result, &["not judged: app has held up", "spawn_blocking"]);
}

#[test]
fn a_test_that_proves_nothing_says_why() {
    let brief = |test: Test| test.check(|sim| sim.block_on("app", async { Ok(()) }));
    assert_fails(brief(calm().faults(&[Family::Pause], 1..=1)), &["no host met a fault"]);
    let misspelt = brief(calm().host_faults(&["ap"], HostFault::ALL, 1..=1));
    assert!(misspelt.as_ref().is_err_and(|error| !error.to_string().contains("violated")));
    assert_fails(misspelt, &["\"ap\"", "does not start"]);
    assert_fails(brief(calm().cases(0)), &["0 cases"]);
    assert_fails(brief(Test::new(Simulation::builder().setting("hz", "often"))), &["hz"]);
    let expecting =
        rcsim::parse(r#"{ "name": "x", "expect": [{ "event": "promoted" }] }"#).expect("it is valid");
    assert_fails(brief(Test::from_scenario(expecting)), &["has expectations"]);
    assert_fails(calm().check(|sim| sim.block_on("n1", pending())), &["n1"]);
}

#[test]
fn a_late_host_does_not_escape_a_partition() {
    let result = calm().faults(&[Family::Isolate], 1..=1).check(|sim| {
        sim.run()?;
        sim.cluster().cut("n1", "n2")?;
        sim.cluster().heal();
        sim.block_on("first", async { Ok(()) })?;
        sim.cluster().partition(&["n1"])?;
        sim.block_on("second", async { Ok(()) })
    });
    assert_fails(result, &["second starts during partition", "Test::hosts"]);
}

#[test]
fn no_clock_may_move_without_the_others() {
    let cluster = check_host(async || {
        with_cluster(|cluster| cluster.run_for(ms(50)));
        Ok(())
    });
    assert_fails(cluster, &["without the hosts"]);
    let host = check_host(async || {
        tokio::time::advance(ms(50)).await;
        Ok(())
    });
    assert_fails(host, &["has moved tokio's clock"]);
}
