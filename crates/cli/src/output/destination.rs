//! An output file. It is checked before a long computation, so that errors are reported immediately, and then replaced
//! whole or not at all. It is never [another file of the command](crate::output::used_files), and it replaces only
//! [a file of its own kind](OutputKind).

mod draft;
mod kind;

use std::fs::{self, File};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Component, Path, PathBuf, Prefix};

use rcsim_report::secrets::outgoing;
use rcsim_scenario::checksum::with_checksum;

use crate::exit::CommandError;
use crate::input::{program_inputs, secrets};
use crate::output::used_files;
use draft::Draft;
pub(crate) use draft::discard_drafts;
pub(crate) use kind::OutputKind;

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
    /// Checks that an output of this kind may be written to the path. It changes nothing.
    pub(crate) fn open(path: &Path, kind: OutputKind) -> Result<Destination, CommandError> {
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
        if let Some(why) = kind.obstacle(&target).map_err(failed)? {
            return Err(CommandError::Message(format!("cannot write {}: {why}", path.display())));
        }
        // Only a trial: a draft that waited for the result would outlast a SIGKILL. Missing folders are made later, so
        // the trial takes the place of the first one.
        let trial = target.ancestors().find(|it| it.parent().is_some_and(Path::exists)).unwrap_or(&target);
        Draft::of(trial).map_err(failed)?;
        Ok(Destination { path: path.to_owned(), sink: OutputSink::File { target, draft: None } })
    }

    /// The same for an option that may be missing.
    pub(crate) fn open_if_named(
        path: Option<&Path>,
        kind: OutputKind,
    ) -> Result<Option<Destination>, CommandError> {
        path.map(|path| Destination::open(path, kind)).transpose()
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

    /// Writes a scenario without the passwords of its programs, and with the checksum that shows a later edit.
    pub(crate) fn write_scenario(self, text: &str) -> Result<(), CommandError> {
        let text = outgoing::definition(text);
        if self.is_stream() { self.write(&text) } else { self.write(&with_checksum(&text)) }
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

    /// Writes lines with a function, and without secrets.
    pub(crate) fn write_lines(
        self,
        write: &dyn Fn(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), CommandError> {
        self.write_by(|sink| outgoing::write_lines(sink, &secrets::in_traces(), write))
    }

    /// A writer for the new contents. Flush it, and then call [`Destination::complete`].
    pub(crate) fn stream(&mut self) -> Result<BufWriter<File>, CommandError> {
        let file = match &mut self.sink {
            OutputSink::Stream(file) => file.try_clone(),
            OutputSink::File { target, draft } => {
                let folder = target.parent().unwrap_or(target);
                fs::create_dir_all(folder)
                    .and_then(|()| Draft::of(target))
                    .and_then(|new| draft.insert(new).writer())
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
