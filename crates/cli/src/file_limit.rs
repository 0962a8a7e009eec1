//! The limit on open files, for the commands that serve real sockets.

/// Raises the soft limit, which is 256 on macOS, to what a server needs for its default of 10,000 clients.
pub(crate) fn raise() {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
        const WANTED: u64 = 10_240;
        let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
        if current.is_some_and(|current| current < WANTED) {
            // If the system refuses, the gateway reports the shortage when it comes.
            let _ = setrlimit(
                Resource::Nofile,
                Rlimit { current: Some(maximum.unwrap_or(WANTED).min(WANTED)), maximum },
            );
        }
    }
}
