//! Tests the retry policy of a client library: may a command be sent again after a timeout?
//!
//! The client below counts visits with INCR. It follows MOVED, tries other nodes when one is down, and doubles the
//! pause between attempts. If the reply is missing, the command may or may not have been executed. The careful policy
//! gives up in this case; the eager policy retries. Both run against the same clusters, whose masters pause for a
//! while. The careful client never counts a visit twice; for the eager client the example finds a seed with which it
//! does.
//!
//! ```text
//! cargo run --release --example retry_policy
//! ```

use std::collections::BTreeMap;

use rcsim::prelude::*;

const NODES: [&str; 6] = ["n1", "n2", "n3", "n4", "n5", "n6"];
const MS: u64 = 1_000_000;
const VISITS: u32 = 200;

/// The retry policy.
#[derive(Clone, Copy, Debug)]
struct RetryPolicy {
    /// Attempts before the client gives up.
    attempts: u32,
    /// Pause before the second attempt; it doubles after each attempt.
    pause_ms: u64,
    /// Reply timeout.
    timeout_ms: u64,
    /// Whether to retry a command whose reply is missing.
    repeats_unknown: bool,
}

const CAREFUL: RetryPolicy =
    RetryPolicy { attempts: 8, pause_ms: 20, timeout_ms: 250, repeats_unknown: false };
const EAGER: RetryPolicy = RetryPolicy { repeats_unknown: true, ..CAREFUL };

/// Why an attempt failed.
enum AttemptError {
    /// The command was not executed, so it is safe to retry.
    NotDone { at_once: bool },
    /// The reply is missing.
    Unknown,
}

struct RetryingClient {
    shell: Shell,
    policy: RetryPolicy,
    address: (String, u16),
    connection: Option<Connection>,
}

impl RetryingClient {
    fn new(shell: Shell, policy: RetryPolicy) -> RetryingClient {
        RetryingClient { shell, policy, address: (NODES[0].to_owned(), 6379), connection: None }
    }

    /// Sends a command with retries; `None` if it is unknown whether it was executed.
    async fn call(&mut self, words: &[&str]) -> Option<Reply> {
        let mut pause_ms = self.policy.pause_ms;
        for _ in 0..self.policy.attempts {
            match self.attempt(Command::new(words)).await {
                Ok(reply) => return Some(reply),
                Err(AttemptError::Unknown) if !self.policy.repeats_unknown => return None,
                Err(AttemptError::NotDone { at_once: true }) => {}
                Err(_) => {
                    self.shell.sleep(pause_ms * MS).await;
                    pause_ms *= 2;
                }
            }
        }
        None
    }

    async fn attempt(&mut self, command: Command) -> Result<Reply, AttemptError> {
        if self.connection.is_none() {
            let (host, port) = self.address.clone();
            match self.shell.connect(&host, port).await {
                Ok(connection) => self.connection = Some(connection),
                Err(_) => return Err(self.try_another_node().await),
            }
        }
        let connection = self.connection.as_mut().expect("it was opened above");
        let Ok(reply) = connection.ask_within(command, self.policy.timeout_ms * MS).await else {
            self.try_another_node().await;
            return Err(AttemptError::Unknown);
        };
        match &reply {
            Reply::Error(text) if text.starts_with("MOVED ") => {
                self.address = moved_to(text);
                self.connection = None;
                Err(AttemptError::NotDone { at_once: true })
            }
            Reply::Error(_) => Err(AttemptError::NotDone { at_once: false }),
            _ => Ok(reply),
        }
    }

    /// Switches to another node, which knows the way.
    async fn try_another_node(&mut self) -> AttemptError {
        let index = self.shell.draw(NODES.len() as u32).await as usize;
        self.address = (NODES[index].to_owned(), 6379);
        self.connection = None;
        AttemptError::NotDone { at_once: false }
    }
}

/// Parses `MOVED 866 10.0.0.2:6379`.
fn moved_to(text: &str) -> (String, u16) {
    let (host, port) = text.rsplit(' ').next().and_then(|it| it.rsplit_once(':')).expect("RD-11: it ends so");
    (host.to_owned(), port.parse().expect("a port is a number"))
}

/// Counts visits. Prints how many were certainly counted, how many may have been counted, and the value of the
/// counter.
fn count_visits(policy: RetryPolicy) -> Program {
    Program::new(move |shell| {
        Box::pin(async move {
            let mut client = RetryingClient::new(shell.clone(), policy);
            let mut certain = 0;
            let mut perhaps = 0;
            for _ in 0..VISITS {
                match client.call(&["INCR", "visits"]).await {
                    Some(_) => certain += 1,
                    None => perhaps += 1,
                }
                shell.sleep(50 * MS).await;
            }
            shell.sleep(5_000 * MS).await;
            let Some(Reply::Bulk(value)) = client.call(&["GET", "visits"]).await else { return 1 };
            shell.print(&format!("certain {certain}\nperhaps {perhaps}\ncounted {}\n", value.escape_ascii()));
            0
        })
    })
}

/// How many visits were counted too often. Negative if writes were lost with a master.
fn surplus(policy: RetryPolicy, seed: u64) -> Result<i64, rcsim::Error> {
    let mut cluster = Simulation::builder().setting("cluster-node-timeout", "2000").seed(seed).build()?;
    cluster.start_program("application", "visitor", count_visits(policy));
    for _ in 0..3 {
        cluster.run_for(Span::from_millis(2_000 + seed % 10 * 77));
        let length = Some(Span::from_millis(300 + seed * 37 % 900));
        cluster.act(Action::Pause { who: Target::Masters, length });
    }
    let a_minute = Span::from_secs(60);
    while cluster.programs()[0].ended.is_none() {
        cluster.run_for(a_minute);
    }
    let run = &cluster.programs()[0];
    assert_eq!(run.ended.map(|end| end.status), Some(0), "the counter can be read at the end");
    let shown = run.shown();
    let numbers: BTreeMap<&str, i64> = shown
        .lines()
        .filter_map(|line| line.split_once(' '))
        .map(|(name, number)| (name, number.parse().expect("the visitor prints numbers")))
        .collect();
    Ok(numbers["counted"] - numbers["certain"] - numbers["perhaps"])
}

fn main() -> Result<(), rcsim::Error> {
    for seed in 1..=30 {
        let surplus = surplus(CAREFUL, seed)?;
        assert!(surplus <= 0, "seed {seed}: the careful client counted {surplus} visits twice");
    }
    println!("careful: no visit was counted twice with 30 seeds");
    for seed in 1..=30 {
        let surplus = surplus(EAGER, seed)?;
        if surplus > 0 {
            println!("eager: with seed {seed} {surplus} visits were counted twice");
            return Ok(());
        }
    }
    panic!("the eager client was lucky with 30 seeds, which cannot be");
}

#[test]
#[ignore = "slow"]
fn the_careful_client_counts_no_visit_twice_and_the_eager_one_does() {
    main().expect("the cluster is well set up");
}
