//! GEOSEARCH and the older GEORADIUS: finding the members within a circle, a rectangle or a polygon.

use rcsim_protocol::{Change, Command, Reply, SharedSort};

use super::KeyContext;
use super::access::as_collection;
use super::geo::{coordinates, distance_reply, parse_coordinates, parse_unit};
use super::geohash::{Cell, Coordinates, MapArea};
use super::polygon::Polygon;
use crate::data::keyspace::{Bytes, SortedSetValue};
use crate::data::limits::sorted_set_limits;
use crate::text::arguments::{ReplyResult, argument_for_error, required_integer, syntax_error, word};
use crate::text::numbers::float;

/// The area to search; all lengths are in meters.
#[derive(Clone, Debug)]
enum Shape {
    Circle { radius: f64 },
    Box { width: f64, height: f64 },
    Polygon(Polygon),
}

/// The search command, which decides the syntax of the arguments.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    /// GEORADIUS: around a point.
    Point,
    /// GEORADIUSBYMEMBER: around a member.
    Member,
    /// GEOSEARCH: the center is given by FROMMEMBER or FROMLONLAT.
    Search,
}

/// The parsed options of a geo search: area, output and order.
struct SearchOptions {
    middle: Option<Coordinates>,
    /// The area, and the length in meters of the unit for distances in the reply.
    shape: Option<(Shape, f64)>,
    with_distance: bool,
    with_hash: bool,
    with_coordinates: bool,
    /// COUNT: the maximum number of members; 0 means no limit.
    count: usize,
    /// ANY: return the first members found instead of the nearest.
    any: bool,
    order: Option<DistanceOrder>,
    /// The destination key of STORE or GEOSEARCHSTORE.
    store: Option<Bytes>,
    stores_distance: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum DistanceOrder {
    NearestFirst,
    FarthestFirst,
}

/// A member that lies within the search area.
struct Found {
    member: Bytes,
    score: f64,
    meters: f64,
}

impl Shape {
    /// A bounding box.
    fn bounds(&self, middle: Coordinates) -> MapArea {
        match *self {
            Shape::Circle { radius } => middle.surroundings(radius, radius),
            Shape::Box { width, height } => middle.surroundings(width / 2.0, height / 2.0),
            Shape::Polygon(ref polygon) => polygon.bounds(),
        }
    }

    /// The distance of a position from the center, or `None` if it lies outside the area.
    fn distance(&self, middle: Coordinates, place: Coordinates) -> Option<f64> {
        match *self {
            Shape::Polygon(ref polygon) => polygon.contains(place).then(|| middle.distance(place)),
            Shape::Circle { radius } => Some(middle.distance(place)).filter(|meters| *meters <= radius),
            Shape::Box { width, height } => {
                let beside = Coordinates { latitude: place.latitude, ..middle };
                let is_in = middle.distance_in_latitude(place) <= height / 2.0
                    && place.distance(beside) <= width / 2.0;
                is_in.then(|| middle.distance(place))
            }
        }
    }
}

/// Parses a radius, width or height; `name` appears in the error.
fn parse_length(command: &Command, index: usize, name: &str) -> Result<f64, Reply> {
    let read = float(word(command, index));
    read.ok_or_else(|| Reply::err(format_args!("need numeric {name}")))
}

fn parse_radius(command: &Command, index: usize) -> Result<(Shape, f64), Reply> {
    let radius = parse_length(command, index, "radius")?;
    if radius < 0.0 {
        return Err(Reply::err("radius cannot be negative"));
    }
    let unit = parse_unit(command, index + 1)?;
    Ok((Shape::Circle { radius: radius * unit }, unit))
}

fn parse_box(command: &Command, index: usize) -> Result<(Shape, f64), Reply> {
    let width = parse_length(command, index, "width")?;
    let height = parse_length(command, index + 1, "height")?;
    if width < 0.0 || height < 0.0 {
        return Err(Reply::err("height or width cannot be negative"));
    }
    let unit = parse_unit(command, index + 2)?;
    Ok((Shape::Box { width: width * unit, height: height * unit }, unit))
}

pub(crate) fn georadius(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    run_geo_search(cx, command, 1, Form::Point, true)
}

pub(crate) fn georadius_ro(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    run_geo_search(cx, command, 1, Form::Point, false)
}

pub(crate) fn georadiusbymember(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    run_geo_search(cx, command, 1, Form::Member, true)
}

pub(crate) fn georadiusbymember_ro(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    run_geo_search(cx, command, 1, Form::Member, false)
}

pub(crate) fn geosearch(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    run_geo_search(cx, command, 1, Form::Search, false)
}

pub(crate) fn geosearchstore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    run_geo_search(cx, command, 2, Form::Search, true)
}

