//! The server binaries of a sweep or a comparison, as its files record them.
//!
//! A record has no path: a stored file may come from anybody, and must not choose a program that rcsim executes. The user
//! names the binaries again, and their hashes are compared with the records.

use std::fmt;

use rcsim_protocol::SharedSort;
use rcsim_runner::Identity;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::stored::INVALID;

/// The number of digits of a hash that reports show.
const SHOWN_DIGITS: usize = 12;

/// A binary, and the nodes that run it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "StoredBinary")]
pub struct BinaryRecord {
    /// The name of a node or of a version; `None` for all nodes.
    pub nodes: Option<String>,
    /// `Redis` or `Valkey`.
    pub product: String,
    /// The release, such as `7.4.7`.
    pub release: String,
    /// The SHA-256 hash of the file, in hexadecimal digits.
    pub sha256: String,
}

impl BinaryRecord {
    /// The records of these binaries, in an order that does not depend on the command line.
    pub fn sorted<'a>(binaries: impl Iterator<Item = (Option<&'a str>, &'a Identity)>) -> Vec<BinaryRecord> {
        let record = |(nodes, identity): (Option<&str>, &Identity)| BinaryRecord {
            nodes: nodes.map(str::to_owned),
            product: identity.product.clone(),
            release: identity.release.clone(),
            sha256: identity.sha256.clone(),
        };
        let mut records: Vec<BinaryRecord> = binaries.map(record).collect();
        records.shared_sort();
        records
    }

    /// Names all binaries in one line; `the model` if there are none.
    pub fn describe(records: &[BinaryRecord]) -> String {
        match records {
            [] => "the model".to_owned(),
            _ => records.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "),
        }
    }

    pub(crate) fn list_to_json(records: &[BinaryRecord]) -> Value {
        let object = |record: &BinaryRecord| {
            let BinaryRecord { nodes, product, release, sha256 } = record;
            json!({ "nodes": nodes, "product": product, "release": release, "sha256": sha256 })
        };
        records.iter().map(object).collect()
    }
}

impl fmt::Display for BinaryRecord {
    /// `Valkey 9.1.0 (sha256 0123456789ab) for n1`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} (sha256 {:.SHOWN_DIGITS$})", self.product, self.release, self.sha256)?;
        self.nodes.as_ref().map_or(Ok(()), |nodes| write!(f, " for {nodes}"))
    }
}

/// The stored form of a [`BinaryRecord`], before its words are checked.
#[derive(Deserialize)]
struct StoredBinary {
    nodes: Option<String>,
    product: String,
    release: String,
    sha256: String,
}

impl TryFrom<StoredBinary> for BinaryRecord {
    type Error = &'static str;

    fn try_from(stored: StoredBinary) -> Result<BinaryRecord, &'static str> {
        let StoredBinary { nodes, product, release, sha256 } = stored;
        // The words appear in commands that users paste, where a slash or an equal sign would make a path of them.
        if nodes.iter().chain([&product, &release, &sha256]).any(|word| word.contains(['/', '='])) {
            return Err(INVALID);
        }
        Ok(BinaryRecord { nodes, product, release, sha256 })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::binary_record;

    #[test]
    fn records_read_back_unless_a_word_could_become_a_path() {
        let records =
            [binary_record('a'), BinaryRecord { nodes: Some("n1".to_owned()), ..binary_record('b') }];
        let list = BinaryRecord::list_to_json(&records);
        assert_eq!(crate::stored::decode::<Vec<BinaryRecord>>(&list).as_deref(), Some(&records[..]));
        assert_eq!(
            BinaryRecord::describe(&records),
            "Valkey 9.1.0 (sha256 aaaaaaaaaaaa); Valkey 9.1.0 (sha256 bbbbbbbbbbbb) for n1"
        );
        for (key, text) in [("nodes", "/tmp/server"), ("release", "9/../server"), ("product", "n1=server")] {
            let mut list = list.clone();
            list[0][key] = text.into();
            assert_eq!(crate::stored::decode::<Vec<BinaryRecord>>(&list), None, "{key}");
        }
    }
}
