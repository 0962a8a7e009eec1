//! Expands a `rollout` into the entries of its steps. For the rollout `r` and the node `n1` their ids are
//! `r-n1-failover`, `r-n1-pre-stop`, `r-n1-stop`, `r-n1-restart` and `r-n1-ready`, between the marks `r` and `r-done`.

use std::collections::BTreeMap;

use rcsim_protocol::SharedSort;

use super::Reading;
use super::restart::members;
use crate::code;
use crate::model::{
    Action, Address, Awaited, Edge, Entry, EventFilter, Member, MemberRole, PartOf, Predecessor, Readiness,
    ReadyState, RestartChange, Rollout, RolloutAddress, RolloutOrder, Script, Span, State, StepKind, Target,
    When, shell_quoted,
};
use crate::source::TreeNode;

/// Asks the first online replica of a master to take over, and waits until it has. The server gives up after 5 s (MF-2).
const HAND_OVER: &str = r#"info=$(redis-cli info replication | tr -d '\r')
replica=$(echo "$info" | grep '^slave[0-9]*:.*state=online' | head -n 1)
echo "$info" | grep -q '^role:master' || exit 0
[ -n "$replica" ] || { echo "$NODE has no replica that could take over"; exit 1; }
redis-cli -h "$(echo "$replica" | cut -d , -f 1 | cut -d = -f 2)" -p "$(echo "$replica" | cut -d , -f 2 | cut -d = -f 2)" cluster failover
for attempt in $(seq 60); do redis-cli info replication | grep -q '^role:slave' && exit 0; sleep 0.1; done
echo "$NODE is still a master"; exit 1"#;

/// The id of the mark after the last step of a rollout.
pub(super) fn done_id(rollout: &str) -> String {
    format!("{rollout}-done")
}

/// The terminal of a rollout's scripts.
pub(super) fn terminal_name(rollout: &str) -> String {
    format!("{rollout}-hooks")
}

/// The entries of a rollout so far.
struct Steps<'a> {
    /// The entry that marks the start of the rollout.
    mark: &'a Entry,
    entries: Vec<Entry>,
    /// What the next step follows.
    last: Predecessor,
    /// How long after that it acts.
    delay: Span,
}

impl Rollout {
    /// The entries for a rollout of `nodes`, which are `members` of the cluster. `mark` becomes the first entry, and
    /// has the id and the time.
    pub fn steps(&self, mark: &Entry, mut nodes: Vec<String>, members: &[Member]) -> Vec<Entry> {
        self.put_in_order(&mut nodes, members);
        let last = Predecessor::start_of(&mark.id);
        let first = Entry { part_of: Some(PartOf::new(&mark.id, StepKind::Rollout)), ..mark.clone() };
        let mut steps = Steps { mark, entries: vec![first], last, delay: Span::ZERO };
        for (index, name) in nodes.iter().enumerate() {
            let previous = index.checked_sub(1).map(|before| nodes[before].clone());
            let old_address_of = if self.address == RolloutAddress::Reused { previous } else { None };
            steps.add_hooks(self, name);
            steps.add_restart(self, name, RestartChange { settings: self.settings.clone(), old_address_of });
            steps.add_readiness(self, name);
        }
        steps.add(done_id(&mark.id), Awaited::Nothing, Action::Check(Vec::new()));
        steps.entries
    }

    fn put_in_order(&self, nodes: &mut [String], members: &[Member]) {
        if self.order == RolloutOrder::Listed {
            return;
        }
        let mut ranks = BTreeMap::new();
        for (index, member) in members.iter().enumerate() {
            let is_last = self.order != RolloutOrder::Ordinal && matches!(member.role, MemberRole::Master(_));
            ranks.insert(&*member.name, (is_last, std::cmp::Reverse(index)));
        }
        nodes.shared_sort_by_key(|name| ranks.get(name.as_str()).copied());
    }
}

impl Reading<'_> {
    /// The entries for a rollout; `mark` has its id and its time.
    pub(super) fn expand_rollout(
        &mut self,
        rollout: &Rollout,
        mark: &Entry,
        node: &TreeNode,
    ) -> Option<Vec<Entry>> {
        if let Some(every) = node.get("every") {
            let message = "a rollout cannot be repeated with \"every\"".to_owned();
            let error = self.diagnostics.error(code::KEYS_EXCLUDE, every.place, message).at(&every.pointer);
            error.help("add a second rollout with \"when\": { \"since\": [\"end-of:rollout-1\"] }");
            return None;
        }
        let nodes = self.named_nodes(&rollout.nodes, node.get("rollout")?, "a rollout")?;
        Some(rollout.steps(mark, nodes, &self.members))
    }

    /// The nodes of a target that must be known before the run, each once.
    pub(super) fn named_nodes(
        &mut self,
        target: &Target,
        place: &TreeNode,
        user: &str,
    ) -> Option<Vec<String>> {
        let mut nodes = Vec::new();
        for member in members(target) {
            match member {
                Target::Node(name) => nodes.push(name.clone()),
                Target::All => nodes.extend(self.nodes.clone()?),
                other => {
                    let message = format!(
                        "\"{other}\" is only resolved during the run, but {user} needs its nodes in advance"
                    );
                    let error = self.diagnostics.error(code::WRONG_TARGET, place.place, message);
                    error
                        .at(&place.pointer)
                        .help("write \"all\", names such as [\"n1\", \"n4\"], or \"zone:a\"");
                    return None;
                }
            }
        }
        let mut seen = std::collections::BTreeSet::new();
        nodes.retain(|name| seen.insert(name.clone()));
        Some(nodes)
    }
}