/// Runs a geo search on the key in the argument at index `source`.
fn run_geo_search(
    cx: &mut KeyContext<'_>,
    command: &Command,
    source: usize,
    form: Form,
    stores: bool,
) -> ReplyResult {
    cx.begin_reading_sources();
    let options = parse_search_options(cx, command, source, form, stores)?;
    let set = as_collection::<SortedSetValue>(cx.look_up_untracked(word(command, source)))?;
    let (Some(_), Some(middle), Some((shape, unit))) = (&set, options.middle, options.shape.clone()) else {
        return Ok(match &options.store {
            Some(key) => {
                cx.store_result(key, SortedSetValue::default());
                Reply::Integer(0)
            }
            None => Reply::Array(Vec::new()),
        });
    };
    let most = if options.any { options.count } else { 0 };
    let mut found = set.map(|set| find_members_in_shape(set, middle, &shape, most)).unwrap_or_default();
    let by_distance = |one: &Found, other: &Found| one.meters.total_cmp(&other.meters);
    match options.order {
        Some(DistanceOrder::NearestFirst) => found.shared_sort_by(by_distance),
        Some(DistanceOrder::FarthestFirst) => found.shared_sort_by(|one, other| by_distance(other, one)),
        None => {}
    }
    if options.count > 0 {
        found.truncate(options.count);
    }
    if let Some(key) = &options.store {
        return Ok(store_geo_result(cx, key, &found, options.stores_distance.then_some(unit)));
    }
    Ok(Reply::Array(found.iter().map(|place| options.reply(place, unit)).collect()))
}

/// Stores the search result as a sorted set. The scores are distances in `unit` if given, otherwise geohashes.
fn store_geo_result(cx: &mut KeyContext<'_>, key: &[u8], found: &[Found], unit: Option<f64>) -> Reply {
    let mut result = SortedSetValue::default();
    let limits = sorted_set_limits(cx.settings);
    for Found { member, score, meters } in found {
        result.set(member, unit.map_or(*score, |unit| meters / unit), limits);
    }
    cx.store_result(key, result);
    cx.add_dirty(found.len().max(1) - 1);
    Reply::Integer(found.len() as i64)
}

fn parse_search_options(
    cx: &mut KeyContext<'_>,
    command: &Command,
    source: usize,
    form: Form,
    stores: bool,
) -> Result<SearchOptions, Reply> {
    let has_polygons = cx.behaviour.has(Change::SearchesTakePolygons);
    let set = cx.collection::<SortedSetValue>(word(command, source))?;
    let is_search = form == Form::Search;
    let options = SearchOptions::new((is_search && stores).then(|| word(command, 1).into()));
    let mut parser = SearchParser {
        command,
        set,
        form,
        stores,
        has_polygons,
        options,
        has_middle: !is_search,
        has_shape: !is_search,
    };
    let mut index = parser.parse_fixed_arguments(source)?;
    while index < command.len() {
        index += 1 + parser.parse_option(index)?;
    }
    parser.finish()
}

/// The state while the arguments of a geo search are parsed.
struct SearchParser<'a> {
    command: &'a Command,
    /// The sorted set to search; `None` if its key does not exist.
    set: Option<&'a SortedSetValue>,
    form: Form,
    /// Whether this command may store its result.
    stores: bool,
    has_polygons: bool,
    options: SearchOptions,
    /// Whether the center and the area were given. If the key does not exist, `options` may lack them all the same.
    has_middle: bool,
    has_shape: bool,
}

