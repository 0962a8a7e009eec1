//! Geohashes: the bits of longitude and latitude, interleaved. Positions with the same leading bits lie in the same cell
//! of the map, so a range of scores finds nearby members.

use rcsim_protocol::SharedSort;

use std::f64::consts::PI;

/// The number of geohash bits per coordinate.
pub(super) const STEPS: u32 = 26;
/// The radius of the earth, in meters.
const EARTH_RADIUS: f64 = 6_372_797.560856;
/// The highest latitude of the Web Mercator map, in degrees.
const NORTH_END: f64 = 85.05112878;
/// The most cells that a search reads. More cells fit its area better, but each costs two lookups.
const MAX_CELLS: i64 = 16;
const LETTERS: &[u8; 32] = b"0123456789bcdefghjkmnpqrstuvwxyz";

/// A position on the earth, in degrees.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Coordinates {
    pub(super) longitude: f64,
    pub(super) latitude: f64,
}

/// A geohash cell: its column and row in a grid of `2^steps` by `2^steps`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Cell {
    column: u32,
    row: u32,
    steps: u32,
}

/// A bounding box, in degrees. It may extend beyond the map; longitudes then continue across the date line.
#[derive(Clone, Copy, Debug)]
pub(super) struct MapArea {
    pub(super) west: f64,
    pub(super) east: f64,
    pub(super) south: f64,
    pub(super) north: f64,
}

impl Coordinates {
    /// Whether the coordinates are within the range that Redis accepts.
    pub(super) fn is_on_map(self) -> bool {
        self.longitude.abs() <= 180.0 && self.latitude.abs() <= NORTH_END
    }

    /// Decodes a score to the center of its geohash cell.
    pub(super) fn of_score(score: f64) -> Coordinates {
        let area = Cell::of_bits(score as u64, STEPS).area();
        // A position on the east or north edge of the map is in a cell beyond that edge.
        Coordinates {
            longitude: ((area.west + area.east) / 2.0).min(180.0),
            latitude: ((area.south + area.north) / 2.0).min(NORTH_END),
        }
    }

    /// Encodes the position as the score of a sorted set.
    pub(super) fn score(self) -> f64 {
        Cell::containing(self, STEPS).bits() as f64
    }

    /// The great-circle distance to another position, in meters.
    pub(super) fn distance(self, other: Coordinates) -> f64 {
        EARTH_RADIUS * self.central_angle(other)
    }

    pub(super) fn distance_in_latitude(self, other: Coordinates) -> f64 {
        self.distance(Coordinates { latitude: other.latitude, ..self })
    }

    /// The angle between two positions at the center of the earth, in radians. On a meridian it is the difference of the
    /// latitudes, which the haversine formula would blur in the last digits that STOREDIST shows.
    fn central_angle(self, other: Coordinates) -> f64 {
        let [from, to] = [self, other].map(|place| place.latitude.to_radians());
        match [to - from, other.longitude.to_radians() - self.longitude.to_radians()] {
            [north, 0.0] => north.abs(),
            differences => {
                let [north, east] = differences.map(|angle| libm::sin(angle / 2.0));
                2.0 * libm::asin((north * north + libm::cos(from) * libm::cos(to) * east * east).sqrt())
            }
        }
    }

    /// An area with every position that is at most `aside` meters to the east or west of this one, and at most `up`
    /// meters to the north or south.
    ///
    /// By the haversine formula, two positions at a distance d, with latitudes no nearer to a pole than φ, have
    /// sin(Δλ / 2) ≤ sin(d / 2R) / cos φ, where Δλ is the difference of their longitudes.
    pub(super) fn surroundings(self, aside: f64, up: f64) -> MapArea {
        let rise = (up / EARTH_RADIUS).to_degrees().min(180.0);
        let nearest_to_pole = (self.latitude.abs() + rise).min(90.0).to_radians();
        let sine = libm::sin((aside / EARTH_RADIUS).min(PI) / 2.0) / libm::cos(nearest_to_pole);
        // Near 1, the arcsine magnifies rounding errors.
        let turn = if sine < 0.999 { 2.0 * libm::asin(sine).to_degrees() } else { 180.0 };
        MapArea {
            west: self.longitude - turn,
            east: self.longitude + turn,
            south: self.latitude - rise,
            north: self.latitude + rise,
        }
    }

    /// The standard geohash string, whose grid reaches the poles. Its eleventh letter is always 0, because Redis stores
    /// too few bits.
    pub(super) fn geohash(self) -> String {
        let whole = f64::from(1 << STEPS);
        let column = ((self.longitude + 180.0) / 360.0 * whole) as u32;
        let row = ((self.latitude + 90.0) / 180.0 * whole) as u32;
        let bits = Cell { column, row, steps: STEPS }.bits();
        let letter = |index: u32| char::from(LETTERS[(bits >> (47 - 5 * index) & 0x1f) as usize]);
        (0..10).map(letter).chain(['0']).collect()
    }
}

