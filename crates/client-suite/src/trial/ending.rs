//! The end of a trial: what is checked once the cluster is whole again, up to closing the client.

use std::time::Duration;

use rcsim_gateway::{NodeActivity, Seeds};

use super::answer::Answer;
use super::data::{LARGE_INTEGERS, TAGS};
use super::lane::Lane;
use super::leak::Leftovers;
use super::log::seconds;
use super::request::Request;
use super::session::{Session, Stop};
use super::{ClientTrial, STORM_TIME, load};
use crate::adapter::shortened;
use crate::baseline::excused;
use crate::sign::Sign;
use crate::{Check, Finding, Workload};

/// The time for a client to close the connections that it no longer needs.
const CLOSING_TIME: Duration = Duration::from_secs(2);
/// A thread of a closed client gets this long to crash the process, before that goes on to another test.
const CRASH_TIME: Duration = Duration::from_millis(300);
/// A busy machine can make a transaction miss its conflict, so a client that has met none gets this much more time.
const CONFLICT_TIME: Duration = Duration::from_secs(2);
/// A healthy cluster is watched this many times for overhead that does not end, and this much of it counts.
const CALM_ROUNDS: usize = 4;
const CALM_OVERHEAD: u64 = 3;

const NO_REPLICA_READS: &str =
    "the client sends no read to a replica; if it cannot, remove this workload from the adapter's greeting";

