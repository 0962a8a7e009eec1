//! The invariants of `docs/internals/architecture.md` that no compiler holds: arrows between crates, headers, citations, links.

use std::collections::BTreeSet;
use std::process::Command;

use cargo_metadata::camino::Utf8Path;
use cargo_metadata::{DependencyKind, Metadata, MetadataCommand, Package};

use crate::repository::{files, read, root};

/// What a crate may use: crates of this repository, and crates of others.
struct Arrows {
    name: &'static str,
    ours: &'static [&'static str],
    others: &'static [&'static str],
}

const fn arrows(
    name: &'static str,
    ours: &'static [&'static str],
    others: &'static [&'static str],
) -> Arrows {
    Arrows { name, ours, others }
}

/// From the bottom to the top. Beside the house stand `xtask`, which may use anything, and this package.
#[rustfmt::skip]
const HOUSE: &[Arrows] = &[
    arrows("protocol", &[], &["crc16", "itoa", "percent-encoding", "smallvec", "strsim", "thiserror"]),
    arrows("shell", &["protocol"], &["litemap", "regex-lite"]),
    arrows("engine", &["protocol"], &["rand", "rand_chacha", "thiserror", "xxhash-rust"]),
    arrows("observe", &["protocol"], &[]),
    arrows("devices", &["engine"], &["litemap", "petgraph", "prefetch-index", "thiserror"]),
    arrows(
        "formats",
        &["protocol", "observe"],
        &["crc", "indexmap", "rustc_apfloat", "thiserror"],
    ),
    arrows(
        "node",
        &["protocol", "observe", "formats"],
        &[
            "corosensei",
            "hex",
            "indexmap",
            "itoa",
            "libm",
            "litemap",
            "mlua",
            "murmur2",
            "prefetch-index",
            "ref-cast",
            "rustc_apfloat",
            "sha1_smol",
            "sha2",
            "thiserror",
            "xxhash-rust",
        ],
    ),
    arrows("process-api", &[], &["thiserror"]),
    arrows("preload", &[], &[]),
    arrows(
        "processes",
        &["process-api", "preload"],
        &["digest-io", "elf", "hex", "libc", "memchr", "rand", "rand_chacha", "rustix", "serde_json", "sha2", "syscalls",
          "which", "windows-sys", "xxhash-rust"],
    ),
    arrows("inspect", &["protocol", "observe", "formats", "process-api"], &["litemap"]),
    arrows("client", &["protocol", "observe"], &["indexmap", "itoa", "litemap", "thiserror"]),
    arrows(
        "scenario",
        &["shell", "protocol", "observe"],
        &["serde_json", "jsonc-parser", "annotate-snippets", "shell-words", "strsim", "thiserror"],
    ),
    arrows(
        "import",
        &["shell", "protocol", "scenario"],
        &["granit-parser", "hex", "litemap", "serde_json", "sha2", "shell-words"],
    ),
    arrows(
        "world",
        &[
            "shell", "engine", "protocol", "observe", "devices", "node", "process-api", "inspect", "client",
            "scenario",
        ],
        &["litemap", "petgraph", "serde_json", "sha1_smol"],
    ),
    arrows("check", &["protocol", "observe"], &["fixedbitset", "indexmap", "litemap", "petgraph"]),
    arrows("report", &["protocol", "observe"], &["litemap", "memchr", "serde_json", "textwrap"]),
    arrows("runner", &["engine", "protocol", "observe", "world", "check", "scenario"], &["litemap"]),
    arrows("explain", &["protocol", "observe", "scenario", "report", "runner"], &["litemap", "petgraph", "serde_json"]),
    arrows("app-test", &["protocol", "observe", "node", "scenario", "report"], &["serde_json"]),
    arrows("election", &["protocol", "observe", "node"], &["xxhash-rust"]),
    arrows(
        "explore",
        &[
            "process-api", "election", "engine", "protocol", "observe", "scenario", "report", "runner", "explain",
            "app-test",
        ],
        &["diffy", "serde", "serde_json", "thiserror"],
    ),
    arrows(
        "rcsim",
        &[
            "protocol", "observe", "client", "scenario", "world", "check", "report", "runner", "explain",
            "processes", "explore",
        ],
        &["proptest", "serde_json", "thiserror"],
    ),
    arrows(
        "tokio",
        &["protocol", "report", "app-test", "rcsim"],
        &["getrandom", "libc", "proptest", "rand_chacha", "redis", "tokio", "tracing", "windows-sys"],
    ),
    arrows(
        "doctor",
        &["protocol", "observe", "client", "scenario", "report", "runner"],
        &["anstream", "litemap", "petgraph", "serde_json", "textwrap", "thiserror"],
    ),
    arrows(
        "logs",
        &["protocol", "observe", "formats", "scenario", "report"],
        &["anstream", "jiff", "litemap", "memchr", "serde_json", "thiserror"],
    ),
    arrows(
        "gateway",
        &["protocol", "observe", "scenario", "report", "explain", "runner", "rcsim"],
        &["hex", "mio", "serde_json", "socket2", "thiserror"],
    ),
    arrows(
        "client-suite",
        &["engine", "protocol", "scenario", "report", "rcsim", "gateway", "processes"],
        &["serde_json", "thiserror"],
    ),
    arrows("trace", &["protocol", "observe", "report"], &["etherparse", "pcap-file", "prost", "serde_json"]),
    arrows(
        "lab",
        &["protocol", "observe", "scenario", "report", "explain", "runner", "doctor"],
        &["base64", "flate2", "serde_json"],
    ),
    arrows("lab-wasm", &["lab"], &[]),
    arrows("allocator", &[], &["mimalloc"]),
    arrows(
        "cli",
        &[
            "protocol",
            "observe",
            "scenario",
            "report",
            "explain",
            "runner",
            "explore",
            "rcsim",
            "doctor",
            "logs",
            "gateway",
            "lab",
            "trace",
            "processes",
            "import",
            "app-test",
            "client-suite",
            "allocator",
        ],
        &[
            "clap",
            "clap_complete",
            "clap_mangen",
            "csv",
            "ctrlc",
            "anstream",
            "anstyle",
            "base64",
            "encoding_rs_io",
            "httparse",
            "indicatif",
            "quick-xml",
            "rustix",
            "rustyline",
            "serde_json",
            "sha2",
            "shell-words",
            "tempfile",
            "terminal_size",
            "textwrap",
        ],
    ),
];

