//! Measures healthy clusters of 6, 50, 200 and 1,000 nodes: virtual seconds per real second.
//!
//! `cargo bench -p rcsim-runner`; `rcsim bench` measures the same and prints a table. Items are virtual seconds, so
//! the throughput column shows virtual seconds per second. The time to form the cluster is not included.

use divan::counter::ItemsCount;

fn main() {
    divan::main();
}

#[divan::bench(args = [(6, 600), (50, 60), (200, 10), (1000, 2)], sample_count = 5, sample_size = 1)]
fn healthy_cluster(bencher: divan::Bencher<'_, '_>, (nodes, seconds): (u32, u32)) {
    bencher
        .counter(ItemsCount::new(seconds))
        .with_inputs(|| rcsim_runner::BenchCluster::formed(nodes, 1))
        .bench_local_values(|mut cluster| cluster.run(u64::from(seconds) * 1000));
}
