//! The limits of the real machine. Reaching one is an error of the run, and never a crash of the server.

use std::io;

use rcsim_preload::channel::Channel;

/// The error of starting a process, with the limit that it may mean.
pub(super) fn explain_start(noun: &str, error: &io::Error) -> String {
    let larger_files = format!(
        "; raise `ulimit -f` to at least {} MiB, because it also limits the memory that rcsim shares with a {noun}",
        size_of::<Channel>().div_ceil(1 << 20)
    );
    let next_step = match error.raw_os_error() {
        Some(libc::EMFILE | libc::ENFILE) => "; raise `ulimit -n`, or use fewer --jobs",
        Some(libc::EAGAIN) => {
            "; raise `ulimit -u` or the container's limit of processes, or use fewer --jobs"
        }
        Some(libc::ENOMEM) => "; raise `ulimit -v`, free some memory, or use fewer --jobs",
        Some(libc::EFBIG) => larger_files.as_str(),
        _ => "",
    };
    format!("cannot start the {noun}'s process: {error}{next_step}")
}

/// Fails if a file, even one in memory, may not have this length. Linux would end rcsim with SIGXFSZ.
pub(super) fn check_file_length(length: usize) -> io::Result<()> {
    if length as u64 > limit_of(libc::RLIMIT_FSIZE).rlim_cur {
        return Err(io::Error::from_raw_os_error(libc::EFBIG));
    }
    Ok(())
}

/// The error for a server that a signal of the real machine has ended.
pub(super) fn explain_signal(noun: &str, signal: i32) -> String {
    let cause = match signal {
        libc::SIGXCPU => "; raise `ulimit -t`",
        libc::SIGKILL => {
            "; Linux does that when the machine or the container is out of memory (see `dmesg`), or at `ulimit -t`; \
             raise the limit, or use fewer --jobs"
        }
        _ => "",
    };
    format!("the {noun}'s process was ended from outside the simulation, by signal {signal}{cause}")
}

/// The error for a stack that could not grow, if a limit of the machine may be the cause.
pub(super) fn explain_stack_overflow(noun: &str) -> Option<String> {
    let option = if limit_of(libc::RLIMIT_AS).rlim_cur != libc::RLIM_INFINITY {
        "-v"
    } else if limit_of(libc::RLIMIT_STACK).rlim_max < rcsim_preload::channel::STACK_LIMIT {
        "-Hs"
    } else {
        return None;
    };
    Some(format!(
        "the {noun}'s stack could not grow, either through its own fault or because of `ulimit {option}`; run it again \
         without that limit"
    ))
}

fn limit_of(resource: libc::__rlimit_resource_t) -> libc::rlimit {
    let mut limit = libc::rlimit { rlim_cur: libc::RLIM_INFINITY, rlim_max: libc::RLIM_INFINITY };
    // SAFETY: the pointer is valid.
    unsafe { libc::getrlimit(resource, &raw mut limit) };
    limit
}
