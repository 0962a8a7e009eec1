//! Whether a client sends unusual keys and commands straight to their nodes.

use rcsim_protocol::key_slot;
use serde_json::{Value, json};

use super::ClientTrial;
use super::answer::names_redirect;
use super::data::{TAGS, UNUSUAL_KEYS};
use super::session::Stop;
use crate::{Check, Finding};

/// Enough to notice a client that chooses the node at random.
const READS_PER_KEY: usize = 8;

/// Commands whose key is not their first argument. None of them fails on a missing key, or creates it.
const UNUSUAL_COMMANDS: [&str; 9] = [
    "BITOP OR key key",
    "EVAL_RO return 1 key",
    "LMPOP 1 key LEFT",
    "MEMORY USAGE key",
    "OBJECT ENCODING key",
    "SINTERCARD 1 key",
    "XREAD COUNT 1 STREAMS key 0",
    "ZDIFF 1 key",
    "zunion 1 key",
];

/// What came of reading a key several times. The first redirect may teach the client where the slot is.
enum Reads {
    Answered { redirects: u64 },
    Failed(String),
}

impl ClientTrial<'_> {
    /// A client that computes a wrong slot gets its replies all the same, but only by way of a redirect each time.
    pub(super) fn check_slots_of_keys(&mut self) -> Result<(), Stop> {
        self.rest()?;
        if let Some(finding) = unfit_plain_key(&self.read_key(TAGS[0])?) {
            self.session.log.find(finding);
            return Ok(());
        }
        for key in UNUSUAL_KEYS {
            let reads = self.read_key(key)?;
            judge_unusual_key(key, &reads).into_iter().for_each(|finding| self.session.log.find(finding));
        }
        self.check_usual_requests_after("keys")
    }

    /// The same for a client that takes the wrong argument for the key. That may be its documented way with commands that it
    /// does not know, so it fails only if it also passes the redirect on.
    pub(super) fn check_keys_of_commands(&mut self) -> Result<(), Stop> {
        self.rest()?;
        let mut flaws = Vec::new();
        for command in UNUSUAL_COMMANDS {
            let request = |key: &str| {
                let args: Vec<&str> =
                    command.split(' ').map(|it| if it == "key" { key } else { it }).collect();
                json!({ "op": "call", "key": key, "args": args })
            };
            match self.read(&TAGS.map(request), command)? {
                Reads::Answered { redirects: 0 } => {}
                Reads::Answered { .. } => flaws.push(format!("`{command}` is first sent to a wrong node")),
                Reads::Failed(trouble) if names_redirect(&trouble) => {
                    let text = format!("with `{command}`, the {trouble}");
                    self.session.log.find(Finding::failure(Check::Redirects, text).without_advice());
                }
                Reads::Failed(trouble) => {
                    flaws.push(format!("`{command}` was not judged, because the {trouble}"))
                }
            }
        }
        if !flaws.is_empty() {
            self.session.log.find(Finding::remark(Check::Redirects, flaws.join("; ")).without_advice());
        }
        self.check_usual_requests_after("commands")
    }

    /// A client may refuse what is unusual, but must not be left broken by it, for example with an exhausted pool.
    fn check_usual_requests_after(&mut self, unusual: &str) -> Result<(), Stop> {
        self.session.traffic.start_count();
        self.session.is_busy = true;
        if let Some(trouble) = self.trouble_within(self.conditions.limit)? {
            let text = format!("after the unusual {unusual}, {trouble}");
            self.session.log.find(Finding::failure(Check::Redirects, text).caused_by(trouble));
        }
        self.rest()
    }

    fn read_key(&mut self, key: &str) -> Result<Reads, Stop> {
        let request = json!({ "op": "command", "key": key, "args": ["GET", key] });
        self.read(&vec![request; READS_PER_KEY], &format!("the key \"{key}\""))
    }

    /// `subject` says what is unusual about the requests.
    fn read(&mut self, requests: &[Value], subject: &str) -> Result<Reads, Stop> {
        let before = self.load();
        for request in requests {
            let start = self.load();
            if let Some(trouble) = self.session.call(request.clone(), self.conditions.limit)? {
                if self.session.adapter.is_idle() {
                    // A library that gives up in a loop of redirects need not name them in its error.
                    return Ok(Reads::Failed(match self.load().since(&start).errors("MOVED") {
                        0 | 1 => trouble.text,
                        redirects => format!("{trouble} (after {redirects} MOVED)"),
                    }));
                }
                self.session.log.find(
                    Finding::failure(Check::Redirects, format!("with {subject}, the {trouble}"))
                        .without_advice(),
                );
                return Err(Stop::GivenUp);
            }
        }
        Ok(Reads::Answered { redirects: self.load().since(&before).errors("MOVED") })
    }
}

/// Unusual keys show nothing unless a plain key reaches its node directly. That is a remark and no obstacle, because a
/// client need not keep a map at all, and the other checks of the workload still apply.
fn unfit_plain_key(reads: &Reads) -> Option<Finding> {
    let why = match reads {
        Reads::Answered { redirects: 0 | 1 } => return None,
        Reads::Answered { redirects } => format!("{READS_PER_KEY} reads cause {redirects} MOVED"),
        Reads::Failed(trouble) => format!("the {trouble}"),
    };
    let text = format!("unusual keys were not judged, because even with a plain key, {why}");
    Some(Finding::remark(Check::Redirects, text).without_advice())
}

fn judge_unusual_key(key: &str, reads: &Reads) -> Option<Finding> {
    let (text, is_failure) = match reads {
        Reads::Answered { redirects: 0 | 1 } => return None,
        Reads::Answered { redirects } => {
            let slot = key_slot(key.as_bytes());
            let cause =
                format!("{READS_PER_KEY} reads of the key \"{key}\" in slot {slot} cause {redirects} MOVED");
            (format!("{cause}, unlike those of a plain key"), true)
        }
        // A library may refuse a key.
        Reads::Failed(trouble) => (format!("with the key \"{key}\", the {trouble}"), names_redirect(trouble)),
    };
    Some(Finding::new(Check::Redirects, is_failure, text).without_advice())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plain_key_that_is_redirected_or_fails_leaves_the_unusual_keys_not_judged_and_says_so() {
        let failed = Reads::Failed("command fails: timed out".to_owned());
        for (reads, why) in [(Reads::Answered { redirects: 2 }, "2 MOVED"), (failed, "timed out")] {
            let Finding { is_failure, text, .. } = unfit_plain_key(&reads).expect("a remark");
            assert!(!is_failure && text.contains("not judged") && text.ends_with(why), "{text}");
        }
        assert_eq!(unfit_plain_key(&Reads::Answered { redirects: 1 }), None);
    }

    #[test]
    fn an_unusual_key_may_be_refused_but_not_keep_being_redirected() {
        let weight = |reads| judge_unusual_key("{}{b}", &reads).map(|finding| finding.is_failure);
        assert_eq!([1, 2].map(|redirects| weight(Reads::Answered { redirects })), [None, Some(true)]);
        let errors = ["command fails: invalid key", "command fails: MOVED 0 127.0.0.1:7001"];
        assert_eq!(errors.map(|it| weight(Reads::Failed(it.to_owned()))), [Some(false), Some(true)]);
    }
}
