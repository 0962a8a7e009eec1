//! The options `--server`, which replaces the model by server binaries, and `--baseline`.

use clap::Args;
use rcsim_explore::BinaryRecord;
use rcsim_explore::compare::SERVER_PATH;
use rcsim_explore::gate::Side;
use rcsim_protocol::Version;

use super::values::with_home;

/// The option of all commands that can run server binaries.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ServerArguments {
    /// Run this real redis-server or valkey-server binary in virtual time, instead of rcsim's model of a server: on all
    /// nodes, on one node (n1=PATH), or on the nodes of one version (valkey-9.1=PATH); repeatable. Needs Linux
    #[arg(
        long = "server",
        value_name = "[NODES=]PATH",
        value_parser = ServerChoice::parse,
        value_hint = clap::ValueHint::ExecutablePath
    )]
    pub(crate) choices: Vec<ServerChoice>,
}

impl ServerArguments {
    /// Options for printed commands if the paths of the binaries are not known: the user has to fill them in.
    pub(crate) fn placeholders(records: &[BinaryRecord]) -> ServerArguments {
        let choice = |record: &BinaryRecord| ServerChoice {
            nodes: record.nodes.clone(),
            path: format!("PATH-OF-{}-{}", record.product, record.release),
        };
        ServerArguments { choices: records.iter().map(choice).collect() }
    }

    /// These options with further choices, each of which replaces the choice for the same nodes.
    pub(crate) fn replaced_by(&self, others: &[ServerChoice]) -> ServerArguments {
        let kept =
            self.choices.iter().filter(|choice| others.iter().all(|other| other.nodes != choice.nodes));
        ServerArguments { choices: kept.chain(others).cloned().collect() }
    }

    /// The options as words of a command line.
    pub(crate) fn words(&self) -> Vec<String> {
        self.choices.iter().flat_map(|choice| ["--server".to_owned(), choice.to_value()]).collect()
    }
}

/// The options `--server` and `--baseline` of a command.
#[derive(Clone, Debug, Default)]
pub(crate) struct BuildArguments {
    pub(crate) servers: ServerArguments,
    pub(crate) baseline: Option<ServerChoice>,
}

impl BuildArguments {
    /// Options for printed commands if the paths of the binaries are not known.
    pub(crate) fn placeholders(binaries: &[BinaryRecord], baseline: &[BinaryRecord]) -> BuildArguments {
        let servers = ServerArguments::placeholders(binaries);
        let baseline = ServerArguments::placeholders(baseline).choices.pop();
        // Both builds usually have the same release.
        let baseline =
            baseline.map(|choice| ServerChoice { path: format!("{}-BASE", choice.path), ..choice });
        BuildArguments { servers, baseline }
    }

    /// The `--server` options that run one side. Nodes without a patched binary run the base.
    pub(crate) fn of(&self, side: Side) -> ServerArguments {
        let base = ServerArguments { choices: self.baseline.iter().cloned().collect() };
        match side {
            Side::Patched => base.replaced_by(&self.servers.choices),
            Side::Base => base,
        }
    }

    /// The options as words of a command line.
    pub(crate) fn words(&self) -> Vec<String> {
        let baseline = self.baseline.iter().flat_map(|choice| ["--baseline".to_owned(), choice.to_value()]);
        self.servers.words().into_iter().chain(baseline).collect()
    }
}

/// The value of one `--server`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ServerChoice {
    /// The name of a node or of a version; `None` for all nodes.
    pub(crate) nodes: Option<String>,
    /// The path of the binary, or a name to look up in `PATH`.
    pub(crate) path: String,
}

impl ServerChoice {
    /// An `=` after a slash is part of the path, so every path can be written: `./a=b/redis-server`.
    pub(super) fn parse(text: &str) -> Result<ServerChoice, String> {
        let (nodes, path) = match text.split_once('=').filter(|(nodes, _)| !nodes.contains('/')) {
            Some((nodes, path)) => (Some(nodes), path),
            None => (None, text),
        };
        if nodes == Some("") || path.is_empty() {
            return Err("allowed are PATH, NODE=PATH and VERSION=PATH, such as n1=./valkey-server".to_owned());
        }
        Ok(ServerChoice::of(nodes, path))
    }

    /// A spelling of a version that could be the name of a node stays as it is.
    fn of(nodes: Option<&str>, path: &str) -> ServerChoice {
        let name = |nodes: &str| match Version::typed_or_stand_in(nodes) {
            Some(version) if !rcsim_scenario::is_name(nodes) => version.to_string(),
            _ => nodes.to_owned(),
        };
        ServerChoice { nodes: nodes.map(name), path: with_home(path.into()).to_string_lossy().into_owned() }
    }

    /// Parses the value of `--baseline`.
    pub(super) fn parse_baseline(text: &str) -> Result<ServerChoice, String> {
        ServerChoice::parse(text).ok().filter(|choice| choice.nodes.is_none()).ok_or_else(|| {
            "give the path of one binary for all nodes; for a mixed cluster, name nodes in --server, as in n1=./patched"
                .to_owned()
        })
    }

    /// The choice that a value of `--vary` means; `None` if the path is about the scenario.
    pub(crate) fn of_varied(path: &str, value: &str) -> Option<ServerChoice> {
        let nodes = match path.strip_prefix(SERVER_PATH)? {
            "" => None,
            rest => Some(rest.strip_prefix('.')?),
        };
        Some(ServerChoice::of(nodes, value))
    }

    /// Whether a value of `--vary` stands for the model instead of a binary.
    pub(crate) fn is_model(&self) -> bool {
        self.path == "model"
    }

    /// The text that [`ServerChoice::parse`] reads as this choice.
    fn to_value(&self) -> String {
        let before_slash = self.path.split('/').next().unwrap_or_default();
        match &self.nodes {
            Some(nodes) => format!("{nodes}={}", self.path),
            None if before_slash.contains('=') || self.path.starts_with('-') => format!("./{}", self.path),
            None => self.path.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_equal_sign_names_nodes_only_before_the_first_slash() {
        for (text, nodes, path) in [
            ("redis-server", None, "redis-server"),
            ("./a=b/redis server", None, "./a=b/redis server"),
            ("/opt/a=b", None, "/opt/a=b"),
            ("n1=a=b/redis-server", Some("n1"), "a=b/redis-server"),
            ("valkey-9.1=valkey-server", Some("valkey-9.1"), "valkey-server"),
        ] {
            let choice = ServerChoice::parse(text).expect(text);
            assert_eq!((choice.nodes.as_deref(), choice.path.as_str()), (nodes, path));
            assert_eq!(choice.to_value(), text);
        }
        for text in ["", "n1=", "=redis-server"] {
            assert!(ServerChoice::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_path_that_looks_like_a_node_or_an_option_is_printed_as_a_path() {
        let value = |path: &str| ServerChoice { nodes: None, path: path.to_owned() }.to_value();
        assert_eq!([value("a=b/server"), value("-x/server")], ["./a=b/server", "./-x/server"]);
    }
}
