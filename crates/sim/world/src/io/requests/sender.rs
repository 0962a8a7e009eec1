//! One host that sends requests: their record, which of them are retries, and when it last felt a fault.

use std::ops::Range;

use rcsim_devices::HostIx;
use rcsim_node::{WrittenKey, may_change_keys};
use rcsim_observe::change_log::{KeyChange, KeyContent};
use rcsim_observe::{LoggedRequest, Place, RequestEnd, RequestLog, RequestNotice, RequestSubject};
use rcsim_process_api::Output;
use rcsim_protocol::conversation::{Asked, Rejection, is_queued, may_block};
use rcsim_protocol::{Command, Reply};

use super::resends::Resends;
use super::{LATE_NS, NewTtl, Sent, excerpt};

/// The requests that are kept of an application, and of served clients, whose run has no end.
const MOST_REQUESTS: usize = 1 << 20;
const MOST_SERVED_REQUESTS: usize = 1 << 15;

/// A command, with those of its transaction if it is EXEC.
pub(super) type WithQueued<'a> = (&'a Command, &'a [Command]);

#[derive(Clone, Debug)]
pub(super) struct Sender {
    host: HostIx,
    name: String,
    is_served: bool,
    log: RequestLog,
    resends: Resends,
    /// The requests before this number have ended, or were found overdue.
    first_recent: u64,
    late_ns: u64,
    troubled_ns: Option<u64>,
    /// When the sender last abandoned a request, unless a process has ended since.
    abandoned_ns: Option<u64>,
    notices: Vec<RequestNotice>,
}

impl Sender {
    pub(super) fn new(host: HostIx, name: &str, is_served: bool, late_ns: u64) -> Sender {
        let (log, resends, first_recent, troubled_ns, notices) = Default::default();
        Sender {
            host,
            name: name.to_owned(),
            is_served,
            log,
            resends,
            first_recent,
            late_ns,
            troubled_ns,
            abandoned_ns: None,
            notices,
        }
    }

