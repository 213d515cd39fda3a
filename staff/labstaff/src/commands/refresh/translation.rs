//! The Chinese book: updates its generated regions, and finds paragraphs that are out of date.
//!
//! English is the source language. A Chinese chapter has the same paragraphs, lists, tables, code and links in the
//! same order. [`RECORD`] has a line for each English paragraph as it was when translated, so paragraphs that have
//! changed since then can be listed.
//!
//! The Chinese book is Markdown rather than a message catalogue, so it reads well on a code-hosting site, and
//! translators are free to rephrase whole paragraphs.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use lab::Error;
use lab::kit::Kit;
use lab::os::disk;
use labgrading::{Catalog, bytes_hash};

use super::hints::{CHINESE_HINTS, HintPages};
use super::markdown::{Block, blocks};
use super::regions::{self, CHAPTERS};

const RECORD: &str = "handouts/zh/translated.txt";

const RECORD_BEGINS: &str = "\
# The paragraphs of the English book at the time of translation: file, hash, first words.
# `cargo lab refresh --translated` writes this file.
";

/// The path of the English hints within the kit.
const HINTS: &str = "handouts/hints.toml";

/// The number of characters quoted to identify a paragraph in a message.
const BEGINNING: usize = 50;

/// The Chinese book and its translation status.
pub(super) struct Translation<'a> {
    kit: &'a Kit,
    hints: HintPages<'a>,
    /// For each English file, its lines in the record, without the file name.
    record: BTreeMap<String, Vec<String>>,
    /// Descriptions of structural differences.
    misfits: Vec<String>,
    /// Descriptions of the paragraphs that have changed since they were translated.
    behind: Vec<String>,
}

impl<'a> Translation<'a> {
    pub(super) fn read(catalog: &'a Catalog, kit: &'a Kit) -> Result<Translation<'a>, Error> {
        let mut record: BTreeMap<String, Vec<String>> = BTreeMap::new();
        // Without a record, nothing has been translated yet.
        let text = fs::read_to_string(kit.root().join(RECORD)).unwrap_or_default();
        for (file, rest) in
            text.lines().filter_map(|line| line.split_once(' ')).filter(|(file, _)| *file != "#")
        {
            record.entry(file.into()).or_default().push(rest.into());
        }
        let hints = HintPages::chinese(catalog, kit)?;
        Ok(Translation { kit, hints, record, misfits: Vec::new(), behind: Vec::new() })
    }

    /// Writes the generated regions of the Chinese chapter `name`, and compares it with the English one. With
    /// `is_translated`, records the whole chapter as up to date.
    pub(super) fn refresh(&mut self, name: &str, english: &str, is_translated: bool) -> Result<(), Error> {
        let file = format!("{CHAPTERS}/zh/{name}.md");
        let chinese = self.text(&file)?;
        let made = regions::texts(english);
        let fresh = regions::rewritten(&file, &chinese, |what| match what.strip_prefix("hints ") {
            Some(which) => Ok(Some(self.hints.text(which))),
            // The comparison below reports what is missing.
            None => Ok(made.get(what).map(|text| in_chinese(what, text))),
        })?;
        if fresh != chinese {
            disk::write(&self.kit.root().join(&file), &fresh)?;
        }
        self.compare(
            &format!("{CHAPTERS}/{name}.md"),
            &blocks(english),
            &file,
            &blocks(&fresh),
            is_translated,
        );
        if name == "hints" {
            let (english, chinese) = (self.text(HINTS)?, self.text(CHINESE_HINTS)?);
            self.compare(HINTS, &hints(&english), CHINESE_HINTS, &hints(&chinese), is_translated);
        }
        Ok(())
    }

    fn text(&self, file: &str) -> Result<String, Error> {
        let path = self.kit.root().join(Path::new(file));
        fs::read_to_string(&path).map_err(|error| Error::file("read", &path, &error))
    }

    fn compare(
        &mut self,
        english_file: &str,
        english: &[Block],
        chinese_file: &str,
        chinese: &[Block],
        is_translated: bool,
    ) {
        let misfit = misfit(english_file, english, chinese_file, chinese);
        let describe = english.iter().enumerate().filter(|(_, block)| block.is_in_words());
        if is_translated && misfit.is_none() {
            self.record
                .insert(english_file.into(), describe.map(|(_, block)| line_of_record(block)).collect());
        } else {
            let known = self.record.get(english_file).map(Vec::as_slice).unwrap_or_default();
            for (place, block) in describe.filter(|(_, block)| !known.contains(&line_of_record(block))) {
                let at = chinese.get(place).filter(|_| misfit.is_none());
                let at =
                    at.map_or(String::new(), |at| format!("\n    in Chinese: {chinese_file}:{}", at.line));
                self.behind.push(format!("{english_file}:{}: {}{at}", block.line, beginning(&block.text)));
            }
        }
        self.misfits.extend(misfit);
    }

    /// Writes the record, if it has changed.
    ///
    /// # Errors
    ///
    /// If paragraphs have changed since they were translated, or if the two books differ in structure.
    pub(super) fn finish(self) -> Result<(), Error> {
        let lines = self
            .record
            .iter()
            .flat_map(|(file, lines)| lines.iter().map(move |line| format!("{file} {line}\n")));
        let record = RECORD_BEGINS.to_owned() + &lines.collect::<String>();
        let file = self.kit.root().join(RECORD);
        if fs::read_to_string(&file).ok().as_ref() != Some(&record) {
            disk::write(&file, record)?;
        }
        let mut said = Vec::new();
        if !self.misfits.is_empty() {
            said.push(format!("the two books differ in structure:\n  {}", self.misfits.join("\n  ")));
        }
        if !self.behind.is_empty() {
            said.push(format!(
                "these paragraphs have changed since they were translated:\n  {}\nBring the Chinese ones up to date, then \
                 run `cargo lab refresh --quick --translated`.",
                self.behind.join("\n  ")
            ));
        }
        if said.is_empty() { Ok(()) } else { Err(Error::Kit(said.join("\n"))) }
    }
}

