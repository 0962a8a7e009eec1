//! Adds the bursts of commands to a timeline: throughout the run, right after its other entries, and at events.

use rcsim_scenario::{
    Action, Argument, Awaited, Entry, Origin, Predecessor, ReplyPattern, Scenario, Session, Span, When,
};

use super::arguments::Writer;
use super::keys::{Key, Kind};
use super::menu::{STREAM_CONFLICT, is_unsafe_in_transaction};
use super::themes::Oracle;
use crate::everything::actions::{command, contains, equals, host, restart};
use crate::everything::dice::ms;
use crate::everything::setup::{Setup, overwrite};
use crate::everything::themes::Sequence;
use crate::nemesis::ID_PREFIX;

/// The events after which a node is in a state that lasts only for a moment.
const EVENTS: [&str; 12] = [
    "started",
    "full-resync",
    "replication-up",
    "manual-failover-paused",
    "election-started",
    "promoted",
    "reconfigured",
    "fail",
    "node-added",
    "slot-opened",
    "keys-migrated",
    "slots-moved",
];

/// The number of connections to a node that commands may occupy. A new one replaces the oldest.
const OCCUPIED_CONNECTIONS: u64 = 12;

/// The connection for the commands that must not be in a transaction, as any other may be in one.
const PLAIN_SESSION: &str = "plain";

/// The time after a start by which the first cron run is over, in ms. Until then, an unchanged replica executes commands
/// like a master (the bug `early-command`).
const FIRST_CRON_MS: u64 = 2;

/// The time after the last burst in which all pauses and timed waits end, in ms.
const LONGEST_WAIT_MS: u64 = 3000;

/// The random commands of one scenario under construction.
pub(super) struct Traffic<'a, 'd> {
    setup: &'a Setup,
    writer: Writer<'a, 'd>,
    scenario: &'a mut Scenario,
    has_large_keys: bool,
    may_shut_down: bool,
    /// The commands after which a correct server could fail a comparison of this scenario.
    misleading: Vec<&'static str>,
    /// The number of bursts so far that may occupy their connection.
    waits: u64,
}

impl<'a, 'd> Traffic<'a, 'd> {
    pub(super) fn new(setup: &'a Setup, writer: Writer<'a, 'd>, scenario: &'a mut Scenario) -> Self {
        let may_shut_down = setup.theme.sequence != Sequence::Orderly
            && setup.is_formed
            && writer.dice.one_in(3)
            && !(writer.has_databases && restart_forgets_database(scenario, setup));
        Traffic {
            has_large_keys: writer.dice.one_in(3),
            may_shut_down,
            misleading: Vec::new(),
            setup,
            writer,
            scenario,
            waits: 0,
        }
    }

