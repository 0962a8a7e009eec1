//! The end of a trial: what is checked once the cluster is whole again, up to closing the client.

use std::time::Duration;

use rcsim_gateway::NodeActivity;
use serde_json::json;

use super::data::{TAGS, UNUSUAL_KEYS};
use super::leak::Leftovers;
use super::log::seconds;
use super::request::names_redirect;
use super::session::{Session, Stop};
use super::traffic::Lane;
use super::{STORM_TIME, Trial, load};
use crate::{Check, Finding, Workload};

/// The time for a client to close the connections that it no longer needs.
const CLOSING_TIME: Duration = Duration::from_secs(2);
/// A healthy cluster is watched this many times for overhead that does not end, and this much of it counts.
const CALM_ROUNDS: usize = 4;
const CALM_OVERHEAD: u64 = 3;
/// Enough to notice a client that chooses the node at random.
const READS_PER_KEY: u64 = 8;

impl Trial<'_> {
    pub(super) fn end(&mut self) -> Result<(), Stop> {
        if let Some(finding) = self.lasting_flaw()? {
            self.session.log.find(finding);
            self.check_futile_refreshes()?;
        }
        self.check_commands()?;
        self.session.traffic.check_failed_writes(&mut self.session.cluster, &mut self.session.log);
        if self.test.workload.subscribes() {
            self.subscribe_late()?;
        }
        if self.test.workload == Workload::Varied && self.test.is_baseline() {
            self.check_slots_of_keys()?;
        }
        self.close_client()
    }

    /// Looks for what does not end although the cluster is whole: overhead, and messages that are doubled or dropped.
    fn lasting_flaw(&mut self) -> Result<Option<Finding>, Stop> {
        let mut lasting = None;
        for _ in 0..CALM_ROUNDS {
            let before = self.load();
            self.session.traffic.start_count();
            if let Some(trouble) = self.trouble_within(self.conditions.limit)? {
                self.session.log.find(Finding::failure(self.main_check(), format!("in the end, {trouble}")));
                return Err(Stop::GivenUp);
            }
            let load = self.load().since(&before);
            let channel = |is_it: fn(&&Lane) -> bool| {
                self.session.traffic.lanes.iter().find(is_it).map(|lane| &lane.channel)
            };
            lasting = Some(if let Some(channel) = channel(|lane| lane.progress.duplicates > 1) {
                Finding::failure(Check::RunsOnce, format!("messages on {channel} arrive twice"))
            } else if let Some(channel) = channel(|lane| lane.progress.has_gap) {
                Finding::failure(
                    Check::Subscriptions,
                    format!("on a healthy cluster, {channel} keeps losing messages"),
                )
            } else if load.overhead() >= CALM_OVERHEAD {
                let text = format!("on a healthy cluster, a few requests still cause {}", load.text());
                Finding::remark(Check::NoStorm, text)
            } else {
                return Ok(None);
            });
        }
        Ok(lasting)
    }

    /// Looks whether the client keeps being redirected although it keeps fetching the map.
    fn check_futile_refreshes(&mut self) -> Result<(), Stop> {
        let before = self.load();
        self.session.pass(STORM_TIME)?;
        let load = self.load().since(&before);
        if load.refreshes_in_vain() {
            let text =
                format!("on a healthy cluster, {} of requests cause {}", seconds(STORM_TIME), load.text());
            self.session.log.find(Finding::failure(Check::NoStorm, text));
        }
        Ok(())
    }

    /// A client that has repaired its old subscriptions may still be unable to add one.
    fn subscribe_late(&mut self) -> Result<(), Stop> {
        let (request, limit) = (self.session.traffic.add_channel(self.target), self.conditions.limit);
        self.session.log.tell("the client subscribes to another channel".to_owned());
        self.rest()?;
        let mut trouble = self.session.call(request.clone(), limit)?;
        // The first attempt may have met a connection that an earlier fault has closed.
        if trouble.is_some() && !self.is_pristine && self.session.adapter.is_idle() {
            trouble = self.session.call(request, limit)?;
        }
        self.session.is_busy = true;
        self.session.traffic.start_count();
        let Some(trouble) = trouble.map_or_else(|| self.trouble_within(limit), |it| Ok(Some(it)))? else {
            return Ok(());
        };
        self.session
            .log
            .find(Finding::failure(Check::Subscriptions, format!("with a new channel, {trouble}")));
        Err(Stop::GivenUp)
    }

    /// A client that computes a wrong slot gets its replies all the same, but only by way of a redirect each time.
    fn check_slots_of_keys(&mut self) -> Result<(), Stop> {
        self.rest()?;
        // A client need not keep a map at all.
        if self.routing_trouble(TAGS[0])?.is_some() {
            return Ok(());
        }
        for key in UNUSUAL_KEYS {
            self.routing_trouble(key)?.into_iter().for_each(|finding| self.session.log.find(finding));
        }
        Ok(())
    }

    fn routing_trouble(&mut self, key: &str) -> Result<Option<Finding>, Stop> {
        let (before, request) = (self.load(), json!({ "op": "command", "key": key, "args": ["GET", key] }));
        for _ in 0..READS_PER_KEY {
            if let Some(trouble) = self.session.call(request.clone(), self.conditions.limit)? {
                // A library may refuse a key.
                let (text, is_failure) =
                    (format!("with the key \"{key}\", the {trouble}"), names_redirect(&trouble));
                if self.session.adapter.is_idle() {
                    return Ok(Some(Finding { check: Check::Redirects, is_failure, text }));
                }
                self.session.log.find(Finding::failure(Check::Redirects, text));
                return Err(Stop::GivenUp);
            }
        }
        let redirects = self.load().since(&before).errors("MOVED");
        let text = format!(
            "{READS_PER_KEY} reads of the key \"{key}\" cause {redirects} MOVED, unlike those of a plain key"
        );
        // The first may teach the client where the slot is.
        Ok((redirects > 1).then(|| Finding::failure(Check::Redirects, text)))
    }

    /// Stops the lanes, and waits for their requests.
    fn rest(&mut self) -> Result<(), Stop> {
        let limit = self.conditions.limit;
        if self.session.rest(limit)? {
            return Ok(());
        }
        let text = format!("on a healthy cluster, a request has had no answer for {}", seconds(limit));
        self.session.log.find(Finding::failure(Check::Recovers, text));
        Err(Stop::GivenUp)
    }

    /// Looks whether the nodes got what the workload stands for.
    fn check_commands(&mut self) -> Result<(), Stop> {
        let (nodes, masters) = (self.session.cluster.activity(), self.session.cluster.masters());
        let reads_of_replicas = load::count(nodes.iter().filter(|node| !masters.contains(&node.node)), "GET");
        match self.test.workload {
            Workload::Transactions if load::count(&nodes, "INCRBY") > load::count(&nodes, "MULTI") => {
                let text = "the commands of a transaction were sent without MULTI".to_owned();
                self.session.log.find(Finding::failure(Check::RightReplies, text));
            }
            Workload::ReplicaReads if self.test.is_baseline() && reads_of_replicas == 0 => {
                return Err(Stop::Obstacle("the client sends no read to a replica".to_owned()));
            }
            _ => {}
        }
        Ok(())
    }

    fn close_client(&mut self) -> Result<(), Stop> {
        let connections_at_start = self.usual_connections.expect("the client has worked on the calm cluster");
        self.rest()?;
        self.check_leak(&|leftovers, nodes| leftovers.growth(nodes, connections_at_start))?;
        self.session.log.tell("the client is closed".to_owned());
        self.client.close(&mut self.session, self.conditions.limit)?;
        self.check_leak(&|leftovers, nodes| leftovers.after_close(nodes, &seconds(CLOSING_TIME)))
    }

    /// Notes a leak, unless it is gone within `CLOSING_TIME`.
    fn check_leak(
        &mut self,
        judge: &dyn Fn(&Leftovers, &[NodeActivity]) -> Option<Finding>,
    ) -> Result<(), Stop> {
        let leftovers = self.client.leftovers();
        let leak = |session: &Session<'_>| judge(leftovers, &session.cluster.activity());
        self.session.wait(CLOSING_TIME, &|session| leak(session).is_none())?;
        leak(&self.session).into_iter().for_each(|finding| self.session.log.find(finding));
        Ok(())
    }
}
