//! The binaries during one run: which binary each node runs now, the logs and the fatal error.

use std::sync::Arc;

use rcsim_engine::Nanos;
use rcsim_observe::Place;
use rcsim_observe::binaries::{BinaryReport, Exchange, NodeFiles, Omission, OmissionKind, UsedBinary};
use rcsim_process_api::{Binary, BinaryError, Exit, Identity, Launcher};
use rcsim_protocol::settings::Release;
use rcsim_protocol::{Settings, Version};
use rcsim_scenario::{ConfigFile, Scenario};

use super::configuration::{CONFIG_FILE, Configuration, given_settings, settings_of_node};
use super::refusals::{check_model_is_not_needed, check_node, initial_version};
use super::{ServerError, Servers, Transcript, closest_version};

/// The number of log bytes that are kept at least.
const KEPT_LOG_BYTES: usize = 4 * 1024;
/// The number of log lines that an error shows.
const SHOWN_LOG_LINES: usize = 5;
/// A server prints this text when it refuses its configuration.
const CONFIG_ERROR_MARK: &str = "FATAL CONFIG FILE ERROR";
/// A server logs this text when it has started.
const READY_MARK: &[u8] = b"Ready to accept";

/// The state of all binaries of a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Binaries {
    servers: Servers,
    /// Indexed by `Place`; empty if all nodes run the model.
    nodes: Vec<NodeServer>,
    has_config_file: bool,
    used_binaries: Vec<UsedBinary>,
    notes: Vec<String>,
    exchanges: Vec<Exchange>,
    surplus_replies: Vec<(String, u64)>,
    missed_fsyncs: u64,
    omissions: Vec<Omission>,
    transcript: Transcript,
    /// The first fatal error.
    error: Option<ServerError>,
}

#[derive(Clone, Debug, Default)]
struct NodeServer {
    name: String,
    /// The binary of the running or next process; `None` for the model.
    binary: Option<Arc<dyn Binary>>,
    /// The version that the scenario has last given the node.
    named_version: Option<Version>,
    /// The settings that restarts have changed, in order.
    changed_settings: Vec<(String, String)>,
    configuration: Configuration,
    log: Vec<u8>,
    /// The index in `log` at which the output of the latest process begins.
    process_log_start: usize,
    /// Whether the disk can hold files that make a start fail: from the scenario, or from a process that has run.
    may_have_bad_files: bool,
}

impl Binaries {
    /// Selects the server of each node at time 0.
    pub(crate) fn new(servers: &Servers, scenario: &Scenario) -> Result<Binaries, ServerError> {
        if servers.is_empty() {
            return Ok(Binaries { servers: servers.clone(), ..Binaries::default() });
        }
        check_model_is_not_needed(servers, scenario)?;
        let mut binaries = Binaries {
            servers: servers.clone(),
            has_config_file: scenario.cluster.config_file != ConfigFile::None,
            ..Binaries::default()
        };
        scenario.node_names().iter().for_each(|name| binaries.add_node(name, scenario));
        Ok(binaries)
    }

    /// Selects the first server of the node at the next place.
    pub(crate) fn add_node(&mut self, name: &str, scenario: &Scenario) {
        if !self.servers.is_empty() {
            let place = Place(self.nodes.len() as u32);
            self.nodes.push(NodeServer { name: name.to_owned(), ..NodeServer::default() });
            self.select_server(place, initial_version(scenario, name), scenario);
        }
    }

    /// Selects the server for a node to which the scenario now gives `version`. Returns the version that the node really
    /// has, which for a binary is the version closest to its release.
    pub(crate) fn select_server(&mut self, place: Place, version: Version, scenario: &Scenario) -> Version {
        let Some(node) = self.nodes.get_mut(place.index()) else { return version };
        // A server without cluster mode always runs the model.
        if scenario.cluster.standalone_role(&node.name).is_some() {
            return version;
        }
        let binary = self.servers.binary_for(&node.name, version).cloned();
        let previous_binary = std::mem::replace(&mut node.binary, binary.clone());
        let is_upgrade = node.named_version.replace(version).is_some_and(|previous| previous != version);
        node.may_have_bad_files |=
            is_upgrade || scenario.cluster.node(&node.name).is_some_and(|spec| !spec.nodes_conf.is_empty());
        let Some(binary) = binary else { return version };
        // Code that steers a run can give a node a version that the check before the run did not expect.
        if let Err(refusal) = check_node(scenario, &node.name) {
            self.error.get_or_insert(refusal);
        }
        let identity = binary.identity();
        let closest = closest_version(&*binary);
        let known_release = Release::of_server(&identity.product, &identity.release);
        let release =
            known_release.unwrap_or(Release::closest_to_server(&identity.product, &identity.release));
        node.configuration =
            Configuration::new(settings_of_node(scenario, &node.name, &node.changed_settings), release);
        if binary.protects_its_bus() {
            node.configuration.open_bus();
        }
        node.configuration.add_binary_settings(given_settings(scenario, &node.name, &node.changed_settings));
        let server = format!("{} {}", identity.product, identity.release);
        for setting in node.configuration.unknown_settings.clone() {
            self.add_note(format!("{server} has no setting {setting}, so it runs without it."));
        }
        if known_release.is_none() {
            self.add_note(format!(
                "rcsim does not know {server}, and assumes the defaults and known weaknesses of {}.",
                closest.name()
            ));
        }
        if is_upgrade && previous_binary.is_some_and(|previous| previous.identity().sha256 == identity.sha256)
        {
            self.add_note(format!(
                "The restart as {version} starts {server} again, so it tests no upgrade: give {version} its own binary."
            ));
        } else if closest != version && scenario.cluster.assumed_version != Some(version) {
            self.add_note(format!(
                "The scenario is written for {version}, but {server} runs instead and may behave differently."
            ));
        }
        closest
    }

