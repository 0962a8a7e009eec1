//! `supervisord`, with which images start several servers and their creator in one container.

use std::collections::BTreeMap;

use rcsim_protocol::SharedSort;

use crate::files::{join_path, split_path};
use crate::interpreter::{CommandOutcome, Flow, Interpreter};
use crate::options::Options;
use crate::pattern::Pattern;

/// The configuration files that the packages of Alpine and Debian bring, each with the files that it includes.
const PACKAGED: [(&str, &str); 2] = [
    ("/etc/supervisord.conf", "/etc/supervisor.d/*.ini"),
    ("/etc/supervisor/supervisord.conf", "/etc/supervisor/conf.d/*.conf"),
];
const SECOND_NS: u64 = 1_000_000_000;

/// The keys of one section of a configuration file.
type Section = BTreeMap<String, String>;

/// A `[program:name]` section.
struct SupervisedProgram {
    words: Vec<String>,
    section: Section,
}

/// Starts the programs of the configuration as jobs. With `nodaemon` it never returns.
pub(crate) async fn supervisord(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let sections = read_configuration(shell, options)?;
    let mut programs = Vec::new();
    for (title, section) in &sections {
        let Some(name) = title.strip_prefix("program:") else { continue };
        if is_on(section, "autostart") != Some(false) {
            programs.push(SupervisedProgram::read(name, section, shell)?);
        }
    }
    programs.shared_sort_by_key(|program| program.number("priority", 999));
    for program in programs {
        shell.spawn(|mut job| {
            Box::pin(async move {
                let outcome = program.keep_running(&mut job).await;
                job.finish(outcome).await
            })
        })?;
    }
    shell.give_way().await;
    let is_in_foreground = sections.get("supervisord").and_then(|section| is_on(section, "nodaemon"));
    match options.has('n') || is_in_foreground == Some(true) {
        true => shell.rest("supervisord").await,
        false => Ok(0),
    }
}

/// The sections of the main file and of the files that it includes, by their titles.
fn read_configuration(shell: &Interpreter, options: &Options) -> Result<BTreeMap<String, Section>, Flow> {
    let candidates = match options.value('c') {
        Some(path) => vec![path],
        None => vec!["supervisord.conf", PACKAGED[0].0, PACKAGED[1].0],
    };
    let mut sections = BTreeMap::new();
    let patterns: Vec<String> = match candidates.iter().find_map(|path| Some((path, shell.file(path)?))) {
        Some((path, text)) => {
            add_sections(&text, &mut sections, shell)?;
            let path = shell.absolute(path);
            let files = sections.get("include").and_then(|it| it.get("files"));
            let from_root = |file: &str| match file.starts_with('/') {
                true => file.to_owned(),
                false => join_path(split_path(&path).0, file),
            };
            files.iter().flat_map(|files| files.split_whitespace()).map(from_root).collect()
        }
        None => {
            let packaged = PACKAGED.iter().filter(|(path, _)| candidates.contains(path));
            packaged.map(|(_, pattern)| (*pattern).to_owned()).collect()
        }
    };
    for pattern in &patterns {
        let (folder, pattern) = split_path(pattern);
        let pattern = Pattern::new(pattern, false);
        for name in shell.list_folder(folder)? {
            if pattern.matches(&name, shell.meter())? {
                let text = shell.read_file(&join_path(folder, &name))?.unwrap_or_default();
                add_sections(&text, &mut sections, shell)?;
            }
        }
    }
    if !sections.keys().any(|title| title.starts_with("program:")) {
        return Err(shell.refuse("supervisord with a configuration that is not mounted, copied or written"));
    }
    Ok(sections)
}

