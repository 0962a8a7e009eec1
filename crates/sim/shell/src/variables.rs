//! The variables of a shell. Subshells share their values until they change them.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::interpreter::{Flow, Interpreter};
use crate::limits::MOST_VARIABLE_BYTES;
use crate::machine::Dialect;

/// The bytes that a variable or an array element counts beside its text.
const OVERHEAD: usize = 16;

/// A variable. A plain value is element 0; an unset variable has no element.
#[derive(Clone, Default)]
pub(crate) struct Variable {
    elements: BTreeMap<i64, String>,
    bytes: usize,
    pub(crate) is_exported: bool,
    pub(crate) is_readonly: bool,
    pub(crate) is_array: bool,
}

impl Variable {
    pub(crate) fn elements(&self) -> &BTreeMap<i64, String> {
        &self.elements
    }

    /// The index after the last element.
    pub(crate) fn end(&self) -> i64 {
        self.elements.last_key_value().map_or(0, |(index, _)| index.saturating_add(1))
    }

    pub(crate) fn put(&mut self, index: i64, value: String) {
        self.remove(index);
        self.bytes += value.len() + OVERHEAD;
        self.elements.insert(index, value);
    }

    pub(crate) fn remove(&mut self, index: i64) {
        self.bytes -= self.elements.remove(&index).map_or(0, |value| value.len() + OVERHEAD);
    }

    pub(crate) fn clear(&mut self) {
        (self.elements, self.bytes) = (BTreeMap::new(), 0);
    }
}

/// A name with its variable from before a `local` or an assignment for one command.
pub(crate) type SavedVariable = (String, Option<Arc<Variable>>);

#[derive(Clone, Default)]
pub(crate) struct Variables {
    by_name: BTreeMap<String, Arc<Variable>>,
    bytes: usize,
}

impl Variables {
    pub(crate) fn get(&self, name: &str) -> Option<&Variable> {
        self.by_name.get(name).map(|variable| &**variable)
    }

    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.get(name)?.elements.get(&0).map(String::as_str)
    }

    pub(crate) fn count(&self) -> usize {
        self.by_name.len()
    }

    pub(crate) fn save(&self, name: &str) -> SavedVariable {
        (name.to_owned(), self.by_name.get(name).cloned())
    }

    /// Replaces or removes a variable, and returns the earlier one.
    pub(crate) fn replace(&mut self, name: &str, variable: Option<Arc<Variable>>) -> Option<Arc<Variable>> {
        let size = |variable: &Arc<Variable>| name.len() + OVERHEAD + variable.bytes;
        self.bytes += variable.as_ref().map_or(0, size);
        let earlier = match variable {
            Some(variable) => self.by_name.insert(name.to_owned(), variable),
            None => self.by_name.remove(name),
        };
        self.bytes -= earlier.as_ref().map_or(0, size);
        earlier
    }

    pub(crate) fn restore(&mut self, saved: impl IntoIterator<Item = SavedVariable>) {
        for (name, variable) in saved {
            self.replace(&name, variable);
        }
    }

    /// Changes a variable, even a read-only one. Returns the bytes that had to be copied.
    pub(crate) fn change(&mut self, name: &str, change: impl FnOnce(&mut Variable)) -> usize {
        let mut variable = self.replace(name, None).unwrap_or_default();
        let copied = if Arc::strong_count(&variable) > 1 { variable.bytes } else { 0 };
        change(Arc::make_mut(&mut variable));
        self.replace(name, Some(variable));
        copied
    }

    pub(crate) fn export(&mut self, name: &str, value: &str) {
        self.change(name, |variable| {
            variable.put(0, value.to_owned());
            variable.is_exported = true;
        });
    }

    /// The variables that programs get.
    pub(crate) fn environment(&self) -> BTreeMap<String, String> {
        let mut environment = BTreeMap::new();
        for (name, variable) in self.by_name.iter().filter(|(_, it)| it.is_exported && !it.is_array) {
            environment.extend(variable.elements.get(&0).map(|value| (name.clone(), value.clone())));
        }
        environment
    }
}

/// Whether a text is the name of a variable.
pub(crate) fn is_name(text: &str) -> bool {
    text.starts_with(|letter: char| !letter.is_ascii_digit())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

impl Interpreter {
    /// Changes the value of a variable, unless it is read-only.
    pub(crate) fn change_variable(
        &mut self,
        name: &str,
        change: impl FnOnce(&mut Variable),
    ) -> Result<(), Flow> {
        if self.variables.get(name).is_some_and(|variable| variable.is_readonly) {
            return Err(self.fail_expansion(format_args!("{name}: is read only")));
        }
        if self.is_bash() && ["SECONDS", "RANDOM", "GLOBIGNORE", "POSIXLY_CORRECT"].contains(&name)
            || self.dialect == Dialect::Ash && name == "RANDOM"
        {
            return Err(self.refuse(format_args!("an assignment to {name}")));
        }
        let exports = self.settings.exports_all;
        let copied = self.variables.change(name, |variable| {
            change(variable);
            variable.is_exported |= exports;
        });
        self.meter().spend(copied)?;
        self.meter().bound(self.variables.bytes, MOST_VARIABLE_BYTES, "all variables")
    }

    pub(crate) fn set_variable(&mut self, name: &str, value: String) -> Result<(), Flow> {
        self.meter().fit(value.len())?;
        self.change_variable(name, |variable| variable.put(0, value))
    }

    pub(crate) fn set_array(&mut self, name: &str, values: Vec<String>, appends: bool) -> Result<(), Flow> {
        self.change_variable(name, |variable| {
            if !appends {
                variable.clear();
            }
            variable.is_array = true;
            for value in values {
                variable.put(variable.end(), value);
            }
        })
    }

    /// The letters at which words are split.
    pub(crate) fn separators(&self) -> Result<String, Flow> {
        let separators = self.variables.text("IFS").unwrap_or(" \t\n");
        if separators.len() > 100 || !separators.is_ascii() {
            return Err(self.refuse("an IFS with more than 100 letters or with letters outside of ASCII"));
        }
        Ok(separators.to_owned())
    }
}
