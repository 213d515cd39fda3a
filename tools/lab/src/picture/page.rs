//! Assembles the HTML page for a run.
//!
//! The diagram is a canvas, because a busy minute contains 50,000 messages and one DOM element per message would
//! stall the browser. Screen readers use the event list instead. The trace is embedded in compressed form, since
//! browsers can decompress gzip.

use std::fs;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sha2_const_stable::Sha256;

use super::modules::{self, Module};
use super::theme::THEME;
use crate::error::Error;
use crate::kit::Kit;
use crate::run::traces::PackedTrace;

/// Pairs each file's name with its text.
macro_rules! files {
    ($($name:literal,)*) => { &[$(($name, include_str!(concat!("page/", $name)))),*] };
}

/// The page's folder in the kit.
const FOLDER: &str = "tools/lab/src/picture/page/";

/// The files that are not scripts, in order.
const MARKUP: [&str; 4] = ["page.html", "cluster/cluster.css", "style.css", "panels/source.css"];

/// All of the page's files.
const FILES: &[(&str, &str)] = files![
    "page.html",
    "style.css",
    "cluster/cluster.css",
    "panels/source.css",
    "cluster/logs.js",
    "cluster/ring.js",
    "cluster/shards.js",
    "diagram/diagram.js",
    "diagram/group_lanes.js",
    "diagram/labels.js",
    "diagram/lanes.js",
    "diagram/scales.js",
    "diagram/view.js",
    "dom.js",
    "keys.js",
    "main.js",
    "model/actions.js",
    "model/address.js",
    "model/causality.js",
    "model/clients.js",
    "model/cluster.js",
    "model/execution.js",
    "model/file.js",
    "model/groups.js",
    "model/hits.js",
    "model/lock.js",
    "model/network.js",
    "model/rebase.js",
    "model/run.js",
    "model/selection.js",
    "model/state.js",
    "model/steps.js",
    "model/traced_run.js",
    "model/variables.js",
    "page.js",
    "panels/details.js",
    "panels/events.js",
    "panels/finder.js",
    "panels/header.js",
    "panels/hit_list.js",
    "panels/inspector.js",
    "panels/listing.js",
    "panels/report.js",
    "panels/sidebar.js",
    "panels/source.js",
    "panels/stack.js",
    "panels/timeline.js",
    "player.js",
    "stepping.js",
    "words.js",
];

/// The page for a run, as a self-contained HTML file.
pub fn page(trace: &PackedTrace) -> String {
    let read = |path: &str| {
        let file = FILES.iter().find(|(name, _)| path.strip_prefix(FOLDER) == Some(name));
        let (_, text) = file.ok_or_else(|| Error::Kit(format!("{path} is not in `FILES`")))?;
        Ok(without_comments(text))
    };
    let files = gather(&format!("{FOLDER}main.js"), &[], &read).expect("a test has assembled this page");
    assemble(&files, "none", &embedded(trace))
}

/// The paths and the texts of a page's files: its markup, the `extra` ones, and the modules that `entry` needs.
fn gather(
    entry: &str,
    extra: &[&str],
    read: &dyn Fn(&str) -> Result<String, Error>,
) -> Result<Vec<(String, String)>, Error> {
    let mut files = Vec::new();
    let own = MARKUP.map(|name| format!("{FOLDER}{name}"));
    for path in own.iter().map(String::as_str).chain(extra.iter().copied()) {
        files.push((path.to_owned(), read(path)?));
    }
    files.extend(modules::in_order(entry, read)?.into_iter().map(|module| (module.path, module.body)));
    Ok(files)
}

/// Leaves out indentation, and the lines that have only a JavaScript comment. With the types, these are a fifth of a page.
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
            code += trimmed;
            code.push('\n');
        }
    }
    code
}

/// The page without a run, which starts with the module `entry`, and may make requests to its server. `extra` has further style
/// sheets and scripts. All files are read from the kit, so editing them needs no rebuild.
///
/// # Errors
///
/// If a file cannot be read.
pub fn served_page(kit: &Kit, entry: &str, extra: &[&str]) -> Result<String, Error> {
    Ok(assemble(&gather(entry, extra, &|path| read_in(kit, path))?, "self", ""))
}

/// The modules that `entry` needs, in order, and then itself.
///
/// # Errors
///
/// If a file cannot be read.
pub fn modules_of(kit: &Kit, entry: &str) -> Result<Vec<Module>, Error> {
    modules::in_order(entry, &|path| read_in(kit, path))
}

fn read_in(kit: &Kit, path: &str) -> Result<String, Error> {
    let file = kit.root().join(path);
    fs::read_to_string(&file).map_err(|error| Error::file("read", &file, &error))
}

/// A trace in the form that the page reads.
pub fn embedded(trace: &PackedTrace) -> String {
    STANDARD.encode(trace.bytes())
}

fn assemble(files: &[(String, String)], connect: &str, trace: &str) -> String {
    let all = |extension: &str| -> String {
        let chosen = files.iter().filter(|(name, _)| name.ends_with(extension));
        chosen.map(|(_, text)| text.as_str()).collect()
    };
    let script = format!("const LOOK = {};\n{}", THEME.trim(), all("js"));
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
        for (tag, start) in [("script", "<script type=\"module\">"), ("style", "<style>")] {
            let (_, rest) = page.split_once(start).unwrap();
            let (content, _) = rest.split_once(&format!("</{tag}>")).unwrap();
            assert!(page.contains(&format!("{tag}-src '{}'", policy_hash(content))), "{tag}");
        }
    }

    #[test]
    fn only_lines_without_code_are_left_out() {
        let code =
            "/** @type {Row} */ (row).top = 1; // kept\n*walk() {}\n/** @type {A} */ (a) = b; /* c */\n";
        assert_eq!(without_comments(&format!("// a\r\n/**\n * b\n */\n  /** c */\n  {code}")), code);
    }

    #[test]
    fn the_page_is_small_and_asks_for_nothing() {
        let page = page(&PackedTrace::of("{}"));
        assert!(page.contains("connect-src 'none'"));
        // A namespace is only a name.
        let page = page.replace("http://www.w3.org/2000/svg", "");
        assert!(page.len() < 280_000, "the page takes {} bytes without a trace", page.len());
        for outside in ["http://", "https://", "src=", "@import", "import ", "url(", "fetch(", "innerHTML"] {
            assert!(!page.contains(outside), "{outside}");
        }
        assert_eq!(page.matches("</script>").count(), 2, "a script must not end its own element");
    }
}
