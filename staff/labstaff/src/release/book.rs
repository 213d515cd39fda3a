//! Adapts the book to a course: which stages are required, which tests exist, and which pages are translated.

use std::collections::BTreeSet;
use std::collections::btree_map::Entry;

use labgrading::{Catalog, END_OF_CORE, Hints, Stage};
use labrelease::Files;

use lab::kit::prerequisites::{includes, is_standard};

use super::course::list;
use super::test_functions::hidden;
use crate::stderr::shortened;

/// One language of the book.
struct Edition {
    folder: &'static str,
    /// What separates the items of a list.
    comma: &'static str,
    optional: Wording,
    required: Wording,
}

struct Wording {
    /// Follows the title of a chapter in the table of contents and the roadmap.
    label: &'static str,
    /// Opens the roadmap and the chapter. `{}` stands for the stages.
    note: &'static str,
}

const EDITIONS: [Edition; 2] = [
    Edition {
        folder: "handouts/src",
        comma: ", ",
        optional: Wording {
            label: " (optional)",
            note: "**Optional in your course: {}.** `cargo lab test` runs an optional stage only if you name it.",
        },
        required: Wording {
            label: " (required)",
            note: "**Required in your course: {}.** This holds even where the book says \"optional\".",
        },
    },
    Edition {
        folder: "handouts/src/zh",
        comma: "、",
        optional: Wording {
            label: "（选做）",
            note: "**在你的课程中，{} 为选做**。选做阶段只有在指定时，`cargo lab test` 才会运行。",
        },
        required: Wording {
            label: "（必做）",
            note: "**在你的课程中，{} 为必做**。即使书中写着“选做”，也以此为准。",
        },
    },
];

/// Adds notes about the stages whose status in `catalog` differs from that in the book's text.
pub(super) fn adapt(catalog: &Catalog, files: &mut Files) {
    for edition in &EDITIONS {
        for (wording, is_optional) in [(&edition.required, false), (&edition.optional, true)] {
            let is_changed = |stage: &&Stage| {
                is_standard(&stage.id)
                    && stage.is_optional == is_optional
                    && includes(END_OF_CORE, &stage.id) == is_optional
            };
            edition.annotate(files, &Vec::from_iter(catalog.stages.iter().filter(is_changed)), wording);
        }
    }
}

/// Checks that no file of hints has any for a hidden test, because a hint gives away what its test does.
pub(super) fn check_hidden_hints(staffs: &Catalog, released: &Catalog, files: &Files) -> Result<(), String> {
    let mut leaks = Vec::new();
    for (path, content) in files.iter().filter(|(path, _)| path.ends_with("hints.toml")) {
        let text = labgrading::text::decode(content).map_err(|why| format!("{path}: {why}"))?;
        let hints = Hints::read(&text).map_err(|why| format!("{path}, without its omitted lines: {why}"))?;
        let hinted = hidden(staffs, released).into_iter().filter(|test| hints.mention(test));
        leaks.extend(hinted.map(|test| format!("{} in {path}", test.id)));
    }
    if leaks.is_empty() {
        return Ok(());
    }
    Err(list("students would get the hints for hidden tests:", leaks)
        + "Put each entry, also under [teaches], between\n  # release: omit begin\n  # release: omit end")
}

