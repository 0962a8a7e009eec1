//! The scenarios of the control runs for an expiry, in which a script deletes the keys or gives them longer TTLs.

use std::collections::BTreeMap;

use rcsim_observe::impact::Impact;
use rcsim_observe::request::CUT_MARK;
use rcsim_observe::{Application, Summary};
use rcsim_protocol::key_slot;
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{ActionKind, Entry, RequestMoment, Scenario};
use serde_json::json;

use super::evidence::Evidence;
use super::expiries::Expired;
use crate::kinds::{Call, Kind};
use crate::plan::append_entry;

/// Each is an entry that looks at every request.
const MOST_EXPIRED_KEYS: usize = 500;

impl Evidence<'_> {
    /// Deletes each key after the last request that it has outlived, of those that the run without faults has too.
    pub(super) fn with_keys_deleted(
        &self,
        mut scenario: Scenario,
        expired: &[Expired<'_>],
    ) -> Option<Scenario> {
        let kind = |call: &Call<'_>| call.kind(&Secrets::default()).filter(|_| call.has_result());
        let mut left = BTreeMap::<Kind, usize>::new();
        self.calm.iter().filter_map(kind).for_each(|kind| *left.entry(kind).or_default() += 1);
        let common = Vec::from_iter(self.calls.iter().filter(|call| {
            let left = kind(call).and_then(|kind| left.get_mut(&kind)).filter(|left| **left > 0);
            left.map(|left| *left -= 1).is_some()
        }));
        for Expired { key, setter, end_ns, .. } in expired {
            let is_in_life = |call: &&Call<'_>| {
                call.request.sent_ns > setter.request.sent_ns
                    && call.request.ended_ns.is_some_and(|ns| ns <= *end_ns)
            };
            let last = common.iter().copied().rfind(is_in_life).unwrap_or(setter);
            let deletion =
                format!(r#"{} if n==0 then redis.call("DEL",k) end"#, expire_fields(setter, 0, "XX"));
            self.add_change(&mut scenario, last, key, &script(key, &deletion)?)?;
        }
        Some(scenario)
    }

    /// Adds to each TTL the time from the fault to the last reply.
    pub(super) fn with_longer_ttls(
        &self,
        mut scenario: Scenario,
        expired: &[Expired<'_>],
    ) -> Option<Scenario> {
        (expired.len() <= MOST_EXPIRED_KEYS).then_some(())?;
        let added_ms = (self.last_reply_ns() - self.start_ns).div_ceil(1_000_000);
        for Expired { key, setter, ttl_ms, .. } in expired {
            let ms = ttl_ms + added_ms;
            let extension =
                format!(r#"{} redis.call("PEXPIRE",k,"{ms}","GT")"#, expire_fields(setter, ms, "GT"));
            self.add_change(&mut scenario, setter, key, &script(key, &extension)?)?;
        }
        Some(scenario)
    }

    /// The script runs on the master of the key, before the reply to `call`.
    fn add_change(&self, scenario: &mut Scenario, call: &Call<'_>, key: &[u8], script: &str) -> Option<()> {
        let sender = self.sender_of(call)?;
        let when = call.trigger(sender, RequestMoment::BeforeReply)?;
        let (mut entry, node) =
            (json!({ "when": when, "must-fire": false }), format!("master-of:{}", key_slot(key)));
        match login(sender) {
            None => entry["command"] = json!({ "node": node, "argv": ["EVAL", script, "0"] }),
            // Only a session can log in.
            Some(login) => {
                let commands = [login, format!("EVAL '{script}' 0")];
                entry["session"] = json!({ "node": node, "name": "rcsim-control", "commands": commands });
            }
        }
        append_entry(scenario, "control", entry)
    }
}

pub(super) fn have_fired(entries: &[Entry], run: &Summary) -> bool {
    entries.iter().all(|entry| run.faults.iter().any(|it| it.id == entry.id && it.fired()))
}

/// Whether each of these entries is known to have changed its key. The replies to a session are not recorded.
pub(super) fn have_changed_keys(entries: &[Entry], run: &Summary) -> bool {
    let failed = &Impact::of(run).failed_operations;
    entries.iter().all(|Entry { id, .. }| {
        let ledger = run.faults.iter().find(|it| it.id == *id);
        ledger.is_some_and(|it| it.action_kind() == Some(ActionKind::Command) && it.fired())
            && failed.iter().all(|it| it.entry.as_ref() != Some(id))
    })
}

/// A scenario has only text, but a string of Lua can spell any byte. `None` if the record has only a part of the key.
fn script(key: &[u8], change: &str) -> Option<String> {
    let name = String::from_iter(key.iter().map(|byte| format!("\\{byte}")));
    (!key.ends_with(CUT_MARK.as_bytes()))
        .then(|| format!(r#"local k,n="{name}",0 assert(redis.call("EXISTS",k)==1) {change}"#))
}

/// Lua that changes the TTLs of the fields of `k`, if the setter has set any. `n` stays 0 if it changes none.
fn expire_fields(setter: &Call<'_>, ms: u64, condition: &str) -> String {
    let each = format!(r#"n=n+redis.call("HPEXPIRE",k,"{ms}","{condition}","FIELDS",1,f)[1]"#);
    let all = format!(r#"for _,f in ipairs(redis.call("HKEYS",k)) do {each} end"#);
    match setter.request.has_set_field_ttl {
        true => format!(r#"if redis.call("TYPE",k).ok=="hash" then {all} end"#),
        false => String::new(),
    }
}

/// The application's own login, as a line of a session.
fn login(application: &Application) -> Option<String> {
    let accepted = application.requests.all().iter().filter(|it| it.has_run());
    let command = accepted
        .filter_map(|it| it.command())
        .find(|it| it.is(0, "AUTH") || it.is(0, "HELLO") && (2..it.len()).any(|at| it.is(at, "AUTH")))?;
    let quoted = |word| format!("'{}'", String::from_utf8_lossy(word).replace('\'', r"'\''"));
    Some(Vec::from_iter(command.words().map(quoted)).join(" "))
}
