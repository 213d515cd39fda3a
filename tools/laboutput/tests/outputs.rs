//! Tests of signatures, lists and backups.

mod support;

use std::fs;
use std::io::{Read, Write};
use std::path::Path;

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use laboutput::{Folder, Kind, write};

use self::support::{assert_keeps_files, assert_keeps_folders, contents};

fn gzip(text: &str) -> Vec<u8> {
    let mut packed = GzEncoder::new(Vec::new(), Compression::default());
    packed.write_all(text.as_bytes()).and_then(|()| packed.finish()).expect("it is in memory")
}

/// A sample of each kind and container, which differs for each `text`.
fn samples(text: &str) -> [(Kind, Vec<u8>); 7] {
    [
        (Kind::Trace, gzip(text)),
        (Kind::Submission, gzip(text)),
        (Kind::Kit, gzip(text)),
        (Kind::Kit, format!("PK{text}\0\0").into()),
        (Kind::Page, text.into()),
        (Kind::Diagram, text.into()),
        (Kind::Scenario, text.into()),
    ]
}

/// The files in a folder, as `NAME=TEXT`, without the list.
fn texts(folder: &Path) -> Vec<String> {
    let files = contents(folder).into_iter().filter(|(name, _)| !name.starts_with(".raftlab-files"));
    files.map(|(name, content)| format!("{}={}", name.display(), String::from_utf8_lossy(&content))).collect()
}

#[test]
fn only_output_of_the_same_kind_is_replaced() {
    for (earlier, old) in samples("old") {
        for (kind, new) in samples("new") {
            let folder = tempfile::tempdir().unwrap();
            let file = folder.path().join("out");
            write(&file, earlier, &old).unwrap();
            write(&file, kind, &new).unwrap();
            assert_eq!(kind.verify(&fs::read(&file).unwrap()), Some(new));
            let backup = fs::read(folder.path().join("out.bak")).ok().map(|bytes| earlier.verify(&bytes));
            assert_eq!(backup, (kind != earlier).then(|| Some(old.clone())), "{kind:?} over {earlier:?}");
        }
    }
}

#[test]
fn any_changed_or_missing_byte_invalidates_a_signature() {
    let folder = tempfile::tempdir().unwrap();
    for (kind, content) in samples("text") {
        let file = folder.path().join("out");
        write(&file, kind, &content).unwrap();
        let signed = fs::read(file).unwrap();
        for index in 0..signed.len() {
            let mut edited = signed.clone();
            edited[index] ^= 1;
            assert_eq!(
                (kind.verify(&edited), kind.verify(&signed[..index])),
                (None, None),
                "{kind:?} {index}"
            );
        }
    }
}

#[test]
fn a_signed_gzip_file_unpacks_and_is_signed_only_once() {
    let folder = tempfile::tempdir().unwrap();
    let [first, second] = ["a", "b"].map(|name| folder.path().join(name));
    write(&first, Kind::Trace, &gzip("text")).unwrap();
    let (signed, mut text) = (fs::read(first).unwrap(), String::new());
    GzDecoder::new(signed.as_slice()).read_to_string(&mut text).unwrap();
    write(&second, Kind::Trace, &signed).unwrap();
    assert_eq!((&*text, fs::read(second).unwrap()), ("text", signed));
}

#[test]
fn an_export_is_written_verbatim_and_no_backup_replaces_another() {
    let folder = tempfile::tempdir().unwrap();
    for text in ["", "1", "1", "2", "3"] {
        write(&folder.path().join("new/../log"), Kind::Export, text.as_bytes()).unwrap();
    }
    assert_eq!(texts(folder.path()), ["log=3", "log.2.bak=2", "log.bak=1"]);
}

#[test]
fn foreign_and_edited_files_are_kept() {
    for (kind, content) in samples("text") {
        assert_keeps_files("out", |file| write(file, kind, &content).is_ok());
    }
    assert_keeps_folders(&[], |at| ["a", "b/c"].iter().all(|name| Folder::new(at).write(name, name).is_ok()));
}

#[test]
fn processes_that_share_a_folder_know_each_others_files() {
    let at = tempfile::tempdir().unwrap();
    let [one, other] = [(); 2].map(|()| Folder::new(at.path()));
    let name = if cfg!(windows) { "ä b" } else { "ä\n00000000 b" };
    for (folder, text) in [(&one, "1"), (&other, "2"), (&one, "3")] {
        folder.write(name, text).unwrap();
    }
    assert_eq!(texts(at.path()), [format!("{name}=3")]);
    assert!(!one.is_listed("b"));
    other.remove(name).unwrap();
    other.remove(name).unwrap();
    assert_eq!(texts(at.path()), [""; 0]);
}

#[test]
fn an_edited_file_is_not_deleted_and_a_folder_is_not_moved() {
    let at = tempfile::tempdir().unwrap();
    let folder = Folder::new(at.path());
    folder.write("a", "ours").unwrap();
    fs::write(at.path().join("a"), "edited").unwrap();
    folder.remove("a").unwrap();
    assert_eq!(texts(at.path()), ["a.bak=edited"]);
    fs::create_dir(at.path().join("b")).unwrap();
    assert!(folder.write("b", "ours").is_err() && folder.remove("b").is_err());
    assert!(at.path().join("b").is_dir());
}

#[cfg(unix)]
#[test]
fn the_target_of_a_link_is_kept() {
    let at = tempfile::tempdir().unwrap();
    fs::write(at.path().join("mine"), "work").unwrap();
    std::os::unix::fs::symlink("mine", at.path().join("link")).unwrap();
    write(&at.path().join("link"), Kind::Export, b"new").unwrap();
    assert_eq!(texts(at.path()), ["link=new", "mine=new", "mine.bak=work"]);
    Folder::new(at.path()).write("link", "newer").unwrap();
    assert_eq!(texts(at.path()), ["link=newer", "link.bak=new", "mine=new", "mine.bak=work"]);
}

/// `staff/ci/files` has the case of a group that the writer may not choose.
#[cfg(unix)]
#[test]
fn a_replaced_file_keeps_its_mode_and_its_group() {
    use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};

    use laboutput::{Access, Change, change_files};
    use rustix::process::getgroups;

    let at = tempfile::tempdir().unwrap();
    let file = at.path().join("shared");
    fs::write(&file, "").unwrap();
    let usual = file.metadata().unwrap().gid();
    // Root may choose any group. A user who has only one checks the mode alone.
    let mut groups = getgroups().unwrap().into_iter().map(|group| group.as_raw()).chain([usual + 1]);
    let group =
        groups.find(|&group| group != usual && chown(&file, None, Some(group)).is_ok()).unwrap_or(usual);
    fs::set_permissions(&file, PermissionsExt::from_mode(0o660)).unwrap();
    let assert_kept = |text: &str| {
        let found = file.metadata().unwrap();
        assert_eq!((found.mode() & 0o7777, found.gid()), (0o660, group), "{text}");
        assert!(fs::read_to_string(&file).unwrap().starts_with(text));
    };

    write(&file, Kind::Diagram, b"named").unwrap();
    assert_kept("named");
    Folder::new(at.path()).write("shared", "listed").unwrap();
    assert_kept("listed");
    let change =
        |file: &Path| Change { file: file.into(), content: Some(b"changed"), access: Access::Private };
    fs::create_dir(at.path().join("folder")).unwrap();
    let error = change_files(at.path(), &[change(&file), change(&at.path().join("folder"))]).unwrap_err();
    assert!(error.is_rolled_back());
    assert_kept("listed");
    change_files(at.path(), &[change(&file)]).unwrap();
    assert_kept("changed");
}