impl SearchParser<'_> {
    /// Parses the center and the radius, which GEORADIUS has at fixed positions. Returns the index of the first option.
    fn parse_fixed_arguments(&mut self, source: usize) -> Result<usize, Reply> {
        match self.form {
            Form::Point => {
                self.options.middle = Some(parse_coordinates(self.command, 2)?);
                self.options.shape = Some(parse_radius(self.command, 4)?);
                Ok(6)
            }
            Form::Member => {
                self.options.middle = self.position_of_member(2)?;
                if self.set.is_some() {
                    self.options.shape = Some(parse_radius(self.command, 3)?);
                }
                Ok(5)
            }
            Form::Search => Ok(source + 1),
        }
    }

    /// Parses the option at `index`, and returns the number of its arguments.
    fn parse_option(&mut self, index: usize) -> Result<usize, Reply> {
        let command = self.command;
        let has_argument = index + 1 < command.len();
        let is_search = self.form == Form::Search;
        let is_storedist = command.is(index, "storedist");
        if self.options.parse_flag_option(command, index) {
            Ok(0)
        } else if command.is(index, "count") && has_argument {
            let count = required_integer(command, index + 1)?;
            let count = usize::try_from(count).ok().filter(|count| *count > 0);
            self.options.count = count.ok_or_else(|| Reply::err("COUNT must be > 0"))?;
            Ok(1)
        } else if !is_search && self.stores && has_argument && (command.is(index, "store") || is_storedist) {
            self.options.stores_distance = is_storedist;
            self.options.store = Some(word(command, index + 1).into());
            Ok(1)
        } else if is_search && self.stores && is_storedist {
            self.options.stores_distance = true;
            Ok(0)
        } else {
            self.parse_area_option(index)
        }
    }

    /// Parses an option of GEOSEARCH that gives the center or the area, and returns the number of its arguments. A
    /// second center or area is a syntax error, and GEORADIUS has both from the start.
    fn parse_area_option(&mut self, index: usize) -> Result<usize, Reply> {
        let command = self.command;
        let is = |name: &str, arguments: usize| command.is(index, name) && index + arguments < command.len();
        if !self.has_middle && is("frommember", 1) {
            self.options.middle = self.position_of_member(index + 1)?;
            self.has_middle = true;
            Ok(1)
        } else if !self.has_middle && is("fromlonlat", 2) {
            self.options.middle = Some(parse_coordinates(command, index + 1)?);
            self.has_middle = true;
            Ok(2)
        } else if !self.has_shape && is("byradius", 2) {
            self.options.shape = Some(parse_radius(command, index + 1)?);
            self.has_shape = true;
            Ok(2)
        } else if !self.has_shape && is("bybox", 3) {
            self.options.shape = Some(parse_box(command, index + 1)?);
            self.has_shape = true;
            Ok(3)
        } else if self.has_polygons && !self.has_middle && !self.has_shape && is("bypolygon", 2) {
            let polygon = Polygon::parse(command, index + 1)?;
            let arguments = polygon.argument_count();
            self.options.middle = Some(polygon.center());
            self.options.shape = Some((Shape::Polygon(polygon), 1.0));
            self.has_middle = true;
            self.has_shape = true;
            Ok(arguments)
        } else {
            Err(syntax_error())
        }
    }

    fn position_of_member(&self, index: usize) -> Result<Option<Coordinates>, Reply> {
        // If the key does not exist, the other options are still validated.
        let Some(set) = self.set else { return Ok(None) };
        match set.score(word(self.command, index)) {
            Some(score) => Ok(Some(Coordinates::of_score(score))),
            None if self.has_polygons => {
                let member = argument_for_error(self.command, index);
                Err(Reply::err(format_args!("member {member} does not exist")))
            }
            None => Err(Reply::err("could not decode requested zset member")),
        }
    }

    /// Checks that the options fit together.
    fn finish(self) -> Result<SearchOptions, Reply> {
        let mut options = self.options;
        let name = String::from_utf8_lossy(self.command.name()).to_ascii_lowercase();
        if options.store.is_some() && options.has_with_options() {
            let what = if self.form == Form::Search { "GEOSEARCHSTORE" } else { "STORE option in GEORADIUS" };
            return Err(Reply::err(format_args!(
                "{what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
            )));
        }
        if !self.has_middle {
            let text = format_args!("exactly one of FROMMEMBER or FROMLONLAT can be specified for {name}");
            return Err(Reply::err(text));
        }
        if !self.has_shape {
            let shapes =
                if self.has_polygons { "BYRADIUS, BYBOX and BYPOLYGON" } else { "BYRADIUS and BYBOX" };
            return Err(Reply::err(format_args!("exactly one of {shapes} can be specified for {name}")));
        }
        if options.any && options.count == 0 {
            return Err(Reply::err("the ANY argument requires COUNT argument"));
        }
        if options.count > 0 && !options.any {
            options.order = options.order.or(Some(DistanceOrder::NearestFirst));
        }
        Ok(options)
    }
}

