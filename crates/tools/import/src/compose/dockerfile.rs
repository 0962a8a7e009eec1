//! Images that are built beside the compose file, as far as they only add configuration to a known one.

use std::collections::BTreeMap;

use rcsim_protocol::{Gather, SharedSort};
use rcsim_scenario::code;
use rcsim_shell::absolute;

use super::mounts::{self, Mount};
use super::rehearsal::{Stage, StageNetwork, rehearse};
use super::service::{Build, Service};
use super::system::ImageSystem;
use super::{Import, compiled_server, script};

/// Programs in `RUN` that change no file's text, if nothing is redirected.
const HARMLESS: [&str; 12] = [
    "chmod", "chown", "apt-get", "apt", "apk", "rm", "groupadd", "useradd", "addgroup", "adduser", "ln",
    "echo",
];

/// A `RUN` instruction.
#[derive(Clone)]
pub(super) struct BuildStep {
    text: String,
    folder: Option<String>,
    variables: Vec<(String, String)>,
}

/// What a Dockerfile makes of its base image.
#[derive(Clone, Default)]
pub(super) struct BuiltImage {
    /// The image that the last stage begins with.
    pub(super) base: String,
    pub(super) entrypoint: Option<Vec<String>>,
    pub(super) command: Option<Vec<String>>,
    pub(super) files: Vec<Mount>,
    pub(super) environment: Vec<(String, String)>,
    pub(super) folder: Option<String>,
    /// The folders that `WORKDIR` and `VOLUME` make.
    pub(super) folders: Vec<String>,
    pub(super) steps: Vec<BuildStep>,
    /// Whether files are copied from another image.
    pub(super) has_foreign_files: bool,
}

/// Reads the Dockerfile of a service.
///
/// # Errors
/// Why it cannot be read.
pub(super) fn read(build: &Build, import: &Import<'_>) -> Result<BuiltImage, String> {
    let text = text_of(build, import)?;
    let mut image = BuiltImage::default();
    let mut arguments: BTreeMap<String, String> = BTreeMap::new();
    let mut stages: BTreeMap<String, BuiltImage> = BTreeMap::new();
    let mut stage: Option<String> = None;
    for (line, document) in instructions(&text) {
        let (instruction, rest) = line.split_once(char::is_whitespace).unwrap_or((&line, ""));
        let written = rest.trim();
        let rest = filled(rest.trim(), &arguments);
        match instruction.to_ascii_uppercase().as_str() {
            "FROM" if stage.is_some() && stage == build.target => break,
            "FROM" => {
                let mut words = rest.split_whitespace().filter(|word| !word.starts_with("--"));
                let base = words.next().unwrap_or_default();
                stages.extend(stage.map(|name| (name, image)));
                let fresh = || BuiltImage { base: base.to_owned(), ..BuiltImage::default() };
                image = stages.get(base).cloned().unwrap_or_else(fresh);
                stage = words.nth(1).map(str::to_owned);
            }
            "ARG" => {
                let (name, value) = rest.split_once('=').unwrap_or((&rest, ""));
                // Without a value it keeps that of an ARG before FROM.
                let earlier = if value.is_empty() { arguments.get(name) } else { None };
                let value = build
                    .arguments
                    .get(name)
                    .or(earlier)
                    .cloned()
                    .unwrap_or_else(|| unquoted(value).to_owned());
                arguments.insert(name.to_owned(), value);
            }
            "COPY" if !document.is_empty() => {
                let (marker, target) = rest.rsplit_once(char::is_whitespace).unwrap_or_default();
                let marker = marker.split_whitespace().last().unwrap_or_default();
                let text = format!("mkdir -p $(dirname {target}); cat > {target} {marker}\n{document}");
                image.add_step(text, &arguments);
            }
            "COPY" | "ADD" => copy(&rest, build, &mut image, import),
            // The shell of the container replaces the variables of these two.
            "CMD" => image.command = Some(command(written)),
            "ENTRYPOINT" => image.entrypoint = Some(command(written)),
            "VOLUME" => image.folders.extend(words(&rest).iter().map(|path| absolute("/", path))),
            "ENV" => {
                image.environment.extend(variables(&rest));
                arguments.extend(image.environment.iter().cloned());
            }
            "WORKDIR" => {
                image.folder = Some(absolute(working_folder(&image.base, &image.folder), unquoted(&rest)));
                image.folders.extend(image.folder.clone());
            }
            "RUN" => {
                image.add_step(script_of_run(written, &document), &arguments);
            }
            _ => (),
        }
    }
    Ok(image)
}

/// The text of the Dockerfile, which is either in the compose file or in a file of its own.
fn text_of(build: &Build, import: &Import<'_>) -> Result<String, String> {
    if let Some(text) = &build.inline {
        return Ok(text.clone());
    }
    let path = format!("{}/{}", build.context.trim_end_matches('/'), build.dockerfile);
    // Docker also finds the default name in lower case.
    let in_lower_case = |why| {
        path.strip_suffix("/Dockerfile")
            .and_then(|folder| import.surroundings.read(&format!("{folder}/dockerfile")).ok())
            .ok_or(why)
    };
    import.surroundings.read(&path).or_else(in_lower_case)
}