impl ClientTrial<'_> {
    pub(super) fn end(&mut self) -> Result<(), Stop> {
        self.session.traffic.stop_cancelling();
        if !self.await_change(self.conditions.limit)? {
            return Err(self.give_up_waiting());
        }
        if let Some(finding) = self.lasting_flaw()? {
            self.session.log.find(finding);
            self.check_futile_refreshes()?;
        }
        self.check_commands()?;
        self.session.traffic.check_failed_writes(&mut self.session.cluster, &mut self.session.log);
        if self.test.workload.subscribes() {
            self.subscribe_late()?;
        }
        match self.test.workload {
            workload if workload.unsubscribes() => self.leave_and_return()?,
            Workload::Watches if self.test.situation_name() == "slot-moves" => {
                self.check_watch_across_move()?
            }
            _ if !self.test.is_baseline() => {}
            Workload::Varied => {
                self.check_slots_of_keys()?;
                self.check_large_integers()?;
            }
            Workload::RawCommands => self.check_keys_of_commands()?,
            // Many libraries open a subscriber's connection in another way.
            Workload::Password if self.conditions.greeting.workloads.contains(&Workload::PubSub) => {
                self.subscribe_late()?;
            }
            _ => {}
        }
        self.close_client()
    }

    /// Looks for what does not end although the cluster is whole: overhead, messages that are doubled or dropped,
    /// and scans that visit a shard twice.
    pub(super) fn lasting_flaw(&mut self) -> Result<Option<Finding>, Stop> {
        let mut lasting = None;
        for _ in 0..CALM_ROUNDS {
            let before = self.load();
            self.session.traffic.start_count();
            if let Some(trouble) = self.trouble_within(self.conditions.limit)? {
                self.session.log.find(
                    Finding::failure(self.main_check(), format!("in the end, {trouble}")).caused_by(trouble),
                );
                return Err(Stop::GivenUp);
            }
            let load = self.load().since(&before);
            let channel = |is_it: fn(&&Lane) -> bool| {
                self.session.traffic.lanes.iter().find(is_it).map(|lane| shortened(&lane.channel))
            };
            lasting = Some(if let Some(channel) = channel(|lane| lane.progress.duplicates > 1) {
                Finding::failure(Check::RunsOnce, format!("messages on {channel} arrive twice"))
                    .without_advice()
            } else if let Some(channel) = channel(|lane| lane.progress.has_gap) {
                Finding::failure(
                    Check::Subscriptions,
                    format!("on a healthy cluster, {channel} keeps losing messages"),
                )
                .without_advice()
            } else if let Some(finding) = self.doubled_scan() {
                finding
            } else if load.overhead() >= CALM_OVERHEAD {
                let text = format!("on a healthy cluster, a few requests still cause {}", load.text());
                Finding::remark(Check::NoStorm, text)
            } else {
                return Ok(None);
            });
        }
        Ok(lasting)
    }

    /// SCAN may repeat keys, so a library may scan replicas by design. But one that does so only on the shard of its
    /// seed takes that replica for a master.
    fn doubled_scan(&self) -> Option<Finding> {
        let Session { traffic, cluster, .. } = &self.session;
        let tags = traffic.lanes.iter().map(|lane| &lane.progress.doubled).find(|tags| !tags.is_empty())?;
        let is_failure = matches!(self.test.situations[..], [only] if only.seeds == Seeds::OneReplica)
            && tags.iter().all(|tag| cluster.master_of(tag) == cluster.master_of(self.target));
        let why = if is_failure { ": the client takes its seed for a master" } else { "" };
        let text =
            format!("on a healthy cluster, scans keep returning all keys of {} twice{why}", tags.join(" "));
        Some(Finding::new(Check::RightReplies, is_failure, text).without_advice())
    }

    /// Looks whether the client keeps fetching the map or the command table in vain.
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

    /// The lanes do not use such integers, because twice as much is more than many languages can count.
    fn check_large_integers(&mut self) -> Result<(), Stop> {
        for integer in LARGE_INTEGERS {
            let key = format!("{}:large:{integer}", TAGS[0]);
            let request = Request::increment(&key, integer);
            self.session.begin_call(request.fields.clone());
            self.session.adapter.require_result(self.session.adapter.last_number());
            let Some(result) = self.session.end_call(self.conditions.limit)? else {
                return Err(self.give_up_waiting());
            };
            let stored = self.session.cluster.values(TAGS[0], vec![key]).concat();
            let finding = judge_large_integer(integer, &stored, request.judge(result));
            finding.into_iter().for_each(|finding| self.session.log.find(finding));
        }
        Ok(())
    }

    /// Stops the lanes, and waits for their requests.
    pub(super) fn rest(&mut self) -> Result<(), Stop> {
        if self.session.rest(self.conditions.limit)? { Ok(()) } else { Err(self.give_up_waiting()) }
    }

    pub(super) fn give_up_waiting(&mut self) -> Stop {
        let limit = seconds(self.conditions.limit);
        let text = format!("on a healthy cluster, a request has had no answer for {limit}");
        self.session
            .log
            .find(Finding::failure(Check::Recovers, text).without_advice().showing(Sign::NoAnswer));
        Stop::GivenUp
    }

    /// Looks whether the nodes got what the workload stands for.
    fn check_commands(&mut self) -> Result<(), Stop> {
        let nodes = self.session.cluster.activity();
        let masters = self.session.cluster.masters();
        let reads_of_replicas = load::count(nodes.iter().filter(|node| !masters.contains(&node.node)), "GET");
        match self.test.workload {
            Workload::Transactions if load::count(&nodes, "INCRBY") > load::count(&nodes, "MULTI") => {
                let text = "the commands of a transaction were sent without MULTI".to_owned();
                self.session.log.find(Finding::failure(Check::RightReplies, text).without_advice());
            }
            Workload::Watches if load::count(&nodes, "WATCH") == 0 => {
                let text = "the watched transactions were sent without WATCH".to_owned();
                self.session.log.find(Finding::failure(Check::RightReplies, text).without_advice());
            }
            Workload::Watches if !self.session.wait(CONFLICT_TIME, &|it| it.traffic.has_met_conflict)? => {
                let text = "conflicts were not judged, because no transaction met one; the adapter must sleep for \
                            pause_ms between GET and MULTI, and not retry";
                self.session.log.find(Finding::remark(Check::RightReplies, text.to_owned()).without_advice());
            }
            // On a fast network a reply may always come first.
            Workload::Cancellations if !self.session.traffic.has_cancelled => {
                let text = "cancelling was not judged, because every request with cancel_ms got its reply"
                    .to_owned();
                self.session.log.find(Finding::remark(Check::RightReplies, text).without_advice());
            }
            workload
                if workload.reads_from_replicas() && self.test.is_baseline() && reads_of_replicas == 0 =>
            {
                return Err(Stop::Obstacle(NO_REPLICA_READS.to_owned()));
            }
            _ => {}
        }
        Ok(())
    }

    fn close_client(&mut self) -> Result<(), Stop> {
        let workload = self.test.workload;
        let connections_at_start = self.usual_connections.expect("the client has worked on the calm cluster");
        self.rest()?;
        if let Some(growth) =
            self.lasting_leak(&|leftovers, nodes| leftovers.growth(nodes, connections_at_start, workload))?
        {
            self.session.log.find(growth);
        }
        self.session.log.tell("the client is closed".to_owned());
        self.client.close(&mut self.session, self.conditions.limit)?;
        self.place.leave();
        let time = seconds(CLOSING_TIME);
        let closed_at = self.session.log.now();
        if let Some(leak) = self.lasting_leak(&|leftovers, nodes| leftovers.after_close(nodes, &time))? {
            let left_open = self.client.leftovers().others_by_node(&self.session.cluster.activity());
            self.left_open = left_open.iter().copied().max().unwrap_or(0);
            self.session.log.find(excused(leak, &left_open, self.known_leak));
        }
        self.session.pass((closed_at + CRASH_TIME).saturating_sub(self.session.log.now()))
    }

    /// A leak that is not gone within `CLOSING_TIME`.
    fn lasting_leak(
        &mut self,
        judge: &dyn Fn(&Leftovers, &[NodeActivity]) -> Option<Finding>,
    ) -> Result<Option<Finding>, Stop> {
        let leftovers = self.client.leftovers();
        let leak = |session: &Session<'_>| judge(leftovers, &session.cluster.activity());
        self.session.wait(CLOSING_TIME, &|session| leak(session).is_none())?;
        Ok(leak(&self.session))
    }
}

