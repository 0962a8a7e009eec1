//! Starts a server's process, with nothing that depends on the machine in the arguments or the environment that it sees.
//!
//! Linux kills a server when its parent *thread* ends, and a simulation may outlive the thread that created it. So one
//! thread that never ends is the parent of all servers.

use std::ffi::{CString, OsString, c_char};
use std::fs::File;
use std::io::{self, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::ptr::null_mut;
use std::sync::mpsc::{self, Sender};
use std::sync::{Mutex, PoisonError};

use rcsim_preload::channel::{
    CHANNEL_DESCRIPTOR, EXECUTABLE_DESCRIPTOR, LIBRARY_DESCRIPTOR, LOADER_VARIABLES,
};

use super::shared_memory::create_file;
use crate::linux::executable::Executable;
use crate::linux::runnable::library_path;

/// LD_LIBRARY_PATH is padded to this many bytes, so that it does not move the stack.
const LIBRARY_PATH_ROOM: usize = 4096;

struct Job {
    /// Each descriptor, with the number that it has in the new process.
    descriptors: Vec<(OwnedFd, i32)>,
    arguments: Vec<CString>,
    variables: Vec<CString>,
    /// The process group to join; 0 for a new one.
    group: i32,
    result: Sender<io::Result<u32>>,
}

static PARENT_THREAD: Mutex<Option<Sender<Job>>> = Mutex::new(None);

/// Returns the ID of the new process.
pub(super) fn spawn(
    executable: &Executable,
    channel: &File,
    errors: &File,
    arguments: Vec<String>,
    variables: &[(&str, OsString)],
) -> io::Result<u32> {
    let padding = " ".repeat(LIBRARY_PATH_ROOM.saturating_sub(executable.library_path.len()));
    let for_loader: [_; LOADER_VARIABLES] =
        [("LD_LIBRARY_PATH", executable.library_path.clone()), ("RCSIM_PADDING", padding.into())];
    let for_loader = if executable.is_user_program { &[] } else { &for_loader[..] };
    let variables = variables
        .iter()
        .chain(for_loader)
        .map(|(name, value)| [name.as_bytes(), b"=", value.as_bytes()].concat());
    // The default is a path that depends on where the server is installed.
    let variables = [b"OPENSSL_CONF=/dev/null".to_vec()].into_iter().chain(variables).collect();
    spawn_in_group(
        0,
        executable,
        channel,
        errors,
        arguments.into_iter().map(String::into_bytes).collect(),
        variables,
    )
}

/// Adds only LD_PRELOAD to the variables.
pub(super) fn spawn_in_group(
    group: i32,
    executable: &Executable,
    channel: &File,
    errors: &File,
    arguments: Vec<Vec<u8>>,
    variables: Vec<Vec<u8>>,
) -> io::Result<u32> {
    let places =
        [(errors, 1), (errors, 2), (&executable.file, EXECUTABLE_DESCRIPTOR), (channel, CHANNEL_DESCRIPTOR)];
    let descriptors = places.into_iter().map(|(file, number)| Ok((duplicate(file)?, number)));
    let variables = [format!("LD_PRELOAD={}", library_path()).into_bytes()].into_iter().chain(variables);
    let (result, receiver) = mpsc::channel();
    let job = Job {
        descriptors: descriptors.collect::<io::Result<_>>()?,
        arguments: arguments.into_iter().map(CString::new).collect::<Result<_, _>>()?,
        variables: variables.map(CString::new).collect::<Result<_, _>>()?,
        group,
        result,
    };
    let mut parent = PARENT_THREAD.lock().unwrap_or_else(PoisonError::into_inner);
    let jobs = match &*parent {
        Some(jobs) => jobs,
        None => parent.insert(start_parent_thread()?),
    };
    jobs.send(job).expect("the parent thread never ends");
    drop(parent);
    receiver.recv().expect("the parent thread answers each job")
}

/// Whether the loader may ignore LD_PRELOAD for a file, as it does for `ping`.
pub(in crate::linux) fn has_capabilities(file: &File) -> bool {
    // SAFETY: the name is a string, and with a size of 0 nothing is written.
    unsafe { libc::fgetxattr(file.as_raw_fd(), c"security.capability".as_ptr(), null_mut(), 0) > 0 }
}

fn start_parent_thread() -> io::Result<Sender<Job>> {
    super::abilities::warn_of_real_counter();
    let mut library = create_file(c"rcsim-preload")?;
    library.write_all(rcsim_preload::LIBRARY)?;
    let library = duplicate(&library)?;
    let (sender, jobs) = mpsc::channel::<Job>();
    std::thread::Builder::new().name("rcsim-servers".to_owned()).spawn(move || {
        // Children inherit this. Containers often forbid it; then only the addresses of code and of the main stack vary.
        // SAFETY: the call changes only how this thread's future children are loaded.
        unsafe { libc::personality(libc::ADDR_NO_RANDOMIZE as _) };
        for job in jobs {
            // The caller waits, so it receives the result.
            let _ = job.result.send(execute(&job, &library));
        }
    })?;
    Ok(sender)
}

/// A copy of a descriptor, with a number above all that a new process gets, so that none is overwritten too early.
fn duplicate(file: &File) -> io::Result<OwnedFd> {
    // SAFETY: the descriptor is open.
    match unsafe { libc::fcntl(file.as_raw_fd(), libc::F_DUPFD_CLOEXEC, CHANNEL_DESCRIPTOR + 1) } {
        ..0 => Err(io::Error::last_os_error()),
        // SAFETY: the descriptor is new, so nothing else owns it.
        copy => Ok(unsafe { OwnedFd::from_raw_fd(copy) }),
    }
}

fn execute(job: &Job, library: &OwnedFd) -> io::Result<u32> {
    let path = CString::new(format!("/proc/self/fd/{EXECUTABLE_DESCRIPTOR}"))?;
    let pointers = |strings: &[CString]| -> Vec<*mut c_char> {
        strings.iter().map(|string| string.as_ptr().cast_mut()).chain([null_mut()]).collect()
    };
    let arguments = pointers(&job.arguments);
    let variables = pointers(&job.variables);
    let mut actions = MaybeUninit::uninit();
    let mut attributes = MaybeUninit::uninit();
    let mut id = 0;
    let actions = actions.as_mut_ptr();
    let attributes = attributes.as_mut_ptr();
    // SAFETY: both structures are initialised before use and destroyed after it, and both arrays end with a null pointer.
    let error = unsafe {
        libc::posix_spawn_file_actions_init(actions);
        libc::posix_spawn_file_actions_adddup2(actions, library.as_raw_fd(), LIBRARY_DESCRIPTOR);
        for (descriptor, number) in &job.descriptors {
            libc::posix_spawn_file_actions_adddup2(actions, descriptor.as_raw_fd(), *number);
        }
        libc::posix_spawn_file_actions_addclose(actions, 0);
        libc::posix_spawnattr_init(attributes);
        // In a process group of its own, the server does not get the terminal's Ctrl-C.
        libc::posix_spawnattr_setflags(attributes, libc::POSIX_SPAWN_SETPGROUP as _);
        libc::posix_spawnattr_setpgroup(attributes, job.group);
        let error = libc::posix_spawn(
            &raw mut id,
            path.as_ptr(),
            actions,
            attributes,
            arguments.as_ptr(),
            variables.as_ptr(),
        );
        libc::posix_spawnattr_destroy(attributes);
        libc::posix_spawn_file_actions_destroy(actions);
        error
    };
    if error == 0 { Ok(id as u32) } else { Err(io::Error::from_raw_os_error(error)) }
}
