//! One figure, simulated and measured, and its pass mark.

use super::sample::Sample;

/// Medians may differ by this share.
const MEDIAN_TOLERANCE: f64 = 0.10;
/// The same where few runs were measured, or a machine's disk had its part in it.
const NEAR_TOLERANCE: f64 = 0.15;
/// Means of traffic may differ by this share.
const MEAN_TOLERANCE: f64 = 0.05;
/// Distributions may have this Kolmogorov-Smirnov distance, or the one that two samples of these sizes of the same
/// distribution exceed once in twenty cases: few runs were measured of the later versions.
const GREATEST_DISTANCE: f64 = 0.25;
/// That distance, times the root of the harmonic sum of both sizes.
const ONE_IN_TWENTY: f64 = 1.36;

/// What must hold of a figure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mark {
    /// Nothing: it is shown.
    None,
    /// The medians agree.
    Median,
    /// The medians agree roughly.
    Near,
    /// The medians agree, and the distributions are alike.
    MedianAndShape,
    /// The means agree, closely.
    Mean,
    /// The median lies between the least and the greatest that was measured.
    Range,
    /// Nineteen of twenty runs show no more than the greatest that was measured.
    NoMore,
}

/// One line of the comparison.
#[derive(Clone, Debug)]
pub(crate) struct FigureComparison {
    /// The fault, or what else the line belongs to.
    pub(crate) title: String,
    /// The figure.
    pub(crate) figure: String,
    /// The simulated values.
    pub(crate) simulated: Sample,
    /// The values of real servers; empty if there are none.
    pub(crate) measured: Sample,
    /// What must hold.
    pub(crate) mark: Mark,
}

impl FigureComparison {
    /// Simulated by measured: of the medians, or of the means.
    pub(crate) fn ratio(&self) -> Option<f64> {
        let middle = |sample: &Sample| if self.mark == Mark::Mean { sample.mean() } else { sample.median() };
        let simulated = middle(&self.simulated)?;
        let measured = middle(&self.measured)?;
        (measured != 0.0).then(|| simulated / measured)
    }

    /// The Kolmogorov-Smirnov distance; without meaning for means.
    pub(crate) fn distance(&self) -> Option<f64> {
        if self.mark == Mark::Mean { None } else { self.simulated.distance(&self.measured) }
    }

    /// Whether its pass mark is missed. A figure without measurements has no mark; one without simulated values misses it.
    pub(crate) fn missed(&self) -> bool {
        let tolerance = match self.mark {
            Mark::None => return false,
            Mark::Range => return self.measured.len() > 0 && !self.is_in_range(),
            Mark::NoMore => {
                let greatest = self.measured.quantile(1.0);
                return greatest.is_some()
                    && self.simulated.quantile(0.95).is_none_or(|it| Some(it) > greatest);
            }
            Mark::Near => NEAR_TOLERANCE,
            Mark::Median | Mark::MedianAndShape => MEDIAN_TOLERANCE,
            Mark::Mean => MEAN_TOLERANCE,
        };
        let measured = self.measured.len() > 0;
        let off = self.ratio().is_none_or(|ratio| (ratio - 1.0).abs() > tolerance);
        let shaped = self.mark == Mark::MedianAndShape;
        let [simulated, real] = [&self.simulated, &self.measured].map(|sample| sample.len().max(1) as f64);
        let chance = ONE_IN_TWENTY * (1.0 / simulated + 1.0 / real).sqrt();
        let other_shape = self.distance().is_none_or(|distance| distance > GREATEST_DISTANCE.max(chance));
        measured && (off || shaped && other_shape)
    }

    fn is_in_range(&self) -> bool {
        let bounds = self.measured.quantile(0.0).zip(self.measured.quantile(1.0));
        let median = self.simulated.median();
        bounds.zip(median).is_some_and(|((least, greatest), median)| least <= median && median <= greatest)
    }

    /// The verdict as a word.
    pub(crate) fn verdict(&self) -> &'static str {
        match self.mark {
            Mark::None => "",
            _ if self.measured.len() == 0 => "",
            _ if self.missed() => "MISSED",
            _ => "ok",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(simulated: f64, measured: &[f64], mark: Mark) -> FigureComparison {
        let title = String::new();
        let figure = String::new();
        let simulated = Sample::new(vec![simulated; 3]);
        FigureComparison { title, figure, simulated, measured: Sample::new(measured.to_vec()), mark }
    }

    #[test]
    fn a_median_passes_within_ten_percent_and_a_mean_within_five() {
        assert!(!line(109.0, &[100.0], Mark::Median).missed());
        assert!(line(111.0, &[100.0], Mark::Median).missed());
        assert!(!line(104.0, &[100.0], Mark::Mean).missed());
        assert!(line(106.0, &[100.0], Mark::Mean).missed());
    }

    #[test]
    fn the_same_median_with_another_shape_is_missed() {
        let wide: Vec<f64> = (0..101).map(|value| f64::from(value) + 50.0).collect();
        let narrow = |measured: &[f64]| FigureComparison {
            simulated: Sample::new(vec![100.0; 101]),
            ..line(100.0, measured, Mark::MedianAndShape)
        };
        assert!(narrow(&wide).missed());
        // Four runs say little about the shape.
        assert!(!narrow(&[80.0, 99.0, 101.0, 120.0]).missed());
        assert!(!line(100.0, &[100.0, 100.0], Mark::MedianAndShape).missed());
    }

    #[test]
    fn a_range_holds_the_median_and_losses_are_no_greater() {
        assert!(!line(5.0, &[4.0, 6.0], Mark::Range).missed());
        assert!(line(7.0, &[4.0, 6.0], Mark::Range).missed());
        assert!(!line(0.0, &[0.0, 0.0], Mark::NoMore).missed());
        assert!(line(1.0, &[0.0, 0.0], Mark::NoMore).missed());
    }

    #[test]
    fn what_was_not_measured_cannot_be_missed() {
        assert!(!line(100.0, &[], Mark::MedianAndShape).missed());
    }
}
