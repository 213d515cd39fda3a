//! Tests of which files are graded when students hand in their whole copy of the kit.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use lab::kit::pristine::{self, ORIGINAL};
use lab::kit::{Code, Kit, ungraded};
use lab::os::archive::{self, Files as Tree};
use lab::students::{catalog, labs, modules};
use labrelease::student_kit;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;

use super::submission::Submission;
use crate::class::tests::samples::{Files, RAFT, kit, kit_file, submitted, write, zip};

const WORK: &[u8] = b"pub struct Raft; // work";
const DRAFT: &[u8] = b"pub struct Raft; // draft";
const LOCK: &str = "labkv/src/lock.rs";

static STUDENT_KIT: LazyLock<Tree> =
    LazyLock::new(|| pristine::complete(student_kit::files(kit().root()).unwrap()));

fn borrowed(tree: &Tree) -> Vec<(&str, &[u8])> {
    tree.iter().map(|(path, content)| (&**path, &**content)).collect()
}

fn needed(stages: &str) -> BTreeSet<&'static str> {
    let (catalog, names) = (catalog().unwrap(), Vec::from_iter(stages.split(' ').map(String::from)));
    Code::STUDENT.needed_modules(catalog, &catalog.select(&names).unwrap())
}

fn read(stages: &str, files: Files) -> Submission {
    let folder = tempfile::tempdir().unwrap();
    write(folder.path(), files);
    Submission::read(&kit(), &[folder.path().into()], &needed(stages)).unwrap()
}

/// Reads a copy of the kit's labs with a finished Raft, in which these files were then written.
fn read_copy(stages: &str, edits: Files) -> Submission {
    let mut copy = STUDENT_KIT.clone();
    copy.retain(|path, _| path == "Cargo.toml" || path.starts_with("labraft/") || path.starts_with("labkv/"));
    read(stages, &[&borrowed(&pristine::complete(copy))[..], &[(RAFT, WORK)], edits].concat())
}

#[test]
fn stages_need_the_modules_of_their_labs_but_only_3e_needs_the_lock() {
    let names =
        |stages| Vec::from_iter(needed(stages).iter().filter_map(|path| path.rsplit('/').next())).join(" ");
    assert_eq!(
        ["2a", "3a", "3b", "3e"].map(names),
        ["raft", "client server raft", "client server raft", "client lock server raft"]
    );
    assert_eq!(names("4b"), "client server raft controller remote replica shard_client shards");
}

#[test]
fn other_files_in_a_copy_change_neither_the_graded_files_nor_the_hash() {
    let plain = read_copy("2a", &[]);
    assert!(plain.files.iter().any(|file| file.path == RAFT && file.content == WORK));
    let [server, lock] =
        ["labkv/src/server.rs", LOCK].map(|path| [kit_file(path), b"// draft".into()].concat());
    let cases: [(&str, Files); 10] = [
        ("2a", &[("labraft/src/raft_old.rs", DRAFT), ("my-raft/raft.rs", DRAFT)]),
        ("2a", &[("labraft/tests/raft.rs", b"#[test] fn smoke() {}")]),
        ("2a", &[("labkv/src/server2.rs", &server), ("server.rs", b"x")]),
        ("2a", &[("lab2a.tar.gz", &submitted(&[(RAFT, DRAFT)])), ("old.7z", b"x")]),
        ("2a", &[("old/Cargo.toml", b""), ("old/labraft/src/raft.rs", DRAFT)]),
        (
            "2a",
            &[("labraft/src/lib.rs", DRAFT), ("labraft/build.rs", b""), ("handouts/src/2a-election.md", b"")],
        ),
        ("3a", &[("scratch/lock.rs", b"fn main() {}")]),
        ("3a", &[("lock.rs", &lock), ("old.tgz", &submitted(&[(LOCK, &lock)]))]),
        ("3a", &[("labkv/src/lib.rs", &server)]),
        ("3a 3e", &[("scratch/lock.rs", b"fn main() {}"), ("labkv/tests/client.rs", b"#[test] fn a() {}")]),
    ];
    for (stages, edits) in cases {
        let submission = read_copy(stages, edits);
        assert_eq!(submission.hash(), plain.hash(), "{}: {:?}", edits[0].0, submission.doubt);
        assert!(submission.ignored.iter().any(|file| file.path.starts_with(edits[0].0)), "{}", edits[0].0);
    }
}

