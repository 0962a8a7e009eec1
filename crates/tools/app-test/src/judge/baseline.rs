//! What is usual for the applications, according to their run without faults.

use std::collections::BTreeSet;

use rcsim_observe::{Application, LoggedRequest};

use super::attempts::{Attempts, Setback, purpose_of};
use super::key_lives::{self, Habits};
use super::resumption::{self, Routine};
use super::subscriptions;
use crate::kinds::Call;

/// The name of a command in upper case, whether it went to a node, and what it got.
type Mishap = (Vec<u8>, bool, Setback);

/// What all runs of a search are compared with.
#[derive(Clone, Debug)]
pub(crate) struct Baseline {
    /// The errors that the application provokes and accepts, such as BUSYGROUP, by the name of their command.
    failures: BTreeSet<(String, Setback)>,
    /// The same for all attempts and handshakes, and for connects to other services.
    mishaps: BTreeSet<Mishap>,
    /// The work that lasts to the end of the run.
    pub(super) routines: Vec<Routine>,
    /// The patterns of the channels whose subscriptions last to the end of the run.
    pub(super) lasting_channels: BTreeSet<String>,
    pub(super) keys: Habits,
}

impl Baseline {
    pub(crate) fn of(applications: &[Application]) -> Baseline {
        let attempts = Attempts::of(applications);
        let failures = attempts.failed_for_good().into_iter();
        Baseline {
            failures: failures.map(|(call, setback)| (purpose_of(call).0, setback)).collect(),
            mishaps: attempts.recent_requests().filter_map(|(_, request)| mishap(request)).collect(),
            routines: resumption::routines(&attempts),
            lasting_channels: subscriptions::lasting_channels(&attempts),
            keys: key_lives::habits(&attempts),
        }
    }

    /// Whether such a request fails for good in the same way without faults.
    pub(super) fn has_failure(&self, call: &Call<'_>, setback: &Setback) -> bool {
        self.failures.contains(&(purpose_of(call).0, setback.clone()))
    }

    /// Whether such an attempt has the same setback without faults.
    pub(super) fn has_mishap(&self, request: &LoggedRequest) -> bool {
        mishap(request).is_some_and(|it| self.mishaps.contains(&it))
    }
}

fn mishap(request: &LoggedRequest) -> Option<Mishap> {
    let setback = Setback::of(request)?;
    let name = request.command().map(|it| it.name().to_ascii_uppercase()).unwrap_or_default();
    Some((name, request.node.is_some(), setback))
}
