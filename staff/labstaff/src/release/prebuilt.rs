//! Gives a new kit for self-study what this clone has compiled, so that its first run does not compile it again.

use std::path::Path;
use std::{env, fs};

use lab::kit::Kit;
use lab::terminal::progress::Progress;
use labrelease::student_kit::{for_students, without_tests};
use labworktree::Builds;

/// The only lines that these files omit name folders under `staff`.
const HARMLESS_OMISSIONS: [&str; 2] = ["tools/lab/src/kit/inputs.rs", "tools/labgrading/src/source.rs"];

/// Seeds the build folder of the student kit in `folder`.
pub(super) fn seed(kit: &Kit, folder: &Path) {
    // The new kit would build elsewhere too.
    if env::var_os("CARGO_TARGET_DIR").is_some() || kit.target() != kit.root().join("target") {
        return;
    }
    let _progress = Progress::new("copying compiled libraries");
    // A library is compiled without its tests anyway.
    let is_equivalent = |path: &Path| {
        let (Ok(mut original), Ok(released)) = (fs::read(kit.root().join(path)), fs::read(folder.join(path)))
        else {
            return false;
        };
        if HARMLESS_OMISSIONS.map(Path::new).contains(&path) {
            original = for_students(&original).unwrap_or_default();
        }
        original == released || without_tests(path, &original) == released
    };
    labworktree::seed(
        kit,
        &Kit::at(folder.into(), folder.join("target")),
        Builds::TestsAndTool,
        is_equivalent,
    );
}