impl SearchOptions {
    fn new(store: Option<Bytes>) -> SearchOptions {
        SearchOptions {
            middle: None,
            shape: None,
            with_distance: false,
            with_hash: false,
            with_coordinates: false,
            count: 0,
            any: false,
            order: None,
            store,
            stores_distance: false,
        }
    }

    /// Applies the argument at `index` if it is an option without a value; returns whether it was one.
    fn parse_flag_option(&mut self, command: &Command, index: usize) -> bool {
        match () {
            () if command.is(index, "withdist") => self.with_distance = true,
            () if command.is(index, "withhash") => self.with_hash = true,
            () if command.is(index, "withcoord") => self.with_coordinates = true,
            () if command.is(index, "any") => self.any = true,
            () if command.is(index, "asc") => self.order = Some(DistanceOrder::NearestFirst),
            () if command.is(index, "desc") => self.order = Some(DistanceOrder::FarthestFirst),
            () => return false,
        }
        true
    }

    fn has_with_options(&self) -> bool {
        self.with_distance || self.with_hash || self.with_coordinates
    }

    fn reply(&self, found: &Found, unit: f64) -> Reply {
        let member = Reply::bulk(&found.member);
        if !self.has_with_options() {
            return member;
        }
        let mut told = vec![member];
        told.extend(self.with_distance.then(|| distance_reply(found.meters, unit)));
        told.extend(self.with_hash.then_some(Reply::Integer(found.score as i64)));
        told.extend(self.with_coordinates.then(|| coordinates(Coordinates::of_score(found.score))));
        Reply::Array(told)
    }
}

