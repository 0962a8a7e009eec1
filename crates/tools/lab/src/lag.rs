//! Replication lag: how much of its master's replication stream each replica lacks.

use rcsim_observe::{DataPoint, Place, WorldView};

/// The value of `lag` for a replica whose data are not from the stream of its master.
const OTHER_STREAM: i64 = -1;

/// The replication lag of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Lag {
    pub(crate) bytes: i64,
    /// The share of the stream that the replica has.
    pub(crate) percent_received: i64,
}

/// The position of each node in its replication stream.
#[derive(Debug, Default)]
pub(crate) struct Lags {
    /// By place: the position at the last sample in which the node had a process.
    sampled: Vec<Option<DataPoint>>,
}

impl Lags {
    /// Remembers the positions of all nodes.
    pub(crate) fn sample(&mut self, world: &dyn WorldView) {
        self.sampled.resize(world.place_count() as usize, None);
        for place in (0..world.place_count()).map(Place) {
            if let Some(point) = position(place, world) {
                self.sampled[place.index()] = Some(point);
            }
        }
    }

    /// The lag of a node; no bytes for a master.
    pub(crate) fn of(&self, place: Place, world: &dyn WorldView) -> Lag {
        let (bytes, percent_received) = self.measure(place, world).unwrap_or((0, 100));
        Lag { bytes, percent_received }
    }

    /// The lag and the percentage of a replica that is behind. Data in flight are no lag: the replica is behind only if it
    /// lacks what its master had at the last sample. So a calm run adds no frames.
    fn measure(&self, place: Place, world: &dyn WorldView) -> Option<(i64, i64)> {
        let node = world.node(place).filter(|node| !node.is_binary())?;
        let master = world.place_of(node.peer(node.me())?.master?)?;
        let sampled = self.sampled.get(master.index()).copied().flatten();
        let latest = position(master, world).or(sampled)?;
        let Some(own) = node.data().filter(|own| own.stream == latest.stream) else {
            return (!node.replication_up()).then_some((OTHER_STREAM, 0));
        };
        sampled.filter(|sampled| sampled.stream == own.stream && own.offset.0 < sampled.offset.0)?;
        let lag = latest.offset.0.saturating_sub(own.offset.0);
        Some((lag.max(0), own.offset.0.saturating_mul(100) / latest.offset.0.max(1)))
    }
}

fn position(place: Place, world: &dyn WorldView) -> Option<DataPoint> {
    world.node(place).filter(|node| !node.is_binary())?.data()
}
