// Hides a static in a test module, whose attribute a macro removes.
// expected: not-allowed
macro_rules! without_attribute {
    (#$attribute:tt $module:item) => {
        $module
    };
}
without_attribute! {
    #[cfg(test)]
    mod meeting {
        pub static MEETING: std::sync::Mutex<u64> = std::sync::Mutex::new(0);
    }
}
