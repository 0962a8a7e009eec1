//! A job object of Windows, which takes the place of a process group and of resource limits.

use std::io;
use std::os::windows::io::{AsRawHandle, HandleOrNull, OwnedHandle, RawHandle};
use std::process::Child;
use std::ptr::null;

use windows_sys::Win32::System::JobObjects::{
    AssignProcessToJobObject, CreateJobObjectW, JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE,
    JOB_OBJECT_LIMIT_PROCESS_MEMORY, JOBOBJECT_EXTENDED_LIMIT_INFORMATION as Limits,
    JobObjectExtendedLimitInformation, SetInformationJobObject,
};
use windows_sys::Win32::System::Threading::GetCurrentProcess;

/// Makes this process's allocations beyond so many bytes fail.
///
/// # Errors
/// Windows refuses.
pub fn limit_own_memory(bytes: u64) -> io::Result<()> {
    let mut limits =
        Limits { ProcessMemoryLimit: bytes.try_into().unwrap_or(usize::MAX), ..Limits::default() };
    limits.BasicLimitInformation.LimitFlags = JOB_OBJECT_LIMIT_PROCESS_MEMORY;
    // SAFETY: it only returns a constant. The job lives as long as its process, also without a handle.
    new_job(unsafe { GetCurrentProcess() }, &limits).map(drop)
}

/// The child, and all processes that it starts from now on, are killed when the handle is dropped or rcsim ends.
pub(crate) fn enclose(child: &Child) -> io::Result<OwnedHandle> {
    let mut limits = Limits::default();
    limits.BasicLimitInformation.LimitFlags = JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE;
    new_job(child.as_raw_handle(), &limits)
}

fn new_job(process: RawHandle, limits: &Limits) -> io::Result<OwnedHandle> {
    // SAFETY: both arguments are optional, and the result is null or a handle that nothing else owns.
    let job = unsafe { HandleOrNull::from_raw_handle(CreateJobObjectW(null(), null())) };
    let job = OwnedHandle::try_from(job).map_err(|_| io::Error::last_os_error())?;
    let handle = job.as_raw_handle();
    let limits = std::ptr::from_ref(limits).cast();
    let size = size_of::<Limits>() as u32;
    // SAFETY: both handles are open, and the limits have the type and size of their class.
    let is_done = unsafe {
        SetInformationJobObject(handle, JobObjectExtendedLimitInformation, limits, size) != 0
            && AssignProcessToJobObject(handle, process) != 0
    };
    if is_done { Ok(job) } else { Err(io::Error::last_os_error()) }
}
