//! The sentences of explanations, each with the check of its claim.

use rcsim_observe::{Event, LossCause, Place, Process, Record, Summary};
use rcsim_protocol::NodeIx;
use rcsim_report::sentence;

use super::truth::{Moment, Node, Truth};

/// A question about a run.
pub(super) struct Question<'a> {
    pub(super) run: &'a Summary,
    pub(super) truth: &'a Truth,
    /// The node that was asked about.
    pub(super) place: Option<Place>,
    pub(super) until_ns: u64,
}

/// Checks a claim, with the words in the gaps of its pattern. `None` is false.
type Check = fn(&Question<'_>, &[&str]) -> Option<bool>;

/// The first pattern that fits a sentence decides.
pub(super) const PATTERNS: &[(&str, Check)] = &[
    ("{} replicates {}, and does not suspect it of failing", |q, w| {
        let node = q.truth.at(q.until_ns).node(q.asked(w[0])?)?;
        Some(q.is(node.master?, w[1]) && !node.suspects.contains(&node.master?))
    }),
    ("{} has been silent for {}; the node timeout is 1s", |q, w| {
        Some(!q.truth.at(q.until_ns).runs(q.place_named(w[0])?))
    }),
    ("{} stopped at {} and was back after {}; the node timeout is 1s", |q, w| {
        let place = q.place_named(w[0])?;
        let back_ns = time(w[1])? + length(w[2])?;
        Some(q.stops(place, w[1])? && q.truth.at(back_ns + 2_000_000).runs(place))
    }),
    ("{} itself did not run from {} to {}", |q, w| {
        let place = q.asked(w[0])?;
        let from_ns = time(w[1])? + 1_000_000;
        let mut meanwhile = q.truth.until(time(w[2])? - 1).take_while(|moment| moment.at_ns >= from_ns);
        Some(q.stops(place, w[1])? && meanwhile.all(|moment| !moment.runs(place)))
    }),
    ("only {} suspected {} (PFAIL), and no majority of the masters marked it FAIL", |q, w| {
        let named = q.places(w[0]);
        let moments = q.truth.until(q.until_ns);
        let has = |place: Place, flags: fn(&Node) -> &Vec<NodeIx>| {
            moments
                .clone()
                .filter_map(|moment| moment.node(place))
                .any(|node| flags(node).iter().any(|it| q.is(*it, w[1])))
        };
        let mut all = (0..q.run.nodes.len() as u32).map(Place);
        let is_right = |place| {
            named.as_ref().is_none_or(|named| named.contains(&place) == has(place, |node| &node.suspects))
        };
        Some(all.all(|place| is_right(place) && !has(place, |node| &node.failed)))
    }),
    ("{} was marked FAIL at {}, but {} did not hear of it", |q, w| {
        let has_flag = |node: &Node| node.failed.iter().any(|it| q.is(*it, w[0]));
        let replica = q.asked(w[2])?;
        let marked_ns = time(w[1])?;
        let mut since = q.truth.until(q.until_ns).take_while(|moment| moment.at_ns >= marked_ns);
        Some(
            q.truth.around(marked_ns)[0].nodes.iter().flatten().any(has_flag)
                && !since.any(|it| it.node(replica).is_some_and(has_flag)),
        )
    }),
    ("{} stopped at {}", |q, w| q.stops(q.place_named(w[0])?, w[1])),
    ("{} suspected its master {} (PFAIL), but no node marked {} FAIL", |q, w| {
        let (moment, master) = q.last_suspicion(q.asked(w[0])?, w[1])?;
        Some(!moment.node(q.asked(w[0])?)?.failed.contains(&master) && !q.is_marked(master, moment.at_ns))
    }),
    ("{} did not suspect {}, and FAIL needs a majority of the masters", |q, w| {
        let has_trusted = |replica: Place| {
            let (moment, master) = q.last_suspicion(replica, w[1])?;
            let trusts =
                |voter: &Place| moment.node(*voter).is_none_or(|node| !node.suspects.contains(&master));
            Some(q.places(w[0])?.iter().all(trusts))
        };
        Some(q.candidates().any(|replica| has_trusted(replica) == Some(true)))
    }),
    (
        "no majority of the masters was left: at {} {} could reach {} of the {} masters with slots, and a failover needs {}; {}",
        |q, w| Some(q.truth.around(time(w[0])?).iter().any(|moment| q.is_minority(moment, w) == Some(true))),
    ),
    ("{} asked for votes in epoch {} at {}, and got {} of the {} needed", |q, w| {
        let place = q.asked(w[0])?;
        let epoch = w[1].parse::<u64>().ok()?;
        let elections = q.truth.until(q.until_ns).filter_map(|moment| moment.node(place)?.election);
        let votes = elections.filter(|(of, _)| *of == epoch).map(|(_, votes)| votes).max()?;
        let needed = q.truth.around(time(w[2])?)[0].node(place)?.voters.len() / 2 + 1;
        Some(
            votes >= w[3].parse::<u32>().ok()?
                && (votes < needed as u32) == (w[3] < w[4])
                && needed.to_string() == w[4],
        )
    }),
    ("no vote of {} reached {} in {}", |q, w| {
        let place = q.asked(w[1])?;
        let voters = q.places(w[0])?;
        let here: Vec<&Event> =
            q.records().filter(|it| it.place == Some(place)).map(|it| &it.event).collect();
        let started = here.iter().rposition(|event| matches!(event, Event::ElectionStarted { .. }))?;
        let is_over = |event: &Event| {
            matches!(
                event,
                Event::Reconfigured { .. } | Event::FailCleared { .. } | Event::ManualFailoverTimedOut
            )
        };
        let mut in_time = here[started..].iter().take_while(|event| !is_over(event));
        Some(!in_time.any(
            |event| matches!(event, Event::VoteReceived { from, .. } if voters.contains(&q.home(*from))),
        ))
    }),
    ("{} replaced {} at {}, at replication offset {}; {} was at offset {}", |q, w| {
        let has_offset = |node: &str, offset: &str| q.has_offset(node, offset, w[2]) == Some(true);
        Some(q.replaces(w)? && has_offset(w[0], w[3]) && has_offset(w[4], w[5]))
    }),
    ("{} replaced {} at {}, at replication offset {}", |q, w| {
        Some(q.replaces(w)? && q.has_offset(w[0], w[3], w[2])?)
    }),
    ("{} replaced {} at {}: {}", |q, w| {
        let replica = q
            .place
            .and_then(|place| q.truth.until(time(w[2])? + 999_999).find_map(|moment| moment.node(place)));
        Some(
            q.replaces(w)?
                && replica.is_none_or(|node| node.master.is_some_and(|it| q.is(it, w[1]) || q.is(it, w[0]))),
        )
    }),
    ("{} had not scheduled an election by then", |q, w| {
        Some(q.asked(w[0]).is_some() && !q.has_open_candidacy(q.asked(w[0])?)?)
    }),
    ("{} had scheduled its election for {}", |q, w| {
        let last = q.records().rfind(|it| it.place == q.asked(w[0]) && is_election_step(&it.event))?;
        Some(matches!(last.event, Event::ElectionScheduled { .. }) && last.at_ns <= time(w[1])? + 999_999)
    }),
    ("{} had more of {}'s data than {} (offset {} against {}). {}", |q, w| {
        Some(
            w[3].parse::<i64>().ok()? > w[4].parse().ok()?
                && q.stood_with(w[0], w[3])?
                && q.stood_with(w[2], w[4])?,
        )
    }),
    (
        "{} and {} had the same data (offset {}). In such a tie the smaller node id goes first: {} before {}. {}",
        |q, w| {
            let is_valkey = q.truth.at(0).node(q.place_named(w[1])?)?.is_valkey;
            let has_id = |name: &str, id: &str| {
                q.run.names.nodes.iter().any(|(it, place)| it.short() == id && *place == q.place_named(name))
            };
            Some(
                is_valkey
                    && w[3] <= w[4]
                    && has_id(w[0], w[3])
                    && has_id(w[1], w[4])
                    && q.stood_with(w[0], w[2])?
                    && q.stood_with(w[1], w[2])?,
            )
        },
    ),
    (
        "{} and {} had the same data (offset {}) and the same rank, so the random delay decided. So {} had to wait {} ms before asking for votes, and {} had to wait {} ms.",
        |q, w| {
            Some(
                q.stood_with(w[0], w[2])?
                    && q.stood_with(w[1], w[2])?
                    && w[4].parse::<i64>().ok()? <= w[6].parse().ok()?,
            )
        },
    ),
    (
        "{} had the better rank ({}), although it had no more data than {} (offset {} against {}). {}",
        |q, w| {
            Some(
                w[3].parse::<i64>().ok()? <= w[4].parse().ok()?
                    && q.stood_with(w[0], w[3])?
                    && q.stood_with(w[2], w[4])?,
            )
        },
    ),
    (
        "{} had the shorter delay, with rank {} and offset {} against {}. So {} had to wait {} ms before asking for votes, and {} had to wait {} ms.",
        |q, w| Some(q.stood_with(w[0], w[2])? && q.stood_with(w[6], w[3])?),
    ),
    ("{} and {} had the same data (offset {}) and the same rank. {}", |q, w| {
        Some(q.stood_with(w[0], w[2])? && q.stood_with(w[1], w[2])? && q.check(w[3]).is_ok())
    }),
    ("{} scheduled its election {} ms before {} did. {}", |q, w| {
        let apart_ms: u64 = w[1].parse().ok()?;
        let is_before = |first: &Record| {
            q.schedulings(w[2]).any(|second| {
                second.at_ns.checked_sub(first.at_ns).map(|ns| ns / 1_000_000) == Some(apart_ms)
            })
        };
        Some(q.schedulings(w[0]).any(is_before))
    }),
    ("{} asked for votes without a delay. {}", |q, w| {
        Some(q.truth.at(0).node(q.place_named(w[0])?)?.is_valkey)
    }),
    ("{} was due to ask for votes first, after {} ms, but {}. {} had to wait {} ms.", |q, w| {
        Some(w[1].parse::<i64>().ok()? <= w[4].parse().ok()? && q.schedulings(w[0]).next().is_some())
    }),
    ("{} became a replica of {} at {}, and has not finished a sync with {} since", |q, w| {
        q.lacks_link(w[0], w[2], w[3])
    }),
    ("{} was started at {}, and has not finished a sync with {} since", |q, w| {
        q.lacks_link(w[0], w[1], w[2])
    }),
    ("{} lost its replication link at {}, and has not finished a sync with {} since", |q, w| {
        q.lacks_link(w[0], w[1], w[2])
    }),
    ("{} refuses to sync with {}: {} has a requirepass, and {} has no masterauth", |q, w| {
        let master = q.first_state(w[0])?;
        let replica = q.first_state(w[1])?;
        Some(!master.requirepass.is_empty() && replica.masterauth.is_empty())
    }),
    ("{} refuses to sync with {}: the masterauth of {} is not the requirepass of {}", |q, w| {
        Some(q.first_state(w[0])?.requirepass != q.first_state(w[1])?.masterauth)
    }),
    ("{} asked {} to pause its clients, and {} did not", |q, w| {
        let is_step = |record: &&Record| match record.event {
            Event::ManualFailoverRequested { .. } => record.place == q.asked(w[0]),
            Event::ManualFailoverPaused { replica } => q.is(replica, w[0]),
            Event::ManualFailoverTimedOut
            | Event::Crashed
            | Event::PoweredOff
            | Event::Exited { .. }
            | Event::Reconfigured { .. } => record.place == q.asked(w[0]),
            _ => false,
        };
        let mut since = q
            .records()
            .filter(is_step)
            .skip_while(|it| !matches!(it.event, Event::ManualFailoverRequested { .. }));
        since.next()?;
        Some(since.next().is_none_or(|next| !matches!(next.event, Event::ManualFailoverPaused { .. })))
    }),
    ("{} paused its clients, but {} did not learn at which offset", |q, w| {
        let is_step = |event: &Event| {
            matches!(event, Event::ManualFailoverRequested { .. } | Event::ManualFailoverOffset { .. })
        };
        let last = q.records().rfind(|record| record.place == q.asked(w[1]) && is_step(&record.event))?;
        Some(matches!(last.event, Event::ManualFailoverRequested { .. }))
    }),
    ("{} paused at offset {}, and the offset of {} never matched that", |q, w| {
        Some(
            !q.records().any(|it| {
                it.place == q.asked(w[2]) && matches!(it.event, Event::ManualFailoverCaughtUp { .. })
            }),
        )
    }),
    ("{} has no replica", |q, w| {
        let master = q.place_named(w[0])?;
        let follows = |node: &Node| node.master.is_some_and(|it| q.home(it) == master);
        Some(!q.truth.at(q.until_ns).nodes.iter().flatten().any(follows))
    }),
    ("{} acknowledged {} lost writes from {} to {}; the last was {}", |q, w| {
        q.were_lost(w[0], w[1], w[2], w[3])
    }),
    ("{} acknowledged 1 lost write at {}: {}", |q, w| q.were_lost(w[0], "1", w[1], w[1])),
    ("{} more writes were lost on other nodes or in other ways; {}", |q, w| {
        Some(w[0].parse::<usize>().ok()? < q.run.losses.len())
    }),
    ("{} did not notice until {} that the cluster was down", |q, w| {
        let place = q.place_named(w[0])?;
        let moments = q.truth.around(time(w[1])?);
        Some(!moments[0].node(place)?.is_ok && moments.last()?.node(place)?.is_ok)
    }),
    ("no step towards it happened: {}; {} is a replica of {}", |q, w| {
        let place = q.asked(w[1])?;
        Some(q.is(q.truth.until(q.until_ns).find_map(|moment| moment.node(place))?.master?, w[2]))
    }),
    ("no step towards it happened: {}; {} is a master", |q, w| {
        let place = q.asked(w[1])?;
        Some(q.truth.until(q.until_ns).find_map(|moment| moment.node(place))?.master.is_none())
    }),
    ("no step towards it happened: {}", |q, _| {
        let suspects = |node: &Node| node.master.is_some_and(|master| node.suspects.contains(&master));
        let is_calm = |moment: &Moment| {
            q.candidates().filter_map(|place| moment.node(place)).all(|node| !suspects(node))
        };
        Some(q.truth.until(q.until_ns).all(is_calm))
    }),
    ("the last step reached: {} (event {})", |q, w| {
        let name = w[1].split(' ').next()?;
        Some(q.records().any(|record| record.event.name() == name && q.concerns_candidate(record)))
    }),
];

/// Remarks that lead to the steps, and claim nothing.
const WITHOUT_CLAIM: [&str; 3] = [
    "a master is down and has not been replaced:",
    "the steps below led to the last promotion that did happen",
    "the steps below led to that",
];

impl Question<'_> {
    /// Checks a remark, and returns its pattern.
    pub(super) fn check(&self, remark: &str) -> Result<&'static str, &'static str> {
        let text = remark.strip_prefix("cause: ").or(remark.strip_prefix("how: ")).unwrap_or(remark);
        let is_cause = |(_, word, said): &&(LossCause, &str, &str)| text == format!("{said} ({word})");
        if let Some((cause, ..)) = LossCause::ALL.iter().find(is_cause) {
            return if self.run.losses.iter().any(|loss| loss.cause == *cause) {
                Ok("a cause")
            } else {
                Err("false")
            };
        }
        if WITHOUT_CLAIM.iter().any(|start| text.starts_with(start)) {
            return Ok("no claim");
        }
        match PATTERNS.iter().find_map(|(pattern, check)| Some((pattern, check(self, &gaps(pattern, text)?))))
        {
            Some((pattern, Some(true))) => Ok(pattern),
            Some(_) => Err("false"),
            None if self.records().any(|record| self.cites(text, record)) => Ok("an event"),
            None => Err("neither a known sentence nor an event that concerns the replica"),
        }
    }

    /// Whether the text is the sentence of a record that concerns the replica or its master.
    fn cites(&self, text: &str, record: &Record) -> bool {
        let names = rcsim_observe::Names { now_ns: Some(record.at_ns), ..self.run.names.clone() };
        let said = sentence(&record.event, &names, &self.run.faults);
        let is_said = |several| {
            let subjects =
                text.split_once(&format!(" {}", said.predicate(several))).map(|(subjects, _)| subjects);
            subjects.is_some_and(|subjects| {
                subjects.split(' ').any(|name| self.place_named(name) == record.place)
            })
        };
        record.place.is_some() && (is_said(false) || is_said(true)) && self.concerns_candidate(record)
    }

    fn concerns_candidate(&self, record: &Record) -> bool {
        self.candidates().any(|place| {
            let before = self.truth.until(record.at_ns.saturating_sub(1));
            let master = before.filter_map(|moment| moment.node(place)).next().and_then(|node| node.master);
            match record.event {
                Event::VoteDenied { candidate, .. } => self.home(candidate) == place,
                Event::Pfail { subject }
                | Event::PfailCleared { subject }
                | Event::Fail { subject, .. }
                | Event::FailReceived { subject, .. }
                | Event::FailCleared { subject, .. }
                | Event::FailQuorumMissing { subject, .. } => {
                    {
                        // One packet can give the replica a new master, and news about that master.
                        let next = self.truth.at(record.at_ns).node(place).and_then(|node| node.master);
                        record.place == Some(place) && [master, next].contains(&Some(subject))
                    }
                }
                _ => record.place == Some(place) || record.place == master.map(|master| self.home(master)),
            }
        })
    }

    fn records(&self) -> impl DoubleEndedIterator<Item = &Record> {
        self.run.records[..self.run.records.partition_point(|record| record.at_ns <= self.until_ns)].iter()
    }

    fn candidates(&self) -> impl Iterator<Item = Place> {
        (0..self.run.nodes.len() as u32).map(Place).filter(|place| self.place.is_none_or(|it| it == *place))
    }

    fn place_named(&self, name: &str) -> Option<Place> {
        let name = name.trim_start_matches("old ");
        self.run.names.places.iter().position(|place| place == name).map(|index| Place(index as u32))
    }

    /// The place with this name, if the question is about it.
    fn asked(&self, name: &str) -> Option<Place> {
        self.place_named(name).filter(|place| self.place.is_none_or(|it| it == *place))
    }

    fn places(&self, list: &str) -> Option<Vec<Place>> {
        list.replace(" and ", ", ").split(", ").map(|name| self.place_named(name)).collect()
    }

    fn home(&self, node: NodeIx) -> Place {
        self.run.names.nodes[node.index()].1.expect("every member is simulated")
    }

    fn is(&self, node: NodeIx, name: &str) -> bool {
        Some(self.home(node)) == self.place_named(name)
    }

    fn first_state(&self, name: &str) -> Option<&Node> {
        self.truth.at(0).node(self.place_named(name)?)
    }

    fn stops(&self, place: Place, at: &str) -> Option<bool> {
        Some(self.truth.around(time(at)?).iter().any(|moment| !moment.runs(place)))
    }

    /// The last moment at which a replica suspected its master of this name.
    fn last_suspicion(&self, replica: Place, master: &str) -> Option<(&Moment, NodeIx)> {
        self.truth.until(self.until_ns).find_map(|moment| {
            let node = moment.node(replica)?;
            node.master.filter(|it| self.is(*it, master) && node.suspects.contains(it)).map(|it| (moment, it))
        })
    }

    /// Whether a node that counted the reports itself has the FAIL flag on this one.
    fn is_marked(&self, node: NodeIx, at_ns: u64) -> bool {
        let has_flag_since = |record: &Record| {
            let mut since = self.truth.until(at_ns).take_while(|moment| moment.at_ns >= record.at_ns);
            since.all(|moment| {
                record.place.and_then(|it| moment.node(it)).is_some_and(|it| it.failed.contains(&node))
            })
        };
        let marks = |record: &&Record| {
            record.at_ns <= at_ns && matches!(record.event, Event::Fail { subject, .. } if subject == node)
        };
        self.records().filter(marks).any(has_flag_since)
    }

    fn is_minority(&self, moment: &Moment, words: &[&str]) -> Option<bool> {
        let replica = self.asked(words[1])?;
        let voters = &moment.node(replica)?.voters;
        let answers = |voter: &&NodeIx| {
            let place = self.home(**voter);
            moment.runs(place) && moment.id(place) == Some(**voter) && moment.connects(replica, place)
        };
        let reachable = voters.iter().filter(answers).count();
        let needed = voters.len() / 2 + 1;
        let is_true = |clause: &str| {
            let (names, state) = clause.split_once(" was ").or_else(|| clause.split_once(" were "))?;
            let is_so = |place: &Place| match state {
                "down" => moment.id(*place).is_none_or(|id| !voters.contains(&id)),
                "paused" => moment.processes[place.index()] == Process::Paused,
                "cut off from it" => !moment.connects(replica, *place),
                _ => false,
            };
            Some(self.places(names)?.iter().all(is_so))
        };
        let are_counts_right =
            [reachable, voters.len(), needed].map(|count| count.to_string()) == words[2..5];
        Some(
            reachable < needed
                && are_counts_right
                && words[5].split("; ").all(|clause| is_true(clause) == Some(true)),
        )
    }

    /// Whether the first node was a replica of the second one, and a master from the time in the third word.
    fn replaces(&self, words: &[&str]) -> Option<bool> {
        let place = self.place_named(words[0])?;
        let moments = self.truth.around(time(words[2])?);
        Some(
            moments[0].node(place)?.master.is_none()
                && self.is(moments.last()?.node(place)?.master?, words[1]),
        )
    }

    fn has_offset(&self, name: &str, offset: &str, at: &str) -> Option<bool> {
        let place = self.place_named(name)?;
        Some(
            self.truth
                .around(time(at)?)
                .iter()
                .filter_map(|it| it.node(place))
                .any(|it| it.offset.to_string() == offset),
        )
    }

    fn schedulings(&self, name: &str) -> impl Iterator<Item = &Record> {
        let place = self.place_named(name);
        self.records().filter(move |record| {
            record.place == place && matches!(record.event, Event::ElectionScheduled { .. })
        })
    }

    /// Whether the node really had this offset when it scheduled an election.
    fn stood_with(&self, name: &str, offset: &str) -> Option<bool> {
        let place = self.place_named(name)?;
        let mut states = self.schedulings(name).filter_map(|record| self.truth.at(record.at_ns).node(place));
        Some(states.any(|node| node.offset.to_string() == offset))
    }

    /// Whether a replica's process had scheduled an election in the second before the last promotion in its shard.
    fn has_open_candidacy(&self, place: Place) -> Option<bool> {
        let master_at =
            |at_ns: u64| self.truth.until(at_ns - 1).find_map(|moment| moment.node(place))?.master;
        let is_of_shard = |record: &&Record| matches!(record.event, Event::Promoted { old_master, .. } if old_master == master_at(record.at_ns));
        let promoted_ns = self.records().rfind(is_of_shard)?.at_ns;
        let is_recent = |record: &Record| {
            let mut since = self.truth.until(promoted_ns).take_while(|moment| moment.at_ns >= record.at_ns);
            (promoted_ns.saturating_sub(1_000_000_000)..promoted_ns).contains(&record.at_ns)
                && since.all(|moment| {
                    moment
                        .node(place)
                        .is_some_and(|node| node.master.is_some_and(|it| node.failed.contains(&it)))
                })
        };
        Some(self.schedulings(&self.run.names.place(place)).any(is_recent))
    }

    /// Whether a replica had no link from a time until it was refused an election.
    fn lacks_link(&self, name: &str, since: &str, master: &str) -> Option<bool> {
        let place = self.asked(name)?;
        let since_ns = time(since)? + 1_000_000;
        let is_refusal = |record: &&Record| {
            record.place == Some(place) && matches!(record.event, Event::CannotFailover { .. })
        };
        let refused_ns = self.records().rfind(is_refusal)?.at_ns;
        let mut meanwhile = self.truth.until(refused_ns).take_while(|moment| moment.at_ns >= since_ns);
        let is_its_master = self.is(self.truth.at(refused_ns).node(place)?.master?, master);
        Some(is_its_master && meanwhile.all(|moment| moment.node(place).is_none_or(|node| !node.has_link)))
    }

    fn were_lost(&self, by: &str, count: &str, from: &str, to: &str) -> Option<bool> {
        let by = self.place_named(by);
        let period = time(from)?..time(to)? + 1_000_000;
        let lost = self
            .run
            .losses
            .iter()
            .filter(|loss| loss.acknowledged_by == by && period.contains(&loss.acknowledged_ns));
        Some(lost.count() >= count.replace(',', "").parse().ok()?)
    }
}

