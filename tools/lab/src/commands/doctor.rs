//! `cargo lab doctor`: checks the compiler, the disk space, the student's files and the kit's own.
//!
//! After a deliberate change to a student kit, regenerate its checksums with `cargo lab doctor --write-list`.

use std::process::Command;

use labgrading::files_under;

use super::build_warnings;
use crate::error::Error;
use crate::kit::checksums::{self, Change};
use crate::kit::identity::{IDENTITY, Identity};
use crate::kit::pristine::{self, ORIGINAL};
use crate::kit::{Kit, ungraded};
use crate::os::disk;
use crate::terminal::{self, BAD, DULL, GOOD, fitted, labelled, painted, put};
use crate::{os, students};

/// The oldest compiler version that can build the kit, as (major, minor).
const OLDEST_RUST: (u32, u32) = (1, 89);

/// The disk space that the required stages take with every command. The book quotes this figure.
const SPACE_NEEDED_MB: u64 = 1_200;

/// A folder that exists only in the staff kit.
const STAFF: &str = "staff/labstaff";

/// Runs all checks and prints the results. Returns true if all of them pass.
pub(crate) fn examine(kit: &Kit) -> Result<bool, Error> {
    let mut all_ok = true;
    let files = if is_staff_kit(kit) { None } else { Some(files(kit)?) };
    // This fails only if files are missing or unreadable, which `files` reports.
    let remedies = remedies(kit).unwrap_or_default();
    let identity = pristine::released(kit, IDENTITY).and_then(|text| Identity::parse(text.as_bytes()));
    let identity = identity.map(|identity| Diagnosis { is_ok: true, text: identity.to_string() });
    for finding in [rust()?, space(kit)]
        .into_iter()
        .chain(identity)
        .chain(students_files(kit))
        .chain(ignored_files(kit))
        .chain(remedies)
        .chain(files)
    {
        let word = if finding.is_ok { painted(GOOD, "ok  ") } else { painted(BAD, "FAIL") };
        put(format_args!("{word}  {}\n", finding.text));
        all_ok &= finding.is_ok;
    }
    for warning in build_warnings::all(kit) {
        put(labelled(DULL, "warn  ", &warning, terminal::width()));
    }
    Ok(all_ok)
}

fn is_staff_kit(kit: &Kit) -> bool {
    kit.root().join(STAFF).is_dir()
}

/// Regenerates the checksums of a student kit.
pub(crate) fn write_list(kit: &Kit) -> Result<(), Error> {
    if is_staff_kit(kit) {
        put("this is the staff's kit; `cargo lab release` writes the checksums of student kits\n");
        return Ok(());
    }
    checksums::write(kit)
}

/// The result of one check.
struct Diagnosis {
    /// True if the check passed.
    is_ok: bool,
    /// The result, and how to fix any problem.
    text: String,
}

fn rust() -> Result<Diagnosis, Error> {
    let output = os::rustc().arg("--version").output();
    let output = output.map_err(|error| Error::Kit(format!("cannot run rustc: {error}")))?;
    let version = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    let (major, minor) = OLDEST_RUST;
    let is_ok = parse_version(&version).is_some_and(|version| version >= OLDEST_RUST);
    let advice = if is_ok { String::new() } else { "; run `rustup update`".into() };
    Ok(Diagnosis { is_ok, text: format!("{version} (the kit needs {major}.{minor} or later{advice})") })
}

