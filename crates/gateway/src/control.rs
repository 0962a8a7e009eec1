//! What a user of the gateway can do to the cluster, and see of it: actions, and a description as JSON.

use std::net::SocketAddr;

use rcsim_observe::summary::NodeSummary;
use rcsim_observe::{ActionSubject, Place, Process, WorldView};
use rcsim_protocol::served::Served;
use rcsim_protocol::{Reply, SharedSort};
use rcsim_scenario::{Action, Addition, Span, Target, Vocabulary, When, typed_entry};
use serde_json::{Value, json};

use crate::addresses::{first_stray_setting, moves_nodes};
use crate::command_faults::CommandFault;
use crate::command_filter::ANY;
use crate::gateway::CLIENTS_NAME;
use crate::lost_writes::LostWrite;
use crate::order::{Goal, Order};
use crate::{Gateway, NodeActivity};

/// With time on demand, each `RCSIM` order that changes the cluster advances time by this much, so that connections
/// to a dead node are closed before the next command.
const TIME_PER_ORDER: Span = Span::from_millis(100);
/// The virtual time that an order may take whose reply waits for its end.
const END_LIMIT: Span = Span::from_secs(600);

/// An order that has begun.
#[derive(Default)]
pub(crate) struct Started {
    /// Set if it changed nothing.
    remark: Option<String>,
    /// What its reply waits for, and how long at most.
    goal: Option<(Goal, Span)>,
    /// Its reply if all goes well, instead of OK.
    answer: Option<String>,
}

impl Started {
    pub(crate) fn with_remark(remark: String) -> Started {
        Started { remark: Some(remark), ..Started::default() }
    }

    pub(crate) fn without_target() -> Started {
        Started::with_remark("nothing has changed: the target matches no node".to_owned())
    }

    pub(crate) fn answering(self, answer: String) -> Started {
        Started { answer: Some(answer), ..self }
    }

    pub(crate) fn until(goal: Goal, limit: Span) -> Started {
        Started { goal: Some((goal, limit)), ..Started::default() }
    }

    /// The reply waits for the end of an entry, whose program must exit with `status`.
    pub(crate) fn until_end_of(id: String, status: i32) -> Started {
        Started::until(Goal::End { id, status, wants_output: false }, END_LIMIT)
    }
}

impl Gateway {
    /// Applies an action to the cluster now: `crash n1`, or a timeline entry without its time, as JSON. Returns a
    /// remark if the action changed nothing, for example because the node was down already; or the name or the
    /// address that it has created. An action that takes time has only begun.
    ///
    /// # Errors
    /// A one-line description of what is wrong with the action.
    pub fn act(&mut self, line: &str) -> Result<Option<String>, String> {
        self.start_order(line).map(|started| started.remark.or(started.answer))
    }

    /// The story of the cluster and of its real clients since the last reset, in sentences.
    pub fn story(&mut self) -> Vec<String> {
        let of_clients = self.lost_write_lines().into_iter().chain(self.client_log.lines()).collect();
        self.story.lines(&self.simulation, of_clients)
    }

