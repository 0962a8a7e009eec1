//! The environment variables of redis-cli.
//!
//! Rules: CL-1. Options on the command line take precedence. There is no warning for a password from the environment.

use litemap::LiteMap;
use rcsim_protocol::Version;

use super::arguments::Invocation;
use super::tool::Tool;

/// The environment of redis-cli: its variables, and which version of the tool is installed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CliEnvironment {
    variables: LiteMap<String, String>,
    version: Option<Version>,
    is_before_7_0: bool,
}

impl CliEnvironment {
    /// Sets a variable: `REDISCLI_AUTH` is a password, `REDISCLI_CLUSTER_YES=1` means `--cluster-yes`. Since 9.0 Valkey
    /// has them as `VALKEYCLI_AUTH` and `VALKEYCLI_CLUSTER_YES`, too. Others are ignored.
    pub fn set(&mut self, name: &str, value: &str) {
        self.variables.insert(name.to_owned(), value.to_owned());
    }

    /// Installs the tool of this version, whatever the servers are.
    pub fn install(&mut self, version: Version) {
        self.version = Some(version);
    }

    /// Installs the tool of Redis 5 and 6.
    pub fn install_before_7_0(&mut self) {
        self.is_before_7_0 = true;
    }

    pub(super) fn is_before_7_0(&self) -> bool {
        self.is_before_7_0
    }

    pub(super) fn version(&self) -> Option<Version> {
        self.version
    }

    /// Adds the values that are missing on the command line.
    pub(super) fn complete(&self, invocation: &mut Invocation, tool: Tool) {
        let variable = |name: &str| {
            if tool.reads_valkey_variables
                && let Some(own) = self.variables.get(&format!("VALKEYCLI_{name}"))
            {
                return Some(own);
            }
            self.variables.get(&format!("REDISCLI_{name}"))
        };
        let password = &mut invocation.plain.password;
        *password = password.take().or_else(|| variable("AUTH").cloned());
        invocation.cluster.yes |= variable("CLUSTER_YES").is_some_and(|value| value == "1");
    }
}

#[cfg(test)]
mod tests {
    use super::super::arguments::parse;
    use super::*;

    /// Password and `--cluster-yes` of a line.
    fn completed(environment: &CliEnvironment, line: &str, version: Version) -> (Option<String>, bool) {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let mut invocation = parse(&words, Tool::of(version)).expect("it is right");
        environment.complete(&mut invocation, Tool::of(version));
        (invocation.plain.password, invocation.cluster.yes)
    }

    #[test]
    fn cl_1_the_command_line_comes_before_the_environment() {
        let mut environment = CliEnvironment::default();
        environment.set("REDISCLI_AUTH", "secret");
        environment.set("REDISCLI_CLUSTER_YES", "1");
        for (line, password) in [("PING", "secret"), ("-a other PING", "other")] {
            let expected = (Some(password.to_owned()), true);
            assert_eq!(completed(&environment, line, Version::Redis70), expected);
        }
        environment.set("REDISCLI_CLUSTER_YES", "yes");
        assert!(!completed(&environment, "PING", Version::Redis70).1, "only 1 is yes");
    }

    #[test]
    fn dv_67_valkey_has_variables_of_its_own() {
        let mut environment = CliEnvironment::default();
        environment.set("REDISCLI_AUTH", "old");
        environment.set("VALKEYCLI_AUTH", "new");
        environment.set("VALKEYCLI_CLUSTER_YES", "1");
        for (version, password, yes) in [
            (Version::Redis8, "old", false),
            (Version::Valkey81, "old", false),
            (Version::Valkey90, "new", true),
        ] {
            assert_eq!(
                completed(&environment, "PING", version),
                (Some(password.to_owned()), yes),
                "{version}"
            );
        }
    }
}
