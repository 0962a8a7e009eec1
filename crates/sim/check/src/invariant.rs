//! The interface of an invariant checker, with the types that every checker needs.

pub(crate) mod once;
pub(crate) mod replies;
pub(crate) mod settled;

use rcsim_observe::binaries::Exchange;
use rcsim_observe::impact::Refusals;
use rcsim_observe::{Operation, Place, Reconfiguration, Record, RecordedWrite, Redirection};

pub(crate) use self::settled::SettledState;
pub(crate) use crate::catalogue::{Cost, Evidence, Examines, InvariantInfo, Scope};
use crate::facts::Facts;
use crate::operation_log::OperationLog;
pub(crate) use crate::scene::Scene;
pub(crate) use crate::violation::{Clause, Findings, Violation};

/// Lists checkers, each with the module that has its `DESCRIPTION`.
macro_rules! register {
    ($($module:ident => $checker:ty,)+) => {
        $(impl Described for $checker {
            fn description(&self) -> &'static InvariantInfo {
                &$module::DESCRIPTION
            }
        })+

        /// A new checker of each kind.
        pub(crate) fn registered() -> Vec<Box<dyn Invariant>> {
            vec![$(Box::<$checker>::default()),+]
        }
    };
}
pub(crate) use register;

/// The description of a checker. [`register`] implements this.
pub(crate) trait Described {
    fn description(&self) -> &'static InvariantInfo;
}

/// Cloning for trait objects.
pub(crate) trait ForkInvariant {
    /// An independent copy.
    fn fork(&self) -> Box<dyn Invariant>;
}

impl<T: Invariant + Clone + 'static> ForkInvariant for T {
    fn fork(&self) -> Box<dyn Invariant> {
        Box::new(self.clone())
    }
}

impl Clone for Box<dyn Invariant> {
    fn clone(&self) -> Box<dyn Invariant> {
        self.as_ref().fork()
    }
}

/// A checker for one invariant, with the state that it needs.
pub(crate) trait Invariant: Described + ForkInvariant + Send {
    /// Reads the initial state of the world.
    fn begin(&mut self, _scene: Scene<'_>) {}

    /// Handles one of the events that it needs. The world is in its state after the whole [turn](crate::turn).
    fn observe(&mut self, _record: &Record, _scene: Scene<'_>, _findings: &mut dyn Findings) {}

    /// Handles the client operations that have ended since the last record.
    fn observe_operations(
        &mut self,
        _operations: &[Operation],
        _scene: Scene<'_>,
        _findings: &mut dyn Findings,
    ) {
    }

    /// Offers all operations so far in packed form, to replace a checker's own copies.
    fn observe_packed_log(&mut self, _log: &OperationLog) {}

    /// Handles all commands that server binaries got from the timeline, with their replies, once at the end of the run.
    fn observe_exchanges(
        &mut self,
        _exchanges: &[Exchange],
        _scene: Scene<'_>,
        _findings: &mut dyn Findings,
    ) {
    }

    /// Handles all changes in what a node would refuse as a master, each with its time in ns, once at the end of the run.
    fn observe_refusals(
        &mut self,
        _place: Place,
        _changes: &[(u64, Refusals)],
        _scene: Scene<'_>,
        _findings: &mut dyn Findings,
    ) {
    }

    /// Handles a CONFIG SET or CLIENT PAUSE that a node has executed.
    fn observe_reconfiguration(&mut self, _place: Place, _what: Reconfiguration, _scene: Scene<'_>) {}

    /// Handles a key that MIGRATE has brought to a simulated node.
    fn observe_arrival(&mut self, _arrival: &RecordedWrite, _scene: Scene<'_>, _findings: &mut dyn Findings) {
    }

    /// Handles a MOVED or ASK that has reached a simulated client. Returns whether that has set a deadline.
    fn observe_redirection(&mut self, _place: Place, _redirection: Redirection, _scene: Scene<'_>) -> bool {
        false
    }

    /// The invariant's next deadline, in ns.
    fn due_ns(&self, _facts: &Facts) -> Option<u64> {
        None
    }

    /// Called at the deadline from `due_ns`.
    fn judge(&mut self, _scene: Scene<'_>, _findings: &mut dyn Findings) {}

    /// Whether the state that its deadline asks for has been reached. By default a checker needs its deadline.
    fn holds_already(&mut self, _scene: Scene<'_>) -> bool {
        false
    }

    /// The final check, at the end of the run.
    fn finish(&mut self, _scene: Scene<'_>, _findings: &mut dyn Findings) {}

    /// How many cases it has checked, if its description says [`Examines::OwnCount`].
    fn examined(&self) -> u64 {
        0
    }

    /// Whether the run ended before the invariant could be confirmed or refuted.
    fn is_unjudged(&self, facts: &Facts) -> bool {
        self.due_ns(facts).is_some()
    }
}
