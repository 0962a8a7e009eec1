//! The files that describe the simulated machine to a user's program, in place of the real machine's.

use rcsim_binary::Launch;
use rcsim_preload::channel::STACK_LIMIT;

use crate::linux::kernel::machine::{MEMORY, USER_ID};
use crate::linux::launcher::Surroundings;
use crate::linux::overlay::{File, Overlay};

pub(in crate::linux) const USER_NAME: &str = "app";
/// Empty at the start, unlike `/tmp`, which may hold the program itself.
pub(in crate::linux) const TEMPORARY_DIRECTORY: &str = "/rcsim-tmp";

pub(super) fn add_to(disk: &mut Overlay, surroundings: &Surroundings, launch: &Launch, process_id: i32) {
    let Launch { host_name, ip, arguments, .. } = launch;
    let (executable, memory_kib) = (&surroundings.executable, MEMORY >> 10);
    let home = surroundings.variables.get("HOME").map_or("/".into(), |home| home.to_string_lossy());
    let directories = ["/dev", "/dev/shm", "/proc", "/proc/self", "/sys"];
    let links: [(&str, &str); _] = [
        ("/etc/localtime", "/usr/share/zoneinfo/UTC"),
        ("/proc/self/exe", executable),
        (&format!("/proc/{process_id}"), "self"),
    ];
    let texts: [(&str, &str); _] = [
        ("/etc/group", &format!("root:x:0:\n{USER_NAME}:x:{USER_ID}:\n")),
        ("/etc/hostname", &format!("{host_name}\n")),
        ("/etc/hosts", &format!("127.0.0.1 localhost\n{ip} {host_name}\n")),
        ("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n"),
        (
            "/etc/passwd",
            &format!("root:x:0:0::/root:/bin/sh\n{USER_NAME}:x:{USER_ID}:{USER_ID}::{home}:/bin/sh\n"),
        ),
        ("/etc/resolv.conf", ""),
        ("/etc/timezone", "UTC\n"),
        ("/proc/loadavg", "0.00 0.00 0.00 1/1 1\n"),
        (
            "/proc/meminfo",
            &["MemTotal", "MemFree", "MemAvailable"]
                .map(|name| format!("{name}: {memory_kib} kB\n"))
                .concat(),
        ),
        (
            "/proc/self/cmdline",
            &String::from_iter([executable].into_iter().chain(arguments).map(|word| format!("{word}\0"))),
        ),
        ("/proc/self/statm", "16384 4096 0 0 0 0 0\n"),
        ("/proc/self/status", "VmSize:\t65536 kB\nVmRSS:\t16384 kB\nThreads:\t1\n"),
        ("/proc/stat", "cpu  0 0 0 0 0 0 0 0 0 0\ncpu0 0 0 0 0 0 0 0 0 0 0\nbtime 0\n"),
    ];
    let files = (directories.map(|path| (path, File::empty_directory())).into_iter())
        .chain(links.map(|(path, target)| (path, File::Link(target.to_owned()))))
        .chain(texts.map(|(path, text)| (path, File::with_text(text))));
    for (path, file) in files {
        // A machine without `/etc` has nothing to hide there.
        let _ = disk.put(path, file);
    }
}

/// The C library finds the main thread's stack in this file.
pub(super) fn describe_stack(disk: &mut Overlay, near_top: u64) {
    let top = (near_top | 0xfff).saturating_add(1);
    let line = format!("{:x}-{top:x} rw-p 00000000 00:00 0 [stack]\n", top.saturating_sub(STACK_LIMIT));
    let _ = disk.put("/proc/self/maps", File::with_text(&line));
}
