//! Converts Docker Compose files, with the `redis.conf` files that they mount, to scenarios.
//!
//! Supported are services, their commands and configuration, addresses, names, volumes, and the scripts that create
//! the cluster. Everything else that would affect the result is an error. Keys without an effect on a simulation are
//! ignored and listed once.
//!
//! | Module | Contents |
//! |---|---|
//! | `loader`, `extends`, `merge`, `paths`, `tree` | the project: all its files as one tree |
//! | `variables`, `env_file`, `interpolate` | the values of `${VARIABLES}`, and their replacement |
//! | `spec`, `shapes`, `consistency`, `file` | the keys of the specification, Docker's checks, the whole file |
//! | `command` | the words of a command that is written as one text |
//! | `service`, `environment`, `mounts`, `ports` | a service as it is written |
//! | `image`, `launch`, `bitnami`, `ready_made`, `dockerfile`, `compiled_server`, `build_failures`, `system` | what images contain and start |
//! | `script`, `rehearsal`, `trial` | the script of a service, and what it does |
//! | `container`, `startup`, `clusters`, `standalone` | the containers with their servers; whether these start; the chosen cluster; servers without one |
//! | `outsiders`, `absent`, `possible_node` | services and servers outside the chosen cluster, or not simulated |
//! | `assumptions` | notes about conditions that the user's machine has to meet |
//! | `health`, `schedule` | health checks, and the order of `depends_on` |
//! | `conf`, `modules` | the settings of a server: redis.conf, its includes, the command line, and its modules |
//! | `network`, `reach`, `host_network` | the addresses of containers; whether nodes can be reached |
//! | `creation`, `earlier_cluster` | the commands that create the cluster by hand, or as a mounted nodes.conf has it |
//! | `build` | creates the scenario |
//!
//! This module reads neither files nor variables; the caller provides access to them.

mod absent;
mod assumptions;
mod bitnami;
mod build;
mod build_failures;
mod clusters;
mod command;
// It needs the private model, and starts processes, which nothing under src/ may.
#[cfg(test)]
#[path = "../../tests/comparison/mod.rs"]
mod comparison;
mod compiled_server;
mod conf;
mod consistency;
mod container;
mod creation;
mod dockerfile;
mod earlier_cluster;
mod env_file;
mod environment;
mod extends;
mod file;
mod health;
mod host_network;
mod image;
mod interpolate;
mod launch;
mod loader;
mod merge;
mod modules;
mod mounts;
mod network;
mod outsiders;
mod paths;
mod ports;
mod possible_node;
mod reach;
mod ready_made;
mod rehearsal;
mod release;
mod restart;
mod schedule;
mod script;
mod service;
mod shapes;
mod spec;
mod standalone;
mod startup;
mod system;
mod tree;
mod trial;
mod variables;

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_protocol::passwords::Passwords;
use rcsim_scenario::passwords;
use rcsim_scenario::{
    Code, Diagnostic, Diagnostics, PublishedPort, Scenario, SourceText, TextRange, TreeNode, code,
};

pub use self::loader::MAIN_FILES;
use crate::passwords::placeholders;
use crate::yaml::Budget;

/// Access to files and environment variables.
pub trait Surroundings {
    /// The text of the file at this path, which is absolute or begins at the folder of the compose file.
    ///
    /// # Errors
    /// Why it cannot be read.
    fn read(&self, path: &str) -> Result<String, String>;

    /// Whether there is a file or folder at this path.
    fn exists(&self, path: &str) -> bool {
        self.read(path).is_ok()
    }

    /// The absolute path of the folder at which paths begin. It is the value of `PWD`, and its name is the default name of
    /// the project.
    fn folder(&self) -> Option<String> {
        None
    }

    /// The target of the symbolic link at this path, as it is written; `None` if the path is no link.
    fn link(&self, _path: &str) -> Option<String> {
        None
    }

    /// Whether the mode of the file at this path lets it be executed; `true` if modes are not known.
    fn is_executable(&self, _path: &str) -> bool {
        true
    }

