//! Searches for a linearization of the calls of one key ("just-in-time linearization": a call is put in order only
//! when a reply requires it).
//!
//! The search goes through the starts and replies in order of time. It keeps the set of all possible
//! *configurations*: the value of the key, and which of the calls in progress have taken effect. At each reply, every
//! configuration in which the call has not taken effect yet is extended by calls in progress until it has; if that is
//! impossible, the configuration is dropped. If none remains, the history up to this reply is not linearizable.
//!
//! Two optimisations that do not change the result: a read that matches the state is applied at once, because it
//! changes nothing and might not match later; and of identical calls without a reply, the one that started first is
//! applied first.
//!
//! A configuration that was extended before is not extended again (memoization). The cost grows exponentially with
//! the number of overlapping calls, but not with the length of the history. If it exceeds the budget, the result is
//! undecided.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_observe::{Content, Object};
use rcsim_protocol::{Gather, SharedSort};

use super::nothing;
use super::object::{Act, Lists, Moment, MomentKind, ObjectCall, ObjectState};

/// The maximum number of calls in progress at the same time, including those without a reply.
const MAX_CALLS_IN_PROGRESS: usize = 128;

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SearchResult {
    /// There is a linearization: the indexes of the calls in order. Calls without a reply that had no effect are left
    /// out.
    Linearizable(Vec<usize>),
    /// There is none.
    NotLinearizable(SearchFailure),
    /// The budget was exceeded.
    Undecided,
}

/// The point at which the search failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SearchFailure {
    /// A legal order of all calls with earlier replies, and of some that were in progress.
    pub order: Vec<usize>,
    /// Values that the key may have had when the failing call returned.
    pub contents: Vec<Content>,
    /// The call whose reply is impossible.
    pub call: usize,
}

/// A configuration: the value of the key, and a bitmap of the calls in progress that have taken effect.
type Configuration = (ObjectState, u128);

/// Searches for a linearization of the calls of one key, in at most `budget` steps. Also returns the number of steps.
pub(super) fn search(object: Object, calls: &[ObjectCall], budget: u64) -> (SearchResult, u64) {
    let mut search = LinearizationSearch::new(object, calls, budget);
    let answer = match search.run() {
        Ok(None) => SearchResult::Linearizable(search.first_order()),
        Ok(Some(stuck)) => SearchResult::NotLinearizable(stuck),
        Err(BudgetExceeded) => SearchResult::Undecided,
    };
    (answer, search.steps)
}

struct BudgetExceeded;

struct LinearizationSearch<'a> {
    calls: &'a [ObjectCall],
    lists: Lists,
    /// All possible configurations, each with the last link of its order.
    configurations: BTreeMap<Configuration, u32>,
    /// The orders as linked lists, from the end: the call, and the previous link; 0 is the beginning.
    links: Vec<(u32, u32)>,
    /// The calls in progress, by their bit in the configuration.
    places: Vec<Option<u32>>,
    /// The bit of each call in progress.
    place_of: LiteMap<u32, usize>,
    /// For each call without a reply, the previous identical one.
    identical: BTreeMap<u32, u32>,
    steps: u64,
    budget: u64,
}

