//! Reasons not to trust a test that has passed.

use std::fmt;

use serde_json::{Value, json};

/// A reason why a test with real clients may have shown less than it seems to. It prints with its remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Warning {
    /// There were clients and faults, but nothing shows that a client noticed any.
    NoFaultMet,
    /// Virtual time ran through an outage faster than the clients' timeouts and retries did.
    OutageShortened,
    /// Virtual time ran ahead of clients that may have set TTLs.
    KeysExpireEarly,
    /// A connection was refused because the process had no file descriptor left.
    OutOfDescriptors,
}

impl Warning {
    const WORDS: [(Warning, &str); 4] = [
        (Warning::NoFaultMet, "no-fault-met"),
        (Warning::OutageShortened, "outage-shortened"),
        (Warning::KeysExpireEarly, "keys-expire-early"),
        (Warning::OutOfDescriptors, "out-of-descriptors"),
    ];

    /// The element of the reply to `RCSIM warnings`.
    pub(crate) fn to_json(self) -> Value {
        json!({ "kind": Warning::WORDS[self as usize].1, "text": self.to_string() })
    }

    /// The counterpart of [`Warning::to_json`].
    pub(crate) fn from_json(json: &Value) -> Option<Warning> {
        Warning::WORDS.iter().find(|(_, word)| json["kind"] == *word).map(|(warning, _)| *warning)
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Warning::NoFaultMet => {
                "the application met no fault: rcsim saw no client get a cluster error or a redirect, wait for a \
                 silent node, or go on after a lost connection; use the application while the fault lasts, on \
                 keys of the shard that it hits"
            }
            Warning::OutageShortened => {
                "virtual time ran away from the application: an outage was much shorter for it than on real \
                 servers, so its timeouts and retry limits were not tested; use speed 1, and wait in real time \
                 instead of fast-forwarding (in Python and JavaScript, `play` does so for most situations)"
            }
            Warning::KeysExpireEarly => {
                "virtual time ran away from the application: keys with a TTL expire seconds too early for it, so \
                 a lock can have two holders; set the option `date` to `machine`"
            }
            Warning::OutOfDescriptors => {
                "rcsim has run out of file descriptors, and has refused connections with `ERR max number of \
                 clients reached`; close unused connections, or raise `ulimit -n` before you start it"
            }
        })
    }
}