    /// Adds all entries.
    pub(super) fn add(mut self, oracle: Oracle) {
        let others = Vec::from_iter(self.scenario.timeline.iter().map(|entry| entry.id.clone()));
        let end_ms = self.scenario.until.as_millis();
        // PFCOUNT stores its result in the value, on a replica too.
        self.misleading.extend(self.writer.menu.kinds.contains(&Kind::HyperLogLog).then_some("READONLY"));
        // A save that spans DEBUG LOADAOF leaves a negative count of changes, and the next reload is propagated.
        self.misleading.extend((oracle == Oracle::Reload).then_some("BGSAVE"));
        let menu = &self.writer.menu;
        let has_expired_fields =
            menu.expires_fields || (menu.keeps_expired && menu.kinds.contains(&Kind::Hash));
        if oracle == Oracle::Reload && has_expired_fields && self.setup.steering.avoids("omitted-field") {
            overwrite(&mut self.scenario.cluster.settings, "aof-use-rdb-preamble", "yes");
        }
        let settings = &self.scenario.cluster.settings;
        let lacks_preamble =
            settings.iter().any(|(name, value)| name == "aof-use-rdb-preamble" && value == "no");
        let steering = &self.setup.steering;
        let reloads_streams = oracle == Oracle::Reload && self.writer.menu.kinds.contains(&Kind::Stream);
        if reloads_streams && lacks_preamble && steering.avoids("dropped-pending") {
            self.writer.menu.avoided.extend(self.writer.dice.pick(&STREAM_CONFLICT));
        }
        self.writer.menu.avoids_flushall = steering.avoids("flushed-snapshot")
            && may_have_save_points(self.scenario)
            && (self.may_shut_down || has_restart(self.scenario));
        self.prepare();
        let bursts = self.writer.dice.between(100, 270);
        for number in 1..=bursts {
            self.writer.now_ms =
                100 + (end_ms - 200) * (number - 1) / bursts + self.writer.dice.between(0, 9);
            let when = When::At(ms(self.writer.now_ms));
            match number % 25 {
                0 => self.compare_data(oracle),
                _ => self.burst(&when, None),
            }
        }
        self.writer.now_ms = end_ms / 2;
        for _ in 0..(4 * others.len()).min(80) {
            let since = vec![Predecessor::start_of(self.writer.dice.pick(&others))];
            let after = self.delay();
            self.burst(&When::Following { since, awaits: Awaited::Nothing, within: None, after }, None);
        }
        if oracle == Oracle::Departure {
            return self.give_slots_away(end_ms + LONGEST_WAIT_MS);
        }
        for _ in 0..40 {
            let event = self.writer.dice.pick(&EVENTS).to_owned();
            let nth = self.writer.dice.pick(&[1, 1, 2, 3]);
            let after = self.delay();
            let node = self.writer.dice.one_in(2).then_some("it");
            let is_early = event == "started" && steering.avoids("early-command");
            let after = if is_early { after.saturating_add(ms(FIRST_CRON_MS)) } else { after };
            self.burst(&When::On { event, node: None, nth, after }, node);
        }
    }

    /// Loads code and fills the keys. Sometimes expired keys stay until a command meets them.
    fn prepare(&mut self) {
        let start = When::At(ms(50));
        self.send(&start, "all", "setup", Writer::code());
        if self.setup.clients.is_empty() && self.writer.dice.one_in(2) {
            self.send(&start, "all", "setup", vec!["DEBUG SET-ACTIVE-EXPIRE 0".to_owned()]);
            self.writer.menu.keeps_expired = true;
        }
        for slot in [0, 1] {
            let keys =
                Vec::from_iter(Key::all(slot).filter(|key| self.writer.menu.kinds.contains(&key.kind)));
            let lines = keys.into_iter().flat_map(|key| self.fill(key)).collect();
            self.send(&start, &self.owner(slot), "setup", lines);
        }
    }

    /// One burst for a random key, at this node or at a random one.
    fn burst(&mut self, when: &When, node: Option<&str>) {
        self.writer.refocus();
        let node = node.map_or_else(|| self.node(), str::to_owned);
        let name = self.writer.one_of("a b c");
        let lines = match self.writer.dice.between(0, 19) {
            0..=2 => return self.occupy(when, &node),
            3..=5 => return self.meet_expired_key(when, &node, &name),
            6 if self.may_shut_down && self.writer.dice.one_in(6) => return self.shut_down(when, &name),
            6 => self.writer.disturbance(),
            7..=9 => [self.fill(self.writer.focus), self.writer.work()].concat(),
            10 | 11 => return self.restock(when),
            _ => self.writer.work(),
        };
        self.send(when, &node, &name, lines);
    }

    /// Sometimes two clients wait for the same thing, so that one event releases both.
    fn occupy(&mut self, when: &When, node: &str) {
        let lines = self.writer.wait();
        for _ in 0..self.writer.dice.pick(&[1, 1, 2]) {
            self.waits += 1;
            let name = format!("w{}", self.waits % OCCUPIED_CONNECTIONS);
            if self.waits > OCCUPIED_CONNECTIONS {
                self.send(when, "all", &name, Vec::new());
            }
            self.send(when, node, &name, lines.clone());
        }
    }

    /// Stops a node by a command on a connection that has a history, and starts it again.
    fn shut_down(&mut self, when: &When, name: &str) {
        let node = self.setup.name(0, self.writer.dice.pick(&[0, 0, self.setup.replicas]));
        let lines = [self.writer.work(), self.writer.shutdown()].concat();
        self.send(when, &node, name, lines);
        // The node may first wait ten seconds for its replicas.
        for delay_ms in [300, 1500, 11_000] {
            self.push(later(when, delay_ms), restart(host(&node)));
        }
    }

