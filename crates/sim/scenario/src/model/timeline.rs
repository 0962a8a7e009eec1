//! When timeline entries act, and the keys that all of them have.

use std::fmt;

use super::event::{about, reason};
use super::part_of::StatedPart;
use super::{
    Action, Edge, Entry, EventFilter, Origin, ROLLOUT, RequestFilter, RequestMoment, Span, State, Target,
};
use crate::json::Json;
use crate::keys::{KeyValue, object, optional, with_default};
use crate::migrations::command_of_session;
use crate::table::{KeyRule, NAME, TEXTS, Union, ValueKind};

/// When an entry acts. Later releases may add variants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum When {
    /// The entry acts once, at this time.
    At(Span),
    /// Again and again.
    Every {
        /// Distance between two times; more than zero.
        every: Span,
        /// The first time.
        from: Span,
        /// No time is later than this; without it the end of the run.
        to: Option<Span>,
        /// The maximum number of repetitions.
        times: Option<u32>,
    },
    /// Once, after an event was seen.
    On {
        /// Name of the event.
        event: String,
        /// Only events of these nodes count.
        node: Option<Target>,
        /// It acts after this many matching events; at least 1.
        nth: u32,
        /// How long after it.
        after: Span,
    },
    /// As [`When::On`], for events that are about a certain node or have a certain reason.
    OnEvent {
        /// Which events count.
        event: EventFilter,
        /// It acts after this many matching events; at least 1.
        nth: u32,
        /// How long after it.
        after: Span,
    },
    /// Once, when an application or a served client sends a request.
    OnRequest {
        /// Which requests count.
        request: RequestFilter,
        /// It acts at this one of them; at least 1.
        nth: u32,
        /// How long after it.
        after: Span,
    },
    /// Once, when something comes about after other entries have acted.
    Following {
        /// These entries; without any, it waits from time 0 on.
        since: Vec<Predecessor>,
        /// What it waits for, once all of them have acted.
        awaits: Awaited,
        /// It waits for this long at most, and acts all the same.
        within: Option<Span>,
        /// How long after that.
        after: Span,
    },
}

/// The beginning or the end of an entry that another one waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Predecessor {
    /// The id of that entry.
    pub id: String,
    /// Its beginning or its end.
    pub edge: Edge,
}

impl Predecessor {
    /// The moment at which the entry with this id acts.
    pub fn start_of(id: impl Into<String>) -> Predecessor {
        Predecessor { id: id.into(), edge: Edge::Begin }
    }

    /// The moment at which the effect of the entry with this id is over.
    pub fn end_of(id: impl Into<String>) -> Predecessor {
        Predecessor { id: id.into(), edge: Edge::End }
    }

    /// Reads an element of `since`.
    pub(crate) fn from_text(text: &str) -> Predecessor {
        let (edge, id) = Edge::split(text);
        Predecessor { id: id.to_owned(), edge }
    }
}

impl fmt::Display for Predecessor {
    /// As in the file.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}{}", self.edge.prefix(), self.id)
    }
}

/// What a timeline entry waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// No more than that the other entries have acted.
    Nothing,
    /// An event.
    Event {
        /// Which events count.
        event: EventFilter,
        /// It waits for this many matching events; at least 1.
        nth: u32,
    },
    /// A request.
    Request {
        /// Which requests count.
        request: RequestFilter,
        /// It waits for this many matching requests; at least 1.
        nth: u32,
    },
    /// States that hold at the same time; at least one.
    States {
        /// The states.
        states: Vec<State>,
        /// In the view of these nodes; without it, of every live node of the cluster.
        node: Option<Target>,
    },
}

// ---- keys -------------------------------------------------------------------------------------------------

