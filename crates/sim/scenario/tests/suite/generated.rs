//! The committed schema and documentation match the table of the format.

use std::path::{Path, PathBuf};

use rcsim_scenario::{reference, schema, schema_text};
use serde_json::Value;

use crate::golden_file::assert_golden;

fn path(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(path)
}

#[test]
fn the_committed_schema_is_the_generated_one() {
    assert_golden(path("scenarios/scenario.schema.json"), &schema_text());
}

#[test]
fn the_committed_reference_is_the_generated_one() {
    assert_golden(path("docs/catalogue/scenario-reference.md"), &reference());
}

#[test]
fn every_reference_of_the_schema_leads_somewhere() {
    fn references<'v>(value: &'v Value, found: &mut Vec<&'v str>) {
        match value {
            Value::Object(fields) => {
                found.extend(fields.get("$ref").and_then(Value::as_str));
                fields.values().for_each(|value| references(value, found));
            }
            Value::Array(elements) => elements.iter().for_each(|value| references(value, found)),
            _ => (),
        }
    }
    let schema = schema();
    let mut found = Vec::new();
    references(&schema, &mut found);
    assert!(found.len() > 20);
    for reference in found {
        let pointer = reference.strip_prefix('#').expect("references stay in the file");
        assert!(schema.pointer(pointer).is_some(), "{reference}");
    }
}

#[test]
fn every_object_of_the_schema_refuses_unknown_keys() {
    fn closed(value: &Value) {
        match value {
            Value::Object(fields) => {
                if fields.contains_key("properties") && fields.get("type").is_some_and(Value::is_string) {
                    assert_eq!(fields.get("additionalProperties"), Some(&Value::Bool(false)));
                }
                fields.values().for_each(closed);
            }
            Value::Array(elements) => elements.iter().for_each(closed),
            _ => (),
        }
    }
    closed(&schema());
}
