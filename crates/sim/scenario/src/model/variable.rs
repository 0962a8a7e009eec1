//! The environment variables of a user's program.

use crate::code;
use crate::diagnostic::Diagnostics;
use crate::json::Json;
use crate::keys::KeyValue;
use crate::read::Reading;
use crate::shape::is_free;
use crate::source::{TreeData, TreeNode};
use crate::table::ValueKind;

/// An environment variable; several are one object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Variable {
    /// Its name.
    pub name: String,
    /// `None` for the value in rcsim's own environment.
    pub value: Option<String>,
}

impl Variable {
    /// Checks the fields of an object. The messages do not quote a value, which may be a secret.
    pub(crate) fn check_all(object: &TreeNode, diagnostics: &mut Diagnostics) {
        for field in object.fields().iter().filter(|field| !is_free(&field.key)) {
            let value = &field.value;
            if field.key.is_empty() || field.key.contains(['=', '\0']) {
                let message = "a variable's name must not be empty or contain \"=\"".to_owned();
                diagnostics.error(code::BAD_VALUE, field.key_place, message).at(&value.pointer);
            } else if value.text().is_none() && !matches!(value.data, TreeData::Null) {
                let message = format!("expected text or null, found {}", value.describe());
                diagnostics.error(code::WRONG_KIND, value.place, message).at(&value.pointer);
            }
        }
    }
}

impl KeyValue for Variable {
    const KIND: ValueKind = ValueKind::Variables;
    const LIST: ValueKind = ValueKind::Variables;

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Variable> {
        Self::read_all(node, kind, reading)?.pop()
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        Self::write_all(std::slice::from_ref(self), kind)
    }

    fn read_all(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<Vec<Variable>> {
        let fields = node.fields().iter().filter(|field| !is_free(&field.key));
        Some(
            fields
                .map(|it| Variable { name: it.key.clone(), value: it.value.text().map(str::to_owned) })
                .collect(),
        )
    }

    fn write_all(all: &[Variable], _: &ValueKind) -> Option<Json> {
        let field =
            |it: &Variable| (it.name.clone(), it.value.as_ref().map_or(Json::raw("null"), Json::text));
        Some(Json::Object(all.iter().map(field).collect()))
    }
}
