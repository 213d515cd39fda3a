//! Renders the hints for the book, in each of its languages.

use lab::Error;
use lab::kit::Kit;
use labgrading::{Catalog, Hints, Stage, Test};
use labstaff::class::released_text;

pub(super) const HINTS: &str = "handouts/hints.toml";
pub(super) const CHINESE_HINTS: &str = "handouts/zh/hints.toml";

/// The hints for all stages in one language, with their labels.
pub(super) struct HintPages<'a> {
    catalog: &'a Catalog,
    /// The hints that students get. They decide which hints a translation shows.
    english: Hints,
    translation: Option<Hints>,
    words: Labels,
}

struct Labels {
    task: &'static str,
    colon: &'static str,
    levels: [&'static str; 4],
    /// The heading above a stage's hints.
    heading: fn(&Stage) -> String,
    /// The description that follows a checkpoint's ID.
    about: fn(&Test) -> String,
}

impl<'a> HintPages<'a> {
    pub(super) fn english(catalog: &'a Catalog, kit: &Kit) -> Result<HintPages<'a>, Error> {
        let words = Labels {
            task: "Task ",
            colon: ": ",
            levels: ["where to look", "The rule", "Code outline", "A failing run"],
            heading: |stage| format!("## {}: {}", stage.id.to_uppercase(), stage.title),
            about: |test| format!(": {}", test.title),
        };
        Ok(HintPages { catalog, english: read(kit, HINTS)?, translation: None, words })
    }

    pub(super) fn chinese(catalog: &'a Catalog, kit: &Kit) -> Result<HintPages<'a>, Error> {
        let translation =
            kit.root().join(CHINESE_HINTS).exists().then(|| read(kit, CHINESE_HINTS)).transpose()?;
        let words = Labels {
            task: "任务 ",
            colon: "：",
            levels: ["从哪里入手", "规则", "代码思路", "一次失败的运行"],
            // Links use the anchor of the English heading.
            heading: |stage| {
                let anchor = format!("{} {}", stage.id, stage.title).replace(' ', "-").to_lowercase();
                format!("<a id=\"{anchor}\"></a>\n\n## {}", stage.id.to_uppercase())
            },
            about: |_| String::new(),
        };
        Ok(HintPages { catalog, english: read(kit, HINTS)?, translation, words })
    }

    /// The hints for the tasks of a stage, or for all checkpoints if `which` is `rules`.
    pub(super) fn text(&self, which: &str) -> String {
        if which == "rules" {
            return self.catalog.stages.iter().map(|stage| self.for_checkpoints(stage)).collect();
        }
        let tasks = (1..).map_while(|task| Some((task, self.levels(|hints| hints.of_task(which, task))?)));
        tasks.map(|(task, levels)| self.words.folded(&format!("{}{task}", self.words.task), levels)).collect()
    }

    /// The hints that `find` selects, in English if they are not translated.
    fn levels(&self, find: impl Fn(&Hints) -> Option<&Vec<String>>) -> Option<&Vec<String>> {
        let english = find(&self.english)?;
        Some(self.translation.as_ref().and_then(find).unwrap_or(english))
    }

    fn for_checkpoints(&self, stage: &Stage) -> String {
        let mut text = (self.words.heading)(stage) + "\n\n";
        for test in self.catalog.tests_of(&stage.id).filter(|test| test.is_checkpoint) {
            let Some(levels) = self.levels(|hints| hints.of_test(test)) else { continue };
            text +=
                &self.words.folded(&format!("<code>{}</code>{}", test.id, (self.words.about)(test)), levels);
        }
        text
    }
}

fn read(kit: &Kit, file: &str) -> Result<Hints, Error> {
    Hints::read(&released_text(kit, file)?).map_err(|why| Error::Usage(format!("{file}: {why}")))
}

impl Labels {
    /// Nests the hints, so that opening one reveals the next.
    fn folded(&self, subject: &str, levels: &[String]) -> String {
        let mut text = String::new();
        for (level, (title, hint)) in self.levels.iter().zip(levels).enumerate() {
            let subject = if level == 0 { format!("{subject}{}", self.colon) } else { String::new() };
            text += &format!("<details><summary>{subject}{title}</summary>\n\n{hint}\n\n");
        }
        text + &"</details>".repeat(levels.len()) + "\n\n"
    }
}

#[cfg(test)]
mod tests {
    use lab::os::disk;

    use super::*;

    #[test]
    fn a_hidden_hint_is_left_out_and_an_untranslated_one_is_in_english() {
        let (catalog, folder) = (Catalog::load().unwrap(), tempfile::tempdir().unwrap());
        let english = "[2a]\nvote_table = ['Public']\n# release: omit begin\nwins_once = ['Secret']\n# release: omit end\n";
        disk::write(&folder.path().join(HINTS), english).unwrap();
        disk::write(&folder.path().join(CHINESE_HINTS), "[2a]\nwins_once = ['Secret']").unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        for pages in [HintPages::english(&catalog, &kit), HintPages::chinese(&catalog, &kit)] {
            let text = pages.unwrap().text("rules");
            assert!(
                text.contains("Public") && !text.contains("Secret") && !text.contains("wins_once"),
                "{text}"
            );
        }
    }

    #[test]
    fn each_hint_unfolds_the_next() {
        let catalog = Catalog::load().unwrap();
        let pages = HintPages::english(&catalog, &Kit::find().unwrap()).unwrap();
        let text = pages.words.folded("Task 1", &["One.".into(), "Two.".into()]);
        assert_eq!(
            text,
            "<details><summary>Task 1: where to look</summary>\n\nOne.\n\n<details><summary>The rule</summary>\n\n\
             Two.\n\n</details></details>\n\n"
        );
    }
}
