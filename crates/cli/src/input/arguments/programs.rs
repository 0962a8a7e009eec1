//! `-- PROGRAM`, and the options that go with it.

use clap::Args;

/// The arguments of the commands that can run a user's programs.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ProgramArguments {
    /// Let the scenario run the programs of its `exec` entries. Read the file first: this is no sandbox
    #[arg(long)]
    pub(crate) allow_exec: bool,
    /// Pass this environment variable on to PROGRAM; repeatable. Its value is masked in all outputs if it has
    /// 8 bytes or more. It is not stored, unless it is also a password of the nodes that gets no placeholder
    #[arg(long = "env", value_name = "NAME", value_parser = variable_name, requires = "words")]
    pub(crate) variables: Vec<String>,
    /// Put the nodes on 127.0.0.1, from this port on, where a project expects its local cluster
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) port: Option<u16>,
    /// Add the random faults that PROGRAM gets without a scenario. `explore` does that for a file without faults
    #[arg(long, requires = "words")]
    pub(crate) default_faults: bool,
    /// Your application with its arguments, to run in virtual time on the host `app`; it must exit with 0. It finds the
    /// nodes as n1:6379 and in RCSIM_NODES. Virtual time needs Linux
    #[arg(last = true, value_name = "PROGRAM")]
    pub(crate) words: Vec<String>,
}

impl ProgramArguments {
    /// The arguments as the last words of a command line.
    pub(crate) fn to_words(&self) -> Vec<String> {
        let mut words = Vec::from_iter(self.allow_exec.then(|| "--allow-exec".to_owned()));
        words.extend(self.variables.iter().flat_map(|name| ["--env".to_owned(), name.clone()]));
        words.extend(self.port.iter().flat_map(|port| ["--port".to_owned(), port.to_string()]));
        words.extend(self.default_faults.then(|| "--default-faults".to_owned()));
        words.extend((!self.words.is_empty()).then(|| "--".to_owned()));
        [words, self.words.clone()].concat()
    }
}

fn variable_name(text: &str) -> Result<String, String> {
    match !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
        true => Ok(text.to_owned()),
        false => {
            Err("give only the name, and set the value in the shell: MODE=test rcsim run --env MODE …"
                .to_owned())
        }
    }
}
