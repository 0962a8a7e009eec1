//! All objects of the table, in the order in which a reader meets them.

use super::{Key, ObjectSpec, SCENARIO, Union, ValueKind};

/// An object, or one of several objects.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TablePart {
    Object(&'static ObjectSpec),
    Union(&'static Union),
}

impl TablePart {
    /// What messages and the documentation call it.
    pub(crate) fn name(self) -> &'static str {
        match self {
            TablePart::Object(object) => object.name,
            TablePart::Union(union) => union.name,
        }
    }

    #[cfg(test)]
    fn doc(self) -> &'static str {
        match self {
            TablePart::Object(object) => object.doc,
            TablePart::Union(union) => union.doc,
        }
    }

    fn kinds(self) -> Vec<&'static ValueKind> {
        let keys: Vec<&'static Key> = match self {
            TablePart::Object(object) => object.keys.iter().collect(),
            TablePart::Union(union) => {
                union.common.iter().chain(union.variants.iter().flat_map(|one| one.keys)).collect()
            }
        };
        keys.into_iter().map(|key| &key.kind).collect()
    }
}

/// Every object and union that the scenario can hold, each once, the scenario first.
pub(crate) fn parts() -> Vec<TablePart> {
    let mut parts = vec![TablePart::Object(&SCENARIO)];
    let mut index = 0;
    while let Some(part) = parts.get(index) {
        let mut found = Vec::new();
        part.kinds().into_iter().for_each(|kind| collect(kind, &mut found));
        for part in found {
            if !parts.iter().any(|known| known.name() == part.name()) {
                parts.push(part);
            }
        }
        index += 1;
    }
    parts
}

fn collect(kind: &'static ValueKind, found: &mut Vec<TablePart>) {
    match kind {
        ValueKind::Object(object) => found.push(TablePart::Object(object)),
        ValueKind::Union(union) => found.push(TablePart::Union(union())),
        ValueKind::List(_, of) | ValueKind::Pair(of) => collect(of, found),
        ValueKind::Or(plain, other) => {
            collect(plain, found);
            collect(other, found);
        }
        _ => (),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique_as_the_schema_needs_them() {
        let parts = parts();
        for kind in parts.iter().flat_map(|part| part.kinds()) {
            let mut found = Vec::new();
            collect(kind, &mut found);
            for part in found {
                let same = parts.iter().filter(|known| known.name() == part.name());
                let is_it = |known: TablePart| known.doc() == part.doc();
                assert!(same.copied().all(is_it), "two parts are called {}", part.name());
            }
        }
    }
}
