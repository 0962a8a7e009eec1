//! Seeded entropy for one thread.
//!
//! `HashMap` and the crate `getrandom` (from 0.3 on), and so `rand`, get their seeds from functions of the system, which
//! the module `system` replaces. They keep their state for each thread, so a case needs a fresh one.

#[cfg(any(target_os = "linux", target_os = "macos", windows))]
#[cfg_attr(target_os = "linux", path = "entropy/linux.rs")]
#[cfg_attr(target_os = "macos", path = "entropy/macos.rs")]
#[cfg_attr(windows, path = "entropy/windows.rs")]
mod system;

use std::cell::RefCell;
use std::hash::{BuildHasher, RandomState};
use std::thread;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

thread_local! {
    static GENERATOR: RefCell<Option<ChaCha8Rng>> = const { RefCell::new(None) };
}

pub(crate) fn seed_thread(seed: u64) {
    #[cfg(any(target_os = "linux", target_os = "macos", windows))]
    system::replace();
    GENERATOR.set(Some(ChaCha8Rng::seed_from_u64(seed)));
}

/// Whether one seed gives two threads the same numbers. That depends on the linker, and on the versions of Rust and
/// `getrandom`.
pub(crate) fn works() -> bool {
    let draw = || {
        seed_thread(0);
        Some((RandomState::new().hash_one(0), getrandom::u64().ok()?))
    };
    let on_new_thread = || thread::scope(|scope| scope.spawn(draw).join().ok().flatten());
    on_new_thread().is_some_and(|first| Some(first) == on_new_thread())
}

/// Fills the buffer if this thread is seeded, and returns whether it is.
///
/// # Safety
/// `buffer` must be valid for writes of `length` bytes.
unsafe fn fill_seeded(buffer: *mut u8, length: usize) -> bool {
    let filled = GENERATOR.try_with(|generator| {
        let mut generator = generator.try_borrow_mut().ok()?;
        let generator = generator.as_mut()?;
        for index in 0..length {
            // SAFETY: the index is within the caller's buffer, which need not be initialised for a write.
            unsafe { buffer.add(index).write(generator.next_u32() as u8) };
        }
        Some(())
    });
    matches!(filled, Ok(Some(())))
}
