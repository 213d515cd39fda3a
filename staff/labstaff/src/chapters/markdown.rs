//! Splits a chapter into Markdown blocks, so that its translation can be compared with it block by block.

use super::regions;

/// A block of a chapter, without generated text.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Block {
    /// The one-based number of its first line.
    pub line: usize,
    /// Its lines, with indentation removed.
    pub text: String,
}

/// Splits a chapter at blank lines. Standalone anchors are skipped, since only translations need them.
pub fn blocks(chapter: &str) -> Vec<Block> {
    let mut blocks: Vec<Block> = Vec::new();
    let (mut is_open, mut is_code, mut is_from_kit) = (false, false, false);
    for (line, text) in (1..).zip(chapter.lines().map(str::trim)) {
        let is_fence = text.starts_with("```");
        if is_from_kit {
            is_from_kit = text != regions::END;
            continue;
        }
        if !is_code && (text.is_empty() || text.starts_with("<a id=") && text.ends_with("></a>")) {
            is_open = false;
            continue;
        }
        let is_comment = !is_code && text.starts_with("<!--") && text.find("-->") == Some(text.len() - 3);
        if !is_open || is_comment || is_fence && !is_code {
            blocks.push(Block { line, text: text.into() });
        } else if let Some(block) = blocks.last_mut() {
            block.text += "\n";
            block.text += text;
        }
        is_code ^= is_fence;
        is_from_kit = is_comment && text.starts_with(regions::BEGIN);
        is_open = is_code || !is_fence && !is_comment;
    }
    for block in &mut blocks {
        block.text = regions::without_texts(&block.text);
    }
    blocks
}

/// The fence of a block that consists of sentences, which are translated.
const PSEUDOCODE: &str = "```text,pseudocode";

impl Block {
    /// The signature that the translated block must match: the block's kind or, for code, its text.
    pub fn kind(&self) -> String {
        let text = &self.text;
        if text.starts_with(PSEUDOCODE) {
            return format!("pseudocode of {} lines", text.lines().count());
        }
        if text.starts_with("```") {
            return text.clone();
        }
        if text.starts_with("<!--") {
            return normalize_paths(text);
        }
        if text.starts_with('<') {
            return normalize_paths(&tags(text));
        }
        let is_item = |line: &&str| {
            let number = line.split_once(". ").map(|(number, _)| number);
            line.starts_with("- ") || number.is_some_and(|number| number.parse::<u32>().is_ok())
        };
        let items = text.lines().filter(is_item).count();
        let level = text.chars().take_while(|letter| *letter == '#').count();
        match text.chars().next() {
            Some('#') => format!("a heading of level {level}"),
            Some('|') => format!("a table of {} rows", text.lines().count()),
            Some('!') => "an image".into(),
            _ if items > 0 => format!("a list of {items} items"),
            _ => "a paragraph".into(),
        }
    }

    /// False for code, comments and the keys above hints, which are the same in every language.
    pub(crate) fn is_in_words(&self) -> bool {
        let is_key =
            self.text.ends_with('[') || self.text.starts_with(['[', ']']) && self.text.ends_with(']');
        let is_code = self.text.starts_with("```") && !self.text.starts_with(PSEUDOCODE);
        !is_key && !is_code && !self.text.starts_with("<!--")
    }

    /// Its code, links and comments, sorted alphabetically. These are the same in every language.
    pub fn shared(&self) -> Vec<String> {
        if self.text.starts_with("```") {
            return Vec::new();
        }
        let text = self.text.replace('\n', " ");
        let code = text.split('`').skip(1).step_by(2).map(|code| format!("`{code}`"));
        let between = |open: &'static str, close: &'static str| {
            text.split(open)
                .skip(1)
                .filter_map(move |rest| Some([open, rest.split_once(close)?.0, close].concat()))
        };
        let links = between("](", ")").chain(between("<!--", "-->")).map(|link| normalize_paths(&link));
        let mut shared: Vec<String> = code.chain(links).chain(between("<code>", "</code>")).collect();
        shared.sort();
        shared
    }
}

/// A translation lives in its own folder, so its relative paths differ even when the target is the same.
fn normalize_paths(text: &str) -> String {
    text.replace("../", "").replace("(zh/", "(")
}

/// The tags at the start of a block.
fn tags(text: &str) -> String {
    text.split_inclusive('>').filter_map(|part| Some(&part[part.find('<')?..])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chapter_is_divided_and_what_comes_from_the_kit_does_not_count() {
        let chapter = "# One\n\nFirst <!-- kit: limit A -->5 s<!-- kit: end --> line\nand second.\n```sh\na\n\nb\n```\n\
                       <!-- kit: output x -->\n```console\n$ x\n\n```\n<!-- kit: end -->\n<a id=\"x\"></a>\n\n- a\n- b\n";
        let blocks = blocks(chapter);
        let seen: Vec<(usize, &str)> = blocks.iter().map(|block| (block.line, &*block.text)).collect();
        assert_eq!(
            seen,
            [
                (1, "# One"),
                (3, "First <!-- kit: limit A --> line\nand second."),
                (5, "```sh\na\n\nb\n```"),
                (10, "<!-- kit: output x -->"),
                (18, "- a\n- b"),
            ]
        );
        assert_eq!(blocks[4].kind(), "a list of 2 items");
        assert_eq!(blocks[1].shared(), ["<!-- kit: limit A -->"]);
    }

    #[test]
    fn what_languages_share_is_found_wherever_it_stands() {
        let block = Block { line: 1, text: "See [it](../a.md#b), `c`\nand <code>d</code>.".into() };
        assert_eq!(block.shared(), ["<code>d</code>", "](a.md#b)", "`c`"]);
        let folded = Block { line: 1, text: "<details><summary>Answer</summary>".into() };
        assert_eq!(folded.kind(), "<details><summary></summary>");
    }
}
