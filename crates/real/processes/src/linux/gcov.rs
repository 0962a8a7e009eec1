//! Lets `gcov` turn `.gcda` files into lines of source files.

use std::collections::BTreeMap;
use std::os::unix::fs::{DirBuilderExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::{env, fs, io};

use rcsim_process_api::{CodeLine, SourceFile};
use serde_json::Value;

const KEEP_THE_BUILD: &str =
    "keep the folder in which this binary was built, and build other binaries elsewhere";

/// An empty folder that is removed when this is dropped.
pub(super) struct PrivateFolder(pub(super) PathBuf);

impl PrivateFolder {
    pub(super) fn create() -> Result<Self, String> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        loop {
            let name =
                format!("rcsim-coverage-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
            let path = std::path::absolute(env::temp_dir().join(name)).map_err(|error| error.to_string())?;
            match fs::DirBuilder::new().mode(0o700).create(&path) {
                Ok(()) => return Ok(Self(path)),
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(format!("cannot create {}: {error}; set TMPDIR", path.display())),
            }
        }
    }
}

impl Drop for PrivateFolder {
    fn drop(&mut self) {
        // A leftover in the folder for temporary files does no harm.
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// The source files of the `.gcda` files that were written with this folder as GCOV_PREFIX.
pub(super) fn read(prefix: &Path) -> Result<Vec<SourceFile>, String> {
    let mut data_files = Vec::new();
    list_files(prefix, &mut data_files)
        .map_err(|error| format!("cannot read {}: {error}", prefix.display()))?;
    // gcov expects the compiler's notes beside the data.
    let notes_of =
        |data: &Path| Path::new("/").join(data.strip_prefix(prefix).unwrap_or(data)).with_extension("gcno");
    for data in &data_files {
        let notes = notes_of(data);
        fs::metadata(&notes)
            .and_then(|_| symlink(&notes, data.with_extension("gcno")))
            .map_err(|error| format!("cannot read {}: {error}; {KEEP_THE_BUILD}", notes.display()))?;
    }
    let mut files = BTreeMap::new();
    for object in serde_json::Deserializer::from_slice(&run(&data_files)?).into_iter::<Value>() {
        let added = object.ok().and_then(|object| {
            let notes = notes_of(Path::new(object["data_file"].as_str()?));
            add_object(&object, &notes, &mut files)
        });
        added.ok_or("the output of gcov has an unknown format; please report this with its version")?;
    }
    Ok(files.into_values().collect())
}

fn list_files(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        match entry?.path() {
            path if path.is_dir() => list_files(&path, files)?,
            path => files.push(path),
        }
    }
    Ok(())
}

/// Returns one JSON object for each file.
fn run(data_files: &[PathBuf]) -> Result<Vec<u8>, String> {
    const RIGHT_GCOV: &str =
        "it takes a build with GCC 9 or later, and that compiler's gcov in PATH or in the variable GCOV";
    let program = env::var_os("GCOV").unwrap_or_else(|| "gcov".into());
    let mut command = Command::new(&program);
    command.args(["--json-format", "--stdout"]).args(data_files).env("LC_ALL", "C").stdin(Stdio::null());
    let output = command
        .output()
        .map_err(|error| format!("cannot run {}: {error}; {RIGHT_GCOV}", program.display()))?;
    // gcov goes on after most errors, and reports wrong counts.
    let errors = String::from_utf8_lossy(&output.stderr);
    let complaint = |words: &[&str]| errors.lines().find(|line| words.iter().any(|word| line.contains(word)));
    if let Some(line) = complaint(&["version '"]) {
        Err(format!("gcov does not fit the build ({line}); {RIGHT_GCOV}"))
    } else if let Some(line) = complaint(&["mismatch", "corrupted", "unknown function"]) {
        let name = line.rsplit('/').next().unwrap_or(line);
        Err(format!("the .gcno files belong to another build ({name}); {KEEP_THE_BUILD}"))
    } else if !output.status.success() {
        Err(format!("gcov has failed ({}); {RIGHT_GCOV}", errors.lines().next().unwrap_or_default()))
    } else {
        Ok(output.stdout)
    }
}

/// A header appears in many objects, and its line has run if it has in any of them.
fn add_object(object: &Value, notes: &Path, files: &mut BTreeMap<PathBuf, SourceFile>) -> Option<()> {
    let folder = Path::new(object["current_working_directory"].as_str()?);
    let modified = |path: &Path| path.metadata().and_then(|it| it.modified()).ok();
    for source in object["files"].as_array()? {
        let path = without_dots(&folder.join(source["file"].as_str()?));
        let is_newer = modified(&path) > modified(notes);
        let file = files.entry(path.clone()).or_insert(SourceFile {
            path,
            is_newer_than_build: true,
            lines: BTreeMap::new(),
        });
        file.is_newer_than_build &= is_newer;
        for line in source["lines"].as_array()? {
            let function = line["function_name"].as_str().unwrap_or_default().to_owned();
            let number = line["line_number"].as_u64()?.try_into().ok()?;
            // A process that was stopped in the middle of a function can make a count negative.
            let has_run = line["count"].as_i64().is_some_and(|count| count > 0);
            file.lines.entry(number).or_insert(CodeLine { function, has_run }).has_run |= has_run;
        }
    }
    Some(())
}

fn without_dots(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => drop(plain.pop()),
            _ => plain.push(component),
        }
    }
    plain
}
