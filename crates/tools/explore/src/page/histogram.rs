//! The spread of a figure over the runs of a sweep, as a table with a bar for each range of values.

use rcsim_protocol::phrases::{counted_with_commas, with_commas};
use rcsim_report::rounded;

use crate::spread::Spread;

/// The most ranges of equal width.
const MOST_RANGES: u64 = 7;
/// If the greatest value is more than this many times the least, ranges grow by powers of ten.
const WIDEST_EVEN_SPREAD: u64 = 100;

/// What the values are.
#[derive(Clone, Copy, Debug)]
pub(super) enum Unit {
    Millis,
    Count,
}

pub(super) fn histogram(spread: &Spread, unit: Unit) -> String {
    let bars = bars(spread, unit);
    let Some(most) = bars.iter().map(|(_, runs)| *runs).max() else {
        return "<p>Not measured.</p>\n".to_owned();
    };
    let row = |(label, runs): &(Option<String>, u64)| {
        format!(
            "<tr><th scope=\"row\">{}</th><td class=\"{}\"><i style=\"width:{}%\"></i></td><td>{}</td></tr>\n",
            label.as_deref().unwrap_or("none"),
            if label.is_some() { "bad" } else { "good" },
            (runs * 100).div_ceil(most),
            counted_with_commas(*runs, "run")
        )
    };
    format!("<table>\n{}</table>\n", bars.iter().map(row).collect::<String>())
}

/// Each range with its number of runs. The runs with the value 0 come first, without a label.
fn bars(spread: &Spread, unit: Unit) -> Vec<(Option<String>, u64)> {
    let unaffected = spread.runs() - spread.affected_runs();
    let mut bars: Vec<_> = (unaffected > 0).then_some((None, unaffected)).into_iter().collect();
    let least = spread.counts().map(|(value, _)| value).find(|value| *value > 0);
    let Some((least, (most, _))) = least.zip(spread.worst()) else { return bars };
    for (first, last) in ranges(least, most) {
        let inside = spread.counts().filter(|(value, _)| (first..=last).contains(value));
        let time = |ms: u64| rounded(ms.saturating_mul(1_000_000));
        let label = match unit {
            Unit::Millis if first == last => time(first),
            Unit::Millis => format!("{} – {}", time(first), time(last.saturating_add(1))),
            Unit::Count if first == last => with_commas(first),
            Unit::Count => format!("{} – {}", with_commas(first), with_commas(last)),
        };
        bars.push((Some(label), inside.map(|(_, runs)| runs).sum()));
    }
    bars
}

/// Ranges that begin at round numbers and cover two positive values, each as its first and last value.
fn ranges(least: u64, most: u64) -> Vec<(u64, u64)> {
    if most / least > WIDEST_EVEN_SPREAD {
        let range =
            |digits| (10_u64.pow(digits), 10_u64.checked_pow(digits + 1).map_or(u64::MAX, |it| it - 1));
        return (least.ilog10()..=most.ilog10()).map(range).collect();
    }
    // Labels have three digits, so narrower ranges would look alike.
    let mut steps =
        (most.ilog10().saturating_sub(2)..=18).flat_map(|digits| [1, 2, 5].map(|it| it * 10_u64.pow(digits)));
    let step = steps.find(|step| most / step - least / step < MOST_RANGES).unwrap_or(most);
    let range = |index: u64| ((index * step).max(1), (index * step).saturating_add(step - 1));
    (least / step..=most / step).map(range).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(values: &[u64], unit: Unit) -> Vec<String> {
        let mut spread = Spread::default();
        values.iter().for_each(|value| spread.add(1, *value));
        let bars = bars(&spread, unit);
        assert_eq!(bars.iter().map(|(_, runs)| runs).sum::<u64>(), spread.runs(), "each run is in one bar");
        bars.iter().map(|(label, runs)| format!("{}: {runs}", label.as_deref().unwrap_or("none"))).collect()
    }

    #[test]
    fn close_values_get_even_ranges_and_distant_ones_powers_of_ten() {
        assert_eq!(shown(&[0, 0, 3, 5], Unit::Count), ["none: 2", "3: 1", "4: 0", "5: 1"]);
        assert_eq!(
            shown(&[2, 999, 1000], Unit::Count),
            ["1 – 9: 1", "10 – 99: 0", "100 – 999: 1", "1,000 – 9,999: 1"]
        );
        assert_eq!(shown(&[6_100, 8_000, 8_400], Unit::Millis).len(), 5);
        assert_eq!(shown(&[1, u64::MAX], Unit::Count).len(), 20);
        assert_eq!(shown(&[u64::MAX], Unit::Count).len(), 1);
    }
}
