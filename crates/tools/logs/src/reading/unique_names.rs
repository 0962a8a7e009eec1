//! Makes names unique by a number at their end.

use std::collections::BTreeMap;

/// The names that are taken, each with the last number that was appended to it.
#[derive(Debug, Default)]
pub struct UniqueNames(BTreeMap<String, u32>);

impl UniqueNames {
    /// Takes the name, or else the first free one of `name-2`, `name-3` and so on.
    pub fn take(&mut self, name: String) -> String {
        let mut free = name.clone();
        while self.0.contains_key(&free) {
            let number = self.0.entry(name.clone()).or_insert(1);
            *number += 1;
            free = format!("{name}-{number}");
        }
        self.0.insert(free.clone(), 1);
        free
    }
}
