//! One seed is one run, and a failure's command repeats it.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::thread;

use rcsim_tokio::Result;
use rcsim_tokio::prelude::*;
use tokio::time::sleep;

use crate::{assert_fails, calm, failure_and_its_repetition, ms, role, run_self};

/// The client picks nodes and retry delays with `rand`, and keeps its connections in a `HashMap`.
async fn work() -> Result {
    let Ok(mut redis) = rcsim_tokio::redis::cluster().await else { return Ok(()) };
    while !faults_are_over() {
        let command = redis::cmd("EVAL").arg(&["redis.call('INCR', KEYS[1])", "1"]).arg(random() % 8).clone();
        _ = tokio::time::timeout(ms(4_000), command.exec_async(&mut redis)).await;
        sleep(ms(if cfg!(tokio_unstable) { 300 + toss().await } else { 300 })).await;
    }
    Ok(())
}

fn random() -> u64 {
    RandomState::new().hash_one(0)
}

async fn toss() -> u64 {
    tokio::select! { () = async {} => 0, () = async {} => 1 }
}

/// A line for the cases of each seed.
fn fingerprints(seeds: impl Iterator<Item = u64>) -> BTreeSet<String> {
    let hosts = ["alice", "bob"];
    let mut lines = BTreeSet::new();
    for seed in seeds {
        let test = Test::new(Simulation::builder().setting("cluster-node-timeout", "1s")).seed(seed).cases(1);
        let result =
            test.faults(&Family::ALL, 1..=3).host_faults(&hosts, HostFault::ALL, 0..=2).check(|sim| {
                hosts.iter().for_each(|name| sim.host(name, work));
                sim.run()?;
                lines.insert(format!("seed {seed}: {}", sim.cluster().fingerprint()));
                Ok(())
            });
        if result.is_err() {
            assert_fails(result, &["no host met a fault"]);
        }
    }
    lines
}

/// The other process takes the seeds backwards, and on two threads at once.
fn compare_processes(count: u64) {
    if role().is_some() {
        return thread::scope(|scope| {
            for skipped in 0..2 {
                let seeds = (0..count).rev().skip(skipped).step_by(2);
                scope.spawn(|| fingerprints(seeds).iter().for_each(|line| eprintln!("{line}")));
            }
        });
    }
    let here = fingerprints(0..count);
    let (passed, output) = run_self("twin");
    let differing = Vec::from_iter(here.iter().filter(|line| !output.contains(*line)));
    assert!(passed && here.len() as u64 >= count && differing.is_empty(), "{differing:?}\n{output}");
}

#[test]
#[ignore = "slow"]
fn cases_repeat_across_processes() {
    compare_processes(3);
}

#[test]
#[ignore = "long"]
fn two_hundred_cases_repeat() {
    compare_processes(200);
}

#[test]
fn entropy_is_seeded_only_on_the_thread_of_the_simulation() -> Result {
    let mut inside = BTreeSet::new();
    let mut outside = BTreeSet::new();
    calm().cases(3).check(|sim| {
        inside.insert(sim.block_on("app", async { Ok(random()) })?);
        outside.extend(thread::scope(|scope| scope.spawn(random).join()));
        Ok(())
    })?;
    assert_eq!((inside.len(), outside.len()), (1, 3));
    Ok(())
}

#[test]
fn the_seeding_passes_its_own_check() {
    let report = calm().check(|_| Err("on purpose".into())).expect_err("it fails").to_string();
    assert!(report.contains("A second run was identical") && !report.contains("seeded-entropy"), "{report}");
}

#[test]
fn select_repeats_or_the_report_names_the_flag() {
    let result = calm().check(|sim| {
        sim.block_on("app", async {
            for _ in 0..64 {
                rcsim_tokio::note(toss().await);
            }
            Err("on purpose".into())
        })
    });
    match cfg!(tokio_unstable) {
        true => assert_fails(result, &["A second run was identical."]),
        false => assert_fails(result, &["It does not repeat", "--cfg tokio_unstable"]),
    }
}

#[test]
fn a_failure_that_does_not_repeat_still_fails_and_says_so() {
    let mut is_first = true;
    let result = calm().check(|sim| {
        assert!(!std::mem::take(&mut is_first), "only once");
        sim.block_on("app", async { Ok(()) })
    });
    assert_fails(result, &["only once", "It does not repeat", "state that outlives a case"]);
}

#[test]
#[ignore = "slow"]
fn the_printed_command_repeats_the_smallest_case() -> Result {
    if role().is_none() {
        let report = failure_and_its_repetition("user");
        assert!(report.contains("started twice") && report.contains("was shrunk"), "{report}");
        return Ok(());
    }
    let test = Test::new(Simulation::builder()).faults(&Family::ALL, 2..=2);
    test.host_faults(&["app"], &[HostFault::Crash], 1..=2).check(|sim| {
        sim.host("app", async || {
            assert!(rcsim_tokio::elapsed().is_zero(), "started twice");
            work().await
        });
        sim.run()
    })
}