/// Parses an INI file. A line that is indented deeper than the last key continues the value of that key.
fn add_sections(
    text: &str,
    sections: &mut BTreeMap<String, Section>,
    shell: &Interpreter,
) -> Result<(), Flow> {
    shell.meter().spend(text.len())?;
    let mut title = "";
    let mut last_key = None::<(String, usize)>;
    for line in text.lines() {
        let indent = line.len() - line.trim_start().len();
        let line = [" ;", "\t;", " #"]
            .iter()
            .fold(line, |line, sign| line.split(sign).next().unwrap_or(line))
            .trim();
        if line.is_empty() || line.starts_with([';', '#']) {
            continue;
        }
        let section = sections.entry(title.to_owned()).or_default();
        if let Some((key, _)) = last_key.as_ref().filter(|(_, key_indent)| indent > *key_indent) {
            section.entry(key.clone()).or_default().extend(["\n", line]);
        } else if let Some(next) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            (title, last_key) = (next, None);
        } else if let Some((key, value)) = line.split_once(['=', ':']) {
            let key = key.trim().to_ascii_lowercase();
            section.insert(key.clone(), value.trim().to_owned());
            last_key = Some((key, indent));
        } else {
            return Err(shell.refuse(format_args!("the line \"{line}\" for supervisord")));
        }
    }
    Ok(())
}

/// The value of a key that is a flag; `None` if it is missing or has another value.
fn is_on(section: &Section, key: &str) -> Option<bool> {
    match section.get(key)?.to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "1" => Some(true),
        "false" | "no" | "off" | "0" => Some(false),
        _ => None,
    }
}

/// Splits a text at separators outside quotes, and removes the quotes.
fn split_quoted(text: &str, is_separator: fn(char) -> bool) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut quote = None;
    for letter in text.chars() {
        match quote {
            None if is_separator(letter) => words.extend(word.take()),
            None if matches!(letter, '"' | '\'') => {
                (quote, word) = (Some(letter), word.or(Some(String::new())))
            }
            Some(open) if letter == open => quote = None,
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    words
}

impl SupervisedProgram {
    fn read(name: &str, section: &Section, shell: &Interpreter) -> Result<SupervisedProgram, Flow> {
        let mut command =
            section.get("command").cloned().unwrap_or_default().replace("%(program_name)s", name);
        for (variable, value) in shell.variables.environment() {
            command = command.replace(&format!("%(ENV_{variable})s"), &value);
            shell.meter().spend(command.len())?;
        }
        let program = SupervisedProgram {
            words: split_quoted(&command, char::is_whitespace),
            section: section.clone(),
        };
        let has_placeholder = |key: &&str| section.get(*key).is_some_and(|value| value.contains('%'));
        let is_understood = !command.contains(['%', '\\'])
            && !["directory", "environment"].iter().any(has_placeholder)
            && program.number("numprocs", 1) == 1;
        match is_understood && !program.words.is_empty() {
            true => Ok(program),
            false => Err(shell.refuse(format_args!("the section [program:{name}] of supervisord"))),
        }
    }

    fn number(&self, key: &str, default: u64) -> u64 {
        self.section.get(key).and_then(|value| value.parse().ok()).unwrap_or(default)
    }

    /// Runs the program, and starts it again as `startsecs`, `startretries` and `autorestart` demand.
    async fn keep_running(&self, job: &mut Interpreter) -> CommandOutcome {
        if let Some(folder) = self.section.get("directory") {
            let status = job.call_command(vec!["cd".to_owned(), folder.clone()], true).await?;
            if status != 0 {
                return Ok(status);
            }
        }
        let assignments = self.section.get("environment").map_or("", String::as_str);
        for assignment in split_quoted(assignments, |letter| letter == ',') {
            assignment
                .trim()
                .split_once('=')
                .into_iter()
                .for_each(|(name, value)| job.variables.export(name, value));
        }
        let mut failed_starts = 0;
        loop {
            job.step().await?;
            job.is_last = false;
            let started_ms = job.now_ms().await;
            let status = job.call(self.words.clone(), false).await?;
            let has_started = (job.now_ms().await - started_ms) / 1_000 >= self.number("startsecs", 1);
            failed_starts = if has_started { 0 } else { failed_starts + 1 };
            let is_restarted = match has_started {
                true => is_on(&self.section, "autorestart").unwrap_or(status != 0),
                false => failed_starts <= self.number("startretries", 3),
            };
            if !is_restarted {
                return Ok(status);
            }
            job.sleep(failed_starts.max(1) * SECOND_NS).await;
        }
    }
}