    /// Executes the order of a client. `None` if its reply has to wait for virtual time.
    pub(crate) fn obey(&mut self, token: usize, order: Order) -> Option<Reply> {
        let done = |result: Result<(), String>| Some(result.map_or_else(Reply::err, |()| Reply::ok()));
        let (goal, limit, answer) = match order {
            Order::Advance(span) => (None, span, None),
            Order::Until(goal, limit) => (Some(goal), limit, None),
            Order::Time => return Some(Reply::Integer(self.simulation.now().as_millis() as i64)),
            Order::Nodes => return Some(Reply::bulk(self.description())),
            Order::NodesOf(targets) => {
                let places = self.places_of(&targets.iter().map(String::as_str).collect::<Vec<_>>());
                return Some(places.map_or_else(Reply::err, |places| Reply::bulk(self.describe(&places))));
            }
            Order::Situations => return Some(crate::situation::list_reply()),
            Order::Situation(name, key) => return Some(self.steps_reply(&name, key.as_deref())),
            Order::Activity => {
                let json: Value = self.activity().iter().map(NodeActivity::to_json).collect();
                return Some(Reply::bulk(json.to_string()));
            }
            Order::Story => return Some(Reply::Array(self.story().into_iter().map(Reply::simple).collect())),
            Order::Events => return Some(self.story.events(&self.simulation)),
            Order::LostWrites => {
                let json =
                    self.lost_writes().map(|lost| lost.iter().map(LostWrite::to_json).collect::<Value>());
                return Some(json.map_or_else(Reply::err, |json| Reply::bulk(json.to_string())));
            }
            Order::Reset => {
                return self.obstacle_to_reset().map(Reply::err).or_else(|| done(self.try_reset()));
            }
            Order::Announce(announcement) => return done(self.announce(announcement)),
            Order::Do(line) => match self.start_order(&line) {
                Ok(Started { goal: Some((goal, limit)), answer, .. }) => (Some(goal), limit, answer),
                Ok(Started { remark: Some(remark), .. }) => {
                    return Some(Reply::simple(format!("OK, but {remark}")));
                }
                Ok(Started { answer, .. }) => return Some(answer.map_or(Reply::ok(), Reply::simple)),
                Err(why) => return Some(Reply::err(format_args!("{why}. Try RCSIM HELP."))),
            },
        };
        self.timed_orders.add(token, goal, limit, answer, self.simulation.now());
        None
    }

    fn start_order(&mut self, line: &str) -> Result<Started, String> {
        let words: Vec<&str> = line.split_ascii_whitespace().collect();
        // A heal that has already acted must not end the fault of this order.
        self.follow_awaited_heals();
        let accepting_before = self.ports.accepting_instead();
        let mut started = match self.start_operation(&words) {
            Some(started) => started?,
            None => {
                let entry = entry_of(line, &words)?;
                if entry.get("reply").is_some() && entry.get("command").is_none() {
                    return self.inject_reply(&entry);
                }
                if let Some(fault) = CommandFault::of(&entry)? {
                    fault
                        .entry_for(self.name_of(self.members().next().unwrap_or(Place(0))))
                        .map(|entry| self.read_entry(entry))
                        .transpose()?;
                    self.command_faults.add(fault);
                    return Ok(Started::default());
                }
                self.add_entry(entry)?
            }
        };
        if self.pace.is_on_demand() {
            self.simulation.run_for(TIME_PER_ORDER);
        }
        self.update_ports();
        started.remark = started.remark.or_else(|| self.remark_on_connects(&accepting_before));
        Ok(started)
    }

    /// The remark for an order after which further ports accept connections that should get no answer.
    fn remark_on_connects(&self, accepting_before: &[Place]) -> Option<String> {
        let accepting =
            self.ports.accepting_instead().into_iter().filter(|it| !accepting_before.contains(it));
        let names: Vec<&str> = accepting.map(|place| self.name_of(place)).collect();
        (!names.is_empty()).then(|| {
            format!("on this system a connect to {} succeeds instead of timing out", names.join(", "))
        })
    }

    /// Reads a timeline entry, and checks that it is possible here.
    pub(crate) fn read_entry(&self, mut entry: Value) -> Result<Addition, String> {
        let vocabulary =
            Vocabulary { real_servers: self.real_servers.is_some(), ..rcsim_runner::vocabulary() };
        let is_rollout = entry.get("rollout").is_some();
        if entry.get("rollout").is_some_and(|nodes| nodes == "all") {
            entry["rollout"] = self.ports().map(|(name, _)| name).collect();
        }
        let addition = self.scenario.addition_at(self.simulation.now(), entry, &vocabulary)?;
        if let Some((_, key)) =
            first_stray_setting(&addition.restart_changes, &Served::at(self.ports.simulated_ip()))
        {
            return Err(format!(
                "real clients would be sent past the gateway or to another machine; leave out \"{key}\""
            ));
        }
        if self.real_servers.is_some() && moves_nodes(&addition.entries, &addition.restart_changes) {
            return Err(
                "with --bus nodes keep their addresses; leave out \"address\" and \"old-address-of\""
                    .to_owned(),
            );
        }
        for action in addition.entries.iter().map(|entry| &entry.action) {
            self.simulation.check_real_servers_of(action)?;
            let mut removed =
                self.places().filter(|it| self.simulation.is_removed(*it)).map(|it| self.name_of(it));
            if let Some(name) = removed.find(|name| action.targets().iter().any(|it| names_host(it, name))) {
                return Err(format!("{name} has been removed"));
            }
            match action {
                Action::Check(_) if !is_rollout => {
                    return Err(
                        "\"check\" needs the verdict of a scenario run, so it does not work here; send a \
                     command to a node instead"
                            .to_owned(),
                    );
                }
                _ if action.program().is_some_and(|program| program.terminal == CLIENTS_NAME) => {
                    return Err(format!(
                        "the name \"{CLIENTS_NAME}\" stands for the real clients, so it cannot be the \
                     terminal of a program"
                    ));
                }
                _ => {}
            }
        }
        Ok(addition)
    }

