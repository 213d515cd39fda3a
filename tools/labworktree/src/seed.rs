//! Seeds the build folder of a copy of the kit with what the original has compiled.
//!
//! [`seed`] copies only listed packages. None of them depends on a student's crate or a test, so no solution can reach the copy.
//! The original first loses what is outdated. Cargo then decides what is up to date, from the modification times, which are copied too.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use lab::kit::Kit;

use crate::unit::{self, Kind, Unit};
use crate::walk::below;

/// The libraries that the tests need, each with its folder.
const LIBRARIES: [(&str, &str); 15] = [
    ("harness-core", "tests/harness/core"),
    ("harness-graded", "tests/harness/graded"),
    ("harness-kv", "tests/harness/kv"),
    ("harness-raft", "tests/harness/raft"),
    ("harness-shard", "tests/harness/shard"),
    ("kv-types", "labkv/types"),
    ("labcheck", "tools/labcheck"),
    ("labgrading", "tools/labgrading"),
    ("laboutput", "tools/laboutput"),
    ("labrpc", "labrpc"),
    ("labrpc-macros", "labrpc/macros"),
    ("labtrace", "tools/labtrace"),
    ("labtxn", "tools/labtxn"),
    ("raft-types", "labraft/types"),
    ("shard-types", "labshard/types"),
];

const TOOL: (&str, &str) = ("lab", "tools/lab");

const SCENARIOS: (&str, &str) = ("labscenario", "tools/labscenario");

/// The one README that a library compiles, as its documentation. The others differ in a student kit.
const DOCUMENTATION: (&str, &str) = ("labrpc", "labrpc/README.md");

/// What the copy is going to build.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Builds {
    /// Test programs.
    Tests,
    /// Also `cargo lab`.
    TestsAndTool,
    /// The scenario runner, for the kit's owner. No other person's code runs there, so the libraries are hard links.
    OwnScenarios,
}

/// Seeds the build folder of `copy`, unless it exists. The sources must be in place. The kit's own packages are left
/// out unless each of their files `is_equivalent` in both kits.
///
/// If anything fails, the folder is not created, and the copy builds from scratch.
pub fn seed(original: &Kit, copy: &Kit, builds: Builds, is_equivalent: impl Fn(&Path) -> bool) {
    if copy.target().exists() || lab::build::remove_outdated(original).is_err() {
        return;
    }
    let mut own = LIBRARIES.to_vec();
    match builds {
        Builds::Tests => {}
        Builds::TestsAndTool => own.push(TOOL),
        Builds::OwnScenarios => own.push(SCENARIOS),
    }
    let _ = fs::read_to_string(copy.root().join("Cargo.lock")).and_then(|lock| {
        let users: Vec<&str> = own.iter().map(|(name, _)| *name).collect();
        let mut packages: Packages =
            dependencies(&lock, users).into_iter().map(|name| (name, Changed::NEVER)).collect();
        packages.extend(adopt_sources(original, copy, &own, is_equivalent)?);
        let place = if builds == Builds::OwnScenarios { link_if_library } else { copy_with_time };
        copy_build(original.target(), copy.target(), place, |name| packages.get(name).copied())
    });
}

/// Creates the build folder `to` with the libraries of every package in `from`, including the labs.
/// This is for CI's copies of the checkout, which nobody else receives.
///
/// # Errors
///
/// If nothing has been built in `from`, or `to` already has files.
pub fn seed_all(from: &Path, to: &Path) -> io::Result<()> {
    copy_build(from, to, copy_with_time, |_| Some(Changed::NEVER))
}

/// Creates the build folder `to`, completely or not at all. It gets the packages for which `select` returns a value.
fn copy_build(
    from: &Path,
    to: &Path,
    place: Place,
    select: impl Fn(&str) -> Option<Changed>,
) -> io::Result<()> {
    // Cargo runs in another folder.
    let to = &std::path::absolute(to)?;
    if to.exists() && fs::read_dir(to)?.next().is_some() {
        return Err(io::Error::new(
            io::ErrorKind::DirectoryNotEmpty,
            "the destination has files; name a new folder",
        ));
    }
    let built = fs::canonicalize(from.join("debug"))?;
    // Cargo holds this lock while it builds. On NFS, it has none.
    let _lock = File::open(built.join(".cargo-lock")).inspect(|lock| _ = lock.lock());
    let scratch = new_folder_beside(to)?;
    let draft = scratch.join("target");
    let copied = create_with_cargo(&scratch, &draft)
        .and_then(|()| copy_packages(&built, &draft.join("debug"), place, select))
        .and_then(|()| laboutput::rename(&draft, to));
    copied.and(fs::remove_dir_all(scratch))
}

