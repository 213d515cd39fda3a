//! Lets a stage's test program choose the simulator's memory allocator.

/// Makes [`labrpc::CachingAllocator`] the program's global allocator, which speeds up its runs and limits their memory.
///
/// A program can have only one global allocator, so the harness leaves this choice to each program.
#[macro_export]
macro_rules! use_caching_allocator {
    () => {
        #[cfg(any(target_os = "linux", target_os = "macos", target_env = "msvc"))]
        #[global_allocator]
        static ALLOCATOR: $crate::CachingAllocator = $crate::CachingAllocator;
    };
}
