//! A memory allocator for test programs, which keeps small blocks for reuse.
//!
//! This is one of the few files with `unsafe` code. A simulation allocates and frees several small blocks for each
//! message, and would spend an eighth of its time in the system allocator. Every block still comes from the system
//! allocator, so any thread can free it, and limits on a process's memory apply as usual.

#![allow(unsafe_code)]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::ptr;

use parking_lot::Mutex;

use super::meter::Meter;

/// The alignment of cached blocks, and the step between their sizes. The smallest block has room for a pointer.
const STEP: usize = 8;

/// The number of size classes. Larger blocks are not cached.
const CLASSES: usize = 64;

/// The maximum total size of the free blocks in one class, which limits a cache to 32 MiB.
const CLASS_BYTES_MAX: usize = 512 * 1024;

/// A global allocator that speeds up simulations, and enforces their [memory limit](crate::limits::Limits).
/// Outside them, it forwards every request to [`System`].
///
/// Use it only on platforms with native thread-local storage, such as Linux, macOS and Windows with MSVC.
/// Elsewhere, accessing a thread-local may itself allocate.
#[derive(Clone, Copy, Debug)]
pub struct CachingAllocator;

/// The free blocks of one size class. Each block begins with a pointer to the next.
#[derive(Clone, Copy)]
struct FreeList {
    first: *mut u8,
    /// The number of blocks that the list can still take.
    room: usize,
}

// SAFETY: a list owns its blocks, and blocks from the system allocator are not tied to a thread.
unsafe impl Send for FreeList {}

impl FreeList {
    const DISABLED: FreeList = FreeList { first: ptr::null_mut(), room: 0 };
}

thread_local! {
    static CACHE: [Cell<FreeList>; CLASSES] = const { [const { Cell::new(FreeList::DISABLED) }; CLASSES] };
}

/// Caches that no simulation is using. Each run has a new OS thread, and starts with the blocks of an earlier run.
static IDLE_CACHES: Mutex<Vec<[FreeList; CLASSES]>> = Mutex::new(Vec::new());

/// Lends a cache to the current OS thread until dropped.
pub(crate) struct CacheLoan(());

impl CacheLoan {
    pub(crate) fn new() -> CacheLoan {
        let empty = |class| FreeList { room: CLASS_BYTES_MAX / block_of(class).size(), ..FreeList::DISABLED };
        let idle = IDLE_CACHES.lock().pop();
        replace_cache(idle.unwrap_or_else(|| std::array::from_fn(empty)));
        CacheLoan(())
    }
}

impl Drop for CacheLoan {
    fn drop(&mut self) {
        let lists = replace_cache([FreeList::DISABLED; CLASSES]);
        IDLE_CACHES.lock().push(lists);
    }
}

fn replace_cache(lists: [FreeList; CLASSES]) -> [FreeList; CLASSES] {
    CACHE.with(|cache| std::array::from_fn(|class| cache[class].replace(lists[class])))
}

/// Returns the size class that serves `layout`, or `None` if such blocks are not cached.
fn class_of(layout: Layout) -> Option<usize> {
    let class = layout.size().wrapping_sub(1) / STEP;
    (class < CLASSES && layout.align() <= STEP).then_some(class)
}

/// Returns the layout with which the blocks of a class are requested from the system allocator.
fn block_of(class: usize) -> Layout {
    Layout::from_size_align((class + 1) * STEP, STEP).expect("the size is small")
}

// SAFETY: a block for a layout with a size class is always allocated and freed with that class's layout, which is at
// least as large and as aligned. A freed block belongs to one thread's list until that thread hands it out again.
// All other layouts go to the system allocator unchanged.
unsafe impl GlobalAlloc for CachingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller guarantees that the size is not zero.
        let Some(class) = class_of(layout) else { return unsafe { Metered.alloc(layout) } };
        CACHE.with(|cache| {
            let FreeList { first, room } = cache[class].get();
            if first.is_null() {
                // SAFETY: no class has size zero.
                return unsafe { Metered.alloc(block_of(class)) };
            }
            // SAFETY: `dealloc` wrote this pointer when it added the block to the list.
            let next = unsafe { first.cast::<*mut u8>().read() };
            cache[class].set(FreeList { first: next, room: room + 1 });
            first
        })
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the block came from the system allocator, with this layout.
        let Some(class) = class_of(layout) else { return unsafe { Metered.dealloc(block, layout) } };
        CACHE.with(|cache| {
            let FreeList { first, room } = cache[class].get();
            if room == 0 {
                // SAFETY: the block came from the system allocator, with its class's layout.
                return unsafe { Metered.dealloc(block, block_of(class)) };
            }
            // SAFETY: the caller has given up the block, whose size and alignment suffice for a pointer.
            unsafe { block.cast::<*mut u8>().write(first) };
            cache[class].set(FreeList { first: block, room: room - 1 });
        });
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller guarantees that the size is not zero, and a new block is valid for that size.
        unsafe {
            if class_of(layout).is_none() {
                return Metered.alloc_zeroed(layout);
            }
            let block = self.alloc(layout);
            if !block.is_null() {
                block.write_bytes(0, layout.size());
            }
            block
        }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        // SAFETY: the caller guarantees that `block` has this layout, and that the new layout is valid. The two blocks
        // do not overlap, and both are valid for the smaller size.
        unsafe {
            let new_layout = Layout::from_size_align_unchecked(new_size, layout.align());
            if class_of(layout).is_none() && class_of(new_layout).is_none() {
                return Metered.realloc(block, layout, new_size);
            }
            let moved = self.alloc(new_layout);
            if !moved.is_null() {
                moved.copy_from_nonoverlapping(block, layout.size().min(new_size));
                self.dealloc(block, layout);
            }
            moved
        }
    }
}

