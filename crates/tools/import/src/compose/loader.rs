//! Puts the files of a project together, in Docker's order.
//!
//! Each file has its variables replaced and its paths rewritten. Then it gets what it includes and extends, is merged into
//! the files before it, and the result is checked.

use rcsim_scenario::{SourceText, TextRange, TreeData, TreeNode, code, is_free};

use super::env_file::{self, EnvFile, Values};
use super::interpolate::{self, Lookup};
use super::merge::{self, Resets};
use super::paths::{self, Base};
use super::tree::{child, children, in_place_of, remove};
use super::variables::PROJECT_NAME;
use super::{ComposeProject, Import, extends, file, plain, shapes};
use crate::yaml;

/// The names that Docker looks for in a folder, in its order.
pub const MAIN_FILES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
/// The first of these that exists is merged into a file that Docker found by itself.
const OVERRIDE_FILES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];
/// The keys that a file gets from an included one.
const INCLUDED: [&str; 5] = ["services", "networks", "volumes", "configs", "secrets"];
/// The default of `COMPOSE_PATH_SEPARATOR`.
const LIST_SEPARATOR: &str = if cfg!(windows) { ";" } else { ":" };
/// Maximum depth of `include`.
const DEEPEST: usize = 16;
/// Maximum number of YAML documents in a project, counting each time that a file is included or extended.
const MOST_DOCUMENTS: usize = 256;

/// The whole project as one tree; `None` if there was an error, which has been reported.
pub(super) fn project(project: &ComposeProject, import: &mut Import<'_>) -> Option<TreeNode> {
    let named = project.main.as_ref().map(|main| main.name.rsplit('/').next().unwrap_or_default());
    let first = project
        .main
        .clone()
        .unwrap_or_else(|| SourceText { name: "the project".to_owned(), text: String::new() });
    let place = TextRange { source: import.diagnostics.add_source(first), start: 0, end: 0 };
    read_defaults("", place, import)?;
    let files = match project.files.as_slice() {
        [] => found_files(named, place, import)?,
        files => files
            .iter()
            .map(|path| Base { folder: "", surroundings: import.surroundings }.join(path))
            .collect(),
    };
    let folder = paths::folder_of(&files[0]);
    if !folder.is_empty() {
        read_defaults(folder, place, import)?;
    }
    if import.profiles.is_empty() {
        let active = import.value("COMPOSE_PROFILES").unwrap_or_default();
        import.profiles =
            active.split(',').map(str::trim).filter(|it| !it.is_empty()).map(str::to_owned).collect();
    }
    let mut all = Vec::new();
    for path in &files {
        let is_main = named == Some(paths::normalized(path).as_str());
        all.extend(if is_main { parse(place.source, import)? } else { documents(path, place, import)? });
    }
    import.project_name = project_name(&all, folder, place, import)?;
    import.main_file.clone_from(&files[0]);
    combine(all, folder, &mut files.iter().map(|path| paths::normalized(path)).collect(), place, 0, import)
}

