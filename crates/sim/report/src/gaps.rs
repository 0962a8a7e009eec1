//! Reports how a program's machine differs from others: what rcsim does not simulate, and the real paths that show through.

use rcsim_observe::{Application, Gap};
use rcsim_protocol::phrases::counted_with_commas;
use serde_json::{Value, json};

use crate::answer::AnswerRow;
use crate::paint::Style;

pub(crate) fn row(applications: &[Application]) -> Option<AnswerRow> {
    let lines = applications.iter().flat_map(|it| it.gaps.iter().map(|gap| format!("{}: {gap}", it.name)));
    let lines = Vec::from_iter(lines);
    (!lines.is_empty()).then_some(AnswerRow { label: "gaps", lines, style: Style::Doubt })
}

pub(crate) fn json(application: &Application) -> Value {
    let object = |gap: &Gap| {
        let (kind, name) = match gap {
            Gap::SystemCall(name) => ("system-call", name.clone()),
            Gap::IgnoredOption(name) => ("ignored-option", name.clone()),
            Gap::Service(address) => ("service", address.to_string()),
            Gap::HostName(name) => ("host-name", name.clone()),
            Gap::Program { path, .. } => ("program", path.clone()),
            _ => ("other", String::new()),
        };
        json!({ "kind": kind, "name": name, "text": gap.to_string() })
    };
    application.gaps.iter().map(object).collect()
}

/// The words that follow "read 3 files".
pub(crate) fn installation_in_words(application: &Application) -> String {
    let Some(installation) = &application.installation else { return String::new() };
    let home = installation.home.iter().map(|home| format!(", HOME {home:?}"));
    let executables = (installation.executables.iter())
        .map(|(path, length)| format!(", {path:?} of {}", counted_with_commas(*length, "byte")));
    format!(", with the folder {:?}{}", installation.directory, String::from_iter(home.chain(executables)))
}

pub(crate) fn installation_json(application: &Application) -> Value {
    application.installation.as_ref().map_or(Value::Null, |it| {
        let executables =
            it.executables.iter().map(|(path, length)| json!({ "path": path, "bytes": length }));
        json!({ "directory": it.directory, "home": it.home, "executables": Value::from_iter(executables) })
    })
}
