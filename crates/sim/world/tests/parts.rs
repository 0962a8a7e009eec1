//! The walls between the parts of the world: which part may use which, and that each keeps its state to itself.
//!
//! The compiler enforces the walls; these tests check that nobody adds a door. They have no exceptions.

use std::fs;
use std::path::{Path, PathBuf};

/// The modules of `src`, from the bottom up. Each may use only the modules before it.
const LAYERS: [&str; 17] = [
    "payload",
    "quantities",
    "event",
    "servers",
    "io",
    "host",
    "clients",
    "view",
    "timeline",
    "terminals",
    "real_servers",
    "faults",
    "probes",
    "restarts",
    "zones",
    "setup",
    "world",
];

/// The types that hold the state of a part, each with the file that declares it.
const STATE_TYPES: [(&str, &str); 22] = [
    ("servers/binaries.rs", "Binaries"),
    ("world/mod.rs", "World"),
    ("io/addresses.rs", "Addresses"),
    ("io/directory.rs", "Directory"),
    ("io/node_ids.rs", "NodeIds"),
    ("io/real_hosts.rs", "RealHosts"),
    ("io/requests.rs", "Requests"),
    ("host/mod.rs", "Hosts"),
    ("host/mod.rs", "Host"),
    ("host/model/mod.rs", "ModelProcess"),
    ("host/binary/mod.rs", "HostedBinary"),
    ("clients/mod.rs", "Clients"),
    ("timeline/ledger.rs", "Ledger"),
    ("timeline/triggers.rs", "Triggers"),
    ("terminals/application.rs", "Application"),
    ("terminals/mod.rs", "Terminals"),
    ("terminals/terminal.rs", "Terminal"),
    ("real_servers/mod.rs", "RealServers"),
    ("faults/mod.rs", "Faults"),
    ("probes.rs", "Probes"),
    ("restarts.rs", "Restarts"),
    ("zones.rs", "Zones"),
];

const MAX_WORLD_METHODS: usize = 80;

/// A line of source code without its comment.
struct Line {
    /// The path of the file, relative to `src`.
    path: String,
    number: usize,
    code: String,
}

impl Line {
    /// The top-level module that contains the line.
    fn layer(&self) -> &str {
        self.path.split(['/', '.']).next().unwrap_or_default()
    }

    fn contains_word(&self, word: &str) -> bool {
        self.code.split(is_separator).any(|it| it == word)
    }

    fn describe(&self) -> String {
        format!("src/{}:{}: {}", self.path, self.number, self.code.trim())
    }
}

fn is_separator(letter: char) -> bool {
    !letter.is_ascii_alphanumeric() && letter != '_'
}

fn list_files(folder: &Path) -> Vec<PathBuf> {
    let paths =
        fs::read_dir(folder).expect("the folder exists").map(|entry| entry.expect("it is readable").path());
    paths.flat_map(|path| if path.is_dir() { list_files(&path) } else { vec![path] }).collect()
}

/// All lines of the crate except those of `lib.rs`, which only re-exports.
fn read_source_lines() -> Vec<Line> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut lines = Vec::new();
    for file in list_files(&source).into_iter().filter(|file| !file.ends_with("lib.rs")) {
        let path = file.strip_prefix(&source).expect("it is below src").to_string_lossy().replace('\\', "/");
        for (number, line) in (1..).zip(fs::read_to_string(&file).expect("it is text").lines()) {
            let code = line.split("//").next().unwrap_or_default().to_owned();
            lines.push(Line { path: path.clone(), number, code });
        }
    }
    lines
}

/// Fails with `advice` if `is_wrong` accepts any line of the crate.
fn assert_no_line(is_wrong: impl Fn(&Line) -> bool, advice: &str) {
    let wrong: Vec<String> =
        read_source_lines().iter().filter(|line| is_wrong(line)).map(Line::describe).collect();
    assert!(wrong.is_empty(), "{wrong:#?}\n{advice}");
}

#[test]
fn no_part_names_the_world() {
    assert_no_line(
        |line| line.layer() != "world" && line.contains_word("World"),
        "Give the part what it needs as an argument or through its context.",
    );
}

#[test]
fn a_part_uses_only_the_parts_below_it() {
    let height = |layer: &str| LAYERS.iter().position(|it| *it == layer);
    let reaches_up = |line: &Line| {
        let Some(own) = height(line.layer()) else { return true };
        // A path that starts with anything but a layer, such as `crate::{`, could hide an upward import.
        let mut used = line.code.split("crate::").skip(1).filter_map(|rest| rest.split(is_separator).next());
        // With enough `super::`, a path reaches the crate's root without `crate::`.
        let depth = line.path.trim_end_matches("/mod.rs").split('/').count();
        let leaves_layer =
            line.code.contains(&"super::".repeat(depth)) && !line.code.contains("use super::*");
        line.layer() != "world" && (leaves_layer || used.any(|it| height(it).is_none_or(|it| it > own)))
    };
    assert_no_line(reaches_up, &format!("Each module may use only those before it in {LAYERS:?}."));
}

#[test]
fn the_state_of_a_part_is_private() {
    let lines = read_source_lines();
    for (path, name) in STATE_TYPES {
        let declaration = format!("struct {name} {{");
        let file = lines.iter().filter(|line| line.path == path);
        let body = file.skip_while(|line| !line.code.ends_with(&declaration)).skip(1);
        let fields: Vec<&Line> = body.take_while(|line| line.code != "}").collect();
        assert!(!fields.is_empty(), "src/{path} does not declare {name}");
        let open: Vec<String> =
            fields.iter().filter(|it| it.contains_word("pub")).map(|it| it.describe()).collect();
        assert!(open.is_empty(), "{open:#?}\nMake the fields private, and add a method to {name}.");
    }
}

#[test]
fn only_the_model_process_calls_a_node() {
    // `setup` builds the nodes that exist at time 0, and hands them over at once.
    assert_no_line(
        |line| {
            !line.path.starts_with("host/model/")
                && line.layer() != "setup"
                && ["Node::", "mut Node,", "&Node,", "&Node)", ": Node,"]
                    .iter()
                    .any(|it| line.code.contains(it))
        },
        "Go through the trait `ServerProcess`, so that the process can be something other than the model.",
    );
}

#[test]
fn the_world_has_few_methods() {
    let mut count = 0;
    let mut is_in_world = false;
    for line in read_source_lines() {
        if line.code.starts_with("impl") {
            is_in_world = line.contains_word("World");
        }
        is_in_world &= line.code != "}";
        count += usize::from(is_in_world && line.contains_word("fn"));
    }
    assert!((1..=MAX_WORLD_METHODS).contains(&count), "World has {count} methods; move work into its parts");
}