impl Steps<'_> {
    fn add_hooks(&mut self, rollout: &Rollout, node: &str) {
        if rollout.order == RolloutOrder::FailoverFirst {
            let title = format!("a failover if {node} is a master");
            self.add_script(node, "failover", &title, &limited(HAND_OVER, false, rollout.grace));
        }
        if let Some(script) = &rollout.pre_stop {
            let text = limited(&script.to_string(), script.is_bash(), rollout.grace);
            self.add_script(node, "pre-stop", &format!("the pre-stop script of {node}"), &text);
        }
    }

    fn add_restart(&mut self, rollout: &Rollout, node: &str, change: RestartChange) {
        let who = Target::Node(node.to_owned());
        let disk = rollout.disk;
        let stop = Action::Stop { who: who.clone(), grace: rollout.grace };
        // A node that is down at its turn is started all the same.
        self.add(self.step_id(node, "stop"), Awaited::Nothing, stop).must_fire = false;
        self.last.edge = Edge::End;
        self.delay = rollout.away;
        let address = if rollout.address == RolloutAddress::Same { Address::Same } else { Address::New };
        let restart = match rollout.version {
            Some(version) => Action::Upgrade { who, disk, address, version },
            None => Action::Restart { who, disk, address },
        };
        self.add(self.step_id(node, "restart"), Awaited::Nothing, restart).restart_change = change;
    }

    fn add_readiness(&mut self, rollout: &Rollout, node: &str) {
        let here = Some(Target::Node(node.to_owned()));
        let states = |states: &[State], node| Awaited::States { states: states.to_vec(), node };
        let synced = [State::ClusterOk, State::ReplicasAttached];
        let awaited = match &rollout.ready {
            Readiness::Probe(probe) => {
                let attempt = limited(&probe.script.to_string(), probe.script.is_bash(), probe.timeout);
                let pause = seconds(probe.every);
                let text = format!("sleep {pause}\nuntil {attempt} >/dev/null 2>&1; do sleep {pause}; done");
                self.add_script(node, "ready", &format!("the readiness probe of {node}"), &text);
                self.delay = rollout.min_ready;
                return;
            }
            Readiness::State(ReadyState::Started) => {
                let event = EventFilter { name: "started".to_owned(), node: here, about: None, reason: None };
                Awaited::Event { event, nth: 1 }
            }
            Readiness::State(ReadyState::ClusterOk) => states(&[State::ClusterOk], here),
            Readiness::State(ReadyState::Synced) => states(&synced, here),
            Readiness::State(ReadyState::Healthy) => {
                // A state of all nodes says nothing about a node whose process has not started yet.
                self.add(self.step_id(node, "up"), states(&synced, here), Action::Check(Vec::new()));
                states(&[State::ClusterOk, State::ReplicasAttached, State::Converged], None)
            }
        };
        self.add(self.step_id(node, "ready"), awaited, Action::Check(Vec::new()));
        self.delay = rollout.min_ready;
    }

    /// Adds a script; the next step waits for its end.
    fn add_script(&mut self, node: &str, step: &str, title: &str, text: &str) {
        let script =
            Script::on_node(node, title, text).expect("the scripts of users are checked, and quoted");
        let action =
            Action::Script { script, terminal: terminal_name(&self.mark.id), exit: None, prints: Vec::new() };
        self.add(self.step_id(node, step), Awaited::Nothing, action);
        self.last.edge = Edge::End;
    }

    /// Adds a step that follows the last one, and returns it.
    fn add(&mut self, id: String, awaits: Awaited, action: Action) -> &mut Entry {
        let since = vec![std::mem::replace(&mut self.last, Predecessor::start_of(&id))];
        let after = std::mem::replace(&mut self.delay, Span::ZERO);
        let when = When::Following { since, awaits, within: None, after };
        self.entries.push(self.mark.step(StepKind::Rollout, id, when, action));
        self.entries.last_mut().expect("it has just been added")
    }

    fn step_id(&self, node: &str, step: &str) -> String {
        format!("{}-{node}-{step}", self.mark.id)
    }
}

/// A command that runs a script, and kills it after `limit`.
fn limited(script: &str, is_bash: bool, limit: Span) -> String {
    format!(
        "timeout -s KILL {} {} -c {}",
        seconds(limit),
        if is_bash { "bash" } else { "sh" },
        shell_quoted(script)
    )
}

/// A duration as `sleep` and `timeout` take it. It is at least 1 ms, because 0 means "no limit" to `timeout`.
fn seconds(span: Span) -> String {
    let ms = span.as_millis().max(1);
    format!("{}.{:03}", ms / 1000, ms % 1000)
}
