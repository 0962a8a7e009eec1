//! Keeps the client busy, and judges each answer and message.
//!
//! The traffic has four to six *lanes*, like threads of an application. Each makes one request after the other on the keys of
//! a hash tag, or follows a channel on which the suite publishes.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rcsim_protocol::Command;
use serde_json::{Value, json};

use super::cluster::Cluster;
use super::data::{TAGS, value_of};
use super::log::Log;
use super::mistake;
use super::progress::Progress;
use super::request::{Answer, BLOCK_SECONDS, Request, judge_new_value, names_redirect, new_key};
use crate::adapter::{Adapter, shortened};
use crate::{Check, Finding, Greeting, Workload};

/// A lane begins a request, or has a message published, at most this often.
const PAUSE: Duration = Duration::from_millis(25);
/// BLPOP gets its element after this time, and again whenever it has passed.
const PUSH_DELAY: Duration = Duration::from_millis(60);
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
}

/// One thread of the application.
#[derive(Debug)]
pub(super) struct Lane {
    role: Role,
    pub(super) channel: String,
    pub(super) tags: Vec<&'static str>,
    pub(super) progress: Progress,
    pending: Option<Pending>,
    due: Duration,
    turn: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Requests,
    Channel,
    /// Requests beside subscriptions. Their recovery is judged in a workload of its own.
    Background,
}

#[derive(Debug)]
struct Pending {
    id: u64,
    request: Request,
    sent: Instant,
    /// The count in which it began.
    count: u32,
    /// Whether all steps since then were seamless.
    is_seamless: bool,
    push_at: Duration,
}

