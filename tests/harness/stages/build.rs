//! Generates a function for each test of the kit's stages, and a table of them.

// release: omit begin
const HIDDEN_TESTS: &str = "../../../staff/hidden";

// release: omit end
fn main() {
    labgrading::write_library();
    // release: omit begin
    if std::path::Path::new(HIDDEN_TESTS).is_dir() {
        println!("cargo::rerun-if-changed={HIDDEN_TESTS}");
    }
    // release: omit end
}