/// The files that Docker reads without `-f`. A file that the user named takes the place of the one that Docker would find.
fn found_files(named: Option<&str>, place: TextRange, import: &mut Import<'_>) -> Option<Vec<String>> {
    let base = Base { folder: "", surroundings: import.surroundings };
    if let Some(list) = import.value("COMPOSE_FILE").filter(|list| !list.is_empty()) {
        let separator = import.value("COMPOSE_PATH_SEPARATOR").filter(|it| !it.is_empty());
        let files: Vec<String> =
            list.split(separator.as_deref().unwrap_or(LIST_SEPARATOR)).map(|path| base.join(path)).collect();
        if named.is_none_or(|named| files.iter().any(|path| paths::normalized(path) == named)) {
            import.notes.push(format!("COMPOSE_FILE names the files of the project: {}", files.join(", ")));
            return Some(files);
        }
    }
    let existing = |names: [&'static str; 4]| names.into_iter().find(|name| base.surroundings.exists(name));
    let Some(main) = named.or_else(|| existing(MAIN_FILES)) else {
        let help = format!("name the file, or call it one of {}", MAIN_FILES.join(", "));
        import.error(code::NOT_COMPOSE, place, "this folder has no compose file").help(help);
        return None;
    };
    let changes = if MAIN_FILES.contains(&main) { existing(OVERRIDE_FILES) } else { None };
    Some([main].into_iter().chain(changes).map(str::to_owned).collect())
}

/// Reads the `.env` of the project's folder, or the files that the environment names instead.
fn read_defaults(folder: &str, place: TextRange, import: &mut Import<'_>) -> Option<()> {
    let variable = |name: &str| import.surroundings.variable(name).filter(|value| !value.is_empty());
    let is_disabled = variable("COMPOSE_DISABLE_ENV_FILE")
        .is_some_and(|it| ["1", "t", "true"].contains(&&*it.to_lowercase()));
    let files = match variable("COMPOSE_ENV_FILES") {
        Some(list) => list.split(',').map(str::to_owned).collect(),
        None if is_disabled => Vec::new(),
        None => default_env_file(folder, import),
    };
    add_variables(&files, place, import)?;
    // Docker reads its own variables first, so that all lines of the file can use them.
    let values = import.variables.layers.last_mut().expect("a layer was added just now");
    if values.keys().any(|name| name.starts_with("COMPOSE_")) {
        values.retain(|name, _| name.starts_with("COMPOSE_"));
        add_variables(&files, place, import)?;
    }
    Some(())
}

/// The `.env` of a folder, if it is a file: Python's virtual environments are folders of that name.
fn default_env_file(folder: &str, import: &Import<'_>) -> Vec<String> {
    let path = Base { folder, surroundings: import.surroundings }.join(".env");
    import.surroundings.read(&path).map(|_| path).into_iter().collect()
}

/// Adds the variables of env files to those that are known, which take precedence.
fn add_variables(files: &[String], place: TextRange, import: &mut Import<'_>) -> Option<()> {
    let mut values = Values::new();
    for path in files {
        let text = read(path, place, import)?;
        env_file::read(
            &EnvFile { path, text: &text, is_raw: false, own: &Values::new() },
            &mut values,
            import,
        )?;
    }
    import.variables.layers.push(values);
    Some(())
}

/// The name of the project: the variable, or else the last `name`, or else the name of its folder.
fn project_name(
    documents: &[TreeNode],
    folder: &str,
    place: TextRange,
    import: &mut Import<'_>,
) -> Option<String> {
    let allowed = |name: &str| {
        let letters =
            name.to_lowercase().replace(|it: char| !it.is_ascii_alphanumeric() && !"_-".contains(it), "");
        letters.trim_start_matches(['_', '-']).to_owned()
    };
    if let Some(name) = import.value(PROJECT_NAME).filter(|name| !name.is_empty()) {
        if allowed(&name) != name {
            let help = "a name has lower-case letters, digits, - and _, and begins with a letter or a digit";
            import
                .error(code::NOT_COMPOSE, place, format!("Docker refuses \"{name}\" as {PROJECT_NAME}"))
                .help(help);
            return None;
        }
        return Some(name);
    }
    let mut names = documents.iter().rev().filter_map(|root| root.get("name"));
    let written = names.find_map(|node| Some((node.text().filter(|text| !text.is_empty())?, node.place)));
    let written = written.and_then(|(text, place)| interpolate::text(text, place, import).ok());
    let whole = paths::normalized(&format!("{}/{folder}", paths::working_folder(import.surroundings)));
    let names = [written.as_deref(), whole.rsplit('/').next(), Some("project")];
    names.into_iter().flatten().map(allowed).find(|name| !name.is_empty())
}

fn read(path: &str, place: TextRange, import: &mut Import<'_>) -> Option<String> {
    let refuse = |why| format!("cannot read {}: {why}", path.trim_start_matches("./"));
    import.surroundings.read(path).map_err(|why| _ = import.error(code::NOT_COMPOSE, place, refuse(why))).ok()
}

/// Reads the YAML documents of a file; `place` refers to the file.
pub(super) fn documents(path: &str, place: TextRange, import: &mut Import<'_>) -> Option<Vec<TreeNode>> {
    // Compose skips a byte order mark, unlike the programs in its containers.
    let text = read(path, place, import)?.trim_start_matches('\u{feff}').to_owned();
    import.spend(0, text.len(), place)?;
    let source =
        import.diagnostics.add_source(SourceText { name: path.trim_start_matches("./").to_owned(), text });
    parse(source, import)
}

fn parse(source: usize, import: &mut Import<'_>) -> Option<Vec<TreeNode>> {
    let text = import.diagnostics.text_of(source).to_owned();
    file::refuse_other_formats(&text, source, import)?;
    let documents = yaml::read_documents(&text, source, &mut import.budget, &mut import.diagnostics)?;
    import.documents += documents.len().max(1);
    if import.documents > MOST_DOCUMENTS {
        let message =
            format!("this project reads too many files: the limit is {MOST_DOCUMENTS}, counting each use");
        import.error(code::TOO_LARGE, TextRange { source, start: 0, end: 0 }, message);
        return None;
    }
    if let Some(root) = documents.iter().find(|root| !matches!(root.data, TreeData::Object(_))) {
        import.error(
            code::NOT_COMPOSE,
            root.place,
            format!("a compose file is a mapping, this is {}", root.describe()),
        );
        return None;
    }
    Some(documents)
}

/// Replaces the variables and rewrites the paths of a document; returns the keys that it resets.
pub(super) fn prepare(root: &mut TreeNode, base: &Base<'_>, import: &mut Import<'_>) -> Option<Resets> {
    let resets = Resets::extract(root);
    interpolate::tree(root, import)?;
    if let TreeData::Object(fields) = &mut root.data {
        fields.retain(|field| !is_free(&field.key));
    }
    shapes::check_counts(root, import)?;
    base.apply(root);
    Some(resets)
}

/// Merges documents whose paths begin at `folder`. `open` lists the files that include them.
fn combine(
    documents: Vec<TreeNode>,
    folder: &str,
    open: &mut Vec<String>,
    place: TextRange,
    depth: usize,
    import: &mut Import<'_>,
) -> Option<TreeNode> {
    let base = Base { folder, surroundings: import.surroundings };
    let place = documents.first().map_or(place, |root| root.place);
    let mut whole = TreeNode { place, pointer: String::new(), data: TreeData::Object(Vec::new()) };
    for mut root in documents {
        let resets = prepare(&mut root, &base, import)?;
        if let Some(mut list) = remove(&mut root, "include") {
            shapes::check(&mut list, &shapes::INCLUDE, "include", import)?;
            for element in list.elements() {
                let mut below = included(element, &base, open, depth + 1, import)?;
                resets.apply(&mut below);
                merge::remove_mounts_of_earlier_documents(&mut root, &below);
                merge::merge(&mut below, root, &[], import);
                root = below;
            }
        }
        extends::resolve(&mut root, &resets, import)?;
        resets.apply(&mut whole);
        shapes::check_sections(&root, import)?;
        merge::remove_mounts_of_earlier_documents(&mut root, &whole);
        merge::merge(&mut whole, root, &[], import);
        merge::check_volume_sources(&whole, import);
        merge::remove_replaced(&mut whole);
        shapes::check(&mut whole, &shapes::FILE, "", import)?;
        merge::expand_short_forms(&mut whole);
    }
    if !folder.is_empty() {
        for service in children(child(&mut whole, "services")) {
            if let Some(build) = child(service, "build").filter(|build| build.get("context").is_none()) {
                *build = build.with("context", &base.join("."));
            }
        }
    }
    Some(whole)
}

/// The project behind an element of `include`, which has its own folder and `.env`.
fn included(
    element: &TreeNode,
    base: &Base<'_>,
    open: &mut Vec<String>,
    depth: usize,
    import: &mut Import<'_>,
) -> Option<TreeNode> {
    let paths_of =
        |node| file::texts(node).iter().map(|path| paths::normalized(&base.join(path))).collect::<Vec<_>>();
    let files = paths_of(element.get("path").or(element.text().map(|_| element)));
    let refusal = match files.first() {
        None => Some("this includes no file".to_owned()),
        Some(file) if open.contains(file) => Some(format!("{file} includes itself")),
        Some(_) => (depth > DEEPEST)
            .then(|| format!("files include each other too deeply: the limit is {DEEPEST} levels")),
    };
    if let Some(message) = refusal {
        import.error(code::NOT_COMPOSE, element.place, message);
        return None;
    }
    let folder = paths_of(element.get("project_directory"))
        .pop()
        .unwrap_or_else(|| paths::folder_of(&files[0]).to_owned());
    let env_files = Some(paths_of(element.get("env_file"))).filter(|files| !files.is_empty());
    add_variables(&env_files.unwrap_or_else(|| default_env_file(&folder, import)), element.place, import)?;
    let mut all = Vec::new();
    for path in &files {
        all.extend(documents(path, element.place, import)?);
    }
    open.push(files[0].clone());
    let mut root = combine(all, &folder, open, element.place, depth, import)?;
    open.pop();
    resolve_listed_variables(&mut root, import)?;
    import.variables.layers.pop();
    if let TreeData::Object(fields) = &mut root.data {
        fields.retain(|field| INCLUDED.contains(&field.key.as_str()));
    }
    Some(root)
}

/// Gives the names in a list under `environment` the values of an included project. Docker does not do that for a mapping.
fn resolve_listed_variables(root: &mut TreeNode, import: &mut Import<'_>) -> Option<()> {
    for service in children(child(root, "services")) {
        for entry in children(child(service, "environment").filter(|node| !node.elements().is_empty())) {
            let name = plain(entry).unwrap_or_default();
            if let Some(value) = (!name.contains('=')).then(|| import.value(&name)).flatten() {
                import.spend(0, value.len(), entry.place)?;
                *entry = in_place_of(entry, TreeData::Text(format!("{name}={value}")));
            }
        }
    }
    Some(())
}