object! {
    /// Each entry has a schedule, and exactly one of the actions below.
    pub(crate) struct EntryKeys = "timeline entry" where [
        KeyRule::ExactlyOne(&["at", "every", "when"]),
        KeyRule::Needs("from", "every"),
        KeyRule::Needs("to", "every"),
        KeyRule::Needs("times", "every"),
        KeyRule::Needs("after", "when"),
    ] {
        /// Its name in reports and in `of`; by default that of the action with a number, such as `crash-1`.
        id: Option<String> = optional("id", r#""first-crash""#).of(NAME),
        /// Acts once, at this time.
        at: Option<Span> = optional("at", r#""20s""#),
        /// Acts repeatedly, at this interval.
        every: Option<Span> = optional("every", r#""5s""#),
        /// With `every`: the time of the first repetition; by default one interval after the start.
        from: Option<Span> = optional("from", r#""10s""#),
        /// With `every`: the latest time of a repetition; by default `until`.
        to: Option<Span> = optional("to", r#""60s""#),
        /// With `every`: the maximum number of repetitions.
        times: Option<u32> = optional("times", "3").of(ValueKind::Whole(1, 1_000_000)),
        /// Acts once, when an event happens, a request is sent, a state is reached, or other entries have acted.
        when: Option<Trigger> = optional("when", r#"{ "event": "promoted" }"#),
        /// With `when`: the delay between the trigger and the action; by default none.
        after: Option<Span> = optional("after", r#""10s""#),
        /// Whether the run is inconclusive (exit code 5) if this entry has no effect.
        pub(crate) must_fire: bool = with_default("must-fire", "true", "false"),
        /// Who wrote it; by default the user. rcsim sets this in the plans that it saves. A known bug of the server can
        /// excuse a drawn expectation, but never a user's.
        pub(crate) origin: Option<Origin> = optional("origin", r#""nemesis""#),
        /// The entry that it is a step of. rcsim sets this when it saves a `rollout`, or the restart that a `for` stands
        /// for, as separate entries.
        pub(crate) part_of: Option<StatedPart> = optional("part-of", r#"{ "entry": "crash-1", "step": "restart" }"#),
    }
}

object! {
    /// What an entry waits for: an event, a request, a set of states or other entries.
    struct Trigger = "trigger" where [
        KeyRule::AtLeastOne(&["event", "states", "since", "command"]),
        KeyRule::Needs("about", "event"),
        KeyRule::Needs("reason", "event"),
        KeyRule::Needs("key", "command"),
        KeyRule::Needs("key-prefix", "command"),
        KeyRule::Needs("key-pattern", "command"),
        KeyRule::Needs("host", "command"),
        KeyRule::Needs("moment", "command"),
    ] {
        /// The event to wait for.
        event: Option<String> = optional("event", r#""election-started""#).of(ValueKind::Event),
        /// Only events on these nodes count. With `states`: the nodes that must see those states.
        node: Option<Target> = optional("node", r#""n4""#),
        about: Option<Target> = about(),
        reason: Option<String> = reason(),
        /// Instead of an event: a request of an application or a served client with this command, such as `INCR` or
        /// `CLUSTER SLOTS`. `*` is any write.
        command: Option<String> = optional("command", r#""INCR""#),
        /// Only requests with this argument count. Those of EXEC are the arguments of its transaction.
        key: Option<String> = optional("key", r#""visits""#),
        /// Only requests with a key that begins so count.
        key_prefix: Option<String> = optional("key-prefix", r#""cart:""#),
        /// Only requests with a key that matches this pattern count, as in KEYS. Without keys, any argument will do.
        key_pattern: Option<String> = optional("key-pattern", r#""user:*:cart""#),
        /// Only requests from this host count.
        host: Option<String> = optional("host", r#""app""#).of(NAME),
        /// When it acts on the request. The default depends on the action.
        moment: Option<RequestMoment> = optional("moment", r#""before""#),
        /// Which of the matching events or requests to wait for; 1 is the first.
        nth: u32 = with_default("nth", "1", "2").of(ValueKind::Whole(1, 1_000_000_000)),
        /// Instead of an event: states, as in `eventually`, that must hold at the same time. They are checked every 100
        /// ms.
        states: Vec<State> = optional("states", r#"["slots-covered", "replicas-attached"]"#)
            .of(ValueKind::List(1, &<State as KeyValue>::KIND)),
        /// The ids of entries that must all have acted before the wait begins. With `end-of:ID`, that entry's fault,
        /// program or rollout must have ended, or the processes that it stops must have exited.
        since: Vec<String> = optional("since", r#"["crash-1"]"#).of(TEXTS),
        /// The longest wait, counted from time 0 or from the last entry of `since`. After that, the entry acts even
        /// without its trigger.
        within: Option<Span> = optional("within", r#""30s""#),
    }
}

pub(crate) static TIMELINE: Union = Union {
    name: EntryKeys::OBJECT.name,
    doc: EntryKeys::OBJECT.doc,
    common: EntryKeys::OBJECT.keys,
    rules: EntryKeys::OBJECT.rules,
    variants: &{
        // A rollout comes last. It is no action, but stands for several entries.
        let mut variants = [ROLLOUT; Action::VARIANTS.len() + 1];
        let mut next = 0;
        while next < Action::VARIANTS.len() {
            variants[next] = Action::VARIANTS[next];
            next += 1;
        }
        variants
    },
};

impl EntryKeys {
    /// When the entry acts; `None` if that was refused.
    pub(crate) fn when(self) -> Option<When> {
        let EntryKeys { at, every, from, to, times, when, after, .. } = self;
        if let Some(trigger) = when {
            return Some(trigger.when(after.unwrap_or(Span::ZERO)));
        }
        let every = every.map(|every| When::Every { every, from: from.unwrap_or(every), to, times });
        every.or(at.map(When::At))
    }

    fn of(entry: &Entry) -> EntryKeys {
        let id = Some(entry.id.clone());
        let must_fire = entry.must_fire;
        let at = None;
        let every = None;
        let from = None;
        let to = None;
        let times = None;
        let when = None;
        let after = None;
        let part_of = entry.part_of.clone().map(|part| StatedPart(Some(part)));
        let keys =
            EntryKeys { id, at, every, from, to, times, when, after, must_fire, origin: None, part_of };
        match &entry.when {
            When::At(at) => EntryKeys { at: Some(*at), ..keys },
            When::Every { every, from, to, times } => {
                EntryKeys { every: Some(*every), from: Some(*from), to: *to, times: *times, ..keys }
            }
            When::On { after, .. }
            | When::OnEvent { after, .. }
            | When::OnRequest { after, .. }
            | When::Following { after, .. } => {
                let after = Some(*after).filter(|after| *after != Span::ZERO);
                EntryKeys { when: Some(Trigger::of(&entry.when)), after, ..keys }
            }
        }
    }
}

impl Trigger {
    fn when(self, after: Span) -> When {
        let Trigger { event, node, about, reason, nth, states, since, within, .. } = self;
        let Trigger { command, key, key_prefix, key_pattern, host, moment, .. } = self;
        let request =
            command.map(|command| RequestFilter { command, key, key_prefix, key_pattern, host, moment });
        let event = event.map(|name| EventFilter { name, node: node.clone(), about, reason });
        let is_unconditional = since.is_empty() && within.is_none();
        let awaits = match (event, request) {
            (Some(event), _) if is_unconditional && event.is_plain() => {
                return When::On { event: event.name, node: event.node, nth, after };
            }
            (Some(event), _) if is_unconditional => return When::OnEvent { event, nth, after },
            (Some(event), _) => Awaited::Event { event, nth },
            (None, Some(request)) if is_unconditional => return When::OnRequest { request, nth, after },
            (None, Some(request)) => Awaited::Request { request, nth },
            (None, None) if states.is_empty() => Awaited::Nothing,
            (None, None) => Awaited::States { states, node },
        };
        let since = since.iter().map(|text| Predecessor::from_text(text)).collect();
        When::Following { since, awaits, within, after }
    }

    /// What an entry waits for that has no time.
    fn of(when: &When) -> Trigger {
        let (since, within) = match when {
            When::Following { since, within, .. } => {
                (since.iter().map(Predecessor::to_string).collect(), *within)
            }
            _ => (Vec::new(), None),
        };
        let (event, nth_event) = when.event().unzip();
        let (request, nth_request) = when.request().unzip();
        let (states, node) = match when {
            When::Following { awaits: Awaited::States { states, node }, .. } => {
                (states.clone(), node.clone())
            }
            _ => (Vec::new(), event.as_ref().and_then(|event| event.node.clone())),
        };
        let command = request.map(|request| request.command.clone());
        let RequestFilter { key, key_prefix, key_pattern, host, moment, .. } =
            request.cloned().unwrap_or_default();
        let (event, about, reason) = match event {
            Some(EventFilter { name, about, reason, .. }) => (Some(name), about, reason),
            None => (None, None, None),
        };
        Trigger {
            event,
            node,
            about,
            reason,
            command,
            key,
            key_prefix,
            key_pattern,
            host,
            moment,
            nth: nth_event.or(nth_request).unwrap_or(1),
            states,
            since,
            within,
        }
    }
}

impl Entry {
    /// Its time, its action, its id, and what narrows the action down or goes with it.
    pub(crate) fn write_keys(&self) -> Vec<(String, Json)> {
        let (last, mut fields): (Vec<_>, Vec<_>) = EntryKeys::of(self)
            .write_keys()
            .into_iter()
            .partition(|(key, _)| ["id", "must-fire", "part-of"].contains(&&**key));
        fields.extend(match &self.action {
            Action::Session(session) if session.is_spelled_as_command => {
                command_of_session(session).write_keys()
            }
            action => action.write_keys(),
        });
        // So they stand in all files that were written until now.
        if let Some(at) = fields.iter().position(|(key, _)| key == "types")
            && fields.get(at + 1).is_some_and(|(key, _)| key == "exit")
        {
            fields.swap(at, at + 1);
        }
        fields.extend(last);
        fields.extend(self.restart_change.write_keys());
        if let Some(aim) = self.aim {
            aim.write_into(&mut fields);
        }
        fields
    }
}
