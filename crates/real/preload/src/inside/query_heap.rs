//! A heap of their own for queries, so that asking a server changes nothing in it.
//!
//! Which queries a run makes depends on who watches it: a sweep, a trace and a report all ask different things. With the
//! allocator of glibc, the usable size of a block depends on the blocks that were freed before, and servers use that size
//! for their buffers and their memory count. So the program's calls of that allocator are led through this module.
//!
//! Other allocators are left alone: the size of their blocks follows from the request, and they have further functions
//! that would not know the blocks of this heap.

use core::cell::UnsafeCell;
use core::ffi::CStr;
use core::ptr::copy_nonoverlapping;
use core::slice;

use super::{Global, debugging, linux, pages, processor, queries};

/// In bytes; enough for the node table of thousands of nodes. A query that needs more continues on the server's heap.
const CAPACITY: usize = 4 << 20;
/// The alignment of blocks, and the size of the header that holds a block's length.
const HEADER: usize = 16;

#[repr(align(16))]
struct Memory(UnsafeCell<[u8; CAPACITY]>);

// SAFETY: the process has one real thread.
unsafe impl Sync for Memory {}

static MEMORY: Memory = Memory(UnsafeCell::new([0; _]));
/// The offset of the unused rest.
static TOP: Global<usize> = Global::new(0);
/// The offset below which earlier queries have left blocks behind, which the server may still use.
static FLOOR: Global<usize> = Global::new(0);
/// The number of blocks above the floor that are in use.
static LIVE_BLOCKS: Global<usize> = Global::new(0);

unsafe extern "C" {
    fn __libc_malloc(size: usize) -> *mut u8;
    fn __libc_calloc(count: usize, size: usize) -> *mut u8;
    fn __libc_realloc(block: *mut u8, size: usize) -> *mut u8;
    fn __libc_free(block: *mut u8);
    fn __libc_valloc(size: usize) -> *mut u8;
    fn valloc(size: usize) -> *mut u8;
    fn malloc_usable_size(block: *mut u8) -> usize;
}

/// Redirects the program's calls of the allocator, if that is glibc's.
pub(super) fn install() {
    // Every allocator replaces `valloc`. Unlike `malloc`, no program takes its address, which would give it another one.
    if core::hint::black_box(valloc as *const ()) != __libc_valloc as *const () {
        return;
    }
    let (base, dynamic_section) = debugging::program();
    // SAFETY: the loader has relocated the program, and each replacement has the contract of its original.
    unsafe {
        for (name, offset) in imports(dynamic_section as *const [usize; 2]) {
            let replacement = match name.to_bytes() {
                b"malloc" => allocate as *const (),
                b"calloc" => allocate_zeroed as *const (),
                b"realloc" => reallocate as *const (),
                b"free" => free as *const (),
                b"malloc_usable_size" => usable_size as *const (),
                _ => continue,
            };
            let slot = base + offset;
            if !pages::unprotect(slot as u64, size_of::<usize>()) {
                linux::fail("cannot redirect the allocator of the server");
            }
            *(slot as *mut *const ()) = replacement;
        }
    }
}

/// Keeps the blocks that the last query has not freed.
pub(super) fn begin_query() {
    if LIVE_BLOCKS.replace(0) > 0 {
        FLOOR.set(TOP.get());
    }
}

