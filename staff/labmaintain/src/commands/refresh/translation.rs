//! The Chinese book: updates its generated regions, and finds pages that are out of date.
//!
//! English is the source language. A Chinese chapter has the same paragraphs, lists, tables, code and links in the
//! same order. Its last line has the hash of the English page from which it was translated.
//!
//! The Chinese book is Markdown rather than a message catalogue, so it reads well on a code-hosting site, and
//! translators are free to rephrase whole paragraphs.

use std::fs;
use std::io::ErrorKind;

use lab::Error;
use lab::kit::Kit;
use lab::os::disk;
use labgrading::Catalog;
use labstaff::chapters::markdown::{Block, blocks};
use labstaff::chapters::regions::{self, CHAPTERS};
use labstaff::chapters::translations::{STAMP, stamp};
use labstaff::stderr::say;

use super::hints::{CHINESE_HINTS, HINTS, HintPages};

/// The number of characters quoted to identify a paragraph in a message.
const BEGINNING: usize = 50;

/// The Chinese book and its translation status.
pub(super) struct Translation<'a> {
    kit: &'a Kit,
    hints: HintPages<'a>,
    /// Descriptions of structural differences.
    misfits: Vec<String>,
    /// The English files that have changed since they were translated.
    behind: Vec<String>,
}

impl<'a> Translation<'a> {
    pub(super) fn read(catalog: &'a Catalog, kit: &'a Kit) -> Result<Translation<'a>, Error> {
        let hints = HintPages::chinese(catalog, kit)?;
        Ok(Translation { kit, hints, misfits: Vec::new(), behind: Vec::new() })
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
        self.compare(&format!("{CHAPTERS}/{name}.md"), &file, blocks, is_translated)?;
        if name == "hints" {
            self.compare(HINTS, CHINESE_HINTS, hints, is_translated)?;
        }
        Ok(())
    }

    /// The text of a file. That of a missing translation is empty.
    fn text(&self, file: &str) -> Result<String, Error> {
        let path = self.kit.root().join(file);
        match fs::read_to_string(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(String::new()),
            read => read.map_err(|error| Error::file("read", &path, &error)),
        }
    }

    fn compare(
        &mut self,
        english_file: &str,
        chinese_file: &str,
        parse: fn(&str) -> Vec<Block>,
        is_translated: bool,
    ) -> Result<(), Error> {
        let (english, chinese) = (parse(&self.text(english_file)?), self.text(chinese_file)?);
        let (body, stamp) = (without_stamp(&chinese), stamp(english_file, &english));
        if let Some(misfit) = misfit(english_file, &english, chinese_file, &parse(body)) {
            self.misfits.push(misfit);
            self.behind.push(english_file.into());
        } else if !chinese.trim_end().ends_with(&stamp) {
            match is_translated {
                true => disk::write(&self.kit.root().join(chinese_file), format!("{body}\n\n{stamp}\n"))?,
                false => self.behind.push(english_file.into()),
            }
        }
        Ok(())
    }

    /// Names the pages that lack a translation. With `is_translated`, that is an error.
    pub(super) fn finish(self, is_translated: bool) -> Result<(), Error> {
        if is_translated && !self.misfits.is_empty() {
            return Err(Error::Kit(format!(
                "the two books differ in structure:\n  {}",
                self.misfits.join("\n  ")
            )));
        }
        if !self.behind.is_empty() {
            say(&format!(
                "note: the Chinese book falls back to English for your changes to\n  {}\n\
                 If you translate them, run `cargo lab refresh --quick --translated`.",
                self.behind.join("\n  ")
            ));
        }
        Ok(())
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

/// The hints in a file and their keys, as one block per line. The tables that the book does not show are left out.
fn hints(text: &str) -> Vec<Block> {
    let lines = (1..).zip(text.lines().map(str::trim));
    let mut is_in_book = true;
    let is_block = |(_, text): &(usize, &str)| {
        if text.starts_with('[') {
            is_in_book = !["[general]", "[teaches]"].contains(text);
        }
        is_in_book && !text.is_empty() && !text.starts_with('#')
    };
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

fn without_stamp(text: &str) -> &str {
    let stamped = text.trim_end().rsplit_once('\n').filter(|(_, last)| last.contains(STAMP));
    stamped.map_or(text, |(body, _)| body).trim_end()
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
        for markup in ["<div data-src=\"PATH\">", "<!-- {{#include PATH}} -->"] {
            assert_eq!(fits(&markup.replace("PATH", "a"), &markup.replace("PATH", "../a")), None);
            assert_ne!(fits(&markup.replace("PATH", "a"), &markup.replace("PATH", "../b")), None);
        }
    }

    #[test]
    fn only_a_change_of_the_prose_outdates_a_translation() {
        let of = |text| stamp("a.md", &blocks(text));
        assert_eq!(of("A b.\n\n```\nc\n```\n"), of("A\nb.\n\n```\nd\n```\n"));
        assert_ne!(of("A b."), of("A c."));
        assert_eq!(without_stamp(&format!("甲。\n\n{}\n", of("A."))), "甲。");
    }

    #[test]
    fn limits_are_said_in_chinese() {
        assert_eq!(in_chinese("limit A", "up to 7 s"), "最多 7 s");
        assert_eq!(in_chinese("limit A", "0.5 to 2 ms"), "0.5 到 2 ms");
        assert_eq!(in_chinese("output A", "up to 7 s"), "up to 7 s");
    }
}