impl<'a> LinearizationSearch<'a> {
    fn new(object: Object, calls: &'a [ObjectCall], budget: u64) -> LinearizationSearch<'a> {
        LinearizationSearch {
            calls,
            lists: Lists::default(),
            configurations: std::iter::once(((nothing(object), 0), 0)).gather(),
            links: Vec::new(),
            places: Vec::new(),
            place_of: LiteMap::new(),
            identical: identical(calls),
            steps: 0,
            budget,
        }
    }

    fn run(&mut self) -> Result<Option<SearchFailure>, BudgetExceeded> {
        for (moment, call) in moments(self.calls) {
            if moment.kind == MomentKind::Begin {
                self.begin(call)?;
            } else if let Some(stuck) = self.answered(call)? {
                return Ok(Some(stuck));
            }
        }
        Ok(None)
    }

    fn step(&mut self) -> Result<(), BudgetExceeded> {
        self.steps += 1;
        if self.steps > self.budget { Err(BudgetExceeded) } else { Ok(()) }
    }

    fn begin(&mut self, call: u32) -> Result<(), BudgetExceeded> {
        let free = self.places.iter().position(Option::is_none);
        let place = free.unwrap_or_else(|| {
            self.places.push(None);
            self.places.len() - 1
        });
        if place >= MAX_CALLS_IN_PROGRESS {
            return Err(BudgetExceeded);
        }
        self.places[place] = Some(call);
        self.place_of.insert(call, place);
        if self.act(call).is_read() {
            for (configuration, link) in std::mem::take(&mut self.configurations) {
                self.step()?;
                let (configuration, link) = self.take_reads(configuration, link);
                self.configurations.insert(configuration, link);
            }
        }
        Ok(())
    }

    /// Handles a reply: its call must have taken effect.
    fn answered(&mut self, call: u32) -> Result<Option<SearchFailure>, BudgetExceeded> {
        let place = self.place_of.remove(&call).expect("a call begins before it is answered");
        let wanted = 1_u128 << place;
        let before = std::mem::take(&mut self.configurations);
        let mut memo = BTreeSet::new();
        for (&configuration, &link) in &before {
            self.extend(configuration, link, wanted, &mut memo)?;
        }
        self.places[place] = None;
        if !self.configurations.is_empty() {
            return Ok(None);
        }
        // The longest order among the previous configurations; the first one if there are several.
        let longest = before
            .values()
            .map(|link| self.order(*link))
            .reduce(|one, other| if other.len() > one.len() { other } else { one });
        let contents: BTreeSet<Content> = memo.iter().map(|(state, _)| self.lists.content(*state)).gather();
        Ok(Some(SearchFailure {
            order: longest.expect("there was a cut"),
            contents: contents.into_iter().collect(),
            call: call as usize,
        }))
    }

    /// Extends a configuration in all possible ways until the wanted call has taken effect.
    fn extend(
        &mut self,
        configuration: Configuration,
        link: u32,
        wanted: u128,
        memo: &mut BTreeSet<Configuration>,
    ) -> Result<(), BudgetExceeded> {
        let mut open = vec![(configuration, link)];
        while let Some((configuration, link)) = open.pop() {
            let (state, done) = configuration;
            self.step()?;
            if done & wanted != 0 {
                self.configurations.entry((state, done & !wanted)).or_insert(link);
                continue;
            }
            if !memo.insert(configuration) {
                continue;
            }
            for place in 0..self.places.len() {
                let Some(call) = self.places[place] else { continue };
                if done & (1 << place) != 0 {
                    continue;
                }
                if self.act(call).is_read() || self.identical_is_pending(call, done) {
                    continue;
                }
                let calls = self.calls;
                let Some(next) = calls[call as usize].act.apply(state, &mut self.lists) else { continue };
                let link = self.link(link, call);
                open.push(self.take_reads((next, done | 1 << place), link));
            }
        }
        Ok(())
    }

    /// Applies all reads in progress that match the state.
    fn take_reads(&mut self, (state, mut done): Configuration, mut link: u32) -> (Configuration, u32) {
        for place in 0..self.places.len() {
            let Some(call) = self.places[place] else { continue };
            if done & (1 << place) != 0 {
                continue;
            }
            let calls = self.calls;
            let act = &calls[call as usize].act;
            if act.is_read() && act.apply(state, &mut self.lists).is_some() {
                done |= 1 << place;
                link = self.link(link, call);
            }
        }
        ((state, done), link)
    }

    /// Whether an identical call without a reply started earlier and has not taken effect yet.
    fn identical_is_pending(&self, call: u32, done: u128) -> bool {
        let place = self.identical.get(&call).and_then(|twin| self.place_of.get(twin));
        place.is_some_and(|place| done & (1 << place) == 0)
    }

    fn act(&self, call: u32) -> &'a Act {
        let calls = self.calls;
        &calls[call as usize].act
    }

    fn link(&mut self, before: u32, call: u32) -> u32 {
        self.links.push((call, before));
        self.links.len() as u32
    }

    fn order(&self, mut link: u32) -> Vec<usize> {
        let mut order = Vec::new();
        while link != 0 {
            let (call, before) = self.links[link as usize - 1];
            order.push(call as usize);
            link = before;
        }
        order.reverse();
        order
    }

    fn first_order(&self) -> Vec<usize> {
        self.configurations.values().next().map(|link| self.order(*link)).unwrap_or_default()
    }
}

/// All starts and replies in order of time.
fn moments(calls: &[ObjectCall]) -> Vec<(Moment, u32)> {
    let mut moments = Vec::with_capacity(2 * calls.len());
    for (index, call) in (0..).zip(calls) {
        moments.push((call.start(), index));
        moments.extend(call.reply().map(|reply| (reply, index)));
    }
    moments.sort_unstable();
    moments
}

/// For each call without a reply, the previous identical one.
fn identical(calls: &[ObjectCall]) -> BTreeMap<u32, u32> {
    let mut open: Vec<u32> =
        (0..calls.len() as u32).filter(|call| calls[*call as usize].told_ns.is_none()).collect();
    open.shared_sort_by_key(|call| (calls[*call as usize].invoked_ns, *call));
    let mut identical = BTreeMap::new();
    for (index, call) in open.iter().enumerate() {
        let same = |other: &&u32| calls[**other as usize].act == calls[*call as usize].act;
        if let Some(twin) = open[..index].iter().rev().find(same) {
            identical.insert(*call, *twin);
        }
    }
    identical
}