    /// Changes settings for the next processes of a node's binary.
    pub(crate) fn change_settings(
        &mut self,
        place: Place,
        settings: &[(String, String)],
        scenario: &Scenario,
    ) {
        let Some(node) = self.nodes.get_mut(place.index()) else { return };
        node.changed_settings.extend_from_slice(settings);
        if let Some(version) = node.named_version {
            self.select_server(place, version, scenario);
        }
    }

    /// The binary of a node's running or next process; `None` for the model.
    pub(crate) fn binary_of(&self, place: Place) -> Option<&Arc<dyn Binary>> {
        self.nodes.get(place.index())?.binary.as_ref()
    }

    /// The command line of a node's binary, without the program's name.
    pub(crate) fn arguments(&self, place: Place) -> Vec<String> {
        let node = &self.nodes[place.index()];
        match self.has_config_file {
            true => vec![CONFIG_FILE.to_owned()],
            false => node.configuration.to_arguments(),
        }
    }

    /// The path and the initial text of a binary's redis.conf; `None` if the scenario gives the nodes no such file.
    pub(crate) fn config_file(&self, place: Place) -> Option<(&'static str, String)> {
        self.has_config_file.then(|| (CONFIG_FILE, self.nodes[place.index()].configuration.to_file()))
    }

    /// Whether a node's binary runs without this setting of the scenario, because its release does not have it.
    pub(crate) fn lacks_setting(&self, place: Place, name: &str) -> bool {
        let unknown =
            self.nodes.get(place.index()).map_or(&[][..], |node| &node.configuration.unknown_settings);
        unknown.iter().any(|unknown| Settings::directive(name).is_some_and(|it| it.name == *unknown))
    }

    pub(crate) fn launcher(&self) -> Option<&dyn Launcher> {
        self.servers.launcher.as_deref()
    }

    pub(crate) fn keeps_inputs(&self) -> bool {
        self.servers.keeps_inputs
    }

    pub(crate) fn records_ttls(&self) -> bool {
        self.servers.records_ttls
    }

    /// The commands of `command` entries, with their replies.
    pub(crate) fn exchanges(&self) -> &[Exchange] {
        &self.exchanges
    }

    pub(crate) fn exchanges_mut(&mut self) -> &mut Vec<Exchange> {
        &mut self.exchanges
    }

    pub(crate) fn transcript(&self) -> &Transcript {
        &self.transcript
    }

    /// `None` if the run keeps none.
    pub(crate) fn transcript_mut(&mut self) -> Option<&mut Transcript> {
        self.servers.forks_of_other_run.is_some().then_some(&mut self.transcript)
    }

    /// Notes a fork, and returns the memory that decides its duration; see [`Servers::keeping_transcript`].
    pub(crate) fn note_fork(&mut self, place: Place, now: Nanos, memory: u64) -> u64 {
        let Some(forks) = &self.servers.forks_of_other_run else { return memory };
        self.transcript.add_fork(place, now, memory);
        forks
            .get(&(place, now))
            .copied()
            .filter(|other| other.abs_diff(memory) <= memory / 2)
            .unwrap_or(memory)
    }

    /// Adds to [`BinaryReport::surplus_replies`].
    pub(crate) fn note_surplus_reply(&mut self, place: Place, at: Nanos) {
        self.surplus_replies.push((self.nodes[place.index()].name.clone(), at.0));
    }

    /// Adds to [`BinaryReport::missed_fsyncs`].
    pub(crate) fn count_missed_fsyncs(&mut self, count: u64) {
        self.missed_fsyncs += count;
    }

    /// Adds to [`BinaryReport::omissions`].
    pub(crate) fn note_omission(&mut self, place: Place, at: Nanos, kind: OmissionKind, text: String) {
        self.omissions.push(Omission::new(self.nodes[place.index()].name.clone(), at.0, kind, text));
    }

