//! The script of a service: its text, its variables, and the files that it reads.

use std::net::IpAddr;

use rcsim_scenario::{LATE_LOOKUP, Script, ScriptError, ServerCall, TextRange, code};
use rcsim_shell::Dialect;
use rcsim_shell::syntax::visit_commands;

use super::Import;
use super::rehearsal::{DATA, Rehearsal, Stage};
use super::service::Service;

/// The environment variables of redis-cli and valkey-cli.
const HEEDED: [&str; 4] =
    ["REDISCLI_AUTH", "REDISCLI_CLUSTER_YES", "VALKEYCLI_AUTH", "VALKEYCLI_CLUSTER_YES"];
/// Docker's name for its machine, and the address that it has in Docker Desktop.
pub(super) const MACHINE: (&str, &str) = ("host.docker.internal", "192.168.65.254");
/// The end of a here-document with a mounted file.
const END: &str = "END_OF_MOUNTED_FILE";

/// The help for a script whose command YAML has split into several lines.
pub(super) const SPLIT_HELP: &str = "YAML does not join the lines of a > text that are indented deeper than its first line, so each is a \
 separate command: indent all lines equally, or end the lines to be joined with \\";

/// Reads a script, and reports what is wrong with it.
pub(super) fn read(text: &str, place: TextRange, import: &mut Import<'_>) -> Option<Script> {
    let written = import.diagnostics.text_of(place.source).get(place.range()).unwrap_or_default();
    let is_split = is_split_by_yaml(place, import);
    // A folded text of YAML has lost its line ends, unless they stand between paragraphs.
    let is_folded = written.trim().lines().count() > parts(text).1.trim().lines().count() + 1;
    let help = "this text is folded, so its lines are joined to one: write | instead of >, or end each command with ; or &&";
    match Script::new(text) {
        Ok(script) => {
            if let Some(at) = swallowed(&script)
                && is_folded
            {
                let place = import.diagnostics.place_in(place, text, at);
                let message = "this is an argument of the command before, and is not executed";
                import.error(code::NOT_SIMULATED, place, message).help(help);
                return None;
            }
            Some(script)
        }
        Err(ScriptError { at, message }) => {
            let place = import.diagnostics.place_in(place, text, at);
            let message = format!("this script cannot be simulated: {message}");
            let error = import.error(code::NOT_SIMULATED, place, message);
            if is_split {
                error.help(SPLIT_HELP);
            } else if is_folded {
                error.help(help);
            }
            None
        }
    }
}

/// A command among the arguments of `echo` or `sleep`.
fn swallowed(script: &Script) -> Option<std::ops::Range<usize>> {
    let mut found = None;
    visit_commands(script.commands(), &mut |name, arguments| {
        let takes_text = name.literal().is_some_and(|name| name == "echo" || name == "sleep");
        let is_command = |word: &&rcsim_shell::syntax::Word| {
            word.literal().is_some_and(|text| {
                ["redis-cli", "valkey-cli", "redis-server", "valkey-server"].contains(&text.as_str())
            })
        };
        if takes_text && found.is_none() {
            found = arguments.iter().find(is_command).map(|word| word.at.clone());
        }
    });
    found
}

/// The text with addresses instead of names that only this container knows.
pub(super) fn with_addresses(text: &str, service: &Service) -> String {
    let mut text = text.to_owned();
    for (name, address) in &service.extra_hosts {
        let address = if address == "host-gateway" { MACHINE.1 } else { address };
        if address.parse::<IpAddr>().is_ok() {
            text = text.replace(name, address);
        }
    }
    text.replace(MACHINE.0, MACHINE.1)
}

/// The command that writes these lines to /etc/hosts; empty if the script looks up no names.
pub(super) fn hosts_file(text: &str, lines: &str) -> String {
    let looks_up = ["getent", "dig ", "nslookup", "host ", "ping -"].iter().any(|tool| text.contains(tool));
    if lines.is_empty() || !looks_up {
        String::new()
    } else {
        format!("cat > /etc/hosts <<'{END}'\n{lines}{END}\n")
    }
}

/// The script in a form that may name unknown programs in branches that it does not take.
pub(super) fn with_late_lookup(text: &str) -> String {
    if Script::new(text).is_ok() || rcsim_shell::parse(text).is_err() {
        text.to_owned()
    } else {
        with_prefix(&format!("{LATE_LOOKUP}\n"), text)
    }
}

/// The first word in the place of a command that cannot be a program, such as `--port` or `host:6379`.
pub(super) fn stray_word(text: &str) -> Option<String> {
    let word = text.get(Script::new(text).err()?.at)?;
    let is_stray = rcsim_shell::parse(text).is_ok()
        // `[-z` is a test that lacks a blank, not a part of the line before.
        && !word.contains(['"', '\'', '[', '\u{a0}'])
        && !rcsim_shell::is_program_name(word);
    is_stray.then(|| word.to_owned())
}

/// Whether the script is a `>` text of YAML in which deeper lines have kept their line ends.
pub(super) fn is_split_by_yaml(place: TextRange, import: &Import<'_>) -> bool {
    let source = import.diagnostics.text_of(place.source);
    let written = source.get(place.range()).unwrap_or_default();
    let indent = |line: &str| line.len() - line.trim_start().len();
    let column = import.diagnostics.position_of(place).2 as usize - 1
        + indent(written.lines().next().unwrap_or_default());
    source[..place.start].trim_end().trim_end_matches(['-', '+']).ends_with('>')
        && written.lines().skip(1).any(|line| indent(line) > column)
}

/// The address behind a name of the machine.
pub(super) fn machine_address(name: &str) -> &str {
    if name == MACHINE.0 { MACHINE.1 } else { name }
}

