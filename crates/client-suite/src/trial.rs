//! One run of a test: starts a client, takes it through the steps of the situations, and judges it after each.
//!
//! The client's time is real. The cluster's is too, except while a step's orders run: a failover takes no time at all.

mod answer;
mod channels;
mod client;
mod cluster;
mod data;
mod ending;
mod ipv6;
mod lane;
mod leak;
mod load;
mod log;
mod mistake;
mod progress;
mod quiet;
mod recovery;
mod request;
mod routing;
mod session;
mod traffic;
mod watch;

use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

pub use cluster::{OpenCluster, default_cluster};
use rcsim_gateway::{Seeds, Service, Situation, Step, Symptom};
use rcsim_scenario::Scenario;

use crate::adapter::Adapter;
use crate::places::Place;
use crate::sign::{Sign, Trouble};
use crate::{AdapterError, Check, Finding, Greeting, Test, TestResult, Workload};
use channels::Change;
use client::Client;
use cluster::Cluster;
use data::TAGS;
use lane::Lane;
use load::Load;
use log::{Log, seconds};
use recovery::Recovery;
use session::{Session, Stop};
use traffic::{Rules, Traffic};

/// A fault that closes connections is kept this long. A silent one is kept for the client's timeout and then for
/// `SILENCE`, so that a request times out, and then an attempt to connect.
const OUTAGE: Duration = Duration::from_millis(300);
const SILENCE: Duration = Duration::from_millis(700);
/// A fault that no failover can end is kept long enough for a client to run out of retries, or of pooled connections.
const LONG_OUTAGE: Duration = Duration::from_secs(5);
/// The healthy shards must answer within this time. It keeps a fault shorter than the node timeout.
const HEALTHY_LIMIT: Duration = Duration::from_secs(4);
/// What may be the beginning of a storm gets this much more time, because a busy machine slows a tight loop down.
const STORM_TIME: Duration = Duration::from_secs(2);
/// The lanes run this long before a step, so that blocking reads are blocked, and keys are watched.
const BEFORE_STEP: Duration = Duration::from_millis(40);
/// An old client gets this long to notice a change, so that it is closed while it fetches the map or reconnects.
const LAST_MOMENT: Duration = Duration::from_millis(40);
/// Before a fault that is meant to hit idle connections, requests get this long to end if an earlier one may hold them up.
const UNTIL_IDLE: Duration = Duration::from_millis(200);

/// What all trials share.
#[derive(Clone, Copy)]
pub(crate) struct Conditions<'a> {
    pub(crate) scenario: &'a Scenario,
    pub(crate) open: OpenCluster<'a>,
    pub(crate) greeting: &'a Greeting,
    /// The time in which a client must work again. A third of it earns a remark.
    pub(crate) limit: Duration,
    pub(crate) stop: &'a AtomicBool,
}

