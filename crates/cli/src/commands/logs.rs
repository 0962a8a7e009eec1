//! `rcsim import logs`: which faults explain the logs of a real cluster?

use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::path::Path;

use rcsim_logs::{IncidentExplanation, Log, LoggedIncident, Window, answer, read, report, scenario};

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{LogsArguments, LogsFormat};
use crate::input::text;
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;
use crate::output::used_files;

/// Prints what happened, and writes a scenario of it.
pub(crate) fn import(arguments: &LogsArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let out = arguments.out.open()?;
    for file in arguments.files.iter().filter(|file| !file.is_dir()) {
        match file == Path::new("-") {
            true => used_files::protect_standard_input()?,
            false => used_files::protect(file, "a log")?,
        }
    }
    let window = Window { from: arguments.from, to: arguments.to };
    // A spinner would disturb someone who pastes a log.
    let is_pasted = io::stdin().is_terminal() && arguments.files.iter().any(|file| file == Path::new("-"));
    let spinner = (!is_pasted).then(|| Spinner::new("reading the logs", terminal));
    let mut logs: Vec<Log> = Vec::new();
    for file in &arguments.files {
        let name = file.display().to_string();
        let found = open(file).and_then(|source| {
            read(&name, text::decoding(source), window).map_err(|error| error.to_string())
        });
        logs.extend(found.map_err(|error| CommandError::Message(format!("{name}: {error}")))?);
    }
    if logs.iter().all(|log| log.activity.is_empty()) {
        let why = match window == Window::default() {
            true => "the logs are empty; `logfile` in redis.conf says where a server writes its log",
            false => "the logs have no lines between --from and --to; write these times as the logs do",
        };
        return Err(CommandError::Message(why.to_owned()));
    }
    rcsim_logs::check_node_count(&logs).map_err(|error| CommandError::Message(error.to_string()))?;
    let incident = LoggedIncident::of(logs);
    let timeout_ms = arguments.node_timeout.and_then(|timeout| i64::try_from(timeout.as_millis()).ok());
    let explanation = IncidentExplanation::of(&incident, timeout_ms);
    let (scenario, mut assumed) = scenario(&incident, &explanation);
    drop(spinner);
    // These are assumptions of the scenario, not of the answer.
    if out.is_none() {
        assumed.clear();
    }
    match arguments.format {
        LogsFormat::Human => terminal.result(&report(&incident, &explanation, &assumed))?,
        LogsFormat::Json => terminal.exact(&format!("{:#}\n", answer::to_json(&incident, &explanation)))?,
    }
    match out {
        Some(out) => {
            let path = rcsim_report::shell::quoted(&out.path().display().to_string());
            out.write_scenario(&scenario.to_json())?;
            terminal.note(&format!(
                "`rcsim run {path}` replays these faults, and compares the simulation with the logs"
            ));
        }
        None => terminal
            .note("add -o night.json to write a scenario with these faults, which you can run and change"),
    }
    Ok(Exit::Done)
}

fn open(file: &Path) -> Result<Box<dyn Read>, String> {
    if file == Path::new("-") {
        return Ok(Box::new(io::stdin()));
    }
    if file.is_dir() {
        return Err("it is a folder; name the log files in it".to_owned());
    }
    let file = File::open(file).map_err(|error| format!("cannot read it: {error}"))?;
    Ok(Box::new(file))
}
