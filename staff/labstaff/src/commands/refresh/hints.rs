//! Renders the hints for the book, in each of its languages.

use std::fs;

use lab::Error;
use lab::kit::Kit;
use labgrading::{Catalog, Hints, Stage, Test};

/// The file with the Chinese hints. The English ones are compiled into this program.
pub(super) const CHINESE_HINTS: &str = "handouts/zh/hints.toml";

/// The hints for all stages in one language, with their labels.
pub(super) struct HintPages<'a> {
    catalog: &'a Catalog,
    hints: Hints,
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
    pub(super) fn english(catalog: &'a Catalog) -> Result<HintPages<'a>, Error> {
        let words = Labels {
            task: "Task ",
            colon: ": ",
            levels: ["where to look", "The rule", "Code outline", "A failing run"],
            heading: |stage| format!("## {}: {}", stage.id.to_uppercase(), stage.title),
            about: |test| format!(": {}", test.title),
        };
        Ok(HintPages { catalog, hints: Hints::load().map_err(Error::Kit)?, words })
    }

    pub(super) fn chinese(catalog: &'a Catalog, kit: &Kit) -> Result<HintPages<'a>, Error> {
        let file = kit.root().join(CHINESE_HINTS);
        let text = fs::read_to_string(&file).map_err(|error| Error::file("read", &file, &error))?;
        let hints = Hints::read(&text).map_err(|why| Error::Kit(format!("{CHINESE_HINTS}: {why}")))?;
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
        Ok(HintPages { catalog, hints, words })
    }

    /// The hints for the tasks of a stage, or for all checkpoints if `which` is `rules`.
    pub(super) fn text(&self, which: &str) -> String {
        if which == "rules" {
            return self.catalog.stages.iter().map(|stage| self.for_checkpoints(stage)).collect();
        }
        let tasks = (1..).map_while(|task| Some((task, self.hints.of_task(which, task)?)));
        tasks.map(|(task, levels)| self.words.folded(&format!("{}{task}", self.words.task), levels)).collect()
    }

    fn for_checkpoints(&self, stage: &Stage) -> String {
        let mut text = (self.words.heading)(stage) + "\n\n";
        for test in self.catalog.tests_of(&stage.id).filter(|test| test.is_checkpoint) {
            let levels = self.hints.of_test(test).expect("a test of `labgrading` asks for them");
            text +=
                &self.words.folded(&format!("<code>{}</code>{}", test.id, (self.words.about)(test)), levels);
        }
        text
    }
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
    use super::*;

    #[test]
    fn each_hint_unfolds_the_next() {
        let catalog = Catalog::load().unwrap();
        let pages = HintPages::english(&catalog).unwrap();
        let text = pages.words.folded("Task 1", &["One.".into(), "Two.".into()]);
        assert_eq!(
            text,
            "<details><summary>Task 1: where to look</summary>\n\nOne.\n\n<details><summary>The rule</summary>\n\n\
             Two.\n\n</details></details>\n\n"
        );
    }
}