/// The system allocator, behind the current run's meter. A cached block counts until it is returned to the system.
struct Metered;

// SAFETY: every request goes to the system allocator unchanged.
unsafe impl GlobalAlloc for Metered {
    #[inline(never)]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        Meter::add(layout.size() as isize);
        Meter::granted(unsafe { System.alloc(layout) })
    }

    #[inline(never)]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        Meter::add(-(layout.size() as isize));
        unsafe { System.dealloc(block, layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        Meter::add(layout.size() as isize);
        Meter::granted(unsafe { System.alloc_zeroed(layout) })
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        Meter::add(new_size as isize - layout.size() as isize);
        Meter::granted(unsafe { System.realloc(block, layout, new_size) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::streams::{Purpose, Stream};

    /// A live block, filled with one byte.
    struct Block {
        start: *mut u8,
        layout: Layout,
        byte: u8,
    }

    impl Block {
        fn is_intact(&self, len: usize) -> bool {
            // SAFETY: the block is live, and the test has written its first `len` bytes.
            let bytes = unsafe { std::slice::from_raw_parts(self.start, len) };
            self.start.addr().is_multiple_of(self.layout.align())
                && bytes.iter().all(|byte| *byte == self.byte)
        }
    }

    #[test]
    fn blocks_are_aligned_and_keep_their_contents_with_and_without_a_cache() {
        let mut random = Stream::new(1, Purpose::Workload, 0);
        let mut live: Vec<Block> = Vec::new();
        for round in 0..6 {
            let _loan = (round % 3 != 0).then(CacheLoan::new);
            for step in 0..5_000_u32 {
                let size = random.range(1..(CLASSES * STEP + 100) as u64) as usize;
                let place = random.below(200) as usize;
                let old = (place < live.len()).then(|| live.swap_remove(place));
                assert!(old.as_ref().is_none_or(|old| old.is_intact(old.layout.size())));
                // SAFETY: no size is zero, and each block is passed back once, with its own layout.
                unsafe {
                    let (block, kept) = match old {
                        Some(old) if random.chance(0.5) => {
                            let start = CachingAllocator.realloc(old.start, old.layout, size);
                            let layout = Layout::from_size_align(size, old.layout.align()).unwrap();
                            (Block { start, layout, ..old }, size.min(old.layout.size()))
                        }
                        _ => {
                            old.into_iter().for_each(|old| CachingAllocator.dealloc(old.start, old.layout));
                            let layout = Layout::from_size_align(size, 1 << random.below(7)).unwrap();
                            (Block { start: CachingAllocator.alloc_zeroed(layout), layout, byte: 0 }, size)
                        }
                    };
                    assert!(block.is_intact(kept));
                    block.start.write_bytes(step as u8, size);
                    live.push(Block { byte: step as u8, ..block });
                }
            }
        }
    }

    #[test]
    fn a_cache_keeps_blocks_up_to_its_limit_and_reuses_the_latest_first() {
        let (class, layout) = (CLASSES - 1, block_of(CLASSES - 1));
        let limit = CLASS_BYTES_MAX / layout.size();
        let room = || CACHE.with(|cache| cache[class].get().room);
        let loan = CacheLoan::new();
        // SAFETY: the size is not zero, and each block is freed once, with its own layout.
        unsafe {
            let blocks: Vec<*mut u8> = (0..limit + 10).map(|_| CachingAllocator.alloc(layout)).collect();
            assert_eq!(room(), limit);
            blocks.iter().for_each(|block| CachingAllocator.dealloc(*block, layout));
            assert_eq!(room(), 0);
            assert_eq!(CachingAllocator.alloc(layout), blocks[limit - 1]);
        }
        assert_eq!(room(), 1);
        drop(loan);
        assert_eq!(room(), 0, "a thread without a cache keeps nothing");
    }
}