#[test]
fn a_needed_skeleton_is_replaced_from_elsewhere_and_the_origin_is_recorded() {
    let (skeleton, archive) = (kit_file(RAFT), submitted(&[(RAFT, WORK)]));
    for (path, content, origin) in
        [("mine/v2.rs", WORK, "mine/v2.rs"), ("a.tgz", &archive, "a.tgz/labraft/src/raft.rs")]
    {
        let files = read_copy("2a", &[(RAFT, &skeleton), (path, content)]).files;
        let moved =
            files.iter().filter_map(|file| Some((&*file.path, &*file.content, file.origin.as_deref()?)));
        assert_eq!(Vec::from_iter(moved), [(RAFT, WORK, origin)]);
    }
    assert!(read_copy("2a", &[(RAFT, &skeleton), ("a.rs", WORK), ("b.rs", DRAFT)]).doubt.is_some());
    assert!(read_copy("2a", &[(RAFT, &skeleton), ("work.7z", b"x")]).doubt.is_some());
}

#[test]
fn an_archive_beside_a_differing_file_is_ambiguous_if_the_tests_need_that_file() {
    let files: Files = &[("Cargo.toml", b""), (RAFT, DRAFT), ("labkv/src/server.rs", b"old")];
    for archive in [submitted(&files[1..]), zip(files)] {
        let doubt = |loose| read("2a", &[("code", &archive), loose]).doubt;
        assert!(
            doubt(("raft.rs", WORK)).unwrap().contains("raft.rs and code/labraft/src/raft.rs are different")
        );
        assert_eq!([("raft.rs", DRAFT), ("server.rs", b"new")].map(doubt), [None, None]);
    }
}

#[test]
fn an_untouched_kit_has_no_ignored_files() {
    let mut without_pristine = STUDENT_KIT.clone();
    without_pristine.remove(ORIGINAL);
    let mut older = without_pristine.clone();
    older.extend(["handouts/src/about.md", "labraft/src/gone.rs"].map(|path| (path.into(), b"old".into())));
    for copy in [&*STUDENT_KIT, &without_pristine, &pristine::complete(older)] {
        let Submission { ignored, files, doubt, .. } = read("2a", &[("kit.tar", &archive::tar(copy))]);
        assert!(ignored.is_empty() && doubt.is_none(), "{ignored:?} {doubt:?}");
        assert_eq!(files.len(), modules().count());
    }
}

/// A student kit with one line in each skeleton, so that rustc can read a whole class at once.
fn tiny_kit() -> Tree {
    let mut files = Tree::from([("Cargo.toml".into(), Vec::new())]);
    for module in modules() {
        let (source, name) = module.rsplit_once('/').unwrap();
        append(&mut files, format!("{module}.rs"), &format!("pub struct Main{name};"));
        append(&mut files, format!("{source}/lib.rs"), &format!("mod {name};"));
    }
    pristine::complete(files)
}

fn append(files: &mut Tree, path: String, line: &str) {
    files.entry(path).or_default().extend(format!("{line}\n").bytes());
}

/// Makes one ordinary change. `step` makes names and contents unique.
fn change(files: &mut Tree, step: usize, rng: &mut Xoshiro256PlusPlus) {
    let module = modules().nth(rng.random_range(0..4)).unwrap();
    let (source, name) = module.rsplit_once('/').unwrap();
    let (package, lib) = (source.trim_end_matches("/src"), format!("{source}/lib.rs"));
    let main = [".rs", "/mod.rs"]
        .map(|end| format!("{module}{end}"))
        .into_iter()
        .find(|path| files.contains_key(path))
        .unwrap();
    let (text, edit) = (String::from_utf8(files[&main].clone()).unwrap(), format!("// step {step}"));
    let elsewhere = [
        format!("{module}_old.rs"),
        format!("{module} ({step}).rs"),
        format!("{module}/{name}_{step}.rs"),
        format!("{module}/.history/{name}.rs"),
        format!("{package}/tests/{name}.rs"),
        format!("scratch/{name}.rs"),
        format!("{name}.rs"),
    ][rng.random_range(0..7)]
    .clone();
    match rng.random_range(0..14) {
        0..3 => append(files, main, &edit),
        // A backup or a draft, after which the student goes on working.
        3..6 => {
            append(files, elsewhere, &format!("{text}// draft"));
            append(files, main, &edit);
        }
        6 => append(files, elsewhere, "#[test] fn own() {}"),
        7 => {
            let mut work = borrowed(files);
            work.retain(|(path, _)| lab::students::is_graded(path));
            files.insert(format!("week{step}.tar.gz"), submitted(&work));
        }
        8 => {
            let old = files.clone();
            files.extend(
                old.into_iter()
                    .filter(|(path, _)| !path.starts_with("old/"))
                    .map(|(path, content)| (format!("old/{path}"), content)),
            );
        }
        9 => {
            let (child, end) =
                [("lock", ".rs"), ("server", ".rs"), ("target", "/mod.rs")][rng.random_range(0..3)];
            append(files, format!("{module}/{child}{end}"), &edit);
            if !text.contains(&format!("mod {child};")) {
                append(files, main, &format!("mod {child};"));
            }
        }
        10 if !text.contains("include_str") => {
            files.remove(&main);
            files.insert(format!("{module}/mod.rs"), text.into());
        }
        11 => {
            append(files, lib, &format!("mod util{step};"));
            append(files, format!("{source}/util{step}.rs"), "mod inner;");
            append(files, format!("{source}/util{step}/inner.rs"), &edit);
        }
        12 => {
            append(files, format!("{}/{step}.txt", main.rsplit_once('/').unwrap().0), &edit);
            append(files, main, &format!("const _: &str = include_str!(\"{step}.txt\");"));
        }
        _ => append(files, lib, &edit),
    }
}

