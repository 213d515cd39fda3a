//! Tells whether an argument names a test, a trace file or a scenario.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use crate::error::Error;

/// The number of bytes that are examined: the longest scenario, in UTF-16.
const START: u64 = 128 << 10;

/// The ways to name a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunKind {
    /// A test ID, which may not be in the catalogue.
    Test,
    /// A trace file, or any other file that is not a scenario.
    Trace,
    /// A scenario file, which may be malformed.
    Scenario,
}

impl RunKind {
    /// Classifies an argument. A file's content takes precedence over its extension.
    ///
    /// # Errors
    ///
    /// If it names a file that cannot be read.
    pub fn of(name: &str) -> Result<RunKind, Error> {
        let file = Path::new(name);
        // A test ID contains neither a dot nor a path separator.
        if !file.is_file() && file.extension().is_none() && file.components().count() <= 1 {
            return Ok(RunKind::Test);
        }
        // A pipe can be read only once.
        if file.exists() && !file.is_file() && !file.is_dir() {
            return Ok(RunKind::Trace);
        }
        let mut start = Vec::new();
        File::open(file)
            .and_then(|file| file.take(START).read_to_end(&mut start))
            .map_err(|error| Error::Usage(format!("cannot read {name}: {error}")))?;
        let is_gzip_or_json = matches!(start[..], [0x1f, 0x8b, ..] | [b'{', ..]);
        let has_extension =
            file.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("scenario"));
        let is_scenario = !is_gzip_or_json && (has_extension || has_scenario_header(start));
        Ok(if is_scenario { RunKind::Scenario } else { RunKind::Trace })
    }
}

fn has_scenario_header(mut bytes: Vec<u8>) -> bool {
    // This leaves the header's letters in any encoding, with or without a byte order mark.
    bytes.retain(|&byte| byte.is_ascii_graphic() || byte == b'\n');
    let first = bytes.split(|&byte| byte == b'\n').find(|line| !matches!(line, [] | [b'#', ..]));
    first.is_some_and(|line| line.to_ascii_lowercase().starts_with(b"raftlabscenario"))
}

#[cfg(test)]
mod tests {
    use labgrading::text::utf16;

    use super::*;

    #[test]
    fn a_file_is_classified_by_its_content_and_then_by_its_extension() {
        let folder = tempfile::tempdir().unwrap();
        let of = |name: &str, content: &[u8]| {
            let file = folder.path().join(name);
            std::fs::write(&file, content).unwrap();
            RunKind::of(file.to_str().unwrap()).unwrap()
        };
        let text = "# why\r\n\r\nRaftlab scenario 1";
        assert_eq!(of("a.trace", text.as_bytes()), RunKind::Scenario);
        assert_eq!(of("a", &utf16(text)), RunKind::Scenario);
        assert_eq!(of("a.scenario", b"at 1s heal"), RunKind::Scenario);
        assert_eq!(of("a.scenario", &crate::os::archive::gzip(b"{}")), RunKind::Trace);
        assert_eq!(of("a.txt", b"a letter"), RunKind::Trace);
        assert_eq!(RunKind::of("2a::re_election").unwrap(), RunKind::Test);
        assert!(matches!(RunKind::of("missing.scenario"), Err(Error::Usage(_))));
    }
}
