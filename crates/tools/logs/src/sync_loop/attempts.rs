//! The attempts of a replica to sync, as its own log or that of its master shows them.

use std::collections::BTreeMap;

use super::SyncCause;
use crate::incident::IncidentMember;
use crate::reading::log::TimedStatement;
use crate::reading::notice::Effect;
use crate::reading::said::{LogStatement, Trouble};

/// A link that stays up for this long after a sync ends a series of attempts.
pub(super) const HELD_MS: i64 = 600_000;
/// So does a time of this length without any attempt.
const GIVEN_UP_MS: i64 = 3_600_000;
/// The lines of one failure are this close.
const SAME_FAILURE_MS: i64 = 2_000;
/// An error that is repeated after this time belongs to another attempt.
const RETRY_MS: i64 = 500;
/// One attempt logs the same error at most this often: once for each command of the handshake.
const MOST_ERRORS: u64 = 6;

/// What an attempt turned out to be.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum SyncKind {
    /// The master's log has only the request.
    #[default]
    Unknown,
    /// The master refused it in the handshake.
    Refused,
    Partial,
    Full,
}

/// A line that names a cause.
#[derive(Clone, Copy, Debug)]
pub(super) struct Clue<'a> {
    pub(super) cause: SyncCause,
    pub(super) writer: &'a IncidentMember,
    pub(super) line: &'a TimedStatement,
}

/// One attempt, and the link that came of it.
#[derive(Debug, Default)]
pub(super) struct Attempt<'a> {
    pub(super) kind: SyncKind,
    pub(super) began_ms: i64,
    pub(super) done_ms: Option<i64>,
    /// When it failed, or its link broke.
    pub(super) broke_ms: Option<i64>,
    pub(super) clues: Vec<Clue<'a>>,
    /// Whether it is known only from its error.
    pub(super) is_implied: bool,
    /// Whether it stands for several: the log's reader has folded their equal lines into one.
    pub(super) is_repeated: bool,
    /// Whether a restart, a change of role or a closed port ended it.
    pub(super) is_excused: bool,
    /// Whether it uses a second connection for the snapshot. It then has several requests, and a partial resync.
    has_two_channels: bool,
}

impl Attempt<'_> {
    /// For how long its link was up, if it broke.
    pub(super) fn held_ms(&self) -> Option<i64> {
        Some(self.broke_ms? - self.done_ms?)
    }

    fn is_open(&self) -> bool {
        self.done_ms.is_none() && self.broke_ms.is_none()
    }
}

/// The attempts of one replica, in order.
#[derive(Debug, Default)]
pub(super) struct Attempts<'a>(Vec<Attempt<'a>>);