/// The files that rustc reads for the labs of the kits in `folder`, which are named by their numbers.
fn compiled_files(folder: &Path, kits: u64) -> Vec<String> {
    let crates = (0..kits).flat_map(|kit| {
        labs().iter().map(move |lab| {
            format!("#[path = \"{kit}/{}/lib.rs\"] mod {}{kit};\n", lab.source(), lab.package)
        })
    });
    fs::write(folder.join("all.rs"), String::from_iter(crates)).unwrap();
    let arguments = ["all.rs", "--crate-type=lib", "--emit=dep-info=-"];
    let output = Command::new("rustc").current_dir(folder).args(arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let rules = String::from_utf8(output.stdout).unwrap();
    rules.lines().filter_map(|line| Some(line.strip_suffix(':')?.replace('\\', "/"))).collect()
}

#[test]
fn the_grader_builds_what_the_student_built_or_submit_names_the_difference() {
    const SEEDS: u64 = 100;
    let (folder, shipped) = (tempfile::tempdir().unwrap(), tiny_kit());
    let written = |name: &str, files: &Tree| {
        write(&folder.path().join(name), &borrowed(files));
        Kit::at(folder.path().join(name), folder.path().join("target"))
    };
    let staff = written("staff", &shipped);
    let student = |seed: u64| {
        let (mut files, rng) = (shipped.clone(), &mut Xoshiro256PlusPlus::seed_from_u64(seed));
        append(&mut files, RAFT.into(), "// work");
        (0..rng.random_range(1..12)).for_each(|step| change(&mut files, step, rng));
        (written(&seed.to_string(), &files), files)
    };
    let class: Vec<(Kit, Tree)> = (0..SEEDS).map(student).collect();
    let compiled = compiled_files(folder.path(), SEEDS);
    for (seed, (home, files)) in class.iter().enumerate() {
        let prefix = format!("{seed}/");
        let used: BTreeSet<&str> = compiled.iter().filter_map(|path| path.strip_prefix(&prefix)).collect();
        assert!(used.len() > modules().count(), "seed {seed}: {used:?}");
        let named = Vec::from_iter(ungraded::changes(home).unwrap().into_iter().map(|change| change.file));
        let work = home.files_of(&modules().collect()).unwrap();
        let work = Vec::from_iter(work.iter().map(|file| (&*file.path, file.text.as_bytes())));
        let archive = folder.path().join("submission.tar.gz");
        fs::write(&archive, submitted(&work)).unwrap();
        for place in [home.root().to_owned(), archive] {
            let submission =
                Submission::read(&staff, &[place], &needed(["2a", "3a", "3e"][seed % 3])).unwrap();
            assert_eq!(submission.doubt, None, "seed {seed}");
            let mut graded = shipped.clone();
            for file in submission.files {
                assert_eq!(
                    (files.get(&file.path), file.origin),
                    (Some(&file.content), None),
                    "seed {seed}: {}",
                    file.path
                );
                graded.insert(file.path, file.content);
            }
            let differing = used.iter().copied().filter(|path| graded.get(*path) != files.get(*path));
            assert_eq!(Vec::from_iter(differing), named, "seed {seed}");
        }
    }
}
