//! Gives a user's program that is linked with OpenSSL the simulation's random bytes.
//!
//! OpenSSL mixes a heap address into its own generator, from which Node.js seeds `Math.random`. The length of any path
//! or variable would thus change all random numbers.

use super::exports::getrandom;
use super::processor::weak_symbol;

/// `RAND_METHOD`. The functions that add entropy ignore their arguments.
#[repr(C)]
struct Method {
    seed: extern "C" fn() -> i32,
    bytes: unsafe extern "C" fn(*mut u8, i32) -> i32,
    cleanup: Option<extern "C" fn()>,
    add: extern "C" fn() -> i32,
    pseudo_bytes: unsafe extern "C" fn(*mut u8, i32) -> i32,
    status: extern "C" fn() -> i32,
}

static METHOD: Method =
    Method { seed: succeed, bytes: fill, cleanup: None, add: succeed, pseudo_bytes: fill, status: succeed };

pub(super) fn replace_generator() {
    // SAFETY: a weak symbol is 0 or the address of the function, which has this signature and needs no initialisation.
    unsafe {
        let address = weak_symbol!("RAND_set_rand_method");
        if let Some(set) =
            core::mem::transmute::<usize, Option<extern "C" fn(&'static Method) -> i32>>(address)
        {
            set(&METHOD);
        }
    }
}

extern "C" fn succeed() -> i32 {
    1
}

unsafe extern "C" fn fill(buffer: *mut u8, length: i32) -> i32 {
    let mut done = 0;
    let length = length.max(0) as usize;
    while done < length {
        // SAFETY: OpenSSL passes a buffer of this length.
        done += unsafe { getrandom(buffer.add(done), length - done, 0) }.max(0) as usize;
    }
    1
}