impl<'a> Attempts<'a> {
    /// The attempts in the log of a replica.
    pub(super) fn of_replica(member: &'a IncidentMember) -> Attempts<'a> {
        let mut attempts = Attempts::default();
        let mut asked_ms = None;
        for line in member.moments() {
            let at_ms = line.at_ms;
            match &line.said {
                LogStatement::AsksForStream => asked_ms = Some(line.last_ms),
                LogStatement::MasterStream(_) => _ = attempts.begin(at_ms, SyncKind::Full),
                LogStatement::TwoChannels(address) if address.is_empty() => {
                    attempts.begin(at_ms, SyncKind::Full).has_two_channels = true
                }
                LogStatement::Synced(true) => {
                    attempts.finish(asked_ms.take().unwrap_or(at_ms), at_ms, SyncKind::Full)
                }
                LogStatement::Synced(false) => attempts.begin(at_ms, SyncKind::Partial).done_ms = Some(at_ms),
                LogStatement::MasterLost | LogStatement::Connecting(_) => attempts.break_off(at_ms),
                LogStatement::MasterSilent => {
                    attempts.add(Clue { cause: SyncCause::Timeout, writer: member, line })
                }
                said if is_upheaval(said) || *said == LogStatement::Refused => attempts.excuse(at_ms),
                LogStatement::Notice(notice) => {
                    if let Some(cause) = notice.kind.cause
                        && !is_of_master(&line.said)
                    {
                        attempts.fail(Clue { cause, writer: member, line });
                    }
                }
                _ => {}
            }
        }
        attempts
    }

    /// The attempts in the log of a master, by the address of the replica.
    pub(super) fn of_master(member: &'a IncidentMember) -> BTreeMap<&'a str, Attempts<'a>> {
        let mut all: BTreeMap<&str, Attempts<'_>> = BTreeMap::new();
        // The replica of the last request. Lines without an address are about it.
        let mut asking = "";
        for line in member.moments() {
            let at_ms = line.at_ms;
            if is_upheaval(&line.said) {
                all.values_mut().for_each(|attempts| attempts.excuse(at_ms));
            } else if let Some(failure) = failed_snapshot(member, line) {
                let clue = Clue { cause: SyncCause::MasterCannotSave, writer: member, line: failure };
                for attempt in all.values_mut().filter_map(Attempts::open) {
                    attempt.kind = SyncKind::Full;
                    attempt.clues.push(clue);
                }
            } else if let Some(address) = replica_of(member, line, asking) {
                if matches!(line.said, LogStatement::ReplicaAsks(_)) {
                    asking = address;
                }
                all.entry(address).or_default().add_of_master(member, line);
            }
        }
        all
    }

    /// The runs of attempts that follow each other closely.
    pub(super) fn series(&self) -> impl Iterator<Item = &[Attempt<'a>]> {
        self.0.chunk_by(|last, next| {
            last.held_ms().is_none_or(|held_ms| held_ms < HELD_MS)
                && last.broke_ms.is_none_or(|broke_ms| next.began_ms - broke_ms < GIVEN_UP_MS)
        })
    }

    fn add_of_master(&mut self, writer: &'a IncidentMember, line: &'a TimedStatement) {
        let at_ms = line.at_ms;
        let has_two_channels = self.open().is_some_and(|attempt| attempt.has_two_channels);
        match &line.said {
            LogStatement::ReplicaAsks(_) | LogStatement::ReplicaContinues(_) if has_two_channels => {}
            LogStatement::ReplicaAsks(_) => _ = self.begin(at_ms, SyncKind::Unknown),
            LogStatement::ReplicaContinues(_) => self.finish(at_ms, at_ms, SyncKind::Partial),
            LogStatement::TwoChannels(_) => {
                if has_two_channels {
                    self.break_off(at_ms);
                }
                self.continued(at_ms, SyncKind::Full).has_two_channels = true;
            }
            LogStatement::ReplicaLost(_) => self.break_off(at_ms),
            LogStatement::Notice(notice) if notice.synced_replica().is_some() => {
                self.finish(at_ms, at_ms, SyncKind::Full);
            }
            said => {
                if !said.has_effect(Effect::DropsReplica) {
                    self.continued(at_ms, SyncKind::Full);
                }
                if let LogStatement::Notice(notice) = said
                    && let Some(cause) = notice.kind.cause
                {
                    self.add(Clue { cause, writer, line });
                }
            }
        }
    }

    fn open(&mut self) -> Option<&mut Attempt<'a>> {
        self.0.last_mut().filter(|attempt| attempt.is_open())
    }

