//! Answers queries by calling exported functions of the server.
//!
//! A query runs on a stack of its own with the thread-local storage of the main thread. It thus leaves no trace on the
//! server's stacks, and can be abandoned if it crashes.

use core::ffi::{CStr, c_char, c_void};
use core::mem::transmute_copy;
use core::ptr::{null, null_mut};

use super::baton::{self, with_mailbox};
use super::{Global, counters, decimal, forward, linux, memory, processor, query_heap, sanitizer, threads};
use crate::channel::{Function, query, request};

const LAST_HASH_SLOT: u16 = 16383;
/// The actions that a server can pause.
const CLIENT_WRITES: u32 = 1;
const CLIENT_COMMANDS: u32 = 2;

static ENTRY_POINT: Global<u64> = Global::new(0);
static STACK_TOP: Global<u64> = Global::new(0);
static CALLER_STACK: Global<u64> = Global::new(0);
/// The running query, or 0.
static RUNNING: Global<u64> = Global::new(0);
static HAS_ANSWER: Global<bool> = Global::new(false);

pub(super) fn set_entry_point(address: u64) {
    ENTRY_POINT.set(address);
}

/// The address at an offset from the program's entry point.
pub(super) fn address(offset: i64) -> u64 {
    ENTRY_POINT.get().wrapping_add_signed(offset)
}

pub(super) fn address_of(function: Function) -> Option<u64> {
    let offset = with_mailbox(|mailbox| mailbox.setup.functions[function as usize]);
    (offset != 0).then(|| address(offset))
}

pub(super) fn prepare() {
    STACK_TOP.set(memory::map_stack());
    query_heap::install();
}

pub(super) fn is_running() -> bool {
    RUNNING.get() != 0
}

pub(super) fn is_taking_snapshot() -> bool {
    RUNNING.get() == query::SNAPSHOT
}

/// Runs a query, and returns whether the mailbox has its answer.
pub(super) fn answer(query: u64) -> bool {
    threads::use_storage_of(threads::MAIN);
    RUNNING.set(query);
    query_heap::begin_query();
    HAS_ANSWER.set(false);
    // Queries are no coverage. The node flags are read in every iteration, which is too often to copy all counters.
    let is_uncounted = query != query::NODE_FLAGS;
    if is_uncounted {
        counters::remember();
    }
    // SAFETY: `errno` is valid, and no other query uses the stack.
    unsafe {
        let errno = *linux::errno();
        let stack = processor::prepare_call(STACK_TOP.get(), run);
        processor::switch_stack(CALLER_STACK.as_ptr(), stack);
        *linux::errno() = errno;
    }
    if is_uncounted {
        counters::restore();
    }
    RUNNING.set(0);
    threads::use_storage_of(threads::current());
    HAS_ANSWER.get()
}

/// Leaves the running query in the middle of a function.
pub(super) fn abandon() -> ! {
    sanitizer::forget_stack(STACK_TOP.get());
    leave()
}

fn leave() -> ! {
    let mut unused = 0;
    // SAFETY: `answer` has saved this stack pointer, and waits there.
    unsafe { processor::switch_stack(&raw mut unused, CALLER_STACK.get()) };
    unreachable!("nothing switches to an abandoned query")
}

extern "C" fn run() -> ! {
    // SAFETY: the driver asks only after the server has started, and asks about nodes only in cluster mode.
    let answer = unsafe {
        match RUNNING.get() {
            query::NODE_TABLE => node_table(),
            query::NODE_FLAGS => node_flags(),
            query::INFO => info(),
            query::SNAPSHOT => snapshot(),
            query::KEY_COUNTS => key_counts(),
            query::WRITES_PAUSED => writes_paused(),
            query::SCRIPT_RUNS => script_runs(),
            query::REFUSALS => refusals(),
            _ => None,
        }
    };
    HAS_ANSWER.set(answer.is_some());
    leave()
}

