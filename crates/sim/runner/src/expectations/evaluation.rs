//! Evaluates one expectation, from the measures of the finished run and from what was noted on the way.

use rcsim_check::OperationLog;
use rcsim_observe::impact::DataLoss;
use rcsim_observe::impact::Requests;
use rcsim_observe::{ClientFailure, Examined, ExpectationPosition, LastingOutage, Loss, Subject};
use rcsim_protocol::phrases::rounded;
use rcsim_protocol::{SLOT_COUNT, SharedSort};
use rcsim_scenario::{Count, Expectation, FaultTimes, State};
use rcsim_world::World;

use super::changes::Changes;
use super::counts::{checked_reads, counted, lost, number_of, seen_often, share, shown, stale};
use super::outages::OutageLimit;
use super::state_log::{StateLog, absences_of_service, unserved_at};
use super::time_limit::{Course, TimeLimits, Timeliness};
use super::{Miss, RunEnd, Tally, TrackedExpectation};
use super::{instant, order, readable, sentence, served_again, unobservable};

/// The result of an expectation, before its evidence is added.
#[derive(Clone, Debug)]
pub(super) enum Answer {
    /// It held, and this was seen.
    Held(String),
    /// It was missed in this way, and this was seen.
    Missed(Miss, String),
    /// The run ended too early, for this reason.
    CutShort(String),
}

impl Answer {
    pub(super) fn of(miss: Miss, result: Result<String, String>) -> Answer {
        result.map_or_else(|seen| Answer::Missed(miss, seen), Answer::Held)
    }
}

/// What the clients have done, up to a check or in the whole run.
pub(super) struct ClientFacts<'a> {
    pub(super) world: &'a World,
    pub(super) failures: &'a dyn Fn() -> Vec<ClientFailure>,
    pub(super) operations: &'a OperationLog,
    /// Its losses must have been counted.
    pub(super) ledger: &'a rcsim_check::WriteLedger,
    /// The lost keys of the data set.
    pub(super) data_losses: &'a [DataLoss],
    /// The served and the due requests of one client, or of all.
    pub(super) requests: &'a dyn Fn(Option<u32>) -> (u64, u64),
}

impl TrackedExpectation {
    /// `check` is the id of its entry, unless it is in the list `expect`.
    pub(super) fn new(spec: &Expectation, check: Option<&str>, index: usize) -> TrackedExpectation {
        let (events, count) = spec.events().unzip();
        TrackedExpectation {
            spec: spec.clone(),
            position: ExpectationPosition { check: check.map(str::to_owned), index },
            label: format!("{}-{}", check.unwrap_or("expect"), index + 1),
            events,
            allowed_events: count.and_then(|it| it.at_most),
            seen: 0,
            tally: Tally::default(),
            lost_data_keys: 0,
            subjects: 0,
            limits: TimeLimits::default(),
            log: None,
            lateness: None,
            exceeded_ns: None,
            answer: None,
            checked_ns: None,
            unknown_losses: None,
            is_drawn: false,
            dependence: None,
            known_cause: None,
        }
    }

    pub(super) fn sentence(&self) -> String {
        let sentence = sentence::of(&self.spec);
        match self.checked_ns {
            Some(at_ns) => format!("at {}: {sentence}", readable(at_ns)),
            None => sentence,
        }
    }

    /// The first lost write that it does not allow, if it is about lost writes. If it misses its aim in another way, that is the
    /// first of all.
    pub(super) fn first_loss(&self, end: &RunEnd<'_>) -> Option<Loss> {
        let wanted = self.spec.lost_writes()?;
        let mut losses = Vec::from_iter(end.ledger.losses().into_iter().filter(|loss| wanted.counts(loss)));
        losses.shared_sort_by_key(|loss| loss.noticed_ns);
        let allowed = wanted.count.at_most.filter(|most| *most < losses.len() as u64);
        losses.into_iter().nth(allowed.unwrap_or(0) as usize)
    }

