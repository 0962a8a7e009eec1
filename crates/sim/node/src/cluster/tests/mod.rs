//! Tests of the cluster protocol on the fake network. Each test runs for every version unless it names one.

mod election;
mod failure;
mod fast_path;
mod vote;

use rcsim_observe::Event;
use rcsim_protocol::NodeIx;
use rcsim_protocol::bus::Body;

use super::fake::{MASTERS, Network};

impl Network {
    /// Makes `observer` flag `subject` as FAIL, by a FAIL message from the last master. Returns the observer's events.
    fn announce_fail(&mut self, observer: NodeIx, subject: NodeIx) -> Vec<Event> {
        let message = self.message(MASTERS[2], Body::Fail(subject));
        self.send(observer, &message)
    }
}
