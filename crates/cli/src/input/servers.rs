//! Opens the server binaries of a command line. No other part of the command turns a path into a binary, so a scenario or
//! a stored sweep cannot make rcsim execute a file without `--allow-exec`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rcsim_explore::BinaryRecord;
use rcsim_explore::gate::{Builds, Side};
use rcsim_protocol::Version;
use rcsim_runner::{Binary, ServerError, Servers};
use rcsim_scenario::Scenario;

use crate::exit::CommandError;
use crate::input::arguments::{BuildArguments, ServerArguments, ServerChoice};
use crate::input::program_inputs;
use crate::output::used_files;

/// The binaries of a command line, each with the nodes that run it.
#[derive(Clone, Debug, Default)]
pub(crate) struct OpenBinaries(Vec<(ServerChoice, Arc<dyn Binary>)>);

impl OpenBinaries {
    /// Finds and identifies the binaries.
    pub(crate) fn open(arguments: &ServerArguments) -> Result<OpenBinaries, CommandError> {
        OpenBinaries::default().reopen(arguments)
    }

    /// Like [`OpenBinaries::open`], without reading and hashing the binaries of `self` again.
    pub(crate) fn reopen(&self, arguments: &ServerArguments) -> Result<OpenBinaries, CommandError> {
        let mut opened: Vec<(ServerChoice, Arc<dyn Binary>)> = Vec::new();
        for choice in &arguments.choices {
            if opened.iter().any(|(other, _)| other.nodes == choice.nodes) {
                return Err(CommandError::Message(format!(
                    "--server names two binaries for {}; give one, or use `rcsim compare --vary server=A,B`",
                    choice.nodes.as_deref().unwrap_or("all nodes")
                )));
            }
            let binary = match opened.iter().chain(&self.0).find(|(other, _)| other.path == choice.path) {
                Some((_, binary)) => Arc::clone(binary),
                None => open(&choice.path)?,
            };
            opened.push((choice.clone(), binary));
        }
        Ok(OpenBinaries(opened))
    }

    /// Assigns the binaries to the nodes of a scenario, and checks that they can run it.
    pub(crate) fn servers_for(&self, scenario: &Scenario) -> Result<Servers, CommandError> {
        let node_names = scenario.node_names();
        let mut servers = Servers::default();
        // `source` and `programs` let such a scenario through only if the user allows it.
        if scenario.runs_programs() {
            program_inputs::protect_named(scenario)?;
            servers = servers.with_programs(program_inputs::launcher());
        }
        for (choice, binary) in &self.0 {
            let binary = Arc::clone(binary);
            servers = match choice.nodes.as_deref() {
                None => servers.on_all_nodes(binary),
                Some(name) if node_names.iter().any(|node| node == name) => servers.on_node(name, binary),
                Some(name) => match Version::typed_or_stand_in(name) {
                    Some(version) => servers.on_version(version, binary),
                    None => return Err(unknown_nodes(name, &choice.path, &node_names)),
                },
            };
        }
        servers.check(scenario)?;
        Ok(servers)
    }

    /// The different binaries that are built with `--coverage`.
    pub(crate) fn with_coverage(&self) -> Vec<Arc<dyn Binary>> {
        let mut found: Vec<Arc<dyn Binary>> = Vec::new();
        for (_, binary) in &self.0 {
            if binary.coverage().is_some() && !found.iter().any(|other| Arc::ptr_eq(other, binary)) {
                found.push(Arc::clone(binary));
            }
        }
        found
    }

    /// See [`with_plan`].
    pub(crate) fn with_plan(
        &self,
        scenario: Scenario,
        seed: u64,
    ) -> Result<(Servers, Scenario), CommandError> {
        self.with_plan_beside(&Servers::default(), scenario, seed)
    }

    fn with_plan_beside(
        &self,
        base: &Servers,
        scenario: Scenario,
        seed: u64,
    ) -> Result<(Servers, Scenario), CommandError> {
        if !scenario.draws_everything() {
            let servers = self.servers_for(&scenario)?;
            let scenario = servers.with_their_version(&scenario).into_owned();
            return Ok((servers, scenario));
        }
        // A sweep may name a node that this seed does not draw, and a seed may draw further nodes.
        let servers = self
            .servers_for(&scenario)
            .or_else(|_| self.servers_for(&rcsim_runner::plan(&scenario, seed)))?
            .with_baseline(base);
        let plan = rcsim_runner::plan_for(&scenario, seed, &servers)?;
        Ok((servers, Scenario { seed: Some(seed), ..plan }))
    }

    /// The releases and hashes, for the files of sweeps and comparisons.
    pub(crate) fn records(&self) -> Vec<BinaryRecord> {
        BinaryRecord::sorted(
            self.0.iter().map(|(choice, binary)| (choice.nodes.as_deref(), binary.identity())),
        )
    }
}