    /// Notes that a node has started a process of its binary.
    pub(crate) fn note_start(&mut self, place: Place) {
        let node = &mut self.nodes[place.index()];
        node.process_log_start = node.log.len();
        node.may_have_bad_files |= !node.log.is_empty();
        let Some(binary) = &node.binary else { return };
        let Identity { path, product, release, sha256 } = binary.identity();
        let index = self.used_binaries.iter().position(|used| used.sha256 == *sha256).unwrap_or_else(|| {
            self.used_binaries.push(UsedBinary::new(
                path,
                product,
                release,
                sha256,
                closest_version(&**binary),
            ));
            self.used_binaries.len() - 1
        });
        let places = &mut self.used_binaries[index].places;
        if let Err(position) = places.binary_search(&place) {
            places.insert(position, place);
        }
    }

    pub(crate) fn append_log(&mut self, place: Place, bytes: &[u8]) {
        let node = &mut self.nodes[place.index()];
        node.log.extend_from_slice(bytes);
        node.may_have_bad_files =
            node.may_have_bad_files || bytes.windows(READY_MARK.len()).any(|text| text == READY_MARK);
        if !self.servers.keeps_files && node.log.len() > 2 * KEPT_LOG_BYTES {
            let dropped = node.log.len() - KEPT_LOG_BYTES;
            node.log.drain(..dropped);
            node.process_log_start = node.process_log_start.saturating_sub(dropped);
        }
    }

    /// Notes that a server has ended by itself. Fails the run if no fault of the scenario can be the reason.
    pub(crate) fn note_exit(&mut self, place: Place, now: Nanos, exit: Exit) {
        let node = &self.nodes[place.index()];
        let is_config_error = || node.process_log_lines().iter().any(|line| line.contains(CONFIG_ERROR_MARK));
        if matches!(exit, Exit::Status(1..)) && (!node.may_have_bad_files || is_config_error()) {
            let cause = if is_config_error() {
                "the server rejects its configuration: change or remove the setting that its log names"
            } else {
                "the server exits before it is ready: its log names the cause, such as a setting, or a file that is \
                 too new for its release"
            };
            self.fail_because(place, now, cause.to_owned());
        }
    }

    /// Fails the run because a binary cannot be simulated any further.
    pub(crate) fn fail(&mut self, place: Place, now: Nanos, error: &BinaryError) {
        self.fail_because(place, now, error.to_string());
    }

    /// Fails the run, unless it has failed before.
    pub(crate) fn fail_because(&mut self, place: Place, now: Nanos, cause: String) {
        let node = &self.nodes[place.index()];
        self.fail_on_host(node.name.clone(), now, cause, node.process_log_lines());
    }

    /// Like [`Binaries::fail_because`], for the process on any host, with the lines that it has printed.
    pub(crate) fn fail_on_host(&mut self, host: String, now: Nanos, cause: String, mut log: Vec<String>) {
        log.drain(..log.len().saturating_sub(SHOWN_LOG_LINES));
        let node = host;
        let report = Box::default();
        self.error.get_or_insert(ServerError::Failed { node, at_ns: now.0, cause, log, report });
    }

    pub(crate) fn servers(&self) -> &Servers {
        &self.servers
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.error.is_some()
    }

    pub(crate) fn failure_time_ns(&self) -> Option<u64> {
        self.error
            .as_ref()
            .map(|error| if let ServerError::Failed { at_ns, .. } = error { *at_ns } else { 0 })
    }

    pub(crate) fn log(&self, place: Place) -> &[u8] {
        self.nodes.get(place.index()).map_or(&[], |node| &node.log)
    }

    /// The fatal error of the run, with the report so far.
    pub(crate) fn error(&self, report_so_far: impl FnOnce() -> BinaryReport) -> Option<ServerError> {
        let mut error = self.error.clone()?;
        if let ServerError::Failed { report, .. } = &mut error {
            **report = report_so_far();
        }
        Some(error)
    }

    /// The report so far. `read_files` returns the files on a node's disk.
    pub(crate) fn report(&self, read_files: impl Fn(Place) -> Vec<(String, Vec<u8>)>) -> BinaryReport {
        let mut report = BinaryReport::default();
        (report.binaries, report.notes) = (self.used_binaries.clone(), self.notes.clone());
        if self.servers.keeps_exchanges {
            report.exchanges.clone_from(&self.exchanges);
            report.surplus_replies.clone_from(&self.surplus_replies);
        }
        report.missed_fsyncs = self.missed_fsyncs;
        report.omissions.clone_from(&self.omissions);
        for (place, node) in (0..).map(Place).zip(&self.nodes) {
            if self.servers.keeps_files && self.used_binaries.iter().any(|used| used.places.contains(&place))
            {
                report.files.push(NodeFiles::new(node.name.clone(), node.log.clone(), read_files(place)));
            }
        }
        report
    }

    /// Adds a sentence to the report, unless the report has it already.
    pub(crate) fn add_note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }
}

impl NodeServer {
    /// The lines that the latest process has logged, without empty lines.
    fn process_log_lines(&self) -> Vec<String> {
        let text = String::from_utf8_lossy(&self.log[self.process_log_start..]);
        text.lines().filter(|line| !line.trim().is_empty()).map(str::to_owned).collect()
    }
}
