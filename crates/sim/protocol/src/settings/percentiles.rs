//! The percentiles that INFO shows of the durations of commands.

use super::value::{Directive, Reason, SettingValue};

/// Digits behind the point that count.
const DECIMALS: i32 = 6;

/// One percentile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Percentile {
    /// In millionths of a percent, up to [`Percentile::ALL`].
    pub millionths: u64,
}

impl Percentile {
    /// 100 percent, in millionths of a percent.
    pub const ALL: u64 = 100_000_000;

    /// From a decimal number, which may have a sign and an exponent.
    fn read(word: &str) -> Result<Percentile, Reason> {
        let invalid = || Reason::Invalid("Invalid latency-tracking-info-percentiles parameters");
        let (number, exponent) = word.split_once(['e', 'E']).unwrap_or((word, "0"));
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let fraction = fraction.get(..18).unwrap_or(fraction);
        let digits: i128 = format!("{whole}{fraction}").parse().map_err(|_| invalid())?;
        let exponent: i8 = exponent.parse().map_err(|_| invalid())?;
        let shift = i32::from(exponent) + DECIMALS - fraction.len() as i32;
        let scale = 10_i128.saturating_pow(shift.unsigned_abs());
        let millionths =
            if shift >= 0 { digits.saturating_mul(scale) } else { digits.saturating_add(scale / 2) / scale };
        match u64::try_from(millionths) {
            Ok(millionths @ ..=Percentile::ALL) if digits >= 0 => Ok(Percentile { millionths }),
            _ => Err(Reason::Invalid(
                "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]",
            )),
        }
    }
}

/// In percent, without zeros at the end.
impl std::fmt::Display for Percentile {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let text = format!("{}.{:06}", self.millionths / 1_000_000, self.millionths % 1_000_000);
        formatter.write_str(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

impl SettingValue for Vec<Percentile> {
    fn parse(_: &Directive, text: &str) -> Result<Vec<Percentile>, Reason> {
        if text.is_empty() { Ok(Vec::new()) } else { text.split(' ').map(Percentile::read).collect() }
    }

    fn print(&self) -> String {
        self.iter().map(Percentile::to_string).collect::<Vec<_>>().join(" ")
    }
}
