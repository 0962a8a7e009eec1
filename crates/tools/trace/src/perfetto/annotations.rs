//! The details of a selected event, and the names of nodes during a run.

use rcsim_observe::summary::Names;
use rcsim_observe::{Event, Place, Record, WorldView};
use rcsim_protocol::NodeIx;
use rcsim_report::fields::fields;
use rcsim_report::sentence;
use serde_json::Value;

use super::schema::DebugAnnotation;
use super::tracks::{Annotations, text};

/// The event as a sentence, then its fields.
pub(super) fn of_event(record: &Record, names: &Names) -> Annotations {
    let said = sentence(&record.event, names, &[]);
    let mut annotations = vec![text("text", said.predicate(false))];
    if !said.why.is_empty() {
        annotations.push(text("reason", said.why));
    }
    annotations.extend(fields(&record.event, names).into_iter().map(|(name, value)| annotation(name, value)));
    annotations
}

fn annotation(name: String, value: Value) -> DebugAnnotation {
    let mut annotation = DebugAnnotation { name: Some(name), ..DebugAnnotation::default() };
    match value {
        Value::Bool(is_true) => annotation.bool_value = Some(is_true),
        Value::String(text) => annotation.string_value = Some(text),
        other => match other.as_i64() {
            Some(number) => annotation.int_value = Some(number),
            None => annotation.string_value = Some(other.to_string()),
        },
    }
    annotation
}

/// Adds the node ids that are new.
pub(super) fn learn_nodes(names: &mut Names, view: &dyn WorldView) {
    for index in names.nodes.len() as u32..view.node_count() {
        let node = NodeIx(index);
        names.nodes.push((view.id(node), view.place_of(node)));
    }
}

/// Brings the names up to date before an event is shown.
pub(super) fn update_names(names: &mut Names, record: &Record, view: &dyn WorldView) {
    names.now_ns = Some(record.at_ns);
    if let Event::Started { node, .. } | Event::IdentityChanged { node } = record.event
        && let Some((_, place)) = names.nodes.get_mut(node.index())
    {
        *place = view.place_of(node);
        if record.at_ns > 0 {
            names.began_ns.entry(node).or_insert(record.at_ns);
        }
    }
}

/// The names of all places.
pub(super) fn places(view: &dyn WorldView) -> Vec<String> {
    (0..view.place_count()).map(|place| view.place_name(Place(place))).collect()
}