/// The variables of an `ENV` instruction, which has either the form `A=1 B=2` or the form `A 1`.
fn variables(text: &str) -> Vec<(String, String)> {
    let words = shell_words::split(text).unwrap_or_default();
    let pairs = if words.first().is_some_and(|first| first.contains('=')) {
        words.iter().filter_map(|word| word.split_once('=')).collect()
    } else {
        Vec::from_iter(text.split_once(' '))
    };
    pairs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// The shell script of a `RUN` instruction, without its options. `document` is its here-document, if it has one.
fn script_of_run(written: &str, document: &str) -> String {
    let mut command = written;
    while let Some((_, rest)) = command.split_once(' ')
        && command.starts_with("--")
    {
        command = rest.trim_start();
    }
    match command.chars().next() {
        Some('[') if serde_json::from_str::<Vec<String>>(command).is_ok() => {
            shell_words::join(words(command))
        }
        // A here-document alone is the script; its last line is the marker.
        Some('<') => document.trim_end().rsplit_once('\n').unwrap_or_default().0.to_owned(),
        _ => format!("{command}\n{document}").trim_end().to_owned(),
    }
}

impl BuiltImage {
    /// The commands of all `RUN` instructions, each on a line.
    pub(super) fn commands(&self) -> String {
        self.steps.iter().map(|step| format!("{}\n", step.text)).collect()
    }

    /// The name of the official image with the server that this image builds from source, such as `redis:4.0.9`.
    pub(super) fn compiled_server(&self) -> Option<String> {
        self.steps.iter().find_map(|step| {
            compiled_server::fetched_by(&filled(&step.text, &step.variables.iter().cloned().gather()))
        })
    }

    fn add_step(&mut self, text: String, arguments: &BTreeMap<String, String>) {
        let variables = arguments.clone().into_iter().collect();
        self.steps.push(BuildStep { text, folder: self.folder.clone(), variables });
    }
}

/// The instructions of a Dockerfile, each on one line, and each with its here-document up to and with the end marker.
fn instructions(text: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    let mut lines = text.lines();
    let mut whole = String::new();
    while let Some(line) = lines.next() {
        if line.trim().is_empty() || line.trim_start().starts_with('#') {
            continue;
        }
        if let Some(begun) = line.trim_end().strip_suffix('\\') {
            whole += begun;
            continue;
        }
        let instruction = (std::mem::take(&mut whole) + line).trim().to_owned();
        let marker = instruction.split_once("<<").and_then(|(_, rest)| rest.split_whitespace().next());
        let marker = marker.map(|marker| unquoted(marker.trim_start_matches('-'))).filter(|marker| {
            marker.starts_with(|letter: char| letter.is_ascii_alphabetic()) && !instruction.starts_with("CMD")
        });
        let mut document = String::new();
        while let Some(line) = marker.and_then(|_| lines.next()) {
            document.extend([line, "\n"]);
            if Some(line.trim()) == marker {
                break;
            }
        }
        found.push((instruction, document));
    }
    found
}

/// `COPY from to`, where both may be folders.
fn copy(rest: &str, build: &Build, image: &mut BuiltImage, import: &Import<'_>) {
    let from = rest.split_whitespace().find_map(|word| word.strip_prefix("--from="));
    let context = from.map_or(Some(&build.context), |name| build.other_contexts.get(name));
    let Some(context) = context.filter(|context| from.is_none() || !context.contains(':')) else {
        image.has_foreign_files = true;
        return;
    };
    let words: Vec<String> = words(rest).into_iter().filter(|word| !word.starts_with("--")).collect();
    let Some((target, sources)) = words.split_last() else { return };
    let is_folder = target.ends_with('/') || sources.len() > 1 || target == ".";
    let target = absolute(working_folder(&image.base, &image.folder), target);
    let is_folder = is_folder || {
        let mut system = ImageSystem::of(&image.base);
        system.folders.extend(image.folders.iter().cloned());
        let is_made = |step: &BuildStep| {
            step.text.contains("mkdir") && step.text.split_whitespace().any(|word| word == target)
        };
        let folder = system.folder(&image.files, &target, import.surroundings);
        matches!(folder, rcsim_shell::Folder::Listed(_) | rcsim_shell::Folder::Unlisted)
            || image.steps.iter().any(is_made)
    };
    let sources = sources.iter().flat_map(|source| matching(source, context, import)).collect::<Vec<_>>();
    for source in &sources {
        // `ADD` downloads a URL, and a pattern may match nothing.
        if source.contains("://") || source.contains(['*', '?', '[', '$']) {
            image.has_foreign_files = true;
            continue;
        }
        let source = source.trim_start_matches("./").trim_start_matches('/');
        let name = source.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
        let Some(path) = mounts::in_context(context, source, import.surroundings) else { continue };
        let is_file = import.surroundings.read(&path).is_ok();
        let target = if is_file && is_folder { absolute(&target, name) } else { target.clone() };
        image.files.push(mounts::of_image(build.place, &target, path));
    }
}

/// The sources that a pattern with one `*` in its last part stands for.
fn matching(source: &str, context: &str, import: &Import<'_>) -> Vec<String> {
    let (folder, name) = source.rsplit_once('/').unwrap_or((".", source));
    let Some((before, after)) = name.split_once('*') else { return vec![source.to_owned()] };
    let listed = mounts::in_context(context, folder, import.surroundings)
        .and_then(|path| import.surroundings.list(&path));
    let mut names = listed.unwrap_or_default();
    names.retain(|name| name.starts_with(before) && name.ends_with(after));
    names.shared_sort();
    names.iter().map(|name| format!("{folder}/{name}")).collect()
}

/// The working directory after the instructions so far.
fn working_folder<'f>(base: &str, folder: &'f Option<String>) -> &'f str {
    let is_server = super::image::kind(base).0 == super::image::ImageKind::Server;
    folder.as_deref().unwrap_or(if is_server { super::rehearsal::DATA } else { "/" })
}

