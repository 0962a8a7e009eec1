//! The files that this command reads and writes, so that no output replaces another of them.
//!
//! Whatever reads a user's file calls [`protect`], and [`Destination`](crate::output::destination::Destination) calls [`claim`].
//! The later of two calls for the same file fails, so their order does not matter. Both come before the work,
//! except for the files that a user's program opens.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::exit::CommandError;

/// The limit of Linux for the symbolic links in one path.
const MOST_LINKS: u32 = 40;

static USES: Mutex<Uses> = Mutex::new(Uses { by_path: BTreeMap::new(), by_identity: BTreeMap::new() });

/// Keeps outputs away from an input, or from a file or folder that the command only adds to. `role` describes it in the
/// error, as in "a server binary".
pub(crate) fn protect(path: &Path, role: &'static str) -> Result<(), CommandError> {
    add(FileUse::of(path, role, false))
}

/// Protects the file from which standard input may be redirected.
pub(crate) fn protect_standard_input() -> Result<(), CommandError> {
    protect(Path::new("/dev/stdin"), "an input")
}

/// Protects the files of a sweep. Others may be written into its folder.
pub(crate) fn protect_sweep(folder: &Path) -> Result<(), CommandError> {
    rcsim_explore::Folder::own_paths(folder).try_for_each(|path| protect(&path, "a sweep's file"))
}

/// Reserves a file that the command will replace.
pub(crate) fn claim(path: &Path) -> Result<(), CommandError> {
    add(FileUse::of(path, "another output", true))
}

/// The absolute path without symbolic links, also of a file that does not exist yet. A [descriptor](is_descriptor) stays.
pub(crate) fn resolved(path: &Path) -> PathBuf {
    let mut resolved = std::env::current_dir().unwrap_or_default();
    follow(&mut resolved, path, &mut 0);
    resolved
}

/// Whether a [`resolved`] path names an open file of a process, as that of `/dev/stdout` does.
pub(crate) fn is_descriptor(path: &Path) -> bool {
    let lists_descriptors =
        |it: &Path| it == Path::new("/dev/fd") || (it.starts_with("/proc") && it.ends_with("fd"));
    path.parent().is_some_and(lists_descriptors)
}

/// Whether both paths lead to the same existing file, as hard links do.
pub(crate) fn is_same_file(one: &Path, other: &Path) -> bool {
    identity(one).is_some_and(|one| Some(one) == identity(other))
}

/// The device and the inode.
#[cfg(unix)]
type Identity = (u64, u64);
#[cfg(not(unix))]
type Identity = PathBuf;

#[cfg(unix)]
fn identity(path: &Path) -> Option<Identity> {
    use std::os::unix::fs::MetadataExt;
    fs::metadata(path).ok().map(|file| (file.dev(), file.ino()))
}

#[cfg(not(unix))]
fn identity(path: &Path) -> Option<Identity> {
    path.canonicalize().ok()
}

/// They are indexed, because `--keep-files` can have many thousands.
struct Uses {
    by_path: BTreeMap<PathBuf, Vec<FileUse>>,
    /// The resolved paths of the files that existed at their first use.
    by_identity: BTreeMap<Identity, Vec<PathBuf>>,
}

impl Uses {
    /// The uses of the same file, of the folders above it, and of the files below it.
    fn related<'a>(&'a self, path: &'a Path) -> impl Iterator<Item = &'a FileUse> {
        let links = identity(path).and_then(|it| self.by_identity.get(&it)).into_iter().flatten();
        let others =
            path.ancestors().chain(links.map(PathBuf::as_path)).filter_map(|it| self.by_path.get(it));
        let below = self.by_path.range(path.to_owned()..).take_while(move |(it, _)| it.starts_with(path));
        others.chain(below.map(|(_, uses)| uses)).flatten()
    }

    fn insert(&mut self, new: FileUse) {
        let same_path = self.by_path.entry(new.resolved.clone()).or_default();
        if same_path.contains(&new) {
            return;
        }
        if let Some(identity) = identity(&new.resolved) {
            self.by_identity.entry(identity).or_default().push(new.resolved.clone());
        }
        same_path.push(new);
    }
}

#[derive(PartialEq)]
struct FileUse {
    typed: PathBuf,
    resolved: PathBuf,
    role: &'static str,
    is_replaced: bool,
    exists: bool,
}

impl FileUse {
    fn of(path: &Path, role: &'static str, is_replaced: bool) -> FileUse {
        FileUse { typed: path.to_owned(), resolved: resolved(path), role, is_replaced, exists: path.exists() }
    }

    fn collides_with(&self, other: &FileUse) -> bool {
        let own = &self.resolved;
        let others = &other.resolved;
        (self.is_replaced || other.is_replaced)
            && (own.starts_with(others)
                || others.starts_with(own)
                || self.exists && other.exists && is_same_file(own, others))
    }
}

fn add(new: FileUse) -> Result<(), CommandError> {
    let mut uses = USES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = uses.related(&new.resolved).find(|known| known.collides_with(&new)) {
        let (output, other) = if new.is_replaced { (&new, known) } else { (known, &new) };
        return Err(CommandError::Message(format!(
            "cannot write {}: this command also uses {} as {}; choose another name for the output",
            output.typed.display(),
            other.typed.display(),
            other.role
        )));
    }
    uses.insert(new);
    Ok(())
}

fn follow(resolved: &mut PathBuf, path: &Path, links: &mut u32) {
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => _ = resolved.pop(),
            _ => resolved.push(part),
        }
        if *links < MOST_LINKS
            && !is_descriptor(resolved)
            && let Ok(target) = fs::read_link(&resolved)
        {
            *links += 1;
            resolved.pop();
            follow(resolved, &target, links);
        }
    }
}
