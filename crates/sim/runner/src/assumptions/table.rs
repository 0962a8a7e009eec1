//! The values that can decide a verdict although no default can be right for them: when each matters, and its plausible range.
//!
//! Every row that is added makes some runs several times as slow.

use rcsim_observe::assumption::AssumedValue;
use rcsim_observe::summary::ProgramRun;
use rcsim_observe::{EventKind, Summary};
use rcsim_protocol::Settings;
use rcsim_scenario::{Bandwidth, Scenario, Size};

/// A row of the table.
pub(super) struct Assumption {
    pub(super) value: AssumedValue,
    /// Whether the value has played a part in this run.
    pub(super) matters: fn(&Scenario, &Summary) -> bool,
    /// The ends of its range, unless they are the default.
    pub(super) ends: fn(&Scenario) -> Vec<End>,
    pub(super) how_to_measure: &'static str,
}

/// One end of a range.
pub(super) struct End {
    pub(super) words: String,
    /// The paths and values of `--set`.
    pub(super) overrides: Vec<(String, String)>,
}

pub(super) const ASSUMPTIONS: [Assumption; 4] = [
    Assumption {
        value: AssumedValue::Data,
        matters: copies_or_loads_data,
        ends: large_data,
        how_to_measure: r#"take `bytes` from used_memory in a master's INFO and `keys` from its DBSIZE, or write "none" if they are tiny"#,
    },
    Assumption {
        value: AssumedValue::Fsync,
        // A candidate saves its new epoch before the others hear of it. The longer that takes, the more candidates pick the
        // same epoch, and each master votes for only one of them.
        matters: |_, run| run.impact.competing_elections.is_some(),
        // From NVMe with power-loss protection to a busy virtual machine.
        ends: |_| ["100us", "10ms"].map(|time| end(format!("an fsync of {time}"), "disk.fsync", time)).into(),
        how_to_measure: "measure it on a server's disk, for example with `fio --name=f --rw=write --size=1m --fdatasync=1`",
    },
    Assumption {
        value: AssumedValue::DataRates,
        matters: |plan, run| plan.data.is_some() && run.impact.fullest_sync_percent >= FULL_ENOUGH_PERCENT,
        ends: other_rates,
        how_to_measure: "divide the size of an RDB file by rdb_last_bgsave_time_sec for `save`, and by the time that a \
                         restart takes to load it for `load`",
    },
    Assumption {
        value: AssumedValue::Latency,
        matters: has_many_round_trips,
        ends: |_| vec![end("a latency of 100us".to_owned(), "network.latency", "100us")],
        how_to_measure: "take half of the time that `ping` shows between two servers",
    },
];

/// The data of each shard at the large end.
const LARGE_DATA: Size = Size(2_000_000_000);
const BYTES_PER_KEY: u64 = 1_000;
/// At half the speed, a full sync that fills this much of its output buffer comes close to the limit.
const FULL_ENOUGH_PERCENT: u64 = 40;
/// On the default network, a program needs about 5 s for so many commands.
const MANY_ROUND_TRIPS: u64 = 3_000;
const LONG_PROGRAM_NS: u64 = 5_000_000_000;

fn end(words: String, path: &str, value: &str) -> End {
    End { words, overrides: vec![(path.to_owned(), value.to_owned())] }
}

fn count(run: &Summary, kind: EventKind) -> u64 {
    run.coverage.get(kind.name()).copied().unwrap_or(0)
}

/// The keys of `data` move in bulk, so the round trips of such a reshard show only in its duration.
fn has_many_round_trips(plan: &Scenario, run: &Summary) -> bool {
    let is_long =
        |it: &ProgramRun| it.ended.map_or(run.sim_ns, |end| end.at_ns) - it.started_ns >= LONG_PROGRAM_NS;
    count(run, EventKind::ProgramAsked) >= MANY_ROUND_TRIPS
        || (plan.data.is_some()
            && count(run, EventKind::KeysMigrated) > 0
            && run.programs.iter().any(is_long))
}

/// A node that restarts would load its data, even if it has none to load in this run. Only a cluster that exists at time 0 can
/// be given data.
fn copies_or_loads_data(plan: &Scenario, run: &Summary) -> bool {
    let has_cluster = plan.cluster.formed && !plan.cluster.is_absent();
    has_cluster && count(run, EventKind::FullResync) + count(run, EventKind::Started) > 0
}

/// A cluster with a `maxmemory` cannot have more data than fit well below it.
fn large_data(plan: &Scenario) -> Vec<End> {
    let mut settings = Settings::default();
    for (name, value) in plan.cluster.settings.iter().filter(|(name, _)| name == "maxmemory") {
        settings.set(name, value).expect("the scenario was checked");
    }
    let bytes = match settings.maxmemory {
        0 => LARGE_DATA,
        limit => Size(LARGE_DATA.0.min((limit / 4 * 3).next_multiple_of(BYTES_PER_KEY))),
    };
    let data = format!(r#"{{"bytes":"{bytes}","keys":{}}}"#, bytes.0 / BYTES_PER_KEY);
    vec![end(format!("{bytes} in each shard"), "data", &data)]
}

fn other_rates(plan: &Scenario) -> Vec<End> {
    let Some(rates) = plan.data.as_ref().map(|data| data.rates) else { return Vec::new() };
    let scaled = |words: &str, halves: u64| {
        let rate = |key, usual: Bandwidth| {
            (format!("data.rates.{key}"), Bandwidth(usual.0 * halves / 2).to_string())
        };
        End {
            words: format!("saves and loads at {words} the default speed"),
            overrides: vec![rate("save", rates.save), rate("load", rates.load)],
        }
    };
    vec![scaled("half", 1), scaled("twice", 4)]
}
