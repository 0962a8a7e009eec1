//! Keeps the client busy with the lanes of a workload, and judges each answer and message.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rcsim_protocol::Command;
use serde_json::{Value, json};

use super::answer::{Answer, names_redirect};
use super::cluster::Cluster;
use super::data::TAGS;
use super::lane::{Lane, Pending, Role};
use super::log::Log;
use super::mistake;
use super::progress::Progress;
use super::request::{BLOCK_SECONDS, Interference, Request, judge_new_value, new_key};
use crate::adapter::{Adapter, shortened};
use crate::sign::{Sign, Trouble};
use crate::{Check, Finding, Greeting, Workload};

/// A lane begins a request, or has a message published, at most this often.
const PAUSE: Duration = Duration::from_millis(25);
/// The client's timeout, beyond the time for which a request blocks.
const TIMEOUT: Duration = Duration::from_millis(500);
/// An event loop starts its timers from the time at which its turn began, so they can fire a little early.
const TIMER_ERROR: Duration = Duration::from_millis(20);
/// More than the 16 KiB of many clients' write buffers. Twice as much still fits an adapter's line buffer of 64 KiB.
const LONG_NAME_BYTES: usize = 20_000;

/// How strictly answers are judged in a step.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Rules {
    /// All slots are served and no reply is lost, so redirects are the client's business, and no write needs repeating.
    pub(super) is_seamless: bool,
    /// So were all earlier steps, which leaves no reason for any error.
    pub(super) is_pristine: bool,
    /// The tag of a half-moved slot. Its keys may be on a master without slots, which a scan need not visit.
    pub(super) open_slot: Option<&'static str>,
    /// The step only closed connections, a while before any request. An application with little traffic meets that at each
    /// request, if its servers have a `timeout`.
    pub(super) was_idle: bool,
    /// Only the lanes with this tag have traffic.
    pub(super) only_tag: Option<&'static str>,
}

/// The lanes of a workload.
#[derive(Debug)]
pub(super) struct Traffic {
    workload: Workload,
    /// The kinds of request that `varied`, `cancellations` and `bursts` make in turn.
    kinds: Vec<Workload>,
    /// Whether its channels are shard channels.
    is_sharded: bool,
    is_cancelling: bool,
    /// Whether a request that was to be cancelled has ended with an error.
    pub(super) has_cancelled: bool,
    /// Whether a watched key has changed between WATCH and EXEC.
    pub(super) has_met_conflict: bool,
    /// Whether a request has taken its whole timeout, so that a reply may have come late.
    has_timed_out: bool,
    is_concurrent: bool,
    resends: bool,
    pub(super) lanes: Vec<Lane>,
    /// The requests so far.
    pub(super) requests: u64,
    /// The master on which classic messages are published. The cluster bus takes them to all other nodes.
    pub(super) publisher_tag: &'static str,
    rules: Rules,
    count: u32,
    /// The ids, titles and answers of the requests that have ended with an error.
    failed: Vec<(u64, String, Answer)>,
    /// How often each message of this count has arrived, by its lane and its number.
    published: BTreeMap<(usize, u64), u32>,
    /// The highest number that earlier tests have used with this process.
    earlier: u64,
    /// All messages that this test has published.
    pub(super) messages: Vec<String>,
    /// Those of the previous test. Another thread of the adapter may write them after the answer to `close`.
    late: Vec<String>,
    /// Whether all lanes have worked at some time. Until then, late messages are ignored.
    has_worked: bool,
}