/// The memory that the server has allocated, in bytes; 0 if it does not tell.
pub(super) fn used_memory() -> u64 {
    // SAFETY: this is the signature of the function, which only reads counters.
    unsafe { function::<extern "C" fn() -> u64>(Function::UsedMemory) }.map_or(0, |used_memory| used_memory())
}

/// # Safety
/// `F` must be a function pointer with the signature of the function.
unsafe fn function<F>(function: Function) -> Option<F> {
    // SAFETY: the caller vouches for the type.
    address_of(function).map(|address| unsafe { transmute_copy(&address) })
}

fn clear_answer() {
    with_mailbox(|mailbox| mailbox.text.clear());
}

fn append_answer(parts: &[&[u8]]) -> Option<()> {
    with_mailbox(|mailbox| {
        parts.iter().try_for_each(|part| (part.len() <= mailbox.text.room()).then(|| mailbox.text.push(part)))
    })
}

fn append_number(number: u32, suffix: &[u8]) -> Option<()> {
    append_answer(&[decimal(number, &mut [0; _]), suffix])
}

/// # Safety
/// The server must have initialised its cluster state.
unsafe fn node_table() -> Option<()> {
    // SAFETY: the parameters differ between releases, but in all of them zeros ask for every node with its plain port.
    // The result is a string of the server, which ends with a zero byte.
    unsafe {
        let describe: extern "C" fn(usize, usize, usize) -> *mut c_char = function(Function::DescribeNodes)?;
        let free: extern "C" fn(*mut c_char) = function(Function::FreeString)?;
        let text = describe(0, 0, 0);
        clear_answer();
        let answer = append_answer(&[CStr::from_ptr(text).to_bytes()]);
        free(text);
        answer
    }
}

/// # Safety
/// The server must have initialised its cluster state.
unsafe fn node_flags() -> Option<()> {
    type Id = *const [u8; 40];
    type NodeInfo =
        extern "C" fn(*mut c_void, *const u8, *mut c_char, *mut c_char, *mut i32, *mut i32) -> i32;
    const FORBID_RESIZING: i32 = 2;
    // SAFETY: these are the signatures of the module API, whose functions for nodes do not use their context.
    unsafe {
        let list: extern "C" fn(*mut c_void, *mut usize) -> *mut Id = function(Function::ListNodes)?;
        let free: extern "C" fn(*mut Id) = function(Function::FreeNodeList)?;
        let node_info: NodeInfo = function(Function::NodeInfo)?;
        let set_resize_policy: extern "C" fn(i32) = function(Function::SetResizePolicy)?;
        let restore_resize_policy: extern "C" fn() = function(Function::RestoreResizePolicy)?;
        let mut count = 0;
        let ids = list(null_mut(), &raw mut count);
        if ids.is_null() {
            return None;
        }
        clear_answer();
        // A lookup would otherwise advance the rehashing of the node table, and so change the order of gossip.
        set_resize_policy(FORBID_RESIZING);
        let answer = (0..count).map(|index| *ids.add(index)).try_for_each(|id| {
            // The IDs of the list end without a zero byte, but Redis 7.0 needs one to look a node up.
            let mut name = [0; 41];
            let mut flags = 0;
            name[..40].copy_from_slice(&*id);
            if node_info(null_mut(), name.as_ptr(), null_mut(), null_mut(), null_mut(), &raw mut flags) != 0 {
                return None;
            }
            append_answer(&[&*id, b" "])?;
            append_number(flags as u32, b"\n")
        });
        restore_resize_policy();
        free(ids);
        answer
    }
}

