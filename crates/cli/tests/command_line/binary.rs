//! Runs the built binary.

use std::io::{ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;

/// The command, without environment variables that affect it.
pub(crate) fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rcsim"));
    command.args(arguments).current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."));
    for variable in ["RCSIM_SEED", "NO_COLOR", "CLICOLOR", "CLICOLOR_FORCE", "FORCE_COLOR"] {
        command.env_remove(variable);
    }
    // Tests look for whole sentences, which wrapping would divide.
    command.env("COLUMNS", "10000");
    command
}

/// The result of a command.
#[derive(Debug)]
pub(crate) struct CommandOutput {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl From<Output> for CommandOutput {
    fn from(output: Output) -> CommandOutput {
        CommandOutput {
            code: output.status.code().expect("the command was not killed"),
            stdout: String::from_utf8(output.stdout).expect("results are text"),
            stderr: String::from_utf8(output.stderr).expect("notes are text"),
        }
    }
}

impl CommandOutput {
    /// The row with this label among the last lines of a report, without the label.
    pub(crate) fn row(&self, label: &str) -> String {
        let start = format!("  {label:12}");
        let mut lines = self.stdout.lines().skip_while(|line| !line.starts_with("verdict: "));
        let first = lines.find_map(|line| line.strip_prefix(&start));
        let first = first.unwrap_or_else(|| panic!("no row `{label}` in\n{}{}", self.stdout, self.stderr));
        let others = lines.take_while(|line| line.starts_with("   ")).map(str::trim_start);
        [first].into_iter().chain(others).collect::<Vec<_>>().join("\n")
    }

    pub(crate) fn last_line(&self) -> &str {
        self.stdout.lines().last().unwrap_or_default()
    }
}

/// Runs the command.
pub(crate) fn rcsim(arguments: &[&str]) -> CommandOutput {
    command(arguments).output().expect("the binary starts").into()
}

/// Runs the command with text on standard input.
pub(crate) fn rcsim_reading(text: &str, arguments: &[&str]) -> CommandOutput {
    let mut command = command(arguments);
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    match child.stdin.take().expect("a pipe").write_all(text.as_bytes()) {
        // A command with invalid arguments ends without reading its input.
        Err(error) if error.kind() == ErrorKind::BrokenPipe => {}
        written => written.expect("the command reads it"),
    }
    child.wait_with_output().expect("the command ends").into()
}

/// Runs a scenario that is given as text, with further arguments.
pub(crate) fn run_text(scenario: &str, arguments: &[&str]) -> CommandOutput {
    let arguments: Vec<&str> = ["run", "-"].iter().chain(arguments).copied().collect();
    rcsim_reading(scenario, &arguments)
}

/// A path for a temporary file. Each test must use its own name.
pub(crate) fn scratch(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name)
}

/// The same, with what an earlier test run left there removed.
pub(crate) fn free_path(name: &str) -> PathBuf {
    let path = scratch(name);
    drop(std::fs::remove_dir_all(&path).or_else(|_| std::fs::remove_file(&path)));
    path
}

/// An empty folder at such a path.
pub(crate) fn empty_folder(name: &str) -> PathBuf {
    let path = free_path(name);
    std::fs::create_dir_all(&path).expect("a scratch folder");
    path
}

/// The run in a page that `--html` wrote.
pub(crate) fn run_in(page: &str) -> serde_json::Value {
    data_in(page)["run"].clone()
}

/// All data in a page that `--html` wrote.
pub(crate) fn data_in(page: &str) -> serde_json::Value {
    let data = page.split("id=\"embedded-run\">").nth(1).and_then(|rest| rest.split("</script>").next());
    let bytes = BASE64.decode(data.expect("the page has data")).expect("they are base64");
    let mut text = String::new();
    flate2::read::DeflateDecoder::new(&*bytes).read_to_string(&mut text).expect("they are compressed text");
    serde_json::from_str(&text).expect("they are JSON")
}

/// A path as an argument.
pub(crate) fn path(path: &Path) -> &str {
    path.to_str().expect("a plain path")
}

/// Standard output, which must be one JSON object.
pub(crate) fn object(ended: &CommandOutput) -> serde_json::Value {
    serde_json::from_str(&ended.stdout)
        .unwrap_or_else(|error| panic!("{error}\n{}\n{}", ended.stdout, ended.stderr))
}

/// bash with a script, in a folder, and with the binary on its `PATH`.
#[cfg(unix)]
pub(crate) fn bash_command(folder: &Path, script: &str) -> Command {
    let programs = Path::new(env!("CARGO_BIN_EXE_rcsim")).parent().expect("a folder");
    let mut bash = Command::new("bash");
    bash.args(["-ec", script]).current_dir(folder).env_remove("RCSIM_SEED").env("COLUMNS", "10000");
    bash.env("PATH", format!("{}:{}", path(programs), std::env::var("PATH").unwrap_or_default()));
    bash.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    bash
}

/// Runs such a script, which must end with this exit code.
#[cfg(unix)]
pub(crate) fn bash(folder: &Path, script: &str, code: i32) -> CommandOutput {
    let ended: CommandOutput = bash_command(folder, script).output().expect("bash starts").into();
    assert_eq!(ended.code, code, "{script}\n{}{}", ended.stdout, ended.stderr);
    ended
}

/// A new folder with a very short scenario, `my.json`.
#[cfg(unix)]
pub(crate) fn folder_with_scenario(name: &str) -> PathBuf {
    let folder = empty_folder(name);
    std::fs::write(folder.join("my.json"), r#"{ "name": "mine", "until": "100ms" }"#)
        .expect("a scratch file");
    folder
}