    /// Fills several keys of a slot, most of them with a TTL. What happens next, such as a slot move, then meets keys
    /// that expire in its course.
    fn restock(&mut self, when: &When) {
        let slot = self.writer.focus.slot;
        let mut lines = Vec::new();
        for _ in 0..4 {
            self.writer.refocus();
            let key = Key { slot, ..self.writer.focus };
            let ttl_ms = self.writer.dice.on_log_scale(50, 3000);
            lines.extend(self.fill(key));
            lines.extend(
                (!self.writer.dice.one_in(4))
                    .then(|| format!("PEXPIRE {} {ttl_ms}", key.name(self.setup.busy))),
            );
        }
        self.send(when, &self.owner(slot), "setup", lines);
    }

    /// Gives a key or its fields a short TTL, and uses it when that has just run out, before the server's cron can notice.
    fn meet_expired_key(&mut self, when: &When, node: &str, name: &str) {
        let key = self.writer.focus;
        let ttl_ms = self.writer.dice.on_log_scale(1, 1000);
        let mut lines = if self.writer.dice.one_in(2) { self.fill(key) } else { Vec::new() };
        lines.push(match self.picks_fields_of(key) {
            true => key.expire_fields(self.setup.busy, ttl_ms),
            false => format!("PEXPIRE {} {ttl_ms}", key.name(self.setup.busy)),
        });
        self.send(when, &self.owner(key.slot), name, lines);
        let lines = self.writer.work();
        self.send(&later(when, ttl_ms + 2), node, name, lines);
    }

    /// Makes every node record the digest of its data, so that S14 sees a difference before a later write hides it.
    /// A gate also compares the counters in INFO between its builds.
    fn compare_data(&mut self, oracle: Oracle) {
        let now_ms = self.writer.now_ms;
        let digest = "DEBUG DIGEST".to_owned();
        let shard = self.owner(0);
        for node in [shard.clone(), format!("replicas-of:{shard}")] {
            let info = "INFO clients persistence stats replication commandstats errorstats keyspace";
            let lines = vec![digest.clone(), info.to_owned(), "CLUSTER INFO".to_owned()];
            self.send(&When::At(ms(now_ms)), &node, "check", lines);
        }
        if oracle == Oracle::Reload {
            if self.writer.dice.one_in(2) {
                self.send(
                    &When::At(ms(now_ms.saturating_sub(100))),
                    &shard,
                    "check",
                    vec!["BGREWRITEAOF".to_owned()],
                );
            }
            // Blocked clients would take elements from the half-loaded keys.
            let lines = vec!["CLIENT KILL TYPE normal".to_owned(), "DEBUG LOADAOF".to_owned(), digest];
            self.send(&When::At(ms(now_ms + 1)), &shard, "check", lines);
        }
    }

    /// Gives both busy slots to another master. Their old shard must then release every client that waits for one of
    /// their keys or sharded channels.
    fn give_slots_away(&mut self, at_ms: u64) {
        let source = self.setup.name(0, 0);
        let target = self.setup.name(1, 0);
        let end_ms = at_ms + LONGEST_WAIT_MS;
        self.scenario.until = ms(end_ms + 100);
        for slot in [0, 1].map(|slot| self.setup.busy.number(slot)) {
            self.command(at_ms, &target, &format!("CLUSTER SETSLOT {slot} IMPORTING id-of:{source}"), None);
            self.command(at_ms + 10, &target, &format!("CLUSTER SETSLOT {slot} NODE id-of:{target}"), None);
        }
        for node in (0..=self.setup.replicas).map(|position| self.setup.name(0, position)) {
            self.command(end_ms, &node, "INFO clients", Some(contains("\nblocked_clients:0\r")));
            self.command(end_ms, &node, "PUBSUB SHARDCHANNELS", Some(equals("")));
        }
    }

    /// Mostly the owner of the preferred key; otherwise its replicas, another master, or any node.
    fn node(&mut self) -> String {
        let owner = self.owner(self.writer.focus.slot);
        match self.writer.dice.between(0, 9) {
            0 | 1 if self.setup.replicas > 0 => format!("replicas-of:{owner}"),
            2 => "masters".to_owned(),
            3 => self.writer.dice.pick(&self.scenario.node_names()),
            _ => owner,
        }
    }

