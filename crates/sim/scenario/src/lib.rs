//! The scenario format: parse with positions, validate, resolve, schema.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! | Module | Contents |
//! |---|---|
//! | [`model`] | a scenario as plain data |
//! | `plan` | the timeline of a run, with its references resolved |
//! | `migrations` | converts the forms of earlier releases while they are read |
//! | `keys` | declares the types of the model together with their keys, readers and writers |
//! | `table` | every key of the format, from these declarations |
//! | `gather` | builds maps and sets with little machine code |
//! | `limits` | the largest files, counts and depths |
//! | `source`, `overrides` | parses texts to a tree with positions; applies `--set` options |
//! | `redis_conf` | adds the settings of a redis.conf to that tree |
//! | `shape` | validates a tree against the table |
//! | `read`, `timing` | reads the tree as a scenario, and checks references and times |
//! | `settings`, `slips` | the settings of Redis, and values that are probably in the wrong unit |
//! | `binary_settings` | the settings that the model lacks, and that only server binaries get |
//! | `rules` | names of the rules that are switched off |
//! | `typed` | parses actions that users type, such as `crash n1` |
//! | `diagnostic`, `code` | errors and warnings, and their output |
//! | [`passwords`] | collects a scenario's passwords, and hides them in diagnostics |
//! | [`checksum`] | tells a saved scenario from an edited one |
//! | `cli_call`, `absent_servers` | the redis-cli calls of an imported script, and the answers of servers that are not simulated |
//! | `schema`, `reference` | the JSON Schema and the tables of the documentation, from the same table |
//!
//! This crate runs nothing, reads no files and uses no random numbers: it converts text to a scenario or to
//! diagnostics.

mod absent_servers;
mod binary_settings;
pub mod checksum;
mod cli_call;
pub mod code;
mod diagnostic;
mod json;
mod keys;
mod limits;
mod migrations;
pub mod model;
mod overrides;
pub mod passwords;
mod plan;
mod read;
mod redis_conf;
mod reference;
mod rules;
mod schema;
mod settings;
mod shape;
mod slips;
mod source;
mod suggest;
mod table;
mod timing;
mod typed;
mod words;

pub use absent_servers::{ABSENT_VARIABLE, AbsentServers};
pub use binary_settings::{BINARY_SETTING, may_be_new_setting};
pub use cli_call::{CliCall, PretendedCluster, host_and_port, is_local};
pub use code::{CODES, Code, explain};
pub use diagnostic::{Colour, Diagnostic, Diagnostics, Severity};
pub use limits::{LONGEST_DELAY, limited_duration, read_limited};
pub use model::*;
pub use overrides::whole_path;
pub use plan::Plan;
pub use read::{Vocabulary, parse_target, restart_after};
pub use redis_conf::ScenarioFiles;
pub use reference::reference;
pub use rules::{UnknownRule, unknown as unknown_rule};
pub use schema::{schema, schema_text};
pub use settings::{releases_with, setting_value};
pub use shape::is_free;
pub use source::{Field, SourceText, TextRange, TreeData, TreeNode, escape};
pub use suggest::{alternatives, nearest};
pub use typed::{TypedAction, action_aliases, action_word, typed_entry};
pub use words::{is_host_name, is_name};

use table::{SCENARIO, ValueKind};

/// Reads a scenario. `name` is the name of the file, for diagnostics.
///
/// # Errors
/// All errors in the text. Warnings alone are not an error; [`check`] returns them.
pub fn parse(text: &str, name: &str, vocabulary: &Vocabulary<'_>) -> Result<Scenario, Diagnostics> {
    parse_with(text, name, vocabulary, &[])
}

/// Reads a scenario that rcsim is known to have saved, such as the one in the folder of a sweep. Its clients and its
/// version stay those of the release that saved it.
///
/// # Errors
/// As [`parse`].
pub fn parse_saved(text: &str, name: &str, vocabulary: &Vocabulary<'_>) -> Result<Scenario, Diagnostics> {
    let (scenario, diagnostics) = read_text(text, name, vocabulary, &[], None, &|_| true);
    scenario.ok_or(diagnostics)
}

/// Reads a scenario with overrides `(path, value)`, such as `("cluster.settings.cluster-node-timeout", "2s")`. Errors
/// in an override refer to it.
///
/// # Errors
/// As [`parse`].
pub fn parse_with(
    text: &str,
    name: &str,
    vocabulary: &Vocabulary<'_>,
    overrides: &[(&str, &str)],
) -> Result<Scenario, Diagnostics> {
    let (scenario, diagnostics) = check(text, name, vocabulary, overrides);
    scenario.ok_or(diagnostics)
}

/// Reads a scenario and also returns the warnings. The scenario is `None` exactly if there is an error.
pub fn check(
    text: &str,
    name: &str,
    vocabulary: &Vocabulary<'_>,
    overrides: &[(&str, &str)],
) -> (Option<Scenario>, Diagnostics) {
    check_with_files(text, name, vocabulary, overrides, None)
}

/// Like [`check`], for a scenario that may name a redis.conf.
pub fn check_with_files(
    text: &str,
    name: &str,
    vocabulary: &Vocabulary<'_>,
    overrides: &[(&str, &str)],
    files: Option<&dyn ScenarioFiles>,
) -> (Option<Scenario>, Diagnostics) {
    let is_saved =
        |root: &TreeNode| migrations::seems_saved(root) || files.is_some_and(|it| it.is_saved(name));
    read_text(text, name, vocabulary, overrides, files, &is_saved)
}

fn read_text(
    text: &str,
    name: &str,
    vocabulary: &Vocabulary<'_>,
    overrides: &[(&str, &str)],
    files: Option<&dyn ScenarioFiles>,
    is_saved: &dyn Fn(&TreeNode) -> bool,
) -> (Option<Scenario>, Diagnostics) {
    // Users of the library read their files themselves, and `read_to_string` keeps a byte order mark.
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut sources = vec![SourceText { name: name.to_owned(), text: text.to_owned() }];
    sources.extend(overrides.iter().map(overrides::source_of));
    let mut diagnostics = Diagnostics::new(sources);
    let scenario = source::read(text, 0, 0, &mut diagnostics).and_then(|mut root| {
        let is_saved = is_saved(&root);
        if is_saved {
            migrations::keep_old_clients(&mut root);
        }
        if is_saved || root.get(checksum::NAME).is_some() {
            migrations::keep_old_version(&mut root);
        }
        for (index, option) in overrides.iter().enumerate() {
            overrides::apply(&mut root, index, option, &mut diagnostics);
        }
        redis_conf::apply(&mut root, files, &mut diagnostics);
        binary_settings::mark(&mut root, vocabulary.has_binaries, &mut diagnostics);
        shape::check(&root, &ValueKind::Object(&SCENARIO), &mut diagnostics);
        shape::suggest_event_key(vocabulary.events, &mut diagnostics);
        // The reader skips values that have a diagnostic, so it needs all of them.
        (!diagnostics.is_full()).then(|| read::scenario(&root, vocabulary, &mut diagnostics))?
    });
    diagnostics.sort();
    if !diagnostics.is_empty() {
        passwords::hide(&mut diagnostics, &[]);
    }
    let scenario = if diagnostics.has_errors() { None } else { scenario };
    debug_assert!(scenario.is_some() || diagnostics.has_errors(), "a scenario was refused without a word");
    (scenario, diagnostics)
}
