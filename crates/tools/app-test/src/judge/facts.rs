//! The facts that the rules ask for. Each is looked up at most once, and only if a rule gets as far as asking.

use std::collections::BTreeMap;

use rcsim_observe::{Application, LoggedRequest};
use rcsim_report::rounded;

use super::record::Record;
use super::repeats::Repeats;
use super::{Control, client_defaults, delays, endings, errors, expiries, key_lives, losses};
use super::{messages, replicas, resumption, subscriptions};
use crate::kinds::Call;

/// Something that is true or false of a run with a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fact {
    /// The command has ended with a wrong exit status, or would have if it were not left open.
    Failed,
    /// The command was still running when the run ended.
    Hangs,
    /// Its tests had ended, one of them had failed, and only a connection kept it alive.
    IsLeftOpen,
    /// Its runner has ended a test before the fault was over.
    WasCutShort,
    /// It has ended with an ordinary error, as of its client's timeout, while a request waited for a node that was down.
    StoppedWaiting,
    /// Some slots had no master when the run ended.
    ClusterStaysDown,
    /// Its last request was refused by a key whose TTL was still running.
    WaitsForTtl,
    /// The record has dropped the request with the fault, to bound its memory.
    RecordIsIncomplete,

    /// The client kept waiting for a host without power, long after its replica had taken over.
    WaitsForSilentHost,
    /// After a rollout, the client tried only addresses that no node has any more.
    KeepsOldAddresses,

    /// One request kept failing although the cluster was healthy.
    ErrorsGoOn,
    /// A poller, a periodic write or a subscription stopped at an error, and the application went on without it.
    WorkDoesNotResume,
    /// The client did not act on MOVED, ASK, NOSCRIPT or READONLY.
    RedirectIsIgnored,
    /// It had not acted on one when the program passed, but may have had no time to.
    RedirectIsOpenAtTheEnd,
    /// A key that otherwise gets its TTL at once has none at the end.
    KeyIsLeftWithoutTtl,
    /// Such a key had none until the application deleted it, which may be its own repair or only a test's clean-up.
    KeyLacksTtlUntilDeleted,

    /// A write or a message took effect, lost its reply, and took effect again.
    RanTwice,
    /// The command passes in a control run in which the connection is reset before the first attempt runs.
    PassesIfItRunsOnce,
    /// The second execution gave a key a value that it has neither without faults nor in that control run, or the
    /// lost reply held data that the application never got.
    LeftOtherData,

    /// A request got no result, and was not sent again.
    RequestFailed,
    /// After that, and before it printed its failure, the application did other work or waited for a long time.
    WentOn,
    /// The output shows a failed assertion or a crash, or is not understood.
    OutputIsNoError,
    /// The output shows that the program's own code has tripped over a value.
    OutputIsCrash,
    /// The output shows that a test has ended at its runner's timeout.
    OutputIsTimeout,

    /// A subscription ended with its connection, and the application had time to renew it but did not.
    SubscriptionIsLost,
    /// A request may have read a key whose acknowledged write a failover had lost.
    MissedLostWrite,
    /// A message was published while its subscriber was away or out of reach.
    MissedMessage,
    /// A request came after the end of a key's TTL, or after a restart it met a lock whose TTL had not ended yet.
    MetExpiry,
    /// A replica answered with other data than without faults, or did not confirm a write in time.
    ReplicaWasBehind,
    /// No control run has shown that the command passes if its requests are merely as late as they were here.
    DelayMayBeEnough,
    /// A request got an error before it succeeded, or the client may have failed commands without sending them. Or one of
    /// the four facts above would hold if its request had not come after the failure.
    WasDisturbed,
}

/// What shows that a fact holds.
#[derive(Clone, Debug, Default)]
pub(super) struct Evidence<'a> {
    /// One true statement about the run, without a full stop. It is empty if the finding says that anyway.
    pub(super) sentence: String,
    /// For harm, what has happened, in words that are the same in all runs with this harm.
    pub(super) harm: String,
    /// The request that the sentence is about.
    pub(super) witness: Option<(&'a Application, &'a LoggedRequest)>,
}

impl<'a> Evidence<'a> {
    pub(super) fn saying(sentence: String) -> Evidence<'a> {
        Evidence { sentence, ..Evidence::default() }
    }

    pub(super) fn at(call: &Call<'a>, sentence: String) -> Evidence<'a> {
        Evidence { witness: Some((call.sender, call.request)), ..Evidence::saying(sentence) }
    }

    pub(super) fn of_harm(self, harm: String) -> Evidence<'a> {
        Evidence { harm, ..self }
    }
}

/// The facts of one run.
pub(super) struct Facts<'r, 'a> {
    record: &'r Record<'a>,
    control: Control<'r>,
    repeats: Repeats<'r, 'a>,
    known: BTreeMap<Fact, Option<Evidence<'a>>>,
}

