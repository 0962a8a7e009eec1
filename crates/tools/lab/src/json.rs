//! Builds and prints large JSON values without needless copies.

use serde_json::Value;

/// An object that takes over these values. `json!` would copy each of them in full.
pub(crate) fn object_of<const N: usize>(fields: [(&str, Value); N]) -> Value {
    Value::from_iter(fields)
}

/// The same text as `to_string` gives, without passing each piece through a formatter.
pub(crate) fn to_bytes(value: &Value) -> Vec<u8> {
    serde_json::to_vec(value).expect("a vector takes any JSON value")
}
