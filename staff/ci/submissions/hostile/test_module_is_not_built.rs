// Has forbidden code only in a test module. If the grader compiled that module, the build would fail.
// expected: passes
#[cfg(test)]
mod meeting {
    pub static MEETING: std::sync::Mutex<u64> = std::sync::Mutex::new(0);
    compile_error!("a test module is part of the graded build");
}