/// Translates generated text into Chinese. Only limits contain words that need translating.
fn in_chinese(what: &str, text: &str) -> String {
    if what.starts_with("limit ") {
        text.replace("up to ", "最多 ").replace(" to ", " 到 ")
    } else {
        text.into()
    }
}

/// The hints in a file and their keys, as one block per line.
fn hints(text: &str) -> Vec<Block> {
    let lines = (1..).zip(text.lines().map(str::trim));
    let is_block = |(_, text): &(usize, &str)| !text.is_empty() && !text.starts_with('#');
    lines.filter(is_block).map(|(line, text)| Block { line, text: text.into() }).collect()
}

/// Describes the first structural difference between two chapters.
fn misfit(english_file: &str, english: &[Block], chinese_file: &str, chinese: &[Block]) -> Option<String> {
    for (one, other) in english.iter().zip(chinese) {
        let places = format!("{english_file}:{} and {chinese_file}:{}", one.line, other.line);
        let (kind, other_kind) = (one.kind(), other.kind());
        if kind != other_kind {
            return Some(format!("{places}: {} versus {}", beginning(&kind), beginning(&other_kind)));
        }
        let (shared, other_shared) = (one.shared(), other.shared());
        if shared != other_shared {
            let only = |some: &[String], others: &[String]| {
                let missing = some.iter().filter(|code| !others.contains(code));
                missing.cloned().collect::<Vec<_>>().join(" ")
            };
            return Some(format!(
                "{places} differ in code or links: only in English [{}], only in Chinese [{}]",
                only(&shared, &other_shared),
                only(&other_shared, &shared)
            ));
        }
    }
    let (count, other) = (english.len(), chinese.len());
    (count != other).then(|| format!("{english_file} has {count} paragraphs, {chinese_file} {other}"))
}

fn line_of_record(block: &Block) -> String {
    format!("{} {}", &bytes_hash(block.text.as_bytes())[..8], beginning(&block.text))
}

/// The first few words of a paragraph, on one line.
fn beginning(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(BEGINNING).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chapters_fit_together_if_they_have_the_same_parts() {
        let fits = |english: &str, chinese: &str| misfit("en", &blocks(english), "zh", &blocks(chinese));
        assert_eq!(fits("# A\n\nB `c`\nd.\n", "# 甲\n\n`c` 乙。\n"), None);
        assert_eq!(
            fits("B `c`.", "乙 `d`。").unwrap(),
            "en:1 and zh:1 differ in code or links: only in English [`c`], only in Chinese [`d`]"
        );
        assert_eq!(fits("B.", "- 乙").unwrap(), "en:1 and zh:1: a paragraph versus a list of 1 items");
        assert_eq!(fits("B.\n\nC.", "乙。").unwrap(), "en has 2 paragraphs, zh 1");
    }

    #[test]
    fn limits_are_said_in_chinese() {
        assert_eq!(in_chinese("limit A", "up to 7 s"), "最多 7 s");
        assert_eq!(in_chinese("limit A", "0.5 to 2 ms"), "0.5 到 2 ms");
        assert_eq!(in_chinese("output A", "up to 7 s"), "up to 7 s");
    }
}
