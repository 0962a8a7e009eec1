//! The invariants that a test adds to those of rcsim.

use rcsim_observe::WorldView;
use rcsim_runner::JudgedRun;
use rcsim_scenario::Span;

use crate::{ClusterView, Simulation};

/// Returns an error with this message from an invariant, unless the condition is true. The message is written as for
/// `format!`.
#[macro_export]
macro_rules! ensure {
    ($condition:expr $(,)?) => {
        $crate::ensure!($condition, "`{}` is false", ::std::stringify!($condition))
    };
    ($condition:expr, $($message:tt)+) => {{
        let is_true: bool = $condition;
        if !is_true {
            return ::std::result::Result::Err(::std::format!($($message)+));
        }
    }};
}

impl Simulation {
    /// Adds an invariant, which is checked now and after every step. A fork gets a copy of it, with its state.
    ///
    /// ```
    /// use rcsim::prelude::*;
    ///
    /// let mut sim = Simulation::builder().setting("cluster-node-timeout", "1s").build()?;
    /// sim.invariant("one writable master", |cluster| {
    ///     let count = cluster.nodes().filter(|node| node.accepts_write("b")).count();
    ///     rcsim::ensure!(count <= 1, "{count} nodes accept writes to b");
    ///     Ok(())
    /// });
    /// sim.crash("master-of:{b}")?;
    /// sim.recovers_within(Duration::from_secs(5))?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// If the closure returns an error, the call that has caused that step panics with its message.
    pub fn invariant(
        &mut self,
        name: &str,
        check: impl FnMut(ClusterView<'_>) -> Result<(), String> + Clone + Send + 'static,
    ) {
        self.invariants.add(name, check);
        self.invariants.assert(&self.run);
    }

    /// Executes events until `end_ns`, or until `must_stop`. Returns whether it has reached that time.
    pub(crate) fn advance(&mut self, end_ns: u64, must_stop: &mut dyn FnMut(&JudgedRun) -> bool) -> bool {
        if self.invariants.is_empty() {
            return self.run.advance(end_ns, &mut (), must_stop);
        }
        let invariants = &mut self.invariants;
        let mut violation = None;
        let is_reached = self.run.advance(end_ns, &mut (), &mut |run| {
            violation = invariants.first_violation(&run.world().at(run.now_ns()));
            violation.is_some() || must_stop(run)
        });
        if let Some(violation) = violation {
            panic!("{}", violation.message);
        }
        is_reached
    }
}

/// The invariants of a test, each with its name.
#[derive(Default)]
pub(crate) struct Invariants(Vec<(String, Box<dyn Check>)>);

pub(crate) struct Violation {
    /// The index of the invariant.
    #[cfg_attr(not(feature = "proptest"), expect(dead_code, reason = "only shrinking compares violations"))]
    pub(crate) invariant: usize,
    pub(crate) message: String,
}

impl Invariants {
    /// Fails the test if one of them is violated now.
    pub(crate) fn assert(&mut self, run: &JudgedRun) {
        if let Some(violation) = self.first_violation(&run.world().at(run.now_ns())) {
            panic!("{}", violation.message);
        }
    }

    pub(crate) fn add(&mut self, name: &str, check: impl Check + 'static) {
        self.0.push((name.to_owned(), Box::new(check)));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn first_violation(&mut self, world: &dyn WorldView) -> Option<Violation> {
        self.first_error(world, &|check| check.check(ClusterView::of(world)))
    }

    /// The same, but a panic counts as a violation.
    #[cfg(feature = "proptest")]
    pub(crate) fn first_violation_or_panic(&mut self, world: &dyn WorldView) -> Option<Violation> {
        self.first_error(world, &|check| {
            crate::foreign_cases::catch_quietly(|| check.check(ClusterView::of(world)))?
        })
    }

    fn first_error(
        &mut self,
        world: &dyn WorldView,
        call: &dyn Fn(&mut dyn Check) -> Result<(), String>,
    ) -> Option<Violation> {
        for (invariant, (name, check)) in self.0.iter_mut().enumerate() {
            if let Err(why) = call(check.as_mut()) {
                let at = Span::from_millis(world.now_ns() / 1_000_000);
                let message = format!("\"{name}\" is violated at {at}: {why}");
                return Some(Violation { invariant, message });
            }
        }
        None
    }
}

impl Clone for Invariants {
    fn clone(&self) -> Invariants {
        Invariants(self.0.iter().map(|(name, check)| (name.clone(), check.fork())).collect())
    }
}

/// A closure that can be copied behind a trait object.
pub(crate) trait Check: Send {
    fn check(&mut self, cluster: ClusterView<'_>) -> Result<(), String>;
    fn fork(&self) -> Box<dyn Check>;
}

impl<F: FnMut(ClusterView<'_>) -> Result<(), String> + Clone + Send + 'static> Check for F {
    fn check(&mut self, cluster: ClusterView<'_>) -> Result<(), String> {
        self(cluster)
    }

    fn fork(&self) -> Box<dyn Check> {
        Box::new(self.clone())
    }
}
