//! Recognises files of Redis that users give in place of a scenario, and names the way to use them.

use rcsim_logs::Window;
use rcsim_protocol::Settings;
use rcsim_report::shell;
use serde_json::Value;

use super::ScenarioSource;

/// The help for a text that is not JSON; `None` if it is no such file.
pub(super) fn help(source: &ScenarioSource) -> Option<String> {
    let text = source.text.as_str();
    // A scenario with a slip may quote any of these files.
    if text.trim_start().starts_with(['{', '/']) {
        return None;
    }
    let name = source.file().unwrap_or_else(|| "FILE".to_owned());
    let file = shell::quoted(&name);
    if is_redis_conf(text) {
        return Some(format!(
            "this looks like a redis.conf; `rcsim review {file}` tests it, and the \"cluster\" of a scenario can load it \
             with \"redis-conf\": {}",
            Value::from(name.as_str())
        ));
    }
    if rcsim_doctor::Input::default().add(&name, text).is_ok() {
        return Some(format!(
            "this describes the nodes of a cluster; `rcsim doctor {file}` diagnoses it, and `rcsim import nodes {file}` \
             turns it into a scenario"
        ));
    }
    let logs = rcsim_logs::read(&name, text.as_bytes(), Window::default()).ok()?;
    logs.iter().any(|log| !log.activity.is_empty()).then(|| {
        format!("this is a server's log; `rcsim import logs {file} -o FILE` turns it into a scenario")
    })
}

/// Whether most lines begin with a directive. Modules and later releases have some that rcsim does not know.
pub(crate) fn is_redis_conf(text: &str) -> bool {
    let first_words = text.lines().filter_map(|line| line.split_whitespace().next());
    let words = Vec::from_iter(first_words.filter(|word| !word.starts_with('#')));
    let known = words.iter().filter(|word| Settings::directive(&word.to_ascii_lowercase()).is_some());
    2 * known.count() > words.len()
}