    /// Adds a timeline entry, which acts now unless it has a `when`.
    pub(crate) fn add_entry(&mut self, mut entry: Value) -> Result<Started, String> {
        let first_reading = self.read_entry(entry.clone())?;
        let first = &first_reading.entries[0];
        if entry.get("id").is_none() {
            let word = if entry.get("rollout").is_some() { "rollout" } else { first.action.kind().word() };
            entry["id"] = self.simulation.next_entry_id(word).into();
        }
        // Its only effect may be on connects, which the operating system handles unseen.
        let names_clients = first.action.targets().iter().any(|target| names_host(target, CLIENTS_NAME));
        // The simulation does not see the faults that a heal ends at the gateway either.
        let heals_clients = matches!(first.action, Action::Heal) && self.has_connection_faults();
        let acts_unseen = heals_clients || (names_clients && first.action.kind().is_network_fault());
        if acts_unseen && entry.get("must-fire").is_none() {
            entry["must-fire"] = false.into();
        }
        if entry["order"] == "replicas-first" {
            (entry["rollout"], entry["order"]) =
                (self.replicas_first(&first_reading).into(), "listed".into());
        }
        let addition = self.read_entry(entry)?;
        let (id, acts_now) = (addition.entries[0].id.clone(), matches!(first.when, When::At(_)));
        let exit = first.action.program().and_then(|program| program.exit).filter(|_| acts_now);
        // Earlier warnings are not about this action.
        if let Some(servers) = &mut self.real_servers {
            servers.collect_warnings(&mut self.simulation);
        }
        self.moves_nodes |= moves_nodes(&addition.entries, &addition.restart_changes);
        self.offer_ports()?;
        let before = self.processes();
        self.timed_orders.note_fault(&self.simulation);
        self.simulation.add_entries(addition)?;
        match first.action {
            Action::Heal if acts_now => self.heal_connections(),
            Action::Heal => self.connection_faults.await_heal(id.clone()),
            _ => {}
        }
        let warnings = self.simulation.take_real_server_warnings();
        Ok(match exit {
            Some(status) => Started::until_end_of(id, status.into()),
            None if !warnings.is_empty() => Started::with_remark(warnings.join("; ")),
            None if acts_now && first_reading.entries.len() == 1 => {
                Started { remark: self.remark(&before), ..Started::default() }
            }
            None => Started::default(),
        })
    }

    /// Adds the entry of a fault that a client's command has triggered.
    pub(crate) fn add_triggered_entry(&mut self, entry: Value) {
        if let Err(why) = self.add_entry(entry) {
            let (now_ns, what) =
                (self.simulation.now().as_nanos(), "trigger a fault that is not possible".to_owned());
            self.client_log.add_line(crate::client_log::client_line(
                now_ns,
                rcsim_report::Symbol::Down,
                what,
                why,
            ));
        }
    }

    /// The nodes of a rollout with the present masters last. The scenario only knows the roles at time 0.
    fn replicas_first(&self, rollout: &Addition) -> Vec<String> {
        let stopped = rollout.entries.iter().filter_map(|entry| match &entry.action {
            Action::Stop { who: Target::Node(name), .. } => Some(name.clone()),
            _ => None,
        });
        let (mut names, nodes) = (stopped.collect::<Vec<_>>(), self.simulation.nodes());
        names.shared_sort_by_key(|name| nodes.iter().any(|node| node.name == *name && node.role == "master"));
        names
    }

    /// The process state of each node.
    fn processes(&self) -> Vec<Process> {
        let world = self.simulation.look();
        (0..world.place_count()).map(|place| world.process(Place(place))).collect()
    }

