//! Confirms the facts that the cause of each lost write asserts.
//!
//! The clients' history says who acknowledged the write and who had it later, and the plan says who was cut off. Records
//! supply only what no client sees: promotions, loads, syncs and slot marks. Nothing comes from the ledger.

use rcsim::prelude::*;
use rcsim_observe::reason::{
    BindCause, CloseCause, DamageCause, DataSource, EpochCause, ManualFailoverKind, PromotionCause, SlotMark,
};
use rcsim_observe::{LossCause, OperationKind};
use rcsim_protocol::NodeIx;
use rcsim_runner::Keep;
use rcsim_scenario::Entry;

/// Checks a run that has kept all records and its operations. `scenario` is its plan, with all faults in the timeline.
pub(super) fn check(scenario: &Scenario, run: &Summary) -> Result<(), String> {
    // An application has no history.
    run.losses
        .iter()
        .chain(&run.late_writes)
        .filter(|loss| run.application(loss.client).is_none())
        .try_for_each(|loss| {
            LostWrite::find(scenario, run, loss).and_then(|write| write.confirm()).map_err(|objection| {
                format!("the report says \"{}\", but {objection}: {loss:?}", loss.cause.sentence())
            })
        })
}

/// The error is a clause that contradicts the cause.
type Confirmation = Result<(), &'static str>;

fn require(is_true: bool, objection: &'static str) -> Confirmation {
    is_true.then_some(()).ok_or(objection)
}

struct LostWrite<'a> {
    scenario: &'a Scenario,
    run: &'a Summary,
    loss: &'a Loss,
    write: &'a Operation,
    slot: Slot,
    /// The node that acknowledged it.
    master: Place,
    /// That node, and the masters that can have inherited the write or received it in a migration.
    holders: Vec<Place>,
}

/// A promotion in the shard of the write.
#[derive(Clone, Copy)]
struct Takeover {
    at_ns: u64,
    successor: Place,
    replaced: Option<Place>,
    cause: PromotionCause,
}