    /// The names in the folder at this path; `None` if it is no folder, or cannot be listed.
    fn list(&self, _path: &str) -> Option<Vec<String>> {
        None
    }

    /// The value of an environment variable.
    fn variable(&self, name: &str) -> Option<String>;
}

/// What a user says beside the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ComposeOptions {
    /// The active profiles, beside those of `COMPOSE_PROFILES`; `*` stands for all.
    pub profiles: Vec<String>,
    /// Whether nodes that the file leaves alone are joined to a cluster.
    pub create: bool,
    /// A service of the cluster to simulate, if the file has several; without it, the first cluster.
    pub cluster: Option<String>,
    /// Whether servers without cluster mode are simulated too, as a user's program may need them.
    pub has_standalone_servers: bool,
}

/// The result of an import.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Imported {
    /// Nodes that start alone, and the scripts that create the cluster.
    pub scenario: Scenario,
    /// The ignored keys and directives, without duplicates, in the order of the files.
    pub ignored: Vec<IgnoredKey>,
    /// What Docker needs beside the file.
    pub notes: Vec<String>,
    /// The notes about conditions on the user's machine, without which Docker forms no cluster.
    pub conditions: Vec<String>,
    /// The command that creates the cluster with Docker, if nothing in the file does.
    pub creation: Option<String>,
    /// The ports at which a program beside Docker reaches nodes as `localhost`, each after the name of its node.
    pub local_ports: Vec<(String, PublishedPort)>,
    /// The placeholder of each password that was replaced.
    pub placeholders: BTreeMap<String, String>,
}

impl Imported {
    /// Replaces the passwords by placeholders, and adds a note. A password stays if one of the later `changes` of the
    /// scenario uses it, such as `cluster.settings.masterauth=x`.
    pub fn replace_passwords(&mut self, changes: &[String]) {
        self.replace_passwords_among(&BTreeSet::new(), changes);
    }

    /// `words` are passwords that the project also uses as names.
    fn replace_passwords_among(&mut self, words: &BTreeSet<String>, changes: &[String]) {
        let typed = Passwords::of(changes.iter().map(String::as_str)).values;
        let (replaced, notes) = placeholders::replace(&mut self.scenario, &mut self.creation, &typed, words);
        self.placeholders = replaced;
        self.notes.extend(notes);
    }
}

/// A key or directive without an effect on a simulation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IgnoredKey {
    /// A key of the compose file, a directive of redis.conf, or a sentence.
    pub what: String,
    /// The file of its first occurrence.
    pub file: String,
    /// The line of its first occurrence.
    pub line: u32,
}

/// Imports a compose file with this name, and with its real passwords; [`ComposeProject`] replaces them. The result is `None`
/// exactly if there is an error among the diagnostics.
pub fn import_compose(
    text: &str,
    name: &str,
    surroundings: &dyn Surroundings,
) -> (Option<Imported>, Diagnostics) {
    import_compose_with(text, name, surroundings, &ComposeOptions::default())
}

/// As [`import_compose`], with options.
pub fn import_compose_with(
    text: &str,
    name: &str,
    surroundings: &dyn Surroundings,
    options: &ComposeOptions,
) -> (Option<Imported>, Diagnostics) {
    ComposeProject::of_file(name, text).with_real_passwords().import(surroundings, options)
}

/// The files of a project. The default is the project that `docker compose up` finds in the folder.
#[derive(Clone, Debug, Default)]
pub struct ComposeProject {
    /// The file that the user named, which lies in the folder.
    main: Option<SourceText>,
    /// The values of `-f`.
    files: Vec<String>,
    keeps_passwords: bool,
    /// Options of the command line that change the scenario later.
    typed: Vec<String>,
}

impl ComposeProject {
    /// The project of this file. If Docker would find the file by itself, its override file and `COMPOSE_FILE` apply.
    pub fn of_file(name: &str, text: &str) -> ComposeProject {
        let main = SourceText { name: name.to_owned(), text: text.to_owned() };
        ComposeProject { main: Some(main), ..ComposeProject::default() }
    }

