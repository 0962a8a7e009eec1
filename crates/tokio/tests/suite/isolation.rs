//! Hosts see neither the real clock nor the real network.

#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]
#![expect(clippy::disallowed_types, clippy::disallowed_methods, reason = "users' code has them")]

use std::net::{TcpListener, TcpStream};
use std::sync::mpsc;
use std::thread;
use std::time::{Instant, UNIX_EPOCH};

use rcsim_tokio::Result;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::{assert_fails, calm, ms};

#[test]
fn the_clocks_of_std_are_those_of_the_nodes() -> Result {
    calm().check(|sim| {
        let start = Instant::now();
        sim.run_for(ms(200))?;
        sim.block_on("app", async move {
            sleep(ms(300)).await;
            assert_eq!([start.elapsed(), spawn_blocking(move || start.elapsed()).await?], [ms(500); 2]);
            let mut node = rcsim_tokio::redis::node("redis://n1").await?;
            let (seconds, micros): (u64, u64) = redis::cmd("TIME").query_async(&mut node).await?;
            assert!(UNIX_EPOCH.elapsed()?.abs_diff(ms(seconds * 1_000 + micros / 1_000)) < ms(5));
            let spin = Instant::now();
            while spin.elapsed() < ms(1) {}
            Ok(())
        })
    })
}

#[test]
fn no_real_connection_leaves_a_host_even_if_the_error_is_ignored() -> Result {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    listener.set_nonblocking(true)?;
    for (way, target) in
        [address.to_string(), address.to_string(), "\"localhost\"".to_owned()].iter().enumerate()
    {
        let connect = move || async move {
            match way {
                0 => {
                    _ = redis::Client::open(format!("redis://{address}"))?
                        .get_multiplexed_async_connection()
                        .await
                }
                1 => _ = spawn_blocking(move || TcpStream::connect(address)).await,
                _ => _ = TcpStream::connect(("localhost", address.port())),
            }
            Ok(())
        };
        assert_fails(calm().check(|sim| sim.block_on("app", connect())), &["not judged", target]);
    }
    assert!(listener.accept().is_err());
    TcpStream::connect(("localhost", address.port()))?;
    Ok(())
}

/// Calls `work` on a new thread, and waits for it.
fn on_thread<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    thread::scope(|scope| scope.spawn(work).join().expect("it does not panic"))
}

#[test]
fn no_real_connection_leaves_a_thread_that_descends_from_a_host() -> Result {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    listener.set_nonblocking(true)?;
    let connect = move || drop(TcpStream::connect(address));
    for way in 0..4 {
        let host = move || async move {
            match way {
                0 => _ = thread::spawn(connect).join(),
                1 => on_thread(|| on_thread(connect)),
                2 => spawn_blocking(move || on_thread(connect)).await?,
                _ => on_thread(|| drop(TcpStream::connect(("localhost", address.port())))),
            }
            Ok(())
        };
        let result = calm().check(|sim| sim.block_on("app", host()));
        assert!(listener.accept().is_err(), "way {way} has reached the listener");
        assert_fails(result, &["not judged", "on the real network"]);
    }
    let from_closure = calm().check(|sim| {
        on_thread(connect);
        sim.block_on("app", async { Ok(()) })
    });
    assert_fails(from_closure, &["not judged", &address.to_string()]);
    Ok(())
}

#[test]
fn a_thread_that_outlives_its_test_is_still_refused_and_says_so() -> Result {
    if crate::role().is_none() {
        let (passed, output) = crate::run_self("user");
        assert!(
            passed && output.contains("a thread that a simulation has started tried to reach"),
            "{output}"
        );
        return Ok(());
    }
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    let mut threads = Vec::new();
    calm().check(|sim| {
        threads.push(sim.block_on("app", async move {
            let (release, wait) = mpsc::channel::<()>();
            let connects = thread::spawn(move || wait.recv().is_err() && TcpStream::connect(address).is_ok());
            Ok((release, connects))
        })?);
        Ok(())
    })?;
    assert!(!threads.is_empty());
    for (release, connects) in threads {
        drop(release);
        assert!(!connects.join().expect("it does not panic"));
    }
    Ok(())
}

#[test]
fn other_tests_and_their_threads_keep_the_network_while_a_host_has_a_thread() -> Result {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    let (ask, questions) = mpsc::channel::<mpsc::Sender<bool>>();
    let other_test = thread::spawn(move || {
        for reply in questions {
            _ = reply
                .send(TcpStream::connect(address).and(on_thread(|| TcpStream::connect(address))).is_ok());
        }
    });
    calm().check(move |sim| {
        let ask = ask.clone();
        sim.block_on("app", async move {
            let (reply, answer) = mpsc::channel();
            assert!(on_thread(move || ask.send(reply).is_ok() && answer.recv() == Ok(true)));
            Ok(())
        })
    })?;
    other_test.join().expect("it does not panic");
    Ok(())
}

#[cfg(feature = "tracing")]
#[test]
fn a_log_line_has_its_host_and_the_virtual_time() -> Result {
    if crate::role().is_none() {
        let (_, output) = crate::run_self("user");
        assert!(output.contains(" 0.250000000s  WARN host{name=\"app\"}"), "{output}");
        assert!(
            output.contains("it passed 1 case with 0 served requests; no host met a fault\n"),
            "{output}"
        );
        return Ok(());
    }
    static START: std::sync::LazyLock<Instant> = std::sync::LazyLock::new(Instant::now);
    let timer: fn(&mut tracing_subscriber::fmt::format::Writer<'_>) -> _ =
        |line| write!(line, " {:.9}s", START.elapsed().as_secs_f64());
    let _scope = tracing::subscriber::set_default(tracing_subscriber::fmt().with_timer(timer).finish());
    calm().check(|sim| {
        sim.block_on("app", async {
            tracing::warn!("early");
            sleep(ms(250)).await;
            tracing::warn!("late");
            Ok(())
        })
    })
}
