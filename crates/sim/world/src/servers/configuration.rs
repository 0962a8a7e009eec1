//! Turns the settings of a scenario into the command line or the redis.conf of a binary.

use rcsim_protocol::Settings;
use rcsim_protocol::settings::file::{quoted_if_needed, split};
use rcsim_protocol::settings::{Release, Unit};
use rcsim_scenario::{BINARY_SETTING, Scenario};

/// The path of redis.conf, if the scenario gives the nodes one.
pub(crate) const CONFIG_FILE: &str = "/etc/redis.conf";

/// The directives that precede those of the scenario.
const DEFAULTS: [(&str, &str); 4] = [
    ("cluster-enabled", "yes"),
    // As in the official container images; the model has no protected mode either.
    ("protected-mode", "no"),
    // Some reasons of events only appear in the log at this level.
    ("loglevel", "verbose"),
    ("logfile", ""),
];

/// The prefixes of directives that are not passed on. They concern the real machine, and the model ignores them as well.
/// Without `enable-module-command` a scenario cannot make the server load a library.
const IGNORED_PREFIXES: [&str; 19] = [
    "aof_rewrite_cpulist",
    "bgsave_cpulist",
    "bind",
    "bio_cpulist",
    "daemonize",
    "dir",
    "enable-module-command",
    "log",
    "mptcp",
    "oom-score-adj",
    "pidfile",
    "protected-mode",
    "rdma-",
    "repl-mptcp",
    "server_cpulist",
    "supervised",
    "syslog-",
    "tls-",
    "unixsocket",
];

/// The directives for one binary, each as its name and its values.
#[derive(Clone, Debug, Default)]
pub(super) struct Configuration {
    lines: Vec<(String, Vec<String>)>,
    /// The settings of the scenario that the binary's release does not have.
    pub(super) unknown_settings: Vec<&'static str>,
}

/// The settings that the scenario gives a node. A setting of the node replaces the same setting of the cluster, and a
/// `changed` one replaces both.
pub(super) fn settings_of_node<'a>(
    scenario: &'a Scenario,
    node: &str,
    changed: &'a [(String, String)],
) -> Vec<(&'static str, &'a str)> {
    let mut settings: Vec<(&'static str, &str)> = Vec::new();
    for (name, value) in given_settings(scenario, node, changed) {
        let Some(directive) = Settings::directive(name) else { continue };
        settings.retain(|(earlier, _)| *earlier != directive.name);
        settings.push((directive.name, value));
    }
    settings
}

/// All settings for a node in the order of their precedence, the weakest first.
pub(super) fn given_settings<'a>(
    scenario: &'a Scenario,
    node: &str,
    changed: &'a [(String, String)],
) -> impl Iterator<Item = &'a (String, String)> {
    let own = scenario.cluster.node(node).into_iter().flat_map(|node| &node.settings);
    scenario.cluster.settings.iter().chain(own).chain(changed)
}

fn is_ignored(name: &str) -> bool {
    IGNORED_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

impl Configuration {
    pub(super) fn new<'a>(
        settings: impl IntoIterator<Item = (&'static str, &'a str)>,
        release: Release,
    ) -> Configuration {
        let mut configuration = Configuration::default();
        for (name, value) in DEFAULTS {
            configuration.lines.push((name.to_owned(), vec![value.to_owned()]));
        }
        for (name, value) in settings {
            let is_ignored = is_ignored(name)
                || Settings::directive(name).is_some_and(|directive| directive.is_obsolete_in(release));
            match Settings::directive_in(release, name) {
                _ if is_ignored => {}
                Some(directive) => {
                    let lines = split_into_lines(name, directive.unit, value);
                    configuration.lines.extend(lines.into_iter().map(|values| (name.to_owned(), values)));
                }
                None => configuration.unknown_settings.push(name),
            }
        }
        configuration
    }

    /// Lets a server start whose bus would need TLS, which is not simulated. A setting of the scenario overrides this.
    pub(super) fn open_bus(&mut self) {
        self.lines.insert(
            DEFAULTS.len(),
            (rcsim_protocol::settings::BUS_PROTECTION.to_owned(), vec!["no".to_owned()]),
        );
    }

    /// Adds those of the settings that only binaries get. The binary itself judges them.
    pub(super) fn add_binary_settings<'a>(&mut self, given: impl Iterator<Item = &'a (String, String)>) {
        for (name, value) in given {
            if let Some(name) = name.strip_prefix(BINARY_SETTING).filter(|name| !is_ignored(name)) {
                self.lines.push((name.to_owned(), vec![value.clone()]));
            }
        }
    }

    pub(super) fn to_arguments(&self) -> Vec<String> {
        let option =
            |(name, values): &(String, Vec<String>)| [vec![format!("--{name}")], values.clone()].concat();
        self.lines.iter().flat_map(option).collect()
    }

    pub(super) fn to_file(&self) -> String {
        let line = |(name, values): &(String, Vec<String>)| {
            let values: Vec<String> = values.iter().map(|value| quoted_if_needed(value)).collect();
            format!("{name} {}\n", values.join(" "))
        };
        self.lines.iter().map(line).collect()
    }
}

/// The values of each redis.conf line that one setting of a scenario stands for.
fn split_into_lines(name: &str, unit: Unit, value: &str) -> Vec<Vec<String>> {
    let words = |text: &str| -> Vec<String> { text.split_ascii_whitespace().map(str::to_owned).collect() };
    match (name, unit) {
        ("user", _) => value.lines().map(words).filter(|rules| !rules.is_empty()).collect(),
        ("rename-command", _) => {
            let names: Vec<String> =
                split(value).unwrap_or_default().into_iter().map(|word| word.text).collect();
            names.chunks(2).map(<[String]>::to_vec).collect()
        }
        (_, Unit::OutputLimits) => words(value).chunks(4).map(<[String]>::to_vec).collect(),
        _ => vec![vec![value.to_owned()]],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn own_lines(settings: &[(&'static str, &str)]) -> Vec<String> {
        let file = Configuration::new(settings.iter().copied(), Release::Redis70).to_file();
        file.lines().skip(DEFAULTS.len()).map(str::to_owned).collect()
    }

    #[test]
    fn users_and_renamed_commands_get_a_line_each() {
        let settings = [("user", "a on >x\nb off"), ("rename-command", "keys \"\" get fetch"), ("save", "")];
        let expected = [
            "user a on >x",
            "user b off",
            "rename-command keys \"\"",
            "rename-command get fetch",
            "save \"\"",
        ];
        assert_eq!(own_lines(&settings), expected);
    }

    #[test]
    fn a_value_cannot_add_a_line() {
        assert_eq!(own_lines(&[("requirepass", "x\nloadmodule y")]), ["requirepass \"x\\nloadmodule y\""]);
    }

    #[test]
    fn settings_for_the_real_machine_are_not_passed_on() {
        let settings = [("dir", "/x"), ("daemonize", "yes"), ("enable-module-command", "yes"), ("hz", "5")];
        assert_eq!(own_lines(&settings), ["hz 5"]);
    }

    #[test]
    fn a_setting_that_the_release_lacks_is_left_out_and_named() {
        let configuration = Configuration::new([("cluster-databases", "2")], Release::Redis70);
        assert_eq!(configuration.unknown_settings, ["cluster-databases"]);
        assert!(!configuration.to_arguments().contains(&"--cluster-databases".to_owned()));
    }
}