    /// The project of exactly these files, as with `docker compose -f A -f B`.
    pub fn of_files(files: Vec<String>) -> ComposeProject {
        ComposeProject { files, ..ComposeProject::default() }
    }

    /// Keeps the real passwords in the scenario, for clients that log in with them. Otherwise they become placeholders.
    #[must_use]
    pub fn with_real_passwords(self) -> ComposeProject {
        ComposeProject { keeps_passwords: true, ..self }
    }

    /// Keeps the passwords that these later changes of the scenario use, such as `cluster.settings.masterauth=x`.
    #[must_use]
    pub fn with_changes(self, typed: Vec<String>) -> ComposeProject {
        ComposeProject { typed, ..self }
    }

    /// Imports the project. The result is `None` exactly if there is an error among the diagnostics.
    pub fn import(
        &self,
        surroundings: &dyn Surroundings,
        options: &ComposeOptions,
    ) -> (Option<Imported>, Diagnostics) {
        let mut import = Import::new(surroundings, options);
        let root = loader::project(self, &mut import);
        let scenario = root.as_ref().and_then(|root| {
            let file = file::read(root, &mut import)?;
            build::scenario(&file, &import.main_file.clone(), &mut import)
        });
        import.refuse_guesses();
        let mut expanded = import.variables.assignments();
        expanded.extend(root.iter().map(tree::flattened));
        import.diagnostics.sort();
        variables::report(&mut import);
        for (place, cause) in std::mem::take(&mut import.possible_causes) {
            import.diagnostics.add_note(place, &cause);
        }
        let Import { mut diagnostics, mut ignored, mut notes, mut conditions, creation, local_ports, .. } =
            import;
        let passwords = passwords::hide(&mut diagnostics, &expanded);
        for text in
            notes.iter_mut().chain(&mut conditions).chain(ignored.iter_mut().map(|ignored| &mut ignored.what))
        {
            *text = passwords.starred(text);
        }
        let scenario = if diagnostics.has_errors() { None } else { scenario };
        debug_assert!(scenario.is_some() || diagnostics.has_errors(), "a file was refused without a word");
        let mut imported = scenario.map(|scenario| Imported {
            scenario,
            ignored,
            notes,
            conditions,
            creation,
            local_ports,
            placeholders: BTreeMap::new(),
        });
        if let Some(imported) = imported.as_mut()
            && !self.keeps_passwords
        {
            imported.replace_passwords_among(&passwords.words, &self.typed);
        }
        (imported, diagnostics)
    }
}

/// The state of an import.
struct Import<'s> {
    surroundings: &'s dyn Surroundings,
    diagnostics: Diagnostics,
    ignored: Vec<IgnoredKey>,
    notes: Vec<String>,
    conditions: Vec<String>,
    creation: Option<String>,
    local_ports: Vec<(String, PublishedPort)>,
    /// The entries of `ignored`, for looking them up.
    already_ignored: BTreeSet<String>,
    /// The positions of the line ends in each source, so that finding a line does not read the source again.
    line_ends: LiteMap<usize, Vec<usize>>,
    variables: variables::Variables,
    /// The name that Docker puts before the names of containers, networks and volumes.
    project_name: String,
    /// The path of the first compose file.
    main_file: String,
    budget: Budget,
    /// The number of YAML documents that were read.
    documents: usize,
    profiles: Vec<String>,
    /// Profiles of services that are not started.
    idle_profiles: Vec<String>,
    creates: bool,
    has_standalone_servers: bool,
    /// Why standalone servers are left out. These errors count only if no other server remains.
    standalone_errors: Vec<Diagnostic>,
    /// A service of the chosen cluster.
    cluster: Option<String>,
    /// The services that were passed over although they may hold a node.
    possible_nodes: Vec<possible_node::PossibleNode>,
    /// The names of the services whose programs are not simulated. They may write any file to their mounts.
    unread_services: BTreeSet<String>,
    /// The conditions that the user has to confirm, each with its place.
    guesses: Vec<(TextRange, String)>,
    /// The service whose server is read.
    presently: String,
    /// The errors of single services, by service name. They count only if the chosen cluster needs the service.
    held_errors: LiteMap<String, Vec<Diagnostic>>,
    /// Oddities that Docker accepts, and that may be the cause of an error. They are shown only below an error.
    possible_causes: Vec<(TextRange, String)>,
    /// Services that were passed over although their names suggest that they create the cluster, each with the reason.
    possible_creators: Vec<(TextRange, String)>,
}

