//! The events of a run: decisions and refusals of nodes, and what happens to them.
//!
//! Each event is declared once, in `table`, with the name that scenarios and reports use. Events are plain values, so no
//! text has to be parsed.

/// Combines the events of all topics to one enum, with the name, kind and topic of each.
macro_rules! declare {
    ($(
        #[doc = $topic_doc:literal]
        $topic:ident { $(
            $(#[doc = $doc:literal])+
            $name:literal $variant:ident $({ $($field:ident: $kind:ty = $field_doc:literal),+ $(,)? })?,
        )+ }
    )+) => {
        /// Something that a node decided, refused or suffered; or that was done to the world.
        ///
        /// This catalogue grows: a later release may add events, and variants to the reasons in their fields. End a
        /// `match` on either with a `_` arm.
        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        pub enum Event {
            $($($(#[doc = $doc])+ $variant $({ $(#[doc = $field_doc] $field: $kind),+ })?,)+)+
            /// No run records it; use [`Summary::judgement`](crate::Summary::judgement).
            Judged {
                /// What was not judged, and why violations do not count.
                judgement: std::sync::Arc<crate::Judgement>,
            },
        }

        /// Which event it is, without its fields; in the order of declaration, so `kind as usize` is an index.
        /// It grows with [`Event`].
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum EventKind {
            $($($(#[doc = $doc])+ $variant,)+)+
            /// See [`Event::Judged`].
            Judged,
        }

        /// The topic of an event.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Topic {
            $(#[doc = $topic_doc] $topic,)+
        }

        impl EventKind {
            /// How many kinds there are.
            pub const COUNT: usize = NAMES.len() + 1;

            /// All that can happen in a run, in the order of declaration.
            pub const ALL: &'static [EventKind] = &[$($(EventKind::$variant),+),+];

            /// The name that scenarios and reports use.
            pub const fn name(self) -> &'static str {
                match self {
                    EventKind::Judged => "judged",
                    _ => NAMES[self as usize],
                }
            }

            /// Its topic.
            pub const fn topic(self) -> Topic {
                match self {
                    $($(EventKind::$variant)|+ => Topic::$topic,)+
                    EventKind::Judged => Topic::Process,
                }
            }
        }

        impl Event {
            /// The names of all events with a sentence on each, in the order of declaration.
            pub const CATALOGUE: &'static [(&'static str, &'static str)] =
                &[$($(($name, concat!($($doc, "\n"),+))),+),+];

            /// The name that scenarios and reports use.
            pub const fn name(&self) -> &'static str {
                self.kind().name()
            }

            /// Which event it is, without its fields.
            #[inline]
            pub const fn kind(&self) -> EventKind {
                match self {
                    $($(Event::$variant { .. } => EventKind::$variant,)+)+
                    Event::Judged { .. } => EventKind::Judged,
                }
            }
        }

        const NAMES: &[&str] = &[$($($name),+),+];

        /// The names of all events, in the order of declaration.
        pub const fn event_names() -> &'static [&'static str] {
            NAMES
        }
    };
}

mod about;
mod moved_slots;
mod table;

pub use moved_slots::MovedSlots;
pub use table::{Event, EventKind, Topic, event_names};
