//! What a failure depends on, if that is something that Redis does not guarantee.

use rcsim_observe::program_failure::ProgramFailure;
use rcsim_report::escape::in_line;
use rcsim_report::secrets::Secrets;

use super::evidence::Evidence;
use super::losses::Loss;
use super::reading::Expiry;
use super::{Ending, Observed, names_timeout};
use crate::kinds::Call;

pub(super) const ON_TIMING: &str = "on timing";

pub(super) struct Dependence<'a> {
    /// The words after "depends".
    pub(super) occasion: &'static str,
    /// The request that shows it, which is the subject of `evidence`.
    pub(super) witness: Option<Call<'a>>,
    pub(super) evidence: &'static str,
    /// What a control run could prevent.
    pub(super) loss: Option<Loss<'a>>,
}

impl<'a> Dependence<'a> {
    /// That of a failure which does not name the error of a request.
    pub(super) fn of(
        run: &Observed,
        evidence: &Evidence<'a>,
        failure: &ProgramFailure,
        expiry: Expiry,
    ) -> Option<Dependence<'a>> {
        let lost = "on a write that Redis may lose";
        let found = |occasion, witness: Option<&Call<'a>>, evidence, loss| {
            Some(Dependence { occasion, witness: witness.cloned(), evidence, loss })
        };
        if let Some(keys) = evidence.lost_keys(run) {
            if let Some(call) = evidence.first_witness(&keys, evidence.start_ns.max(keys.first_written_ns()))
            {
                let words = match keys.is_certain_for(call) {
                    true => "came to a master that lacks an acknowledged write",
                    false => "may have missed an acknowledged write",
                };
                return found(lost, Some(call), words, Some(Loss::Writes(keys)));
            }
            if evidence.has_unrecorded_reader(&run.summary) {
                let words = "a write was lost, and the scenario's own commands or checks may have missed it";
                return found(lost, None, words, Some(Loss::Writes(keys)));
            }
        }
        let has_run_twice = evidence.has_run_twice();
        // What a lost reply does by itself shows in the run that has no other fault.
        let may_miss_message = !has_run_twice || evidence.faults.len() > 1;
        let missed = evidence.missed_message().map(|call| (call, "ran while a subscriber was reconnecting"));
        let dropped = || {
            Some((
                evidence.dropped_message()?,
                "had to cross the bus while a node was frozen, and did not arrive",
            ))
        };
        if let Some((call, words)) = missed.or_else(dropped).filter(|_| may_miss_message) {
            found("on a message that Redis may lose", Some(call), words, None)
        } else if expiry == Expiry::Excuses
            && let Some((call, loss)) = evidence.use_of_expired_key(failure)
            && (!has_run_twice || loss.is_some())
        {
            found("on a key that may expire", Some(&call), "came after the key's TTL had ended", loss)
        } else if has_run_twice || run.ending == Ending::Hangs || names_timeout(failure) {
            None
        } else if let Some(call) = evidence.only_shorter_ttl().filter(|_| !evidence.has_failed_request()) {
            let words = match call.is_any(&["TTL", "PTTL"]) {
                true => "was late and found a shorter TTL; no other reply has changed",
                false => "was late and may have found a shorter TTL; no other reply has changed",
            };
            found(ON_TIMING, Some(call), words, None)
        } else if !evidence.is_only_delayed() {
            None
        } else if let Some(call) = evidence.still_waiting() {
            found(
                ON_TIMING,
                Some(call),
                "was unanswered to the end; check that no timeout was swallowed",
                None,
            )
        } else {
            found(ON_TIMING, None, "the replies were late, but the same as without faults", None)
                .filter(|_| evidence.has_calm_results())
        }
    }
}

/// The last line of a finding: the request's name and first key, and what it shows.
pub(super) fn evidence_line((witness, evidence): (Option<&Call<'_>>, &str), secrets: &Secrets) -> String {
    let words =
        witness.into_iter().flat_map(|call| [call.command.name()].into_iter().chain(call.keys().next()));
    let subject =
        String::from_iter(words.map(|it| format!("{} ", String::from_utf8_lossy(&secrets.masked_word(it)))));
    format!("evidence: {}{evidence}", in_line(&subject))
}