/// Runs a test once; `None` if it was interrupted. Afterwards the adapter is only there if it can take another.
/// `known_leak` is the size of the leak for which the baseline test has already failed.
pub(crate) fn run(
    test: &Test,
    adapter: &mut Option<Adapter>,
    conditions: Conditions<'_>,
    known_leak: u64,
    place: &Place<'_>,
) -> Result<Option<TestResult>, AdapterError> {
    let cluster = match Cluster::open(conditions.scenario, conditions.open, test.workload) {
        Ok(cluster) => cluster,
        Err(why) => return Ok(Some(TestResult::not_judged(test.clone(), why))),
    };
    let mut process = adapter.take().expect("the caller has started an adapter");
    let late = std::mem::take(&mut process.last_messages);
    let traffic = traffic_for(test, conditions.greeting).after(process.last_number(), late);
    let is_reused = process.is_used();
    let last_test = std::mem::replace(&mut process.last_test, test.name());
    let session = Session::new(&mut process, cluster, traffic, conditions.stop);
    let mut trial = ClientTrial::new(test, conditions, session, place, known_leak);
    let ending = trial.play();
    trial.session.adapter.last_messages = std::mem::take(&mut trial.session.traffic.messages);
    let is_before_fault = test.is_baseline() || !trial.session.has_met_fault;
    let moment = if place.is_left() && trial.session.adapter.is_idle() {
        ExitMoment::AfterClose
    } else if is_reused && !trial.session.has_answered {
        ExitMoment::AfterTest(&last_test)
    } else {
        ExitMoment::DuringTest
    };
    let left_open = trial.left_open;
    let mut log = trial.session.log;
    let is_whole = ending.is_ok();
    let error_lines = match &ending {
        Err(Stop::Adapter(error)) => error.last_words.clone(),
        _ => process.take_error_lines(),
    };
    // The tasks of an earlier test's client can print their errors much later, for example when they are collected.
    let source = if is_reused { "stderr, perhaps of an earlier test" } else { "stderr" };
    error_lines.iter().for_each(|line| log.tell(format!("  {source}: {line}")));
    let obstacle = match ending {
        Ok(()) | Err(Stop::GivenUp) => None,
        Err(Stop::Interrupted) => return Ok(None),
        Err(Stop::Obstacle(why)) => Some(why),
        Err(Stop::Adapter(error)) if !error.has_exited => return Err(error),
        Err(Stop::Adapter(error)) => judge_exit(&error, moment, &mut log),
    };
    let (story, mut findings) = log.finish();
    process.take_tracebacks().attach_to(&mut findings);
    join_redirects(&mut findings);
    let obstacle = ipv6::take_obstacle(&mut findings).or(obstacle);
    let result = TestResult {
        test: test.clone(),
        findings,
        obstacle,
        is_expected: false,
        seed: None,
        story,
        left_open,
        is_before_fault,
    };
    let is_clean = result.failures().next().is_none() && left_open == 0;
    *adapter = (is_whole && process.is_idle() && is_clean).then_some(process);
    Ok(Some(result))
}

/// When the adapter's process has exited, if it has.
#[derive(Clone, Copy)]
enum ExitMoment<'a> {
    /// The client of this test had already been closed.
    AfterClose,
    /// The process had run the test of this name, and had not yet answered in the present one.
    AfterTest(&'a str),
    DuringTest,
}

/// Adds the finding for an adapter that has exited. Returns the obstacle if the present test cannot be judged.
fn judge_exit(error: &AdapterError, moment: ExitMoment<'_>, log: &mut Log) -> Option<String> {
    match moment {
        ExitMoment::AfterClose => {
            if error.is_crash() {
                let finding = Finding::failure(Check::StaysAlive, format!("after close, {error}"));
                log.find(error.explain(finding.without_advice()));
            }
            None
        }
        // The client of an earlier test may be to blame. The repetition gets a new process.
        ExitMoment::AfterTest(last_test) => {
            if error.is_crash() {
                let text = format!("between the test `{last_test}` and this one's first answer, {error}");
                log.find(error.explain(Finding::remark(Check::StaysAlive, text).without_advice()));
            }
            Some(error.to_string())
        }
        ExitMoment::DuringTest => {
            // A signal is no error event that the application could have handled.
            let has_advice = error.status.is_some_and(|status| status.code().is_some());
            let finding = Finding::failure(Check::StaysAlive, error.to_string());
            log.find(error.explain(finding.with_advice_if(has_advice)));
            None
        }
    }
}

struct ClientTrial<'a> {
    test: &'a Test,
    conditions: Conditions<'a>,
    session: Session<'a>,
    /// Its place among the clients that run, until its own is closed for good.
    place: &'a Place<'a>,
    /// The tag whose shard the situations hit.
    target: &'static str,
    /// Whether all steps so far were seamless.
    is_pristine: bool,
    /// Whether a subscriber is left on a silent connection.
    is_deaf: bool,
    client: Client,
    /// A change of the subscriptions that has no answer yet.
    open_change: Option<Change>,
    /// The most connections to one node when the client first worked.
    usual_connections: Option<u64>,
    /// The most connections to one node that outlived `close`: in the baseline test, and in this trial.
    known_leak: u64,
    left_open: u64,
}

