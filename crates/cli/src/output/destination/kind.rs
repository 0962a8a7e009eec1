//! The rule for every output: it replaces a file only if that is an earlier output of the same kind. A wrong path, such as
//! the first match of `*.log` after a forgotten word, then loses nothing.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;
use std::sync::LazyLock;

use rcsim_scenario::checksum;
use rcsim_trace::TraceFormat;
use serde_json::Value;

/// An old trace may have gigabytes, and its beginning shows what it is.
const INSPECTED_BYTES: u64 = 4 << 20;
/// Keys of a scenario that no other output has.
const MAIN_KEYS: [&str; 5] = ["\"cluster\"", "\"timeline\"", "\"nemesis\"", "\"expect\"", "\"until\""];
/// A key that both scenarios and results in JSON have.
const FORMAT_KEY: &str = "format";

/// What an option writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OutputKind {
    /// A scenario, which replaces one that rcsim has written and nobody has edited.
    Scenario,
    /// A scenario with `--force`, which replaces any scenario.
    ForcedScenario,
    /// A web page.
    Page,
    /// The events of a run. Each format has something that the others lack, so each is a kind of its own.
    Trace(TraceFormat),
    /// The operations of the clients as JSON lines.
    History,
    /// The operations of the simulated clients in Jepsen's format.
    EdnHistory,
    /// The ports of `rcsim serve`.
    Ports,
    /// A page of `rcsim man`.
    ManPage,
    /// Findings that a resumed search adds to.
    AcceptedFindings,
    /// A file of `--keep-files`. It may have any contents, so its folder keeps a record of what may be replaced.
    Kept,
    /// A file that people go on to edit, and that replaces nothing.
    New,
}

impl OutputKind {
    /// Why the file at this path must stay, with the user's next step; `None` if it may be replaced or does not exist.
    pub(super) fn obstacle(self, path: &Path) -> io::Result<Option<String>> {
        let mut bytes = Vec::new();
        match File::open(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Ok(_) if self == OutputKind::Kept => return Ok(None),
            file => file?.take(INSPECTED_BYTES).read_to_end(&mut bytes)?,
        };
        let text = String::from_utf8_lossy(&bytes);
        let is_replaced = match self {
            // `mktemp` makes an empty file, and nothing is lost with it.
            _ if bytes.is_empty() => true,
            OutputKind::Scenario => checksum::is_unedited(&std::fs::read_to_string(path).unwrap_or_default()),
            OutputKind::ForcedScenario => is_scenario(&text),
            OutputKind::Page => is_page(&text),
            OutputKind::Trace(TraceFormat::Ndjson) => is_event_list(&text),
            OutputKind::Trace(format) => rcsim_trace::format_of_own_file(&bytes) == Some(format),
            OutputKind::History => is_history(&text),
            OutputKind::EdnHistory => is_edn_history(&text),
            OutputKind::Ports => is_port_list(&text),
            OutputKind::ManPage => text.lines().take(5).any(|line| line.starts_with(".TH rcsim")),
            OutputKind::AcceptedFindings => rcsim_app_test::Accepted::is_written_by_rcsim(&text),
            OutputKind::Kept | OutputKind::New => false,
        };
        if is_replaced {
            return Ok(None);
        }
        Ok(Some(self.refusal(is_scenario(&text))))
    }

    fn refusal(self, is_scenario: bool) -> String {
        let kind = match self {
            OutputKind::Scenario if is_scenario => {
                return "the file is a scenario that somebody may have written or edited; choose another name, or add \
                        --force to replace it"
                    .to_owned();
            }
            OutputKind::Kept | OutputKind::New => {
                return "the file already exists and is not overwritten; choose another name".to_owned();
            }
            _ if is_scenario => {
                return "the file is a scenario, and is not overwritten; choose another name for the output"
                    .to_owned();
            }
            OutputKind::Scenario | OutputKind::ForcedScenario => "a scenario",
            OutputKind::Page => "a page of rcsim",
            OutputKind::Trace(_) => "a trace of rcsim in this format",
            OutputKind::History | OutputKind::EdnHistory => "a history of rcsim in this format",
            OutputKind::Ports => "a list of rcsim's ports",
            OutputKind::ManPage => "a manual page of rcsim",
            OutputKind::AcceptedFindings => "a list of accepted findings",
        };
        format!(
            "the file exists and is not {kind}, so it is not overwritten; choose another name for the output"
        )
    }
}

