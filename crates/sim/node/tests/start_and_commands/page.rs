//! `docs/reference/commands.md`: which commands and fields are missing or differ. The page is written from what the
//! node itself tells, and held by a test.

use std::collections::BTreeMap;
use std::fmt::Write;

use rcsim_protocol::{Settings, Version};

use super::data::master_as;
use super::declared::captured;
use super::support::Bench;

/// The fields that a server told of itself.
const CAPTURED_INFO: &str = include_str!("../data/info-7.0.15.txt");
const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/commands.md");

/// The commands that differ from those of real servers.
const DIFFERENCES: &[(&str, &str)] = &[
    ("acl", "A missing `aclfile` counts as an empty one ([CM-36](../rules/17-commands.md#CM-36))."),
    (
        "auth",
        "A failed AUTH always gets an error reply. Redis 7.4 and 8 omit it while earlier replies are unsent.",
    ),
    (
        "clusterscan",
        "The cursor has a different hash tag and fingerprint, and keys come in the order of rcsim's SCAN.",
    ),
    (
        "command",
        "DOCS does not describe arguments. Its summaries, and the `notes` of key specs in INFO, have rcsim's own wording.",
    ),
    (
        "commandlog",
        "The reply size of a command that blocked is not measured. In a transaction, each command's reply is measured separately.",
    ),
    (
        "debug",
        "Only CLUSTERLINK, DIGEST, DIGEST-VALUE, DROP-CLUSTER-PACKET-FILTER, LOG, POPULATE, SET-ACTIVE-EXPIRE, SLEEP, HELP and [Valkey's debug switches](../rules/20-later-versions.md#DV-127) exist. Any other subcommand is unknown.",
    ),
    (
        "dump",
        "The [encoding](scenarios/host-data.md#formats) of a list or HyperLogLog depends only on its content, not on the commands that built it. Compressed strings have different bytes, also in FUNCTION DUMP, but rcsim and real servers restore each other's payloads.",
    ),
    (
        "flushall",
        "A client with CLIENT TRACKING gets the reply before the invalidation. Redis 7.4 and 8 send them the other way round.",
    ),
    ("function", "LIST sorts libraries and functions by name ([CM-33](../rules/17-commands.md#CM-33))."),
    (
        "geosearch",
        "Without ASC or DESC, members come in the order of their scores, and COUNT with ANY takes the first of them. The same goes for the GEORADIUS commands. Real servers use a different order, also among members at equal distances.",
    ),
    (
        "hgetall",
        "Like every command that lists a large hash or set, it returns the elements in insertion order, not in hash table order.",
    ),
    (
        "hotkeys",
        "The counts are exact, whereas Redis estimates them. Only scripts use CPU time, so only their keys can be hot by that measure ([DV-133](../rules/20-later-versions.md#DV-133)).",
    ),
    (
        "hpersist",
        "A key of another type gives a plain WRONGTYPE error, which Valkey 9.0.3 wraps in an array.",
    ),
    ("info", "[Some fields](#info) are missing or simplified."),
    ("keys", "The keys are sorted by name, not in hash table order."),
    (
        "latency",
        "Only DEBUG SLEEP and scripts are recorded, because other commands take no virtual time. DOCTOR and GRAPH have rcsim's own wording.",
    ),
    ("lcs", "Two strings are refused if the product of their lengths exceeds 268 million."),
    ("lolwut", "It prints only the server version, without a picture."),
    ("memory", "The figures are rough estimates, computed like [`used_memory`](#info)."),
    ("module", "LIST is empty, whereas Redis 8 lists `vectorset`, and Valkey 9.1 lists `lua`."),
    ("restore", "It cannot load module types, nor the arrays and released stream entries of Redis 8.8."),
    ("scan", "The keys come in a different order."),
    (
        "script",
        "There is no Lua debugger. Scripts have resource limits, and their duration is computed instead of measured ([CM-32](../rules/17-commands.md#CM-32)).",
    ),
    ("set", "With GET and a malformed digest, the only reply is an error. Redis 8.6 sends two replies."),
    (
        "slowlog",
        "Only DEBUG SLEEP and scripts can be slow. With `slowlog-log-slower-than 0`, all commands are recorded.",
    ),
    ("sort", "ALPHA compares strings byte by byte, as a server in the C locale does."),
    (
        "srandmember",
        "A negative count may ask for at most 10 million elements, as in the other commands that pick at random.",
    ),
    (
        "sunsubscribe",
        "`redis-8` checks the slots of the channels, like the other versions. Redis 8.6 does not.",
    ),
    (
        "trimslots",
        "The keys are always deleted at once, and the trim counters of CLUSTER INFO stay 0. Redis deletes them step by step if a client uses CLIENT TRACKING.",
    ),
    (
        "xread",
        "If one transaction or script adds to several streams that a blocked XREAD or XREADGROUP waits for, the reply has all of them. In Redis 7.0 it has only the first.",
    ),
];

