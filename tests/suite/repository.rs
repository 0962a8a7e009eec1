//! The repository as a tree of files, and checks that every test in it runs.

use std::fs;
use std::path::{Path, PathBuf};

/// The root of the repository.
pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package lies in the repository")
}

/// The content of a file, by its path in the repository.
pub(crate) fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("cannot read {path}: {error}"))
}

/// Compares a golden file, by its path in the repository, with the generated text.
#[track_caller]
pub(crate) fn hold_golden(path: &str, actual: &str) {
    crate::golden_file::assert_golden(root().join(path), actual);
}

/// All files with this ending under a folder, as paths in the repository, in order; nothing of `target`,
/// `node_modules` and `.git`.
pub(crate) fn files(folder: &str, ending: &str) -> Vec<String> {
    let mut found = Vec::new();
    collect(&root().join(folder), ending, &mut found);
    let inside = |path: PathBuf| {
        let path = path.strip_prefix(root()).expect("it lies in the repository");
        path.to_string_lossy().replace('\\', "/")
    };
    let mut found: Vec<String> = found.into_iter().map(inside).collect();
    found.sort();
    found
}

fn collect(folder: &Path, ending: &str, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).expect("the folder can be read") {
        let path = entry.expect("the entry can be read").path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name == ".git" {
            continue; // a folder, or in a second work tree a file
        }
        if path.is_dir() {
            // The Python package links to folders that are also read at their own place.
            if name != "target" && name != "node_modules" && !path.is_symlink() {
                collect(&path, ending, found);
            }
        } else if name.ends_with(ending) {
            found.push(path);
        }
    }
}

/// The manifests switch off what would only cost build time. This must not skip a test silently.
#[test]
fn no_manifest_hides_a_test() {
    let mut hidden = Vec::new();
    for manifest in files("crates", "Cargo.toml") {
        let folder = manifest.trim_end_matches("/Cargo.toml");
        let text = read(&manifest);
        let is_off = |key: &str| text.contains(&format!("\n{key} = false\n"));
        for path in files(&format!("{folder}/src"), ".rs") {
            let source = read(&path);
            if is_off("test") && source.contains("#[test]") {
                hidden.push(format!("{path} has a test, but {manifest} says `test = false`"));
            }
            if is_off("doctest") && has_doc_example(&source) {
                hidden.push(format!("{path} has a doc example, but {manifest} says `doctest = false`"));
            }
        }
        if is_off("autotests") {
            let tests = format!("{folder}/tests/");
            let library = read(&format!("{folder}/src/lib.rs"));
            for path in files(&tests, ".rs") {
                let module = path[tests.len()..].split(['/', '.']).next().unwrap_or_default();
                if !library.contains(&format!("    mod {module};")) {
                    hidden.push(format!("{path} is not in `mod suite` of {folder}/src/lib.rs"));
                }
            }
        }
    }
    assert!(hidden.is_empty(), "{hidden:#?}");
}

#[test]
fn ci_runs_every_tier_and_the_test_command_of_the_readme() {
    let ci = read(".ci/run");
    let guide = read("CONTRIBUTING.md");
    for path in [files("crates", ".rs"), files("tests", ".rs")].concat() {
        for line in read(&path).lines().filter(|line| line.trim_start().starts_with("#[ignore")) {
            let tier = line.split('"').nth(1).unwrap_or_default();
            assert!(
                ci.contains(&format!("tier '{tier}'\n")) && guide.contains(&format!("| `{tier}` |")),
                "{path}: {line} must name a tier that CONTRIBUTING.md lists and .ci/run runs"
            );
        }
    }
    let readme = read("README.md");
    let line =
        readme.lines().find(|line| line.starts_with("cargo test")).expect("the README has the command");
    let command = line.split('#').next().unwrap_or(line).trim();
    assert!(ci.contains(&format!("\n.ci/optimised {command}\n")), ".ci/run lacks `{command}`");
}

#[test]
fn a_published_crate_has_the_licences_and_no_link_that_breaks_on_crates_io() {
    for manifest in files("crates", "Cargo.toml") {
        let folder = root().join(manifest.trim_end_matches("Cargo.toml"));
        let text = read(&manifest);
        if text.contains("\npublish = false") {
            continue;
        }
        for licence in ["LICENSE-MIT", "LICENSE-APACHE"] {
            assert!(folder.join(licence).exists(), "{manifest} needs a link to {licence} beside it");
        }
        assert!(!text.contains("\nreadme ="), "{manifest} must use the README.md beside it");
        let readme = fs::read_to_string(folder.join("README.md")).unwrap_or_default();
        let is_absolute = readme.split("](").skip(1).all(|link| link.starts_with("https://"));
        assert!(is_absolute, "the README beside {manifest} has a relative link");
    }
}

/// Whether a doc comment has a fenced block that is not marked as `text`, or includes a file.
fn has_doc_example(source: &str) -> bool {
    let comments = source.lines().map(str::trim_start);
    let comments = comments.filter_map(|line| line.strip_prefix("///").or(line.strip_prefix("//!")));
    let fences = comments.filter_map(|comment| comment.trim_start().strip_prefix("```"));
    fences.step_by(2).any(|language| language != "text") || source.contains("doc = include_str!")
}
