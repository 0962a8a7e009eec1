//! The caller's choice of binaries, and of the data that a run with binaries keeps.

use std::fmt;
use std::sync::Arc;

use rcsim_process_api::{Binary, Launcher};
use rcsim_protocol::Version;
use rcsim_scenario::Scenario;

use super::transcript::{Forks, Transcript};
use super::{ServerError, refusals};

/// The server that each node runs. By default all nodes run the model. Clones are cheap.
///
/// A binary for one node has priority over a binary for a version, which has priority over the binary for all nodes.
#[derive(Clone, Debug, Default)]
pub struct Servers {
    for_all: Option<Arc<dyn Binary>>,
    pub(super) for_nodes: Vec<(Arc<str>, Arc<dyn Binary>)>,
    pub(super) for_versions: Vec<(Version, Arc<dyn Binary>)>,
    baseline: Option<Arc<dyn Binary>>,
    pub(super) keeps_files: bool,
    pub(super) keeps_inputs: bool,
    pub(super) keeps_exchanges: bool,
    pub(super) records_ttls: bool,
    /// `None` if the run keeps no transcript.
    pub(super) forks_of_other_run: Option<Arc<Forks>>,
    pub(super) launcher: Option<Arc<dyn Launcher>>,
    breakpoint: Option<Breakpoint>,
}

/// The process of a binary, for attaching a debugger.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RunningBinary {
    /// The name of the node.
    pub node: String,
    /// The path of the binary.
    pub path: String,
    /// The process ID in the real operating system.
    pub process_id: u32,
}

type OnStop = dyn Fn(&[RunningBinary]) + Send + Sync;

#[derive(Clone)]
struct Breakpoint {
    at_ns: u64,
    on_stop: Arc<OnStop>,
}

impl fmt::Debug for Breakpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Breakpoint").field("at_ns", &self.at_ns).finish_non_exhaustive()
    }
}

impl Servers {
    /// Runs `binary` on all nodes.
    #[must_use]
    pub fn on_all_nodes(self, binary: Arc<dyn Binary>) -> Servers {
        Servers { for_all: Some(binary), ..self }
    }

    /// Runs `binary` on the node with this name.
    #[must_use]
    pub fn on_node(mut self, name: &str, binary: Arc<dyn Binary>) -> Servers {
        self.for_nodes.retain(|(other, _)| **other != *name);
        self.for_nodes.push((name.into(), binary));
        self
    }

    /// Runs `binary` on each node while the scenario gives the node this version, also after an upgrade.
    #[must_use]
    pub fn on_version(mut self, version: Version, binary: Arc<dyn Binary>) -> Servers {
        self.for_versions.retain(|(other, _)| *other != version);
        self.for_versions.push((version, binary));
        self
    }

    /// Notes that `base` has to run the plans that are drawn for these servers too.
    #[must_use]
    pub fn with_baseline(self, base: &Servers) -> Servers {
        Servers { baseline: base.for_all.clone(), ..self }
    }

    /// The binary of [`Servers::with_baseline`].
    pub fn baseline(&self) -> Option<&Arc<dyn Binary>> {
        self.baseline.as_ref()
    }

    /// Lets `exec` entries start programs of this machine. Without this, each of them fails with the status 126.
    #[must_use]
    pub fn with_programs(self, launcher: Arc<dyn Launcher>) -> Servers {
        Servers { launcher: Some(launcher), ..self }
    }

    /// Adds the whole log and the files of each binary's node to the report.
    #[must_use]
    pub fn keeping_files(self) -> Servers {
        Servers { keeps_files: true, ..self }
    }

    /// Keeps all inputs of each process. A run can only be forked with them, because a fork is a replay.
    #[must_use]
    pub fn keeping_inputs(self) -> Servers {
        Servers { keeps_inputs: true, ..self }
    }

    /// Adds the commands of `command` entries and their replies to the report.
    #[must_use]
    pub fn keeping_exchanges(self) -> Servers {
        Servers { keeps_exchanges: true, ..self }
    }

    /// Adds to the record of requests the TTLs that they set on binaries. The run stays the same, but each script and each
    /// conditional TTL can cost a snapshot of its server.
    #[must_use]
    pub fn recording_ttls(self) -> Servers {
        Servers { records_ttls: true, ..self }
    }

