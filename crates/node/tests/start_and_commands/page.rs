//! `docs/commands.md`: which commands and fields are missing or differ. The page is written from what the
//! node itself tells, and held by a test.

use std::collections::BTreeMap;
use std::fmt::Write;

use rcsim_protocol::{Settings, Version};

use super::data::master_as;
use super::declared::captured;
use super::support::Bench;

/// The fields that a server told of itself.
const CAPTURED_INFO: &str = include_str!("../data/info-7.0.15.txt");
const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/commands.md");

/// The commands that differ from those of real servers.
const DIFFERENCES: &[(&str, &str)] = &[
    ("acl", "an `aclfile` that is not there is an empty one; see [rule CM-36](rules/17-commands.md#CM-36)"),
    (
        "auth",
        "a failed AUTH is always answered; Redis 7.4 and 8 leave the error out if earlier replies are still unsent",
    ),
    (
        "blpop",
        "and all that wait for a key: when it has changed, those that wait try again in the order in which they began, as in Redis 7.2 and later; 7.0 serves the key first that was filled first",
    ),
    ("clusterscan", "other hash tags and fingerprints in cursors; keys come in the order of SCAN"),
    ("command", "summaries of COMMAND DOCS are our own, and arguments are not described"),
    (
        "commandlog",
        "the reply of a command that blocked is not measured; inside EXEC each reply is measured alone; HELP has our own wording",
    ),
    (
        "debug",
        "CLUSTERLINK, DIGEST, DIGEST-VALUE, DROP-CLUSTER-PACKET-FILTER, LOG, POPULATE, SET-ACTIVE-EXPIRE, SLEEP, HELP and [the switches of Valkey](rules/20-later-versions.md#DV-127) only; any other subcommand is answered as one that is unknown",
    ),
    (
        "dump",
        "how lists and HyperLogLogs are cut into parts does not depend on their history ([formats](host-data.md#formats))",
    ),
    (
        "flushall",
        "a tracking client gets the invalidation for its own flush after the reply; Redis 7.4 and 8 send it first",
    ),
    (
        "function",
        "libraries and functions come in the order of their names; see [rule CM-33](rules/17-commands.md#CM-33)",
    ),
    ("hello", "the node keeps the version, and its host encodes the replies for it"),
    (
        "hgetall",
        "and all that tell a hash or a set: a large one comes in the order in which its elements were added, not in that of a hash table",
    ),
    ("info", "fewer fields: see [below](#info)"),
    ("keys", "another order: that of names, not of a hash table"),
    (
        "latency",
        "commands take no time but DEBUG SLEEP and scripts, and only they are monitored; DOCTOR and GRAPH have our own wording",
    ),
    ("lcs", "strings with more than 268 million pairs of bytes are refused"),
    ("lolwut", "only the version, no picture"),
    ("memory", "rough figures, the same as `used_memory`"),
    ("module", "MODULE LIST is empty; Redis 8 lists `vectorset` and Valkey 9.1 `lua`"),
    ("restore", "no values of modules, and no arrays or released stream entries of Redis 8.8"),
    ("scan", "another order than that of a hash table"),
    (
        "script",
        "no debugger; a script has limits, and its duration is computed: see [rule CM-32](rules/17-commands.md#CM-32)",
    ),
    ("set", "with GET and a malformed digest there is one reply, the error; Redis 8.6 sends two"),
    (
        "slowlog",
        "commands take no time but DEBUG SLEEP and scripts; with `slowlog-log-slower-than 0` all are logged",
    ),
    ("sort", "ALPHA compares bytes, as a server in the C locale does"),
    ("srandmember", "and its like: more than 10 million draws with a negative count are refused"),
];

/// The options and modules that are not simulated: their name on the page, a version that has them, and commands whose
/// last one uses them.
const OTHER_GAPS: &[(&str, Version, &[&str])] = &[
    ("`SCRIPT DEBUG YES` and `SYNC`", Version::Redis70, &["SCRIPT DEBUG YES"]),
    (
        "`CLIENT IMPORT-SOURCE ON` with `import-mode yes`",
        Version::Valkey81,
        &["CONFIG SET import-mode yes", "CLIENT IMPORT-SOURCE ON"],
    ),
    ("the vector sets of Redis 8: `VADD` and its family", Version::Redis8, &["VADD k VALUES 1 1 a"]),
    (
        "the modules in the image of Redis 8: `JSON.*`, `FT.*`, `TS.*`, `BF.*`, `CF.*`, `CMS.*`, `TOPK.*`, `TDIGEST.*`",
        Version::Redis8,
        &["json.get k"],
    ),
    (
        "the commands that Redis 8.8 adds: `INCREX`, `XNACK`, `ARSET` and its family",
        Version::Redis8,
        &["INCREX k"],
    ),
];

const REFUSAL: &str = "is not simulated: start a real server for it";

/// The fields of INFO that a node does not tell, by section; or those that it does, if they are fewer.
fn missing_fields(node: &mut Bench) -> Vec<(&'static str, String)> {
    let told = node.ask("INFO everything").to_string();
    let is_told = |field: &&str| told.lines().any(|line| line.split(':').next() == Some(*field));
    let sections = CAPTURED_INFO.split("\n[").skip(1).map(|section| {
        let (heading, fields) = section.split_once("]\n").expect("a heading");
        let fields = fields.lines().filter(|field| !field.is_empty());
        let (there, missing): (Vec<&str>, Vec<&str>) = fields.partition(is_told);
        let names =
            |fields: &[&str]| fields.iter().map(|field| format!("`{field}`")).collect::<Vec<_>>().join(" ");
        let text =
            if there.len() < missing.len() { format!("all but {}", names(&there)) } else { names(&missing) };
        (heading, text)
    });
    sections.filter(|(_, fields)| !fields.is_empty()).collect()
}