/// The name of each imported symbol, with the offset of the word that holds its address.
///
/// # Safety
/// `entries` must be the dynamic section of a loaded object, in which the loader has made the addresses absolute.
unsafe fn imports(entries: *const [usize; 2]) -> impl Iterator<Item = (&'static CStr, usize)> {
    const NAMES: usize = 5;
    const SYMBOLS: usize = 6;
    /// The tags of the address and the size of both tables of relocations.
    const TABLES: [[usize; 2]; 2] = [[7, 8], [23, 2]];
    /// The size of a symbol, and of a relocation.
    const ENTRY: usize = 24;
    let value = move |tag: usize| {
        // SAFETY: the tag 0 ends the section.
        let mut all = (0..).map(|index| unsafe { *entries.add(index) }).take_while(|entry| entry[0] != 0);
        all.find(|entry| entry[0] == tag).map_or(0, |entry| entry[1])
    };
    let names = value(NAMES);
    let symbols = value(SYMBOLS);
    let tables = TABLES.into_iter().map(move |tags| tags.map(value)).filter(|[address, _]| *address != 0);
    tables
        // SAFETY: the section names this table.
        .flat_map(|[address, size]| unsafe {
            slice::from_raw_parts(address as *const [usize; 3], size / ENTRY)
        })
        .filter(|[_, info, _]| processor::IMPORT_RELOCATIONS.contains(&(*info as u32)))
        .map(move |&[offset, info, _]| {
            // SAFETY: a relocation names a symbol, which begins with the offset of its name.
            let name = unsafe { names + *((symbols + (info >> 32) * ENTRY) as *const u32) as usize };
            // SAFETY: names end with a zero byte.
            (unsafe { CStr::from_ptr(name as *const _) }, offset)
        })
}

/// The offset of a block in this heap; `None` for a block of the server's heap.
fn offset_of(block: *mut u8) -> Option<usize> {
    Some((block as usize).wrapping_sub(MEMORY.0.get() as usize)).filter(|offset| *offset < CAPACITY)
}

/// A new block, if a query is running and the block fits.
fn take(size: usize) -> Option<*mut u8> {
    if !queries::is_running() || size > CAPACITY {
        return None;
    }
    let start = TOP.get() + HEADER;
    let length = size.max(1).next_multiple_of(HEADER);
    if start + length > CAPACITY {
        return None;
    }
    TOP.set(start + length);
    LIVE_BLOCKS.set(LIVE_BLOCKS.get() + 1);
    // SAFETY: the block and its header lie in the heap, and are aligned.
    unsafe {
        let block = MEMORY.0.get().cast::<u8>().add(start);
        block.sub(HEADER).cast::<usize>().write(length);
        Some(block)
    }
}

extern "C" fn allocate(size: usize) -> *mut u8 {
    // SAFETY: any size is valid.
    take(size).unwrap_or_else(|| unsafe { __libc_malloc(size) })
}

extern "C" fn allocate_zeroed(count: usize, size: usize) -> *mut u8 {
    // SAFETY: any size is valid, and the block has the length that was asked for.
    unsafe {
        let Some(block) = take(count.saturating_mul(size)) else { return __libc_calloc(count, size) };
        block.write_bytes(0, count * size);
        block
    }
}

/// # Safety
/// As for `realloc`.
unsafe extern "C" fn reallocate(block: *mut u8, size: usize) -> *mut u8 {
    if block.is_null() {
        return allocate(size);
    }
    // SAFETY: the caller vouches for the block, and no more is copied than both blocks hold.
    unsafe {
        if offset_of(block).is_none() {
            return __libc_realloc(block, size);
        }
        let moved = allocate(size);
        if !moved.is_null() {
            copy_nonoverlapping(block, moved, size.min(usable_size(block)));
            free(block);
        }
        moved
    }
}

/// # Safety
/// As for `free`.
unsafe extern "C" fn free(block: *mut u8) {
    match offset_of(block) {
        // SAFETY: the caller vouches for the block.
        None => unsafe { __libc_free(block) },
        Some(offset) if offset < FLOOR.get() => {}
        Some(_) => {
            LIVE_BLOCKS.set(LIVE_BLOCKS.get() - 1);
            if LIVE_BLOCKS.get() == 0 {
                TOP.set(FLOOR.get());
            }
        }
    }
}

/// # Safety
/// As for `malloc_usable_size`.
unsafe extern "C" fn usable_size(block: *mut u8) -> usize {
    // SAFETY: the caller vouches for the block, and each block of this heap has a header.
    unsafe { if offset_of(block).is_some() { *block.sub(HEADER).cast() } else { malloc_usable_size(block) } }
}
