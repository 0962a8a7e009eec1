//! `execve` in a user's program.
//!
//! A real one would load the new program under the old one's seccomp filter. So the driver starts a fresh real process in
//! the caller's slot, and kills the old one. All that survives `execve` is in this kernel anyway.

use std::path::Path;
use std::sync::Arc;

use rcsim_process_api::{FileAnswer, FileRequest, Launch, Note};

use super::Kernel;
use super::call::{Blocker, CallResult, Stop, fail};
use crate::linux::executable::Executable;
use crate::linux::launcher::{LONGEST_FIRST_LINE, MOST_INTERPRETERS, Surroundings};
use crate::linux::overlay::File;
use crate::linux::runnable::{self, ELF_MAGIC, LOADER_HOOKS};

/// The time that loading a program takes, so that a loop of subprocesses lets time pass.
const LOAD_NS: u64 = 1_000_000;
const SHELLS: [&str; 7] = ["ash", "bash", "busybox", "dash", "ksh", "sh", "zsh"];

/// The program that a process runs.
#[derive(Clone, Default)]
pub(super) struct Image {
    /// The path of the file, with all links resolved.
    pub(super) path: String,
    pub(super) arguments: Arc<Vec<Vec<u8>>>,
    /// An address near the top of the main stack.
    pub(super) stack: u64,
    /// The real file of esbuild, if this is its stand-in.
    pub(super) esbuild: Option<String>,
    load_ns: u64,
}

/// The arguments of `execve`.
#[derive(Clone)]
pub(in crate::linux) struct Command {
    pub(super) path: Vec<u8>,
    pub(in crate::linux) arguments: Vec<Vec<u8>>,
    /// The environment variables, each as `NAME=value`.
    pub(in crate::linux) variables: Vec<Vec<u8>>,
}

/// A program that must replace the real process in a slot.
#[derive(Clone)]
pub(in crate::linux) struct Load {
    pub(in crate::linux) executable: Arc<Executable>,
    pub(in crate::linux) command: Command,
    /// The path that the caller has given.
    pub(in crate::linux) name: String,
}

impl Image {
    pub(super) fn is_shell(&self) -> bool {
        SHELLS.iter().any(|name| Path::new(&self.path).ends_with(name))
    }
}

impl Command {
    pub(super) fn decode(path: &[u8], strings: &[u8], argument_count: i32) -> Self {
        let mut strings = strings.split_inclusive(|&byte| byte == 0).map(|it| it[..it.len() - 1].to_vec());
        let mut arguments = Vec::from_iter(strings.by_ref().take(argument_count as usize));
        arguments.resize(arguments.len().max(1), Vec::new());
        Self { path: path.to_vec(), arguments, variables: strings.collect() }
    }

    /// Makes this the command of the interpreter in the beginning of a script. All after its name is one argument.
    fn pass_to_interpreter(&mut self, script: &[u8]) -> Option<()> {
        let is_blank = |byte: &u8| b" \t".contains(byte);
        let line = script.strip_prefix(b"#!")?.split(|byte| b"\n\0".contains(byte)).next()?;
        let line =
            &line[line.iter().position(|it| !is_blank(it))?..=line.iter().rposition(|it| !is_blank(it))?];
        let words = Vec::from_iter(line.splitn(2, is_blank).map(|word| word.trim_ascii_start().to_vec()));
        self.arguments[0] = std::mem::replace(&mut self.path, words[0].clone());
        self.arguments.splice(..0, words);
        Some(())
    }
}

impl Kernel {
    pub(super) fn set_first_image(&mut self, surroundings: &Surroundings, launch: &Launch) {
        let path = surroundings.executable.clone();
        let arguments =
            [&path].into_iter().chain(&launch.arguments).map(|it| it.clone().into_bytes()).collect();
        self.process_mut().image = Image { path, arguments: Arc::new(arguments), ..Image::default() };
        let home = surroundings.variables.get("HOME").map(|home| home.to_string_lossy().into_owned());
        self.note(Note::Started { directory: surroundings.directory.clone(), home });
    }

    pub(super) fn start_image(&mut self, stack: u64) -> CallResult {
        self.process_mut().image.stack = stack;
        self.sleep(Blocker::Work, Some(self.process().image.load_ns))
    }

    pub(super) fn note_use_of_network(&mut self) {
        if !std::mem::replace(&mut self.process_mut().has_used_network, true) {
            let path = self.process().image.path.clone();
            if let Ok(&File::Real { status, .. }) = self.disk().get(&path) {
                self.note(Note::UsesNetwork { path, length: status.length });
            }
        }
    }

