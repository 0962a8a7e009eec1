//! Sums the counters of a build with `--coverage` over its processes, and has them saved.
//!
//! The counters are plain numbers in the program's data, which its symbol table locates. Nothing here knows the format of
//! `.gcda` files; see `counters` in the crate `preload`.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use rcsim_preload::channel::{AREA, COUNTER_SPANS, Span};
use rcsim_process_api::{BinaryError, Coverage, SourceFile};

use super::executable::Executable;
use super::gcov::{self, PrivateFolder};
use super::system;

/// The beginnings of the symbols of counters, with GCC and with Clang.
const COUNTER_PREFIXES: [&str; 2] = ["__gcov0.", "__llvm_gcov_ctr"];
/// The largest alignment of an array of counters, in bytes.
const ALIGNMENT: i64 = 32;
/// The counts are saved after this many processes, so that a sweep that is killed loses little.
const PROCESSES_PER_SAVE: u32 = 200;
/// The compiler's code reads these when it saves.
const VARIABLES: [&str; 2] = ["GCOV_PREFIX", "GCOV_PREFIX_STRIP"];

#[derive(Debug)]
pub(super) struct Counters {
    /// Empty for a build without `--coverage`.
    pub(super) spans: Vec<Span>,
    sums: Mutex<Sums>,
}

#[derive(Debug, Default)]
struct Sums {
    /// In the order of the spans.
    total: Vec<u64>,
    /// The total at the last save.
    saved: Vec<u64>,
    unsaved_processes: u32,
    is_never_saved: bool,
    /// The reason why the counters of some process are missing.
    failure: Option<String>,
}

impl Counters {
    /// Finds the counters among the variables of a program.
    pub(super) fn find(mut variables: Vec<(Span, &str)>) -> Result<Self, &'static str> {
        variables.sort_unstable_by_key(|(span, _)| span.offset);
        let mut spans = Vec::<Span>::new();
        let mut follows_counter = false;
        for (span, name) in variables {
            let is_counter = COUNTER_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
            match spans.last_mut() {
                _ if !is_counter => {}
                // Only padding lies between the two.
                Some(last)
                    if follows_counter && span.offset - last.offset < last.length as i64 + ALIGNMENT =>
                {
                    last.length = (span.offset - last.offset) as usize + span.length;
                }
                _ => spans.push(span),
            }
            follows_counter = is_counter;
        }
        let length = spans.iter().fold(0, |sum: usize, span| sum.saturating_add(span.length));
        if spans.len() > COUNTER_SPANS || length > AREA {
            return Err("it has too many coverage counters; compile fewer files with --coverage");
        }
        let zeros = vec![0; length / size_of::<u64>()];
        Ok(Self { spans, sums: Sums { total: zeros.clone(), saved: zeros, ..Sums::default() }.into() })
    }

    pub(super) fn exist(&self) -> bool {
        !self.spans.is_empty()
    }

    /// Adds the counters of a process that is about to be killed.
    pub(super) fn collect(&self, process_id: i32) {
        let bytes = self.read(process_id);
        let mut sums = self.lock();
        match bytes {
            Ok(bytes) => {
                for (sum, count) in sums.total.iter_mut().zip(bytes.as_chunks().0) {
                    *sum = sum.wrapping_add(u64::from_ne_bytes(*count));
                }
                sums.unsaved_processes += 1;
            }
            Err(error) => sums.failure = Some(error.to_string()),
        }
    }

    /// Forgets all counts.
    pub(super) fn clear(&self) {
        let mut sums = self.lock();
        sums.total.fill(0);
        sums.unsaved_processes = 0;
    }

    pub(super) fn is_save_due(&self) -> bool {
        self.lock().unsaved_processes >= PROCESSES_PER_SAVE
    }

    fn read(&self, process_id: i32) -> io::Result<Vec<u8>> {
        let vector = std::fs::read(format!("/proc/{process_id}/auxv"))?;
        let words: Vec<u64> = vector.as_chunks().0.iter().map(|word| u64::from_ne_bytes(*word)).collect();
        let entry = words.as_chunks().0.iter().find(|[key, _]| *key == libc::AT_ENTRY);
        let [_, entry_point] = entry.ok_or(io::ErrorKind::UnexpectedEof)?;
        let memory = File::open(format!("/proc/{process_id}/mem"))?;
        let mut bytes = Vec::new();
        for span in &self.spans {
            let start = bytes.len();
            bytes.resize(start + span.length, 0);
            memory.read_exact_at(&mut bytes[start..], entry_point.wrapping_add_signed(span.offset))?;
        }
        Ok(bytes)
    }

    fn lock(&self) -> MutexGuard<'_, Sums> {
        self.sums.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Sums {
    fn check(&mut self) -> Result<(), BinaryError> {
        self.failure.take().map_or(Ok(()), |error| {
            Err(BinaryError::System(format!(
                "cannot read the coverage counters of a server: {error}; rcsim needs the permission that a debugger \
                 needs, so check `sysctl kernel.yama.ptrace_scope`, or use a build without --coverage"
            )))
        })
    }

    fn take_unsaved(&mut self) -> Option<Vec<u64>> {
        if std::mem::take(&mut self.unsaved_processes) == 0 || self.is_never_saved {
            return None;
        }
        let counts =
            self.total.iter().zip(&self.saved).map(|(total, saved)| total.wrapping_sub(*saved)).collect();
        self.saved.clone_from(&self.total);
        Some(counts)
    }
}

impl Coverage for Executable {
    fn save(&self) -> Result<(), BinaryError> {
        let mut sums = self.counters.lock();
        sums.check()?;
        let Some(counts) = sums.take_unsaved() else { return Ok(()) };
        drop(sums);
        let variables = VARIABLES.into_iter().filter_map(|name| Some((name, std::env::var_os(name)?)));
        write_files(self, &counts, &variables.collect::<Vec<_>>()).map_err(|reason| {
            BinaryError::System(format!(
                "cannot save the coverage data: {reason}; set GCOV_PREFIX to a folder in which rcsim can write"
            ))
        })
    }

    fn never_save(&self) {
        self.counters.lock().is_never_saved = true;
    }

    fn source_files(&self) -> Result<Vec<SourceFile>, BinaryError> {
        let mut sums = self.counters.lock();
        sums.check()?;
        let counts = sums.total.clone();
        drop(sums);
        let read = |folder: PrivateFolder| {
            write_files(self, &counts, &[("GCOV_PREFIX", folder.0.clone().into())])?;
            gcov::read(&folder.0)
        };
        PrivateFolder::create().and_then(read).map_err(BinaryError::Unsupported)
    }
}

/// Adds counts to the `.gcda` files. The compiler's code locks each file, so several sweeps can share them.
fn write_files(
    executable: &Executable,
    counts: &[u64],
    variables: &[(&str, OsString)],
) -> Result<(), String> {
    let messages = system::save_counts(executable, counts, variables).map_err(|error| error.to_string())?;
    // The coverage runtime reports errors only in words. That it replaces the data of an earlier build is not an error.
    let is_error = |line: &&str| line.contains("profiling") && !line.contains("overwriting an existing");
    messages.lines().find(is_error).map_or(Ok(()), |line| Err(line.to_owned()))
}
