//! The machine that a server sees: one core, 16 GiB of memory, and random bytes that follow from the seed.

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rcsim_preload::channel::{LARGEST_TRANSFER, STACK_LIMIT};
use rcsim_process_api::Launch;

use super::call::{Call, CallResult, Stores, fail};
use super::descriptors::DESCRIPTOR_LIMIT;
use crate::linux::processor::abi;

pub(super) const MEMORY: u64 = rcsim_preload::channel::MEMORY;
pub(super) const USER_ID: i64 = 1000;

#[derive(Clone)]
pub(super) struct Machine {
    host_name: String,
    random: ChaCha8Rng,
}

impl Machine {
    pub(super) fn new(launch: &Launch) -> Self {
        Self { host_name: launch.host_name.clone(), random: ChaCha8Rng::seed_from_u64(launch.seed) }
    }

    pub(super) fn host_name(&self) -> &str {
        &self.host_name
    }

    /// Servers seed `rand` with their process ID and the time, so servers that start together need different IDs.
    pub(super) fn pick_process_id(&mut self) -> i32 {
        (10_000 + self.random.next_u32() % 80_000) as i32
    }

    pub(super) fn random_bytes(&mut self, address: u64, length: u64, stores: &mut Stores) -> CallResult {
        let mut bytes = vec![0; LARGEST_TRANSFER.min(length as usize)];
        self.random.fill_bytes(&mut bytes);
        stores.put(address, &bytes);
        Ok(bytes.len() as i64)
    }

    /// Executes a call whose result never changes; `None` for any other call.
    pub(super) fn answer(&self, call: &Call<'_>, stores: &mut Stores) -> Option<CallResult> {
        let [first, second, third, ..] = call.arguments;
        match call.number {
            libc::SYS_uname => stores.put(first, &self.system_names()),
            libc::SYS_sysinfo => {
                let processes = 1;
                let memory_unit = 1;
                stores
                    .put_words(first, [0, 0, 0, 0, MEMORY, MEMORY, 0, 0, 0, 0, processes, 0, 0, memory_unit]);
            }
            libc::SYS_getrusage => stores.put(second, &[0; size_of::<libc::rusage>()]),
            libc::SYS_clock_getres => stores.put_words(second, [0, 1]),
            libc::SYS_getcpu => [first, second].into_iter().for_each(|address| stores.put_int(address, 0)),
            libc::SYS_sched_getaffinity => {
                stores.put_words(third, [1]);
                return Some(Ok(8));
            }
            libc::SYS_getuid | libc::SYS_geteuid | libc::SYS_getgid | libc::SYS_getegid => {
                return Some(Ok(USER_ID));
            }
            // Priorities and permissions have no effect on one process that has a disk to itself.
            libc::SYS_sched_setaffinity
            | libc::SYS_setpriority
            | libc::SYS_set_robust_list
            | libc::SYS_fchmodat
            | abi::SYS_chown => {}
            // There are no symbolic links.
            abi::SYS_readlink | libc::SYS_readlinkat | libc::SYS_statfs => return Some(fail(libc::ENOENT)),
            // The C library falls back to older calls.
            libc::SYS_clone3 | libc::SYS_statx | libc::SYS_faccessat2 => return Some(fail(libc::ENOSYS)),
            // A new thread must not fail to register, but its area is never updated.
            libc::SYS_rseq => {}
            _ => return None,
        }
        Some(Ok(0))
    }

    /// `utsname`.
    fn system_names(&self) -> Vec<u8> {
        const FIELD: usize = 65;
        let pad = |name: &str| name.bytes().take(FIELD - 1).chain([0; FIELD]).take(FIELD).collect::<Vec<_>>();
        ["Linux", &self.host_name, "6.1.0-rcsim", "#1", std::env::consts::ARCH, "(none)"].map(pad).concat()
    }
}

/// The soft and hard limit with which a server starts.
pub(super) fn resource_limit(resource: u32) -> u64 {
    match resource {
        libc::RLIMIT_NOFILE => DESCRIPTOR_LIMIT,
        libc::RLIMIT_STACK => STACK_LIMIT,
        libc::RLIMIT_CORE => 0,
        _ => libc::RLIM_INFINITY,
    }
}