    /// The time of its miss, in ns. A replay opens at this time, so it is the end of the run only if no earlier
    /// moment is known.
    pub(super) fn missed_ns(&self, end_ns: u64) -> u64 {
        let late_ns = self.lateness.as_ref().map(|it| it.at_ns);
        late_ns.or(self.checked_ns).or(self.exceeded_ns).unwrap_or(end_ns)
    }

    /// Counts an event that matches its filter.
    pub(super) fn count_event(&mut self, at_ns: u64) {
        if self.allowed_events == Some(self.seen) {
            self.exceeded_ns = Some(at_ns);
        }
        self.seen += 1;
    }

    /// What it has examined, or else why there was nothing.
    pub(super) fn evidence(&self) -> Result<Examined, &'static str> {
        let (subject, lack) = match &self.spec {
            Expectation::LostAcknowledgedWrites(_) => (
                Subject::Writes,
                "no write was acknowledged whose loss rcsim would notice; add a client that writes, with a workload that is checked for losses",
            ),
            Expectation::StaleReads { .. } => {
                (Subject::Reads, "no answered read could have been stale; add clients that write and read")
            }
            Expectation::Answered { .. }
            | Expectation::Availability { .. }
            | Expectation::ServedAgain { .. } => (Subject::Requests, "no request was due; add a client"),
            Expectation::Linearizable(_) => (Subject::Keys, "no key could be checked"),
            Expectation::LongestOutage { .. } | Expectation::TimeDown { .. } => {
                (Subject::Slots, "no slot was ever served")
            }
            spec if instant::is_about_replicas(spec) && !self.is_drawn => {
                (Subject::Replicas, "none of its nodes is a running replica")
            }
            _ => (Subject::Nodes, "its target matches no node"),
        };
        Examined::of(self.subjects, subject).ok_or(lack)
    }

    /// Counts the nodes that it is about now. A target such as `replicas` may match them only for a while.
    pub(super) fn count_nodes(&mut self, world: &World, now_ns: u64) {
        self.subjects = self.subjects.max(instant::nodes_concerned(&self.spec, self.is_drawn, world, now_ns));
    }

    /// Evaluates it if it counts operations or lost writes.
    pub(super) fn count_operations(&mut self, facts: &ClientFacts<'_>) {
        let ClientFacts { operations, ledger, .. } = *facts;
        let clients = &facts.world.scenario().clients;
        let requests = |client: &Option<String>| {
            let client = number_of(client.as_deref(), clients);
            let (number, out_of) = (facts.requests)(client);
            Tally { number, out_of }
        };
        let (tally, result) = match &self.spec {
            Expectation::LostAcknowledgedWrites(wanted) => {
                self.unknown_losses = unobservable::obstacle_to_losses(&self.spec, ledger);
                let has_data_set = wanted.counts_data_set() && ledger.has_data_set();
                if has_data_set {
                    self.lost_data_keys = facts.data_losses.iter().map(|loss| loss.count.keys).sum();
                }
                let number = lost(*wanted, ledger) + self.lost_data_keys;
                let tally = Tally { number, out_of: ledger.followed_writes().max(u64::from(has_data_set)) };
                (tally, counted(wanted.count, tally.number))
            }
            Expectation::StaleReads { client, count } => {
                let number = stale(client.as_deref(), clients, operations, ledger);
                let out_of = checked_reads(number_of(client.as_deref(), clients), operations);
                (Tally { number, out_of }, counted(*count, number))
            }
            Expectation::Answered { client, count } => {
                let tally = requests(client);
                (tally, counted(*count, tally.number))
            }
            Expectation::Availability { client, at_least } => {
                let tally = requests(client);
                (tally, share(tally, *at_least))
            }
            Expectation::ServedAgain { client, within } => {
                self.subjects = requests(client).out_of;
                return self.judge_troubles(client.clone().as_deref(), within.as_nanos(), facts);
            }
            _ => return,
        };
        self.tally = tally;
        self.subjects = tally.out_of.max(tally.number);
        self.answer = Some(Answer::of(Miss::Broken, result));
    }

    fn judge_troubles(&mut self, client: Option<&str>, within_ns: u64, facts: &ClientFacts<'_>) {
        let scenario = facts.world.scenario();
        let failures = (facts.failures)();
        let troubles = served_again::troubles(
            scenario,
            client,
            |take| facts.operations.visit(|_, it| take(it)),
            &failures,
        );
        // After the clients have stopped, the absence of errors shows nothing.
        let watched_ns = facts.operations.since(0).next_back().map_or(0, |it| it.ended_ns);
        let is_open = self.checked_ns.is_none() && troubles.iter().any(|it| it.over_ns > watched_ns);
        let Some(longest) = troubles.iter().max_by_key(|it| it.length_ns()) else {
            self.answer = Some(Answer::Held("no request failed".to_owned()));
            return;
        };

        self.tally = Tally::of(longest.length_ns());
        let name = &scenario.clients[longest.client as usize].name;
        let length = rounded(longest.length_ns());
        let seen =
            format!("requests of {name} failed or hung for {length}, from {}", rounded(longest.period.start));
        self.answer = Some(if longest.length_ns() > within_ns {
            self.exceeded_ns = Some(longest.period.start + within_ns);
            Answer::Missed(Miss::Broken, seen)
        } else if is_open {
            Answer::CutShort(
                "the clients stopped before it was certain that their errors had ended".to_owned(),
            )
        } else {
            Answer::Held(seen)
        });
    }

    /// Evaluates an expectation about linearizability.
    pub(super) fn judge_order(&mut self, wanted: bool, consistency: &rcsim_observe::Consistency) {
        let (miss, result) = order::judge(wanted, consistency);
        self.subjects =
            consistency.linearizable + (consistency.broken.len() + consistency.undecided.len()) as u64;
        self.answer = Some(Answer::of(miss, result));
    }

    /// Gives it its answer, unless its `check` has done that.
    pub(super) fn evaluate(&mut self, logs: &[StateLog], changes: &Changes, end: &RunEnd<'_>) {
        if self.checked_ns.is_none() {
            let requests = |client| end.requests(client);
            let RunEnd { world, operations, ledger, .. } = *end;
            let data_losses = &end.impact.data_losses;
            self.count_operations(&ClientFacts {
                world,
                failures: &|| end.client_failures.to_vec(),
                operations,
                ledger,
                data_losses,
                requests: &requests,
            });
        }
        if self.answer.is_none() {
            self.count_nodes(end.world, end.now_ns);
            self.subjects = self.subjects.max(self.seen.min(1));
        }
        let plain = |result| Some(Answer::of(Miss::Broken, result));
        match self.spec.clone() {
            _ if self.answer.is_some() => {}
            Expectation::Eventually { state, .. } => self.judge_time_limits(state, logs, changes, end),
            Expectation::Event { count, .. } | Expectation::Seen { count, .. } => {
                let miss = if self.seen < count.at_least { Miss::Unseen } else { Miss::Broken };
                self.answer = Some(Answer::of(miss, seen_often(count, self.seen)));
            }
            Expectation::Never { .. } => self.answer = plain(seen_often(Count::NONE, self.seen)),
            Expectation::Finding(id) => self.answer = plain(shown(&id, end.findings)),
            Expectation::Linearizable(wanted) => {
                self.judge_order(
                    wanted,
                    end.consistency.expect("it is judged where something is expected of it"),
                );
            }
            spec => match OutageLimit::of(&spec) {
                Some(limit) => {
                    let (time_ns, answer) = limit.judge(self.checked_ns, end);
                    self.tally = Tally::of(time_ns);
                    self.exceeded_ns = limit.exceeded_ns(end);
                    self.subjects = if end.has_served { SLOT_COUNT.into() } else { 0 };
                    self.answer = Some(answer);
                }
                None => self.answer = instant::judge(&spec, end.world, end.now_ns).and_then(plain),
            },
        }
        self.compare_with_outages(end);
    }

    /// A master that is cut off, blocked or loading has its slots in its own view, but the report counts them as down.
    fn compare_with_outages(&mut self, end: &RunEnd<'_>) {
        let is_meant =
            matches!(self.spec, Expectation::Now { state: State::SlotsCovered, .. }) && !self.is_drawn;
        let at_ns = self.checked_ns.unwrap_or(end.now_ns);
        let mut outages = end.impact.downtimes.iter();
        if is_meant
            && matches!(self.answer, Some(Answer::Held(_)))
            && let Some(outage) =
                outages.find(|it| it.from_ns < at_ns && (at_ns < it.until_ns || !it.has_ended))
        {
            self.answer = Some(Answer::Missed(Miss::Broken, unserved_at(outage, at_ns)));
        }
    }

    fn judge_time_limits(&mut self, state: State, logs: &[StateLog], changes: &Changes, end: &RunEnd<'_>) {
        let scenario = end.world.scenario();
        let downtimes = &end.impact.downtimes;
        let logged = logs[self.log.expect("a time limit has the log of its state")].absences();
        let of_service;
        let mut absences = logged;
        if state == State::SlotsCovered && end.impact.why_downtime_is_unknown.is_none() {
            // Slots that have never been served are not down, but they are not covered either.
            of_service = absences_of_service(downtimes, if scenario.cluster.formed { &[] } else { logged });
            absences = &of_service;
        }
        let mut changes_ns = changes.at_ns.clone();
        // Nobody expects an outage to outlast its fault.
        if state == State::ClusterFail {
            changes_ns.extend(&changes.fault_ends_ns);
            changes_ns.sort_unstable();
        }
        let notice_ns = FaultTimes::of(scenario).failover_ms() * 1_000_000;
        let course =
            Course { state, absences, changes_ns: &changes_ns, downtimes, notice_ns, end_ns: end.now_ns };
        self.answer = Some(match self.limits.judge(&course) {
            Timeliness::Unstarted => Answer::Missed(
                Miss::Unseen,
                "the event that starts the time limit did not happen in time".to_owned(),
            ),
            Timeliness::Undecided => Answer::CutShort("the run ended before its deadline".to_owned()),
            Timeliness::Met(1) => Answer::Held("in time".to_owned()),
            Timeliness::Met(times) => Answer::Held(format!("in time, {times} times")),
            Timeliness::Missed(lateness) => {
                Answer::Missed(Miss::Late, self.lateness.insert(lateness).seen.clone())
            }
        });
    }

    /// Whether, if it is met, the scenario expects this outage.
    pub(super) fn expects(&self, outage: &LastingOutage) -> bool {
        match &self.spec {
            Expectation::Now { state: State::ClusterFail, .. } => {
                self.checked_ns.is_none_or(|at_ns| at_ns >= outage.from_ns)
            }
            Expectation::Eventually { state: State::ClusterFail, .. } => {
                self.limits.last_due_ns() >= Some(outage.from_ns)
            }
            spec => OutageLimit::of(spec).is_some_and(|limit| {
                let is_long_enough = |least_ns| {
                    least_ns > 0 && (limit.is_total || least_ns <= outage.until_ns - outage.from_ns)
                };
                (limit.counts_writes || !outage.is_of_writes)
                    && self.checked_ns.is_none_or(|at_ns| at_ns >= outage.from_ns)
                    && limit.bounds.at_least.is_some_and(|least| is_long_enough(least.as_nanos()))
            }),
        }
    }

    /// Whether, if it is met, the scenario accepts that a master is not replaced.
    pub(super) fn accepts_no_failover(&self) -> bool {
        let forbids_promotion = self.spec.events().is_some_and(|(event, count)| {
            event.name == rcsim_observe::EventKind::Promoted.name() && count == Count::NONE
        });
        forbids_promotion || OutageLimit::of(&self.spec).is_some()
    }
}

impl RunEnd<'_> {
    /// The served and the due requests of one simulated client or of all, as the report counts them.
    fn requests(&self, client: Option<u32>) -> (u64, u64) {
        let mut total = Requests::default();
        for (number, requests) in (0..).zip(&self.impact.requests_by_client).take(self.clients.len()) {
            if client.is_none_or(|client| client == number) {
                total += *requests;
            }
        }
        (total.served, total.due())
    }
}
