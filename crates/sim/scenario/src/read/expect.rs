//! Expectations: what their keys say must fit together.

use std::collections::BTreeSet;

use rcsim_protocol::Gather;

use super::{Bound, Reading};
use crate::code;
use crate::json::Json;
use crate::keys::KeyValue;
use crate::model::{EXPECT, Expectation};
use crate::shape::variant_of;
use crate::source::TreeNode;
use crate::table::ValueKind;
use crate::words;

impl KeyValue for Expectation {
    const KIND: ValueKind = ValueKind::Union(|| &EXPECT);

    fn read(node: &TreeNode, _: &ValueKind, reading: &mut Reading<'_>) -> Option<Expectation> {
        let tag = variant_of(node, &EXPECT)?.tag();
        match tag {
            "eventually" => reading.note_bound(node),
            "event" | "never" => reading.check_event(node, tag),
            "role" => reading.check_follows(node.get(tag)?),
            _ => (),
        }
        Expectation::read_variant(tag, node, reading)
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::Object(self.write_keys()))
    }

    fn read_all(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Vec<Expectation>> {
        let nodes = node.elements();
        let read: Vec<_> = nodes.iter().map(|node| Expectation::read(node, kind, reading)).collect();
        reading.check_contradictions(nodes, &read);
        read.into_iter().collect()
    }
}

impl Reading<'_> {
    /// Keeps the time limit of an `eventually`, which is checked when all times are known.
    fn note_bound(&mut self, node: &TreeNode) {
        let within = node.get("within").and_then(|within| within.text()?.parse().ok());
        let of = node.get("of").map(|of| of.text().and_then(|text| words::anchor(text).ok()));
        // What is refused was reported.
        if let (Some(within), None | Some(Some(_))) = (within, &of) {
            let entry = self.entry.map(|entry| entry.index);
            self.bounds.push(Bound { node: node.clone(), within, of: of.flatten(), entry });
        }
    }

    fn check_follows(&mut self, role: &TreeNode) {
        let is_master = role.get("is").and_then(TreeNode::text) == Some("master");
        if let Some(of) = role.get("of")
            && is_master
        {
            let message = "only a replica has a master".to_owned();
            self.diagnostics.error(code::KEYS_EXCLUDE, of.place, message).at(&of.pointer);
        }
    }

    /// An event cannot be wanted and forbidden.
    fn check_contradictions(&mut self, nodes: &[TreeNode], read: &[Option<Expectation>]) {
        let events = read.iter().flatten().filter_map(Expectation::events);
        let wanted: BTreeSet<String> =
            events.filter(|(_, count)| count.at_least > 0).map(|(event, _)| event.name).gather();
        for (forbidding, expectation) in nodes.iter().zip(read) {
            let Some(Expectation::Never { name, node: None }) = expectation else { continue };
            // A node that was refused is a node all the same.
            if forbidding.get("node").is_some() {
                continue;
            }
            if wanted.contains(name) {
                let message = format!("another expectation requires the event \"{name}\" to happen");
                self.diagnostics
                    .error(code::CONTRADICTION, forbidding.place, message)
                    .at(&forbidding.pointer);
            }
        }
    }
}
