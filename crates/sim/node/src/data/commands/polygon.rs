//! The area of GEOSEARCH BYPOLYGON. Its edges are straight lines on the map, not great circles.
//!
//! Rules: DV-92.

use rcsim_protocol::{Command, Reply};

use super::geo::parse_coordinates;
use super::geohash::{Coordinates, MapArea};
use crate::text::arguments::integer;

/// The vertices of a polygon; at least three.
#[derive(Clone, Debug)]
pub(super) struct Polygon(Vec<Coordinates>);

impl Polygon {
    /// Parses `count longitude latitude…`, which begins at `index`.
    pub(super) fn parse(command: &Command, index: usize) -> Result<Polygon, Reply> {
        let count = integer(command, index).and_then(|count| i32::try_from(count).ok());
        let count =
            usize::try_from(count.ok_or_else(|| Reply::err("invalid number of vertices"))?).unwrap_or(0);
        if count < 3 || count > (command.len() - index - 1) / 2 {
            return Err(Reply::err("GEOSEARCH BYPOLYGON must have at least 3 vertices"));
        }
        (0..count)
            .map(|it| parse_coordinates(command, index + 1 + 2 * it))
            .collect::<Result<_, _>>()
            .map(Polygon)
    }

    /// The number of arguments that describe the polygon.
    pub(super) fn argument_count(&self) -> usize {
        1 + 2 * self.0.len()
    }

    /// The point from which distances are measured: the mean direction of the vertices from the center of the earth.
    pub(super) fn center(&self) -> Coordinates {
        let sum = |part: fn(f64, f64) -> f64| -> f64 {
            self.0.iter().map(|it| part(it.longitude.to_radians(), it.latitude.to_radians())).sum()
        };
        let x = sum(|longitude, latitude| libm::cos(latitude) * libm::cos(longitude));
        let y = sum(|longitude, latitude| libm::cos(latitude) * libm::sin(longitude));
        let z = sum(|_, latitude| libm::sin(latitude));
        Coordinates {
            longitude: libm::atan2(y, x).to_degrees(),
            latitude: libm::atan2(z, (x * x + y * y).sqrt()).to_degrees(),
        }
    }

    /// The bounding box.
    pub(super) fn bounds(&self) -> MapArea {
        let span = |part: fn(&Coordinates) -> f64| {
            self.0
                .iter()
                .map(part)
                .fold([f64::MAX, f64::MIN], |[least, most], it| [least.min(it), most.max(it)])
        };
        let [west, east] = span(|it| it.longitude);
        let [south, north] = span(|it| it.latitude);
        MapArea { west, east, south, north }
    }

    /// Whether a position is inside, by the even-odd rule: a ray to the east crosses an odd number of edges.
    pub(super) fn contains(&self, place: Coordinates) -> bool {
        let is_crossed = |(from, to): &(&Coordinates, &Coordinates)| {
            let east = (from.longitude - to.longitude) * (place.latitude - to.latitude)
                / (from.latitude - to.latitude);
            (from.latitude > place.latitude) != (to.latitude > place.latitude)
                && place.longitude < to.longitude + east
        };
        self.0.iter().zip(self.0.iter().cycle().skip(1)).filter(is_crossed).count() % 2 == 1
    }
}
