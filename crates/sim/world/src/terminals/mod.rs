//! Terminals: hosts that run programs such as redis-cli and shell scripts, or that carry an external client.
//!
//! | Module | Contents |
//! |---|---|
//! | `terminal` | one terminal: its queue of programs and its connections |
//! | `command_line` | fills node IDs, addresses and ports into command lines |
//! | `script` | shell scripts as programs, and the servers that they start |
//! | `audit` | sets up the audit |
//! | `node_files` | the files of a node, as the script before its start sees them |
//! | `controller` | the commands and orders of a program that looks after the cluster |
//! | `application` | the byte streams and the faults of a user's own code |
//! | `application_hosts` | the interface of applications for other crates |
//! | `silence` | whether an application or a served client waits for a node that cannot answer |
//! | `process` | a user's program on the simulated kernel |
//! | `external_client` | clients outside the simulation, including those on real sockets |

mod application;
mod application_hosts;
mod audit;
mod command_line;
mod controller;
mod external_client;
mod node_files;
mod process;
mod program_files;
mod script;
mod silence;
mod terminal;

use std::net::IpAddr;
use std::ops::{Index, IndexMut};

use litemap::LiteMap;
use rcsim_client::program::Program;
use rcsim_observe::Place;
use rcsim_scenario::{Action, Entry, Script, Span, When};

use crate::event::TerminalIx;
use crate::io::{HostRole, Io, host_of};
use crate::timeline::ClusterContext;
pub use application::Tally;
pub use application_hosts::{ApplicationsHandle, ApplicationsView};
pub(crate) use command_line::expand_argument;
pub use controller::PLATFORM_HOST;
pub use external_client::{ConnectOutcome, ConnectionStatus, ExternalClient, ExternalClientHandle};
pub use process::ProgramFacts;
pub(crate) use silence::note_silent_nodes;
use terminal::Terminal;

/// The content of an [`OwnController`](rcsim_scenario::OwnController). It is called for each start of the controller.
pub type ControllerFunction = Box<dyn Fn() -> Program + Send + Sync>;

/// All terminals, indexed by `TerminalIx`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Terminals {
    terminals: Vec<Terminal>,
    /// Programs that a library user has supplied as Rust code, by the timeline entry that will start each.
    custom_programs: LiteMap<usize, Program>,
    /// The terminals on the hosts of nodes, if the cluster has a script `before-start`.
    on_nodes: LiteMap<Place, TerminalIx>,
}

impl Terminals {
    /// Creates a terminal for each of the scenario's `hosts`, and for each terminal name in its timeline.
    pub(crate) fn for_timeline(io: &mut Io) -> Terminals {
        let programs = io.plan.iter().filter_map(|entry| entry.program());
        let names: Vec<String> = io
            .scenario
            .hosts
            .iter()
            .cloned()
            .chain(programs.map(|program| program.terminal.to_owned()))
            .collect();
        let mut terminals = Terminals::default();
        for name in names {
            terminals.find_or_add_terminal(&name, io);
        }
        if io.scenario.cluster.before_start.is_some() {
            for place in io.directory.places() {
                let index = TerminalIx(terminals.terminals.len() as u32);
                let random = io.streams.stream("terminal", &[io.directory.name(host_of(place))]);
                terminals.terminals.push(Terminal::new(index, host_of(place), random));
                terminals.on_nodes.insert(place, index);
            }
        }
        terminals
    }

    /// Whether any node has a terminal on its own host.
    #[inline]
    pub(crate) fn are_on_nodes(&self) -> bool {
        !self.on_nodes.is_empty()
    }

    pub(crate) fn on_node(&self, place: Place) -> Option<TerminalIx> {
        self.on_nodes.get(&place).copied()
    }

    /// The entry, still without an ID, of the script that a starting process has to wait for; `None` if it boots at once.
    pub(crate) fn hold_start(
        &mut self,
        place: Place,
        incarnation: u32,
        cx: &mut ClusterContext<'_>,
    ) -> Option<Entry> {
        let index = self.on_node(place)?;
        let machine = cx.hosts[place].machine();
        if machine.incarnation() != incarnation || machine.is_down() {
            return None;
        }
        let node = cx.io.directory.name(host_of(place)).to_owned();
        let text = cx.io.scenario.cluster.before_start.as_ref()?.to_string();
        let script = Script::on_node(&node, "its script before-start", &text)
            .expect("the script has been read before");
        self[index].hold_node(place, incarnation, cx);
        let action = Action::Script { script, terminal: node, exit: None, prints: Vec::new() };
        Some(Entry::new(String::new(), When::At(Span::from_nanos(cx.schedule.now().0)), action).optional())
    }

    /// Finds the terminal with this name, or creates it. A terminal that the scenario puts on a node's machine shares
    /// that node's IP address.
    pub(crate) fn find_or_add_terminal(&mut self, name: &str, io: &mut Io) -> TerminalIx {
        if let Some(known) = self.terminals.iter().position(|it| io.directory.name(it.host()) == name) {
            return TerminalIx(known as u32);
        }
        let node = io.scenario.cluster.nodes.iter().find(|node| node.terminals.iter().any(|it| it == name));
        let place = node.and_then(|node| io.directory.find_node(&node.name));
        self.add(name, place.map(|place| io.addresses.ip(host_of(place))), io)
    }

    /// Creates a terminal on a new host. If `ip` is `None`, the host gets a free IP address.
    pub(crate) fn add(&mut self, name: &str, ip: Option<IpAddr>, io: &mut Io) -> TerminalIx {
        let index = TerminalIx(self.terminals.len() as u32);
        let host = io.add_host(name, HostRole::Terminal(index), ip);
        self.terminals.push(Terminal::new(index, host, io.streams.stream("terminal", &[name])));
        index
    }

    /// Makes a timeline entry run `program` instead of its command line.
    pub(crate) fn set_custom_program(&mut self, entry: usize, program: Program) {
        self.custom_programs.insert(entry, program);
    }

    /// Starts the program of a timeline entry at the named terminal, or queues it if another program runs there.
    pub(crate) fn submit_program(&mut self, entry: usize, terminal: &str, cx: &mut ClusterContext<'_>) {
        let index = self.find_or_add_terminal(terminal, cx.io);
        let custom = self.custom_programs.remove(&entry);
        cx.ledger.record_targets(entry, &[self[index].host()], cx.io);
        self[index].enqueue_program(entry, custom, cx);
    }

    /// Takes the snapshot and replication stream bytes that have arrived for real clients, with connection numbers.
    pub(crate) fn take_replication_bytes(&mut self) -> Vec<(u32, Vec<u8>)> {
        self.terminals.iter_mut().flat_map(Terminal::take_replication_bytes).collect()
    }
}

impl Index<TerminalIx> for Terminals {
    type Output = Terminal;

    fn index(&self, index: TerminalIx) -> &Terminal {
        &self.terminals[index.0 as usize]
    }
}

impl IndexMut<TerminalIx> for Terminals {
    fn index_mut(&mut self, index: TerminalIx) -> &mut Terminal {
        &mut self.terminals[index.0 as usize]
    }
}
