//! Plots of a comparison, as SVG that needs no script.
//!
//! A plot is a list with a row for each combination: its name, a drawing, and the figures in words. Positions are in
//! percent of the width, so that a drawing fits a phone and a projector without its text getting smaller.

use rcsim_report::markup::text;

use super::column::Percentiles;

/// Combinations have these many colours, `--s0` to `--s7` …
const COLORS: usize = 8;
/// … and these shapes, as paths around 0,0: circle, square, triangle, diamond, triangle downwards, cross.
const SHAPES: [&str; 6] = [
    "M-6,0a6,6 0 1 0 12,0a6,6 0 1 0 -12,0z",
    "M-5.5,-5.5h11v11h-11z",
    "M0,-7l7,12h-14z",
    "M0,-8l7,8l-7,8l-7,-8z",
    "M0,7l7,-12h-14z",
    "M-2,-7h4v5h5v4h-5v5h-4v-5h-5v-4h5z",
];
/// An axis has at most this many steps, so that their numbers have room on a phone.
const MOST_STEPS: u64 = 4;

/// The mark of a combination: its colour and shape are the same in all plots.
pub(super) fn mark(combination: usize) -> String {
    format!(
        "<svg class=\"mark s{}\" width=\"18\" height=\"18\" viewBox=\"-9 -9 18 18\" aria-hidden=\"true\">{}</svg>",
        combination % COLORS,
        shape(combination)
    )
}

fn shape(combination: usize) -> String {
    format!("<path class=\"dot\" d=\"{}\"/>", SHAPES[combination % SHAPES.len()])
}

/// What the numbers of an axis are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AxisUnit {
    /// Microseconds, shown in ms or s.
    Time,
    /// Hundredths of a percent.
    Percent,
}

/// An axis with round numbers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Axis {
    unit: AxisUnit,
    from: u64,
    step: u64,
    steps: u64,
}

impl Axis {
    /// The axis for values up to `most`, from 0 on; for shares, from `least` to all.
    pub(super) fn new(unit: AxisUnit, least: u64, most: u64) -> Axis {
        let (from, to) = if unit == AxisUnit::Percent { (least, 10_000) } else { (0, most) };
        let step = round_step((to - from).max(1), unit);
        let first =
            if unit == AxisUnit::Percent { 10_000 - (to - from).max(1).div_ceil(step) * step } else { 0 };
        Axis { unit, from: first, step, steps: (to.max(first + 1) - first).div_ceil(step) }
    }

    /// Where a value stands, as a length in SVG.
    fn at(self, value: u64) -> String {
        let width = u128::from(self.step * self.steps);
        let hundredths = u128::from(value.saturating_sub(self.from)) * 10_000 / width;
        format!("{}.{:02}%", hundredths / 100, hundredths % 100)
    }

    fn ticks(self) -> impl Iterator<Item = u64> {
        (0..=self.steps).map(move |index| self.from + index * self.step)
    }

    fn grid(self) -> String {
        let line =
            |at: String| format!("<line class=\"grid\" x1=\"{at}\" x2=\"{at}\" y1=\"0\" y2=\"100%\"/>");
        self.ticks().map(|tick| line(self.at(tick))).collect()
    }

    /// A value without its unit, and the unit.
    fn number(self, value: u64) -> (String, &'static str) {
        let decimal = |hundredths: u64| format!("{}.{:02}", hundredths / 100, hundredths % 100);
        match self.unit {
            AxisUnit::Time if self.from + self.step * self.steps < 1_000_000 => {
                (((value + 500) / 1000).to_string(), " ms")
            }
            AxisUnit::Time => (decimal((value + 5_000) / 10_000), " s"),
            AxisUnit::Percent => (decimal(value), " %"),
        }
    }

    /// A value in words.
    pub(super) fn says(self, value: u64) -> String {
        let (number, unit) = self.number(value);
        format!("{number}{unit}")
    }

    /// A round value in words.
    fn tick(self, value: u64) -> String {
        let (number, unit) = self.number(value);
        let short =
            number.strip_suffix(".00").or_else(|| number.strip_suffix('0').filter(|it| it.contains('.')));
        format!("{}{unit}", short.unwrap_or(&number))
    }

    /// The last row of a plot.
    fn row(self) -> String {
        let count = self.steps;
        let number = |(index, tick): (u64, u64)| {
            let anchor = match index {
                0 => "start",
                last if last == count => "end",
                _ => "middle",
            };
            format!(
                "<text x=\"{}\" y=\"13\" text-anchor=\"{anchor}\">{}</text>",
                self.at(tick),
                self.tick(tick)
            )
        };
        let numbers: String = (0..).zip(self.ticks()).map(number).collect();
        format!("<li class=\"axis\" aria-hidden=\"true\"><svg class=\"strip\">{numbers}</svg></li>\n")
    }
}