    pub(super) fn host(&self) -> HostIx {
        self.host
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn log(&self) -> &RequestLog {
        &self.log
    }

    pub(super) fn troubled_ns(&self) -> Option<u64> {
        self.troubled_ns
    }

    pub(super) fn take_notices(&mut self) -> Vec<RequestNotice> {
        std::mem::take(&mut self.notices)
    }

    pub(super) fn note_trouble(&mut self, now_ns: u64) {
        self.troubled_ns = Some(now_ns);
    }

    /// Notes the end of a wait for an answer that was due.
    pub(super) fn note_wait(&mut self, since_ns: Option<u64>, now_ns: u64) {
        if since_ns.is_some_and(|since_ns| now_ns - since_ns > self.late_ns) {
            self.note_trouble(now_ns);
        }
    }

    /// Records a command that the host has written.
    pub(super) fn note_command(
        &mut self,
        command: &Command,
        place: (u32, Option<Place>),
        at_ns: u64,
    ) -> Sent {
        // The requests of a loop that polls or counts share their bytes.
        let last = self.log.all().back().and_then(|last| Some((last.command()?, last.key_words)));
        let (excerpt, key_words) = match last {
            Some((last, key_words)) if last == command => (last.clone(), key_words),
            _ => excerpt::of_command(command),
        };
        let request = self.begin(RequestSubject::Command(excerpt), place, at_ns);
        request.key_words = key_words;
        Sent { number: request.number, at_ns }
    }

    /// The numbers of the requests that have become old enough to be overdue since the last call, if one of them is.
    pub(super) fn take_overdue(&mut self, now_ns: u64) -> Option<Range<u64>> {
        let first = self.first_recent.max(self.log.forgotten());
        let mut is_any_overdue = false;
        self.first_recent = first;
        // The slowest round trip without its margin, because timeouts of 100 ms are common.
        let due_ns = (self.late_ns - LATE_NS).max(LATE_NS);
        while let Some(request) = self.log.get(self.first_recent) {
            if request.end == RequestEnd::Waiting {
                if now_ns - request.sent_ns <= due_ns {
                    break;
                }
                is_any_overdue |= !request.command().is_some_and(may_block);
            }
            self.first_recent += 1;
        }
        is_any_overdue.then_some(first..self.first_recent)
    }

    pub(super) fn note_overdue(&mut self, number: u64, request: WithQueued<'_>) {
        if !may_block(request.0) {
            self.resends.add_overdue(number, request);
        }
    }

    /// Notes that a command is on its way. `hides_changes` if [`Sender::note_change`] will not be called for it.
    pub(super) fn note_departure(
        &mut self,
        number: u64,
        request: WithQueued<'_>,
        is_only_queued: bool,
        hides_changes: bool,
    ) {
        self.link(number, request, !is_only_queued);
        // Nodes report the changes of named keys only.
        let is_hidden =
            |it: &Command| it.is_any(&["FLUSHALL", "FLUSHDB"]) || hides_changes && may_change_keys(it);
        if is_hidden(request.0) || request.1.iter().any(is_hidden) {
            self.log.get_mut(number).into_iter().for_each(|logged| logged.has_changed_data = None);
        }
    }

    /// Notes that a command will never leave. It may be a retry all the same.
    pub(super) fn note_unsent(&mut self, number: u64, request: WithQueued<'_>) {
        self.link(number, request, false);
    }

    fn link(&mut self, number: u64, request: WithQueued<'_>, is_work: bool) {
        if let Some((earlier, resend)) = self.resends.link(request, is_work, &self.log) {
            self.log.get_mut(number).into_iter().for_each(|logged| logged.set_resend(earlier, resend));
        }
    }

    /// Notes that no reply is due. Returns whether the command may be a write.
    pub(super) fn note_silence(&mut self, sent: Sent, command: &Command) -> bool {
        let may_write = may_write(command);
        if let Some(logged) = self.end(sent.number, RequestEnd::NoReplyDue, sent.at_ns) {
            logged.has_changed_data = (!may_write).then_some(false);
        }
        may_write
    }

    pub(super) fn note_change(&mut self, number: u64, ttl: Option<NewTtl>) {
        self.log.get_mut(number).into_iter().for_each(|logged| logged.has_changed_data = Some(true));
        ttl.iter().for_each(|ttl| self.note_ttl(number, ttl));
    }

    /// Records what a key holds after a change by one of the host's requests.
    pub(super) fn note_new_content(&mut self, written: &WrittenKey, request: Option<u64>, at_ns: u64) {
        let write = &written.write;
        let after = write.after.map(|state| KeyContent {
            digest: state.digest,
            value: written.value_digest,
            has_ttl: state.expires_ms != i64::MAX,
        });
        let before = write.before.map(|state| state.digest);
        let key = write.key.clone();
        self.log.changes_mut().add(KeyChange {
            database: write.database,
            key,
            at_ns,
            request,
            before,
            after,
        });
    }

    pub(super) fn note_closed_connection(&mut self, now_ns: u64) {
        self.log.set_connected_until(now_ns);
    }

    pub(super) fn note_closed_subscriber(&mut self, connection: u32, now_ns: u64) {
        self.log.note_closed_subscriber(connection, now_ns);
    }

    pub(super) fn note_ttl(&mut self, number: u64, NewTtl { key, ms, is_of_field }: &NewTtl) {
        if let Some(logged) = self.log.get_mut(number).filter(|it| it.has_changed_data != Some(false)) {
            logged.note_ttl((excerpt::of_key(key), u32::try_from(*ms).unwrap_or(u32::MAX)));
            logged.has_set_field_ttl |= is_of_field;
        }
    }

    pub(super) fn doubt_changes(&mut self, asked: &Asked<Sent>) {
        if let Some(logged) = self.log.get_mut(asked.note.number)
            && may_write(&asked.command)
        {
            logged.has_changed_data = None;
        }
    }

    /// Records the reply that the node has made. `is_unchanged` if its keys are known to be as before.
    pub(super) fn note_reply(&mut self, number: u64, reply: &Reply, is_unchanged: bool) {
        let Some(logged) = self.log.get_mut(number) else { return };
        logged.reply = Some(excerpt::of_reply(reply));
        if logged.has_changed_data.is_none()
            && (is_unchanged || is_queued(reply) || Rejection::of(reply).is_some())
        {
            logged.has_changed_data = Some(false);
        }
    }

    /// Notes that the host has read a reply.
    pub(super) fn note_answer(&mut self, asked: &Asked<Sent>, reply: &Reply, now_ns: u64) {
        if let Reply::Integer(replicas) = *reply
            && asked.command.is(0, "WAIT")
        {
            let wanted = asked.command.word(1).and_then(|it| str::from_utf8(it).ok()?.parse().ok());
            if replicas == 0 {
                self.note_trouble(now_ns);
            // Asking for more replicas than there are takes the whole timeout without any fault.
            } else if Some(replicas) >= wanted {
                self.note_wait(Some(asked.note.at_ns), now_ns);
            }
        }
        let number = asked.note.number;
        let is_retry =
            self.end(number, RequestEnd::Answered, now_ns).is_some_and(|it| it.previous_attempt().is_some());
        // Between two executions of a request there may be NOSCRIPT or EXECABORT.
        if Rejection::of(reply).is_some() || is_retry && reply.is_error() {
            self.resends.add_failed(number, (&asked.command, &asked.queued));
        } else if is_retry
            && self.is_served
            && let Some(again) = self.log.get(number)
            && let Some((first, is_direct)) = self.log.earlier_execution(again)
            && (first.fault.is_some() || first.has_changed_data == Some(true))
        {
            let notice = if is_direct { RequestNotice::RanAgain } else { RequestNotice::MayHaveRunAgain };
            self.notices.push(notice(again.clone()));
        }
    }

    pub(super) fn note_unanswered(
        &mut self,
        number: u64,
        request: WithQueued<'_>,
        end: RequestEnd,
        now_ns: u64,
    ) {
        self.end(number, end, now_ns);
        if end == RequestEnd::Abandoned {
            self.abandoned_ns = Some(now_ns);
        }
        self.resends.add_failed(number, request);
    }

    pub(super) fn note_output(&mut self, output: &Output) {
        match output {
            Output::Log(_) | Output::ErrorLog(_) => {
                self.abandoned_ns.into_iter().for_each(|ns| self.log.give_up_until(ns));
            }
            // What is printed next comes from a test runner or a shell.
            Output::ChildFailed(_) => self.abandoned_ns = None,
            _ => {}
        }
    }

    pub(super) fn note_push(&mut self, message: &Reply, place: (u32, Option<Place>), now_ns: u64) {
        let logged = self.begin(RequestSubject::Push, place, now_ns);
        (logged.end, logged.ended_ns) = (RequestEnd::Answered, Some(now_ns));
        logged.reply = Some(excerpt::of_reply(message));
    }

    pub(super) fn note_event(
        &mut self,
        subject: RequestSubject,
        place: (u32, Option<Place>),
        since_ns: u64,
        now_ns: u64,
        end: RequestEnd,
    ) {
        let logged = self.begin(subject, place, since_ns);
        (logged.end, logged.ended_ns) = (end, Some(now_ns));
    }

    pub(super) fn note_fault(&mut self, number: u64, fault: u32) {
        self.log.get_mut(number).into_iter().for_each(|logged| _ = logged.fault.get_or_insert(fault));
    }

    pub(super) fn note_lost_reply(&mut self, number: u64) {
        if self.is_served {
            self.notices.extend(self.log.get(number).cloned().map(RequestNotice::ReplyLost));
        }
    }

    fn begin(
        &mut self,
        subject: RequestSubject,
        place: (u32, Option<Place>),
        at_ns: u64,
    ) -> &mut LoggedRequest {
        let (connection, node) = place;
        self.log.begin(
            subject,
            connection,
            node,
            at_ns,
            if self.is_served { MOST_SERVED_REQUESTS } else { MOST_REQUESTS },
        )
    }

    fn end(&mut self, number: u64, end: RequestEnd, now_ns: u64) -> Option<&mut LoggedRequest> {
        let logged = self.log.get_mut(number)?;
        (logged.end, logged.ended_ns) = (end, Some(now_ns));
        Some(logged)
    }
}

fn may_write(command: &Command) -> bool {
    may_change_keys(command) || command.is(0, "EXEC")
}