impl<'a> ClientTrial<'a> {
    fn new(
        test: &'a Test,
        conditions: Conditions<'a>,
        session: Session<'a>,
        place: &'a Place<'a>,
        known_leak: u64,
    ) -> ClientTrial<'a> {
        ClientTrial {
            test,
            conditions,
            session,
            place,
            target: TAGS[0],
            is_pristine: true,
            is_deaf: false,
            client: Client::default(),
            open_change: None,
            usual_connections: None,
            known_leak,
            left_open: 0,
        }
    }

    fn play(&mut self) -> Result<(), Stop> {
        let mut early_steps = self.start_client()?;
        self.aim(early_steps.is_none())?;
        // The first step needs a channel to leave, too.
        self.change_channel()?;
        for situation in &self.test.situations {
            let steps = early_steps.take().map_or_else(|| self.steps(situation), Ok)?;
            let shard = self.session.cluster.master_of(self.target);
            let is_spared = |tag: &&str| self.session.cluster.master_of(tag) != shard;
            let spared: Vec<&str> = TAGS.into_iter().filter(is_spared).collect();
            self.session.traffic.publisher_tag = spared.first().unwrap_or(&self.target);
            steps.iter().try_for_each(|step| self.take_step(step, &spared))?;
            // TCP would give up on the connection in the end, and then the subscriber has to come back.
            if std::mem::take(&mut self.is_deaf) {
                let killed = Situation::named("connections-killed").map_err(Stop::Obstacle)?;
                self.take_step(&self.steps(killed)?[0], &spared)?;
            }
        }
        self.end()
    }

    fn steps(&self, situation: &Situation) -> Result<Vec<Step>, Stop> {
        self.session.cluster.steps(situation, self.target).map_err(Stop::Obstacle)
    }

    // ---- the start ------------------------------------------------------------------------------------------------

    /// Creates the client, and waits until it works. If the situation begins before that, returns its other steps.
    fn start_client(&mut self) -> Result<Option<Vec<Step>>, Stop> {
        // After any combination, the seed port still leads to the cluster.
        let only = if let [only] = self.test.situations[..] { Some(only) } else { None };
        let seeds = self.session.cluster.seeds(only.map_or(Seeds::SeedPort, |it| it.seeds), self.target);
        let seeds = seeds.map_err(Stop::Obstacle)?;
        let mut steps = only.filter(|it| it.starts_before_client).map(|it| self.steps(it)).transpose()?;
        let first = steps.as_mut().map(|steps| steps.remove(0));
        if let Some(first) = &first {
            self.session.log.tell(first.says.clone());
            self.session.give(&first.orders)?;
            let open_slot = (first.symptom == Symptom::OpenSlot).then_some(self.target);
            self.session.traffic.set_rules(Rules { open_slot, ..Rules::default() });
        }
        self.session.log.tell("the client starts".to_owned());
        self.client = Client::new(&seeds, self.session.traffic.timeout(), self.test.workload);
        if first.is_some_and(|first| first.service == Service::None) {
            return self.client.start_during_fault(&mut self.session).map(|()| steps);
        }
        let trouble = self.trouble_at_start()?;
        if trouble.is_some() {
            self.tell_load(&self.load());
        }
        match trouble {
            None => self.session.log.end_step(),
            Some(trouble) if steps.is_some() || self.test.is_baseline() || self.session.has_met_fault => {
                let text = format!("the client never gets to work: {trouble}");
                self.session.log.find(Finding::failure(self.main_check(), text).caused_by(trouble));
                return Err(Stop::GivenUp);
            }
            Some(trouble) => return Err(Stop::Obstacle(format!("before any fault, {trouble}"))),
        }
        self.session.cluster.order("seed any").map_err(Stop::Obstacle)?;
        Ok(steps)
    }

    fn trouble_at_start(&mut self) -> Result<Option<Trouble>, Stop> {
        if let Some(trouble) = self.client.start(&mut self.session, self.conditions.limit)? {
            return Ok(Some(trouble));
        }
        let Some(size) = self.session.traffic.long_name_size() else { return self.start_traffic() };
        self.session.log.tell(format!("  one of its channels has a name of {size}"));
        self.session.has_met_fault = true;
        Ok(self
            .start_traffic()?
            .map(|trouble| Trouble::new(format!("with a channel name of {size}, {trouble}"), Sign::Unusual)))
    }

    /// Subscribes, and starts the lanes. Returns what went wrong, if anything.
    fn start_traffic(&mut self) -> Result<Option<Trouble>, Stop> {
        for request in self.session.traffic.subscriptions() {
            if let Some(trouble) = self.session.call(request, self.conditions.limit)? {
                return Ok(Some(trouble));
            }
        }
        self.session.is_busy = true;
        self.trouble_within(self.conditions.limit)
    }

    /// A classic subscriber may choose any node, and would notice only the fault of that one. `is_calm`: no situation
    /// has begun.
    fn aim(&mut self, is_calm: bool) -> Result<(), Stop> {
        let cluster = &self.session.cluster;
        let command = if self.test.workload == Workload::Patterns { "PSUBSCRIBE" } else { "SUBSCRIBE" };
        let subscribed = cluster.activity().into_iter().find(|node| load::count([node], command) > 0);
        let Some(node) = subscribed.map(|it| it.node) else { return Ok(()) };
        let master = cluster.shard_of(&node);
        let is_there = |tag: &&str| cluster.master_of(tag).as_ref() == Some(&master);
        self.target = TAGS.into_iter().find(is_there).unwrap_or(self.target);
        // In `mixed`, the commands would meet this failover, which is no part of the situation.
        let only_subscribes = self.test.workload.subscribes() && self.test.workload != Workload::Mixed;
        if node != master && is_calm && only_subscribes && !self.test.is_baseline() {
            self.session.log.tell(format!("{node}, on which the client has subscribed, becomes master"));
            self.session.give(&cluster::promotion(&node))?;
        }
        Ok(())
    }

    // ---- steps ----------------------------------------------------------------------------------------------------

    /// `spared` are the tags of the other shards.
    fn take_step(&mut self, step: &Step, spared: &[&str]) -> Result<(), Stop> {
        if matches!(self.test.workload, Workload::BlockingReads | Workload::Watches) {
            self.session.pass(BEFORE_STEP)?;
        }
        let was_idle = self.rest_before(step)?;
        let is_seamless = step.service == Service::Seamless;
        self.is_pristine &= is_seamless;
        let open_slot = (step.symptom == Symptom::OpenSlot).then_some(self.target);
        self.session.traffic.set_rules(Rules {
            is_seamless,
            is_pristine: self.is_pristine,
            open_slot,
            was_idle,
            only_tag: (step.symptom == Symptom::Idle).then_some(self.target),
        });
        let start = Instant::now();
        let load = self.load();
        let requests = self.session.traffic.requests;
        self.session.log.tell(step.says.clone());
        self.session.give(&step.orders)?;
        if was_idle {
            self.session.stay_idle(OUTAGE)?;
        } else if step.symptom == Symptom::Idle {
            self.stay_quiet()?;
        }
        self.change_channel()?;
        self.client.update_leftovers(&self.session);
        self.session.traffic.start_count();
        let ending = match step.service {
            _ if self.test.workload == Workload::NewClients => self.replace_client(step),
            Service::Full | Service::Seamless => {
                self.await_symptom(step.symptom, &load).and_then(|()| self.await_recovery(step))
            }
            _ if !self.client.is_working() => self.client.start_during_fault(&mut self.session),
            _ => self.endure(step, spared),
        };
        let load = self.load().since(&load);
        self.session.log.end_step();
        self.tell_load(&load);
        let storm = load.storm(self.session.traffic.requests - requests, start.elapsed());
        storm.into_iter().for_each(|finding| self.session.log.find(finding));
        ending
    }

    /// Lets the requests end before a fault that is meant for idle connections, because one in flight would take the
    /// client's path for a broken connection. Returns whether the step leaves no reason for a later request to fail.
    fn rest_before(&mut self, step: &Step) -> Result<bool, Stop> {
        let is_judged = step.symptom == Symptom::IdleClose
            && self.is_pristine
            && self.test.workload.has_only_quick_requests();
        let needs_rest = is_judged || step.symptom == Symptom::NoConnect;
        if !(needs_rest && self.session.is_busy) {
            return Ok(false);
        }
        let is_idle = self.session.rest(if self.is_pristine { self.conditions.limit } else { UNTIL_IDLE })?;
        self.session.is_busy = true;
        Ok(is_judged && is_idle)
    }

    /// A step of `new-clients`: closes the client and creates another, which must work if the cluster does.
    fn replace_client(&mut self, step: &Step) -> Result<(), Stop> {
        let limit = self.conditions.limit;
        if matches!(step.service, Service::Partial | Service::None) {
            self.session.pass(OUTAGE)?;
            self.client.close_if_idle(&mut self.session, limit)?;
            return self.client.start_during_fault(&mut self.session);
        }
        if self.client.is_working() {
            self.session.pass(LAST_MOMENT)?;
            self.client.close_if_idle(&mut self.session, limit)?;
        }
        // How an old client recovers is judged in the other workloads, unless it was too busy to be closed.
        if self.client.is_working() {
            self.await_recovery(step)?;
            self.client.close_if_idle(&mut self.session, limit)?;
        }
        self.await_recovery(step)
    }

    /// A fault that waits for a command proves nothing until it has struck.
    fn await_symptom(&mut self, symptom: Symptom, before: &Load) -> Result<(), Stop> {
        let has_struck = |session: &Session<'_>| {
            let load = Load::of(&session.cluster.activity()).since(before);
            if let Symptom::Error(code) = symptom { load.errors(code) > 0 } else { load.lost_replies > 0 }
        };
        if !matches!(symptom, Symptom::Error(_) | Symptom::LostReply) {
            return Ok(());
        }
        if !self.session.wait(self.conditions.limit, &has_struck)? {
            return Err(Stop::Obstacle("the client sent no command that the fault could strike".to_owned()));
        }
        self.session.traffic.start_count();
        Ok(())
    }

    fn await_recovery(&mut self, step: &Step) -> Result<(), Stop> {
        let subscribes = self.test.workload.subscribes();
        let limit = self.conditions.limit;
        let recovery = Recovery::after(step.symptom, self.test.workload);
        if recovery == Recovery::NotJudged {
            let text = "  the subscriber is not judged yet: nothing tells it that its node is out of date";
            self.session.log.tell(text.to_owned());
        }
        if self.is_deaf || recovery == Recovery::NotJudged {
            return Ok(());
        }
        let start = self.session.log.now();
        let is_optional = recovery == Recovery::Optional;
        let before = self.load();
        let patience = if is_optional { limit / 3 } else { limit };
        let trouble = match self.client.await_start(&mut self.session, patience)? {
            None => self.trouble_within(patience.saturating_sub(self.session.log.now() - start))?,
            trouble => trouble,
        };
        let check = self.main_check();
        let time = self.session.log.now() - start;
        let has_old_map = self.load().since(&before).suggests_old_map();
        let log = &mut self.session.log;
        if let Some(trouble) = trouble {
            self.session.cluster.check_slots().map_err(Stop::Obstacle)?;
            let text = format!("{} after {}, {trouble}", seconds(time), step.says);
            let has_advice = if subscribes { trouble.sign == Sign::NoMessages } else { has_old_map };
            log.find(Finding::new(check, !is_optional, text).caused_by(trouble).with_advice_if(has_advice));
            self.is_deaf = subscribes;
            return if is_optional { Ok(()) } else { Err(Stop::GivenUp) };
        }
        log.tell(format!("  the client works after {}", seconds(time)));
        if time > limit / 3 {
            let text = format!("after {}, the client needs {}", step.says, seconds(time));
            log.find(Finding::remark(check, text).without_advice().showing(Sign::SlowRecovery));
        }
        Ok(())
    }

    /// Keeps a fault for a while, and then looks whether the other shards can still be used.
    fn endure(&mut self, step: &Step, spared: &[&str]) -> Result<(), Stop> {
        let load = self.load();
        let requests = self.session.traffic.requests;
        let (time, storm_time) = fault_times(step.symptom, self.session.traffic.timeout());
        self.session.pass(time)?;
        if self.load().since(&load).is_rising(self.session.traffic.requests - requests) {
            self.session.pass(storm_time)?;
        }
        // All classic subscriptions may share the connection that was hit.
        if step.service != Service::Partial || self.session.traffic.has_classic_channels() {
            return Ok(());
        }
        let is_spared = |lane: &&Lane| lane.tags.iter().all(|tag| spared.contains(tag));
        let lanes = self.session.traffic.lanes.iter();
        let early_error = lanes.filter(is_spared).find_map(|lane| lane.progress.last_error.clone());
        self.session.traffic.start_count();
        let is_stuck = |lane: &&Lane| is_spared(lane) && !lane.works();
        let limit = HEALTHY_LIMIT.min(self.conditions.limit);
        let all_work = |session: &Session<'_>| !session.traffic.lanes.iter().any(|lane| is_stuck(&lane));
        self.session.wait(limit / 2, &all_work)?;
        self.session.traffic.lanes.iter_mut().for_each(|lane| lane.progress.start_second_half());
        self.session.wait(limit / 2, &all_work)?;
        let is_concurrent = self.conditions.greeting.is_concurrent;
        let stuck: Vec<&Lane> = self.session.traffic.lanes.iter().filter(is_stuck).collect();
        let blamed = stuck.iter().find(|lane| lane.progress.still_fails(is_concurrent));
        let lasting = blamed.map(|lane| lane.trouble(limit));
        let later_error = stuck.iter().find_map(|lane| lane.progress.last_error.clone());
        let is_failure = lasting.is_some();
        if let Some(trouble) = lasting.or(early_error).or(later_error) {
            let text = format!("after {}, another shard is healthy, but {trouble}", step.says);
            // Only a shard that is lost for good leaves a gap in the map.
            let finding = Finding::new(Check::HealthyShards, is_failure, text).caused_by(trouble);
            self.session.log.find(finding.with_advice_if(step.symptom == Symptom::LongOutage));
        }
        Ok(())
    }

    /// Waits until all lanes work; otherwise returns the trouble of one that does not.
    fn trouble_within(&mut self, limit: Duration) -> Result<Option<Trouble>, Stop> {
        self.session.wait(limit, &|session| session.traffic.lanes.iter().all(Lane::works))?;
        let trouble =
            self.session.traffic.lanes.iter().find(|lane| !lane.works()).map(|lane| lane.trouble(limit));
        if trouble.is_none() && self.usual_connections.is_none() {
            self.usual_connections =
                Some(self.client.leftovers().most_others(&self.session.cluster.activity()));
        }
        Ok(trouble)
    }

    fn main_check(&self) -> Check {
        if self.test.workload.subscribes() { Check::Subscriptions } else { Check::Recovers }
    }

    fn tell_load(&mut self, load: &Load) {
        if !load.text().is_empty() {
            self.session.log.tell(format!("  the nodes saw {}", load.text()));
        }
    }

    fn load(&self) -> Load {
        Load::of(&self.session.cluster.activity())
    }
}

