//! Runs the commands of one page in one shell, in an empty folder.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};
use std::{env, fs};

use regex_lite::Regex;

use super::block::Block;
use super::repository;
use crate::binary::free_path;

/// Patterns for output that depends on the machine, and their replacements.
const MACHINE_MASKS: [(&str, &str); 3] = [
    (r"(?m)^.*seeds/s.*\n", ""),
    (r"[\d.,]+ ?(?:ns|us|ms|s)( (?:of )?wall)", "…$1"),
    (r"[\d.,]+( ?(?:x|times) (?:as fast as |faster than )?real time)", "…$1"),
];

/// Patterns for output that depends on the build of a server binary, and their replacements.
const SERVER_MASKS: [(&str, &str); 2] = [(r"(sha256 )[0-9a-f]+", "$1…"), (r"\b[0-9a-f]{32}\b", "…")];

/// The result of one command.
#[derive(Debug)]
pub(super) struct Transcript {
    pub(super) command: String,
    /// Standard output and standard error, masked.
    pub(super) output: String,
    pub(super) code: i32,
}

/// Returns the transcripts of each block. `server` is linked into the folder as `redis-server`.
pub(super) fn run(
    page: &str,
    blocks: &[Block],
    server: Option<&Path>,
) -> Vec<Result<Vec<Transcript>, String>> {
    let kind = if server.is_some() { "binary-page" } else { "page" };
    let folder = free_path(&format!("{kind}-{}", page.replace(['/', '.'], "-")));
    let work = folder.join("work");
    fs::create_dir_all(&work).expect("a scratch folder");
    if let Some(server) = server {
        symlink(server, work.join("redis-server")).expect("a link to the server");
    }
    let script: String = blocks.iter().map(|block| script(block, &folder)).collect();
    fs::write(folder.join("script"), script).expect("a scratch file");
    let programs = Path::new(env!("CARGO_BIN_EXE_rcsim")).parent().expect("the binary is in a folder");
    Command::new("bash")
        .arg("../script")
        .current_dir(&work)
        .env_clear()
        .env("PATH", format!("{}:{}", programs.display(), env::var("PATH").unwrap_or_default()))
        .envs([("HOME", &*folder), ("RESULTS", &*folder), ("REPOSITORY", repository())])
        .stdin(Stdio::null())
        .status()
        .expect("bash starts");
    blocks.iter().map(|block| transcripts(block, &folder)).collect()
}

/// The shell code for a block. Each command leaves its output and its exit code in `folder`.
fn script(block: &Block, folder: &Path) -> String {
    let record = |name: String, command: &str| {
        // The subshell restores `$?` for the next command.
        let results = format!("\"$RESULTS\"/{}-{name}", block.line);
        format!("{{ {command}\n}} >{results}.out 2>&1; code=$?; echo $code >{results}.code; (exit $code)\n")
    };
    let mut setup = block.setup.clone();
    if let (Some(name), Ok(content)) = (&block.file, block.content()) {
        fs::write(folder.join(block.line.to_string()), content).expect("a scratch file");
        setup.push(format!("mkdir -p \"$(dirname '{name}')\" && cp \"$RESULTS\"/{} '{name}'", block.line));
    }
    let mut script =
        if setup.is_empty() { String::new() } else { record("setup".to_owned(), &setup.join(" && ")) };
    script
        .extend(block.commands.iter().enumerate().map(|(index, command)| record(index.to_string(), command)));
    script
}

fn transcripts(block: &Block, folder: &Path) -> Result<Vec<Transcript>, String> {
    let read = |name: &str| {
        let file =
            |ending: &str| fs::read_to_string(folder.join(format!("{}-{name}.{ending}", block.line))).ok();
        Some((file("out")?, file("code")?.trim().parse::<i32>().ok()?))
    };
    if let Some((output, 1..)) = read("setup") {
        return Err(format!("the setup failed:\n{output}"));
    }
    let transcript = |(index, command): (usize, &String)| {
        let (output, code) =
            read(&index.to_string()).ok_or(format!("the shell ended at or before `{command}`"))?;
        let output = output.replace(&*folder.join("work").to_string_lossy(), ".");
        Ok(Transcript { command: command.clone(), output: mask(output, block), code })
    };
    block.commands.iter().enumerate().map(transcript).collect()
}

fn mask(mut output: String, block: &Block) -> String {
    let server_masks = SERVER_MASKS.iter().filter(|_| block.needs_server);
    for (pattern, replacement) in MACHINE_MASKS.iter().chain(server_masks) {
        output =
            Regex::new(pattern).expect("a valid pattern").replace_all(&output, *replacement).into_owned();
    }
    for pattern in &block.masks {
        output = pattern.replace_all(&output, "…").into_owned();
    }
    output.lines().map(|line| format!("{}\n", line.trim_end())).collect()
}