impl Traffic {
    pub(super) fn new(workload: Workload, greeting: &Greeting) -> Traffic {
        let lanes =
            |role, tags: &[&'static str]| tags.iter().map(|tag| Lane::new(role, tag)).collect::<Vec<_>>();
        let mut lanes = match workload {
            // With a single channel on each shard, a subscriber takes other paths than with two.
            Workload::Mixed => [lanes(Role::Channel, &TAGS[..3]), lanes(Role::Background, &TAGS[..2])]
                .into_iter()
                .flatten()
                .collect(),
            _ => lanes(
                if workload.subscribes() { Role::Channel } else { Role::Requests },
                &TAGS.repeat(workload.lanes_per_tag().into()),
            ),
        };
        if workload.spans_shards() {
            lanes[0].tags = TAGS.to_vec();
        }
        let mut kinds = vec![Workload::Commands, Workload::Pipelines];
        if workload == Workload::Varied {
            kinds.extend([Workload::Transactions, Workload::Scripts]);
        }
        kinds.retain(|kind| *kind == Workload::Commands || greeting.workloads.contains(kind));
        if workload == Workload::Varied {
            // One round may be that of the refused writes, and then luck would decide whether a kind meets a step.
            lanes.iter_mut().for_each(|lane| lane.cycle = 2 * kinds.len() as u32);
        }
        Traffic {
            kinds,
            is_sharded: workload.has_shard_channels(&greeting.workloads),
            is_cancelling: true,
            has_cancelled: false,
            has_met_conflict: false,
            has_timed_out: false,
            workload,
            is_concurrent: greeting.is_concurrent,
            resends: greeting.resends,
            lanes,
            requests: 0,
            publisher_tag: TAGS[1],
            rules: Rules::default(),
            count: 0,
            failed: Vec::new(),
            published: BTreeMap::new(),
            earlier: 0,
            messages: Vec::new(),
            late: Vec::new(),
            has_worked: false,
        }
    }

    /// For a process that has been through other tests, whose numbers went up to `earlier`. The last of them has published
    /// the messages `late`.
    pub(super) fn after(self, earlier: u64, late: Vec<String>) -> Traffic {
        Traffic { earlier, late, ..self }
    }

    /// Gives the first channel a name that takes as many bytes to subscribe to as hundreds of channels do.
    pub(super) fn lengthen_channel(&mut self) {
        self.lanes[0].channel.push_str(&"-".repeat(LONG_NAME_BYTES));
    }

    /// The size of a lengthened name, as in `20 kB`, if the client subscribes to that channel.
    pub(super) fn long_name_size(&self) -> Option<String> {
        let lane = &self.lanes[0];
        let is_long = lane.role == Role::Channel && lane.channel.len() > LONG_NAME_BYTES;
        is_long.then(|| format!("{} kB", LONG_NAME_BYTES / 1000))
    }

    /// The timeout that the client is given.
    pub(super) fn timeout(&self) -> Duration {
        let blocks = self.workload == Workload::BlockingReads;
        TIMEOUT + Duration::from_secs(if blocks { BLOCK_SECONDS } else { 0 })
    }

    pub(super) fn has_classic_channels(&self) -> bool {
        self.workload.subscribes() && !self.is_sharded
    }

    /// The indexes of the lanes to whose channels the client has subscribed, or is about to.
    pub(super) fn channels(&self) -> Vec<usize> {
        (0..self.lanes.len()).filter(|lane| self.lanes[*lane].role == Role::Channel).collect()
    }

    /// The requests with which the client subscribes to them.
    pub(super) fn subscriptions(&self) -> Vec<Value> {
        self.channels().into_iter().map(|lane| self.channel_request("subscribe", lane)).collect()
    }

    /// Adds a lane for a new channel with this tag, and returns its index.
    pub(super) fn add_channel(&mut self, tag: &'static str) -> usize {
        let index = self.lanes.len();
        self.lanes.push(Lane { channel: format!("{tag}:late:{index}"), ..Lane::new(Role::Unsure, tag) });
        index
    }

    /// `verb` is `subscribe` or `unsubscribe`.
    pub(super) fn channel_request(&self, verb: &str, lane: usize) -> Value {
        let (prefix, wildcard) = match self.workload {
            Workload::Patterns => ("p", "*"),
            _ => (if self.is_sharded { "s" } else { "" }, ""),
        };
        json!({ "op": format!("{prefix}{verb}"), "channel": format!("{}{wildcard}", self.lanes[lane].channel) })
    }

    /// To close the connection of a cancelled request is right, so a client can only calm down without them.
    pub(super) fn stop_cancelling(&mut self) {
        self.is_cancelling = false;
    }

    /// The rules for a step that is about to begin.
    pub(super) fn set_rules(&mut self, rules: Rules) {
        self.rules = rules;
        // A WATCH cannot move to another node, so a request that is open during a step may fail.
        let can_follow = rules.is_seamless && self.workload != Workload::Watches;
        for lane in &mut self.lanes {
            lane.is_quiet = rules.only_tag.is_some_and(|tag| !lane.tags.contains(&tag));
            lane.pending.iter_mut().for_each(|pending| pending.is_seamless &= can_follow);
        }
    }

    /// From now on the progress is that of new requests and messages.
    pub(super) fn start_count(&mut self) {
        self.count += 1;
        self.published.clear();
        self.lanes.iter_mut().for_each(|lane| lane.progress = Progress::default());
    }

    /// Begins the requests that are due, or publishes the messages.
    pub(super) fn send_due(&mut self, now: Duration, adapter: &mut Adapter, cluster: &mut Cluster) {
        // The lane that has waited longest goes first, which matters if the adapter takes one request at a time.
        let mut order: Vec<usize> = (0..self.lanes.len()).collect();
        order.sort_by_key(|index| self.lanes[*index].due);
        for index in order {
            let lane = &mut self.lanes[index];
            if lane.pending.is_some() || lane.due > now || lane.is_quiet || lane.role == Role::Unsure {
                continue;
            }
            if matches!(lane.role, Role::Channel | Role::Unsubscribed) {
                lane.due = now + PAUSE;
                self.publish(index, adapter.next_number(), cluster);
            } else if self.is_concurrent || adapter.is_idle() {
                let id = adapter.next_number();
                let request = self.next_request(index, id);
                let lane = &mut self.lanes[index];
                lane.due = now + PAUSE;
                adapter.send(id, request.fields.clone());
                if request.needs_result() {
                    adapter.require_result(id);
                }
                let count = self.count;
                let is_seamless = self.rules.is_seamless;
                let interfere_at = request.interference().map(|it| now + it.delay);
                lane.pending =
                    Some(Pending { id, request, sent: Instant::now(), count, is_seamless, interfere_at });
                (lane.turn, self.requests) = (lane.turn + 1, self.requests + 1);
            }
        }
    }

    fn next_request(&self, index: usize, id: u64) -> Request {
        let Lane { tags, turn, .. } = &self.lanes[index];
        let kind = self.kinds[(*turn as usize + index) % self.kinds.len()];
        let round = turn / self.kinds.len() as u64 + index as u64;
        match self.workload {
            Workload::Varied => Request::varied(kind, tags, id, round),
            // Three shares no factor with the number of kinds or of delays, so all combinations occur.
            Workload::Cancellations if self.is_cancelling && turn.is_multiple_of(3) => {
                Request::new(kind, tags, id, round).cancelled(turn + index as u64)
            }
            Workload::Cancellations | Workload::Bursts => Request::new(kind, tags, id, round),
            workload => Request::new(workload, tags, id, *turn),
        }
    }

    /// Gives blocked requests their element, and changes watched keys.
    pub(super) fn interfere(&mut self, now: Duration, cluster: &mut Cluster) {
        for pending in self.lanes.iter_mut().filter_map(|lane| lane.pending.as_mut()) {
            let due = pending.interfere_at.filter(|at| *at <= now);
            if let Some(Interference { command, delay, repeats }) =
                due.and_then(|_| pending.request.interference())
            {
                cluster.send_to_masters(&[Command::new(["ASKING"]), command]);
                pending.interfere_at = repeats.then_some(now + delay);
            }
        }
    }

    /// Judges the answer to a request of a lane.
    pub(super) fn note_answer(&mut self, id: u64, result: Result<Value, String>, at: Instant, log: &mut Log) {
        let is_its = |pending: &mut Pending| pending.id == id;
        let mut lanes = self.lanes.iter_mut().enumerate();
        let Some((index, pending)) =
            lanes.find_map(|(index, lane)| Some((index, lane.pending.take_if(is_its)?)))
        else {
            return;
        };
        let is_refused = result.is_err();
        let unclean = mistake::in_answer(&pending.request.title, &result);
        self.has_met_conflict |= result.as_ref().is_ok_and(|reply| pending.request.has_met_conflict(reply));
        let answer = pending.request.judge(result);
        self.has_cancelled |= pending.request.is_cancelled() && answer == Answer::Empty;
        // On a busy machine a timeout can strike in any step, and be retried. That is no reason for a redirect, though.
        let is_redirect = matches!(&answer, Answer::Error(error) if names_redirect(error));
        let may_have_timed_out = at - pending.sent + TIMER_ERROR >= self.timeout();
        self.has_timed_out |= may_have_timed_out;
        let is_seamless = pending.is_seamless && (is_redirect || !may_have_timed_out);
        let request = Some(pending.reference());
        let title = &pending.request.title;
        let lane = &mut self.lanes[index];
        let error = match &answer {
            Answer::Error(error) => Some(error.clone()),
            Answer::Aborted => Some("it is aborted although its own key has not changed".to_owned()),
            Answer::Incomplete(tags) if tags.iter().any(|tag| Some(*tag) != self.rules.open_slot) => {
                Some(format!("it ends without an error, but lacks keys of {}", tags.join(" ")))
            }
            _ => None,
        };
        if let Some(error) = &error {
            log.error(title, error);
            if self.rules.was_idle && !may_have_timed_out {
                let text = format!("{title} failed although only idle connections had been closed: {error}");
                log.find(Finding {
                    request,
                    sign: Sign::of_error(error),
                    ..Finding::remark(Check::Reconnects, text)
                });
            }
        }
        if error.is_some() || is_refused {
            self.failed.push((id, title.clone(), answer.clone()));
        }
        if pending.count == self.count && answer != Answer::Empty {
            lane.progress.note(error.map(|error| Trouble { request, ..Trouble::error(title, &error) }));
            if let Answer::Doubled(tags) = &answer {
                lane.progress.doubled.clone_from(tags);
            }
        }
        self.finding(title, answer, is_seamless)
            .into_iter()
            .chain(unclean)
            .for_each(|finding| log.find(Finding { request, ..finding }));
        self.end_excuse_if_working();
    }

    /// Looks at the keys of the writes whose replies could not show how often they were executed.
    pub(super) fn check_failed_writes(&self, cluster: &mut Cluster, log: &mut Log) {
        if self.failed.is_empty() {
            return;
        }
        for tag in TAGS {
            let values = cluster.values(tag, self.failed.iter().map(|(id, ..)| new_key(tag, *id)).collect());
            for ((id, title, answer), value) in self.failed.iter().zip(values) {
                if *answer == Answer::Aborted && judge_new_value(*id, &value) == Answer::Right {
                    let text = format!(
                        "{title} was executed, but reported as a conflict, so an application repeats it"
                    );
                    log.find(Finding::new(Check::RunsOnce, !self.resends, text).without_advice());
                } else if let repeated @ Answer::Repeated(_) = judge_new_value(*id, &value) {
                    let title = format!("{title}, which ended with an error,");
                    self.finding(&title, repeated, false).into_iter().for_each(|finding| log.find(finding));
                }
            }
        }
    }

    /// Judges a message that a subscription has received. An error says why the trial needs a new process.
    pub(super) fn note_message(&mut self, channel: &str, message: &str, log: &mut Log) -> Result<(), String> {
        let lane = self.lanes.iter().position(|lane| lane.channel == channel);
        let number =
            message.strip_prefix(channel).and_then(|rest| rest.strip_prefix(" #")?.parse::<u64>().ok());
        let is_old = number.is_some_and(|number| number <= self.earlier);
        if is_old && self.late.iter().any(|it| it == message) {
            // A starved thread of a correct adapter can be this late, but the old client may also still be running.
            return match self.has_worked {
                true => {
                    let message = shortened(message);
                    Err(format!("the message \"{message}\" of the previous test has arrived in this one"))
                }
                false => Ok(()),
            };
        }
        let Some((lane, number)) = lane.zip(number).filter(|_| !is_old) else {
            let text = format!(
                "the message \"{}\" arrived on the channel {}{}",
                shortened(message),
                shortened(channel),
                if is_old { ", but this test has not published it" } else { "" }
            );
            log.find(Finding::failure(Check::RightReplies, text).without_advice());
            return Ok(());
        };
        let progress = &mut self.lanes[lane].progress;
        progress.has_gap |=
            self.published.range((lane, 0)..(lane, number)).any(|(_, arrivals)| *arrivals == 0);
        let Some(arrivals) = self.published.get_mut(&(lane, number)) else { return Ok(()) };
        *arrivals += 1;
        match arrivals {
            1 => progress.note(None),
            2 => progress.duplicates += 1,
            _ => {}
        }
        self.end_excuse_if_working();
        Ok(())
    }

    fn end_excuse_if_working(&mut self) {
        self.has_worked |= self.lanes.iter().all(Lane::works);
    }

    fn finding(&self, title: &str, answer: Answer, is_seamless: bool) -> Option<Finding> {
        match answer {
            Answer::Wrong(what) => {
                // The advice is about late replies.
                let has_advice =
                    (self.has_timed_out || self.has_cancelled) && self.workload != Workload::Watches;
                Some(
                    Finding::failure(Check::RightReplies, format!("{title} returned {what}"))
                        .with_advice_if(has_advice),
                )
            }
            Answer::Repeated(times) => {
                let (is_failure, why) = match (is_seamless, self.resends) {
                    (true, _) => (true, "although no reply was lost"),
                    (false, false) => {
                        (true, "and the adapter does not announce that the client resends commands")
                    }
                    (false, true) => (false, "as the client resends commands"),
                };
                let text = format!("{title} was executed {times} times, {why}");
                Some(Finding::new(Check::RunsOnce, is_failure, text))
            }
            Answer::Error(error) if is_seamless => {
                // A master that becomes a replica disconnects its blocked clients. A scan has no key to be redirected by.
                let may_fail = matches!(self.workload, Workload::BlockingReads | Workload::Scans);
                let text = format!("{title} failed although its slot was served throughout: {error}");
                let is_failure = names_redirect(&error) || (self.rules.is_pristine && !may_fail);
                let finding = Finding::failure(Check::Redirects, text).showing(Sign::of_error(&error));
                is_failure.then(|| finding.with_advice_if(names_redirect(&error)))
            }
            _ => None,
        }
    }

    fn publish(&mut self, lane: usize, number: u64, cluster: &mut Cluster) {
        let channel = self.lanes[lane].channel.clone();
        let message = format!("{channel} #{number}");
        if self.is_sharded {
            cluster.send_to_masters(&[Command::new(["SPUBLISH", &channel, &message])]);
        } else if let Some(master) = cluster.master_of(self.publisher_tag) {
            cluster.send(&master, &[Command::new(["PUBLISH", &channel, &message])]);
        }
        self.published.insert((lane, number), 0);
        self.messages.push(message);
    }
}

#[cfg(test)]
mod tests;
