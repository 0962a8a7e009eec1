//! Checks and changes a scenario that Rust code has built, by reading it as a file would be read.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use rcsim_protocol::ElectionHooks;
use rcsim_scenario::{Colour, Diagnostics, Scenario, ScenarioFiles, Vocabulary, setting_value};

const REDIS_CONF: &str = "redis.conf";

/// Reads a scenario that may name the hooks of a test.
pub(crate) fn parse_own(text: &str, name: &str) -> Result<Scenario, Diagnostics> {
    rcsim_scenario::parse(text, name, &vocabulary())
}

/// The errors that `rcsim check` would find in this scenario.
pub(crate) fn validate(scenario: &Scenario) -> Result<(), String> {
    let read = parse_own(&scenario.to_json(), "the scenario");
    read.map(drop).map_err(|wrong| wrong.render(Colour::Plain).trim_end().to_owned())
}

/// Gives all nodes a setting. It replaces an earlier one of that name, because a file can have each only once.
pub(crate) fn set_setting(scenario: &mut Scenario, name: &str, value: &str) {
    let settings = &mut scenario.cluster.settings;
    settings.retain(|(earlier, _)| earlier != name);
    settings.push((name.to_owned(), setting_value(name, value)));
}

/// Gives a scenario the hooks of the thread's test.
pub(crate) fn set_hooks(scenario: &mut Scenario, hooks: &ElectionHooks) {
    scenario.election_hooks = Some(hooks.clone());
    name_test(scenario);
}

/// Notes that only the thread's test can run this scenario, because it has code of that test.
pub(crate) fn name_test(scenario: &mut Scenario) {
    scenario.hooks_of_test = Some(std::thread::current().name().unwrap_or("main").to_owned());
}

/// The scenario with a further timeline entry, such as a rollout, which only the reader can expand into its steps.
#[cfg(feature = "proptest")]
pub(crate) fn with_entry(scenario: &Scenario, entry: &str) -> Result<Scenario, Diagnostics> {
    let overrides = [("timeline.+", entry)];
    let read = rcsim_scenario::parse_with(&scenario.to_json(), "the scenario", &vocabulary(), &overrides)?;
    Ok(read.with_code_of(scenario))
}

/// The settings of a cluster, together with those of this redis.conf that it does not set itself.
pub(crate) fn settings_with_conf(
    scenario: &Scenario,
    conf: &str,
) -> Result<Vec<(String, String)>, Diagnostics> {
    let overrides = [("cluster.redis-conf", REDIS_CONF)];
    let text = scenario.to_json();
    let (read, diagnostics) = rcsim_scenario::check_with_files(
        &text,
        "the cluster",
        &vocabulary(),
        &overrides,
        Some(&OneFile(conf)),
    );
    let Some(read) = read else { return Err(diagnostics) };
    // They name the lines that are not simulated. Many tests may read the same file.
    static SHOWN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    for warning in diagnostics.iter() {
        let help = warning.help.as_ref().map(|help| format!("; {help}")).unwrap_or_default();
        let line = format!("warning: {REDIS_CONF}: {}{help}", warning.message);
        if SHOWN.lock().unwrap_or_else(PoisonError::into_inner).insert(line.clone()) {
            eprintln!("{line}");
        }
    }
    Ok(read.cluster.settings)
}

fn vocabulary() -> Vocabulary<'static> {
    Vocabulary { has_hooks: true, ..rcsim_runner::vocabulary() }
}

/// The text of a redis.conf that includes no other file.
struct OneFile<'a>(&'a str);

impl ScenarioFiles for OneFile<'_> {
    fn read(&self, path: &Path) -> Result<String, String> {
        match self.identity(path) {
            Some(_) => Ok(self.0.to_owned()),
            None => Err("the library follows no `include`; join the texts of your files".to_owned()),
        }
    }

    fn names(&self, _: &Path) -> Vec<String> {
        Vec::new()
    }

    fn identity(&self, path: &Path) -> Option<PathBuf> {
        (path == Path::new(REDIS_CONF)).then(|| path.to_owned())
    }
}
