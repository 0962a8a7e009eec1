//! Tries the script of a container: reports why it fails with Docker or cannot be simulated, or else writes it for the
//! scenario.
//!
//! A terminal has neither the files nor the gaps of a container. So the script is rehearsed in both, and is accepted
//! only if it starts the same servers and makes the same calls there.

use rcsim_scenario::{CliCall, Code, Script, ScriptError, TextRange, code};
use rcsim_shell::Dialect;

use super::container::Container;
use super::image::StartScript;
use super::possible_node::{PossibleNode, UnreadCause};
use super::rehearsal::{Rehearsal, Stage, rehearse, replay_in};
use super::system::ImageSystem;
use super::{Import, script};

/// A script that uses up its steps with this many different calls is not merely waiting.
const MANY_CALLS: usize = 100;

/// The reason why a script is not accepted.
struct Objection {
    code: Code,
    message: String,
    help: Option<&'static str>,
}

/// Goes through the script of a container, and keeps the result there.
pub(super) fn play(container: &mut Container<'_>, host_lines: &str, import: &mut Import<'_>) {
    let Some(StartScript { text, place, is_foreign }) = container.start.script.clone() else { return };
    let service = container.service;
    let text = script::with_addresses(&text, service);
    let text = script::with_prefix(&script::hosts_file(&text, host_lines), &text);
    let open_input = format!("export {}=1;\n", rcsim_shell::OPEN_INPUT_VARIABLE);
    let text = if service.has_open_input { script::with_prefix(&open_input, &text) } else { text };
    let stage = container.stage();
    let rehearsal = rehearse(&text, &stage, import.surroundings);
    let whole = rehearsal.files.values().fold(text.clone(), |all, file| all + "\n" + file);
    let is_of_others =
        is_foreign || ["sentinel", "replicaof", "slaveof"].iter().any(|word| whole.contains(word));
    let is_benchmark = ["-benchmark", "_benchmark"].iter().any(|name| whole.contains(name))
        && rehearsal.servers.is_empty()
        && !script::mentions_server(&whole);
    let is_beside = is_benchmark || (is_of_others && !whole.to_ascii_lowercase().contains("cluster"));
    let is_optional = is_beside && !script::mentions_forming(&whole);
    if is_optional && (Script::new(&text).is_err() || rehearsal.refusal().is_some()) {
        let what =
            format!("the service {}, which runs other programs, too: not part of the cluster", service.name);
        import.possible_nodes.push(PossibleNode::new(service, UnreadCause::Programs));
        import.unread_services.insert(service.name.clone());
        import.suspect_creator(service, &UnreadCause::Programs.to_string());
        return import.ignore(&what, service.place);
    }
    // An unknown program matters only if the script gets to it.
    let is_reached = |error: ScriptError| {
        rehearsal.refusal().is_some_and(|why| error.message.starts_with(why))
            || error.message.contains("no-break")
    };
    let checked = if Script::new(&text).is_err_and(is_reached) {
        text.clone()
    } else {
        script::with_late_lookup(&text)
    };
    if script::read(&checked, place, import).is_none() || report_stray_line(&text, place, &rehearsal, import)
    {
        container.rehearsal = rehearsal;
        return;
    }
    let failure = || failure(&text, &whole, &rehearsal, &stage, import);
    let result = match failure() {
        Some(objection) if !is_optional => Err(objection),
        _ => for_terminal(&text, &rehearsal, &stage),
    };
    match result {
        Ok(text) if rehearsal.servers.is_empty() && container.start.servers.is_empty() => {
            container.script = Some(script::with_restarts(&text, &service.restart));
        }
        Ok(text) => container.script = Some(text),
        Err(Objection { code, message, help })
            if !is_optional && import.diagnostics.says_nothing_at(place) =>
        {
            let error = import.error(code, place, format!("the script of \"{}\" {message}", service.name));
            if let Some(help) = help {
                error.help(help);
            }
        }
        Err(_) => (),
    }
    container.rehearsal = rehearsal;
}

/// Handles a line of arguments that the shell takes for a command. Returns whether that is an error: it is one if the
/// script fails to create its cluster.
fn report_stray_line(text: &str, place: TextRange, rehearsal: &Rehearsal, import: &mut Import<'_>) -> bool {
    let Some(word) = script::stray_word(text) else { return false };
    let help = match script::is_split_by_yaml(place, import) {
        true => script::SPLIT_HELP,
        false => "end the line before it with \\",
    };
    let place = import.diagnostics.place_in(place, &word, 0..word.len());
    let is_incomplete =
        |call: &CliCall| call.created().is_some_and(|nodes| nodes.is_empty() || !call.is_confirmed());
    let is_cut = rehearsal.calls.iter().any(is_incomplete)
        || (!rehearsal.forms_a_cluster() && rehearsal.status() == Some(127));
    if is_cut {
        let message = format!(
            "no cluster is created: the command ends before \"{word}\", which the shell takes for a program and does not find"
        );
        import.error(code::NOT_COMPOSE, place, message).help(help);
    } else {
        let (file, line) = import.line_of(place);
        let note =
            format!("{file}:{line}: the shell takes \"{word}\" for a program, not for an argument; {help}");
        if !import.notes.contains(&note) {
            import.possible_causes.push((place, note.clone()));
            import.notes.push(note);
        }
    }
    is_cut
}