    /// Keeps the exchanges and a [`Transcript`]. A fork that the `other` run made too, with about the same memory, takes
    /// as long as there: a new field in a struct would otherwise shift all later times.
    #[must_use]
    pub fn keeping_transcript(self, other: &Transcript) -> Servers {
        Servers { forks_of_other_run: Some(Arc::new(other.forks().clone())), ..self.keeping_exchanges() }
    }

    /// Calls `on_stop` at this virtual time, in ns. The run continues when the call returns.
    #[must_use]
    pub fn stopping_at(self, at_ns: u64, on_stop: Arc<OnStop>) -> Servers {
        Servers { breakpoint: Some(Breakpoint { at_ns, on_stop }), ..self }
    }

    /// The arguments of [`Servers::stopping_at`].
    pub fn breakpoint(&self) -> Option<(u64, &OnStop)> {
        self.breakpoint.as_ref().map(|breakpoint| (breakpoint.at_ns, &*breakpoint.on_stop))
    }

    /// Whether all nodes run the model.
    pub fn is_empty(&self) -> bool {
        self.for_all.is_none() && self.for_nodes.is_empty() && self.for_versions.is_empty()
    }

    /// The binary of a node to which the scenario gives this version; `None` for the model.
    pub fn binary_for(&self, node: &str, version: Version) -> Option<&Arc<dyn Binary>> {
        let of_node = self.for_nodes.iter().find(|(name, _)| **name == *node).map(|(_, binary)| binary);
        // Without a binary of its own, a patch release gets the one of its series.
        let exact = self.for_versions.iter().find(|(it, _)| *it == version);
        let of_version = exact.or_else(|| self.for_versions.iter().find(|(it, _)| it.covers(version)));
        let of_version = of_version.map(|(_, binary)| binary);
        of_node.or(of_version).or(self.for_all.as_ref())
    }

    /// Whether the versions that a scenario names decide which binary a node runs.
    pub fn has_binary_for_a_version(&self) -> bool {
        !self.for_versions.is_empty()
    }

    /// The scenario, with the oldest version of these binaries in place of an assumed one. Models beside them must be able to
    /// exchange snapshots with them.
    pub fn with_their_version<'a>(&self, scenario: &'a Scenario) -> std::borrow::Cow<'a, Scenario> {
        let mut scenario = std::borrow::Cow::Borrowed(scenario);
        let binaries = self.for_all.iter().chain(self.for_nodes.iter().map(|it| &it.1));
        let versions = binaries.map(|binary| closest_version(&**binary));
        if let Some(oldest) = versions.min_by_key(|version| (version.snapshots(), *version))
            && scenario.cluster.assumes_version()
            && !self.has_binary_for_a_version()
        {
            let cluster = &mut scenario.to_mut().cluster;
            (cluster.version, cluster.assumed_version) = (oldest, Some(oldest));
        }
        scenario
    }

    /// The binary for all nodes, unless some node or version has a binary of another release.
    pub fn common_binary(&self) -> Option<&Arc<dyn Binary>> {
        let common = self.for_all.as_ref()?;
        let mut others =
            self.for_nodes.iter().map(|it| &it.1).chain(self.for_versions.iter().map(|it| &it.1));
        let is_same_release = |other: &Arc<dyn Binary>| {
            let one = common.identity();
            let other = other.identity();
            one.product == other.product && one.release == other.release
        };
        others.all(is_same_release).then_some(common)
    }

    /// Checks that the scenario can run with these binaries, and has every node and version that a binary is meant for.
    /// A run itself ignores unused binaries, because shrinking may remove their nodes.
    ///
    /// # Errors
    /// [`ServerError::Refused`].
    pub fn check(&self, scenario: &Scenario) -> Result<(), ServerError> {
        refusals::check_all_binaries_are_used(self, scenario)?;
        refusals::check_model_is_not_needed(self, scenario)
    }

    /// The versions for which this scenario can be given a binary.
    pub fn versions_in(scenario: &Scenario) -> Vec<Version> {
        refusals::used_versions(scenario)
    }
}

/// The version that simulates the release of a binary.
pub fn closest_version(binary: &dyn Binary) -> Version {
    Version::of_server(&binary.identity().product, &binary.identity().release)
}
