//! `cargo lab book`: builds the book with mdBook and opens it. Installs mdBook on first use.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::build::launch;
use crate::error::Error;
use crate::kit::{FIRST_PAGE, Kit};
use crate::os::browser;
use crate::terminal::progress::Progress;
use crate::terminal::{interrupt, put, say};

/// The version to install. It must build with the kit's minimum Rust version.
const MDBOOK_VERSION: &str = "0.5.2";

/// The folders of the English and Chinese books, relative to the kit.
const BOOKS: [&str; 2] = ["handouts", "handouts/zh"];

/// Builds the book in the target folder, and opens it if `open` is set. Prints its path in either case.
///
/// # Errors
///
/// If mdBook cannot be installed, or fails.
pub(crate) fn run(kit: &Kit, open: bool, in_chinese: bool) -> Result<(), Error> {
    let mdbook = find_or_install(kit)?;
    // The Chinese book goes into a subfolder of the English one, where the links expect it. mdBook clears its output
    // folder, so the English book is built first.
    let place = place(kit);
    let chinese = place.join("zh");
    build(kit, &mdbook, BOOKS[0], &place)?;
    build(kit, &mdbook, BOOKS[1], &chinese)?;
    let page = if in_chinese { chinese } else { place }.join("index.html");
    let what = if open && browser::open(&page) { "opening" } else { "the book is in" };
    put(format_args!("{what} {}\n", page.display()));
    Ok(())
}

/// The folder for the book. mdBook empties it, and in a shared target folder, `book` could be anyone's.
fn place(kit: &Kit) -> PathBuf {
    let is_own = launch::kit_around(kit.target()).is_some();
    kit.target().join(if is_own { "book" } else { "lab/book" })
}

/// The user's own mdBook if it is compatible, or else a copy in the target folder.
fn find_or_install(kit: &Kit) -> Result<PathBuf, Error> {
    let root = kit.target().join(format!("mdbook-{MDBOOK_VERSION}"));
    let copy = root.join("bin").join(format!("mdbook{}", env::consts::EXE_SUFFIX));
    let own = Command::new("mdbook").arg("--version").output();
    if own.is_ok_and(|output| {
        output.status.success() && is_compatible(&String::from_utf8_lossy(&output.stdout))
    }) {
        return Ok("mdbook".into());
    }
    if !copy.is_file() {
        install(kit, &root)?;
    }
    Ok(copy)
}

/// True if the output of `mdbook --version` has the major and minor version of [`MDBOOK_VERSION`]. The book's scripts
/// rely on element IDs that differ in other versions.
fn is_compatible(output: &str) -> bool {
    let version = output.trim_start_matches(|letter: char| !letter.is_ascii_digit());
    version.split('.').take(2).eq(MDBOOK_VERSION.split('.').take(2))
}

/// Installs mdBook into `root`. Cargo shows its own progress.
fn install(kit: &Kit, root: &Path) -> Result<(), Error> {
    say(format_args!(
        "Installing mdBook, which renders the book, into the target folder.\n\
         This takes a few minutes, once. Meanwhile, you can read {FIRST_PAGE}"
    ));
    let mut cargo = kit.cargo();
    // Building in the kit's target folder would lock it, and block `cargo lab test`.
    cargo.env_remove("CARGO_TARGET_DIR").env_remove("CARGO_BUILD_BUILD_DIR");
    cargo.args(["install", "mdbook", "--locked", "--version", MDBOOK_VERSION, "--root"]).arg(root);
    // Optimizations, the web server and the file watcher would only lengthen the wait.
    cargo.args(["--debug", "--no-default-features", "--features", "search"]);
    // Cargo would otherwise tell the user to add the folder to PATH.
    let path = env::var_os("PATH").unwrap_or_default();
    if let Ok(path) = env::join_paths(env::split_paths(&path).chain([root.join("bin")])) {
        cargo.env("PATH", path);
    }
    let status = cargo.status().map_err(|error| Error::Kit(format!("cannot run cargo: {error}")))?;
    if status.success() {
        Ok(())
    } else if interrupt::requested() {
        Err(Error::Interrupted("interrupted; mdBook was not installed".into()))
    } else {
        Err(Error::Kit(format!(
            "cargo could not install mdBook; see its output above.\n\
             Check your network connection and try again, or read the book as Markdown,\n\
             starting with {FIRST_PAGE}"
        )))
    }
}

fn build(kit: &Kit, mdbook: &Path, book: &str, place: &Path) -> Result<(), Error> {
    let _progress = Progress::new(format!("building the book in {book}"));
    let mut mdbook = Command::new(mdbook);
    mdbook.arg("build").arg(kit.root().join(book)).arg("--dest-dir").arg(place);
    let output = mdbook.output().map_err(|error| Error::Kit(format!("cannot run mdbook: {error}")))?;
    if !output.status.success() {
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(Error::Kit(format!("mdBook cannot build the book:\n{}", said.trim_end())));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::os::disk;

    #[test]
    fn only_the_kits_own_target_folder_has_the_book_at_its_top() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        for file in ["tests/catalog.toml", "target/CACHEDIR.TAG", "scratch/book/chapter-1.tex"] {
            disk::write(&root.join(file), "").unwrap();
        }
        assert_eq!(place(&Kit::at(root.into(), root.join("target"))), root.join("target/book"));
        assert_eq!(place(&Kit::at(root.into(), root.join("scratch"))), root.join("scratch/lab/book"));
    }

    #[test]
    fn only_the_patch_version_of_mdbook_may_differ() {
        assert!(is_compatible("mdbook v0.5.0\n") && is_compatible("mdbook v0.5.12\n"));
        for output in ["mdbook v0.4.52\n", "mdbook v0.50.2\n", "mdbook v1.5.2\n", ""] {
            assert!(!is_compatible(output), "{output}");
        }
    }
}