    fn begin(&mut self, began_ms: i64, kind: SyncKind) -> &mut Attempt<'a> {
        self.break_off(began_ms);
        self.0.push(Attempt { kind, began_ms, ..Attempt::default() });
        self.0.last_mut().expect("one was just added")
    }

    /// The open attempt, or a new one if its first lines are missing.
    fn continued(&mut self, began_ms: i64, kind: SyncKind) -> &mut Attempt<'a> {
        if self.open().is_none() {
            self.begin(began_ms, kind);
        }
        let attempt = self.0.last_mut().expect("one is open");
        attempt.kind = kind;
        attempt
    }

    fn finish(&mut self, began_ms: i64, done_ms: i64, kind: SyncKind) {
        let broke_ms = self.0.last().and_then(|last| last.broke_ms.or(last.done_ms));
        self.continued(began_ms.max(broke_ms.unwrap_or(i64::MIN)), kind).done_ms = Some(done_ms);
    }

    fn break_off(&mut self, at_ms: i64) {
        if let Some(last) = self.0.last_mut() {
            last.broke_ms.get_or_insert(at_ms);
        }
    }

    fn excuse(&mut self, at_ms: i64) {
        if let Some(last) = self.0.last_mut() {
            last.is_excused |= at_ms - *last.broke_ms.get_or_insert(at_ms) < SAME_FAILURE_MS;
        }
    }

    fn add(&mut self, clue: Clue<'a>) {
        self.0.last_mut().into_iter().for_each(|last| last.clues.push(clue));
    }

    /// Adds an error that ends an attempt of the replica which logs it.
    fn fail(&mut self, clue: Clue<'a>) {
        // The stream follows a sync that has finished, so its errors imply no further attempt.
        if clue.cause == SyncCause::ProtocolError {
            self.add(clue);
            return self.break_off(clue.line.at_ms);
        }
        if self.open().is_none() {
            let is_refusal = matches!(
                clue.cause,
                SyncCause::Authentication | SyncCause::MaxClients | SyncCause::MasterCannotWrite
            );
            let kind = if is_refusal { SyncKind::Refused } else { SyncKind::Full };
            self.begin(clue.line.at_ms, kind).is_implied = true;
        }
        let attempt = self.0.last_mut().expect("one is open");
        attempt.is_repeated |=
            clue.line.last_ms - clue.line.at_ms >= RETRY_MS || clue.line.count > MOST_ERRORS;
        attempt.clues.push(clue);
    }
}

/// Whether a statement is reason enough for a broken link and a full sync.
fn is_upheaval(said: &LogStatement) -> bool {
    said.changes_role() || matches!(said, LogStatement::Starting | LogStatement::Migrating(_))
}

/// Whether a notice is that of a master about the sync of one of its replicas.
fn is_of_master(said: &LogStatement) -> bool {
    said.has_effect(Effect::DropsReplica)
        || ["backlog-too-small", "replica-ahead", "other-history"].iter().any(|word| said.is_notice(word))
}

/// The address of the replica that a line of a master is about.
fn replica_of<'a>(master: &'a IncidentMember, line: &'a TimedStatement, asking: &'a str) -> Option<&'a str> {
    let lost = |line: &'a TimedStatement| match &line.said {
        // A closed connection has no address any more, only `client id #4`.
        LogStatement::ReplicaLost(address) => {
            Some(if address.contains(':') { address.as_str() } else { asking })
        }
        _ => None,
    };
    let address = match &line.said {
        LogStatement::ReplicaAsks(address)
        | LogStatement::ReplicaContinues(address)
        | LogStatement::ReplicaNeedsAll(address)
        | LogStatement::TwoChannels(address) => address,
        LogStatement::ReplicaLost(_) => lost(line)?,
        said if said.has_effect(Effect::DropsReplica) => {
            master.between(line.at_ms, line.at_ms + SAME_FAILURE_MS).iter().find_map(lost).unwrap_or(asking)
        }
        said if is_of_master(said) => asking,
        LogStatement::Notice(notice) => notice.synced_replica()?,
        _ => return None,
    };
    Some(address).filter(|address| !address.is_empty())
}

/// If a master logs that it could not send a snapshot: the line that shows why it had none. Without such a line, the
/// replica may have closed the connection.
fn failed_snapshot<'a>(master: &'a IncidentMember, line: &TimedStatement) -> Option<&'a TimedStatement> {
    if !line.said.is_notice("sync-failed") {
        return None;
    }
    let is_failure = |earlier: &&TimedStatement| {
        matches!(earlier.said, LogStatement::Trouble(Trouble::SaveFailed, _))
            || ["fork-failed", "child-killed", "child-crashed"]
                .iter()
                .any(|word| earlier.said.is_notice(word))
    };
    let mut failures =
        master.between(line.at_ms - SAME_FAILURE_MS, line.at_ms).iter().rev().filter(is_failure);
    // The child logs the error of the system, and its parent only that there was one.
    let has_reason = |failure: &&TimedStatement| !matches!(&failure.said, LogStatement::Trouble(_, error) if error.is_empty());
    failures.clone().find(has_reason).or_else(|| failures.next())
}