fn is_page(text: &str) -> bool {
    let text = text.replace("\r\n", "\n");
    text.starts_with(&rcsim_report::markup::beginning()) || text.starts_with(rcsim_lab::page::beginning())
}

/// The trace of a run without events has only its summary, with a key that a saved report lacks.
fn is_event_list(text: &str) -> bool {
    begins_with_object(text, &["at_ms", "node", "event"])
        || begins_with_object(text, &[rcsim_report::ndjson::EMPTY_TRACE])
}

/// It begins with the operation of a simulated client, or with the request of a program.
fn is_history(text: &str) -> bool {
    begins_with_object(text, &["client", "asked", "invoked_ms"])
        || begins_with_object(text, &["host", "connection", "sent_ms"])
}

fn is_edn_history(text: &str) -> bool {
    text.lines().next().is_some_and(|line| line.starts_with("{:index 0, ") && line.contains(", :command \""))
}

/// The saved output of `rcsim serve --format json` begins with the same line, and continues with events.
fn is_port_list(text: &str) -> bool {
    begins_with_object(text, &["nodes", "order_port"]) && text.lines().count() == 1
}

/// Whether the first line is a JSON object with these keys.
fn begins_with_object(text: &str, keys: &[&str]) -> bool {
    let first: Value = serde_json::from_str(text.lines().next().unwrap_or_default()).unwrap_or_default();
    keys.iter().all(|key| first.get(key).is_some())
}

/// One with errors counts too, so it is not parsed as a scenario.
fn is_scenario(text: &str) -> bool {
    // A result in JSON may quote a whole scenario, so only its own keys count.
    if let Ok(Value::Object(fields)) = serde_json::from_str(text) {
        let keys = Vec::from_iter(fields.keys().filter(|key| *key != FORMAT_KEY));
        let known = keys.iter().filter(|key| is_scenario_key(key)).count();
        return 2 * known >= keys.len();
    }
    let Some(fields) = without_comments(text.trim_start_matches('\u{feff}')).strip_prefix('{') else {
        return false;
    };
    // A log in JSON has an object on each line, and may well have the key `cluster`.
    let is_log =
        begins_with_object(text, &[]) && text.lines().nth(1).is_some_and(|line| line.starts_with('{'));
    !is_log && (begins_with_scenario_key(fields) || has_main_key(text))
}

/// Finds a scenario with a misspelt first key.
fn has_main_key(text: &str) -> bool {
    MAIN_KEYS.iter().any(|key| text.split(key).skip(1).any(|rest| rest.trim_start().starts_with(':')))
}

fn begins_with_scenario_key(fields: &str) -> bool {
    let (mut key, rest) = next_key(fields);
    if key == FORMAT_KEY {
        (key, _) = next_key(rest.split_once(',').unwrap_or_default().1);
    }
    is_scenario_key(key)
}

fn is_scenario_key(key: &str) -> bool {
    static SCHEMA: LazyLock<Value> =
        LazyLock::new(|| serde_json::from_str(&rcsim_scenario::schema_text()).expect("the schema is JSON"));
    let known = SCHEMA["$defs"]["scenario"]["properties"].as_object().expect("it has the keys of a scenario");
    rcsim_scenario::is_free(key) || known.contains_key(key)
}

/// The key, and the text after its colon.
fn next_key(fields: &str) -> (&str, &str) {
    let (key, rest) = without_comments(fields).split_once(':').unwrap_or_default();
    (key.trim().trim_matches(['"', '\'']), rest)
}

fn without_comments(mut text: &str) -> &str {
    loop {
        text = text.trim_start();
        let end = match text.get(..2) {
            Some("//") => "\n",
            Some("/*") => "*/",
            _ => return text,
        };
        text = text.split_once(end).map_or("", |(_, rest)| rest);
    }
}
