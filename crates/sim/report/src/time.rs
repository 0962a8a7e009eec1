//! Formats virtual times.

use rcsim_observe::summary::{Millis, Summary};
pub use rcsim_protocol::phrases::length;
pub use rcsim_protocol::phrases::rounded;
use serde_json::Value;

/// `T+25.102s`: seconds since the start of the run, with at least `digits` digits before the point, truncated to
/// milliseconds.
pub fn stamp(at_ns: u64, digits: usize) -> String {
    let millis = at_ns / 1_000_000;
    format!("T+{:0digits$}.{:03}s", millis / 1000, millis % 1000)
}

/// The number of digits for the seconds in a report. The quiet time at the end, in which the recovery is judged, adds none.
pub fn second_digits(run: &Summary) -> usize {
    let last_ns = run.records.last().map(|it| it.at_ns).max(run.findings.last().map(|it| it.at_ns));
    digits_for(last_ns.unwrap_or_default())
}

/// At least two.
fn digits_for(ns: u64) -> usize {
    (ns / 1_000_000_000).to_string().len().max(2)
}

/// Milliseconds as a JSON number: an integer if possible, otherwise with up to three decimals.
pub fn millis_json(value: Millis) -> Value {
    match value.0 % 1000 {
        0 => Value::from(value.0 / 1000),
        _ => Value::from(value.0 as f64 / 1000.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_cut_to_their_unit_and_never_rounded_up() {
        assert_eq!(stamp(25_102_999_999, 2), "T+25.102s");
        assert_eq!(stamp(5_000_000_000, 3), "T+005.000s");
        assert_eq!(digits_for(90_000_000_000), 2);
        assert_eq!(digits_for(120_000_000_000), 3);
        assert_eq!([length(6_000_000_000), length(1_500_000_000)], ["6s", "1.5s"]);
        assert_eq!([length(38_120_900), length(40_000)], ["38.12ms", "40us"]);
        assert_eq!([0, 999_600_000, 50_085_000_000].map(rounded), ["0s", "1s", "50.1s"]);
        assert_eq!(millis_json(Millis(1_104_000)).to_string(), "1104");
        assert_eq!(millis_json(Millis(1_104_001)).to_string(), "1104.001");
    }
}