/// The reason why a script does not do its work in its container. `whole` includes the files that it reads.
fn failure(
    text: &str,
    whole: &str,
    rehearsal: &Rehearsal,
    stage: &Stage<'_>,
    import: &Import<'_>,
) -> Option<Objection> {
    if let Some(why) = rehearsal.refusal() {
        return Some(Objection {
            code: code::NOT_SIMULATED,
            message: format!("cannot be simulated: {why}"),
            help: None,
        });
    }
    if !rehearsal.lacking.is_empty() {
        let system = ImageSystem { has_usual_programs: false, ..stage.system.clone() };
        let equipped = rehearse(text, &Stage { system: &system, ..stage.clone() }, import.surroundings);
        let is_same = equipped.deeds() == rehearsal.deeds() && equipped.servers == rehearsal.servers;
        let does_nothing =
            rehearsal.calls.is_empty() && rehearsal.servers.is_empty() && rehearsal.status() == Some(127);
        if does_nothing || (!is_same && equipped.refusal().is_none()) {
            let programs = Vec::from_iter(rehearsal.lacking.iter().cloned()).join(" and ");
            let message = format!("needs {programs}, which the image {} does not have", stage.system.name);
            return Some(Objection {
                code: code::NOT_COMPOSE,
                message,
                help: Some("do without it, or use an image that has it"),
            });
        }
    }
    if lacks_host_for_old_ifconfig(whole, rehearsal) && stage.system.sh != Some(Dialect::Ash) {
        return Some(Objection {
            code: code::NOT_SIMULATED,
            message: "looks for \"inet addr\", which only old versions of ifconfig print, and the version in its image is not known"
                .to_owned(),
            help: Some("take the address from hostname -i"),
        });
    }
    // The run shows the end of a script that depends on the cluster's answers.
    if rehearsal.has_guessed {
        return None;
    }
    let is_undone = (script::mentions_forming(whole) && !rehearsal.forms_a_cluster())
        || (script::mentions_server(whole) && rehearsal.servers.is_empty() && rehearsal.calls.is_empty());
    // Lines with a `+` are the trace of `set -x`.
    let mut errors = rehearsal.errors.lines().filter(|line| !line.starts_with('+'));
    if !is_undone {
        return None;
    }
    let error = match rehearsal.status()? {
        0 => errors.find(|line| line.ends_with("not found") || line.contains("No such file"))?,
        _ => errors.next_back()?,
    };
    if stage.system.has_unknown_files && names_missing_file(error) {
        return Some(Objection {
            code: code::NOT_SIMULATED,
            message: format!("needs a file that its Dockerfile may download or make: {error}"),
            help: Some("mount the file, or COPY it from the project"),
        });
    }
    let message = format!("fails before it has done its work: {error}");
    Some(Objection { code: code::NOT_COMPOSE, message, help: None })
}

/// Whether the script creates its cluster without a host, and expects the address in the old format of `ifconfig`.
fn lacks_host_for_old_ifconfig(whole: &str, rehearsal: &Rehearsal) -> bool {
    let mut addresses = rehearsal.calls.iter().filter_map(CliCall::created).flatten();
    whole.contains("ifconfig")
        && whole.contains("inet addr")
        && addresses.any(|address| address.starts_with(':'))
}

/// Whether an error of the shell is about a missing file. A `\r` in the name comes from the line ends of Windows instead.
fn names_missing_file(error: &str) -> bool {
    (error.ends_with("not found") || error.contains("No such file"))
        && error.contains('/')
        && !error.contains("\\r")
}

/// The script with the variables, files and folders that it needs to do the same on a terminal.
fn for_terminal(text: &str, rehearsal: &Rehearsal, stage: &Stage<'_>) -> Result<String, Objection> {
    let plain = script::complete(text, rehearsal, stage);
    let folders = format!("mkdir -p {};\n", shell_words::join(&rehearsal.found_folders));
    let with_folders = (!rehearsal.found_folders.is_empty()).then(|| script::with_prefix(&folders, &plain));
    let mut refusal = None;
    for text in std::iter::once(plain).chain(with_folders) {
        let replayed = replay_in(&text, stage.network.clone());
        // A script without calls only tells which servers there are, and does not run.
        if rehearsal.calls.is_empty()
            || (replayed.deeds() == rehearsal.deeds() && replayed.refusal().is_none())
        {
            return Ok(text);
        }
        refusal = replayed.refusal().map(str::to_owned);
    }
    let (code, message) =
        match (rehearsal.errors.lines().find(|line| !line.starts_with("Could not connect")), refusal) {
            (_, Some(why)) => (code::NOT_SIMULATED, format!("cannot be simulated: {why}")),
            _ if rehearsal.ending == Some(rcsim_shell::Ending::Unfinished)
                && rehearsal.calls.len() > MANY_CALLS =>
            {
                (
                    code::NOT_SIMULATED,
                    "makes too many calls of redis-cli; one CLUSTER ADDSLOTS can take all slots of a node"
                        .to_owned(),
                )
            }
            (Some(error), _) => (code::NOT_COMPOSE, format!("fails in its container: {error}")),
            _ => (
                code::NOT_SIMULATED,
                "depends on the files and folders of its container in a way that is not simulated".to_owned(),
            ),
        };
    Err(Objection { code, message, help: None })
}
