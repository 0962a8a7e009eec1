//! Subscriptions that begin or end in the course of a trial.

use std::time::Duration;

use super::answer::names_redirect;
use super::data::TAGS;
use super::lane::{Lane, Role};
use super::session::Stop;
use super::{ClientTrial, OUTAGE};
use crate::adapter::shortened;
use crate::sign::{Sign, Trouble};
use crate::{Check, Finding};

/// A request about the channel of the lane with this index.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Subscribe(usize),
    Unsubscribe(usize),
}

impl Change {
    /// Its lane, its verb, and the lane's role if it succeeds.
    fn parts(self) -> (usize, &'static str, Role) {
        match self {
            Change::Subscribe(lane) => (lane, "subscribe", Role::Channel),
            Change::Unsubscribe(lane) => (lane, "unsubscribe", Role::Unsubscribed),
        }
    }
}

impl ClientTrial<'_> {
    /// Replaces the channel that the previous step has added, before the client has got over this step. A fault may fail
    /// such a request or hold it up, but what the library accepts has to come true.
    pub(super) fn change_channel(&mut self) -> Result<(), Stop> {
        if !(self.test.workload.unsubscribes() && self.await_change(OUTAGE)?) {
            return Ok(());
        }
        let added = self.session.traffic.channels().pop().filter(|lane| *lane >= TAGS.len());
        let new = Change::Subscribe(self.session.traffic.add_channel(self.target));
        for change in added.map(Change::Unsubscribe).into_iter().chain([new]) {
            let (lane, verb, _) = change.parts();
            self.announce(change);
            self.session.begin_call(self.session.traffic.channel_request(verb, lane));
            self.open_change = Some(change);
            if !self.await_change(OUTAGE)? {
                break;
            }
        }
        Ok(())
    }

    /// Waits for the answer to the open change, if there is one. Returns whether none is open any more.
    pub(super) fn await_change(&mut self, limit: Duration) -> Result<bool, Stop> {
        let Some((lane, verb, role)) = self.open_change.map(Change::parts) else { return Ok(true) };
        match self.session.end_call(limit)? {
            None => return Ok(false),
            Some(Ok(_)) => self.session.traffic.lanes[lane].role = role,
            // A node that redirects an SUNSUBSCRIBE has already ended the subscription.
            Some(Err(error)) if self.is_pristine && role == Role::Channel => {
                let text = format!("{verb} failed although its slot was served throughout: {error}");
                let finding = Finding::new(Check::Redirects, names_redirect(&error), text);
                self.session
                    .log
                    .find(finding.showing(Sign::of_error(&error)).with_advice_if(names_redirect(&error)));
            }
            Some(Err(error)) => self.session.log.error(verb, &error),
        }
        self.open_change = None;
        Ok(true)
    }

    /// A client that has repaired its old subscriptions may still be unable to add one.
    pub(super) fn subscribe_late(&mut self) -> Result<(), Stop> {
        let lane = self.session.traffic.add_channel(self.target);
        self.require(&[Change::Subscribe(lane)], "with a new channel")
    }

    /// Leaves a channel that has been through the situation, then all others, and returns to the first. Without any
    /// channel, a connection is no longer in the mode for subscribers.
    pub(super) fn leave_and_return(&mut self) -> Result<(), Stop> {
        let first = TAGS.iter().position(|tag| *tag == self.target).expect("the target is a tag");
        let others = self.session.traffic.channels().into_iter().filter(|lane| *lane != first);
        let rest: Vec<Change> = others.map(Change::Unsubscribe).chain([Change::Subscribe(first)]).collect();
        for (changes, when) in [
            (&[Change::Unsubscribe(first)][..], "on leaving one channel"),
            (&rest, "on leaving all channels and returning to one"),
        ] {
            self.require(changes, when)?;
            self.check_unwanted_messages()?;
        }
        self.lasting_flaw()?.into_iter().for_each(|finding| self.session.log.find(finding));
        Ok(())
    }

    /// A library may unsubscribe in the background, so it gets as long for that as for subscribing.
    fn check_unwanted_messages(&mut self) -> Result<(), Stop> {
        let end = self.session.log.now() + self.conditions.limit;
        let is_unwanted = |lane: &&Lane| lane.role == Role::Unsubscribed && lane.progress.successes > 0;
        while let Some(lane) = self.session.traffic.lanes.iter().find(is_unwanted) {
            if self.session.log.now() >= end {
                let channel = shortened(&lane.channel);
                let text =
                    format!("messages keep arriving on {channel}, from which the client has unsubscribed");
                self.session.log.find(Finding::failure(Check::Subscriptions, text).without_advice());
                return Err(Stop::GivenUp);
            }
            self.require(&[], "after unsubscribing")?;
        }
        Ok(())
    }

    /// Makes changes on a healthy cluster, after which all of the client's channels have to get their messages.
    fn require(&mut self, changes: &[Change], when: &str) -> Result<(), Stop> {
        let Some(trouble) = self.trouble_with(changes)? else { return Ok(()) };
        let finding = Finding::failure(Check::Subscriptions, format!("{when}, {trouble}"));
        // To get no messages after a change is another flaw than to lose a channel in a fault.
        self.session.log.find(if trouble.sign == Sign::NoMessages {
            finding.without_advice()
        } else {
            finding.caused_by(trouble)
        });
        Err(Stop::GivenUp)
    }

    fn trouble_with(&mut self, changes: &[Change]) -> Result<Option<Trouble>, Stop> {
        let limit = self.conditions.limit;
        self.rest()?;
        for change in changes {
            let (lane, verb, role) = change.parts();
            let request = self.session.traffic.channel_request(verb, lane);
            self.announce(*change);
            let mut trouble = self.session.call(request.clone(), limit)?;
            // The first attempt may have met a connection that an earlier fault has closed.
            if trouble.is_some() && !self.is_pristine && self.session.adapter.is_idle() {
                trouble = self.session.call(request, limit)?;
            }
            if trouble.is_some() {
                return Ok(trouble);
            }
            self.session.traffic.lanes[lane].role = role;
        }
        self.session.is_busy = true;
        self.session.traffic.start_count();
        self.trouble_within(limit)
    }

    /// Adds a change to the story. Its channel is not judged until it has succeeded.
    fn announce(&mut self, change: Change) {
        let (lane, words) = match change {
            Change::Subscribe(lane) => (lane, "subscribes to"),
            Change::Unsubscribe(lane) => (lane, "unsubscribes from"),
        };
        let lane = &mut self.session.traffic.lanes[lane];
        lane.role = Role::Unsure;
        self.session.log.tell(format!("  the client {words} {}", shortened(&lane.channel)));
    }
}
