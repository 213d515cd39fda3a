//! The generated regions of a chapter, each between `<!-- kit: WHAT -->` and `<!-- kit: end -->`.
//!
//! They are written into the Markdown instead of being included by mdBook, because many people read the book on a
//! code-hosting site.

use std::collections::BTreeMap;

use lab::Error;

/// How the marker before a region begins.
pub(crate) const BEGIN: &str = "<!-- kit: ";
const MARK_END: &str = " -->";
/// The marker after a region.
pub(crate) const END: &str = "<!-- kit: end -->";

/// The path of the chapters folder within the kit.
pub const CHAPTERS: &str = "handouts/src";

/// Replaces each region of the chapter `name` with the text that `make` returns for its marker; `None` leaves it
/// unchanged.
///
/// A region that starts on the line after its marker is a block; any other is inline.
///
/// # Errors
///
/// If `make` fails, or if the markers are unbalanced.
pub fn rewritten(
    name: &str,
    text: &str,
    mut make: impl FnMut(&str) -> Result<Option<String>, Error>,
) -> Result<String, Error> {
    let (mut fresh, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once(BEGIN) {
        let misfit = |why: &str| {
            let line = text[..text.len() - after.len()].lines().count();
            Error::Kit(format!("{name}, line {line}: {why}"))
        };
        let (what, content) = after.split_once(MARK_END).ok_or_else(|| misfit("unterminated marker"))?;
        if what == "end" {
            return Err(misfit("an end marker has no start marker"));
        }
        let (old, after) = content.split_once(END).ok_or_else(|| misfit("a region has no end marker"))?;
        if old.contains(BEGIN) {
            return Err(misfit("a region starts inside another"));
        }
        let made = make(what)?;
        fresh += &[before, BEGIN, what, MARK_END].concat();
        let Some(made) = made else {
            fresh += &[old, END].concat();
            rest = after;
            continue;
        };
        if old.starts_with('\n') {
            // Inside a list, the region takes the indentation of its marker.
            let indent = before.rsplit('\n').next().unwrap_or_default();
            let line = |line: &str| if line.is_empty() { "\n".into() } else { format!("\n{indent}{line}") };
            fresh.extend(made.trim_end().lines().map(line));
            fresh += &format!("\n{indent}");
        } else {
            fresh += made.trim_end();
        }
        fresh += END;
        rest = after;
    }
    Ok(fresh + rest)
}

/// The text of each region, keyed by marker, without the indentation of any enclosing list.
pub fn texts(chapter: &str) -> BTreeMap<&str, String> {
    let mut texts = BTreeMap::new();
    for piece in chapter.split(END) {
        let Some((before, part)) = piece.rsplit_once(BEGIN) else { continue };
        let Some((what, text)) = part.split_once(MARK_END) else { continue };
        let indent = before.rsplit('\n').next().unwrap_or_default();
        let lines = text.trim_end().split('\n').map(|line| line.strip_prefix(indent).unwrap_or(line));
        texts.insert(what, lines.collect::<Vec<_>>().join("\n").trim_start_matches('\n').into());
    }
    texts
}

/// A paragraph with the text of its regions removed and the markers kept.
pub fn without_texts(paragraph: &str) -> String {
    let (mut kept, mut rest) = (String::new(), paragraph);
    while let Some((before, (what, after))) =
        rest.split_once(BEGIN).and_then(|(before, part)| Some((before, part.split_once(MARK_END)?)))
    {
        kept += &[before, BEGIN, what, MARK_END].concat();
        rest = after.split_once(END).map_or(after, |(_, rest)| rest);
    }
    kept + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_get_the_text_that_belongs_to_their_marks_and_all_else_stays() {
        let text =
            "a <!-- kit: one -->1<!-- kit: end --> b\n<!-- kit: two three -->\nold\n<!-- kit: end -->\nc\n";
        let fresh = rewritten("it", text, |what| Ok(Some(format!("[{what}]\n")))).unwrap();
        assert_eq!(
            fresh,
            "a <!-- kit: one -->[one]<!-- kit: end --> b\n<!-- kit: two three -->\n[two three]\n<!-- kit: end \
             -->\nc\n"
        );
        assert_eq!(rewritten("it", &fresh, |what| Ok(Some(format!("[{what}]")))).unwrap(), fresh);
        assert_eq!(rewritten("it", &fresh, |_| Ok(None)).unwrap(), fresh);
        let item = "1. a\n\n   <!-- kit: one -->\n   <!-- kit: end -->\n";
        let expected = "1. a\n\n   <!-- kit: one -->\n   b\n\n   c\n   <!-- kit: end -->\n";
        assert_eq!(rewritten("it", item, |_| Ok(Some("b\n\nc\n".into()))).unwrap(), expected);
        assert_eq!(texts(expected), BTreeMap::from([("one", "b\n\nc".into())]));
        assert_eq!(texts("a <!-- kit: x -->1<!-- kit: end --> b"), BTreeMap::from([("x", "1".into())]));
    }

    #[test]
    fn marks_that_do_not_fit_together_are_named_with_their_line() {
        let said = |text| rewritten("it", text, |_| Ok(Some(String::new()))).unwrap_err().to_string();
        assert!(said("\n<!-- kit: one -->").contains("it, line 2: a region has no end marker"));
        assert!(said("<!-- kit: end -->").contains("it, line 1: an end marker has no start marker"));
        let nested = "<!-- kit: one --><!-- kit: two --><!-- kit: end -->";
        assert!(said(nested).contains("a region starts inside another"));
    }
}
