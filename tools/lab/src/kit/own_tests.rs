//! The test programs that a student has added to the folder `tests`, such as `tests/mine.rs`.

use std::fs;

use crate::kit::Kit;
use crate::students::valid;

/// A test program that belongs to no stage.
#[derive(Clone, Debug)]
pub struct OwnProgram {
    /// Cargo's name for the program, such as `mine`.
    pub(crate) name: String,
    /// Its file, or its folder with a final `/`. The path is relative to the kit.
    pub path: String,
}

impl OwnProgram {
    /// The program whose main file is at `path`, which is relative to the kit.
    pub(crate) fn at(path: &str) -> Option<OwnProgram> {
        let inside = path.strip_prefix("tests/")?;
        let name = inside.strip_suffix("/main.rs").or(inside.strip_suffix(".rs"))?;
        if name.contains('/') || valid().stages.iter().any(|stage| stage.binary == name) {
            return None;
        }
        let path = if inside.contains('/') { path.trim_end_matches("main.rs") } else { path };
        Some(OwnProgram { name: name.into(), path: path.into() })
    }

    /// The program that `id` names, as `mine` and `mine::crash` do. A stage of the same name takes precedence.
    pub fn named(kit: &Kit, id: &str) -> Option<OwnProgram> {
        let wanted = id.split("::").next()?.replace('-', "_");
        if valid().stage(&wanted).is_some() {
            return None;
        }
        for entry in fs::read_dir(kit.root().join("tests")).ok()?.flatten() {
            let end = if entry.path().join("main.rs").is_file() { "/main.rs" } else { "" };
            let program = OwnProgram::at(&format!("tests/{}{end}", entry.file_name().to_string_lossy()));
            if program.as_ref().is_some_and(|program| program.crate_name() == wanted) {
                return program;
            }
        }
        None
    }

    /// What the IDs of its tests begin with.
    pub(crate) fn crate_name(&self) -> String {
        self.name.replace('-', "_")
    }
}
