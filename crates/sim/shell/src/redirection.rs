//! File descriptors and redirections.

use std::sync::{Arc, Mutex};

use crate::files::{Entry, PathKind};
use crate::interpreter::{Flow, Interpreter, Shared, locked};
use crate::machine::{Dialect, Writer};
use crate::syntax::{Redirection, RedirectionTarget, Word};

/// A text that is being read.
pub(crate) struct Input {
    text: String,
    at: usize,
}

/// The thing behind a file descriptor.
#[derive(Clone)]
pub(crate) enum Stream {
    Null,
    Terminal(Writer),
    /// A pipe, or the output of `$(…)`.
    Capture(Arc<Mutex<String>>),
    /// A file that is open for writing, by its absolute path.
    File(Arc<str>),
    Input(Arc<Mutex<Input>>),
    /// A connection through `/dev/tcp`. Scripts use it to see whether a port is open.
    Socket,
}

impl Stream {
    pub(crate) fn input(text: String) -> Stream {
        Stream::Input(Arc::new(Mutex::new(Input { text, at: 0 })))
    }

    pub(crate) fn write(&self, text: &str, shared: &Shared) -> Result<(), Flow> {
        let meter = &shared.meter;
        meter.spend(text.len())?;
        match self {
            _ if text.is_empty() => Ok(()),
            Stream::Null => Ok(()),
            Stream::Terminal(writer) => meter.count_output(text.len()).map(|()| writer(text)),
            Stream::Capture(captured) => {
                let mut captured = locked(captured);
                meter.fit(captured.len() + text.len()).map(|()| captured.push_str(text))
            }
            Stream::File(path) => locked(&shared.files).append(path, text, meter),
            Stream::Socket if text.trim().is_empty() => Ok(()),
            Stream::Socket => Err(meter.refuse("sending data through /dev/tcp is not simulated".to_owned())),
            Stream::Input(_) => Err(meter.refuse("writing to an input is not simulated".to_owned())),
        }
    }
}

/// Descriptors with their streams from before a redirection.
pub(crate) type SavedStreams = Vec<(u32, Option<Stream>)>;

impl Interpreter {
    pub(crate) fn print(&self, text: &str) -> Result<(), Flow> {
        let stream =
            self.streams.get(&1).ok_or_else(|| self.refuse("writing to a closed standard output"))?;
        stream.write(text, &self.shared)
    }

    pub(crate) fn print_error(&self, text: &str) {
        // At a limit the meter stops the script.
        _ = self.streams.get(&2).map(|stream| stream.write(text, &self.shared));
    }

    /// Whether the standard output goes into a pipe or a `$(…)`.
    pub(crate) fn is_captured(&self) -> bool {
        matches!(self.streams.get(&1), Some(Stream::Capture(_)))
    }

    /// A descriptor as a writer for a program of the machine. It does not keep a pipe open.
    pub(crate) fn writer(&self, descriptor: u32) -> Writer {
        let shared = Arc::clone(&self.shared);
        match self.streams.get(&descriptor).cloned().unwrap_or(Stream::Null) {
            Stream::Capture(captured) => {
                let captured = Arc::downgrade(&captured);
                Arc::new(move |text| {
                    _ = captured.upgrade().map(|it| Stream::Capture(it).write(text, &shared))
                })
            }
            stream => Arc::new(move |text| _ = stream.write(text, &shared)),
        }
    }

    /// The rest of the standard input.
    pub(crate) fn take_input(&self) -> String {
        self.take_input_to(0, None)
    }

    /// The input of a descriptor up to and including this letter, or to its end.
    pub(crate) fn take_input_to(&self, descriptor: u32, end: Option<char>) -> String {
        match self.streams.get(&descriptor) {
            Some(Stream::Input(input)) => {
                let mut input = locked(input);
                let rest = &input.text[input.at..];
                let length = end.and_then(|end| Some(rest.find(end)? + end.len_utf8())).unwrap_or(rest.len());
                let text = rest[..length].to_owned();
                input.at += length;
                // At a limit the meter stops the script.
                _ = self.meter().spend(length);
                text
            }
            Some(Stream::Null) => String::new(),
            _ => {
                self.refuse(format_args!("reading from descriptor {descriptor}, which is no file or pipe,"));
                String::new()
            }
        }
    }

