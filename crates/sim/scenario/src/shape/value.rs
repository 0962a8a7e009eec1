//! Values that are not objects: quantities, words, numbers, and the texts of the format.

use std::net::IpAddr;
use std::str::FromStr;

use rcsim_protocol::bus::MessageKind;
use rcsim_protocol::{Rule, Version};

use super::{check, is_list, wrong_kind};
use crate::code::{self, Code};
use crate::diagnostic::Diagnostics;
use crate::model::{Bandwidth, Ppm, QuantityError, Rate, Ratio, Shift, Size, Span, Traffic};
use crate::source::TreeNode;
use crate::suggest::{alternatives, nearest};
use crate::table::{Quantity, ValueKind};
use crate::{rules, words};

type InvalidValue = (Code, QuantityError);
type Test = fn(&str) -> Result<(), InvalidValue>;

fn refuse(node: &TreeNode, (code, error): InvalidValue, diagnostics: &mut Diagnostics) {
    diagnostics.error(code, node.place, error.message).at(&node.pointer).help(error.help);
}

/// A text, or a list of texts.
pub(super) fn check_texts(node: &TreeNode, kind: &ValueKind, diagnostics: &mut Diagnostics) {
    let (wanted, least, test): (&str, usize, Test) = match kind {
        ValueKind::Target(_) => ("a target word, a name, or a list of them", 1, target),
        ValueKind::Messages => ("a bus message type, or a list of them", 0, bus_message),
        ValueKind::Traffic => ("a kind of message, or a list of them", 0, message),
        _ => ("text, or a list of lines", 0, |_| Ok(())),
    };
    if is_list(node) && node.elements().len() < least {
        return wrong_kind(node, wanted, diagnostics);
    }
    let texts = if is_list(node) { node.elements() } else { std::slice::from_ref(node) };
    for element in texts {
        match element.text().map(test) {
            None => wrong_kind(element, wanted, diagnostics),
            Some(Err(refused)) => refuse(element, refused, diagnostics),
            Some(Ok(())) => (),
        }
    }
}

pub(super) fn check_quantiles(node: &TreeNode, diagnostics: &mut Diagnostics) {
    if !is_list(node) {
        return wrong_kind(node, "a list of pairs of percentile and duration", diagnostics);
    }
    let before = diagnostics.iter().count();
    for point in node.elements() {
        match point.elements() {
            [percentile, span] => {
                if permille(percentile).is_none() {
                    let wanted =
                        "a percentile (a whole number from 0 to 100, or text with tenths such as \"99.9%\")";
                    wrong_kind(percentile, wanted, diagnostics);
                }
                check_scalar(span, &ValueKind::Quantity(Quantity::Span), diagnostics);
            }
            _ => wrong_kind(point, "a pair of percentile and duration", diagnostics),
        }
    }
    if diagnostics.iter().count() == before && !are_quantiles(node) {
        let message = "percentiles must ascend from 0 to 100, and the durations with them".to_owned();
        diagnostics.error(code::ENDS_FIRST, node.place, message).at(&node.pointer);
    }
}

/// A percentile in tenths of a percent.
fn permille(node: &TreeNode) -> Option<u16> {
    if let Some(number) = node.number().and_then(|number| number.parse::<u16>().ok()) {
        return (number <= 100).then_some(number * 10);
    }
    let ratio: Ratio = node.text()?.parse().ok()?;
    let scaled = u64::from(ratio.numerator) * 1_000;
    let exact = scaled % u64::from(ratio.denominator) == 0;
    exact.then_some((scaled / u64::from(ratio.denominator)) as u16)
}

/// A point of a measured distribution: percentile in tenths of a percent, and value.
pub(crate) fn quantile(point: &TreeNode) -> Option<(u16, Span)> {
    match point.elements() {
        [percentile, span] => Some((permille(percentile)?, span.text()?.parse().ok()?)),
        _ => None,
    }
}

/// Whether the points of a measured distribution are complete and ascend.
fn are_quantiles(node: &TreeNode) -> bool {
    let points: Vec<(u16, Span)> = node.elements().iter().filter_map(quantile).collect();
    let ascends = points.windows(2).all(|pair| pair[0].0 < pair[1].0 && pair[0].1 <= pair[1].1);
    ascends
        && points.first().is_some_and(|first| first.0 == 0)
        && points.last().is_some_and(|last| last.0 == 1_000)
}

/// The plain half of a kind that may also be an object: the message names both.
pub(super) fn check_or(node: &TreeNode, plain: &ValueKind, other: &ValueKind, diagnostics: &mut Diagnostics) {
    let fits = match plain {
        ValueKind::Whole(..) => node.number().is_some(),
        _ => node.text().is_some(),
    };
    if fits {
        return check(node, plain, diagnostics);
    }
    let object = match other {
        ValueKind::List(..) => return wrong_kind(node, &format!("{} or a list", wanted(plain)), diagnostics),
        ValueKind::Object(object) => object.name,
        ValueKind::Union(union) => union().name,
        _ => "object",
    };
    wrong_kind(node, &format!("{} or an object ({object})", wanted(plain)), diagnostics);
}