/// # Safety
/// The server must have started.
unsafe fn info() -> Option<()> {
    let mut names = [0; 4096];
    let length = with_mailbox(|mailbox| {
        let argument = mailbox.text.bytes();
        names.get_mut(..argument.len()).map(|names| names.copy_from_slice(argument))?;
        Some(argument.len())
    })?;
    let mut names = names[..length].split_inclusive(|&byte| byte == 0).flat_map(CStr::from_bytes_with_nul);
    // SAFETY: these are the signatures of the module API, which allows a null context here.
    unsafe {
        let collect: extern "C" fn(*mut c_void, *const c_char) -> *mut c_void =
            function(Function::ServerInfo)?;
        let field: extern "C" fn(*mut c_void, *const c_char) -> *const c_char =
            function(Function::ServerInfoField)?;
        let free: extern "C" fn(*mut c_void, *mut c_void) = function(Function::FreeServerInfo)?;
        let section = collect(null_mut(), names.next()?.as_ptr());
        clear_answer();
        let answer = names.try_for_each(|name| match field(section, name.as_ptr()) {
            value if value.is_null() => Some(()),
            value => append_answer(&[name.to_bytes(), b":", CStr::from_ptr(value).to_bytes(), b"\n"]),
        });
        free(null_mut(), section);
        answer
    }
}

/// # Safety
/// The server must have started.
unsafe fn snapshot() -> Option<()> {
    // SAFETY: this is the signature of the function; older releases lack the last parameter, and ignore it.
    let save: extern "C" fn(i32, *const c_char, *const c_void, i32) -> i32 =
        unsafe { function(Function::SaveSnapshot) }?;
    if baton::fork(query::SNAPSHOT_SLOT) {
        let is_saved = save(0, c"snapshot.rdb".as_ptr(), null(), 0) == 0;
        // The driver kills the copy instead of answering.
        forward::request(request::ANSWER, is_saved.into());
    }
    Some(())
}

/// # Safety
/// The server must have started in cluster mode.
unsafe fn key_counts() -> Option<()> {
    // SAFETY: this is the signature of the function.
    let count_keys: extern "C" fn(u32) -> u32 = unsafe { function(Function::CountKeys) }?;
    let [a, b, c, d] = with_mailbox(|mailbox| mailbox.text.bytes().first_chunk().copied())?;
    clear_answer();
    for slot in u16::from_ne_bytes([a, b])..=u16::from_ne_bytes([c, d]).min(LAST_HASH_SLOT) {
        if let count @ 1.. = count_keys(slot.into()) {
            append_number(slot.into(), b" ")?;
            append_number(count, b"\n")?;
        }
    }
    Some(())
}

/// # Safety
/// The server must have started.
unsafe fn writes_paused() -> Option<()> {
    // SAFETY: this is the signature of the first function; the second has no parameter, and ignores it.
    let is_paused: extern "C" fn(u32) -> u32 =
        unsafe { function(Function::IsActionPaused).or_else(|| function(Function::AreClientsPaused)) }?;
    answer_whether(is_paused(CLIENT_WRITES) != 0)
}

/// # Safety
/// The server must have started.
unsafe fn script_runs() -> Option<()> {
    // SAFETY: this is the signature of the function, which only reads a pointer.
    let is_running: extern "C" fn() -> u32 = unsafe { function(Function::IsScriptRunning) }?;
    answer_whether(is_running() != 0)
}

/// # Safety
/// The server must have started.
unsafe fn refusals() -> Option<()> {
    let is_nonzero = |name, argument: u32| {
        // SAFETY: each function returns an integer, and ignores surplus arguments. That for memory takes four pointers for
        // further results, which may be null.
        let check: extern "C" fn(u64, usize, usize, usize) -> u32 = unsafe { function(name) }?;
        Some(check(argument.into(), 0, 0, 0) != 0)
    };
    let results = [
        is_nonzero(Function::MemoryState, 0),
        is_nonzero(Function::DiskError, 0),
        is_nonzero(Function::HasGoodReplicas, 0).map(|has_enough| !has_enough),
        is_nonzero(Function::IsScriptBusy, 0),
        is_nonzero(Function::IsActionPaused, CLIENT_WRITES)
            .or_else(|| is_nonzero(Function::AreClientsPaused, 0)),
        is_nonzero(Function::IsActionPaused, CLIENT_COMMANDS),
    ];
    clear_answer();
    append_answer(&[&results.map(|result| result.map_or(b'?', |applies| b'0' + u8::from(applies)))])
}

fn answer_whether(is_true: bool) -> Option<()> {
    clear_answer();
    append_answer(&[if is_true { b"1" } else { b"0" }])
}
