//! The GEO commands. A position is stored as a geohash in the score of a sorted set; GEOADD is propagated as ZADD.

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use super::geohash::Coordinates;
use super::sorted_sets::zadd;
use crate::data::keyspace::SortedSetValue;
use crate::text::arguments::{ReplyResult, syntax_error, word};
use crate::text::numbers::float;

/// The names of distance units, with their lengths in meters.
const UNITS: [(&str, f64); 4] = [("m", 1.0), ("km", 1000.0), ("ft", 0.3048), ("mi", 1609.34)];

/// Parses the unit argument at `index`, and returns its length in meters.
pub(super) fn parse_unit(command: &Command, index: usize) -> Result<f64, Reply> {
    let known = UNITS.iter().find(|(name, _)| command.is(index, name)).map(|(_, length)| *length);
    known.ok_or_else(|| Reply::err("unsupported unit provided. please use M, KM, FT, MI"))
}

/// Parses longitude and latitude from the two arguments at `index`.
pub(super) fn parse_coordinates(command: &Command, index: usize) -> Result<Coordinates, Reply> {
    let number = |index| float(word(command, index)).ok_or_else(|| Reply::err("value is not a valid float"));
    let place = Coordinates { longitude: number(index)?, latitude: number(index + 1)? };
    if place.is_on_map() {
        return Ok(place);
    }
    let Coordinates { longitude, latitude } = place;
    Err(Reply::err(format_args!("invalid longitude,latitude pair {longitude:.6},{latitude:.6}")))
}

/// Formats a distance for a reply, with four decimals.
pub(super) fn distance_reply(meters: f64, unit: f64) -> Reply {
    Reply::bulk(format!("{:.4}", meters / unit))
}

/// Formats longitude and latitude for a reply, without trailing zeros.
pub(super) fn coordinates(place: Coordinates) -> Reply {
    let digits = |number: f64| {
        let text = format!("{number:.17}");
        Reply::Double(text.trim_end_matches('0').trim_end_matches('.').to_owned().into())
    };
    Reply::Array(vec![digits(place.longitude), digits(place.latitude)])
}

/// `GEOADD key [NX | XX] [CH] longitude latitude member...`
pub(crate) fn geoadd(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let is_option = |index: &usize| ["nx", "xx", "ch"].iter().any(|option| command.is(*index, option));
    let first = (2..command.len()).take_while(is_option).count() + 2;
    let says = |option: &str| (2..first).any(|index| command.is(index, option));
    if !(command.len() - first).is_multiple_of(3) || says("nx") && says("xx") {
        return Err(syntax_error());
    }
    let mut words: Vec<Vec<u8>> = vec![b"zadd".to_vec()];
    words.extend((1..first).map(|index| word(command, index).to_vec()));
    for index in (first..command.len()).step_by(3) {
        let score = parse_coordinates(command, index)?.score() as u64;
        words.extend([score.to_string().into_bytes(), word(command, index + 2).to_vec()]);
    }
    let added = Command::new(&words);
    cx.propagate_as(&added.words().collect::<Vec<_>>());
    zadd(cx, &added)
}

/// The coordinates of each member that the command names; `None` for a missing member.
fn member_coordinates(cx: &mut KeyContext<'_>, command: &Command) -> Result<Vec<Option<Coordinates>>, Reply> {
    let set = cx.collection::<SortedSetValue>(word(command, 1))?;
    let score = |member: &[u8]| set.and_then(|set| set.score(member));
    Ok(command.words().skip(2).map(|member| score(member).map(Coordinates::of_score)).collect())
}

pub(crate) fn geopos(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let places = member_coordinates(cx, command)?.into_iter();
    Ok(Reply::Array(places.map(|place| place.map_or(Reply::NullArray, coordinates)).collect()))
}

pub(crate) fn geohash(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let places = member_coordinates(cx, command)?.into_iter();
    let text = |place: Coordinates| Reply::bulk(place.geohash());
    Ok(Reply::Array(places.map(|place| place.map_or(Reply::Null, text)).collect()))
}

pub(crate) fn geodist(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let unit = match command.len() {
        4 => 1.0,
        5 => parse_unit(command, 4)?,
        _ => return Err(syntax_error()),
    };
    let places = member_coordinates(cx, command)?;
    let both = places[0].zip(places[1]);
    Ok(both.map_or(Reply::Null, |(one, other)| distance_reply(one.distance(other), unit)))
}