impl<'s> Import<'s> {
    fn new(surroundings: &'s dyn Surroundings, options: &ComposeOptions) -> Import<'s> {
        Import {
            surroundings,
            diagnostics: Diagnostics::default(),
            ignored: Vec::new(),
            notes: Vec::new(),
            conditions: Vec::new(),
            creation: None,
            local_ports: Vec::new(),
            already_ignored: BTreeSet::new(),
            line_ends: LiteMap::new(),
            variables: variables::Variables::default(),
            project_name: String::new(),
            main_file: String::new(),
            budget: Budget::default(),
            documents: 0,
            profiles: options.profiles.clone(),
            idle_profiles: Vec::new(),
            creates: options.create,
            has_standalone_servers: options.has_standalone_servers,
            standalone_errors: Vec::new(),
            cluster: options.cluster.clone(),
            possible_nodes: Vec::new(),
            guesses: Vec::new(),
            unread_services: BTreeSet::new(),
            presently: String::new(),
            held_errors: LiteMap::new(),
            possible_causes: Vec::new(),
            possible_creators: Vec::new(),
        }
    }

    fn error(&mut self, code: Code, place: TextRange, message: impl Into<String>) -> &mut Diagnostic {
        self.diagnostics.error(code, place, message.into())
    }

    /// Reports an error, unless its place has one already: anchors and `extends` repeat values.
    fn error_once(
        &mut self,
        code: Code,
        place: TextRange,
        message: impl Into<String>,
    ) -> Option<&mut Diagnostic> {
        let is_new = !self.diagnostics.is_full() && self.diagnostics.says_nothing_at(place);
        is_new.then(|| self.error(code, place, message))
    }

    /// As `error_once`, with a help.
    fn refuse(&mut self, code: Code, place: TextRange, message: String, help: impl Into<String>) {
        if let Some(error) = self.error_once(code, place, message) {
            error.help(help);
        }
    }

    /// Counts values and bytes against the limits of a project; `None` past them, which has been reported.
    fn spend(&mut self, values: usize, bytes: usize, place: TextRange) -> Option<()> {
        self.budget.spend(values, bytes);
        if !self.budget.is_spent() {
            return Some(());
        }
        let message = self.budget.refusal();
        if self.diagnostics.iter().all(|said| said.message != message) {
            self.error(code::TOO_LARGE, place, message);
        }
        None
    }

    /// Adds a note for the user, unless it is there already.
    fn note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// Adds a note about a condition that rcsim cannot check, and on which the whole result depends.
    fn assume(&mut self, note: String) {
        if !self.conditions.contains(&note) {
            self.conditions.push(note.clone());
            self.note(note);
        }
    }

    /// Ignores something, and notes its first occurrence.
    fn ignore(&mut self, what: &str, place: TextRange) {
        if self.already_ignored.insert(what.to_owned()) {
            let (file, line) = self.line_of(place);
            self.ignored.push(IgnoredKey { what: what.to_owned(), file, line });
        }
    }

    /// The file name and the line of a place.
    fn line_of(&mut self, place: TextRange) -> (String, u32) {
        let text = self.diagnostics.text_of(place.source);
        let ends = self
            .line_ends
            .entry(place.source)
            .or_insert_with(|| text.match_indices('\n').map(|(at, _)| at).collect());
        let (file, ..) = self.diagnostics.position_of(TextRange { start: 0, ..place });
        (file.to_owned(), ends.partition_point(|end| *end < place.start) as u32 + 1)
    }
}

/// A scalar value as text; `None` for other types.
fn plain(node: &TreeNode) -> Option<String> {
    let flag = node.flag().map(|flag| flag.to_string());
    node.text().or_else(|| node.number()).map(str::to_owned).or(flag)
}
