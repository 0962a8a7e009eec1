//! The timeline entry of an order, before its names are resolved in the running cluster.

use std::fmt;

use rcsim_scenario::{ActionKind, RolloutOrder, TypedAction};
use serde_json::{Map, Value, json};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum OrderedEntry {
    /// Such as `crash n1 for 5s`.
    Words(TypedAction),
    /// Its nodes and their roles are those of the moment, which the scenario does not know. `None` means all nodes.
    Rollout { nodes: Option<Value>, order: Option<RolloutOrder>, options: Map<String, Value> },
    /// Any other entry, as an object of the scenario format. Only the scenario reader looks into it.
    Json(Value),
}

/// What the gateway chooses where an order leaves it open.
#[derive(Default)]
pub(crate) struct Defaults {
    pub(crate) id: Option<String>,
    pub(crate) must_fire: Option<bool>,
    /// The nodes of a rollout.
    pub(crate) all_nodes: Option<Vec<String>>,
}

impl OrderedEntry {
    /// An entry in the scenario format.
    pub(crate) fn of(json: Value) -> OrderedEntry {
        match json {
            Value::Object(mut options) if options.contains_key("rollout") => {
                let nodes = options.shift_remove("rollout").filter(|nodes| nodes != "all");
                let order = options.get("order").and_then(Value::as_str).and_then(RolloutOrder::from_word);
                // A wrong order stays among the options, so that the reader reports it.
                options.retain(|key, _| key != "order" || order.is_none());
                OrderedEntry::Rollout { nodes, order, options }
            }
            json => OrderedEntry::Json(json),
        }
    }

    pub(crate) fn on_nodes(action: ActionKind, nodes: Vec<String>) -> OrderedEntry {
        OrderedEntry::Words(TypedAction::OnNodes { action, nodes, length: None })
    }

    pub(crate) fn is_rollout(&self) -> bool {
        matches!(self, OrderedEntry::Rollout { .. })
    }

    /// The entry for the scenario reader.
    pub(crate) fn to_json(&self, defaults: Defaults) -> Value {
        let mut json = match self {
            OrderedEntry::Words(action) => action.to_json(),
            OrderedEntry::Json(json) => json.clone(),
            OrderedEntry::Rollout { nodes, order, options } => {
                let nodes = nodes.clone().or(defaults.all_nodes.map(Value::from)).unwrap_or(json!("all"));
                let order = order.map(|order| ("order".to_owned(), order.word().into()));
                [("rollout".to_owned(), nodes)].into_iter().chain(order).chain(options.clone()).collect()
            }
        };
        for (key, value) in [("id", json!(defaults.id)), ("must-fire", json!(defaults.must_fire))] {
            if !value.is_null() && json.get(key).is_none() {
                json[key] = value;
            }
        }
        json
    }
}

impl fmt::Display for OrderedEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OrderedEntry::Words(action) => action.fmt(f),
            _ => self.to_json(Defaults::default()).fmt(f),
        }
    }
}
