//! Runs all checkers on a fake world.

use rcsim_observe::WorldView;
use rcsim_observe::binaries::Exchange;
use rcsim_observe::reason::PromotionCause;
use rcsim_observe::{Event, Finding, PeerView, Place, Process, Record};
use rcsim_protocol::{Command, Reply};
use rcsim_protocol::{Epoch, NodeIx, Version};

use super::{FakeNode, FakeWorld, promoted};
use crate::checks::{Checks, Setup};

/// A fake world with its checkers.
pub(crate) struct CheckBench {
    pub(crate) world: FakeWorld,
    pub(crate) checks: Checks,
    pub(crate) findings: Vec<Finding>,
}

impl CheckBench {
    /// The weaknesses by which a power loss damages nodes.conf, each with a version that has it.
    pub(crate) const TEARS: [(&str, Version); 4] = [
        ("X-6", Version::Redis70),
        ("X-27", Version::Redis74),
        ("X-38", Version::Valkey91),
        ("X-58", Version::Redis74),
    ];

    /// A healthy cluster with a node timeout of 5 s.
    pub(crate) fn new(masters: u32, replicas: u32) -> CheckBench {
        CheckBench::of_version(masters, replicas, Version::Redis70)
    }

    /// A healthy cluster of servers of this version, with a node timeout of 5 s.
    pub(crate) fn of_version(masters: u32, replicas: u32, version: Version) -> CheckBench {
        let mut world = FakeWorld::new(masters, replicas);
        world.everywhere(|view| view.version = version);
        let mut checks = Checks::new(Setup::default());
        checks.tick(&world);
        CheckBench { world, checks, findings: Vec::new() }
    }

    pub(crate) fn event(&mut self, place: u32, event: Event) {
        match event {
            Event::Crashed => self.world.places[place as usize].process = Process::Down,
            Event::PoweredOff => self.world.places[place as usize].process = Process::Off,
            Event::Paused => self.world.places[place as usize].process = Process::Paused,
            Event::Started { .. } | Event::Resumed => {
                self.world.places[place as usize].process = Process::Running;
            }
            _ => (),
        }
        self.turn(Some(Place(place)), vec![event]);
    }

    pub(crate) fn world_event(&mut self, event: Event) {
        self.turn(None, vec![event]);
    }

    /// Several events of one turn. The world must be in its state after all of them.
    pub(crate) fn turn(&mut self, place: Option<Place>, events: Vec<Event>) {
        let at_ns = self.world.now_ns;
        let records: Vec<Record> = events.into_iter().map(|event| Record { at_ns, place, event }).collect();
        (0..records.len()).for_each(|index| self.checks.observe(&records, index, &self.world));
        self.take_findings();
    }

    /// The first node answers these commands, each after the number of its connection.
    pub(crate) fn replies(&mut self, lines: Vec<(u32, &str, Reply)>) {
        let exchanges = Vec::from_iter(lines.into_iter().map(|(connection, line, reply)| {
            let node = self.world.place_name(Place(0));
            let mut exchange = Exchange::new(node, connection, 0, 0, Command::new(line.split(' ')));
            exchange.reply = Some((0, reply));
            exchange
        }));
        self.checks.observe_exchanges(&exchanges, &self.world);
        self.take_findings();
    }

    pub(crate) fn crash(&mut self, place: u32) {
        self.event(place, Event::Crashed);
    }

    pub(crate) fn restart(&mut self, place: u32) {
        let node = self.world.places[place as usize].node.me;
        self.event(place, Event::Started { node, fresh: false });
    }

    /// The first node replaces the second, in its own view.
    pub(crate) fn promote(&mut self, cause: PromotionCause, winner: u32, loser: u32, epoch: u64) {
        self.world.take_over(winner, loser, Epoch(epoch));
        self.event(winner, promoted(cause, loser, epoch));
    }

    pub(crate) fn jump(&mut self, place: u32, by_ms: i64) {
        self.world.places[place as usize].clock_error_ns += by_ms * 1_000_000;
        self.event(place, Event::ClockJumped { by_ms });
    }

