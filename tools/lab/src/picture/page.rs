//! Assembles the HTML page for a run.
//!
//! The page draws on a canvas, because a busy minute contains 50,000 messages and one DOM element per message would
//! stall the browser. Screen readers use the event list instead. The trace is embedded in compressed form, since
//! browsers can decompress gzip.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::theme::THEME;
use crate::run::traces::PackedTrace;

const PAGE: &str = include_str!("page/page.html");
const STYLE: &str = include_str!("page/style.css");

/// The scripts, in dependency order.
const SCRIPTS: [&str; 8] = [
    include_str!("page/words.js"),
    include_str!("page/run.js"),
    include_str!("page/groups.js"),
    include_str!("page/labels.js"),
    include_str!("page/lanes.js"),
    include_str!("page/group_lanes.js"),
    include_str!("page/panels.js"),
    include_str!("page/main.js"),
];

/// The hashes of the script and the style sheet, for the page's Content Security Policy.
const HASHES: &str = include_str!("page/hashes.txt");

/// The page for a run, as a self-contained HTML file.
pub fn page(trace: &PackedTrace) -> String {
    let (script_hash, style_hash) = HASHES.trim().split_once('\n').expect("there are two hashes");
    // The trace comes last, so that nothing in it can be mistaken for a placeholder.
    PAGE.replace("{script-hash}", script_hash)
        .replace("{style-hash}", style_hash)
        .replace("{style}", STYLE)
        .replace("{script}", &script())
        .replace("{trace}", &STANDARD.encode(trace.bytes()))
}

fn script() -> String {
    format!("const LOOK = {};\n{}", THEME.trim(), SCRIPTS.concat())
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha256};

    use super::*;

    #[test]
    fn the_page_allows_its_own_script_and_style() {
        let hash = |text: &str| format!("sha256-{}", STANDARD.encode(Sha256::digest(text)));
        let expected = format!("{}\n{}\n", hash(&script()), hash(STYLE));
        assert_eq!(HASHES, expected, "write this into tools/lab/src/picture/page/hashes.txt:\n{expected}");
    }

    #[test]
    fn the_page_is_small_and_asks_for_nothing() {
        let page = page(&PackedTrace::of("{}"));
        assert!(page.len() < 120_000, "the page takes {} bytes without a trace", page.len());
        for outside in ["http://", "https://", "src=", "@import", "url(", "fetch(", "innerHTML"] {
            assert!(!page.contains(outside), "{outside}");
        }
        assert_eq!(page.matches("</script>").count(), 2, "a script must not end its own element");
    }
}
