//! The option `--server`, which replaces the model by server binaries.

use clap::Args;
use rcsim_explore::BinaryRecord;
use rcsim_explore::compare::SERVER_PATH;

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
        Ok(ServerChoice { nodes: nodes.map(str::to_owned), path: path.to_owned() })
    }

    /// The choice that a value of `--vary` means; `None` if the path is about the scenario.
    pub(crate) fn of_varied(path: &str, value: &str) -> Option<ServerChoice> {
        let nodes = match path.strip_prefix(SERVER_PATH)? {
            "" => None,
            rest => Some(rest.strip_prefix('.')?.to_owned()),
        };
        Some(ServerChoice { nodes, path: value.to_owned() })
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