impl<'a> LostWrite<'a> {
    fn find(scenario: &'a Scenario, run: &'a Summary, loss: &'a Loss) -> Result<Self, &'static str> {
        let is_it = |it: &&Operation| {
            it.told_ns == loss.acknowledged_ns
                && (it.client, it.answered_by) == (loss.client, loss.acknowledged_by)
                && it.outcome.is_ok()
                && writes(it, &loss.key)
        };
        let write = run.operations.iter().find(is_it).ok_or("no client got that acknowledgement")?;
        let master = write.answered_by.ok_or("no node answered")?;
        let slot = key_slot(loss.key.as_bytes());
        let mut lost = LostWrite { scenario, run, loss, write, slot, master, holders: vec![master] };
        for record in lost.since_write() {
            let inherits = match record.event {
                Event::Promoted { old_master, .. } => lost.is_holder(lost.place(old_master)),
                Event::KeyArrived { slot: it } => it == slot,
                _ => lost.gain(record).is_some(),
            };
            lost.holders.extend(record.place.filter(|_| inherits));
        }
        Ok(lost)
    }

    fn confirm(&self) -> Confirmation {
        let told_ns = self.write.told_ns;
        let slot = self.slot;
        match self.loss.cause {
            LossCause::ReplicationWindow => self.taken_over(&|it| told_ns <= it.at_ns, "the takeover came first"),
            LossCause::LastWords => self.taken_over(&|it| it.at_ns <= told_ns, "the reply came first"),
            LossCause::IsolatedMaster => {
                let is_cut_off = [self.write.invoked_ns, told_ns].into_iter().any(|at_ns| self.is_cut_off(at_ns));
                self.taken_over(&|_| is_cut_off, "it could reach the majority")
            }
            LossCause::StaleSuccessor => self.taken_over(&|it| self.was_out_of_contact(it), "it was in contact"),
            LossCause::ForeignSuccessor => self.taken_over(
                &|it| self.since_sync(it).any(|event| matches!(event, Event::Reconfigured { .. })),
                "it had synced with its last master",
            ),
            LossCause::ForcedFailover => self.taken_over(&|it| self.is_forced(it), "nobody forced it"),
            LossCause::ManualFailover => self.taken_over(
                &|it| it.cause == PromotionCause::ManualFailover && !self.is_forced(it),
                "it was no plain CLUSTER FAILOVER",
            ),
            LossCause::EpochWithoutConsent => {
                let is_unvoted = |it: &Record| {
                    matches!(it.event, Event::ConfigEpochChanged { cause, .. } if cause != EpochCause::Election)
                        && (it.place == Some(self.loss.owner) || self.is_holder(it.place))
                };
                require(self.records().any(is_unvoted), "the winner got all its epochs by election")
            }
            LossCause::EmptySuccessor => require(self.loads().contains(&None), "no holder restarted empty"),
            LossCause::OldSnapshot => {
                require(self.loads().contains(&Some(DataSource::Snapshot)), "no holder loaded a snapshot")
            }
            LossCause::UnreadableSnapshot => self.happened_to_holder(
                &|it| *it == Event::DataDamaged { why: DamageCause::Snapshot },
                "no holder refused its snapshot",
            ),
            LossCause::AofPolicy | LossCause::UnkeptFsync => {
                require(self.may_have_aof(), "no node has an append-only file")?;
                self.happened_to_holder(&is_end, "no holder went down")
            }
            LossCause::NoCopyLeft => self.has_no_copy(),
            LossCause::FullResync => {
                let is_sync = |it: &Record| matches!(it.event, Event::ReplicationUp { full: true, .. } | Event::SyncAborted { .. });
                let has_moved_by_restart = self.loss.owner != self.master && !self.loads().is_empty();
                require(self.since_write().any(is_sync) || has_moved_by_restart, "neither happened")
            }
            LossCause::Deleted => self.happened(
                &|it| match it {
                    Event::KeysChanged { slot: it, .. } => it.is_none_or(|it| it == slot),
                    _ => matches!(it, Event::Promoted { cause: PromotionCause::Reset | PromotionCause::LeftMaster, .. }),
                },
                "no command changed keys of its slot",
            ),
            LossCause::Migration | LossCause::CleanMigration => {
                require(self.records().any(|it| self.is_move(it)), "nobody moved the slot or its keys")
            }
            LossCause::AbandonedMove => self.happened(
                &|it| matches!(it, Event::SlotClosed { slot: it, mark: SlotMark::Importing, cause: CloseCause::Stable, .. } if *it == slot),
                "no target got SETSLOT STABLE",
            ),
            LossCause::UnconfirmedMove => require(
                self.records().any(|it| self.gain(it) == Some(BindCause::Migration)),
                "no target took the slot in an atomic migration",
            ),
            LossCause::LateWrite => {
                let is_given_up = |it: &Operation| it.unanswered || it.outcome == OperationOutcome::Unknown;
                let mut older = self.run.operations.iter().filter(|it| it.invoked_ns < self.write.invoked_ns);
                require(older.any(|it| is_given_up(it) && writes(it, &self.loss.key)), "all older writes got replies")
            }
            LossCause::ExpiredEarly => require(self.scenario.to_json().contains("\"clock"), "all clocks are right"),
            // It asserts no event, and is a finding.
            LossCause::Unknown => Ok(()),
        }
    }

    /// Requires a takeover that `fits`, by a replica on which no client has read the write afterwards.
    fn taken_over(&self, fits: &dyn Fn(Takeover) -> bool, objection: &'static str) -> Confirmation {
        let takeovers = self.takeovers();
        require(!takeovers.is_empty(), "no replica took over")?;
        let last = takeovers.into_iter().rfind(|it| fits(*it)).ok_or(objection)?;
        let has_it = |read: &Operation| {
            read.answered_by == Some(last.successor) && last.at_ns < read.invoked_ns && self.is_read_by(read)
        };
        // A client that repeats a write can leave it on both nodes.
        require(
            self.write.unanswered || !self.run.operations.iter().any(has_it),
            "a client read it on the successor",
        )
    }

    /// The promotions in its shard, since its master last got the slot before the write.
    fn takeovers(&self) -> Vec<Takeover> {
        let gains: Vec<&Record> = self.records().filter(|it| self.gain(it).is_some()).collect();
        let own = gains.iter().rfind(|it| it.place == Some(self.master) && it.at_ns <= self.write.invoked_ns);
        let takeover = |record: &Record| {
            let Event::Promoted { old_master, cause, epoch, .. } = record.event else { return None };
            let at_ns = record.at_ns;
            let successor = record.place?;
            let replaced = self.place(old_master);
            let has_slot = gains.iter().any(|it| (it.place, it.at_ns) == (record.place, at_ns));
            // A rival may have been promoted earlier, with a higher epoch.
            let is_superseded = own.is_some_and(|own| {
                at_ns <= own.at_ns
                    && matches!(own.event, Event::SlotsMoved { to_epoch, .. } if epoch <= to_epoch)
            });
            ((has_slot || self.is_holder(replaced)) && !is_superseded).then_some(Takeover {
                at_ns,
                successor,
                replaced,
                cause,
            })
        };
        self.records().filter_map(takeover).collect()
    }

    /// The events of a successor before its promotion, newest first.
    fn before(&self, takeover: Takeover) -> impl Iterator<Item = &'a Event> {
        let is_earlier =
            move |it: &&Record| it.place == Some(takeover.successor) && it.at_ns < takeover.at_ns;
        self.records().rev().filter(is_earlier).map(|it| &it.event)
    }

