//! Assembles the HTML page for a run.
//!
//! The page draws on a canvas, because a busy minute contains 50,000 messages and one DOM element per message would
//! stall the browser. Screen readers use the event list instead. The trace is embedded in compressed form, since
//! browsers can decompress gzip.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sha2_const_stable::Sha256;

use super::theme::THEME;
use crate::run::traces::PackedTrace;

const PAGE: &str = include_str!("page/page.html");
const STYLE: &str = include_str!("page/style.css");

/// The scripts, in dependency order.
const SCRIPTS: [&str; 9] = [
    include_str!("page/words.js"),
    include_str!("page/run.js"),
    include_str!("page/groups.js"),
    include_str!("page/labels.js"),
    include_str!("page/lanes.js"),
    include_str!("page/group_lanes.js"),
    include_str!("page/panels.js"),
    include_str!("page/view.js"),
    include_str!("page/main.js"),
];

/// The page for a run, as a self-contained HTML file.
pub fn page(trace: &PackedTrace) -> String {
    let script = script();
    // The trace comes last, so that nothing in it can be mistaken for a placeholder.
    PAGE.replace("{script-hash}", &policy_hash(&script))
        .replace("{style-hash}", &policy_hash(STYLE))
        .replace("{style}", STYLE)
        .replace("{script}", &script)
        .replace("{trace}", &STANDARD.encode(trace.bytes()))
}

/// The value with which a Content Security Policy allows an inline script or style sheet.
fn policy_hash(text: &str) -> String {
    format!("sha256-{}", STANDARD.encode(Sha256::new().update(text.as_bytes()).finalize()))
}

fn script() -> String {
    format!("const LOOK = {};\n{}", THEME.trim(), SCRIPTS.concat())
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
    fn the_page_is_small_and_asks_for_nothing() {
        let page = page(&PackedTrace::of("{}"));
        assert!(page.len() < 120_000, "the page takes {} bytes without a trace", page.len());
        for outside in ["http://", "https://", "src=", "@import", "url(", "fetch(", "innerHTML"] {
            assert!(!page.contains(outside), "{outside}");
        }
        assert_eq!(page.matches("</script>").count(), 2, "a script must not end its own element");
    }
}