/// Creates a folder that did not exist, on the same file system as `path`.
fn new_folder_beside(path: &Path) -> io::Result<PathBuf> {
    let parent = path.parent().unwrap_or(path);
    fs::create_dir_all(parent)?;
    let mut number = 1;
    loop {
        let folder = parent.join(format!(".seeding-{number}"));
        match fs::create_dir(&folder) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
            created => return created.map(|()| folder),
        }
    }
}

/// Lets Cargo create a build folder, by checking an empty `package`. Only then does it exclude the folder from backups, search
/// indexes and cloud storage.
fn create_with_cargo(package: &Path, folder: &Path) -> io::Result<()> {
    const MANIFEST: &str = "package = { name = 'empty', edition = '2024' }\nlib.path = 'lib.rs'\n[workspace]";
    // An interrupted run leaves the package behind.
    fs::write(package.join(".gitignore"), "*\n")?;
    fs::write(package.join("Cargo.toml"), MANIFEST)?;
    fs::write(package.join("lib.rs"), "")?;
    let output = Kit::at(package.into(), folder.into()).cargo().args(["check", "--offline"]).output()?;
    if !output.status.success() {
        return Err(io::Error::other(format!(
            "Cargo failed: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        )));
    }
    fs::remove_dir_all(folder.join("debug"))
}

/// Makes a file appear at a second path.
type Place = fn(&Path, &Path) -> io::Result<()>;

type Packages = BTreeMap<String, Changed>;

/// When the inputs of each kind of a package's units last changed. An older unit may hold code that has been removed since.
#[derive(Clone, Copy)]
struct Changed {
    /// Its build script.
    script: SystemTime,
    /// Also its other sources.
    library: SystemTime,
}

impl Changed {
    const NEVER: Changed = Changed { script: SystemTime::UNIX_EPOCH, library: SystemTime::UNIX_EPOCH };

    fn of(&self, kind: Kind) -> SystemTime {
        match kind {
            Kind::Script | Kind::ScriptOutput => self.script,
            Kind::Library => self.library,
        }
    }
}

/// The packages from a registry on which `users` depend, according to a lock file.
fn dependencies(lock: &str, users: Vec<&str>) -> BTreeSet<String> {
    let lock = lock.parse::<toml::Table>().unwrap_or_default();
    let packages = lock.get("package").and_then(toml::Value::as_array).map_or(&[][..], Vec::as_slice);
    let mut pending = users;
    let mut seen = BTreeSet::new();
    let mut external = BTreeSet::new();
    while let Some(name) = pending.pop() {
        for package in
            packages.iter().filter(|package| package.get("name").and_then(toml::Value::as_str) == Some(name))
        {
            external.extend(package.get("source").map(|_| name.to_owned()));
            let needed = package.get("dependencies").and_then(toml::Value::as_array).into_iter().flatten();
            pending.extend(
                needed
                    .filter_map(|entry| entry.as_str()?.split(' ').next())
                    .filter(|name| seen.insert(*name)),
            );
        }
    }
    external
}

/// Gives the sources of `own` the times of their originals, if all are equivalent.
fn adopt_sources(
    original: &Kit,
    copy: &Kit,
    own: &[(&str, &str)],
    is_equivalent: impl Fn(&Path) -> bool,
) -> io::Result<Packages> {
    let mut sources = Vec::new();
    for (name, folder) in own {
        let files = below(&copy.root().join(folder).join("src")).into_iter().flatten();
        let files = files.filter_map(|file| Some(file.path().strip_prefix(copy.root()).ok()?.to_owned()));
        let all = files.chain([Path::new(folder).join("build.rs")]);
        let all = all.chain((*name == DOCUMENTATION.0).then(|| DOCUMENTATION.1.into()));
        sources
            .extend(all.filter(|path| copy.root().join(path).is_file()).map(|path| (*name, *folder, path)));
    }
    let mut packages = Packages::new();
    if sources.iter().all(|(_, _, path)| is_equivalent(path)) {
        for (name, folder, path) in sources {
            let time = original.root().join(&path).metadata()?.modified()?;
            File::options().append(true).open(copy.root().join(&path))?.set_modified(time)?;
            let changed = packages.entry(name.into()).or_insert(Changed::NEVER);
            if path == Path::new(folder).join("build.rs") {
                changed.script = changed.script.max(time);
            }
            changed.library = changed.library.max(time);
        }
    }
    Ok(packages)
}

/// Copies the libraries and build scripts of the selected packages between the folders of two profiles.
fn copy_packages(
    from: &Path,
    to: &Path,
    place: Place,
    select: impl Fn(&str) -> Option<Changed>,
) -> io::Result<()> {
    let copy_of = |path: &Path| to.join(path.strip_prefix(from).expect("it is in the folder"));
    for (package, places) in unit::list(from)? {
        let Some(changed) = select(&package) else { continue };
        let Some(unit) = Unit::read(&places)? else { continue };
        if unit.has_file_older_than(changed.of(unit.kind))? {
            continue;
        }
        for folder in &unit.folders {
            fs::create_dir_all(copy_of(folder))?;
        }
        for file in &unit.files {
            place(file, &copy_of(file))?;
        }
    }
    Ok(())
}

/// Cargo overwrites its records in place, so only a library can be shared. Some file systems have no hard links.
fn link_if_library(from: &Path, to: &Path) -> io::Result<()> {
    to.parent().map_or(Ok(()), fs::create_dir_all)?;
    if unit::has_extension(from, &["rlib", "rmeta"]) && fs::hard_link(from, to).is_ok() {
        return Ok(());
    }
    copy_with_time(from, to)
}

/// Copies a file, preserving the modification time that Cargo relies on.
pub(crate) fn copy_with_time(from: &Path, to: &Path) -> io::Result<()> {
    to.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::copy(from, to)?;
    File::options().append(true).open(to)?.set_modified(from.metadata()?.modified()?)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const LOCK: &str = r#"package = [
        { name = "labrpc", dependencies = ["serde 1.0.0"] },
        { name = "labraft", dependencies = ["labrpc"] },
        { name = "serde", source = "registry" },
        { name = "zip", source = "registry" },
    ]"#;

    /// The crates that a copy gets, after `prepare` has changed the original.
    fn seeded(is_equivalent: bool, prepare: impl Fn(&Path)) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        let [original, copy] = ["original", "copy"].map(|name| folder.path().join(name)).map(|root| {
            lab::os::disk::write(&root.join("Cargo.lock"), LOCK).unwrap();
            lab::os::disk::write(&root.join("labrpc/src/lib.rs"), "").unwrap();
            Kit::at(root.clone(), root.join("target"))
        });
        for (hash, name) in ["labraft", "labrpc", "serde", "zip"].iter().enumerate() {
            let unit = format!("{name}-{hash:016}");
            for file in [format!(".fingerprint/{unit}/lib"), format!("deps/lib{unit}.rlib")] {
                lab::os::disk::write(&original.target().join("debug").join(file), name).unwrap();
            }
        }
        prepare(original.root());
        seed(&original, &copy, Builds::Tests, |_| is_equivalent);
        let libraries = below(&copy.target().join("debug/deps")).into_iter().flatten();
        libraries.map(|file| fs::read_to_string(file.path()).unwrap()).collect()
    }

    /// A kit in miniature: one library includes its README, and another the output of its build script.
    const KIT: [(&str, &str); 7] = [
        (
            "Cargo.toml",
            "workspace = { members = ['labrpc', 'tools/labgrading'], resolver = '3' }\nprofile.dev.incremental = false",
        ),
        ("labrpc/Cargo.toml", "package = { name = 'labrpc', edition = '2024' }"),
        ("labrpc/README.md", "The simulator."),
        ("labrpc/src/lib.rs", "#![doc = include_str!(\"../README.md\")]"),
        ("tools/labgrading/Cargo.toml", "package = { name = 'labgrading', edition = '2024' }"),
        (
            "tools/labgrading/src/lib.rs",
            "pub const TEXT: &str = include_str!(concat!(env!(\"OUT_DIR\"), \"/text\"));",
        ),
        (
            "tools/labgrading/build.rs",
            r#"fn main() {
                println!("cargo::rerun-if-changed=build.rs");
                std::fs::write(std::env::var("OUT_DIR").unwrap() + "/text", "generated").unwrap();
            }"#,
        ),
    ];

    /// Builds a kit with the real Cargo, and returns the packages that it had to compile.
    fn compiled(kit: &Kit) -> BTreeSet<String> {
        let output = kit.cargo().args(["build", "--offline"]).output().unwrap();
        let log = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{log}");
        log.lines()
            .filter_map(|line| line.trim().strip_prefix("Compiling ")?.split(' ').next())
            .map(String::from)
            .collect()
    }

    fn write_kit(root: PathBuf) -> Kit {
        for (path, text) in KIT {
            lab::os::disk::write(&root.join(path), text).unwrap();
        }
        Kit::at(root.clone(), root.join("target"))
    }

    /// Copies the sources of `original` to a folder beside it, and seeds that copy.
    fn seeded_copy(original: &Kit, name: &str) -> Kit {
        let copy = write_kit(original.root().with_file_name(name));
        for path in KIT.map(|(path, _)| path).into_iter().chain(["Cargo.lock"]) {
            fs::write(copy.root().join(path), fs::read(original.root().join(path)).unwrap()).unwrap();
        }
        seed(original, &copy, Builds::Tests, |_| true);
        copy
    }

    #[test]
    fn cargo_compiles_nothing_in_a_seeded_copy() {
        let folder = tempfile::tempdir().unwrap();
        let original = write_kit(folder.path().join("original"));
        assert_eq!(compiled(&original).len(), 2);
        let check_copy = |name: &str| {
            let copy = seeded_copy(&original, name);
            assert!(copy.target().join("CACHEDIR.TAG").exists(), "{name}");
            assert_eq!(compiled(&copy), BTreeSet::new(), "{name}");

            let other = Kit::at(copy.root().into(), copy.root().join("other"));
            seed_all(original.target(), other.target()).unwrap();
            assert_eq!(compiled(&other), BTreeSet::new(), "{name}, with all packages");
        };
        check_copy("plain");
        for (path, name) in
            [("tools/labgrading/build.rs", "build script"), ("tools/labgrading/src/lib.rs", "library")]
        {
            let file = original.root().join(path);
            fs::write(&file, fs::read_to_string(&file).unwrap() + "pub struct More;").unwrap();
            assert_eq!(compiled(&original), ["labgrading".to_owned()].into());
            check_copy(&format!("with an edited {name}"));
        }
        fs::remove_file(original.target().join("debug/.cargo-lock")).unwrap();
        check_copy("without a lock, as on NFS");
    }

    #[test]
    fn a_build_in_a_copy_with_links_leaves_the_original_as_it_was() {
        let folder = tempfile::tempdir().unwrap();
        let original = write_kit(folder.path().join("original"));
        compiled(&original);
        let copy = write_kit(folder.path().join("copy"));
        fs::copy(original.root().join("Cargo.lock"), copy.root().join("Cargo.lock")).unwrap();
        seed(&original, &copy, Builds::OwnScenarios, |_| true);
        assert_eq!(compiled(&copy), BTreeSet::new());

        let contents = || {
            let files = labgrading::files_under(original.target()).unwrap();
            files.into_iter().map(|file| (fs::read(&file).unwrap(), file)).collect::<BTreeSet<_>>()
        };
        let before = contents();
        fs::write(copy.root().join("labrpc/src/lib.rs"), "pub struct Other;").unwrap();
        assert_eq!(compiled(&copy), ["labrpc".to_owned()].into());
        assert!(contents() == before);
    }

    /// On macOS and Windows, a file that a build script has copied looks that old.
    #[test]
    fn a_unit_with_one_old_file_is_built_again() {
        let folder = tempfile::tempdir().unwrap();
        let original = write_kit(folder.path().join("original"));
        compiled(&original);
        let generated =
            below(original.target()).into_iter().flatten().find(|file| file.path().ends_with("out/text"));
        let file = File::options().append(true).open(generated.unwrap().path()).unwrap();
        file.set_modified(SystemTime::now() - Duration::from_secs(3600)).unwrap();
        assert_eq!(compiled(&seeded_copy(&original, "copy")), ["labgrading".to_owned()].into());
    }

    #[test]
    fn only_current_libraries_without_a_labs_code_are_copied() {
        assert_eq!(seeded(true, |_| {}), ["labrpc", "serde"]);
        assert_eq!(seeded(false, |_| {}), ["serde"]);
        let later = SystemTime::now() + Duration::from_secs(3600);
        let edit =
            |root: &Path| File::create(root.join("labrpc/src/lib.rs")).unwrap().set_modified(later).unwrap();
        assert_eq!(seeded(true, edit), ["serde"]);
        assert_eq!(seeded(true, |root| fs::remove_dir_all(root.join("labrpc")).unwrap()), [""; 0]);
    }
}
