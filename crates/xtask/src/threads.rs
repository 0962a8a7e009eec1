//! Runs independent work on several threads.

use rcsim_protocol::SharedSort;

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Calls `work` for each item, on `jobs` threads or one for each processor. The results have the order of the items.
pub(crate) fn map_on_threads<I: Sync, T: Send>(
    jobs: Option<u16>,
    items: &[I],
    work: impl Fn(&I) -> T + Sync,
) -> Vec<T> {
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let next = AtomicUsize::new(0);
    let done = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..jobs.map_or(processors, usize::from).min(items.len()) {
            scope.spawn(|| {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    let Some(item) = items.get(index) else { return };
                    let result = work(item);
                    done.lock().expect("no thread panicked").push((index, result));
                }
            });
        }
    });
    let mut done = done.into_inner().expect("no thread panicked");
    done.shared_sort_by_key(|(index, _)| *index);
    done.into_iter().map(|(_, result)| result).collect()
}
