//! Converts scenario files of valkey-fuzzer, which breaks real clusters, to scenarios.
//!
//! Two generations of the format are read. What the files leave to chance stays open in the scenario, so that every seed
//! draws other victims and replicas. Keys without an effect on a simulation are passed over and listed once.
//!
//! | Module | Contents |
//! |---|---|
//! | `mapping` | reads the values of a mapping, and refuses unknown keys |
//! | `deployment`, `binary`, `server_config` | the cluster, its versions and its settings |
//! | `experiment` | today's format: which experiment, and its inputs |
//! | `operations` | the earlier format |
//! | `waves` | waves of failovers and kills as a timeline |
//! | `partition`, `upgrade`, `durability` | the timelines of other experiments |
//! | `plan` | a timeline whose steps follow each other |

mod binary;
mod deployment;
mod durability;
mod experiment;
mod mapping;
mod operations;
mod partition;
mod plan;
mod server_config;
mod upgrade;
mod waves;

use std::collections::BTreeMap;

use rcsim_scenario::{
    ClientSpec, Code, Diagnostic, Diagnostics, Rate, Scenario, SourceText, Span, TextRange, TreeNode, code,
};

use crate::compose::{IgnoredKey, Imported};
use crate::yaml;

/// Keys at the top of a file that only files of valkey-fuzzer have.
const MARKS: [&str; 2] = ["scenario_id", "batch_id"];
/// The key at the top of every compose file.
const COMPOSE: &str = "services";

/// Whether a text is a file of valkey-fuzzer, judged by the keys at its top. Files with errors are recognised, too.
pub fn is_fuzzer_file(text: &str) -> bool {
    if !MARKS.iter().chain(&["components"]).any(|mark| text.contains(mark)) {
        return false;
    }
    let is_at_top = |key: &str| {
        text.lines().any(|line| {
            let line = line.trim_start_matches(['"', '\'']);
            let rest = line.strip_prefix(key).map(|rest| rest.trim_start_matches(['"', '\'', ' ']));
            rest.is_some_and(|rest| rest.starts_with(':'))
        })
    };
    let is_marked = |has: &dyn Fn(&str) -> bool| {
        !has(COMPOSE) && (MARKS.iter().any(|mark| has(mark)) || (has("id") && has("components")))
    };
    // In flow style all keys may stand on one line.
    let root = || yaml::read(text, 0, &mut Diagnostics::new(vec![SourceText::default()]));
    is_marked(&is_at_top)
        || (text.trim_start().starts_with('{')
            && root().is_some_and(|root| is_marked(&|key| root.get(key).is_some())))
}

/// Imports a scenario file of valkey-fuzzer with this name. The result is `None` exactly if there is an error among the
/// diagnostics.
pub fn import_fuzzer(text: &str, name: &str) -> (Option<Imported>, Diagnostics) {
    let source = SourceText { name: name.to_owned(), text: text.to_owned() };
    let mut import =
        FuzzerImport { diagnostics: Diagnostics::new(vec![source]), ignored: Vec::new(), notes: Vec::new() };
    let scenario = yaml::read(text, 0, &mut import.diagnostics).and_then(|root| scenario(&root, &mut import));
    let FuzzerImport { mut diagnostics, ignored, notes } = import;
    rcsim_scenario::passwords::hide(&mut diagnostics, &[]);
    diagnostics.sort();
    let scenario = if diagnostics.has_errors() { None } else { scenario };
    debug_assert!(scenario.is_some() || diagnostics.has_errors(), "a file was refused without a word");
    (
        scenario.map(|scenario| Imported {
            placeholders: BTreeMap::new(),
            scenario,
            ignored,
            notes,
            conditions: Vec::new(),
            creation: None,
            local_ports: Vec::new(),
        }),
        diagnostics,
    )
}

fn scenario(root: &TreeNode, import: &mut FuzzerImport) -> Option<Scenario> {
    if let Some(batch) = root.field("batch_id") {
        let sources = root.get("sources").map(TreeNode::elements).unwrap_or_default();
        let varies = sources.iter().any(|source| source.get("matrix").is_some());
        let help = match varies {
            true => "write the scenario under \"base\" to a file of its own, and import that",
            false => "import the scenarios that it names, one by one",
        };
        import.refuse(batch.key_place, "this is a batch, which runs other scenario files").help(help);
        return None;
    }
    if let Some(components) = root.field("components")
        && root.get("scenario_id").is_none()
    {
        let message = "this file defines an experiment; it is not a scenario";
        import.refuse(components.key_place, message).help("import a scenario file that uses an experiment");
        return None;
    }
    if let Some(services) = root.field(COMPOSE) {
        let help = "rcsim run reads it directly; rcsim import compose converts it to a scenario";
        import.refuse(services.key_place, "this is a Docker Compose file").help(help);
        return None;
    }
    if root.get("scenario_id").is_none() {
        let message = "this is not a valkey-fuzzer scenario file: it has no \"scenario_id\"";
        let help = "rcsim run reads scenarios of rcsim and Docker Compose files as they are";
        import.error(code::NOT_FUZZER, root.place, message).help(help);
        return None;
    }
    match root.get("experiment").is_some() || root.get("deployment").is_some() {
        true => experiment::scenario(root, import),
        false => operations::scenario(root, import),
    }
}

/// The state of an import.
struct FuzzerImport {
    diagnostics: Diagnostics,
    ignored: Vec<IgnoredKey>,
    notes: Vec<String>,
}

impl FuzzerImport {
    fn error(&mut self, code: Code, place: TextRange, message: impl Into<String>) -> &mut Diagnostic {
        self.diagnostics.error(code, place, message.into())
    }

    /// Refuses something that valkey-fuzzer does, and a simulation does not.
    fn refuse(&mut self, place: TextRange, message: impl Into<String>) -> &mut Diagnostic {
        self.error(code::NOT_SIMULATED, place, message)
    }

    /// Passes over something, and notes its first occurrence.
    fn ignore(&mut self, what: &str, place: TextRange) {
        if self.ignored.iter().all(|ignored| ignored.what != what) {
            let (file, line, _) = self.diagnostics.position_of(place);
            self.ignored.push(IgnoredKey { what: what.to_owned(), file: file.to_owned(), line });
        }
    }

    fn note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }
}

/// A client whose acknowledged writes are looked for at the end. Its operations to a dead master do not hold up others.
fn writer(rate: u32) -> ClientSpec {
    let rate = Rate { count: rate, per: Span::from_secs(1) };
    ClientSpec { rate, concurrency: Some(16), keys: 1_000, ..ClientSpec::named("writer") }
}
