//! What a user of the gateway can do to the cluster, and see of it: actions, and a description as JSON.

use std::net::SocketAddr;

use rcsim::internal::Internals;
use rcsim_observe::summary::NodeSummary;
use rcsim_observe::{ActionSubject, NodeStatus, Place, Process, WorldView};
use rcsim_protocol::served::Served;
use rcsim_protocol::{Reply, SharedSort};
use rcsim_scenario::{Action, Entry, RolloutOrder, Span, Target, Vocabulary, When};
use serde_json::{Map, Value, json};

use crate::addresses::{first_stray_setting, moves_nodes};
use crate::command_faults::CommandFault;
use crate::command_filter::{ANY, CommandFilter};
use crate::gateway::CLIENTS_NAME;
use crate::injected_replies::ReplyOrder;
use crate::lost_writes::LostWrite;
use crate::order::{Change, Defaults, Goal, Order, OrderedEntry, Selector, refusal};
use crate::order_queue::OWN_TOKEN;
use crate::{Gateway, NodeActivity, Warning};

/// With time on demand, each `RCSIM` order that changes the cluster advances time by this much, so that connections
/// to a dead node are closed before the next command.
const TIME_PER_ORDER: Span = Span::from_millis(100);
/// The virtual time that an order may take whose reply waits for its end.
const END_LIMIT: Span = Span::from_secs(600);
/// How much virtual time `RCSIM UNTIL` lets pass at most, unless the order says otherwise.
const UNTIL_LIMIT: Span = Span::from_secs(60);

/// The result of an order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Answer {
    #[default]
    Done,
    /// It has done less than its sender may think.
    Remark(String),
    /// The name of a new node, or a new address.
    Created(String),
    /// What was asked for, or an error.
    Reply(Reply),
}

impl Answer {
    pub(crate) fn into_reply(self) -> Reply {
        match self {
            Answer::Done => Reply::ok(),
            Answer::Remark(remark) => Reply::simple(format!("OK, but {remark}")),
            Answer::Created(name) => Reply::simple(name),
            Answer::Reply(reply) => reply,
        }
    }
}

/// An order that has begun.
#[derive(Default)]
pub(crate) struct Started {
    /// What its answer waits for, and how long at most.
    goal: Option<(Goal, Span)>,
    /// Its answer if all goes well.
    answer: Answer,
}

impl Started {
    pub(crate) fn with_remark(remark: String) -> Started {
        Started::default().answering(Answer::Remark(remark))
    }

    pub(crate) fn without_target() -> Started {
        Started::with_remark("nothing has changed: the target matches no node".to_owned())
    }

    pub(crate) fn answering(self, answer: Answer) -> Started {
        Started { answer, ..self }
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
        Ok(match self.start_change(Change::parse(line)?)?.answer {
            Answer::Remark(text) | Answer::Created(text) => Some(text),
            Answer::Done | Answer::Reply(_) => None,
        })
    }

    /// The story of the cluster and of its real clients since the last reset, in sentences.
    pub fn story(&mut self) -> Vec<String> {
        let of_clients = self.lost_write_lines().into_iter().chain(self.client_log.lines()).collect();
        let mut lines = self.story.lines(&self.simulation, of_clients);
        lines.extend(self.lasting_warnings().map(|warning| format!("warning: {warning}")));
        lines
    }

    /// Executes the order of a client. `None` if its reply has to wait for virtual time.
    pub(crate) fn obey(&mut self, token: usize, order: Order) -> Option<Answer> {
        let done = |result: Result<(), String>| result.map_or_else(Reply::err, |()| Reply::ok());
        let json = |value: Value| Reply::bulk(value.to_string());
        let wait = |gateway: &mut Gateway, goal, limit, answer| {
            gateway.timed_orders.add(token, goal, limit, answer, gateway.simulation.now());
            None
        };
        Some(Answer::Reply(match order {
            Order::Advance { length } => return wait(self, None, length.span(), Answer::Done),
            Order::Until { goal, limit } => {
                return wait(self, Some(goal), limit.map_or(UNTIL_LIMIT, |it| it.span()), Answer::Done);
            }
            Order::Change(change) => {
                // The gateway's owner cannot use its clients while it waits.
                let is_paced = change.moves_slots() && token != OWN_TOKEN;
                match self.start_change(*change) {
                    Ok(Started { goal: Some((goal, limit)), answer }) => {
                        self.timed_orders.add(token, Some(goal), limit, answer, self.simulation.now());
                        if is_paced {
                            self.timed_orders.pace_last();
                        }
                        return None;
                    }
                    Ok(Started { goal: None, answer }) => return Some(answer),
                    Err(why) => refusal(why),
                }
            }
            Order::Time => Reply::Integer(self.simulation.now().as_millis() as i64),
            Order::Nodes { nodes: None } => Reply::bulk(self.description()),
            Order::Nodes { nodes: Some(nodes) } => {
                self.places_of(&nodes).map_or_else(Reply::err, |places| Reply::bulk(self.describe(&places)))
            }
            Order::Situations => crate::situation::list_reply(),
            Order::Situation { name, key } => self.steps_reply(&name, key.as_deref()),
            Order::Activity => json(self.activity().iter().map(NodeActivity::to_json).collect()),
            Order::Story => Reply::Array(self.story().into_iter().map(Reply::simple).collect()),
            Order::Events => self.story.events(&self.simulation),
            Order::LostWrites => self
                .lost_writes()
                .map_or_else(Reply::err, |lost| json(lost.iter().map(LostWrite::to_json).collect())),
            Order::Warnings => json(self.warnings().into_iter().map(Warning::to_json).collect()),
            Order::Reset => self.obstacle_to_reset().map_or_else(|| done(self.try_reset()), Reply::err),
            Order::Announce { address } => done(self.announce(address)),
        }))
    }

