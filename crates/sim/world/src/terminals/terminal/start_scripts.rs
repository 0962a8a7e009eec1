//! The terminal on a node's own host, which runs the script `before-start` while the node's process is starting.

use rcsim_observe::Place;

use super::{KILLED_STATUS, Terminal};
use crate::timeline::ClusterContext;

impl Terminal {
    /// Lets the process with this incarnation number wait for the next script that runs here.
    pub(in crate::terminals) fn hold_node(
        &mut self,
        place: Place,
        incarnation: u32,
        cx: &mut ClusterContext<'_>,
    ) {
        self.drop_outdated_script(cx);
        self.starting_node = Some((place, incarnation));
    }

    /// Ends a script whose node has been killed meanwhile. That has closed its connections.
    pub(super) fn drop_outdated_script(&mut self, cx: &mut ClusterContext<'_>) {
        let is_outdated = |(place, incarnation): &mut (Place, u32)| {
            cx.hosts[*place].machine().incarnation() != *incarnation
        };
        if self.starting_node.take_if(is_outdated).is_some() {
            self.connections.clear();
            self.end_program(KILLED_STATUS, cx);
        }
    }

    /// Boots the process that has waited for the script. As in a container, it ends with a script that has failed.
    pub(super) fn start_node(&mut self, status: i32, cx: &mut ClusterContext<'_>) {
        match self.starting_node.take() {
            Some((place, incarnation)) if status == 0 => cx.host(place).boot(incarnation),
            Some((place, _)) => cx.host(place).abort_start(),
            None => {}
        }
    }
}
