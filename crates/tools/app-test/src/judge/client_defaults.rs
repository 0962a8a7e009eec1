//! Two weaknesses that a program inherits from its client unless it changes a setting. Each is one finding for a whole
//! search, and names that setting.

use rcsim_observe::{LoggedRequest, Place};
use rcsim_report::rounded;

use super::attempts::is_unanswered;
use super::facts::Evidence;
use super::record::{RECOVERY_NS, Record};
use super::subscriptions::last_subscriptions;
use crate::Ending;
use crate::fault::Fault;
use crate::kinds::Call;

/// By the name with which a library introduces itself in CLIENT SETINFO.
const TIMEOUT_SETTINGS: [(&str, &str); 4] = [
    ("redis-py", "`socket_timeout`"),
    ("ioredis", "`redisOptions.socketTimeout`"),
    ("node-redis", "`commandOptions: { timeout: 2000, rejectInFlight: true }`"),
    ("redis-rs", "`response_timeout`"),
];
const HOST_NAME_SETTINGS: [(&str, &str); 1] = [("redis-py", "`dynamic_startup_nodes=False`")];

pub(super) fn wait_for_silent_host<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    if !record.has(Fault::Silence) {
        return None;
    }
    let silent = record.hit()?.request.node;
    let healthy_ns = record.healthy_ns?;
    let waited_ns = |call: &Call<'_>| {
        let until_ns = call.request.ended_ns.unwrap_or_else(|| record.end_ns(call.sender));
        until_ns.saturating_sub(healthy_ns.max(call.request.sent_ns))
    };
    let waiting = record.attempts.recent().find(|call| {
        call.request.node == silent
            && is_unanswered(call.request)
            && !record.attempts.is_resent(call)
            && waited_ns(call) >= RECOVERY_NS
    });
    let advice = match setting(record, &TIMEOUT_SETTINGS) {
        Some(setting) => format!("to limit the wait, set {setting}"),
        None => "to limit the wait, give the client a timeout for replies".to_owned(),
    };
    let evidence = match waiting {
        Some(call) => {
            let waited = rounded(waited_ns(call));
            Evidence::at(
                call,
                format!("{} waited {waited} longer than the failover took; {advice}", record.name(call)),
            )
        }
        None if record.run.ending.is_hang() && has_other_wait(record, silent) => Evidence::saying(format!(
            "the program does not end, and still has a connection to that host; {advice}"
        )),
        None => return None,
    };
    Some(evidence.of_harm("the client keeps waiting for a silent host".to_owned()))
}

/// Whether a subscription or a handshake still waits for the node.
fn has_other_wait(record: &Record<'_>, node: Option<Place>) -> bool {
    let subscriptions = last_subscriptions(&record.attempts);
    subscriptions.iter().any(|it| it.call.request.node == node && it.lost_ns.is_none())
        || record.attempts.recent_requests().any(|(_, it)| it.node == node && it.ended_ns.is_none())
}

pub(super) fn old_addresses<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    if !record.has(Fault::NewAddresses) || record.run.ending == Ending::Passed {
        return None;
    }
    // The application stands still during the rollout, so all that it sends later meets the new addresses.
    let resumed_ns = record.hit()?.request.ended_ns?;
    if record.attempts.recent().any(|call| call.request.sent_ns >= resumed_ns && call.is_answered()) {
        return None;
    }
    // A client that is shut down after its first error may still make one attempt in the background.
    let mut to_old_addresses = record.failed_connects().filter(|(_, request)| request.node.is_none());
    let witness = to_old_addresses.next()?;
    to_old_addresses.find(|(_, later)| Some(later.sent_ns) >= witness.1.ended_ns)?;
    let advice = match setting(record, &HOST_NAME_SETTINGS) {
        Some(setting) => format!("give it host names, and set {setting}"),
        None => "give it host names, and let it look them up again when no node answers".to_owned(),
    };
    Some(Evidence {
        sentence: format!(
            "after the rollout it tried old addresses, and got no request served again; {advice}"
        ),
        harm: "the client does not find the nodes at their new addresses".to_owned(),
        witness: Some(witness),
    })
}

fn setting(record: &Record<'_>, settings: &[(&str, &'static str)]) -> Option<&'static str> {
    let requests = record.attempts.applications.iter().flat_map(|it| it.requests.all());
    let commands = requests.filter_map(LoggedRequest::command);
    let mut names =
        commands.filter(|it| it.is(0, "CLIENT") && it.is(2, "LIB-NAME")).filter_map(|it| it.word(3));
    names.find_map(|name| {
        let (_, setting) = settings.iter().find(|(library, _)| name.starts_with(library.as_bytes()))?;
        Some(*setting)
    })
}
