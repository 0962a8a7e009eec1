//! Ordinary async Rust in a `Program` of the crate `rcsim`, which has neither tokio nor `futures` to test it with.

use std::future::pending;
use std::sync::Arc;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use rcsim::prelude::*;
use tokio::sync::{Notify, oneshot};
use tokio::{join, select};

use crate::{ms, role, run_self};

fn cluster() -> Simulation {
    Simulation::builder().build().expect("the defaults are valid")
}

fn run<F: Future<Output: Send> + Send + 'static>(program: fn(Shell) -> F) -> F::Output {
    cluster().run_async("app", ms(20_000), program).expect("it ends")
}

async fn connect(shell: &Shell) -> Connection {
    shell.connect("n1", 6379).await.expect("n1 runs")
}

async fn ask(node: &mut Connection, line: &str) -> String {
    node.ask(Command::new(line.split(' ')))
        .await
        .map_or_else(|why| why.to_string(), |reply| reply.to_string())
}

async fn pings(shell: Shell) -> usize {
    let ping = |_| async { ask(&mut connect(&shell).await, "PING").await };
    let replies: Vec<_> = FuturesUnordered::from_iter((0..40).map(ping)).collect().await;
    replies.iter().filter(|reply| *reply == "PONG").count()
}

#[test]
fn one_shell_serves_many_futures_with_their_own_wakers() {
    assert_eq!(run(pings), 40);
}

#[test]
fn a_cancelled_sleep_does_not_end_a_later_one() {
    let end_ms = run(|shell| async move {
        let timer = shell.beside();
        select! { () = shell.sleep_for(ms(10)) => (), () = timer.sleep_for(ms(100)) => () }
        shell.sleep_for(ms(200)).await;
        join!(timer.sleep_for(ms(5_000)), shell.sleep_for(ms(10)));
        shell.now_ms().await
    });
    assert_eq!(end_ms, 5_210);
}

#[test]
fn cancelled_requests_leave_no_reply_timeout_or_connection_behind() {
    run(|shell| async move {
        connect(&shell).now_or_never();
        let mut node = connect(&shell).await;
        node.ask_with_timeout(Command::new(["BLPOP", "b", "0.2"]), ms(50)).now_or_never();
        assert_eq!(ask(&mut node, "PING").await, "PONG");
        assert!(ask(&mut node, "INFO clients").await.contains("connected_clients:1"));
        ask(&mut node, "SUBSCRIBE news").await;
        select! { _ = node.next_reply() => panic!("there is no news"), () = shell.sleep_for(ms(10)) => () }
        let mut answered = Box::pin(node.next_reply());
        answered.as_mut().now_or_never();
        let mut other = connect(&shell).await;
        ask(&mut other, "PUBLISH news hello").await;
        shell.sleep_for(ms(10)).await;
        drop(answered);
        assert!(node.next_reply().await.is_ok_and(|reply| reply.to_string().contains("hello")));
        for line in ["QUIT", "PING"] {
            ask(&mut other, line).now_or_never();
        }
        assert_eq!(ask(&mut other, "PING").await, ConnectionClosed.to_string());
    });
}

#[test]
fn a_message_on_a_channel_arrives_at_once() {
    let at_ms = run(|shell| async move {
        let (sender, receiver) = oneshot::channel();
        let send = async {
            shell.sleep_for(ms(100)).await;
            _ = sender.send(());
            shell.sleep_for(ms(9_000)).await;
        };
        let receive = async {
            _ = receiver.await;
            shell.now_ms().await
        };
        join!(biased; receive, send).0
    });
    assert_eq!(at_ms, 100);
}

#[test]
fn a_program_with_shared_state_is_woken_from_outside_and_its_fork_warns() {
    if role().is_none() {
        let (passed, output) = run_self("fork");
        return assert!(passed && output.matches("replays the program \"waiter\"").count() == 1, "{output}");
    }
    let mut cluster = cluster();
    let signal = Arc::new(Notify::new());
    let shared = Arc::clone(&signal);
    let failure = cluster.run_async("waiter", ms(50), move |_| Arc::clone(&shared).notified_owned());
    let saved = std::fs::read_to_string(failure.expect_err("it waits").file.expect("it is saved"));
    assert!(saved.is_ok_and(|text| !text.contains("waiter")), "it is no command of redis-cli");
    assert!(cluster.fork().is_ok());
    signal.notify_one();
    cluster.run_for(ms(1));
    assert!(cluster.programs()[0].ended.is_some() && cluster.fork().is_ok());
}

#[test]
fn a_fork_replays_wakers_too() {
    let mut cluster = cluster();
    cluster.start_program(
        "app",
        "pings",
        Program::new(|shell| Box::pin(pings(shell).map(|count| count as i32))),
    );
    let mut forks = Vec::new();
    while cluster.programs()[0].ended.is_none() {
        forks.push(cluster.fork().expect("it captures nothing"));
        (0..20).for_each(|_| _ = cluster.step());
    }
    for mut fork in forks {
        fork.run_for(ms(50));
        assert_eq!(fork.programs(), cluster.programs());
    }
}

#[test]
fn extreme_programs_neither_panic_nor_stop_the_time() {
    assert_eq!(run(|shell| async move { shell.draw(0).await }), 0);
    assert!(cluster().run_async("", ms(5), |_| pending::<()>()).is_err());
    assert!(
        cluster()
            .run_async("app", ms(5), |shell| async move { shell.sleep_for(Duration::MAX).await })
            .is_err()
    );
    let busy = cluster().run_async("app", ms(5), |_| async {
        loop {
            tokio::task::yield_now().await;
        }
    });
    assert!(busy.is_err());
}
