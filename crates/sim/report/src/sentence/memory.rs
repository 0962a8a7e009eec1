//! Sentences for evictions and `maxmemory`.

use rcsim_observe::Event;
use rcsim_observe::impact::KeyCount;
use rcsim_protocol::key_slot;

use super::{Interest, Sentence, Symbol, say};
use crate::answer::keys_in_words;

/// The sentence for an event of this topic. When memory is full, every write evicts a key, so the story only shows
/// the first eviction.
pub(super) fn memory(event: &Event) -> Sentence {
    match event {
        Event::MaxmemoryReached { limit, evicts: true } => {
            let why = format!("memory use exceeds maxmemory ({limit} bytes)");
            say(Symbol::Rest, Interest::Story, "evicts", "keys from now on", why)
        }
        Event::MaxmemoryReached { limit, evicts: false } => {
            let why = format!("memory use exceeds maxmemory ({limit} bytes), and the policy is noeviction");
            say(Symbol::Down, Interest::Story, "refuses", "commands that may need memory", why)
        }
        Event::KeyEvicted { key } => {
            let name = String::from_utf8_lossy(key).escape_debug().to_string();
            let count = KeyCount::of(key);
            let what = if count.bytes > 0 { keys_in_words(count) } else { format!("the key {name}") };
            let rest = format!("{what} of slot {}", key_slot(key));
            say(Symbol::Rest, Interest::Trace, "evicts", rest, "memory use exceeds maxmemory")
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}
