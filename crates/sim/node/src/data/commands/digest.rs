//! DEBUG DIGEST-VALUE and DEBUG DIGEST: SHA-1 digests of one value and of the whole data set.
//!
//! The digests equal those of a real server. They cover the type, each element and the presence of a TTL, but not its
//! length. Rules: CL-27, CM-37.

use rcsim_protocol::{Change, Version};

use sha1_smol::Sha1;

use crate::data::keyspace::{EntryId, KeyEntry, Keyspace, Value};
use crate::text::numbers::format_17g;

type Digest = [u8; 20];

/// The digest of a value as 40 hex digits; all zeros for a missing key.
pub(crate) fn digest(entry: Option<&KeyEntry>, version: Version) -> String {
    hex::encode(entry.map_or([0; 20], |entry| digest_of(entry, [0; 20], version)))
}

/// The digest of the whole data set, independent of key order; all zeros if it is empty.
pub(crate) fn digest_of_all(keyspace: &Keyspace, version: Version) -> String {
    let mut all = [0; 20];
    for database in keyspace.databases().filter(|database| !database.is_empty()) {
        mix_in_order(&mut all, &database.id().0.to_be_bytes());
        for (key, entry) in database.entries() {
            let mut name = [0; 20];
            mix_in_order(&mut name, key);
            xor_hash_into(&mut all, &digest_of(entry, name, version));
        }
    }
    hex::encode(all)
}

/// Mixes a value, and whether it has a TTL, into `digest`.
fn digest_of(entry: &KeyEntry, mut digest: Digest, version: Version) -> Digest {
    match &entry.value {
        Value::String(bytes) => {
            mix_in_order(&mut digest, &0_u32.to_be_bytes());
            mix_in_order(&mut digest, bytes);
        }
        Value::List(items) => {
            mix_in_order(&mut digest, &1_u32.to_be_bytes());
            items.iter().for_each(|item| mix_in_order(&mut digest, item));
        }
        Value::Set(set) => {
            mix_in_order(&mut digest, &2_u32.to_be_bytes());
            set.iter().for_each(|member| xor_hash_into(&mut digest, member));
        }
        Value::SortedSet(set) => {
            mix_in_order(&mut digest, &3_u32.to_be_bytes());
            set.iter().for_each(|(member, score)| {
                xor_hash_into(&mut digest, &digest_of_pair([member, format_17g(score).as_bytes()]));
            });
        }
        Value::Hash(hash) => {
            mix_in_order(&mut digest, &4_u32.to_be_bytes());
            for (field, value) in hash.iter() {
                let mut element = digest_of_pair([field, value]);
                // Valkey leaves the expiry of fields out (DV-82).
                if hash.expiry(field).is_some() && !version.has(Change::OwnFieldTtlEncoding) {
                    xor_hash_into(&mut element, b"!!hexpire!!");
                }
                xor_hash_into(&mut digest, &element);
            }
        }
        Value::Stream(stream) => {
            mix_in_order(&mut digest, &6_u32.to_be_bytes());
            for entry in stream.range(EntryId::MIN, EntryId::MAX) {
                mix_in_order(&mut digest, format!("{}.{}", entry.id.ms, entry.id.seq).as_bytes());
                entry.fields.iter().for_each(|part| mix_in_order(&mut digest, part));
            }
        }
    }
    if entry.expires_at_ms.is_some() {
        xor_hash_into(&mut digest, b"!!expire!!");
    }
    digest
}

/// The digest of a pair, such as a hash field and its value.
fn digest_of_pair(parts: [&[u8]; 2]) -> Digest {
    let mut digest = [0; 20];
    parts.iter().for_each(|part| mix_in_order(&mut digest, part));
    digest
}

/// Mixes bytes into a digest; the order of calls changes the result.
fn mix_in_order(digest: &mut Digest, bytes: &[u8]) {
    xor_hash_into(digest, bytes);
    *digest = Sha1::from(&digest[..]).digest().bytes();
}

/// XORs the hash of bytes into a digest; the order of calls does not matter.
fn xor_hash_into(digest: &mut Digest, bytes: &[u8]) {
    let added = Sha1::from(bytes).digest().bytes();
    digest.iter_mut().zip(added).for_each(|(byte, other)| *byte ^= other);
}