/// What a plain value should be, in words.
fn wanted(kind: &ValueKind) -> &'static str {
    match kind {
        ValueKind::Flag => "true or false",
        ValueKind::Yes => "true",
        ValueKind::Whole(..) | ValueKind::Integer => "a whole number",
        ValueKind::Seed => "a seed (a whole number, or text with one)",
        ValueKind::Quantity(Quantity::Span) => "a duration such as \"250ms\"",
        ValueKind::Quantity(Quantity::Shift) => "a signed duration such as \"-10s\"",
        ValueKind::Quantity(Quantity::Ppm) => "a drift such as \"200ppm\"",
        ValueKind::Quantity(Quantity::Ratio) => "a ratio such as \"3/1000\"",
        ValueKind::Quantity(Quantity::Rate) => "a rate such as \"200/s\"",
        ValueKind::Quantity(Quantity::Size) => "a size such as \"20GB\"",
        ValueKind::Quantity(Quantity::Bandwidth) => "a bandwidth such as \"10MB/s\"",
        ValueKind::Event => "the name of an event",
        ValueKind::Reason => "the reason of an event",
        ValueKind::Finding => "the name of a finding",
        ValueKind::Weakness => "the name of a harm, a weakness or a finding",
        ValueKind::Slots => "slots such as \"0-5460\"",
        ValueKind::OwnSlots => "slots such as \"0-5460\", or \"none\"",
        ValueKind::Anchor => "the name of an action or the id of an entry",
        ValueKind::Name(_) => "a name",
        ValueKind::Ip => "an IP address such as \"172.19.0.2\"",
        ValueKind::Safeguard => "the name of a safeguard",
        ValueKind::HostName => "the name of a host",
        ValueKind::Word(_) => "a word",
        _ => "text",
    }
}

pub(super) fn check_scalar(node: &TreeNode, kind: &ValueKind, diagnostics: &mut Diagnostics) {
    let verdict = match kind {
        ValueKind::Flag => node.flag().map(|_| Ok(())),
        ValueKind::Yes => node.flag().map(only_true),
        ValueKind::Whole(least, most) => node.number().map(|number| whole(number, *least, *most)),
        ValueKind::Integer => node.number().map(integer),
        ValueKind::Seed => {
            node.text().or(node.number()).map(|text| seed(text).map(|_| ()).ok_or_else(|| bad_seed(text)))
        }
        _ => node.text().map(|text| check_text(text, kind)),
    };
    match verdict {
        None => wrong_kind(node, wanted(kind), diagnostics),
        Some(Err(refused)) => refuse(node, refused, diagnostics),
        Some(Ok(())) if matches!(kind, ValueKind::Word(known) if !names_model(node.text(), known)) => {
            warn_of_stand_in(node, diagnostics)
        }
        Some(Ok(())) => (),
    }
}

fn only_true(flag: bool) -> Result<(), InvalidValue> {
    let message = "this key can only be true".to_owned();
    let help = "to do without the action, remove its whole entry from the timeline".to_owned();
    flag.then_some(()).ok_or((code::BAD_VALUE, QuantityError { message, help }))
}

fn names_model(text: Option<&str>, known: &[(&str, &str)]) -> bool {
    text.and_then(Version::typed).is_some_and(|version| known.iter().any(|(word, _)| *word == version.name()))
}

fn warn_of_stand_in(node: &TreeNode, diagnostics: &mut Diagnostics) {
    if let Some(message) =
        node.text().and_then(Version::without_own_model).and_then(Version::stand_in_warning)
    {
        let help = "to run the release itself, give its binary with --server".to_owned();
        diagnostics.warning(code::STAND_IN, node.place, message).at(&node.pointer).help(help);
    }
}

fn check_text(text: &str, kind: &ValueKind) -> Result<(), InvalidValue> {
    let bad = |error| (code::BAD_VALUE, error);
    match kind {
        ValueKind::Quantity(quantity) => readable(*quantity, text).map_err(bad),
        ValueKind::Word(known) => word(text, known),
        ValueKind::Name(_) if !words::is_name(text) => Err(bad(QuantityError {
            message: format!("\"{text}\" cannot be a name"),
            help: "a name has letters, digits, - and _, begins with a letter, and must not be a target word \
             such as \"all\""
                .to_owned(),
        })),
        ValueKind::Slots => words::slots(text).map(|_| ()).map_err(|error| (code::BAD_SLOT, error)),
        ValueKind::OwnSlots => words::own_slots(text).map(|_| ()).map_err(|error| (code::BAD_SLOT, error)),
        ValueKind::Ip if text.parse::<IpAddr>().is_err() => Err(bad(QuantityError {
            message: format!("cannot read \"{text}\" as an IP address"),
            help: "write an address such as \"172.19.0.2\"".to_owned(),
        })),
        ValueKind::HostName if !words::is_host_name(text) => Err(bad(QuantityError {
            message: format!("\"{text}\" cannot be the name of a host"),
            help: "a host name has letters, digits, -, _ and ., and must not be an IP address".to_owned(),
        })),
        ValueKind::Anchor => words::anchor(text).map(|_| ()).map_err(bad),
        ValueKind::Safeguard if Rule::named(text).is_none() => {
            let refused = rules::unknown(text);
            Err((code::UNKNOWN_RULE, QuantityError { message: refused.message, help: refused.help }))
        }
        _ => Ok(()),
    }
}

