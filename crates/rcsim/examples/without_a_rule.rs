//! Are faster failovers possible without breaking a guarantee?
//!
//! After the death of a master Redis waits twice: the replica waits half a second before it asks for votes, and each
//! voter waits for its disk before it answers. Each wait is a rule that can be switched off. The example runs the
//! same clusters with all rules and without each of the two. Without the first rule failovers are faster and nothing
//! breaks; without the second they are a millisecond faster and a guarantee is broken.
//!
//! ```text
//! cargo run --release --example without_a_rule
//! ```

use rcsim::prelude::*;

const SEEDS: u64 = 20;
/// A slot of the master that dies.
const LOST: &str = "{basket:0}";

/// The result without one rule.
struct RuleTest {
    /// The average time without a master for the slots, in microseconds.
    gap_us: u64,
    /// The violated invariants, by id, with the text of the first finding.
    broken: Vec<(String, String)>,
}

/// Kills a master, then waits until its replica serves the slots and the cluster is stable.
fn failover(without: Option<Rule>, seed: u64) -> Result<(u64, Vec<Finding>), rcsim::Error> {
    let mut builder = Simulation::builder().setting("cluster-node-timeout", "2000").seed(seed);
    if let Some(rule) = without {
        builder = builder.without(rule);
    }
    let mut cluster = builder.build()?;
    cluster.run_for(Span::from_secs(5));
    cluster.act(Action::Crash(Target::Node("n1".to_owned())));
    let died = cluster.now();
    let heir = cluster.place("n4")?;
    let serves = |world: &dyn WorldView| {
        let node = world.node(heir);
        node.is_some_and(|node| node.accepts_write(key_slot(LOST.as_bytes())))
    };
    assert!(cluster.run_until(Span::from_secs(60), serves), "seed {seed}: nobody takes over");
    let gap_us = (cluster.now().as_nanos() - died.as_nanos()) / 1_000;
    cluster.run_for(Span::from_secs(60));
    Ok((gap_us, cluster.finish().findings))
}

fn attempt(without: Option<Rule>) -> Result<RuleTest, rcsim::Error> {
    let mut trial = RuleTest { gap_us: 0, broken: Vec::new() };
    for seed in 1..=SEEDS {
        let (gap_us, findings) = failover(without, seed)?;
        trial.gap_us += gap_us / SEEDS;
        // Findings that the real 7.0.15 shows too are not caused by the missing rule.
        for finding in findings.into_iter().filter(|finding| finding.known_as.is_none()) {
            if trial.broken.iter().all(|(id, _)| *id != finding.id) {
                trial.broken.push((finding.id, finding.text));
            }
        }
    }
    Ok(trial)
}

fn main() -> Result<(), rcsim::Error> {
    let faithful = attempt(None)?;
    println!("all rules kept: nobody serves for {} ms", faithful.gap_us / 1_000);
    assert!(faithful.broken.is_empty(), "{:?}", faithful.broken);

    let hasty = attempt(Some(Rule::FixedDelay))?;
    println!("without {}: {} ms, and nothing breaks", Rule::FixedDelay, hasty.gap_us / 1_000);
    assert!(hasty.broken.is_empty(), "{:?}", hasty.broken);
    assert!(hasty.gap_us + 300_000 < faithful.gap_us, "it saves most of half a second");

    let careless = attempt(Some(Rule::VoteIsDurable))?;
    println!("without {}: {} ms, and these break:", Rule::VoteIsDurable, careless.gap_us / 1_000);
    careless.broken.iter().for_each(|(id, text)| println!("  {id}: {text}"));
    assert!(careless.broken.iter().any(|(id, _)| id == "S2"), "a vote that is not on the disk is noticed");
    Ok(())
}

#[test]
#[ignore = "slow"]
fn half_a_second_can_be_saved_and_the_disk_cannot() {
    main().expect("the cluster is well set up");
}
