//! Distributes work over several threads. This is the only place in rcsim with worker threads.
//!
//! Each thread takes the next item when it has finished one. The result of an item does not depend on the others, so
//! the number of threads only affects the duration and the order of the results.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Mutex;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use rcsim_runner::Workers;

/// The interval at which the main thread checks whether to continue, and updates the progress.
const TICK: Duration = Duration::from_millis(100);

/// The number of threads that the machine can run in parallel.
pub fn cores() -> usize {
    thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

/// Makes the reruns of one run on all cores.
pub const ALL_CORES: Workers = Workers::spread_by(|count, work, tick| {
    let work = |index| {
        work(index);
        Some(())
    };
    for_each_lazily(cores(), &mut (0..count), &|| true, &work, &mut |_, ()| {}, &mut || tick());
});

/// Calls `work` for every item on `jobs` threads, and passes each result to `take` with the index of its item. No
/// further item is started after `go_on` returns false; `None` from `work` means that it was aborted. `tick` is
/// called about ten times a second.
pub(crate) fn for_each<T: Sync, R: Send>(
    jobs: usize,
    items: &[T],
    go_on: &(dyn Fn() -> bool + Sync),
    work: &(dyn Fn(&T) -> Option<R> + Sync),
    take: &mut dyn FnMut(usize, R),
    tick: &mut dyn FnMut(),
) {
    for_each_lazily(jobs, &mut (0..items.len()), go_on, &|index| work(&items[index]), take, tick);
}

/// Like [`for_each`], but an item is made only when a thread is free for it, and `take` gets the item itself. So the
/// memory does not depend on the number of items, which a user may choose far beyond what can ever run.
pub(crate) fn for_each_lazily<T: Copy + Send, R: Send>(
    jobs: usize,
    items: &mut (dyn Iterator<Item = T> + Send),
    go_on: &(dyn Fn() -> bool + Sync),
    work: &(dyn Fn(T) -> Option<R> + Sync),
    take: &mut dyn FnMut(T, R),
    tick: &mut dyn FnMut(),
) {
    // No thread is started without an item for it.
    let first_items = Vec::from_iter((&mut *items).take(jobs.max(1)));
    let workers = first_items.len();
    let items = Mutex::new(first_items.into_iter().chain(items));
    let next_item = &|| items.lock().ok()?.next();
    let (sender, results) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..workers {
            let sender = sender.clone();
            scope.spawn(move || {
                while go_on() {
                    let Some(item) = next_item() else { break };
                    let Some(result) = work(item) else { break };
                    if sender.send((item, result)).is_err() {
                        break;
                    }
                }
            });
        }
        drop(sender);
        loop {
            match results.recv_timeout(TICK) {
                Ok((item, result)) => {
                    take(item, result);
                    tick();
                }
                Err(RecvTimeoutError::Timeout) => tick(),
                Err(RecvTimeoutError::Disconnected) => break,
            }
        }
    });
}

/// Chooses the work for [`dispatch`], which may depend on earlier results.
pub(crate) trait Dispatcher<T, R> {
    /// The next item; `None` if there is none until a further result has come.
    fn next(&mut self) -> Option<T>;
    /// Takes a result.
    fn take(&mut self, result: R);
    /// Is called about ten times a second.
    fn tick(&mut self);
}

/// Calls `work` on `jobs` threads for the items of the dispatcher, until it has none and none is in progress.
pub(crate) fn dispatch<T: Send, R: Send>(
    jobs: usize,
    work: &(dyn Fn(T) -> R + Sync),
    dispatcher: &mut dyn Dispatcher<T, R>,
) {
    let (to_workers, items) = mpsc::channel();
    let (sender, results) = mpsc::channel();
    let items = Mutex::new(items);
    let next_item = || items.lock().ok()?.recv().ok();
    thread::scope(|scope| {
        // The workers end when this is dropped, also by a panic.
        let to_workers = to_workers;
        let mut workers = 0;
        let mut busy = 0;
        loop {
            while let Some(item) = (busy < jobs.max(1)).then(|| dispatcher.next()).flatten() {
                busy += 1;
                if workers < busy {
                    workers += 1;
                    scope.spawn(|| {
                        while let Some(item) = next_item() {
                            drop(sender.send(catch_unwind(AssertUnwindSafe(|| work(item)))));
                        }
                    });
                }
                to_workers.send(item).expect("the receiver outlives the scope");
            }
            if busy == 0 {
                return;
            }
            if let Ok(result) = results.recv_timeout(TICK) {
                busy -= 1;
                dispatcher.take(result.unwrap_or_else(|panic| resume_unwind(panic)));
            }
            dispatcher.tick();
        }
    });
}

/// The result of `work`, or the message of its panic.
pub(crate) fn guarded<R>(work: impl FnOnce() -> R) -> Result<R, String> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|payload| {
        let text = payload.downcast_ref::<&str>().map(|text| (*text).to_owned());
        text.or_else(|| payload.downcast_ref::<String>().cloned())
            .unwrap_or_else(|| "a panic without words".to_owned())
    })
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

    use super::*;

    fn squares(jobs: usize) -> Vec<(usize, u64)> {
        let items: Vec<u64> = (0..100).collect();
        let mut results = Vec::new();
        for_each(
            jobs,
            &items,
            &|| true,
            &|item| Some(item * item),
            &mut |index, result| results.push((index, result)),
            &mut || {},
        );
        results.sort_unstable();
        results
    }

    #[test]
    fn every_item_is_done_once_whatever_the_number_of_threads() {
        let expected: Vec<(usize, u64)> = (0..100).map(|item| (item as usize, item * item)).collect();
        for jobs in [0, 1, 3, 200] {
            assert_eq!(squares(jobs), expected, "{jobs} threads");
        }
    }

    #[test]
    fn nothing_is_begun_after_a_no_and_nothing_finished_is_lost() {
        let items: Vec<u64> = (0..1000).collect();
        let stop = AtomicBool::new(false);
        let begun = AtomicUsize::new(0);
        let mut finished = 0;
        for_each(
            2,
            &items,
            &|| !stop.load(Ordering::SeqCst),
            &|item| {
                begun.fetch_add(1, Ordering::SeqCst);
                stop.fetch_or(*item == 10, Ordering::SeqCst);
                Some(*item)
            },
            &mut |_, _| finished += 1,
            &mut || {},
        );
        assert_eq!(finished, begun.load(Ordering::SeqCst));
        assert!((11..=12).contains(&finished), "{finished}");
    }

    #[test]
    fn the_words_of_a_panic_are_kept() {
        assert_eq!(guarded(|| 7), Ok(7));
        assert_eq!(guarded(|| panic!("a panic on purpose")), Err::<(), _>("a panic on purpose".to_owned()));
        assert_eq!(guarded(|| panic!("{} on purpose", 2)), Err::<(), _>("2 on purpose".to_owned()));
    }
}
