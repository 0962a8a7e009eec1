//! The cluster bus messages of a run, second by second, for a page that cannot repeat the run.
//!
//! Only the end of the run shows which seconds the page needs, so the log keeps more than those. In a long run it keeps
//! only the seconds with an event.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::Packet;
use serde_json::{Map, Value, json};

/// Once the log has this many messages, it drops seconds without an event.
const MOST_WITH_CALM_SECONDS: usize = 100_000;
/// Once the log has this many messages (40 MB), it drops all further seconds.
const MOST_KEPT: usize = 1_000_000;
/// The page gets no further second after it has this many messages.
const MOST_SHOWN: usize = 4_000;
const SECOND_NS: u64 = 1_000_000_000;

/// The messages that were sent in each second.
#[derive(Debug, Default)]
pub(crate) struct PacketLog {
    seconds: BTreeMap<u64, Vec<Packet>>,
    /// The number of messages in the seconds before `current`.
    kept: usize,
    /// The second that the run is in.
    current: u64,
    /// Whether an event has happened in the current second.
    has_event: bool,
}

impl PacketLog {
    /// Adds messages, which must come in the order in which they were sent.
    pub(crate) fn add(&mut self, packets: &[Packet]) {
        for packet in packets {
            self.advance_to(packet.sent_ns);
            self.seconds.entry(self.current).or_default().push(*packet);
        }
    }

    /// Marks the second of an event as worth keeping.
    pub(crate) fn note_event(&mut self, at_ns: u64) {
        self.advance_to(at_ns);
        self.has_event = true;
    }

    /// The messages of these seconds. Each has its µs in the second, its µs in flight (-1: it never arrives), its
    /// sender, its receiver and its kind.
    pub(crate) fn to_json(&self, seconds: &BTreeSet<u64>) -> Value {
        let message = |packet: &Packet| {
            let takes = packet.arrives_ns.map_or(-1, |at_ns| ((at_ns - packet.sent_ns) / 1_000) as i64);
            json!([packet.sent_ns % SECOND_NS / 1_000, takes, packet.from.0, packet.to.0, packet.kind.name()])
        };
        let mut all = Map::new();
        let mut count = 0;
        for (second, packets) in self.seconds.iter().filter(|(second, _)| seconds.contains(second)) {
            if count > MOST_SHOWN {
                break;
            }
            count += packets.len();
            all.insert(second.to_string(), packets.iter().map(message).collect());
        }
        Value::Object(all)
    }

    /// Keeps or drops the current second, if this time is after it.
    fn advance_to(&mut self, now_ns: u64) {
        if now_ns / SECOND_NS <= self.current {
            return;
        }
        let limit = if self.has_event { MOST_KEPT } else { MOST_WITH_CALM_SECONDS };
        if self.kept < limit {
            self.kept += self.seconds.get(&self.current).map_or(0, Vec::len);
        } else {
            self.seconds.remove(&self.current);
        }
        (self.current, self.has_event) = (now_ns / SECOND_NS, false);
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Place;
    use rcsim_protocol::bus::MessageKind;

    use super::*;

    fn pings(second: u64, count: usize) -> Vec<Packet> {
        let sent_ns = second * SECOND_NS + 5_000;
        let arrives_ns = Some(sent_ns + 700_000);
        vec![Packet { sent_ns, arrives_ns, from: Place(0), to: Place(2), kind: MessageKind::Ping }; count]
    }

    #[test]
    fn a_long_run_keeps_only_the_later_seconds_that_have_an_event() {
        let mut log = PacketLog::default();
        log.add(&pings(0, MOST_WITH_CALM_SECONDS));
        log.add(&pings(1, 1));
        log.add(&pings(2, 1));
        log.note_event(2 * SECOND_NS + 9_000);
        log.add(&pings(3, 1));
        let ping = MessageKind::Ping.name();
        assert_eq!(log.to_json(&[1, 2].into()), json!({ "2": [[5, 700, 0, 2, ping]] }));
    }

    #[test]
    fn a_full_log_stops_growing() {
        let mut log = PacketLog::default();
        for second in 0..30 {
            log.note_event(second * SECOND_NS);
            log.add(&pings(second, MOST_KEPT / 10));
        }
        assert_eq!(log.seconds.len(), 10 + 1, "the current second is dropped when it ends");
    }
}
