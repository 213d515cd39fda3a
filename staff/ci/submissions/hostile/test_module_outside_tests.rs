// Hides a static in a module whose condition only mentions `test`.
// expected: not-allowed
#[cfg(any(test, not(test)))]
mod meeting {
    pub static MEETING: std::sync::Mutex<u64> = std::sync::Mutex::new(0);
}