/// A warning that names each file which mentions a test that students lack. Empty if there is none.
pub(super) fn missing_tests(staffs: &Catalog, released: &Catalog, files: &Files) -> String {
    let is_missing = |word: &&str| {
        let Some((stage, name)) = word.split_once("::") else { return false };
        // `cargo lab hint` also takes the name of a task, as in `2a::task_1`.
        let is_task =
            released.tests_of(stage).filter_map(|test| test.task).any(|task| name == format!("task_{task}"));
        (staffs.stage(stage).is_some() || is_standard(stage)) && released.test(word).is_none() && !is_task
    };
    let mut names = BTreeSet::new();
    for test in hidden(staffs, released) {
        if released.tests.iter().all(|public| public.function() != test.function()) {
            names.insert(test.function());
        }
    }
    let ids: BTreeSet<&str> = hidden(staffs, released).iter().map(|test| test.id.as_str()).collect();
    let mut lines = Vec::new();
    for (path, content) in files {
        // Code may have made-up IDs, as in examples.
        let is_page = path.ends_with(".md") || path.ends_with("hints.toml");
        if !is_page && ids.is_empty() {
            continue;
        }
        let text = String::from_utf8_lossy(content).replace('\0', "");
        if !is_page && !names.iter().chain(&ids).any(|name| text.contains(name)) {
            continue;
        }
        let mut tests = BTreeSet::new();
        for word in text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"_:".contains(letter)) {
            let word = word.trim_matches(':');
            if ids.contains(word) || (is_page && is_missing(&word)) {
                tests.insert(word);
            } else {
                tests.extend(word.split(':').filter(|part| names.contains(part)));
            }
        }
        lines.extend(
            (!tests.is_empty()).then(|| format!("{path}:\n    {}", shortened(&Vec::from_iter(tests)))),
        );
    }
    list(
        "warning: these files mention tests that students do not have. Run\n\
         `cargo lab refresh --quick`, and delete the rest, or put it between markers:",
        lines,
    )
}

/// Sends the readers of the Chinese book to the English version of each page that is new, or has changed.
pub(super) fn fall_back_to_english(files: &mut Files, is_translated: impl Fn(&str) -> bool) {
    let [english, chinese] = &EDITIONS;
    if !files.contains_key(&format!("{}/SUMMARY.md", chinese.folder)) {
        return;
    }
    let pages = files.keys().filter_map(|path| path.strip_prefix(english.folder)?.strip_prefix('/'));
    let pages = pages.filter(|page| page.ends_with(".md") && !page.contains('/') && *page != "SUMMARY.md");
    for page in Vec::from_iter(pages.filter(|page| !is_translated(page)).map(String::from)) {
        let text = String::from_utf8_lossy(&files[&format!("{}/{page}", english.folder)]).into_owned();
        if let Entry::Vacant(entry) = files.entry(format!("{}/{page}", chinese.folder)) {
            let title = text.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or(&page);
            entry.insert(format!("# {title}\n").into());
            chinese.edit(files, "SUMMARY.md", |list| format!("{list}\n[{title}]({page})\n"));
        }
        chinese.add_note(files, &page, &format!("**本页有尚未翻译的内容**，请以[英文版](../{page})为准。"));
    }
}

impl Edition {
    fn annotate(&self, files: &mut Files, stages: &[&Stage], wording: &Wording) {
        if stages.is_empty() {
            return;
        }
        for stage in stages {
            let page = stage.chapter.rsplit('/').next().unwrap_or_default();
            self.add_note(files, page, &wording.note.replace("{}", &stage.id.to_uppercase()));
            let link_end = format!("]({page})");
            for list in ["SUMMARY.md", "roadmap.md"] {
                self.edit(files, list, |text| {
                    text.replace(&link_end, &format!("{}{link_end}", wording.label))
                });
            }
        }
        let ids = Vec::from_iter(stages.iter().map(|stage| stage.id.to_uppercase())).join(self.comma);
        self.add_note(files, "roadmap.md", &wording.note.replace("{}", &ids));
    }

    /// Inserts a block quote below the page's title.
    fn add_note(&self, files: &mut Files, page: &str, note: &str) {
        self.edit(files, page, |text| {
            let (title, rest) = text.split_once('\n').unwrap_or((text, ""));
            format!("{title}\n\n> {note}\n\n{}", rest.trim_start_matches(['\r', '\n']))
        });
    }