/// The `#!` line that chooses a shell.
pub(super) fn first_line(dialect: Option<Dialect>) -> String {
    match dialect {
        Some(Dialect::Bash) => "#!/bin/bash\n",
        Some(Dialect::Dash) => "#!/bin/dash\n",
        Some(Dialect::Ash) => "#!/bin/ash\n",
        Some(Dialect::Generic) | None => "",
    }
    .to_owned()
}

/// The `#!` line of a script, which may be empty, and the rest.
pub(super) fn parts(text: &str) -> (&str, &str) {
    match text.find('\n') {
        Some(end) if text.starts_with("#!") => text.split_at(end + 1),
        _ => ("", text),
    }
}

/// The script with commands before its first one.
pub(super) fn with_prefix(prefix: &str, text: &str) -> String {
    let (first, rest) = parts(text);
    format!("{first}{prefix}{rest}")
}

/// Whether a text seems to start a server. An option such as `--server=a`, a comment, a message and the host of a client
/// do not count.
pub(super) fn mentions_server(text: &str) -> bool {
    let only_names_things = |word: &str| {
        ["echo", "printf", "ping", "nc", "getent", "apt-get", "apk"].contains(&word)
            || ["-cli", "-benchmark", "_benchmark"].iter().any(|end| word.ends_with(end))
    };
    let is_server = |word: &str| !word.starts_with('-') && word.contains("-server");
    let joined = text.replace("\\\n", " ");
    let lines = joined.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(|line| line.split([';', '|', '&'])).any(|command| {
        let words = command.split_whitespace().map(|word| word.trim_matches(['"', '\'']));
        words.take_while(|word| !only_names_things(word) && !word.starts_with('#')).any(is_server)
    })
}

/// Whether a line that is no comment names a command that joins nodes or gives them slots.
pub(super) fn mentions_forming(text: &str) -> bool {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let words: Vec<String> = lines.flat_map(str::split_whitespace).map(str::to_ascii_lowercase).collect();
    words.windows(2).any(|pair| match pair[0].as_str() {
        "--cluster" => pair[1] == "create",
        "cluster" => pair[1] == "meet" || pair[1].starts_with("addslots"),
        program => program.ends_with("redis-trib.rb"),
    })
}

/// Whether a text names a command that changes the nodes, roles or slots of a cluster.
pub(super) fn mentions_topology(text: &str) -> bool {
    let lower = text.to_ascii_lowercase();
    let commands =
        ["add-node", "del-node", "reshard", "rebalance", "cluster fix", "cluster replicate", "cluster reset"];
    mentions_forming(text) || commands.iter().any(|command| lower.contains(command))
}

/// `export` lines for the variables that the script or redis-cli reads. The scenario has no environment.
fn exported(text: &str, environment: &[(String, String)]) -> String {
    let is_read = |name: &str| {
        let behind = text.match_indices(name).map(|(at, _)| &text[at + name.len()..]);
        let ends = |rest: &str| !rest.starts_with(|it: char| it.is_ascii_alphanumeric() || it == '_');
        HEEDED.contains(&name)
            || behind.into_iter().any(ends)
            || (name == "HOSTNAME" && text.contains("hostname"))
            || (name == "VALKEY_EXTRA_FLAGS" && text.contains("docker-entrypoint.sh"))
    };
    let is_name = |name: &str| name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    let read = environment.iter().filter(|(name, _)| is_name(name) && is_read(name));
    read.map(|(name, value)| format!("export {name}={};\n", shell_words::quote(value))).collect()
}

/// The script as the scenario has it: with its variables, the files that it reads, and its working directory.
pub(super) fn complete(text: &str, rehearsal: &Rehearsal, stage: &Stage<'_>) -> String {
    let read: String = rehearsal.files.values().cloned().collect();
    let mut before = exported(&format!("{text}\n{read}"), &stage.environment);
    let excerpts = rehearsal.server_files.iter().map(|(path, text)| (path, ServerCall::excerpt(text)));
    for (path, content) in rehearsal.files.iter().map(|(path, text)| (path, text.clone())).chain(excerpts) {
        let folder = path.rsplit_once('/').map(|(folder, _)| folder).filter(|folder| !folder.is_empty());
        before +=
            &folder.map(|folder| format!("mkdir -p {}\n", shell_words::quote(folder))).unwrap_or_default();
        let end = (0..).map(|number| END.to_owned() + &"_".repeat(number)).find(|end| !content.contains(end));
        let end = end.unwrap_or_default();
        let newline = if content.is_empty() || content.ends_with('\n') { "" } else { "\n" };
        before += &format!("cat > {} <<'{end}'\n{content}{newline}{end}\n", shell_words::quote(path));
    }
    let uses_files =
        !rehearsal.files.is_empty() || !rehearsal.server_files.is_empty() || !rehearsal.written.is_empty();
    if stage.folder != DATA && uses_files {
        before += &format!("mkdir -p {0}; cd {0};\n", shell_words::quote(stage.folder));
    }
    with_prefix(&before, text)
}

/// The script of a container that Docker starts again after a failure, if its `restart` says so.
pub(super) fn with_restarts(text: &str, policy: &str) -> String {
    let (first, rest) = parts(text);
    let limit = match policy.split_once(':').and_then(|(_, most)| most.parse::<u32>().ok()) {
        _ if matches!(policy, "no" | "false") => return text.to_owned(),
        Some(most) if most > 0 => format!("[ $((restarts += 1)) -gt {most} ] && exit 1\n"),
        _ => String::new(),
    };
    format!("{first}while true; do\n(\n{}\n)\n[ $? -eq 0 ] && break\n{limit}sleep 1\ndone", rest.trim())
}
