//! Assembles the HTML page for a run.
//!
//! The diagram is a canvas, because a busy minute contains 50,000 messages and one DOM element per message would
//! stall the browser. Screen readers use the event list instead. The trace is embedded in compressed form, since
//! browsers can decompress gzip.

use std::fs;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sha2_const_stable::Sha256;

use super::theme::THEME;
use crate::error::Error;
use crate::kit::Kit;
use crate::run::traces::PackedTrace;

/// Pairs each file's name with its text.
macro_rules! files {
    ($($name:literal,)*) => { &[$(($name, include_str!(concat!("page/", $name)))),*] };
}

/// The page's files, in dependency order. `handouts/player.html` lists those that the book needs.
const FILES: &[(&str, &str)] = files![
    "page.html",
    "cluster/cluster.css",
    "style.css",
    "panels/source.css",
    "dom.js",
    "words.js",
    "model/file.js",
    "model/run.js",
    "model/variables.js",
    "model/execution.js",
    "model/steps.js",
    "model/hits.js",
    "model/cluster.js",
    "model/network.js",
    "model/clients.js",
    "model/causality.js",
    "model/groups.js",
    "cluster/ring.js",
    "cluster/logs.js",
    "diagram/scales.js",
    "diagram/view.js",
    "diagram/labels.js",
    "diagram/lanes.js",
    "diagram/group_lanes.js",
    "diagram/diagram.js",
    "panels/timeline.js",
    "panels/inspector.js",
    "panels/listing.js",
    "panels/stack.js",
    "panels/hit_list.js",
    "panels/finder.js",
    "panels/source.js",
    "panels/details.js",
    "panels/events.js",
    "panels/report.js",
    "panels/sidebar.js",
    "player.js",
    "keys.js",
    "address.js",
    "main.js",
];

/// The page for a run, as a self-contained HTML file.
pub fn page(trace: &PackedTrace) -> String {
    let files: Vec<(&str, String)> =
        FILES.iter().map(|&(name, text)| (name, without_comments(text))).collect();
    assemble(&files, "none", &embedded(trace))
}

/// Leaves out the lines that have only a JavaScript comment. With the types, these are a fifth of a page.
fn without_comments(text: &str) -> String {
    let mut code = String::new();
    let mut is_in_block = false;
    for line in text.lines() {
        let trimmed = line.trim();
        if is_in_block || trimmed == "/**" {
            is_in_block = trimmed != "*/";
            continue;
        }
        let is_annotation =
            trimmed.starts_with("/**") && trimmed.split_once("*/").is_some_and(|(_, rest)| rest.is_empty());
        if !is_annotation && !trimmed.starts_with("//") {
            code += line;
            code.push('\n');
        }
    }
    code
}

/// The page without a run, extended by the scripts and style sheets in `extra`, which may make requests to its server.
/// All files are read from the kit, so editing them needs no rebuild.
///
/// # Errors
///
/// If a file cannot be read.
pub fn served_page(kit: &Kit, extra: impl Iterator<Item = PathBuf>) -> Result<String, Error> {
    let own = FILES.iter().map(|(name, _)| kit.root().join("tools/lab/src/picture/page").join(name));
    let read = |file: PathBuf| match fs::read_to_string(&file) {
        Ok(text) => Ok((file, text)),
        Err(error) => Err(Error::file("read", &file, &error)),
    };
    Ok(assemble(&own.chain(extra).map(read).collect::<Result<Vec<_>, _>>()?, "self", ""))
}

/// A trace in the form that the page reads.
pub fn embedded(trace: &PackedTrace) -> String {
    STANDARD.encode(trace.bytes())
}

fn assemble(files: &[(impl AsRef<Path>, impl AsRef<str>)], connect: &str, trace: &str) -> String {
    let all = |extension: &str| -> String {
        let chosen = files.iter().filter(|(name, _)| name.as_ref().extension() == Some(extension.as_ref()));
        chosen.map(|(_, text)| text.as_ref()).collect()
    };
    let script = format!("\"use strict\";\nconst LOOK = {};\n{}", THEME.trim(), all("js"));
    // A browser normalizes line endings before it computes a hash.
    let [script, style] = [script, all("css")].map(|text| text.replace("\r\n", "\n"));
    // The trace comes last, so that nothing in it can be mistaken for a placeholder.
    all("html")
        .replace("{connect}", connect)
        .replace("{script-hash}", &policy_hash(&script))
        .replace("{style-hash}", &policy_hash(&style))
        .replace("{style}", &style)
        .replace("{script}", &script)
        .replacen("{trace}", trace, 1)
}

/// The value with which a Content Security Policy allows an inline script or style sheet.
fn policy_hash(text: &str) -> String {
    format!("sha256-{}", STANDARD.encode(Sha256::new().update(text.as_bytes()).finalize()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_allows_its_own_script_and_style() {
        // The test vector of FIPS 180-2, appendix B.1.
        assert_eq!(policy_hash("abc"), "sha256-ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0=");
        let page = page(&PackedTrace::of("{}"));
        for tag in ["script", "style"] {
            let (_, rest) = page.split_once(&format!("<{tag}>")).unwrap();
            let (content, _) = rest.split_once(&format!("</{tag}>")).unwrap();
            assert!(page.contains(&format!("{tag}-src '{}'", policy_hash(content))), "{tag}");
        }
    }

    #[test]
    fn only_lines_without_code_are_left_out() {
        let code =
            "/** @type {Row} */ (row).top = 1; // kept\n  *walk() {}\n/** @type {A} */ (a) = b; /* c */\n";
        assert_eq!(without_comments(&format!("// a\r\n/**\n * b\n */\n  /** c */\n{code}")), code);
    }

    #[test]
    fn the_page_is_small_and_asks_for_nothing() {
        let page = page(&PackedTrace::of("{}"));
        assert!(page.contains("connect-src 'none'"));
        // A namespace is only a name.
        let page = page.replace("http://www.w3.org/2000/svg", "");
        assert!(page.len() < 280_000, "the page takes {} bytes without a trace", page.len());
        for outside in ["http://", "https://", "src=", "@import", "url(", "fetch(", "innerHTML"] {
            assert!(!page.contains(outside), "{outside}");
        }
        assert_eq!(page.matches("</script>").count(), 2, "a script must not end its own element");
    }
}
