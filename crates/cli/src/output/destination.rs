//! An output file. It is checked before a long computation, so that errors are reported immediately, and then replaced
//! whole or not at all. It is never [another file of the command](crate::output::used_files), and only a scenario replaces a
//! scenario.

mod draft;
mod old_contents;

use std::fs::{self, File};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Component, Path, PathBuf, Prefix};

use rcsim_scenario::Scenario;

use crate::exit::CommandError;
use crate::input::program_inputs;
use crate::output::used_files;
use draft::Draft;
pub(crate) use draft::discard_drafts;

/// A trace has many megabytes, and the default buffer would need a system call for every third bus message.
const STREAM_BUFFER_BYTES: usize = 128 * 1024;

/// A file that will be written later. Until that is complete, it keeps its old contents, or does not exist.
#[derive(Debug)]
pub(crate) struct Destination {
    path: PathBuf,
    sink: OutputSink,
}

#[derive(Debug)]
enum OutputSink {
    /// A pipe, a device or an inherited descriptor, which cannot be replaced.
    Stream(File),
    /// A regular file, by its path without symbolic links.
    File { target: PathBuf, draft: Option<Draft> },
}

impl Destination {
    /// Checks the file for an output that is no scenario, and creates its folder if necessary.
    pub(crate) fn open(path: &Path) -> Result<Destination, CommandError> {
        Destination::for_scenario(path)?.unless(
            old_contents::is_scenario,
            "the file is a scenario, and is not overwritten; choose another name for the output",
        )
    }

    /// The same for a file that must be empty or new.
    pub(crate) fn open_new(path: &Path) -> Result<Destination, CommandError> {
        Destination::for_scenario(path)?.unless(
            |target| fs::metadata(target).is_ok_and(|there| there.len() > 0),
            "the file already exists and is not overwritten; choose another name",
        )
    }

    /// The same for a scenario, which may replace another one.
    pub(crate) fn for_scenario(path: &Path) -> Result<Destination, CommandError> {
        let target = used_files::resolved(path);
        let failed = |error| cannot_write(path, &error);
        if path.to_string_lossy().ends_with(std::path::is_separator) {
            return Err(failed(ErrorKind::IsADirectory.into()));
        }
        if is_windows_device(path) {
            let sink = OutputSink::Stream(File::options().write(true).open(path).map_err(failed)?);
            return Ok(Destination { path: path.to_owned(), sink });
        }
        if used_files::is_descriptor(&target) || fs::metadata(&target).is_ok_and(|there| !there.is_file()) {
            let sink = OutputSink::Stream(open_stream(&target).map_err(failed)?);
            return Ok(Destination { path: path.to_owned(), sink });
        }
        used_files::protect(Path::new("/dev/stdout"), "another output")?;
        used_files::protect(Path::new("/dev/stderr"), "another output")?;
        used_files::claim(path)?;
        if let Some(folder) = path.parent() {
            fs::create_dir_all(folder).map_err(|error| {
                let path = path.display();
                let folder = folder.display();
                CommandError::Message(format!(
                    "cannot write {path}: cannot create the folder {folder}: {error}"
                ))
            })?;
        }
        // Only a trial: a draft that waited for the result would outlast a SIGKILL.
        Draft::of(&target).map_err(failed)?;
        Ok(Destination { path: path.to_owned(), sink: OutputSink::File { target, draft: None } })
    }

    /// The path of the file.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Whether it is a pipe, a device or an inherited descriptor.
    pub(crate) fn is_stream(&self) -> bool {
        matches!(self.sink, OutputSink::Stream(_))
    }

    /// Removes the old file now, for readers that wait for the new one.
    pub(crate) fn remove_old(&self) -> Result<(), CommandError> {
        let OutputSink::File { target, .. } = &self.sink else { return Ok(()) };
        match fs::remove_file(target) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(cannot_write(&self.path, &error)),
            _ => Ok(()),
        }
    }

    /// Writes the text.
    pub(crate) fn write(self, text: &str) -> Result<(), CommandError> {
        self.write_by(|sink| sink.write_all(text.as_bytes()))
    }

    /// Writes the contents with a function.
    pub(crate) fn write_by(
        mut self,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), CommandError> {
        let mut sink = self.stream()?;
        write(&mut sink).and_then(|()| sink.flush()).map_err(|error| cannot_write(&self.path, &error))?;
        self.complete()
    }

    /// Writes one of many files, which was opened after [`program_inputs::protect_all_read`].
    pub(crate) fn write_protected(mut self, bytes: &[u8]) -> Result<(), CommandError> {
        let mut sink = self.stream()?;
        sink.write_all(bytes)
            .and_then(|()| sink.flush())
            .map_err(|error| cannot_write(&self.path, &error))?;
        self.replace()
    }

    /// Writes the contents with a function, and without the secrets of the scenario's programs.
    pub(crate) fn write_trace(
        self,
        scenario: &Scenario,
        write: &dyn Fn(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), CommandError> {
        self.write_by(|sink| program_inputs::write_without_secrets(scenario, sink, write))
    }

    /// A writer for the new contents. Flush it, and then call [`Destination::complete`].
    pub(crate) fn stream(&mut self) -> Result<BufWriter<File>, CommandError> {
        let file = match &mut self.sink {
            OutputSink::Stream(file) => file.try_clone(),
            OutputSink::File { target, draft } => {
                Draft::of(target).and_then(|new| draft.insert(new).writer())
            }
        };
        let file = file.map_err(|error| cannot_write(&self.path, &error))?;
        Ok(BufWriter::with_capacity(STREAM_BUFFER_BYTES, file))
    }

    /// Replaces the file by what was written.
    pub(crate) fn complete(self) -> Result<(), CommandError> {
        if let OutputSink::File { target, draft: Some(_) } = &self.sink {
            program_inputs::protect_from(target)?;
        }
        self.replace()
    }

    fn replace(self) -> Result<(), CommandError> {
        let OutputSink::File { target, draft: Some(draft) } = self.sink else { return Ok(()) };
        draft.replace(&target).map_err(|error| cannot_write(&self.path, &error))
    }

    fn unless(self, must_stay: fn(&Path) -> bool, why: &str) -> Result<Destination, CommandError> {
        match &self.sink {
            OutputSink::File { target, .. } if must_stay(target) => {
                Err(CommandError::Message(format!("cannot write {}: {why}", self.path.display())))
            }
            _ => Ok(self),
        }
    }
}

/// The error of a file that cannot be written.
pub(crate) fn cannot_write(path: &Path, error: &io::Error) -> CommandError {
    CommandError::Message(format!("cannot write {}: {error}", path.display()))
}

/// Whether it is `NUL`, `CON` or a named pipe, which have no metadata.
fn is_windows_device(path: &Path) -> bool {
    std::path::absolute(path).is_ok_and(|path| {
        matches!(path.components().next(), Some(Component::Prefix(it)) if matches!(it.kind(), Prefix::DeviceNS(_)))
    })
}

fn open_stream(path: &Path) -> io::Result<File> {
    // If a standard stream goes to a file, a second opening has its own position, and each would overwrite the other.
    #[cfg(unix)]
    {
        use std::os::fd::AsFd;
        for (name, stream) in [("/dev/stdout", io::stdout().as_fd()), ("/dev/stderr", io::stderr().as_fd())] {
            if used_files::is_same_file(path, Path::new(name)) {
                return stream.try_clone_to_owned().map(File::from);
            }
        }
    }
    File::options().append(true).open(path)
}