fn readable(quantity: Quantity, text: &str) -> Result<(), QuantityError> {
    fn reads<T: FromStr<Err = QuantityError>>(text: &str) -> Result<(), QuantityError> {
        text.parse::<T>().map(|_| ())
    }
    match quantity {
        Quantity::Span => text.parse().and_then(crate::limited_duration).map(|_| ()),
        Quantity::Shift => reads::<Shift>(text),
        Quantity::Ppm => reads::<Ppm>(text),
        Quantity::Ratio => reads::<Ratio>(text),
        Quantity::Rate => reads::<Rate>(text),
        Quantity::Size => reads::<Size>(text),
        Quantity::Bandwidth => reads::<Bandwidth>(text),
    }
}

fn whole(text: &str, least: u64, most: u64) -> Result<(), InvalidValue> {
    match text.parse::<u64>() {
        Ok(number) if (least..=most).contains(&number) => Ok(()),
        Ok(_) if least == most => Err(out_of_range(text, format!("only {least} is allowed"))),
        Ok(_) if most == u64::MAX => Err(out_of_range(text, format!("it must be at least {least}"))),
        _ => Err(out_of_range(text, format!("it must be a whole number from {least} to {most}"))),
    }
}

fn integer(text: &str) -> Result<(), InvalidValue> {
    let help = || format!("it must be a whole number from {} to {}", i64::MIN, i64::MAX);
    text.parse::<i64>().map(|_| ()).map_err(|_| out_of_range(text, help()))
}

fn out_of_range(text: &str, help: String) -> InvalidValue {
    (code::OUT_OF_RANGE, QuantityError { message: format!("{text} is not allowed here"), help })
}

/// The seed that a text or number means.
pub(crate) fn seed(text: &str) -> Option<u64> {
    let text = text.replace('_', "");
    let digits = |text: &str| text.starts_with(|letter: char| letter.is_ascii_hexdigit());
    match text.strip_prefix("0x") {
        Some(hex) => u64::from_str_radix(Some(hex).filter(|hex| digits(hex))?, 16).ok(),
        None => Some(&text).filter(|text| digits(text))?.parse().ok(),
    }
}

fn bad_seed(text: &str) -> InvalidValue {
    let message = format!("cannot read \"{text}\" as a seed");
    let help = "a seed is a whole number below 2^64, decimal or with 0x: 42, \"0x51ed_270b\"".to_owned();
    (code::BAD_VALUE, QuantityError { message, help })
}

fn word(text: &str, known: &[(&str, &str)]) -> Result<(), InvalidValue> {
    let meant = Version::typed_or_stand_in(text).map_or(text, |version| version.name());
    if names_model(Some(text), known) || known.iter().any(|(word, _)| *word == meant) {
        return Ok(());
    }
    let (code, mut error) = unknown_word(text, known.iter().map(|(word, _)| *word));
    // The nearest spelling of a release need not have the nearest behaviour.
    if known.iter().any(|(word, _)| Version::named(word).is_some()) {
        error.help =
            format!("the simulated versions are {}", alternatives(known.iter().map(|(word, _)| *word)));
    }
    Err((code, error))
}

fn unknown_word<'a>(text: &str, known: impl Iterator<Item = &'a str> + Clone) -> InvalidValue {
    let help = match nearest(text, known.clone()) {
        Some(near) => format!("did you mean \"{near}\"?"),
        None => format!("expected {}", alternatives(known)),
    };
    (code::UNKNOWN_WORD, QuantityError { message: format!("unknown word \"{text}\""), help })
}

fn target(text: &str) -> Result<(), InvalidValue> {
    words::target(text).map(|_| ()).map_err(|error| (code::BAD_VALUE, error))
}

fn bus_message(text: &str) -> Result<(), InvalidValue> {
    match MessageKind::from_name(text) {
        Some(_) => Ok(()),
        None => Err(unknown_message(text, MessageKind::ALL.iter().map(|kind| kind.name()))),
    }
}

fn message(text: &str) -> Result<(), InvalidValue> {
    match Traffic::from_word(text) {
        Some(_) => Ok(()),
        None => Err(unknown_message(text, Traffic::all().map(Traffic::word))),
    }
}

/// Redis' source has longer names for two messages than CLUSTER INFO.
fn unknown_message<'a>(text: &str, known: impl Iterator<Item = &'a str> + Clone) -> InvalidValue {
    let (code, mut error) = unknown_word(text, known);
    match text {
        "failover-auth-request" | "auth-request" => error.help = "did you mean \"auth-req\"?".to_owned(),
        "failover-auth-ack" | "vote" => error.help = "did you mean \"auth-ack\"?".to_owned(),
        _ => {}
    }
    (code, error)
}