/// The words of `CMD` or `ENTRYPOINT`. A text is run by a shell.
fn command(text: &str) -> Vec<String> {
    match serde_json::from_str::<Vec<String>>(text) {
        Ok(words) => words,
        Err(_) => vec!["/bin/sh".to_owned(), "-c".to_owned(), text.to_owned()],
    }
}

/// A list in JSON, or the words of a text.
fn words(text: &str) -> Vec<String> {
    if let Ok(serde_json::Value::Array(elements)) = serde_json::from_str(text) {
        return elements.iter().filter_map(|element| element.as_str().map(str::to_owned)).collect();
    }
    shell_words::split(text).unwrap_or_default()
}

fn unquoted(text: &str) -> &str {
    text.trim_matches(['"', '\''])
}

/// Replaces `$NAME`, `${NAME}` and `${NAME:-default}`.
fn filled(text: &str, arguments: &BTreeMap<String, String>) -> String {
    let mut result = String::new();
    let mut rest = text;
    while let Some((before, behind)) = rest.split_once('$') {
        result.push_str(before);
        let (inside, after) = match behind.strip_prefix('{').and_then(|rest| rest.split_once('}')) {
            Some(parts) => parts,
            None => {
                let end = behind.find(|it: char| !it.is_ascii_alphanumeric() && it != '_');
                behind.split_at(end.unwrap_or(behind.len()))
            }
        };
        let (name, default) = inside.split_once(":-").unwrap_or((inside, ""));
        match arguments.get(name).filter(|value| default.is_empty() || !value.is_empty()) {
            Some(value) => result.push_str(value),
            None if default.is_empty() => result += &format!("${inside}"),
            None => result.push_str(default),
        }
        rest = after;
    }
    result + rest
}

/// Runs the `RUN` instructions, and adds the files and folders that they make to the system. `None` if one of them is not
/// simulated and may change the configuration, which has been reported.
pub(super) fn run_steps(
    image: &BuiltImage,
    service: &Service,
    system: &mut ImageSystem,
    import: &mut Import<'_>,
) -> Option<()> {
    let Some(build) = &service.build else { return Some(()) };
    let mut is_known = !image.has_foreign_files;
    system.has_unknown_files = image.has_foreign_files;
    for BuildStep { text, folder, variables } in &image.steps {
        // Packages bring programs and folders.
        let installs = ["apt", "apk"].iter().any(|manager| text.contains(manager));
        system.has_usual_programs &= !installs;
        is_known &= !installs;
        let is_harmless =
            |part: &str| part.split_whitespace().next().is_none_or(|program| HARMLESS.contains(&program));
        if !text.contains(['>', '\n']) && text.split("&&").flat_map(|part| part.split(';')).all(is_harmless) {
            continue;
        }
        if !is_known {
            system.official = None;
        }
        let folder = working_folder(&image.base, folder);
        let environment = variables.clone();
        let stage =
            Stage { system, mounts: &image.files, folder, environment, network: StageNetwork::default() };
        let step = rehearse(&(script::first_line(system.sh) + text), &stage, import.surroundings);
        if step.status() == Some(0) && step.servers.is_empty() {
            system.files.extend(step.written);
            system.folders.extend(step.made_folders);
        } else if !step.servers.is_empty()
            || [".conf", ".sh", ".tmpl", "--cluster"].iter().any(|word| text.contains(word))
        {
            let why = step
                .refusal()
                .or(step.errors.lines().last())
                .map(|why| format!(": {why}"))
                .unwrap_or_default();
            let message = format!(
                "what this image starts with is not known, because of \"RUN {text}\" in its Dockerfile{why}"
            );
            let help = "mount the configuration that results, and name the image it begins with";
            import.error(code::NOT_SIMULATED, build.place, message).help(help);
            return None;
        } else {
            system.folders.extend(step.made_folders);
            (is_known, system.has_unknown_files) = (false, true);
            import.note(
                "RUN instructions with programs that are not simulated are assumed to succeed".to_owned(),
            );
        }
    }
    if !is_known {
        (system.official, system.has_usual_programs) = (None, false);
    }
    system.files.retain(|path, _| mounts::file(&service.mounts, path, import.surroundings).is_none());
    Some(())
}
