//! The things that the hub lends to the data inspector for one call.

use rcsim_observe::{Event, Reconfiguration};
use rcsim_process_api::{BinaryProcess, Clock};
use rcsim_protocol::{NodeIx, Registry, Series, Settings};

use crate::{CommandKeys, Start, Step};

/// The node's own entry in its node table, as last seen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClusterFacts {
    /// The node's ID; `None` until the server has read or created its node table.
    pub me: Option<NodeIx>,
    /// The node's master, if it is a replica of a known node.
    pub master: Option<NodeIx>,
    /// Whether the node is a master.
    pub is_master: bool,
}

/// The surroundings of the data inspector during one call.
pub(crate) struct Context<'a> {
    /// The process, for queries. They show its state at the end of the current run.
    pub process: &'a dyn BinaryProcess,
    pub clock: Clock,
    pub registry: &'a mut Registry,
    pub series: Series,
    pub command_keys: CommandKeys,
    /// The current settings of the server.
    pub settings: &'a mut Settings,
    pub cluster: ClusterFacts,
    pub steps: &'a mut Vec<Step>,
    /// The commands for the cluster inspector.
    pub commands: Vec<Vec<Vec<u8>>>,
}

impl<'a> Context<'a> {
    pub(crate) fn new(
        process: &'a dyn BinaryProcess,
        clock: Clock,
        registry: &'a mut Registry,
        Start { settings, series, command_keys }: &'a mut Start,
        cluster: ClusterFacts,
        steps: &'a mut Vec<Step>,
    ) -> Context<'a> {
        Context {
            process,
            clock,
            registry,
            series: *series,
            command_keys: *command_keys,
            settings,
            cluster,
            steps,
            commands: Vec::new(),
        }
    }

    /// Records an event.
    pub(crate) fn emit(&mut self, event: Event) {
        self.steps.push(Step::Event(event));
    }

    pub(crate) fn report_reconfiguration(&mut self, what: Reconfiguration) {
        self.steps.push(Step::Reconfiguration(what));
    }

    /// Tells the cluster inspector that the server has read a CLUSTER, DEBUG or SHUTDOWN command.
    pub(crate) fn report_command(&mut self, words: &[Vec<u8>]) {
        self.commands.push(words.to_vec());
    }
}