    /// The remark for an order that left every process as it was `before`: the user may have mistyped the node's
    /// name.
    fn remark(&self, before: &[Process]) -> Option<String> {
        let now = self.processes();
        let order =
            self.simulation.last_fault().filter(|order| order.subject() == Some(ActionSubject::Process))?;
        if order.fired() || now != before {
            return None;
        }
        let state = |name: &String| {
            let place = self.simulation.place(name).ok()?;
            Some(match now[place.index()] {
                Process::Running => format!("{name} runs"),
                Process::Paused => format!("{name} is paused"),
                Process::Down => format!("{name} is down"),
                Process::Off => format!("{name} has no power"),
            })
        };
        let states: Vec<String> = order.targets.iter().filter_map(state).collect();
        Some(match states.is_empty() {
            true => "nothing has changed".to_owned(),
            false => format!("nothing has changed: {} already", states.join(", ")),
        })
    }

    /// The cluster as one JSON object in a line: its nodes, and the port for orders. A node that is not alive has no slots,
    /// and its role says why. With an open bus, `real_servers` lists these in the same form.
    pub fn description(&self) -> String {
        self.describe(&self.members().collect::<Vec<_>>())
    }

    fn describe(&self, places: &[Place]) -> String {
        let summaries = self.simulation.nodes();
        let nodes = places.iter().map(|place| {
            let mut node = describe(&summaries[place.index()], self.real_address(*place));
            if self.ports.are_mapped() {
                node["announced"] =
                    self.ports.announcement().endpoint(self.simulation.address_of(*place).port()).into();
            }
            node
        });
        let mut description = json!({ "nodes": nodes.collect::<Value>(), "order_port": self.order_port() });
        if self.real_servers.is_some() {
            let servers =
                self.simulation.real_server_summaries().into_iter().zip(self.simulation.real_servers());
            description["real_servers"] =
                servers.map(|(node, server)| describe(&node, server.address)).collect();
        }
        description.to_string()
    }
}

/// The timeline entry that an order stands for.
fn entry_of(line: &str, words: &[&str]) -> Result<Value, String> {
    let json: Option<Value> = serde_json::from_str(line).ok();
    // Orders may wait for something, which other typed entries may not.
    if let Some(entry) = json.filter(|entry| entry.get("when").is_some()) {
        return Ok(entry);
    }
    match (words.first().map(|word| word.to_ascii_lowercase()).as_deref(), words.get(1..).unwrap_or_default())
    {
        (Some("rollout"), []) => Ok(json!({ "rollout": "all" })),
        (Some("rollout"), [order]) => Ok(json!({ "rollout": "all", "order": order })),
        (Some("lose-reply"), [command]) => Ok(json!({ "when": { "command": command }, "lose-reply": true })),
        (Some("lose-reply"), [command, key]) => {
            let kind = if *command == ANY { "key-prefix" } else { "key" };
            Ok(json!({ "when": { "command": command, kind: key }, "lose-reply": true }))
        }
        (Some("inject-reply"), [node, count, _, ..]) => {
            let reply = words[..3].iter().fold(line, |rest, word| &rest.trim_ascii_start()[word.len()..]);
            let (when, count) = (json!({ "command": ANY }), count.parse::<u64>().ok());
            Ok(json!({ "when": when, "node": node, "count": count, "reply": reply.trim_ascii_start() }))
        }
        (Some("inject-reply"), _) => Err("usage: inject-reply <node> <count> <reply>".to_owned()),
        _ => typed_entry(line)?.ok_or_else(|| format!("unknown order \"{}\"", line.trim())),
    }
}

/// Whether a target is this name, or a list with it.
fn names_host(target: &Target, name: &str) -> bool {
    match target {
        Target::Node(other) | Target::Terminal(other) => other == name,
        Target::List(members) => members.iter().any(|member| names_host(member, name)),
        _ => false,
    }
}

fn describe(node: &NodeSummary, address: SocketAddr) -> Value {
    json!({
        "name": node.name,
        "host": address.ip().to_string(),
        "port": address.port(),
        "alive": matches!(node.role, "master" | "replica"),
        "role": node.role,
        "master": node.master,
        "slots": node.slots.to_string(),
        "state": node.state,
    })
}
