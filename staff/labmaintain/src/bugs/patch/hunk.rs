//! Parses anchored hunks and applies them to a file.

use std::ops::Range;

use super::anchor::Outline;

/// Why a patch does not apply.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Rejection {
    /// The zero-based index of the offending line within the hunks.
    pub(super) line: usize,
    pub(super) why: String,
}

struct Hunk<'a> {
    /// The line number of its `@@` header.
    line: usize,
    anchor: &'a str,
    /// The context and the removed lines.
    old: Vec<&'a str>,
    /// Ranges of `old`, and the lines that replace them.
    edits: Vec<(Range<usize>, Vec<&'a str>)>,
}

/// Applies the hunks in `text` to `source`.
pub(super) fn apply(source: &str, text: &str) -> Result<String, Rejection> {
    let outline = Outline::of(source);
    let mut edits = Vec::new();
    for hunk in parse(text)? {
        let start = hunk.locate(&outline).map_err(|why| Rejection { line: hunk.line, why })?;
        edits.extend(
            hunk.edits.into_iter().map(|(old, new)| (start + old.start..start + old.end, new, hunk.line)),
        );
    }
    edits.sort_by_key(|(old, ..)| (old.start, old.end));
    let (mut lines, mut copied) = (Vec::new(), 0);
    for (old, new, line) in edits {
        if old.start < copied {
            return Err(Rejection { line, why: "this hunk overlaps another; merge them".into() });
        }
        lines.extend(&outline.lines[copied..old.start]);
        lines.extend(new);
        copied = old.end;
    }
    lines.extend(&outline.lines[copied..]);
    Ok(lines.into_iter().flat_map(|line: &str| [line, "\n"]).collect())
}

fn parse(text: &str) -> Result<Vec<Hunk<'_>>, Rejection> {
    let mut hunks: Vec<Hunk<'_>> = Vec::new();
    for (number, line) in text.trim_end_matches(['\r', '\n']).lines().enumerate() {
        let reject = |why: &str| Rejection { line: number, why: why.into() };
        if let Some(anchor) = line.strip_prefix("@@") {
            hunks.push(Hunk { line: number, anchor: anchor.trim(), old: Vec::new(), edits: Vec::new() });
            continue;
        }
        let hunk = hunks.last_mut().ok_or_else(|| reject("expected `@@` after the file's name"))?;
        let end = hunk.old.len();
        // Editors strip the space from a blank context line.
        match line.split_at_checked(1) {
            Some((" ", content)) => hunk.old.push(content),
            None if line.is_empty() => hunk.old.push(""),
            Some(("-", content)) => {
                hunk.old.push(content);
                hunk.edits.push((end..end + 1, Vec::new()));
            }
            Some(("+", content)) => hunk.edits.push((end..end, vec![content])),
            _ => return Err(reject("a line of a hunk must begin with a space, `-` or `+`")),
        }
    }
    if hunks.is_empty() {
        return Err(Rejection { line: 0, why: "expected `@@` after the file's name".into() });
    }
    Ok(hunks)
}

impl Hunk<'_> {
    /// The line of the file at which this hunk matches.
    fn locate(&self, outline: &Outline<'_>) -> Result<usize, String> {
        if self.edits.is_empty() {
            return Err("this hunk changes nothing".into());
        }
        let Some(first) = self.old.first() else { return Err("this hunk needs a line of context".into()) };
        let scope = if self.anchor.is_empty() { "the file".into() } else { format!("`{}`", self.anchor) };
        match outline.find(self.anchor, &self.old).as_deref() {
            None => Err(format!("there is no {scope}; correct the anchor")),
            Some([start]) => Ok(*start),
            Some([]) => {
                let is_missing =
                    |line: &&&str| outline.find(self.anchor, &[line]).is_some_and(|at| at.is_empty());
                let line = self.old.iter().find(is_missing).unwrap_or(first).trim();
                Err(format!("no match in {scope}; update the hunk at `{line}`"))
            }
            Some(all) => Err(format!("{} matches in {scope}; add a line of context", all.len())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "\
/// Votes.
pub(super) fn vote() {
    save();
    reply();
}

fn append() {
    save();
    send();
    save();
}
";

    #[test]
    fn a_hunk_applies_in_its_anchor_whatever_else_has_changed() {
        let hunk = "@@ fn vote\n-    save();\n+    skip();\n";
        assert_eq!(apply(SOURCE, hunk).unwrap(), SOURCE.replacen("save", "skip", 1));
        let edited = format!("fn new() {{\n    save();\n}}\n\n{}", SOURCE.replace("reply", "answer"));
        assert_eq!(
            apply(&edited, hunk).unwrap(),
            edited.replace("save();\n    answer", "skip();\n    answer")
        );
    }

    #[test]
    fn a_reworded_comment_still_matches_beside_code_but_not_alone() {
        let hunk = "@@ fn vote\n-/// Casts a vote.\n";
        let with_code = format!("{hunk} pub(super) fn vote() {{\n");
        assert_eq!(apply(SOURCE, &with_code).unwrap(), SOURCE.replace("/// Votes.\n", ""));
        assert!(apply(SOURCE, hunk).unwrap_err().why.starts_with("no match"));
    }

    #[test]
    fn hunks_match_the_original_in_any_order() {
        let hunks =
            "@@ fn append\n     send();\n+    one();\n+    two();\n@@\n-/// Votes.\n@@\n }\n\n+// Next.\n";
        let expected =
            SOURCE.replace("/// Votes.\n", "").replace("send();", "send();\n    one();\n    two();");
        assert_eq!(apply(SOURCE, hunks).unwrap(), expected.replace("fn append", "// Next.\nfn append"));
    }

    #[test]
    fn a_rejection_names_the_line_and_the_reason() {
        for (hunks, line, why) in [
            ("@@ fn append\n-    save();\n", 0, "2 matches in `fn append`; add a line of context"),
            ("@@\n-    save();\n", 0, "3 matches in the file; add a line of context"),
            (
                "@@ fn vote\n     save();\n-    send();\n",
                0,
                "no match in `fn vote`; update the hunk at `send();`",
            ),
            ("@@ fn vot\n-    save();\n", 0, "there is no `fn vot`; correct the anchor"),
            ("@@ fn vote\n+    save();\n", 0, "this hunk needs a line of context"),
            ("@@ fn vote\n     save();\n", 0, "this hunk changes nothing"),
            ("@@\n-    send();\n@@\n-    send();\n", 2, "this hunk overlaps another; merge them"),
            ("@@\nsend();\n", 1, "a line of a hunk must begin with a space, `-` or `+`"),
            ("-    send();\n", 0, "expected `@@` after the file's name"),
            ("", 0, "expected `@@` after the file's name"),
        ] {
            assert_eq!(apply(SOURCE, hunks), Err(Rejection { line, why: why.into() }), "{hunks}");
        }
    }
}