/// What the page says of INFO.
fn info(node: &mut Bench) -> String {
    let mut text = "\n## INFO\n\n\
         A field that a node does not model is left out. Missing:\n\n\
         | Section | Fields |\n|---|---|\n"
        .to_owned();
    for (section, fields) in missing_fields(node) {
        let _ = writeln!(text, "| {section} | {fields} |");
    }
    text + "\nThese fields say less than those of a server:\n\n\
            | Field | Value |\n|---|---|\n\
            | `used_memory` | the sum of keys and values, which `maxmemory` is compared with |\n\
            | `used_memory_rss`, `allocator_…` | the same figure: memory is never fragmented |\n\
            | `process_id` | 1, as that of the first process in a container |\n\
            | `…_cow_…` | 0: memory is not copied after a fork |\n\
            | `used_cpu_…`, `usec` in `Commandstats` | 0: commands take no time, but DEBUG SLEEP and scripts |\n\
            | `loading_loaded_bytes` | 0 while a node loads its data; `loading_total_bytes` is right |\n"
}

/// The commands of the real servers that a node cannot run, each with the versions that have it.
fn missing_commands() -> BTreeMap<&'static str, Vec<Version>> {
    let mut missing = BTreeMap::<_, Vec<_>>::new();
    for (version, ..) in Version::ALL {
        let simulated: Vec<String> =
            rcsim_node::command_names(*version).map(|it| it.replace('|', " ")).collect();
        for name in captured(*version).into_keys().filter(|name| !simulated.iter().any(|it| it == name)) {
            missing.entry(name).or_default().push(*version);
        }
    }
    missing
}

fn page() -> String {
    let mut text = "# Commands\n\n<!-- Written by a test: RCSIM_BLESS=1 cargo test -p rcsim-node page -->\n\n\
        A simulated node has the commands and options of its version (`rcsim cli lessons/hello -- -h n1 COMMAND LIST`), with\n\
        the flags, key specifications and ACL categories of the real server. The versions follow Redis 7.0.15, 7.4.7 and 8.6\n\
        and Valkey 8.1, 9.0 and 9.1; the rule book lists [their additions](rules/20-later-versions.md#commands). Replies are\n\
        compared with real servers word for word ([transcripts](../tests/data/golden/README.md),\n\
        [random commands](fidelity-figures.md)).\n\n\
        ## Different\n\n| Command | What differs |\n|---|---|\n"
        .to_owned();
    for (name, differs) in DIFFERENCES {
        let _ = writeln!(text, "| `{}` | {differs} |", name.to_uppercase());
    }
    let _ =
        writeln!(text, "\n## Missing\n\nThese get `ERR … {REFUSAL}`.\n\n| Command | Versions |\n|---|---|");
    for (name, versions) in missing_commands() {
        let names: Vec<&str> = versions.iter().map(|version| version.name()).collect();
        let versions = if names.len() == Version::ALL.len() { "all".to_owned() } else { names.join(", ") };
        let _ = writeln!(text, "| `{}` | {versions} |", name.to_uppercase());
    }
    text += "\nSo do:\n\n";
    for (name, ..) in OTHER_GAPS {
        let _ = writeln!(text, "* {name}");
    }
    text + "\nA Redis 8 node accepts the classes `o` and `c` in `notify-keyspace-events`, but sends no `overwritten` and\n\
            `type_changed` events. The HELP texts of most commands are those of Redis 7.0.\n"
}

#[test]
fn the_page_of_commands_says_what_there_is() {
    crate::golden_file::assert_golden(PAGE, &(page() + &info(&mut Bench::formed(0))));
}

#[test]
fn dv_90_what_is_not_simulated_is_refused_by_name() {
    for (name, versions) in missing_commands() {
        for version in versions {
            let lines = captured(version);
            if lines.keys().any(|other| other.starts_with(&format!("{name} "))) {
                continue;
            }
            let arity: i32 = lines[name].split('|').nth(1).and_then(|it| it.parse().ok()).expect("an arity");
            let arguments = " x".repeat(arity.unsigned_abs() as usize - name.split(' ').count());
            let reply = master_as(version).ask(&format!("{name}{arguments}"));
            assert_eq!(reply.to_string(), format!("-ERR {} {REFUSAL}", name.to_uppercase()), "{version}");
        }
    }
    for (name, version, commands) in OTHER_GAPS {
        let mut node = Bench::boot_as(*version, Settings::default());
        let replies: Vec<String> = commands.iter().map(|command| node.ask(command).to_string()).collect();
        assert!(replies[commands.len() - 1].ends_with(REFUSAL), "{name}: {replies:?}");
    }
}

#[test]
fn only_commands_that_exist_are_said_to_differ() {
    for (name, _) in DIFFERENCES {
        assert!(Version::ALL.iter().any(|(version, ..)| captured(*version).contains_key(name)), "{name}");
    }
}
