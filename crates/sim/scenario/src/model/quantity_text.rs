//! Reading quantities from text; the counterpart of their `Display`.

use std::str::FromStr;

pub use rcsim_protocol::span::QuantityError;
use rcsim_protocol::span::{refusal, scaled, time_unit};

use super::{Bandwidth, Ppm, Rate, Ratio, Shift, Size, SlotRange, Span};

const RATE_UNITS: [Span; 3] = [Span::from_millis(1), Span::from_secs(1), Span::from_secs(60)];
const BANDWIDTH_UNITS: [(&str, u64); 6] = [
    ("B/s", 1),
    ("kB/s", 1_000),
    ("MB/s", 1_000_000),
    ("GB/s", 1_000_000_000),
    ("KiB/s", 1_024),
    ("MiB/s", 1_048_576),
];

impl FromStr for Shift {
    type Err = QuantityError;

    fn from_str(text: &str) -> Result<Shift, QuantityError> {
        let (back, rest) = match text.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, text.strip_prefix('+').unwrap_or(text)),
        };
        let by = rest.parse().map_err(|_| {
            refusal(text, "a clock jump", "write a duration with a sign, as in \"-10s\" or \"+3s\"")
        })?;
        Ok(Shift { back, by })
    }
}

impl FromStr for Ppm {
    type Err = QuantityError;

    fn from_str(text: &str) -> Result<Ppm, QuantityError> {
        let number = text.strip_suffix("ppm").and_then(|number| number.trim_end().parse::<i32>().ok());
        let value = number.filter(|value| value.unsigned_abs() <= 500_000);
        value.map(Ppm).ok_or_else(|| {
            let help =
                "write a whole number from -500000 to 500000 followed by ppm, as in \"200ppm\" or \"-50ppm\"";
            refusal(text, "a drift", help)
        })
    }
}

impl FromStr for Ratio {
    type Err = QuantityError;

    fn from_str(text: &str) -> Result<Ratio, QuantityError> {
        let parts = match text.strip_suffix('%') {
            Some(percent) => percentage(percent.trim_end()),
            None => text.split_once('/').and_then(|(above, below)| Some((digits(above)?, digits(below)?))),
        };
        let fits = |(numerator, denominator): &(u32, u32)| *denominator > 0 && numerator <= denominator;
        parts.filter(fits).map(|(numerator, denominator)| Ratio { numerator, denominator }).ok_or_else(|| {
            let help = "a ratio is a fraction of at most 1, or a percentage: \"3/1000\", \"0.3%\"";
            refusal(text, "a ratio", help)
        })
    }
}

/// An unsigned number without a sign (which `parse` would take).
fn digits(text: &str) -> Option<u32> {
    text.starts_with(|letter: char| letter.is_ascii_digit()).then(|| text.parse().ok())?
}

fn percentage(text: &str) -> Option<(u32, u32)> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let places = if text.contains('.') { fraction.len().try_into().ok()? } else { 0 };
    let scale = 10_u32.checked_pow(places)?;
    let numerator = digits(whole)?.checked_mul(scale)?.checked_add(digits(fraction)?)?;
    Some((numerator, scale.checked_mul(100)?))
}

impl FromStr for Rate {
    type Err = QuantityError;

    fn from_str(text: &str) -> Result<Rate, QuantityError> {
        let parts = text.split_once('/').and_then(|(count, unit)| {
            Some((digits(count.trim())?, time_unit(unit.trim()).filter(|per| RATE_UNITS.contains(per))?))
        });
        parts.filter(|(count, _)| *count > 0).map(|(count, per)| Rate { count, per }).ok_or_else(|| {
            refusal(
                text,
                "a rate",
                "a rate is a whole number of at least 1 and one of /ms, /s, /min, as in \"200/s\"",
            )
        })
    }
}

impl FromStr for Bandwidth {
    type Err = QuantityError;

    fn from_str(text: &str) -> Result<Bandwidth, QuantityError> {
        let bytes = scaled(text, &BANDWIDTH_UNITS).filter(|bytes| *bytes > 0);
        bytes.map(Bandwidth).ok_or_else(|| {
            let help = "write a number followed by B/s, kB/s, MB/s, GB/s, KiB/s or MiB/s, as in \"10MB/s\"";
            refusal(text, "a bandwidth", help)
        })
    }
}

impl FromStr for Size {
    type Err = QuantityError;

    fn from_str(text: &str) -> Result<Size, QuantityError> {
        scaled(text, &Size::UNITS).filter(|bytes| *bytes > 0).map(Size).ok_or_else(|| {
            let help = "write a whole number of bytes in B, kB, MB, GB, TB, KiB, MiB or GiB, as in \"1.5GB\"";
            refusal(text, "a size", help)
        })
    }
}