/// The options and modules that are not simulated: their name on the page, a version that has them, and commands whose
/// last one uses them.
const OTHER_GAPS: &[(&str, Version, &[&str])] = &[
    ("`SCRIPT DEBUG YES` and `SCRIPT DEBUG SYNC`", Version::Redis70, &["SCRIPT DEBUG YES"]),
    ("the vector sets of Redis 8: `VADD` and its family", Version::Redis8, &["VADD k VALUES 1 1 a"]),
    (
        "the modules in the Docker image of Redis 8: `JSON.*`, `FT.*`, `TS.*`, `BF.*`, `CF.*`, `CMS.*`, `TOPK.*`, `TDIGEST.*`",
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
         Of the fields of Redis 7.0.15, INFO omits these:\n\n\
         | Section | Fields |\n|---|---|\n"
        .to_owned();
    for (section, fields) in missing_fields(node) {
        let _ = writeln!(text, "| {section} | {fields} |");
    }
    text + "\nThese fields have simplified values:\n\n\
            | Field | Value |\n|---|---|\n\
            | `used_memory` | the total size of all keys and values, which is what `maxmemory` limits |\n\
            | `used_memory_rss`, `allocator_…` | equal to `used_memory`, because memory is never fragmented |\n\
            | `process_id` | 1, as for the first process in a container |\n\
            | `…_cow_…` | 0, because a fork copies no memory |\n\
            | `used_cpu_…`, `usec` in `Commandstats` | 0, because only DEBUG SLEEP and scripts take virtual time |\n\
            | `loading_loaded_bytes` | 0 throughout a load, although `loading_total_bytes` is correct |\n"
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
    let mut text = "# Simulated Redis commands\n\n<!-- Written by a test: RCSIM_BLESS=1 cargo test -p rcsim-node page -->\n\n\
        A simulated node has the commands and options of [the release that it models](scenarios/scenario-format.md#versions), with the\n\
        same flags, key specifications and ACL categories, apart from the exceptions below. Tests compare its replies word for\n\
        word with a real server's, in [transcripts](../../tests/data/golden/README.md) and for\n\
        [random commands](../concepts/trust.md#command-by-command).\n\n\
        `rcsim cli lessons/hello -- -h n1 COMMAND LIST` prints all commands, and the rule book lists\n\
        [what each version adds](../rules/20-later-versions.md#commands). It also notes smaller differences, after the\n\
        words *In rcsim*.\n\n\
        ## Different\n\n| Command | What differs |\n|---|---|\n"
        .to_owned();
    for (name, differs) in DIFFERENCES {
        let _ = writeln!(text, "| `{}` | {differs} |", name.to_uppercase());
    }
    let _ = writeln!(
        text,
        "\n## Missing\n\nThese commands get the reply `ERR … {REFUSAL}`.\n\n| Command | Versions |\n|---|---|"
    );
    for (name, versions) in missing_commands() {
        let names: Vec<&str> = versions.iter().map(|version| version.name()).collect();
        let versions = if names.len() == Version::ALL.len() { "all".to_owned() } else { names.join(", ") };
        let _ = writeln!(text, "| `{}` | {versions} |", name.to_uppercase());
    }
    text += "\nThese commands and options get the same reply:\n\n";
    for (name, ..) in OTHER_GAPS {
        let _ = writeln!(text, "* {name}");
    }
    text + "\nHELP subcommands describe each subcommand in rcsim's own words. Most list the syntax of Redis 7.0, whatever the node's version.\n"
}

#[test]
fn the_page_of_commands_says_what_there_is() {
    super::golden_file::assert_golden(PAGE, &(page() + &info(&mut Bench::formed(0))));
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