    fn start_change(&mut self, change: Change) -> Result<Started, String> {
        // A heal that has already acted must not end the fault of this order.
        self.follow_awaited_heals();
        let accepting_before = self.ports.accepting_instead();
        let awaits_command = change.awaits_command();
        let changes_replies = change.changes_replies();
        let is_fault = change.is_fault_outside_timeline();
        let now_ns = self.simulation.now().as_nanos();
        self.watch_clients(true);
        let mut started = self.apply(change)?;
        if is_fault {
            self.exposure.note_fault_order(now_ns);
        }
        if changes_replies {
            self.exposure.await_command();
        }
        if awaits_command {
            return Ok(started);
        }
        if self.pace.is_on_demand() {
            self.simulation.run_for(TIME_PER_ORDER);
        }
        self.update_ports();
        if started.answer == Answer::Done && started.goal.is_none() {
            started.answer = self.remark_on_connects(&accepting_before).map_or(Answer::Done, Answer::Remark);
        }
        Ok(started)
    }

    fn apply(&mut self, change: Change) -> Result<Started, String> {
        // In a list of nodes, a mistyped option looks like an unknown node.
        let usage = change.usage().unwrap_or_default();
        let places =
            |nodes: Vec<Selector>| self.places_of(&nodes).map_err(|why| format!("{why}; usage: {usage}"));
        match change {
            Change::Entry(entry) => self.add_entry(entry),
            Change::Rollout { order } => {
                self.add_entry(OrderedEntry::Rollout { nodes: None, order, options: Map::new() })
            }
            Change::Reboot { nodes } => self.reboot(&nodes),
            Change::Failover { node, mode } => self.fail_over(&node, mode),
            Change::Send { nodes, command } => self.send_as_operator(&nodes, command),
            Change::Reshard { from, to, slots } => self.reshard(&from, &to, slots),
            Change::MoveSlot { slot, to, half } => self.move_slot(slot, &to, half),
            Change::AddNode { replica_of } => self.add_node(replica_of.as_deref()),
            Change::AddShard => self.add_shard(),
            Change::RemoveNode { node } => self.remove_node(&node),
            Change::RemoveShard { node } => self.remove_shard(&node),
            Change::Seed { node } => self.point_seed(node.as_deref()),
            Change::KillConnections { nodes, resets } => {
                places(nodes).map(|it| self.kill_connections(&it, resets))
            }
            Change::TruncateReplies { nodes } => places(nodes).map(|it| self.truncate_replies(&it)),
            Change::SplitReplies { nodes } => places(nodes).map(|it| self.split_replies(&it)),
            Change::DropConnections { nodes, after } => {
                places(nodes).map(|it| self.drop_connections(&it, after))
            }
            Change::AnnounceIpv6 => self.announce_ipv6(),
            Change::InjectReply { node, count, reply } => {
                self.inject_reply(ReplyOrder::new(&node, CommandFilter::named(ANY), reply).times(count))
            }
            Change::Injection(order) => self.inject_reply(order),
            Change::LoseReply { command, key } => {
                self.await_command(CommandFault::losing_reply(&command, key.as_deref()))
            }
            Change::OnCommand(fault) => self.await_command(fault),
        }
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
    pub(crate) fn read_entry(&self, entry: &OrderedEntry, defaults: Defaults) -> Result<Vec<Entry>, String> {
        let vocabulary =
            Vocabulary { real_servers: self.real_servers.is_some(), ..rcsim_runner::vocabulary() };
        let all_nodes = entry.is_rollout().then(|| self.ports().map(|(name, _)| name.to_owned()).collect());
        let json = entry.to_json(Defaults { all_nodes, ..defaults });
        let addition = self.scenario.addition_at(self.simulation.now(), json, &vocabulary)?;
        if let Some((_, key)) = first_stray_setting(&addition, &Served::at(self.ports.simulated_ip())) {
            return Err(format!(
                "real clients would be sent past the gateway or to another machine; leave out \"{key}\""
            ));
        }
        if self.real_servers.is_some() && moves_nodes(&addition) {
            return Err(
                "with --bus nodes keep their addresses; leave out \"address\" and \"old-address-of\""
                    .to_owned(),
            );
        }
        for action in addition.iter().map(|entry| &entry.action) {
            self.simulation.world().check_real_servers_of(action)?;
            let mut removed =
                self.places().filter(|it| self.simulation.world().is_removed(*it)).map(|it| self.name_of(it));
            if let Some(name) = removed.find(|name| action.targets().iter().any(|it| names_host(it, name))) {
                return Err(format!("{name} has been removed"));
            }
            match action {
                Action::Check(_) if !entry.is_rollout() => {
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
    pub(crate) fn add_entry(&mut self, mut entry: OrderedEntry) -> Result<Started, String> {
        let first_reading = self.read_entry(&entry, Defaults::default())?;
        let first = &first_reading[0];
        let word = if entry.is_rollout() { "rollout" } else { first.action.kind().word() };
        let id = Some(self.simulation.world_mut().next_entry_id(word));
        // Its only effect may be on connects, which the operating system handles unseen.
        let names_clients = first.action.targets().iter().any(|target| names_host(target, CLIENTS_NAME));
        // The simulation does not see the faults that a heal ends at the gateway either.
        let heals_clients = matches!(first.action, Action::Heal) && self.has_connection_faults();
        let acts_unseen = heals_clients || (names_clients && first.action.kind().is_network_fault());
        if let OrderedEntry::Rollout { nodes, order: Some(order @ RolloutOrder::ReplicasFirst), .. } =
            &mut entry
        {
            (*nodes, *order) = (Some(self.replicas_first(&first_reading).into()), RolloutOrder::Listed);
        }
        let defaults = Defaults { id, must_fire: acts_unseen.then_some(false), ..Defaults::default() };
        let addition = self.read_entry(&entry, defaults)?;
        let id = addition[0].id.clone();
        let acts_now = matches!(first.when, When::At(_));
        let exit = match first.action.program() {
            Some(program) if acts_now => program.exit,
            _ => None,
        };
        // Earlier warnings are not about this action.
        if let Some(servers) = &mut self.real_servers {
            servers.collect_warnings(&mut self.simulation);
        }
        self.moves_nodes |= moves_nodes(&addition);
        self.offer_ports()?;
        let before = self.processes();
        self.timed_orders.note_fault(&self.simulation);
        self.simulation.judged_run().act(|world, schedule| world.add_entries(addition, schedule))?;
        match first.action {
            Action::Heal if acts_now => self.heal_connections(),
            Action::Heal => self.connection_faults.await_heal(id.clone()),
            _ => {}
        }
        let warnings = self.simulation.with_real_servers(|servers| servers.take_warnings());
        Ok(match exit {
            Some(status) => Started::until_end_of(id, status.into()),
            None if !warnings.is_empty() => Started::with_remark(warnings.join("; ")),
            None if acts_now && first_reading.len() == 1 => {
                self.remark(&before).map(Started::with_remark).unwrap_or_default()
            }
            None => Started::default(),
        })
    }

    /// The nodes of a rollout with the present masters last. The scenario only knows the roles at time 0.
    fn replicas_first(&self, rollout: &[Entry]) -> Vec<String> {
        let stopped = rollout.iter().filter_map(|entry| match &entry.action {
            Action::Stop { who: Target::Node(name), .. } => Some(name.clone()),
            _ => None,
        });
        let mut names = stopped.collect::<Vec<_>>();
        let nodes = self.simulation.nodes();
        names.shared_sort_by_key(|name| {
            nodes.iter().any(|node| node.name == *name && node.role == NodeStatus::Master)
        });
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
        let states: Vec<String> = order.targets().iter().filter_map(state).collect();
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
                node["announced"] = self
                    .ports
                    .announcement()
                    .endpoint(self.simulation.world().address_of(*place).port())
                    .into();
            }
            node
        });
        let mut description = json!({ "nodes": nodes.collect::<Value>(), "order_port": self.order_port() });
        if self.real_servers.is_some() {
            let servers = self
                .simulation
                .world()
                .real_server_summaries()
                .into_iter()
                .zip(self.simulation.world().real_servers());
            description["real_servers"] =
                servers.map(|(node, server)| describe(&node, server.address)).collect();
        }
        description.to_string()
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
        "alive": node.role.is_active(),
        "role": node.role.word(),
        "master": node.master,
        "slots": node.slots.to_string(),
        "state": node.state.word(),
    })
}
