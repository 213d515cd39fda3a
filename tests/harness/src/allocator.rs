//! Installs the simulator's memory allocator in a test program.

/// Makes [`labrpc::CachingAllocator`] the program's global allocator, which speeds up its runs and limits their memory.
///
/// A stage must not call this, because the tests that `labgrading::write_tests` generates for it do.
#[macro_export]
macro_rules! use_caching_allocator {
    () => {
        #[cfg(any(target_os = "linux", target_os = "macos", target_env = "msvc"))]
        #[global_allocator]
        static ALLOCATOR: $crate::CachingAllocator = $crate::CachingAllocator;
    };
}