/// `stored` is what the key holds afterwards.
fn judge_large_integer(integer: u64, stored: &str, answer: Answer) -> Option<Finding> {
    // On a busy machine, a client may have sent the command again after a timeout.
    let is_repeated = stored.parse::<u64>().is_ok_and(|sum| sum > integer && sum.is_multiple_of(integer));
    let (text, is_failure) = match answer {
        Answer::Right => return None,
        Answer::Wrong(what) if !is_repeated => (format!("returned {what}"), true),
        Answer::Repeated(times) if !is_repeated => (format!("returned {times} times as much"), true),
        // A library may refuse a number that its language cannot hold.
        Answer::Error(error) => (format!("fails: {error}"), false),
        _ => (format!("was not judged, because its key holds \"{stored}\""), false),
    };
    Some(
        Finding::new(Check::RightReplies, is_failure, format!("INCRBY by a large integer {text}"))
            .without_advice(),
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_large_integer_must_be_exact_unless_it_is_refused_or_was_added_twice() {
        let integer = LARGE_INTEGERS[0];
        let weight = |stored: u64, result| {
            let answer = Request::increment("{b}:large", integer).judge(result);
            judge_large_integer(integer, &stored.to_string(), answer).map(|finding| finding.is_failure)
        };
        assert_eq!(weight(integer, Ok(json!(integer))), None);
        assert_eq!(weight(integer, Ok(json!(integer + 1))), Some(true));
        assert_eq!(weight(integer + 1, Ok(json!(integer + 1))), Some(true));
        assert_eq!(weight(integer, Ok(json!(2 * integer))), Some(true));
        assert_eq!(weight(2 * integer, Ok(json!(2 * integer + 2))), Some(false));
        assert_eq!(weight(integer, Err("out of range".to_owned())), Some(false));
    }
}