/// Spreads the bits of a number to the even bit positions.
fn spread_to_even_bits(number: u32) -> u64 {
    (0..32).fold(0, |spread, bit| spread | u64::from(number >> bit & 1) << (2 * bit))
}

/// Collects the bits at even positions into a number.
fn gather_even_bits(bits: u64) -> u32 {
    (0..32).fold(0, |number, bit| number | ((bits >> (2 * bit) & 1) as u32) << bit)
}

impl Cell {
    pub(super) fn containing(place: Coordinates, steps: u32) -> Cell {
        let whole = f64::from(1_u32 << steps);
        let column = ((place.longitude + 180.0) / 360.0 * whole) as u32;
        let row = ((place.latitude + NORTH_END) / (2.0 * NORTH_END) * whole) as u32;
        Cell { column, row, steps }
    }

    fn of_bits(bits: u64, steps: u32) -> Cell {
        Cell { column: gather_even_bits(bits >> 1), row: gather_even_bits(bits), steps }
    }

    fn bits(self) -> u64 {
        spread_to_even_bits(self.column) << 1 | spread_to_even_bits(self.row)
    }

    /// The range of scores of all positions in this cell.
    pub(super) fn scores(self) -> std::ops::Range<f64> {
        let shift = 2 * (STEPS - self.steps);
        (self.bits() << shift) as f64..((self.bits() + 1) << shift) as f64
    }

    pub(super) fn area(self) -> MapArea {
        let whole = f64::from(1_u32 << self.steps);
        let east_of = |column: u32| f64::from(column) / whole * 360.0 - 180.0;
        let north_of = |row: u32| f64::from(row) / whole * (2.0 * NORTH_END) - NORTH_END;
        MapArea {
            west: east_of(self.column),
            east: east_of(self.column + 1),
            south: north_of(self.row),
            north: north_of(self.row + 1),
        }
    }

    /// The cells that overlap an area, in the finest grid that needs at most [`MAX_CELLS`], in the order of their scores.
    ///
    /// As on real servers, a position exactly on the east or north edge of the map is only found if `middle`, the center
    /// of the search, is on that edge too.
    pub(super) fn covering(area: MapArea, middle: Coordinates) -> Vec<Cell> {
        // The first and last line of the finest grid, with one to spare against rounding errors.
        let lines = |from: f64, to: f64, end: f64| {
            let line = |degrees: f64| ((degrees + end) / (2.0 * end) * f64::from(1 << STEPS)).floor() as i64;
            [line(from) - 1, line(to) + 1]
        };
        let columns = lines(area.west, area.east, 180.0);
        let rows = lines(area.south, area.north, NORTH_END).map(|row| row.clamp(0, (1 << STEPS) - 1));
        let in_grid = |lines: [i64; 2], steps: u32| lines.map(|line| line >> (STEPS - steps));
        let count = |steps: u32| -> i64 {
            [columns, rows]
                .map(|it| in_grid(it, steps))
                .iter()
                .map(|[first, last]| last - first + 1)
                .product()
        };
        let steps = (1..=STEPS).rev().find(|steps| count(*steps) <= MAX_CELLS).unwrap_or(0);
        let [west, east] = in_grid(columns, steps);
        let [south, north] = in_grid(rows, steps);
        let mut cells = vec![Cell::containing(middle, steps)];
        for column in (west..=east).map(|column| column.rem_euclid(1 << steps) as u32) {
            cells.extend((south..=north).map(|row| Cell { column, row: row as u32, steps }));
        }
        cells.shared_sort_by_key(|cell| cell.bits());
        cells.dedup();
        cells
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a running 7.0.15 said of Palermo and Catania.
    #[test]
    fn places_are_kept_and_told_as_by_the_server() {
        let palermo = Coordinates { longitude: 13.361389, latitude: 38.115556 };
        let catania = Coordinates { longitude: 15.087269, latitude: 37.502669 };
        assert_eq!((palermo.score(), catania.score()), (3479099956230698.0, 3479447370796909.0));
        let [palermo, catania] = [palermo, catania].map(|place| Coordinates::of_score(place.score()));
        assert_eq!(
            (palermo.geohash(), catania.geohash()),
            ("sqc8b49rny0".to_owned(), "sqdtr74hyu0".to_owned())
        );
        assert_eq!(format!("{:.4}", palermo.distance(catania)), "166274.1516");
        assert_eq!(
            format!("{:.17} {:.17}", palermo.longitude, palermo.latitude),
            "13.36138933897018433 38.11555639549629859"
        );
    }
}
