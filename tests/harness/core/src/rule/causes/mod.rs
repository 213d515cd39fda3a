//! The mistakes that usually violate each rule, by stage. The book's tables "Reading a failure" list the same ones.

/// The table of a lab, in the order of its chapters' rows.
macro_rules! causes {
    ($($stage:literal { $($($rule:ident),+: $text:literal;)* })*) => {
        &[$($(Cause { stage: $stage, rules: &[$(&crate::rule::$rule),+], text: $text },)*)*]
    };
}

mod cause;
mod lab2;
mod lab3;
mod lab4;

use self::cause::Cause;
use super::Rule;

fn all() -> impl Iterator<Item = &'static Cause> {
    [lab2::CAUSES, lab3::CAUSES, lab4::CAUSES].into_iter().flatten()
}

impl Rule {
    /// The usual causes in `stage` or, if it has none, in the stage that introduces the rule.
    pub(crate) fn usual_causes(self, stage: &str) -> Vec<&'static str> {
        let own = || all().filter(|cause| cause.rules.iter().any(|rule| rule.id == self.id));
        let first = own().find(|cause| cause.stage == stage).or(own().find(|cause| cause.stage < stage));
        own()
            .filter(|cause| first.is_some_and(|first| first.stage == cause.stage))
            .map(|cause| cause.text)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rule;

    #[test]
    fn each_chapter_lists_the_causes_of_its_stage() {
        let catalog = labgrading::Catalog::load().unwrap();
        for stage in catalog.stages.iter().filter(|stage| all().any(|cause| cause.stage == stage.id)) {
            // The table is on the stage's page of rules if it has one, or else in its chapter.
            let read = |file: &str| std::fs::read_to_string(format!("../../../{file}"));
            let rules_page = format!("handouts/src/{}-rules.md", stage.id);
            let page = read(&rules_page).or_else(|_| read(&stage.chapter)).unwrap();
            let table = page.lines().skip_while(|line| !line.ends_with("| usual cause |")).skip(2);
            let listed = table.map_while(|row| Some(row.strip_suffix(" |")?.rsplit_once(" | ")?.1));
            let expected = all().filter(|cause| cause.stage == stage.id).map(|cause| cause.text);
            assert_eq!(Vec::from_iter(listed), Vec::from_iter(expected), "stage {}", stage.id);
        }
    }

    #[test]
    fn causes_depend_on_the_stage() {
        assert_ne!(rule::EXECUTED_ONCE.usual_causes("3b"), rule::EXECUTED_ONCE.usual_causes("3a"));
        assert_eq!(rule::EXECUTED_ONCE.usual_causes("3c"), rule::EXECUTED_ONCE.usual_causes("3a"));
        assert!(rule::safety("a course's own rule about a vote", "").usual_causes("2a").is_empty());
    }
}
