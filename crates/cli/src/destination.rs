//! An output file that is opened before a long computation, so that errors are reported immediately.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use crate::exit::CommandError;

/// A trace has many megabytes, and the default buffer would need a system call for every third bus message.
const STREAM_BUFFER_BYTES: usize = 128 * 1024;

/// A file that will be written later. Until then its old contents remain. If nothing is written, a new file is
/// removed again.
#[derive(Debug)]
pub(crate) struct Destination {
    path: PathBuf,
    file: File,
    /// Whether the file did not exist before.
    is_new: bool,
}

impl Destination {
    /// Opens the file, and creates its folder if necessary.
    pub(crate) fn open(path: &Path) -> Result<Destination, CommandError> {
        if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) {
            let made = fs::create_dir_all(folder);
            made.map_err(|error| {
                let (path, folder) = (path.display(), folder.display());
                CommandError::Message(format!(
                    "cannot write {path}: cannot create the folder {folder}: {error}"
                ))
            })?;
        }
        let is_new = !path.exists();
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(path);
        Ok(Destination {
            path: path.to_owned(),
            file: file.map_err(|error| cannot_write(path, &error))?,
            is_new,
        })
    }

    /// The same for a file that must be empty or new.
    pub(crate) fn open_new(path: &Path) -> Result<Destination, CommandError> {
        if fs::metadata(path).is_ok_and(|there| there.len() > 0) {
            return Err(CommandError::Message(format!(
                "cannot write {}: the file already exists and is not overwritten; choose another name",
                path.display()
            )));
        }
        Destination::open(path)
    }

    /// The path of the file.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Writes the text.
    pub(crate) fn write(self, text: &str) -> Result<(), CommandError> {
        self.write_by(|sink| sink.write_all(text.as_bytes()))
    }

    /// Empties the file, and returns it to be written piece by piece, with its path for errors.
    pub(crate) fn stream(mut self) -> Result<(PathBuf, BufWriter<File>), CommandError> {
        self.is_new = false;
        let file = self.empty().and_then(|()| self.file.try_clone());
        let file = file.map_err(|error| cannot_write(&self.path, &error))?;
        Ok((self.path.clone(), BufWriter::with_capacity(STREAM_BUFFER_BYTES, file)))
    }

    /// Empties the file. Pipes and devices cannot be truncated.
    fn empty(&self) -> io::Result<()> {
        let is_file = self.file.metadata().is_ok_and(|it| it.is_file());
        if is_file { self.file.set_len(0) } else { Ok(()) }
    }

    /// Writes the contents with a function.
    pub(crate) fn write_by(
        mut self,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), CommandError> {
        let emptied = self.empty();
        self.is_new = false;
        let mut sink = BufWriter::new(&self.file);
        let written = emptied.and_then(|()| write(&mut sink)).and_then(|()| sink.flush());
        written.map_err(|error| cannot_write(&self.path, &error))
    }
}

impl Drop for Destination {
    fn drop(&mut self) {
        if self.is_new {
            // The file is empty, so it does no harm if it remains.
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// The error of a file that cannot be written.
pub(crate) fn cannot_write(path: &Path, error: &io::Error) -> CommandError {
    CommandError::Message(format!("cannot write {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder(name: &str) -> PathBuf {
        let path = std::env::temp_dir().join(format!("rcsim-{name}-{}", std::process::id()));
        drop(fs::remove_dir_all(&path));
        path
    }

    #[test]
    fn folders_are_made_and_old_text_stays_until_there_is_new() {
        let folder = folder("destination");
        let path = folder.join("a/b.json");
        drop(Destination::open(&path).expect("it can be written"));
        assert!(!path.exists(), "nothing was written");
        Destination::open(&path).expect("it can be written").write("a longer text").expect("it is written");
        let again = Destination::open(&path).expect("it can be written again");
        assert_eq!(fs::read_to_string(&path).expect("a file"), "a longer text");
        again.write("short").expect("it is written");
        assert_eq!(fs::read_to_string(&path).expect("a file"), "short");
        let Err(CommandError::Message(why)) = Destination::open_new(&path) else { panic!("it is there") };
        assert!(why.contains("not overwritten"), "{why}");
        let Err(CommandError::Message(why)) = Destination::open(&path.join("c")) else { panic!("no folder") };
        assert!(why.contains("cannot create the folder"), "{why}");
        fs::remove_dir_all(&folder).expect("the folder of this test");
    }
}