    fn since_sync(&self, takeover: Takeover) -> impl Iterator<Item = &'a Event> {
        self.before(takeover).take_while(|it| !matches!(it, Event::ReplicationUp { .. }))
    }

    fn is_forced(&self, takeover: Takeover) -> bool {
        let request = self.before(takeover).find(|it| matches!(it, Event::ManualFailoverRequested { .. }));
        let is_force = request == Some(&Event::ManualFailoverRequested { kind: ManualFailoverKind::Force });
        takeover.cause == PromotionCause::Takeover
            || (takeover.cause == PromotionCause::ManualFailover && is_force)
    }

    fn was_out_of_contact(&self, takeover: Takeover) -> bool {
        // The master's own end breaks the link too, so only a break before the reply counts.
        let was_down =
            self.since_sync(Takeover { at_ns: self.write.told_ns + 1, ..takeover }).any(breaks_link);
        let has_reset = |it: &Event| matches!(it, Event::Started { .. } | Event::Reconfigured { .. });
        was_down
            || takeover.replaced != Some(self.master)
            || self.since_sync(takeover).any(has_reset)
            || (!self.loads().is_empty() && self.since_sync(takeover).any(breaks_link))
            || self
                .faults((0, takeover.at_ns))
                .any(|it| self.may_separate(it, self.master, takeover.successor))
    }

    /// Whether its master can have reached no more than half of the masters at this time.
    fn is_cut_off(&self, at_ns: u64) -> bool {
        let mut masters: Vec<Place> = (0..self.scenario.cluster.masters.into()).map(Place).collect();
        let mut dead = Vec::new();
        let mut is_resharded = false;
        for (place, event) in
            self.records().filter(|it| it.at_ns <= at_ns).filter_map(|it| Some((it.place?, &it.event)))
        {
            match *event {
                Event::Promoted { old_master, .. } => {
                    masters.retain(|it| *it != place && Some(*it) != self.place(old_master));
                    masters.push(place);
                }
                Event::Reconfigured { .. } => masters.retain(|it| *it != place),
                Event::SlotsMoved { cause: BindCause::Command | BindCause::Migration, .. } => {
                    is_resharded = true
                }
                Event::Started { .. } => dead.retain(|it| *it != place),
                _ => dead.extend(is_end(event).then_some(place)),
            }
        }
        let is_hidden = |other: Place| {
            other != self.master
                && self.faults((at_ns, at_ns)).any(|it| self.may_separate(it, self.master, other))
        };
        let reached = masters.iter().filter(|it| !is_hidden(**it) && !dead.contains(it)).count();
        // A reshard can change which masters count.
        (0..self.run.nodes.len() as u32).map(Place).any(is_hidden)
            && (is_resharded || 2 * reached <= masters.len())
    }

    /// The actions of the plan that were active at some time in a period.
    fn faults(&self, (from_ns, to_ns): (u64, u64)) -> impl Iterator<Item = &'a Action> {
        self.scenario.timeline.iter().filter_map(move |entry| {
            let length = match entry.action {
                Action::Partition { length, .. }
                | Action::Cut { length, .. }
                | Action::Pause { length, .. } => length,
                _ => None,
            };
            let is_active = |start_ns: &u64| {
                *start_ns <= to_ns && length.is_none_or(|it| from_ns <= start_ns + it.as_nanos())
            };
            let starts_ns = Vec::from_iter(self.run.faults.iter().find(|it| it.id == entry.id)?.starts_ns());
            starts_ns.iter().any(is_active).then_some(&entry.action)
        })
    }

    /// Whether an action can keep `other` from talking to `master`. A target by role may be any node.
    fn may_separate(&self, action: &Action, master: Place, other: Place) -> bool {
        let named = |place| Target::Node(self.run.names.place(place));
        let may_be = |target: &Target, place| !matches!(target, Target::Node(_)) || *target == named(place);
        match action {
            Action::Partition { groups, .. } => {
                let side = |place| groups.iter().position(|group| group.contains(&named(place)));
                side(master) != side(other)
                    || groups
                        .iter()
                        .flatten()
                        .any(|it| !matches!(it, Target::Node(_) | Target::Client(_) | Target::Rest))
            }
            Action::Cut { from, to, .. }
            | Action::Network { between: (from, to), .. }
            | Action::Messages { between: (from, to), .. } => {
                (may_be(from, master) && may_be(to, other)) || (may_be(from, other) && may_be(to, master))
            }
            Action::Pause { who, .. } => may_be(who, other),
            _ => false,
        }
    }

    /// For each start of a holder since the write, the file from which it loaded keys.
    fn loads(&self) -> Vec<Option<DataSource>> {
        let is_start = |it: &Record| matches!(it.event, Event::Started { .. });
        let load = |start: &Record| {
            let later = self.run.records.iter().skip_while(|it| !std::ptr::eq(*it, start)).skip(1);
            later.filter(|it| it.place == start.place).take_while(|it| !is_start(it)).find_map(|it| match it
                .event
            {
                Event::DataLoaded { from, keys: 1.., .. } => Some(from),
                _ => None,
            })
        };
        self.since_write().filter(|it| is_start(it) && self.is_holder(it.place)).map(load).collect()
    }

    fn has_no_copy(&self) -> Confirmation {
        let end = self.since_write().rfind(|it| is_end(&it.event) && self.is_holder(it.place));
        let end_ns = end.ok_or("no holder went down")?.at_ns;
        // A replica can serve reads until it goes down too.
        let survives = |place| {
            !self.since_write().any(|it| it.place == place && it.at_ns >= end_ns && is_end(&it.event))
        };
        let mut later = self.run.operations.iter().filter(|it| it.invoked_ns > end_ns);
        require(
            !later.any(|it| self.is_read_by(it) && survives(it.answered_by)),
            "a client read it afterwards",
        )
    }

    fn may_have_aof(&self) -> bool {
        let is_on = |(name, value): &(String, String)| name == "appendonly" && value == "yes";
        let cluster = &self.scenario.cluster;
        cluster.settings.iter().chain(cluster.nodes.iter().flat_map(|it| &it.settings)).any(is_on)
            || self.run.faults.iter().flat_map(|it| &it.says).any(|it| it.contains("appendonly yes"))
            || self.loads().contains(&Some(DataSource::Log))
            || self.scenario.timeline.iter().any(|Entry { id, restart_change: change, .. }| {
                let is_earlier = |at_ns: &u64| {
                    self.since_write()
                        .any(|it| is_end(&it.event) && it.at_ns > *at_ns && self.is_holder(it.place))
                };
                change.settings.iter().any(is_on)
                    && self
                        .run
                        .faults
                        .iter()
                        .filter(|it| it.id == *id)
                        .flat_map(|it| &it.executions)
                        .map(|it| &it.start_ns)
                        .any(is_earlier)
            })
    }

    fn is_move(&self, record: &Record) -> bool {
        match &record.event {
            Event::SlotOpened { slot, .. } | Event::KeyArrived { slot } => *slot == self.slot,
            Event::SlotsMoved { cause: BindCause::Command | BindCause::Migration, slots, .. } => {
                slots.contains(self.slot)
            }
            _ => false,
        }
    }

    /// Whether an operation returned the written value. Counts are not unique, so they prove nothing.
    fn is_read_by(&self, read: &Operation) -> bool {
        read.key == self.loss.key
            && match (&self.write.kind, &read.outcome) {
                (OperationKind::Set(value), OperationOutcome::Read(found)) => *found == Some(*value),
                (
                    OperationKind::Append(value) | OperationKind::AddMember(value),
                    OperationOutcome::Listed(found),
                ) => found.contains(value),
                _ => false,
            }
    }

    /// How a node takes the slot for itself with this record.
    fn gain(&self, record: &Record) -> Option<BindCause> {
        let Event::SlotsMoved { to, slots, cause, .. } = &record.event else { return None };
        (self.place(*to) == record.place && slots.contains(self.slot)).then_some(*cause)
    }

    fn happened(&self, is_it: &dyn Fn(&Event) -> bool, objection: &'static str) -> Confirmation {
        require(self.records().any(|it| is_it(&it.event)), objection)
    }

    fn happened_to_holder(&self, is_it: &dyn Fn(&Event) -> bool, objection: &'static str) -> Confirmation {
        require(self.since_write().any(|it| is_it(&it.event) && self.is_holder(it.place)), objection)
    }

    /// The records until the write was found missing.
    fn records(&self) -> std::slice::Iter<'a, Record> {
        let records = &self.run.records;
        records[..records.partition_point(|it| it.at_ns <= self.loss.noticed_ns)].iter()
    }

    fn since_write(&self) -> std::slice::Iter<'a, Record> {
        let records = self.records().as_slice();
        records[records.partition_point(|it| it.at_ns < self.write.invoked_ns)..].iter()
    }

    fn is_holder(&self, place: Option<Place>) -> bool {
        place.is_some_and(|it| self.holders.contains(&it))
    }

    fn place(&self, node: Option<NodeIx>) -> Option<Place> {
        self.run.names.nodes.get(node?.index())?.1
    }
}