    fn owner(&self, slot: usize) -> String {
        format!("master-of:{}", self.setup.busy.number(slot))
    }

    fn fill(&mut self, key: Key) -> Vec<String> {
        let mut lines = key.fill(self.setup.busy, self.has_large_keys, self.writer.dice);
        if self.picks_fields_of(key) {
            lines.push(key.expire_fields(self.setup.busy, self.writer.dice.on_log_scale(50, 60_000)));
        }
        lines
    }

    /// Whether the next TTL is for some fields of this key.
    fn picks_fields_of(&mut self, key: Key) -> bool {
        self.writer.menu.expires_fields && key.kind == Kind::Hash && !self.writer.dice.one_in(3)
    }

    fn delay(&mut self) -> Span {
        Span::from_micros(self.writer.dice.on_log_scale(100, 1_000_000) / 100 * 100)
    }

    fn send(&mut self, when: &When, node: &str, name: &str, mut lines: Vec<String>) {
        let mut plain = Vec::new();
        for line in &mut lines {
            if self.misleading.iter().any(|command| line.starts_with(command)) {
                "PING".clone_into(line);
            } else if is_unsafe_in_transaction(line, &self.setup.steering) {
                plain.push(std::mem::replace(line, "PING".to_owned()));
            }
        }
        if !plain.is_empty() {
            self.write(when, node, PLAIN_SESSION, plain);
        }
        self.write(when, node, name, lines);
    }

    fn write(&mut self, when: &When, node: &str, name: &str, lines: Vec<String>) {
        self.push(when.clone(), Session::untracked_command(host(node), name, lines));
    }

    fn command(&mut self, at_ms: u64, node: &str, line: &str, expected: Option<ReplyPattern>) {
        let mut action = command(host(node), &Vec::from_iter(line.split(' ')));
        if let Action::Command { reply, .. } = &mut action {
            *reply = expected;
        }
        self.push(When::At(ms(at_ms)), action);
    }

    fn push(&mut self, mut when: When, action: Action) {
        if *delay_of(&mut when) >= self.scenario.until {
            return;
        }
        let id = format!("{ID_PREFIX}{}-random-commands", self.scenario.timeline.len() + 1);
        let entry = Entry::new(id, when, action);
        self.scenario.timeline.push(Entry { origin: Origin::Nemesis, must_fire: false, ..entry });
    }
}

fn later(when: &When, by_ms: u64) -> When {
    let mut later = when.clone();
    let delay = delay_of(&mut later);
    *delay = delay.saturating_add(ms(by_ms));
    later
}

/// The time from the start of the run, or from its trigger, until an entry acts.
fn delay_of(when: &mut When) -> &mut Span {
    match when {
        When::At(delay)
        | When::Every { from: delay, .. }
        | When::On { after: delay, .. }
        | When::OnEvent { after: delay, .. }
        | When::OnRequest { after: delay, .. }
        | When::Following { after: delay, .. } => delay,
    }
}

/// Whether a node may have save points, by default or after CONFIG SET. Only then does FLUSHALL save a snapshot.
pub(super) fn may_have_save_points(scenario: &Scenario) -> bool {
    let word = Argument::from_text("save");
    let sets_them =
        |entry: &Entry| matches!(&entry.action, Action::Command { argv, .. } if argv.contains(&word));
    !scenario.cluster.settings.iter().any(|(name, value)| name == "save" && value.is_empty())
        || scenario.timeline.iter().any(sets_them)
}

/// Whether a second database must not meet a restart. A replica with an AOF is safe: it loads no snapshot, and needs a
/// full sync.
pub(super) fn restart_forgets_database(scenario: &Scenario, setup: &Setup) -> bool {
    setup.steering.avoids("forgotten-database")
        && !scenario.cluster.settings.iter().any(|(name, value)| name == "appendonly" && value == "yes")
}

pub(super) fn has_restart(scenario: &Scenario) -> bool {
    scenario
        .timeline
        .iter()
        .any(|entry| matches!(entry.action, Action::Restart { .. } | Action::Upgrade { .. }))
}