    /// Connects the streams, and notes the earlier ones. Returns the exit status if a file cannot be opened.
    pub(crate) async fn redirect(
        &mut self,
        redirections: &[Redirection],
        saved: &mut SavedStreams,
    ) -> Result<Option<i32>, Flow> {
        for Redirection { descriptor, to } in redirections {
            let mut descriptors = descriptor.map_or_else(|| vec![1, 2], |only| vec![only]);
            let opened = match to {
                RedirectionTarget::Text(word) => match self.text(word).await {
                    // Whether such an error ends the shell depends on the shell and on the command.
                    Err(Flow::Exit(_) | Flow::SkipLine) => {
                        return Err(self.refuse("a failed expansion in a here-document"));
                    }
                    text => Ok(Some(Stream::input(text?))),
                },
                RedirectionTarget::Duplicate(word) => {
                    let source = self.text(word).await?;
                    match source.parse::<u32>() {
                        Ok(number) => self
                            .streams
                            .get(&number)
                            .cloned()
                            .map(Some)
                            .ok_or(format!("{number}: Bad file descriptor")),
                        Err(_) if source == "-" => Ok(None),
                        Err(_) if self.dialect == Dialect::Dash || *descriptor != Some(1) => {
                            return Err(
                                self.refuse(format_args!("the redirection \">&{source}\" in this shell"))
                            );
                        }
                        Err(_) => {
                            descriptors.push(2);
                            self.open_output(&source, true)?.map(Some)
                        }
                    }
                }
                RedirectionTarget::Read(word)
                | RedirectionTarget::ReadWrite(word)
                | RedirectionTarget::Write(word)
                | RedirectionTarget::Append(word) => self.open(word, to).await?.map(Some),
            };
            match opened {
                Ok(stream) => {
                    for descriptor in descriptors {
                        saved.push((descriptor, self.connect(descriptor, stream.clone())));
                    }
                }
                Err(message) => {
                    self.complain(message);
                    return Ok(Some(if self.dialect == Dialect::Dash { 2 } else { 1 }));
                }
            }
        }
        Ok(None)
    }

    pub(crate) fn connect(&mut self, descriptor: u32, stream: Option<Stream>) -> Option<Stream> {
        match stream {
            Some(stream) => self.streams.insert(descriptor, stream),
            None => self.streams.remove(&descriptor),
        }
    }

    async fn open(
        &mut self,
        word: &Word,
        target: &RedirectionTarget,
    ) -> Result<Result<Stream, String>, Flow> {
        let path = match self.dialect {
            Dialect::Bash => match <[String; 1]>::try_from(self.words(std::slice::from_ref(word)).await?) {
                Ok([path]) => path,
                Err(_) => return Ok(Err("ambiguous redirect".to_owned())),
            },
            _ => self.text(word).await?,
        };
        if let Some((host, port)) = path.strip_prefix("/dev/tcp/").and_then(|rest| rest.split_once('/')) {
            return Ok(match self.is_bash() {
                true if self.is_port_open(host, port).await? => Ok(Stream::Socket),
                true => Err(format!("{path}: Connection refused")),
                false => Err(format!("cannot open {path}: No such file or directory")),
            });
        }
        match target {
            RedirectionTarget::Read(_) => match self.read_file(&path)? {
                Some(text) => Ok(Ok(Stream::input(text))),
                None if self.path_kind(&path) == PathKind::Folder => {
                    Err(self.refuse("reading from a folder"))
                }
                None => Ok(Err(format!("{path}: No such file or directory"))),
            },
            RedirectionTarget::ReadWrite(_) => Err(self.refuse("the redirection \"<>\" of a file")),
            _ => self.open_output(&path, matches!(target, RedirectionTarget::Write(_))),
        }
    }

    /// Opens a file for writing. The inner error is the message of the system.
    pub(crate) fn open_output(&self, path: &str, truncates: bool) -> Result<Result<Stream, String>, Flow> {
        let own =
            |descriptor| self.streams.get(&descriptor).cloned().ok_or(format!("{path}: Bad file descriptor"));
        match path {
            "/dev/null" => return Ok(Ok(Stream::Null)),
            "/dev/stdout" | "/dev/fd/1" | "/proc/self/fd/1" => return Ok(own(1)),
            "/dev/stderr" | "/dev/fd/2" | "/proc/self/fd/2" => return Ok(own(2)),
            "/proc/1/fd/1" => return Ok(Ok(Stream::Terminal(Arc::clone(&self.terminal[0])))),
            "/proc/1/fd/2" => return Ok(Ok(Stream::Terminal(Arc::clone(&self.terminal[1])))),
            // Only a privileged container may change the kernel's settings, and they are not modelled.
            _ if self.ignores_status && (path.starts_with("/sys/") || path.starts_with("/proc/sys/")) => {
                return Ok(Err(format!("cannot create {path}: Read-only file system")));
            }
            _ if ["/dev/", "/proc/", "/sys/"].iter().any(|folder| path.starts_with(folder)) => {
                return Err(self.refuse(format_args!("writing to {path}")));
            }
            _ if !self.is_writable(path) => {
                return Ok(Err(format!("cannot create {path}: No such file or directory")));
            }
            _ => (),
        }
        let path = self.absolute(path);
        if truncates || !locked(&self.shared.files).entries.contains_key(&path) {
            let before = if truncates { None } else { self.file(&path) };
            self.put_file(&path, Entry::Text(before.unwrap_or_default()))?;
        }
        Ok(Ok(Stream::File(path.into())))
    }
}
