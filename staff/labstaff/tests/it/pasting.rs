//! Checks that the commands on every page can be pasted into zsh, bash, Windows PowerShell 5.1 and cmd.
//!
//! `docs/book.md` states the rules.

use std::path::PathBuf;

use crate::support::{read, workspace};

/// The programs that a student has on every platform. Windows has included `tar` and OpenSSH since 2018.
const PROGRAMS: [&str; 8] = ["cargo", "cd", "git", "raftlab", "rustup", "scp", "ssh", "tar"];

/// The languages of blocks for one kind of shell, each with the words that tell a reader so.
const SHELLS: [(&str, &[&str]); 2] =
    [("bash", &["Linux", "macOS", "POSIX shell"]), ("powershell", &["PowerShell"])];

/// The languages of blocks without commands. Any other language is a mistake, which would hide a block from this test.
const OTHER_LANGUAGES: [&str; 6] = ["json", "rust", "rust,ignore", "text", "text,pseudocode", "toml"];

/// Why a command does not mean the same in all four shells.
fn obstacle(command: &str) -> Option<String> {
    let program = command.split(' ').next().unwrap_or_default();
    if !PROGRAMS.contains(&program) {
        return Some(format!("not every shell can run `{program}`"));
    }
    let mut is_quoted = false;
    for letter in command.chars() {
        is_quoted ^= letter == '"';
        let is_safe = if is_quoted {
            !"$`%!\\".contains(letter)
        } else {
            letter.is_alphanumeric() || " \"-_./:=,+".contains(letter)
        };
        if !is_safe {
            return Some(format!("a shell interprets `{letter}`"));
        }
    }
    None
}

fn has_comment(command: &str) -> bool {
    command.split_whitespace().any(|word| word.starts_with('#'))
}

/// True for code in a sentence or a table that runs Cargo or Git with arguments. A synopsis, with `[OPTIONS]`, is not for pasting.
fn is_command(code: &str) -> bool {
    let mut words = code.split(' ').skip_while(|word| word.contains('='));
    matches!(words.next(), Some("cargo" | "git")) && words.next().is_some() && !code.contains(" [")
}

/// What is wrong with a line of a block. `context` is what a reader has been told about the block.
fn fault_in_block(language: &str, line: &str, context: &str) -> Option<String> {
    if let Some((_, names)) = SHELLS.iter().find(|(shell, _)| *shell == language) {
        if has_comment(line) {
            return Some("it has a comment".into());
        }
        let is_named = names.iter().any(|name| context.contains(name));
        return (!is_named).then(|| format!("the text above it must say one of {names:?}"));
    }
    match language {
        "sh" if line.is_empty() => None,
        "sh" => obstacle(line),
        "console" => obstacle(line.strip_prefix("$ ")?),
        _ if OTHER_LANGUAGES.contains(&language) => None,
        _ => Some(format!("its block has the unknown language `{language}`")),
    }
}

/// The lines of a page that cannot be pasted, each as its number and the reason.
fn faults(page: &str) -> Vec<String> {
    let introduction = page.split("\n## ").next().unwrap_or_default();
    let assumes_posix = introduction.contains("POSIX shell");
    let mut faults = Vec::new();
    let mut paragraph = String::new();
    let mut previous = "";
    let mut block = None;
    for (index, line) in page.lines().map(str::trim).enumerate() {
        let mut report =
            |fault: Option<String>| faults.extend(fault.map(|why| format!("{}: {why}", index + 1)));
        if let Some(language) = line.strip_prefix("```") {
            block = if block.is_none() { Some(language) } else { None };
        } else if let Some(language) = block {
            report(fault_in_block(language, line, &format!("{introduction}\n{paragraph}")));
        } else if !line.is_empty() {
            if previous.is_empty() {
                paragraph.clear();
            }
            paragraph += &format!("{line} ");
            for code in line.split('`').skip(1).step_by(2) {
                if is_command(code) && !assumes_posix {
                    report(obstacle(code));
                }
            }
        }
        previous = line;
    }
    faults
}

/// The Markdown files of the repository, except a course's own, and the samples of earlier releases.
fn pages() -> Vec<PathBuf> {
    let mut pages = Vec::new();
    let mut folders = vec![workspace()];
    while let Some(folder) = folders.pop() {
        for entry in folder.read_dir().expect("the folder can be read") {
            let entry = entry.expect("the folder can be read");
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.ends_with(".md") {
                pages.push(entry.path());
            } else if entry.path().is_dir()
                && !name.starts_with('.')
                && !["for-students", "released", "target"].contains(&&*name)
            {
                folders.push(entry.path());
            }
        }
    }
    pages
}

#[test]
fn every_command_on_a_page_can_be_pasted() {
    let pages = pages();
    assert!(pages.iter().any(|page| page.ends_with("handouts/src/zh/debugging.md")));
    let mut all = Vec::new();
    for page in pages {
        for fault in faults(&read(&page)) {
            all.push(format!("{}:{fault}", page.display()));
        }
    }
    assert!(all.is_empty(), "see \"Commands\" in docs/book.md:\n{}", all.join("\n"));
}

#[test]
fn each_kind_of_fault_is_found() {
    let page = |above: &str, language: &str, line: &str| {
        faults(&format!("# Title\n\n## Section\n\n{above}\n\n```{language}\n{line}\n```\n"))
    };
    for command in [
        "cargo lab watch   # grades",
        "# First commit.",
        "git add . && git commit",
        "LAB_SEED=7 cargo test",
        "rm -rf ../new-kit",
        "cargo test \\",
        "cargo lab export csv out >class.csv",
        "git commit -m 'Update'",
        "git push \"$KIT_URL\"",
    ] {
        assert_eq!(page("On Linux:", "sh", command).len(), 1, "{command}");
        assert_eq!(page("Run:", "console", &format!("$ {command}")).len(), 1, "{command}");
        assert_eq!(page("Run:", "bash", command).len(), 1, "{command}");
        assert_eq!(page("On Linux:", "bash", command).is_empty(), !command.contains('#'), "{command}");
    }
    assert_eq!(page("Run:", "shell", "cargo lab").len(), 1);
    assert_eq!(page("Run `git init && git add .`, or `A=1 cargo test`.", "text", "").len(), 2);
    assert_eq!(page("Run `cargo lab`:", "sh", "git commit -m \"2A (it's done)\""), [""; 0]);
}