/// The lanes of a workload.
#[derive(Debug)]
pub(super) struct Traffic {
    workload: Workload,
    /// The kinds of request that the workload `varied` makes in turn.
    kinds: Vec<Workload>,
    /// Whether it has classic subscriptions.
    pub(super) is_classic: bool,
    is_concurrent: bool,
    resends: bool,
    pub(super) lanes: Vec<Lane>,
    /// The requests so far.
    pub(super) requests: u64,
    /// The master on which classic messages are published. The cluster bus takes them to all other nodes.
    pub(super) publisher_tag: &'static str,
    rules: Rules,
    count: u32,
    /// The ids and titles of the requests that have ended with an error.
    failed: Vec<(u64, String)>,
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
            _ => lanes(if workload.subscribes() { Role::Channel } else { Role::Requests }, &TAGS),
        };
        if matches!(workload, Workload::Pipelines | Workload::Scans | Workload::Varied) {
            lanes[0].tags = TAGS.to_vec();
        }
        let has_shard_channels = greeting.workloads.contains(&Workload::ShardedPubSub);
        let kinds = [Workload::Commands, Workload::Pipelines, Workload::Transactions, Workload::Scripts];
        let has = |kind: &Workload| *kind == Workload::Commands || greeting.workloads.contains(kind);
        Traffic {
            kinds: kinds.into_iter().filter(has).collect(),
            is_classic: workload == Workload::PubSub || (workload == Workload::Mixed && !has_shard_channels),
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

    /// The requests with which the client subscribes to its channels.
    pub(super) fn subscriptions(&self) -> Vec<Value> {
        self.lanes
            .iter()
            .filter(|lane| lane.role == Role::Channel)
            .map(|lane| self.subscription(lane))
            .collect()
    }

    /// Adds another channel with this tag, and returns the request that subscribes to it.
    pub(super) fn add_channel(&mut self, tag: &'static str) -> Value {
        let lane = Lane { channel: format!("{tag}:late"), ..Lane::new(Role::Channel, tag) };
        let request = self.subscription(&lane);
        self.lanes.push(lane);
        request
    }

    fn subscription(&self, lane: &Lane) -> Value {
        json!({ "op": if self.is_classic { "subscribe" } else { "ssubscribe" }, "channel": lane.channel })
    }

    /// The rules for a step that is about to begin.
    pub(super) fn set_rules(&mut self, rules: Rules) {
        self.rules = rules;
        let pending = self.lanes.iter_mut().filter_map(|lane| lane.pending.as_mut());
        pending.for_each(|pending| pending.is_seamless &= rules.is_seamless);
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
            if lane.pending.is_some() || lane.due > now {
                continue;
            }
            if lane.role == Role::Channel {
                lane.due = now + PAUSE;
                self.publish(index, adapter.next_number(), cluster);
            } else if self.is_concurrent || adapter.is_idle() {
                let id = adapter.next_number();
                let request = match self.workload {
                    Workload::Varied => {
                        let kind = self.kinds[(lane.turn as usize + index) % self.kinds.len()];
                        Request::varied(
                            kind,
                            &lane.tags,
                            id,
                            lane.turn / self.kinds.len() as u64 + index as u64,
                        )
                    }
                    workload => Request::new(workload, &lane.tags, id, lane.turn),
                };
                lane.due = now + PAUSE;
                adapter.send(id, request.fields.clone());
                let (count, is_seamless, push_at) = (self.count, self.rules.is_seamless, now + PUSH_DELAY);
                lane.pending =
                    Some(Pending { id, request, sent: Instant::now(), count, is_seamless, push_at });
                (lane.turn, self.requests) = (lane.turn + 1, self.requests + 1);
            }
        }
    }

    /// Gives blocked requests their element. A push may be lost in a fault, so it is repeated.
    pub(super) fn push_due(&mut self, now: Duration, cluster: &mut Cluster) {
        for pending in self.lanes.iter_mut().filter_map(|lane| lane.pending.as_mut()) {
            if let Some(key) = pending.request.awaited_key().filter(|_| pending.push_at <= now) {
                cluster.send_to_masters(&[
                    Command::new(["ASKING"]),
                    Command::new(["RPUSH", key, &value_of(key)]),
                ]);
                pending.push_at = now + PUSH_DELAY;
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
        let (is_refused, unclean) = (result.is_err(), mistake::in_answer(&pending.request.title, &result));
        let answer = pending.request.judge(result);
        // On a busy machine a timeout can strike in any step, and be retried. That is no reason for a redirect, though.
        let is_redirect = matches!(&answer, Answer::Error(error) if names_redirect(error));
        let may_have_timed_out = at - pending.sent + TIMER_ERROR >= self.timeout();
        let is_seamless = pending.is_seamless && (is_redirect || !may_have_timed_out);
        let (title, lane) = (&pending.request.title, &mut self.lanes[index]);
        let error = match &answer {
            Answer::Error(error) => Some(error.clone()),
            Answer::Incomplete(tags) if tags.iter().any(|tag| Some(*tag) != self.rules.open_slot) => {
                Some(format!("it ends without an error, but lacks keys of {}", tags.join(" ")))
            }
            _ => None,
        };
        if let Some(error) = &error {
            log.error(title, error);
            if self.rules.was_idle && !may_have_timed_out {
                let text = format!("{title} failed although only idle connections had been closed: {error}");
                log.find(Finding::remark(Check::Reconnects, text));
            }
        }
        if error.is_some() || is_refused {
            self.failed.push((id, title.clone()));
        }
        if pending.count == self.count && answer != Answer::Empty {
            lane.progress.note(error.map(|error| format!("{title} fails: {error}")));
        }
        self.finding(title, answer, is_seamless)
            .into_iter()
            .chain(unclean)
            .for_each(|finding| log.find(finding));
        self.end_excuse_if_working();
    }

    /// Looks at the keys of the writes whose replies could not show how often they were executed.
    pub(super) fn check_failed_writes(&self, cluster: &mut Cluster, log: &mut Log) {
        for tag in TAGS.into_iter().filter(|_| !self.failed.is_empty()) {
            let values = cluster.values(tag, self.failed.iter().map(|(id, _)| new_key(tag, *id)).collect());
            for ((id, title), value) in self.failed.iter().zip(values) {
                if let repeated @ Answer::Repeated(_) = judge_new_value(*id, &value) {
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
            log.find(Finding::failure(Check::RightReplies, text));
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
                Some(Finding::failure(Check::RightReplies, format!("{title} returned {what}")))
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
                Some(Finding { check: Check::RunsOnce, is_failure, text })
            }
            Answer::Error(error) if is_seamless => {
                // A master that becomes a replica disconnects its blocked clients. A scan has no key to be redirected by.
                let may_fail = matches!(self.workload, Workload::BlockingReads | Workload::Scans);
                let text = format!("{title} failed although its slot was served throughout: {error}");
                let is_failure = names_redirect(&error) || (self.rules.is_pristine && !may_fail);
                is_failure.then(|| Finding::failure(Check::Redirects, text))
            }
            _ => None,
        }
    }

    fn publish(&mut self, lane: usize, number: u64, cluster: &mut Cluster) {
        let channel = self.lanes[lane].channel.clone();
        let message = format!("{channel} #{number}");
        if !self.is_classic {
            cluster.send_to_masters(&[Command::new(["SPUBLISH", &channel, &message])]);
        } else if let Some(master) = cluster.master_of(self.publisher_tag) {
            cluster.send(&master, &[Command::new(["PUBLISH", &channel, &message])]);
        }
        self.published.insert((lane, number), 0);
        self.messages.push(message);
    }
}

impl Lane {
    fn new(role: Role, tag: &'static str) -> Lane {
        Lane {
            role,
            channel: format!("{tag}:news"),
            tags: vec![tag],
            progress: Progress::default(),
            pending: None,
            due: Duration::ZERO,
            turn: 0,
        }
    }

    pub(super) fn works(&self) -> bool {
        self.role == Role::Background || self.progress.has_streak()
    }

    /// Why a lane of requests does not work.
    pub(super) fn trouble(&self, limit: Duration) -> String {
        let stuck = self.pending.as_ref().filter(|pending| pending.sent.elapsed() > limit / 2);
        match (stuck, &self.progress.last_error) {
            (Some(Pending { request, sent, .. }), _) => {
                format!("{} has had no answer for {}", request.title, super::log::seconds(sent.elapsed()))
            }
            (None, Some(error)) => error.clone(),
            (None, None) => {
                format!("only {} requests on {} got a value", self.progress.successes, self.tags.join(" "))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trial::progress::STREAK;

    fn weight(resends: bool, is_pristine: bool, answer: Answer, is_seamless: bool) -> Option<bool> {
        let line =
            format!(r#"{{"client": "c", "version": "1", "workloads": ["commands"], "resends": {resends}}}"#);
        let mut traffic = Traffic::new(Workload::Commands, &Greeting::parse(&line).expect("a greeting"));
        traffic.set_rules(Rules { is_pristine, ..Rules::default() });
        traffic.finding("GET", answer, is_seamless).map(|finding| finding.is_failure)
    }

    #[test]
    fn announcing_resends_excuses_a_repeated_write_only_if_a_reply_may_have_been_lost() {
        assert_eq!(weight(true, false, Answer::Repeated(2), false), Some(false));
        assert_eq!(weight(true, false, Answer::Repeated(2), true), Some(true));
        assert_eq!(weight(false, false, Answer::Repeated(2), false), Some(true));
    }

    #[test]
    fn messages_show_gaps_duplicates_and_wrong_channels() {
        let after = |messages: &[&str]| {
            let greeting = Greeting::parse(r#"{"client": "c", "version": "1", "workloads": ["pub-sub"]}"#);
            let (mut traffic, mut log) =
                (Traffic::new(Workload::PubSub, &greeting.expect("a greeting")), Log::new());
            traffic.published = [((0, 1), 0), ((1, 2), 0), ((0, 3), 0)].into();
            for message in messages {
                traffic.note_message("{b}:news", message, &mut log).expect("no obstacle");
            }
            let progress = &traffic.lanes[0].progress;
            (progress.has_gap, progress.duplicates, log.finish().1.len())
        };
        assert_eq!(after(&["{b}:news #1", "{b}:news #3"]), (false, 0, 0));
        assert_eq!(after(&["{b}:news #3"]), (true, 0, 0));
        assert_eq!(after(&["{b}:news #1", "{b}:news #1"]), (false, 1, 0));
        assert_eq!(after(&["{c}:news #2"]), (false, 0, 1));
    }

    #[test]
    fn a_message_of_the_previous_test_is_an_obstacle_once_all_lanes_work_and_any_other_stray_one_fails() {
        let outcome = |working: usize, channel: &str, message: &str| {
            let greeting = Greeting::parse(r#"{"client": "c", "version": "1", "workloads": ["pub-sub"]}"#);
            let late = vec!["{b}:news #6".to_owned(), "{b}:late #7".to_owned()];
            let mut traffic = Traffic::new(Workload::PubSub, &greeting.expect("a greeting")).after(7, late);
            let mut log = Log::new();
            for (lane, tag) in TAGS.into_iter().enumerate().take(working) {
                for number in 10..10 + u64::from(STREAK) {
                    traffic.published.insert((lane, number), 0);
                    let (channel, message) = (format!("{tag}:news"), format!("{tag}:news #{number}"));
                    traffic.note_message(&channel, &message, &mut log).expect("no obstacle");
                }
            }
            traffic.start_count();
            let is_obstacle = traffic.note_message(channel, message, &mut log).is_err();
            match (log.finish().1.is_empty(), is_obstacle) {
                (false, _) => "failure",
                (true, true) => "obstacle",
                (true, false) => "ignored",
            }
        };
        for (channel, message) in [("{b}:news", "{b}:news #6"), ("{b}:late", "{b}:late #7")] {
            let outcomes = [0, 3, 4].map(|working| outcome(working, channel, message));
            assert_eq!(outcomes, ["ignored", "ignored", "obstacle"]);
        }
        for working in [0, 4] {
            assert_eq!(outcome(working, "{b}:news", "{b}:news #5"), "failure", "not of the previous test");
            assert_eq!(outcome(working, "{b}:late", "{b}:late #8"), "failure", "of no test");
            assert_eq!(outcome(working, "{c}:news", "{b}:news #6"), "failure", "on another channel");
        }
    }

    #[test]
    fn an_earlier_fault_excuses_a_dead_connection_but_no_redirect() {
        let error = |text: &str| Answer::Error(text.to_owned());
        assert_eq!(weight(false, true, error("connection closed"), true), Some(true));
        assert_eq!(weight(false, false, error("connection to a removed node; task ended"), true), None);
        assert_eq!(weight(false, false, error("MovedError: 3300 127.0.0.1:7001"), true), Some(true));
        assert_eq!(weight(false, true, error("MOVED 3300 127.0.0.1:7001"), false), None);
    }

    /// The checks that fail if a write in a seamless step ends with this result after so many milliseconds.
    fn failures_after(milliseconds: u64, result: Result<Value, String>) -> Vec<Check> {
        let rules = Rules { is_seamless: true, is_pristine: true, ..Rules::default() };
        let findings = findings_under(rules, milliseconds, result);
        findings.iter().filter(|it| it.is_failure).map(|it| it.check).collect()
    }

    fn findings_under(rules: Rules, milliseconds: u64, result: Result<Value, String>) -> Vec<Finding> {
        let line = r#"{"client": "c", "version": "1", "workloads": ["commands"], "resends": true}"#;
        let mut traffic = Traffic::new(Workload::Commands, &Greeting::parse(line).expect("a greeting"));
        traffic.set_rules(rules);
        let is_seamless = rules.is_seamless;
        let (request, sent, mut log) =
            (Request::new(Workload::Commands, &["{b}"], 7, 1), Instant::now(), Log::new());
        traffic.lanes[0].pending =
            Some(Pending { id: 7, request, sent, count: 0, is_seamless, push_at: Duration::ZERO });
        traffic.note_answer(7, result, sent + Duration::from_millis(milliseconds), &mut log);
        log.finish().1
    }

    #[test]
    fn an_error_after_an_idle_close_is_a_remark_unless_it_may_be_a_timeout() {
        let found = |was_idle: bool, milliseconds: u64| -> Vec<(Check, bool)> {
            let rules = Rules { was_idle, ..Rules::default() };
            let findings = findings_under(rules, milliseconds, Err("closed".to_owned()));
            findings.iter().map(|it| (it.check, it.is_failure)).collect()
        };
        assert_eq!(found(true, 479), [(Check::Reconnects, false)]);
        assert!(found(true, 480).is_empty() && found(false, 0).is_empty());
    }

    #[test]
    fn a_request_may_have_timed_out_20_ms_before_its_timeout_but_no_earlier() {
        let (error, resent) = (Err("timed out".to_owned()), Ok(json!(2_000_000_014)));
        for (result, check) in [(error, Check::Redirects), (resent, Check::RunsOnce)] {
            assert!(failures_after(480, result.clone()).is_empty(), "{result:?}");
            assert_eq!(failures_after(479, result), [check]);
        }
    }

    #[test]
    fn neither_an_excuse_nor_another_failure_hides_a_mistake_in_the_code() {
        let error = || Err("IndexError: list index out of range".to_owned());
        assert_eq!(failures_after(480, error()), [Check::CleanErrors]);
        assert_eq!(failures_after(0, error()), [Check::Redirects, Check::CleanErrors]);
    }

    #[test]
    fn a_possible_timeout_excuses_neither_a_redirect_nor_a_wrong_reply() {
        assert_eq!(failures_after(480, Err("MOVED 3300 127.0.0.1:7001".to_owned())), [Check::Redirects]);
        assert_eq!(failures_after(480, Ok(json!(1_000_000_006))), [Check::RightReplies]);
    }
}
