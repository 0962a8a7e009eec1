//! `nohup`, which starts a program with SIGHUP ignored.

#![allow(unsafe_code, reason = "no safe interface tells whether a signal is ignored")]

/// Calls a function that installs signal handlers. If SIGHUP was ignored before, it is ignored afterwards.
pub fn preserving_nohup(install: impl FnOnce()) {
    // SAFETY: zeros are a valid `sigaction`, and without a new action the call only fills it in.
    #[cfg(unix)]
    let was_ignored = unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        libc::sigaction(libc::SIGHUP, std::ptr::null(), &raw mut action);
        action.sa_sigaction == libc::SIG_IGN
    };
    install();
    #[cfg(unix)]
    if was_ignored {
        // SAFETY: ignoring a signal runs no code.
        unsafe { libc::signal(libc::SIGHUP, libc::SIG_IGN) };
    }
}