    pub(super) fn execve(&mut self, mut command: Command) -> CallResult {
        /// The length of a string includes its zero byte.
        const LONGEST_STRING: usize = 128 << 10;
        self.process_mut().is_worker = false;
        let esbuild = self.replace_esbuild(&mut command);
        let name = String::from_utf8_lossy(&command.path).into_owned();
        let (path, executable) = self.find_executable(&mut command)?;
        if command.arguments.iter().chain(&command.variables).any(|it| it.len() >= LONGEST_STRING) {
            return fail(libc::E2BIG);
        }
        self.remove_loader_hooks(&mut command.variables);
        self.load_reporter(&path, &mut command);
        for descriptor in self.process().descriptors.closed_on_exec() {
            // The flag outlives a closed descriptor.
            let _ = self.close(descriptor as i32);
        }
        let process = self.process_mut();
        let image = Image {
            path,
            arguments: Arc::new(command.arguments.clone()),
            stack: 0,
            esbuild,
            load_ns: LOAD_NS,
        };
        process.is_worker = process.image.path == image.path && !image.is_shell();
        (process.image, process.suspends_parent) = (image, false);
        process.signals.reset_handlers();
        let id = process.id;
        let thread_name = name.rsplit('/').next().unwrap_or_default().into();
        process.load = Some(Box::new(Load { executable: Arc::new(executable), command, name }));
        self.timers.remove_those_of(id);
        self.threads.make_current_the_only_one(id, thread_name);
        Ok(0)
    }

    pub(super) fn close_range_on_exec(&mut self, first: i32, last: i32) -> CallResult {
        let end = self.process().descriptors.as_slice().len().min(last as u32 as usize + 1);
        (first as u32 as usize..end)
            .for_each(|descriptor| drop(self.set_close_on_exec(descriptor as i32, true)));
        Ok(0)
    }

    fn remove_loader_hooks(&mut self, variables: &mut Vec<Vec<u8>>) {
        variables.retain(|variable| {
            let text = String::from_utf8_lossy(variable);
            let (name, value) = text.split_once('=').unwrap_or_default();
            let is_hook = LOADER_HOOKS.contains(&name);
            if is_hook && !value.is_empty() && value != runnable::library_path() {
                self.note(Note::IgnoredOption(format!("the variable {name}")));
            }
            !is_hook
        });
    }

    /// Follows `#!` lines, and returns the path of the executable without links.
    fn find_executable(&mut self, command: &mut Command) -> CallResult<(String, Executable)> {
        for _ in 0..=MOST_INTERPRETERS {
            self.check_access(libc::AT_FDCWD, &command.path, libc::X_OK)?;
            let path = self.path(libc::AT_FDCWD, &command.path)?;
            let opened = match self.disk().get(&path)? {
                File::Directory(_) => return fail(libc::EACCES),
                // ldconfig is linked statically, so it cannot be simulated. Python starts it to find libraries, and has
                // other ways.
                _ if path.ends_with("bin/ldconfig") => return fail(libc::ENOENT),
                File::Real { path: real, .. } if runnable::is_elf(real) => {
                    runnable::open(Path::new(real), &String::from_utf8_lossy(&command.path))
                }
                _ => match self.read_beginning(&path)? {
                    bytes if bytes.starts_with(ELF_MAGIC) => {
                        Err("it was written during the run; build it before".to_owned())
                    }
                    bytes => {
                        command.pass_to_interpreter(&bytes).ok_or(Stop::Errno(libc::ENOEXEC))?;
                        continue;
                    }
                },
            };
            return match opened {
                Ok(executable) => Ok((path, executable)),
                // After ENOEXEC a shell would take the file for a script.
                Err(reason) => {
                    self.note(Note::RefusedProgram { path, reason });
                    fail(libc::ENOSYS)
                }
            };
        }
        fail(libc::ELOOP)
    }

    fn read_beginning(&mut self, path: &str) -> CallResult<Vec<u8>> {
        let request = FileRequest::Open { path: path.to_owned(), mode: Default::default() };
        let FileAnswer::Opened(file) = self.ask_disk(request)? else { return fail(libc::EIO) };
        let answer = self.ask_disk(FileRequest::Read { file, offset: 0, length: LONGEST_FIRST_LINE });
        self.tell_disk(FileRequest::Close { file });
        if let FileAnswer::Bytes(bytes) = answer? { Ok(bytes) } else { fail(libc::EIO) }
    }
}