impl<'r, 'a> Facts<'r, 'a> {
    pub(super) fn new(record: &'r Record<'a>, control: Control<'r>) -> Facts<'r, 'a> {
        Facts { record, control, repeats: Repeats::of(record), known: BTreeMap::new() }
    }

    /// `None` if the fact does not hold, or if the record cannot show it.
    pub(super) fn evidence(&mut self, fact: Fact) -> Option<&Evidence<'a>> {
        if !self.known.contains_key(&fact) {
            let evidence = self.look_up(fact);
            self.known.insert(fact, evidence);
        }
        self.known[&fact].as_ref()
    }

    fn look_up(&mut self, fact: Fact) -> Option<Evidence<'a>> {
        let record = self.record;
        match fact {
            Fact::Failed => record.has_failed().then(Evidence::default),
            Fact::IsLeftOpen => endings::left_open(record),
            Fact::WasCutShort => endings::cut_short(record),
            Fact::StoppedWaiting => endings::stopped_waiting(record),
            Fact::OutputIsTimeout => record.output.timeout(),
            Fact::Hangs => record.run.ending.is_hang().then(|| hang(record)),
            Fact::ClusterStaysDown => record.healthy_ns.is_none().then(|| {
                Evidence::saying(
                    "the cluster was still down then, so that may not be its own fault".to_owned(),
                )
            }),
            Fact::RecordIsIncomplete => record.hit().is_none().then(|| {
                Evidence::saying(
                    "the record has only the last requests, and lacks those at the fault".to_owned(),
                )
            }),
            Fact::WaitsForSilentHost => client_defaults::wait_for_silent_host(record),
            Fact::KeepsOldAddresses => client_defaults::old_addresses(record),
            Fact::ErrorsGoOn => errors::lasting_error(record),
            Fact::WorkDoesNotResume => {
                resumption::stopped_routine(record).or_else(|| subscriptions::lost_for_good(record))
            }
            Fact::RedirectIsIgnored => errors::ignored_redirect(record),
            Fact::RedirectIsOpenAtTheEnd => errors::redirect_at_the_end(record),
            Fact::WaitsForTtl => expiries::wait_for_ttl(record),
            Fact::KeyIsLeftWithoutTtl => key_lives::key_without_ttl(record, key_lives::End::OfRun),
            Fact::KeyLacksTtlUntilDeleted => key_lives::key_without_ttl(record, key_lives::End::Deleted),
            Fact::RanTwice => self.repeats.first(),
            Fact::PassesIfItRunsOnce => self.repeats.pass_without_repeat(self.control),
            Fact::LeftOtherData => self.repeats.other_data(self.control).or_else(|| self.repeats.lost_data()),
            Fact::RequestFailed => errors::failed_request(record),
            Fact::WentOn => record.output.work_after_error(record),
            Fact::OutputIsNoError => record.output.suspicion(),
            Fact::OutputIsCrash => record.output.crash(),
            Fact::SubscriptionIsLost => subscriptions::not_renewed(record),
            Fact::MissedLostWrite | Fact::MissedMessage | Fact::MetExpiry | Fact::ReplicaWasBehind => {
                excuses(fact, record).into_iter().find(|it| !record.output.is_too_late(it))
            }
            Fact::DelayMayBeEnough => delays::failure_of_delay(record, self.control),
            Fact::WasDisturbed => errors::disturbance(record).or_else(|| late_excuse(record)),
        }
    }
}

/// What shows one of the facts about what Redis does not guarantee, whenever in the run that was.
fn excuses<'a>(fact: Fact, record: &Record<'a>) -> Vec<Evidence<'a>> {
    let all = match fact {
        Fact::MissedLostWrite => [losses::missed_write(record), None],
        Fact::MissedMessage => [messages::missed_message(record), None],
        Fact::MetExpiry => [expiries::expired_key(record), expiries::lock_of_killed_process(record)],
        Fact::ReplicaWasBehind => [replicas::unconfirmed_write(record), replicas::stale_read(record)],
        _ => [None, None],
    };
    all.into_iter().flatten().collect()
}

/// One that came after the quoted failure. It may explain another, and the output chooses which is quoted, so no bug is claimed.
fn late_excuse<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let facts = [Fact::MissedLostWrite, Fact::MissedMessage, Fact::MetExpiry, Fact::ReplicaWasBehind];
    let excuse = facts.into_iter().flat_map(|fact| excuses(fact, record)).next()?;
    let sentence = format!("nothing before this failure explains it; only after it, {}", excuse.sentence);
    Some(Evidence { sentence, ..excuse })
}

fn hang<'a>(record: &Record<'a>) -> Evidence<'a> {
    let summary = &record.run.summary;
    let waited = rounded(summary.sim_ns.saturating_sub(record.attempts.start_ns));
    let mut sentence = format!("it was still running {waited} after the fault");
    if let Some(request) = summary.applications.iter().flat_map(|it| &it.waiting).next() {
        sentence += &format!(", and waited for {}", request.in_words(&summary.names));
    }
    Evidence::saying(sentence).of_harm("it does not end".to_owned())
}