/// Finds the members within an area, in the order of their scores; at most `most`, unless that is 0.
fn find_members_in_shape(
    set: &SortedSetValue,
    middle: Coordinates,
    shape: &Shape,
    most: usize,
) -> Vec<Found> {
    let cells = Cell::covering(shape.bounds(middle), middle).into_iter();
    let members = cells.flat_map(|cell| {
        let scores = cell.scores();
        let ranks = set.count_before(|score, _| score < scores.start)
            ..set.count_before(|score, _| score < scores.end);
        set.range(ranks)
    });
    let found = members.filter_map(|(member, score)| {
        let meters = shape.distance(middle, Coordinates::of_score(score))?;
        Some(Found { member: member.clone(), score, meters })
    });
    found.take(if most == 0 { usize::MAX } else { most }).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::data::keyspace::PackLimits;

    fn set_of(places: impl IntoIterator<Item = Coordinates>) -> SortedSetValue {
        let mut set = SortedSetValue::default();
        for (index, place) in places.into_iter().enumerate() {
            set.set(index.to_string().as_bytes(), place.score(), PackLimits { entries: 128, value: 64 });
        }
        set
    }

    fn scores_found(set: &SortedSetValue, middle: Coordinates, shape: &Shape) -> Vec<f64> {
        find_members_in_shape(set, middle, shape, 0).iter().map(|found| found.score).collect()
    }

    /// Degrees from `-end` to `end`, often near these ends.
    fn degrees(end: f64) -> impl Strategy<Value = f64> {
        let near_end = (-7.0..1.0, prop::sample::select(&[-1.0, 1.0][..]))
            .prop_map(move |(power, sign)| sign * (end - libm::pow(10.0, power)));
        prop_oneof![-end..end, near_end, Just(0.0), Just(-end)]
    }

    fn any_place() -> impl Strategy<Value = Coordinates> {
        (degrees(180.0), degrees(85.051_128))
            .prop_map(|(longitude, latitude)| Coordinates { longitude, latitude })
    }

    /// From centimeters to more than the equator.
    fn meters() -> impl Strategy<Value = f64> {
        let powers = |range: std::ops::Range<f64>| range.prop_map(|power| libm::pow(10.0, power));
        prop_oneof![5 => powers(-2.0..8.0), 5 => powers(5.5..7.7), 1 => Just(0.0), 1 => Just(f64::INFINITY)]
    }

    fn any_shape() -> impl Strategy<Value = Shape> {
        let polygon = prop::collection::vec(any_place(), 3..6).prop_map(|corners| {
            let numbers = corners.iter().flat_map(|it| [it.longitude, it.latitude]).map(|it| it.to_string());
            let command = Command::new([corners.len().to_string()].into_iter().chain(numbers));
            Shape::Polygon(Polygon::parse(&command, 0).expect("the corners are on the map"))
        });
        let rectangle = (meters(), meters()).prop_map(|(width, height)| Shape::Box { width, height });
        prop_oneof![meters().prop_map(|radius| Shape::Circle { radius }), rectangle, polygon]
    }

    proptest! {
        #[test]
        fn a_search_finds_what_a_check_of_every_member_finds(
            middle in any_place(),
            shape in any_shape(),
            far in prop::collection::vec(any_place(), 50),
            offsets in prop::collection::vec((-1.5..1.5, -1.5..1.5), 100),
        ) {
            let (aside, up) = match shape {
                Shape::Circle { radius } => (radius, radius),
                Shape::Box { width, height } => (width / 2.0, height / 2.0),
                Shape::Polygon(_) => (1e7, 1e7),
            };
            // Members around the outline of the shape. A degree of latitude is about 111 km.
            let near = offsets.iter().map(|(east, north): &(f64, f64)| {
                let latitude = (middle.latitude + north * up.min(2e7) / 111e3).clamp(-85.05, 85.05);
                let turn = east * aside.min(2e7) / 111e3 / libm::cos(latitude.to_radians());
                Coordinates { longitude: (middle.longitude + turn + 180.0).rem_euclid(360.0) - 180.0, latitude }
            });
            let set = set_of(near.chain(far).filter(|place| place.longitude < 180.0));
            let all = set.range(0..set.len()).map(|(_, score)| score);
            let inside = all.filter(|score| shape.distance(middle, Coordinates::of_score(*score)).is_some());
            prop_assert_eq!(scores_found(&set, middle, &shape), inside.collect::<Vec<_>>());
        }
    }

    #[test]
    fn a_small_search_reads_a_small_part_of_the_map_also_at_the_date_line() {
        for (longitude, latitude) in [(13.0, 38.0), (0.0, 0.0), (179.9999, 0.0), (-180.0, -85.0)] {
            let middle = Coordinates { longitude, latitude };
            let cells = Cell::covering(Shape::Circle { radius: 1000.0 }.bounds(middle), middle);
            for area in cells.iter().map(|cell| cell.area()) {
                assert!(area.east - area.west < 0.1, "{middle:?}: {area:?}");
            }
        }
    }

    /// As seen on Redis 7.0.15.
    #[test]
    fn a_member_at_longitude_180_is_only_found_from_there() {
        let edge = Coordinates { longitude: 180.0, latitude: 0.0 };
        let set = set_of([edge]);
        let circle = Shape::Circle { radius: 1e5 };
        assert_eq!(Coordinates::of_score(edge.score()).longitude, 180.0);
        assert_eq!(scores_found(&set, edge, &circle), [edge.score()]);
        assert_eq!(scores_found(&set, Coordinates { longitude: 179.9, ..edge }, &circle), [0.0; 0]);
    }
}
