//! Changes with which more requests are served during the same outage, or after it.

use rcsim_observe::impact::DownCause;
use rcsim_scenario::{ClientSpec, Profile};

use super::CandidateList;

/// A client that waits longer for a reply is slow to notice a silent master, in ns.
const LONG_TIMEOUT_NS: u64 = 2_000_000_000;
/// So many retries outlast a quick failover with most libraries.
const MANY_RETRIES: u32 = 30;

impl CandidateList<'_> {
    pub(super) fn add_for_requests(&mut self) {
        if self.has_phase(DownCause::ClusterDown) {
            let price = "the application sees only a part of its keys while a shard is down";
            self.add_setting("cluster-require-full-coverage", "no", price);
        }

        let refreshing = |_, client: &ClientSpec| match client.profile {
            Profile::Lettuce | Profile::Lettuce6 => Some(Profile::LettuceAdaptive.word().to_owned()),
            Profile::GoRedis921 | Profile::GoRedis923 => Some(Profile::GoRedis.word().to_owned()),
            Profile::RedisPy7 => Some(Profile::RedisPy.word().to_owned()),
            _ => None,
        };
        self.add_for_clients(
            "profile",
            &refreshing,
            "the application needs that release or option of its library",
        );

        let run = self.run;
        let values = |index: usize| run.circumstances.values.as_ref()?.clients.get(index);
        let shorter = |index, _: &ClientSpec| {
            values(index)?.timeout_ns.is_none_or(|it| it > LONG_TIMEOUT_NS).then(|| "1s".to_owned())
        };
        self.add_for_clients(
            "timeout",
            &shorter,
            "a request that takes more than 1s fails, or is sent twice",
        );

        let more =
            |index, _: &ClientSpec| (values(index)?.retries < MANY_RETRIES).then(|| MANY_RETRIES.to_string());
        let price = "requests wait through an outage instead of failing, and a write may be executed twice";
        self.add_for_clients("retries", &more, price);

        let wider = |index: usize, client: &ClientSpec| {
            let limit = client.most_in_flight()?.saturating_mul(100).min(100_000);
            (run.impact.requests_by_client[index].unsent > 0).then(|| limit.to_string())
        };
        self.add_for_clients("concurrency", &wider, "the application needs more connections or threads");
    }

    /// Sets a key of each client that was not always served, and for which `value` has one.
    fn add_for_clients(
        &mut self,
        key: &str,
        value: &dyn Fn(usize, &ClientSpec) -> Option<String>,
        price: &str,
    ) {
        let clients = self.scenario.clients.iter().zip(&self.run.impact.requests_by_client).enumerate();
        let overrides = clients.filter(|(_, (_, requests))| requests.not_served() > 0).filter_map(
            |(index, (client, _))| Some((format!("clients.{}.{key}", client.name), value(index, client)?)),
        );
        self.add(overrides.collect(), price);
    }
}
