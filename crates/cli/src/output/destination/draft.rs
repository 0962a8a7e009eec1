//! The new contents of a file, under a temporary name until they are complete.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Seek};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use tempfile::{Builder, NamedTempFile};

/// All drafts that this process has made. Their names are random, so those that are gone do no harm here.
static DRAFTS: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// Removes all drafts just before the process exits without running destructors. No further one can be made.
pub(crate) fn discard_drafts() {
    let drafts = drafts();
    drafts.iter().for_each(|path| _ = fs::remove_file(path));
    std::mem::forget(drafts);
}

/// A temporary file, which is removed when this is dropped.
#[derive(Debug)]
pub(super) struct Draft(NamedTempFile);

impl Draft {
    /// An empty draft with the owner and permissions of `target`, which must be writable if it exists.
    pub(super) fn of(target: &Path) -> io::Result<Draft> {
        let old = match File::options().write(true).open(target) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            file => Some(file?.metadata()?),
        };
        let mut drafts = drafts();
        let folder = target.parent().unwrap_or(target);
        let file =
            match (Builder::new().prefix(".rcsim-").make_in(folder, |path| File::create_new(path)), old) {
                (Err(error), Some(_)) if is_fixed_in_folder(&error) => NamedTempFile::new()?,
                (Ok(file), Some(old)) => {
                    // Only root may give a file away, and some file systems have no permissions.
                    #[cfg(unix)]
                    {
                        use std::os::unix::fs::{MetadataExt, fchown};
                        let _ = fchown(&file, Some(old.uid()), Some(old.gid()));
                    }
                    let _ = file.as_file().set_permissions(old.permissions());
                    file
                }
                (file, _) => file?,
            };
        drafts.push(file.path().to_owned());
        Ok(Draft(file))
    }

    pub(super) fn writer(&self) -> io::Result<File> {
        self.0.as_file().try_clone()
    }

    pub(super) fn replace(self, target: &Path) -> io::Result<()> {
        // Otherwise a power loss could leave neither the old contents nor the new ones.
        if target.exists() {
            self.0.as_file().sync_data()?;
        }
        let _delays_exit = drafts();
        match self.0.persist(target) {
            Ok(_) => Ok(()),
            Err(mut refused) if is_fixed_in_folder(&refused.error) => {
                refused.file.rewind()?;
                io::copy(&mut refused.file, &mut File::create(target)?).map(drop)
            }
            Err(refused) => Err(refused.error),
        }
    }
}

/// Whether a file can only be overwritten in place: it is mounted into a container, or its folder is not writable.
fn is_fixed_in_folder(error: &io::Error) -> bool {
    use ErrorKind::{CrossesDevices, PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
    matches!(error.kind(), CrossesDevices | PermissionDenied | ReadOnlyFilesystem | ResourceBusy)
}

fn drafts() -> MutexGuard<'static, Vec<PathBuf>> {
    DRAFTS.lock().unwrap_or_else(PoisonError::into_inner)
}