fn is_election_step(event: &Event) -> bool {
    matches!(event, Event::ElectionScheduled { .. } | Event::ElectionStarted { .. })
}

/// The words in the gaps `{}` of a pattern, if the text fits it.
fn gaps<'a>(pattern: &str, text: &'a str) -> Option<Vec<&'a str>> {
    let Some((start, pattern)) = pattern.split_once("{}") else { return (pattern == text).then(Vec::new) };
    let text = text.strip_prefix(start)?;
    (1..=text.len())
        .filter(|end| text.is_char_boundary(*end))
        .find_map(|end| Some([&text[..end]].into_iter().chain(gaps(pattern, &text[end..])?).collect()))
}

/// `T+12.345s` in ns.
fn time(text: &str) -> Option<u64> {
    Some(text.strip_prefix("T+")?.strip_suffix('s')?.replace('.', "").parse::<u64>().ok()? * 1_000_000)
}

/// `1.5s` or `38.12ms` in ns.
fn length(text: &str) -> Option<u64> {
    let units = [("us", 1_000), ("ms", 1_000_000), ("s", 1_000_000_000)];
    let (number, unit_ns) = units.into_iter().find_map(|(unit, ns)| Some((text.strip_suffix(unit)?, ns)))?;
    let (whole, decimals) = number.split_once('.').unwrap_or((number, ""));
    Some(format!("{whole}{decimals:0<3}").parse::<u64>().ok()? * unit_ns / 1000)
}
