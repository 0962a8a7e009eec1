//! Does a cluster of real servers keep its data through a rolling upgrade?
//!
//! Six nodes run the old binary. Each node is killed and restarted with the new binary, replicas first; a master hands its
//! slots over first. All of it happens in virtual time, and a seed always gives the same run.
//!
//! ```text
//! cargo run --release --features binaries --example real_upgrade -- /usr/bin/redis-server ./valkey-server
//! ```

use std::error::Error;

use rcsim::binaries::Servers;
use rcsim::prelude::*;

/// The versions that stand for the two binaries, whatever their real releases are.
const OLD: Version = Version::Redis70;
const NEW: Version = Version::Valkey91;
const TIME_LIMIT: Duration = Duration::from_secs(30);
/// Longer than the time limits of all invariants, with the default node timeout.
const RECOVERY: Duration = Duration::from_secs(120);

fn upgrade(cluster: &mut Simulation, node: &str) -> Result<(), Box<dyn Error>> {
    cluster.crash(node)?;
    cluster.restart_as(node, NEW)?;
    cluster.run_for(Duration::from_secs(1));
    cluster.reaches(State::ReplicasAttached, TIME_LIMIT)?;
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let paths: Vec<String> = std::env::args().skip(1).collect();
    let [old, new] = &paths[..] else { return Err("give the paths of the old and the new server".into()) };
    let servers = Servers::all(old)?.version(NEW, new)?;
    keeps_its_data(builder().build_with(&servers)?)
}

pub(crate) fn builder() -> Builder {
    let writer =
        ClientSpec { rate: Rate { count: 20, per: Span::from_secs(1) }, ..ClientSpec::named("writer") };
    Simulation::builder().version(OLD).client(writer)
}

pub(crate) fn keeps_its_data(mut cluster: Simulation) -> Result<(), Box<dyn Error>> {
    cluster.run_for(Duration::from_secs(1));

    for (master, replica) in [("n1", "n4"), ("n2", "n5"), ("n3", "n6")] {
        upgrade(&mut cluster, replica)?;
        cluster.command(replica, ["CLUSTER", "FAILOVER"])?;
        cluster.run_for(Duration::from_secs(2));
        upgrade(&mut cluster, master)?;
        println!("{}: {master} and {replica} run the new binary", cluster.now());
    }

    cluster.run_for(RECOVERY);
    cluster.check_servers()?;
    for binary in cluster.binary_report().binaries {
        println!("{} {} ran on {} nodes", binary.product, binary.release, binary.places.len());
    }
    let summary = cluster.into_summary();
    let verdict = rcsim::verdict_line(&summary);
    if summary.verdict != Verdict::Passed || !summary.losses.is_empty() {
        return Err(verdict.into());
    }
    println!("{verdict}");
    Ok(())
}