    /// Cuts the power of a place, after what this one of [`Self::TEARS`] needs.
    pub(crate) fn tear(&mut self, place: u32, weakness: &str) {
        self.advance(1);
        if weakness == "X-27" {
            self.world.places[place as usize].disk_lied_until_ns = self.world.now_ns;
        } else if weakness == "X-38" {
            self.event(place, promoted(PromotionCause::Election, place + 3, 1));
            self.event(place, Event::ConfigSaved { fsync: false });
        } else if weakness == "X-58" {
            self.event(place, Event::ConfigSaved { fsync: false });
            self.world.places[place as usize].nodes_conf = Some(String::new());
        }
        self.event(place, Event::PoweredOff);
    }

    /// Restarts the node at a place as a server binary.
    pub(crate) fn run_binary(&mut self, place: u32) -> &mut FakeNode {
        self.world.places[place as usize].node.is_binary = true;
        self.restart(place);
        &mut self.world.places[place as usize].node
    }

    /// Changes the id of the node at a place, in its own view.
    pub(crate) fn rename(&mut self, place: u32, id: u32) {
        let view = &mut self.world.places[place as usize].node;
        let myself = view.peers.remove(&view.me).expect("a node knows itself");
        view.me = NodeIx(id);
        view.peers.insert(view.me, PeerView { config_epoch: Epoch::ZERO, ..myself });
    }

    /// Lets time pass, and handles all deadlines on the way.
    pub(crate) fn advance(&mut self, ns: u64) {
        let end_ns = self.world.now_ns + ns;
        while let Some(due_ns) = self.checks.next_deadline_ns().filter(|due| *due <= end_ns) {
            self.world.now_ns = self.world.now_ns.max(due_ns);
            self.checks.tick(&self.world);
            let next = self.checks.next_deadline_ns();
            assert!(next.is_none_or(|next| next > self.world.now_ns), "what is due at {due_ns} stays due");
        }
        self.world.now_ns = end_ns;
        self.take_findings();
    }

    pub(crate) fn finish(&mut self) {
        self.checks.finish(&self.world);
        self.take_findings();
    }

    /// Collects the findings, and checks that their texts use the names of the scenario.
    fn take_findings(&mut self) {
        for finding in self.checks.take_findings() {
            let mut words = finding.text.split(|c: char| !c.is_alphanumeric());
            let by_number = words.find(|word| self.world.places().any(|place| *word == place.to_string()));
            assert_eq!(by_number, None, "a place without its name in: {}", finding.text);
            self.findings.push(finding);
        }
    }

    /// How often an invariant was violated.
    pub(crate) fn broken(&self, id: &str) -> usize {
        self.findings.iter().filter(|finding| finding.id == id).count()
    }

    /// The known weaknesses of the findings of an invariant.
    pub(crate) fn known(&self, id: &str) -> Vec<Option<&'static str>> {
        self.findings.iter().filter(|finding| finding.id == id).map(|finding| finding.known_as).collect()
    }

    pub(crate) fn broken_after(&mut self, ns: u64, id: &str) -> usize {
        self.advance(ns);
        self.broken(id)
    }

    pub(crate) fn known_after(&mut self, ns: u64, id: &str) -> Vec<Option<&'static str>> {
        self.advance(ns);
        self.known(id)
    }

    /// The exemptions and then the findings of an invariant, with `?` for an unexplained one.
    pub(crate) fn outcome(&self, id: &str) -> String {
        let findings = self.known(id).into_iter().map(|it| it.unwrap_or("?"));
        self.exempted(id).into_iter().chain(findings).collect::<Vec<_>>().join(" ")
    }

    /// The exemptions of an invariant so far.
    pub(crate) fn exempted(&self, id: &str) -> Vec<&'static str> {
        let name = |it: &rcsim_observe::Attribution| match it.explanation {
            rcsim_observe::Explanation::Exemption(name) if it.invariant == id => Some(name),
            _ => None,
        };
        self.checks.attributions().iter().filter_map(name).collect()
    }

    /// Whether an invariant would be unjudged if the run ended now.
    pub(crate) fn unjudged(&mut self, id: &str) -> bool {
        self.finish();
        self.checks.unjudged().contains(&id)
    }
}
