//! Writes that a master with `appendfsync always` answers: one fsync is for all replies of a turn (LP-6).

use rcsim_runner::Options;
use rcsim_scenario::{ClientSpec, Distribution, Pacing, Ratio, Scenario, Span};

use super::comparison::{FigureComparison, Mark};
use super::reference::Reference;
use super::sample::Sample;

/// How long the clients write, in seconds.
const FOR_S: u64 = 10;

/// Compares the writes of twenty clients, on a disk on which one client gets on as it did on the real one.
pub(super) fn compare() -> Result<FigureComparison, String> {
    let reference = Reference::read("group_commit")?;
    let of = |clients: &str| reference.only("clients", clients).sample("writes_per_s");
    let alone = of("1").median().ok_or("group_commit.csv has no run with one client")?;
    let fsync = Span::from_micros((1e6 / alone) as u64);
    Ok(FigureComparison {
        title: format!("appendfsync always, where one client writes {alone:.0} times per second"),
        figure: "writes_per_s, 20 clients".to_owned(),
        simulated: Sample::new((1..=4).map(|seed| writes_per_second(20, fsync, seed)).collect()),
        measured: of("20"),
        mark: Mark::Near,
    })
}

fn writes_per_second(clients: u32, fsync: Span, seed: u64) -> f64 {
    let mut scenario = Scenario::named("group commit");
    scenario.cluster.set_version(rcsim_protocol::Version::Redis70);
    scenario.cluster.masters = 1;
    scenario.cluster.replicas = 0;
    let settings = [("appendonly", "yes"), ("appendfsync", "always")];
    scenario.cluster.settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    scenario.disk.fsync = Distribution::Constant(fsync);
    scenario.network.latency = Distribution::Constant(Span::from_micros(20));
    scenario.clients = vec![ClientSpec {
        pacing: Pacing::Closed,
        concurrency: Some(clients),
        reads: Ratio::ZERO,
        ..ClientSpec::named("writers")
    }];
    scenario.until = Span::from_secs(FOR_S);
    scenario.set_end(rcsim_scenario::RunEnd::Until);
    rcsim_runner::run(&scenario, &Options::seeded(seed)).clients.ok as f64 / FOR_S as f64
}