/// Packages that no other one uses.
const BESIDE: [&str; 2] = ["rcsim-xtask", "rcsim-tests"];

/// The crates a run consists of: what they do depends on their input alone.
const DETERMINISTIC: [&str; 15] = [
    "process-api",
    "formats",
    "inspect",
    "shell",
    "engine",
    "protocol",
    "observe",
    "devices",
    "node",
    "client",
    "scenario",
    "import",
    "world",
    "check",
    "runner",
];

/// Crates that bring threads, clocks, chance of the machine or an order by address into whatever uses them.
const FOREIGN_TO_A_RUN: [&str; 15] = [
    "ahash",
    "chrono",
    "crossbeam-channel",
    "crossbeam-utils",
    "fastrand",
    "getrandom",
    "instant",
    "jiff",
    "num_cpus",
    "parking_lot",
    "rayon",
    "rayon-core",
    "time",
    "tokio",
    "web-time",
];

/// Words that do the same without a dependency. `clippy.toml` has the types; this also finds what it cannot see.
const FOREIGN_WORDS: &[&str] = &[
    "std::env",
    "std::fs",
    "std::process",
    "std::thread",
    "std::time",
    "thread_local!",
    "HashMap",
    "HashSet",
];

const FLOATS: &[&str] = &["f32", "f64"];

// ---- arrows -----------------------------------------------------------------------------------------------------

fn metadata() -> Metadata {
    let mut command = MetadataCommand::new();
    command.manifest_path(root().join("Cargo.toml")).no_deps().other_options(vec!["--offline".to_owned()]);
    command.exec().expect("cargo metadata reads the workspace")
}

/// `engine` for `rcsim-engine`; the library that people depend on is plain `rcsim`.
fn short(package: &str) -> &str {
    package.strip_prefix("rcsim-").unwrap_or(package)
}

/// The folder of a crate that is not released, from the root of the repository.
fn folder_of(name: &str) -> String {
    let mut folders = ["sim", "real", "tools"].into_iter().map(|family| format!("crates/{family}/{name}"));
    folders.find(|folder| root().join(folder).exists()).unwrap_or_else(|| panic!("{name} has no folder"))
}

fn house(package: &Package) -> Option<&'static Arrows> {
    HOUSE.iter().find(|arrows| arrows.name == short(&package.name))
}