/// The binaries of `--server` and of `--baseline`.
pub(crate) struct OpenBuilds {
    given: OpenBinaries,
    patched: OpenBinaries,
    base: OpenBinaries,
}

impl OpenBuilds {
    /// Finds and identifies the binaries.
    pub(crate) fn open(arguments: &BuildArguments) -> Result<OpenBuilds, CommandError> {
        let patched = OpenBinaries::open(&arguments.of(Side::Patched))?;
        let given = patched.reopen(&arguments.servers)?;
        let base = patched.reopen(&arguments.of(Side::Base))?;
        // The baseline may share the paths of its `.gcda` files with the patched build.
        let is_measured = |binary: &Arc<dyn Binary>| given.0.iter().any(|(_, it)| Arc::ptr_eq(it, binary));
        let unmeasured = base.0.iter().filter(|(_, binary)| !is_measured(binary));
        unmeasured.filter_map(|(_, binary)| binary.coverage()).for_each(|coverage| coverage.never_save());
        Ok(OpenBuilds { given, patched, base })
    }

    /// The servers of both sides. Without `--baseline`, only the patched side means anything.
    pub(crate) fn builds_for(&self, scenario: &Scenario) -> Result<Builds, CommandError> {
        Ok(Builds::new(self.patched.servers_for(scenario)?, self.base.servers_for(scenario)?))
    }

    /// Like [`OpenBinaries::with_plan`], with a plan that both sides can run.
    pub(crate) fn with_plan(
        &self,
        scenario: Scenario,
        seed: u64,
    ) -> Result<(Builds, Scenario), CommandError> {
        let base = self.base.servers_for(&scenario)?;
        let (patched, plan) = self.patched.with_plan_beside(&base, scenario, seed)?;
        Ok((Builds::new(patched, base), plan))
    }

    /// The binaries of `--server`, whose coverage counts.
    pub(crate) fn measured(&self) -> &OpenBinaries {
        &self.given
    }

    /// The records of `--server`, and those of `--baseline`.
    pub(crate) fn records(&self) -> (Vec<BinaryRecord>, Vec<BinaryRecord>) {
        (self.given.records(), self.base.records())
    }
}

/// The servers that a command line chooses for a scenario; the model if it has no `--server`.
pub(crate) fn for_scenario(
    arguments: &ServerArguments,
    scenario: &Scenario,
) -> Result<Servers, CommandError> {
    OpenBinaries::open(arguments)?.servers_for(scenario)
}

/// Like [`for_scenario`]. If the nemesis draws everything, the scenario is replaced by the plan of this seed for these
/// servers.
pub(crate) fn with_plan(
    arguments: &ServerArguments,
    scenario: Scenario,
    seed: u64,
) -> Result<(Servers, Scenario), CommandError> {
    OpenBinaries::open(arguments)?.with_plan(scenario, seed)
}

impl From<ServerError> for CommandError {
    fn from(error: ServerError) -> CommandError {
        CommandError::from_lines(&error.to_string())
    }
}

/// Opens one binary. As in a shell, a name without a slash is looked up in `PATH`.
pub(crate) fn open(name: &str) -> Result<Arc<dyn Binary>, CommandError> {
    let path = match name.contains(std::path::is_separator) {
        true => PathBuf::from(name),
        false => find_in_path(name).ok_or_else(|| not_in_path(name))?,
    };
    used_files::protect(&path, "a server binary")?;
    rcsim_processes::open(&path).map_err(|error| CommandError::Message(error.to_string()))
}

/// The program that a shell would start for this name.
pub(crate) fn find_in_path(name: &str) -> Option<PathBuf> {
    let folders = std::env::var_os("PATH")?;
    // An empty entry means the working directory.
    let candidate = |folder: PathBuf| Path::new(".").join(folder).join(name);
    std::env::split_paths(&folders).map(candidate).find(|path| is_executable(path))
}

#[cfg(unix)]
fn is_executable(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}

#[cfg(not(unix))]
fn is_executable(path: &Path) -> bool {
    path.is_file()
}

fn not_in_path(name: &str) -> CommandError {
    let next_step = if Path::new(name).is_file() {
        format!("for the file in this folder, write ./{name}")
    } else if Version::named(name).is_some() {
        format!("to run the model of this version, write --set cluster.version={name}")
    } else {
        "give the path of a redis-server or valkey-server".to_owned()
    };
    CommandError::Message(format!("there is no server {name} in PATH; {next_step}"))
}

fn unknown_nodes(name: &str, path: &str, node_names: &[String]) -> CommandError {
    let nodes = match node_names {
        [first, _, _, _, _, _, _, _, .., last] => format!("{first} to {last}"),
        few => few.join(", "),
    };
    let versions: Vec<&str> = Version::ALL.iter().map(|(_, name, _)| *name).collect();
    CommandError::Message(format!(
        "--server {name}={path}: {name} is neither a node of the scenario ({nodes}) nor a version ({}); begin a path \
         that contains = with ./",
        versions.join(", ")
    ))
}
