//! Checks each count in the README against the files that it counts.

use std::fs;
use std::path::{Path, PathBuf};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// A file's text on one line, so that a phrase is found wherever its lines break.
fn words_of(path: &str) -> String {
    let text = fs::read_to_string(root().join(path)).expect("the file exists");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn assert_says(path: &str, phrase: &str) {
    assert!(words_of(path).contains(phrase), "{path} should say: {phrase}");
}

/// True if a variant, which is a patch or a folder, declares tests that it loses.
fn declares_losses(variant: &Path) -> bool {
    if variant.is_dir() {
        let entries = fs::read_dir(variant).expect("it is a folder");
        return entries.map(|entry| entry.expect("it can be read").path()).any(|file| declares_losses(&file));
    }
    let text = fs::read_to_string(variant).expect("it is text");
    text.lines().any(|line| line.starts_with("loses:") || line.starts_with("//! loses:"))
}

#[test]
fn it_counts_the_variants() {
    let entries = fs::read_dir(root().join("staff/variants")).expect("there are variants");
    let variants: Vec<PathBuf> = entries.map(|entry| entry.expect("it can be read").path()).collect();
    let all = variants.len();
    let losing = variants.iter().filter(|variant| declares_losses(variant)).count();
    assert_says("README.md", &format!("Of {all} alternatives to the reference, {} pass", all - losing));
    assert_says("README.md", &format!("The other {losing} are"));
}

#[test]
fn it_names_the_oldest_rust_like_the_other_pages() {
    for page in ["README.md", "docs/platforms.md", "handouts/src/about.md"] {
        assert_says(page, &format!("Rust {} or later", env!("CARGO_PKG_RUST_VERSION")));
    }
}

#[test]
fn it_is_above_etcd_with_that_many_clients() {
    let readme = words_of("README.md");
    let (before, _) = readme.split_once(" clients and a release build").expect("it compares with etcd");
    let clients = before.rsplit(' ').next().unwrap_or_default();
    let benchmarks = words_of("docs/benchmarks.md");
    for operation in ["writes", "reads"] {
        let (_, row) =
            benchmarks.split_once(&format!("| {clients} | {operation} |")).expect("it was measured");
        // The ratio follows the two throughputs.
        let ratio = row.split('|').nth(2).expect("the row has a ratio");
        let ratio: f64 = ratio.trim().parse().expect("the ratio is a number");
        assert!(ratio > 1.0, "with {clients} clients, the ratio for {operation} is {ratio}");
    }
}