/// A client in a loop of redirects ends with either MOVED or ASK, for one cause.
fn join_redirects(findings: &mut [Finding]) {
    let is_redirect = |it: &Finding| matches!(&it.sign, Sign::Error(error) if answer::names_redirect(error));
    let Some(first) = findings.iter().find(|it| it.check == Check::Redirects && is_redirect(it)).cloned()
    else {
        return;
    };
    for finding in
        findings.iter_mut().filter(|it| is_redirect(it) && it.request_kind() == first.request_kind())
    {
        finding.sign.clone_from(&first.sign);
    }
}

/// For a subscriber, `connections-reset` would otherwise add little to `connections-killed`.
fn traffic_for(test: &Test, greeting: &Greeting) -> Traffic {
    let mut traffic = Traffic::new(test.workload, greeting);
    if test.situations.iter().any(|it| it.name == "connections-reset") {
        traffic.lengthen_channel();
    }
    traffic
}

/// How long a fault is kept for a client with this timeout, and how much longer if a storm may be beginning.
fn fault_times(symptom: Symptom, timeout: Duration) -> (Duration, Duration) {
    match symptom {
        Symptom::Silence | Symptom::NoConnect => (timeout + SILENCE, STORM_TIME),
        Symptom::LongOutage => (LONG_OUTAGE, STORM_TIME),
        // A stage of an outage already lasts longer than `STORM_TIME`.
        Symptom::OutageStage => (LONG_OUTAGE / 2, Duration::ZERO),
        _ => (OUTAGE, STORM_TIME),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_millis(500);

    #[test]
    fn only_a_stage_of_an_outage_gets_no_more_time_for_a_storm_and_is_long_enough_for_one() {
        let (time, storm_time) = fault_times(Symptom::OutageStage, TIMEOUT);
        assert!(time >= STORM_TIME && time < LONG_OUTAGE && storm_time.is_zero(), "{time:?}, {storm_time:?}");
        for symptom in [Symptom::Usual, Symptom::Silence, Symptom::NoConnect, Symptom::LongOutage] {
            assert_eq!(fault_times(symptom, TIMEOUT).1, STORM_TIME, "{symptom:?}");
        }
    }

    #[test]
    fn only_reset_connections_have_a_subscription_that_exceeds_a_write_buffer() {
        let greeting = Greeting::parse(r#"{"client": "c", "version": "1", "workloads": ["pub-sub"]}"#);
        let greeting = greeting.expect("a greeting");
        let is_long = |name: &str| {
            let situations = vec![Situation::named(name).expect("a situation")];
            let traffic = traffic_for(&Test { situations, workload: Workload::PubSub }, &greeting);
            traffic.subscriptions()[0].to_string().len() > 16 * 1024
        };
        assert_eq!(["connections-killed", "connections-reset"].map(is_long), [false, true]);
    }

    #[test]
    fn only_a_subscriber_meets_the_long_name() {
        let greeting = Greeting::parse(r#"{"client": "c", "version": "1", "workloads": ["pub-sub"]}"#);
        let greeting = greeting.expect("a greeting");
        let size = |workload: Workload| {
            let situations = vec![Situation::named("connections-reset").expect("a situation")];
            traffic_for(&Test { situations, workload }, &greeting).long_name_size()
        };
        assert_eq!([Workload::Commands, Workload::Mixed].map(size), [None, Some("20 kB".to_owned())]);
    }

    #[test]
    fn a_fault_without_answers_outlasts_two_timeouts() {
        for symptom in [Symptom::Silence, Symptom::NoConnect] {
            assert!(fault_times(symptom, TIMEOUT).0 > 2 * TIMEOUT, "{symptom:?}");
        }
    }
}
