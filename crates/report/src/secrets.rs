//! Keeps the values that a user's program has inherited out of reports.

pub use rcsim_observe::secrets::{MASK, Secrets};
use serde_json::Value;

/// Masks them in all texts: findings and explanations quote keys and output too.
pub fn mask_json(value: &mut Value, secrets: &Secrets) {
    match value {
        _ if secrets.is_empty() => {}
        Value::String(text) => *text = secrets.masked(text),
        Value::Array(items) => items.iter_mut().for_each(|it| mask_json(it, secrets)),
        Value::Object(fields) => fields.values_mut().for_each(|it| mask_json(it, secrets)),
        _ => {}
    }
}
