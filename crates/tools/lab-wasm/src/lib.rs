//! The lab as WebAssembly: the same [`Lab`] that `rcsim lab` has, for a page without a server.
//!
//! JavaScript (`crates/tools/lab/page/wasm/worker.js`) asks for memory with [`request`], writes a request there, calls [`answer`],
//! and reads the answer at [`text`]. All texts are UTF-8. An address is of the memory of this module, and is valid until the next
//! call.

use std::cell::RefCell;
use std::panic;

use rcsim_lab::lab::FIRST;
use rcsim_lab::{Lab, Library, library};

thread_local! {
    static LAB: RefCell<Lab> = RefCell::new(new_lab());
    static REQUEST: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static TEXT: RefCell<String> = const { RefCell::new(String::new()) };
}

fn new_lab() -> Lab {
    // A panic ends the module, and its message goes nowhere by itself.
    panic::set_hook(Box::new(|panic| TEXT.set(panic.to_string())));
    let (name, text) = FIRST;
    let embedded = library::ALL.iter().map(|scenario| (scenario.name, scenario.text)).collect();
    Lab::new(Library { start: (name.to_owned(), text.to_owned(), 1), embedded })
}

/// Memory for a request of this many bytes.
#[expect(unsafe_code, reason = "the name is for JavaScript; no other crate is linked with this one")]
#[unsafe(no_mangle)]
pub extern "C" fn request(bytes: usize) -> *mut u8 {
    REQUEST.with_borrow_mut(|request| {
        *request = vec![0; bytes];
        request.as_mut_ptr()
    })
}

/// Answers the request with a [`text`]. If it traps instead, that is the message of the panic, and the module is of no use
/// any more.
#[expect(unsafe_code, reason = "as above")]
#[unsafe(no_mangle)]
pub extern "C" fn answer() {
    TEXT.take();
    let request = REQUEST.take();
    // A run that takes too long is broken off from outside: the page ends the worker.
    let answer = LAB.with_borrow_mut(|lab| lab.answer(&String::from_utf8_lossy(&request), &|| true));
    TEXT.set(answer);
}

/// Where the answer is, or the message of a panic.
#[expect(unsafe_code, reason = "as above")]
#[unsafe(no_mangle)]
pub extern "C" fn text() -> *const u8 {
    TEXT.with_borrow(|text| text.as_ptr())
}

/// How many bytes [`text`] has.
#[expect(unsafe_code, reason = "as above")]
#[unsafe(no_mangle)]
pub extern "C" fn length() -> usize {
    TEXT.with_borrow(String::len)
}
