//! Injects faults into a node, or into any target of a scenario, such as `master-of:{b}`.
//! [`Simulation::act`] executes every other action of a timeline.
//!
//! All but `stop`, `power_off` and `restart_as` also take the name of an application's host.

use rcsim_protocol::Version;
use rcsim_scenario::{Action, Address, DiskContents, Span, Target};

use crate::{Error, Simulation};

/// The default `grace` of a scenario's `stop`.
const STOP_GRACE: Span = Span::from_secs(10);

impl Simulation {
    /// Executes an action of a timeline now. Faults with a length end by themselves. Returns the number of the
    /// action, under which [`Simulation::faults`] has its ledger (`check` actions have none).
    ///
    /// ```
    /// use rcsim::prelude::*;
    ///
    /// let mut cluster = Simulation::builder().build()?;
    /// cluster.act(Action::Pause { who: Target::Masters, length: Some(Span::from_millis(300)) });
    /// cluster.run_for(Span::from_secs(1));
    /// assert!((0..6).all(|n| cluster.look().process(Place(n)) == Process::Running));
    /// # Ok::<(), rcsim::Error>(())
    /// ```
    pub fn act(&mut self, action: Action) -> u32 {
        let number = self.run.act_now(action);
        self.invariants.assert(&self.run);
        number
    }

    /// `kill -9`: the kernel resets the connections; the page cache survives.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn crash(&mut self, node: &str) -> Result<(), Error> {
        let who = self.target(node)?;
        self.act(Action::Crash(who));
        Ok(())
    }

    /// SIGTERM: the process waits for its replicas, saves its data if it is configured to, and exits. It is killed if
    /// it still runs after 10 s; [`Action::Stop`] takes another limit.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn stop(&mut self, node: &str) -> Result<(), Error> {
        let who = self.node_target(node)?;
        self.act(Action::Stop { who, grace: STOP_GRACE });
        Ok(())
    }

    /// The host loses power: its packets are dropped without an answer, and data that was not synced may be lost.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn power_off(&mut self, node: &str) -> Result<(), Error> {
        let who = self.node_target(node)?;
        self.act(Action::PowerOff(who));
        Ok(())
    }

    /// Starts the process again with its old disk and address. Does nothing if it runs.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn restart(&mut self, node: &str) -> Result<(), Error> {
        let who = self.target(node)?;
        self.act(Action::Restart { who, disk: DiskContents::Kept, address: Address::Same });
        Ok(())
    }

    /// Like [`Simulation::restart`], but as another version of the server: an upgrade or a downgrade.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn restart_as(&mut self, node: &str, version: Version) -> Result<(), Error> {
        let who = self.node_target(node)?;
        self.act(Action::Upgrade { who, disk: DiskContents::Kept, address: Address::Same, version });
        Ok(())
    }

    /// Pauses the process (SIGSTOP) until [`Simulation::resume`].
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn pause(&mut self, node: &str) -> Result<(), Error> {
        let who = self.target(node)?;
        self.act(Action::Pause { who, length: None });
        Ok(())
    }

    /// Continues the process (SIGCONT).
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn resume(&mut self, node: &str) -> Result<(), Error> {
        let who = self.target(node)?;
        self.act(Action::Resume(who));
        Ok(())
    }

    /// Makes each iteration of the event loop of a node or an application take longer, for a time.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn slow(
        &mut self,
        node: &str,
        each_loop: impl Into<Span>,
        length: impl Into<Span>,
    ) -> Result<(), Error> {
        let node = self.target(node)?;
        self.act(Action::Slow { node, each_loop: each_loop.into(), length: Some(length.into()) });
        Ok(())
    }

    /// Drops all packets between these nodes or hosts and all other hosts, including clients, until [`Simulation::heal`].
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn partition(&mut self, nodes: &[&str]) -> Result<(), Error> {
        let group = nodes.iter().map(|node| self.target(node)).collect::<Result<Vec<_>, _>>()?;
        self.act(Action::Partition { groups: vec![group, vec![Target::Rest]], length: None });
        Ok(())
    }

    /// Drops all packets from one node to another until [`Simulation::heal`]. The other direction stays open.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn cut(&mut self, from: &str, to: &str) -> Result<(), Error> {
        let end = |text| if text == "*" { Ok(Target::Rest) } else { self.target(text) };
        let from = end(from)?;
        let to = end(to)?;
        self.act(Action::Cut { from, to, length: None });
        Ok(())
    }

    /// Ends all partitions, cuts and network faults.
    pub fn heal(&mut self) {
        self.act(Action::Heal);
    }
}