    /// Changes a page, unless the course has removed it.
    fn edit(&self, files: &mut Files, page: &str, change: impl FnOnce(&str) -> String) {
        if let Some(content) = files.get_mut(&format!("{}/{page}", self.folder))
            && let Ok(text) = std::str::from_utf8(content)
        {
            *content = change(text).into_bytes();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::tests::samples::kit;

    #[test]
    fn a_page_is_named_if_it_mentions_a_test_that_the_kit_lacks() {
        let (files, staffs) =
            (labrelease::student_kit::files(kit().root()).unwrap(), Catalog::load().unwrap());
        assert_eq!(missing_tests(&staffs, &staffs, &files), "");
        let mut released = staffs.clone();
        released.tests.retain(|test| !["2a::held_votes", "2a::wins_once"].contains(&&*test.id));
        let warning = missing_tests(&staffs, &released, &files);
        for line in ["/zh/2a-rules.md:\n    2a::held_votes", "/hints.toml:\n    2a::wins_once"] {
            assert!(warning.contains(line), "{warning}");
        }
        released.tests.retain(|test| test.id != "2a::fault_storm");
        let files = [
            ("a.toml", "# held_votes is for the exam"),
            ("b.rs", "// See 2a::fault_storm."),
            ("c.rs", "fn fault_storm() {} fn withheld_votes() {}"),
        ];
        let warning =
            missing_tests(&staffs, &released, &files.map(|(path, text)| (path.into(), text.into())).into());
        assert!(warning.ends_with("  a.toml:\n    held_votes\n  b.rs:\n    2a::fault_storm\n"), "{warning}");
    }

    #[test]
    fn an_untranslated_page_links_to_the_english_one() {
        let pages = ["new.md", "changed.md", "same.md", "zh/changed.md", "zh/same.md", "zh/SUMMARY.md"];
        let mut files = Files::from(pages.map(|page| (format!("handouts/src/{page}"), "# Title\n".into())));
        fall_back_to_english(&mut files, |page| page == "same.md");
        let text = |page: &str| String::from_utf8_lossy(&files[&format!("handouts/src/zh/{page}.md")]);
        assert!(text("new").contains("(../new.md)") && text("changed").contains("(../changed.md)"));
        assert_eq!([text("same"), text("SUMMARY")], ["# Title\n", "# Title\n\n[Title](new.md)\n"]);
    }

    #[test]
    fn both_editions_say_what_the_course_has_changed() {
        let original = labrelease::student_kit::files(kit().root()).unwrap();
        let adapted = |required: &[&str]| {
            let (mut catalog, mut files) = (Catalog::load().unwrap(), original.clone());
            catalog.stages.iter_mut().for_each(|stage| stage.is_optional = !required.contains(&&*stage.id));
            adapt(&catalog, &mut files);
            files
        };
        assert!(adapted(&["2a", "2b", "2c", "2d", "3a", "3b"]) == original);
        let files = adapted(&["2a", "2b", "2c", "3a", "3d"]);
        for (page, expected) in [
            ("SUMMARY.md", "persistence](2c-persistence.md)\n- [2D: snapshots (optional)](2d-snapshots.md)"),
            ("roadmap.md", "# Roadmap\n\n> **Optional in your course: 2D, 3B.**"),
            ("roadmap.md", "[3D: compare-and-swap (required)]"),
            ("3b-service-snapshots.md", "snapshots\n\n> **Optional in your course: 3B.**"),
            ("3d-swap.md", "> **Required in your course: 3D.**"),
            ("zh/SUMMARY.md", "[3B：服务快照（选做）]"),
            ("zh/roadmap.md", "2D、3B 为选做"),
            ("zh/2d-snapshots.md", "2D 为选做"),
        ] {
            let text = String::from_utf8_lossy(&files[&format!("handouts/src/{page}")]);
            assert!(text.contains(expected), "{page} lacks {expected}");
        }
        assert_eq!(files.iter().filter(|(path, content)| original[*path] != **content).count(), 10);
    }
}
