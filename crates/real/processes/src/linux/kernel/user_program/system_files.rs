//! The files that describe the simulated machine to a user's program, in place of the real machine's.

use std::collections::BTreeMap;
use std::net::IpAddr;

use rcsim_process_api::Launch;

use crate::linux::kernel::Kernel;
use crate::linux::kernel::machine::{MEMORY, USER_ID};
use crate::linux::launcher::Surroundings;
use crate::linux::overlay::{File, Overlay};

pub(in crate::linux) const USER_NAME: &str = "app";
/// Empty at the start, unlike `/tmp`, which may hold the program itself.
pub(in crate::linux) const TEMPORARY_DIRECTORY: &str = "/rcsim-tmp";

pub(super) fn add_to(disk: &mut Overlay, surroundings: &Surroundings, launch: &Launch, process_id: i32) {
    let Launch { host_name, ip, .. } = launch;
    let executable = &surroundings.executable;
    let memory_kib = MEMORY >> 10;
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

impl Kernel {
    /// Runtimes with a resolver of their own, such as Bun, find the other hosts in this file.
    pub(in crate::linux::kernel) fn list_hosts(&mut self, names: &BTreeMap<String, IpAddr>) {
        let own_name = self.machine.host_name();
        let own_ip = self.network.own_ip();
        let mut text = format!("127.0.0.1 localhost\n{own_ip} {own_name}\n");
        text.extend(
            names.iter().filter(|(name, _)| *name != own_name).map(|(name, ip)| format!("{ip} {name}\n")),
        );
        // The new file has a new time, by which a resolver notices the change.
        self.inodes.unlink("/etc/hosts");
        let _ = self.disk().put("/etc/hosts", File::with_text(&text));
    }
}
