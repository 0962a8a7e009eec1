//! The clients: their names, what they share, and the size of their operations.

use std::collections::BTreeSet;

use super::Reading;
use crate::code;
use crate::limits::{LARGE_OPERATION_KEYS, MOST_KEYS_IN_LARGE_OPERATIONS, MOST_KEYS_IN_OPERATION};
use crate::model::{ClientSpec, Pacing, Span, Workload};
use crate::source::TreeNode;

impl Reading<'_> {
    /// Learns the names of all clients.
    pub(super) fn name_clients(&mut self, nodes: &[TreeNode]) {
        for place in nodes.iter().filter_map(|node| node.get("name")) {
            let Some(name) = place.text() else { continue };
            self.claim_name(place, name);
            self.clients.insert(name.to_owned());
        }
    }

    /// Numbered values need a single writer, so of several clients with the same keys only one may write them.
    pub(super) fn check_writers(&mut self, nodes: &[TreeNode], clients: &[ClientSpec]) {
        let mut written = BTreeSet::new();
        for (node, spec) in nodes.iter().zip(clients) {
            if !writes_numbers(spec) || !self.accepted(node, &["workload", "reads"]) {
                continue;
            }
            let prefix = spec.prefix.as_ref().unwrap_or(&spec.name);
            let is_shared = !written.insert(prefix.as_str());
            let Some(place) = node.get("prefix") else { continue };
            if !is_shared {
                continue;
            }
            let message = format!("another client writes numbers to the keys of \"{prefix}\"");
            let help = "give this client \"reads\": \"1/1\", or its own prefix: the keys of registers, sessions, \
             hashes and multi-key workloads can have only one writer";
            self.diagnostics.error(code::NAME_TWICE, place.place, message).at(&place.pointer).help(help);
        }
    }

    /// Refuses operations on so many keys that the run would use up the memory.
    pub(super) fn check_operation_sizes(
        &mut self,
        nodes: &[TreeNode],
        clients: &[ClientSpec],
        until: Option<Span>,
    ) {
        for (node, spec) in nodes.iter().zip(clients) {
            let keys = spec.group.min(spec.keys);
            let is_large = matches!(spec.workload, Workload::MultiKey | Workload::Transactions)
                && keys > LARGE_OPERATION_KEYS;
            if !is_large || !self.accepted(node, &["rate"]) {
                continue;
            }
            let total = until.map_or(0, |until| count_operations(spec, until).saturating_mul(keys.into()));
            let message = if keys > MOST_KEYS_IN_OPERATION {
                format!(
                    "each operation of this client would have {keys} keys; the limit is {MOST_KEYS_IN_OPERATION}"
                )
            } else if total > MOST_KEYS_IN_LARGE_OPERATIONS {
                format!(
                    "the operations of this client would have {keys} keys each, and about {total} in all; the limit is \
                     {MOST_KEYS_IN_LARGE_OPERATIONS}"
                )
            } else {
                continue;
            };
            let place = node.get("group").unwrap_or(node);
            let error = self.diagnostics.error(code::TOO_LARGE, place.place, message).at(&place.pointer);
            error.help(
                "set a smaller \"group\": each operation of this workload uses all keys of one hash tag",
            );
        }
    }

    /// A client's name belongs to it alone.
    fn claim_name(&mut self, place: &TreeNode, name: &str) {
        let holder = match name {
            _ if self.node_names.contains(name) => "a node",
            _ if self.clients.contains(name) => "another client",
            _ => return,
        };
        let message = format!("the name \"{name}\" belongs to {holder}");
        let error = self.diagnostics.error(code::NAME_TWICE, place.place, message);
        error.at(&place.pointer).help("client names are usually \"c1\", \"c2\", ...");
    }
}

/// A low estimate of the number of operations that a client starts. It allows each at least a millisecond for its reply.
fn count_operations(spec: &ClientSpec, until: Span) -> u64 {
    let interval_ns = if spec.pacing == Pacing::Closed { 0 } else { spec.rate.interval().as_nanos() };
    until.as_nanos() / interval_ns.max(spec.think.as_nanos()).max(1_000_000)
}

/// Whether a client writes numbered values.
fn writes_numbers(spec: &ClientSpec) -> bool {
    let has_one_writer = matches!(
        spec.workload,
        Workload::Registers
            | Workload::MultiKey
            | Workload::Transactions
            | Workload::Sessions
            | Workload::Hashes
    );
    has_one_writer && spec.reads.numerator != spec.reads.denominator
}