#[test]
fn every_crate_uses_only_what_its_row_allows() {
    let mut wrong = Vec::new();
    let metadata = metadata();
    for package in metadata.packages.iter().filter(|package| !BESIDE.contains(&package.name.as_str())) {
        let row =
            house(package).unwrap_or_else(|| panic!("{} has no row in the table of arrows", package.name));
        for dependency in package.dependencies.iter().filter(|it| it.kind != DependencyKind::Development) {
            let allowed = match dependency.path {
                Some(_) if BESIDE.contains(&dependency.name.as_str()) => false,
                Some(_) => row.ours.contains(&short(&dependency.name)),
                None => row.others.contains(&dependency.name.as_str()),
            };
            if !allowed {
                wrong.push(format!("{} must not use {}", row.name, dependency.name));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The library's users would wait for the importers to compile.
#[test]
fn only_the_command_uses_the_importers() {
    let users = HOUSE.iter().filter(|row| row.ours.contains(&"import")).map(|row| row.name);
    assert_eq!(Vec::from_iter(users), ["cli"]);
}

#[test]
fn users_of_the_library_alone_compile_no_tokio() {
    let users = HOUSE.iter().filter(|row| row.ours.contains(&"tokio") || row.others.contains(&"tokio"));
    assert_eq!(Vec::from_iter(users.map(|row| row.name)), ["tokio"]);
}

/// Whoever only writes tests with the library should wait for nothing but the simulator to compile.
#[test]
fn the_plain_library_uses_only_the_simulator_and_few_packages() {
    const MOST_PACKAGES: usize = 94;
    let platform = "x86_64-unknown-linux-gnu";
    let packages = cargo_tree(&["--package", "rcsim", "--edges", "normal,build", "--target", platform]);
    for package in &packages {
        let name = package.split(' ').next().unwrap_or_default();
        if let Some(ours) = name.strip_prefix("rcsim-") {
            assert_eq!(folder_of(ours), format!("crates/sim/{ours}"));
        }
    }
    assert!(packages.iter().any(|package| package.starts_with("rcsim-node ")), "{packages:#?}");
    assert!(packages.len() <= MOST_PACKAGES, "{} packages: {packages:#?}", packages.len());
}

#[test]
fn arrows_point_down_only() {
    for (index, row) in HOUSE.iter().enumerate() {
        for used in row.ours {
            let below = HOUSE[..index].iter().any(|other| other.name == *used);
            assert!(below, "{} uses {used}, which does not stand below it", row.name);
        }
    }
}

/// The folders of `crates/` that make up each layer, from the bottom to the top.
const LAYERS: [&[&str]; 5] =
    [&["sim"], &["real"], &["tools"], &["rcsim", "tokio", "gateway"], &["client-suite", "cli", "xtask"]];

#[test]
fn no_crate_uses_one_of_a_higher_folder() {
    let metadata = metadata();
    let crates = metadata.workspace_root.join("crates");
    let layer = |path: &Utf8Path| {
        let layer =
            LAYERS.iter().position(|folders| folders.iter().any(|it| path.starts_with(crates.join(it))));
        layer.unwrap_or_else(|| panic!("{path} is in no layer"))
    };
    for package in metadata.packages.iter().filter(|package| package.name.as_str() != "rcsim-tests") {
        for dependency in package.dependencies.iter().filter(|it| it.kind != DependencyKind::Development) {
            let points_down =
                dependency.path.as_ref().is_none_or(|path| layer(path) <= layer(&package.manifest_path));
            assert!(points_down, "{} uses {}, which is in a higher layer", package.name, dependency.name);
        }
    }
}

/// What is hidden or deprecated is there for somebody other than today's users.
#[test]
fn few_items_are_hidden_and_none_is_deprecated() {
    let sources = Vec::from_iter(files("crates", ".rs").iter().map(|path| read(path)));
    let count = |attribute: &str| sources.iter().map(|text| text.matches(attribute).count()).sum::<usize>();
    assert!(
        count("#[doc(hidden)]") <= 5,
        "other crates reach the library's inside through `rcsim::internal`"
    );
    assert_eq!(count("#[deprecated"), 0);
}

#[test]
fn folder_name_is_crate_name_and_every_crate_is_in_the_documentation() {
    let documentation = read("docs/internals/architecture.md");
    for package in &metadata().packages {
        let folder = package.manifest_path.parent().and_then(|folder| folder.file_name());
        assert_eq!(folder, Some(short(&package.name)), "{}", package.manifest_path);
        let row = format!("| `{}` |", short(&package.name));
        let beside = package.name.as_str() == "rcsim-tests";
        assert!(beside || documentation.contains(&row), "docs/internals/architecture.md has no row `{row}`");
    }
}

/// A forbidden lint cannot be allowed, so these crates repeat the lints and only deny unsafe code. `lab-wasm` needs it
/// for the attribute that exports a function, the others for system calls and shared memory.
const WITH_UNSAFE_CODE: [&str; 4] = [
    "crates/tokio/Cargo.toml",
    "crates/tools/lab-wasm/Cargo.toml",
    "crates/real/processes/Cargo.toml",
    "crates/real/preload/Cargo.toml",
];

#[test]
fn every_crate_takes_the_lints_of_the_workspace() {
    let workspace = read("Cargo.toml");
    let (_, lints) = workspace.split_once("[workspace.lints.rust]").expect("the workspace has lints");
    let (lints, _) = lints.split_once("\n\n#").expect("a comment begins what is below");
    let repeated = lints.replace("workspace.", "").replace("\"forbid\"", "\"deny\"");
    for manifest in files("crates", "Cargo.toml").into_iter().chain(["tests/Cargo.toml".to_owned()]) {
        let taken = if WITH_UNSAFE_CODE.contains(&manifest.as_str()) {
            repeated.as_str()
        } else {
            "[lints]\nworkspace = true\n"
        };
        assert!(read(&manifest).contains(taken), "{manifest} does not take the lints: {taken}");
    }
}

/// Every crate that a crate comes to use when it is built, itself included.
fn built_with(name: &str) -> BTreeSet<String> {
    let package = format!("rcsim-{name}");
    let packages = cargo_tree(&["--package", &package, "--edges", "normal", "--all-features"]);
    packages.iter().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect()
}

/// The packages that `cargo tree` lists, each with its version.
fn cargo_tree(arguments: &[&str]) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--offline", "--color", "never", "--prefix", "none"]).args(arguments);
    let output = cargo.current_dir(root()).output().expect("cargo tree runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let lines = String::from_utf8(output.stdout).expect("names are text");
    lines.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn nothing_that_a_run_is_built_with_brings_threads_clocks_or_chance() {
    for name in DETERMINISTIC {
        let built = built_with(name);
        assert!(built.contains(&format!("rcsim-{name}")), "{name} is found: {built:?}");
        // The interpreter of scripts comes with locks, and each is used by one thread only.
        let has_locks = |foreign: &str| foreign == "parking_lot" && built.contains("mlua");
        let foreign =
            FOREIGN_TO_A_RUN.iter().filter(|foreign| built.contains(**foreign) && !has_locks(foreign));
        let foreign: Vec<_> = foreign.collect();
        assert!(foreign.is_empty(), "{name} comes to use {foreign:?}");
    }
}

/// Sums, differences, products and quotients of floating-point numbers are the same on every platform, and all else comes
/// from `libm`, which is too. Redis needs them for scores, coordinates and scripts, redis-cli for shares, YAML and awk.
const MAY_HAVE_FLOATS: &[&str] = &[
    "crates/sim/client/src/operator/single.rs",
    "crates/sim/formats/src/numbers.rs",
    "crates/sim/formats/src/rdb/",
    "crates/sim/formats/src/value/",
    "crates/sim/node/src/data/commands/",
    "crates/sim/node/src/data/keyspace/tests.rs",
    "crates/sim/node/src/server/commands/key_waits.rs",
    "crates/sim/node/src/server/scripts/",
    "crates/sim/node/src/text/",
    "crates/tools/import/src/yaml/number.rs",
    "crates/sim/shell/src/tools/awk/",
];

#[test]
fn nothing_in_a_run_names_threads_clocks_files_or_floats() {
    let mut wrong = Vec::new();
    for name in DETERMINISTIC {
        let sources = files(&format!("{}/src", folder_of(name)), ".rs");
        assert!(!sources.is_empty(), "{name} has sources");
        for path in sources {
            let has_floats = MAY_HAVE_FLOATS.iter().any(|place| path.starts_with(place));
            let foreign_words = [FOREIGN_WORDS, if has_floats { &[] } else { FLOATS }].concat();
            for (number, line) in read(&path).lines().enumerate() {
                let code = line.split("//").next().unwrap_or_default();
                let foreign = foreign_words.iter().find(|word| has_word(code, word));
                wrong.extend(foreign.map(|word| format!("{path}:{}: {word}", number + 1)));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn only_the_table_of_versions_names_a_version_or_asks_for_its_family() {
    let versions = "crates/sim/protocol/src/version/";
    let settings = "crates/sim/protocol/src/settings/";
    let of_releases = ["Release::Redis", "Release::Valkey", "Releases::REDIS", "Releases::VALKEY"];
    let is_product = |path: &String| {
        path.contains("/src/")
            && !path.contains("tests")
            && !path.contains("/testing")
            && !path.contains("xtask")
    };
    let mut wrong = Vec::new();
    for path in files("crates", ".rs").into_iter().filter(is_product) {
        if path.starts_with(versions) {
            continue;
        }
        let text = read(&path);
        let product =
            text.lines().take_while(|line| !(line.starts_with("mod ") && line.ends_with("tests {")));
        for (number, line) in product.enumerate() {
            let code = line.split("//").next().unwrap_or_default();
            if ["Version::Redis", "Version::Valkey", ".family()"]
                .iter()
                .chain(of_releases.iter().filter(|_| !path.starts_with(settings)))
                .any(|word| code.contains(word))
            {
                wrong.push(format!("{path}:{}", number + 1));
            }
        }
    }
    assert!(
        wrong.is_empty(),
        "{wrong:#?}\nAdd a row to crates/sim/protocol/src/version/table.rs, and ask `has(Change::…)`. \
         The releases of a bug belong in its record."
    );
}

fn has_word(text: &str, word: &str) -> bool {
    let part_of_name = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || c == '_');
    text.match_indices(word).any(|(at, _)| {
        !part_of_name(text[..at].chars().next_back()) && !part_of_name(text[at + word.len()..].chars().next())
    })
}

// ---- files ------------------------------------------------------------------------------------------------------

/// A room that does not fit into this many lines holds two nouns.
const LONGEST_FILE: usize = 800;
/// A longer header introduces more than one room …
const LONGEST_HEADER: usize = 25;
/// … which is what the table of contents of a crate does, with an example of its use if it is a library for others.
const LONGEST_CONTENTS: usize = 60;

fn sources() -> Vec<String> {
    files("crates", ".rs").into_iter().chain(files("tests", ".rs")).collect()
}

#[test]
fn every_file_says_at_its_head_what_it_is_for_and_can_be_read_in_one_sitting() {
    let mut wrong = Vec::new();
    for path in sources() {
        let text = read(&path);
        let header = text.lines().take_while(|line| line.starts_with("//!")).count();
        let lines = text.lines().count();
        let contents = path.ends_with("/lib.rs") || path.ends_with("/main.rs");
        let longest = if contents { LONGEST_CONTENTS } else { LONGEST_HEADER };
        if !(1..=longest).contains(&header) {
            wrong.push(format!("{path}: a header of {header} lines"));
        }
        if lines > LONGEST_FILE {
            wrong.push(format!("{path}: {lines} lines"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn the_repository_stands_alone() {
    // In pieces, so that this file does not find itself.
    let private = [concat!("../", "shared"), concat!("/wo", "rk/"), concat!("/ro", "ot/")];
    let mut wrong = Vec::new();
    // In a worktree of git `.git` is a file, and not of the repository.
    for path in files("", "").into_iter().filter(|path| path != ".git") {
        let Ok(text) = std::fs::read_to_string(root().join(&path)) else { continue };
        let found = private.iter().find(|private| text.contains(**private));
        wrong.extend(found.map(|private| format!("{path} mentions {private}")));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

// ---- citations and links ----------------------------------------------------------------------------------------

/// The anchors `<a id="..."></a>` of a text.
fn anchors(text: &str) -> BTreeSet<String> {
    text.split("<a id=\"").skip(1).filter_map(|rest| rest.split('"').next()).map(str::to_owned).collect()
}

fn is_id(text: &str) -> bool {
    let (prefix, number) = text.split_once('-').unwrap_or_default();
    (2..=3).contains(&prefix.len())
        && prefix.bytes().all(|byte| byte.is_ascii_uppercase())
        && !number.is_empty()
        && number.bytes().all(|byte| byte.is_ascii_digit())
}

/// Everything in a line that looks like `FD-6`; a weakness keeps its `W-` in front.
fn citations(line: &str) -> impl Iterator<Item = &str> {
    let words = line.split(|c: char| !(c.is_ascii_alphanumeric() || c == '-' || c == '_'));
    words.filter(|word| is_id(word.strip_prefix("W-").unwrap_or(word)))
}

#[test]
fn no_two_rules_have_one_id() {
    let mut seen = BTreeSet::new();
    for path in files("docs/rules", ".md") {
        for id in read(&path).lines().flat_map(anchors) {
            assert!(seen.insert(id.clone()), "{path} has {id} a second time: take the next free number");
        }
    }
}

#[test]
fn every_cited_rule_and_weakness_exists() {
    let rules: BTreeSet<String> = files("docs/rules", ".md")
        .iter()
        .flat_map(|path| anchors(&read(path)))
        .filter(|id| is_id(id))
        .collect();
    let prefixes: BTreeSet<&str> = rules.iter().filter_map(|id| id.split('-').next()).collect();
    assert!(rules.len() > 500, "the rules were found: {}", rules.len());
    let weaknesses = anchors(&read("docs/catalogue/known-weaknesses.md"));
    let known = |id: &str| match id.strip_prefix("W-") {
        Some(_) => weaknesses.contains(id),
        None => rules.contains(id) || rcsim_runner::bug(id).is_some_and(|bug| bug.id == id),
    };
    let mut wrong = Vec::new();
    for path in sources().into_iter().chain(files("docs", ".md")).chain(files("tests/transcripts", ".txt")) {
        for (number, line) in read(&path).lines().enumerate() {
            let cited = citations(line).filter(|id| {
                let prefix = id.trim_start_matches("W-").split('-').next().unwrap_or_default();
                prefixes.contains(prefix) && !known(id)
            });
            wrong.extend(cited.map(|id| format!("{path}:{}: {id}", number + 1)));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The anchor that a heading gets where Markdown is shown.
fn slug(heading: &str) -> String {
    let kept =
        heading.trim_start_matches('#').trim().chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

#[test]
fn every_link_in_the_documentation_leads_somewhere() {
    let mut wrong = Vec::new();
    // The links of a record are checked in the pages that it becomes part of.
    for path in files("", ".md").into_iter().filter(|path| !path.starts_with("crates/sim/check/bugs/")) {
        let text = read(&path);
        let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
        for link in text.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
            if link.contains("://") || link.contains([' ', '`']) {
                continue;
            }
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { path.clone() } else { normal(folder, file) };
            if !root().join(&target).exists() {
                wrong.push(format!("{path}: {link}: there is no {target}"));
            } else if !anchor.is_empty() && target.ends_with(".md") {
                let text = read(&target);
                let headings = text.lines().filter(|line| line.starts_with('#')).map(slug);
                if !anchors(&text).contains(anchor) && !headings.into_iter().any(|heading| heading == anchor)
                {
                    wrong.push(format!("{path}: {link}: {target} has no such place"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The path of a file relative to a folder, without `..`.
fn normal(folder: &str, file: &str) -> String {
    let mut parts: Vec<&str> = folder.split('/').filter(|part| !part.is_empty()).collect();
    for part in file.split('/') {
        match part {
            "." | "" => {}
            ".." => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    parts.join("/")
}

#[test]
fn the_default_run_and_the_tests_are_the_first_two_commands_of_the_readme() {
    let readme = read("README.md");
    let command =
        |command: &str| readme.find(command).unwrap_or_else(|| panic!("README.md lacks `{command}`"));
    assert!(command("cargo run") < command("cargo test"));
}

#[test]
fn every_file_that_the_documentation_names_exists() {
    let folders = ["crates/", "docs/", "scenarios/", "scripts/", "tests/"];
    let is_path = |text: &&str| {
        let plain = |c: char| c.is_ascii_alphanumeric() || "/-_+.".contains(c);
        folders.iter().any(|folder| text.starts_with(folder))
            && text.chars().all(plain)
            && !text.contains("NNN")
    };
    let others = ["README.md", "CONTRIBUTING.md", "crates/README.md", "packages/README.md"];
    let mut missing = Vec::new();
    for page in files("docs", ".md").into_iter().chain(others.map(str::to_owned)) {
        for path in read(&page).split('`').skip(1).step_by(2).filter(is_path) {
            if !root().join(path).exists() {
                missing.push(format!("{page}: {path}"));
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}
