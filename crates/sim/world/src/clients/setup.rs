//! Converts the scenario's description of a client to the configuration of that client.

use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_client::{
    ClientSetup, OperationPace, Policy, ReadFrom, Spread, WorkloadConfig, WorkloadKind, profile, profiles,
};
use rcsim_scenario::{ClientSpec, Pacing, Profile, ReadsFrom, Scenario, Workload};

use crate::quantities::longest_latency_ns;

/// An operation counts as unanswered after at least this time, plus the time for which its commands may block.
const OVERDUE_NS: u64 = 1_000_000_000;
/// The number of one-way trips that an operation may need to connect, be redirected and get its reply.
const MAX_TRIPS: u64 = 8;

/// The configuration of the client with this index. `seeds` are the addresses of all nodes.
pub(super) fn client_setup(
    index: u32,
    spec: &ClientSpec,
    scenario: &Scenario,
    mut seeds: Vec<SocketAddr>,
) -> ClientSetup {
    // Each client contacts a different node first.
    let first = index as usize % seeds.len().max(1);
    seeds.rotate_left(first);
    let name: Arc<str> = Arc::from(spec.name.as_str());
    let interval_ns = match spec.pacing {
        Pacing::Closed => 0,
        Pacing::Steady | Pacing::Paced | Pacing::Open => spec.rate.interval().as_nanos(),
    };
    ClientSetup {
        index,
        policy: client_policy(spec),
        pace: OperationPace {
            interval_ns,
            think_ns: spec.think.as_nanos(),
            concurrency: spec.most_in_flight().unwrap_or(u32::MAX),
            burst: spec.burst,
            open: spec.pacing == Pacing::Open,
            patience_ns: OVERDUE_NS.max(MAX_TRIPS * longest_latency_ns(scenario))
                + spec.any_wait().map_or(0, |wait| wait.timeout.as_nanos())
                + to_workload_kind(spec.workload).blocks_ns(),
            due_from_start: scenario.cluster.formed,
        },
        load: WorkloadConfig {
            work: to_workload_kind(spec.workload),
            prefix: spec.prefix.as_deref().map_or_else(|| Arc::clone(&name), Arc::from),
            keys: spec.keys,
            spread: match spec.spread {
                rcsim_scenario::Spread::Uniform => Spread::Uniform,
                rcsim_scenario::Spread::Zipf => Spread::Zipf,
                rcsim_scenario::Spread::Hot => Spread::Hot,
            },
            group: spec.group,
            read_ratio: (spec.reads.numerator, spec.reads.denominator),
            for_ms: spec.life.as_nanos() / 1_000_000,
            load_ns: spec.load.as_nanos(),
            wait: spec.any_wait().map(|wait| (wait.replicas, wait.timeout.as_nanos() / 1_000_000)),
            is_wait_aof: spec.wait_aof.is_some(),
        },
        password: spec.password.as_deref().map(Into::into),
        name,
        seeds,
    }
}

/// The timeouts and retry rules of a client: its library's defaults, overridden by the scenario.
pub(crate) fn client_policy(spec: &ClientSpec) -> Policy {
    let known = profile(spec.profile.word()).unwrap_or(&profiles()[0]);
    let mut policy = known.policy.clone();
    // A careful client lets its own WAIT end. Real libraries do not, so their profiles stay as they are.
    if let (Profile::Plain, Some(wait)) = (spec.profile, spec.any_wait()) {
        if wait.timeout.as_nanos() >= policy.timeout_ns {
            policy.timeout_ns = policy.timeout_ns.saturating_add(wait.timeout.as_nanos());
        }
        // WAITAOF blocks its connection for up to a second, even in a healthy cluster.
        if spec.wait_aof.is_some() {
            policy.share_no_connection();
        }
    }
    if let Some(timeout) = spec.timeout {
        policy.set_timeout(timeout.as_nanos());
    }
    policy.retries = spec.retries.unwrap_or(policy.retries);
    policy.redirects = spec.redirects.unwrap_or(policy.redirects);
    policy.read_from = match spec.reads_from {
        None => policy.read_from,
        Some(ReadsFrom::Master) => ReadFrom::Master,
        Some(ReadsFrom::Replica) => ReadFrom::Replica,
        Some(ReadsFrom::Any) => ReadFrom::Any,
    };
    policy
}

fn to_workload_kind(workload: Workload) -> WorkloadKind {
    match workload {
        Workload::Registers => WorkloadKind::Registers,
        Workload::Counters => WorkloadKind::Counters,
        Workload::Lists => WorkloadKind::Lists,
        Workload::MultiKey => WorkloadKind::Together,
        Workload::Transactions => WorkloadKind::Transactions,
        Workload::Sessions => WorkloadKind::Sessions,
        Workload::RateLimiter => WorkloadKind::RateLimiter,
        Workload::CacheAside => WorkloadKind::CacheAside,
        Workload::Sets => WorkloadKind::Sets,
        Workload::Hashes => WorkloadKind::Hashes,
        Workload::Leaderboards => WorkloadKind::Leaderboards,
        Workload::Streams => WorkloadKind::Streams,
        Workload::Queues => WorkloadKind::Queues,
        Workload::Locks => WorkloadKind::Locks,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_profile_of_the_format_is_known_and_every_known_one_is_in_the_format() {
        let words: Vec<&str> = rcsim_scenario::Profile::ALL.iter().map(|(_, word)| *word).collect();
        let known: Vec<&str> = profiles().iter().map(|profile| profile.name).collect();
        assert_eq!(words, known);
    }

    #[test]
    fn the_scenario_overrules_the_profile() {
        let mut spec = ClientSpec::named("c1");
        spec.profile = rcsim_scenario::Profile::RedisPy;
        assert_eq!((client_policy(&spec).retries, client_policy(&spec).read_from), (10, ReadFrom::Master));
        (spec.retries, spec.reads_from) = (Some(0), Some(ReadsFrom::Any));
        assert_eq!((client_policy(&spec).retries, client_policy(&spec).read_from), (0, ReadFrom::Any));
    }
}