/// The major and minor version in a line such as `rustc 1.95.0 (59807616e 2026-04-14)`.
fn parse_version(line: &str) -> Option<(u32, u32)> {
    let mut numbers = line.split_whitespace().nth(1)?.split('.');
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

fn space(kit: &Kit) -> Diagnosis {
    let Some(free) = disk::free_space(kit.target()) else {
        return Diagnosis { is_ok: true, text: "free disk space: not checked on this platform".into() };
    };
    // A build folder that cannot be read counts as empty.
    let files = files_under(kit.target()).unwrap_or_default();
    let built = files.iter().filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum();
    judge_space(free, built)
}

/// What has been built need not be built again, but every build needs some room. Both sizes are in bytes.
fn judge_space(free: u64, built: u64) -> Diagnosis {
    const MB: u64 = 1_000_000;
    let needed = (SPACE_NEEDED_MB * MB).saturating_sub(built).max(disk::ROOM_BYTES);
    let advice = if free < needed { "; delete other files" } else { "" };
    Diagnosis {
        is_ok: free >= needed,
        text: format!("{} MB free on disk (the kit needs {} MB more{advice})", free / MB, needed / MB),
    }
}

/// The first of the student's files that cannot be read as source code, or else those that are misnamed, empty or missing.
fn students_files(kit: &Kit) -> Vec<Diagnosis> {
    let modules = students::modules().collect();
    let problems = match kit.files_of(&modules) {
        Ok(files) => {
            let misnamed = kit.misnamed_files(&modules, &files);
            let refusals = misnamed.refusals.iter().map(ToString::to_string);
            refusals.chain(misnamed.warnings).chain(kit.lost_files(&files)).collect()
        }
        Err(error) => vec![error.to_string()],
    };
    problems.iter().map(|text| Diagnosis { is_ok: false, text: text.replace('\n', "\n      ") }).collect()
}

/// The student's files that a commit would leave out.
fn ignored_files(kit: &Kit) -> Vec<Diagnosis> {
    // Without Git or a repository, there is nothing to report.
    let git_files = |arguments: &[&str]| -> Vec<String> {
        let output =
            Command::new("git").current_dir(kit.root()).args(["ls-files", "-z"]).args(arguments).output();
        let listing = output.map(|output| output.stdout).unwrap_or_default();
        String::from_utf8_lossy(&listing).split_terminator('\0').map(String::from).collect()
    };
    // An enclosing repository may have nothing to do with the kit.
    if !kit.root().join(".git").exists() && git_files(&["Cargo.toml"]).is_empty() {
        return Vec::new();
    }
    let mut arguments = vec!["--others", "--ignored", "--exclude-standard"];
    arguments.extend(students::labs().iter().map(|lab| lab.package.as_str()));
    let mut findings = Vec::new();
    for path in git_files(&arguments).iter().filter(|path| students::is_graded(path)) {
        let text = format!(
            "Git ignores {path}, so your commits lack it\n      To find the rule: git check-ignore -v {}",
            laboutput::quoted(path.as_ref())
        );
        findings.push(Diagnosis { is_ok: false, text });
    }
    findings
}

/// Says what to do about the changes that can affect the build, if there are any.
fn remedies(kit: &Kit) -> Result<Option<Diagnosis>, Error> {
    let changes = ungraded::changes(kit)?;
    let text = fitted(&ungraded::describe(&changes).replace('\n', "\n    "), terminal::width());
    Ok((!changes.is_empty()).then(|| Diagnosis { is_ok: false, text: text.trim_end().into() }))
}

/// Compares the kit's files with their checksums.
fn files(kit: &Kit) -> Result<Diagnosis, Error> {
    let changes = pristine::damage(kit)?;
    if changes.is_empty() {
        return Ok(Diagnosis { is_ok: true, text: "all files of the kit are unchanged".into() });
    }
    let lines: String =
        changes.iter().map(|Change { what, file }| format!("\n      {what} {file}")).collect();
    let copy = kit.root().join(ORIGINAL).is_file();
    let how = if copy {
        "run `cargo lab doctor --restore` to restore them"
    } else {
        "restore them from the original kit"
    };
    Ok(Diagnosis { is_ok: false, text: format!("some of the kit's files have changed; {how}:{lines}") })
}

#[cfg(test)]
mod tests {
    use super::{judge_space, parse_version};

    #[test]
    fn a_built_kit_needs_only_the_rest_of_its_space_and_room_for_a_build() {
        let is_ok =
            |free_mb: u64, built_mb: u64| judge_space(free_mb * 1_000_000, built_mb * 1_000_000).is_ok;
        assert!(is_ok(1_200, 0) && !is_ok(1_199, 0));
        assert!(is_ok(800, 400) && !is_ok(700, 400));
        assert!(is_ok(300, 2_800) && !is_ok(200, 2_800));
    }

    #[test]
    fn versions_of_every_channel_are_understood() {
        assert_eq!(parse_version("rustc 1.95.0 (59807616e 2026-04-14)"), Some((1, 95)));
        assert_eq!(parse_version("rustc 1.97.0-nightly (abc 2026-05-01)"), Some((1, 97)));
        assert_eq!(parse_version("no compiler"), None);
    }
}