impl FromStr for SlotRange {
    type Err = QuantityError;

    fn from_str(text: &str) -> Result<SlotRange, QuantityError> {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        let slot = |text: &str| digits(text).filter(|slot| *slot < u32::from(rcsim_protocol::SLOT_COUNT));
        let range = slot(first).zip(slot(last)).filter(|(first, last)| first <= last);
        range.map(|(first, last)| SlotRange { first: first as u16, last: last as u16 }).ok_or_else(|| {
            refusal(
                text,
                "slots",
                "slots are 0 to 16383, alone or as an ascending range: \"7000\", \"0-5460\"",
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn units_are_exact() {
        assert_eq!("250ms".parse(), Ok(Span::from_millis(250)));
        assert_eq!("2min".parse(), Ok(Span::from_secs(120)));
        assert_eq!("-10s".parse(), Ok(Shift { back: true, by: Span::from_secs(10) }));
        assert_eq!("0.3%".parse(), Ok(Ratio { numerator: 3, denominator: 1_000 }));
        assert_eq!("50%".parse(), Ok(Ratio { numerator: 50, denominator: 100 }));
        assert_eq!("3/ms".parse(), Ok(Rate { count: 3, per: Span::from_millis(1) }));
        assert_eq!("2MiB/s".parse(), Ok(Bandwidth(2_097_152)));
    }

    #[test]
    fn what_is_not_a_quantity_is_refused() {
        for text in [
            "",
            "5",
            "s",
            ".s",
            "-5s",
            "1,5s",
            "1.2.3s",
            "0.5ns",
            "1m30",
            "5s5s",
            "1s 2min",
            "5 sx",
            "20000000000s",
        ] {
            assert!(text.parse::<Span>().is_err(), "{text}");
        }
        for text in ["", "3", "3/0", "4/3", "-1/3", "+1/3", "101%", "%", "0.%", "1/2/3"] {
            assert!(text.parse::<Ratio>().is_err(), "{text}");
        }
        for text in ["16384", "5-4", "-", "1-", "a"] {
            assert!(text.parse::<SlotRange>().is_err(), "{text}");
        }
        assert!("0/s".parse::<Rate>().is_err() && "0B/s".parse::<Bandwidth>().is_err());
    }

    #[test]
    fn quantities_are_read_as_people_type_them() {
        for text in
            ["90s", "90 s", "1.5min", "1.5m", "1m30s", "1 min 30 sec", " 90 Seconds ", ".025h", "90000.0MS"]
        {
            assert_eq!(text.parse(), Ok(Span::from_secs(90)), "{text}");
        }
        assert_eq!("-1.5 s".parse(), Ok(Shift { back: true, by: Span::from_millis(1_500) }));
        assert_eq!("99.9 %".parse(), Ok(Ratio { numerator: 999, denominator: 1_000 }));
        assert_eq!("200 / sec".parse(), Ok(Rate { count: 200, per: Span::from_secs(1) }));
        assert_eq!(("1.5 MB/s".parse(), "-50 ppm".parse()), (Ok(Bandwidth(1_500_000)), Ok(Ppm(-50))));
        let error = "90".parse::<Span>().expect_err("it has no unit");
        assert_eq!(error.help, "add a unit, as in \"90s\" or \"90ms\"");
    }

    proptest! {
        #[test]
        fn what_is_written_is_read_back(nanos: u64, back: bool, ppm in -500_000..=500_000, count in 1_u32..) {
            let span = Span::from_nanos(nanos);
            let shift = Shift { back, by: span };
            prop_assert_eq!(span.to_string().parse(), Ok(span));
            prop_assert_eq!(shift.to_string().parse(), Ok(shift));
            prop_assert_eq!(Ppm(ppm).to_string().parse(), Ok(Ppm(ppm)));
            prop_assert_eq!(Bandwidth(nanos.max(1)).to_string().parse(), Ok(Bandwidth(nanos.max(1))));
            let rate = Rate { count, per: Span::from_secs(60) };
            prop_assert_eq!(rate.to_string().parse(), Ok(rate));
        }

        #[test]
        fn no_text_makes_a_reader_panic(text in "[-+0-9./%a-zA-Zµ ]{0,24}") {
            let _ = (text.parse::<Span>(), text.parse::<Shift>(), text.parse::<Ppm>(), text.parse::<Ratio>());
            let _ = (text.parse::<Rate>(), text.parse::<Bandwidth>(), text.parse::<SlotRange>());
        }
    }
}
