//! Sentences for loading, saving and logging data.

use rcsim_observe::Event;
use rcsim_protocol::phrases::counted;

use super::{Interest, Sentence, Symbol, WhyKind, say};
use crate::reason_text;

pub(super) fn persistence(event: &Event) -> Sentence {
    use Interest::{Detail, Story};
    use Symbol::{Down, Rest, Up};
    match event {
        Event::LoadingStarted { bytes } => say(
            Rest,
            Detail,
            "begins to load",
            format!("{bytes} bytes of data"),
            "meanwhile it accepts no cluster bus connections",
        ),
        Event::DataLoaded { from, keys, cut: 0 } => {
            say(Up, Story, "loads", counted(*keys as usize, "key"), reason_text::data_source(*from))
                .giving(WhyKind::Source)
        }
        Event::DataLoaded { from, keys, cut } => {
            let from = reason_text::data_source(*from);
            let why = format!("{from}, whose incomplete last {cut} bytes were discarded");
            say(Up, Story, "loads", counted(*keys as usize, "key"), why).giving(WhyKind::Source)
        }
        Event::RdbSaved { size } => say(Rest, Detail, "saves", "a snapshot", format!("{size} bytes")),
        Event::RdbSaveFailed => say(Down, Story, "fails", "to save a snapshot", ""),
        Event::ShutdownWaits => {
            say(Down, Story, "starts", "shutting down", "it waits for its replicas to catch up")
        }
        Event::ShutdownCancelled => say(Up, Story, "keeps", "running", "its shutdown was cancelled"),
        Event::DataDamaged { why } => say(Down, Story, "cannot load", "its data", reason_text::damage(*why)),
        Event::AofRewritten { size } => {
            say(Rest, Detail, "rewrites", "its append-only file", format!("{size} bytes"))
        }
        Event::AofRewriteFailed => say(Down, Story, "fails", "to rewrite its append-only file", ""),
        Event::AofWriteDelayed { for_s } => say(
            Down,
            Detail,
            "writes",
            "to its append-only file without waiting for fsync",
            format!("the running fsync has taken {for_s} s so far"),
        ),
        Event::AofError => say(Down, Story, "cannot write", "its append-only file", "writes are refused"),
        Event::AofErrorOver => say(Up, Story, "can write", "its append-only file again", ""),
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}