fn writes(operation: &Operation, key: &str) -> bool {
    match &operation.kind {
        OperationKind::Together(parts) | OperationKind::Transaction(parts) => {
            parts.iter().any(|part| *part.key == *key && part.kind.is_write())
        }
        kind => *operation.key == *key && kind.is_write(),
    }
}

fn is_end(event: &Event) -> bool {
    matches!(event, Event::Crashed | Event::PoweredOff | Event::Exited { .. })
}

fn breaks_link(event: &Event) -> bool {
    is_end(event) || matches!(event, Event::ReplicationDown { .. } | Event::Reconfigured { .. })
}

#[test]
fn only_causes_whose_facts_are_true_are_confirmed() {
    let cases: [(&str, &[&str]); 4] = [
        (r#"{ "at": "1s", "crash": ["n1", "n4"] }"#, &["no-copy-left"]),
        (r#"{ "at": "1s", "crash": "n1", "for": "100ms" }"#, &["empty-successor", "no-copy-left"]),
        (
            r#"{ "at": "1s", "partition": [["n1"], ["*"]], "for": "3s" }"#,
            &["replication-window", "isolated-master", "stale-successor"],
        ),
        (
            r#"{ "at": "1s", "partition": [["n4"], ["*"]], "for": "1s" }, { "at": "1900ms", "power-off": "n1" }"#,
            &["replication-window", "stale-successor", "no-copy-left"],
        ),
    ];
    for (timeline, true_causes) in cases {
        let text = format!(
            r#"{{ "name": "x", "cluster": {{ "settings": {{ "cluster-node-timeout": "1s" }} }}, "until": "6s",
            "clients": [{{ "name": "c1", "prefix": "basket", "group": 4, "keys": 4, "rate": "20/s", "near": "n1" }}],
            "timeline": [{timeline}] }}"#
        );
        let scenario = rcsim::parse(&text).expect("a scenario");
        let mut run =
            rcsim::run(&scenario, &Options { keep: Keep::All, operations: true, ..Options::seeded(1) });
        assert_eq!(check(&scenario, &run), Ok(()));
        for (cause, word, _) in LossCause::ALL.iter().filter(|it| it.0 != LossCause::Unknown) {
            run.losses[0].cause = *cause;
            assert_eq!(check(&scenario, &run).is_ok(), true_causes.contains(word), "{word} after {timeline}");
        }
    }
}