/// The smallest of 1, 2, 5, 10, 20 … with which the range has few steps.
fn round_step(range: u64, unit: AxisUnit) -> u64 {
    let least = if unit == AxisUnit::Time { 1_000 } else { 1 };
    let powers = (0..19).map(|power| 10_u64.pow(power));
    let steps = powers.flat_map(|power| [power, power * 2, power.saturating_mul(5)]);
    steps.filter(|step| *step >= least).find(|step| range.div_ceil(*step) <= MOST_STEPS).unwrap_or(range)
}

/// A row of a plot.
#[derive(Clone, Debug)]
pub(super) struct PlotRow {
    pub(super) name: String,
    /// The number of the combination.
    pub(super) combination: usize,
    /// `None` if no run has a value.
    pub(super) spread: Option<Percentiles>,
    /// What the drawing cannot show, such as an outage that did not end.
    pub(super) warning: Option<String>,
}

/// A plot with a title.
pub(super) fn plot(title: &str, axis: Axis, rows: &[PlotRow]) -> String {
    let items: String = rows.iter().map(|row| row.html(axis)).collect();
    format!(
        "<figure><figcaption>{}</figcaption>\n<ol class=\"rows\">\n{items}{}</ol></figure>\n",
        text(title),
        axis.row()
    )
}

impl PlotRow {
    fn html(&self, axis: Axis) -> String {
        let (drawn, short, range) = match self.spread {
            Some(spread) => {
                let range = format!("{}–{}", axis.number(spread.low).0, axis.says(spread.high));
                (self.range(axis, spread), axis.says(spread.median), range)
            }
            None => (String::new(), "–".to_owned(), String::new()),
        };
        let spoken = match self.spread {
            Some(_) => format!("median {short}, 5th to 95th percentile {}", range.replace('–', " to ")),
            None => "no value".to_owned(),
        };
        let warning = self.warning.as_deref().map(text);
        let spoken = std::iter::once(spoken).chain(warning.clone()).collect::<Vec<_>>().join("; ");
        let warned = warning.map(|it| format!(" <em>✕ {it}</em>")).unwrap_or_default();
        format!(
            "<li class=\"s{}\"><span class=\"name\">{}{}</span>\
             <svg class=\"strip\" role=\"img\" aria-label=\"{spoken}\">{}{drawn}</svg>\
             <span class=\"figures\" aria-hidden=\"true\"><b>{short}</b> <small>{range}</small>{warned}</span></li>\n",
            self.combination % COLORS,
            mark(self.combination),
            text(&self.name),
            axis.grid(),
        )
    }

    fn range(&self, axis: Axis, spread: Percentiles) -> String {
        let at = |value| axis.at(value);
        let line = |class: &str, from: u64, to: u64| {
            format!("<line class=\"{class}\" x1=\"{}\" x2=\"{}\" y1=\"50%\" y2=\"50%\"/>", at(from), at(to))
        };
        format!(
            "{}{}<svg x=\"{}\" y=\"50%\" overflow=\"visible\">{}</svg>",
            line("most", spread.low, spread.high),
            line("half", spread.quarter, spread.three_quarters),
            at(spread.median),
            shape(self.combination)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_axis_has_few_round_steps_and_every_value_has_its_place() {
        let time = Axis::new(AxisUnit::Time, 0, 7_250_000);
        assert_eq!(
            time.ticks().map(|tick| time.tick(tick)).collect::<Vec<_>>(),
            ["0 s", "2 s", "4 s", "6 s", "8 s"]
        );
        assert_eq!(
            (time.at(0), time.at(2_000_000), time.at(8_000_000)),
            ("0.00%".into(), "25.00%".into(), "100.00%".into())
        );
        let short = Axis::new(AxisUnit::Time, 0, 900);
        assert_eq!(short.ticks().map(|tick| short.tick(tick)).collect::<Vec<_>>(), ["0 ms", "1 ms"]);
        let share = Axis::new(AxisUnit::Percent, 9_871, 10_000);
        let says: Vec<String> = share.ticks().map(|tick| share.tick(tick)).collect();
        assert_eq!(says, ["98.5 %", "99 %", "99.5 %", "100 %"]);
        for (unit, most) in [(AxisUnit::Time, u64::MAX / 8), (AxisUnit::Time, 0)] {
            let axis = Axis::new(unit, 0, most);
            assert!(
                axis.steps >= 1 && axis.steps <= MOST_STEPS && axis.step * axis.steps >= most,
                "{axis:?}"
            );
        }
    }
}
