//! Puts the timestamps that have an offset from UTC on one clock, so that summer time and time zones change no duration.

use std::collections::BTreeMap;

use super::log::Log;
use super::time::WrittenTime;

/// The offsets from UTC in a log, in ms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogZone {
    /// The offset to which all times of the log are converted.
    pub offset_ms: i64,
    /// The offset of its last timestamp.
    last_written_ms: i64,
    /// Whether any timestamp was written with another offset than `offset_ms`.
    pub is_converted: bool,
}

impl LogZone {
    /// The zone after one more timestamp, which is to be converted to the first offset of its file.
    pub(crate) fn after(known: Option<LogZone>, written_ms: i64) -> LogZone {
        let offset_ms = known.map_or(written_ms, |zone| zone.offset_ms);
        let is_converted = written_ms != offset_ms || known.is_some_and(|zone| zone.is_converted);
        LogZone { offset_ms, last_written_ms: written_ms, is_converted }
    }

    /// The time of a timestamp that had the last offset, on the clock of this zone.
    pub(crate) fn converted_ms(self, time: WrittenTime) -> i64 {
        time.local_ms + self.offset_ms - self.last_written_ms
    }

    /// A time in UTC, as the last line would have written it.
    pub(crate) fn written(self, utc_ms: i64) -> WrittenTime {
        WrittenTime { local_ms: utc_ms + self.last_written_ms, offset_ms: Some(self.last_written_ms) }
    }
}

/// Converts all logs with an offset to the one with which most of them end: people collect logs soon after an incident.
pub(crate) fn convert_to_common(logs: &mut [Log]) {
    let mut counts: BTreeMap<i64, usize> = BTreeMap::new();
    for zone in logs.iter().filter_map(|log| log.zone) {
        *counts.entry(zone.last_written_ms).or_default() += 1;
    }
    let Some((common_ms, _)) = counts.into_iter().max_by_key(|(_, count)| *count) else { return };
    for log in logs {
        let Some(zone) = log.zone else { continue };
        log.shift(common_ms - zone.offset_ms);
        let is_converted = zone.is_converted || zone.offset_ms != common_ms;
        log.zone = Some(LogZone { offset_ms: common_ms, is_converted, ..zone });
    }
}
